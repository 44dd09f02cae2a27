//! Decides by how much a buyer may extend a basket.

use crate::prelude::*;

/// The engine measures the new TTL from when the call arrives, so an extension stays short of the latest deadline.
const MARGIN_MS: u64 = 5_000;

/// Returns the time that one extension adds: a tenth of the total that the event allows, within fixed bounds.
///
/// A basket that has more tickets than are left for everybody else is extended only once.
pub(super) fn step_ms(offer: &api::SaleOffer, hold: &api::GetHoldResponse) -> u64 {
    let total_ms = u64::from(offer.hold_life_max_ms.saturating_sub(offer.hold_ttl_ms));
    let step_ms = (total_ms / 10).clamp(20_000, 600_000);
    let is_scarce = hold.tickets.iter().filter(|it| !it.is_add_on).count() > offer.tickets as usize;
    let withheld_ms = if is_scarce { total_ms.saturating_sub(step_ms) } else { 0 };
    let headroom_ms = hold.latest_deadline_ms.saturating_sub(withheld_ms).saturating_sub(hold.deadline_ms);
    if headroom_ms < 2 * MARGIN_MS { 0 } else { (headroom_ms - MARGIN_MS).min(step_ms) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn last_tickets_are_extended_once_and_others_ten_times() {
        for (left, expected) in [(0, 1), (11, 1), (12, 10)] {
            let offer = api::SaleOffer {
                tickets: left,
                hold_ttl_ms: 1_800_000,
                hold_life_max_ms: 7_200_000,
                ..Default::default()
            };
            let mut hold = api::GetHoldResponse {
                deadline_ms: 1_800_000,
                latest_deadline_ms: 7_200_000,
                tickets: vec![api::HeldTicket::default(); 12],
                ..Default::default()
            };
            let mut extensions = 0;
            while let added_ms @ 1.. = step_ms(&offer, &hold) {
                hold.deadline_ms += added_ms;
                extensions += 1;
            }
            assert_eq!(extensions, expected, "{left} left");
        }
    }
}
