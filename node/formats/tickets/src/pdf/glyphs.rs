//! Shapes the paragraphs of one document: splits them by direction, script and font, and turns each run into glyphs.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Range, RangeInclusive};
use std::sync::Arc;

use harfrust::{Buffer, BufferFlags, Direction, Language, Tag};
use pdf_writer::{Name, Pdf, Ref};
use unicode_bidi::{Level, ParagraphBidiInfo};
use unicode_script::Script;
use unicode_segmentation::UnicodeSegmentation as _;

use super::fallback;
use super::fonts::{Fonts, LISTING_AGE_MAX};
use super::layouts::Layouts;
use super::ranking::{Forms, Purpose, PurposeKey};
use super::subset::Subset;

/// No language stacks more marks on a letter, and a tower of them could cover the code.
const PARTS_MAX: usize = 16;
const CACHED_PARAGRAPHS_MAX: usize = 256;
const PRINTABLE_ASCII: RangeInclusive<char> = ' '..='~';

#[derive(Clone, Copy)]
pub struct Glyph {
    /// The position of an embedded font, or `None` for the viewer's Helvetica.
    pub font: Option<usize>,
    /// Two bytes in an embedded font, and one in Helvetica.
    pub code: u16,
    /// The advance, in thousandths of the font size.
    pub width: i32,
    /// How much less that is than the width in the embedded font.
    pub kerning: i32,
    pub level: Level,
    pub is_space: bool,
    pub boundary: Boundary,
}

/// What starts at a glyph.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Boundary {
    None,
    /// A letter or syllable. A word that is longer than a line may be split here.
    Cluster,
    /// A line may start here.
    Word,
}

pub struct Paragraph {
    /// The glyphs in reading order.
    pub glyphs: Vec<Glyph>,
    pub level: Level,
}

#[derive(Clone)]
pub struct Glyphs {
    fonts: Fonts,
    language: Option<Language>,
    forms: Option<Forms>,
    pub subsets: Vec<Subset>,
    pub layouts: Arc<Layouts>,
    /// The characters that no font has.
    pub missing: BTreeSet<char>,
    pub uses_helvetica: bool,
    /// The regular and the bold font, if it is known to be the best for all of ASCII.
    ascii_fonts: [Option<usize>; 2],
    selected: BTreeMap<(char, PurposeKey), Option<usize>>,
    /// The regular and the bold paragraphs so far. Most are repeated on every page.
    paragraphs: [BTreeMap<String, Arc<Paragraph>>; 2],
}

/// The properties that neighbouring characters must share to be shaped together.
#[derive(Clone, Copy, PartialEq)]
struct Run {
    font: Option<usize>,
    script: Script,
    level: Level,
}

pub(crate) fn resource_name(font: Option<usize>) -> String {
    font.map_or_else(|| "H".to_owned(), |index| format!("F{index}"))
}

impl Glyphs {
    pub fn new(fonts: &Fonts, language: &str) -> Glyphs {
        fonts.refresh(LISTING_AGE_MAX);
        Glyphs {
            fonts: fonts.clone(),
            language: Language::new(language),
            forms: Forms::of_language(language),
            subsets: Vec::new(),
            layouts: Arc::default(),
            missing: BTreeSet::new(),
            uses_helvetica: false,
            ascii_fonts: [None; 2],
            selected: BTreeMap::new(),
            paragraphs: Default::default(),
        }
    }

    /// Lets later ASCII texts skip the choice of a font for each character.
    pub(crate) fn select_ascii_fonts(&mut self) {
        let forms = self.forms.unwrap_or_else(|| Forms::of_text(""));
        self.ascii_fonts = [false, true].map(|bold| {
            let purpose = Purpose { script: Script::Latin, forms, bold };
            let mut fonts = PRINTABLE_ASCII.map(|c| self.find(&[c], purpose));
            let first = fonts.next()??;
            fonts.all(|font| font == Some(first)).then_some(first)
        });
    }

    /// Shapes a text without line breaks.
    pub fn shape(&mut self, text: &str, bold: bool) -> Arc<Paragraph> {
        if let Some(paragraph) = self.paragraphs[usize::from(bold)].get(text) {
            return Arc::clone(paragraph);
        }
        let bidi = (!text.is_ascii()).then(|| ParagraphBidiInfo::new(text, None));
        let mut boundaries = vec![Boundary::None; text.len() + 1];
        let runs = self.runs(text, bold, bidi.as_ref(), &mut boundaries);
        for (at, _) in unicode_linebreak::linebreaks(text) {
            if boundaries[at] == Boundary::Cluster {
                // An invisible character has no glyph, so the line starts at the next one.
                boundaries[text.len() - text[at..].trim_start_matches(is_invisible).len()] = Boundary::Word;
            }
        }
        let (mut glyphs, mut buffer) = (Vec::with_capacity(text.len()), Buffer::new());
        for (run, range) in runs {
            let (part, boundaries) = (&text[range.clone()], &boundaries[range.clone()]);
            match run.font.filter(|font| self.fill_buffer(&mut buffer, *font, run, text, range)) {
                Some(font) => self.read_buffer(&buffer, font, run.level, part, boundaries, &mut glyphs),
                None => self.substitute(run.level, part, boundaries, &mut glyphs),
            }
        }
        let level = bidi.map_or(Level::ltr(), |bidi| bidi.paragraph_level);
        let paragraph = Arc::new(Paragraph { glyphs, level });
        let cache = &mut self.paragraphs[usize::from(bold)];
        if cache.len() < CACHED_PARAGRAPHS_MAX {
            cache.insert(text.to_owned(), Arc::clone(&paragraph));
        }
        paragraph
    }

    /// Splits a paragraph into runs, and marks the start of each cluster.
    fn runs(
        &mut self,
        text: &str,
        bold: bool,
        bidi: Option<&ParagraphBidiInfo<'_>>,
        boundaries: &mut [Boundary],
    ) -> Vec<(Run, Range<usize>)> {
        let font = self.ascii_fonts[usize::from(bold)];
        if font.is_some() && !text.is_empty() && text.chars().all(|c| PRINTABLE_ASCII.contains(&c)) {
            boundaries[..text.len()].fill(Boundary::Cluster);
            let run = Run { font, script: Script::Latin, level: Level::ltr() };
            return vec![(run, 0..text.len())];
        }
        let forms = self.forms.unwrap_or_else(|| Forms::of_text(text));
        let mut script = text.chars().find_map(own_script).unwrap_or(Script::Latin);
        let mut runs: Vec<(Run, Range<usize>)> = Vec::new();
        for (at, grapheme) in text.grapheme_indices(true) {
            // These Thai and Lao vowels are written before their consonant, and stay with it.
            if !text[..at].ends_with(|c: char| matches!(c, '\u{e40}'..='\u{e44}' | '\u{ec0}'..='\u{ec4}')) {
                boundaries[at] = Boundary::Cluster;
            }
            script = grapheme.chars().find_map(own_script).unwrap_or(script);
            if grapheme.chars().all(is_invisible) {
                continue;
            }
            let run = Run {
                font: self.select(grapheme, Purpose { script, forms, bold }),
                script,
                level: bidi.map_or(Level::ltr(), |bidi| bidi.levels[at]),
            };
            match runs.last_mut() {
                Some((last, range)) if *last == run && range.end == at => range.end += grapheme.len(),
                _ => runs.push((run, at..at + grapheme.len())),
            }
        }
        runs
    }

    /// Returns the font for a letter with its marks, or else for the letter alone.
    fn select(&mut self, grapheme: &str, purpose: Purpose) -> Option<usize> {
        let mut characters = grapheme.chars().filter(|c| !is_invisible(*c)).take(PARTS_MAX);
        if characters.clone().nth(1).is_some() {
            let all = Vec::from_iter(characters.clone());
            if let Some(font) = self.find(&all, purpose) {
                return Some(font);
            }
            self.missing.extend(all.into_iter().filter(|c| fallback::loses(*c) && !self.fonts.has(*c)));
        }
        // The shaper derives narrow and wide spaces from the ordinary one.
        let first = characters.next().map(|c| if c.is_whitespace() { ' ' } else { c })?;
        // Digits and punctuation look the same throughout the document.
        let script = if first.is_ascii() { Script::Latin } else { purpose.script };
        let purpose = Purpose { script, ..purpose };
        if let Some(font) = self.selected.get(&(first, purpose.key())) {
            return *font;
        }
        let font = self.find(&[first], purpose);
        if font.is_none() && fallback::loses(first) {
            self.missing.insert(first);
        }
        self.selected.insert((first, purpose.key()), font);
        font
    }

    fn find(&mut self, characters: &[char], purpose: Purpose) -> Option<usize> {
        let font = self.fonts.find(characters, purpose)?;
        let known = self.subsets.iter().position(|subset| Arc::ptr_eq(&subset.font, &font));
        Some(known.unwrap_or_else(|| {
            self.subsets.push(Subset::new(font));
            self.subsets.len() - 1
        }))
    }

    /// Shapes a range of a paragraph into the buffer, and returns whether that worked.
    fn fill_buffer(&self, buffer: &mut Buffer, font: usize, run: Run, text: &str, range: Range<usize>) -> bool {
        buffer.clear();
        buffer.push_str(&text[range.clone()]);
        // The context joins letters across a change of font.
        buffer.set_pre_context(&text[..range.start]);
        buffer.set_post_context(&text[range.end..]);
        buffer.set_flags(BufferFlags::REMOVE_DEFAULT_IGNORABLES);
        buffer.set_direction(if run.level.is_rtl() { Direction::RightToLeft } else { Direction::LeftToRight });
        buffer.set_script(harfrust::Script::from_iso15924_tag(Tag::from_u32(run.script.as_iso15924_tag())));
        buffer.set_language(self.language.clone());
        self.subsets[font].font.shape(buffer)
    }

    /// Appends the buffer's clusters in reading order.
    fn read_buffer(
        &mut self,
        buffer: &Buffer,
        font: usize,
        level: Level,
        text: &str,
        boundaries: &[Boundary],
        glyphs: &mut Vec<Glyph>,
    ) {
        let subset = &mut self.subsets[font];
        let scale = subset.font.scale;
        let scaled = |units: i32| i32::from((units as f32 * scale).round() as i16);
        let shaped = Vec::from_iter(buffer.glyph_infos().iter().zip(buffer.glyph_positions()));
        let cluster_groups = shaped.chunk_by(|(a, _), (b, _)| a.cluster == b.cluster);
        // Each cluster is the offset of its first character, and its glyphs.
        let mut clusters = Vec::from_iter(cluster_groups.map(|group| (group[0].0.cluster as usize, group)));
        clusters.sort_by_key(|(start, _)| *start);
        let mut parts = Vec::new();
        for (index, (start, cluster)) in clusters.iter().enumerate() {
            let characters = &text[*start..clusters.get(index + 1).map_or(text.len(), |(next, _)| *next)];
            let mut advance = 0;
            for (glyph, position) in cluster.iter().filter(|(glyph, _)| glyph.glyph_id != 0).take(PARTS_MAX) {
                parts.push((glyph.glyph_id, (advance + scaled(position.x_offset), scaled(position.y_offset))));
                advance += scaled(position.x_advance);
            }
            // Viewers reverse right-to-left text, and disagree about a glyph with several characters. So each character
            // gets a glyph with a share of the width, and the leftmost one draws the cluster.
            let pieces = characters.split_inclusive(|_: char| level.is_rtl());
            let mut boundary = boundaries[*start];
            for (remaining, piece) in (1..=pieces.clone().count() as i32).rev().zip(pieces) {
                let width = advance / remaining;
                let (code, nominal) = subset.add(piece, if remaining == 1 { &parts[..] } else { &[] }, width);
                glyphs.push(Glyph {
                    font: Some(font),
                    code,
                    width,
                    kerning: nominal - width,
                    level,
                    is_space: piece == " ",
                    boundary,
                });
                advance -= width;
                boundary = Boundary::None;
            }
            parts.clear();
        }
    }

    fn substitute(&mut self, level: Level, text: &str, boundaries: &[Boundary], glyphs: &mut Vec<Glyph>) {
        self.uses_helvetica = true;
        glyphs.extend(text.grapheme_indices(true).filter_map(|(at, grapheme)| {
            let (code, width) = fallback::glyph(grapheme.chars().next()?);
            Some(Glyph {
                font: None,
                code,
                width,
                kerning: 0,
                level,
                is_space: grapheme == " ",
                boundary: boundaries[at],
            })
        }));
    }

    pub(crate) fn embed(&self, pdf: &mut Pdf, next: &mut Ref) -> Vec<(String, Ref)> {
        let mut fonts = Vec::new();
        if self.uses_helvetica {
            let id = next.bump();
            pdf.type1_font(id).base_font(Name(b"Helvetica")).encoding_predefined(Name(b"WinAnsiEncoding"));
            fonts.push((resource_name(None), id));
        }
        for (index, subset) in self.subsets.iter().enumerate() {
            if !subset.shapes.is_empty() {
                fonts.push((resource_name(Some(index)), subset.embed(pdf, next)));
            }
        }
        fonts
    }
}

/// Returns `None` for digits, punctuation and marks, which belong to the script around them.
fn own_script(character: char) -> Option<Script> {
    if character.is_ascii() {
        return character.is_ascii_alphabetic().then_some(Script::Latin);
    }
    match Script::from(character) {
        Script::Common | Script::Inherited | Script::Unknown => None,
        Script::Hiragana | Script::Katakana | Script::Hangul | Script::Bopomofo => Some(Script::Han),
        script => Some(script),
    }
}

/// Returns whether a character only steers joining, direction, line breaks or the choice of a variant.
pub(crate) fn is_invisible(character: char) -> bool {
    matches!(
        character,
        '\u{34f}'
            | '\u{61c}'
            | '\u{180b}'..='\u{180f}'
            | '\u{200b}'..='\u{200f}'
            | '\u{2060}'..='\u{206f}'
            | '\u{fe00}'..='\u{fe0f}'
            | '\u{e0000}'..='\u{e01ef}'
    )
}
