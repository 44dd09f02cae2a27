//! Keeps an account's comparison in the cluster map: its position, its schedule and its findings.

use std::collections::BTreeSet;
use std::ops::Range;

use onsale_admin::refusals::map_change_failed;
use onsale_api::call::Refusal;
use onsale_api::problem::Problem;
use onsale_cluster::node::MapFailure;
use onsale_core::orders::Money;
use onsale_log::v1::map_change::Change;
use onsale_log::v1::{ProviderComparison, ProviderFinding, ProviderFindingKind as Kind, UnfinishedCharge};
use onsale_map::level::PROVIDER_COMPARISONS;
use onsale_map::{Map, MapRejection};
use onsale_payments::PaymentId;
use onsale_payments::account::changes::Changes;
use onsale_payments::sandbox::Charge;

use crate::MoneyAdmin;

const FIRST_RETRY_MS: u64 = 5_000;
const MINUTE_MS: u64 = 60_000;
const HOUR_MS: u64 = 60 * MINUTE_MS;
pub(super) const DAY_MS: u64 = 24 * HOUR_MS;
/// Covers a difference between the clocks, and money that moved shortly before its lost log entry.
pub(super) const MARGIN_MS: u64 = 10 * MINUTE_MS;
/// How far the comparison goes back if nobody knows since when log entries are lost.
const UNKNOWN_LOSS_MS: u64 = 7 * DAY_MS;
/// How far back a provider's lists are read at most. PayPal searches three years.
pub(super) const LIST_DAYS: u64 = 3 * 365;

const DIFFERENCES_MAX: usize = 500;
const REPAIRS_MAX: usize = 50;
const UNFINISHED_MAX: usize = 500;
/// A longer text from a provider is cut, so that a full record fits the map.
const TEXT_BYTES_MAX: usize = 255;
/// How often a change is tried while concurrent ones win.
const ATTEMPTS_MAX: usize = 5;

/// What a comparison has found. The lists are bounded.
#[derive(Default)]
pub(super) struct Findings {
    pub repaired_count: u32,
    pub repairs: Vec<ProviderFinding>,
    pub differences: Vec<ProviderFinding>,
    pub unfinished: Vec<UnfinishedCharge>,
}

/// A period that has been read from a provider.
#[derive(Clone, Copy)]
pub(super) struct Period {
    from_ms: u64,
    until_ms: u64,
    lag_ms: u64,
    is_latest: bool,
}

impl MoneyAdmin {
    /// Changes an account's record, and returns it. It stores nothing until the upgrade to this release is finished.
    pub(super) async fn update_comparison(
        &self,
        account: &str,
        change: impl Fn(&mut ProviderComparison, u64),
    ) -> Result<ProviderComparison, Problem> {
        for _ in 0..ATTEMPTS_MAX {
            let (map, now_ms) = (self.node.map(), self.node.now_ms());
            let mut comparison = current(&map, account, now_ms);
            change(&mut comparison, now_ms);
            let is_stored = map.comparisons.get(account).is_some_and(|it| **it == comparison);
            if is_stored || map.log_level() < PROVIDER_COMPARISONS {
                return Ok(comparison);
            }
            comparison.revision += 1;
            match self.node.parts.cluster.change_map(Change::PutComparison(comparison.clone())).await {
                Ok(_) => return Ok(comparison),
                Err(MapFailure::Rejected(MapRejection::EpochMoved)) => {
                    tokio::time::sleep(std::time::Duration::from_millis(50)).await;
                }
                Err(failure) => {
                    if let Refusal::Problem(problem) = map_change_failed(failure) {
                        return Err(problem);
                    }
                }
            }
        }
        Err(Problem::unknown_outcome())
    }
}

/// Returns an account's record, or a new one that starts now. After a wrong clock, or a *rewind* (a restore or takeover
/// that has lost log entries), it moves `compared_until_ms` back and makes the comparison due.
pub(super) fn current(map: &Map, account: &str, now_ms: u64) -> ProviderComparison {
    let mut comparison = map.comparisons.get(account).map_or_else(
        || ProviderComparison {
            account: account.to_owned(),
            created_at_ms: now_ms,
            compared_until_ms: now_ms.saturating_sub(MARGIN_MS),
            next_at_ms: now_ms + DAY_MS,
            ..ProviderComparison::default()
        },
        |it| (**it).clone(),
    );
    if is_from_the_future(&comparison, now_ms) {
        // The periods were read before they had happened.
        let first_ms = Some(comparison.created_at_ms).filter(|ms| *ms <= now_ms).unwrap_or(0).saturating_sub(MARGIN_MS);
        let from_ms = now_ms.saturating_sub(UNKNOWN_LOSS_MS).max(first_ms);
        comparison.compared_until_ms = comparison.compared_until_ms.min(from_ms);
        (comparison.last_at_ms, comparison.next_at_ms) = (0, now_ms);
    }
    let Some(recovery) = map.recovery.as_ref().filter(|it| it.started_at_ms != comparison.rewound_at_ms) else {
        return comparison;
    };
    let mut lost_from_ms = start_of_loss(recovery.complete_until_ms, recovery.started_at_ms);
    // The losses of an earlier rewind may not have been read yet.
    if comparison.rewound_at_ms != 0 && comparison.compared_until_ms < comparison.rewound_at_ms + DAY_MS {
        lost_from_ms = lost_from_ms.min(comparison.lost_from_ms);
    }
    (comparison.lost_from_ms, comparison.rewound_at_ms) = (lost_from_ms, recovery.started_at_ms);
    // A record that was never stored (revision 0) long after the rewind is a new account's, which has lost nothing.
    if comparison.revision > 0 || now_ms < recovery.started_at_ms + UNKNOWN_LOSS_MS {
        (comparison.compared_until_ms, comparison.next_at_ms) =
            (comparison.compared_until_ms.min(lost_from_ms), now_ms);
    }
    comparison
}

/// Returns whether an account needs a comparison, or a first record.
pub(super) fn is_due(map: &Map, account: &str, now_ms: u64) -> bool {
    map.comparisons.get(account).is_none_or(|it| {
        it.next_at_ms <= now_ms
            || is_from_the_future(it, now_ms)
            || map.recovery.as_ref().is_some_and(|last| last.started_at_ms != it.rewound_at_ms)
    })
}

/// Returns whether a record was written by a clock that has since been set back.
fn is_from_the_future(comparison: &ProviderComparison, now_ms: u64) -> bool {
    comparison.last_at_ms.max(comparison.next_at_ms.saturating_sub(DAY_MS)) > now_ms + MARGIN_MS
}

/// Returns from when to read after a rewind. `complete_until_ms` is 0 if it is unknown.
pub(super) fn start_of_loss(complete_until_ms: u64, rewound_at_ms: u64) -> u64 {
    match complete_until_ms {
        0 => rewound_at_ms.saturating_sub(UNKNOWN_LOSS_MS),
        // A wrong clock may have put the end of the history in the future.
        _ => complete_until_ms.min(rewound_at_ms).saturating_sub(MARGIN_MS),
    }
}

impl Period {
    pub(super) fn new(from_s: u64, changes: &Changes) -> Period {
        let [from_ms, until_ms, lag_ms] = [from_s, changes.until_s, changes.lag_s].map(|seconds| seconds * 1_000);
        Period { from_ms, until_ms, lag_ms, is_latest: changes.is_latest }
    }

    /// Returns the time that a rewind has lost, if this period may have payments that began in it. Such a payment's
    /// page can stay open for a while after the rewind.
    pub(super) fn loss_in(self, comparison: &ProviderComparison) -> Option<Range<u64>> {
        let loss = comparison.lost_from_ms..comparison.rewound_at_ms;
        let overlaps = self.from_ms < loss.end + DAY_MS && (self.is_latest || self.until_ms > loss.start);
        (!loss.is_empty() && overlaps).then_some(loss)
    }
}

/// Stores the result of a period. The position moves only if the period leaves nothing out before it.
pub(super) fn advance(comparison: &mut ProviderComparison, period: Period, found: &Findings, now_ms: u64) {
    replace(comparison, &BTreeSet::new(), found);
    if period.from_ms > comparison.compared_until_ms {
        return;
    }
    comparison.compared_until_ms = comparison.compared_until_ms.max(period.until_ms);
    if period.is_latest {
        let daily_ms = comparison.compared_until_ms + DAY_MS + period.lag_ms;
        // After a rewind, the provider is asked every hour until it has published that time.
        let is_behind = comparison.compared_until_ms < comparison.rewound_at_ms;
        let latest_ms = now_ms + if is_behind { HOUR_MS } else { DAY_MS };
        (comparison.last_at_ms, comparison.next_at_ms) = (now_ms, daily_ms.clamp(now_ms + MINUTE_MS, latest_ms));
    }
}

/// Schedules a retry, after a pause that doubles up to an hour.
pub(super) fn fail(comparison: &mut ProviderComparison, reason: &str, now_ms: u64) {
    if comparison.failure.is_empty() {
        comparison.failing_since_ms = now_ms;
    }
    // With its request ID, every attempt would look like a new problem.
    comparison.failure = truncated(reason.split(" (request ID ").next().unwrap_or(reason));
    comparison.next_at_ms = now_ms + now_ms.saturating_sub(comparison.failing_since_ms).clamp(FIRST_RETRY_MS, HOUR_MS);
}

/// Adds findings. The `complete` charges were read in full, so their earlier differences end unless they were found
/// again.
pub(super) fn replace(comparison: &mut ProviderComparison, complete: &BTreeSet<String>, found: &Findings) {
    let is_found = |old: &ProviderFinding| found.differences.iter().any(|new| is_same(old, new));
    comparison.differences.retain(|it| !can_end_by_itself(it) || !complete.contains(&it.charge) || is_found(it));
    for difference in &found.differences {
        if !comparison.differences.iter().any(|it| is_same(it, difference)) {
            push_difference(&mut comparison.differences, difference.clone());
        }
    }
    for repair in &found.repairs {
        // A change whose outcome was unknown is made again.
        if !comparison.repairs.contains(repair) {
            push_bounded(&mut comparison.repairs, repair.clone(), REPAIRS_MAX);
        }
    }
    for charge in &found.unfinished {
        if !comparison.unfinished.contains(charge) && comparison.unfinished.len() < UNFINISHED_MAX {
            comparison.unfinished.push(charge.clone());
        }
    }
}

/// Returns the charges that are unfinished or differ, except those that `found` has just shown to be unfinished.
pub(super) fn to_read_again(comparison: &ProviderComparison, found: &Findings) -> BTreeSet<(PaymentId, String)> {
    let unfinished = comparison.unfinished.iter().filter(|it| !found.unfinished.contains(it));
    let differing = comparison.differences.iter().filter(|it| can_end_by_itself(it));
    (unfinished.map(|it| (order_of(it.sale_id, &it.order_id), it.charge.clone())))
        .chain(differing.map(|it| (order_of(it.sale_id, &it.order_id), it.charge.clone())))
        .collect()
}

fn can_end_by_itself(difference: &ProviderFinding) -> bool {
    !matches!(difference.kind(), Kind::RefundWithoutTickets | Kind::GuessedTickets | Kind::UnassignedRefund)
}

fn is_same(left: &ProviderFinding, right: &ProviderFinding) -> bool {
    *left == ProviderFinding { at_ms: left.at_ms, ..right.clone() }
}

impl Findings {
    pub(super) fn add_repair(&mut self, repair: ProviderFinding) {
        self.repaired_count = self.repaired_count.saturating_add(1);
        push_bounded(&mut self.repairs, repair, REPAIRS_MAX);
    }

    pub(super) fn add_difference(&mut self, difference: ProviderFinding) {
        // The list is bounded, and the log is not.
        let ProviderFinding { sale_id, charge, amount, .. } = &difference;
        let kind = difference.kind().as_str_name();
        tracing::warn!(event = sale_id, charge, amount, kind, "a payment provider's records differ from ours");
        push_difference(&mut self.differences, difference);
    }

    pub(super) fn add_unfinished(&mut self, payment: PaymentId, charge: &str) {
        if self.unfinished.len() < UNFINISHED_MAX {
            let order_id = payment.order.to_be_bytes().to_vec().into();
            self.unfinished.push(UnfinishedCharge { sale_id: payment.event, order_id, charge: truncated(charge) });
        }
    }

    pub(super) fn add_unassigned(&mut self, refunds: &[Charge], now_ms: u64) {
        for refund in refunds {
            let (payment, money) = (PaymentId { event: 0, order: 0 }, Money::new(&refund.currency, refund.amount));
            self.add_difference(finding(Kind::UnassignedRefund, payment, refund, money, now_ms));
        }
    }

    pub(super) fn extend(&mut self, other: Findings) {
        self.repaired_count = self.repaired_count.saturating_add(other.repaired_count);
        other.repairs.into_iter().for_each(|it| push_bounded(&mut self.repairs, it, REPAIRS_MAX));
        other.differences.into_iter().for_each(|it| push_difference(&mut self.differences, it));
        other.unfinished.into_iter().for_each(|it| push_bounded(&mut self.unfinished, it, UNFINISHED_MAX));
    }
}

pub(super) fn finding(kind: Kind, payment: PaymentId, charge: &Charge, money: Money, at_ms: u64) -> ProviderFinding {
    let status = charge.unknown_status.as_deref().filter(|_| kind == Kind::UnknownStatus);
    ProviderFinding {
        kind: kind.into(),
        sale_id: payment.event,
        order_id: payment.order.to_be_bytes().to_vec().into(),
        charge: truncated(&charge.id),
        amount: money.amount,
        currency: money.currency().trim_matches('\0').to_owned(),
        status: truncated(status.unwrap_or_default()),
        at_ms,
    }
}

pub(super) fn order_of(event: u64, order_id: &[u8]) -> PaymentId {
    PaymentId { event, order: order_id.try_into().map_or(0, u128::from_be_bytes) }
}

fn truncated(text: &str) -> String {
    text[..text.floor_char_boundary(TEXT_BYTES_MAX)].to_owned()
}

/// Appends a difference. A full list first drops the guesses, whose money is settled, and then its oldest entry.
fn push_difference(list: &mut Vec<ProviderFinding>, difference: ProviderFinding) {
    list.push(difference);
    if list.len() > DIFFERENCES_MAX {
        list.remove(list.iter().position(|it| it.kind() == Kind::GuessedTickets).unwrap_or(0));
    }
}

/// Appends an item, and drops the oldest beyond `max`.
fn push_bounded<T>(list: &mut Vec<T>, item: T, max: usize) {
    list.push(item);
    list.drain(..list.len().saturating_sub(max));
}

#[cfg(test)]
mod tests {
    use onsale_log::v1::Recovery;

    use super::*;

    const NOW_MS: u64 = 100 * DAY_MS;

    fn period(from_ms: u64, until_ms: u64) -> Period {
        Period { from_ms, until_ms, lag_ms: 0, is_latest: true }
    }

    #[test]
    fn guesses_do_not_displace_other_differences() {
        let of = |kind: Kind| ProviderFinding { kind: kind.into(), ..ProviderFinding::default() };
        let mut list = vec![of(Kind::UnknownOrder)];
        (0..DIFFERENCES_MAX).for_each(|_| push_difference(&mut list, of(Kind::GuessedTickets)));
        assert_eq!((list.len(), list[0].kind()), (DIFFERENCES_MAX, Kind::UnknownOrder));
    }

    #[test]
    fn corrected_clock_moves_the_position_back() {
        let (mut map, wrong_ms) = (Map::default(), NOW_MS + 700 * DAY_MS);
        let mut comparison = current(&map, "own", NOW_MS);
        advance(&mut comparison, period(NOW_MS - MARGIN_MS, wrong_ms), &Findings::default(), wrong_ms);
        map.comparisons.insert("own".into(), comparison.into());
        assert!(!is_due(&map, "own", wrong_ms) && is_due(&map, "own", NOW_MS + HOUR_MS));
        assert_eq!(current(&map, "own", NOW_MS + HOUR_MS).compared_until_ms, NOW_MS - MARGIN_MS);
        assert_eq!(current(&map, "own", NOW_MS + 9 * DAY_MS).compared_until_ms, NOW_MS + 2 * DAY_MS);
    }

    #[test]
    fn rewind_moves_the_position_back_and_explains_only_the_strays_of_its_time() {
        let mut map = Map::default();
        let mut comparison = current(&map, "own", NOW_MS);
        assert_eq!(period(NOW_MS, NOW_MS + DAY_MS).loss_in(&comparison), None);
        comparison.revision = 1;
        map.comparisons.insert("own".into(), comparison.into());
        assert!(!is_due(&map, "own", NOW_MS + HOUR_MS) && is_due(&map, "own", NOW_MS + DAY_MS));

        let complete_until_ms = NOW_MS - HOUR_MS;
        map.begin_recovery(Recovery { started_at_ms: NOW_MS, complete_until_ms, ..Recovery::default() });
        assert!(is_due(&map, "own", NOW_MS));
        let mut comparison = current(&map, "own", NOW_MS);
        let from_ms = complete_until_ms - MARGIN_MS;
        assert_eq!(period(from_ms, NOW_MS).loss_in(&comparison), Some(from_ms..NOW_MS));
        assert_eq!(period(NOW_MS + DAY_MS, NOW_MS + 2 * DAY_MS).loss_in(&comparison), None);

        // A period that leaves a hole does not move the position.
        advance(&mut comparison, period(from_ms + 1, NOW_MS), &Findings::default(), NOW_MS);
        assert_eq!((comparison.compared_until_ms, comparison.next_at_ms), (from_ms, NOW_MS));
        advance(&mut comparison, period(from_ms, NOW_MS - 1), &Findings::default(), NOW_MS);
        assert_eq!(comparison.next_at_ms, NOW_MS + HOUR_MS);
        advance(&mut comparison, period(NOW_MS - 1, NOW_MS), &Findings::default(), NOW_MS);
        assert_eq!(comparison.next_at_ms, NOW_MS + DAY_MS);
    }
}
