//! `RecordDelivery`: a leader has taken a destination through some news. It counts only if the destination still stands where
//! the leader began, so an old leader's word undoes no rewind.

use super::service::{Served, served};
use crate::sale::Sale;

/// The refused letters that are listed. The first ones stay, because a rewind to them brings all the others too.
const SET_ASIDE_MAX: usize = 1_000;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Delivery {
    pub destination: String,
    pub trials: u32,
    pub from: u32,
    /// The new values of the destination's `Position`.
    pub next: u32,
    pub previous: u32,
    pub set_aside: Vec<u32>,
}

stored!(Delivery: destination trials from next previous set_aside);

impl Sale {
    pub(super) fn record_delivery(&mut self, delivery: &Delivery) -> Served {
        let is_possible = delivery.trials == self.trials()
            && (delivery.from..=self.news_len()).contains(&delivery.next);
        let position = self.position_mut(&delivery.destination)?;
        if is_possible && position.next == delivery.from {
            (position.next, position.previous) = (delivery.next, delivery.previous);
            position.set_aside.extend(&delivery.set_aside);
            position.set_aside.truncate(SET_ASIDE_MAX);
        }
        served()
    }
}
