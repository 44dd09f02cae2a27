//! Gates and box offices, with and without a network.

use serde_json::json;
use tools::local::api::Api;

use super::*;

#[test]
fn of_gates_at_all_nodes_one_opens_and_every_way_to_name_a_ticket_works() {
    let night = Night::open(Config::default(), "transfer = \"gift\"");
    for ticket in night.wait(night.shop.buy(20)).tickets {
        let at_once = std::sync::Barrier::new(3);
        let scan = |node: &tools::local::Node| {
            let api = Api::new(vec![node.http_address.clone()], night.local.operator_key());
            at_once.wait();
            api.post::<Value>(
                night.event,
                "gate/redeem",
                &json!({ "gate": format!("g{}", node.id), "code": ticket.code }),
            )
            .unwrap()
        };
        let mut verdicts: Vec<Value> = std::thread::scope(|scope| {
            let gates: Vec<_> = night
                .local
                .nodes()
                .iter()
                .map(|node| scope.spawn(|| scan(node)))
                .collect();
            gates.into_iter().map(|gate| gate.join().unwrap()).collect()
        });
        let opened = verdicts
            .iter()
            .position(|verdict| verdict["passes"] == true)
            .unwrap();
        verdicts.remove(opened);
        for verdict in verdicts {
            assert_eq!(verdict["reason"], "already_redeemed");
            assert!(
                verdict["advice"]
                    .as_str()
                    .unwrap()
                    .starts_with(&format!("entered at g{}", opened + 1)),
                "{verdict}"
            );
        }
    }
    let bought = night.wait(night.shop.buy(4));
    let (order_id, key) = (bought.order_id, || night.shop.key());
    let band = pb::DescribeTicketRequest {
        event_id: night.event,
        idempotency_key: key(),
        order_id: order_id.clone(),
        place: 2,
        holder: None,
        medium: Some("04:A2".into()),
        ..Default::default()
    };
    rpc!(night, AfterSale.describe_ticket, band).unwrap();
    let gift = pb::GiveTicketRequest {
        event_id: night.event,
        idempotency_key: key(),
        order_id: order_id.clone(),
        place: 3,
        holder: "Guest Ö".into(),
        ..Default::default()
    };
    rpc!(night, AfterSale.give_ticket, gift).unwrap();
    night.wait(night.shop.give_back(&order_id, &[1]));
    let shown = [
        ("code", &*bought.tickets[0].code),
        ("code", &bought.tickets[2].code),
        ("code", "2-4"),
        ("medium", "04a2"),
        ("name", "guest ö"),
        ("number", "2-4"),
    ];
    assert_eq!(
        shown.map(|(by, text)| night.redeem(by, text)),
        ["canceled", "revoked", "invalid", "", "", ""]
    );
}

#[test]
fn a_gate_and_a_box_office_work_while_they_are_cut_off() {
    let mut night = Night::open(
        Config::default(),
        "sellers = { partner = 1, kind = \"point of sale\" }",
    );
    let early = night.wait(night.shop.buy(2)).tickets;
    night.ctl("leases take EVENT till.json --partner 1 --until 2099-01-01 --seats 9/1-5");
    night.kill_leader();
    let gate = |night: &Night, codes: &[&str]| {
        let output = night.run(2, "gate EVENT --name south", &codes.join("\r\n\r\n"));
        let lines = String::from_utf8(output.stdout).unwrap();
        output.status.success().then(|| {
            lines
                .lines()
                .map(|line| (line.starts_with("ENTER"), line.ends_with("offline")))
                .collect::<Vec<_>>()
        })
    };
    until("the gate has its kit", || gate(&night, &[]));
    assert!(
        !night
            .run(2, "gate EVENT --name south --key wrong", "")
            .status
            .success()
    );
    night.local.kill(2);
    let sold: Value =
        serde_json::from_slice(&night.run(2, "ctl --json leases sell till.json", "").stdout)
            .unwrap();
    let late = night.wait(night.shop.buy(1)).order_id;
    let late = night.wait(night.shop.tickets(&late));
    assert_eq!(night.redeem("code", &early[0].code), "");
    let codes = [
        &*early[0].code,
        sold["tickets"][0]["code"].as_str().unwrap(),
        &late[0].code,
    ];
    assert_eq!(gate(&night, &codes).unwrap(), [(true, true); 3]);
    assert_eq!(
        gate(&night, &codes).unwrap(),
        [(false, true); 3],
        "after a restart"
    );
    let number = tickets::TicketId::read_short(&early[0].number).unwrap();
    let typed = format!(
        "{}\n{}",
        tickets::TicketId::typed(night.event + 1, number, domain::ids::OrderId(1)),
        early[0].typed_number
    );
    let lines = String::from_utf8(
        night
            .run(2, "gate EVENT --name south --by number", &typed)
            .stdout,
    )
    .unwrap();
    let (other, own) = lines.split_once('\n').unwrap();
    assert!(
        other.contains("wrong performance") && own.contains("already_redeemed"),
        "{lines}"
    );
    night.revive(2);
    until("the scans are uploaded", || {
        gate(&night, &codes[1..]).filter(|lines| *lines == [(false, false); 2])
    });
    let report = night.ctl("entries EVENT");
    let mut gates =
        ["earlier_gate", "gate"].map(|field| report["conflicts"][0][field].as_str().unwrap());
    gates.sort_unstable();
    assert_eq!(
        (&report["entered"], gates, &report["conflicts"][1]),
        (&json!(3), ["north", "south"], &Value::Null)
    );

    // This scanner saw the ticket first by its own clock, which is two minutes behind.
    let first: Value = night
        .local
        .api()
        .post(
            night.event,
            "gate/redeem",
            &json!({ "gate": "north", "code": early[1].code }),
        )
        .unwrap();
    let clock_ms = std::time::UNIX_EPOCH.elapsed().unwrap().as_millis() as u64 - 120_000;
    let scans =
        json!([{ "ticket": first["ticket"], "scan_id": 1, "at_ms": clock_ms, "gate": "west" }]);
    let told: Value = night
        .local
        .api()
        .post(
            night.event,
            "gate/scans",
            &json!({ "clock_ms": clock_ms, "scans": scans }),
        )
        .unwrap();
    let times = ["earlier_at", "at"].map(|field| {
        onsale_api::timestamp::read(told["conflicts"][0][field].as_str().unwrap()).unwrap()
    });
    assert!(times[0] > clock_ms as i64 + 60_000, "{told}");

    night.ctl("leases sell till.json 2-4");
    night.ctl("leases report till.json --last");
    night.kill_leader();
    assert_eq!(
        night.ctl("leases report till.json")["leases"][0]["reported_sold"],
        2
    );
    assert_eq!(night.ctl("entries EVENT")["tickets"], 2 + 2 + 1);
    assert!(
        !night
            .run(0, "ctl leases sell till.json", "")
            .status
            .success()
    );
}
