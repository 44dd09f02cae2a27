//! `ReviewUnusual`: a person has looked at the unusual orders up to a number, which ends their alarm.

use super::service::{Served, served};
use crate::sale::Sale;

impl Sale {
    pub(super) fn review_unusual(&mut self, up_to: u32) -> Served {
        self.changing = true;
        let up_to = up_to.min(self.office.unusual.len() as u32);
        self.office.desk.reviewed = self.desk().reviewed.max(up_to);
        served()
    }
}
