//! The sandbox that every node has for events in test mode. It keeps no state, and no money moves: a partner says that a
//! payment was made, and every refund succeeds.

use domain::command::{Command, PaymentReference};
use domain::ids::OrderId;
use domain::price::Word;
use domain::sale::Due;
use domain::{ChargeName, Money};

/// Its name as a provider.
pub const NAME: &str = domain::Payment::TEST_PROVIDER;

fn provider() -> Word {
    Word::new(NAME).unwrap_or_default()
}

/// Records that the buyer paid. The reference follows from the order, so paying twice makes one charge.
pub fn pay(order: OrderId, money: Money) -> Command<'static> {
    let reference = PaymentReference::new(format!("test-{:032x}", order.0).as_bytes());
    let reference = reference.expect("a reference can have 37 bytes");
    Command::RecordCharge {
        order,
        charge: Box::new(ChargeName {
            provider: provider(),
            reference,
        }),
        money,
        is_open: false,
    }
}

/// Records that the buyer gave up.
pub fn close(order: OrderId) -> Command<'static> {
    Command::ClosePayment {
        order,
        provider: provider(),
    }
}

/// Answers the payment worker.
pub(super) fn settle(due: &Due) -> Vec<Command<'static>> {
    match due {
        Due::Ask { is_over: false, .. } => Vec::new(),
        Due::Ask { order, .. } => vec![close(*order)],
        Due::Refund {
            order,
            reference,
            number,
            ..
        } => vec![Command::RecordRefund {
            order: *order,
            charge: Box::new(ChargeName {
                provider: provider(),
                reference: reference.clone(),
            }),
            number: *number,
            is_done: true,
        }],
    }
}
