//! Tests that an image (a copy-on-write snapshot of a sale) is unaffected by later commands.

use onsale_core::outcome::Outcome;
use onsale_core::rules::SaleRules;
use onsale_domain::Sale;
use onsale_domain::sale::invariants;

use crate::model::steps::{Action, Step, key, standing_sale};

/// Enough holds to fill several of the chunks that an image shares with its sale.
const HOLDS: u32 = 6_000;
const START_MS: u64 = 1_000_000;

/// Applies an action that must succeed. `n` makes its idempotency key, so each phase uses its own range.
fn apply(sale: &mut Sale, at_ms: u64, n: u64, action: Action) {
    let step = Step { partner: 1, channel: 1, key: key(at_ms, n), hash: n, action };
    let outcome = sale.apply(at_ms, &step.request(), &mut Vec::new());
    assert!(matches!(outcome, Outcome::Done(_)), "{step:?}: {outcome:?}");
}

fn place(sale: &mut Sale, at_ms: u64, hold: u128, ttl_ms: u32) {
    let place = Action::hold_standing(hold, hold, ttl_ms, 1);
    apply(sale, at_ms, hold as u64, place);
}

#[test]
fn image_is_unchanged_by_later_commands() {
    let mut sale = standing_sale(2 * HOLDS, SaleRules::default(), onsale_core::features::Feature::HIGHEST_LEVEL);
    apply(&mut sale, START_MS, 1 << 40, Action::Open);
    for hold in 1..=HOLDS {
        // Every third hold expires early.
        let ttl_ms = if hold % 3 == 0 { 60_000 } else { 600_000 };
        place(&mut sale, START_MS, hold.into(), ttl_ms);
    }
    let early = (sale.image(), sale.export());
    for hold in (1..=HOLDS).filter(|hold| hold % 3 == 1) {
        let (hold, order) = (hold.into(), 10_000_000 + u128::from(hold));
        let confirm = Action::Confirm { hold, order };
        apply(&mut sale, START_MS + 1, order as u64, confirm);
    }
    let late = (sale.image(), sale.export());
    // Change the sale in every way after taking the images: cancel, extend, release, expire and place.
    for number in 1..=HOLDS {
        let id = u128::from(number);
        let action = match number % 6 {
            1 => Action::Cancel { order: 10_000_000 + id },
            2 => Action::Extend { hold: id, ttl_ms: 700_000 },
            5 => Action::Release { hold: id },
            _ => continue,
        };
        apply(&mut sale, START_MS + 2, 20_000_000 + id as u64, action);
    }
    apply(&mut sale, START_MS + 60_000, 1 << 41, Action::Expire);
    for hold in 1..=HOLDS {
        let hold = 30_000_000 + u128::from(hold);
        place(&mut sale, START_MS + 60_000, hold, 600_000);
    }
    assert_eq!(invariants::check(&sale), []);
    assert_ne!(sale.full_hash(), late.1.hash());
    for (image, state) in [early, late] {
        assert!(image.state() == state);
        assert_eq!(image.state().hash(), state.hash());
        assert!(image.holds() == state.holds && image.orders() == state.orders);
        let restored = Sale::restore(image.state()).unwrap();
        assert_eq!(invariants::check(&restored), []);
        assert_eq!(restored.full_hash(), state.hash());
    }
}
