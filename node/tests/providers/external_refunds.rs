//! Tests money that moves at a provider without a request from Onsale: dashboard refunds, reversals and disputes.
//!
//! `new_client(env, 0)` is a fresh provider client with an unshifted clock. A charge lists Onsale's refunds in
//! `refunds` and all others in `outside`. In the mock, `quirk` selects a special behaviour, and `settled` is the amount
//! for which a dispute was settled.

use onsale_payments::account::wire::Message;
use onsale_payments::account::{Failure, RefundRequest, WebhookEvent};
use onsale_payments::sandbox::{Charge, DisputeState, RefundState};
use serde_json::json;

use crate::providers::mock_apis::{now_s, paypal, stripe};
use crate::providers::quirks::new_client;
use crate::providers::test_env::TestEnv;

/// Pays 100.00, and returns a request to refund all of it.
pub fn paid_order(name: &str) -> (TestEnv, RefundRequest) {
    let env = TestEnv::new(name);
    let terms = env.terms(10_000, "CNY");
    let refund = RefundRequest { charge: env.buy(&terms), terms, number: 0, amount: 10_000, numbered_s: now_s() };
    (env, refund)
}

fn charge_from(env: &TestEnv, webhook: &Message) -> Charge {
    match new_client(env, 0).read_webhook(webhook) {
        Ok(WebhookEvent::Status(mut status)) => status.charges.remove(0),
        other => panic!("{}: {other:?}", env.config.name),
    }
}

fn refund_in_dashboard(env: &TestEnv, amount: i64) -> Message {
    let index = env.server.store().refund_in_dashboard(0, amount);
    env.server.refund_webhook(index).unwrap()
}

fn paypal_reversal(env: &TestEnv, amount: i64) -> Message {
    let mut store = env.server.store();
    let index = store.refund_in_dashboard(0, amount);
    let refund = paypal::refund(&store, index);
    paypal::event(&store, "PAYMENT.CAPTURE.REVERSED", "refund", refund)
}

fn paypal_dispute(env: &TestEnv) -> Message {
    let resource = json!({ "dispute_id": "PP-D-000000" });
    let store = env.server.store();
    paypal::event(&store, "CUSTOMER.DISPUTE.UPDATED", "dispute", resource)
}

#[test]
fn dashboard_refunds_are_reported_with_their_own_ids_and_amounts() {
    for name in ["stripe", "paypal", "alipay", "wechatpay"] {
        let (env, _) = paid_order(name);
        let ids = [1_000, 9_000].map(|amount| {
            let webhook = refund_in_dashboard(&env, amount);
            let mut charge = charge_from(&env, &webhook);
            assert_eq!(charge, charge_from(&env, &webhook), "{name}");
            assert_eq!(charge.refunds, [], "{name}");
            let last = charge.outside.pop().unwrap();
            assert_eq!((last.amount, last.state, last.overlaps_dispute), (amount, RefundState::Done, false), "{name}");
            last.id
        });
        assert_ne!(ids[0], ids[1], "{name}");
    }
}

#[test]
fn refund_discovers_a_dashboard_refund_whose_webhook_was_lost() {
    for name in ["stripe", "paypal"] {
        let (env, mut refund) = paid_order(name);
        refund_in_dashboard(&env, 1_000);
        let account = new_client(&env, 0);
        let charge = account.refund(&refund).unwrap().charges.remove(0);
        assert_eq!(charge.remaining_amount(), 9_000, "{name}");
        assert_eq!(charge.refunds, [], "{name}");
        (refund.number, refund.amount) = (1, 9_000);
        account.refund(&refund).unwrap();
        assert_eq!(env.tally(&refund.terms).refunds, [1_000, 9_000], "{name}");
    }
}

#[test]
fn lost_dispute_has_the_amount_that_moved() {
    for (name, quirk) in [("stripe", "dispute lost"), ("paypal", "dispute RESOLVED_BUYER_FAVOUR")] {
        let (env, refund) = paid_order(name);
        env.server.store().quirk = quirk;
        env.server.store().settled = Some(2_000);
        let webhook = match name {
            "stripe" => stripe::event(&env.server.store(), json!({ "object": "dispute", "charge": refund.charge })),
            _ => paypal_dispute(&env),
        };
        let dispute = charge_from(&env, &webhook).dispute.unwrap();
        assert_eq!(dispute.state, DisputeState::Lost, "{name}");
        assert_eq!(dispute.amount, 2_000, "{name}");
    }
}

#[test]
fn paypal_dispute_counts_once_and_a_further_refund_is_added() {
    for report in [refund_in_dashboard, paypal_reversal] {
        let (env, _) = paid_order("paypal");
        env.server.store().quirk = "dispute RESOLVED_BUYER_FAVOUR";
        env.server.store().settled = Some(2_000);
        // PayPal reports the disputed 20.00 a second time, as a refund or a reversal.
        let charge = charge_from(&env, &report(&env, 2_000));
        assert_eq!(charge.remaining_amount(), 8_000);
        let charge = charge_from(&env, &refund_in_dashboard(&env, 500));
        assert_eq!(charge.remaining_amount(), 7_500);
    }
}

#[test]
fn paypal_reversal_is_reported_with_the_outcome_of_its_dispute() {
    for (quirk, state, remaining) in [
        ("dispute RESOLVED_BUYER_FAVOUR", RefundState::Done, 8_000),
        ("dispute RESOLVED_SELLER_FAVOUR", RefundState::Failed, 10_000),
    ] {
        let (env, _) = paid_order("paypal");
        env.server.store().quirk = quirk;
        env.server.store().settled = Some(2_000);
        let charge = charge_from(&env, &paypal_reversal(&env, 2_000));
        assert_eq!((charge.outside[0].state, charge.remaining_amount()), (state, remaining));
    }
}

#[test]
fn paypal_reversal_counts_if_the_api_confirms_it() {
    let (env, _) = paid_order("paypal");
    let webhook = paypal_reversal(&env, 10_000);
    for quirk in ["", "knows no refunds"] {
        env.server.store().quirk = quirk;
        assert_eq!(charge_from(&env, &webhook).remaining_amount(), 0);
    }
    env.server.store().refunds.clear();
    assert!(new_client(&env, 0).read_webhook(&webhook).is_err());
}

#[test]
fn paypal_dispute_about_an_unknown_transaction_is_ignored() {
    let (env, _) = paid_order("paypal");
    env.server.store().quirk = "knows no captures";
    assert_eq!(new_client(&env, 0).read_webhook(&paypal_dispute(&env)), Ok(WebhookEvent::Nothing));
}

#[test]
fn wechat_pay_notice_of_a_platform_refund_is_confirmed_by_a_query() {
    // `openssl enc -aes-256-ecb` has encrypted the numbers of the first payment and of its first dashboard refund.
    const ENCRYPTED: &str = "YDt3JSOIrKZyW9IuzOIw30Kb8+wqz7SwHxM6dz1CVxButfVPNy/zA51tdaT/Ml73UgKAc2RnxRqz8cBXD/n89meFgy\
        wfhs1lxN7AZBCUQW/fOKQCxKE5c1Eu5/4rJ4gCmEsRMGMNCwZqwgWc+Jc+OD7/c99KCDYCSpVFozYcjeU=";
    let notice = |encrypted: &str| {
        let xml = format!("<xml><mch_id>1900001</mch_id><req_info><![CDATA[{encrypted}]]></req_info></xml>");
        Message { body: xml.into_bytes(), ..Message::default() }
    };
    let (env, _) = paid_order("wechatpay");
    let account = new_client(&env, 0);
    assert!(account.read_webhook(&notice(ENCRYPTED)).is_err());
    refund_in_dashboard(&env, 10_000);
    assert_eq!(charge_from(&env, &notice(ENCRYPTED)).remaining_amount(), 0);
    assert!(account.receipt(&notice(ENCRYPTED)).1.contains("SUCCESS"));
    assert!(matches!(account.read_webhook(&notice(&"A".repeat(64))), Err(Failure::Signature(_))));
}

#[test]
fn unknown_status_of_a_payment_is_not_taken_for_unpaid() {
    let (env, refund) = paid_order("wechatpay");
    env.server.store().quirk = "new status";
    let result = new_client(&env, 0).poll(&refund.terms);
    assert!(matches!(&result, Err(Failure::Blocked(reason)) if reason.contains("FROZEN")), "{result:?}");
}
