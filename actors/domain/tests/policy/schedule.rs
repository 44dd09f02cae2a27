//! Tests when an event and its sale end, which sections are still sold, and what rescheduling does.

use std::sync::Arc;

use onsale_core::check_in::EntryRule;
use onsale_core::hold_request::{CategoryChoice, HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, ChannelId, HoldId, IdempotencyKey};
use onsale_core::rejection::Phase;
use onsale_core::rejection::Rejection::EntryEnded;
use onsale_core::rules::SaleRules;
use onsale_core::venue::{RowPlan, SeatPlan, SectionPlan, Venue};
use onsale_domain::Sale;
use onsale_domain::command::{Command, Request, Service};
use onsale_domain::event::policy::Policy;
use onsale_domain::event::schedule::Schedule;
use onsale_domain::holds::cart::CounterCart;

use crate::policy::shop::{DAY_MS, NEWEST_LEVEL, PARTNER, START_MS, Shop, parse_policy, parse_time};
use crate::policy::test_event::TestEvent;

/// Gives section 0, 1 and so on an entry rule that ends at these times. A time of 0 means no end.
fn end_entry(shop: &mut Shop, ends_ms: &[u64]) {
    let rule = |(section, &until_ms)| EntryRule { sections: vec![section], until_ms, ..EntryRule::default() };
    let mut policy = Policy::default();
    policy.entry.rules = (0..).zip(ends_ms).map(rule).collect();
    shop.run(Service::SetPolicy { policy: Arc::new(policy) });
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
        shop.run(Service::SetSchedule { schedule: Schedule { starts_at_ms, ..Schedule::default() } });
        end_entry(&mut shop, rules);
        // Resetting the sale must keep its schedule and rules.
        shop.run(Command::ReopenSale);
        assert_eq!(shop.sale.event_ends_ms(), end, "{starts_at_ms:?} {rules:?}");
    }
}

#[test]
fn default_duration_ends_an_event_unless_entry_begins_on_a_later_day() {
    let schedule = Schedule { starts_at_ms: Some(START_MS), default_duration_ms: Some(1_000), ..Schedule::default() };
    for (from_ms, ends_ms) in [(0, START_MS + 1_000), (START_MS + DAY_MS, START_MS + 2 * DAY_MS)] {
        let mut shop = Shop::new("");
        shop.run(Service::SetSchedule { schedule });
        let mut policy = Policy::default();
        policy.entry.rules = vec![EntryRule { from_ms, ..EntryRule::default() }];
        shop.run(Service::SetPolicy { policy: Arc::new(policy) });
        assert_eq!([ends_ms - 1, ends_ms].map(|at_ms| shop.sale.phase_at(at_ms)), [Phase::Open, Phase::Closed]);
    }
}

#[test]
fn only_the_counter_serves_latecomers_if_the_end_is_assumed() {
    const MINUTE_MS: u64 = 60_000;
    let assumed =
        Schedule { starts_at_ms: Some(START_MS), default_duration_ms: Some(180 * MINUTE_MS), ..Schedule::default() };
    let end = Some(START_MS + 120 * MINUTE_MS);
    for (schedule, minutes, sells_online, sells_at_counter) in [
        (assumed, 14, true, true),
        (assumed, 15, false, true),
        (assumed, 180, false, false),
        (Schedule { ends_at_ms: end, ..assumed }, 90, true, true),
        (Schedule { sale_closes_at_ms: end, ..assumed }, 90, true, true),
        (Schedule { default_duration_ms: None, ..assumed }, 90, true, true),
    ] {
        let mut shop = Shop::new("");
        shop.run(Service::SetSchedule { schedule });
        shop.now_ms = START_MS + minutes * MINUTE_MS;
        let lines = vec![HoldLine::General { section: 0, quantity: 1 }];
        let online = shop.apply(Command::PlaceHold(PlaceHold {
            hold: HoldId(901),
            buyer: BuyerId(1),
            ttl_ms: 0,
            lines: &lines,
            seats: &[],
            sections: &[],
            token: None,
            options: None,
        }));
        let cart = Box::new(CounterCart { lines, ..CounterCart::default() });
        let counter = shop.apply(Service::HoldAtCounter { hold: HoldId(902), cart });
        assert_eq!((online.is_ok(), counter.is_ok()), (sells_online, sells_at_counter), "{minutes} {schedule:?}");
        assert_eq!(shop.sale.online_phase_at(shop.now_ms) == Phase::Open, sells_online);
    }
}

#[test]
fn lost_order_gets_its_hold_while_only_the_counter_sells() {
    const HOUR_MS: u64 = 3_600_000;
    let schedule =
        Schedule { starts_at_ms: Some(START_MS), default_duration_ms: Some(3 * HOUR_MS), ..Schedule::default() };
    for (hours, is_admitted, is_held) in [(1, true, true), (1, false, false), (3, true, false)] {
        let mut shop = Shop::new("");
        shop.run(Service::SetSchedule { schedule });
        shop.now_ms = START_MS + hours * HOUR_MS;
        let key = IdempotencyKey(u128::from(shop.now_ms) << 80 | 7 << 76 | shop.next_id());
        shop.run(Service::AdmitLostHold { hold_key: if is_admitted { key.0 } else { 1 } });
        let command = Command::PlaceHold(PlaceHold {
            hold: HoldId(901),
            buyer: BuyerId(1),
            ttl_ms: 0,
            lines: &[HoldLine::General { section: 0, quantity: 1 }],
            seats: &[],
            sections: &[],
            token: None,
            options: None,
        });
        let request = Request { partner: PARTNER, channel: ChannelId(1), key, hash: 0, command };
        let outcome = shop.sale.apply(shop.now_ms, &request, &mut Vec::new());
        assert_eq!(shop.sale.hold(HoldId(901)).is_some(), is_held, "{hours} {is_admitted} {outcome:?}");
    }
}

#[test]
fn best_available_skips_sections_whose_entry_has_ended() {
    let rows = vec![RowPlan { seats: vec![SeatPlan::default(); 4] }];
    let section = SectionPlan::Seated { focal_x: 0, focal_y: 0, rows };
    let sections = vec![section; 2];
    let mut shop = Shop::new("");
    shop.sale = Sale::new(&Venue { sections }, SaleRules::default(), 1, NEWEST_LEVEL).unwrap();
    shop.run(Command::OpenSale);
    let until_ms = START_MS + DAY_MS;
    end_entry(&mut shop, &[START_MS, until_ms]);
    let lines = &[HoldLine::BestAvailable {
        quantity: 1,
        category: CategoryChoice::Any,
        section_count: 0,
        accessible: false,
        split: false,
    }];
    let actual = [START_MS - 1, START_MS, until_ms].map(|now_ms| {
        let (mut shop, hold) = (shop.clone(), HoldId(1));
        shop.now_ms = now_ms;
        let place = PlaceHold {
            hold,
            buyer: BuyerId(1),
            ttl_ms: 0,
            lines,
            seats: &[],
            sections: &[],
            token: None,
            options: None,
        };
        shop.apply(Command::PlaceHold(place))?;
        Ok(shop.sale.hold(hold).unwrap().seats.as_slice()[0].section)
    });
    assert_eq!(actual, [Ok(0), Ok(1), Err(EntryEnded { until_ms })]);
}

#[test]
fn a_festival_stops_selling_friday_on_saturday() {
    let mut event = TestEvent::example("festival", SaleRules::default(), "2083-07-10T10:00:00Z").open();
    assert_eq!(event.left("Friday"), 0);
    assert!(matches!(event.buy(&[event.standing("Friday", 1)]), Err(EntryEnded { .. })));
    event.buy(&[event.standing("Weekend", 1)]).unwrap();
}

#[test]
fn sale_closes_with_the_event_unless_the_organiser_sets_a_time() {
    let day = |days: u64| Some(START_MS + days * DAY_MS);
    for (starts_at_ms, ends_at_ms, sale_closes_at_ms, entry_ends_ms, closes) in [
        (None, None, None, None, None),
        (day(0), None, None, None, day(1)),
        (day(0), day(3), None, None, day(3)),
        (day(0), day(3), None, day(5), day(5)),
        (day(0), day(3), day(2), day(5), day(2)),
        (day(0), None, day(9), None, day(9)),
        (day(0), Some(Schedule::NO_END), None, None, None),
        (day(0), Some(Schedule::NO_END), None, day(5), day(5)),
        (day(0), Some(Schedule::NO_END), day(9), None, day(9)),
    ] {
        let mut shop = Shop::new("");
        let schedule = Schedule { starts_at_ms, ends_at_ms, sale_closes_at_ms, ..Schedule::default() };
        shop.run(Service::SetSchedule { schedule });
        end_entry(&mut shop, entry_ends_ms.as_slice());
        assert_eq!(shop.sale.sale_closes_ms(), closes, "{schedule:?}");
        if let Some(at_ms) = closes {
            assert_eq!([at_ms - 1, at_ms].map(|at_ms| shop.sale.phase_at(at_ms)), [Phase::Open, Phase::Closed]);
            shop.now_ms = at_ms;
        }
        shop.run(Command::CloseSale);
    }
}

#[test]
fn each_reschedule_notifies_once_and_offers_a_refund() {
    let mut shop = Shop::new("returns.never = 'adult'");
    let order = shop.buy(1, "");
    // `moves` counts the reschedules so far. `orders_to_sweep` counts the orders that `SweepOrders` has yet to notify.
    for (moves, notices) in [(0, 0), (1, 1), (1, 0), (2, 1)] {
        let schedule = Schedule { moves, refund_until_ms: START_MS, ..Schedule::default() };
        shop.run(Service::SetSchedule { schedule });
        assert_eq!(shop.sale.orders_to_sweep(), notices);
        assert_eq!(shop.clone().refund(order, &[0]).is_ok(), moves > 0);
        shop.run(Service::SweepOrders);
    }
}

#[test]
fn entry_rules_move_unless_they_already_suit_the_new_date() {
    let rule = |day: u8| format!("entry = {{ from = 2026-09-{day:02}T17:00:00Z, until = 2026-09-{day:02}T21:00:00Z }}");
    let last_day = "entry.until = 2026-12-31T00:00:00Z".to_owned();
    let fridays = "time_zone = 'UTC'\nentry.weekdays = 'fri'".to_owned();
    let shifted = |at_ms: i64| jiff::Timestamp::from_millisecond(at_ms + 10 * DAY_MS as i64).unwrap().to_string();
    // The event moves from Friday the 4th to Monday the 14th. `missed` counts the rules that admit nobody on the new
    // date.
    for (old, new, missed) in
        [(&rule(4), &rule(14), 0), (&rule(14), &rule(14), 0), (&last_day, &last_day, 0), (&fridays, &fridays, 1)]
    {
        let moved =
            onsale_prices::policy::reschedule(&parse_policy(old).unwrap(), START_MS + 10 * DAY_MS, parse_time, shifted);
        assert_eq!((&moved.source, &moved.entry), (new, &parse_policy(new).unwrap().entry));
        assert_eq!(onsale_prices::policy::missed_rules(&moved, 0), missed, "{old}");
    }
}
