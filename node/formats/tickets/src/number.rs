//! The ticket number that people read and type: `1042-3-KQFMB`.
//!
//! Its check letters depend on the event and the number, which catches both typos and numbers from another event. The
//! last three also depend on the order's ID, because numbers are reused after a test sale is reset. The letters involve
//! no secret, so they prove nothing. They are printed on tickets, so the calculation must never change.
//!
//! A transfer or a reissue changes the last three. `generation` here is always `Sale::number_generation`.

use onsale_domain::check_in::Reason;
use onsale_domain::ids::OrderId;
use onsale_domain::{Sale, TicketNumber};
use sha2::{Digest as _, Sha256};

use crate::{CodeError, TicketId, Verdict};

/// Without vowels, the letters spell no words and look like neither 0 nor 1.
const ALPHABET: &[u8; 20] = b"BCDFGHJKLMNPQRSTVWXZ";
const LETTERS: usize = 5;
/// The letters that can be checked without the ticket.
const EVENT_LETTERS: usize = 2;
/// The number of values of the other three letters.
const ENDINGS: usize = 8_000;
const TYPED_BYTES_MAX: usize = 200;

impl TicketId {
    /// Returns the number with which a ticket was first issued. It is valid for this event and order only.
    pub fn display_number(event_id: u64, number: TicketNumber, order: OrderId) -> String {
        Self::current_number(event_id, number, order, 0)
    }

    /// Returns the number to show to the ticket's holder.
    pub fn current_number(event_id: u64, number: TicketNumber, order: OrderId, generation: u16) -> String {
        let letters = check_letters(event_id, number, TicketId::fingerprint(order))(generation);
        format!("{}-{letters}", TicketId::short(number))
    }

    /// Reads a number in any letter case and width. Older tickets and programs give it without check letters.
    ///
    /// This checks only the first two letters. Before admitting the ticket, call [`TicketId::find`].
    pub fn parse_display_number(event_id: u64, text: &str) -> Result<TicketNumber, CodeError> {
        let (number, letters) = split(text).ok_or(CodeError::NoNumber)?;
        if letters.is_empty() || letters.starts_with(&check_letters(event_id, number, 0)(0)[..EVENT_LETTERS]) {
            Ok(number)
        } else {
            Err(CodeError::WrongNumber)
        }
    }

    /// Returns whether a text is this ticket's current number or an earlier one, or `None` if it is neither.
    fn is_current_number(&self, event_id: u64, text: &str, generation: u16) -> Option<bool> {
        let (number, typed) = split(text).filter(|(number, _)| *number == self.number)?;
        let letters = check_letters(event_id, number, self.fingerprint);
        let mut all = (0..=generation).rev().take(ENDINGS);
        Some(all.find(|it| typed.is_empty() || typed == letters(*it))? == generation)
    }

    /// Returns a refusal unless a text is this ticket's current number.
    pub fn number_refusal(&self, event_id: u64, text: &str, generation: u16) -> Option<Verdict> {
        match self.is_current_number(event_id, text, generation) {
            Some(true) => None,
            Some(false) => Some(Verdict::reissued()),
            None => Some(CodeError::WrongNumber.into()),
        }
    }

    /// Refuses a number that a person typed without letters, because anybody can guess one.
    pub fn bare_number_refusal(text: &str) -> Option<Verdict> {
        let (_, letters) = split(text)?;
        letters.is_empty().then(|| Verdict::refusal(Reason::Invalid, onsale_units::message!("gate.letters")))
    }

    /// Reads a ticket's ID or current number, if it belongs to an order of the sale.
    pub fn find(sale: &Sale, event_id: u64, text: &str) -> Option<TicketNumber> {
        let (number, is_current) = Self::look_up(sale, event_id, text)?;
        is_current.then_some(number)
    }

    /// Reads a ticket's ID or any number that it has had, so the result must not admit anybody.
    pub fn find_any(sale: &Sale, event_id: u64, text: &str) -> Option<TicketNumber> {
        Some(Self::look_up(sale, event_id, text)?.0)
    }

    fn look_up(sale: &Sale, event_id: u64, text: &str) -> Option<(TicketNumber, bool)> {
        if let Ok(id) = text.parse::<TicketId>() {
            return id.matches_order(sale.nth_order(id.number.order)?).then_some((id.number, true));
        }
        let (number, _) = split(text)?;
        let fingerprint = TicketId::fingerprint(sale.nth_order(number.order)?);
        let id = TicketId { number, generation: 0, fingerprint };
        let generation = sale.number_generation(number);
        Some((number, id.is_current_number(event_id, text, generation)?))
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
    [0, LETTERS].contains(&letters.len()).then_some((number, letters))
}

/// Returns the letters of each generation.
fn check_letters(event_id: u64, number: TicketNumber, fingerprint: u32) -> impl Fn(u16) -> String {
    let text = format!("{event_id}:{}", TicketId::short(number));
    let order_hash = Sha256::digest(format!("{text}:{fingerprint:06x}"));
    let event_hash = Sha256::digest(text);
    let [a, b, c, step] = [0, 1, 2, 3].map(|at| usize::from(order_hash[at]));
    let first = a % 20 * 400 + b % 20 * 20 + c % 20;
    // The step shares no factor with `ENDINGS`, so the letters repeat only after that many generations.
    let step = 421 + 10 * step;
    move |generation| {
        let ending = (first + step * usize::from(generation)) % ENDINGS;
        let start = event_hash.iter().take(EVENT_LETTERS).map(|it| usize::from(*it));
        let digits = start.chain([ending / 400, ending / 20, ending]);
        digits.map(|it| char::from(ALPHABET[it % 20])).collect()
    }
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

    const NUMBER: TicketNumber = TicketNumber { order: 1041, place: 2 };

    #[test]
    fn number_is_read_as_people_type_it() {
        let typed = TicketId::display_number(7, NUMBER, OrderId(0x9f_3a21));
        assert_eq!(typed, "1042-3-ZLRDD");
        for text in ["1042-3-ZLRDD", " #1042 3 zlrdd\n", "1042/3zlrdd", "１０４２－３—ZLRDD", "1042-3"] {
            assert_eq!(TicketId::parse_display_number(7, text), Ok(NUMBER), "{text}");
        }
        for text in ["", "ZLRDD", "1042-ZLRDD", "1042-3-B", "1042-3-4", "0-1"] {
            let result = TicketId::parse_display_number(7, text);
            assert_eq!(result, Err(CodeError::NoNumber), "{text}");
        }
    }

    #[test]
    fn every_generation_has_its_own_number_and_only_the_last_admits() {
        let number = |it| TicketId::current_number(7, NUMBER, OrderId(0x9f_3a21), it);
        assert_eq!(number(1), "1042-3-ZLSZR");
        let all = std::collections::BTreeSet::from_iter((0..8_000).map(number));
        assert_eq!(all.len(), ENDINGS);
        let id: TicketId = "1042-3-2-9f3a21".parse().unwrap();
        assert_eq!(
            [0, 1, 2, 3].map(|it| id.is_current_number(7, &number(it), 2)),
            [Some(false), Some(false), Some(true), None]
        );
    }

    #[test]
    fn number_of_another_event_or_order_or_with_a_wrong_digit_is_refused() {
        let id: TicketId = "1042-3-4-9f3a21".parse().unwrap();
        let matches = |id: TicketId, event_id, text| id.is_current_number(event_id, text, 0).is_some();
        assert!(matches(id, 7, "1042 3 zlrdd") && matches(id, 7, "1042-3"));
        assert!(!matches(TicketId { fingerprint: 1, ..id }, 7, "1042-3-ZLRDD"));
        for event_id in 8..400 {
            assert!(!matches(id, event_id, "1042-3-ZLRDD"));
        }
        let mistyped = TicketId::parse_display_number(7, "1024-3-ZLRDD");
        assert_eq!(mistyped, Err(CodeError::WrongNumber));
    }
}
