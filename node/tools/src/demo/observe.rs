//! `demo --observe`: runs Prometheus next to the demo's nodes, with the project's alert rules and runbooks, on the port
//! that `grafana/provisioning` expects.

use std::ffi::OsStr;
use std::io::ErrorKind;
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail};
use serde_json::json;

use crate::local::process::Process;

const PORT: u16 = 9090;
const PROGRAM: &str = "prometheus";
const START_TIMEOUT: Duration = Duration::from_secs(10);

const ALERTS: [(&str, &str); 6] = [
    ("cluster.yaml", include_str!("../../assets/alerts/cluster.yaml")),
    ("node.yaml", include_str!("../../assets/alerts/node.yaml")),
    ("queue.yaml", include_str!("../../assets/alerts/queue.yaml")),
    ("sale.yaml", include_str!("../../assets/alerts/sale.yaml")),
    ("shop.yaml", include_str!("../../assets/alerts/shop.yaml")),
    ("slo.yaml", include_str!("../../assets/alerts/slo.yaml")),
];

macro_rules! pages {
    ($($name:literal,)*) => {
        &[$(($name, include_str!(concat!("../../assets/runbooks/", $name))),)*]
    };
}

/// The runbooks that alerts link to. Prometheus serves them.
const RUNBOOKS: &[(&str, &str)] = pages![
    "README.md",
    "actor-failed.md",
    "apply-lag.md",
    "backup-behind.md",
    "backup-not-pruned.md",
    "backup-undrilled.md",
    "backup-unencrypted.md",
    "books-uneven.md",
    "breaker-open.md",
    "calls-shed.md",
    "certificate-ends.md",
    "clock.md",
    "disk-filling.md",
    "disk-full.md",
    "email-not-sent.md",
    "figures-stand-still.md",
    "files-running-out.md",
    "folder-lost.md",
    "fsync-slow.md",
    "group-without-leader.md",
    "index-down.md",
    "index-lag.md",
    "leadership-restless.md",
    "master-key-mismatch.md",
    "memory-running-out.md",
    "money-unmatched.md",
    "node-down.md",
    "node-fenced.md",
    "node-given-up.md",
    "node-not-ready.md",
    "nodes-unknown.md",
    "nothing-sold.md",
    "office-waits.md",
    "outflow-below-target.md",
    "payments-unconfirmed.md",
    "peer-silent.md",
    "provider-differences.md",
    "queue-stalled.md",
    "redundancy-reduced.md",
    "release-returned.md",
    "replica-behind.md",
    "replicas-differ.md",
    "room-held-up.md",
    "sale-frozen.md",
    "sale-silent.md",
    "scrapes-rare.md",
    "seats-oversold.md",
    "sell-errors-burn.md",
    "shedding.md",
    "shop-cannot-sell.md",
    "shop-errors.md",
    "slow-answers-burn.md",
    "standby-behind.md",
    "transaction-discrepancies.md",
    "transactions-stuck.md",
    "uploads.md",
    "watchdog.md",
    "webhooks-rejected.md",
];

/// A Prometheus process, which is killed on drop.
pub struct Observer {
    process: Process,
    pub address: String,
}

impl Observer {
    /// Starts Prometheus in `dir` to scrape the given HTTP addresses. Returns `None` if it is not installed.
    pub fn start(dir: &Path, nodes: &[String]) -> anyhow::Result<Option<Observer>> {
        std::fs::create_dir_all(dir)?;
        for (name, rules) in ALERTS {
            std::fs::write(dir.join(name), rules)?;
        }
        let pages = dir.join("runbooks");
        std::fs::create_dir_all(&pages)?;
        for (name, page) in RUNBOOKS {
            std::fs::write(pages.join(name), page)?;
        }
        let configuration = dir.join("prometheus.yml");
        // JSON is valid YAML.
        let text = json!({
            "global": { "scrape_interval": "1s", "evaluation_interval": "5s" },
            "rule_files": ALERTS.map(|(name, _)| name),
            "scrape_configs": [{ "job_name": "onsale", "static_configs": [{ "targets": nodes }] }],
        });
        std::fs::write(&configuration, serde_json::to_vec_pretty(&text)?)?;
        let address = format!("127.0.0.1:{}", free_port()?);
        let arguments = [
            format!("--config.file={}", configuration.display()),
            format!("--storage.tsdb.path={}", dir.join("tsdb").display()),
            format!("--web.listen-address={address}"),
            format!("--web.external-url=http://{address}"),
            format!("--web.user-assets={}", pages.display()),
        ];
        match Process::run(Path::new(PROGRAM), &arguments.each_ref().map(OsStr::new), &dir.join("prometheus.log")) {
            Ok(process) => {
                let mut observer = Observer { process, address };
                observer.wait_until_up(dir)?;
                Ok(Some(observer))
            }
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error).context("cannot start Prometheus"),
        }
    }

    /// Waits until Prometheus listens, so that a failed start does not leave the sale unmonitored.
    fn wait_until_up(&mut self, dir: &Path) -> anyhow::Result<()> {
        let deadline = Instant::now() + START_TIMEOUT;
        while TcpStream::connect(&self.address).is_err() {
            let log = dir.join("prometheus.log");
            if let Some(status) = self.process.try_wait()? {
                bail!("Prometheus exited during startup, {status}: {}", log.display());
            }
            if Instant::now() > deadline {
                bail!("Prometheus is not listening: {}", log.display());
            }
            sleep(Duration::from_millis(50));
        }
        Ok(())
    }

    pub(crate) fn has_default_port(&self) -> bool {
        self.address.ends_with(&format!(":{PORT}"))
    }
}

fn free_port() -> anyhow::Result<u16> {
    let preferred = TcpListener::bind(("127.0.0.1", PORT));
    let bound = preferred.or_else(|_| TcpListener::bind(("127.0.0.1", 0)));
    let listener = bound.context("no port is free for Prometheus")?;
    Ok(listener.local_addr()?.port())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_alerts_and_runbooks_are_embedded() {
        let list = |dir: &str, suffix: &str| {
            let dir = concat!(env!("CARGO_MANIFEST_DIR"), "/../../grafana/").to_owned() + dir;
            let mut files: Vec<String> = std::fs::read_dir(dir)
                .unwrap()
                .filter_map(|entry| entry.ok()?.file_name().into_string().ok())
                .filter(|name| name.ends_with(suffix))
                .collect();
            files.sort_unstable();
            files
        };
        assert_eq!(list("alerts", ".yaml"), ALERTS.map(|(name, _)| name));
        let pages: Vec<&str> = RUNBOOKS.iter().map(|(name, _)| *name).collect();
        assert_eq!(list("runbooks", ".md"), pages);
    }

    #[test]
    fn early_exit_is_reported() {
        let port = TcpListener::bind(("127.0.0.1", 0)).and_then(|listener| listener.local_addr());
        let process = Process::run(Path::new("false"), &[], Path::new("/dev/null")).unwrap();
        let mut observer = Observer { process, address: port.unwrap().to_string() };
        let result = observer.wait_until_up(Path::new("here"));
        let error = result.expect_err("nobody listens").to_string();
        assert!(error.contains("exit status: 1"), "{error}");
        assert!(error.contains("here/prometheus.log"), "{error}");
    }
}
