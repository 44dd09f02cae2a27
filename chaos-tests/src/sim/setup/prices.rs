//! What tickets cost where buyers pay at a provider: two types, a coupon with a budget, and a rule for a few orders. Both are
//! small, so that they are used up and come back within a run.

use std::sync::Arc;

use domain::PriceList;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use crate::sim::plan::{Plan, THEATRE};
use crate::sim::verdict::tickets;

pub const ADULT: &str = "adult";
pub const CHILD: &str = "child";
/// Takes 10 euros off an order, as long as its budget lasts.
pub const COUPON: &str = "FRIENDS";
/// Takes a tenth off, for so many orders.
pub const LUCKY: &str = "LUCKY";

/// In cents.
pub const COUPON_OFF: i64 = 1_000;
const SEED: u64 = 0x7072_6963_6573_0000;

pub fn list(plan: &Plan, sale: u64) -> Result<Arc<PriceList>, String> {
    if sale == THEATRE {
        return read(tickets::PRICES.to_owned());
    }
    let mut rng = StdRng::seed_from_u64(plan.seed ^ SEED ^ sale);
    // What is left over is too little for anybody.
    let budget = match plan.is_rush {
        true => 2_005,
        false => 10 * rng.random_range(3..=12) + 5,
    };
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
    read(source)
}

fn read(source: String) -> Result<Arc<PriceList>, String> {
    let written = prices::PriceList::read(&source, |_| None);
    let list = written.map_err(|faults| faults.to_string())?.list;
    Ok(Arc::new(PriceList { list, source }))
}
