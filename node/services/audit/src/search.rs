//! Searches audit logs, newest record first, and returns only the records that the caller's role may read.
//!
//! There is no index. A binary search finds the end of the time range, and a backward scan applies the other filters
//! until the page is full or `max_scan` is reached.
//!
//! A `Byline` is the caller and request stored with a change. Searches omit Merkle tree heads.

use std::collections::{BTreeMap, BTreeSet, BinaryHeap};

use onsale_api::audit::line::Line;
use onsale_api::audit::{Kind, Page, Query};
use onsale_api::former_routes::current_path;
use onsale_api::timestamp;
use onsale_auth::role::{Right, Roles};
use onsale_auth::username;
use onsale_core::ids::SaleId;
use onsale_log::v1::Byline;

use crate::log::{AuditLog, Summary};

const PAGE_SIZE: usize = 100;
const PAGE_SIZE_MAX: usize = 1_000;
/// How many further archived events a page with `max_scan` loads, besides those that were active at its start.
const ARCHIVED_PER_PAGE: usize = 8;

/// A record's sort key across all logs: its time, the log's name, and its number.
type SortKey<'a> = (u64, &'a str, u64);

/// A validated query, with the caller's permissions.
#[derive(Clone, Debug)]
pub struct Search {
    query: Query,
    from_ms: u64,
    /// Earlier records belong to later pages, because some logs of their time are not loaded. It is 0 if all are.
    loaded_from_ms: u64,
    /// When each event moved to the caller's organiser. Its earlier records are another organiser's.
    arrivals_ms: BTreeMap<SaleId, u64>,
    /// The exclusive upper bound, as an owned [`SortKey`].
    end: (u64, String, u64),
    page_size: usize,
    role: Roles,
    /// The requested events that the caller may read. `None` selects all records, including those without an event.
    events: Option<BTreeSet<SaleId>>,
    /// Whether the caller is restricted to an organiser. If so, records of deleted events are hidden, because a reused
    /// ID may have belonged to another organiser.
    pub is_bound: bool,
    /// The caller's organiser. Changes to its keys are included in the results.
    pub organiser: Option<String>,
}

impl Search {
    /// Validates a query. `allowed` lists the events of the caller's organiser, if the caller is restricted to one.
    pub fn new(query: Query, role: impl Into<Roles>, allowed: Option<BTreeSet<SaleId>>) -> Result<Search, String> {
        let time = |name: &str, text: &Option<String>| {
            let parse = |text: &String| timestamp::parse(text.trim()).map(|ms| ms.max(0) as u64);
            let invalid = || format!("{name}: must be a date or timestamp, such as 2026-09-01 or 2026-09-01T19:30:00Z");
            text.as_ref().map(|text| parse(text).ok_or_else(invalid)).transpose()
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
        let events = match (query.event_id.map(SaleId), allowed) {
            (Some(id), Some(allowed)) => Some(allowed.into_iter().filter(|other| *other == id).collect()),
            (Some(id), None) => Some([id].into()),
            (None, allowed) => allowed,
        };
        Ok(Search {
            from_ms,
            loaded_from_ms: 0,
            arrivals_ms: BTreeMap::new(),
            query,
            end,
            page_size,
            role: role.into(),
            events,
            is_bound,
            organiser: None,
        })
    }

    pub fn wants_event(&self, event_id: SaleId) -> bool {
        (self.events.as_ref()).is_none_or(|events| events.contains(&event_id))
    }

    /// Hides what happened to an event before it was moved to the caller's organiser.
    pub fn hide_former_organisers(&mut self, cluster_log: &AuditLog) {
        if let Some(organiser) = &self.organiser {
            self.arrivals_ms = cluster_log.arrivals_ms(organiser);
        }
    }

    /// Returns the archived events that this page need not load, given the times of each one's first and last record.
    /// If more than `ARCHIVED_PER_PAGE` of them end within the range, the page stops early, at `loaded_from_ms`.
    pub fn skip_archived(&mut self, periods_ms: &[(SaleId, (u64, u64))]) -> BTreeSet<SaleId> {
        let mut ends_ms = Vec::from_iter(periods_ms.iter().map(|(_, (_, last_ms))| *last_ms));
        ends_ms.retain(|last_ms| (self.from_ms..self.end.0).contains(last_ms));
        ends_ms.sort_unstable();
        if ends_ms.len() > ARCHIVED_PER_PAGE {
            self.loaded_from_ms = ends_ms[ends_ms.len() - ARCHIVED_PER_PAGE];
        }
        let from_ms = self.from_ms.max(self.loaded_from_ms);
        periods_ms
            .iter()
            .filter(|(_, (first_ms, last_ms))| *last_ms < from_ms || *first_ms > self.end.0)
            .map(|(event_id, _)| *event_id)
            .collect()
    }

    /// Searches the logs. The caller must leave out those of events that `wants_event` rejects.
    pub fn run(&self, logs: &[AuditLog]) -> Page {
        let logs = Vec::from_iter(logs.iter().filter(|log| self.wants_log(log)));
        let removals = Vec::from_iter(logs.iter().filter(|_| self.is_bound).map(|log| log.removals()));
        let previous = |log: usize, end: usize| {
            let index = end.checked_sub(1)?;
            let key = sort_key(logs[log], index);
            (key.0 >= self.from_ms.max(self.loaded_from_ms)).then_some((key, log, index))
        };
        // Holds the newest unexamined record of each log.
        let mut heads = BinaryHeap::from_iter((0..logs.len()).filter_map(|log| previous(log, self.end_in(logs[log]))));
        let mut stop = (self.loaded_from_ms > self.from_ms).then_some((self.loaded_from_ms, "", 0));
        let (mut lines, mut examined) = (Vec::new(), 0);
        // Collect one extra record, which shows whether there is another page.
        while lines.len() <= self.page_size
            && let Some((key, log, index)) = heads.pop()
        {
            heads.extend(previous(log, index));
            // A record at or before an event's last removal belongs to an earlier event with that ID. An event that
            // was never removed gives `None`, which is less than any `Some`.
            let is_of_deleted_event = |summary: &Summary| match summary {
                Summary::Change(change) => {
                    removals.get(log).and_then(|events| events.get(&SaleId(change.event_id))) >= Some(&index)
                }
                Summary::Money | Summary::TreeHead => false,
            };
            let summary = logs[log].summary(index);
            if summary.is_some_and(|summary| self.wants(&summary) && !is_of_deleted_event(&summary))
                && let Some(line) = logs[log].line(index)
                // Hide records from before the event came to the caller's organiser. `None` always passes.
                && line.event_id.and_then(|id| self.arrivals_ms.get(&SaleId(id))) <= Some(&key.0)
            {
                lines.push(self.redact(line));
            }
            examined += 1;
            if examined >= self.query.max_scan.unwrap_or(usize::MAX) && !heads.is_empty() {
                stop = Some(key);
                break;
            }
        }
        self.page(lines, stop)
    }

    fn redact(&self, mut line: Line) -> Line {
        if let Some(change) = &mut line.change {
            // Together with a redacted copy of the file, the hash could confirm a guessed promo code.
            let has_codes = change.route.ends_with("/prices") || change.route.ends_with("/policy");
            if has_codes && !self.role.may(Right::ManageEvents) && !self.role.may(Right::ExportAudit) {
                change.body_sha256 = None;
            }
            for text in [&mut change.actor, &mut change.object].into_iter().chain(&mut change.subject) {
                *text = username::strip_own_suffix(text, self.organiser.as_deref()).to_owned();
            }
        }
        line
    }

    /// Merges the pages from several Raft groups into one.
    pub fn merge(&self, pages: Vec<Page>) -> Page {
        // The result is complete only as far back as every group has searched.
        let stop = pages.iter().filter_map(|page| page.next_page.as_deref()).filter_map(parse_page_token).max();
        let stop = stop.as_ref().map(|(at_ms, log, number)| (*at_ms, log.as_str(), *number));
        let mut lines: Vec<Line> = pages.into_iter().flat_map(|page| page.records).collect();
        lines.retain(|line| Some(line_key(line)) >= stop);
        lines.sort_by(|a, b| line_key(b).cmp(&line_key(a)));
        self.page(lines, stop)
    }

    /// `stop` is where the search ended, if that was before the start of the range.
    fn page(&self, mut records: Vec<Line>, stop: Option<SortKey<'_>>) -> Page {
        let has_more = records.len() > self.page_size;
        records.truncate(self.page_size);
        let last = records.last().filter(|_| has_more).map(line_key).or(stop);
        let next_page = last.map(|(at_ms, log, number)| format!("{at_ms}.{number}.{log}"));
        Page { records, next_page, missing_groups: Vec::new() }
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
        let filters_changes = query.actor.is_some() || query.route.is_some() || query.destinations;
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
                    let mut names = username::name_and_subject(name).into_iter().chain([name]);
                    names.any(|name| name.eq_ignore_ascii_case(actor.trim()))
                };
                let is_route = |part: &str| route_contains(&caller.route, part);
                actor.as_deref().is_none_or(is_actor)
                    && route.as_deref().is_none_or(is_route)
                    && (is_own_key || self.wants_event(SaleId(caller.event_id)))
                    && !(self.query.destinations && caller.changed_values.is_empty())
                    && may_read(self.role, caller)
            }
            Summary::Money => true,
            Summary::TreeHead => false,
        }
    }
}

/// Returns whether a record's route contains `part`, either as it was recorded or under its current path.
fn route_contains(route: &str, part: &str) -> bool {
    let (method, pattern) = route.split_once(' ').unwrap_or_default();
    route.contains(part) || current_path(pattern).is_some_and(|path| format!("{method} {path}").contains(part))
}

/// Returns whether a role may read a request's record. It needs the right to read what the request changed, or else the
/// right to make the request.
fn may_read(role: Roles, caller: &Byline) -> bool {
    use Right::*;
    let needed = Right::ALL.into_iter().find(|right| right.name() == caller.right);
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
