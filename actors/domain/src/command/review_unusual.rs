//! `ReviewUnusual`: a person has looked at the unusual orders up to a number, which ends their alarm.

use super::service::{Served, served};
use crate::sale::Sale;

impl Sale {
    pub(super) fn review_unusual(&mut self, up_to: u32) -> Served {
        self.changing = true;
        let up_to = up_to.min(self.after_sale.unusual.len() as u32);
        self.after_sale.desk.reviewed = self.desk().reviewed.max(up_to);
        served()
    }
}
