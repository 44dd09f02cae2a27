//! Finds a change of entry times that would turn away tickets that were already sold.
//!
//! Entry follows the current policy, so a file with the times of an earlier date would undo a move of the event.

use onsale_domain::check_in::EntryRule;
use onsale_domain::policy::Policy;

const DAY_MS: u64 = 86_400_000;
/// Entry may close this long before the start, as for a departure, and still be meant for it.
const CLOSES_EARLY_MS: u64 = 30 * 60_000;

/// Returns whether `new` has the entry times of another date, whereas `old` suits the event.
pub fn locks_out(old: &Policy, new: &Policy, starts_ms: u64, ends_ms: Option<u64>, now_ms: u64) -> bool {
    // Time slots have their own dates, and a policy without rules admits at any time.
    if ends_ms.is_some_and(|it| it <= now_ms) || !new.inventory.slots.is_empty() || new.entry.rules.is_empty() {
        return false;
    }
    let admits_by = |rule: &EntryRule, at_ms: u64| {
        rule.from_ms <= at_ms && (rule.until_ms == 0 || rule.until_ms.saturating_add(CLOSES_EARLY_MS) >= starts_ms)
    };
    let first_day_ends_ms = starts_ms.saturating_add(DAY_MS);
    let last_ms = ends_ms.unwrap_or(u64::MAX).max(first_day_ends_ms);
    let admits_during_event = |policy: &Policy| {
        let is_add_on = |section: &u16| policy.inventory.additions.iter().any(|it| it.section == *section);
        let is_admission = |rule: &EntryRule| rule.sections.is_empty() || !rule.sections.iter().all(is_add_on);
        policy.entry.rules.is_empty() || policy.entry.rules.iter().any(|it| is_admission(it) && admits_by(it, last_ms))
    };
    // A shorter shift still overlaps the event. It replaces all times of a rule, whereas an edit keeps one of them.
    let is_shifted = |rule: &EntryRule| {
        let is_kept = |it: &EntryRule| {
            let shares_a_time =
                (it.from_ms > 0 && it.from_ms == rule.from_ms) || (it.until_ms > 0 && it.until_ms == rule.until_ms);
            shares_a_time || admits_by(it, starts_ms)
        };
        let overlaps = |it: &&EntryRule| {
            it.sections.is_empty()
                || rule.sections.is_empty()
                || it.sections.iter().any(|at| rule.sections.contains(at))
        };
        (rule.from_ms > 0 || rule.until_ms > 0)
            && admits_by(rule, starts_ms)
            && new.entry.rules.iter().any(|it| overlaps(&it))
            && !new.entry.rules.iter().filter(overlaps).any(is_kept)
    };
    (admits_during_event(old) && !admits_during_event(new))
        || (now_ms < first_day_ends_ms && old.entry.rules.iter().any(is_shifted))
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR_MS: u64 = 3_600_000;

    /// Returns a policy with a rule for each section. The times are in hours.
    fn policy(periods: &[(u64, u64)]) -> Policy {
        let mut policy = Policy::default();
        for (section, (from, until)) in (0..).zip(periods) {
            let (from_ms, until_ms) = (from * HOUR_MS, until * HOUR_MS);
            policy.entry.rules.push(EntryRule { sections: vec![section], from_ms, until_ms, ..EntryRule::default() });
        }
        policy
    }

    #[test]
    fn times_of_another_date_lock_out_but_edits_do_not() {
        let check = |old: &[(u64, u64)], new: &[(u64, u64)], now: u64| {
            locks_out(&policy(old), &policy(new), 1_000 * HOUR_MS, Some(1_030 * HOUR_MS), now * HOUR_MS)
        };
        let evening = [(999, 1_003)];
        for stale in [(1_167, 1_171), (975, 979), (1_001, 1_005)] {
            assert!(check(&evening, &[stale], 900), "{stale:?}");
            assert!(!check(&evening, &[stale], 1_030), "the event is over");
            assert!(!check(&[stale], &evening, 900), "a correction");
        }
        for edited in [(998, 1_004), (1_001, 1_003), (998, 1_000), (0, 0)] {
            assert!(!check(&evening, &[edited], 900), "{edited:?}");
        }
        let festival = [(999, 1_003), (1_023, 1_027)];
        assert!(check(&festival, &[(975, 979), (999, 1_003)], 900));
        assert!(!check(&[], &festival, 900));
        assert!(check(&[], &[(975, 979)], 900));
    }
}
