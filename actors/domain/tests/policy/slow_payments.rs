//! Tests payments that take days (bank debits and transfers), and payments that end before their hold does.
//!
//! `Shop` is the fixture: `buy` takes a quantity and a promo code, `hold` takes a section before those, and `run`
//! applies a command that must succeed. Amounts are in cents. A `SlowPaymentStage` is a kind of message to the buyer. A
//! `level` is the version of the log's rules; older levels keep their old results so that old logs replay.

mod bank_book;
mod changes;
mod invoices;

use onsale_core::ids::{BuyerId, HoldId, OrderId, SaleId};
use onsale_core::orders::{Charge, ChargeName, Deal, Money, Payment};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::ShortString;
use onsale_core::rejection::Rejection;
use onsale_domain::command::{Command, Service};
use onsale_domain::exchanges::make_deal::{MakeDeal, Payer};
use onsale_domain::orders::outbox::SlowPaymentStage::*;
use onsale_domain::orders::outbox::{OutboxTopic, SlowPaymentStage};
use onsale_domain::payments::PaymentNote;

use crate::policy::contacts::{email, guest_messages};
use crate::policy::shop::{DAY_MS, PRICES, Rng, START_MS, Shop, charge, parse_policy};

const POLICY: &str = "notifications = 'mail'
slow_payments = { keep_seats = '10 days' }
[bank_transfer]
account_holder = 'Theater am Fluss'
iban = 'de89 3704 0044 0532 0130 00'
pay_within = '7 days'
remind_before = '2 days'
grace = '1 day'";
/// The name of the fixture's payment provider, which also handles debits.
const CARD: &str = "bank";
const TRANSFER: &str = Payment::BANK_TRANSFER;
const PRICE: i64 = 11_000;

fn short_string(text: &str) -> ShortString {
    ShortString::new(text).unwrap()
}

fn start_payment(shop: &mut Shop, hold: HoldId, provider: &str) -> Result<OrderId, Rejection> {
    let (order, provider) = (OrderId(shop.next_id()), short_string(provider));
    shop.apply(Service::DescribeCheckout {
        order,
        hold: Some(hold),
        contact: Some(email("Ada")),
        holders: Vec::new(),
        group: 0,
    })?;
    shop.apply(Command::StartPayment { hold, order, provider }).map(|()| order)
}

fn checkout(policy: &str, provider: &str) -> (Shop, HoldId, OrderId) {
    let mut shop = Shop::new(policy);
    let hold = shop.hold(0, 1, "");
    let order = start_payment(&mut shop, hold, provider).unwrap();
    assert_eq!(payment(&shop, order).money.amount, PRICE);
    (shop, hold, order)
}

#[test]
fn message_reaches_an_awaited_transfer_but_not_an_open_checkout() {
    for (provider, expected) in [(TRANSFER, 1), (CARD, 0)] {
        let (shop, ..) = checkout(POLICY, provider);
        let found = crate::policy::mailings::holders(&shop.sale, &Default::default());
        assert_eq!(found.len(), expected);
    }
}

#[test]
fn cancelled_section_ends_the_wait_for_a_transfer() {
    let (mut shop, hold, order) = checkout(POLICY, TRANSFER);
    shop.run(crate::policy::plan::cancel(0));
    assert!(shop.sale.hold(hold).is_none());
    let last = shop.sale.outbox_entry(shop.sale.outbox_len() - 1).unwrap();
    let stage = onsale_domain::orders::outbox::SlowPaymentStage::Cancelled;
    let order = order.0.to_be_bytes();
    let topic = onsale_domain::orders::outbox::OutboxTopic::SlowPayment { order, stage };
    assert_eq!(last.topic, topic);
}

#[test]
fn practice_transfer_shows_no_real_account() {
    let (shop, _, order) = checkout(POLICY, TRANSFER);
    let shown = shop.sale.account_to_pay(payment(&shop, order).transfer().unwrap());
    assert_ne!(onsale_core::orders::mod_97(&shown.iban), Some(1));
}

#[test]
fn practice_transfer_leaves_no_real_debt() {
    for (amount, is_reset) in [(PRICE, false), (PRICE, true), (1, false), (99_000, false)] {
        let (mut shop, _, order) = checkout(POLICY, TRANSFER);
        receive(&mut shop, order, "line", euros(amount));
        if is_reset {
            shop.run(Command::ReopenSale);
        }
        shop.run(Service::LeaveTestMode { secret: [2; 32] });
        assert!(shop.sale.payment(order).is_none());
        assert_eq!(shop.sale.ledger().postings_len(), 0);
    }
}

fn payment(shop: &Shop, order: OrderId) -> &Payment {
    shop.sale.payment(order).unwrap()
}

/// Records the provider's report on the status of a payment.
fn note(shop: &mut Shop, order: OrderId, note: PaymentNote) {
    let provider = charge().provider;
    shop.run(Service::NotePayment { order, provider, note });
}

fn close(shop: &mut Shop, order: OrderId) {
    let provider = charge().provider;
    shop.run(Command::ClosePayment { order, provider });
}

/// Records an incoming transfer from a line of a bank statement.
fn receive(shop: &mut Shop, order: OrderId, line: &str, money: Money) {
    let reference = PaymentReference::new(line.as_bytes()).unwrap();
    let charge = Box::new(ChargeName { provider: short_string(TRANSFER), reference });
    shop.run(Command::RecordCharge { order, charge, money, is_open: false });
}

fn euros(amount: i64) -> Money {
    Money::new("EUR", amount)
}

/// Advances time, and runs the leader's periodic tasks.
fn advance(shop: &mut Shop, days: u64) {
    shop.now_ms += days * DAY_MS;
    shop.run(Command::ExpireHolds);
    let (orders, _) = shop.sale.abandoned_checkouts(OrderId(0), shop.now_ms);
    shop.run(Service::DropCheckouts { orders });
    if shop.sale.is_sweep_due(shop.now_ms) {
        assert!(shop.sale.has_background_work());
        shop.run(Service::SweepOrders);
    }
    assert!(!shop.sale.is_sweep_due(shop.now_ms));
}

/// Returns the messages that would be sent now.
fn messages(shop: &Shop) -> Vec<SlowPaymentStage> {
    let stage = |(topic, _)| match topic {
        OutboxTopic::SlowPayment { stage, .. } => Some(stage),
        _ => None,
    };
    guest_messages(&shop.sale).into_iter().filter_map(stage).collect()
}

/// Returns whether the order has tickets, and how much is owed back.
fn tickets_and_refund(shop: &Shop, order: OrderId) -> (bool, i64) {
    let owed = payment(shop, order).charges.iter().map(Charge::owed).sum();
    (shop.sale.tickets(order).is_ok(), owed)
}

/// After a clock jump, the cluster keeps its old, *provisional* time until the jump is confirmed. `SkipGap` then moves
/// the sale forward, and extends the deadlines that were set in the meantime.
#[test]
fn transfer_from_provisional_time_keeps_its_days_across_the_gap() {
    let (mut shop, old_hold, _) = checkout(POLICY, TRANSFER);
    let since_ms = shop.now_ms;
    shop.now_ms += 1_000;
    let hold = shop.hold(0, 1, "");
    let order = start_payment(&mut shop, hold, TRANSFER).unwrap();
    let to_ms = shop.now_ms + 9 * DAY_MS;
    for _ in 0..2 {
        shop.run(Service::SkipGap { since_ms, to_ms });
        shop.now_ms = to_ms;
    }
    // The older transfer gets a day for its statement.
    assert_eq!(shop.sale.hold(old_hold).map(|it| it.deadline_ms), Some(to_ms + DAY_MS));
    let left_ms = payment(&shop, order).slow_deadline_ms() - to_ms;
    assert_eq!(left_ms.div_ceil(DAY_MS), 7);
    advance(&mut shop, 6);
    assert!(shop.sale.hold(old_hold).is_none());
    assert!(shop.sale.hold(hold).is_some());
    receive(&mut shop, order, "line 1", euros(PRICE));
    assert_eq!(tickets_and_refund(&shop, order), (true, 0));
}

#[test]
fn pending_debit_keeps_its_seats_even_if_the_report_follows_the_expiry() {
    for delay in [0, 1] {
        let (mut shop, hold, order) = checkout(POLICY, CARD);
        // The terms at checkout still apply after the policy changes.
        shop.set_policy("notifications = 'mail'");
        advance(&mut shop, delay);
        for report in [PaymentNote::Pending, PaymentNote::Pending, PaymentNote::Abandoned] {
            note(&mut shop, order, report);
        }
        advance(&mut shop, 8);
        assert!(shop.sale.hold(hold).is_some() && payment(&shop, order).is_processing());
        assert_eq!(messages(&shop), [Started]);
        shop.run(Command::CloseSale);
        shop.pay(order);
        assert_eq!(tickets_and_refund(&shop, order), (true, 0));
        assert_eq!(shop.sale.contact(order), Some(&email("Ada")));
    }
}

#[test]
fn debit_keeps_seats_no_longer_than_the_organiser_allows() {
    for (policy, days) in [("", 1), (POLICY, 10)] {
        let (mut shop, hold, order) = checkout(policy, CARD);
        assert_eq!(payment(&shop, order).allows_slow(), days > 1);
        note(&mut shop, order, PaymentNote::Pending);
        advance(&mut shop, days);
        assert!(shop.sale.hold(hold).is_none() && payment(&shop, order).is_pending());
        shop.pay(order);
        assert_eq!(tickets_and_refund(&shop, order), (true, 0));
    }
}

#[test]
fn failed_debit_leaves_a_day_for_another_method() {
    let (mut shop, hold, order) = checkout(POLICY, CARD);
    note(&mut shop, order, PaymentNote::Pending);
    advance(&mut shop, 3);
    let refusal = PaymentNote::refused("no funds ada@example.org (req_1)");
    note(&mut shop, order, refusal);
    close(&mut shop, order);
    note(&mut shop, order, PaymentNote::Pending);
    assert_eq!(payment(&shop, order).refusal(), "no funds (req_1)");
    assert_eq!(shop.sale.hold(hold).unwrap().deadline_ms, shop.now_ms + DAY_MS);
    assert_eq!(messages(&shop), [Failed]);
    let second = start_payment(&mut shop, hold, CARD).unwrap();
    assert!(!payment(&shop, second).allows_slow());
    shop.pay(second);
    assert_eq!(tickets_and_refund(&shop, second), (true, 0));
}

#[test]
fn abandoned_payment_cannot_take_the_hold_from_the_next() {
    let (mut shop, hold, first) = checkout(POLICY, CARD);
    note(&mut shop, first, PaymentNote::Abandoned);
    let second = start_payment(&mut shop, hold, TRANSFER).unwrap();
    note(&mut shop, first, PaymentNote::Pending);
    shop.pay(first);
    advance(&mut shop, 3);
    receive(&mut shop, second, "a", euros(PRICE));
    assert_eq!([first, second].map(|it| tickets_and_refund(&shop, it)), [(false, PRICE), (true, 0)]);
}

fn abandon_transfer(shop: &mut Shop, order: OrderId) {
    shop.run(Service::NotePayment { order, provider: short_string(TRANSFER), note: PaymentNote::Abandoned });
}

#[test]
fn abandoned_transfer_leaves_the_seats_for_a_card_but_not_for_another_transfer() {
    let (mut shop, hold, first) = checkout(POLICY, TRANSFER);
    advance(&mut shop, 3);
    abandon_transfer(&mut shop, first);
    assert!(shop.sale.hold(hold).unwrap().deadline_ms < shop.now_ms + DAY_MS / 24);
    assert_eq!(start_payment(&mut shop, hold, TRANSFER), Err(Rejection::BankTransferNotOffered));
    let second = start_payment(&mut shop, hold, CARD).unwrap();
    shop.pay(second);
    receive(&mut shop, first, "a", euros(PRICE));
    assert_eq!([first, second].map(|it| tickets_and_refund(&shop, it)), [(false, PRICE), (true, 0)]);
}

#[test]
fn transfer_that_is_paid_in_part_cannot_be_abandoned() {
    let (mut shop, _, order) = checkout(POLICY, TRANSFER);
    receive(&mut shop, order, "a", euros(1));
    abandon_transfer(&mut shop, order);
    assert!(payment(&shop, order).is_processing());
}

#[test]
fn voucher_is_reserved_while_the_rest_is_awaited() {
    for is_paid in [true, false] {
        let (mut shop, deal) = (Shop::new(POLICY), Deal::Voucher { key: 7 });
        let transfer = onsale_domain::payments::slow::Transfer::VoucherSold { key: 7, provider: None };
        shop.run(Service::RecordTransfer { reference: "gift".into(), transfer, amount: 500 });
        let (hold, order) = (shop.hold(0, 1, ""), OrderId(shop.next_id()));
        let payer = Payer::Provider { provider: short_string(TRANSFER) };
        shop.run(Service::MakeDeal { params: MakeDeal { order, hold, buyer: BuyerId(1), deal: deal.clone(), payer } });
        assert_eq!(shop.deal(deal, 0), Err(Rejection::UnknownVoucher));
        shop.run(Service::RecordTransfer { reference: "more".into(), transfer, amount: 100 });
        if is_paid {
            receive(&mut shop, order, "a", euros(PRICE - 500));
        }
        advance(&mut shop, 9);
        assert_eq!(tickets_and_refund(&shop, order), (is_paid, 0));
        assert_eq!(shop.sale.spendable(7), if is_paid { 100 } else { 600 });
    }
}

#[test]
fn closed_payment_is_final_from_level_3() {
    for (level, expected) in [(2, (true, 0)), (3, (false, PRICE))] {
        let mut shop = Shop::at_level(2, PRICES, "");
        let order = shop.check_out(1, "");
        shop.now_ms += DAY_MS;
        close(&mut shop, order);
        shop.sale.raise_level(level);
        shop.pay(order);
        assert_eq!(tickets_and_refund(&shop, order), expected);
    }
}

#[test]
fn unpaid_transfer_is_reminded_once_and_lapses_after_the_grace() {
    let (mut shop, hold, order) = checkout(POLICY, TRANSFER);
    assert_eq!(payment(&shop, order).slow_deadline_ms(), shop.now_ms + 7 * DAY_MS);
    // No provider is ever polled for a bank transfer.
    assert_eq!(shop.sale.payments_due(u64::MAX, 9, |_, _| true), []);
    advance(&mut shop, 4);
    receive(&mut shop, order, "part", euros(1_000));
    assert_eq!(messages(&shop), [Started, Underpaid]);
    assert_eq!(shop.sale.payment_counts().unmatched, 0);
    for _ in 5..=7 {
        advance(&mut shop, 1);
        assert_eq!(messages(&shop), [Started, Underpaid, Reminder]);
    }
    advance(&mut shop, 1);
    assert!(shop.sale.hold(hold).is_none() && !payment(&shop, order).is_open);
    assert_eq!(messages(&shop), [Lapsed]);
    assert_eq!(tickets_and_refund(&shop, order), (false, 1_000));
    receive(&mut shop, order, "late", euros(PRICE));
    advance(&mut shop, 3);
    assert_eq!(tickets_and_refund(&shop, order), (false, PRICE + 1_000));
    assert_eq!(shop.sale.vault().live_count(), 0, "the contact is erased");
}

#[test]
fn transfers_count_once_and_the_excess_is_owed_back() {
    let mut rng = Rng(1);
    for _ in 0..40 {
        let (mut shop, _, order) = checkout(POLICY, TRANSFER);
        receive(&mut shop, order, "francs", Money::new("CHF", PRICE));
        let mut amounts = Vec::new();
        for _ in 0..4 {
            amounts.push([1, PRICE / 2, PRICE - 1, PRICE, PRICE + 1][rng.below(5)]);
            // Each statement repeats the earlier lines.
            for (line, amount) in amounts.iter().enumerate() {
                receive(&mut shop, order, &line.to_string(), euros(*amount));
            }
            let total: i64 = amounts.iter().sum();
            assert_eq!(tickets_and_refund(&shop, order), (total >= PRICE, 0.max(total - PRICE)), "{amounts:?}");
            assert_eq!(payment(&shop, order).received(), total.min(PRICE));
        }
    }
}

#[test]
fn refund_of_the_price_does_not_wait_behind_that_of_the_excess() {
    let (mut shop, _, order) = checkout(POLICY, TRANSFER);
    receive(&mut shop, order, "a", euros(PRICE + 1));
    // Skip the refund of the excess, as the worker does during a backoff.
    let delayed = shop.sale.payments_due(0, 9, |_, _| true)[0].step();
    shop.run(Command::CancelOrder { order });
    let due = shop.sale.payments_due(0, 9, |_, step| step != delayed);
    assert_eq!(due.len(), 2);
}

#[test]
fn cancelling_the_event_ends_pending_payments() {
    for provider in [CARD, TRANSFER] {
        let (mut shop, hold, order) = checkout(POLICY, provider);
        note(&mut shop, order, PaymentNote::Pending);
        shop.run(Service::CancelEvent);
        advance(&mut shop, 0);
        assert_eq!((messages(&shop), shop.sale.hold(hold)), (vec![Cancelled], None));
        receive(&mut shop, order, "a", euros(PRICE));
        assert_eq!(tickets_and_refund(&shop, order), (false, PRICE));
    }
}

#[test]
fn slow_methods_are_not_offered_for_deals_or_shortly_before_the_event() {
    let refused = Some(Rejection::BankTransferNotOffered);
    let mut shop = Shop::new(POLICY);
    let (old, hold) = (shop.buy(1, ""), shop.hold(1, 1, ""));
    let (order, provider) = (OrderId(shop.next_id()), short_string(TRANSFER));
    let deal = Deal::Exchange { old, places: Vec::new() };
    let ask = MakeDeal { order, hold, buyer: BuyerId(1), deal, payer: Payer::Provider { provider } };
    assert_eq!(shop.apply(Service::MakeDeal { params: ask }).err(), refused);
    let season = Service::PaySeason {
        hold: shop.hold(0, 1, ""),
        order,
        parts: vec![(SaleId(1), PRICE), (SaleId(2), 1)],
        provider,
    };
    assert_eq!(shop.apply(season).err(), refused);

    // A transfer needs seven days and one of grace before the event.
    shop.now_ms = START_MS - 8 * DAY_MS + 1;
    let offered = [1, 0].map(|ago| shop.sale.bank_transfer_offer(shop.now_ms - ago).is_some());
    assert_eq!(offered, [true, false]);
    let hold = shop.hold(0, 1, "");
    assert_eq!(start_payment(&mut shop, hold, TRANSFER).err(), refused);
    let order = start_payment(&mut shop, hold, CARD).unwrap();
    assert!(!payment(&shop, order).allows_slow());
}

#[test]
fn mistakes_in_the_settings_are_explained() {
    let terms = parse_policy(POLICY).unwrap().bank_transfer.unwrap();
    assert_eq!(terms.account.iban, "DE89370400440532013000");
    for (right, wrong, advice) in [
        ("0532", "0523", "not a valid IBAN"),
        ("de89", "dé€9", "not a valid IBAN"),
        ("2 days", "7 days", "shorter than pay_within"),
        ("10 days", "46 days", "at most 45 days"),
        ("grace = '1 day'", "bic = 'X'", "8 or 11"),
        ("notifications = 'mail'", "statement_descriptor = 'A*B'", "22 ASCII"),
    ] {
        let errors = parse_policy(&POLICY.replace(right, wrong)).unwrap_err().to_string();
        assert!(errors.contains(advice), "{errors}");
    }
}
