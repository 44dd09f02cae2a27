//! The part of a font that one document uses.
//!
//! Each shaped cluster, such as a syllable with its marks, becomes one glyph that maps back to its characters. So the
//! text can be searched, copied and read aloud even in viewers that ignore `ActualText`.

use std::sync::Arc;

use flate2::Crc;
use pdf_writer::types::{CidFontType, FontFlags, SystemInfo};
use pdf_writer::{Name, Pdf, Rect, Ref, Str};

use super::cff::{self, Charstring, Point};
use super::font::Font;

const IDENTITY: SystemInfo<'static> = SystemInfo { registry: Str(b"Adobe"), ordering: Str(b"Identity"), supplement: 0 };
/// Codes have two bytes.
const GLYPHS_MAX: usize = 65_000;
const CHARACTERS_PER_GLYPH_MAX: usize = 64;

/// A glyph of the original font, and its position in a cluster.
pub type Part = (u32, Point);

#[derive(Clone)]
pub struct Subset {
    pub font: Arc<Font>,
    /// The glyphs with the codes from 1 up.
    pub shapes: Vec<Arc<Shape>>,
    /// The positions in `shapes`, sorted by first character.
    by_character: Vec<(Option<char>, usize)>,
}

pub struct Shape {
    pub text: String,
    pub parts: Vec<Part>,
    width: i32,
    charstring: Vec<u8>,
}

impl Subset {
    pub fn new(font: Arc<Font>) -> Subset {
        Subset { font, shapes: Vec::new(), by_character: Vec::new() }
    }

    /// Returns the code of a cluster, and the width with which it was first added.
    pub fn add(&mut self, text: &str, parts: &[Part], width: i32) -> (u16, i32) {
        let (first, shapes) = (text.chars().next(), &mut self.shapes);
        let start = self.by_character.partition_point(|(other, _)| *other < first);
        for &(_, at) in self.by_character[start..].iter().take_while(|(other, _)| *other == first) {
            if shapes[at].text == text && shapes[at].parts == parts {
                return (at as u16 + 1, shapes[at].width);
            }
        }
        if shapes.len() == GLYPHS_MAX {
            return (0, 1000);
        }
        let mut charstring = Charstring::new(width);
        for (glyph, position) in parts {
            if let Some(outline) = self.font.outline(*glyph) {
                charstring.draw(&outline, *position);
            }
        }
        self.by_character.insert(start, (first, shapes.len()));
        shapes.push(Arc::new(Shape {
            text: text.to_owned(),
            parts: parts.to_vec(),
            width,
            charstring: charstring.finish(),
        }));
        (shapes.len() as u16, width)
    }

    pub(crate) fn embed(&self, pdf: &mut Pdf, next: &mut Ref) -> Ref {
        let charstrings = Vec::from_iter(self.shapes.iter().map(|shape| shape.charstring.as_slice()));
        let mut checksum = Crc::new();
        checksum.update(&charstrings.concat());
        // Different subsets need different names, or merging two PDFs mixes up their letters.
        let tag = String::from_iter((0..6).map(|at| char::from(b'A' + (checksum.sum() / 26_u32.pow(at) % 26) as u8)));
        let name = format!("{tag}+{}", self.font.name);
        let program = cff::font(&name, &self.font.copyright, &charstrings);
        let name = Name(name.as_bytes());

        // An embedded font takes five PDF objects: the font that pages refer to, its descendant with the glyph widths,
        // a descriptor with the overall metrics, the font file, and a map from codes back to characters.
        let [id, descendant, descriptor, file, to_unicode] = [(); 5].map(|()| next.bump());
        pdf.type0_font(id)
            .base_font(name)
            .encoding_predefined(Name(b"Identity-H"))
            .descendant_font(descendant)
            .to_unicode(to_unicode);
        pdf.cid_font(descendant)
            .subtype(CidFontType::Type0)
            .base_font(name)
            .system_info(IDENTITY)
            .font_descriptor(descriptor)
            .widths()
            .consecutive(1, self.shapes.iter().map(|shape| shape.width as f32));
        // Viewers use these metrics to select text. They are those of the layout's lines, whatever the font.
        let [left, bottom, right, top] = cff::BOUNDS.map(|edge| edge as f32);
        pdf.font_descriptor(descriptor)
            .name(name)
            .flags(FontFlags::SYMBOLIC)
            .bbox(Rect::new(left, bottom, right, top))
            .italic_angle(0.0)
            .ascent(1000.0)
            .descent(-300.0)
            .cap_height(700.0)
            .stem_v(80.0)
            .font_file3(file);
        // Compressing these would save a twentieth of an email's size, and cost a tenth of its time.
        pdf.stream(file, &program).pair(Name(b"Subtype"), Name(b"CIDFontType0C"));
        pdf.stream(to_unicode, &self.character_map());
        id
    }

    fn character_map(&self) -> Vec<u8> {
        let mut map = b"/CIDInit/ProcSet findresource begin 12 dict begin begincmap\n\
            /CIDSystemInfo<</Registry(Adobe)/Ordering(UCS)/Supplement 0>>def\n\
            /CMapName/Adobe-Identity-UCS def/CMapType 2 def\n\
            1 begincodespacerange\n<0000><ffff>\nendcodespacerange\n"
            .to_vec();
        let numbered = Vec::from_iter((1_usize..).zip(&self.shapes));
        // The codes of a range must differ only in their last byte, and some readers take only short arrays.
        for range in numbered.chunk_by(|a, b| a.0 / 64 == b.0 / 64) {
            let (first, last) = (range[0].0, range[range.len() - 1].0);
            map.extend(format!("1 beginbfrange\n<{first:04x}><{last:04x}>[").bytes());
            for (_, shape) in range {
                map.push(b'<');
                for character in shape.text.chars().take(CHARACTERS_PER_GLYPH_MAX) {
                    for unit in character.encode_utf16(&mut [0; 2]) {
                        map.extend([12, 8, 4, 0].map(|shift| b"0123456789abcdef"[(usize::from(*unit) >> shift) & 15]));
                    }
                }
                map.push(b'>');
            }
            map.extend(b"]\nendbfrange\n");
        }
        map.extend(b"endcmap CMapName currentdict/CMap defineresource pop end end");
        map
    }
}
