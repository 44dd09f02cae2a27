//! Acts as the payment providers: charges buyers, answers the sale, and makes refunds and disputes of their own.
//!
//! A *fact* is one command that reports part of a record to the sale. An *outside* refund is one that the sale did not
//! request. A *stopped* refund was refused permanently, and waits for staff.

use onsale_core::ids::OrderId;
use onsale_core::orders::{ChargeName, Dispute, DisputeStage, Money, OutsideKind, OutsideRefund, Payment};
use onsale_domain::command::{Command, Service};
use onsale_domain::orders::PaymentTask;
use onsale_payments::sandbox::{Refund, RefundState};
use rand::RngExt as _;

use super::{Message, PROVIDERS, Simulation, Violation, reference, short_string};
use crate::provider::Charge;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ChargeKey {
    pub order: u128,
    pub provider: &'static str,
    pub reference: Vec<u8>,
}

impl ChargeKey {
    fn new(order: u128, provider: &'static str, reference: &[u8]) -> ChargeKey {
        ChargeKey { order, provider, reference: reference.to_vec() }
    }
}

/// Returns the commands that report a charge, and then its refunds and dispute. `is_open` tells the sale whether the
/// provider still accepts money for the order.
fn facts(key: &ChargeKey, record: &Charge, is_open: bool) -> Vec<Command<'static>> {
    let (order, money) = (OrderId(key.order), record.money);
    let mut facts = vec![Command::RecordCharge { order, charge: Box::new(charge_name(key)), money, is_open }];
    for refund in &record.refunds {
        let (charge, is_done) = (Box::new(charge_name(key)), refund.state == RefundState::Done);
        facts.push(Command::RecordRefund { order, charge, number: refund.number, is_done });
    }
    for refund in record.outside.iter().cloned() {
        facts.push(Command::from(Service::RecordOutsideRefund { order, charge: charge_name(key), refund }));
    }
    if let Some(dispute) = record.dispute {
        facts.push(Command::from(Service::RecordDispute { order, charge: charge_name(key), dispute }));
    }
    facts
}

pub(super) fn charge_name(key: &ChargeKey) -> ChargeName {
    ChargeName { provider: short_string(key.provider), reference: reference(&key.reference) }
}

fn refusal(key: &ChargeKey, number: u16, is_permanent: bool) -> Vec<Command<'static>> {
    let (order, charge) = (OrderId(key.order), charge_name(key));
    let (reason, request_id) = ("refused".into(), "req_1".into());
    vec![if is_permanent {
        Service::StopRefund { order, charge, number, reason, request_id }.into()
    } else {
        Service::DelayRefund { order, charge, number, reason, request_id }.into()
    }]
}

impl Simulation {
    /// Charges a buyer. Occasionally this happens even after the provider has closed the payment.
    pub(super) fn charge(&mut self, order: u128, provider: &'static str, money: Money) {
        let was_closed = self.closed.contains(&(order, provider));
        if was_closed && self.rng.random_bool(0.9) {
            return;
        }
        let name = format!("ch_{}", self.charges_of(order, provider).count());
        let key = ChargeKey::new(order, provider, name.as_bytes());
        let record = Charge { is_too_old: self.rng.random_bool(0.1), ..Charge::new(&name, money) };
        self.charges.insert(key, record);
        // A provider usually closes a payment after its first charge.
        if self.rng.random_bool(0.75) {
            self.closed.insert((order, provider));
        }
        // A charge after the payment was closed is unexpected, so its webhook must not be lost.
        self.send_webhook(order, &self.status(order, provider), was_closed);
    }

    fn charges_of(&self, order: u128, provider: &'static str) -> impl Iterator<Item = (&ChargeKey, &Charge)> {
        let entries = self.charges.range(ChargeKey::new(order, provider, &[])..);
        entries.take_while(move |(key, _)| key.order == order && key.provider == provider)
    }

    /// Returns the commands that report everything a provider knows about a payment.
    pub(super) fn status(&self, order: u128, provider: &'static str) -> Vec<Command<'static>> {
        let is_open = !self.closed.contains(&(order, provider));
        let records = self.charges_of(order, provider);
        let mut facts = Vec::from_iter(records.flat_map(|(key, it)| facts(key, it, is_open)));
        if facts.is_empty() && !is_open {
            facts.push(Command::ClosePayment { order: OrderId(order), provider: short_string(provider) });
        }
        facts
    }

    /// Sends a webhook up to three times, mostly soon. It may be lost if polling would make up for it.
    pub(super) fn send_webhook(&mut self, order: u128, facts: &[Command<'static>], must_arrive: bool) {
        for _ in 0..self.rng.random_range(u8::from(must_arrive)..4) {
            let within_ms = match self.rng.random_range(0..8) {
                0 => 24 * 3_600_000,
                1 => 90_000,
                _ => 3_000,
            };
            let at_ms = self.now_ms + self.rng.random_range(0..within_ms);
            self.in_flight.push(Message { at_ms, order, commands: facts.to_vec() });
        }
    }

    /// Stores a changed charge. The webhooks carry its whole history, or one new fact each.
    fn update(&mut self, key: &ChargeKey, record: Charge) {
        let old_facts = facts(key, &self.charges[key], true);
        let facts = facts(key, &record, true);
        self.charges.insert(key.clone(), record);
        if self.rng.random() {
            return self.send_webhook(key.order, &facts, true);
        }
        for fact in facts.iter().filter(|fact| !old_facts.contains(fact)) {
            // Each webhook also repeats the charge itself, which is the first fact.
            self.send_webhook(key.order, &[facts[0].clone(), fact.clone()], true);
        }
    }

    /// Returns whether every message about an order has arrived.
    fn is_quiet(&self, order: u128) -> bool {
        self.in_flight.iter().all(|message| message.order != order)
    }

    /// Executes the status queries and refunds that the sale reports as due. Requests beyond the rate limit get no
    /// response.
    pub(super) fn poll(&mut self) -> Result<(), Violation> {
        self.apply(Service::SweepOrders.into());
        let mut tasks = self.sale.payments_due(self.now_ms, 50, |_, _| true);
        let limit = self.rng.random_range(0..30);
        self.count("rate limit", tasks.len() > limit);
        tasks.truncate(limit);
        for due in tasks {
            let provider = PROVIDERS.into_iter().find(|it| due.provider().is(it));
            let (order, provider) = (due.order().0, provider.unwrap_or(Payment::BANK_TRANSFER));
            let answer = match due {
                // `Ask` is a status query. With `is_over`, it also tells the provider to close the payment. A direct
                // debit in progress is reported as pending instead.
                PaymentTask::Poll { .. } if self.debits.contains_key(&order) => {
                    vec![super::slow::pending(order)]
                }
                PaymentTask::Poll { is_over, .. } => {
                    self.closed.extend(is_over.then_some((order, provider)));
                    self.status(order, provider)
                }
                PaymentTask::Refund { reference, number, money, .. } => {
                    let key = ChargeKey::new(order, provider, reference.as_bytes());
                    self.refund(&key, number, money.amount)?
                }
            };
            self.in_flight.push(Message { at_ms: self.now_ms, order, commands: answer });
        }
        Ok(())
    }

    /// Handles a refund request as the provider would. Returns the response, which is empty if it gets lost.
    fn refund(&mut self, key: &ChargeKey, number: u16, amount: i64) -> Result<Vec<Command<'static>>, Violation> {
        if key.provider == Payment::BANK_TRANSFER {
            // No provider can send a bank transfer back. The permanent refusal hands the refund to staff.
            return Ok(refusal(key, number, true));
        }
        let mut record = self.charges[key].clone();
        // The refund's number is its idempotency key: a repeated request moves no money.
        if let Some(&Refund { amount: first, state, .. }) = record.refund(number) {
            if self.has_rewinds && first != amount && state == RefundState::Done {
                self.count("refund number reused", true);
                let (order, charge) = (OrderId(key.order), charge_name(key));
                return Ok(vec![Service::RecordLostRefund { order, charge, number, amount: first }.into()]);
            }
            self.require(first == amount || self.has_rewinds, key.order, "a refund's amount has changed")?;
            return Ok(facts(key, &record, true));
        }
        // The sale may request an impossible refund only while the message that would tell it so is in flight.
        let is_futile = amount > record.net() || record.refused.contains(&number);
        self.require(
            !is_futile || !self.is_quiet(key.order) || self.has_rewinds,
            key.order,
            "a refund is too large, or is repeated after a permanent refusal",
        )?;
        if amount > record.balance() || record.is_too_old || record.refused.contains(&number) {
            self.count("refund overtaken", amount > record.balance());
            self.count("permanent refusal", record.is_too_old);
            record.refused.insert(number);
            self.charges.insert(key.clone(), record);
            return Ok(refusal(key, number, true));
        }
        if self.rng.random_bool(0.1) {
            return Ok(refusal(key, number, false));
        }
        let state = if self.rng.random_bool(0.85) { RefundState::Done } else { RefundState::Failed };
        record.refunds.push(Refund { number, state, amount });
        record.refunds.sort_by_key(|it| it.number);
        let answer = self.rng.random_bool(0.8).then(|| facts(key, &record, true));
        self.update(key, record);
        Ok(answer.unwrap_or_default())
    }

    /// Changes a recent charge without a request from the sale: disputes it, refunds it in the dashboard, or fails a
    /// refund.
    pub(super) fn outside_change(&mut self) {
        let recent = self.charges.iter().rev().nth(self.rng.random_range(0..8));
        let Some((key, mut record)) = recent.map(|(key, it)| (key.clone(), it.clone())) else {
            return;
        };
        // A buyer who was refunded manually would be refunded twice, which the sale cannot prevent.
        let has_money = record.balance() > 0 && record.paid_manually == 0;
        // Overshoot and clamp, so that a third of the changes take the whole balance.
        let max = record.balance() * 3 / 2 + 1;
        let amount = self.rng.random_range(1..=max).min(record.balance());
        match self.rng.random_range(0..8) {
            0..4 if record.has_dispute(DisputeStage::Open) => self.resolve_dispute(&mut record),
            0..2 if has_money && record.dispute.is_none() => {
                record.dispute = Some(Dispute { stage: DisputeStage::Open, amount, fee: 150 });
            }
            2..5 if has_money => record.add_outside_refund(amount, OutsideKind::Refund),
            // A dashboard refund fails afterwards.
            5 => {
                let can_fail = |it: &&mut OutsideRefund| it.kind == OutsideKind::Refund && !it.has_failed;
                if let Some(refund) = record.outside.iter_mut().find(can_fail) {
                    refund.has_failed = true;
                    self.count("outside refund failed", true);
                }
            }
            // A refund that the sale requested fails afterwards.
            _ => self.count("refund failed later", record.fail_refund().is_some()),
        }
        self.update(&key, record);
    }

    fn resolve_dispute(&mut self, record: &mut Charge) {
        let Some(opened) = record.dispute else { return };
        // The amount that the buyer wins: nothing, a fifth or everything.
        let amount = [0, opened.amount / 5, opened.amount][self.rng.random_range(0..3)];
        record.dispute = Some(if amount == 0 {
            Dispute { stage: DisputeStage::Won, ..opened }
        } else {
            Dispute { stage: DisputeStage::Lost, amount, ..opened }
        });
        let is_partial = (1..opened.amount).contains(&amount);
        self.count("dispute settled in part", is_partial);
        // PayPal reports the same money a second time.
        if amount > 0 && self.rng.random_bool(0.3) {
            record.add_outside_refund(amount, OutsideKind::Reversal);
            self.count("dispute with reversal", true);
        }
    }

    pub(super) fn resolve_disputes(&mut self) {
        for (key, mut record) in self.charges.clone() {
            if record.has_dispute(DisputeStage::Open) {
                self.resolve_dispute(&mut record);
                self.update(&key, record);
            }
        }
    }

    /// Acts as staff, who retry each stopped refund or pay it manually from their bank account.
    pub(super) fn resolve_stopped_refunds(&mut self) -> Result<(), Violation> {
        let stopped = self.sale.stopped_payments();
        let quiet = stopped.filter(|it| self.is_quiet(it.order.0));
        for payment in Vec::from_iter(quiet.cloned()) {
            for stored in payment.charges.iter().filter(|it| !it.is_disputed()) {
                let amount: i64 = stored.stopped_refunds().map(|(it, _)| it.amount).sum();
                if amount == 0 {
                    continue;
                }
                let provider = PROVIDERS.into_iter().find(|it| payment.provider_of(stored).is(it));
                let provider = provider.unwrap_or(Payment::BANK_TRANSFER);
                let key = ChargeKey::new(payment.order.0, provider, stored.reference.as_bytes());
                let (order, charge) = (payment.order, charge_name(&key));
                if self.rng.random() || stored.stopped_refunds().any(|(_, stop)| stop.has_timed_out) {
                    self.count("refund retried", true);
                    self.deliver(order.0, Service::RetryRefund { order, charge }.into())?;
                    continue;
                }
                self.count("refund by hand", true);
                self.charges.entry(key).and_modify(|it| it.paid_manually += amount);
                self.transfers.entry(order.0).and_modify(|balance| *balance -= amount);
                let reference = self.next_id().to_string();
                let record =
                    Service::RecordManualRefund { order, charge, amount, reference, at_provider: false, force: false };
                self.deliver(order.0, record.clone().into())?;
                // The audit would find any effect of a repetition.
                self.apply(record.into());
            }
        }
        Ok(())
    }
}
