//! Compares one order with its rows and its tickets. It does no I/O and keeps no state.

use crate::coverage::{Coverage, Place};
use crate::join::Entry;
use crate::time::DAY_MS;
use crate::{DifferenceKind, Kind, Movement, Order, Row, money};

pub type Fault = (DifferenceKind, String);

pub enum Verdict<'a> {
    /// A row agrees with our books.
    Matched,
    /// A row disagrees with its movement.
    Differs(&'a Entry, Fault),
    /// A row has no movement.
    Extra(&'a Entry, Fault),
    /// A finished movement has no row.
    Absent(&'a Movement, Place),
    /// An unfinished movement has no row.
    Awaited,
    /// The money and the tickets disagree.
    Tickets(Fault),
}

pub fn compare<'a>(
    order: &'a Order,
    entries: &'a [Entry],
    coverage: &Coverage,
) -> Vec<Verdict<'a>> {
    let mut verdicts = Vec::new();
    let (mut failures, mut rows): (Vec<_>, Vec<_>) = entries
        .iter()
        .filter(|entry| !entry.is_broken)
        .partition(|entry| entry.row.is_failed_refund());
    let mut broken = entries.len() - failures.len() - rows.len();
    rows.sort_by_key(|entry| entry.row.at_ms);
    for failure in &failures {
        if take(&mut rows, |row| undoes(&failure.row, row)).is_some() {
            verdicts.push(Verdict::Matched);
        }
    }
    let mut open: Vec<_> = order
        .movements
        .iter()
        .filter(|movement| movement.kind != Kind::Refund || movement.amount != 0)
        .map(|movement| (movement, coverage.place(movement.at_ms)))
        .collect();
    // A dispute that is settled in part takes the whole claim and gives some back. We record only the result.
    let is_of_dispute =
        |entry: &&Entry| entry.row.is(Kind::Dispute) || entry.row.is(Kind::DisputeWon);
    let net: i128 = rows
        .iter()
        .copied()
        .filter(is_of_dispute)
        .map(|entry| i128::from(entry.row.amount))
        .sum();
    if rows.iter().any(|entry| entry.row.is(Kind::DisputeWon))
        && let Some(at) = open
            .iter()
            .position(|(ours, _)| ours.kind == Kind::Dispute && i128::from(ours.amount) == net)
    {
        open.remove(at);
        verdicts.extend(
            rows.extract_if(.., |entry| is_of_dispute(entry))
                .map(|_| Verdict::Matched),
        );
    }
    // Movements that must be in the statements choose first.
    open.sort_by_key(|(movement, place)| (*place != Place::Covered, !movement.is_done));
    for by in [By::IdAndAmount, By::Id, By::Amount, By::Outflow, By::Kind] {
        open.retain(|&(movement, place)| {
            let Some(entry) = take(&mut rows, |row| by.fits(movement, place, row)) else {
                return true;
            };
            verdicts.push(
                disagreement(movement, &entry.row)
                    .map_or(Verdict::Matched, |fault| Verdict::Differs(entry, fault)),
            );
            false
        });
    }
    for (movement, place) in open {
        let has_failed = |row: &Row| {
            movement.kind == Kind::Refund
                && -row.amount == movement.amount
                && (place == Place::Covered || row.theirs == movement.theirs)
        };
        if !movement.is_done {
            verdicts.push(Verdict::Awaited);
        } else if broken > 0 && place != Place::Outside {
            // The broken row has been reported, and it explains the gap.
            broken -= 1;
        } else if let Some(failure) = take(&mut failures, has_failed) {
            let detail = format!(
                "our {} is recorded as complete, but the provider reversed it",
                movement.describe()
            );
            verdicts.push(Verdict::Differs(failure, (DifferenceKind::State, detail)));
        } else {
            verdicts.push(Verdict::Absent(movement, place));
        }
    }
    verdicts.extend(failures.iter().map(|_| Verdict::Matched));
    verdicts.extend(
        rows.into_iter()
            .map(|entry| Verdict::Extra(entry, extra(order, &entry.row))),
    );
    let has_fault = verdicts.iter().any(|verdict| {
        matches!(
            verdict,
            Verdict::Extra(..) | Verdict::Absent(_, Place::Covered)
        )
    });
    let is_due = order.movements.is_empty()
        || !entries.is_empty()
        || order
            .movements
            .iter()
            .any(|movement| coverage.period.contains(&movement.at_ms));
    // Our balance says nothing about the tickets while one side lacks a movement.
    if is_due && !has_fault {
        verdicts.extend(tickets(order).map(Verdict::Tickets));
    }
    verdicts
}

fn take<'a>(entries: &mut Vec<&'a Entry>, fits: impl Fn(&Row) -> bool) -> Option<&'a Entry> {
    let index = entries.iter().position(|entry| fits(&entry.row))?;
    Some(entries.remove(index))
}

fn undoes(failure: &Row, refund: &Row) -> bool {
    refund.is(Kind::Refund)
        && refund.amount == -failure.amount
        && refund.currency == failure.currency
        && (failure.is_bank()
            || refund.theirs == failure.theirs
            || failure.names().any(|name| name == refund.theirs))
}

/// The evidence that pairs a movement with a row of the same order.
#[derive(Clone, Copy)]
enum By {
    IdAndAmount,
    Id,
    Amount,
    /// Providers list some reversals as disputes, and some settled disputes as refunds.
    Outflow,
    Kind,
}

impl By {
    fn fits(self, movement: &Movement, place: Place, row: &Row) -> bool {
        let same_id = !movement.theirs.is_empty() && movement.theirs == row.theirs;
        let same_amount = movement.amount == row.amount;
        let is_near = place == Place::Covered || movement.at_ms.abs_diff(row.at_ms) <= DAY_MS;
        (row.is(movement.kind) || matches!(self, Self::Outflow))
            && match self {
                Self::IdAndAmount => same_id && same_amount,
                Self::Id => same_id,
                // An old charge under another id must not hide a second charge.
                Self::Amount => {
                    same_amount
                        && (is_near || movement.theirs.is_empty() || movement.kind != Kind::Charge)
                }
                Self::Outflow => same_amount && row.amount < 0 && is_near && movement.is_done,
                Self::Kind => is_near && movement.is_done,
            }
    }
}

/// Returns the first disagreement only, because a wrong currency or amount also changes the fee.
fn disagreement(ours: &Movement, row: &Row) -> Option<Fault> {
    let both = || {
        format!(
            "the provider has a {}, and we have {}",
            row.describe(),
            money::show(ours.amount, &ours.currency)
        )
    };
    if ours.currency != row.currency {
        return Some((DifferenceKind::Currency, both()));
    }
    if ours.amount != row.amount {
        return Some((DifferenceKind::Amount, both()));
    }
    // A statement is never updated, so a pending row says nothing about the outcome.
    if !ours.is_done && !row.is_pending {
        return Some((
            DifferenceKind::State,
            format!(
                "the {} is complete at the provider, but not in our records",
                row.describe()
            ),
        ));
    }
    // A fee with fractions of a minor unit may be rounded either way.
    let expected = ours
        .fee
        .filter(|_| row.is(ours.kind))
        .filter(|fee| fee.saturating_mul(1000).abs_diff(row.fee_milli) >= 1000)?;
    let [taken, expected] =
        [money::round(row.fee_milli.into()), expected].map(|fee| money::show(fee, &row.currency));
    Some((
        DifferenceKind::Fee,
        format!("the provider charged {taken}, and we expected {expected}"),
    ))
}

fn extra(order: &Order, row: &Row) -> Fault {
    let is_second = order
        .movements
        .iter()
        .any(|ours| row.is(ours.kind) && ours.amount == row.amount);
    let (kind, remark) = if is_second {
        (
            DifferenceKind::Twice,
            "in addition to the one in our ledger",
        )
    } else if row.is(Kind::Charge) && order.tickets == 0 {
        (
            DifferenceKind::PaymentWithoutTicket,
            "for an order without tickets",
        )
    } else {
        (
            DifferenceKind::AtProviderOnly,
            "that is not recorded for the order",
        )
    };
    (
        kind,
        format!("the provider has a {} {remark}", row.describe()),
    )
}

fn tickets(order: &Order) -> Option<Fault> {
    let kept = order
        .movements
        .iter()
        .filter(|movement| movement.is_done || movement.kind != Kind::Charge)
        .fold(0_i64, |sum, movement| sum.saturating_add(movement.amount));
    if order.tickets > 0 && order.is_paid && kept <= 0 {
        return Some((
            DifferenceKind::TicketWithoutPayment,
            format!(
                "no payment remains for the order (valid tickets: {})",
                order.tickets
            ),
        ));
    }
    // The remainder after a refund is a fee that the seller keeps on purpose.
    let is_settled = !order.is_paid
        && order
            .movements
            .iter()
            .any(|movement| movement.kind == Kind::Refund);
    (order.tickets == 0 && kept > 0 && !is_settled).then(|| {
        let kept = money::show(kept, &order.movements[0].currency);
        (
            DifferenceKind::PaymentWithoutTicket,
            format!("we keep {kept} for an order without valid tickets"),
        )
    })
}
