//! Classifies the effect of each payment command during the replay, for the coverage report.

use onsale_core::ids::OrderId;
use onsale_core::orders::{ChargeDisposition, Stage};
use onsale_core::payment_reference::PaymentReference;
use onsale_domain::Sale;
use onsale_domain::command::Command;

use crate::sim::coverage::Activity;

/// The state of a charge and its payment before a command.
pub(crate) struct ChargeBefore {
    order: OrderId,
    reference: PaymentReference,
    stage: Option<Stage>,
    /// `None` if the charge had not been recorded yet.
    disposition: Option<ChargeDisposition>,
}

impl ChargeBefore {
    /// Returns `None` unless the command records a charge or a refund.
    pub(crate) fn capture(sale: &Sale, at_ms: u64, command: &Command<'_>) -> Option<ChargeBefore> {
        let (Command::RecordCharge { order, charge, .. } | Command::RecordRefund { order, charge, .. }) = command
        else {
            return None;
        };
        let reference = &charge.reference;
        let payment = sale.payment(*order);
        let stage = payment.map(|payment| {
            let hold = sale.hold(payment.hold);
            let has_ended = hold.is_none_or(|hold| hold.deadline_ms <= at_ms.max(sale.now_ms()));
            match payment.stage {
                // The hold is overdue, so applying this command expires it before the charge is recorded.
                Stage::Awaiting if has_ended => Stage::Over,
                stage => stage,
            }
        });
        Some(ChargeBefore {
            order: *order,
            reference: reference.clone(),
            stage,
            disposition: disposition(sale, *order, reference),
        })
    }

    /// Compares this state with the sale after the command, and names the change, if any.
    pub(crate) fn classify(&self, sale: &Sale) -> Option<Activity> {
        let after = disposition(sale, self.order, &self.reference);
        let is_slow = sale.payment(self.order)?.was_processing();
        match (self.disposition, after?) {
            (before, now) if before == Some(now) => None,
            (_, ChargeDisposition::Pays) if self.stage == Some(Stage::Over) => Some(Activity::PayLate),
            (_, ChargeDisposition::Pays) if is_slow => Some(Activity::PayByDebit),
            (_, ChargeDisposition::Pays) => Some(Activity::Pay),
            (_, ChargeDisposition::Unmatched) => Some(Activity::Mismatch),
            (_, ChargeDisposition::Refunded) => Some(Activity::Refund),
            (Some(ChargeDisposition::Refunded), ChargeDisposition::Owed) => Some(Activity::RefundFailed),
            (_, ChargeDisposition::Owed) if self.stage == Some(Stage::Paid) => Some(Activity::PayAgain),
            (_, ChargeDisposition::Owed) => Some(Activity::PayTooLate),
        }
    }
}

fn disposition(sale: &Sale, order: OrderId, reference: &PaymentReference) -> Option<ChargeDisposition> {
    let charges = sale.payment(order)?.charges.iter();
    let mut matching = charges.filter(|charge| charge.reference == *reference);
    matching.next().map(|charge| charge.disposition)
}
