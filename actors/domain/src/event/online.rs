//! Online events: which tickets are attended online, and the secret link that their holders get.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use onsale_core::product::ProductKind;
use onsale_core::stored;

use crate::event::sections::SectionStatus;
use crate::sale::Sale;

pub const URL_BYTES_MAX: usize = 2_000;
pub const NOTE_BYTES_MAX: usize = 2_000;

/// How an event or a ticket is attended.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Attendance {
    #[default]
    InPerson,
    Online,
    Mixed,
}

#[derive(Clone, Default, PartialEq, Eq)]
pub struct OnlineAccess {
    /// A secret. It is empty until the organiser knows it.
    pub url: String,
    /// A secret too, because it may have a passcode.
    pub note: String,
    /// The sections whose tickets get the link. If there are none, every ticket but an add-on gets it.
    pub sections: BTreeSet<u16>,
    /// Whether those tickets also admit to the venue.
    pub admits_at_venue: bool,
}

/// The fields of `OnlineAccess` to replace.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct OnlineChange {
    pub url: Option<String>,
    pub note: Option<String>,
    pub sections: Option<BTreeSet<u16>>,
    pub admits_at_venue: Option<bool>,
}

stored!(OnlineAccess: url note sections admits_at_venue);
stored!(OnlineChange: url note sections admits_at_venue);

impl fmt::Debug for OnlineAccess {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("OnlineAccess").field("sections", &self.sections).finish_non_exhaustive()
    }
}

impl fmt::Debug for OnlineChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("OnlineChange").field("sections", &self.sections).finish_non_exhaustive()
    }
}

impl OnlineAccess {
    /// Adds the sections of a new hall that replace only sections with the link.
    pub(crate) fn follow_move(&mut self, successors: &BTreeMap<u16, u16>) {
        let (with_link, without): (Vec<_>, Vec<_>) =
            successors.iter().partition(|(old, _)| self.sections.contains(*old));
        let shared = BTreeSet::from_iter(without.into_iter().map(|(_, new)| *new));
        self.sections.extend(with_link.into_iter().map(|(_, new)| *new).filter(|new| !shared.contains(new)));
    }
}

impl Sale {
    /// Returns the settings with their secrets. What a ticket's holder may see is `online_access_of`.
    pub fn online_access(&self) -> Option<&OnlineAccess> {
        self.extensions.online.as_deref().filter(|_| self.kind().is_event())
    }

    pub fn attendance(&self) -> Attendance {
        let Some(online) = self.online_access() else {
            return Attendance::InPerson;
        };
        let is_at_venue = |section: u16| {
            self.section_attendance(section) != Attendance::Online
                && self.section_status(section) != SectionStatus::Retired
                && self.product_kind(section) != ProductKind::AddOn
        };
        let mut sections = (0..=u16::MAX).take(self.venue.sections.len());
        if online.admits_at_venue || !online.sections.is_empty() && sections.any(is_at_venue) {
            Attendance::Mixed
        } else {
            Attendance::Online
        }
    }

    /// Returns how the tickets of a section are attended. A pass has the link of the sections that it includes.
    pub fn section_attendance(&self, section: u16) -> Attendance {
        let Some(online) = self.online_access() else {
            return Attendance::InPerson;
        };
        let product = self.product(section);
        let is_listed = |it: &u16| online.sections.contains(it);
        let included = if product.kind == ProductKind::Pass { product.related } else { &[] };
        let is_online = if online.sections.is_empty() {
            product.kind != ProductKind::AddOn
        } else {
            is_listed(&section) || !included.is_empty() && included.iter().all(is_listed)
        };
        let goes_ahead = |it: &u16| self.section_status(*it) != SectionStatus::Cancelled;
        if is_online && !online.admits_at_venue {
            Attendance::Online
        } else if is_online || included.iter().any(|it| is_listed(it) && goes_ahead(it)) {
            Attendance::Mixed
        } else {
            Attendance::InPerson
        }
    }

    /// Returns whether the gates refuse a section's tickets, because it was chosen to be attended only online.
    pub fn is_online_section(&self, section: u16) -> bool {
        self.online_access().is_some_and(|it| !it.sections.is_empty())
            && self.section_attendance(section) == Attendance::Online
    }
}
