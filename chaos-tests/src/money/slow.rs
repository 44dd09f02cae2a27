//! Slow payments: direct debits that clear or bounce, and bank transfers of any amount. Either may arrive late.

use std::sync::Arc;

use onsale_core::ids::OrderId;
use onsale_core::orders::{ChargeName, Money, Payment};
use onsale_domain::command::{Command, Service};
use onsale_domain::event::policy::{BankTransferPolicy, Policy};
use onsale_domain::payments::PaymentNote;
use rand::RngExt as _;

use super::{PROVIDERS, Simulation, Violation, reference, short_string};

/// How long seats are kept for a slow payment.
const KEEP_MS: u64 = 200_000;

pub(super) fn policy() -> Arc<Policy> {
    let transfer =
        BankTransferPolicy { within_ms: KEEP_MS, remind_before_ms: KEEP_MS / 2, ..BankTransferPolicy::default() };
    Arc::new(Policy { slow_payment_ms: KEEP_MS, bank_transfer: Some(transfer), ..Policy::default() })
}

pub(super) fn payment_note(order: u128, note: PaymentNote) -> Command<'static> {
    let (order, provider) = (OrderId(order), short_string(PROVIDERS[0]));
    Command::from(Service::NotePayment { order, provider, note })
}

pub(super) fn pending(order: u128) -> Command<'static> {
    payment_note(order, PaymentNote::Pending)
}

impl Simulation {
    pub(super) fn start_debit(&mut self, order: u128, money: Money) {
        if !self.closed.contains(&(order, PROVIDERS[0])) {
            self.debits.insert(order, money);
            self.send_webhook(order, &[pending(order)], false);
        }
    }

    /// Ends the oldest debit. If it was reported in time, its seats must have been kept.
    pub(super) fn end_debit(&mut self) -> Result<(), Violation> {
        let Some((order, money)) = self.debits.pop_first() else {
            return Ok(());
        };
        self.apply(Command::ExpireHolds);
        // The guarantee lapses once another charge has arrived, or the buyer has released the hold.
        let payment = self.sale.payment(OrderId(order)).filter(|it| {
            self.debits_holding_seats.contains(&order) && it.charges.is_empty() && !self.given_up.contains(&it.hold.0)
        });
        if let Some(payment) = payment {
            let age_ms = self.now_ms - payment.asked_at_ms;
            let is_held = payment.is_processing() && self.sale.hold(payment.hold).is_some();
            let is_right = is_held || age_ms >= KEEP_MS;
            self.require(is_right, order, "a pending debit lost its seats")?;
            self.count("seats kept for a debit", is_held && age_ms > 90_000);
            self.count("debit too slow", !is_held);
        }
        if self.rng.random_bool(0.7) {
            self.charge(order, PROVIDERS[0], money);
        } else {
            self.count("debit bounced", true);
            self.closed.insert((order, PROVIDERS[0]));
            let mut facts = self.status(order, PROVIDERS[0]);
            let refusal = payment_note(order, PaymentNote::refused("insufficient funds"));
            facts.insert(0, refusal);
            self.send_webhook(order, &facts, false);
        }
        Ok(())
    }

    /// Transfers the price, half of it or too much for the newest order that is paid by transfer. The bank statement
    /// may be uploaded more than once.
    pub(super) fn transfer(&mut self) {
        let reference = reference(self.next_id().to_string().as_bytes());
        let Some((&order, balance)) = self.transfers.iter_mut().next_back() else {
            return;
        };
        let payment = self.sale.payment(OrderId(order));
        let price = payment.map_or(0, |it| it.money.amount);
        let amount = [price, (price + 1) / 2, price + 300][self.rng.random_range(0..3)];
        *balance += amount;
        let booking = Command::RecordCharge {
            order: OrderId(order),
            charge: Box::new(ChargeName { provider: short_string(Payment::BANK_TRANSFER), reference }),
            money: Money::new("EUR", amount),
            is_open: true,
        };
        self.send_webhook(order, &[booking], true);
    }
}
