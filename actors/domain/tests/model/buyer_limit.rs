//! Tests the per-buyer limit when two partners use the same buyer IDs, and when buyers are anonymous.
//!
//! Buyer 0 is anonymous. `level` is the log level, the version of the sale's rules.

use onsale_core::outcome::Outcome;
use onsale_core::rejection::Rejection;
use onsale_core::rules::SaleRules;
use onsale_domain::Sale;

use crate::model::steps::{Action, Step, key, standing_sale};

struct Shops {
    sale: Sale,
    calls: u64,
}

impl Shops {
    /// Opens a sale with a limit of two seats per buyer.
    fn open(level: u32, shared_buyers: bool) -> Shops {
        let rules = SaleRules { buyer_limit: 2, shared_buyers, ..SaleRules::default() };
        let sale = standing_sale(100, rules, level);
        let mut shops = Shops { sale, calls: 0 };
        shops.apply(1, Action::Open).unwrap();
        shops
    }

    fn apply(&mut self, partner: u32, action: Action) -> Result<u64, Rejection> {
        self.calls += 1;
        let step = Step { partner, channel: 1, key: key(1_000, self.calls), hash: self.calls, action };
        let outcome = self.sale.apply(1_000, &step.request(), &mut Vec::new());
        assert_eq!(onsale_domain::sale::invariants::check(&self.sale), []);
        match outcome {
            Outcome::Done(_) => Ok(self.calls),
            Outcome::Rejected(rejection) => Err(rejection),
        }
    }

    /// Places a hold and returns its ID.
    fn hold(&mut self, partner: u32, buyer: u128, quantity: u16) -> Result<u64, Rejection> {
        let hold = u128::from(self.calls + 1);
        self.apply(partner, Action::hold_standing(hold, buyer, 0, quantity))
    }
}

const fn over_limit(already: u32) -> Result<u64, Rejection> {
    Err(Rejection::LimitPerBuyer { limit: 2, already })
}

#[test]
fn buyer_ids_are_scoped_to_their_partner() {
    let mut shops = Shops::open(2, false);
    let held = shops.hold(1, 1001, 2).unwrap();
    assert_eq!(shops.hold(1, 1001, 1), over_limit(2));
    shops.hold(2, 1001, 2).unwrap();
    // The count stays correct through a confirmation, a restore and a cancellation.
    let order = u128::from(held);
    let hold = order;
    shops.apply(1, Action::Confirm { hold, order }).unwrap();
    assert_eq!(shops.hold(1, 1001, 1), over_limit(2));
    shops.sale = Sale::restore(shops.sale.export()).unwrap();
    assert_eq!(shops.hold(1, 1001, 1), over_limit(2));
    assert_eq!(shops.hold(2, 1001, 1), over_limit(2));
    shops.apply(1, Action::Cancel { order }).unwrap();
    shops.hold(1, 1001, 2).unwrap();
}

#[test]
fn anonymous_buyers_are_limited_only_per_hold() {
    for shared in [false, true] {
        let mut shops = Shops::open(2, shared);
        for _ in 0..5 {
            shops.hold(1, 0, 2).unwrap();
        }
        assert_eq!(shops.hold(1, 0, 3), over_limit(0));
    }
}

#[test]
fn shared_buyer_has_one_limit_across_partners() {
    let mut shops = Shops::open(2, true);
    shops.hold(1, 1001, 1).unwrap();
    assert_eq!(shops.hold(2, 1001, 2), over_limit(1));
}

/// Replaying a log from the first release must produce the same decisions.
#[test]
fn buyer_ids_are_global_before_log_level_2() {
    let mut shops = Shops::open(1, false);
    for key in [0, 1001] {
        shops.hold(1, key, 2).unwrap();
        assert_eq!(shops.hold(2, key, 1), over_limit(2));
    }
    shops.sale.raise_level(2);
    shops.hold(2, 1001, 2).unwrap();
    assert_eq!(shops.hold(1, 1001, 1), over_limit(2));
}
