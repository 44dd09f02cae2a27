//! Finds the currency that a number format displays.

use onsale_units::currency::signs::is_sign;

const FORMAT_BYTES_MAX: usize = 255;

/// Returns `CZK` for `#,##0.00 [$CZK]`, and `€` for `_-* 0.00\ "€"_-`.
pub(crate) fn of_format(format: &str) -> Option<String> {
    let positive = format.split(';').next().filter(|part| part.len() <= FORMAT_BYTES_MAX)?;
    let (mut characters, mut shown) = (positive.chars(), String::new());
    while let Some(character) = characters.next() {
        match character {
            // These pad with the next character.
            '_' | '*' => drop(characters.next()),
            // A colour, a condition, or a currency and its locale.
            '[' => {
                let inner = String::from_iter(characters.by_ref().take_while(|c| *c != ']'));
                shown.extend(inner.strip_prefix('$').and_then(|currency| currency.split('-').next()));
            }
            _ if character.is_whitespace() || "#0?,.'()+-\\\"".contains(character) => {}
            _ => shown.push(character),
        }
    }
    (onsale_units::currency::exponent(&shown).is_some() || is_sign(&shown)).then_some(shown)
}
