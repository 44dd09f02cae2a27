//! Bank debits that clear or bounce, and bank transfers of any amount, both in time or late.

use std::sync::Arc;

use domain::command::{Command, PaymentNote, Service};
use domain::ids::OrderId;
use domain::policy::{BankTransferPolicy, Policy};
use domain::{ChargeName, Money, Payment};
use rand::RngExt as _;

use super::{PROVIDERS, Till, Wrong, reference, word};

/// How long the organiser keeps seats for slow money.
const KEEP_MS: u64 = 200_000;

pub(super) fn policy() -> Arc<Policy> {
    let transfer = BankTransferPolicy {
        within_ms: KEEP_MS,
        remind_before_ms: KEEP_MS / 2,
        ..BankTransferPolicy::default()
    };
    Arc::new(Policy {
        slow_payment_ms: KEEP_MS,
        bank_transfer: Some(transfer),
        ..Policy::default()
    })
}

pub(super) fn note(order: u128, note: PaymentNote) -> Command<'static> {
    let (order, provider) = (OrderId(order), word(PROVIDERS[0]));
    Service::NotePayment {
        order,
        provider,
        note,
    }
    .into()
}

pub(super) fn pending(order: u128) -> Command<'static> {
    note(order, PaymentNote::Pending)
}

impl Till {
    pub(super) fn start_debit(&mut self, order: u128, money: Money) {
        if !self.closed.contains(&(order, PROVIDERS[0])) {
            self.debits.insert(order, money);
            self.send(order, &[pending(order)], false);
        }
    }

    /// Ends the oldest debit. If it was reported in time, its seats must have been kept.
    pub(super) fn end_debit(&mut self) -> Result<(), Wrong> {
        let Some((order, money)) = self.debits.pop_first() else {
            return Ok(());
        };
        self.ask(Command::ExpireHolds);
        let payment = self.sale.payment(OrderId(order)).filter(|it| {
            self.promised.contains(&order)
                && it.charges.is_empty()
                && !self.given_up.contains(&it.hold.0)
        });
        if let Some(payment) = payment {
            let age_ms = self.now_ms - payment.asked_at_ms;
            let is_held = payment.is_processing() && self.sale.hold(payment.hold).is_some();
            self.require(
                is_held || age_ms >= KEEP_MS,
                order,
                "a pending debit lost its seats",
            )?;
            self.count("seats kept for a debit", is_held && age_ms > 90_000);
            self.count("debit too slow", !is_held);
        }
        if self.draw.random_bool(0.7) {
            self.take(order, PROVIDERS[0], money);
        } else {
            self.count("debit bounced", true);
            self.closed.insert((order, PROVIDERS[0]));
            let mut facts = self.standing(order, PROVIDERS[0]);
            facts.insert(0, note(order, PaymentNote::refused("insufficient funds")));
            self.send(order, &facts, false);
        }
        Ok(())
    }

    /// Books the price, half of it or too much for the newest transfer. Its statement may be uploaded again.
    pub(super) fn transfer(&mut self) {
        let reference = reference(self.fresh().to_string().as_bytes());
        let Some((&order, left)) = self.transfers.iter_mut().next_back() else {
            return;
        };
        let price = self
            .sale
            .payment(OrderId(order))
            .map_or(0, |it| it.money.amount);
        let amount = [price, (price + 1) / 2, price + 300][self.draw.random_range(0..3)];
        *left += amount;
        let booking = Command::RecordCharge {
            order: OrderId(order),
            charge: Box::new(ChargeName {
                provider: word(Payment::BANK_TRANSFER),
                reference,
            }),
            money: Money::new("EUR", amount),
            is_open: true,
        };
        self.send(order, &[booking], true);
    }
}
