//! `ReportLease`: records which leased tickets an offline box office has sold. After its last report, the others go
//! back on sale.
//!
//! Reports are cumulative, so repeating one is harmless. A ticket that was reclaimed before it was reported is listed
//! as lost, and the box office owes its buyer a refund.
//!
//! A lease is stored as one order, and a ticket's `place` is its index in it.

use onsale_core::bugs::{Bug, planted};
use onsale_core::change::Change;
use onsale_core::features::Feature;
use onsale_core::ids::OrderId;
use onsale_core::price::{prorate, sum};
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, success};
use crate::money::ledger::Cause;
use crate::orders::TicketRecord;
use crate::returns::removal::Repricing;
use crate::sale::Sale;
use crate::sale::after_sale::{Lease, LeaseStage, Reversal, ReversalReason};
use crate::sale::parts::OrderEditor;

impl Sale {
    pub(crate) fn report_lease(
        &mut self,
        order: OrderId,
        sold: &[u16],
        is_last: bool,
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        let is_open = self.lease(order)?.stage == LeaseStage::Open;
        let issued = self.issued_ticket_count(order);
        if sold.iter().any(|place| u32::from(*place) >= issued) {
            return Err(Rejection::UnknownTicket);
        }
        let mut tickets = self.tickets(order).unwrap_or_default();
        tickets.sort_unstable_by_key(|ticket| ticket.number);

        self.checks_passed = true;
        let mut newly_lost = Vec::new();
        self.edit_orders().change_lease(order, |lease| {
            // True only in mutation tests.
            if planted(Bug::EarlierReportForgotten) {
                lease.sold.clear();
            }
            for place in sold {
                let is_valid = tickets.binary_search_by_key(place, |ticket| ticket.number.place).is_ok();
                // A ticket that is gone is lost, unless an earlier report had already listed it as sold.
                let is_sold = is_valid || lease.sold.binary_search(place).is_ok();
                let list = if is_sold { &mut lease.sold } else { &mut lease.lost };
                if let Err(at) = list.binary_search(place) {
                    list.insert(at, *place);
                    newly_lost.extend((!is_sold).then_some(*place));
                }
            }
        });
        self.owe_for_lost(order, &newly_lost);
        if is_open && is_last {
            return self.close_lease(order, LeaseStage::Reported, changes);
        }
        success()
    }

    /// Records a refund for tickets that were reclaimed as unsold although buyers had paid for them. The box office
    /// owes exactly what it collected, so no account changes.
    fn owe_for_lost(&mut self, order: OrderId, places: &[u16]) {
        let unsold = self.order_book().recorded_money(order).map_or(&[][..], |money| &money.unsold);
        let amount = sum(places.iter().filter_map(|place| {
            let at = unsold.binary_search_by_key(place, |it| it.0).ok()?;
            unsold.get(at).map(|(_, price)| *price)
        }));
        if amount == 0 {
            return;
        }
        let (mut money, at_ms) = (self.money_of(order), self.now_ms);
        money.unpaid = money.unpaid.saturating_add(amount);
        self.edit_orders().feed_refund(order, money.reversals.len() as u32);
        money.reversals.push(Reversal {
            at_ms,
            by_partner: amount,
            uncollected: amount.saturating_neg(),
            ..Reversal::default()
        });
        self.edit_orders().put_money(order, money);
        self.change_after_sale_record(order, |record| {
            record.returned = record.returned.saturating_add(amount);
            // The first entry is the money that the box office collected, and negative ones are its refunds.
            if let Some((_, collected)) = record.at_partner.first_mut() {
                *collected = collected.saturating_add(amount);
            }
            record.at_partner.push((at_ms, amount.saturating_neg()));
        });
        self.mark_order_changed(order);
    }

    /// Returns the places of a lease that were neither reported as sold nor seen at a gate.
    pub fn unreported(&self, order: OrderId) -> Vec<u16> {
        let sold = self.lease(order).map_or(&[][..], |lease| &lease.sold);
        self.tickets(order)
            .into_iter()
            .flatten()
            .map(|ticket| ticket.number)
            .filter(|number| !self.ticket_record(*number).is_some_and(TicketRecord::has_entered))
            .map(|number| number.place)
            .filter(|place| sold.binary_search(place).is_err())
            .collect()
    }

    pub(crate) fn close_lease(
        &mut self,
        order: OrderId,
        stage: LeaseStage,
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        self.checks_passed = true;
        self.edit_orders().change_lease(order, |lease| lease.stage = stage);
        let unsold = self.unreported(order);
        match self.check_removal(order, &unsold, Repricing::Keep) {
            // The guard is needed because an empty list asks `check_removal` for all tickets.
            Ok(plan) if !unsold.is_empty() => {
                if self.has(Feature::UnsoldLeaseTickets) {
                    // Remember each ticket's gross price, in case it is reported as sold later.
                    let (gross, net) = (plan.refund(), sum(plan.prices.values().copied()));
                    let mut money = self.money_of(order);
                    for (place, price) in &plan.prices {
                        let price = self.pricing().round_down_to_step(order, prorate(*price, gross, net));
                        money.unsold.push((*place, price));
                    }
                    self.edit_orders().put_money(order, money);
                }
                let (seats, _) = self.apply_removal(plan.with_reason(ReversalReason::Unsold), 0, changes);
                self.post(Cause::Return, order);
                Ok(seats)
            }
            _ => success(),
        }
    }
}

impl OrderEditor<'_> {
    pub(crate) fn change_lease(&mut self, order: OrderId, change: impl FnMut(&mut Lease)) {
        self.change_after_sale_record(order, |record| record.lease.iter_mut().for_each(change));
    }
}
