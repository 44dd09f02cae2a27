//! `SetRoomFairness`: switches a waiting room's defences against ticket touts on or off.
//!
//! A fair room has a slow lane, limits each visitor and each email address to the tickets of one pass, and can shrink
//! its passes when tickets are scarce. The slow lane stays when fairness is switched off, because visitors may be
//! waiting in it. Either way, a room that nobody has joined yet starts to list aliases instead of visitor IDs in its
//! evidence.

use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, success};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn set_room_fairness(
        &mut self,
        is_fair: bool,
        scarce_pass_tickets: Option<u16>,
        alias_secret: [u8; 32],
    ) -> CommandResult {
        let room = self.room.as_mut().ok_or(Rejection::NoRoom)?;
        if scarce_pass_tickets == Some(0) {
            return Err(Rejection::RoomPlanInvalid);
        }

        self.checks_passed = true;
        let options = &mut self.after_sale.header.room_options;
        if room.start_aliases(alias_secret) {
            options.alias_secret = Some(alias_secret);
        }
        if is_fair && room.append_slow_lane() {
            options.has_appended_lane = true;
        }
        options.is_fair = is_fair;
        options.scarce_pass_tickets = scarce_pass_tickets.filter(|_| is_fair);
        self.seating.limit_visitors(is_fair);
        self.ration_passes();
        success()
    }
}
