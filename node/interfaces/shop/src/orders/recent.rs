//! The last orders that this browser bought. They stay in a session cookie, so that `/orders` has them without a sign-in.

use crate::order_link::OrderLink;
use crate::prelude::*;

const COOKIE: &str = "orders";
const ORDERS_MAX: usize = 8;

/// Returns the orders, newest first.
pub fn all(cx: &Context) -> Vec<OrderLink> {
    cx.sealed_cookie(COOKIE).unwrap_or_default()
}

pub fn add(cx: &Context, link: OrderLink) {
    let mut links = all(cx);
    if link.belongs_to_browser(cx) && !links.contains(&link) {
        links.retain(|it| it.order_id != link.order_id);
        links.insert(0, link);
        links.truncate(ORDERS_MAX);
        cx.set_sealed_cookie(COOKIE, &links);
    }
}

pub fn clear(cx: &Context) {
    cx.delete_cookie(COOKIE);
}
