//! Tests the dates of records that are made while log time is behind the system clock.

use onsale_core::check_in::Scan;
use onsale_core::ids::OrderId;
use onsale_core::ticket::TicketNumber;
use onsale_domain::command::Service::{RecordScan, SetClockOffset, SkipGap};

use crate::policy::shop::{DAY_MS, START_MS, Shop};

/// Sells an order a second before, and one a second after, the system clock jumps by a week.
fn sell_around_a_jump() -> (Shop, [OrderId; 2], u64) {
    let mut shop = Shop::new("");
    let (before, last_ms) = (shop.buy(1, ""), shop.now_ms);
    shop.now_ms += 1_000;
    shop.run(SetClockOffset { last_ms, offset_ms: 7 * DAY_MS });
    shop.now_ms += 1_000;
    let during = shop.buy(1, "");
    (shop, [before, during], last_ms)
}

/// Returns an order's date, after checking that the ledger and the revenue agree with it.
fn date(shop: &Shop, order: OrderId) -> u64 {
    let date_ms = shop.sale.dated(shop.sale.order(order).unwrap()).placed_at_ms;
    let ledger = shop.sale.ledger().dated(&shop.sale.extensions().clock_offsets);
    assert_eq!(ledger.postings().find(|it| it.order == order).unwrap().at_ms, date_ms);
    let mut has_revenue = false;
    shop.sale.revenue_lines(0..shop.sale.revenue_len(), &mut |line| has_revenue |= line.at_ms == date_ms);
    assert!(has_revenue && shop.sale.revenue_period_ms().contains(&date_ms));
    date_ms
}

#[test]
fn order_keeps_the_date_of_the_system_clock_once_that_is_confirmed() {
    // A restart between the confirmation and the sale's next entry loses the gap, and only the offset ends.
    for knows_gap in [true, false] {
        let (mut shop, [before, during], since_ms) = sell_around_a_jump();
        let (last_ms, to_ms) = (shop.now_ms, shop.now_ms + 7 * DAY_MS);
        assert_eq!([date(&shop, before), date(&shop, during)], [since_ms, to_ms]);
        if knows_gap {
            shop.run(SkipGap { since_ms, to_ms });
        }
        shop.now_ms = to_ms + 1_000;
        if !knows_gap {
            shop.run(SetClockOffset { last_ms, offset_ms: 0 });
        }
        let after = shop.buy(1, "");
        assert_eq!([before, during, after].map(|it| date(&shop, it)), [since_ms, to_ms, to_ms + 1_000]);
    }
}

#[test]
fn dates_of_a_wrong_clock_are_taken_back() {
    let (mut shop, [_, during], _) = sell_around_a_jump();
    let last_ms = shop.now_ms;
    shop.now_ms += DAY_MS;
    shop.run(SetClockOffset { last_ms, offset_ms: 0 });
    assert_eq!(date(&shop, during), last_ms);
}

#[test]
fn daily_pass_admits_once_on_the_day_that_only_the_system_clock_has_reached() {
    let mut shop = Shop::new("time_zone = 'Europe/Berlin'\nentry = { times_a_day = 1 }");
    shop.buy(2, "");
    shop.now_ms = START_MS;
    let enters = |shop: &mut Shop, place| {
        shop.now_ms += 1_000;
        let scan = Scan { id: shop.now_ms, gate: "a".into(), ..Scan::default() };
        shop.apply(RecordScan { ticket: TicketNumber { order: 0, place }, generation: 0, scan }).is_ok()
    };
    assert_eq!([0, 0].map(|place| enters(&mut shop, place)), [true, false]);
    // The server was off overnight.
    shop.run(SetClockOffset { last_ms: shop.now_ms, offset_ms: DAY_MS });
    assert_eq!([0, 0, 1, 1].map(|place| enters(&mut shop, place)), [true, false, true, false]);
}

#[test]
fn type_or_batch_that_has_ended_by_the_system_clock_is_not_sold() {
    use onsale_core::hold_request::{HoldLine, PlaceHold};
    use onsale_core::ids::{BuyerId, ChannelId, HoldId, IdempotencyKey, PartnerId};
    use onsale_core::rejection::Rejection;
    use onsale_domain::command::{Command, Request};

    use crate::policy::shop::{NEWEST_LEVEL, parse_time};

    let until = "2026-08-01T00:00:00Z";
    let until_ms = parse_time(until).unwrap() as u64;
    let prices =
        |end: &str| format!("currency = 'EUR'\nprices = {{ A = 1, B = 1, C = 1 }}\n[type]\nid = 'early'\n{end}");
    let by_type = Shop::at_level(NEWEST_LEVEL, &prices(&format!("until = {until}")), "");
    let by_batch = Shop::at_level(NEWEST_LEVEL, &prices(""), &format!("batch = {{ sections = 'A', until = {until} }}"));
    for (shop, expected) in [
        (by_type, Rejection::TicketTypeNotOnSale { ticket_type: 0 }),
        (by_batch, Rejection::SectionNotOnSale { section: 0, from_ms: 0 }),
    ] {
        let command = Command::PlaceHold(PlaceHold {
            hold: HoldId(1),
            buyer: BuyerId(1),
            ttl_ms: 0,
            lines: &[HoldLine::General { section: 0, quantity: 1 }],
            seats: &[],
            sections: &[],
            token: None,
            options: None,
        });
        let request =
            Request { partner: PartnerId(1), channel: ChannelId(1), key: IdempotencyKey(1), hash: 0, command };
        assert_eq!([until_ms - 1, until_ms].map(|it| shop.sale.rejection_at(&request, it)), [None, Some(expected)]);
    }
}

#[test]
fn discount_ends_by_the_system_clock_while_time_is_provisional() {
    let prices = "currency = 'EUR'\ntype.id = 'adult'\nprices = { A = 100, B = 100, C = 100 }
        rule = { id = 'early', kind = 'percent', off = 20, until = 2026-07-20T00:00:00Z }";
    let mut shop = Shop::at_level(crate::policy::shop::NEWEST_LEVEL, prices, "");
    // The discount has 13 days left. The last offset is that of a corrected clock.
    for (offset_days, total) in [(1, 16_000), (30, 20_000), (0, 16_000)] {
        shop.run(SetClockOffset { last_ms: shop.now_ms, offset_ms: offset_days * DAY_MS });
        let order = shop.buy(2, "");
        assert_eq!(shop.sale.price_of_order(order).unwrap().price.total, total);
        assert_eq!(shop.refund(order, &[0]), Ok(total / 2));
    }
}
