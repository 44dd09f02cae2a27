//! Brings back what belongs to a move to another hall, apart from the plan and the orders' places.

use std::collections::BTreeSet;
use std::sync::Arc;

use onsale_core::ids::OrderId;
use onsale_domain::orders::outbox::OutboxTopic;
use onsale_domain::orders::vault::Origin;
use onsale_domain::sale::after_sale::{AfterSaleState, EventStatus};
use onsale_domain::sale::state::SaleState;
use onsale_map::CollectMap as _;

/// Gives each order that has taken its recorded places the numbering of tickets that goes with them.
pub(crate) fn adopt_numbering(merged: &mut SaleState, recorded: &SaleState, changed: &BTreeSet<OrderId>) {
    let places = recorded.orders.iter().map(|it| (it.id, &it.seats)).collect_map();
    let numberings = Arc::make_mut(&mut merged.extensions.moved.orders);
    for order in &merged.orders {
        if changed.contains(&order.id) && places.get(&order.id) == Some(&&order.seats) {
            match recorded.extensions.moved.orders.get(&order.id) {
                Some(moved) => numberings.insert(order.id, moved.clone()),
                None => numberings.remove(&order.id),
            };
        }
    }
}

/// Takes over the venue and the refund offer of a recorded move, unless staff have rescheduled since the restore.
pub(crate) fn adopt_announcement(merged: &mut SaleState, [base, recorded, current]: [&SaleState; 3]) {
    let request = recorded.extensions.moved.last_request;
    if std::mem::replace(&mut merged.extensions.moved.last_request, request) == request {
        return;
    }
    // The move may have changed the position of an unpaid ticket, by which its holder is stored.
    if let Some((own, later)) = merged.vault.as_mut().zip(recorded.vault.as_ref()) {
        let base_len = base.vault.as_ref().map_or(0, |it| it.kept.len());
        for pair in own.kept.iter_mut().zip(&later.kept).take(base_len) {
            if let (Some(own), Some(later)) = pair
                && matches!(later.origin, Origin::Checkout { .. })
            {
                own.origin = later.origin;
            }
        }
    }
    let moves =
        |state: &SaleState| state.after_sale.as_ref().and_then(|it| it.header.schedule).map_or(0, |it| it.moves);
    let Some((own, later)) =
        merged.after_sale.as_mut().zip(recorded.after_sale.as_ref()).filter(|_| moves(base) == moves(current))
    else {
        return;
    };
    merged.extensions.directory_entry.clone_from(&recorded.extensions.directory_entry);
    own.header.schedule = later.header.schedule;
    if let EventStatus::Postponed { starts_at_ms, answer_until_ms, orders, at_ms } = later.header.status
        && own.header.status != EventStatus::Cancelled
    {
        let orders = orders.min(merged.orders.len() as u32);
        own.header.status = EventStatus::Postponed { starts_at_ms, answer_until_ms, orders, at_ms };
        own.header.swept = notified_orders(later).min(orders);
    }
}

/// Returns the number of the first order whose notice of the move had not been sent.
fn notified_orders(state: &AfterSaleState) -> u32 {
    let sent = state.header.positions.iter().flat_map(|position| {
        let retries = position.retrying.iter().map(|it| it.sequence.saturating_sub(1));
        retries.chain([position.next])
    });
    let unsent = state.outbox.iter().skip(sent.min().unwrap_or(0) as usize);
    let notices = unsent.filter(|it| it.topic == OutboxTopic::EventMoved);
    notices.map(|it| it.subject).fold(state.header.swept, u32::min)
}
