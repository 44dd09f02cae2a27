//! Imports through the HTTP API: imported tickets at check-in, in refunds and in erasures, and a crash during an
//! import.

use onsale_server::config::Config;
use onsale_tools::load::venue;
use serde_json::{Value, json};

use crate::admin::client::{ApiCall, create_event, get, patch, post, put, until};

const PRICES: &str = "currency = 'EUR'\ntype = { id = 'adult' }\nprices = { Any = 30 }\n";

#[track_caller]
fn send_ok(request: ApiCall) -> Value {
    let response = request.send(1);
    assert!(response.status < 300, "{}", response.text());
    response.json()
}

#[test]
fn promo_codes_are_added_all_or_none() {
    let path = format!("/v1/events/{}", create_event("Codes"));
    let prices = PRICES.replace("Any", "Front = 30, Middle = 30, Back")
        + "rule = { id = 'vip', kind = 'percent', off = 50, uses_per_code = 1 }";
    send_ok(put(&format!("{path}/prices"), &prices));
    let import = |file: &str| post(&format!("{path}/imports?kind=promo-codes"), file);
    let error = import("Code\nAB-12\n1.2E+11\n").send(0).text();
    assert!(error.contains("row 3"));
    for (file, added_and_existing) in [("Code\nAB-12\nn/a\n", [1, 0]), ("Code\nab12\nCD-34\n", [1, 1])] {
        let report = send_ok(import(file));
        assert_eq!([&report["added"], &report["existing"]], added_and_existing);
    }
}

fn priced_event(name: &str) -> u64 {
    let event = create_event(name);
    let prices = PRICES.replace("Any", "Front = 30, Middle = 30, Back")
        + "rule = [{ id = 'vip', kind = 'percent', off = 50, uses_per_code = 1 }, { id = 'all', kind = 'percent', off = 5, codes = ['OTHER'] }]";
    send_ok(put(&format!("/v1/events/{event}/prices"), &prices));
    event
}

#[test]
fn own_exports_are_imported() {
    let [from, to] = ["Exported", "Imported"].map(priced_event);
    let import = |query: &str, file: &str| send_ok(post(&format!("/v1/events/{from}/imports?{query}"), file));
    import("kind=guests", "Name,Section,Row,Seat\nAda,Stalls,A,8-9\n");
    let codes = "Code,Status\nAB-12,unused\nAB-13,unused\nAB-14,used\n";
    send_ok(post(&format!("/v1/events/{from}/codes/import?rule=vip"), codes));
    for format in ["csv", "xlsx"] {
        for (export, kind) in [
            (format!("/v1/reports/tickets?event={from}&"), "orders"),
            (format!("/v1/reports/orders?event={from}&"), "orders"),
            (format!("/v1/events/{from}/codes?"), "promo-codes&rule=vip"),
        ] {
            for (event, count) in [(to, "added"), (from, "existing")] {
                until(&format!("two rows of {export}{format} are {count}"), || {
                    let file = get(&format!("{export}format={format}")).send(1).body;
                    let report =
                        send_ok(post(&format!("/v1/events/{event}/imports/check?kind={kind}"), "").bytes(&file));
                    (report[count] == 2 && report["error_count"] == 0).then_some(())
                });
            }
        }
    }
}

#[test]
fn voucher_has_one_balance_across_events_until_its_import_is_undone() {
    let [first, second] = ["Spring", "Autumn"].map(priced_event);
    let import = |event: u64, as_cards: bool| {
        post(
            &format!("/v1/events/{event}/imports?kind=vouchers&gift_cards={as_cards}"),
            "Code,Balance\nONLY-ONCE-7KQM,25\n",
        )
    };
    // An import checks all events of its organiser, so keep these apart from those of other tests.
    for event in [first, second] {
        let path = format!("/v1/events/{event}");
        send_ok(patch(&path, r#"{"organiser": "Voucher imports"}"#));
        until("every node knows the organiser", || {
            (0..3).all(|node| get(&path).send(node).text().contains("Voucher imports")).then_some(())
        });
    }
    for as_cards in [false, true, true] {
        let id = send_ok(import(first, as_cards))["import_id"].take();
        assert!(import(second, false).send(1).text().contains("spent twice"));
        assert_ne!(import(second, true).send(1).json()["added"], 1);
        send_ok(post(&format!("/v1/events/{first}/imports/{}/undo", id.as_str().unwrap()), ""));
    }
    assert_eq!(send_ok(import(second, true))["added"], 1);
}

#[test]
fn file_is_imported_into_performances_on_different_nodes() {
    let read = |event: u64| send_ok(get(&format!("/v1/events/{event}")));
    let first = create_event("Spread");
    // Each group of this cluster has one replica.
    let second = until("an event is created on another node", || {
        let event = create_event("Spread");
        let (own, other) = (read(first)["leader"].as_u64()?, read(event)["leader"].as_u64()?);
        (own != other).then_some(event)
    });
    for event in [first, second] {
        let path = format!("/v1/events/{event}");
        send_ok(patch(&path, r#"{"season": "Spread imports", "starts_at": "2099-01-01T15:00:00Z"}"#));
    }
    let path = format!("/v1/events/{first}/imports");
    let (query, file) = (format!("kind=house-seats&events={first},{second}"), "Section,Row,Seat\nStalls,A,8-9\n");
    until("the file is checked against both performances", || {
        (post(&format!("{path}/check?{query}"), file).send(1).status == 200).then_some(())
    });
    assert!(send_ok(post(&format!("{path}?{query}"), file))["import_id"].is_string());
    assert_eq!([first, second].map(|event| read(event)["seats"]["blocked"].take()), [2, 2]);
}

#[test]
fn old_barcode_admits_until_its_ticket_is_reissued_or_refunded() {
    let local = crate::support::nodes::start(1, Config::default());
    let call = |method, path: &str, body: &str| {
        let response = ApiCall::new(&local, method, path).body(body).send_to(&local.nodes()[0].http_address);
        assert!(response.status < 300, "{path}: {}", response.text());
        response.json()
    };
    let seats = "Row,Seat,Band\nA,1-9,Any\n";
    let plan = call("POST", "/v1/plans/seat-list?name=Hall", seats)["plan"].to_string();
    let event = call("POST", "/v1/events?name=Migrated", &plan)["event_id"].clone();
    let path = |tail: &str| format!("/v1/events/{event}/{tail}");
    call("PUT", &path("prices"), PRICES);
    let file = "Order,Barcode,Seat,Price,Email,Attendee\nK7,Old-1,A1,20,ada@example.org,Ada Byron\nK7,77-123,A2,20,,\nK7,0555,A3,20,,\n";
    let report = call("POST", &path("imports?kind=orders"), file);
    assert_eq!(report["value"], "60.00");
    let order = until("the order is listed", || {
        let listed = call("GET", &format!("/v1/orders?event={event}"), "");
        listed["orders"][0]["order_id"].as_str().map(str::to_owned)
    });
    // Returns the reason for refusing entry, or "" if the ticket is admitted.
    let scan = |field: &str, text: &str| {
        let body = json!({ "gate": "main", field: text }).to_string();
        call("POST", &path("gate/redeem"), &body)["reason"].take()
    };

    let check = call("POST", &path("tickets/check"), r#"{"code": "Old-1"}"#);
    assert_eq!(check["is_good"], true);
    assert_eq!(scan("code", "OLD-1"), "");
    assert_eq!(scan("name", "Old-1"), "already_redeemed");
    assert_eq!(scan("code", "Old-2"), "invalid");
    let reissue = path(&format!("orders/{order}/tickets/2/reissue"));
    call("POST", &reissue, "");
    assert_eq!(scan("number", "77-123"), "revoked");

    // An erasure removes the name from the offline bundle, but its old barcodes still work.
    let subject = r#"{"email": "ada@example.org"}"#;
    call("POST", "/v1/subjects/erase", subject);
    let bundle = call("GET", &path("gate/bundle"), "");
    assert!(!bundle.to_string().contains("Byron"));
    let offline = onsale_tickets::Scanner::new(serde_json::from_value(bundle).unwrap()).unwrap();
    let reasons =
        ["0555", "77-123"].map(|code| offline.decide(&offline.read(code, 0).unwrap(), &Default::default()).reason);
    assert_eq!(reasons, ["", "revoked"]);

    let refund = path(&format!("orders/{order}/refund"));
    call("POST", &refund, r#"{"reason": "ill"}"#);
    assert_eq!(scan("code", "0555"), "canceled");
    assert!(call("GET", &path("debts"), "").to_string().contains(&order));
}

#[test]
#[ignore = "slow: waits until the cluster gives up on the import"]
fn cluster_ends_the_import_of_a_node_that_died() {
    const GUESTS: u64 = 3_000;
    let mut local = crate::support::nodes::start(3, Config::default());
    let addresses = Vec::from_iter(local.nodes().iter().map(|node| node.http_address.clone()));
    let created = ApiCall::new(&local, "POST", "/v1/events?name=Gala").bytes(&venue::plan("Hall", 1, 4_000));
    let event = created.send_to(&addresses[0]).json()["event_id"].as_u64().unwrap();
    let find_leader = || local.api().event(event).ok()?.leader;
    let leader_id = until("there is a leader", find_leader);
    let leader = local.index_of(leader_id).unwrap();
    let (path, survivor) = (format!("/v1/events/{event}"), &addresses[(leader + 1) % 3]);
    let file = format!("Name\n{}", String::from_iter((0..GUESTS).map(|number| format!("Guest{number}\n"))));
    let import = |local: &onsale_tools::local::LocalCluster| {
        ApiCall::new(local, "POST", &format!("{path}/imports?kind=guests")).body(&file)
    };
    let held_and_sold = |local: &onsale_tools::local::LocalCluster| {
        let summary = ApiCall::new(local, "GET", &path).send_to(survivor).json();
        summary["seats"]["held"].as_u64().zip(summary["seats"]["sold"].as_u64())
    };

    let first = import(&local);
    std::thread::scope(|scope| {
        scope.spawn(move || first.send_to(survivor).status);
        until("rows are staged", || held_and_sold(&local).filter(|seats| *seats != (0, 0)));
        local.kill(leader);
    });
    // An undecided import is aborted only after this delay. Sleep through it, or the next `until` could time out.
    std::thread::sleep(std::time::Duration::from_millis(onsale_domain::administration::import::ABORT_AFTER_MS));
    let (_, sold) = until("no seat is held", || held_and_sold(&local).filter(|(held, _)| *held == 0));
    assert!([0, GUESTS].contains(&sold), "{sold}");
    until("the import is repeated", || (import(&local).send_to(survivor).status == 200).then_some(()));
    until("each guest has one seat", || held_and_sold(&local).filter(|seats| *seats == (0, GUESTS)));
}

#[test]
fn undone_import_forgets_its_mapping() {
    let path = format!("/v1/events/{}/imports", priced_event("Mapped"));
    let file = "Name,Whatever\nAda,2\n";
    let is_saved = || send_ok(post(&format!("{path}/check?kind=guests"), file))["mapping"]["is_saved"].take();
    let mapping = "%7B%22columns%22:%7B%222%22:%22quantity%22%7D%7D";
    let id = send_ok(post(&format!("{path}?kind=guests&mapping={mapping}"), file))["import_id"].take();
    assert_eq!(is_saved(), true);
    send_ok(post(&format!("{path}/{}/undo", id.as_str().unwrap()), ""));
    assert_eq!(is_saved(), false);
}
