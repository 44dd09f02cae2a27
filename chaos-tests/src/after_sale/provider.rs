//! Acts as the payment provider: charges, disputes, and makes refunds that may fail weeks later or come from its
//! dashboard. It sends every webhook twice.

use std::collections::BTreeMap;

use onsale_core::features::Feature;
use onsale_core::ids::OrderId;
use onsale_core::orders::{ChargeName, Dispute, DisputeStage, Money, OutsideKind, OutsideRefund, Payment};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::ShortString;
use onsale_domain::command::{Command, Service};
use onsale_domain::orders::PaymentTask;
use onsale_domain::payments::PaymentNote;
use onsale_domain::sale::after_sale::FundSource;
use onsale_payments::sandbox::{Refund, RefundState};
use rand::RngExt as _;

use super::Simulation;
use crate::provider::Charge;
use crate::provider::ledger::{Account, Balances};

#[derive(Default)]
pub(super) struct Provider {
    pub checkouts: Vec<Checkout>,
    charges: BTreeMap<OrderId, Charge>,
}

/// An open payment page.
pub(super) struct Checkout {
    pub order: OrderId,
    pub money: Money,
    /// The index of the ticket that the order will replace.
    pub old_ticket: Option<usize>,
}

fn is_disputed(charge: &Charge) -> bool {
    charge.has_dispute(DisputeStage::Open)
}

pub(super) fn name() -> ShortString {
    ShortString::new("sandbox").unwrap_or_default()
}

fn charge_name() -> Box<ChargeName> {
    Box::new(ChargeName { provider: name(), reference: PaymentReference::new(b"ch").unwrap_or_default() })
}

impl Simulation {
    /// Delivers a webhook twice, and expects both deliveries to be accepted.
    fn notify(&mut self, webhook: impl Into<Command<'static>>) {
        let webhook: Command<'static> = webhook.into();
        let is_accepted = self.apply(webhook.clone()) && self.apply(webhook);
        self.expect_eq("whether a webhook is accepted", is_accepted, true);
    }

    pub(super) fn pay(&mut self) {
        if !self.provider.checkouts.is_empty() {
            let at = self.rng.random_range(0..self.provider.checkouts.len());
            let checkout = self.provider.checkouts.remove(at);
            let Checkout { order, money, .. } = checkout;
            self.provider.charges.insert(order, Charge::new("ch", money));
            self.notify(Command::RecordCharge { order, charge: charge_name(), money, is_open: false });
            self.track_order(order, checkout.old_ticket);
        }
    }

    /// Reports a pending direct debit for the newest checkout.
    pub(super) fn report_pending_debit(&mut self) {
        if let Some(&Checkout { order, .. }) = self.provider.checkouts.last() {
            self.notify(Service::NotePayment { order, provider: name(), note: PaymentNote::Pending });
        }
    }

    /// Refunds part of a recent charge in the dashboard, which leaves its tickets valid, or reverses all that remains.
    pub(super) fn refund_outside(&mut self) {
        let (reference, nth) = (self.next_id().to_string(), self.rng.random_range(0..4));
        let Some((&order, charge)) = self.provider.charges.iter_mut().rev().nth(nth) else {
            return;
        };
        let is_reversal = charge.dispute.is_none() && self.rng.random_bool(0.4);
        let refundable = self.sale.payment(order).map_or(0, Payment::refundable);
        let (amount, kind) = if is_reversal {
            (charge.balance(), OutsideKind::Reversal)
        } else {
            (refundable.min(charge.balance()) / 3, OutsideKind::Refund)
        };
        if amount == 0 {
            return;
        }
        let refund = OutsideRefund { reference, amount, kind, has_failed: false };
        charge.outside.push(refund.clone());
        *self.report.entry("reversal").or_default() += u64::from(is_reversal);
        // This also affects the orders that the payment has funded through exchanges. The model can no longer predict
        // their refunds, and a reversal voids their tickets unless nothing was left to refund.
        let mut related = vec![order];
        related.extend(self.sale.after_sale_record(order).into_iter().flat_map(|it| &it.funded_orders));
        for model in &mut self.tickets {
            if related.contains(&model.ticket.order) {
                model.paid = None;
                model.is_valid &= !is_reversal || refundable == 0;
            }
        }
        self.notify(Service::RecordOutsideRefund { order, charge: *charge_name(), refund });
    }

    /// Records manual refunds in place of those that the provider has refused, or that have failed too often.
    fn refund_manually(&mut self) {
        for order in Vec::from_iter(self.sale.stopped_payments().map(|it| it.order)) {
            let succeeded = self.apply_service(Service::RecordManualRefund {
                order,
                charge: *charge_name(),
                amount: 0,
                reference: String::new(),
                at_provider: false,
                force: false,
            });
            let is_allowed = !is_disputed(&self.provider.charges[&order]);
            self.expect_eq("whether a refund by hand is recorded", succeeded, is_allowed);
        }
    }

    /// Returns whether the charge of the order `payment` funds `order` or its resale premium, as after an exchange.
    fn pays_for(&self, payment: OrderId, order: OrderId) -> bool {
        let money = self.sale.after_sale_record(order).and_then(|it| it.money.as_ref());
        let premium = money.and_then(|it| Some(it.premium?.fund));
        self.sale
            .funds(order)
            .into_iter()
            .chain(premium.filter(|it| it.amount > 0))
            .any(|fund| fund.source == FundSource::Payment { order: payment })
    }

    pub(super) fn is_disputed(&self, order: OrderId) -> bool {
        let mut charges = self.provider.charges.iter();
        charges.any(|(payment, charge)| is_disputed(charge) && self.pays_for(*payment, order))
    }

    /// Fails one earlier refund, and executes the refunds that are due.
    pub(super) fn process_refunds(&mut self) {
        self.refund_manually();
        // The range includes one index past the end, so sometimes no refund fails.
        let nth = self.rng.random_range(0..=self.provider.charges.len());
        let old = self.provider.charges.iter_mut().nth(nth);
        if let Some((order, number)) = old.and_then(|(order, charge)| Some((*order, charge.fail_refund()?))) {
            self.notify(Command::RecordRefund { order, charge: charge_name(), number, is_done: false });
        }
        for due in self.sale.payments_due(0, usize::MAX, |_, _| true) {
            if let PaymentTask::Refund { order, number, money, .. } = due {
                if self.sale.has(Feature::RefundFailures) && self.rng.random_bool(0.1) {
                    self.notify(Service::StopRefund {
                        order,
                        charge: *charge_name(),
                        number,
                        reason: "too old".into(),
                        request_id: String::new(),
                    });
                    continue;
                }
                let charge = self.provider.charges.get_mut(&order).expect("a paid order");
                let is_new = charge.effective_refunds().all(|it| it.number != number);
                charge.refunds.push(Refund { number, state: RefundState::Done, amount: money.amount });
                let is_new_and_covered = is_new && charge.balance() >= 0;
                self.expect_eq("whether a refund is new and covered", is_new_and_covered, true);
                self.notify(Command::RecordRefund { order, charge: charge_name(), number, is_done: true });
            }
        }
    }

    /// Resolves the open dispute, or opens one if there is none.
    pub(super) fn advance_dispute(&mut self) {
        let mut charges = self.provider.charges.iter();
        let open = charges.clone().find(|(_, charge)| is_disputed(charge));
        let is_reversed = |charge: &Charge| charge.outside.iter().any(|it| it.kind == OutsideKind::Reversal);
        let Some((&order, charge)) =
            open.or_else(|| charges.rfind(|(_, charge)| charge.dispute.is_none() && !is_reversed(charge)))
        else {
            return;
        };
        let opened =
            Dispute { stage: DisputeStage::Open, amount: charge.balance() / self.rng.random_range(1..=2), fee: 2_000 };
        let verdict = if self.rng.random() { DisputeStage::Won } else { DisputeStage::Lost };
        // An open dispute gets the verdict. Otherwise the charge gets a newly opened dispute.
        let mut dispute = charge.dispute.map_or(opened, |it| Dispute { stage: verdict, ..it });
        if dispute.stage == DisputeStage::Lost && self.rng.random() {
            dispute.amount /= 5;
            *self.report.entry("dispute settled in part").or_default() += 1;
        }
        self.provider.charges.entry(order).and_modify(|charge| charge.dispute = Some(dispute));
        if dispute.stage == DisputeStage::Lost {
            self.expect_loss(order);
        }
        // The webhook that opened the dispute is delivered again after the one that closed it.
        for dispute in [dispute, opened] {
            self.notify(Service::RecordDispute { order, charge: *charge_name(), dispute });
        }
    }

    /// A lost dispute voids every ticket that the charge pays for, unless some money is left and one cannot be returned.
    fn expect_loss(&mut self, payment: OrderId) {
        let is_funded =
            |at: &usize| self.tickets[*at].is_valid && self.pays_for(payment, self.tickets[*at].ticket.order);
        let funded = Vec::from_iter((0..self.tickets.len()).filter(is_funded));
        let paid_manually = self.sale.payment(payment).into_iter().flat_map(|it| &it.charges);
        let paid_manually: i64 = paid_manually.flat_map(|it| &it.outside_refunds().manual).map(|it| it.1.amount).sum();
        let stands = self.sale.has(Feature::PartialDisputes)
            && self.provider.charges[&payment].balance() > paid_manually
            && funded
                .iter()
                .map(|at| &self.tickets[*at])
                .any(|it| it.has_entered || !self.sale.has_free_return(&it.ticket, self.now_ms));
        *self.report.entry("used tickets outlast a dispute").or_default() += u64::from(stands);
        for at in funded {
            // The disputed money is a goodwill refund, so the model no longer knows what the ticket is worth.
            (self.tickets[at].is_valid, self.tickets[at].paid) = (stands, None);
        }
    }

    /// Settles all disputes and refunds, and compares the ledger with the provider's records.
    pub(super) fn settle_all(&mut self) {
        if self.provider.charges.values().any(is_disputed) {
            self.advance_dispute();
        }
        self.process_refunds();
        self.refund_manually();
        let mut expected = Balances::default();
        self.provider.charges.values().for_each(|charge| expected.add_charge(name().as_str(), charge));
        // Vouchers, debts and manual refunds go through the bank, of which the model has no record.
        let verdict = Balances::of(&self.sale).check(&expected, &[Account::Bank]);
        self.expect_eq("the comparison with the provider", verdict, Ok(()));
    }
}
