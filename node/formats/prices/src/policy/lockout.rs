//! Finds a change of entry times that would take entry away from tickets that were already sold.
//!
//! Entry follows the current policy, so a file with the times of an earlier date would undo a move of the event. Each
//! sold kind of ticket is compared at each door. A policy that takes no time from any of them is always accepted.

use std::collections::BTreeSet;
use std::sync::Arc;

use onsale_core::check_in::EntryRule;
use onsale_domain::event::policy::Policy;

const DAY_MS: u64 = 86_400_000;
/// Entry may close this long before the start, as for a departure, and still be meant for it.
const CLOSES_EARLY_MS: u64 = 30 * 60_000;

/// A new policy for an event that has sold tickets.
#[derive(Clone, Copy)]
pub struct EntryChange<'a> {
    pub old: &'a Policy,
    pub new: &'a Policy,
    /// The policies under which the tickets were sold. Some may be of an earlier date.
    pub history: &'a [Arc<Policy>],
    /// A file may have been written before a move, whereas a form starts from the current times.
    pub is_file: bool,
    pub starts_ms: u64,
    pub ends_ms: Option<u64>,
    pub now_ms: u64,
}

/// When a rule admits. It lasts from 0 or until `u64::MAX` if it has no such limit.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Period {
    from_ms: u64,
    until_ms: u64,
}

impl Period {
    fn of(rule: &EntryRule) -> Period {
        Period { from_ms: rule.from_ms, until_ms: if rule.until_ms == 0 { u64::MAX } else { rule.until_ms } }
    }

    fn bounds(self) -> impl Iterator<Item = u64> {
        [self.from_ms, self.until_ms].into_iter().filter(|at_ms| (1..u64::MAX).contains(at_ms))
    }

    /// Returns whether it has a start or an end, and shares neither with the others.
    fn is_unlike(self, others: &[Period]) -> bool {
        let is_shared = |it: &Period| {
            (self.from_ms > 0 && it.from_ms == self.from_ms)
                || (self.until_ms < u64::MAX && it.until_ms == self.until_ms)
        };
        self.bounds().next().is_some() && !others.iter().any(is_shared)
    }

    /// Returns whether the others leave out some of its time from `from_ms` on.
    fn has_time_outside(self, others: &[Period], from_ms: u64) -> bool {
        let mut at_ms = self.from_ms.max(from_ms);
        while let Some(next) = others.iter().find(|it| (it.from_ms..it.until_ms).contains(&at_ms)) {
            at_ms = next.until_ms;
        }
        at_ms < self.until_ms
    }
}

/// Returns when a kind of ticket is admitted at the doors whose rules `is_at_door` accepts.
fn periods(policy: &Policy, kind: &str, section: u16, is_at_door: &dyn Fn(&EntryRule) -> bool) -> Vec<Period> {
    if policy.entry.rules.is_empty() {
        return vec![Period::of(&EntryRule::default())];
    }
    let applies = |rule: &&EntryRule| {
        rule.is_for_type(kind) && (rule.sections.is_empty() || rule.sections.contains(&section)) && is_at_door(rule)
    };
    policy.entry.rules.iter().filter(applies).map(Period::of).collect()
}

impl EntryChange<'_> {
    /// Returns whether the change can matter to any ticket. Time slots have their own dates.
    pub fn is_relevant(&self) -> bool {
        self.old.entry.rules != self.new.entry.rules
            && self.new.inventory.slots.is_empty()
            && self.ends_ms.is_none_or(|it| it > self.now_ms)
    }

    /// Returns whether the tickets of a type and a section would be turned away, or lose time to stale rules.
    pub fn locks_out(&self, (kind, section): (&str, u16)) -> bool {
        let old_and_new = |is_at_door: &dyn Fn(&EntryRule) -> bool| {
            [self.old, self.new].map(|it| periods(it, kind, section, is_at_door))
        };
        // Compare all doors together, then the rules without doors, then each named door. Only the first counts
        // having no period as a loss, because a door may be closed or renamed while another one is open.
        let loses_at = |[old, new]: [Vec<Period>; 2]| !new.is_empty() && self.takes_entry_away(&old, &new);
        let rules = self.old.entry.rules.iter().chain(&self.new.entry.rules);
        let doors = BTreeSet::from_iter(rules.flat_map(|rule| &rule.doors));
        let [old, new] = old_and_new(&|_| true);
        self.takes_entry_away(&old, &new)
            || loses_at(old_and_new(&|rule| rule.doors.is_empty()))
            || doors.into_iter().any(|door| loses_at(old_and_new(&|rule| rule.is_at_gate(door))))
    }

    /// Returns whether ticket holders lose entry time, and either get none during the event or lose it to a stale file.
    fn takes_entry_away(&self, old: &[Period], new: &[Period]) -> bool {
        // Old times that miss the event are no loss, so they can be corrected.
        let is_lost = |it: &Period| self.is_during_event(it, self.old) && it.has_time_outside(new, self.now_ms);
        let lost = Vec::from_iter(old.iter().copied().filter(is_lost));
        let last_ms = self.ends_ms.unwrap_or(u64::MAX);
        let is_kept =
            |it: &Period| self.is_during_event(it, self.new) || self.lasts_until_start(it) && it.from_ms < last_ms;
        !lost.is_empty() && (!new.iter().any(is_kept) || self.is_file && self.is_stale(old, new, &lost))
    }

    fn lasts_until_start(&self, period: &Period) -> bool {
        period.until_ms.saturating_add(CLOSES_EARLY_MS) >= self.starts_ms
    }

    /// Returns whether a period falls within the event. The event's end is derived from its rules, so a period that
    /// begins days after the start counts only if another one of its policy is on the first day.
    fn is_during_event(&self, period: &Period, policy: &Policy) -> bool {
        let is_early_enough = |it: &Period| it.from_ms <= self.starts_ms.saturating_add(DAY_MS);
        let is_first_day = |it: Period| it.from_ms > 0 && is_early_enough(&it) && self.lasts_until_start(&it);
        self.lasts_until_start(period)
            && (is_early_enough(period) || policy.entry.rules.iter().map(Period::of).any(is_first_day))
    }

    /// Returns whether the new times look as if they were written for another date.
    fn is_stale(&self, old: &[Period], new: &[Period], lost: &[Period]) -> bool {
        // Times for another date differ at both ends, and add time. A deliberate edit keeps one end, or only narrows.
        let replaced = Vec::from_iter(lost.iter().filter(|it| it.is_unlike(new)));
        let is_shifted = !replaced.is_empty() && new.iter().any(|it| it.is_unlike(old) && it.has_time_outside(old, 0));
        let admits_at_start = |it: &Period| it.from_ms <= self.starts_ms && self.lasts_until_start(it);
        let loses_start = replaced.iter().copied().any(admits_at_start) && !new.iter().any(admits_at_start);
        // Times that return from a policy for another start (0 is none) also reveal an old file.
        let earlier = self.history.iter().filter(|it| ![0, self.starts_ms].contains(&it.starts_at_ms));
        let mut earlier_times = earlier.flat_map(|it| &it.entry.rules).flat_map(|rule| Period::of(rule).bounds());
        let has = |periods: &[Period], at_ms: u64| periods.iter().flat_map(|it| it.bounds()).any(|it| it == at_ms);
        is_shifted || loses_start || earlier_times.any(|at_ms| has(new, at_ms) && !has(old, at_ms))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR_MS: u64 = 3_600_000;

    /// A rule's section, its door or none, and its times in hours.
    type Rule = (u16, &'static str, u64, u64);

    fn policy(rules: &[Rule]) -> Policy {
        let mut policy = Policy::default();
        for (section, door, from, until) in rules {
            let (from_ms, until_ms) = (from * HOUR_MS, until * HOUR_MS);
            let doors = Vec::from_iter((!door.is_empty()).then(|| door.to_string()));
            let rule = EntryRule { sections: vec![*section], doors, from_ms, until_ms, ..EntryRule::default() };
            policy.entry.rules.push(rule);
        }
        policy
    }

    /// Checks the tickets of section 0 for an event from hour 1,000 to 1,030, which was two hours earlier with `earlier`.
    fn locks_out(earlier: &[Rule], old: &[Rule], new: &[Rule], is_file: bool) -> bool {
        let history = &[Arc::new(Policy { starts_at_ms: 998 * HOUR_MS, ..policy(earlier) })];
        let (old, new, ends_ms) = (&policy(old), &policy(new), Some(1_030 * HOUR_MS));
        let change = EntryChange { old, new, history, is_file, starts_ms: 1_000 * HOUR_MS, ends_ms, now_ms: HOUR_MS };
        assert!(!EntryChange { now_ms: 1_030 * HOUR_MS, ..change }.is_relevant(), "the event is over");
        change.is_relevant() && change.locks_out(("adult", 0))
    }

    const EVENING: Rule = (0, "", 999, 1_004);

    #[test]
    fn times_of_another_date_lock_out_at_any_door() {
        for (from, until) in [(1_167, 1_172), (975, 980), (1_001, 1_006), (997, 1_002), (1_000, 1_005)] {
            for door in ["", "renamed"] {
                assert!(locks_out(&[], &[EVENING], &[(0, door, from, until)], true), "{from}");
            }
            for other in [(0, "vip", 0, 0), (0, "vip", 999, 1_004), (1, "", 999, 1_004)] {
                assert!(locks_out(&[], &[EVENING], &[(0, "", from, until), other], true), "{from} {other:?}");
            }
        }
        let days = |first| [(0, "", first, first + 4), (0, "", first + 24, first + 28)];
        assert!(locks_out(&[], &days(999), &days(975), true));
        assert!(locks_out(&[], &[], &[(0, "", 975, 980)], false));
        assert!(locks_out(&[], &[EVENING], &[(1, "", 999, 1_004)], false), "no rule is left");
    }

    #[test]
    fn single_time_is_stale_if_the_event_had_it_before_a_move() {
        let (stale, current) = ([(0, "", 0, 1_002)], [(0, "", 0, 1_004)]);
        assert!(locks_out(&stale, &current, &stale, true));
        assert!(!locks_out(&stale, &current, &stale, false));
        assert!(!locks_out(&stale, &current, &[(0, "", 0, 1_003)], true));
    }

    #[test]
    fn edits_and_corrections_do_not_lock_out() {
        for (from, until) in [(998, 1_005), (1_001, 1_004), (999, 1_000), (1_000, 1_002), (0, 0)] {
            assert!(!locks_out(&[], &[EVENING], &[(0, "", from, until)], true), "{from}");
        }
        assert!(!locks_out(&[], &[EVENING], &[(0, "", 997, 1_002)], false), "a form");
        assert!(!locks_out(&[], &[(0, "main", 999, 1_004)], &[(0, "east", 999, 1_004)], true));
        assert!(!locks_out(&[], &[EVENING, (1, "", 999, 1_004)], &[EVENING, (1, "", 975, 980)], true), "unsold");
        for missed in [(0, "", 975, 980), (0, "", 1_167, 1_172)] {
            assert!(!locks_out(&[], &[missed], &[EVENING], true), "a correction");
        }
        assert!(!locks_out(&[], &[], &[(1, "", 999, 1_004), (0, "", 1_047, 1_052)], true), "a third day");
    }
}
