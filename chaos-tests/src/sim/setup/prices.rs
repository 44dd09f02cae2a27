//! Builds the price list of a sale with payments: two ticket types, a coupon with a budget, and a discount for a
//! limited number of orders. Both limits are low, so that they are reached and freed again within a run.

use std::sync::Arc;

use onsale_core::orders::PriceList;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use crate::sim::plan::{Plan, THEATRE};
use crate::sim::verdict::tickets;

pub(crate) const ADULT: &str = "adult";
pub(crate) const CHILD: &str = "child";
/// Takes 10 euros off an order, as long as its budget lasts.
pub(crate) const COUPON: &str = "FRIENDS";
/// Takes 10% off a limited number of orders.
pub(crate) const LUCKY: &str = "LUCKY";

/// The coupon's value in cents.
pub(crate) const COUPON_OFF: i64 = 1_000;
const SEED: u64 = 0x7072_6963_6573_0000;

pub fn list(plan: &Plan, sale: u64) -> Result<Arc<PriceList>, String> {
    if sale == THEATRE {
        return parse(tickets::PRICES.to_owned());
    }
    let mut rng = StdRng::seed_from_u64(plan.seed ^ SEED ^ sale);
    // The last 5 euros of the budget are too little for any order.
    let budget = if plan.is_coupon_race { 2_005 } else { 10 * rng.random_range(3..=12) + 5 };
    let uses = rng.random_range(3..=10);
    let source = format!(
        r#"
currency = "EUR"
tax = 7
[[type]]
id = "{ADULT}"
[[type]]
id = "{CHILD}"
[prices]
Any = {{ {ADULT} = 60, {CHILD} = 30 }}
[[fee]]
name = "Booking fee"
amount = 2
[[rule]]
id = "coupon"
kind = "amount"
off = 10
codes = ["{COUPON}"]
budget = {budget}
[[rule]]
id = "lucky"
kind = "percent"
off = 10
codes = ["{LUCKY}"]
uses = {uses}
"#
    );
    parse(source)
}

fn parse(source: String) -> Result<Arc<PriceList>, String> {
    let parsed = onsale_prices::PriceList::read(&source, |_| None);
    let list = parsed.map_err(|errors| errors.to_string())?.list;
    Ok(Arc::new(PriceList { list, source }))
}
