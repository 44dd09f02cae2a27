//! Reports the few problems that an operator must know about even without a monitoring system.
//!
//! ```text
//! detect (this node) ──► gossip ──► the list (all nodes) ──┬─► the console and `ctl top`
//!                                                          └─► schedule ──► emails
//! ```
//!
//! Nothing here writes to the log or is timed by the wall clock, because either may be the problem.

mod detect;
mod emails;
mod money;
mod schedule;
mod test_accounts;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use futures::FutureExt as _;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operations::platform::problems::ListProblems;
use onsale_api::platform_problems::{PlatformProblem, PlatformProblems};
use onsale_core::ids::SaleId;
use onsale_log::peer::v1::ProblemReport;
use onsale_post::Language;
use prometheus::Registry;
use tokio::time::Instant;

use self::emails::Recipients;
use crate::PlatformAdmin;

const POLL_INTERVAL: Duration = Duration::from_secs(3);

pub(crate) fn routes(routes: &mut Routes<'_, PlatformAdmin>) {
    routes.add(PlatformAdmin::get_problems);
}

/// A kind of problem. Its texts are the table `problem_NAME` of the language files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Kind {
    name: &'static str,
    is_urgent: bool,
}

macro_rules! kinds {
    ($($constant:ident $name:literal $is_urgent:literal,)+) => {
        impl Kind {
            $(const $constant: Kind = Kind { name: $name, is_urgent: $is_urgent };)+
            const ALL: &[Kind] = &[$(Kind::$constant),+];
        }
    };
}

// The columns are the constant, the name, and whether it is urgent. Causes come before their effects.
kinds! {
    FENCED "fenced" true,
    LEASE_EXPIRED "lease_expired" true,
    DISK_FULL "disk_full" true,
    MASTER_KEY "master_key" true,
    NODE_DOWN "node_down" true,
    SALES_STOPPED "sales_stopped" true,
    CLOCK_PROVISIONAL "clock_provisional" true,
    CLOCK_WRONG "clock_wrong" true,
    CERTIFICATE_FAILING "certificate_failing" true,
    RECOVERY_WAITING "recovery_waiting" true,
    SHOP_CANNOT_SELL "shop_cannot_sell" true,
    TEST_ACCOUNT "test_account" true,
    PAYMENTS_FAILING "payments_failing" true,
    PAYMENTS_UNCONFIRMED "payments_unconfirmed" true,
    PAYMENT_WEBHOOKS "payment_webhooks" true,
    REFUNDS_FAILING "refunds_failing" true,
    MONEY_UNMATCHED "money_unmatched" true,
    PROVIDER_DIFFERENCES "provider_differences" true,
    PROVIDER_UNREAD "provider_unread" true,
    EMAIL_FAILING "email_failing" true,
    SIGN_IN_OFF "sign_in_off" true,
    WEBHOOK_DISABLED "webhook_disabled" true,
    BACKUP_BEHIND "backup_behind" true,
    TRANSACTIONS_STUCK "transactions_stuck" true,
    RECOVERY_DECISIONS "recovery_decisions" true,
    DISCREPANCIES "discrepancies" true,
    REHEARSAL_FAILED "rehearsal_failed" true,
    EVENT_CLOCK_AHEAD "event_clock_ahead" false,
    CERTIFICATE_EXPIRING "certificate_expiring" false,
    FONT_MISSING "font_missing" false,
    DISK_LOW "disk_low" false,
    NO_BACKUP "no_backup" false,
    PLAIN_BACKUP "plain_backup" false,
    NO_RECOVERY_FILE "no_recovery_file" false,
    BACKUP_UNTESTED "backup_untested" false,
}

/// Names the events behind `FONT_MISSING` for their organisers. It is not listed or emailed by itself.
const EVENT_WITHOUT_FONT: Kind = Kind { name: "event_without_font", is_urgent: false };

/// Names the copies from before a migration for the unsafe settings. It is not listed or emailed either.
const MIGRATION_COPY: Kind = Kind { name: "migration_copy", is_urgent: false };

pub struct Settings {
    pub registry: Registry,
    pub recipients: Recipients,
    /// The language of the emails.
    pub language: String,
    /// The file that records the sent emails across a restart.
    pub file: PathBuf,
}

#[derive(Default)]
pub(crate) struct State {
    recipients: OnceLock<Recipients>,
    failing_certificates: Mutex<BTreeSet<String>>,
    email_error: Mutex<Option<(String, Instant)>>,
}

/// The merged reports of all nodes about one kind of problem. Both sets are empty if nothing is wrong.
#[derive(Default)]
struct Findings {
    nodes: BTreeSet<u64>,
    /// The things affected, such as node IDs or account names.
    subjects: BTreeSet<String>,
}

impl PlatformAdmin {
    /// Starts the tasks that detect and email problems. They are separate, so a slow mail server hides nothing.
    pub fn watch_problems(self: &Arc<Self>, settings: Settings) {
        self.problems.recipients.get_or_init(|| settings.recipients);
        tokio::spawn(Arc::clone(self).detect_problems(settings.registry).boxed());
        tokio::spawn(Arc::clone(self).email_problems(settings.language, settings.file).boxed());
    }

    async fn get_problems(&self, _: &Call, ListProblems { query }: ListProblems) -> Answer<PlatformProblems> {
        Ok(self.list_problems(&query.language))
    }

    pub(crate) fn list_problems(&self, language: &str) -> PlatformProblems {
        let language = self.node.dispatcher().resources().languages.find(language);
        let reports = self.node.parts.cluster.problem_reports();
        let problems = Kind::ALL.iter().filter_map(|kind| {
            let found = kind.find(&reports);
            (!found.nodes.is_empty()).then(|| self.describe_problem(*kind, &found, language))
        });
        PlatformProblems { problems: problems.collect(), emails: self.problem_emails() }
    }

    /// Returns the events whose PDFs have lacked a font on any node.
    pub(crate) fn events_without_font(&self) -> BTreeSet<SaleId> {
        let found = EVENT_WITHOUT_FONT.find(&self.node.parts.cluster.problem_reports());
        found.subjects.iter().filter_map(|id| id.parse().ok()).collect()
    }

    /// Returns each node that still has the copy of its data from before a migration, with the copy's path.
    pub(crate) fn migration_copies(&self) -> Vec<(u64, String)> {
        let mut copies = Vec::new();
        for (node, report) in &self.node.parts.cluster.problem_reports() {
            let found = report.findings.iter().filter(|it| it.kind == MIGRATION_COPY.name);
            copies.extend(found.map(|it| (*node, it.subject.clone())));
        }
        copies
    }

    fn describe_problem(&self, kind: Kind, found: &Findings, language: &Language) -> PlatformProblem {
        let map = self.node.map();
        kind.describe(found, language, |id| {
            let name = format!("{} #{id}", map.sales.get(&id.0)?.name);
            Some(if kind == Kind::REHEARSAL_FAILED {
                format!("{name} ({})", self.failed_step_titles(id, language))
            } else {
                name
            })
        })
    }
}

impl Kind {
    fn find(self, reports: &BTreeMap<u64, ProblemReport>) -> Findings {
        let mut found = Findings::default();
        for (node, report) in reports {
            for finding in report.findings.iter().filter(|it| it.kind == self.name) {
                found.nodes.insert(*node);
                found.subjects.insert(finding.subject.clone());
            }
        }
        found
    }

    fn describe(
        self,
        found: &Findings,
        language: &Language,
        name_event: impl Fn(SaleId) -> Option<String>,
    ) -> PlatformProblem {
        let subjects = Vec::from_iter(found.subjects.iter().filter(|it| !it.is_empty()).cloned());
        let nodes = Vec::from_iter(found.nodes.iter().map(u64::to_string));
        let nodes = name_nodes(&nodes, language);
        let names = if self == Kind::NODE_DOWN {
            name_nodes(&subjects, language)
        } else if self == Kind::SHOP_CANNOT_SELL {
            language.list(&Vec::from_iter(subjects.iter().map(|it| explain_shop(it, language))))
        } else if [Kind::TEST_ACCOUNT, Kind::MONEY_UNMATCHED, Kind::REHEARSAL_FAILED].contains(&self) {
            language.list(&Vec::from_iter(subjects.iter().map(|id| {
                let name = id.parse::<SaleId>().ok().and_then(&name_event);
                name.unwrap_or_else(|| format!("#{id}"))
            })))
        } else {
            language.list(&subjects)
        };
        let values = [("nodes", nodes.as_str()), ("subjects", names.as_str())];
        let text = |part: &str| language.fill(&format!("problem_{}.{part}", self.name), &values);
        PlatformProblem {
            kind: self.name.into(),
            urgent: self.is_urgent,
            nodes: found.nodes.iter().copied().collect(),
            subjects,
            title: text("title"),
            cause: text("cause"),
            remedy: text("remedy"),
        }
    }
}

fn name_nodes(ids: &[String], language: &Language) -> String {
    let key = if ids.len() == 1 { "problem.node" } else { "problem.nodes" };
    language.fill(key, &[("ids", &language.list(ids))])
}

fn explain_shop<'a>(reason: &str, language: &'a Language) -> &'a str {
    let key = format!("problem_shop_cannot_sell.{reason}");
    language.text(if language.has(&key) { &key } else { "problem_shop_cannot_sell.other" })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_are_named_unless_they_are_gone() {
        let (languages, mut found) = (onsale_post::Languages::default(), Findings::default());
        found.subjects.extend(["1", "2"].map(String::from));
        for kind in [Kind::TEST_ACCOUNT, Kind::MONEY_UNMATCHED, Kind::REHEARSAL_FAILED] {
            let problem = kind.describe(&found, languages.find("en"), |id| (id.0 == 1).then(|| "Gala".to_owned()));
            assert!(problem.cause.contains("Gala, #2"), "{}", problem.cause);
            assert_eq!(problem.subjects, ["1", "2"]);
        }
    }

    #[test]
    fn every_kind_has_a_cause_and_a_remedy() {
        let languages = onsale_post::Languages::default();
        for kind in Kind::ALL {
            let problem = kind.describe(&Findings::default(), languages.find("en"), |_| None);
            assert!(problem.cause.ends_with('.'), "{kind:?}");
            assert!(problem.remedy.ends_with('.'), "{kind:?}");
        }
    }
}
