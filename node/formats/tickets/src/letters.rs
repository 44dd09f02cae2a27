//! The letters of ticket numbers, as digits in base 20. `number` shows them, and offline bundles list them.

/// Without vowels, the letters spell no words and look like neither 0 nor 1.
const ALPHABET: &[u8; 20] = b"BCDFGHJKLMNPQRSTVWXZ";

/// Returns the letter of a value's last digit.
pub(crate) fn letter(value: u16) -> char {
    char::from(ALPHABET[usize::from(value % 20)])
}

pub(crate) fn spell_ending(value: u16) -> String {
    [value / 400, value / 20, value].into_iter().map(letter).collect()
}

pub(crate) fn read_ending(letters: &str) -> Option<u16> {
    let letters: [u8; 3] = letters.as_bytes().try_into().ok()?;
    letters
        .iter()
        .try_fold(0, |value, letter| Some(value * 20 + ALPHABET.iter().position(|known| known == letter)? as u16))
}
