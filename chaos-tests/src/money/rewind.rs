//! Loses the end of the sale's log while payments, refunds and disputes are in flight, and repairs that with the node's
//! own comparison. In the end, every buyer must have tickets or their money, and never both.

use onsale_core::ids::OrderId;
use onsale_core::orders::Payment;
use onsale_domain::Sale;
use onsale_domain::command::Command;
use onsale_domain::event::queries::EventQuery as _;
use onsale_domain::reconciliation::payment_records::GetPaymentRecords;
use onsale_engine::providers::comparison::Gap;
use onsale_engine::providers::{PaymentConfig, ProviderConfig, Providers};
use onsale_log::v1::ProviderFindingKind;
use onsale_payments::PaymentId;
use onsale_payments::sandbox::PaymentStatus;
use rand::RngExt as _;

use super::provider::{ChargeKey, charge_name};
use super::{PROVIDERS, Report, Simulation, Violation};
use crate::provider::Charge;

/// Runs `rewinds` rounds, each of which keeps some steps and loses others. With an odd seed, sales resume before the
/// comparison, as they do when a provider publishes late.
pub fn run_with_rewinds(seed: u64, rewinds: usize) -> Result<Report, Violation> {
    let mut sim = Simulation { has_rewinds: true, ..Simulation::new(seed) };
    let configs = PROVIDERS.map(|name| ProviderConfig { name: name.into(), ..ProviderConfig::default() });
    let providers = Providers::from(&PaymentConfig { providers: configs.into(), ..PaymentConfig::default() });
    for _ in 0..rewinds {
        sim.steps(60)?;
        let (state, ended_payments) = (sim.sale.export(), sim.ended_payments.clone());
        sim.steps(120)?;

        sim.sale = Sale::restore(state).map_err(|error| format!("not restored: {error}"))?;
        sim.ended_payments = ended_payments;
        // Responses are lost with the node. Webhooks that have not arrived yet are sent again.
        sim.in_flight.retain(|it| it.at_ms > sim.now_ms);
        if !seed.is_multiple_of(2) {
            sim.steps(40)?;
        }
        sim.repair(&providers)?;
        sim.check_invariants()?;
    }
    // The following days' comparisons, and the refunds of unmatched money.
    for _ in 0..3 {
        sim.settle_all()?;
        sim.repair(&providers)?;
        for _ in 0..sim.charges.len() {
            sim.refund_unmatched();
        }
    }
    sim.settle_all()?;
    for (key, record) in &sim.charges {
        let gaps = sim.gaps(&providers, key, record)?;
        sim.require(gaps.is_empty(), key.order, &format!("a difference remains: {gaps:?}"))?;
    }
    if seed.is_multiple_of(2) {
        sim.check_lost_returns()?;
    }
    if let Some(payment) = sim.sale.unmatched_payments().next() {
        sim.require(false, payment.order.0, "money has bought nothing, and is not refunded")?;
    }
    sim.compare()?;
    Ok(sim.report)
}

impl Simulation {
    fn steps(&mut self, max: usize) -> Result<(), Violation> {
        (0..self.rng.random_range(1..=max)).try_for_each(|_| self.step())
    }

    /// Checks that the provider holds exactly the price of an order's tickets, unless it has moved money by itself.
    /// This needs the comparison to precede new refunds, which could split a lost one's amount.
    fn check_lost_returns(&mut self) -> Result<(), Violation> {
        for (key, record) in self.charges.clone() {
            let payment = self.sale.payment(OrderId(key.order)).filter(|it| it.provider.is(key.provider));
            let paying = payment.and_then(Payment::paying_charge).filter(|it| it.elsewhere.is_none());
            let Some(charge) = paying.filter(|it| it.reference.as_bytes() == key.reference) else {
                continue;
            };
            if self.is_paid(key.order) && !record.is_changed_outside() {
                let has_lost_refund = !charge.outside_refunds().lost.is_empty();
                let is_right = record.net() == self.total(key.order);
                self.require(is_right, key.order, "the buyer has a ticket and its money, or neither")?;
                self.count("lost return", has_lost_refund);
            }
        }
        Ok(())
    }

    /// Returns false for a report of a refund whose amount is not the one that the sale owes. A node drops those.
    pub(super) fn confirms_what_is_owed(&self, command: &Command<'_>) -> bool {
        let Command::RecordRefund { order, charge: name, number, is_done: true } = command else {
            return true;
        };
        let paid = self.charges.iter().find(|(key, _)| key.order == order.0 && charge_name(key) == **name);
        let owed = self.sale.payment(*order).and_then(|payment| {
            let mut charges = payment.charges.iter();
            let charge = charges.find(|it| it.reference == name.reference && payment.provider_of(it) == name.provider);
            charge?.requested_under(*number)
        });
        paid.zip(owed).is_some_and(|((_, paid), owed)| paid.refund(*number).is_some_and(|it| it.amount == owed.amount))
    }

    fn repair(&mut self, providers: &Providers) -> Result<(), Violation> {
        self.apply(Command::ExpireHolds);
        for (key, record) in self.charges.clone() {
            // Like a node, look again after a refund has failed.
            for _ in 0..4 {
                let gaps = self.gaps(providers, &key, &record)?;
                let has_failure = gaps.iter().any(|it| it.kind == ProviderFindingKind::FailedRefund);
                for gap in gaps {
                    self.count("lost payment", gap.kind == ProviderFindingKind::Charge);
                    self.count("lost refund", gap.kind == ProviderFindingKind::Refund);
                    self.count("lost dispute", gap.kind == ProviderFindingKind::Dispute);
                    gap.commands.into_iter().try_for_each(|command| self.deliver(key.order, command))?;
                }
                if !has_failure {
                    break;
                }
            }
        }
        Ok(())
    }

    fn gaps(&self, providers: &Providers, key: &ChargeKey, record: &Charge) -> Result<Vec<Gap>, Violation> {
        let provider = providers.find(key.provider).ok_or("the provider is not configured")?;
        let status = PaymentStatus {
            payment: PaymentId { event: 1, order: key.order }.to_string(),
            is_open: !self.closed.contains(&(key.order, key.provider)),
            ..PaymentStatus::default()
        };
        let read = GetPaymentRecords { orders: vec![OrderId(key.order)] }.run(&self.sale, self.now_ms);
        let payments = read.map_err(|rejection| format!("{rejection:?}"))?;
        let mut charges = payments.iter().flatten().flat_map(|it| &it.charges);
        let recorded =
            charges.find(|it| it.provider.is(key.provider) && it.charge.reference.as_bytes() == key.reference);
        providers.gaps(provider, &status, &record.report(), recorded).map_err(|error| error.to_string())
    }
}
