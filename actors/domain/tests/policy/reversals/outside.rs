//! Tests *outside* refunds, which the sale did not request, and refunds that the provider refuses. Two tickets cost
//! 220.00.
//!
//! An outside refund is made at the payment provider, for example in its dashboard, and must be counted exactly once.
//! Amounts are in cents.

mod lost;

use onsale_core::orders::OutsideKind::*;
use onsale_core::orders::{OutsideKind, OutsideRefund};
use onsale_domain::orders::PaymentTask;

use super::*;
use crate::policy::shop::Rng;

const TOTAL: i64 = 22_000;
const TICKET: i64 = 11_000;

fn paid_order() -> (Shop, OrderId) {
    let mut shop = Shop::new("");
    let order = shop.buy(2, "");
    (shop, order)
}

/// Records the provider's webhook about an outside refund. It does so twice, to check idempotency.
fn report_outside_refund(
    shop: &mut Shop,
    order: OrderId,
    reference: &str,
    amount: i64,
    kind: OutsideKind,
    has_failed: bool,
) {
    for _ in 0..2 {
        let refund = OutsideRefund { reference: reference.into(), amount, kind, has_failed };
        shop.run(Service::RecordOutsideRefund { order, charge: *charge(), refund });
    }
}

fn refund_outside(shop: &mut Shop, order: OrderId, amount: i64) {
    let reference = shop.next_id().to_string();
    report_outside_refund(shop, order, &reference, amount, Refund, false);
}

fn dispute(shop: &mut Shop, order: OrderId, stage: DisputeStage) {
    record_dispute(shop, order, stage, TOTAL);
}

/// Records that refund attempt `number` has succeeded or failed.
fn record_result(shop: &mut Shop, order: OrderId, number: u16, is_done: bool) {
    shop.run(Command::RecordRefund { order, charge: charge(), number, is_done });
}

/// Records that the provider has permanently refused the first refund that is due. The sale then *stops* that refund:
/// it makes no more attempts until staff act.
fn refuse(shop: &mut Shop, order: OrderId) {
    let (number, reason, request_id) = (refunds_due(shop)[0].0, "too old".into(), "req_1".into());
    shop.run(Service::StopRefund { order, charge: *charge(), number, reason, request_id });
}

/// Records a refund that staff have made themselves, at the provider or else by bank transfer.
fn record_manual(shop: &mut Shop, order: OrderId, amount: i64, at_provider: bool) -> Result<(), Rejection> {
    let reference = format!("transfer of {amount}");
    shop.apply(Service::RecordManualRefund { order, charge: *charge(), amount, reference, at_provider, force: false })
}

fn retry(shop: &mut Shop, order: OrderId) -> Result<(), Rejection> {
    shop.apply(Service::RetryRefund { order, charge: *charge() })
}

/// Returns the number and the amount of each refund that the provider is asked for.
fn refunds_due(shop: &Shop) -> Vec<(u16, i64)> {
    let tasks = shop.sale.payments_due(0, usize::MAX, |_, _| true);
    Vec::from_iter(tasks.into_iter().filter_map(|task| match task {
        PaymentTask::Refund { number, money, .. } => Some((number, money.amount)),
        PaymentTask::Poll { .. } => None,
    }))
}

fn balance(shop: &Shop, account: Account) -> i64 {
    shop.sale.ledger().balances().find(|leg| leg.account == account).map_or(0, |leg| leg.amount)
}

/// Returns the number of valid tickets, the balance at the provider, and the amount owed to the buyer.
fn tickets_balance_owed(shop: &Shop, order: OrderId) -> (usize, i64, i64) {
    let tickets = shop.sale.tickets(order).map_or(0, |all| all.len());
    let owed = shop.owed(order);
    assert_eq!(balance(shop, Account::RefundsDue { provider: 0 }), -owed);
    let at_provider = balance(shop, Account::Held { custodian: 0 });
    (tickets, at_provider, owed)
}

#[test]
fn outside_refunds_end_the_tickets_when_nothing_is_left() {
    let (mut shop, order) = paid_order();
    refund_outside(&mut shop, order, 1_000);
    assert_eq!(tickets_balance_owed(&shop, order), (2, 21_000, 0));
    assert_eq!(total(&shop, order), 21_000);
    refund_outside(&mut shop, order, 21_000);
    assert_eq!(tickets_balance_owed(&shop, order), (0, 0, 0));
    assert_eq!(total_refunded(&shop, order), TOTAL);
    assert_eq!(shop.sale.ledger().balances().count(), 0);
}

#[test]
fn cancellation_refunds_only_the_remainder_whenever_the_webhook_arrives() {
    // The webhook arrives before the cancellation (0), after it (1), or after the provider has refused its refund (2).
    for timing in 0..3 {
        let (mut shop, order) = paid_order();
        if timing > 0 {
            cancel_event(&mut shop);
        }
        if timing > 1 {
            refuse(&mut shop, order);
        }
        refund_outside(&mut shop, order, 1_000);
        if timing == 0 {
            cancel_event(&mut shop);
        }
        let [(number, 21_000)] = refunds_due(&shop)[..] else { panic!("{:?}", refunds_due(&shop)) };
        record_result(&mut shop, order, number, true);
        assert_eq!(shop.sale.ledger().balances().count(), 0);
        assert!(shop.sale.payment(order).unwrap().is_closed_and_repaid());
    }
}

#[test]
fn refund_in_flight_is_counted_once_beside_an_outside_refund() {
    for amount in [1_000, 3_000] {
        let (mut shop, order) = paid_order();
        // Staff grant 30.00 and leave the tickets valid. An outside refund of the same amount appears to settle that,
        // but the sale's own attempt then succeeds too, so the buyer has received both.
        goodwill(&mut shop, order, 3_000).unwrap();
        refund_outside(&mut shop, order, amount);
        assert_eq!(refunds_due(&shop).is_empty(), amount == 3_000);
        record_result(&mut shop, order, 0, true);
        let remaining = TOTAL - 3_000 - amount;
        assert_eq!(tickets_balance_owed(&shop, order), (2, remaining, 0));
        assert_eq!(total(&shop, order), remaining);
    }
}

#[test]
fn failed_outside_refund_waits_for_staff_despite_a_stale_webhook() {
    let (mut shop, order) = paid_order();
    // The refund succeeds and later fails. The third webhook is a late copy of the first.
    for has_failed in [false, true, false] {
        report_outside_refund(&mut shop, order, "re_1", TOTAL, Refund, has_failed);
    }
    assert_eq!(tickets_balance_owed(&shop, order), (0, TOTAL, TOTAL));
    assert_eq!(refunds_due(&shop), []);
    refund_outside(&mut shop, order, TOTAL);
    assert_eq!(tickets_balance_owed(&shop, order), (0, 0, 0));
}

#[test]
fn claim_reported_as_dispute_and_refund_counts_once_in_any_order() {
    // Each letter is a webhook: refund, dispute opened, or dispute lost.
    for webhooks in ["rol", "rlo", "orl", "olr", "lro", "lor"] {
        for (kind, amount) in [(Reversal, TOTAL), (Reversal, 2_000), (Unspecified, TOTAL), (Unspecified, 2_000)] {
            // The dispute is open after this refund, so they are different money.
            if (webhooks, kind) == ("rol", Unspecified) {
                continue;
            }
            let (mut shop, order) = paid_order();
            for webhook in webhooks.chars() {
                match webhook {
                    'r' => report_outside_refund(&mut shop, order, "re_1", amount, kind, false),
                    'o' => dispute(&mut shop, order, DisputeStage::Open),
                    _ => lose_dispute(&mut shop, order, amount),
                }
            }
            // The tickets are void and the undisputed rest is owed to the buyer. Empty `shares` means that no revenue,
            // fee or tax is left in the ledger.
            assert_eq!(
                (tickets_balance_owed(&shop, order), shares(&shop)),
                ((0, TOTAL - amount, TOTAL - amount), vec![]),
                "{webhooks} {kind:?}"
            );
        }
    }
}

#[test]
fn refund_before_a_dispute_is_not_its_equal_settlement() {
    let (mut shop, order) = paid_order();
    report_outside_refund(&mut shop, order, "re_1", 2_000, Unspecified, false);
    record_dispute(&mut shop, order, DisputeStage::Open, 20_000);
    lose_dispute(&mut shop, order, 2_000);
    assert_eq!(tickets_balance_owed(&shop, order), (0, 18_000, 18_000));
    report_outside_refund(&mut shop, order, "re_2", 2_000, Unspecified, false);
    assert_eq!(tickets_balance_owed(&shop, order), (0, 18_000, 18_000));
}

#[test]
fn refund_during_a_dispute_counts_beside_an_equal_settlement() {
    for kind in [Unspecified, Reversal] {
        let (mut shop, order) = paid_order();
        dispute(&mut shop, order, DisputeStage::Open);
        report_outside_refund(&mut shop, order, "re_1", 2_000, Unspecified, false);
        lose_dispute(&mut shop, order, 2_000);
        report_outside_refund(&mut shop, order, "re_2", 2_000, kind, false);
        assert_eq!(tickets_balance_owed(&shop, order), (0, 18_000, 18_000));
    }
}

#[test]
fn reversal_first_reported_after_a_won_dispute_is_not_a_refund() {
    let (mut shop, order) = paid_order();
    dispute(&mut shop, order, DisputeStage::Won);
    // The order's list of refunds repeats it without its kind.
    for kind in [Reversal, Refund] {
        report_outside_refund(&mut shop, order, "re_1", TOTAL, kind, false);
        assert_eq!(tickets_balance_owed(&shop, order), (2, TOTAL, 0));
    }
}

#[test]
fn won_dispute_undoes_its_reversal() {
    let (mut shop, order) = paid_order();
    dispute(&mut shop, order, DisputeStage::Open);
    report_outside_refund(&mut shop, order, "re_1", TOTAL, Reversal, false);
    dispute(&mut shop, order, DisputeStage::Won);
    report_outside_refund(&mut shop, order, "re_1", TOTAL, Reversal, false);
    assert_eq!(tickets_balance_owed(&shop, order), (2, TOTAL, 0));
}

#[test]
fn refund_paid_by_bank_is_never_asked_for_again() {
    let (mut shop, order) = paid_order();
    cancel_event(&mut shop);
    assert_eq!(record_manual(&mut shop, order, TOTAL, false), Err(AmountNotAllowed { most: 0 }));
    refuse(&mut shop, order);
    for amount in [2_000, 20_000] {
        record_manual(&mut shop, order, amount, false).unwrap();
        // A colleague who enters the same reference would pay too if it were accepted.
        assert_eq!(record_manual(&mut shop, order, amount, false), Err(AmountNotAllowed { most: 0 }));
        assert_eq!(refunds_due(&shop), []);
    }
    record_result(&mut shop, order, 0, false);
    assert!(retry(&mut shop, order).is_err() && !shop.sale.has_payments_due());
    assert_eq!(tickets_balance_owed(&shop, order), (0, TOTAL, 0));
    assert_eq!(balance(&shop, Account::Bank), -TOTAL);
}

#[test]
fn recorded_refund_is_not_counted_again_when_the_provider_reports_it() {
    let (mut shop, order) = paid_order();
    record_manual(&mut shop, order, TICKET, true).unwrap();
    refund_outside(&mut shop, order, 1_000);
    refund_outside(&mut shop, order, TICKET - 1_000);
    assert!(record_manual(&mut shop, order, TICKET, true).is_err());
    assert_eq!(tickets_balance_owed(&shop, order), (2, TICKET, 0));
}

#[test]
fn late_win_brings_the_money_back_once() {
    let (mut shop, order) = paid_order();
    for stage in [DisputeStage::Lost, DisputeStage::Won].repeat(2) {
        dispute(&mut shop, order, stage);
    }
    assert_eq!(tickets_balance_owed(&shop, order), (0, TOTAL, 0));
}

#[test]
fn third_failure_stops_a_refund_until_staff_retry_it() {
    // Refund the first ticket, or the whole order, which an empty list selects.
    for (places, amount) in [(&[0][..], TICKET), (&[], TOTAL)] {
        let (mut shop, order) = paid_order();
        shop.refund(order, places).unwrap();
        for number in 0..3 {
            assert_eq!(refunds_due(&shop), [(number, amount)]);
            record_result(&mut shop, order, number, false);
        }
        assert_eq!(refunds_due(&shop), []);
        assert_eq!(shop.sale.stopped_payments().count(), 1);
        retry(&mut shop, order).unwrap();
        // The third failure rescheduled the refund as number 3 and stopped it. The retry replaces that with number 4.
        assert_eq!(refunds_due(&shop), [(4, amount)]);
    }
}

#[test]
fn temporary_refusal_stops_a_refund_after_a_week() {
    let (mut shop, order) = paid_order();
    cancel_event(&mut shop);
    for day in 0..=7 {
        let (reason, request_id) = ("low balance".into(), String::new());
        shop.run(Service::DelayRefund { order, charge: *charge(), number: 0, reason, request_id });
        assert_eq!(refunds_due(&shop).is_empty(), day == 7);
        shop.now_ms += DAY_MS;
    }
    retry(&mut shop, order).unwrap();
    // The retry keeps its number, because the provider may already have the request.
    assert_eq!(refunds_due(&shop), [(0, TOTAL)]);
}

#[test]
fn refunds_that_together_settle_a_dispute_count_once() {
    let (mut shop, order) = paid_order();
    for reference in ["re_1", "re_2"] {
        report_outside_refund(&mut shop, order, reference, 1_000, Unspecified, false);
    }
    lose_dispute(&mut shop, order, 2_000);
    assert_eq!(tickets_balance_owed(&shop, order), (0, 20_000, 20_000));
}

#[test]
fn any_history_ends_at_zero_when_the_provider_has_refunded_everything() {
    for seed in 0..60 {
        println!("seed {seed}");
        let rng = &mut Rng(seed);
        let shop = &mut Shop::new(&format!("{PARTIES}{}", ["", TIERS][rng.below(2)]));
        sell_voucher(shop, 7, 5_000).unwrap();
        let by_voucher = shop.deal(Deal::Voucher { key: 7 }, 0).unwrap();
        shop.pay(by_voucher);
        shop.buy(4, ["", "TEN", "TRIO"][rng.below(3)]);
        // Makes an outside refund of `1 / divisor` of what remains of the nth order's charge.
        let refund = |shop: &mut Shop, number: usize, divisor: i64| {
            let order = shop.sale.nth_order(number as u32).unwrap();
            let charge = shop.sale.payment(order).map(|it| &it.charges[0]);
            let amount = charge.map_or(0, |it| it.money.amount - it.refunded() - it.disputed()) / divisor;
            if amount > 0 {
                refund_outside(shop, order, amount);
            }
        };
        for _ in 0..12 {
            let _refused = walk::step(shop, rng);
            if rng.below(3) == 0 {
                let number = rng.below(shop.sale.orders_placed() as usize);
                refund(shop, number, 1 + rng.below(7) as i64);
            }
        }
        for number in 0..shop.sale.orders_placed() {
            refund(shop, number as usize, 1);
        }
        assert!(!shop.sale.has_payments_due());
        assert_eq!(balance(shop, Account::RefundsDue { provider: 0 }), 0);
    }
}

#[test]
fn refund_that_fails_after_completing_keeps_the_reason() {
    let (mut shop, order) = paid_order();
    cancel_event(&mut shop);
    for number in 0..3 {
        record_result(&mut shop, order, number, true);
        let (reason, request_id) = ("expired card".into(), String::new());
        shop.run(Service::DelayRefund { order, charge: *charge(), number, reason, request_id });
        record_result(&mut shop, order, number, false);
    }
    let charge = &shop.sale.payment(order).unwrap().charges[0];
    let (_, stopped) = charge.stopped_refunds().next().unwrap();
    assert_eq!(stopped.reason, "expired card");
}

#[test]
fn refund_that_the_provider_may_hold_is_not_paid_in_another_way() {
    let (mut shop, order) = paid_order();
    goodwill(&mut shop, order, 3_000).unwrap();
    // The key has expired, so the provider does not say whether the first request reached it.
    for days in [0, 7] {
        shop.now_ms += days * crate::policy::shop::DAY_MS;
        let (reason, request_id) = ("expired key".into(), String::new());
        shop.run(Service::DelayRefund { order, charge: *charge(), number: 0, reason, request_id });
    }
    assert_eq!(refunds_due(&shop), []);
    assert_eq!(record_manual(&mut shop, order, 3_000, false), Err(Rejection::AmountNotAllowed { most: 0 }));

    // Money that staff pay settles the refund that was refused for good, and the other one is retried under its number.
    goodwill(&mut shop, order, 4_000).unwrap();
    refuse(&mut shop, order);
    record_manual(&mut shop, order, 3_000, false).unwrap();
    retry(&mut shop, order).unwrap();
    assert!(refunds_due(&shop).contains(&(0, 3_000)), "{:?}", refunds_due(&shop));
    assert_eq!(shop.owed(order), 4_000);
}
