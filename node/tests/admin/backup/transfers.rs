//! A restore to an earlier time keeps the bank book, and the addresses that staff have corrected.

use onsale_proto::channel::v1 as pb;

use super::*;
use crate::admin::HALL;
use crate::admin::matrix::fixture::{TestNode, best_hold, id, id_text};

fn store() -> PathBuf {
    Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("transfers-backup-{}", std::process::id()))
}

#[test]
fn later_bookings_and_corrected_addresses_come_back() {
    std::fs::create_dir_all(store()).unwrap();
    let mut node = TestNode::start_with(|config| config.backup = backup_config(&store()).backup);
    let event = node.post("/v1/events?name=Aida&dedupe=true&organiser=Opera", HALL)["event_id"].as_u64().unwrap();
    node.admit_all(event);
    node.put_on_sale(event);
    let transferred = node.start_transfer(event);
    let payment = pb::StartPaymentRequest {
        event_id: event,
        idempotency_key: id(),
        hold_id: node.hold(best_hold(event, 1)).hold_id,
        order_id: id(),
        provider: onsale_core::orders::Payment::BANK_TRANSFER.into(),
        contact: Some(Box::new(pb::Contact { mail: "stranger@buyer.example".into(), ..Default::default() })),
        ..Default::default()
    };
    let awaited = json!({ "order_id": id_text(&payment.order_id) });
    node.shop_send("start_payment", payment).unwrap();
    let paid = confirm(&node.local, event, hold(&node.local, event, 9), "stranger@buyer.example");
    let contacts = [&awaited, &paid].map(|order| order_path(event, order, "contact"));
    let transfer = format!("/v1/events/{event}/bank-transfers?search={transferred}");

    let at_ms = restore_point();
    for path in &contacts {
        call(&node.local, "PATCH", path, json!({ "email": "ada@buyer.example" }));
    }
    let reference = node.get(&transfer)["transfers"][0]["reference"].take();
    let file = format!("Date,Amount,Reference\n2026-09-04,30,{reference}\n2026-09-04,10,Ada Byron");
    node.post("/v1/bank/statements?organiser=Opera", &file);
    until_backed_up(&Config::read(&node.local.directory().join("node-1.toml")).unwrap());
    node.local.kill(0);
    let spare = SpareNode::replacing(&node.local);
    spare.restore(path_str(&store()), Some(at_ms)).unwrap();
    let local = spare.start();

    for path in &contacts {
        assert_eq!(get(&local, path)["details"]["email"], "ada@buyer.example");
    }
    assert_eq!(get(&local, &transfer)["transfers"][0]["received"], 3_000);
    let open = get(&local, "/v1/bank/bookings?organiser=Opera")["bookings"].take();
    assert_eq!(Vec::from_iter(open.as_array().unwrap().iter().map(|it| &it["text"])), ["Ada Byron"]);
    drop(local);
    std::fs::remove_dir_all(store()).unwrap();
}
