//! What became of money, command by command: so that a set of seeds says what it has tried.

use domain::command::{Command, PaymentReference};
use domain::ids::OrderId;
use domain::{ChargeDisposition, Sale, Stage};

use crate::sim::deed::Deed;

/// How money stood before a command about it.
pub struct Before {
    order: OrderId,
    reference: PaymentReference,
    stage: Option<Stage>,
    /// `None`: it had not come yet.
    lot: Option<ChargeDisposition>,
}

impl Before {
    /// `None` of a command that is not about money.
    pub fn of(sale: &Sale, at_ms: u64, command: &Command<'_>) -> Option<Before> {
        let (Command::RecordCharge { order, charge, .. }
        | Command::RecordRefund { order, charge, .. }) = command
        else {
            return None;
        };
        let reference = &charge.reference;
        let payment = sale.payment(*order);
        let stage = payment.map(|payment| {
            let hold = sale.hold(payment.hold);
            let has_ended = hold.is_none_or(|hold| hold.deadline_ms <= at_ms.max(sale.now_ms()));
            match payment.stage {
                // The hold ends with this command.
                Stage::Awaiting if has_ended => Stage::Over,
                stage => stage,
            }
        });
        Some(Before {
            order: *order,
            reference: reference.clone(),
            stage,
            lot: lot(sale, *order, reference),
        })
    }

    /// Says what the command has made of it, if anything.
    pub fn became(&self, sale: &Sale) -> Option<Deed> {
        let lot = lot(sale, self.order, &self.reference);
        let is_slow = sale.payment(self.order)?.was_processing();
        match (self.lot, lot?) {
            (before, now) if before == Some(now) => None,
            (_, ChargeDisposition::Pays) if self.stage == Some(Stage::Over) => Some(Deed::PayLate),
            (_, ChargeDisposition::Pays) if is_slow => Some(Deed::PaySlowly),
            (_, ChargeDisposition::Pays) => Some(Deed::Pay),
            (_, ChargeDisposition::Unmatched) => Some(Deed::Mismatch),
            (_, ChargeDisposition::Refunded) => Some(Deed::SendBack),
            (Some(ChargeDisposition::Refunded), ChargeDisposition::Owed) => Some(Deed::SendAgain),
            (_, ChargeDisposition::Owed) if self.stage == Some(Stage::Paid) => Some(Deed::PayAgain),
            (_, ChargeDisposition::Owed) => Some(Deed::ComeLate),
        }
    }
}

fn lot(sale: &Sale, order: OrderId, reference: &PaymentReference) -> Option<ChargeDisposition> {
    let charges = sale.payment(order)?.charges.iter();
    let mut named = charges.filter(|charge| charge.reference == *reference);
    named.next().map(|charge| charge.lot)
}
