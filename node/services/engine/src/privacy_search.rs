//! Finds a person's data in all events that the caller may see, and builds the commands that export or erase it. An
//! *entry* is one encrypted record, a *tag* is a keyed hash to search by, and a *subject* is a partner's customer ID.
//!
//! Each group's leader first rules out the events without a match (`probe`), and the others are then read at theirs. If
//! one is unreadable the search fails, so a partial erasure never looks complete. Only a buyer's list may have gaps.

mod buyers;
mod consents;
mod erasure;
mod events;
pub mod leader;
mod owned;
mod probe;
pub mod purchase;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::future::BoxFuture;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use onsale_api::privacy::{Criterion, Field, Person};
use onsale_api::sets::set_of;
use onsale_core::ids::{OrderId, PartnerId, SaleId};
use onsale_core::rejection::Rejection;
use onsale_core::stored::Stored as _;
use onsale_domain::command::Service;
use onsale_domain::orders::vault::{
    DisclosureKind, ENVELOPES_PER_COMMAND_MAX, Envelope, Origin, Tag, Tags, VaultEntry,
};
use onsale_log::peer::v1::FindEnvelopesRequest;
use onsale_map::Indexes;
use tokio::time::Instant;

use self::events::Events;
use crate::customers::{Customers, Unavailable};
use crate::privacy::MasterKeys;
use crate::routing::{ClusterRouter, Router};

const LOG_TARGET: &str = "onsale::privacy_search";

/// The partner ID of in-house sales. Its subjects are unique only within an organiser.
const IN_HOUSE: PartnerId = PartnerId(0);

pub const CONCURRENT_EVENTS: usize = 32;
/// Limits on the entries and the subjects that one search may find.
const ENTRIES_MAX: usize = 20_000;
const SUBJECTS_MAX: usize = 100;
/// The timeout for checking this node's master key against all events.
const KEY_CHECK_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Clone, Copy, Debug)]
pub enum SearchFailure {
    Rejected(Rejection),
    /// This event has no reachable leader, or is frozen.
    Unread(SaleId),
    NotReady,
}

/// Who has asked for a person's data. Only staff follow links, such as subjects, that may lead to a stranger's.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Requester {
    Staff,
    Partner,
}

/// What a buyer's list does while an event is unavailable.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum IfUnavailable {
    Fail,
    LeaveOut,
}

pub struct Entry {
    pub event_id: SaleId,
    pub number: u32,
    /// The record as the sale stores it.
    pub kept: VaultEntry,
    /// The privacy statement under which the data was collected.
    pub statement: String,
    /// The end of the retention period.
    pub until_ms: u64,
    pub person: Person,
}

#[derive(Default)]
pub struct Findings {
    /// Keyed by event ID and entry number.
    entries: BTreeMap<(SaleId, u32), Entry>,
    /// The events that were searched, each with whether it was ever given personal data.
    events: BTreeMap<SaleId, bool>,
    /// The entries that match directly. All others were reached through these.
    matched: BTreeSet<(SaleId, u32)>,
    /// The consents and tags at each organiser that has any.
    pub marketing: BTreeMap<String, crate::customers::marketing::Records>,
    /// Whether the requested in-house subject exists at several organisers.
    pub is_ambiguous: bool,
    /// The events in which some older names, which lack a normalised tag, were not checked.
    pub incomplete: BTreeSet<SaleId>,
    /// Whether `Search::of_buyer` has left out events that were unavailable.
    pub is_partial: bool,
}

/// A search over the personal data that one caller may see.
#[derive(Clone)]
pub struct Search {
    router: Arc<dyn Router>,
    events: Arc<Events>,
    /// The organisers that have an actor. A consent may outlive all of their events.
    organisers: Vec<String>,
    partner: Option<PartnerId>,
    includes_staff: bool,
    /// Whether a partner also sees the orders that the organiser itself has sold.
    includes_in_house: bool,
    /// Whether a matching contact brings the entries that belong to it, such as its attendees. See `owned`.
    follows_owners: bool,
    skips_disowned: bool,
    deadline: Instant,
}

pub(crate) fn register(router: &Arc<ClusterRouter>) {
    buyers::register(router);
    probe::register(router);
}

impl From<Rejection> for SearchFailure {
    fn from(rejection: Rejection) -> Self {
        SearchFailure::Rejected(rejection)
    }
}

impl From<Unavailable> for SearchFailure {
    fn from(Unavailable(actor): Unavailable) -> Self {
        SearchFailure::Unread(actor)
    }
}

impl Search {
    pub fn new(
        router: Arc<dyn Router>,
        knows_organiser: impl Fn(&str) -> bool,
        partner: Option<PartnerId>,
        deadline: Instant,
    ) -> Search {
        let map = router.cluster().map(|cluster| cluster.map());
        let actors = map.iter().flat_map(|map| map.organisers.values());
        let mut organisers = Vec::from_iter(actors.map(|it| it.organiser.clone()));
        organisers.retain(|name| knows_organiser(name));
        Search {
            organisers,
            events: Arc::new(Events::new(&*router, &knows_organiser)),
            router,
            partner,
            includes_staff: true,
            includes_in_house: false,
            follows_owners: false,
            skips_disowned: false,
            deadline,
        }
    }

    /// Excludes the entries that staff added to a partner's orders.
    pub fn without_staff_entries(self) -> Search {
        Search { includes_staff: false, ..self }
    }

    /// Leaves half of the remaining time for what follows the search.
    pub fn with_half_the_time(self) -> Search {
        let now = Instant::now();
        Search { deadline: now + self.deadline.saturating_duration_since(now) / 2, ..self }
    }

    fn is_visible(&self, entry: &Entry) -> bool {
        self.includes_staff || !entry.kept.by_staff
    }

    /// Returns the organiser that an entry's subject belongs to, if it is an in-house sale.
    fn scope(&self, entry: &Entry) -> Option<&String> {
        self.events.organiser(entry.event_id).filter(|_| entry.kept.partner == IN_HOUSE)
    }

    /// Returns the matching entries, all other entries of their subjects, and the older entries that these replaced.
    pub async fn find(&self, wanted: &Criterion) -> Result<Findings, SearchFailure> {
        let mut findings = self.matching(wanted).await?;
        if let Criterion::Order(event_id, order) = wanted {
            findings.add(self.of_purchase(*event_id, *order).await?);
        } else if !matches!(wanted, Criterion::Text(Field::Subject(_), _)) {
            let others = self.of_subjects(&findings, |_| true).await?;
            findings.add(others);
        }
        self.add_replaced(&mut findings).await?;
        Ok(findings)
    }

    /// Returns only the entries that match directly.
    pub async fn matching(&self, wanted: &Criterion) -> Result<Findings, SearchFailure> {
        // Until the node is ready, its list of events may be stale.
        if !self.router.is_ready() {
            return Err(SearchFailure::NotReady);
        }
        let mut findings = Findings::default();
        self.add_matches(wanted, self.events.of(None), &mut findings).await?;
        if matches!(wanted, Criterion::Text(Field::Name, _)) {
            self.add_unnormalised(wanted, &mut findings).await?;
        }
        findings.matched = findings.entries.keys().copied().collect();
        if matches!(wanted, Criterion::Text(Field::Subject(_), _)) {
            let scopes = set_of(findings.entries().map(|entry| self.scope(entry)));
            findings.is_ambiguous = scopes.len() > 1;
        }
        Ok(findings)
    }

    /// Returns all entries of the subjects that the selected findings have.
    async fn of_subjects(
        &self,
        findings: &Findings,
        is_followed: impl Fn(&Entry) -> bool,
    ) -> Result<Findings, SearchFailure> {
        let named = findings.entries().filter(|entry| !entry.person.subject.is_empty() && is_followed(entry));
        let subjects = set_of(named.map(|entry| (entry.kept.partner, entry.person.subject.clone(), self.scope(entry))));
        check_limit(subjects.len(), SUBJECTS_MAX)?;
        let mut found = Findings::default();
        for (partner, subject, organiser) in subjects {
            let wanted = Criterion::Text(Field::Subject(partner), subject);
            self.add_matches(&wanted, self.events.of(organiser), &mut found).await?;
        }
        Ok(found)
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
            let wanted = Criterion::Entry(event_id, number);
            let found = self.in_event(event_id, master.as_deref(), &wanted).await?;
            links.extend(found.entries().filter_map(link));
            findings.entries.extend(found.entries);
            check_limit(findings.entries.len(), ENTRIES_MAX)?;
        }
        findings.entries.retain(|_, entry| self.is_visible(entry));
        Ok(())
    }

    async fn add_matches(
        &self,
        wanted: &Criterion,
        events: Vec<SaleId>,
        findings: &mut Findings,
    ) -> Result<(), SearchFailure> {
        let master = self.router.master_file().read().ok();
        let events = self.rule_out(master.as_deref(), wanted, events, findings).await;
        tracing::debug!(target: LOG_TARGET, "searching {} events", events.len());
        self.read_matches(wanted, events, findings).await
    }

    /// Reads each of these events at its leader.
    async fn read_matches(
        &self,
        wanted: &Criterion,
        events: Vec<SaleId>,
        findings: &mut Findings,
    ) -> Result<(), SearchFailure> {
        let master = self.router.master_file().read().ok();
        let queries = stream::iter(events).map(|event_id| self.in_event(event_id, master.as_deref(), wanted));
        let mut answers = queries.buffer_unordered(CONCURRENT_EVENTS);
        while let Some(mut found) = answers.try_next().await? {
            found.entries.retain(|_, entry| self.is_visible(entry));
            findings.add(found);
            check_limit(findings.entries.len(), ENTRIES_MAX)?;
        }
        Ok(())
    }

    /// Without a master key, this finds nothing in an event without personal data, and fails for any other event.
    async fn in_event(
        &self,
        event_id: SaleId,
        master: Option<&MasterKeys>,
        wanted: &Criterion,
    ) -> Result<Findings, SearchFailure> {
        let (Criterion::Text(field, text), Some(key)) = (wanted, master) else {
            return self.tagged(event_id, master, wanted, None).await;
        };
        let mut findings = Findings::default();
        for tag in tags_to_search(key, event_id, *field, text) {
            let found = self.tagged(event_id, master, wanted, Some(tag)).await?;
            findings.add(found);
        }
        Ok(findings)
    }

    /// Decrypts and checks the names that lack a normalised tag, for at most half of the remaining time.
    async fn add_unnormalised(&self, wanted: &Criterion, findings: &mut Findings) -> Result<(), SearchFailure> {
        let master = self.router.master_file().read().ok();
        let limit = self.deadline.saturating_duration_since(Instant::now()) / 2;
        // Mark every event with data as incomplete until it has been checked, so that the set is right even after a
        // timeout.
        let with_data = findings.events.iter().filter(|(_, has_data)| **has_data);
        findings.incomplete = with_data.map(|(event_id, _)| *event_id).collect();
        let add = async {
            for event_id in findings.incomplete.clone().into_iter().rev() {
                let found = self.tagged(event_id, master.as_deref(), wanted, Some(Tags::UNFOLDED)).await?;
                if found.incomplete.is_empty() {
                    findings.incomplete.remove(&event_id);
                }
                findings.entries.extend(found.entries.into_iter().filter(|(_, entry)| self.is_visible(entry)));
                check_limit(findings.entries.len(), ENTRIES_MAX)?;
            }
            Ok(())
        };
        tokio::time::timeout(limit, add).await.unwrap_or(Ok(()))
    }

    /// Returns the matching entries that have `tag`. Without a tag, returns the single entry that `wanted` names.
    /// Boxed, so that it is compiled here, and not in each crate that searches.
    fn tagged<'a>(
        &'a self,
        event_id: SaleId,
        master: Option<&'a MasterKeys>,
        wanted: &'a Criterion,
        tag: Option<Tag>,
    ) -> BoxFuture<'a, Result<Findings, SearchFailure>> {
        Box::pin(async move {
            // No entry has the number `u32::MAX`, so that request only checks the master key and reports whether the
            // event has data.
            let (tag, from) = match (wanted, tag) {
                (_, Some(tag)) => (tag.to_bytes(), 0),
                (Criterion::Entry(event, number), _) if *event == event_id => (Vec::new(), *number),
                _ => (Vec::new(), u32::MAX),
            };
            let mut request = FindEnvelopesRequest {
                event_id: event_id.0,
                master: master.map_or(0, MasterKeys::id),
                partner_id: self.partner.map(|partner| partner.0),
                tag: tag.into(),
                from,
                with_in_house: self.includes_in_house,
                with_owned: self.follows_owners,
                skips_disowned: self.skips_disowned,
                ..Default::default()
            };
            let mut findings = Findings::default();
            loop {
                let page = leader::fetch(&*self.router, request.clone(), self.deadline).await;
                // If this node has no master key, report that instead of the event's key mismatch.
                let page = page.map_err(|failure| match (failure, master) {
                    (SearchFailure::Rejected(rejection), None) => {
                        let key_error = self.router.master_file().open().err();
                        key_error.unwrap_or(rejection).into()
                    }
                    _ => failure,
                })?;
                findings.events.insert(event_id, page.has_taken_any);
                findings.incomplete.extend(page.is_skipped.then_some(event_id));
                for found in page.envelopes {
                    let kept = VaultEntry::from_bytes(&found.kept).ok_or(Rejection::NotSealed)?;
                    let person = master.ok_or(Rejection::NoMasterKey)?.decrypt_person(event_id, &kept.envelope)?;
                    if wanted.fits(&person) && owned::is_wanted(&found, &person) {
                        if self.follows_owners && !found.is_through_owner {
                            findings.matched.insert((event_id, found.number));
                        }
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
                check_limit(findings.entries.len(), ENTRIES_MAX)?;
                match page.next {
                    Some(next) => request.from = next,
                    None => return Ok(findings),
                }
            }
        })
    }
}

fn tags_to_search(master: &MasterKeys, event_id: SaleId, field: Field, text: &str) -> BTreeSet<Tag> {
    let mut tags = set_of(master.equivalent_tags(event_id, field, text));
    // Only names are normalised. That is safe, because a name never selects what is exported or erased.
    if field == Field::Name {
        tags.extend(master.name_tags(event_id, text));
    }
    tags
}

fn check_limit(count: usize, max: usize) -> Result<(), Rejection> {
    if count > max {
        return Err(Rejection::TooMuchToKeep { max: max as u32 });
    }
    Ok(())
}

/// Encrypts a person's data for an event.
///
/// Until this node has verified its master key, it first checks that no event uses another, because a cluster with two
/// keys could neither export nor erase. A missing key is created only if every event reports that it has no data.
pub async fn encrypt_person(
    router: Arc<dyn Router>,
    event_id: SaleId,
    partner: PartnerId,
    person: &Person,
) -> Result<Arc<Envelope>, Rejection> {
    verified_master_keys(router).await?.encrypt_person(event_id, partner, person).map(Arc::new)
}

/// Returns the master key under the conditions of [`encrypt_person`].
pub fn verified_master_keys(router: Arc<dyn Router>) -> BoxFuture<'static, Result<Arc<MasterKeys>, Rejection>> {
    Box::pin(async move {
        let file = router.master_file();
        let mut may_create = false;
        'compare: while !file.is_verified.load(Ordering::Relaxed) {
            // Until the node is ready, its list of events may be stale.
            may_create = router.is_ready();
            let deadline = Instant::now() + KEY_CHECK_TIMEOUT;
            let search = Search::new(Arc::clone(&router), |_| true, None, deadline);
            // The probe matches nothing, but an event that uses another key rejects it.
            let (master, probe) = (file.read().ok(), Criterion::Entry(SaleId(0), u32::MAX));
            let mut ruled_out = Findings::default();
            let events = search.rule_out(master.as_deref(), &probe, search.events.of(None), &mut ruled_out).await;
            let mut found_data = ruled_out.events.values().any(|has_data| *has_data);
            let queries = stream::iter(events).map(|event_id| search.in_event(event_id, master.as_deref(), &probe));
            let mut answers = queries.buffer_unordered(CONCURRENT_EVENTS);
            while let Some(answer) = answers.next().await {
                match answer {
                    Ok(found) => found_data |= found.events.values().any(|has_data| *has_data),
                    // A concurrent call has just created the key and used it.
                    Err(SearchFailure::Rejected(_)) if master.is_none() && file.read().is_ok() => {
                        continue 'compare;
                    }
                    Err(SearchFailure::Rejected(rejection)) => return Err(rejection),
                    // An unreachable event may have data, so create no key. Using an existing key is safe, because each
                    // sale itself refuses a second one.
                    Err(SearchFailure::Unread(_) | SearchFailure::NotReady) => may_create = false,
                }
            }
            // The key is proven only once an event that has data has accepted it.
            file.is_verified.store(found_data && master.is_some(), Ordering::Relaxed);
            break;
        }
        if may_create { file.open_or_create() } else { file.open() }
    })
}

impl Entry {
    pub fn id(&self) -> String {
        format!("{}.{}", self.event_id, self.number)
    }

    /// Returns the order that the entry belongs to, and its ticket's one-based position in that order.
    pub fn order_and_position(&self) -> (Option<OrderId>, Option<u32>) {
        match self.kept.origin {
            Origin::Order { order } | Origin::Note { order } => (Some(order), None),
            Origin::Checkout { order, place, .. } => (Some(order), place.map(|at| u32::from(at) + 1)),
            Origin::Ticket { order, place }
            | Origin::Recipient { order, place }
            | Origin::CardRecipient { order, place, .. } => (Some(order), Some(u32::from(place) + 1)),
            Origin::Reminder { .. }
            | Origin::Visitor { .. }
            | Origin::Entrant { .. }
            | Origin::Waitlist { .. }
            | Origin::Booking { .. } => (None, None),
        }
    }
}

impl Findings {
    fn add(&mut self, other: Findings) {
        self.entries.extend(other.entries);
        self.events.extend(other.events);
        self.matched.extend(other.matched);
        self.is_partial |= other.is_partial;
    }

    pub fn entries(&self) -> impl ExactSizeIterator<Item = &Entry> {
        self.entries.values()
    }

    /// Returns the audit commands that must be committed before the entries are shown.
    pub fn audit_commands(&self) -> Vec<(SaleId, Service)> {
        let reading = DisclosureKind::Export;
        let chunks = chunks(self.entries.keys()).into_iter();
        chunks.map(|(event_id, numbers)| (event_id, Service::NoteReading { reading, numbers })).collect()
    }

    /// Files the entries' invoices, which must happen before an erasure. Returns the last day on which any is kept.
    pub async fn keep_invoices(&self, router: &dyn Router) -> Result<Option<String>, SearchFailure> {
        let Some(customers) = Customers::of(router) else {
            return Ok(None);
        };
        let mut billed = BTreeMap::<SaleId, Vec<OrderId>>::new();
        for ((event_id, _), entry) in &self.entries {
            if !entry.person.invoice_to.is_empty() {
                let orders = billed.entry(*event_id).or_default();
                orders.extend(entry.kept.origin.order());
            }
        }
        let mut until = None;
        for (event_id, orders) in billed {
            for (_, records) in customers.invoices_of(event_id, orders, false).await? {
                let last = records.last().map(|(record, _)| &record.document).filter(|it| !it.heading.is_test);
                until = until.max(last.map(|document| crate::invoices::kept_until(document)));
            }
        }
        Ok(until)
    }
}

/// An event ID with as many of its entry numbers as fit in one command.
type Chunk = (SaleId, Vec<u32>);

fn chunks<'a>(entries: impl IntoIterator<Item = &'a (SaleId, u32)>) -> Vec<Chunk> {
    let mut chunks: Vec<Chunk> = Vec::new();
    for (event_id, number) in entries {
        match chunks.last_mut() {
            Some((last, numbers)) if last == event_id && numbers.len() < ENVELOPES_PER_COMMAND_MAX => {
                numbers.push(*number)
            }
            _ => chunks.push((*event_id, vec![*number])),
        }
    }
    chunks
}

/// Returns the log index up to which each group's files must be cleared of erased data. It covers the erasures in
/// `done`, given as (event ID, log index), and the copies that moving the searched events has left in other groups.
///
/// Fails while an event with personal data is being moved, because an erasure cannot reach its second copy.
pub fn scrub_indexes(
    router: &dyn Router,
    findings: &Findings,
    done: &[(SaleId, u64)],
) -> Result<Indexes, SearchFailure> {
    let map = router.cluster().ok_or(SearchFailure::NotReady)?.map();
    let mut indexes = Indexes::new();
    let mut add = |group, index: u64| {
        let last = indexes.entry(group).or_default();
        *last = index.max(*last);
    };
    for (event_id, index) in done {
        let unread = || SearchFailure::Unread(*event_id);
        let assigned = map.assignment(event_id.0).ok_or_else(unread)?;
        add(assigned.group, assigned.group_index(*index).ok_or_else(unread)?);
    }
    // An assignment's `traces` are the log positions of the copies in their former groups.
    for (id, assigned) in &map.assignments {
        let event_id = SaleId(*id);
        if findings.events.get(&event_id) != Some(&true) {
            continue;
        } else if assigned.moving.is_some() {
            return Err(SearchFailure::Unread(event_id));
        }
        for (group, index) in assigned.traces.iter() {
            add(*group, *index);
        }
    }
    Ok(indexes)
}
