//! Every expression of the dashboards and alerts, evaluated by a real Prometheus during a three-minute sale.

use std::path::Path;
use std::process::Command;

use crate::support::program::ONSALE;

#[test]
#[ignore = "prometheus: needs Python and Prometheus"]
fn every_expression_evaluates_during_a_sale() {
    let output = Path::new(env!("CARGO_TARGET_TMPDIR")).join("grafana");
    std::fs::create_dir_all(&output).expect("the directory is created");
    let status = Command::new(Path::new(env!("CARGO_MANIFEST_DIR")).join("../grafana/check"))
        .args(["--complete", "--onsale", ONSALE])
        .arg("--json")
        .arg(output.join("check.json"))
        .arg("--draw")
        .arg(&output)
        .status()
        .expect("the check starts");
    assert!(status.success(), "grafana/check: {status}");
}
