//! `Rebook`: one step of an exchange between dates before log level 4. `replay::rebooking` carries it out.

use onsale_core::change::Change;
use onsale_core::ids::{HoldId, OrderId, PartnerId};
use onsale_core::orders::Money;
use onsale_core::payment_reference::PaymentReference;
use onsale_core::stored;

use crate::command::service::CommandResult;
use crate::exchanges::{Rebooking, TradeIn};
use crate::sale::Sale;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RebookStep {
    /// The new event sells the hold, if it costs `price`.
    Begin { hold: HoldId, price: Money, payment: PaymentReference, rebooking: Box<Rebooking> },
    /// The old event takes its tickets back, and responds with their seats. No seats means a permanent refusal.
    Decide { trade_in: Box<TradeIn> },
    /// The new event sends the tickets, or voids the sale.
    Finish { order: OrderId, is_agreed: bool },
}

stored!(RebookStep: 1 Begin { hold price payment rebooking }, 2 Decide { trade_in }, 3 Finish { order is_agreed });

impl Sale {
    pub(crate) fn rebook(&mut self, partner: PartnerId, step: &RebookStep, changes: &mut Vec<Change>) -> CommandResult {
        match step {
            RebookStep::Begin { hold, price, payment, rebooking } => {
                self.begin_rebooking(partner, *hold, *price, payment, rebooking, changes)
            }
            RebookStep::Decide { trade_in } => self.decide_rebooking(trade_in, changes),
            RebookStep::Finish { order, is_agreed } => self.finish_rebooking(*order, *is_agreed, changes),
        }
    }
}
