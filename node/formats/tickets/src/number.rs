//! The ticket number that people read and type: `1042-3-KQFMB`.
//!
//! Its check letters depend on the event and the number, which catches both typos and numbers from another event. The
//! last three also depend on the order's ID, because numbers are reused after a test sale is reset. The letters involve
//! no secret, so they prove nothing. They are printed on tickets, so the calculation must never change.

use domain::ids::OrderId;
use domain::{Sale, TicketNumber};
use sha2::{Digest as _, Sha256};

use crate::{CodeError, TicketId};

/// Without vowels, the letters spell no words and look like neither 0 nor 1.
const ALPHABET: &[u8; 20] = b"BCDFGHJKLMNPQRSTVWXZ";
const LETTERS: usize = 5;
/// The letters that can be checked without the ticket.
const EVENT_LETTERS: usize = 2;
const TYPED_BYTES_MAX: usize = 200;

impl TicketId {
    /// Returns the number to show to a person. It is valid for this event and order only.
    pub fn display_number(event_id: u64, number: TicketNumber, order: OrderId) -> String {
        let letters = check_letters(event_id, number, TicketId::fingerprint(order));
        format!("{}-{letters}", TicketId::short(number))
    }

    /// Reads a number in any letter case and width. Older tickets and programs give it without check letters.
    ///
    /// This checks only the first two letters. Before admitting the ticket, call [`TicketId::matches_display_number`].
    pub fn parse_display_number(event_id: u64, text: &str) -> Result<TicketNumber, CodeError> {
        let (number, letters) = split(text).ok_or(CodeError::NoNumber)?;
        if letters.is_empty()
            || letters.starts_with(&check_letters(event_id, number, 0)[..EVENT_LETTERS])
        {
            Ok(number)
        } else {
            Err(CodeError::WrongNumber)
        }
    }

    /// Returns whether a text is this ticket's number, with all of its letters or with none.
    pub fn matches_display_number(&self, event_id: u64, text: &str) -> bool {
        split(text).is_some_and(|(number, letters)| {
            number == self.number
                && (letters.is_empty() || letters == check_letters(event_id, number, self.print))
        })
    }

    /// Reads a ticket's ID or typed number, if it belongs to an order of the sale.
    pub fn find(sale: &Sale, event_id: u64, text: &str) -> Option<TicketNumber> {
        if let Ok(id) = text.parse::<TicketId>() {
            return id
                .matches_order(sale.nth_order(id.number.order)?)
                .then_some(id.number);
        }
        let (number, _) = split(text)?;
        let fingerprint = TicketId::fingerprint(sale.nth_order(number.order)?);
        let id = TicketId {
            number,
            generation: 0,
            print: fingerprint,
        };
        id.matches_display_number(event_id, text).then_some(number)
    }

    #[deprecated = "renamed to `display_number`"]
    pub fn typed(event_id: u64, number: TicketNumber, order: OrderId) -> String {
        Self::display_number(event_id, number, order)
    }

    #[deprecated = "renamed to `parse_display_number`"]
    pub fn read_typed(event_id: u64, text: &str) -> Result<TicketNumber, CodeError> {
        Self::parse_display_number(event_id, text)
    }

    #[deprecated = "renamed to `matches_display_number`"]
    pub fn is_typed_as(&self, event_id: u64, text: &str) -> bool {
        self.matches_display_number(event_id, text)
    }
}

/// Splits a text into the number and its letters in upper case.
fn split(text: &str) -> Option<(TicketNumber, String)> {
    if text.len() > TYPED_BYTES_MAX {
        return None;
    }
    let text: String = text.trim().chars().map(ascii).collect();
    let (digits, letters) = text.split_at(text.find(char::is_alphabetic).unwrap_or(text.len()));
    let number = TicketId::read_short(digits.trim_start_matches('#'))?;
    let letters = letters.replace([' ', '-', '.'], "").to_ascii_uppercase();
    [0, LETTERS]
        .contains(&letters.len())
        .then_some((number, letters))
}

fn check_letters(event_id: u64, number: TicketNumber, fingerprint: u32) -> String {
    let text = format!("{event_id}:{}", TicketId::short(number));
    let order_hash = Sha256::digest(format!("{text}:{fingerprint:06x}"));
    let event_hash = Sha256::digest(text);
    let bytes = event_hash
        .iter()
        .take(EVENT_LETTERS)
        .chain(order_hash.iter());
    let letter = |byte: &u8| char::from(ALPHABET[usize::from(*byte) % ALPHABET.len()]);
    bytes.take(LETTERS).map(letter).collect()
}

/// Maps typographic dashes and full-width characters to ASCII.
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
        let typed = TicketId::display_number(7, NUMBER, OrderId(0x9f_3a21));
        assert_eq!(typed, "1042-3-ZLRDD");
        for text in [
            "1042-3-ZLRDD",
            " #1042 3 zlrdd\n",
            "1042/3zlrdd",
            "１０４２－３—ZLRDD",
            "1042-3",
        ] {
            assert_eq!(
                TicketId::parse_display_number(7, text),
                Ok(NUMBER),
                "{text}"
            );
        }
        for text in ["", "ZLRDD", "1042-ZLRDD", "1042-3-B", "1042-3-4", "0-1"] {
            let result = TicketId::parse_display_number(7, text);
            assert_eq!(result, Err(CodeError::NoNumber), "{text}");
        }
    }

    #[test]
    fn number_of_another_event_or_order_or_with_a_wrong_digit_is_refused() {
        let id: TicketId = "1042-3-4-9f3a21".parse().unwrap();
        assert!(
            id.matches_display_number(7, "1042 3 zlrdd") && id.matches_display_number(7, "1042-3")
        );
        assert!(!TicketId { print: 1, ..id }.matches_display_number(7, "1042-3-ZLRDD"));
        for event_id in 8..400 {
            assert!(!id.matches_display_number(event_id, "1042-3-ZLRDD"));
        }
        let mistyped = TicketId::parse_display_number(7, "1024-3-ZLRDD");
        assert_eq!(mistyped, Err(CodeError::WrongNumber));
    }
}
