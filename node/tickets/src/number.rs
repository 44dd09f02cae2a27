//! The ticket number that people read and type: `1042-3-KQFMB`.
//!
//! Its check letters depend on the event and the ticket, so another night's number and a typing error are both refused.
//! They need no secret and prove nothing. Tickets are printed with them, so the calculation must never change.

use domain::TicketNumber;
use sha2::{Digest as _, Sha256};

use crate::{Fault, TicketId};

/// Without vowels, the letters spell no words and look like neither 0 nor 1.
const ALPHABET: &[u8; 20] = b"BCDFGHJKLMNPQRSTVWXZ";
const LETTERS: usize = 5;
const TYPED_BYTES_MAX: usize = 200;

impl TicketId {
    /// Returns the number to show to a person. It is valid for this event only.
    pub fn typed(event_id: u64, number: TicketNumber) -> String {
        format!(
            "{}-{}",
            TicketId::short(number),
            check_letters(event_id, number)
        )
    }

    /// Reads a number in any letter case and width. Older tickets and programs give it without check letters.
    pub fn read_typed(event_id: u64, text: &str) -> Result<TicketNumber, Fault> {
        if text.len() > TYPED_BYTES_MAX {
            return Err(Fault::NoNumber);
        }
        let text: String = text.trim().chars().map(ascii).collect();
        let (digits, letters) = text.split_at(text.find(char::is_alphabetic).unwrap_or(text.len()));
        let number = TicketId::read_short(digits.trim_start_matches('#')).ok_or(Fault::NoNumber)?;
        let letters = letters.replace([' ', '-', '.'], "");
        if letters.is_empty() || letters.eq_ignore_ascii_case(&check_letters(event_id, number)) {
            Ok(number)
        } else if letters.len() == LETTERS {
            Err(Fault::WrongNumber)
        } else {
            Err(Fault::NoNumber)
        }
    }
}

fn check_letters(event_id: u64, number: TicketNumber) -> String {
    let hash = Sha256::digest(format!("{event_id}:{}", TicketId::short(number)));
    let letter = |byte: &u8| char::from(ALPHABET[usize::from(*byte) % ALPHABET.len()]);
    hash.iter().take(LETTERS).map(letter).collect()
}

/// Replaces what word processors and East Asian keyboards produce.
fn ascii(letter: char) -> char {
    match letter {
        '\u{2010}'..='\u{2015}' | '\u{2212}' => '-',
        '\u{ff01}'..='\u{ff5e}' => char::from((u32::from(letter) - 0xfee0) as u8),
        _ if letter.is_whitespace() => ' ',
        _ => letter,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NUMBER: TicketNumber = TicketNumber {
        order: 1041,
        place: 2,
    };

    #[test]
    fn number_is_read_as_people_type_it() {
        assert_eq!(TicketId::typed(7, NUMBER), "1042-3-ZLHMF");
        for text in [
            "1042-3-ZLHMF",
            " #1042 3 zlhmf\n",
            "1042/3zlhmf",
            "１０４２－３—ZLHMF",
            "1042-3",
        ] {
            assert_eq!(TicketId::read_typed(7, text), Ok(NUMBER), "{text}");
        }
        for text in ["", "ZLHMF", "1042-ZLHMF", "1042-3-B", "1042-3-4", "0-1"] {
            assert_eq!(
                TicketId::read_typed(7, text),
                Err(Fault::NoNumber),
                "{text}"
            );
        }
    }

    #[test]
    fn number_of_another_event_or_with_a_wrong_digit_is_refused() {
        for event_id in 8..400 {
            assert_eq!(
                TicketId::read_typed(event_id, "1042-3-ZLHMF"),
                Err(Fault::WrongNumber)
            );
        }
        assert_eq!(
            TicketId::read_typed(7, "1024-3-ZLHMF"),
            Err(Fault::WrongNumber)
        );
    }
}
