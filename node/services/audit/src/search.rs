//! Searches trails, the newest record first, and shows a caller only what their role may read.
//!
//! There is no index: time is found by bisection, and the rest by reading bylines until a page is full.

use std::collections::{BTreeMap, BTreeSet};

use onsale_api::timestamp;
use onsale_auth::role::{Right, Roles};
use onsale_auth::username;
use proto::log::v1::Byline;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::line::Line;
use crate::log::{AuditLog, Glance};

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

/// The place of a record among all: log time, trail, number.
type Place<'a> = (u64, &'a str, u64);

/// A query that was found sound, and its caller.
#[derive(Clone, Debug)]
pub struct Search {
    query: Query,
    from_ms: u64,
    /// Records stand before this place.
    end: (u64, String, u64),
    page_size: usize,
    role: Roles,
    /// The events whose records are wanted and may be read; `None`: all, and the records of no event.
    events: Option<BTreeSet<u64>>,
    /// The caller is bound to an organiser. A deleted event with the id of one of theirs may have been another's.
    pub is_bound: bool,
    /// The caller's organiser, which also finds the changes to its keys.
    pub organiser: Option<String>,
}

impl Search {
    /// `own` are the events of the caller's organiser, if the caller is bound to one. An error says what is wrong.
    pub fn new(
        query: Query,
        role: impl Into<Roles>,
        own: Option<BTreeSet<u64>>,
    ) -> Result<Search, String> {
        let moment = |name: &str, text: &Option<String>| {
            let read = |text: &String| timestamp::read(text.trim()).map(|ms| ms.max(0) as u64);
            let bad = || {
                format!(
                    "{name}: must be a date or timestamp, such as 2026-09-01 or \
                 2026-09-01T19:30:00Z"
                )
            };
            text.as_ref()
                .map(|text| read(text).ok_or_else(bad))
                .transpose()
        };
        let until_ms = moment("until", &query.until)?.unwrap_or(u64::MAX);
        let from_ms = moment("from", &query.from)?.unwrap_or(0);
        let mut end = (until_ms, String::new(), 0);
        if let Some(page) = &query.page {
            end = end.min(
                read_place(page)
                    .ok_or("page: must be the next_page value of an earlier response")?,
            );
        }
        let page_size = query.page_size.unwrap_or(PAGE_SIZE);
        if !(1..=PAGE_SIZE_MAX).contains(&page_size) {
            return Err(format!("page_size: must be 1 to {PAGE_SIZE_MAX}"));
        }
        let is_bound = own.is_some();
        let events = match (query.event_id, own) {
            (Some(id), Some(own)) => Some(own.into_iter().filter(|own| *own == id).collect()),
            (Some(id), None) => Some([id].into()),
            (None, own) => own,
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

    /// Searches trails. Those of events must be of events that `wants_event` has chosen.
    pub fn run(&self, trails: &[AuditLog]) -> Page {
        // One more than a page, which tells that there is another.
        let mut found: BTreeMap<Place<'_>, &AuditLog> = BTreeMap::new();
        for trail in trails.iter().filter(|trail| self.wants_trail(trail)) {
            let removals = if self.is_bound {
                trail.removals()
            } else {
                BTreeMap::new()
            };
            for at in (0..self.end_in(trail)).rev() {
                let place = place(trail, at);
                let is_full = found.len() > self.page_size;
                let oldest = found.keys().next().filter(|_| is_full);
                if place.0 < self.from_ms || oldest.is_some_and(|oldest| place < *oldest) {
                    break;
                }
                let is_of_deleted = |glance: &Glance| matches!(glance, Glance::Change(it) if removals.get(&it.event_id) >= Some(&at));
                if trail
                    .glance(at)
                    .is_some_and(|it| self.wants(&it) && !is_of_deleted(&it))
                {
                    found.insert(place, trail);
                    if is_full {
                        found.pop_first();
                    }
                }
            }
        }
        let lines = found.into_iter().rev();
        let lines = lines.filter_map(|((.., number), trail)| trail.line(number as usize - 1));
        self.page(lines.map(|line| self.shown(line)).collect(), false)
    }

    /// Removes from a record what the caller may not know.
    fn shown(&self, mut line: Line) -> Line {
        if let Some(change) = &mut line.change {
            // With a redacted copy of the file, its hash would confirm a guessed code.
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
                *text = username::shown(text, self.organiser.as_deref()).to_owned();
            }
        }
        line
    }

    /// Makes one page of the pages that several groups have found.
    pub fn merge(&self, pages: Vec<Page>) -> Page {
        let has_more = pages.iter().any(|page| page.next_page.is_some());
        let mut lines: Vec<Line> = pages.into_iter().flat_map(|page| page.records).collect();
        lines.sort_by(|one, other| place_of(other).cmp(&place_of(one)));
        self.page(lines, has_more)
    }

    fn page(&self, mut records: Vec<Line>, has_more: bool) -> Page {
        let has_more = has_more || records.len() > self.page_size;
        records.truncate(self.page_size);
        let last = records.last().filter(|_| has_more).map(place_of);
        let next_page = last.map(|(at_ms, trail, number)| format!("{at_ms}.{number}.{trail}"));
        Page { records, next_page }
    }

    /// Returns how many records of a trail stand before the search's end.
    fn end_in(&self, trail: &AuditLog) -> usize {
        let end = (self.end.0, &*self.end.1, self.end.2);
        let (mut low, mut high) = (0, trail.size());
        while low < high {
            let middle = low.midpoint(high);
            if place(trail, middle) < end {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        low
    }

    fn wants_trail(&self, trail: &AuditLog) -> bool {
        let query = &self.query;
        if !trail.is_money() {
            return query.kind != Some(Kind::Money);
        }
        let names_a_call = query.actor.is_some() || query.route.is_some();
        query.kind != Some(Kind::Changes) && !names_a_call && self.role.may(Right::ReadMoney)
    }

    fn wants(&self, glance: &Glance) -> bool {
        let Query { actor, route, .. } = &self.query;
        match glance {
            Glance::Change(byline) => {
                let own = self.organiser.as_deref();
                let is_own_key = self.query.event_id.is_none()
                    && !byline.organiser.is_empty()
                    && own == Some(&byline.organiser);
                let shown = username::shown(&byline.actor, own);
                actor.as_deref().is_none_or(|actor| {
                    actor == shown || username::name_and_subject(shown).contains(&actor)
                }) && (route.as_ref())
                    .is_none_or(|route| onsale_api::aliases::route_contains(&byline.route, route))
                    && (is_own_key || self.wants_event(byline.event_id))
                    && may_read(self.role, byline)
            }
            Glance::Money => true,
            Glance::Seal => false,
        }
    }
}

/// Returns whether a role may read the record of a call: it must be able to read what the call changed, or to make it.
fn may_read(role: Roles, byline: &Byline) -> bool {
    use Right::*;
    let needed = Right::ALL.into_iter().find(|it| it.name() == byline.right);
    let reading = needed.map(|needed| match needed {
        ManageEvents | PauseSales => ReadEvents,
        Sell | SellAtCounter | ManageOrders | CheckTickets => ReadOrders,
        Refund | KeepBooks => ReadMoney,
        ManagePartners => ReadPartners,
        ManageKeys => ReadKeys,
        ManageNodes => ReadNodes,
        other => other,
    });
    role.may(ExportAudit) || reading.is_some_and(|right| role.may(right))
}

fn place(trail: &AuditLog, at: usize) -> Place<'_> {
    (trail.at_ms(at).unwrap_or(0), &trail.name, at as u64 + 1)
}

fn place_of(line: &Line) -> Place<'_> {
    let at_ms = timestamp::read(&line.at).unwrap_or(0);
    (at_ms as u64, &line.trail, line.number)
}

fn read_place(page: &str) -> Option<(u64, String, u64)> {
    let mut parts = page.splitn(3, '.');
    let (at_ms, number) = (parts.next()?.parse().ok()?, parts.next()?.parse().ok()?);
    Some((at_ms, parts.next()?.to_owned(), number))
}
