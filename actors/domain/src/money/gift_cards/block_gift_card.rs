//! `BlockGiftCard`: blocks or unblocks a card. A blocked card keeps its balance, but cannot pay even where it is
//! reserved.

use onsale_core::features::Feature;

use super::Reply;
use super::book::Card;
use crate::command::Message;
use crate::command::service::{CommandResult, success};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn block_gift_card(&mut self, is_test: bool, number: u32, is_blocked: bool) -> CommandResult {
        let key = self.gift_card_key(is_test, number)?;
        let revokes = is_blocked && self.has(Feature::BlockedReservations);
        self.change_gift_book(is_test, |book, outbox| {
            if let Some(card) = book.cards.get(key) {
                book.cards.set(key, Card { is_blocked, ..card });
                book.changed.insert(key);
            }
            // A thief could otherwise keep the money reserved for days, with a bank transfer for the rest.
            for ((event, order), entry) in book.entries_of(key).filter(|(_, it)| revokes && it.reserved() > 0) {
                if let Some(reservation) = entry.reservation.filter(|it| it.hold.is_some()) {
                    let reply = Reply::Revoked { request: reservation.request };
                    outbox.push((event, Message::GiftCardReply { id: (order, key), reply }));
                }
            }
        });
        success()
    }
}
