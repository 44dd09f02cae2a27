//! How an import was decided before `Feature::Protocol`.
//!
//! The importing node takes a repeated `Begin` as an event's vote, and sends `Decide`, first to the *home* event. If the
//! node falls silent, the home aborts, and the other events ask it with `Check`.

use onsale_core::rejection::Rejection;

use crate::administration::import::{ABORT_AFTER_MS, CHECK_AFTER_MS, Import, Step};
use crate::sale::Sale;
use crate::sale::after_sale::AfterSaleHeader;

impl Import {
    /// Returns what the event's leader has to do. `Check` goes to the home, and any other step to the event itself.
    pub fn step_due(&self, now_ms: u64) -> Option<Step> {
        let silent_ms = now_ms.saturating_sub(self.heard_at_ms);
        if self.is_committed.is_some() {
            Some(Step::Apply)
        } else if self.event == self.home {
            (silent_ms >= ABORT_AFTER_MS).then_some(Step::Decide { is_committed: false })
        } else {
            (silent_ms >= CHECK_AFTER_MS).then_some(Step::Check)
        }
    }
}

impl Sale {
    pub(crate) fn decide_import(&mut self, id: u128, is_committed: bool) -> Result<(), Rejection> {
        if self.is_staging(id) {
            self.change_import(|import| import.is_committed = Some(is_committed));
        }
        if is_committed { self.after_sale.header.check_import_committed(id) } else { Ok(()) }
    }
}

impl AfterSaleHeader {
    pub(crate) fn check_import_committed(&self, id: u128) -> Result<(), Rejection> {
        let imports = &self.imports;
        if imports.undecided(id).is_some() {
            Err(Rejection::ImportUnderWay)
        } else if imports.decision(id) == Some(true) {
            Ok(())
        } else {
            Err(Rejection::ImportAborted)
        }
    }
}
