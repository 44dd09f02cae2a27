//! `ReviewUnusual`: marks the first `up_to` orders that were flagged as unusual as reviewed, which clears their alert.

use crate::command::service::{CommandResult, success};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn review_unusual(&mut self, up_to: u32) -> CommandResult {
        self.checks_passed = true;
        let up_to = up_to.min(self.after_sale.unusual.len() as u32);
        self.after_sale.header.reviewed = self.after_sale_header().reviewed.max(up_to);
        success()
    }
}
