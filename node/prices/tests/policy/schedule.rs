//! When an event ends, and which of its sections are still sold.

use std::sync::Arc;

use domain::Sale;
use domain::check_in::EntryRule;
use domain::command::{CategoryChoice, Command, HoldLine, PlaceHold, Service};
use domain::ids::{BuyerId, HoldId};
use domain::policy::Policy;
use domain::rejection::Rejection::EntryEnded;
use domain::rules::SaleRules;
use domain::schedule::Schedule;
use domain::venue::{RowPlan, SeatPlan, SectionPlan, Venue};

use crate::policy::house::House;
use crate::policy::shop::{DAY_MS, START_MS, Shop};

/// Gives section 0, 1 and so on an entry rule that ends at these times.
fn end_entry(shop: &mut Shop, ends_ms: &[u64]) {
    let rule = |(section, &until_ms)| EntryRule {
        sections: vec![section],
        until_ms,
        ..EntryRule::default()
    };
    let mut policy = Policy::default();
    policy.entry.ways = (0..).zip(ends_ms).map(rule).collect();
    shop.serve(Service::SetPolicy {
        policy: Arc::new(policy),
    })
    .unwrap();
}

#[test]
fn an_event_ends_with_its_last_entry_rule_or_a_day_after_its_start() {
    let (start, soon, late) = (Some(START_MS), START_MS + 1, START_MS + 9 * DAY_MS);
    for (starts_at_ms, rules, end) in [
        (None, &[][..], None),
        (None, &[soon], Some(soon)),
        (None, &[soon, 0], None),
        (start, &[], Some(START_MS + DAY_MS)),
        (start, &[soon], Some(soon)),
        (start, &[soon, 0], Some(START_MS + DAY_MS)),
        (start, &[late, soon, 0], Some(late)),
    ] {
        let mut shop = Shop::new("");
        shop.serve(Service::SetSchedule {
            schedule: Schedule { starts_at_ms },
        })
        .unwrap();
        end_entry(&mut shop, rules);
        shop.ask(Command::ReopenSale).unwrap();
        assert_eq!(shop.sale.event_ends_ms(), end, "{starts_at_ms:?} {rules:?}");
    }
}

#[test]
fn best_available_skips_sections_whose_entry_has_ended() {
    let rows = vec![RowPlan {
        seats: vec![SeatPlan::default(); 4],
    }];
    let sections = vec![
        SectionPlan::Seated {
            focal_x: 0,
            focal_y: 0,
            rows
        };
        2
    ];
    let mut shop = Shop::new("");
    shop.sale = Sale::new(&Venue { sections }, SaleRules::default(), 1).unwrap();
    shop.sale.raise_level(3);
    shop.ask(Command::OpenSale).unwrap();
    let until_ms = START_MS + DAY_MS;
    end_entry(&mut shop, &[START_MS, until_ms]);
    let lines = &[HoldLine::BestAvailable {
        quantity: 1,
        category: CategoryChoice::Any,
        section_count: 0,
        accessible: false,
        split: false,
    }];
    let found = [START_MS - 1, START_MS, until_ms].map(|now_ms| {
        let (mut shop, hold) = (shop.clone(), HoldId(1));
        shop.now_ms = now_ms;
        let ask = PlaceHold {
            hold,
            buyer: BuyerId(1),
            ttl_ms: 0,
            lines,
            seats: &[],
            sections: &[],
            token: None,
            wishes: None,
        };
        shop.ask(Command::PlaceHold(ask))?;
        Ok(shop.sale.hold(hold).unwrap().seats.as_slice()[0].section)
    });
    assert_eq!(found, [Ok(0), Ok(1), Err(EntryEnded { until_ms })]);
}

#[test]
fn a_festival_stops_selling_friday_on_saturday() {
    let mut house = House::example("festival", SaleRules::default(), "2083-07-10T10:00:00Z").open();
    assert_eq!(house.left("Friday"), 0);
    assert!(matches!(
        house.buy(&[house.standing("Friday", 1)]),
        Err(EntryEnded { .. })
    ));
    house.buy(&[house.standing("Weekend", 1)]).unwrap();
}
