//! Searches audit logs, newest record first, and returns only the records that the caller's role may read.
//!
//! There is no index. A binary search finds the end of the time range, and a backward scan applies the other filters
//! until the page is full.
//!
//! A `Byline` is the caller and request stored with a change. A `Seal` is a Merkle tree head, which searches omit.

use std::collections::{BTreeMap, BTreeSet};

use onsale_api::aliases::route_contains;
use onsale_api::timestamp;
use onsale_auth::role::{Right, Roles};
use onsale_auth::username;
use proto::log::v1::Byline;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::line::Line;
use crate::log::{AuditLog, Summary};

const PAGE_SIZE: usize = 100;
const PAGE_SIZE_MAX: usize = 1_000;

/// Search the audit log. A record must match every filter.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema, clap::Args)]
#[serde(deny_unknown_fields)]
pub struct Query {
    /// Only records at or after this time, such as 2026-09-01 or 2026-09-01T19:30+02:00.
    #[arg(long)]
    pub from: Option<String>,
    /// Only records before this time.
    #[arg(long)]
    pub until: Option<String>,
    /// Only changes made by this key ID or username.
    #[arg(long)]
    pub actor: Option<String>,
    /// Only changes whose route contains this text, such as `/prices` or `DELETE`.
    #[arg(long)]
    pub route: Option<String>,
    /// Only records of this event. A deleted event can still be found by its ID.
    #[arg(long = "event", value_name = "EVENT")]
    pub event_id: Option<u64>,
    /// Only changes made by users, or only ledger postings.
    #[arg(long, value_enum)]
    pub kind: Option<Kind>,
    /// Only the audit logs that this group stores. Group 0 stores the cluster's.
    #[arg(skip)]
    pub group: Option<u32>,
    /// The `next_page` token of the previous page.
    #[arg(long)]
    pub page: Option<String>,
    /// Records per page, from 1 to 1,000. The default is 100.
    #[arg(long)]
    pub page_size: Option<usize>,
}

#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, clap::ValueEnum,
)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "AuditKind")]
pub enum Kind {
    #[value(help = "Changes that people and programs made")]
    Changes,
    #[value(help = "Ledger postings")]
    Money,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "AuditPage")]
pub struct Page {
    /// The matching records, newest first.
    pub records: Vec<Line>,
    /// The token for the next page. Absent on the last page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_page: Option<String>,
}

/// A record's sort key across all logs: its time, the log's name, and its number.
type SortKey<'a> = (u64, &'a str, u64);

/// A validated query, with the caller's permissions.
#[derive(Clone, Debug)]
pub struct Search {
    query: Query,
    from_ms: u64,
    /// The exclusive upper bound, as an owned [`SortKey`].
    end: (u64, String, u64),
    page_size: usize,
    role: Roles,
    /// The requested events that the caller may read. `None` selects all records, including those without an event.
    events: Option<BTreeSet<u64>>,
    /// Whether the caller is restricted to an organiser. If so, records of deleted events are hidden, because a reused
    /// ID may have belonged to another organiser.
    pub is_bound: bool,
    /// The caller's organiser. Changes to its keys are included in the results.
    pub organiser: Option<String>,
}

impl Search {
    /// Validates a query. `allowed` lists the events of the caller's organiser, if the caller is restricted to one.
    pub fn new(
        query: Query,
        role: impl Into<Roles>,
        allowed: Option<BTreeSet<u64>>,
    ) -> Result<Search, String> {
        let time = |name: &str, text: &Option<String>| {
            let parse = |text: &String| timestamp::parse(text.trim()).map(|ms| ms.max(0) as u64);
            let invalid = || {
                format!(
                    "{name}: must be a date or timestamp, such as 2026-09-01 or \
                 2026-09-01T19:30:00Z"
                )
            };
            text.as_ref()
                .map(|text| parse(text).ok_or_else(invalid))
                .transpose()
        };
        let until_ms = time("until", &query.until)?.unwrap_or(u64::MAX);
        let from_ms = time("from", &query.from)?.unwrap_or(0);
        // The empty name sorts first, so this excludes every record at `until_ms`. A page token moves the bound back to
        // the last record of the previous page.
        let mut end = (until_ms, String::new(), 0);
        if let Some(page) = &query.page {
            let invalid = "page: must be the next_page value of an earlier response";
            end = end.min(parse_page_token(page).ok_or(invalid)?);
        }
        let page_size = query.page_size.unwrap_or(PAGE_SIZE);
        if !(1..=PAGE_SIZE_MAX).contains(&page_size) {
            return Err(format!("page_size: must be 1 to {PAGE_SIZE_MAX}"));
        }
        let is_bound = allowed.is_some();
        let events = match (query.event_id, allowed) {
            (Some(id), Some(allowed)) => Some(allowed.into_iter().filter(|it| *it == id).collect()),
            (Some(id), None) => Some([id].into()),
            (None, allowed) => allowed,
        };
        Ok(Search {
            from_ms,
            query,
            end,
            page_size,
            role: role.into(),
            events,
            is_bound,
            organiser: None,
        })
    }

    pub fn wants_event(&self, event_id: u64) -> bool {
        (self.events.as_ref()).is_none_or(|events| events.contains(&event_id))
    }

    /// Searches the logs. The caller must leave out those of events that `wants_event` rejects.
    pub fn run(&self, logs: &[AuditLog]) -> Page {
        // Collect one extra record, which shows whether there is another page.
        let mut found: BTreeMap<SortKey<'_>, &AuditLog> = BTreeMap::new();
        for log in logs.iter().filter(|log| self.wants_log(log)) {
            let removals = if self.is_bound {
                log.removals()
            } else {
                BTreeMap::new()
            };
            for index in (0..self.end_in(log)).rev() {
                let key = sort_key(log, index);
                let is_full = found.len() > self.page_size;
                let oldest = found.keys().next().filter(|_| is_full);
                // The scan goes back in time, so stop before the range, or once a record is too old to enter the full
                // page.
                if key.0 < self.from_ms || oldest.is_some_and(|oldest| key < *oldest) {
                    break;
                }
                // A record at or before an event's last removal belongs to an earlier event with that ID. An event that
                // was never removed gives `None`, which is less than any `Some`.
                let is_of_deleted_event = |summary: &Summary| match summary {
                    Summary::Change(change) => removals.get(&change.event_id) >= Some(&index),
                    Summary::Money | Summary::Seal => false,
                };
                let summary = log.summary(index);
                if summary.is_some_and(|it| self.wants(&it) && !is_of_deleted_event(&it)) {
                    found.insert(key, log);
                    if is_full {
                        found.pop_first();
                    }
                }
            }
        }
        let lines = found.into_iter().rev();
        let lines = lines.filter_map(|((.., number), log)| log.line(number as usize - 1));
        self.page(lines.map(|line| self.redact(line)).collect(), false)
    }

    /// Removes the parts of a record that the caller may not see.
    fn redact(&self, mut line: Line) -> Line {
        if let Some(change) = &mut line.change {
            // Together with a redacted copy of the file, the hash could confirm a guessed promo code.
            let has_codes = change.route.ends_with("/prices") || change.route.ends_with("/policy");
            if has_codes
                && !self.role.may(Right::ManageEvents)
                && !self.role.may(Right::ExportAudit)
            {
                change.body_sha256 = None;
            }
            for text in [&mut change.actor, &mut change.object]
                .into_iter()
                .chain(&mut change.subject)
            {
                *text = username::strip_own_suffix(text, self.organiser.as_deref()).to_owned();
            }
        }
        line
    }

    /// Merges the pages from several Raft groups into one.
    pub fn merge(&self, pages: Vec<Page>) -> Page {
        let has_more = pages.iter().any(|page| page.next_page.is_some());
        let mut lines: Vec<Line> = pages.into_iter().flat_map(|page| page.records).collect();
        lines.sort_by(|a, b| line_key(b).cmp(&line_key(a)));
        self.page(lines, has_more)
    }

    fn page(&self, mut records: Vec<Line>, has_more: bool) -> Page {
        let has_more = has_more || records.len() > self.page_size;
        records.truncate(self.page_size);
        let last = records.last().filter(|_| has_more).map(line_key);
        let next_page = last.map(|(at_ms, log, number)| format!("{at_ms}.{number}.{log}"));
        Page { records, next_page }
    }

    /// Returns the number of records in a log that sort before `self.end`.
    fn end_in(&self, log: &AuditLog) -> usize {
        let end = (self.end.0, &*self.end.1, self.end.2);
        let (mut low, mut high) = (0, log.size());
        while low < high {
            let middle = low.midpoint(high);
            if sort_key(log, middle) < end {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        low
    }

    fn wants_log(&self, log: &AuditLog) -> bool {
        let query = &self.query;
        if !log.is_money() {
            return query.kind != Some(Kind::Money);
        }
        // Ledger postings have no actor or route, so either filter excludes them all.
        let filters_changes = query.actor.is_some() || query.route.is_some();
        query.kind != Some(Kind::Changes) && !filters_changes && self.role.may(Right::ReadMoney)
    }

    fn wants(&self, summary: &Summary) -> bool {
        let Query { actor, route, .. } = &self.query;
        match summary {
            Summary::Change(caller) => {
                let organiser = self.organiser.as_deref();
                // Changes to the organiser's own keys have no event, but are shown unless the query names one.
                let is_own_key = self.query.event_id.is_none()
                    && !caller.organiser.is_empty()
                    && organiser == Some(&caller.organiser);
                let name = username::strip_own_suffix(&caller.actor, organiser);
                let is_actor = |actor: &str| {
                    actor == name || username::name_and_subject(name).contains(&actor)
                };
                let is_route = |part: &str| route_contains(&caller.route, part);
                actor.as_deref().is_none_or(is_actor)
                    && route.as_deref().is_none_or(is_route)
                    && (is_own_key || self.wants_event(caller.event_id))
                    && may_read(self.role, caller)
            }
            Summary::Money => true,
            Summary::Seal => false,
        }
    }
}

/// Returns whether a role may read a request's record. It needs the right to read what the request changed, or else the
/// right to make the request.
fn may_read(role: Roles, caller: &Byline) -> bool {
    use Right::*;
    let needed = Right::ALL.into_iter().find(|it| it.name() == caller.right);
    let read_right = needed.map(|needed| match needed {
        ManageEvents | PauseSales => ReadEvents,
        Sell | SellAtCounter | ManageOrders | CheckTickets => ReadOrders,
        Refund | KeepBooks => ReadMoney,
        ManagePartners => ReadPartners,
        ManageKeys => ReadKeys,
        ManageNodes => ReadNodes,
        other => other,
    });
    role.may(ExportAudit) || read_right.is_some_and(|right| role.may(right))
}

fn sort_key(log: &AuditLog, index: usize) -> SortKey<'_> {
    (log.at_ms(index).unwrap_or(0), &log.name, index as u64 + 1)
}

fn line_key(line: &Line) -> SortKey<'_> {
    let at_ms = timestamp::parse(&line.at).unwrap_or(0);
    (at_ms as u64, &line.trail, line.number)
}

fn parse_page_token(page: &str) -> Option<(u64, String, u64)> {
    let mut parts = page.splitn(3, '.');
    let (at_ms, number) = (parts.next()?.parse().ok()?, parts.next()?.parse().ok()?);
    Some((at_ms, parts.next()?.to_owned(), number))
}
