//! Money that moves at a provider without a request from Onsale: refunds, reversals and disputes.

use payments::account::wire::Message;
use payments::account::{Heard, Refunding};
use payments::sandbox::{Charge, DisputeState, RefundState};
use serde_json::json;

use crate::providers::particulars::after_hours;
use crate::providers::stage::Stage;
use crate::providers::twins::{now_s, paypal, stripe};

/// Buys for 100.00, and returns the refund of all of it.
pub fn bought(name: &str) -> (Stage, Refunding) {
    let stage = Stage::new(name);
    let terms = stage.terms(10_000, "CNY");
    let refund = Refunding {
        charge: stage.buy(&terms),
        terms,
        number: 0,
        amount: 10_000,
        numbered_s: now_s(),
    };
    (stage, refund)
}

fn heard(stage: &Stage, webhook: &Message) -> Charge {
    match after_hours(stage, 0).hear(webhook) {
        Ok(Heard::Stands(mut standing)) => standing.charges.remove(0),
        other => panic!("{}: {other:?}", stage.config.name),
    }
}

fn refund_in_dashboard(stage: &Stage, amount: i64) -> Message {
    let mut books = stage.server.books();
    let at = books.refund_outside(0, amount);
    stage.server.twin.refund_news(&books, at).unwrap()
}

fn paypal_reversal(stage: &Stage, amount: i64) -> Message {
    let mut books = stage.server.books();
    let at = books.refund_outside(0, amount);
    paypal::event(
        &books,
        "PAYMENT.CAPTURE.REVERSED",
        "refund",
        paypal::refund(&books, at),
    )
}

fn paypal_dispute(stage: &Stage) -> Message {
    let resource = json!({ "dispute_id": "PP-D-000000" });
    paypal::event(
        &stage.server.books(),
        "CUSTOMER.DISPUTE.UPDATED",
        "dispute",
        resource,
    )
}

#[test]
fn dashboard_refunds_are_reported_with_their_own_ids_and_amounts() {
    for name in ["stripe", "paypal", "alipay", "wechatpay"] {
        let (stage, _) = bought(name);
        let ids = [1_000, 9_000].map(|amount| {
            let webhook = refund_in_dashboard(&stage, amount);
            let mut charge = heard(&stage, &webhook);
            assert_eq!(charge, heard(&stage, &webhook), "{name}");
            assert_eq!(charge.refunds, [], "{name}");
            let last = charge.outside.pop().unwrap();
            assert_eq!(
                (last.amount, last.state, last.overlaps_dispute),
                (amount, RefundState::Done, false),
                "{name}"
            );
            last.id
        });
        assert_ne!(ids[0], ids[1], "{name}");
    }
}

#[test]
fn refund_discovers_a_dashboard_refund_whose_webhook_was_lost() {
    for name in ["stripe", "paypal"] {
        let (stage, mut refund) = bought(name);
        refund_in_dashboard(&stage, 1_000);
        let account = after_hours(&stage, 0);
        let charge = account.refund(&refund).unwrap().charges.remove(0);
        assert_eq!((charge.left(), charge.refunds.len()), (9_000, 0), "{name}");
        (refund.number, refund.amount) = (1, 9_000);
        account.refund(&refund).unwrap();
        assert_eq!(stage.tally(&refund.terms).refunds, [1_000, 9_000], "{name}");
    }
}

#[test]
fn lost_dispute_has_the_amount_that_moved() {
    for (name, quirk) in [
        ("stripe", "dispute lost"),
        ("paypal", "dispute RESOLVED_BUYER_FAVOUR"),
    ] {
        let (stage, refund) = bought(name);
        stage.server.books().quirk = quirk;
        stage.server.books().settled = Some(2_000);
        let webhook = match name {
            "stripe" => stripe::event(
                &stage.server.books(),
                json!({ "object": "dispute", "charge": refund.charge }),
            ),
            _ => paypal_dispute(&stage),
        };
        let dispute = heard(&stage, &webhook).dispute.unwrap();
        assert_eq!(
            (dispute.state, dispute.amount),
            (DisputeState::Lost, 2_000),
            "{name}"
        );
    }
}

#[test]
fn paypal_dispute_money_counts_once_and_another_refund_on_top() {
    for report in [refund_in_dashboard, paypal_reversal] {
        let (stage, _) = bought("paypal");
        stage.server.books().quirk = "dispute RESOLVED_BUYER_FAVOUR";
        stage.server.books().settled = Some(2_000);
        assert_eq!(heard(&stage, &report(&stage, 2_000)).left(), 8_000);
        assert_eq!(
            heard(&stage, &refund_in_dashboard(&stage, 500)).left(),
            7_500
        );
    }
}

#[test]
fn paypal_reversal_counts_if_the_api_confirms_it() {
    let (stage, _) = bought("paypal");
    let webhook = paypal_reversal(&stage, 10_000);
    for quirk in ["", "knows no refunds"] {
        stage.server.books().quirk = quirk;
        assert_eq!(heard(&stage, &webhook).left(), 0);
    }
    stage.server.books().refunds.clear();
    assert!(after_hours(&stage, 0).hear(&webhook).is_err());
}

#[test]
fn paypal_dispute_about_an_unknown_transaction_is_ignored() {
    let (stage, _) = bought("paypal");
    stage.server.books().quirk = "knows no captures";
    assert_eq!(
        after_hours(&stage, 0).hear(&paypal_dispute(&stage)),
        Ok(Heard::Nothing)
    );
}
