//! An operator can find an event that has a problem: a metric counts it, and `ctl events list --problems` names it.

use std::time::{Duration, Instant};

use bytes::Bytes;
use onsale_proto::channel::v1::JoinManyRequest;
use onsale_proto::channel::v1::admission_service_client::AdmissionServiceClient;
use onsale_tools::load::venue;
use onsale_tools::local::api::time_in;
use serde_json::Value;

use crate::edge::node::Node;
use crate::support::nodes::new_event;

const TIMEOUT: Duration = Duration::from_secs(30);
const VISITORS: u128 = 50;
/// A beacon is a public random value that is mixed into a waiting room's shuffle. Nobody is admitted until it is set.
const BEACON: &str = "00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff";

fn problem_events(node: &Node) -> Vec<Value> {
    let list = node.ctl(&["events", "list", "--problems"]).unwrap();
    // `asked` is the number of events that were examined.
    assert!(list["asked"].as_u64() >= Some(1), "{list}");
    list["events"].as_array().unwrap().clone()
}

async fn wait_until(condition: &str, is_met: impl Fn() -> bool) {
    let deadline = Instant::now() + TIMEOUT;
    while !is_met() {
        assert!(Instant::now() < deadline, "not reached: {condition}");
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn waiting_room_that_needs_its_beacon_is_counted_and_listed() {
    let node = Node::start(|_| {});
    assert_eq!(problem_events(&node), Vec::<Value>::new());
    // A waiting room must be enabled before the sale opens, so this needs a new event.
    let plan = venue::plan("Drawn", 1, 1_000);
    let new = new_event("Drawn", "Hall", 60, &plan);
    let event_id = node.api().create_event(&new).unwrap().event_id;
    let event = event_id.to_string();
    let lobby = time_in(Duration::ZERO);
    let opening = time_in(crate::support::nodes::FAR_AHEAD);
    let enabled = node.ctl(&["queue", "enable", &event, "--lobby-at", &lobby, "--opens-at", &opening, "--beacon"]);
    enabled.expect("the waiting room is enabled");
    let error = node.ctl(&["events", "open", &event]).unwrap_err();
    assert!(error.contains("the waiting room opens"), "{error}");
    let mut admission = AdmissionServiceClient::new(node.channel().await);
    let visitors = (1..=VISITORS).map(|id| Bytes::copy_from_slice(&id.to_be_bytes()));
    let request =
        node.with_key(JoinManyRequest { event_id, visitors: visitors.collect(), ..JoinManyRequest::default() });
    admission.join_many(request).await.expect("the visitors join");
    crate::support::nodes::close_lobby(&node.api(), event_id);

    wait_until("the metric counts the blocked room", || node.metric("onsale_queue_held_up_rooms") == 1.0).await;
    let events = problem_events(&node);
    assert_eq!(events.len(), 1, "{events:?}");
    assert_eq!(events[0]["event_id"], event_id);
    let reason = events[0]["why"][0].as_str().unwrap();
    assert_eq!(reason, "waiting room needs its beacon, 50 waiting");

    node.ctl(&["queue", "beacon", &event, BEACON]).unwrap();
    wait_until("the problem is cleared", || {
        node.metric("onsale_queue_held_up_rooms") == 0.0 && problem_events(&node).is_empty()
    })
    .await;
}
