//! The providers' own books, and what changes them: charges, refunds, refunds in a dashboard, and disputes.

use std::collections::{BTreeMap, BTreeSet};

use domain::command::{Command, Service};
use domain::ids::OrderId;
use domain::sale::Due;
use domain::{ChargeName, Dispute, DisputeStage, Money, OutsideKind, OutsideRefund, Payment};
use rand::RngExt as _;

use super::{PROVIDERS, Till, Wrong, reference, word};

/// The order, the provider, and its name for the charge.
pub(super) type Entry = (u128, &'static str, Vec<u8>);

#[derive(Clone, Debug, Default)]
pub(super) struct Taken {
    pub money: Money,
    /// What the provider still has. Every movement changes it directly.
    pub left: i64,
    /// The amount under each number, and whether the buyer has it.
    pub refunds: BTreeMap<u16, (i64, bool)>,
    refused: BTreeSet<u16>,
    /// The time limit for refunds has passed.
    is_too_old: bool,
    pub outside: Vec<OutsideRefund>,
    pub dispute: Option<Dispute>,
    /// What staff have paid from their bank account.
    pub by_hand: i64,
}

impl Taken {
    pub fn has_dispute(&self, stage: DisputeStage) -> bool {
        self.dispute.is_some_and(|it| it.stage == stage)
    }

    /// Lists the charge, and then all that has happened to it.
    fn facts(&self, entry: &Entry, is_open: bool) -> Vec<Command<'static>> {
        let (order, money) = (OrderId(entry.0), self.money);
        let mut facts = vec![Command::RecordCharge {
            order,
            charge: Box::new(name(entry)),
            money,
            is_open,
        }];
        for (&number, &(_, is_done)) in &self.refunds {
            let charge = Box::new(name(entry));
            facts.push(Command::RecordRefund {
                order,
                charge,
                number,
                is_done,
            });
        }
        for refund in self.outside.iter().cloned() {
            facts.push(
                Service::RecordOutsideRefund {
                    order,
                    charge: name(entry),
                    refund,
                }
                .into(),
            );
        }
        if let Some(dispute) = self.dispute {
            facts.push(
                Service::RecordDispute {
                    order,
                    charge: name(entry),
                    dispute,
                }
                .into(),
            );
        }
        facts
    }

    fn list_outside(&mut self, amount: i64, kind: OutsideKind) {
        let reference = format!("re_{}", self.outside.len());
        self.outside.push(OutsideRefund {
            reference,
            amount,
            kind,
            has_failed: false,
        });
    }
}

fn name((_, provider, name): &Entry) -> ChargeName {
    ChargeName {
        provider: word(provider),
        reference: reference(name),
    }
}

fn refusal(entry: &Entry, number: u16, is_permanent: bool) -> Vec<Command<'static>> {
    let (order, charge) = (OrderId(entry.0), name(entry));
    let (reason, request_id) = ("refused".into(), "req_1".into());
    vec![if is_permanent {
        Service::StopRefund {
            order,
            charge,
            number,
            reason,
            request_id,
        }
        .into()
    } else {
        Service::DelayRefund {
            order,
            charge,
            number,
            reason,
            request_id,
        }
        .into()
    }]
}

impl Till {
    /// Has a provider take money. Now and then it does so after it has closed the payment.
    pub(super) fn take(&mut self, order: u128, provider: &'static str, money: Money) {
        let was_closed = self.closed.contains(&(order, provider));
        if was_closed && self.draw.random_bool(0.9) {
            return;
        }
        let name = format!("ch_{}", self.taken_by(order, provider).count()).into_bytes();
        let taken = Taken {
            money,
            left: money.amount,
            is_too_old: self.draw.random_bool(0.1),
            ..Taken::default()
        };
        self.books.insert((order, provider, name), taken);
        // Most providers take no more once they have the price.
        if self.draw.random_bool(0.75) {
            self.closed.insert((order, provider));
        }
        self.send(order, &self.standing(order, provider), was_closed);
    }

    fn taken_by(
        &self,
        order: u128,
        provider: &'static str,
    ) -> impl Iterator<Item = (&Entry, &Taken)> {
        let entries = self.books.range((order, provider, Vec::new())..);
        entries.take_while(move |((of, by, _), _)| (*of, *by) == (order, provider))
    }

    /// Returns all that a provider knows of a payment.
    pub(super) fn standing(&self, order: u128, provider: &'static str) -> Vec<Command<'static>> {
        let is_open = !self.closed.contains(&(order, provider));
        let taken = self.taken_by(order, provider);
        let mut facts = Vec::from_iter(taken.flat_map(|(entry, it)| it.facts(entry, is_open)));
        if facts.is_empty() && !is_open {
            facts.push(Command::ClosePayment {
                order: OrderId(order),
                provider: word(provider),
            });
        }
        facts
    }

    /// Sends a webhook up to three times, mostly soon. It may be lost if polling would make up for it.
    pub(super) fn send(&mut self, order: u128, facts: &[Command<'static>], must_arrive: bool) {
        for _ in 0..self.draw.random_range(u8::from(must_arrive)..4) {
            let within_ms = match self.draw.random_range(0..8) {
                0 => 24 * 3_600_000,
                1 => 90_000,
                _ => 3_000,
            };
            let at_ms = self.now_ms + self.draw.random_range(0..within_ms);
            self.news.push((at_ms, order, facts.to_vec()));
        }
    }

    /// Stores a changed charge. The webhooks carry its whole history, or one new fact each.
    fn update(&mut self, entry: &Entry, taken: Taken) {
        let (known, facts) = (
            self.books[entry].facts(entry, true),
            taken.facts(entry, true),
        );
        self.books.insert(entry.clone(), taken);
        if self.draw.random() {
            return self.send(entry.0, &facts, true);
        }
        for fact in facts.iter().filter(|fact| !known.contains(fact)) {
            self.send(entry.0, &[facts[0].clone(), fact.clone()], true);
        }
    }

    /// Returns whether every message about an order has arrived.
    fn is_quiet(&self, order: u128) -> bool {
        self.news.iter().all(|(_, about, _)| *about != order)
    }

    /// Does what the sale says is due. Requests beyond the rate limit get no answer.
    pub(super) fn settle(&mut self) -> Result<(), Wrong> {
        self.ask(Service::SweepOrders.into());
        let mut steps = self.sale.payments_due(self.now_ms, 50, |_, _| true);
        let limit = self.draw.random_range(0..30);
        self.count("rate limit", steps.len() > limit);
        steps.truncate(limit);
        for due in steps {
            let provider = PROVIDERS.into_iter().find(|it| due.provider().is(it));
            let (order, provider) = (due.order().0, provider.unwrap_or(Payment::BANK_TRANSFER));
            let answer = match due {
                Due::Ask { .. } if self.debits.contains_key(&order) => {
                    vec![super::slow::pending(order)]
                }
                Due::Ask { is_over, .. } => {
                    self.closed.extend(is_over.then_some((order, provider)));
                    self.standing(order, provider)
                }
                Due::Refund {
                    reference,
                    number,
                    money,
                    ..
                } => self.refund(
                    &(order, provider, reference.as_bytes().to_vec()),
                    number,
                    money.amount,
                )?,
            };
            self.news.push((self.now_ms, order, answer));
        }
        Ok(())
    }

    fn refund(
        &mut self,
        entry: &Entry,
        number: u16,
        amount: i64,
    ) -> Result<Vec<Command<'static>>, Wrong> {
        if entry.1 == Payment::BANK_TRANSFER {
            return Ok(refusal(entry, number, true));
        }
        let mut taken = self.books[entry].clone();
        if let Some(&(first, _)) = taken.refunds.get(&number) {
            self.require(first == amount, entry.0, "a refund's amount has changed")?;
            return Ok(taken.facts(entry, true));
        }
        let is_futile = amount > taken.left - taken.by_hand || taken.refused.contains(&number);
        self.require(
            !is_futile || !self.is_quiet(entry.0),
            entry.0,
            "a refund is too large, or is repeated after a permanent refusal",
        )?;
        if amount > taken.left || taken.is_too_old || taken.refused.contains(&number) {
            self.count("refund overtaken", amount > taken.left);
            self.count("permanent refusal", taken.is_too_old);
            taken.refused.insert(number);
            self.books.insert(entry.clone(), taken);
            return Ok(refusal(entry, number, true));
        }
        if self.draw.random_bool(0.1) {
            return Ok(refusal(entry, number, false));
        }
        let is_done = self.draw.random_bool(0.85);
        taken.refunds.insert(number, (amount, is_done));
        taken.left -= amount * i64::from(is_done);
        let answer = self.draw.random_bool(0.8).then(|| taken.facts(entry, true));
        self.update(entry, taken);
        Ok(answer.unwrap_or_default())
    }

    /// Moves money of a recent charge without the sale asking for it.
    pub(super) fn interfere(&mut self) {
        let recent = self.books.iter().rev().nth(self.draw.random_range(0..8));
        let Some((entry, mut taken)) = recent.map(|(entry, it)| (entry.clone(), it.clone())) else {
            return;
        };
        // A buyer who was paid by hand would be paid twice, which no sale can prevent.
        let has_money = taken.left > 0 && taken.by_hand == 0;
        let amount = self
            .draw
            .random_range(1..=taken.left * 3 / 2 + 1)
            .min(taken.left);
        match self.draw.random_range(0..8) {
            0..4 if taken.has_dispute(DisputeStage::Open) => self.decide(&mut taken),
            0..2 if has_money && taken.dispute.is_none() => {
                taken.left -= amount;
                taken.dispute = Some(Dispute {
                    stage: DisputeStage::Open,
                    amount,
                    fee: 150,
                });
            }
            2..5 if has_money => {
                taken.left -= amount;
                taken.list_outside(amount, OutsideKind::Refund);
            }
            5 => {
                let can_fail =
                    |it: &&mut OutsideRefund| it.kind == OutsideKind::Refund && !it.has_failed;
                if let Some(refund) = taken.outside.iter_mut().find(can_fail) {
                    refund.has_failed = true;
                    taken.left += refund.amount;
                    self.count("outside refund failed", true);
                }
            }
            _ => {
                if let Some((amount, is_done)) = taken.refunds.values_mut().find(|it| it.1) {
                    *is_done = false;
                    taken.left += *amount;
                    self.count("refund failed later", true);
                }
            }
        }
        self.update(&entry, taken);
    }

    fn decide(&mut self, taken: &mut Taken) {
        let Some(opened) = taken.dispute else { return };
        let amount = [0, opened.amount / 5, opened.amount][self.draw.random_range(0..3)];
        taken.left += opened.amount - amount;
        taken.dispute = Some(if amount == 0 {
            Dispute {
                stage: DisputeStage::Won,
                ..opened
            }
        } else {
            Dispute {
                stage: DisputeStage::Lost,
                amount,
                ..opened
            }
        });
        self.count(
            "dispute settled in part",
            (1..opened.amount).contains(&amount),
        );
        // PayPal reports the same money a second time.
        if amount > 0 && self.draw.random_bool(0.3) {
            taken.list_outside(amount, OutsideKind::Reversal);
            self.count("dispute with reversal", true);
        }
    }

    pub(super) fn decide_disputes(&mut self) {
        for (entry, mut taken) in self.books.clone() {
            if taken.has_dispute(DisputeStage::Open) {
                self.decide(&mut taken);
                self.update(&entry, taken);
            }
        }
    }

    /// Has staff retry each stopped refund, or pay the amount that the sale shows from their bank account.
    pub(super) fn resolve_stops(&mut self) -> Result<(), Wrong> {
        let quiet = self
            .sale
            .stopped_payments()
            .filter(|it| self.is_quiet(it.order.0));
        for payment in Vec::from_iter(quiet.cloned()) {
            for known in payment.charges.iter().filter(|it| !it.is_disputed()) {
                let amount: i64 = known.stopped().map(|(refund, _)| refund.amount).sum();
                if amount == 0 {
                    continue;
                }
                let provider = PROVIDERS.into_iter().find(|it| payment.taker(known).is(it));
                let provider = provider.unwrap_or(Payment::BANK_TRANSFER);
                let entry = (
                    payment.order.0,
                    provider,
                    known.reference.as_bytes().to_vec(),
                );
                let (order, charge) = (payment.order, name(&entry));
                if self.draw.random() {
                    self.count("refund retried", true);
                    self.tell(order.0, Service::RetryRefund { order, charge }.into())?;
                    continue;
                }
                self.count("refund by hand", true);
                self.books
                    .entry(entry)
                    .and_modify(|it| it.by_hand += amount);
                self.transfers
                    .entry(order.0)
                    .and_modify(|left| *left -= amount);
                let reference = self.fresh().to_string();
                let record = Service::RecordManualRefund {
                    order,
                    charge,
                    amount,
                    reference,
                    at_provider: false,
                    force: false,
                };
                self.tell(order.0, record.clone().into())?;
                self.tell(order.0, record.into())?;
            }
        }
        Ok(())
    }
}
