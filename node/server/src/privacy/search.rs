//! Finds a person's entries in all events that a caller may know of, and says which commands export or erase them.
//!
//! Each event is read at its leader. If one cannot be read, the whole search fails: half an erasure must not look done.

mod leader;

pub(crate) use leader::VaultReads;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use cluster::node::Indexes;
use domain::command::Service;
use domain::ids::{OrderId, PartnerId, SaleId};
use domain::rejection::Rejection;
use domain::stored::Stored as _;
use domain::vault::{AT_ONCE_MAX, Envelope, Kept, Origin, Reading};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use proto::cluster::v1::FindEnvelopesRequest;
use tokio::time::Instant;

use super::{Field, Master, Person, spelling};
use crate::grpc::Whereabouts;

/// The events that are asked at once.
pub const TOGETHER: usize = 32;
/// The most entries of one search, and the most subjects that it leads to.
const ENTRIES_MAX: usize = 20_000;
const SUBJECTS_MAX: usize = 100;
/// The time for comparing a node's master key with those of all events.
const AGREE_LIMIT: Duration = Duration::from_secs(2);

#[derive(Clone)]
pub enum Wanted {
    Text(Field, String),
    /// An event and the number of an envelope there.
    Entry(u64, u32),
}

#[derive(Clone, Copy, Debug)]
pub enum SearchFailure {
    Rejected(Rejection),
    /// This event has no leader that answers, or is frozen.
    Unread(u64),
    NotReady,
}

pub struct Entry {
    pub event_id: u64,
    pub number: u32,
    pub kept: Kept,
    pub statement: String,
    pub until_ms: u64,
    pub person: Person,
}

#[derive(Default)]
pub struct Findings {
    /// By event and number.
    entries: BTreeMap<(u64, u32), Entry>,
    /// The events that were searched, each with whether it was ever given personal data.
    events: BTreeMap<u64, bool>,
}

/// The part of the cluster's personal data that a caller may see.
pub struct Search {
    whereabouts: Arc<dyn Whereabouts>,
    events: Vec<u64>,
    partner: Option<PartnerId>,
    until: Instant,
}

impl From<Rejection> for SearchFailure {
    fn from(why: Rejection) -> Self {
        SearchFailure::Rejected(why)
    }
}

impl Wanted {
    /// Reads an id that `Entry::id` has written.
    pub fn entry(id: &str) -> Option<Wanted> {
        let (event_id, number) = id.trim().split_once('.')?;
        Some(Wanted::Entry(event_id.parse().ok()?, number.parse().ok()?))
    }

    /// Tells apart phone numbers that only end alike.
    fn fits(&self, person: &Person) -> bool {
        match self {
            Wanted::Text(Field::PhoneTail, phone) => spelling::is_same_phone(phone, &person.phone),
            _ => true,
        }
    }
}

impl Search {
    pub fn new(
        whereabouts: Arc<dyn Whereabouts>,
        knows_organiser: impl Fn(&str) -> bool,
        partner: Option<PartnerId>,
        until: Instant,
    ) -> Search {
        let mut events = whereabouts.events_after(SaleId(0), usize::MAX);
        events.retain(|event| knows_organiser(&event.organiser));
        Search {
            events: events.iter().map(|event| event.sale.0).collect(),
            whereabouts,
            partner,
            until,
        }
    }

    /// Returns the entries that match, and all others of their subjects.
    pub async fn find(&self, wanted: &Wanted) -> Result<Findings, SearchFailure> {
        // Until then the list of events may be an old one.
        if !self.whereabouts.is_ready() {
            return Err(SearchFailure::NotReady);
        }
        let mut findings = Findings::default();
        self.add(wanted, &mut findings).await?;
        if matches!(wanted, Wanted::Text(Field::Subject(_), _)) {
            return Ok(findings);
        }
        let named = findings
            .entries()
            .filter(|entry| !entry.person.subject.is_empty());
        let subjects: BTreeSet<_> = named
            .map(|entry| (entry.kept.partner, entry.person.subject.clone()))
            .collect();
        at_most(subjects.len(), SUBJECTS_MAX)?;
        for (partner, subject) in subjects {
            let wanted = Wanted::Text(Field::Subject(partner), subject);
            self.add(&wanted, &mut findings).await?;
        }
        Ok(findings)
    }

    async fn add(&self, wanted: &Wanted, findings: &mut Findings) -> Result<(), SearchFailure> {
        let master = self.whereabouts.master_file().read().ok();
        let asked = stream::iter(self.events.clone())
            .map(|event_id| self.in_event(event_id, master.as_deref(), wanted));
        let mut answers = asked.buffer_unordered(TOGETHER);
        while let Some(found) = answers.try_next().await? {
            findings.entries.extend(found.entries);
            findings.events.extend(found.events);
            at_most(findings.entries.len(), ENTRIES_MAX)?;
        }
        Ok(())
    }

    /// A node without a master key finds nothing in an event without personal data, and is refused by any other.
    async fn in_event(
        &self,
        event_id: u64,
        master: Option<&Master>,
        wanted: &Wanted,
    ) -> Result<Findings, SearchFailure> {
        let (tag, from) = match (wanted, master) {
            (Wanted::Text(field, text), Some(master)) => {
                (master.tag(event_id, *field, text).to_bytes(), 0)
            }
            (Wanted::Entry(event, number), _) if *event == event_id => (Vec::new(), *number),
            _ => (Vec::new(), u32::MAX),
        };
        let mut request = FindEnvelopesRequest {
            event_id,
            master: master.map_or(0, Master::id),
            partner_id: self.partner.map(|partner| partner.0),
            tag: tag.into(),
            from,
        };
        let mut findings = Findings::default();
        loop {
            let page = leader::ask(&*self.whereabouts, request.clone(), self.until).await;
            let page = page.map_err(|failure| match (failure, master) {
                (SearchFailure::Rejected(why), None) => self
                    .whereabouts
                    .master_file()
                    .open()
                    .err()
                    .unwrap_or(why)
                    .into(),
                _ => failure,
            })?;
            findings.events.insert(event_id, page.has_taken_any);
            for found in page.envelopes {
                let kept = Kept::from_bytes(&found.kept).ok_or(Rejection::NotSealed)?;
                let person = master
                    .ok_or(Rejection::NoMasterKey)?
                    .open(event_id, &kept.envelope)?;
                if wanted.fits(&person) {
                    let entry = Entry {
                        event_id,
                        number: found.number,
                        kept,
                        statement: found.statement,
                        until_ms: found.until_ms,
                        person,
                    };
                    findings.entries.insert((event_id, found.number), entry);
                }
            }
            at_most(findings.entries.len(), ENTRIES_MAX)?;
            match page.next {
                Some(next) => request.from = next,
                None => return Ok(findings),
            }
        }
    }
}

fn at_most(count: usize, max: usize) -> Result<(), Rejection> {
    if count > max {
        return Err(Rejection::TooMuchToKeep { max: max as u32 });
    }
    Ok(())
}

/// Seals a person for an event. Until this node has seen the cluster's data under its own master key, it first looks
/// for data under another: a cluster with two keys could export and erase with neither.
pub async fn seal(
    whereabouts: Arc<dyn Whereabouts>,
    (event_id, partner): (u64, PartnerId),
    person: &Person,
) -> Result<Arc<Envelope>, Rejection> {
    let file = whereabouts.master_file();
    if !file.is_agreed.load(Ordering::Relaxed) {
        let search = Search::new(whereabouts, |_| true, None, Instant::now() + AGREE_LIMIT);
        let (master, nobody) = (file.read().ok(), Wanted::Entry(0, u32::MAX));
        let asked = stream::iter(search.events.clone())
            .map(|event_id| search.in_event(event_id, master.as_deref(), &nobody));
        let (mut answers, mut has_seen) = (asked.buffer_unordered(TOGETHER), false);
        while let Some(answer) = answers.next().await {
            match answer {
                Ok(found) => has_seen |= found.events.values().any(|has_taken_any| *has_taken_any),
                Err(SearchFailure::Rejected(why)) => return Err(why),
                // Each sale still refuses a second key by itself.
                Err(SearchFailure::Unread(_) | SearchFailure::NotReady) => {}
            }
        }
        file.is_agreed.store(has_seen, Ordering::Relaxed);
    }
    file.open_or_make()?
        .seal(event_id, partner, person)
        .map(Arc::new)
}

impl Entry {
    pub fn id(&self) -> String {
        format!("{}.{}", self.event_id, self.number)
    }

    /// Returns the order for which it was given, and the ticket's place there counted from 1.
    pub fn given_for(&self) -> (Option<OrderId>, Option<u32>) {
        match self.kept.origin {
            Origin::Order { order } => (Some(order), None),
            Origin::Ticket { order, place } => (Some(order), Some(u32::from(place) + 1)),
            Origin::Reminder { .. } => (None, None),
        }
    }
}

impl Findings {
    pub fn entries(&self) -> impl ExactSizeIterator<Item = &Entry> {
        self.entries.values()
    }

    /// Returns the commands that have to be in the log before the entries are shown.
    pub fn readings(&self) -> Vec<(u64, Service)> {
        let reading = Reading::Export;
        let pieces = self.pieces().into_iter();
        pieces
            .map(|(event_id, numbers)| (event_id, Service::NoteReading { reading, numbers }))
            .collect()
    }

    /// Returns the commands that erase the entries. Each other group with personal data gets an empty one, so that the
    /// receipt also covers what an earlier attempt erased, and envelopes of refused calls that only the log has.
    pub fn erasures(&self, whereabouts: &dyn Whereabouts) -> Vec<(u64, Service)> {
        let mut pieces = self.pieces();
        let group = |event_id: &u64| group_of(whereabouts, *event_id);
        let mut covered: BTreeSet<_> = pieces.iter().map(|(event_id, _)| group(event_id)).collect();
        for (event_id, has_taken_any) in &self.events {
            if *has_taken_any && covered.insert(group(event_id)) {
                pieces.push((*event_id, Vec::new()));
            }
        }
        if pieces.is_empty() {
            pieces.extend(
                self.events
                    .keys()
                    .next()
                    .map(|event_id| (*event_id, Vec::new())),
            );
        }
        let pieces = pieces.into_iter();
        pieces
            .map(|(event_id, numbers)| (event_id, Service::EraseEnvelopes { numbers }))
            .collect()
    }

    fn pieces(&self) -> Vec<(u64, Vec<u32>)> {
        let mut pieces: Vec<(u64, Vec<u32>)> = Vec::new();
        for (event_id, number) in self.entries.keys() {
            match pieces.last_mut() {
                Some((last, numbers)) if last == event_id && numbers.len() < AT_ONCE_MAX => {
                    numbers.push(*number)
                }
                _ => pieces.push((*event_id, vec![*number])),
            }
        }
        pieces
    }
}

fn group_of(whereabouts: &dyn Whereabouts, event_id: u64) -> Option<u32> {
    Some(whereabouts.cluster()?.map().sales.get(&event_id)?.group)
}

/// Returns the last log index in each group, of commands that were carried out in these events at these indexes.
pub fn indexes(
    whereabouts: &dyn Whereabouts,
    done: &[(u64, u64)],
) -> Result<Indexes, SearchFailure> {
    let mut indexes = Indexes::new();
    for (event_id, index) in done {
        let group = group_of(whereabouts, *event_id).ok_or(SearchFailure::Unread(*event_id))?;
        let last = indexes.entry(group).or_default();
        *last = (*last).max(*index);
    }
    Ok(indexes)
}
