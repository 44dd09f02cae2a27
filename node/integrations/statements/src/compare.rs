//! Compares one order with its statement rows and its tickets. It does no I/O and keeps no state.
//!
//! A *movement* is a charge, refund or dispute in our records, and a *row* is one in the provider's statement. A
//! movement's `Scope` says whether the statements cover its time, and so must list it.

use crate::coverage::{Coverage, Scope};
use crate::join::Entry;
use crate::time::DAY_MS;
use crate::{DifferenceKind, Kind, Movement, Order, Row, RowKind, money};

pub type Finding = (DifferenceKind, String);

pub enum Verdict<'a> {
    /// A row agrees with our records.
    Matched,
    /// A row disagrees with its movement.
    Differs(&'a Entry, Finding),
    /// A row has no movement.
    Extra(&'a Entry, Finding),
    /// A finished movement has no row.
    Absent(&'a Movement, Scope),
    /// An unfinished movement has no row.
    Awaited,
    /// The money and the tickets disagree.
    Tickets(Finding),
}

pub fn compare<'a>(order: &'a Order, entries: &'a [Entry], coverage: &Coverage) -> Vec<Verdict<'a>> {
    let mut verdicts = Vec::new();
    let (mut failed_refunds, mut rows): (Vec<_>, Vec<_>) =
        entries.iter().filter(|entry| !entry.is_broken).partition(|entry| entry.row.is_failed_refund());
    let mut broken_rows = entries.len() - failed_refunds.len() - rows.len();
    rows.sort_by_key(|entry| entry.row.at_ms);
    let mut holds = Vec::from_iter(rows.extract_if(.., |entry| is_dispute_hold(&entry.row)));
    // A refund and its failure cancel out, and we record neither.
    for failure in &failed_refunds {
        if take(&mut rows, |row| undoes(&failure.row, row)).is_some() {
            verdicts.push(Verdict::Matched);
        }
    }
    // A refund of zero only marks money that was kept on purpose, so it has no row. Nor has a dispute of zero,
    // whose money is listed as a refund or a reversal.
    let mut unmatched: Vec<_> = order
        .movements
        .iter()
        .filter(|movement| !matches!(movement.kind, Kind::Refund | Kind::Dispute) || movement.amount != 0)
        .map(|movement| (movement, coverage.scope(movement.at_ms)))
        .collect();
    verdicts.extend(match_partly_won_dispute(&mut unmatched, &mut rows));

    // Match the movements that must appear in the statements first.
    unmatched.sort_by_key(|(movement, scope)| (*scope != Scope::Covered, !movement.is_done));
    // Pair movements with rows, using the strongest evidence first.
    for by in [MatchBy::IdAndAmount, MatchBy::Id, MatchBy::Amount, MatchBy::Outflow, MatchBy::Kind] {
        unmatched.retain(|&(movement, scope)| {
            let Some(entry) = take(&mut rows, |row| by.matches(movement, scope, row)) else {
                return true;
            };
            let finding = disagreement(movement, &entry.row);
            verdicts.push(finding.map_or(Verdict::Matched, |it| Verdict::Differs(entry, it)));
            false
        });
    }

    // Explain the movements that have no row, and then the rows that have no movement.
    for (movement, scope) in unmatched {
        // Refunds are negative, so the row that reverses our refund of -50 has +50.
        let has_failed = |row: &Row| {
            movement.kind == Kind::Refund
                && -row.amount == movement.amount
                && (scope == Scope::Covered || row.provider_id == movement.provider_id)
        };
        if !movement.is_done {
            verdicts.push(Verdict::Awaited);
        } else if take(&mut holds, |row| row.matches_kind(movement.kind)).is_some() {
            // A hold can be net of fees, or exceed the later settlement, so its amount is not compared.
            verdicts.push(Verdict::Matched);
        } else if broken_rows > 0 && scope != Scope::Outside {
            // The broken row has been reported, and it explains the gap.
            broken_rows -= 1;
        } else if let Some(failure) = take(&mut failed_refunds, has_failed) {
            let detail = format!("our {} is recorded as complete, but the provider reversed it", movement.describe());
            verdicts.push(Verdict::Differs(failure, (DifferenceKind::State, detail)));
        } else {
            verdicts.push(Verdict::Absent(movement, scope));
        }
    }
    verdicts.extend(failed_refunds.iter().map(|_| Verdict::Matched));
    // The other holds gave way to a final transaction, unless money is still held for a dispute that we have missed.
    let held: i128 = holds.iter().map(|entry| -i128::from(entry.row.amount)).sum();
    if held > 0 && order.movements.iter().all(|it| it.kind != Kind::Dispute && it.amount >= 0) {
        rows.extend(take(&mut holds, |row| row.amount < 0));
    }
    verdicts.extend(holds.iter().map(|_| Verdict::Matched));
    for entry in rows {
        verdicts.push(Verdict::Extra(entry, explain_extra(order, &entry.row)));
    }

    let has_gap = verdicts.iter().any(|it| matches!(it, Verdict::Extra(..) | Verdict::Absent(_, Scope::Covered)));
    // Leave the ticket check of an order that lies wholly in another period to that period's reconciliation.
    let mut times = order.movements.iter().map(|movement| movement.at_ms);
    let is_in_period =
        order.movements.is_empty() || !entries.is_empty() || times.any(|at_ms| coverage.period.contains(&at_ms));
    // Our balance says nothing about the tickets while one side lacks a movement.
    if is_in_period && !has_gap {
        verdicts.extend(check_tickets(order).map(Verdict::Tickets));
    }
    verdicts
}

/// Returns whether a row only sets money aside during a dispute, or releases it.
pub(crate) fn is_dispute_hold(row: &Row) -> bool {
    row.is_pending && matches!(row.kind, RowKind::Dispute | RowKind::DisputeWon)
}

/// For a dispute that is won in part, the provider lists the whole claim and the part that it gives back (-100 and
/// +40), while we record only the net amount (-60). If the two agree, this removes the movement and its rows, and
/// returns the rows' verdicts.
fn match_partly_won_dispute<'a>(unmatched: &mut Vec<(&Movement, Scope)>, rows: &mut Vec<&Entry>) -> Vec<Verdict<'a>> {
    let is_won = |row: &Row| row.matches_kind(Kind::DisputeWon);
    let is_dispute = |row: &Row| row.matches_kind(Kind::Dispute) || is_won(row);
    let disputes = rows.iter().filter(|entry| is_dispute(&entry.row));
    let net: i128 = disputes.map(|entry| i128::from(entry.row.amount)).sum();
    let is_net = |ours: &Movement| ours.kind == Kind::Dispute && i128::from(ours.amount) == net;
    if rows.iter().any(|entry| is_won(&entry.row))
        && let Some(at) = unmatched.iter().position(|(ours, _)| is_net(ours))
    {
        unmatched.remove(at);
        let matched = rows.extract_if(.., |entry| is_dispute(&entry.row));
        return matched.map(|_| Verdict::Matched).collect();
    }
    Vec::new()
}

/// Removes and returns the first entry whose row matches.
fn take<'a>(entries: &mut Vec<&'a Entry>, matches: impl Fn(&Row) -> bool) -> Option<&'a Entry> {
    let index = entries.iter().position(|entry| matches(&entry.row))?;
    Some(entries.remove(index))
}

fn undoes(failure: &Row, refund: &Row) -> bool {
    refund.matches_kind(Kind::Refund)
        && refund.amount == -failure.amount
        && refund.currency == failure.currency
        && (failure.is_bank()
            || refund.provider_id == failure.provider_id
            || failure.identifiers().any(|name| name == refund.provider_id))
}

/// The evidence that pairs a movement with a row of the same order.
#[derive(Clone, Copy)]
enum MatchBy {
    IdAndAmount,
    Id,
    Amount,
    /// Providers list some reversals as disputes, and some settled disputes as refunds.
    Outflow,
    Kind,
}

impl MatchBy {
    fn matches(self, movement: &Movement, scope: Scope, row: &Row) -> bool {
        let same_id = !movement.provider_id.is_empty() && movement.provider_id == row.provider_id;
        let same_amount = movement.amount == row.amount;
        let is_near = scope == Scope::Covered || movement.at_ms.abs_diff(row.at_ms) <= DAY_MS;
        (row.matches_kind(movement.kind) || matches!(self, Self::Outflow))
            && match self {
                Self::IdAndAmount => same_id && same_amount,
                Self::Id => same_id,
                // An old charge under another id must not hide a second charge.
                Self::Amount => {
                    same_amount && (is_near || movement.provider_id.is_empty() || movement.kind != Kind::Charge)
                }
                Self::Outflow => same_amount && row.amount < 0 && is_near && movement.is_done,
                Self::Kind => is_near && movement.is_done,
            }
    }
}

/// Returns the first disagreement only, because a wrong currency or amount also changes the fee.
fn disagreement(ours: &Movement, row: &Row) -> Option<Finding> {
    let detail = || {
        let row = row.describe();
        let amount = money::format_amount(ours.amount, &ours.currency);
        format!("the provider has a {row}, and we have {amount}")
    };
    if ours.currency != row.currency {
        return Some((DifferenceKind::Currency, detail()));
    }
    if ours.amount != row.amount {
        return Some((DifferenceKind::Amount, detail()));
    }
    // A statement is never updated, so a pending row says nothing about the outcome.
    if !ours.is_done && !row.is_pending {
        let row = row.describe();
        let detail = format!("the {row} is complete at the provider, but not in our records");
        return Some((DifferenceKind::State, detail));
    }
    // Compare fees only if we recorded one and the row is of the same kind. `fee_milli` is in thousandths of a minor
    // unit, and may be rounded either way: 29,400 agrees with a fee of 29 or 30, but not 31.
    let expected = ours
        .fee
        .filter(|_| row.matches_kind(ours.kind))
        .filter(|fee| fee.saturating_mul(1000).abs_diff(row.fee_milli) >= 1000)?;
    let [charged, expected] =
        [money::round(row.fee_milli.into()), expected].map(|fee| money::format_amount(fee, &row.currency));
    let detail = format!("the provider charged {charged}, and we expected {expected}");
    Some((DifferenceKind::Fee, detail))
}

fn explain_extra(order: &Order, row: &Row) -> Finding {
    let is_second = order.movements.iter().any(|ours| row.matches_kind(ours.kind) && ours.amount == row.amount);
    use DifferenceKind::{AtProviderOnly, PaymentWithoutTicket, Twice};
    let (kind, remark) = if is_second {
        (Twice, "in addition to the one in our ledger")
    } else if row.matches_kind(Kind::Charge) && order.tickets == 0 {
        (PaymentWithoutTicket, "for an order without tickets")
    } else {
        (AtProviderOnly, "that is not recorded for the order")
    };
    let detail = format!("the provider has a {} {remark}", row.describe());
    (kind, detail)
}

fn check_tickets(order: &Order) -> Option<Finding> {
    // Pending charges do not count as received, but pending refunds count as paid out.
    let balance = order
        .movements
        .iter()
        .filter(|movement| movement.is_done || movement.kind != Kind::Charge)
        .fold(0_i64, |sum, movement| sum.saturating_add(movement.amount));
    if order.tickets > 0 && order.is_paid && balance <= 0 {
        let count = order.tickets;
        let detail = format!("no payment remains for the order (valid tickets: {count})");
        return Some((DifferenceKind::TicketWithoutPayment, detail));
    }
    // The remainder after a refund is a fee that the seller keeps on purpose.
    let is_settled = !order.is_paid && order.movements.iter().any(|it| it.kind == Kind::Refund);
    (order.tickets == 0 && balance > 0 && !is_settled).then(|| {
        let balance = money::format_amount(balance, &order.movements[0].currency);
        let detail = format!("we keep {balance} for an order without valid tickets");
        (DifferenceKind::PaymentWithoutTicket, detail)
    })
}
