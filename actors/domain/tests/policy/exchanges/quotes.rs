//! Tests that exchanges, resales and returns charge or refund exactly the amounts that were quoted.
//!
//! A `Deal` creates an order by exchange (`Move` names the seats, `Exchange` uses a hold) or resale. Section 1 costs
//! more than section 0, and section 2 less. `spent` is what buyers have paid, net of refunds. `owed` is the refund that
//! is due to an order's card. Amounts are in cents. `Shop` is the fixture: `buy` takes a quantity and a promo code,
//! `hold` takes a section before those, and `run` applies a command that must succeed.

use onsale_core::ids::ChannelId;
use onsale_domain::event::policy::TransferPolicy;
use onsale_domain::exchanges::make_deal::DealQuote;

use super::*;
use crate::policy::shop::PRICES;

const TIERS: &str = r#"transfer = "face value"
[returns]
refund_tiers = [{ before = "30 days" }, { before = "2 days", percent = 33, fee = "1.50" }]
exchange = { before = "1 day", fee = 2 }
"#;
const NET_PRICES: &str = r#"currency = "EUR"
tax = { rate = 7, included = false }
type = { id = "adult" }
prices = { A = "99.99", B = "160.50", C = "53.50" }
fee = { name = "Booking", amount = 3, tax = 19 }
rule = { id = "coupon", kind = "percent", off = 10, codes = ["TEN"] }
"#;

fn move_to(old: OrderId, section: u16) -> Deal {
    let seats = vec![SeatRun { section, count: 1, first: 0 }];
    Deal::Move { old, places: vec![0], seats }
}

fn quote(shop: &Shop, deal: &Deal, hold: Option<HoldId>) -> Result<DealQuote, Rejection> {
    shop.sale.quote_deal(deal, hold.unwrap_or(HoldId(0)), BuyerId(1), PARTNER, ChannelId(1), shop.now_ms)
}

#[test]
fn exchanges_move_the_quoted_amounts() {
    for (section, days_before_event, has_hold) in [(0, 40, false), (1, 40, true), (2, 40, true), (2, 10, false)] {
        let mut shop = Shop::new(TIERS);
        let old = shop.buy(2, "TEN");
        shop.now_ms = START_MS - days_before_event * DAY_MS;
        let hold = has_hold.then(|| shop.hold(section, 1, ""));
        let deal = hold.map_or(move_to(old, section), |_| Deal::Exchange { old, places: vec![0] });
        let (quoted, before) = (quote(&shop, &deal, hold).unwrap(), spent(&shop));
        let new = make_deal(&mut shop, deal, hold).unwrap();
        assert_eq!(spent(&shop) - before, quoted.due - quoted.refund);
        assert_eq!(quoted.refund > 0, section == 2);
        let total = shop.sale.price_of_order(new).unwrap().price.total;
        assert_eq!(quoted.due + quoted.credit, total);
    }
}

#[test]
fn quote_fails_like_the_deal_after_a_deadline_that_the_log_has_not_reached() {
    let mut shop = Shop::new(TIERS);
    let deal = move_to(shop.buy(1, ""), 1);
    shop.now_ms = START_MS - DAY_MS;
    let reason = quote(&shop, &deal, None).unwrap_err();
    assert_eq!(make_deal(&mut shop, deal, None), Err(reason));
}

#[test]
fn deal_that_is_worse_than_its_quote_is_refused() {
    for section in [1, 2] {
        let mut shop = Shop::new(TIERS);
        let deal = move_to(shop.buy(1, ""), section);
        let DealQuote { due, refund, .. } = quote(&shop, &deal, None).unwrap();
        let mut try_deal = |max_due, min_refund| {
            let (id, provider) = (shop.next_id(), charge().provider);
            let payer = Payer::Quoted { provider, most: max_due, refund_least: min_refund };
            let ask = MakeDeal { order: OrderId(id), hold: HoldId(id), buyer: BuyerId(1), deal: deal.clone(), payer };
            let command = Command::from(Service::MakeDeal { params: ask });
            assert_eq!(command.level(), 3);
            shop.apply(command)
        };
        assert_eq!(try_deal(due - 1, refund), Err(Rejection::PriceAboveMaximum { total: due as u64 }));
        assert_eq!(try_deal(due, refund + 1), Err(Rejection::RefundTooSmall { refund: refund as u64 }));
        assert_eq!(try_deal(due, refund), Ok(()));
    }
}

#[test]
fn resale_moves_the_quoted_amounts() {
    for (prices, price) in [(PRICES, None), (PRICES, Some(20_000)), (NET_PRICES, Some(5_000))] {
        let mut shop = Shop::at_level(NEWEST_LEVEL, prices, "transfer = 'free'");
        let order = shop.buy(2, "TEN");
        let quoted = shop.sale.quote_resale(order, 1, price, PARTNER, shop.now_ms).unwrap();
        let bought = resell(&mut shop, order, 1, quoted.price);
        let charged = shop.sale.payment(bought).unwrap().money.amount;
        assert_eq!(charged, quoted.total);
        assert_eq!(shop.owed(order), quoted.refund);
        assert_eq!(shop.sale.after_sale_record(order).unwrap().profit, quoted.profit);
    }
}

#[test]
fn order_is_refunded_on_the_terms_shown_for_its_hold() {
    for (prices, with_fees) in [(PRICES, false), (PRICES, true), (NET_PRICES, false), (NET_PRICES, true)] {
        let policy = format!("{TIERS}booking_fees_too = {with_fees}");
        let mut shop = Shop::at_level(NEWEST_LEVEL, prices, &policy);
        let order = shop.check_out(3, "TEN");
        let hold = shop.sale.payment(order).unwrap().hold;
        let terms = shop.sale.terms_of_hold(hold, PARTNER, shop.now_ms).unwrap();
        shop.pay(order);
        shop.set_policy("transfer = 'none'");
        // The new policy applies to the event, but the order keeps its terms.
        let event_terms = shop.sale.terms_of_event(shop.now_ms);
        assert_eq!(event_terms.transfer, TransferPolicy::None);
        let order_terms = shop.sale.terms_of_order(order, PARTNER, shop.now_ms);
        assert_eq!(order_terms.as_ref(), Ok(&terms));
        // Each refund tier pays what was shown until its deadline, and is no longer listed afterwards.
        for (at, days) in [30, 2].into_iter().enumerate() {
            let mut shop = shop.clone();
            let tier = terms.tickets[0].refunds[at];
            let until_ms = START_MS - days * DAY_MS;
            assert_eq!(tier.until_ms, Some(until_ms));
            let later = shop.sale.terms_of_order(order, PARTNER, until_ms).unwrap();
            assert_eq!(later.tickets[0].refunds.len(), 1 - at);
            shop.now_ms = until_ms - 1;
            assert_eq!(shop.refund(order, &[]), Ok(tier.refund.unwrap()));
        }
    }
}

#[test]
fn offer_from_before_high_demand_can_be_withdrawn_but_not_bought() {
    let mut shop = Shop::new(TIERS);
    let (order, price) = (shop.buy(1, ""), 5_000);
    let ticket = shop.sale.tickets(order).unwrap()[0].number;
    let offer = |price| Service::OfferTicket { order, place: 0, price };
    shop.run(offer(Some(price)));
    // Turn on high-demand mode, which forbids transfers. The flag is set directly because its command needs a waiting
    // room.
    let mut state = shop.sale.export();
    let header = &mut state.after_sale.as_mut().unwrap().header;
    header.room_options.is_high_demand = true;
    shop.sale = onsale_domain::Sale::restore(state).unwrap();

    let forbidden = Err(Rejection::HandoverForbidden);
    let purchase = shop.deal(Deal::Resale { ticket, price }, 0);
    assert_eq!(purchase.map(drop), forbidden);
    // An offer without a price is a withdrawal.
    assert_eq!(shop.apply(offer(None)), Ok(()));
    assert_eq!(shop.apply(offer(Some(price))), forbidden);
}
