//! The old event's half of an exchange: it takes its tickets back, and gives their value as credit.

use std::sync::Arc;

use onsale_core::change::Change;
use onsale_core::ids::OrderId;
use onsale_core::rejection::Rejection;

use super::{Exchange, ExchangeWork};
use crate::command::service::CommandResult;
use crate::exchanges::{CounterQuote, RebookDecision, TradeIn};
use crate::money::ledger::{Account, Cause};
use crate::orders::outbox::OutboxTopic;
use crate::orders::till::Purpose;
use crate::orders::vault::{Envelope, Origin};
use crate::protocol::{Status, Transaction};
use crate::returns::removal::Removal;
use crate::sale::Sale;
use crate::sale::after_sale::Fund;
use crate::sale::parts::{Contacts, OrderBook};

impl Sale {
    /// Quotes an exchange for tickets of another event, which cost `total`.
    pub fn quote_trade_in(
        &self,
        order: OrderId,
        places: &[u16],
        total: i64,
        is_overridden: bool,
        now_ms: u64,
    ) -> Result<CounterQuote, Rejection> {
        let old = self.check_trade_in(order, places, total, is_overridden, now_ms.max(self.now_ms))?;
        Ok(self.counter_quote(&old, total))
    }

    pub fn rebooked(&self, order: OrderId, new_order: OrderId) -> Option<RebookDecision> {
        self.order_book().rebooked(order, new_order)
    }

    /// Returns the latest transaction that exchanges tickets of `order` for `new_order`.
    pub fn exchange_transaction(&self, order: OrderId, new_order: OrderId) -> Option<&Transaction> {
        let protocol = self.protocol();
        protocol.closed.values().chain(protocol.open.values()).rev().find(|record| {
            let trade_in = record.exchange().map(|it| &it.exchange.trade_in);
            record.is_coordinator() && trade_in.is_some_and(|it| (it.order, it.new_order) == (order, new_order))
        })
    }

    /// Plans the removal of the tickets under the terms of `at_ms`, if they are still worth what the clerk quoted.
    pub(crate) fn check_quoted_trade_in(&self, trade_in: &TradeIn, at_ms: u64) -> Result<Removal, Rejection> {
        let old =
            self.check_trade_in(trade_in.order, &trade_in.places, trade_in.total, trade_in.is_overridden, at_ms)?;
        let quote = self.counter_quote(&old, trade_in.total);
        if (quote.credit, quote.refund) != (trade_in.credit, trade_in.refund) {
            return Err(Rejection::AmountNotAllowed { most: quote.credit.unsigned_abs() });
        }
        Ok(old)
    }

    /// Plans the removal of the tickets, if their credit still has the sources that the new event expects.
    pub(super) fn check_unchanged(&self, work: &ExchangeWork) -> Result<Removal, Rejection> {
        let trade_in = &work.exchange.trade_in;
        let old = self.check_quoted_trade_in(trade_in, work.at_ms)?;
        if self.order_book().credits(&old, trade_in.credit) != work.inheritance.credits {
            return Err(Rejection::AmountNotAllowed { most: trade_in.credit.unsigned_abs() });
        }
        Ok(old)
    }

    /// Takes the tickets back and lends their credit to the new order, or changes nothing.
    pub(super) fn accept_trade_in(
        &mut self,
        work: &ExchangeWork,
        note: Option<&Arc<Envelope>>,
        changes: &mut Vec<Change>,
    ) -> Result<(), Rejection> {
        let (trade_in, [own, new]) = (&work.exchange.trade_in, work.exchange.links());
        let old = self.check_unchanged(work)?;
        let fee = old.retained().saturating_sub(old.withheld);
        let pass_on = |sale: &mut Sale| {
            let remove = |sale: &mut Sale| sale.apply_removal(old, trade_in.credit, changes);
            let (seats, funds) = if work.cart.as_ref().is_some_and(|it| it.has_old_discount) {
                sale.keeping_shared_use(trade_in.order, remove)
            } else {
                remove(sale)
            };
            sale.lend(own, new, &funds, fee);
            sale.draft(Account::Clearing, Fund::total(&funds).saturating_neg());
            sale.post(Cause::Exchange, trade_in.order);
            Ok(seats)
        };
        self.trade_in(trade_in, note, |sale| {
            if work.exchange.by_buyer {
                pass_on(sale)
            } else {
                sale.with_till_entries(&trade_in.tender, Purpose::Exchange, &[trade_in.order], pass_on)
            }
        })
    }

    /// Runs `take_back`, which removes the old tickets, and records the decision.
    pub(crate) fn trade_in(
        &mut self,
        trade_in: &TradeIn,
        note: Option<&Arc<Envelope>>,
        take_back: impl FnOnce(&mut Sale) -> CommandResult,
    ) -> Result<(), Rejection> {
        // The trade-in appends a reversal, the record of the returned tickets, at this index.
        let index = self.reversals(trade_in.order).len();
        self.with_reversal_note(trade_in.order, note, |sale| {
            let seats = take_back(sale)?;
            let tickets = sale.reversals(trade_in.order).get(index).map_or(0, |it| it.tickets);
            let tally = &mut sale.after_sale.header.tally;
            tally.exchanged = tally.exchanged.saturating_add(tickets);
            sale.release_withheld(trade_in.order);
            Ok(seats)
        })?;
        self.record_rebooking(trade_in, Some(index as u32));
        Ok(())
    }

    /// Records the decision with the old order, if that exists. Only the resolver replaces a refusal.
    pub(crate) fn record_rebooking(&mut self, trade_in: &TradeIn, reversal: Option<u32>) {
        if self.orders.get(trade_in.order).is_none() {
            return;
        }
        let (event, order) = (trade_in.new_event, trade_in.new_order);
        self.checks_passed = true;
        self.change_after_sale_record(trade_in.order, |record| {
            record.rebooked.retain(|it| it.order != order || it.reversal.is_some());
            record.rebooked.push(RebookDecision { event, order, reversal });
        });
    }

    /// Returns the vault's numbers of the notes that wait for an exchange of this order.
    pub(crate) fn exchange_notes(&self, order: OrderId) -> impl Iterator<Item = u32> {
        let open = self.protocol().open.values();
        open.filter(|it| it.status == Status::Prepared && it.is_coordinator())
            .filter_map(Transaction::exchange)
            .filter(move |work| work.exchange.trade_in.order == order)
            .filter_map(|work| self.contacts().waiting_note(work))
    }

    /// Removes the note from the vault, and returns it if it can be stored again.
    pub(super) fn take_exchange_note(&mut self, work: &ExchangeWork) -> Option<Arc<Envelope>> {
        let number = self.contacts().waiting_note(work)?;
        let note = self.vault.remove(number)?.envelope;
        self.vault.check_new(&note).is_ok().then_some(note)
    }

    /// Refunds the credit to its sources, because the new tickets are lost. The record of a difference that was paid at
    /// the counter is lost with them, so this order takes it over, and owes it. Returns whether there was any money.
    pub(super) fn refund_credit(&mut self, exchange: &Exchange) -> bool {
        let (trade_in, [_, new]) = (&exchange.trade_in, exchange.links());
        let order = trade_in.order;
        let due = if exchange.by_buyer { 0 } else { exchange.due() };
        let mut money = self.money_of(order);
        let Some(number) = self.rebooked(order, trade_in.new_order).and_then(|it| it.reversal) else {
            return false;
        };
        let reversal = money.reversals.get_mut(number as usize);
        // An earlier compensation has changed these amounts.
        let Some(reversal) = reversal.filter(|it| (it.credit, it.amount()) == (trade_in.credit, trade_in.refund))
        else {
            return false;
        };
        let mut repaid = self.recall_from(order, new);
        if due > 0 {
            let flows = [due, due.saturating_neg()].map(|amount| (self.now_ms, amount));
            self.change_after_sale_record(order, |record| record.at_partner.extend(flows));
            self.add_till_entry(&trade_in.tender, Purpose::Exchange, order, due);
            repaid.by_partner = repaid.by_partner.saturating_add(due);
        }
        reversal.credit = 0;
        for (total, more) in [
            (&mut reversal.to_provider, repaid.to_provider),
            (&mut reversal.to_voucher, repaid.to_voucher),
            (&mut reversal.by_partner, repaid.by_partner),
            (&mut money.unpaid, repaid.by_partner),
        ] {
            *total = total.saturating_add(more);
        }
        self.edit_orders().put_money(order, money);
        self.change_after_sale_record(order, |it| it.returned = it.returned.saturating_add(repaid.amount()));
        self.mark_order_changed(order);
        self.edit_orders().feed_refund(order, number);
        self.notify(order, OutboxTopic::PaymentChanged);
        self.refund_exchange_fee(order, new);
        trade_in.credit > 0 || due > 0
    }
}

impl OrderBook<'_> {
    /// Returns the decision about exchanging tickets of `order` for `new_order`, once there is one.
    pub(crate) fn rebooked(self, order: OrderId, new_order: OrderId) -> Option<RebookDecision> {
        let decisions = &self.after_sale_record(order)?.rebooked;
        decisions.iter().find(|it| it.order == new_order).copied()
    }

    pub(super) fn has_traded_in(self, trade_in: &TradeIn) -> bool {
        self.rebooked(trade_in.order, trade_in.new_order)
            .is_some_and(|it| it.event == trade_in.new_event && it.reversal.is_some())
    }
}

impl Contacts<'_> {
    fn waiting_note(self, work: &ExchangeWork) -> Option<u32> {
        // A reinstatement may have given the number to another entry.
        let (number, order) = (work.note?, work.exchange.trade_in.order);
        let is_attached = self.book.reversals(order).iter().any(|it| it.note == work.note);
        (!is_attached && self.vault.get(number)?.origin == Origin::Note { order }).then_some(number)
    }
}
