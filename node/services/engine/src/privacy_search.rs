//! Finds a person's entries in all events that a caller may know of, and says which commands export or erase them.
//!
//! Each event is read at its leader. If one cannot be read, the whole search fails: half an erasure must not look done.

pub mod leader;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use cluster::node::Indexes;
use domain::command::Service;
use domain::ids::{OrderId, PartnerId, SaleId};
use domain::rejection::Rejection;
use domain::stored::Stored as _;
use domain::vault::{AT_ONCE_MAX, Envelope, Kept, Origin, Reading, Tag, Tags};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use onsale_api::privacy::{Field, Person, Wanted};
use proto::cluster::v1::FindEnvelopesRequest;
use tokio::time::Instant;

use crate::privacy::Master;
use crate::routing::Router;

/// The seller of every key without a partner. Each organiser has its own subjects there.
const HOUSE: PartnerId = PartnerId(0);

/// The events that are asked at once.
pub const TOGETHER: usize = 32;
/// The most entries of one search, and the most subjects that it leads to.
const ENTRIES_MAX: usize = 20_000;
const SUBJECTS_MAX: usize = 100;
/// The time for comparing a node's master key with those of all events.
const AGREE_LIMIT: Duration = Duration::from_secs(2);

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
    /// The entries that match by themselves. All others were reached through these.
    matched: BTreeSet<(u64, u32)>,
    /// The house's subject that was asked for exists at several organisers.
    pub is_ambiguous: bool,
    /// The events whose names without a folded tag were not all decrypted.
    pub incomplete: BTreeSet<u64>,
}

/// The part of the cluster's personal data that a caller may see.
pub struct Search {
    router: Arc<dyn Router>,
    /// The organiser of each event.
    events: BTreeMap<u64, String>,
    partner: Option<PartnerId>,
    sees_staffs: bool,
    until: Instant,
}

impl From<Rejection> for SearchFailure {
    fn from(why: Rejection) -> Self {
        SearchFailure::Rejected(why)
    }
}

impl Search {
    pub fn new(
        router: Arc<dyn Router>,
        knows_organiser: impl Fn(&str) -> bool,
        partner: Option<PartnerId>,
        until: Instant,
    ) -> Search {
        let mut events = router.events_after(SaleId(0), usize::MAX);
        events.retain(|event| knows_organiser(&event.organiser));
        Search {
            events: events
                .into_iter()
                .map(|event| (event.sale.0, event.organiser))
                .collect(),
            router,
            partner,
            sees_staffs: true,
            until,
        }
    }

    /// Leaves out what staff have entered for a partner's orders.
    pub fn without_staffs(self) -> Search {
        Search {
            sees_staffs: false,
            ..self
        }
    }

    fn sees(&self, entry: &Entry) -> bool {
        self.sees_staffs || !entry.kept.by_staff
    }

    /// Returns the organiser to which an entry's subject is confined, if it is the house's.
    fn scope(&self, entry: &Entry) -> Option<&String> {
        self.events
            .get(&entry.event_id)
            .filter(|_| entry.kept.partner == HOUSE)
    }

    /// Returns the entries that match, all others of their subjects, and the earlier ones that any of these replaced.
    pub async fn find(&self, wanted: &Wanted) -> Result<Findings, SearchFailure> {
        let mut findings = self.matching(wanted).await?;
        if !matches!(wanted, Wanted::Text(Field::Subject(_), _)) {
            self.add_subjects(&mut findings).await?;
        }
        self.add_replaced(&mut findings).await?;
        Ok(findings)
    }

    /// Returns only the entries that match by themselves.
    pub async fn matching(&self, wanted: &Wanted) -> Result<Findings, SearchFailure> {
        // Until then the list of events may be an old one.
        if !self.router.is_ready() {
            return Err(SearchFailure::NotReady);
        }
        let mut findings = Findings::default();
        self.add(wanted, None, &mut findings).await?;
        if matches!(wanted, Wanted::Text(Field::Name, _)) {
            self.add_unfolded(wanted, &mut findings).await?;
        }
        findings.matched = findings.entries.keys().copied().collect();
        if matches!(wanted, Wanted::Text(Field::Subject(_), _)) {
            let scopes: BTreeSet<_> = findings.entries().map(|entry| self.scope(entry)).collect();
            findings.is_ambiguous = scopes.len() > 1;
        }
        Ok(findings)
    }

    async fn add_subjects(&self, findings: &mut Findings) -> Result<(), SearchFailure> {
        let named = findings
            .entries()
            .filter(|entry| !entry.person.subject.is_empty());
        let subjects: BTreeSet<_> = named
            .map(|entry| {
                (
                    entry.kept.partner,
                    entry.person.subject.clone(),
                    self.scope(entry),
                )
            })
            .collect();
        at_most(subjects.len(), SUBJECTS_MAX)?;
        for (partner, subject, organiser) in subjects {
            let wanted = Wanted::Text(Field::Subject(partner), subject);
            self.add(&wanted, organiser, findings).await?;
        }
        Ok(())
    }

    /// Follows each chain of replaced entries to its beginning, also through entries that the caller does not see.
    async fn add_replaced(&self, findings: &mut Findings) -> Result<(), SearchFailure> {
        let master = self.router.master_file().read().ok();
        let link = |entry: &Entry| Some((entry.event_id, entry.kept.replaces?));
        let mut links: Vec<_> = findings.entries().filter_map(link).collect();
        while let Some((event_id, number)) = links.pop() {
            if findings.entries.contains_key(&(event_id, number)) {
                continue;
            }
            let wanted = Wanted::Entry(event_id, number);
            let found = self.in_event(event_id, master.as_deref(), &wanted).await?;
            links.extend(found.entries().filter_map(link));
            findings.entries.extend(found.entries);
            at_most(findings.entries.len(), ENTRIES_MAX)?;
        }
        findings.entries.retain(|_, entry| self.sees(entry));
        Ok(())
    }

    /// Returns the events of one organiser, or all.
    fn events_of(&self, organiser: Option<&String>) -> Vec<u64> {
        let events = self.events.iter();
        let events = events.filter(|(_, own)| organiser.is_none_or(|organiser| organiser == *own));
        events.map(|(event_id, _)| *event_id).collect()
    }

    async fn add(
        &self,
        wanted: &Wanted,
        organiser: Option<&String>,
        findings: &mut Findings,
    ) -> Result<(), SearchFailure> {
        let master = self.router.master_file().read().ok();
        let asked = stream::iter(self.events_of(organiser))
            .map(|event_id| self.in_event(event_id, master.as_deref(), wanted));
        let mut answers = asked.buffer_unordered(TOGETHER);
        while let Some(mut found) = answers.try_next().await? {
            found.entries.retain(|_, entry| self.sees(entry));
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
        let (Wanted::Text(field, text), Some(key)) = (wanted, master) else {
            return self.tagged(event_id, master, wanted, None).await;
        };
        let mut tags = BTreeSet::from_iter(key.equivalent_tags(event_id, *field, text));
        // Only names are folded. They never select what is exported or erased.
        if *field == Field::Name {
            tags.extend(key.name_tags(event_id, text));
        }
        let mut findings = Findings::default();
        for tag in tags {
            let found = self.tagged(event_id, master, wanted, Some(tag)).await?;
            findings.entries.extend(found.entries);
            findings.events.extend(found.events);
        }
        Ok(findings)
    }

    /// Decrypts the names that have no folded tag, for at most half of the remaining time.
    async fn add_unfolded(
        &self,
        wanted: &Wanted,
        findings: &mut Findings,
    ) -> Result<(), SearchFailure> {
        let master = self.router.master_file().read().ok();
        let limit = self.until.saturating_duration_since(Instant::now()) / 2;
        let with_data = findings
            .events
            .iter()
            .filter(|(_, has_taken_any)| **has_taken_any);
        findings.incomplete = with_data.map(|(event_id, _)| *event_id).collect();
        let add = async {
            for event_id in findings.incomplete.clone().into_iter().rev() {
                let found = self
                    .tagged(event_id, master.as_deref(), wanted, Some(Tags::UNFOLDED))
                    .await?;
                if found.incomplete.is_empty() {
                    findings.incomplete.remove(&event_id);
                }
                let entries = found.entries.into_iter();
                findings
                    .entries
                    .extend(entries.filter(|(_, entry)| self.sees(entry)));
                at_most(findings.entries.len(), ENTRIES_MAX)?;
            }
            Ok(())
        };
        tokio::time::timeout(limit, add).await.unwrap_or(Ok(()))
    }

    /// Returns the fitting entries with a tag or, without a tag, the one entry that is wanted.
    async fn tagged(
        &self,
        event_id: u64,
        master: Option<&Master>,
        wanted: &Wanted,
        tag: Option<Tag>,
    ) -> Result<Findings, SearchFailure> {
        let (tag, from) = match (wanted, tag) {
            (_, Some(tag)) => (tag.to_bytes(), 0),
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
            let page = leader::ask(&*self.router, request.clone(), self.until).await;
            let page = page.map_err(|failure| match (failure, master) {
                (SearchFailure::Rejected(why), None) => {
                    self.router.master_file().open().err().unwrap_or(why).into()
                }
                _ => failure,
            })?;
            findings.events.insert(event_id, page.has_taken_any);
            findings
                .incomplete
                .extend(page.is_skipped.then_some(event_id));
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
/// for data under another: a cluster with two keys could export and erase with neither. A missing key is made only
/// when every event has answered that it holds nothing.
pub async fn seal(
    router: Arc<dyn Router>,
    (event_id, partner): (u64, PartnerId),
    person: &Person,
) -> Result<Arc<Envelope>, Rejection> {
    agreed_master(router)
        .await?
        .seal(event_id, partner, person)
        .map(Arc::new)
}

/// Returns the master key under the conditions of [`seal`].
pub async fn agreed_master(router: Arc<dyn Router>) -> Result<Arc<Master>, Rejection> {
    let file = router.master_file();
    let mut may_make = false;
    'compare: while !file.is_agreed.load(Ordering::Relaxed) {
        // Until then the list of events may be an old one.
        may_make = router.is_ready();
        let search = Search::new(
            Arc::clone(&router),
            |_| true,
            None,
            Instant::now() + AGREE_LIMIT,
        );
        let (master, nobody) = (file.read().ok(), Wanted::Entry(0, u32::MAX));
        let asked = stream::iter(search.events_of(None))
            .map(|event_id| search.in_event(event_id, master.as_deref(), &nobody));
        let (mut answers, mut has_seen) = (asked.buffer_unordered(TOGETHER), false);
        while let Some(answer) = answers.next().await {
            match answer {
                Ok(found) => has_seen |= found.events.values().any(|has_taken_any| *has_taken_any),
                // A concurrent call has just created the key and used it.
                Err(SearchFailure::Rejected(_)) if master.is_none() && file.read().is_ok() => {
                    continue 'compare;
                }
                Err(SearchFailure::Rejected(why)) => return Err(why),
                // Each sale still refuses a second key by itself.
                Err(SearchFailure::Unread(_) | SearchFailure::NotReady) => may_make = false,
            }
        }
        file.is_agreed
            .store(has_seen && master.is_some(), Ordering::Relaxed);
        break;
    }
    if may_make {
        file.open_or_make()
    } else {
        file.open()
    }
}

impl Entry {
    pub fn id(&self) -> String {
        format!("{}.{}", self.event_id, self.number)
    }

    /// Returns the order for which it was given, and the ticket's place there counted from 1.
    pub fn given_for(&self) -> (Option<OrderId>, Option<u32>) {
        match self.kept.origin {
            Origin::Order { order } | Origin::Note { order } => (Some(order), None),
            Origin::Checkout { order, place, .. } => {
                (Some(order), place.map(|at| u32::from(at) + 1))
            }
            Origin::Ticket { order, place } | Origin::Recipient { order, place } => {
                (Some(order), Some(u32::from(place) + 1))
            }
            Origin::Reminder { .. }
            | Origin::Visitor { .. }
            | Origin::Entrant { .. }
            | Origin::Waitlist { .. } => (None, None),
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
        let pieces = pieces(self.entries.keys()).into_iter();
        pieces
            .map(|(event_id, numbers)| (event_id, Service::NoteReading { reading, numbers }))
            .collect()
    }

    /// Returns the commands that erase the entries, in rounds. A round may be sent only when the one before is done.
    ///
    /// Each other group with personal data gets an empty command, so that the receipt also covers what an earlier
    /// attempt erased, and envelopes of refused calls that only the log has.
    pub fn erasures(&self, router: &dyn Router) -> Vec<Vec<(u64, Service)>> {
        let mut rounds = rounds(self.entries.keys(), &self.matched);
        let group = |event_id: &u64| group_of(router, *event_id);
        let mut covered: BTreeSet<_> = self
            .entries
            .keys()
            .map(|(event_id, _)| group(event_id))
            .collect();
        let mut empty = Vec::new();
        for (event_id, has_taken_any) in &self.events {
            if *has_taken_any && covered.insert(group(event_id)) {
                empty.push((*event_id, Vec::new()));
            }
        }
        if covered.is_empty() {
            empty.extend(
                self.events
                    .keys()
                    .next()
                    .map(|event_id| (*event_id, Vec::new())),
            );
        }
        rounds.push(empty);
        let erase = |(event_id, numbers)| (event_id, Service::EraseEnvelopes { numbers });
        let rounds = rounds.into_iter();
        rounds
            .map(|round| round.into_iter().map(erase).collect())
            .collect()
    }
}

/// An event and the numbers of as many of its entries as one command takes.
type Piece = (u64, Vec<u32>);

fn pieces<'a>(entries: impl IntoIterator<Item = &'a (u64, u32)>) -> Vec<Piece> {
    let mut pieces: Vec<Piece> = Vec::new();
    for (event_id, number) in entries {
        match pieces.last_mut() {
            Some((last, numbers)) if last == event_id && numbers.len() < AT_ONCE_MAX => {
                numbers.push(*number)
            }
            _ => pieces.push((*event_id, vec![*number])),
        }
    }
    pieces
}

/// Orders an erasure so that a repeat finds whatever a failure has left: no entry goes before one that it leads to.
/// The matched entries go last, and within an event the older ones go first.
fn rounds<'a>(
    entries: impl Iterator<Item = &'a (u64, u32)>,
    matched: &BTreeSet<(u64, u32)>,
) -> Vec<Vec<Piece>> {
    let reached = entries.filter(|entry| !matched.contains(*entry));
    let mut rounds = BTreeMap::<_, Vec<Piece>>::new();
    for (stage, pieces) in [pieces(reached), pieces(matched)].iter().enumerate() {
        for of_event in pieces.chunk_by(|one, next| one.0 == next.0) {
            for (turn, piece) in of_event.iter().enumerate() {
                rounds.entry((stage, turn)).or_default().push(piece.clone());
            }
        }
    }
    rounds.into_values().collect()
}

fn group_of(router: &dyn Router, event_id: u64) -> Option<u32> {
    Some(router.cluster()?.map().sales.get(&event_id)?.group)
}

/// Returns the last log index in each group, of commands that were carried out in these events at these indexes, and of
/// the copies that moves of the searched events have left in other groups.
///
/// Fails while an event with personal data is being moved: it has a copy that no erasure reaches.
pub fn indexes(
    router: &dyn Router,
    findings: &Findings,
    done: &[(u64, u64)],
) -> Result<Indexes, SearchFailure> {
    let map = router.cluster().ok_or(SearchFailure::NotReady)?.map();
    let mut indexes = Indexes::new();
    let mut add = |group, index: u64| {
        let last = indexes.entry(group).or_default();
        *last = index.max(*last);
    };
    for (event_id, index) in done {
        let unread = || SearchFailure::Unread(*event_id);
        let stay = map.stay(*event_id).ok_or_else(unread)?;
        add(stay.group, stay.group_index(*index).ok_or_else(unread)?);
    }
    for (event_id, stay) in &map.stays {
        if findings.events.get(event_id) != Some(&true) {
            continue;
        } else if stay.moving.is_some() {
            return Err(SearchFailure::Unread(*event_id));
        }
        stay.traces
            .iter()
            .for_each(|(group, index)| add(*group, *index));
    }
    Ok(indexes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_entry_is_erased_before_one_that_it_leads_to() {
        let full = AT_ONCE_MAX as u32;
        let mut entries: BTreeSet<_> = (0..=full).map(|number| (2, number)).collect();
        entries.extend([(1, 0), (1, 1)]);
        let expected = [
            vec![(1, vec![0]), (2, (0..full).collect())],
            vec![(2, vec![full])],
            vec![(1, vec![1])],
        ];
        assert_eq!(rounds(entries.iter(), &[(1, 1)].into()), expected);
    }
}
