//! Chooses the `buyer` of a hold, by which the engine applies limits before it knows an email address.

use crate::offer::Sale;
use crate::prelude::*;
use crate::sign_in;

/// Returns the key for a new purchase. A guest gets a new one each time, and is counted by address at checkout.
pub(crate) fn for_purchase(cx: &Context, sale: &Sale, browser: [u8; 16], purchase: &[u8]) -> [u8; 16] {
    let offer = &sale.offer;
    if offer.buyer_limit == 0 && !offer.has_discounts_per_buyer {
        return browser;
    }
    // The members of a buying group must have different keys.
    sign_in::person(cx).unwrap_or_else(|| if offer.has_groups { browser } else { guest(cx, browser, purchase) })
}

/// Returns whether a key was made for this browser's purchase without a sign-in.
pub(crate) fn is_guest(cx: &Context, key: &[u8], browser: [u8; 16], purchase: &[u8]) -> bool {
    key == browser || key == guest(cx, browser, purchase)
}

fn guest(cx: &Context, browser: [u8; 16], purchase: &[u8]) -> [u8; 16] {
    let hash = cx.keyed_hash("guest", &[&browser, purchase]);
    std::array::from_fn(|at| hash[at])
}
