//! The old event's half of an exchange: it takes its tickets back, and gives their value as credit.

use std::sync::Arc;

use super::{ExchangeWork, SUBJECT, on_account};
use crate::after_sale::{RebookDecision, TradeIn};
use crate::change::Change;
use crate::ids::OrderId;
use crate::ledger::{Account, Cause};
use crate::outcome::SeatRuns;
use crate::protocol::{Discrepancy, Finding, Status, Transaction};
use crate::rejection::Rejection;
use crate::sale::{CounterQuote, Removal, Sale};
use crate::till::Purpose;
use crate::vault::{Envelope, Origin};

impl Sale {
    /// Quotes an exchange for tickets of another event, which cost `total`.
    pub fn quote_trade_in(
        &self,
        tickets: (OrderId, &[u16]),
        total: i64,
        is_overridden: bool,
        now_ms: u64,
    ) -> Result<CounterQuote, Rejection> {
        let old = self.check_trade_in(tickets, total, is_overridden, now_ms.max(self.now_ms))?;
        Ok(self.counter_quote(&old, total))
    }

    /// Returns the decision about exchanging tickets of `order` for `new_order`, once there is one.
    pub fn rebooked(&self, order: OrderId, new_order: OrderId) -> Option<RebookDecision> {
        let decisions = &self.case(order)?.rebooked;
        decisions.iter().find(|it| it.order == new_order).copied()
    }

    /// Returns the latest transaction that exchanges tickets of `order` for `new_order`.
    #[doc(hidden)]
    pub fn exchange_transaction(&self, order: OrderId, new_order: OrderId) -> Option<&Transaction> {
        let protocol = self.protocol();
        let records = protocol.closed.values().chain(protocol.open.values());
        records.rev().find(|record| {
            let trade_in = record.exchange().map(|it| &it.exchange.trade_in);
            record.is_coordinator()
                && trade_in.is_some_and(|it| (it.order, it.new_order) == (order, new_order))
        })
    }

    pub(super) fn has_traded_in(&self, trade_in: &TradeIn) -> bool {
        self.rebooked(trade_in.order, trade_in.new_order)
            .is_some_and(|it| it.event == trade_in.new_event && it.reversal.is_some())
    }

    /// Plans the removal of the tickets under the terms of `at_ms`, if they are still worth what the clerk quoted.
    pub(crate) fn check_quoted_trade_in(
        &self,
        cmd: &TradeIn,
        at_ms: u64,
    ) -> Result<Removal, Rejection> {
        let old = self.check_trade_in(
            (cmd.order, &cmd.places),
            cmd.total,
            cmd.is_overridden,
            at_ms,
        )?;
        let quote = self.counter_quote(&old, cmd.total);
        if (quote.credit, quote.refund) != (cmd.credit, cmd.refund) {
            return Err(Rejection::AmountNotAllowed {
                most: quote.credit.unsigned_abs(),
            });
        }
        Ok(old)
    }

    pub(super) fn accept_trade_in(
        &mut self,
        work: &ExchangeWork,
        note: Option<&Arc<Envelope>>,
        changes: &mut Vec<Change>,
    ) -> Result<(), Rejection> {
        self.trade_in_with_note(&work.exchange.trade_in, work.at_ms, note, changes)
    }

    /// Takes the tickets back and records the decision, or changes nothing.
    pub(crate) fn trade_in_with_note(
        &mut self,
        cmd: &TradeIn,
        at_ms: u64,
        note: Option<&Arc<Envelope>>,
        changes: &mut Vec<Change>,
    ) -> Result<(), Rejection> {
        // The trade-in appends a reversal, the record of the returned tickets, at this index.
        let index = self.reversals(cmd.order).len() as u32;
        self.with_reversal_note(cmd.order, note, |sale| sale.trade_in(cmd, at_ms, changes))?;
        self.record_rebooking(cmd, Some(index));
        Ok(())
    }

    fn trade_in(
        &mut self,
        cmd: &TradeIn,
        at_ms: u64,
        changes: &mut Vec<Change>,
    ) -> Result<SeatRuns, Rejection> {
        let (order, credit, now_ms) = (cmd.order, cmd.credit, self.now_ms);
        let old = self.check_quoted_trade_in(cmd, at_ms)?;

        let (partner, tickets) = (old.order.partner, old.tickets.len() as u32);
        let seats = self.with_till_entries(&cmd.tender, Purpose::Exchange, &[order], |sale| {
            let (seats, _) = sale.apply_removal(old, credit, changes);
            sale.draft(Account::Partner { partner }, credit.saturating_neg());
            sale.post(Cause::Exchange, order);
            Ok(seats)
        })?;
        if credit > 0 {
            let amount = credit.saturating_neg();
            self.change_case(order, |case| case.at_partner.push((now_ms, amount)));
            self.add_till_entry(&on_account(&cmd.tender), Purpose::Exchange, order, amount);
        }
        let tally = &mut self.after_sale.header.tally;
        tally.exchanged = tally.exchanged.saturating_add(tickets);
        self.release_withheld(order);
        Ok(seats)
    }

    /// Records the decision with the old order, if that exists. Only the resolver replaces a refusal.
    pub(crate) fn record_rebooking(&mut self, cmd: &TradeIn, reversal: Option<u32>) {
        if self.orders.get(cmd.order).is_none() {
            return;
        }
        let (event, order) = (cmd.new_event, cmd.new_order);
        self.changing = true;
        self.change_case(cmd.order, |case| {
            case.rebooked
                .retain(|it| it.order != order || it.reversal.is_some());
            case.rebooked.push(RebookDecision {
                event,
                order,
                reversal,
            });
        });
    }

    /// Returns the vault's numbers of the notes that wait for an exchange of this order.
    pub(crate) fn exchange_notes(&self, order: OrderId) -> impl Iterator<Item = u32> {
        self.prepared_exchanges(true)
            .filter(move |work| work.exchange.trade_in.order == order)
            .filter_map(|work| self.waiting_note(work))
    }

    fn waiting_note(&self, work: &ExchangeWork) -> Option<u32> {
        // A reinstatement may have given the number to another entry.
        let (number, order) = (work.note?, work.exchange.trade_in.order);
        let is_attached = self.reversals(order).iter().any(|it| it.note == work.note);
        (!is_attached && self.vault.get(number)?.origin == Origin::Note { order }).then_some(number)
    }

    /// Removes the note from the vault, and returns it if it can be stored again.
    pub(super) fn take_exchange_note(&mut self, work: &ExchangeWork) -> Option<Arc<Envelope>> {
        let number = self.waiting_note(work)?;
        let note = self.vault.remove(number)?.envelope;
        self.vault.check_new(&note).is_ok().then_some(note)
    }

    /// Turns the credit into a refund that the buyer is owed, because the new tickets are lost. Returns whether there
    /// was any.
    pub(super) fn owe_credit(&mut self, cmd: &TradeIn) -> bool {
        let (order, credit) = (cmd.order, cmd.credit);
        let mut money = self.money_of(order);
        let reversal = self
            .rebooked(order, cmd.new_order)
            .and_then(|it| money.reversals.get_mut(it.reversal? as usize));
        let Some(reversal) = reversal.filter(|it| credit > 0 && it.credit == credit) else {
            return false;
        };
        (reversal.credit, reversal.by_partner) = (0, reversal.by_partner.saturating_add(credit));
        money.unpaid = money.unpaid.saturating_add(credit);
        self.put_money(order, money);
        self.change_case(order, |case| {
            case.returned = case.returned.saturating_add(credit)
        });
        self.add_till_entry(&on_account(&cmd.tender), Purpose::Exchange, order, credit);
        self.mark_order_changed(order);
        true
    }

    /// Redoes the trade-ins whose orders were lost and have come back since. The resolver can hear of an exchange before
    /// it hears of the transaction that made its old order.
    pub(crate) fn retry_lost_trade_ins(&mut self, changes: &mut Vec<Change>) {
        let why = Rejection::UnknownOrder;
        let is_lost =
            |it: &&Discrepancy| it.finding == Finding::Lost { why } && it.subject == SUBJECT;
        for lost in Vec::from_iter(
            self.protocol()
                .discrepancies
                .iter()
                .filter(is_lost)
                .cloned(),
        ) {
            if let [(_, order), (_, new_order)] = *lost.orders
                && self.is_paid(order)
                && let Some(record) = self.exchange_transaction(order, new_order)
                && record.status == Status::Committed
                && let Some(work) = record.exchange().cloned()
                && self.accept_trade_in(&work, None, changes).is_ok()
            {
                self.protocol_mut().discrepancies.retain(|it| *it != lost);
                self.report_discrepancy(SUBJECT, lost.orders, Finding::Redone);
            }
        }
    }
}
