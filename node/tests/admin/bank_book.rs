//! An organiser's bank book, through the HTTP API.

use serde_json::json;

use crate::admin::HALL;
use crate::admin::matrix::fixture::{CIRCUS, OPERA, TestNode};

#[test]
fn one_statement_pays_all_events_and_lists_the_rest() {
    let node = TestNode::start();
    let transfer = |(event, order): &(u64, String)| {
        node.get(&format!("/v1/events/{event}/bank-transfers?search={order}"))["transfers"][0].take()
    };
    let orders = [(OPERA, false), (OPERA, false), (OPERA, true), (CIRCUS, false)].map(|(organiser, is_test)| {
        let path = format!("/v1/events?name=Aida&test_mode={is_test}&dedupe=true&organiser={organiser}");
        let event = node.post(&path, HALL)["event_id"].as_u64().unwrap();
        node.admit_all(event);
        node.put_on_sale(event);
        (event, node.start_transfer(event))
    });
    let [first, second, practice, foreign] = orders.each_ref().map(|it| transfer(it)["reference"].take());
    let upload = |rows: String| {
        let file = format!("Date,Amount,Reference\n{rows}");
        node.post("/v1/bank/statements?organiser=Opera", &file)["counts"].take()
    };
    let open = || node.get("/v1/bank/bookings?organiser=Opera")["bookings"].take();
    let decide = |action: &str, (event, order): &(u64, String)| {
        let path = format!("/v1/bank/bookings/{}/decision", open()[0]["booking_id"].as_str().unwrap());
        let body = json!({ "action": action, "organiser": OPERA, "event_id": event, "order_id": order });
        node.call("POST", &path, &body.to_string()).status
    };

    assert_eq!(upload(format!("2090-09-04,30,{first}")), json!({ "unreadable": 1 }));
    let rows = format!(
        "2026-09-04,30,{first}\n2026-09-04,20,{second}\n2026-09-04,10,Ada Byron\n2026-09-04,30,{practice}\n2026-09-04,30,{foreign}"
    );
    assert_eq!(upload(rows), json!({ "paid": 1, "underpaid": 1, "no_match": 3 }));
    assert_eq!(open()[0]["text"], "Ada Byron");
    assert_eq!([3, 2, 1].map(|at| decide("assign", &orders[at])), [409, 409, 200]);
    assert_eq!(orders.each_ref().map(|it| transfer(it)["received"].take()), [3000, 3000, 0, 0]);
    let (event, paid) = &orders[1];
    let path = format!("/v1/events/{event}/bank-transfers/{paid}/receipts");
    let undated = node.call("POST", &path, r#"{"amount": 500}"#).json();
    assert_eq!(undated["reason"], "CONFLICT");
    assert_eq!(undated["retry"], "never");

    assert_eq!(upload(format!("2026-09-07,-30,{first}")), json!({ "returned": 1 }));
    let matter = &node.get("/v1/attention")["matters"][0];
    assert_eq!(json!([matter["what"], matter["count"]]), json!(["bank_bookings", 3]));
    assert_eq!(decide("accept_reversal", &orders[0]), 200);
    assert_eq!(transfer(&orders[0])["received"], 0);

    let policy =
        "[bank_transfer]\naccount_holder = 'Opera'\niban = 'CH44 3199 9123 0008 8901 2'\npay_within = '7 days'";
    let refused = node.call("PUT", &format!("/v1/events/{}/policy", orders[0].0), policy).json();
    assert!(refused["detail"].as_str().unwrap().contains("QR-IBAN"));
}

#[test]
fn late_statement_pays_an_expired_transfer_in_instalments() {
    let node = TestNode::start();
    let event = node.post("/v1/events?name=Aida&dedupe=true&organiser=Opera", HALL)["event_id"].as_u64().unwrap();
    node.admit_all(event);
    node.put_on_sale(event);
    let order = node.start_transfer_within(event, "1 s");
    let transfer = || node.get(&format!("/v1/events/{event}/bank-transfers?search={order}"))["transfers"][0].take();
    crate::admin::client::until("the hold expires", || (transfer()["state"] == "over").then_some(()));
    let reference = transfer()["reference"].take();
    for (row, outcome) in [("2026-09-03,10", json!({ "refund_due": 1 })), ("2026-09-04,20", json!({ "paid": 1 }))] {
        let file = format!("Date,Amount,Reference\n{row},{reference}");
        assert_eq!(node.post("/v1/bank/statements?organiser=Opera", &file)["counts"], outcome);
    }
    assert_eq!((transfer()["state"].take(), transfer()["received"].take()), (json!("paid"), json!(3_000)));
}
