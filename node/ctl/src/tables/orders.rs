//! Renders pages of orders and holds as tables.

use std::collections::BTreeMap;

use onsale_api::responses::{HoldPage, OrderPage};
use onsale_core::ids::SaleId;

use super::{align_right, new_table, paged};
use crate::catalogue::Catalogue;
use crate::order_details::Details;

pub fn orders(page: &OrderPage, catalogue: &Catalogue, details: &BTreeMap<String, Details>) -> String {
    let mut table = new_table(&[
        "order",
        "event",
        "partner",
        "buyer",
        "state",
        "seats",
        "placed at",
        "total",
        "buyer name",
        "performance",
    ]);
    for row in &page.orders {
        let details = details.get(&row.order_id);
        table.add_row([
            row.order_id.clone(),
            row.event_id.to_string(),
            row.partner_id.to_string(),
            buyer(row.buyer_key.as_deref(), &row.buyer),
            details.map_or(&row.state, |it| &it.state).clone(),
            row.seats.to_string(),
            catalogue.local_time(SaleId(row.event_id), &row.placed_at),
            details.map_or_else(|| "?".to_owned(), |it| it.total.clone()),
            details.map_or_else(|| "?".to_owned(), |it| it.name.clone()),
            catalogue.title(SaleId(row.event_id)),
        ]);
    }
    align_right(&mut table, &[1, 2, 5, 7]);
    paged(table, page.next_page.as_deref(), page.events_missing, page.events_elsewhere)
}

pub fn holds(page: &HoldPage, catalogue: &Catalogue) -> String {
    let mut table =
        new_table(&["hold", "event", "partner", "buyer", "state", "seats", "placed at", "expires at", "performance"]);
    for row in &page.holds {
        table.add_row([
            row.hold_id.clone(),
            row.event_id.to_string(),
            row.partner_id.to_string(),
            buyer(row.buyer_key.as_deref(), &row.buyer),
            row.state.clone(),
            row.seats.to_string(),
            catalogue.local_time(SaleId(row.event_id), &row.placed_at),
            catalogue.local_time(SaleId(row.event_id), &row.deadline),
            catalogue.title(SaleId(row.event_id)),
        ]);
    }
    align_right(&mut table, &[1, 2, 5]);
    paged(table, page.next_page.as_deref(), page.events_missing, page.events_elsewhere)
}

/// A sale at the counter has no buyer, which the API reports as the nil UUID.
fn buyer(key: Option<&str>, id: &str) -> String {
    let is_nil = id.trim_matches(['0', '-']).is_empty();
    key.unwrap_or(if is_nil { "-" } else { id }).to_owned()
}
