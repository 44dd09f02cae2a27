//! `BlockGiftCard`: stops a card from paying, even for the orders that have reserved it, or lets it again. Its balance
//! stays.

use crate::command::service::{CommandResult, success};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn block_gift_card(&mut self, is_test: bool, number: u32, is_blocked: bool) -> CommandResult {
        self.set_gift_card_blocked(is_test, number, is_blocked)?;
        success()
    }
}
