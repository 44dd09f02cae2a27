//! Classes of calls are shed by hand and by pressure, and the core chain goes on.

use std::cell::RefCell;

use pb::session_call::Call;
use pb::session_result::Result as Nested;

use super::*;

/// An rpc of each class, in the sequence of shedding.
const CLASSES: [(&str, &str); 5] = [
    ("browsing", "get_event"),
    ("watching", "get_seats"),
    ("polls", "status"),
    ("holds", "place_hold"),
    ("payments", "start_payment"),
];
const CORE: &str = "confirm_hold buy_tickets release_hold extend_hold cancel_order return_tickets get_hold get_order \
    get_payment get_tickets confirm_season make_deal session";

impl Shop {
    /// Returns the class with which an rpc is shed now.
    fn sheds(&self, label: &str) -> Option<String> {
        said(&self.begin::<_, ()>(label, ()).err()?, "shed")
    }

    fn must_shed(&self, classes: usize) {
        let expected = CLASSES.iter().enumerate();
        let expected = expected.map(|(at, (class, _))| (at < classes).then(|| class.to_string()));
        let expected: Vec<_> = expected.collect();
        until(&format!("{classes} classes are shed"), || {
            (CLASSES.map(|(_, label)| self.sheds(label))[..] == expected[..]).then_some(())
        });
    }

    fn watch(&self) -> tonic::Streaming<()> {
        let watch = pb::WatchOrdersRequest {
            event_id: self.event,
            ..Default::default()
        };
        self.begin("watch_orders", watch).unwrap()
    }

    fn must_end(&self, mut stream: tonic::Streaming<()>) {
        let ended = self.runtime.block_on(async {
            tokio::time::timeout(Duration::from_secs(30), stream.message()).await
        });
        let status = ended.expect("ends").expect_err("with a status");
        assert_eq!(said(&status, "shed").as_deref(), Some("watching"));
    }
}

#[test]
fn by_hand_classes_go_in_sequence_and_a_hold_from_before_is_still_sold() {
    let shop = Shop::open(Config::default());
    let ask = best(shop.event, 1);
    let held = shop.hold(&ask).unwrap();
    let (watching, mut session) = (shop.watch(), shop.session());
    for wrong in [
        "holds",
        "holds --for 10",
        "holds --for 25h",
        "orders --for 1m",
    ] {
        shop.ctl(&format!("shed {wrong}")).unwrap_err();
    }
    for (at, (class, _)) in CLASSES.iter().enumerate() {
        shop.ctl(&format!("shed {class} --for 10m")).unwrap();
        shop.must_shed(at + 1);
    }
    shop.must_end(watching);
    for label in CORE.split(' ') {
        assert_eq!(shop.sheds(label), None, "{label}");
    }

    let retried = shop.hold(&ask).unwrap_err();
    assert_eq!(retried.code(), Code::ResourceExhausted);
    assert_eq!(retried.get_details_error_info().unwrap().reason, "BUSY");
    assert_eq!(said(&retried, "earlier_attempts").unwrap(), "may_stand");
    let delay = retried.get_details_retry_info().unwrap().retry_delay;
    let pushback = retried.metadata().get("grpc-retry-pushback-ms").unwrap();
    assert_eq!(pushback, &delay.unwrap().as_millis().to_string());
    let look = pb::GetHoldRequest {
        event_id: shop.event,
        hold_id: held.hold_id.clone(),
        name_seats: false,
    };
    let found: pb::GetHoldResponse = shop.call("get_hold", &look).unwrap();
    assert_eq!(found.seats, held.seats);

    let ended = shop.send(&mut session, 2, |writer, at, head| match at {
        0 => writer.place_best(head, &head.key, &head.key, 1, &[]),
        _ => writer.confirm_hold(head, &packed(&held.hold_id), &head.key, b"cash"),
    });
    assert!(
        matches!(
            ended[..],
            [
                Ended::Busy {
                    retry_after_ms: 2_000..
                },
                Ended::Done { .. }
            ]
        ),
        "{ended:?}"
    );
    let nested = pb::SessionRequest {
        calls: vec![pb::SessionCall {
            call_id: 1,
            call: Some(Call::PlaceHold(best(shop.event, 1))),
        }],
        ..Default::default()
    };
    let told: pb::SessionResponse = shop.call("session", &nested).unwrap();
    let is_busy = |failed: &pb::SessionFailed| failed.reason() == pb::FailureReason::Busy;
    assert!(matches!(&told.results[0].result, Some(Nested::Failed(it)) if is_busy(it)));

    shop.must_show_on_top("shedding load manually: browsing, watching, polls, holds, payments");
    shop.must_have_audited("shedding of 5 classes for 600 s");
    shop.ctl("shed --off").unwrap();
    shop.must_shed(0);
    assert_eq!(shop.hold(&ask).unwrap().deadline_ms, held.deadline_ms);
    shop.ctl("shed payments --for 10m").unwrap();
    shop.must_shed(5);
    shop.ctl("shed payments --for 1s").unwrap();
    shop.must_shed(0);
}

#[test]
fn a_node_whose_checkouts_find_the_queue_full_sheds_by_itself_and_recovers() {
    let mut base = Config::default();
    base.sale.queue_commands = 1_000;
    let shop = Shop::open(base);
    let (watching, session) = (shop.watch(), RefCell::new(shop.session()));
    until("browsing and watching are shed", || {
        // More than the queue takes, however fast the node is.
        shop.send(&mut session.borrow_mut(), 1_001, |writer, _, head| {
            writer.confirm_hold(head, &head.key, &head.key, b"cash");
        });
        std::thread::sleep(Duration::from_millis(100));
        shop.sheds("get_seats")
    });
    shop.must_end(watching);
    assert_eq!(shop.get(0, "/v1/shedding").get("by_pressure"), None);
    until("watching comes back", || {
        std::thread::sleep(Duration::from_millis(200));
        shop.sheds("get_seats").is_none().then_some(())
    });
}

#[test]
fn a_room_lets_nobody_in_while_polls_are_shed_and_goes_on_afterwards() {
    let shop = Shop::open(Config::default());
    let (api, event_id) = (shop.local.api(), shop.lobby());
    for _ in 0..3 {
        let join = pb::JoinRequest {
            event_id,
            visitor: id(),
            ..Default::default()
        };
        until("a visitor joins", || shop.call::<_, ()>("join", &join).ok());
    }
    shop.ctl("shed polls --for 10min").unwrap();
    for node in shop.local.nodes() {
        until("each node sheds", || {
            let metrics = tools::local::api::metrics(&node.http_address).ok()?;
            (metrics.contains("onsale_shed_classes{by=\"hand\"} 3")).then_some(())
        });
    }
    let room = || until("the room answers", || api.queue(event_id).ok());
    until("the opening is moved", || {
        let times =
            json!({ "lobby_at": room().lobby_at, "opens_at": moment_in(Duration::from_secs(1)) });
        let moved = api.move_queue(event_id, &serde_json::from_value(times).unwrap());
        let is_open = || api.queue(event_id).is_ok_and(|room| room.phase == "open");
        (moved.is_ok() || is_open()).then_some(())
    });
    until("the room opens", || (room().phase == "open").then_some(()));
    // Several looks of the admission.
    std::thread::sleep(Duration::from_secs(1));
    assert_eq!((room().waiting, room().released), (3, 0));
    shop.ctl("shed watching --for 10m").unwrap();
    until("all are let in", || (room().released == 3).then_some(()));
}
