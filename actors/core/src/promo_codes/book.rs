//! Looks up the promo codes that a buyer entered, and counts their uses. The counts are rebuilt from the prices of
//! holds and orders, so snapshots omit them.
//!
//! A code unlocks a *target*: a discount rule or a ticket type. A *serial* identifies one use of a code, and is 0 until
//! that use is counted. Orders that descend from one purchase share it, so they count as one use.

use std::collections::BTreeMap;

use super::{AddedCodes, CodeState, EnteredCode, EnteredCodes, Target, TargetKind};
use crate::price::{Audience, List, Price, PricingError, ShortString, Skip, bit};
use crate::promo_codes::shared::Allowance;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CodeBook {
    pub added: AddedCodes,
    /// The codes of the organiser's offers. The sale's shares store them.
    pub shared: AddedCodes,
    /// For each code in use, the number of prices that carry each [`EnteredCode::serial`].
    uses: BTreeMap<(Target, String), BTreeMap<u64, u32>>,
}

impl CodeBook {
    /// Returns the same codes with nothing counted.
    pub(crate) fn uncounted(&self) -> CodeBook {
        CodeBook { added: self.added.clone(), shared: self.shared.clone(), uses: BTreeMap::new() }
    }

    fn serials(&self, target: &Target, code: &str) -> Option<&BTreeMap<u64, u32>> {
        self.uses.get(&(target.clone(), code.to_owned()))
    }

    /// Returns the codes of a target that have a use.
    pub fn in_use(&self, target: &Target) -> impl Iterator<Item = &String> {
        self.uses.keys().filter(move |(it, _)| it == target).map(|(_, code)| code)
    }

    pub fn uses(&self, target: &Target, code: &str) -> u32 {
        self.serials(target, code).map_or(0, |it| it.len() as u32)
    }

    fn is_used_up(&self, target: &Target, code: &str, audience: &Audience) -> bool {
        audience.code_limit().is_some_and(|max| self.uses(target, code) >= max)
    }

    /// Returns the stored spelling of a code, if it is one of the target's.
    fn find(&self, target: &Target, audience: &Audience, typed: &ShortString) -> Option<String> {
        if audience.contains_code(typed) {
            return Some(typed.as_str().to_ascii_uppercase());
        }
        let key = typed.as_str().to_ascii_lowercase();
        [&self.shared, &self.added].into_iter().find_map(|all| {
            let added = all.0.get(target)?;
            // A code that the price list names for another target arrives in the list's spelling, not normalized.
            added.get(&key).or_else(|| added.get(&key.replace(['-', ' ', '_', '.', '/'], ""))).cloned()
        })
    }

    /// Finds what the codes unlock for tickets of the types `kinds`. Each target takes the first code with a use left.
    pub(crate) fn enter(
        &self,
        list: &List,
        codes: &[ShortString],
        kinds: &[u16],
        allowances: &[Allowance],
    ) -> Result<EnteredCodes, PricingError> {
        let mut entered: Vec<EnteredCode> = Vec::new();
        for (at, typed) in (0_u16..).zip(codes).filter(|(_, code)| !code.is_empty()) {
            let before = entered.len();
            for (kind, id, audience) in list.code_targets() {
                let target = Target::new(kind, id);
                let Some(code) = self.find(&target, audience, typed) else {
                    continue;
                };
                let mut chosen = kinds.iter().filter_map(|at| list.types.get(usize::from(*at)));
                let unlocks_target = |it: &EnteredCode| it.is_counted() && it.target == target;
                let state = if self.is_used_up(&target, &code, audience)
                    || allowances.iter().any(|it| it.is_used_up(&target, &code))
                {
                    CodeState::UsedUp
                } else if entered.iter().any(unlocks_target) {
                    CodeState::Redundant
                } else if kind == TargetKind::TicketType && !chosen.any(|it| target.matches(kind, &it.id)) {
                    CodeState::TypeNotChosen
                } else {
                    CodeState::Used
                };
                entered.push(EnteredCode { at, code, target, state, serial: 0 });
            }
            // No entry was added, so the code belongs to no target.
            if entered.len() == before {
                return Err(PricingError::UnknownCode { at });
            }
        }
        Ok(EnteredCodes::new(entered))
    }

    /// Turns the codes of an ended hold into new uses. Returns `None` if any of them is used up.
    pub(crate) fn enter_again(&self, list: &List, codes: &EnteredCodes) -> Option<EnteredCodes> {
        let mut codes = codes.clone();
        for entry in codes.all_mut().filter(|it| it.is_counted()) {
            if self.is_used_up(&entry.target, &entry.code, entry.target.audience_in(list)?) {
                return None;
            }
            entry.serial = 0;
        }
        Some(codes)
    }

    /// Updates the codes of a price that is about to be counted, whose tickets may have changed since they were
    /// entered. `paid` is the earlier price of an order that loses tickets.
    pub fn settle(&self, list: &List, price: &mut Price, paid: Option<&Price>) {
        let mut codes = core::mem::take(&mut price.codes);
        for entry in codes.all_mut() {
            let (has_effect, target) = (entry.has_effect_on(price, list), &entry.target);
            // After a return, a code stays spent if its target does not give uses back, or if the remaining tickets
            // would cost more than was paid, so that the buyer still has some of the discount.
            let is_spent = paid.is_some_and(|paid| price.total > paid.total || !target.reopens_in(list));
            // A code that no longer affects the price gives up its use, unless it is a discount code that is spent.
            entry.state = match entry.state {
                CodeState::Used | CodeState::Skipped { .. } if has_effect => CodeState::Used,
                CodeState::Used if target.kind == TargetKind::TicketType => CodeState::TypeNotChosen,
                CodeState::Used if is_spent => CodeState::Spent,
                CodeState::Used => CodeState::Skipped { why: Skip::Incomplete },
                other => other,
            };
            if !entry.is_counted() {
                entry.serial = 0;
            } else if entry.serial == 0 {
                let serials = self.serials(target, &entry.code);
                let last = serials.and_then(|it| it.keys().next_back());
                let next = last.map_or(1, |last| last.saturating_add(1));
                // Starting from the time of pricing keeps serials distinct when orders from a backup are merged in.
                entry.serial = next.max(price.at_ms);
            }
            // Another buyer may take a limited code now, so its rule must not apply when this price is recalculated.
            if matches!(entry.state, CodeState::Skipped { .. })
                && target.audience_in(list).and_then(Audience::code_limit).is_some()
                && let Some(rule) = target.rule_in(list)
            {
                price.eligible_rules &= !bit(rule);
            }
        }
        price.codes = codes;
    }

    /// Adds a price's code uses to the counts, or removes them.
    pub fn count(&mut self, codes: &EnteredCodes, add: bool) {
        for entry in codes.counted() {
            let key = (entry.target.clone(), entry.code.clone());
            let serials = self.uses.entry(key.clone()).or_default();
            let prices = serials.entry(entry.serial).or_default();
            // A use is freed only when the last price with its serial is gone.
            *prices = prices.saturating_add_signed(if add { 1 } else { -1 });
            if *prices == 0 {
                serials.remove(&entry.serial);
            }
            if serials.is_empty() {
                self.uses.remove(&key);
            }
        }
    }
}
