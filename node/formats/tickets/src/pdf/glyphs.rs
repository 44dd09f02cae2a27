//! Selects a font for each character of a document, and embeds the glyphs that it uses.

use std::collections::BTreeMap;

use pdf_writer::types::{CidFontType, FontFlags, SystemInfo, UnicodeCmap};
use pdf_writer::{Filter, Name, Pdf, Rect, Ref, Str};
use subsetter::GlyphRemapper;
use ttf_parser::{Face, GlyphId};
use unicode_normalization::UnicodeNormalization as _;

use super::fonts::{Font, Fonts};
use crate::draw::zlib;

const IDENTITY: SystemInfo<'static> = SystemInfo {
    registry: Str(b"Adobe"),
    ordering: Str(b"Identity"),
    supplement: 0,
};

#[derive(Clone, Copy)]
pub struct Glyph {
    /// The position of an embedded font, or `None` for the viewer's Helvetica.
    pub font: Option<usize>,
    /// Two bytes in an embedded font, and one in Helvetica.
    pub code: u16,
    /// The advance at a font size of 1.
    pub width: f32,
    pub is_bold: bool,
}

pub struct Glyphs<'a> {
    subsets: Vec<Subset<'a>>,
    /// The glyph already chosen for each (character, bold) pair.
    selected: BTreeMap<(char, bool), Glyph>,
}

struct Subset<'a> {
    font: &'a Font,
    face: Face<'a>,
    remapper: GlyphRemapper,
    /// The character for each code, so that the text can be searched, copied and read aloud.
    characters: BTreeMap<u16, char>,
}

/// Returns the name by which pages refer to a glyph's font.
pub fn resource_name(font: Option<usize>) -> String {
    font.map_or_else(|| "H".to_owned(), |index| format!("F{index}"))
}

impl<'a> Glyphs<'a> {
    pub fn new(fonts: &'a Fonts) -> Glyphs<'a> {
        let subsets = fonts.0.iter().map(|font| Subset {
            font,
            face: font.face(),
            remapper: GlyphRemapper::new(),
            characters: BTreeMap::new(),
        });
        Glyphs {
            subsets: subsets.collect(),
            selected: BTreeMap::new(),
        }
    }

    pub fn has(&self, character: char) -> bool {
        is_emoji(character)
            || helvetica(character).is_some()
            || self.subsets.iter().any(|it| it.find(character).is_some())
    }

    /// Returns a character's glyph. If no font has one, it drops the accent or substitutes a question mark.
    pub fn get(&mut self, character: char, bold: bool) -> Glyph {
        if let Some(glyph) = self.selected.get(&(character, bold)) {
            return *glyph;
        }
        let substitute = if is_emoji(character) { ' ' } else { '?' };
        let glyph = [character, base_letter(character), substitute]
            .into_iter()
            .find_map(|it| self.select(it, bold).or_else(|| helvetica(it)))
            .expect("Helvetica has all of ASCII");
        self.selected.insert((character, bold), glyph);
        glyph
    }

    /// Takes the first family that has the character, in the requested weight if there is one.
    fn select(&mut self, character: char, bold: bool) -> Option<Glyph> {
        let subsets = self.subsets.iter().enumerate();
        let mut candidates = subsets.filter(|(_, it)| it.find(character).is_some());
        let first = candidates.clone().next()?;
        let (index, _) = candidates
            .find(|(_, subset)| {
                subset.font.family == first.1.font.family && subset.face.is_bold() == bold
            })
            .unwrap_or(first);
        let subset = &mut self.subsets[index];
        let id = subset.find(character)?;
        if subset.characters.is_empty() && character.is_ascii() {
            subset.add_alphabet();
        }
        let code = subset.remapper.remap(id);
        subset.characters.entry(code).or_insert(character);
        Some(Glyph {
            font: Some(index),
            code,
            width: subset.width(id),
            is_bold: subset.face.is_bold(),
        })
    }

    /// Writes the fonts that were used, and returns them with their resource names.
    pub fn embed(
        &self,
        pdf: &mut Pdf,
        next: &mut Ref,
    ) -> Result<Vec<(String, Ref)>, subsetter::Error> {
        let mut fonts = Vec::new();
        if self.selected.values().any(|glyph| glyph.font.is_none()) {
            let id = next.bump();
            pdf.type1_font(id)
                .base_font(Name(b"Helvetica"))
                .encoding_predefined(Name(b"WinAnsiEncoding"));
            fonts.push((resource_name(None), id));
        }
        for (index, subset) in self.subsets.iter().enumerate() {
            if !subset.characters.is_empty() {
                fonts.push((resource_name(Some(index)), subset.embed(pdf, next)?));
            }
        }
        Ok(fonts)
    }
}

impl Subset<'_> {
    fn find(&self, character: char) -> Option<u16> {
        let GlyphId(id) = self.face.glyph_index(character)?;
        (id != 0).then_some(id)
    }

    /// Adds the characters of numbers, seats and most names, so that an event's orders share a cached subset.
    fn add_alphabet(&mut self) {
        for character in ('0'..='z').filter(char::is_ascii_alphanumeric) {
            if let Some(id) = self.find(character) {
                self.remapper.remap(id);
            }
        }
    }

    fn width(&self, id: u16) -> f32 {
        let advance = self.face.glyph_hor_advance(GlyphId(id)).unwrap_or(0);
        f32::from(advance) / f32::from(self.face.units_per_em())
    }

    fn embed(&self, pdf: &mut Pdf, next: &mut Ref) -> Result<Ref, subsetter::Error> {
        // An embedded font takes five PDF objects: the font that pages refer to, its descendant with the glyph widths,
        // a descriptor with the overall metrics, the font file, and a map from codes back to characters.
        let [id, descendant, descriptor, file, to_unicode] = [(); 5].map(|()| next.bump());
        let glyph_ids = self.remapper.remapped_gids().collect();
        let subset = self.font.subsets.get(glyph_ids, || {
            subsetter::subset(&self.font.data, self.font.index, &self.remapper)
                .map(|file| zlib(&file))
        })?;
        let is_truetype = self.face.tables().glyf.is_some();
        let name = format!("{}+{}", subset.tag, self.font.name);
        let name = Name(name.as_bytes());
        pdf.type0_font(id)
            .base_font(name)
            .encoding_predefined(Name(b"Identity-H"))
            .descendant_font(descendant)
            .to_unicode(to_unicode);

        let mut font = pdf.cid_font(descendant);
        font.base_font(name)
            .system_info(IDENTITY)
            .font_descriptor(descriptor);
        // PDF measures glyphs in thousandths of the font size.
        let pdf_width = |id| 1000.0 * self.width(id);
        let widths = self.remapper.remapped_gids().map(pdf_width);
        font.widths().consecutive(0, widths);
        if is_truetype {
            font.subtype(CidFontType::Type2)
                .cid_to_gid_map_predefined(Name(b"Identity"));
        } else {
            font.subtype(CidFontType::Type0);
        }
        // Dropping a writer finishes its object, and frees `pdf` for the next one.
        drop(font);

        let scaled = |units: i16| 1000.0 * f32::from(units) / f32::from(self.face.units_per_em());
        let (bounds, ascent) = (self.face.global_bounding_box(), self.face.ascender());
        pdf.font_descriptor(descriptor)
            .name(name)
            .flags(FontFlags::SYMBOLIC)
            .bbox(Rect::new(
                scaled(bounds.x_min),
                scaled(bounds.y_min),
                scaled(bounds.x_max),
                scaled(bounds.y_max),
            ))
            .italic_angle(0.0)
            .ascent(scaled(ascent))
            .descent(scaled(self.face.descender()))
            .cap_height(scaled(self.face.capital_height().unwrap_or(ascent)))
            .stem_v(80.0)
            .pair(
                Name(if is_truetype {
                    b"FontFile2"
                } else {
                    b"FontFile3"
                }),
                file,
            );

        let mut stream = pdf.stream(file, &subset.compressed);
        stream.filter(Filter::FlateDecode);
        if !is_truetype {
            stream.pair(Name(b"Subtype"), Name(b"OpenType"));
        }
        drop(stream);

        let mut map = UnicodeCmap::<u16>::new(Name(b"Custom"), IDENTITY);
        for (code, character) in &self.characters {
            map.pair(*code, *character);
        }
        pdf.stream(to_unicode, map.finish().as_slice());
        Ok(id)
    }
}

/// Emoji are decoration, so a missing one leaves a space instead of a question mark.
fn is_emoji(character: char) -> bool {
    matches!(character, '\u{2600}'..='\u{2bff}' | '\u{1f000}'..='\u{1faff}')
}

fn base_letter(character: char) -> char {
    let mut decomposed = std::iter::once(character).nfkd();
    decomposed.next().unwrap_or(character)
}

/// Returns a glyph of the viewer's Helvetica. Rare characters get a generous width, so they never overflow a line.
fn helvetica(character: char) -> Option<Glyph> {
    let mut buffer = [0; 4];
    let (bytes, _, is_missing) =
        encoding_rs::WINDOWS_1252.encode(character.encode_utf8(&mut buffer));
    let width_classes = [
        (" !',./:;I[\\]fijlt|·‘’", 0.278),
        ("()-`r{}“”", 0.334),
        ("Jcksvxyz\"*", 0.5),
        ("#$0123456789?L_abdeghnopqu€£¥–", 0.556),
        ("&+<=>ABEFKPSTVXYZßø", 0.667),
        ("CDGHNOQRUw", 0.778),
    ];
    let base = std::iter::once(character).nfd().next()?;
    let class = width_classes
        .iter()
        .find(|(members, _)| members.contains(base));
    let width = class.map_or(1.015, |(_, width)| *width);
    let code = u16::from(*bytes.first()?);
    (!is_missing).then_some(Glyph {
        font: None,
        code,
        width,
        is_bold: false,
    })
}
