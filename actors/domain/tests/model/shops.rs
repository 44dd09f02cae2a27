//! Two shops with the same customer numbers, and customers without any.

use domain::Sale;
use domain::command::HoldLine;
use domain::outcome::Outcome;
use domain::rejection::Rejection;
use domain::rules::SaleRules;
use domain::venue::{SectionPlan, Venue};

use crate::model::steps::{Action, Step, key};

struct Shops {
    sale: Sale,
    calls: u64,
}

impl Shops {
    /// On sale with a limit of two seats.
    fn open(level: u32, shared_buyers: bool) -> Shops {
        let venue = Venue {
            sections: vec![SectionPlan::General {
                capacity: 100,
                category: 0,
            }],
        };
        let rules = SaleRules {
            buyer_limit: 2,
            shared_buyers,
            ..SaleRules::default()
        };
        let mut sale = Sale::new(&venue, rules, 5).unwrap();
        sale.raise_level(level);
        let mut shops = Shops { sale, calls: 0 };
        shops.ask(1, Action::Open).unwrap();
        shops
    }

    fn ask(&mut self, partner: u32, action: Action) -> Result<u64, Rejection> {
        self.calls += 1;
        let step = Step {
            partner,
            channel: 1,
            key: key(1_000, self.calls),
            hash: self.calls,
            action,
        };
        let outcome = self.sale.apply(1_000, &step.request(), &mut Vec::new());
        assert_eq!(domain::invariants::check(&self.sale), []);
        match outcome {
            Outcome::Done(_) => Ok(self.calls),
            Outcome::Rejected(rejection) => Err(rejection),
        }
    }

    /// The hold's number.
    fn hold(&mut self, partner: u32, buyer: u128, quantity: u16) -> Result<u64, Rejection> {
        let place = Action::Place {
            hold: u128::from(self.calls + 1),
            buyer,
            ttl_ms: 0,
            lines: vec![HoldLine::General {
                section: 0,
                quantity,
            }],
            seats: Vec::new(),
            sections: Vec::new(),
        };
        self.ask(partner, place)
    }
}

const fn beyond(already: u32) -> Result<u64, Rejection> {
    Err(Rejection::LimitPerBuyer { limit: 2, already })
}

#[test]
fn customer_1001_of_one_shop_is_not_customer_1001_of_another() {
    let mut shops = Shops::open(2, false);
    let held = shops.hold(1, 1001, 2).unwrap();
    assert_eq!(shops.hold(1, 1001, 1), beyond(2));
    shops.hold(2, 1001, 2).unwrap();
    // Also once it is sold, given back, and read again.
    let order = u128::from(held);
    let hold = order;
    shops.ask(1, Action::Confirm { hold, order }).unwrap();
    assert_eq!(shops.hold(1, 1001, 1), beyond(2));
    shops.sale = Sale::restore(shops.sale.export()).unwrap();
    assert_eq!(shops.hold(1, 1001, 1), beyond(2));
    assert_eq!(shops.hold(2, 1001, 1), beyond(2));
    shops.ask(1, Action::Cancel { order }).unwrap();
    shops.hold(1, 1001, 2).unwrap();
}

#[test]
fn who_has_no_key_is_nobody_in_particular() {
    for shared in [false, true] {
        let mut shops = Shops::open(2, shared);
        for _ in 0..5 {
            shops.hold(1, 0, 2).unwrap();
        }
        assert_eq!(shops.hold(1, 0, 3), beyond(0));
    }
}

#[test]
fn where_partners_share_their_keys_the_limit_is_one() {
    let mut shops = Shops::open(2, true);
    shops.hold(1, 1001, 1).unwrap();
    assert_eq!(shops.hold(2, 1001, 2), beyond(1));
}

/// A restart replays what the first release decided.
#[test]
fn before_log_level_2_everybody_with_one_key_is_one_person() {
    let mut shops = Shops::open(1, false);
    for key in [0, 1001] {
        shops.hold(1, key, 2).unwrap();
        assert_eq!(shops.hold(2, key, 1), beyond(2));
    }
    shops.sale.raise_level(2);
    shops.hold(2, 1001, 2).unwrap();
    assert_eq!(shops.hold(1, 1001, 1), beyond(2));
}
