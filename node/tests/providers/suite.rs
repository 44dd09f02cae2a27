//! The conformance suite that every payment provider must pass, including the sandbox. `for_providers!` runs each
//! public function as a test, with the provider's name.
//!
//! `PaymentTerms` are a payment's ID and amount, and a `Tally` is what the provider recorded for it. `poll`, `close` and
//! `receive` (a webhook) return the resulting commands for the sale, or `None` on failure. `charge_of` asserts that
//! they are exactly one charge.
//!
//! `refund(terms, charge, number, amount)` is idempotent by `number`. It returns `Some(Some(succeeded))` once the
//! refund has finished, and `Some(None)` until then.

use onsale_payments::PaymentId;
use onsale_payments::account::PaymentTerms;
use onsale_payments::account::wire::Message;
use onsale_payments::sandbox::RefundState;

use crate::providers::mock_apis::Tally;
use crate::providers::server::Fault;
use crate::providers::test_env::{Record, TestEnv, charge_of, money, refund_result, wait_for};

fn paid_once(charge: i64, refunds: &[i64]) -> Tally {
    Tally { created: 1, charges: vec![charge], refunds: refunds.into() }
}

pub fn payment_is_started_paid_and_refunded(name: &str) {
    let mut env = TestEnv::new(name);
    let terms = env.terms(12_850, "CNY");
    // The payment worker may poll before the buyer opens the page.
    assert_eq!(env.poll(&terms), Some(vec![]));
    let first = env.begin(&terms).unwrap();
    env.restart(|_| {});
    let second = env.begin(&terms).unwrap();
    assert_eq!(env.poll(&terms), Some(vec![]));
    assert!(env.pay(&first));
    assert!(!env.pay(&second), "a second window takes no money");
    let charge = charge_of(&terms, &env.poll(&terms).unwrap());
    for (number, amount) in [(0, 850), (0, 850), (1, 12_000), (1, 12_000)] {
        wait_for("the refund succeeds", || {
            let result = env.refund(&terms, &charge, number, amount).unwrap();
            result.filter(|is_done| *is_done)
        });
    }
    assert_eq!(env.refund(&terms, &charge, 2, 100), Some(None), "a refusal is neither done nor failed");
    assert_eq!(env.tally(&terms), paid_once(12_850, &[850, 12_000]));
}

/// Fails the first request of one purchase, the second request of the next, and so on, until every request has failed
/// once.
pub fn fault_at_any_request_duplicates_nothing(name: &str) {
    let mut env = TestEnv::new(name);
    for fault in [Fault::Lost, Fault::BadGateway, Fault::Busy(500, 0), Fault::Busy(429, 0), Fault::Silent] {
        if fault == Fault::Silent {
            env.restart(|config| config.timeout_ms = Some(100));
        }
        for nth in 1.. {
            let terms = env.terms(5_000, "CNY");
            env.server.fail_request(nth, fault);
            assert!(env.pay(&wait_for("the payment starts", || env.begin(&terms))));
            let charge = charge_of(&terms, &wait_for("the poll succeeds", || env.poll(&terms)));
            // The refund is partial, because the provider itself would refuse to repeat a full one.
            let refund = || env.refund(&terms, &charge, 0, 1_000).flatten();
            assert!(wait_for("the refund finishes", refund));
            assert_eq!(env.tally(&terms), paid_once(5_000, &[1_000]), "{fault:?} at request {nth}");
            // If the fault never fired, the purchase took fewer than `nth` requests, so all have been covered.
            if env.server.store().fault.take().is_some() {
                assert!(nth > 2, "polling and refunding each need a request");
                break;
            }
        }
    }
}

pub fn closing_ends_an_unpaid_payment_and_finds_a_paid_one(name: &str) {
    let env = TestEnv::new(name);
    let unopened = env.terms(5_000, "CNY");
    assert_eq!(env.close(&unopened), Some(vec![Record::Closed]));

    let unpaid = env.terms(5_000, "CNY");
    let page = env.begin(&unpaid).unwrap();
    // Alipay creates a payment only when the buyer opens its page, so open it without paying.
    env.server.store().quirk = "logs in only";
    if name == "alipay" {
        env.pay(&page);
    }
    env.server.store().quirk = "";
    for _ in 0..2 {
        assert_eq!(env.close(&unpaid), Some(vec![Record::Closed]));
    }
    env.pay(&page);
    if name == "unionpay" {
        // UnionPay's page cannot be closed, so the charge must be reported as a late one.
        charge_of(&unpaid, &env.receive(&unpaid, &env.webhook()).unwrap());
    } else {
        assert_eq!(env.close(&unpaid), Some(vec![Record::Closed]));
        assert_eq!(env.tally(&unpaid).charges, [0; 0]);
    }

    let paid = env.terms(5_000, "CNY");
    let charge = env.buy(&paid);
    assert_eq!(charge_of(&paid, &env.close(&paid).unwrap()), charge);

    // An outage must never be mistaken for a payment that was closed unpaid.
    env.server.fail_request(1, Fault::Busy(503, 0));
    assert_ne!(env.close(&paid), Some(vec![Record::Closed]));
}

pub fn repeated_and_late_webhooks_report_the_same_charge(name: &str) {
    let env = TestEnv::new(name);
    let terms = env.terms(5_000, "CNY");
    assert!(env.pay(&env.begin(&terms).unwrap()));
    let webhook = env.webhook();
    let charge = charge_of(&terms, &env.receive(&terms, &webhook).unwrap());
    assert_eq!(charge_of(&terms, &env.receive(&terms, &webhook).unwrap()), charge);
    assert_eq!(
        charge_of(&terms, &env.poll(&terms).unwrap()),
        charge,
        "polling and the webhook report the same charge ID"
    );

    env.assert_refunded(&terms, &charge, 0, 5_000);
    let mut late = vec![webhook];
    late.append(&mut env.server.store().webhooks);
    for webhook in late {
        let mut commands = env.receive(&terms, &webhook).unwrap();
        let refund = Record::Refund { number: 0, is_done: true };
        commands.retain(|it| *it != refund);
        assert_eq!(commands, [Record::Charge(charge.clone(), money(&terms))]);
    }
    assert_eq!(env.tally(&terms), paid_once(5_000, &[5_000]));
}

pub fn forged_webhooks_are_rejected(name: &str) {
    let env = TestEnv::new(name);
    let terms = env.terms(5_000, "CNY");
    assert!(env.pay(&env.begin(&terms).unwrap()));
    let webhook = env.webhook();
    let mut tampered = webhook.clone();
    let digit = tampered.body.iter_mut().find(|it| it.is_ascii_digit());
    *digit.unwrap() ^= 1;
    let unsigned =
        Message { headers: Vec::new(), body: String::from_utf8_lossy(&webhook.body).replace("sign", "note").into() };
    let empty = Message { body: Vec::new(), ..webhook.clone() };
    for forged in [tampered, unsigned, empty] {
        assert_eq!(env.receive(&terms, &forged), None);
    }
    charge_of(&terms, &env.receive(&terms, &webhook).unwrap());

    let terms = env.terms(5_000, "CNY");
    let page = env.begin(&terms).unwrap();
    env.server.store().webhooks.clear();
    env.server.store().uses_wrong_key = true;
    assert!(env.pay(&page));
    assert_eq!(env.receive(&terms, &env.webhook()), None, "signed with another key");
}

pub fn pending_refund_finishes_later(name: &str) {
    let env = TestEnv::new(name);
    for &state in env.server.mock.final_refund_states() {
        let (terms, is_done) = (env.terms(5_000, "CNY"), state == RefundState::Done);
        let charge = env.buy(&terms);
        // Discard the charge's webhook.
        env.webhook();
        env.server.store().new_refunds = RefundState::Pending;
        assert_eq!(env.refund(&terms, &charge, 0, 2_000), Some(None));
        let mut store = env.server.store();
        store.new_refunds = RefundState::Done;
        // Finish the mock's latest refund, and build its webhook if the provider sends one.
        let webhook = store.refunds.len().checked_sub(1).map(|last| {
            drop(store);
            assert_eq!(env.refund(&terms, &charge, 0, 2_000), Some(None), "it is still pending");
            let mut store = env.server.store();
            store.refunds[last].state = state;
            env.server.mock.refund_webhook(&store, last)
        });
        // The sandbox has no refunds in the store. It finishes the refund and sends the webhook by itself.
        if let Some(webhook) = webhook.unwrap_or_else(|| Some(env.webhook())) {
            let commands = env.receive(&terms, &webhook).unwrap();
            assert_eq!(commands[0], Record::Charge(charge.clone(), money(&terms)));
            assert_eq!(refund_result(&commands, 0), Some(is_done));
        }
        assert_eq!(env.refund(&terms, &charge, 0, 2_000), Some(Some(is_done)));
        assert_eq!(env.tally(&terms), paid_once(5_000, &[2_000]));
        if !is_done {
            env.assert_refunded(&terms, &charge, 1, 2_000);
        }
    }
}

/// Acts like a sale that has lost a refund of 50.00 in a restore, and gives its number to another.
pub fn reused_refund_number_reports_the_lost_refund_and_pays_nothing(name: &str) {
    let env = TestEnv::new(name);
    let terms = env.terms(15_000, "CNY");
    let charge = env.buy(&terms);
    env.assert_refunded(&terms, &charge, 0, 5_000);
    assert_eq!(env.refund(&terms, &charge, 0, 5_000), Some(Some(true)));
    for owed in [2_000, 10_000, 15_000] {
        let commands = env.refund_commands(&terms, &charge, 0, owed).unwrap();
        assert_eq!(refund_result(&commands, 0), None, "{owed}");
        // UnionPay looks for a whole refund under another time, and then refuses to refund more than is left.
        if (name, owed) != ("unionpay", 15_000) {
            assert_eq!(commands.last(), Some(&Record::LostRefund { number: 0, amount: 5_000 }), "{owed}");
        }
    }
    assert_eq!(env.tally(&terms), paid_once(15_000, &[5_000]));
}

pub fn amounts_and_order_numbers_respect_the_providers_limits(name: &str) {
    let env = TestEnv::new(name);
    // The currency, the amount in Onsale's minor units, and the amount in the provider's units if it is accepted.
    let amounts: &[(&str, i64, Option<i64>)] = match name {
        "sandbox" => &[("ISK", 4_500, Some(450_000)), ("MGA", 150_000, Some(1_500)), ("MGA", 150_050, None)],
        "stripe" => &[
            ("JPY", 4_500, Some(4_500)),
            ("ISK", 4_500, Some(450_000)),
            ("UGX", 4_500, Some(450_000)),
            ("MGA", 150_000, Some(1_500)),
            ("MGA", 150_050, None),
            ("KWD", 1_250, Some(1_250)),
            ("KWD", 1_255, None),
        ],
        "paypal" => &[
            ("EUR", 1_905, Some(1_905)),
            ("JPY", 4_500, Some(450_000)),
            ("HUF", 450_000, Some(450_000)),
            ("HUF", 450_050, None),
            ("KWD", 1_250, None),
        ],
        _ => &[("CNY", 1, Some(1)), ("CNY", 100_005, Some(100_005)), ("CNY", i64::MAX, None), ("EUR", 1_905, None)],
    };
    for &(currency, amount, converted) in amounts {
        let terms = env.terms(amount, currency);
        assert_eq!(env.link(&terms).is_some(), converted.is_some(), "{amount} {currency}");
        match converted {
            Some(converted) => {
                let charge = env.buy(&terms);
                env.assert_refunded(&terms, &charge, 0, amount);
                assert_eq!(env.tally(&terms), paid_once(converted, &[converted]), "{amount} {currency}");
            }
            None => assert_eq!(env.close(&terms), Some(vec![Record::Closed]), "{amount} {currency}"),
        }
    }
    let terms_for = |event| PaymentTerms { id: PaymentId { event, order: u128::MAX }, ..env.terms(5_000, "CNY") };
    // The short order numbers of the Chinese providers have room for event IDs of up to 53 bits.
    let longest = terms_for((1 << 53) - 1);
    let charge = env.buy(&longest);
    env.assert_refunded(&longest, &charge, u16::MAX, 100);
    let has_short_ids = matches!(name, "alipay" | "wechatpay" | "unionpay");
    assert_eq!(env.link(&terms_for(1 << 53)).is_none(), has_short_ids);
}
