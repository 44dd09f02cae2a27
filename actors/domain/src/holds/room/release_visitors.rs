//! `ReleaseVisitors`: admits visitors from the waiting room until the total number admitted reaches `up_to`.
//! Nobody is admitted unless the sale is open.

use onsale_core::outcome::Done;
use onsale_core::rejection::{Phase, Rejection};

use crate::sale::Sale;

impl Sale {
    pub(crate) fn release_visitors(&mut self, up_to: u64) -> Result<Done, Rejection> {
        let phase = self.phase_at(self.now_ms);
        if phase != Phase::Open {
            return Err(Rejection::NotOnSale { phase });
        }
        let (available, _) = self.tickets_for_visitors(self.now_ms);
        let (mut admitted, mut until_ms) = (Vec::new(), 0);
        let done = self.update_room(|room, now_ms| {
            until_ms = now_ms.saturating_add(room.plan().pass_ttl_ms.into());
            room.admit_up_to(up_to, available, now_ms, |number| admitted.push(number));
            Ok(())
        })?;
        for number in admitted {
            self.notify_visitor(number, until_ms);
        }
        Ok(done)
    }
}
