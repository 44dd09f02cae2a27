//! The three kinds of trails behind one face: a name, and records that can be read as lines.

use std::collections::BTreeMap;
use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use domain::audit_log::{AuditLog as SaleLog, DELETION, Record};
use domain::command::CommandKind;
use domain::ledger::{Ledger, Posting};
use onsale_api::ledger::{account_name, cause_name, currency_name};
use onsale_api::text::id_text;
use onsale_api::timestamp;
use prost::Message as _;
use proto::channel::v1::RejectionReason;
use proto::cluster::v1::MapRejection;
use proto::log::v1::{AuditRecord, Byline};

use crate::line::{Change, DONE, Leg, Line, Money, Seal, UNKNOWN};

/// The name of the cluster's trail.
pub const CLUSTER: &str = "cluster";

/// A copy of a trail at one moment. It shares its records with the replica.
pub struct AuditLog {
    pub name: String,
    records: Records,
}

enum Records {
    Cluster(cluster::map::Trail),
    Changes(u64, Arc<SaleLog>),
    Money(u64, Arc<SaleLog>),
}

/// The fields that a search compares before it makes a line.
#[allow(clippy::large_enum_variant)] // Only one exists at a time.
pub enum Glance {
    /// `event_id` is that of the record.
    Change(Byline),
    Money,
    Seal,
}

impl AuditLog {
    pub fn of_cluster(trail: cluster::map::Trail) -> AuditLog {
        AuditLog {
            name: CLUSTER.into(),
            records: Records::Cluster(trail),
        }
    }

    /// Returns the trails of an event that have a record. A name ends in the time of the first one, because the id of a
    /// deleted event can come again.
    pub fn of_event(
        event_id: u64,
        trails: &Arc<SaleLog>,
    ) -> impl Iterator<Item = AuditLog> + use<> {
        let changes = trails.record(0).map(|first| AuditLog {
            name: format!("event/{event_id}/changes/{}", first.at_ms),
            records: Records::Changes(event_id, Arc::clone(trails)),
        });
        let money = trails.books.posting(0).map(|first| AuditLog {
            name: books_name(event_id, trails, first.at_ms),
            records: Records::Money(event_id, Arc::clone(trails)),
        });
        changes.into_iter().chain(money)
    }

    pub fn size(&self) -> usize {
        match &self.records {
            Records::Cluster(trail) => trail.len(),
            Records::Changes(_, trails) => trails.records_len(),
            Records::Money(_, trails) => trails.books.postings_len(),
        }
    }

    /// Returns the place of each event's last removal from the map. Only the cluster's trail has any.
    pub fn removals(&self) -> BTreeMap<u64, usize> {
        let Records::Cluster(trail) = &self.records else {
            return BTreeMap::new();
        };
        let records = trail.iter().enumerate();
        records
            .filter(|(_, it)| it.change == "remove_sale" && it.rejection == 0)
            .map(|(at, it)| (byline(&it.byline, it.sale_id).event_id, at))
            .collect()
    }

    pub fn is_money(&self) -> bool {
        matches!(self.records, Records::Money(..))
    }

    /// Returns the log time of a record, counted from 0.
    pub fn at_ms(&self, at: usize) -> Option<u64> {
        Some(match &self.records {
            Records::Cluster(trail) => trail.get(at)?.at_ms,
            Records::Changes(_, trails) => trails.record(at)?.at_ms,
            Records::Money(_, trails) => trails.books.posting(at.try_into().ok()?)?.at_ms,
        })
    }

    pub fn glance(&self, at: usize) -> Option<Glance> {
        Some(match &self.records {
            Records::Cluster(trail) => match trail.get(at)? {
                AuditRecord { seal: Some(_), .. } => Glance::Seal,
                record => Glance::Change(byline(&record.byline, record.sale_id)),
            },
            Records::Changes(event_id, trails) => {
                Glance::Change(byline(&trails.record(at)?.byline, *event_id))
            }
            Records::Money(..) => Glance::Money,
        })
    }

    pub fn line(&self, at: usize) -> Option<Line> {
        let line = match &self.records {
            Records::Cluster(trail) => of_cluster(trail.get(at)?),
            Records::Changes(event_id, trails) => of_command(*event_id, trails.record(at)?),
            Records::Money(event_id, trails) => {
                let posting = trails.books.posting(at.try_into().ok()?)?;
                of_posting(*event_id, &trails.books, posting)
            }
        };
        Some(Line {
            trail: self.name.clone(),
            number: at as u64 + 1,
            at: timestamp::show(self.at_ms(at)? as i64),
            ..line
        })
    }
}

/// Returns the event that a trail's name says.
pub fn event_of(name: &str) -> Option<u64> {
    name.strip_prefix("event/")?.split('/').next()?.parse().ok()
}

/// The meaning of the name of an event's trail. Times are log times.
pub enum Name {
    /// `life` is the time of the first change.
    Changes { life: u64 },
    /// The books of an event in test mode. `life` is that of its changes; 0: the books began before the first change.
    Trial {
        number: u64,
        life: u64,
        began_ms: u64,
    },
}

/// Reads the name of a trail of changes or of a trial's books. Real books are neither.
pub fn read_name(name: &str) -> Option<(u64, Name)> {
    let parts: Vec<&str> = name.split('/').collect();
    let read = match parts[..] {
        ["event", _, "changes", life] => Name::Changes {
            life: life.parse().ok()?,
        },
        ["event", _, trial, life, began_ms] => Name::Trial {
            number: trial.strip_prefix("trial-")?.parse().ok()?,
            life: life.parse().ok()?,
            began_ms: began_ms.parse().ok()?,
        },
        _ => return None,
    };
    Some((event_of(name)?, read))
}

fn books_name(event_id: u64, trails: &SaleLog, began_ms: u64) -> String {
    let Some(trial) = trails.trial else {
        return format!("event/{event_id}/money/{began_ms}");
    };
    // A first change that comes later must not rename books that are sealed.
    let life = trails.record(0).map(|first| first.at_ms);
    let life = life.filter(|life| *life < began_ms).unwrap_or(0);
    format!("event/{event_id}/trial-{trial}/{life}/{began_ms}")
}

/// Reads a byline. `event_id` is 0 where only the call's path can tell the event.
fn byline(bytes: &[u8], event_id: u64) -> Byline {
    let mut byline = Byline::decode(bytes).unwrap_or_default();
    if event_id != 0 {
        byline.event_id = event_id;
    }
    byline
}

fn unless_empty(text: &str) -> Option<String> {
    (!text.is_empty()).then(|| text.to_owned())
}

fn of_change(byline: Byline, command: &str, subject: &str, outcome: &str) -> Line {
    let call = byline.call.as_ref().try_into().map(u128::from_be_bytes);
    let outcome = if byline.is_outcome_unknown {
        UNKNOWN
    } else {
        outcome
    };
    let change = Change {
        actor: byline.actor,
        role: byline.role,
        route: byline.route,
        object: byline.object,
        call: call.map(id_text).unwrap_or_default(),
        body_sha256: unless_empty(&hex::encode(&byline.body_sha256)),
        command: unless_empty(command),
        subject: unless_empty(subject),
        outcome: outcome.to_owned(),
    };
    Line {
        event_id: Some(byline.event_id).filter(|id| *id != 0),
        change: Some(change),
        ..Line::default()
    }
}

fn of_cluster(record: &AuditRecord) -> Line {
    if let Some(seal) = &record.seal {
        let seal = Seal {
            trail: seal.trail.clone(),
            group: seal.group_id,
            size: seal.size,
            root: STANDARD.encode(&seal.root),
        };
        return Line {
            seal: Some(seal),
            ..Line::default()
        };
    }
    let outcome = match record.rejection {
        0 => DONE,
        number => (MapRejection::try_from(number).unwrap_or_default())
            .as_str_name()
            .trim_start_matches("MAP_REJECTION_"),
    };
    let byline = byline(&record.byline, record.sale_id);
    of_change(byline, &record.change, &record.subject, outcome)
}

fn of_command(event_id: u64, record: &Record) -> Line {
    let outcome = match i32::from(record.rejection) {
        0 => DONE,
        number => (RejectionReason::try_from(number).unwrap_or_default())
            .as_str_name()
            .trim_start_matches("REJECTION_REASON_"),
    };
    let command = match record.kind {
        DELETION => "delete_sale",
        kind => CommandKind::from_number(kind).map_or("", |kind| kind.about().name),
    };
    of_change(byline(&record.byline, event_id), command, "", outcome)
}

fn of_posting(event_id: u64, books: &Ledger, posting: &Posting) -> Line {
    let legs = posting.legs.iter().map(|leg| Leg {
        account: account_name(books, leg.account),
        currency: currency_name(leg.currency),
        amount: leg.amount,
    });
    let money = Money {
        cause: cause_name(posting.cause).into(),
        order_id: (posting.order.0 != 0).then(|| id_text(posting.order.0)),
        legs: legs.collect(),
    };
    Line {
        event_id: Some(event_id),
        money: Some(money),
        ..Line::default()
    }
}
