//! `DismissDiscrepancy`: removes a finding of the resolver that an operator has dealt with.

use super::service::{SeatsResult, no_seats};
use crate::protocol::Serial;
use crate::sale::Sale;

impl Sale {
    pub(super) fn dismiss_discrepancy(&mut self, serial: Serial) -> SeatsResult {
        self.protocol_mut().discrepancies.retain(|it| it.serial != serial);
        no_seats()
    }
}
