//! Fits a text into a box: wraps it, reduces its size if that is not enough, and shortens it as a last resort.

use unicode_bidi::ParagraphBidiInfo;
use unicode_normalization::UnicodeNormalization as _;

use super::glyphs::{Glyph, Glyphs};

/// The smallest font size, in points.
const SIZE_MIN: f32 = 6.0;
/// Longer input is cut off, because no box could hold it.
const CHARACTERS_MAX: usize = 10_000;

pub struct Block {
    pub size: f32,
    /// The glyphs of each line from left to right.
    pub lines: Vec<Vec<Glyph>>,
}

/// Returns the height of a line at a font size of 1. An empty line separates paragraphs.
pub fn line_height(is_empty: bool) -> f32 {
    if is_empty { 0.6 } else { 1.32 }
}

/// Composes accents, and removes characters that have no shape.
pub fn clean(text: &str) -> String {
    let characters = text.trim().chars().take(CHARACTERS_MAX).nfc();
    characters
        .filter_map(|character| match character {
            '\n' | '\u{2028}' | '\u{2029}' => Some('\n'),
            '\t' => Some(' '),
            '\u{ad}'
            | '\u{200b}'..='\u{200f}'
            | '\u{202a}'..='\u{202e}'
            | '\u{2060}'..='\u{206f}'
            | '\u{fe00}'..='\u{fe0f}'
            | '\u{feff}'
            | '\u{e0000}'..='\u{e01ef}' => None,
            _ => (!character.is_control()).then_some(character),
        })
        .collect()
}

pub fn fit(
    glyphs: &mut Glyphs<'_>,
    text: &str,
    mut size: f32,
    bold: bool,
    (width, height): (f32, f32),
) -> Block {
    let text = clean(text);
    let mut measure = |character| glyphs.get(character, bold).width;
    let lines = loop {
        let mut lines = Vec::new();
        for paragraph in text.lines() {
            wrap(paragraph, width / size, &mut measure, &mut lines);
        }
        let mut used = 0.0;
        let overflow = lines.iter().position(|line| {
            used += size * line_height(line.is_empty());
            used > height
        });
        match overflow {
            None => break lines,
            Some(_) if size > SIZE_MIN => size = SIZE_MIN.max(size * 0.88),
            Some(count) => {
                lines.truncate(count);
                if let Some(last) = lines.last_mut() {
                    last.pop();
                    last.push('…');
                }
                break lines;
            }
        }
    };
    let lines = lines.iter().map(|line| {
        let characters = visual_order(line.trim_end()).into_iter();
        characters
            .map(|character| glyphs.get(character, bold))
            .collect()
    });
    Block {
        size,
        lines: lines.collect(),
    }
}

/// Breaks a paragraph where Unicode allows it, and inside a word that is longer than a line.
fn wrap(
    paragraph: &str,
    width: f32,
    measure: &mut impl FnMut(char) -> f32,
    lines: &mut Vec<String>,
) {
    let (mut line, mut used, mut start) = (String::new(), 0.0, 0);
    for (end, _) in unicode_linebreak::linebreaks(paragraph) {
        let word = &paragraph[start..end];
        start = end;
        // The whole word must fit at its first character. After that, each character only needs room for itself.
        let mut needed: f32 = word.trim_end().chars().map(&mut *measure).sum();
        for character in word.chars() {
            let advance = measure(character);
            if character != ' ' && !line.is_empty() && used + needed.max(advance) > width {
                lines.push(std::mem::take(&mut line));
                used = 0.0;
            }
            line.push(character);
            used += advance;
            needed = 0.0;
        }
    }
    lines.push(line);
}

/// Reverses the parts of a line that are written from right to left.
fn visual_order(line: &str) -> Vec<char> {
    if line.is_ascii() {
        return line.chars().collect();
    }
    let (levels, runs) = ParagraphBidiInfo::new(line, None).visual_runs(0..line.len());
    let mut characters = Vec::new();
    for run in runs {
        if levels[run.start].is_rtl() {
            characters.extend(line[run].chars().rev().map(|character| match character {
                '(' => ')',
                ')' => '(',
                '[' => ']',
                ']' => '[',
                other => other,
            }));
        } else {
            characters.extend(line[run].chars());
        }
    }
    characters
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pdf::Fonts;

    #[test]
    fn lines_break_between_words_and_not_before_chinese_punctuation() {
        for (text, expected) in [
            ("a bc def", ["a bc ", "def"]),
            ("abcdef g", ["abcd", "ef g"]),
            ("欢迎光临。", ["欢迎光", "临。"]),
        ] {
            let mut lines = Vec::new();
            wrap(text, 4.0, &mut |_| 1.0, &mut lines);
            assert_eq!(lines, expected);
        }
    }

    #[test]
    fn long_text_shrinks_before_it_is_shortened() {
        let fonts = Fonts::default();
        let fitted = |count| {
            let text = "1".repeat(count);
            fit(&mut Glyphs::new(&fonts), &text, 20.0, false, (100.0, 30.0))
        };
        assert_eq!(fitted(5).size, 20.0);
        assert!(fitted(40).size < 20.0);
        assert_eq!(fitted(40).lines.concat().len(), 40);
        let lines = fitted(500).lines;
        // 0x85 is the ellipsis in Windows-1252.
        assert_eq!((lines.len(), lines[2].last().unwrap().code), (3, 0x85));
    }

    #[test]
    fn hebrew_runs_from_right_to_left() {
        assert_eq!(
            visual_order("a \u{5d0}\u{5d1}"),
            ['a', ' ', '\u{5d1}', '\u{5d0}']
        );
    }
}
