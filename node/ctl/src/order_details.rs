//! Buyers' names, totals and refund states for a table of orders. The index has none of them; the order report does.

use std::collections::BTreeMap;

use onsale_api::responses::OrderRow;
use onsale_api::timestamp;
use serde_json::Value;

use crate::api;
use crate::client::Client;
use crate::reports::rows;

/// Bounds the cost for one event when a filter has picked a few orders from a long period.
const PAGES_MAX: usize = 5;

pub struct Details {
    pub name: String,
    pub state: String,
    pub total: String,
}

/// Returns details by order ID. Orders are left out where the report is unavailable.
pub fn read(client: &Client, orders: &[OrderRow]) -> BTreeMap<String, Details> {
    // The report is filtered by event and time, so find the period that each event's orders span.
    let mut periods: BTreeMap<u64, (i64, i64)> = BTreeMap::new();
    for order in orders {
        let at = timestamp::parse(&order.placed_at).unwrap_or_default();
        let (first, last) = periods.entry(order.event_id).or_insert((at, at));
        (*first, *last) = (at.min(*first), at.max(*last));
    }
    let mut by_order = BTreeMap::new();
    for (event, (first, last)) in periods {
        let (from, until) = (timestamp::format(first), timestamp::format(last + 1));
        let mut page = None;
        for _ in 0..PAGES_MAX {
            let query =
                (("event", event), ("from", &from), ("until", &until), ("page_size", 1000), ("page", page.take()));
            let list = api::request::<api::ListOrders>().with_query(&query);
            let Ok(report) = list.and_then(|it| client.send_request::<Value>(&it)) else {
                break;
            };
            by_order.extend(rows(&report["rows"]).map(|row| details(&report["columns"], row)));
            let Some(next) = report["next_page"].as_str() else {
                break;
            };
            page = Some(next.to_owned());
        }
    }
    by_order
}

fn details(columns: &Value, row: &Value) -> (String, Details) {
    let cell = |name: &str| {
        let at = rows(columns).position(|it| it["name"] == name);
        let text = at.and_then(|at| row[at].as_str()).unwrap_or_default();
        onsale_units::text::safe_line(text).into_owned()
    };
    let details =
        Details { name: cell("name"), state: cell("state"), total: format!("{} {}", cell("total"), cell("currency")) };
    (cell("order_id"), details)
}
