//! Keeps companion seats for the companions of wheelchair users.

use crate::offer::Sale;
use crate::plan::Plan;
use crate::plan::availability::Availability;
use crate::prelude::*;

pub(crate) const COMPANIONS_MAX: u32 = 3;

/// Rejects a companion seat that is chosen alone while the wheelchair space beside it is still available.
pub(crate) async fn check_companions(
    cx: &Context,
    sale: &Sale,
    plan: &Plan,
    seats: &[api::SeatRef],
) -> Result<(), Error> {
    let is_wheelchair = |seat: api::SeatRef| plan.seat(seat).is_some_and(|(_, seat)| seat.accessible);
    for &chosen in seats {
        let is_accompanied = seats.iter().any(|other| {
            other.section == chosen.section
                && other.seat.abs_diff(chosen.seat) <= COMPANIONS_MAX
                && is_wheelchair(*other)
        });
        if is_accompanied || !plan.seat(chosen).is_some_and(|(_, seat)| seat.companion) {
            continue;
        }
        let available = Availability::load(cx, sale.event.event_id, &sale.offer).await?;
        let beside = [chosen.seat.wrapping_sub(1), chosen.seat + 1].map(|seat| api::SeatRef { seat, ..chosen });
        if beside.into_iter().any(|seat| is_wheelchair(seat) && available.contains(seat)) {
            let name = plan.seat_name(cx, &sale.event, chosen);
            return Err(Error::Invalid(cx.tf("seats.companion_alone", &[("seat", &name)])));
        }
    }
    Ok(())
}
