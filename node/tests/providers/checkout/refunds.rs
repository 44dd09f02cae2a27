//! Tests refunds that are made in a provider's dashboard or that the provider refuses, as `onsale ctl` shows them.

use super::*;

/// Buys two tickets for 50.00 in total, and delivers the provider's webhook. Also returns the order's ID.
fn buy(node: &TestNode, env: &TestEnv) -> (Payment, uuid::Uuid) {
    let payment = env.runtime.block_on(node.start_payment_for(2, &env.config.name));
    assert!(env.pay(&next_step(&node.visit("GET", &payment.url, &Message::default())).unwrap()));
    node.deliver(env);
    let order = uuid::Uuid::from_slice(&payment.order_id).unwrap();
    (payment, order)
}

fn assert_reconciles(node: &TestNode, env: &TestEnv) {
    let name = &env.config.name;
    write_config(env);
    node.run(env, &format!("fetch-statement {name} --config node.toml --day 2026-09-01 --out day"));
    node.run(env, &format!("ctl money reconcile {} day --provider {name}", node.event));
}

#[test]
fn dashboard_refunds_reach_the_order_and_reconcile() {
    let node = TestNode::open();
    for name in ["stripe", "paypal"] {
        let env = &node.envs[name];
        let (payment, _) = buy(&node, env);
        for (amount, expected) in [(1_000, (PaymentState::Paid, 1_000)), (4_000, (PaymentState::Over, 5_000))] {
            let refund = env.server.store().refund_in_dashboard(0, amount);
            env.server.queue_refund_webhook(refund);
            node.deliver(env);
            let now = node.reload(&payment);
            assert_eq!((now.state(), now.refunded), expected, "{name}");
            assert_eq!(now.refund_due, 0, "{name}");
        }
        assert_reconciles(&node, env);
    }
}

#[test]
fn refused_refund_is_paid_partly_by_bank_and_then_retried() {
    let node = TestNode::open();
    let (env, event) = (&node.envs["paypal"], node.event);
    let (payment, order) = buy(&node, env);
    env.server.store().refusal = Some((422, "REFUND_TIME_LIMIT_EXCEEDED"));
    node.run(env, &format!("ctl orders cancel {order} --event {event}"));
    let list = wait_for("the refund stops", || {
        Some(node.run(env, &format!("ctl payments list {event}"))).filter(|it| it.contains("refund stopped"))
    });
    assert!(list.contains("REFUND_TIME_LIMIT_EXCEEDED") && list.contains("request ID"), "{list}");

    env.server.store().refusal = None;
    node.run(env, &format!("ctl payments record-refund {event} {order} --method bank --amount 20.00 --reference TR-1"));
    node.run(env, &format!("ctl payments retry-refund {event} --all"));
    wait_for("the rest is refunded", || (node.reload(&payment).refunded == 5_000).then_some(()));
    assert_eq!(Vec::from_iter(env.server.store().refunds.iter().map(|it| it.amount)), [3_000]);
    let details = node.run(env, &format!("ctl payments show {event} {order}"));
    assert!(details.contains("bank TR-1"));
    assert_reconciles(&node, env);
}

#[test]
fn charge_has_no_refund_due_once_a_lost_dispute_has_replaced_it() {
    let node = TestNode::open();
    let (env, event) = (&node.envs["stripe"], node.event);
    let (_, order) = buy(&node, env);
    env.server.store().refusal = Some((400, "balance_insufficient"));
    node.run(env, &format!("ctl orders cancel {order} --event {event}"));
    {
        let mut store = env.server.store();
        store.quirk = "dispute lost";
        let dispute = json!({ "object": "dispute", "charge": "ch_000000" });
        let webhook = crate::providers::mock_apis::stripe::event(&store, dispute);
        store.webhooks.push(webhook);
    }
    node.deliver(env);
    let shown = node.run(env, &format!("ctl --json payments show {event} {order}"));
    let shown: Value = serde_json::from_str(&shown).unwrap();
    let charge = &shown["charges"][0];
    assert_eq!(charge["state"], "pays", "{shown}");
    assert_eq!(charge["refund_due"], 0, "{shown}");
}

#[test]
fn tickets_check_fails_for_an_invalid_code() {
    let node = TestNode::open();
    buy(&node, &node.envs["stripe"]);
    let arguments = format!("ctl --json tickets check {} forged", node.event);
    let output = as_operator(&node.local, 0, &arguments).output().unwrap();
    let check: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(output.status.code(), Some(1));
    assert_eq!(check["is_good"], json!(false));
}

#[test]
fn second_lost_dispute_is_reported_beside_the_first() {
    let env = TestEnv::new("stripe");
    let terms = env.terms(5_000, "CNY");
    assert!(env.pay(&env.begin(&terms).unwrap()));
    env.server.store().quirk = "disputed twice";
    let status = env.runtime.block_on(env.provider().live_account().unwrap().poll_status(terms)).unwrap();
    // The mock reports lost disputes of 5.00 and 10.00. Both reduce what is left of the charge.
    assert_eq!(status.charges[0].dispute.unwrap().amount, 500);
    assert_eq!(status.charges[0].remaining_amount(), 3_500);
}
