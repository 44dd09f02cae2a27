//! Orders faces by how well they suit a script and a reader. Whether a face has a character is checked afterwards.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use unicode_script::Script;

use super::faces::Face;

/// What a font is needed for.
#[derive(Clone, Copy)]
pub struct Purpose {
    /// `Han` includes kana and Hangul, which are in the same fonts.
    pub script: Script,
    pub forms: Forms,
    pub bold: bool,
}

/// The regional shapes of Han characters.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Forms {
    Simplified,
    Traditional,
    Japanese,
    Korean,
}

pub type PurposeKey = (u8, Forms, bool);

impl Purpose {
    pub fn key(self) -> PurposeKey {
        (self.script as u8, self.forms, self.bold)
    }
}

impl Forms {
    /// Returns the forms that the readers of a language expect, if they write Han characters.
    pub(crate) fn of_language(tag: &str) -> Option<Forms> {
        let tag = tag.to_ascii_lowercase();
        let mut parts = tag.split(['-', '_']);
        match (parts.next()?, parts.next()) {
            ("ja", _) => Some(Forms::Japanese),
            ("ko", _) => Some(Forms::Korean),
            ("zh", Some("hant" | "tw" | "hk" | "mo")) => Some(Forms::Traditional),
            ("zh", _) => Some(Forms::Simplified),
            _ => None,
        }
    }

    /// Guesses the forms from the other scripts in a text.
    pub(crate) fn of_text(text: &str) -> Forms {
        let found = text.chars().filter(|c| !c.is_ascii()).find_map(|c| match Script::from(c) {
            Script::Hiragana | Script::Katakana => Some(Forms::Japanese),
            Script::Hangul => Some(Forms::Korean),
            _ => None,
        });
        found.unwrap_or(Forms::Simplified)
    }

    fn of_face(face: &Face) -> Option<Forms> {
        let named = face.family.split(' ').find_map(|word| match word {
            "SC" | "CN" | "GB" => Some(Forms::Simplified),
            "TC" | "TW" | "HK" => Some(Forms::Traditional),
            "JP" => Some(Forms::Japanese),
            "KR" => Some(Forms::Korean),
            _ => None,
        });
        // Chinese and Korean fonts often claim the Japanese code page too, so it comes last.
        let code_pages =
            [(18, Forms::Simplified), (20, Forms::Traditional), (19, Forms::Korean), (17, Forms::Japanese)];
        let claimed = code_pages.into_iter().find(|(bit, _)| face.code_pages & (1_u32 << *bit) != 0);
        named.or(claimed.map(|(_, forms)| forms))
    }
}

/// Returns the positions of all faces, best first. The first `configured` ones keep the order of their files, except
/// that the weights of a family stay together.
pub fn rank(faces: &[Arc<Face>], configured: usize, purpose: Purpose) -> Vec<u32> {
    let mut family_sizes = BTreeMap::<&str, u32>::new();
    for face in faces {
        let size = family_sizes.entry(&face.family).or_default();
        *size = face.glyph_count.max(*size);
    }
    let script = format!(" {}", purpose.script.full_name().replace('_', " "));
    let mut order = Vec::from_iter(0..faces.len() as u32);
    order.sort_by_cached_key(|at| {
        let face = &faces[*at as usize];
        let family = face.family.as_str();
        let is_configured = (*at as usize) < configured;
        let first_of_family = faces[..configured].iter().find(|other| is_configured && other.family == family);
        let configured_position =
            first_of_family.and_then(|first| faces.iter().position(|other| other.file == first.file));
        let has_forms = Forms::of_face(face) == Some(purpose.forms);
        let stem = family.strip_suffix(script.as_str()).filter(|_| purpose.script != Script::Latin);
        // The most important quality comes first.
        let qualities = [
            purpose.script == Script::Han && has_forms,
            face.is_plain,
            // A font that is named after the script was designed for it.
            stem.is_some(),
            stem.unwrap_or(family).ends_with("Sans"),
            family.contains("Sans"),
            // The Noto families match each other across scripts.
            family.starts_with("Noto"),
            face.has_shaping_rules,
            has_forms,
        ];
        let (_, weight_error) = face.weight(purpose.bold);
        (configured_position.unwrap_or(configured), Reverse((qualities, family_sizes[family])), family, weight_error)
    });
    order
}
