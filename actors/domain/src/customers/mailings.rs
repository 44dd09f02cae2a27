//! An organiser's *mailings*: messages to buyers, reminders before an event, and campaigns.
//!
//! A mailing stores no list of recipients. The organiser's leader goes through the customers' keys in ascending order,
//! and records how far it has come. Each address has one key, so it gets one email however many orders it has.
//! A key that joins meanwhile is *late*, and becomes a retry if the leader passes it without an attempt.

mod cancel_mailing;
mod check_mailing;
mod create_mailing;
mod holders;
mod record_mailing;
mod resume_mailing;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub use holders::{Filter, Holder, Holders};
use onsale_core::ids::SaleId;
use onsale_core::{stored, stored_empty};

use super::{CustomerId, Key};
use crate::sale::organiser::{Organiser, Query};

/// The most emails that are sent between two records of progress. A new leader may repeat that many.
pub const WINDOW: usize = 64;
/// The most bytes in all texts of a mailing.
pub const TEXT_BYTES_MAX: usize = 32_000;
/// The most unfinished mailings, and the most finished ones that are kept. Reminders are counted separately.
pub const OPEN_MAX: usize = 100;
pub const FINISHED_MAX: usize = 200;
/// No further recipient is tried while this many wait for another attempt.
pub const RETRIES_MAX: usize = 2_000;
/// The most late keys before `Feature::AllLateRecipients`. Half of the room was kept for corrected addresses.
const LATE_MAX: usize = 10_000;
/// Further failures are only counted.
pub const FAILURES_MAX: usize = 100;
const HOUR_MS: u64 = 3_600_000;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Mailings {
    /// Oldest first.
    pub all: Vec<Arc<Mailing>>,
    /// The future starts that have got their reminder, each with its event.
    pub(crate) reminded: Arc<BTreeSet<(u64, SaleId)>>,
    /// The emails of the last day, by their hour since 1970. Needs `Feature::DailyQuotas`.
    sent_by_hour: BTreeMap<u64, u32>,
}

/// The events of an audience, each with its start and whether it is cancelled.
pub type Events = BTreeMap<SaleId, (Option<u64>, bool)>;

/// What is sent, to whom and when.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Content {
    pub id: u128,
    pub audience: Audience,
    /// The first is for readers whose language has none. A reminder has no texts.
    pub texts: Vec<Text>,
    pub send_at_ms: u64,
    /// The number of recipients when it was written.
    pub expected: u32,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Audience {
    /// The people who hold tickets for the event, or for any date of the series if that is set.
    Holders { event: SaleId, series: Option<u64>, filter: Filter },
    /// The consenting customers, or those with the tag of this ID and name.
    Subscribers { tag: Option<(u32, String)> },
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Text {
    pub language: String,
    pub subject: String,
    pub body: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status {
    /// Scheduled, or being sent.
    Active,
    /// The log may have lost its progress or its cancellation, or its event has changed, so staff must decide.
    Paused,
    Sent,
    Cancelled,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mailing {
    pub content: Arc<Content>,
    pub status: Status,
    /// Counts the records of progress.
    pub step: u32,
    /// All keys below this one have had an attempt. `None` once all have.
    pub next: Option<Key>,
    pub sent: u32,
    pub failed: u32,
    pub retries: BTreeMap<Key, Retry>,
    /// Customers with the cause of their failure.
    pub failures: Vec<(Option<CustomerId>, String)>,
    /// Why it is delayed, or empty.
    pub problem: String,
    pub late: BTreeSet<Key>,
    /// As of the last `CheckMailing`.
    pub events: Arc<Events>,
    /// Whether it is paused because an event was moved or cancelled.
    pub is_outdated: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Retry {
    pub attempts: u32,
    pub due_ms: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Progress {
    pub id: u128,
    /// The step that it follows. A repetition, or the late record of a former leader, has no effect.
    pub step: u32,
    pub next: Option<Key>,
    pub sent: u32,
    /// `None` ends a recipient's retries.
    pub retries: Vec<(Key, Option<Retry>)>,
    pub failures: Vec<(Key, String)>,
    pub problem: String,
}

stored!(Mailings: [871: 1 sent_by_hour] all reminded);
stored!(Content: id audience texts send_at_ms expected);
stored!(Audience: 1 Holders { event series filter }, 2 Subscribers { tag });
stored!(Text: language subject body);
stored!(Status: 1 Active, 2 Paused, 3 Sent, 4 Cancelled);
stored!(Mailing: content status step next sent failed retries failures problem late events is_outdated);
stored!(Retry: attempts due_ms);
stored!(Progress: id step next sent retries failures problem);

impl Content {
    /// Returns the last start that a reminder is about, or `None` for another mailing.
    pub(crate) fn reminds_of_ms(&self) -> Option<u64> {
        match &self.audience {
            Audience::Holders { filter, .. } => filter.reminded_starts_ms.last().copied(),
            Audience::Subscribers { .. } => None,
        }
    }

    pub fn is_reminder(&self) -> bool {
        self.reminds_of_ms().is_some()
    }
}

impl Mailing {
    pub fn is_open(&self) -> bool {
        matches!(self.status, Status::Active | Status::Paused)
    }

    /// Returns whether the leader can try further keys, finish the mailing, or make a retry that is due.
    pub fn is_due(&self, now_ms: u64) -> bool {
        self.status == Status::Active
            && self.content.send_at_ms <= now_ms
            && (self.next.is_some() && self.retries.len() < RETRIES_MAX
                || self.retries.is_empty()
                || self.retries.values().any(|it| it.due_ms <= now_ms))
    }

    /// Returns a record that changes nothing but the problem.
    pub fn progress(&self) -> Progress {
        Progress { id: self.content.id, step: self.step, next: self.next, ..Progress::default() }
    }

    /// Notes a key that the leader may not have listed. With `takes_all`, only the number of customers limits these
    /// keys. Otherwise a key beyond the limit is dropped, and counts as a failure if it is a corrected address.
    pub(crate) fn add_late(&mut self, key: Key, is_correction: bool, takes_all: bool) {
        let max = if is_correction { LATE_MAX } else { LATE_MAX >> 1 };
        if self.retries.contains_key(&key) || self.late.contains(&key) {
            return;
        }
        if takes_all || self.late.len() < max {
            self.late.insert(key);
            self.retry_passed();
        } else if is_correction {
            self.failed = self.failed.saturating_add(1);
        }
    }

    /// Returns a copy for a query's response, without the keys that only the leader needs.
    fn without_late(self: &Arc<Self>) -> Arc<Mailing> {
        let mut mailing = Arc::clone(self);
        if !mailing.late.is_empty() {
            Arc::make_mut(&mut mailing).late.clear();
        }
        mailing
    }

    /// Makes retries of the late keys that the leader has passed.
    pub(crate) fn retry_passed(&mut self) {
        while self.retries.len() < RETRIES_MAX
            && let Some(&key) = self.late.first()
            && self.next.is_none_or(|next| key < next)
        {
            self.late.remove(&key);
            self.retries.insert(key, Retry { attempts: 0, due_ms: 0 });
        }
    }

    pub(crate) fn finish(&mut self, status: Status) {
        (self.status, self.next) = (status, None);
        (self.events, self.is_outdated) = (Arc::default(), false);
        self.retries.clear();
        self.late.clear();
        self.problem.clear();
    }
}

impl Mailings {
    pub fn get(&self, id: u128) -> Option<&Arc<Mailing>> {
        self.all.iter().rfind(|it| it.content.id == id)
    }

    pub(crate) fn get_mut(&mut self, id: u128) -> Option<&mut Mailing> {
        self.all.iter_mut().rfind(|it| it.content.id == id).map(Arc::make_mut)
    }

    /// Returns how many emails were sent in this hour and the 24 before it.
    pub fn sent_in_a_day(&self, now_ms: u64) -> u32 {
        self.sent_by_hour.range(first_counted_hour(now_ms)..).fold(0, |sum, (_, sent)| sum.saturating_add(*sent))
    }

    pub(crate) fn count_sent(&mut self, sent: u32, now_ms: u64) {
        self.sent_by_hour.retain(|hour, _| *hour >= first_counted_hour(now_ms));
        let count = self.sent_by_hour.entry(now_ms.div_euclid(HOUR_MS)).or_default();
        *count = count.saturating_add(sent);
    }

    pub(crate) fn has_active(&self) -> bool {
        self.all.iter().any(|it| it.status == Status::Active)
    }

    pub(crate) fn needs_tag(&self, id: u32) -> bool {
        self.all.iter().any(|it| {
            it.is_open() && matches!(it.content.audience, Audience::Subscribers { tag: Some((tag, _)) } if tag == id)
        })
    }

    pub fn pause(&mut self) {
        for mailing in self.all.iter_mut().filter(|it| it.status == Status::Active) {
            Arc::make_mut(mailing).status = Status::Paused;
        }
    }

    /// Drops the oldest finished mailings, and the reminders that had no recipient.
    pub(crate) fn trim(&mut self) {
        let (mut reminders, mut others) = (0_usize, 0_usize);
        self.all.reverse();
        self.all.retain(|it| {
            if it.is_open() {
                return true;
            }
            let is_reminder = it.content.is_reminder();
            if is_reminder && it.status == Status::Sent && (it.sent, it.failed) == (0, 0) {
                return false;
            }
            let count = if is_reminder { &mut reminders } else { &mut others };
            *count = count.saturating_add(1);
            *count <= FINISHED_MAX
        });
        self.all.reverse();
    }
}

fn first_counted_hour(now_ms: u64) -> u64 {
    now_ms.div_euclid(HOUR_MS).saturating_sub(24)
}

impl Organiser {
    pub(crate) fn drop_erased_recipients(&mut self) {
        let is_known = |key: &Key| self.customers.id_of_key(*key).is_some();
        for mailing in &mut self.mailings.all {
            if !mailing.retries.keys().chain(&mailing.late).all(is_known) {
                let mailing = Arc::make_mut(mailing);
                mailing.retries.retain(|key, _| is_known(key));
                mailing.late.retain(is_known);
            }
        }
    }
}

pub struct GetMailing {
    pub id: u128,
}

stored!(GetMailing: id);

impl Query for GetMailing {
    type Output = Option<Arc<Mailing>>;

    fn run(&self, organiser: &Organiser) -> Self::Output {
        organiser.mailings.get(self.id).map(Mailing::without_late)
    }
}

/// Lists the unfinished mailings and then the others, each newest first.
pub struct ListMailings {
    /// Selects those for an event, or for its series.
    pub event: Option<(SaleId, Option<u64>)>,
    pub skip: u32,
    pub count: u32,
}

stored!(ListMailings: event skip count);

impl Query for ListMailings {
    type Output = Vec<Arc<Mailing>>;

    fn run(&self, organiser: &Organiser) -> Self::Output {
        let mut found = Vec::from_iter(organiser.mailings.all.iter().rev());
        if let Some((own, own_series)) = self.event {
            found.retain(|it| {
                matches!(it.content.audience, Audience::Holders { event, series, .. }
                    if event == own || series.is_some() && series == own_series)
            });
        }
        found.sort_by_key(|it| !it.is_open());
        found.into_iter().skip(self.skip as usize).take(self.count as usize).map(Mailing::without_late).collect()
    }
}

/// Returns the event of each paused mailing. A campaign has none.
pub struct ListPaused;

stored_empty!(ListPaused);

impl Query for ListPaused {
    type Output = Vec<Option<SaleId>>;

    fn run(&self, organiser: &Organiser) -> Self::Output {
        organiser
            .mailings
            .all
            .iter()
            .filter(|it| it.status == Status::Paused)
            .map(|it| match it.content.audience {
                Audience::Holders { event, .. } => Some(event),
                Audience::Subscribers { .. } => None,
            })
            .collect()
    }
}
