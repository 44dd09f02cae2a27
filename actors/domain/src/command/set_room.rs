//! `SetRoom`: what an operator sets in a room that is there, all of it at once.

use crate::outcome::Done;
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::waiting_room::pace::Ceilings;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SetRoom<'a> {
    /// While paused nobody is let in.
    pub is_paused: bool,
    /// While closed nobody new is taken.
    pub is_closed: bool,
    pub ceilings: Ceilings,
    /// By lane; none: they stay.
    pub weights: &'a [u16],
}

impl Sale {
    pub(crate) fn set_room(&mut self, set: &SetRoom<'_>) -> Result<Done, Rejection> {
        let SetRoom {
            is_paused,
            is_closed,
            ceilings,
            weights,
        } = *set;
        self.in_room(|room, _| {
            if !weights.is_empty() {
                room.set_weights(weights)?;
            }
            room.set_paused(is_paused);
            room.set_closed(is_closed);
            room.set_ceilings(ceilings);
            Ok(())
        })
    }
}
