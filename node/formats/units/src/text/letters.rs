//! Folds a text by table if none of its letters depends on a neighbour. A search folds every name of an event, and
//! normalising them would take most of its time.

use std::sync::OnceLock;

use unicode_normalization::char::is_combining_mark;

use super::fold_in_context;

/// The table ends after katakana, and is filled a block at a time.
const BLOCK: usize = 64;
const BLOCKS: usize = 0x3100 / BLOCK;

/// A letter's plain and transliterated forms, if it stands on its own.
type Forms = Option<[String; 2]>;

pub fn fold(text: &str, transliterates: bool) -> Option<String> {
    let mut folded = String::with_capacity(text.len());
    append(text, transliterates, &mut folded)?;
    Some(folded)
}

/// May have appended a part of the text when it returns `None`.
pub fn append(text: &str, transliterates: bool, folded: &mut String) -> Option<()> {
    static TABLE: [OnceLock<Vec<Forms>>; BLOCKS] = [const { OnceLock::new() }; BLOCKS];
    for letter in text.chars() {
        match letter {
            '\0'..='\x7f' => folded.push(letter.to_ascii_lowercase()),
            // Han characters and Hangul syllables.
            '\u{4e00}'..='\u{9fff}' | '\u{ac00}'..='\u{d7a3}' => folded.push(letter),
            _ => {
                let (block, at) = (letter as usize / BLOCK, letter as usize % BLOCK);
                let all = TABLE.get(block)?.get_or_init(|| (block * BLOCK..).take(BLOCK).map(forms).collect());
                folded.push_str(&all[at].as_ref()?[usize::from(transliterates)]);
            }
        }
    }
    Some(())
}

fn forms(code: usize) -> Forms {
    let letter = char::from_u32(code as u32)?;
    // Latin, Greek, Cyrillic, Armenian, Hebrew, Arabic and kana.
    let is_listed = matches!(code, ..0x700 | 0x1e00..0x1f00 | 0x3041..) && letter.is_alphabetic();
    (is_listed && !is_combining_mark(letter))
        .then(|| [false, true].map(|transliterates| fold_in_context(&letter.to_string(), transliterates)))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Hashes of folded texts are stored, so the table must never give another result.
    #[test]
    fn table_agrees_with_normalisation() {
        let mut listed = 0;
        for letter in ('\0'..'\u{3100}').chain(('\u{3100}'..'\u{ffff}').step_by(97)) {
            let text = format!("A{letter}и{letter}{letter}か{letter}가{letter}");
            for transliterates in [false, true] {
                if let Some(folded) = fold(&text, transliterates) {
                    assert_eq!(folded, fold_in_context(&text, transliterates), "{letter:?}");
                    listed += 1;
                }
            }
        }
        assert!(listed > 3_000, "{listed}");
    }
}
