//! The ticket number that people read and type: `1042-3-KQFMB`.
//!
//! The first two check letters depend on the event and the number, which catches both typos and numbers from another
//! event. The last three spell a `NumberEnding`, which a transfer or a reissue changes. They are printed on tickets, so
//! the calculation must never change.

use onsale_core::check_in::Reason;
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::ticket::TicketNumber;
use onsale_domain::Sale;
use onsale_domain::orders::ticket_numbers::{NUMBER_ENDINGS, NumberEnding};
use sha2::{Digest as _, Sha256};

use crate::letters::{letter, spell_ending};
use crate::{CodeError, TicketId, Verdict};

const LETTERS: usize = 5;
/// The letters that can be checked without the ticket.
const EVENT_LETTERS: usize = 2;
const TYPED_BYTES_MAX: usize = 200;

impl TicketId {
    /// Returns the number to show to the ticket's holder. It is valid for this event and order only.
    pub fn current_number(event_id: SaleId, number: TicketNumber, order: OrderId, ending: NumberEnding) -> String {
        let letters = check_letters(event_id, number, TicketId::fingerprint(order))(ending);
        format!("{}-{letters}", TicketId::short(number))
    }

    /// Reads a number in any letter case and width. Older tickets and programs give it without check letters.
    ///
    /// This checks only the first two letters. Before admitting the ticket, call [`TicketId::find`].
    pub fn parse_display_number(event_id: SaleId, text: &str) -> Result<TicketNumber, CodeError> {
        let (number, letters) = split(text).ok_or(CodeError::NoNumber)?;
        if letters.is_empty() || letters.starts_with(&event_letters(event_id, number)) {
            Ok(number)
        } else {
            Err(CodeError::WrongNumber)
        }
    }

    /// Returns whether a text is this ticket's current number or an earlier one, or `None` if it is neither.
    /// `endings` begin with the current one.
    fn is_current_number(
        &self,
        event_id: SaleId,
        text: &str,
        endings: impl IntoIterator<Item = NumberEnding>,
    ) -> Option<bool> {
        let (number, typed) = split(text).filter(|(number, _)| *number == self.number)?;
        let letters = check_letters(event_id, number, self.fingerprint);
        let position = endings.into_iter().position(|ending| typed.is_empty() || typed == letters(ending))?;
        Some(position == 0)
    }

    /// Returns a refusal unless a text is this ticket's current number. `endings` begin with the current one.
    pub fn number_refusal(
        &self,
        event_id: SaleId,
        text: &str,
        endings: impl IntoIterator<Item = NumberEnding>,
    ) -> Option<Verdict> {
        match self.is_current_number(event_id, text, endings) {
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
    pub fn find(sale: &Sale, event_id: SaleId, text: &str) -> Option<TicketNumber> {
        let (number, is_current) = Self::look_up(sale, event_id, text)?;
        is_current.then_some(number)
    }

    /// Reads a ticket's ID or any number that it has had, so the result must not admit anybody.
    pub fn find_any(sale: &Sale, event_id: SaleId, text: &str) -> Option<TicketNumber> {
        Some(Self::look_up(sale, event_id, text)?.0)
    }

    /// Returns the ticket that a text identifies, and whether the text is its ID or current number.
    fn look_up(sale: &Sale, event_id: SaleId, text: &str) -> Option<(TicketNumber, bool)> {
        if let Ok(id) = text.parse::<TicketId>() {
            return id.matches_order(sale.nth_order(id.number.order)?).then_some((id.number, true));
        }
        let (number, _) = split(text)?;
        let fingerprint = TicketId::fingerprint(sale.nth_order(number.order)?);
        let id = TicketId { number, generation: 0, fingerprint };
        Some((number, id.is_current_number(event_id, text, sale.number_endings(number))?))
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

fn event_letters(event_id: SaleId, number: TicketNumber) -> String {
    let hash = Sha256::digest(format!("{event_id}:{}", TicketId::short(number)));
    hash.iter().take(EVENT_LETTERS).map(|byte| letter((*byte).into())).collect()
}

/// Returns the five letters for each ending.
fn check_letters(event_id: SaleId, number: TicketNumber, fingerprint: u32) -> impl Fn(NumberEnding) -> String {
    let start = event_letters(event_id, number);
    let order_hash = Sha256::digest(format!("{event_id}:{}:{fingerprint:06x}", TicketId::short(number)));
    let [a, b, c, step] = [0, 1, 2, 3].map(|at| usize::from(order_hash[at]));
    // A public ending is `first + step * generation`, where `first` has three digits in base 20. The step shares no
    // factor with `NUMBER_ENDINGS`, so the letters repeat only after that many generations.
    let (first, step) = (a % 20 * 400 + b % 20 * 20 + c % 20, 421 + 10 * step);
    move |ending| {
        let value = match ending {
            NumberEnding::Public { generation } => {
                ((first + step * usize::from(generation)) % usize::from(NUMBER_ENDINGS)) as u16
            }
            NumberEnding::Keyed { value } => value,
        };
        format!("{start}{}", spell_ending(value))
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

    fn public(generation: u16) -> NumberEnding {
        NumberEnding::Public { generation }
    }

    #[test]
    fn number_is_read_as_people_type_it() {
        let typed = TicketId::current_number(SaleId(7), NUMBER, OrderId(0x9f_3a21), public(0));
        assert_eq!(typed, "1042-3-ZLRDD");
        for text in ["1042-3-ZLRDD", " #1042 3 zlrdd\n", "1042/3zlrdd", "１０４２－３—ZLRDD", "1042-3"] {
            assert_eq!(TicketId::parse_display_number(SaleId(7), text), Ok(NUMBER), "{text}");
        }
        for text in ["", "ZLRDD", "1042-ZLRDD", "1042-3-B", "1042-3-4", "0-1"] {
            let result = TicketId::parse_display_number(SaleId(7), text);
            assert_eq!(result, Err(CodeError::NoNumber), "{text}");
        }
    }

    #[test]
    fn every_generation_has_its_own_number_and_only_the_last_admits() {
        let number = |it| TicketId::current_number(SaleId(7), NUMBER, OrderId(0x9f_3a21), public(it));
        assert_eq!(number(1), "1042-3-ZLSZR");
        let all = std::collections::BTreeSet::from_iter((0..8_000).map(number));
        assert_eq!(all.len(), usize::from(NUMBER_ENDINGS));
        let id: TicketId = "1042-3-2-9f3a21".parse().unwrap();
        assert_eq!(
            [0, 1, 2, 3].map(|it| id.is_current_number(SaleId(7), &number(it), [2, 1, 0].map(public))),
            [Some(false), Some(false), Some(true), None]
        );
    }

    #[test]
    fn number_of_another_event_or_order_or_with_a_wrong_digit_is_refused() {
        let id: TicketId = "1042-3-4-9f3a21".parse().unwrap();
        let matches = |id: TicketId, event_id, text| id.is_current_number(event_id, text, [public(0)]).is_some();
        assert!(matches(id, SaleId(7), "1042 3 zlrdd") && matches(id, SaleId(7), "1042-3"));
        assert!(!matches(TicketId { fingerprint: 1, ..id }, SaleId(7), "1042-3-ZLRDD"));
        for event_id in 8..400 {
            assert!(!matches(id, SaleId(event_id), "1042-3-ZLRDD"));
        }
        let mistyped = TicketId::parse_display_number(SaleId(7), "1024-3-ZLRDD");
        assert_eq!(mistyped, Err(CodeError::WrongNumber));
    }
}
