//! Sales forecasts, price proposals and recommendations, from buyers' calls to the output of `onsale ctl`.

use std::time::{Duration, Instant};

use onsale_tools::load::keys::IdGenerator;
use onsale_tools::load::{Answer, Call, Client, Line};
use onsale_tools::local::api::time_in;
use serde_json::Value;

use crate::edge::node::Node;
use crate::support::partner::confirm_call;

const TIMEOUT: Duration = Duration::from_secs(30);
/// Fans buy tickets for the first two events. The other buyers buy for a third.
const FANS: usize = 8;
const OTHERS: usize = 24;
/// The third event's capacity, which is large enough that it will not sell out before it starts.
const CAPACITY: u32 = 10_000;
/// Spreads purchases over time, because the node samples its sales every two seconds.
const INTERVAL: Duration = Duration::from_millis(250);
const PHASE_CHANGES: &str = "onsale_sale_phase_changes_total";

async fn buy(client: &Client, keys: &mut IdGenerator, event: u64, buyer: [u8; 16]) {
    let hold = keys.next_id();
    let place = Call::PlaceHold { pass: String::new(), hold, buyer, ttl_s: 0, lines: vec![Line::best(2)] };
    let confirm = confirm_call(hold, keys.next_id(), "paid".into());
    for (key, call) in [(hold, place), (keys.next_id(), confirm)] {
        let response = client.call(event, key, call, TIMEOUT).await;
        assert!(matches!(response, Ok(Answer::Done { .. })), "{response:?}");
    }
}

/// Repeats a command until its output meets the condition.
async fn until(node: &Node, args: &[&str], condition: impl Fn(&Value) -> bool) -> Value {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        let response = node.ctl(args);
        match response {
            Ok(response) if condition(&response) => return response,
            last => assert!(Instant::now() < deadline, "{args:?}: {last:?}"),
        }
        tokio::time::sleep(INTERVAL).await;
    }
}

fn open_event(node: &Node, name: &str, seats: u32) -> u64 {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("plan.json");
    std::fs::write(&file, onsale_plan::bowl(seats).to_json()).unwrap();
    let (file, starts) = (file.to_string_lossy(), time_in(Duration::from_secs(120)));
    let create = ["events", "create", "--name", name];
    let args = [create, ["--plan", &file, "--starts-at", &starts]].concat();
    let event = node.ctl(&args).unwrap()["event_id"].as_u64();
    let event = event.unwrap();
    node.ctl(&["events", "open", &event.to_string()]).unwrap();
    event
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_forecasts_sales_proposes_prices_and_recommends_events() {
    let node = Node::start(|_| {});
    let second = open_event(&node, "Second", 2_000);
    let third = open_event(&node, "Third", CAPACITY);
    let client = Client::unary(&node.net(), &node.partner_addresses(), node.bearer());
    let (client, mut keys) = (client.unwrap(), node.keys(7));
    for _ in 0..FANS {
        let buyer = keys.next_id();
        buy(&client, &mut keys, node.event, buyer).await;
        buy(&client, &mut keys, second, buyer).await;
    }
    for _ in 0..OTHERS {
        let buyer = keys.next_id();
        buy(&client, &mut keys, third, buyer).await;
        tokio::time::sleep(INTERVAL).await;
    }
    let third = third.to_string();
    let args = ["events", "forecast", &third];
    // The forecast lags by a few seconds.
    let is_current = |forecast: &Value| forecast["sold"] == 2 * OTHERS && forecast["model"].is_string();
    let forecast = until(&node, &args, is_current).await;
    assert_eq!(forecast["size"], "middle", "{forecast}");
    let seconds = forecast["closes_in_s"].as_u64().unwrap();
    assert!(seconds <= 120, "{forecast}");
    let predicted = &forecast["sold_in_1m"];
    let bounds = ["low", "likely", "high"].map(|bound| predicted[bound].as_u64());
    assert!(bounds.is_sorted(), "{forecast}");
    assert!(bounds[0] >= Some(2 * OTHERS as u64), "{forecast}");
    assert!(node.metric("onsale_forecast_made_total") >= 1.0);

    // The format is name:price:floor:cap:step. Demand is low, so the proposal is one step cheaper.
    let category = "stalls:6000:4000:12000:500";
    let args = ["events", "propose-prices", &third, "--category", category];
    let has_id = |proposal: &Value| proposal["proposal_id"].is_string();
    let proposal = until(&node, &args, has_id).await;
    assert_eq!(proposal["categories"][0]["price"], 6000, "{proposal}");
    assert_eq!(proposal["categories"][0]["proposed"], 5500, "{proposal}");
    let id = proposal["proposal_id"].as_str().unwrap();
    let approve = ["events", "decide-prices", &third, id, "--approve"];
    let decision = node.ctl(&approve).unwrap();
    assert_eq!(decision["approved"], true, "{decision}");
    assert_eq!(decision["proposal_id"], id, "{decision}");
    let note = decision["note"].as_str().unwrap();
    assert!(note.contains("no price was changed"), "{decision}");
    assert!(decision["by"].is_string(), "{decision}");
    let error = node.ctl(&approve).unwrap_err();
    assert!(error.contains("no such proposal"), "{error}");

    let unknown = "0198b0a0-7c00-7abc-8def-0123456789ab";
    let args = ["events", "decide-prices", &third, unknown, "--approve"];
    assert!(node.ctl(&args).unwrap_err().contains("no such proposal"));

    // Recommendations read the index only once in five minutes, so let it catch up first.
    let all = 2 * FANS + OTHERS;
    let has_all = |list: &Value| list["orders"].as_array().map(Vec::len) == Some(all);
    until(&node, &["orders", "list"], has_all).await;
    let first = node.event.to_string();
    let args = ["events", "recommendations", &first];
    let list = until(&node, &args, |list| list["orders"] == all).await;
    let count = list["recommendations"].as_array().map(Vec::len);
    assert_eq!(count, Some(1), "{list}");
    assert_eq!(list["recommendations"][0]["event_id"], second, "{list}");
    assert_eq!(list["recommendations"][0]["likeness"], 1.0);

    // The node has already sampled this event as open, so its next sample counts a phase change.
    let before = node.metric(PHASE_CHANGES);
    node.ctl(&["events", "pause", &first]).unwrap();
    let deadline = Instant::now() + TIMEOUT;
    while node.metric(PHASE_CHANGES) < before + 1.0 {
        assert!(Instant::now() < deadline, "the pause is not counted");
        tokio::time::sleep(INTERVAL).await;
    }
}
