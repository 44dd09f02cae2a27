//! Confirmed consents to marketing. Each belongs to one *key* (a hashed address), and no merge or correction moves it.
//!
//! Its address, name and wording are an envelope in the organiser's vault. An active consent keeps its key alive without
//! any contact. A withdrawn one stays as evidence until the key ends. A *suppressed* one is still active, but gets no
//! campaigns, because its address does not exist.

use std::collections::BTreeSet;
use std::sync::Arc;

use onsale_core::ids::{OrderId, PartnerId, SaleId};
use onsale_core::rejection::Rejection;
use onsale_core::stored;

use super::tags::Segment;
use super::{CHANGED, Customers, Key};
use crate::orders::vault::{Envelope, Vault};
use crate::sale::organiser::{Organiser, Query};

/// The most consents that a key keeps, including withdrawn ones.
pub const HISTORY_MAX: usize = 10;
/// The most subscribers that one query examines.
const SCAN_MAX: usize = 2_000;

/// The checkout at which the box was ticked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Source {
    pub event: SaleId,
    pub order: OrderId,
    pub partner: PartnerId,
    pub at_ms: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Consent {
    /// This comes first, and so sorts a key's consents by age.
    envelope: u32,
    pub source: Source,
    pub confirmed_ms: u64,
    pub withdrawn_ms: Option<u64>,
    pub is_withdrawn_by_staff: bool,
    /// When a mail server refused the address for good.
    pub suppressed_ms: Option<u64>,
}

pub struct SealedConsent {
    pub key: Key,
    pub consent: Consent,
    pub envelope: Arc<Envelope>,
}

stored!(Source: event order partner at_ms);
stored!(Consent: envelope source confirmed_ms [810: 1 suppressed_ms] withdrawn_ms is_withdrawn_by_staff);
stored!(SealedConsent: key consent envelope);

impl Consent {
    const FIRST: Consent = Consent {
        envelope: 0,
        source: Source { event: SaleId(0), order: OrderId(0), partner: PartnerId(0), at_ms: 0 },
        confirmed_ms: 0,
        withdrawn_ms: None,
        is_withdrawn_by_staff: false,
        suppressed_ms: None,
    };
    const LAST: Consent = Consent { envelope: u32::MAX, ..Consent::FIRST };

    pub fn is_active(&self) -> bool {
        self.withdrawn_ms.is_none()
    }

    pub fn gets_campaigns(&self) -> bool {
        self.is_active() && self.suppressed_ms.is_none()
    }

    /// Returns whether a confirmation of this request would change nothing. Only an email that was sent after a
    /// suppression shows that the address works again.
    pub fn covers(&self, request: Source) -> bool {
        self.is_active() && self.suppressed_ms.is_none_or(|at_ms| request.at_ms <= at_ms)
    }

    /// Returns whether its withdrawal also cancels a request. Its own order counts even if the clocks disagree.
    pub fn cancels(&self, request: Source) -> bool {
        self.withdrawn_ms.is_some_and(|at_ms| request.at_ms <= at_ms || request.order == self.source.order)
    }

    fn sealed(self, key: Key, vault: &Vault) -> Option<SealedConsent> {
        let envelope = Arc::clone(vault.envelope(Some(self.envelope))?);
        Some(SealedConsent { key, consent: self, envelope })
    }
}

// The changes return the envelopes that must leave the vault.
impl Customers {
    /// Returns the newest first. Only that one can be active.
    fn consents_of(&self, key: Key) -> impl Iterator<Item = Consent> {
        self.consents.range((key, Consent::FIRST)..=(key, Consent::LAST)).rev().map(|(_, consent)| consent)
    }

    pub(crate) fn is_subscribed(&self, key: Key) -> bool {
        self.consents_of(key).any(|it| it.is_active())
    }

    pub(super) fn gets_campaigns(&self, key: Key) -> bool {
        self.consents_of(key).any(|it| it.gets_campaigns())
    }

    pub(crate) fn has_confirmed(&self, key: Key, request: Source) -> bool {
        self.consents_of(key).any(|it| it.covers(request))
    }

    pub(super) fn active_from(&self, first: Key) -> impl Iterator<Item = (Key, Consent)> {
        let all = self.consents.range((first, Consent::FIRST)..=(Key::MAX, Consent::LAST));
        all.filter(|(_, consent)| consent.is_active())
    }

    /// Leaves out the suppressed addresses.
    pub(super) fn subscribers_from(&self, first: Key) -> impl Iterator<Item = (Key, Consent)> {
        self.active_from(first).filter(|(_, consent)| consent.gets_campaigns())
    }

    pub(crate) fn check_request(&self, key: Key, source: Source) -> Result<(), Rejection> {
        if self.owner(key).is_none() || self.consents_of(key).any(|it| it.cancels(source)) {
            return Err(CHANGED);
        }
        Ok(())
    }

    /// A new consent replaces a suppressed one.
    pub(crate) fn confirm(&mut self, key: Key, source: Source, envelope: u32, now_ms: u64) -> Vec<u32> {
        let replaced = self.consents_of(key).find(Consent::is_active);
        if let Some(consent) = replaced {
            self.consents.remove(&(key, consent));
        }
        self.consents.insert((key, Consent { envelope, source, confirmed_ms: now_ms, ..Consent::FIRST }));
        let mut envelopes = self.trim_consents(key, HISTORY_MAX);
        envelopes.extend(replaced.map(|it| it.envelope));
        envelopes
    }

    pub(crate) fn suppress(&mut self, key: Key, now_ms: u64) {
        let Some(consent) = self.consents_of(key).find(Consent::gets_campaigns) else { return };
        self.consents.remove(&(key, consent));
        self.consents.insert((key, Consent { suppressed_ms: Some(now_ms), ..consent }));
    }

    pub(crate) fn withdraw(&mut self, key: Key, by_staff: bool, now_ms: u64) -> Vec<u32> {
        let Some(mut consent) = self.consents_of(key).find(Consent::is_active) else {
            return Vec::new();
        };
        self.consents.remove(&(key, consent));
        (consent.withdrawn_ms, consent.is_withdrawn_by_staff) = (Some(now_ms), by_staff);
        self.consents.insert((key, consent));
        self.end_unused(key, None)
    }

    pub(crate) fn erase_consents(&mut self, key: Key) -> Vec<u32> {
        let envelopes = self.trim_consents(key, 0);
        self.end_unused(key, None);
        envelopes
    }

    pub(super) fn trim_consents(&mut self, key: Key, kept: usize) -> Vec<u32> {
        let old = Vec::from_iter(self.consents_of(key).skip(kept));
        for consent in &old {
            self.consents.remove(&(key, *consent));
        }
        old.iter().map(|it| it.envelope).collect()
    }

    pub(crate) fn has_sound_consents(&self, vault: &Vault) -> bool {
        self.consents.iter().all(|(key, consent)| {
            self.owner(key).is_some()
                && vault.get(consent.envelope).is_some()
                && (!consent.is_active() || self.consents_of(key).next() == Some(consent))
        })
    }
}

/// Whether a key leads to the other keys of its customer.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Reach {
    Never,
    /// A merged duplicate may be a stranger.
    UnlessDuplicate,
    Always,
}

/// Returns each key's consents, newest first, and the names of the tags that staff gave these keys.
pub struct GetConsents {
    pub keys: Vec<Key>,
    pub reach: Reach,
}

/// Returns the consents that get campaigns, in the order of their keys, and the `after` of the next page.
/// A page may be short.
pub struct ListSubscribers {
    pub segment: Option<Segment>,
    pub after: Option<Key>,
    pub count: u32,
}

stored!(Reach: 1 Never, 2 UnlessDuplicate, 3 Always);
stored!(GetConsents: keys reach);
stored!(ListSubscribers: segment after count);

impl Query for GetConsents {
    type Output = (Vec<SealedConsent>, BTreeSet<String>);

    fn run(&self, organiser: &Organiser) -> Self::Output {
        self.run_with_vault(organiser, &Vault::default())
    }

    fn run_with_vault(&self, organiser: &Organiser, vault: &Vault) -> Self::Output {
        let (all, mut keys) = (&organiser.customers, BTreeSet::from_iter(self.keys.iter().copied()));
        for (id, is_merged) in self.keys.iter().filter_map(|key| all.owner(*key)) {
            if self.reach == Reach::Always || (self.reach == Reach::UnlessDuplicate && !is_merged) {
                keys.extend(all.keys_of(id).map(|(key, _)| key));
            }
        }
        let (mut consents, mut tags) = (Vec::new(), BTreeSet::new());
        for key in keys {
            consents.extend(all.consents_of(key).filter_map(|it| it.sealed(key, vault)));
            tags.extend(all.tags.names_of(key));
        }
        (consents, tags)
    }
}

impl Query for ListSubscribers {
    type Output = (Vec<SealedConsent>, Option<Key>);

    fn run(&self, organiser: &Organiser) -> Self::Output {
        self.run_with_vault(organiser, &Vault::default())
    }

    fn run_with_vault(&self, organiser: &Organiser, vault: &Vault) -> Self::Output {
        let (all, mut page) = (&organiser.customers, Vec::new());
        let remaining = all.subscribers_from(self.after.unwrap_or(0));
        for (seen, (key, consent)) in remaining.filter(|(key, _)| Some(*key) != self.after).enumerate() {
            if self.segment.as_ref().is_none_or(|it| all.is_in_segment(it, key)) {
                page.extend(consent.sealed(key, vault));
            }
            if page.len() >= self.count as usize || seen >= SCAN_MAX {
                return (page, Some(key));
            }
        }
        (page, None)
    }
}
