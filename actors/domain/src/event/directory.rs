//! An event's date and venue, as listed in the cluster map's *directory* of events. From its first `Reschedule` on, the
//! event owns this entry, and sends each version to the directory.

use std::sync::Arc;

use onsale_core::orders::PriceList;
use onsale_core::price::AddOnSlots;
use onsale_core::stored;

use crate::command::Message;
use crate::event::policy::Policy;
use crate::event::schedule::Schedule;
use crate::protocol::DIRECTORY;
use crate::sale::Sale;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DirectoryEntry {
    /// Follows log time, so that a restore does not reuse it.
    pub version: u64,
    /// The date and place in the directory's own encoding.
    pub details: Arc<Vec<u8>>,
}

/// The argument of `Reschedule`: the date and place, with everything that depends on them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NewSchedule {
    /// The version on which the change is based, or 0. Against any other, the command does nothing.
    pub replaces: u64,
    /// The stored version is at least that of this entry.
    pub entry: DirectoryEntry,
    pub schedule: Schedule,
    /// The policy, if its times move.
    pub policy: Option<Arc<Policy>>,
    /// Where each price rule applies on the new date. Later rules stay as they are.
    pub price_slots: Vec<RuleSlots>,
}

/// The fields of a price rule that depend on the event's start.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RuleSlots {
    pub sections: Vec<u16>,
    pub misses_slot: bool,
    pub add_on_slots: Option<AddOnSlots>,
}

stored!(DirectoryEntry: version details);
stored!(NewSchedule: replaces entry schedule policy price_slots);
stored!(RuleSlots: sections misses_slot add_on_slots);

impl RuleSlots {
    /// Returns a copy of the price list whose rules have these slots.
    pub fn apply(slots: &[RuleSlots], prices: &PriceList) -> PriceList {
        let mut list = prices.list.clone();
        let terms = list.terms.for_event(|at, rule| match slots.get(at) {
            Some(new) => (new.sections.clone(), new.misses_slot),
            None => (rule.sections.clone(), rule.misses_slot),
        });
        list.terms = terms.with_add_on_slots(slots.iter().map(|it| it.add_on_slots.clone()));
        PriceList { list, source: prices.source.clone() }
    }
}

impl Sale {
    /// Sends the entry, if there is one, with a current version so that it replaces a change that this event has lost.
    pub(crate) fn send_directory_entry(&mut self) {
        if let Some(mut entry) = self.extensions.directory_entry.clone() {
            entry.version = entry.version.max(self.now_ms);
            let test_mode = self.rules().test_mode;
            self.send(DIRECTORY, Message::DirectoryEntry { entry, test_mode });
        }
    }
}
