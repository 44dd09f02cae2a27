//! `HonourGiftCard`: lets the tickets that a card has paid for admit although its own payment is disputed or was taken
//! back, or undoes that. No money moves.

use crate::command::service::{CommandResult, success};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn honour_gift_card(&mut self, is_test: bool, number: u32, is_honoured: bool) -> CommandResult {
        self.set_gift_card_honoured(is_test, number, is_honoured)?;
        success()
    }
}
