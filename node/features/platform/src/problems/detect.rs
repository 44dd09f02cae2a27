//! Finds this node's problems, mostly in the metrics that the alerts use, and publishes them to its peers.

use std::sync::Arc;

use onsale_admin::type_erased::blocking;
use onsale_core::ids::SaleId;
use onsale_engine::providers::stored::PLATFORM;
use onsale_log::peer::v1::ProblemFinding;
use prometheus::Registry;
use prometheus::proto::MetricFamily;

use super::money::MoneyProblems;
use super::test_accounts::barred_events;
use super::{EVENT_WITHOUT_FONT, Kind, MIGRATION_COPY, POLL_INTERVAL};
use crate::PlatformAdmin;
use crate::recovery::has_open_decisions;

/// The thresholds of the alerts `TransactionsStuck`, `BackupBehind` and `BackupUndrilled`.
const PENDING_S_MAX: f64 = 300.0;
const BACKUP_LAG_S_MAX: f64 = onsale_backup::service::LAG_S_MAX;
const DRILL_AGE_S_MAX: f64 = 2.0 * 86_400.0;
/// Leaves two weeks to renew a certificate, as its alert does.
const CERTIFICATE_LEFT_S_MIN: f64 = 14.0 * 86_400.0;
/// A disk is nearly full only below both limits: under 4 GB free on a 40 GB disk, but under 20 GB on a 2 TB disk.
const FREE_SHARE_MIN: f64 = 0.1;
const FREE_BYTES_MIN: f64 = 20e9;
/// The most affected things (nodes, events or accounts) to report for one kind of problem. This keeps the report to
/// peers small when a provider fails for every organiser.
const SUBJECTS_MAX: usize = 20;

impl PlatformAdmin {
    pub(super) async fn detect_problems(self: Arc<Self>, registry: Registry) {
        let mut previous = Vec::new();
        let mut barred = Vec::<SaleId>::new();
        let mut scripts = Vec::<String>::new();
        let mut money = MoneyProblems::default();
        while !*self.node.parts.leaving.borrow() {
            let registry = registry.clone();
            // Gathering asks the file system for its free space, which can block.
            let metrics = blocking(move || registry.gather()).await.unwrap_or_default();
            let mut current = self.own_problems(&metrics);
            for (kind, subjects) in money.find(&self, &metrics).await {
                current.extend(subjects.into_iter().take(SUBJECTS_MAX).map(|it| finding(kind, it)));
            }
            barred = barred_events(&self.node, &barred).await;
            current.extend(barred.iter().take(SUBJECTS_MAX).map(|id| finding(Kind::TEST_ACCOUNT, id.to_string())));
            scripts = self.scripts_without_font(&scripts).await;
            current.extend(scripts.iter().take(SUBJECTS_MAX).map(|it| finding(Kind::FONT_MISSING, it.clone())));
            for event in self.node.dispatcher().resources().printer.events_without_font() {
                current.push(finding(EVENT_WITHOUT_FONT, event.to_string()));
            }
            // A finding must last for two rounds, so that a startup or an election does not raise one.
            let mut findings = Vec::from_iter(current.iter().filter(|it| previous.contains(*it)).cloned());
            if self.node.backup_plaintext() == Some(onsale_backup::Plaintext::Continued) {
                findings.push(node_finding(Kind::PLAIN_BACKUP));
            } else if self.node.needs_recovery_file() {
                findings.push(node_finding(Kind::NO_RECOVERY_FILE));
            }
            if let Some(recovery) = self.node.map().recovery.as_deref() {
                findings.extend((!recovery.obstacle.is_empty()).then(|| node_finding(Kind::RECOVERY_WAITING)));
                findings.extend(has_open_decisions(recovery).then(|| node_finding(Kind::RECOVERY_DECISIONS)));
            }
            findings.extend(self.migration_copy().map(|path| finding(MIGRATION_COPY, path)));
            if !self.node.has_backup() && !self.node.map().is_copy() {
                findings.push(node_finding(Kind::NO_BACKUP));
            }
            self.node.parts.cluster.update_problem_report(|report| report.findings = findings);
            previous = current;
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Returns the writing systems that PDFs could not show, and logs those that are new.
    async fn scripts_without_font(&self, known: &[String]) -> Vec<String> {
        let resources = Arc::clone(self.node.dispatcher().resources());
        let scripts = blocking(move || resources.printer.missing_scripts()).await.unwrap_or_default();
        for script in scripts.iter().filter(|it| !known.contains(it)) {
            tracing::warn!(
                %script,
                "a PDF could not show some text, because no font has its characters. Install fonts-noto-cjk for \
                 Chinese, Japanese and Korean, or fonts-noto-core for other scripts. No restart is needed"
            );
        }
        scripts
    }

    fn own_problems(&self, metrics: &[MetricFamily]) -> Vec<ProblemFinding> {
        let mut own = from_gauges(|name| {
            let family = metrics.iter().find(|family| family.name() == name)?;
            Some(family.get_metric().first()?.get_gauge().get_value())
        });
        if self.node.map().is_copy() {
            own.retain(|kind| ![Kind::BACKUP_BEHIND, Kind::BACKUP_UNTESTED].contains(kind));
        }
        let (stopped, mut shop_reasons) = (self.stopped_groups(), shop_reasons(metrics));
        // The backup of a stopped group cannot advance, which is no fault of the storage.
        let has_backup_failed =
            || self.node.backup.service.get().is_some_and(|it| it.progress().last_failure.is_some());
        if !stopped.is_empty() && !has_backup_failed() {
            own.retain(|kind| *kind != Kind::BACKUP_BEHIND);
        }
        let mut findings = Vec::from_iter(own.into_iter().map(node_finding));
        let apple_left_s =
            self.node.parts.settings.apple_expires_s.map(|at_s| at_s - (self.node.now_ms() / 1000) as i64);
        // The stopped groups are the cause, and have their own problem.
        shop_reasons.retain(|reason| stopped.is_empty() || reason != "no_leader");
        for (kind, subjects) in [
            (Kind::NODE_DOWN, self.unreachable_peers()),
            (Kind::SALES_STOPPED, stopped.iter().map(ToString::to_string).collect()),
            (Kind::CLOCK_PROVISIONAL, Vec::from_iter(self.clock_jump())),
            (Kind::EVENT_CLOCK_AHEAD, self.events_ahead()),
            (Kind::CERTIFICATE_FAILING, self.failing_certificates()),
            (Kind::CERTIFICATE_EXPIRING, expiring_certificates(metrics, apple_left_s)),
            (Kind::SHOP_CANNOT_SELL, shop_reasons),
            (Kind::PAYMENTS_FAILING, self.failing_payment_accounts()),
            (Kind::EMAIL_FAILING, self.node.dispatcher().failing_mail_servers()),
            (Kind::SIGN_IN_OFF, self.organisers_without_sign_in()),
            (Kind::WEBHOOK_DISABLED, self.node.dispatcher().disabled_webhooks()),
            (Kind::REHEARSAL_FAILED, self.failed_rehearsals()),
        ] {
            findings.extend(subjects.into_iter().take(SUBJECTS_MAX).map(|subject| finding(kind, subject)));
        }
        findings
    }

    /// Records whether the built-in HTTPS fails to obtain a certificate for a host.
    pub fn report_certificate(&self, host: &str, is_failing: bool) {
        if let Ok(mut hosts) = self.problems.failing_certificates.lock() {
            hosts.remove(host);
            hosts.extend(is_failing.then(|| host.to_owned()));
        }
    }

    fn failing_certificates(&self) -> Vec<String> {
        let hosts = self.problems.failing_certificates.lock();
        hosts.map_or_else(|_| Vec::new(), |it| it.iter().cloned().collect())
    }

    pub(super) fn organisers_without_sign_in(&self) -> Vec<String> {
        let map = self.node.map();
        let blocking = map.mail_servers.values().filter(|it| self.node.dispatcher().blocks_sign_in(it));
        blocking.map(|it| it.organiser.clone()).collect()
    }

    fn unreachable_peers(&self) -> Vec<String> {
        let (cluster, map) = (&self.node.parts.cluster, self.node.map());
        // The map of a node that is joining may list nodes that left long ago.
        map.nodes.keys().filter(|node| cluster.is_member() && cluster.is_silent(**node)).map(u64::to_string).collect()
    }

    /// Includes the accounts that this node cannot open, but not those that are switched off.
    fn failing_payment_accounts(&self) -> Vec<String> {
        let (providers, map) = (&self.node.parts.settings.providers, self.node.map());
        let stored = map.payment_accounts.values().filter(|it| it.is_active && it.kind != PLATFORM);
        let names = stored.map(|it| it.name.as_str()).chain(providers.names());
        names.filter(|name| providers.get(name).is_none_or(|it| it.is_failing())).map(String::from).collect()
    }
}

fn finding(kind: Kind, subject: String) -> ProblemFinding {
    ProblemFinding { kind: kind.name.into(), subject }
}

fn node_finding(kind: Kind) -> ProblemFinding {
    finding(kind, String::new())
}

/// Returns the settings that name a certificate which expires soon, or has expired.
fn expiring_certificates(metrics: &[MetricFamily], apple_left_s: Option<i64>) -> Vec<String> {
    let families = metrics.iter().filter(|family| family.name() == "onsale_certificate_left_seconds");
    let own = families.flat_map(MetricFamily::get_metric).map(|metric| {
        let name = metric.get_label().first().map_or("", |label| label.value());
        (format!("tls ({name})"), metric.get_gauge().get_value())
    });
    let apple = apple_left_s.map(|left_s| ("wallet.apple_certificate".to_owned(), left_s as f64));
    own.chain(apple).filter(|(_, left_s)| *left_s < CERTIFICATE_LEFT_S_MIN).map(|(name, _)| name).collect()
}

/// Returns why the shop inside this node cannot sell.
fn shop_reasons(metrics: &[MetricFamily]) -> Vec<String> {
    metrics
        .iter()
        .filter(|family| family.name() == "onsale_shop_problem")
        .flat_map(MetricFamily::get_metric)
        .filter(|metric| metric.get_gauge().get_value() > 0.0)
        .filter_map(|metric| Some(metric.get_label().first()?.value().to_owned()))
        .collect()
}

/// Returns the problems that the gauges show. `gauge` returns `None` if a component does not run on this node.
fn from_gauges(gauge: impl Fn(&str) -> Option<f64>) -> Vec<Kind> {
    let exceeds = |name: &str, limit: f64| gauge(name).is_some_and(|value| value > limit);
    let space = gauge("onsale_node_disk_free_bytes").zip(gauge("onsale_node_disk_bytes"));
    let is_low = space.is_some_and(|(free, size)| free < FREE_BYTES_MIN.min(size * FREE_SHARE_MIN));
    #[rustfmt::skip] // A table.
    let conditions = [
        (Kind::FENCED, exceeds("onsale_cluster_fenced", 0.0)),
        (Kind::LEASE_EXPIRED, exceeds("onsale_cluster_lease_expired", 0.0)),
        (Kind::DISK_FULL, exceeds("onsale_log_disk_full", 0.0)),
        (Kind::MASTER_KEY, exceeds("onsale_master_key_mismatch", 0.0)),
        (Kind::CLOCK_WRONG, exceeds("onsale_clock_disagrees", 0.0)),
        (Kind::BACKUP_BEHIND, exceeds("onsale_backup_lag_seconds", BACKUP_LAG_S_MAX)),
        (Kind::TRANSACTIONS_STUCK, exceeds("onsale_protocol_oldest_pending_seconds", PENDING_S_MAX)),
        (Kind::DISCREPANCIES, exceeds("onsale_protocol_discrepancies", 0.0)),
        (Kind::DISK_LOW, is_low),
        (Kind::BACKUP_UNTESTED, exceeds("onsale_backup_drill_age_seconds", DRILL_AGE_S_MAX)),
    ];
    conditions.into_iter().filter_map(|(kind, holds)| holds.then_some(kind)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_gauge_exists_and_a_missing_one_is_no_problem() {
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../docs/reference/metrics.md");
        let reference = std::fs::read_to_string(path).unwrap();
        let found = from_gauges(|name| {
            let row = format!("| `{name}` | gauge |  |");
            assert!(reference.contains(&row), "{name}");
            None
        });
        assert!(found.is_empty());
    }

    #[test]
    fn disk_is_low_only_below_both_limits() {
        for (free, size, is_low) in [(3e9, 40e9, true), (5e9, 40e9, false), (90e9, 2e12, false), (0.0, 0.0, false)] {
            let found = from_gauges(|name| match name {
                "onsale_node_disk_free_bytes" => Some(free),
                "onsale_node_disk_bytes" => Some(size),
                _ => None,
            });
            assert_eq!(found.contains(&Kind::DISK_LOW), is_low, "{free} of {size}");
        }
    }

    #[test]
    fn certificate_is_reported_two_weeks_before_it_expires() {
        let options = prometheus::Opts::new("onsale_certificate_left_seconds", "Time left.");
        let (registry, left) = (Registry::new(), prometheus::GaugeVec::new(options, &["certificate"]).unwrap());
        registry.register(Box::new(left.clone())).unwrap();
        left.with_label_values(&["peer"]).set(13.0 * 86_400.0);
        left.with_label_values(&["server"]).set(15.0 * 86_400.0);
        assert_eq!(expiring_certificates(&registry.gather(), Some(-1)), ["tls (peer)", "wallet.apple_certificate"]);
        assert!(expiring_certificates(&[], Some(15 * 86_400)).is_empty());
    }
}
