//! Reads language tags and `Accept-Language` headers.

use icu_locale_core::Locale;

pub(crate) const ENGLISH: &str = "en";
const TAG_BYTES_MAX: usize = 35;

/// Returns the usual spelling of a language tag, such as `pt-BR` for `pt_br`.
pub fn canonical_tag(text: &str) -> Option<String> {
    let text = text.trim();
    let mut subtags = text.split(['-', '_']);
    let mut tag = subtags.next()?.to_ascii_lowercase();
    let is_language = matches!(tag.len(), 2 | 3) && tag.bytes().all(|byte| byte.is_ascii_lowercase());
    if !is_language || text.len() > TAG_BYTES_MAX {
        return None;
    }
    for subtag in subtags {
        if subtag.is_empty() || !subtag.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
            return None;
        }
        // A region is in capitals, and a script starts with one.
        let (upper, lower) = subtag.split_at(match subtag.len() {
            2 => 2,
            4 => 1,
            _ => 0,
        });
        tag.push('-');
        tag.push_str(&upper.to_ascii_uppercase());
        tag.push_str(&lower.to_ascii_lowercase());
    }
    Some(tag)
}

/// Splits a header such as `en, zh;q=0.8` into its values and their weights.
pub fn weighted(header: &str) -> impl Iterator<Item = (&str, f32)> {
    header.split(',').map(|item| {
        let (value, parameter) = item.split_once(';').unwrap_or((item, ""));
        let weight = parameter.trim().strip_prefix("q=");
        (value.trim(), weight.and_then(|weight| weight.parse::<f32>().ok()).unwrap_or(1.0))
    })
}

/// Returns a tag and its shorter forms: `de-AT`, then `de`.
pub(crate) fn with_parents(tag: &str) -> impl Iterator<Item = &str> {
    std::iter::successors(Some(tag), |&tag| Some(tag.rsplit_once(['-', '_'])?.0))
}

/// Returns the tags in which a text is looked for: `de-AT`, then `de`, then English.
pub(crate) fn fallbacks(tag: &str) -> Vec<&str> {
    let mut tags = Vec::from_iter(with_parents(tag).chain([ENGLISH]));
    tags.dedup();
    tags
}

pub(crate) fn base(tag: &str) -> &str {
    tag.split(['-', '_']).next().unwrap_or(tag)
}

pub(crate) fn locale(tag: &str) -> Locale {
    with_parents(tag).find_map(|tag| Locale::try_from_str(tag).ok()).unwrap_or(Locale::UNKNOWN)
}
