//! Fits a text into a box: wraps it, reduces its size if that is not enough, and shortens it as a last resort.

use unicode_bidi::{Level, ParagraphBidiInfo};
use unicode_normalization::UnicodeNormalization as _;

use super::glyphs::{Boundary, Glyph, Glyphs};

/// The smallest font size, in points.
const SIZE_MIN: f32 = 6.0;
/// A text shrinks to about this share of its size before a word is split.
const SHARE_FOR_WHOLE_WORDS: f32 = 0.7;
/// Longer input is cut off, because no box could hold it.
const CHARACTERS_MAX: usize = 10_000;

pub struct Block {
    pub size: f32,
    /// The glyphs of each line are ordered from left to right.
    pub lines: Vec<Line>,
    pub is_shortened: bool,
}

pub struct Line {
    pub glyphs: Vec<Glyph>,
    /// The direction of its paragraph.
    pub level: Level,
}

impl Line {
    /// Returns the height at a font size of 1. An empty line separates paragraphs.
    pub fn height(&self) -> f32 {
        if self.glyphs.is_empty() { 0.6 } else { 1.32 }
    }

    /// Replaces as many clusters at the end as the ellipsis needs.
    fn shorten(&mut self, ellipsis: &[Glyph], width_max: f32) {
        while !self.glyphs.is_empty() && width(&self.glyphs) + width(ellipsis) > width_max {
            let last = self.glyphs.iter().rposition(|glyph| glyph.boundary != Boundary::None);
            self.glyphs.truncate(last.unwrap_or(0));
        }
        let level = self.level;
        self.glyphs.extend(ellipsis.iter().map(|glyph| Glyph { level, ..*glyph }));
    }

    fn reorder(&mut self) {
        if self.glyphs.iter().any(|glyph| glyph.level.is_rtl()) {
            let levels = Vec::from_iter(self.glyphs.iter().map(|glyph| glyph.level));
            self.glyphs = ParagraphBidiInfo::reorder_visual(&levels).into_iter().map(|at| self.glyphs[at]).collect();
        }
    }
}

/// Returns the width at a font size of 1.
pub fn width(glyphs: &[Glyph]) -> f32 {
    glyphs.iter().map(|glyph| glyph.width as f32).sum::<f32>() / 1000.0
}

/// Composes accents, and removes control characters and overrides of the direction.
pub(crate) fn clean(text: &str) -> String {
    let characters = text.trim().chars().take(CHARACTERS_MAX).filter_map(|character| match character {
        '\n' | '\u{2028}' | '\u{2029}' => Some('\n'),
        '\t' => Some(' '),
        '\u{ad}' | '\u{202a}'..='\u{202e}' | '\u{feff}' => None,
        _ => (!character.is_control()).then_some(character),
    });
    // Normalisation would replace the variants of Han characters with which some Japanese names are written.
    if text.is_ascii() || text.contains(|c: char| matches!(c, '\u{f900}'..='\u{faff}')) {
        characters.collect()
    } else {
        characters.nfc().collect()
    }
}

pub fn fit(glyphs: &mut Glyphs, text: &str, full_size: f32, bold: bool, (width_max, height): (f32, f32)) -> Block {
    let paragraphs = Vec::from_iter(clean(text).lines().map(|line| glyphs.shape(line, bold)));
    let longest_word = paragraphs
        .iter()
        .flat_map(|paragraph| words(&paragraph.glyphs))
        .map(|word| width(trimmed(word)))
        .fold(0.001, f32::max);
    let size_for_whole_words = (10.0 * width_max / longest_word - 0.01).floor() / 10.0;
    let mut size = full_size;
    if size_for_whole_words >= SIZE_MIN.max(full_size * SHARE_FOR_WHOLE_WORDS) {
        size = size.min(size_for_whole_words);
    }
    let (mut lines, is_shortened) = loop {
        let mut lines: Vec<Line> = Vec::new();
        for paragraph in &paragraphs {
            let wrapped = wrap(&paragraph.glyphs, width_max / size).into_iter();
            lines.extend(wrapped.map(|line| Line { glyphs: trimmed(line).to_vec(), level: paragraph.level }));
        }
        let mut used = 0.0;
        let overflow = lines.iter().position(|line| {
            used += size * line.height();
            used > height
        });
        match overflow {
            None => break (lines, false),
            Some(_) if size > SIZE_MIN => size = SIZE_MIN.max(size * 0.88),
            Some(count) => {
                lines.truncate(count);
                if let Some(last) = lines.last_mut() {
                    last.shorten(&glyphs.shape("…", bold).glyphs, width_max / size);
                }
                break (lines, true);
            }
        }
    };
    lines.iter_mut().for_each(Line::reorder);
    Block { size, lines, is_shortened }
}

/// Breaks a paragraph where Unicode allows it, and between the clusters of a word that is longer than a line.
fn wrap(paragraph: &[Glyph], width_max: f32) -> Vec<&[Glyph]> {
    let (mut lines, mut used, mut start, mut end) = (Vec::new(), 0.0, 0, 0);
    for word in words(paragraph) {
        // The whole word must fit at its first cluster. After that, each cluster only needs room for itself.
        let mut needed = width(trimmed(word));
        for cluster in word.chunk_by(|_, next| next.boundary == Boundary::None) {
            let advance = width(cluster);
            if !cluster[0].is_space && end > start && used + needed.max(advance) > width_max {
                lines.push(&paragraph[start..end]);
                (start, used) = (end, 0.0);
            }
            end += cluster.len();
            used += advance;
            needed = 0.0;
        }
    }
    lines.push(&paragraph[start..]);
    lines
}

fn words(glyphs: &[Glyph]) -> impl Iterator<Item = &[Glyph]> {
    glyphs.chunk_by(|_, next| next.boundary != Boundary::Word)
}

fn trimmed(glyphs: &[Glyph]) -> &[Glyph] {
    &glyphs[..glyphs.iter().rposition(|glyph| !glyph.is_space).map_or(0, |at| at + 1)]
}
