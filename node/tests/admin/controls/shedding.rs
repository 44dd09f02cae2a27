//! Load shedding refuses classes of calls, manually or under pressure, while checkouts continue.

use pb::session_call::Call;
use pb::session_result::Result as Nested;

use super::*;

/// Each class with one of its rpcs, in the order in which they are shed.
const CLASSES: [(&str, &str); 5] = [
    ("browsing", "get_event"),
    ("watching", "get_seats"),
    ("polls", "status"),
    ("holds", "place_hold"),
    ("payments", "start_payment"),
];
const NEVER_SHED: &str = "confirm_hold buy_tickets release_hold extend_hold cancel_order return_tickets get_hold get_order \
    get_payment get_tickets confirm_season make_deal session";

impl Shop {
    /// Returns the rpc's class if it is being shed.
    fn shed_class(&self, label: &str) -> Option<String> {
        metadata(&self.start_rpc::<_, ()>(label, ()).err()?, "shed")
    }

    fn await_shedding(&self, classes: usize) {
        let expected = CLASSES.iter().enumerate();
        let expected = expected.map(|(i, (class, _))| (i < classes).then(|| class.to_string()));
        let expected: Vec<_> = expected.collect();
        until(&format!("{classes} classes are shed"), || {
            (CLASSES.map(|(_, label)| self.shed_class(label))[..] == expected[..]).then_some(())
        });
    }

    fn watch(&self) -> tonic::Streaming<()> {
        let watch = pb::WatchOrdersRequest { event_id: self.event, ..Default::default() };
        self.start_rpc("watch_orders", watch).unwrap()
    }

    fn assert_stream_shed(&self, mut stream: tonic::Streaming<()>) {
        let result =
            self.runtime.block_on(async { tokio::time::timeout(Duration::from_secs(30), stream.message()).await });
        let status = result.expect("the stream ends").unwrap_err();
        assert_eq!(metadata(&status, "shed").as_deref(), Some("watching"));
    }
}

#[test]
fn manual_shedding_follows_class_order_and_existing_holds_can_be_confirmed() {
    let shop = Shop::open(Config::default());
    let request = best_hold(shop.event, 1);
    let held = shop.hold(&request).unwrap();
    let (watching, mut session) = (shop.watch(), shop.session());
    for invalid in ["holds", "holds --for 10", "holds --for 25h", "orders --for 1m"] {
        shop.ctl(&format!("shed {invalid}")).unwrap_err();
    }
    for (i, (class, _)) in CLASSES.iter().enumerate() {
        shop.ctl(&format!("shed {class} --for 10m")).unwrap();
        shop.await_shedding(i + 1);
    }
    shop.assert_stream_shed(watching);
    for label in NEVER_SHED.split(' ') {
        assert_eq!(shop.shed_class(label), None, "{label}");
    }

    // Even a retry is shed, so the refusal warns that an earlier attempt may have succeeded.
    let retried = shop.hold(&request).unwrap_err();
    assert_eq!(retried.code(), Code::ResourceExhausted);
    assert_eq!(retried.get_details_error_info().unwrap().reason, "BUSY");
    assert_eq!(metadata(&retried, "earlier_attempts").unwrap(), "may_stand");
    let delay = retried.get_details_retry_info().unwrap().retry_delay;
    let pushback = retried.metadata().get("grpc-retry-pushback-ms").unwrap();
    assert_eq!(pushback, &delay.unwrap().as_millis().to_string());
    let lookup = pb::GetHoldRequest { event_id: shop.event, hold_id: held.hold_id.clone(), name_seats: false };
    let found: pb::GetHoldResponse = shop.call("get_hold", &lookup).unwrap();
    assert_eq!(found.seats, held.seats);

    // Sessions shed call by call, in both their packed and their protobuf encoding.
    let results = shop.send(&mut session, 2, |writer, i, head| match i {
        0 => writer.place_best(head, &head.key, &head.key, 1, &[]),
        _ => writer.confirm_hold(head, &packed(&held.hold_id), &head.key, b"cash"),
    });
    assert!(
        matches!(results[..], [CallResult::Busy { retry_after_ms: 2_000.. }, CallResult::Done { .. }]),
        "{results:?}"
    );
    let nested = pb::SessionRequest {
        calls: vec![pb::SessionCall { call_id: 1, call: Some(Call::PlaceHold(best_hold(shop.event, 1))) }],
        ..Default::default()
    };
    let response: pb::SessionResponse = shop.call("session", &nested).unwrap();
    let is_busy = |failed: &pb::SessionFailed| failed.reason() == pb::FailureReason::Busy;
    assert!(matches!(&response.results[0].result, Some(Nested::Failed(it)) if is_busy(it)));

    shop.assert_top_shows("shedding load manually: browsing, watching, polls, holds, payments");
    shop.assert_audited("shedding of 5 classes for 600 s");
    shop.ctl("shed --off").unwrap();
    shop.await_shedding(0);
    assert_eq!(shop.hold(&request).unwrap().deadline_ms, held.deadline_ms);
    shop.ctl("shed payments --for 10m").unwrap();
    shop.await_shedding(5);
    shop.ctl("shed payments --for 1s").unwrap();
    shop.await_shedding(0);
}

#[test]
fn waiting_triggers_shedding_and_the_node_recovers() {
    let mut base = Config::default();
    // Even an idle runtime runs its timers later than this allows, and any read makes the node busy.
    base.shedding.slow_ms = 1;
    base.shedding.reads_per_s_least = 1;
    let shop = Shop::open(base);
    let watching = shop.watch();
    until("browsing and watching are shed", || shop.shed_class("get_seats"));
    shop.assert_stream_shed(watching);
    // Few commands are in flight, so holds go on.
    until("a hold is placed", || shop.hold(&best_hold(shop.event, 1)).ok());
    assert_eq!(shop.shed_class("place_hold"), None);
    // Only the shop's node is busy, so the other sheds nothing.
    assert_eq!(shop.get(0, "/v1/shedding").get("by_pressure"), None);
    // Partners' reads would keep the node busy.
    until("watching comes back", || {
        let shedding = shop.get(1, "/v1/shedding");
        shedding.get("by_pressure").is_none_or(|last| last == "browsing").then_some(())
    });
    assert_eq!(shop.shed_class("get_seats"), None);
}

#[test]
fn full_queue_of_one_event_sheds_nothing() {
    let mut base = Config::default();
    base.sale.queue_commands = 1_000;
    let shop = Shop::open(base);
    let mut session = shop.session();
    // This lasts for several samples of the load.
    for _ in 0..8 {
        // One message exceeds the queue's capacity and its reserve, however fast the node is.
        let results = shop.send(&mut session, 1_251, |writer, _, head| {
            writer.confirm_hold(head, &head.key, &head.key, b"cash");
        });
        assert!(results.iter().any(|result| matches!(result, CallResult::Busy { .. })), "{results:?}");
        std::thread::sleep(Duration::from_millis(250));
        assert_eq!(shop.shed_class("get_event"), None);
    }
}

#[test]
fn admission_pauses_while_polls_are_shed() {
    let shop = Shop::open(Config::default());
    let (api, event_id) = (shop.local.api(), shop.open_lobby());
    for _ in 0..3 {
        let join = pb::JoinRequest { event_id, visitor: id(), ..Default::default() };
        until("a visitor joins", || shop.call::<_, ()>("join", &join).ok());
    }
    shop.ctl("shed polls --for 10min").unwrap();
    for node in shop.local.nodes() {
        until("each node sheds", || {
            let metrics = onsale_tools::local::api::metrics(&node.http_address).ok()?;
            (metrics.contains("onsale_shed_classes{by=\"hand\"} 3")).then_some(())
        });
    }
    let room = || until("the room answers", || api.queue(event_id).ok());
    until("the opening is moved", || {
        let times = json!({ "lobby_at": room().lobby_at, "opens_at": time_in(Duration::from_secs(1)) });
        let moved = api.move_queue(event_id, &serde_json::from_value(times).unwrap());
        let is_open = || api.queue(event_id).is_ok_and(|room| room.phase == "open");
        (moved.is_ok() || is_open()).then_some(())
    });
    until("the room opens", || (room().phase == "open").then_some(()));
    // Let the admission task run several times.
    std::thread::sleep(Duration::from_secs(1));
    // `released` counts the admitted visitors.
    assert_eq!((room().waiting, room().released), (3, 0));
    shop.ctl("shed watching --for 10m").unwrap();
    until("all are let in", || (room().released == 3).then_some(()));
}
