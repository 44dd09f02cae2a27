//! A common interface to the three kinds of audit log: the cluster's, an event's changes, and an event's ledger.
//!
//! A change is stored with a `Byline`, which identifies the caller and the request. The export format calls an audit
//! log a *trail*, a Merkle tree head a *seal*, and a run in test mode a *trial*.

use std::collections::BTreeMap;
use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use onsale_api::audit::line::{Change, DONE, Leg, Line, Money, TreeHead, UNKNOWN};
use onsale_api::ledger::{account_name, cause_name, currency_name};
use onsale_api::text::id_text;
use onsale_api::timestamp;
use onsale_core::ids::SaleId;
use onsale_domain::command::CommandKind;
use onsale_domain::money::ledger::{Ledger, Posting};
use onsale_domain::sale::audit_log::{AuditLog as SaleLog, DELETION, Record};
use onsale_log::peer::v1::MapRejection;
use onsale_log::v1::{AuditRecord, Byline};
use onsale_proto::channel::v1::RejectionReason;
use prost::Message as _;

/// The name of the cluster's audit log.
pub const CLUSTER: &str = "cluster";

/// A snapshot of an audit log. It shares its records with the replica.
pub struct AuditLog {
    pub name: String,
    records: Records,
}

enum Records {
    Cluster(onsale_map::RootAuditLog),
    Changes(SaleId, Arc<SaleLog>),
    Money(SaleId, Arc<SaleLog>),
}

/// The part of a record that a search filters on. It is cheaper to read than a [`Line`].
#[allow(clippy::large_enum_variant)] // Only one exists at a time.
pub enum Summary {
    /// A change, with the `event_id` of its record.
    Change(Byline),
    Money,
    TreeHead,
}

impl AuditLog {
    pub fn of_cluster(log: onsale_map::RootAuditLog) -> AuditLog {
        AuditLog { name: CLUSTER.into(), records: Records::Cluster(log) }
    }

    /// Returns an event's non-empty logs. Each name ends with the time of the first record, because a deleted event's
    /// ID can be reused.
    pub fn of_event(event_id: SaleId, log: &Arc<SaleLog>) -> impl Iterator<Item = AuditLog> + use<> {
        let changes = log.record(0).map(|first| AuditLog {
            name: format!("event/{event_id}/changes/{}", first.at_ms),
            records: Records::Changes(event_id, Arc::clone(log)),
        });
        let money = log.ledger.posting(0).map(|first| AuditLog {
            name: ledger_name(event_id, log, first.at_ms),
            records: Records::Money(event_id, Arc::clone(log)),
        });
        changes.into_iter().chain(money)
    }

    pub fn size(&self) -> usize {
        match &self.records {
            Records::Cluster(log) => log.len(),
            Records::Changes(_, log) => log.records_len(),
            Records::Money(_, log) => log.ledger.postings_len(),
        }
    }

    /// Returns, for each event, the index of its last removal from the cluster map. Only the cluster's log has any.
    pub fn removals(&self) -> BTreeMap<SaleId, usize> {
        let Records::Cluster(log) = &self.records else { return BTreeMap::new() };
        log.iter()
            .enumerate()
            .filter(|(_, record)| record.change == "remove_sale" && record.rejection == 0)
            .map(|(index, record)| (SaleId(decode_caller(&record.principal, SaleId(record.sale_id)).event_id), index))
            .collect()
    }

    /// Returns when each event last left an organiser other than this one. Only the cluster's log has any.
    pub(crate) fn arrivals_ms(&self, organiser: &str) -> BTreeMap<SaleId, u64> {
        let Records::Cluster(log) = &self.records else { return BTreeMap::new() };
        // Only a description that moves the event is tagged, with the organiser that it leaves.
        log.iter()
            .filter(|record| record.change == "describe_sale" && record.rejection == 0)
            .filter(|record| !["", organiser].contains(&decode_caller(&record.principal, SaleId(0)).organiser.as_str()))
            .map(|record| (SaleId(record.sale_id), record.at_ms))
            .collect()
    }

    pub(crate) fn is_money(&self) -> bool {
        matches!(self.records, Records::Money(..))
    }

    /// Returns the log time of the record at a zero-based index.
    pub fn at_ms(&self, index: usize) -> Option<u64> {
        Some(match &self.records {
            Records::Cluster(log) => log.get(index)?.at_ms,
            Records::Changes(_, log) => log.record(index)?.at_ms,
            Records::Money(_, log) => log.ledger.posting(index.try_into().ok()?)?.at_ms,
        })
    }

    pub fn summary(&self, index: usize) -> Option<Summary> {
        Some(match &self.records {
            Records::Cluster(log) => match log.get(index)? {
                AuditRecord { tree_head: Some(_), .. } => Summary::TreeHead,
                record => Summary::Change(decode_caller(&record.principal, SaleId(record.sale_id))),
            },
            Records::Changes(event_id, log) => Summary::Change(decode_caller(&log.record(index)?.principal, *event_id)),
            Records::Money(..) => Summary::Money,
        })
    }

    pub fn line(&self, index: usize) -> Option<Line> {
        let line = match &self.records {
            Records::Cluster(log) => cluster_line(log.get(index)?),
            Records::Changes(event_id, log) => command_line(*event_id, log.record(index)?),
            Records::Money(event_id, log) => {
                let posting = log.ledger.posting(index.try_into().ok()?)?;
                posting_line(*event_id, &log.ledger, posting)
            }
        };
        Some(Line {
            trail: self.name.clone(),
            number: index as u64 + 1,
            at: timestamp::format(self.at_ms(index)? as i64),
            ..line
        })
    }
}

pub fn event_of(name: &str) -> Option<SaleId> {
    name.strip_prefix("event/")?.split('/').next()?.parse().ok()
}

/// The parsed name of an event's audit log. Times are log times.
pub enum Name {
    /// The log of changes. `created_ms` is the time of the first change, which identifies this incarnation of the
    /// event.
    Changes { created_ms: u64 },
    /// The ledger of one test run of an event in test mode. `created_ms` is that of the event's changes, or 0 if the
    /// ledger began before the first change.
    TestRun { number: u64, created_ms: u64, began_ms: u64 },
}

/// Parses the name of a change log or a test ledger. Returns `None` for a real ledger.
pub(crate) fn read_name(name: &str) -> Option<(SaleId, Name)> {
    let parts: Vec<&str> = name.split('/').collect();
    let parsed = match parts[..] {
        ["event", _, "changes", created_ms] => Name::Changes { created_ms: created_ms.parse().ok()? },
        ["event", _, run, created_ms, began_ms] => Name::TestRun {
            number: run.strip_prefix("trial-")?.parse().ok()?,
            created_ms: created_ms.parse().ok()?,
            began_ms: began_ms.parse().ok()?,
        },
        _ => return None,
    };
    Some((event_of(name)?, parsed))
}

fn ledger_name(event_id: SaleId, log: &SaleLog, began_ms: u64) -> String {
    let Some(run) = log.test_run else { return format!("event/{event_id}/money/{began_ms}") };
    // A ledger's name must stay fixed once it has a tree head. So use 0, not the time of the event's first change,
    // unless that change preceded the ledger.
    let created_ms = log.record(0).map(|first| first.at_ms);
    let created_ms = created_ms.filter(|created_ms| *created_ms < began_ms).unwrap_or(0);
    format!("event/{event_id}/trial-{run}/{created_ms}/{began_ms}")
}

/// Decodes a record's caller. A non-zero `event_id` overrides the one that was taken from the request's path.
fn decode_caller(bytes: &[u8], event_id: SaleId) -> Byline {
    let mut caller = Byline::decode(bytes).unwrap_or_default();
    // An organiser's actor is not an event. Its records name the organiser instead.
    if event_id != SaleId(0) && !event_id.is_organiser() {
        caller.event_id = event_id.0;
    }
    caller
}

fn non_empty(text: &str) -> Option<String> {
    (!text.is_empty()).then(|| text.to_owned())
}

fn change_line(caller: Byline, command: &str, subject: &str, outcome: &str) -> Line {
    let call = caller.call.as_ref().try_into().map(u128::from_be_bytes);
    let outcome = if caller.is_outcome_unknown {
        UNKNOWN
    } else if caller.refusal.is_empty() {
        outcome
    } else {
        &caller.refusal
    };
    let mut parts = vec![subject, caller.changed_values.as_str()];
    parts.retain(|part| !part.is_empty());
    let subject = parts.join("; ");
    let change = Change {
        actor: caller.actor,
        role: caller.role,
        route: caller.route,
        object: caller.object,
        call: call.map(id_text).unwrap_or_default(),
        body_sha256: non_empty(&hex::encode(&caller.body_sha256)),
        command: non_empty(command),
        subject: non_empty(&subject),
        outcome: outcome.to_owned(),
    };
    Line { event_id: Some(caller.event_id).filter(|id| *id != 0), change: Some(change), ..Line::default() }
}

fn cluster_line(record: &AuditRecord) -> Line {
    if let Some(head) = &record.tree_head {
        let head = TreeHead {
            trail: head.log_name.clone(),
            group: head.group_id,
            size: head.size,
            root: STANDARD.encode(&head.root),
        };
        return Line { seal: Some(head), ..Line::default() };
    }
    let outcome = match record.rejection {
        0 => DONE,
        number => MapRejection::try_from(number).unwrap_or_default().as_str_name().trim_start_matches("MAP_REJECTION_"),
    };
    let caller = decode_caller(&record.principal, SaleId(record.sale_id));
    change_line(caller, &record.change, &record.subject, outcome)
}

fn command_line(event_id: SaleId, record: &Record) -> Line {
    let outcome = match i32::from(record.rejection) {
        0 => DONE,
        number => (RejectionReason::try_from(number).unwrap_or_default())
            .as_str_name()
            .trim_start_matches("REJECTION_REASON_"),
    };
    let command = match record.kind {
        DELETION => "delete_sale",
        kind => match CommandKind::from_number(kind) {
            // A change of policy keeps its released name.
            Some(CommandKind::SetPolicyWithOptions) => CommandKind::SetPolicy.about().name,
            kind => kind.map_or("", |kind| kind.about().name),
        },
    };
    let caller = decode_caller(&record.principal, event_id);
    let subject = subject_of(record.kind, &caller).unwrap_or_default();
    change_line(caller, command, &subject, outcome)
}

/// Names the cash session or hall that a command changed. A new session's ID is the request's idempotency key.
fn subject_of(kind: u8, caller: &Byline) -> Option<String> {
    let noun = match CommandKind::from_number(kind)? {
        CommandKind::AppendToTill => "till",
        CommandKind::CreateMailing | CommandKind::CancelMailing | CommandKind::ResumeMailing => "mailing",
        CommandKind::PutHall | CommandKind::RemoveHall => "hall",
        CommandKind::WithdrawConsents | CommandKind::ChangeTags if caller.object.contains("/customers/") => "customer",
        CommandKind::MergeCustomers | CommandKind::SeparateCustomer => "customer",
        _ => return None,
    };
    let id = match caller.object.split('/').nth(3) {
        Some(id) => id.to_owned(),
        None => id_text(u128::from_be_bytes(*caller.call.first_chunk()?)),
    };
    Some(format!("{noun} {id}"))
}

fn posting_line(event_id: SaleId, ledger: &Ledger, posting: &Posting) -> Line {
    let legs = posting.legs.iter().map(|leg| Leg {
        account: account_name(ledger, leg.account),
        currency: currency_name(leg.currency),
        amount: leg.amount,
    });
    let money = Money {
        cause: cause_name(posting.cause).into(),
        order_id: (posting.order.0 != 0).then(|| id_text(posting.order.0)),
        legs: legs.collect(),
    };
    Line { event_id: Some(event_id.0), money: Some(money), ..Line::default() }
}
