//! A node's Prometheus metrics follow the naming conventions, have help texts and report plausible values. A separate
//! test checks that the number of series stays bounded under any input.

use std::collections::{BTreeMap, BTreeSet};
use std::net::TcpStream;
use std::time::{Duration, Instant};

use onsale_tools::local::api;

use super::node::Node;

/// The most time series that a node with one event may export before it sells, counting each combination of labels.
const SERIES_MAX: usize = 2_000;
const TIMEOUT: Duration = Duration::from_secs(30);

/// The allowed label names. A new label multiplies the series, so it must be added here deliberately.
const LABELS: [&str; 32] = [
    "ahead", "bound", "by", "cause", "channel", "class", "code", "command", "ending", "entry", "event", "fate",
    "fault", "form", "group", "kind", "le", "method", "model", "outcome", "phase", "priority", "reason", "route",
    "side", "size", "state", "status", "to", "version", "why", "work",
];

/// A parsed response in the Prometheus text format.
#[derive(Default)]
pub struct Scrape {
    kinds: BTreeMap<String, String>,
    helps: BTreeMap<String, String>,
    /// The name and labels of each series, without its value.
    pub series: BTreeSet<String>,
}

pub fn parse_scrape(text: &str) -> Scrape {
    let mut scrape = Scrape::default();
    for line in text.lines() {
        let split = |line: &str| {
            let (name, rest) = line.split_once(' ').unwrap_or((line, ""));
            (name.to_owned(), rest.to_owned())
        };
        if let Some(help) = line.strip_prefix("# HELP ") {
            scrape.helps.extend([split(help)]);
        } else if let Some(kind) = line.strip_prefix("# TYPE ") {
            scrape.kinds.extend([split(kind)]);
        } else if let Some((series, _value)) = line.rsplit_once(' ') {
            assert!(scrape.series.insert(series.to_owned()), "twice: {series}");
        }
    }
    scrape
}

fn labels(series: &str) -> impl Iterator<Item = &str> {
    let inside = series.split_once('{').map_or("", |(_, labels)| labels);
    let pairs = inside.trim_end_matches('}').split("\",");
    pairs.filter_map(|pair| pair.split_once('=').map(|(label, _)| label))
}

/// Checks the rules of `promtool check metrics`, and this project's own conventions.
pub fn lint(scrape: &Scrape) {
    for (name, kind) in &scrape.kinds {
        let help = scrape.helps.get(name).map_or("", String::as_str);
        assert!(help.len() > 10, "{name} is not explained: {help:?}");
        assert!(name.starts_with("onsale_") || name.starts_with("process_"), "{name}");
        let plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_';
        assert!(name.chars().all(plain), "{name}");
        assert_eq!(kind == "counter", name.ends_with("_total"), "{name}: {kind}");
        for unit in ["_ms", "_us", "_ns", "_minutes", "_kib", "_mib", "_percent"] {
            assert!(!name.contains(unit), "{name} does not use a base unit");
        }
    }
    for label in scrape.series.iter().flat_map(|series| labels(series)) {
        assert!(LABELS.contains(&label), "a new label: {label}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn metrics_follow_conventions_and_report_a_sale() {
    let node = Node::start(|_| {});
    let scrape = parse_scrape(&api::metrics(&node.http_address()).unwrap());
    lint(&scrape);
    assert!(scrape.series.len() <= SERIES_MAX, "{}", scrape.series.len());
    // A node updates its sale metrics every two seconds.
    let deadline = Instant::now() + TIMEOUT;
    while node.metric("onsale_sale_seats") == 0.0 {
        assert!(Instant::now() < deadline, "the event's seats are counted");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    assert_eq!(node.metric("onsale_sale_oversold_seats"), 0.0);
    assert_eq!(node.metric("onsale_node_ready"), 1.0);
    assert!(node.metric("process_resident_memory_bytes") > 1e6);
    assert!(node.metric("onsale_node_memory_limit_bytes") > node.metric("process_resident_memory_bytes"));
    assert!(node.metric("onsale_sale_round_seconds_count") > 0.0);
    assert!(node.metric("onsale_raft_snapshot_timestamp_seconds") > 1.7e9);
    assert_eq!(node.metric("onsale_build_info"), 1.0);
    assert!(node.metric("onsale_node_cpus") >= 1.0);
    assert!(scrape.series.contains(&format!("onsale_build_info{{version=\"{}\"}}", env!("CARGO_PKG_VERSION"))));
}

#[test]
fn connections_of_operators_are_counted_while_they_are_open() {
    let node = Node::start(|_| {});
    // The count includes the connection that scrapes the metric.
    let await_count = |count: f64| {
        let deadline = Instant::now() + TIMEOUT;
        while node.metric("onsale_http_connections") != count {
            assert!(Instant::now() < deadline, "expected {count} connections");
            std::thread::sleep(Duration::from_millis(20));
        }
    };
    await_count(1.0);
    let others = [0, 1].map(|_| TcpStream::connect(node.http_address()).unwrap());
    await_count(3.0);
    drop(others);
    await_count(1.0);
}
