//! The promo codes that a buyer entered for a price, with what each one unlocked or why it had no effect.

use std::sync::Arc;

use super::{Target, TargetKind};
use crate::price::{List, Price, PricingError, Skip, Step};

/// The entered codes of one price. It is one pointer wide, because every price has it and most have no code.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EnteredCodes(Option<Arc<Vec<EnteredCode>>>);

/// One code's effect on one rule or ticket type.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EnteredCode {
    /// Its position in the request.
    pub at: u16,
    /// Its stored spelling.
    pub code: String,
    pub target: Target,
    pub state: CodeState,
    /// Identifies the use among those of the code; 0 until it is counted. Orders that descend from one purchase share it.
    pub serial: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CodeState {
    Used,
    /// It counts as used although the price no longer shows its effect, as after a resale.
    Spent,
    UsedUp,
    /// An earlier code of the request unlocks the same target.
    Redundant,
    /// The tickets of an exchange kept their old discounts instead.
    Superseded,
    /// No ticket has the type that it unlocks.
    TypeNotChosen,
    Skipped {
        why: Skip,
    },
}

stored!(EnteredCode: at code target state serial);
stored!(CodeState: 0 Used, 1 Spent, 2 UsedUp, 3 Redundant, 4 TypeNotChosen, 5 Skipped { why }, 6 Superseded);
stored!(Skip: 0 NotOpen, 1 Time, 2 Slot, 3 Section, 4 MinCount, 5 MinTotal, 6 Budget, 7 UsesPerBuyer, 8 Incomplete,
    9 BestOf, 10 Floor);
stored_as! {
    EnteredCodes: |codes| codes.all().to_vec(), Some(EnteredCodes::new(codes));
}

impl EnteredCode {
    /// Returns whether this entry consumes one of the code's uses.
    pub fn is_counted(&self) -> bool {
        matches!(self.state, CodeState::Used | CodeState::Spent)
    }

    /// Returns whether the price has the discount or the ticket type of this code.
    pub(super) fn has_effect_on(&self, price: &Price, list: &List) -> bool {
        if let Some(rule) = self.target.rule_in(list) {
            return price.discounts.iter().any(|discount| discount.rule == rule);
        }
        let mut types = price.tickets.iter().filter_map(|ticket| list.types.get(usize::from(ticket.kind)));
        types.any(|it| self.target.matches(TargetKind::TicketType, &it.id))
    }
}

impl EnteredCodes {
    pub fn new(codes: Vec<EnteredCode>) -> EnteredCodes {
        EnteredCodes((!codes.is_empty()).then(|| Arc::new(codes)))
    }

    #[inline]
    pub fn is_empty(&self) -> bool {
        self.0.is_none()
    }

    #[inline]
    pub fn all(&self) -> &[EnteredCode] {
        self.0.as_deref().map_or(&[], Vec::as_slice)
    }

    pub fn all_mut(&mut self) -> impl Iterator<Item = &mut EnteredCode> {
        self.0.iter_mut().flat_map(|all| Arc::make_mut(all).iter_mut())
    }

    pub fn counted(&self) -> impl Iterator<Item = &EnteredCode> {
        self.all().iter().filter(|it| it.is_counted())
    }

    /// Returns the entries of the codes that had no effect on any target.
    pub fn unused(&self) -> impl Iterator<Item = &EnteredCode> {
        self.all().iter().filter(|it| self.counted().all(|used| used.code != it.code))
    }

    pub(crate) fn unlocks(&self, kind: TargetKind, id: &str) -> bool {
        self.counted().any(|it| it.target.matches(kind, id))
    }

    /// Checks that a code unlocks the ticket type with this position and ID.
    pub(crate) fn check_type(&self, kind: u16, id: &str) -> Result<(), PricingError> {
        if self.unlocks(TargetKind::TicketType, id) {
            return Ok(());
        }
        // If a code for this type was entered but does not count, it has no uses left.
        let entry = self.all().iter().find(|it| it.target.matches(TargetKind::TicketType, id));
        Err(entry.map_or(PricingError::ForOthers { kind }, |it| PricingError::CodeUsedUp { at: it.at }))
    }

    /// If this step of the price calculation skipped a discount rule, records the reason on the codes entered for it.
    /// Returns the step as the buyer should see it.
    pub(crate) fn explain(&mut self, mut step: Step, list: &List) -> Step {
        if let Step::Skipped { rule, why: reason } = &mut step
            && !self.is_empty()
            && let Some(rule) = list.limits.get(usize::from(*rule))
        {
            let is_unlocked = self.unlocks(TargetKind::Rule, &rule.id);
            for entry in self.all_mut().filter(|it| it.target.matches(TargetKind::Rule, &rule.id)) {
                if !is_unlocked {
                    // The buyer entered a code for this rule, but it has no uses left.
                    *reason = Skip::Budget;
                } else if entry.is_counted() {
                    entry.state = CodeState::Skipped { why: *reason };
                }
            }
        }
        step
    }

    /// Takes over the code uses of the old order in an exchange.
    pub fn inherit(&mut self, old: &EnteredCodes) {
        // Where the old order already unlocks a target, a new entry stays only if it uses a different code.
        let is_own = |it: &&EnteredCode| {
            old.counted().all(|inherited| inherited.target != it.target || it.is_counted() && inherited.code != it.code)
        };
        let own = self.all().iter().filter(is_own);
        *self = EnteredCodes::new(old.counted().chain(own).cloned().collect());
    }

    /// Works like `inherit` for tickets that keep their old discounts, so that new codes for rules stay unused.
    pub(crate) fn supersede(&mut self, old: &EnteredCodes) {
        self.inherit(old);
        // `inherit` puts the old order's entries first, so this visits only the new ones.
        for entry in self.all_mut().skip(old.counted().count()) {
            if entry.is_counted() && entry.target.kind == TargetKind::Rule {
                entry.state = CodeState::Superseded;
            }
        }
    }

    /// Returns the codes of a resold ticket. They stay used, or the seller could buy and resell without end.
    pub fn resold(&self) -> EnteredCodes {
        let spent = |it: &EnteredCode| EnteredCode { state: CodeState::Spent, ..it.clone() };
        EnteredCodes::new(self.counted().map(spent).collect())
    }

    /// Returns the uses that end when the order is cancelled.
    pub(crate) fn released_on_cancel(&self, list: &List) -> EnteredCodes {
        let released = self.counted().filter(|it| it.target.reopens_in(list));
        EnteredCodes::new(released.cloned().collect())
    }
}
