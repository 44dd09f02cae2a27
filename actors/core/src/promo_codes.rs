//! Promo codes. This file stores the codes that were added separately from the price list. `entered` describes the
//! codes that a buyer typed, and `book` looks them up and counts their uses.
//!
//! A price list stores its discount rules in `List::limits`.
//!
//! Codes belong to a rule or ticket type by its ID, so they and their counts outlive a version of the list.

mod book;
mod entered;
pub mod shared;

use std::collections::BTreeMap;
use std::sync::Arc;

pub(crate) use book::CodeBook;
pub use entered::{CodeState, EnteredCode, EnteredCodes};

use crate::price::{Audience, List};

/// The number of codes that can be added to one event.
pub const ADDED_MAX: usize = 500_000;
/// The `uses_per_code` of codes without a limit.
pub const UNLIMITED: u32 = u32::MAX;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TargetKind {
    Rule,
    TicketType,
}

/// The rule or ticket type that a code unlocks.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Target {
    pub kind: TargetKind,
    /// In ASCII lower case.
    pub id: String,
}

/// Maps the normalized form of a typed code to the spelling that a price list would store.
pub type Codes = BTreeMap<String, String>;

/// The generated and imported codes. No target has an empty set.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AddedCodes(pub BTreeMap<Target, Arc<Codes>>);

stored!(TargetKind: 0 Rule, 1 TicketType);
stored!(Target: kind id);
stored_as! {
    AddedCodes: |added| added.0, Some(AddedCodes(added));
}

impl Target {
    pub fn new(kind: TargetKind, id: &str) -> Target {
        Target { kind, id: id.to_ascii_lowercase() }
    }

    fn matches(&self, kind: TargetKind, id: &str) -> bool {
        self.kind == kind && self.id.eq_ignore_ascii_case(id)
    }

    pub fn rule_in(&self, list: &List) -> Option<u8> {
        let mut rules = (0..=u8::MAX).zip(&list.limits);
        rules.find_map(|(at, rule)| self.matches(TargetKind::Rule, &rule.id).then_some(at))
    }

    /// Returns the target's eligibility conditions in `list`, if they require a code.
    pub fn audience_in<'a>(&self, list: &'a List) -> Option<&'a Audience> {
        list.code_targets().find_map(|(kind, id, audience)| self.matches(kind, id).then_some(audience))
    }

    /// Returns whether a use of the target's codes is released when its tickets are returned.
    fn reopens_in(&self, list: &List) -> bool {
        list.limits.iter().all(|rule| rule.reopens || !self.matches(TargetKind::Rule, &rule.id))
    }
}

impl AddedCodes {
    pub fn count(&self) -> usize {
        self.0.values().map(|codes| codes.len()).sum()
    }
}

impl Audience {
    /// Returns whether a buyer must enter a code, even if none exists yet.
    pub fn needs_code(&self) -> bool {
        !self.codes.is_empty() || self.uses_per_code.is_some()
    }

    pub fn code_limit(&self) -> Option<u32> {
        self.uses_per_code.filter(|max| *max != UNLIMITED)
    }
}

impl List {
    /// Returns the ticket types and rules that need a code, with their IDs.
    pub fn code_targets(&self) -> impl Iterator<Item = (TargetKind, &str, &Audience)> {
        let types = self.types.iter().map(|it| (TargetKind::TicketType, &*it.id, &it.audience));
        let rules = self.limits.iter().map(|it| (TargetKind::Rule, &*it.id, &it.audience));
        types.chain(rules).filter(|(_, _, audience)| audience.needs_code())
    }

    /// Returns whether the list has `uses_per_code`, which needs log level 3.
    pub(crate) fn limits_codes(&self) -> bool {
        self.code_targets().any(|(_, _, audience)| audience.uses_per_code.is_some())
    }
}
