//! `RewindPost`: a destination gets its letters again from a place on, under the same ids. Its list of refused letters is
//! emptied, so a place at or beyond its position gives them up.

use super::service::{Served, served};
use crate::after_sale::Position;
use crate::rejection::Rejection;
use crate::sale::Sale;

impl Sale {
    pub(super) fn rewind_post(&mut self, destination: &str, next: u32) -> Served {
        let position = self.position_mut(destination)?;
        if next < position.next {
            (position.next, position.previous) = (next, 0);
            position.set_aside.retain(|sequence| *sequence <= next);
            position.retrying.retain(|message| message.sequence <= next);
            let listed = position.failed.len();
            position.failed.retain(|message| message.sequence <= next);
            if position.failed.len() < listed || next == 0 {
                position.failed_unlisted = 0;
            }
        } else {
            position.forget_failed();
        }
        served()
    }

    pub(super) fn position_mut(&mut self, destination: &str) -> Result<&mut Position, Rejection> {
        let mut positions = self.after_sale.desk.positions.iter_mut();
        let found = positions.find(|known| known.destination == destination);
        found.ok_or(Rejection::UnknownDestination)
    }
}
