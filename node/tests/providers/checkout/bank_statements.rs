//! Imports bank statements into a real node with `onsale ctl bank-transfers`, to mark orders as paid.

use super::*;

#[test]
fn statement_pays_each_order_once_and_then_reconciles() {
    let node = TestNode::open();
    let (env, event) = (&node.envs["sandbox"], node.event);
    let policy =
        "[bank_transfer]\naccount_holder = \"Hall\"\niban = \"GB82WEST12345698765432\"\npay_within = \"7 days\"\n";
    node.local.api().set_policy(event, policy).unwrap();
    // Four orders of 25.00 await a transfer. They are paid exactly, in two halves, in excess, and by a manual entry.
    let payments = [(); 4].map(|()| env.runtime.block_on(node.start_payment("bank_transfer")));
    let [exact, halves, excess, by_hand] = payments.each_ref().map(|it| &it.transfer.as_ref().unwrap().reference);
    let ctl = |args: &str| -> Value { serde_json::from_str(&node.run(env, &format!("ctl --json {args}"))).unwrap() };
    let import = |rows: &str, options: &str| {
        let csv = format!("Date,Amount (CNY),Reference\n{rows}");
        std::fs::write(env.dir.path().join("bank.csv"), csv).unwrap();
        let report = ctl(&format!("bank-transfers import all bank.csv{options}"));
        let lines = report["lines"].as_array().unwrap().iter();
        Vec::from_iter(lines.map(|line| line["outcome"].as_str().unwrap())).join(" ")
    };
    let awaited = || ctl(&format!("bank-transfers list {event}"))["awaited"].clone();

    let first = format!("2026-09-04,25,{exact}\n2026-09-04,12.5,{halves}\n2026-09-04,9,Rent\n");
    assert_eq!(import(&first, " --dry-run"), "matched matched no_match");
    let foreign = format!("Date,Amount (USD),Reference\n2026-09-04,25,{exact}\n");
    std::fs::write(env.dir.path().join("usd.csv"), foreign).unwrap();
    let preview = ctl("bank-transfers import all usd.csv --dry-run");
    assert_eq!(preview["lines"][0]["outcome"], "wrong_currency");
    assert_eq!(awaited(), 4);
    assert_eq!(import(&first, ""), "paid underpaid no_match");
    for _ in 0..2 {
        let paid = ctl(&format!("bank-transfers record {event} {by_hand} --booked-on 2026-09-05"));
        assert_eq!(json!([paid["state"], paid["received"], paid["refund_due"]]), json!(["paid", 2500, 0]));
    }
    // The second statement repeats the first, and its last row pays an order twice.
    let both = format!(
        "{first}2026-09-04,12.5,{halves}\n2026-09-05,30,{excess}\n2026-09-05,25,{by_hand}\n2026-09-05,25,{exact}\n"
    );
    assert_eq!(
        import(&both, ""),
        "already_recorded already_recorded no_match paid overpaid recorded_by_hand refund_due"
    );
    assert_eq!(import(&both, "").matches("already_recorded").count(), 5);
    assert_eq!(awaited(), 0);
    for payment in &payments {
        assert_eq!(node.reload(payment).state(), PaymentState::Paid);
    }
    let reconcile = format!("money reconcile {event} bank.csv --provider bank_transfer");
    assert_eq!(ctl(&reconcile)["matched"], 6);
}
