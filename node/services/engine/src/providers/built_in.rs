//! The built-in payment provider for events in test mode. It keeps no state and moves no money: the partner declares a
//! payment as made, and every refund succeeds.

use onsale_core::ids::OrderId;
use onsale_core::orders::{ChargeName, Money};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::ShortString;
use onsale_domain::command::Command;
use onsale_domain::orders::PaymentTask;

pub const NAME: &str = onsale_core::orders::Payment::TEST_PROVIDER;

fn provider() -> ShortString {
    ShortString::new(NAME).unwrap_or_default()
}

/// Records that the buyer paid. The reference is derived from the order, so paying twice creates one charge.
pub fn pay_command(order: OrderId, money: Money) -> Command<'static> {
    let reference = PaymentReference::new(format!("test-{:032x}", order.0).as_bytes());
    let reference = reference.expect("a reference can have 37 bytes");
    Command::RecordCharge {
        order,
        charge: Box::new(ChargeName { provider: provider(), reference }),
        money,
        is_open: false,
    }
}

/// Records that the buyer gave up.
pub fn close_command(order: OrderId) -> Command<'static> {
    Command::ClosePayment { order, provider: provider() }
}

/// Returns the commands that complete a payment worker's task. `Ask` polls a payment, and closes it once its time is
/// over.
pub(super) fn settle(due: &PaymentTask) -> Vec<Command<'static>> {
    match due {
        PaymentTask::Poll { is_over: false, .. } => Vec::new(),
        PaymentTask::Poll { order, .. } => vec![close_command(*order)],
        PaymentTask::Refund { order, reference, number, .. } => vec![Command::RecordRefund {
            order: *order,
            charge: Box::new(ChargeName { provider: provider(), reference: reference.clone() }),
            number: *number,
            is_done: true,
        }],
    }
}
