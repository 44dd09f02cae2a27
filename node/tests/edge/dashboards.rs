//! Checks the dashboards, alerts and runbooks in `grafana/` against the metrics that a node exports. This is the static
//! part of `grafana/check`; `.ci/full/prometheus` also runs it with a sale and a real Prometheus.

use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use onsale_tools::local::api;

use super::node::Node;
use crate::support::program::ONSALE;

const TIMEOUT: Duration = Duration::from_secs(30);

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "prometheus: needs Python, promtool and the Grafana schema"]
async fn dashboards_and_alerts_use_exactly_the_exported_metrics() {
    let node = Node::start(|_| {});
    let partner = node.api().create_partner("Shop").unwrap();
    node.hold_best(&partner.key, node.keys(1).next_id()).await;
    // A node updates its sale metrics every two seconds.
    let deadline = Instant::now() + TIMEOUT;
    while node.metric("onsale_sale_channel_seats") == 0.0 {
        assert!(Instant::now() < deadline, "the channel's seats are counted");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    let metrics = tempfile::NamedTempFile::new().unwrap();
    let text = api::metrics(&node.http_address()).unwrap();
    std::fs::write(metrics.path(), text).unwrap();
    let check = Path::new(env!("CARGO_MANIFEST_DIR")).join("../grafana/check");
    let output = Command::new(check)
        .args(["--static", "--complete", "--onsale", ONSALE])
        .arg("--metrics")
        .arg(metrics.path())
        .output()
        .expect("the check starts");
    println!("{}", String::from_utf8_lossy(&output.stdout));
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{errors}");
}
