//! Adds a statement's lines to the book. Each booking stands for at most one line of a file, so two equal lines are
//! two payments.

use std::collections::{HashMap, HashSet, VecDeque};

use onsale_domain::reconciliation::bank::{Booking, Key, Reason, Status};

use super::identity::{self, DOUBTFUL, Rule, SAME};
use super::{CANDIDATES_MAX, Draft, NEAR_DAYS, SHARES_MAX, is_manual, is_near, lacks_share};
use crate::transfers::lines::{Line, Part, is_camt, swap_day_month};

const SOURCES_MAX: usize = 8;

impl Draft<'_> {
    /// Returns the number of each line's booking, or `None` for a debit that has nothing to do with tickets.
    pub fn add_statement(&mut self, lines: &[Line]) -> Vec<Option<u32>> {
        // Find the lines that the book already has, and add the others.
        let mut taken = HashSet::new();
        let mut numbers = self.recognise(&Vec::from_iter(lines), &SAME, &mut taken);
        let mut undecided = Vec::new();
        for (line, number) in lines.iter().zip(&mut numbers) {
            if let Some(number) = *number {
                undecided.extend(self.merge(line, number).then_some((line, number)));
            } else if !line.is_expense || self.opposites(line).next().is_some() {
                let new = *number.insert(self.add(line.booking.clone()));
                taken.insert(new);
                undecided.push((line, new));
            }
        }
        // Confirm the entries that the orders already count, those of the same day first.
        for days in [0, NEAR_DAYS] {
            for &(line, number) in &undecided {
                for part in &line.parts {
                    if lacks_share(self.get(number), part.order) && line.booking.reason() != Some(Reason::Returned) {
                        self.confirm(number, *part, days);
                    }
                }
            }
        }
        undecided.retain(|(_, number)| self.get(*number).unassigned() != 0);
        // Leave possible duplicates to staff, and settle the others. `unsettled` bookings still await their turn here.
        // `unsent` ones had no shares before it, so no event has counted them, and they can still be cancelled.
        let (open_lines, mut unsettled): (Vec<&Line>, HashSet<u32>) = undecided.iter().copied().unzip();
        let originals = self.recognise(&open_lines, &DOUBTFUL, &mut taken);
        let mut unsent = HashSet::new();
        for ((line, number), original) in undecided.into_iter().zip(originals) {
            if original.is_some() || self.may_be_counted(line, number) {
                self.change(number, |it| it.status = Status::Open { reason: Reason::Duplicate });
                self.suggest_orders(number, original);
            } else {
                unsent.extend(self.get(number).shares.is_empty().then_some(number));
                self.settle(line, number, &unsent, &unsettled);
            }
            unsettled.remove(&number);
        }
        let listed = |(line, number): (&Line, Option<u32>)| self.list_reversal(line, number?).or(number);
        lines.iter().zip(numbers).map(listed).collect()
    }

    /// Adds the missing debit of a recorded credit that a later file marks as reversed.
    fn list_reversal(&mut self, line: &Line, credit: u32) -> Option<u32> {
        let (debit, old, source) = (line.reversal()?, self.get(credit), line.source());
        if old.shares.is_empty() || old.sources.iter().any(|it| it.row == source.row) {
            return None;
        }
        let key = Key::Text { day: debit.day, money: debit.money, text: source.text };
        let known = self.latest(key).chain(self.opposites(line)).next().map(|it| it.number);
        let number = known.unwrap_or_else(|| self.add(debit));
        self.suggest_orders(number, Some(credit));
        Some(number)
    }

    /// Finds a booking for each line that no other has taken. Each rule is tried on all lines before the next.
    fn recognise(&self, lines: &[&Line], rules: &[Rule], taken: &mut HashSet<u32>) -> Vec<Option<u32>> {
        let mut found = vec![None; lines.len()];
        for Rule { key, fits } in rules {
            let mut queues = HashMap::<u64, VecDeque<&Booking>>::new();
            for (line, found) in lines.iter().zip(&mut found).filter(|(_, found)| found.is_none()) {
                let Some(key) = key(line).map(|it| it.digest()) else {
                    continue;
                };
                let is_available = |it: &&Booking| !taken.contains(&it.number);
                let queue = queues.entry(key).or_insert_with(|| self.find(key).filter(is_available).collect());
                // Files list their bookings in either order.
                let from_both_ends = (0..queue.len()).flat_map(|at| [at, queue.len() - 1 - at]);
                let at =
                    from_both_ends.take(CANDIDATES_MAX).find(|at| is_available(&queue[*at]) && fits(line, queue[*at]));
                *found = at.and_then(|at| queue.remove(at)).map(|it| it.number);
                taken.extend(*found);
            }
        }
        found
    }

    /// Adds what a line says about its booking. Returns whether the booking has to be decided again.
    fn merge(&mut self, line: &Line, number: u32) -> bool {
        let (old, new, source) = (self.get(number), &line.booking, line.source());
        let is_duplicate = old.reason() == Some(Reason::Duplicate);
        let is_undecided = old.shares.is_empty()
            && old.reason().is_some_and(|it| !matches!(it, Reason::Duplicate | Reason::Refused))
            && (!line.parts.is_empty() || old.money != new.money);
        // If an event has lost a share, mark the booking as changed, which sends it again.
        let mut shares = old.counted_shares().iter();
        if shares.any(|it| self.transfers.get(&it.order).is_some_and(|order| !order.has(&it.name))) {
            self.changed.insert(number);
        }
        self.change(number, |old| {
            if !is_duplicate && old.sources.iter().any(|it| it.row == source.row) {
                (old.day, old.money) = (new.day, new.money);
            }
            if old.account.is_empty() {
                old.account.clone_from(&new.account);
            }
            if let Some(known) = old.sources.iter_mut().find(|it| it.layout == source.layout) {
                if known.bank_id.is_empty() {
                    known.bank_id.clone_from(&source.bank_id);
                }
            } else if old.sources.len() < SOURCES_MAX {
                old.sources.push(source.clone());
            }
            // It was dismissed before anybody knew its order.
            if old.status == Status::Dismissed && old.orders.is_empty() && !new.orders.is_empty() {
                old.orders.clone_from(&new.orders);
                old.status = Status::Open { reason: new.reason().unwrap_or(Reason::Duplicate) };
            }
            if is_undecided {
                old.orders.clone_from(&new.orders);
                // Not every layout marks a return.
                if old.reason() != Some(Reason::Returned) {
                    old.status = new.status;
                }
            }
        });
        is_undecided
    }

    /// Returns whether its orders may have got this money already, although no booking or entry matches it exactly.
    fn may_be_counted(&self, line: &Line, number: u32) -> bool {
        let (Booking { day, money, .. }, id) = (&line.booking, &line.source().bank_id);
        let mut parts = line.parts.iter().filter(|it| lacks_share(self.get(number), it.order));
        parts.any(|&Part { order, amount }| {
            let repeats_id = self.shares(order).any(|(old, _)| {
                old.money == *money && !id.is_empty() && old.sources.iter().any(|it| it.bank_id == *id)
            });
            // A bank may give a payment one ID in its notification, and another in its statement.
            let has_other_id = is_camt(line.source())
                && self.shares(order).any(|(old, _)| {
                    (old.day, old.money) == (*day, *money)
                        && old.sources.iter().any(is_camt)
                        && old.sources.iter().all(|it| it.layout != line.source().layout)
                });
            let is_awaited = self.transfers[&order].is_awaited;
            repeats_id
                || has_other_id
                || self.unconfirmed(order, *money).iter().any(|old| {
                    let is_equal = old.share.amount == amount;
                    // While the order waits, a line that comes long after a manual entry is the next instalment.
                    is_equal && old.day == swap_day_month(*day)
                        || is_manual(&old.share.name) && (!is_awaited || is_equal && old.day > *day)
                })
        })
    }

    /// Gives a booking that names no order those of a related one.
    fn suggest_orders(&mut self, number: u32, related: Option<u32>) {
        if let Some(related) = related.filter(|_| self.get(number).orders.is_empty()) {
            let orders = self.get(related).shares.iter().map(|it| it.order).collect();
            self.change(number, |it| it.orders = orders);
        }
    }

    /// Returns the credits that a debit may reverse, or the debits that may reverse a credit.
    fn opposites(&self, line: &Line) -> impl Iterator<Item = &Booking> {
        let new = &line.booking;
        let keys = [identity::order_key(line), identity::bank_id_key(line)].into_iter().flatten();
        keys.flat_map(|key| self.latest(key)).filter(move |old| {
            let is_in_order = if new.money.amount < 0 { old.day <= new.day } else { new.day <= old.day };
            let is_related = if new.orders.is_empty() || old.orders.is_empty() {
                !line.is_expense || is_near(old.day, new.day)
            } else {
                old.orders == new.orders
            };
            (old.money.currency, -old.money.amount) == (new.money.currency, new.money.amount)
                && is_in_order
                && is_related
                && identity::is_same_account(line, old)
        })
    }

    /// Matches a debit with recorded refunds, cancels a booking together with its reversal if neither has counted,
    /// leaves it open for staff, or assigns it to its orders.
    fn settle(&mut self, line: &Line, number: u32, unsent: &HashSet<u32>, unsettled: &HashSet<u32>) {
        let (reason, is_credit) = (self.get(number).reason(), line.row.amount > 0);
        if reason == Some(Reason::Debit) && self.match_refunds(number, &line.parts) {
            return;
        }
        let has_no_effect = |it: &&Booking| match it.reason() {
            Some(reason) => reason != Reason::Duplicate && it.shares.is_empty(),
            None => it.status == Status::Recorded && unsent.contains(&it.number),
        };
        let opposites = Vec::from_iter(self.opposites(line).filter(|it| !unsettled.contains(&it.number)));
        let pair = opposites.iter().copied().find(has_no_effect).map(|it| it.number);
        let was_reversed = is_credit && opposites.iter().any(|it| it.status == Status::Dismissed);
        let related = opposites.first().map(|it| it.number);
        let is_full = line.parts.iter().any(|it| self.shares(it.order).count() >= SHARES_MAX);
        if let Some(other) = pair.filter(|_| unsent.contains(&number) && !line.is_expense) {
            self.close(other, Status::Cancelled);
            self.close(number, Status::Cancelled);
        } else if reason.is_some() {
            self.suggest_orders(number, related);
        } else if was_reversed || is_full {
            let reason = if is_full { Reason::Refused } else { Reason::Returned };
            self.change(number, |it| it.status = Status::Open { reason });
        } else {
            for part in &line.parts {
                if lacks_share(self.get(number), part.order) {
                    self.assign(number, *part);
                }
            }
        }
    }
}
