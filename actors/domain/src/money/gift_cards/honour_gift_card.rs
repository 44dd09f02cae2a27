//! `HonourGiftCard`: sets whether tickets bought with a card stay valid although the card's own purchase is disputed or
//! was charged back. No money moves.

use super::book::Card;
use crate::command::service::{CommandResult, success};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn honour_gift_card(&mut self, is_test: bool, number: u32, is_honoured: bool) -> CommandResult {
        let key = self.gift_card_key(is_test, number)?;
        self.change_gift_book(is_test, |book, _| {
            if let Some(card) = book.cards.get(key) {
                book.cards.set(key, Card { is_honoured, ..card });
                book.changed.insert(key);
            }
        });
        success()
    }
}
