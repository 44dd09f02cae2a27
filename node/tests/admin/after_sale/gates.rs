//! Tests check-in at gates and sales at box offices, online and offline.
//!
//! `redeem` scans a ticket, and returns the reason for refusing it, or "" if it is admitted. The number `2-4` is ticket
//! 4 of order 2. A *lease* assigns seats to a box office, which can then sell them offline.

use onsale_core::ids::{OrderId, SaleId};
use onsale_domain::orders::ticket_numbers::NumberEnding;
use onsale_tickets::TicketId;
use onsale_tools::local::api::Api;
use serde_json::json;

use super::*;

#[test]
fn concurrent_scans_admit_once_and_every_ticket_identifier_works() {
    let sale = TestSale::open(Config::default(), "transfer = \"gift\"");
    // Scan each ticket on all three nodes at once. Exactly one scan must pass.
    for ticket in sale.block_on(sale.shop.buy(20)).tickets {
        let barrier = std::sync::Barrier::new(3);
        let scan = |node: &onsale_tools::local::Node| {
            let api = Api::new(vec![node.http_address.clone()], sale.local.operator_key());
            barrier.wait();
            api.post::<Value>(
                sale.event,
                "gate/redeem",
                &json!({ "gate": format!("g{}", node.id), "code": ticket.code }),
            )
            .unwrap()
        };
        let mut verdicts: Vec<Value> = std::thread::scope(|scope| {
            let nodes = sale.local.nodes().iter();
            let gates: Vec<_> = nodes.map(|node| scope.spawn(|| scan(node))).collect();
            gates.into_iter().map(|gate| gate.join().unwrap()).collect()
        });
        let winner = verdicts.iter().position(|it| it["passes"] == true);
        let winner = winner.expect("one scan passes");
        verdicts.remove(winner);
        for verdict in verdicts {
            assert_eq!(verdict["reason"], "already_redeemed");
            let advice = verdict["advice"].as_str().unwrap();
            let expected = format!("entered at g{}", winner + 1);
            assert!(advice.starts_with(&expected), "{verdict}");
        }
    }
    // Of four tickets, the first is refunded, the second is linked to a wristband (`medium`), and the third is given
    // away, which revokes its old code.
    let bought = sale.block_on(sale.shop.buy(4));
    let (order_id, key) = (bought.order_id, || sale.shop.next_key());
    let wristband = pb::DescribeTicketRequest {
        event_id: sale.event,
        idempotency_key: key(),
        order_id: order_id.clone(),
        place: 2,
        holder: None,
        medium: Some("04:A2".into()),
        ..Default::default()
    };
    rpc!(sale, AfterSale.describe_ticket, wristband).unwrap();
    let gift = pb::GiveTicketRequest {
        event_id: sale.event,
        idempotency_key: key(),
        order_id: order_id.clone(),
        place: 3,
        holder: "Guest Ö".into(),
        ..Default::default()
    };
    rpc!(sale, AfterSale.give_ticket, gift).unwrap();
    sale.block_on(sale.shop.return_tickets(&order_id, &[1]));
    let scans = [
        ("code", &*bought.tickets[0].code),
        ("code", &bought.tickets[2].code),
        ("code", "2-4"),
        ("medium", "04a2"),
        ("name", "guest ö"),
        ("number", "2-4"),
    ];
    assert_eq!(scans.map(|(by, text)| sale.redeem(by, text)), ["canceled", "revoked", "invalid", "", "", ""]);
}

#[test]
fn gate_and_box_office_work_offline() {
    let mut sale = TestSale::open(Config::default(), "sellers = { partner = 1, kind = \"point of sale\" }");
    let early = sale.block_on(sale.shop.buy(2)).tickets;
    let given = sale.block_on(sale.shop.buy(1));
    let gift = pb::GiveTicketRequest {
        event_id: sale.event,
        idempotency_key: sale.shop.next_key(),
        order_id: given.order_id.clone(),
        place: 1,
        holder: "Guest".into(),
        ..Default::default()
    };
    rpc!(sale, AfterSale.give_ticket, gift).unwrap();
    let for_giver = sale.block_on(sale.shop.tickets(&given.order_id)).remove(0);
    assert_eq!((&*for_giver.code, &*for_giver.typed_number, for_giver.rotating), ("", "", None));
    let order_id = given.order_id.clone();
    let request = pb::GetTicketsRequest { event_id: sale.event, order_id, places: vec![1], draw: false };
    let received = rpc!(sale, Tickets.get_tickets, request).unwrap().tickets;
    let (old_number, new_number) = (&given.tickets[0].typed_number, &received[0].typed_number);
    assert_eq!(sale.redeem("number", old_number), "revoked");
    // The public formula does not give the numbers away, although one may match it by chance.
    let order = OrderId(u128::from_be_bytes(given.order_id[..].try_into().unwrap()));
    let computed = [0, 1].map(|generation| {
        let number = TicketId::read_short(&received[0].number).unwrap();
        TicketId::current_number(SaleId(sale.event), number, order, NumberEnding::Public { generation })
    });
    assert!(computed[0] != *old_number || computed[1] != *new_number);
    sale.ctl("leases take EVENT till.json --partner 1 --until 2099-01-01 --seats 9/1-5");
    sale.restart_leader();
    // Runs the south gate against the last node, and returns `(is_admitted, is_offline)` for each code.
    let gate = |sale: &TestSale, codes: &[&str]| {
        let output = sale.run(2, "gate EVENT --name south", &codes.join("\r\n\r\n"));
        let lines = String::from_utf8(output.stdout).unwrap();
        let verdict = |line: &str| (line.starts_with("ENTER"), line.ends_with("offline"));
        let verdicts: Vec<_> = lines.lines().map(verdict).collect();
        output.status.success().then_some(verdicts)
    };
    until("the gate has its offline bundle", || gate(&sale, &[]));
    assert!(sale.fails(2, "gate EVENT --name south --key wrong"));
    let asks_for_letters = |sale: &TestSale| {
        let output = sale.run(2, "gate EVENT --name south --by number", &received[0].number);
        String::from_utf8(output.stdout).unwrap().contains("five letters")
    };
    assert!(asks_for_letters(&sale));
    // With its node down, the gate admits each of these once: a ticket that was used at the north gate, one that was
    // sold offline, and one that is newer than the gate's data.
    sale.local.kill(2);
    let stored = std::fs::read(sale.local.directory().join(format!("gate-{}-south/bundle", sale.event))).unwrap();
    assert!(!String::from_utf8_lossy(&stored).contains("event_id"));
    assert!(sale.fails(2, "gate EVENT --name south --key other"), "only its own key opens the bundle");
    let output = sale.run(2, "ctl --json leases sell till.json", "");
    let sold: Value = serde_json::from_slice(&output.stdout).unwrap();
    let late = sale.block_on(sale.shop.buy(1)).order_id;
    let late = sale.block_on(sale.shop.tickets(&late));
    assert_eq!(sale.redeem("code", &early[0].code), "");
    let codes = [&*early[0].code, sold["tickets"][0]["code"].as_str().unwrap(), &late[0].code];
    let (admitted_offline, refused_offline) = ((true, true), (false, true));
    assert_eq!(gate(&sale, &codes).unwrap(), [admitted_offline; 3]);
    // The gate remembers its scans across a restart.
    assert_eq!(gate(&sale, &codes).unwrap(), [refused_offline; 3]);

    // A typed number has check letters, which expose a ticket of another event even offline.
    let number = TicketId::read_short(&early[0].number).unwrap();
    let typed = format!(
        "{}\n{}",
        TicketId::current_number(SaleId(sale.event + 1), number, OrderId(1), NumberEnding::Keyed { value: 0 }),
        early[0].typed_number
    );
    let output = sale.run(2, "gate EVENT --name south --by number", &typed);
    let lines = String::from_utf8(output.stdout).unwrap();
    let (other, own) = lines.split_once('\n').unwrap();
    assert!(other.contains("wrong performance") && own.contains("already_redeemed"), "{lines}");
    assert!(asks_for_letters(&sale));
    let typed = format!("{old_number}\n{new_number}");
    let output = sale.run(2, "gate EVENT --name south --by number", &typed);
    let lines = String::from_utf8(output.stdout).unwrap();
    let (old, new) = lines.split_once('\n').unwrap();
    assert!(old.contains("revoked") && new.starts_with("ENTER"), "{lines}");
    // Back online, the gate uploads its scans, and the double entry is reported as a conflict.
    sale.restart(2);
    let refused_online = (false, false);
    until("the scans are uploaded", || gate(&sale, &codes[1..]).filter(|lines| *lines == [refused_online; 2]));
    let report = sale.ctl("check-ins EVENT");
    let mut gates = ["earlier_gate", "gate"].map(|field| report["conflicts"][0][field].as_str().unwrap());
    gates.sort_unstable();
    assert_eq!(report["entered"], 4);
    assert_eq!(gates, ["north", "south"]);
    assert_eq!(report["conflicts"][1], Value::Null);

    // The west gate's clock is two minutes behind. The node must correct the time of its uploaded scan.
    let scan = json!({ "gate": "north", "code": early[1].code });
    let first = sale.post("gate/redeem", scan);
    let clock_ms = std::time::UNIX_EPOCH.elapsed().unwrap().as_millis() as u64 - 120_000;
    let scans = json!([{ "ticket": first["ticket"], "scan_id": 1, "at_ms": clock_ms, "gate": "west" }]);
    let upload = json!({ "clock_ms": clock_ms, "scans": scans });
    let response = sale.post("gate/scans", upload);
    let times = ["earlier_at", "at"]
        .map(|field| onsale_api::timestamp::parse(response["conflicts"][0][field].as_str().unwrap()).unwrap());
    assert!(times[0] > clock_ms as i64 + 60_000, "{response}");

    // The box office sells a second seat and ends its lease with a final report.
    sale.ctl("leases sell till.json 3-4");
    sale.ctl("leases report till.json --last");
    sale.restart_leader();
    let report = sale.ctl("leases report till.json");
    assert_eq!(report["leases"][0]["reported_sold"], 2);
    // Three early tickets, two from the box office, and the late one.
    assert_eq!(sale.ctl("check-ins EVENT")["tickets"], 3 + 2 + 1);
    assert!(sale.fails(0, "ctl leases sell till.json"));
}
