//! Reads numbers as earlier releases did, which ignored units and spaces. Only stored price lists need this.

/// Returns the number times ten to the power of `decimals`. The text must be one that a release accepted.
pub fn scaled(text: &str, decimals: u32) -> Option<i64> {
    let decimals = decimals as usize;
    let text = text.replace(|c: char| !matches!(c, '0'..='9' | '.' | ','), "");
    let (whole, fraction) = match text.rfind(['.', ',']) {
        Some(at) if decimals > 0 && !text[..at].contains(&text[at..=at]) => (&text[..at], &text[at + 1..]),
        _ => (text.as_str(), ""),
    };
    if text.is_empty() || fraction.len() > decimals {
        return None;
    }
    format!("{}{fraction:0<decimals$}", whole.replace(['.', ','], "")).parse().ok()
}
