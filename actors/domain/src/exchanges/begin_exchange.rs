//! `BeginExchange`: begins the transaction that exchanges tickets of this event for a cart in another.
//!
//! The two order IDs identify an exchange, so a repeat changes nothing. `Sale::rebooked` has the decision.

use std::sync::Arc;

use onsale_core::change::Change;
use onsale_core::rejection::Rejection;

use crate::command::Work;
use crate::command::service::{CommandResult, success};
use crate::exchanges::between_events::{Exchange, ExchangeWork};
use crate::exchanges::check_even;
use crate::orders::vault::{Envelope, Origin};
use crate::protocol::Plan;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn begin_exchange(
        &mut self,
        exchange: &Exchange,
        note: Option<&Arc<Envelope>>,
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        let trade_in = &exchange.trade_in;
        let (order, new_order) = (trade_in.order, trade_in.new_order);
        if self.rebooked(order, new_order).is_some() || self.exchange_transaction(order, new_order).is_some() {
            return success();
        }
        if trade_in.new_event == exchange.old_event {
            return Err(Rejection::UnknownHold);
        }
        self.extensions.protocol.check_capacity()?;
        if exchange.by_buyer {
            self.orders.check_paid(order, exchange.seller)?;
            if trade_in.is_overridden {
                return Err(Rejection::NotReturnable { until_ms: 0 });
            }
        }
        let old = self.check_quoted_trade_in(trade_in, self.now_ms)?;
        check_even(old.tickets.len() as u32, exchange.ticket_types.len() as u32)?;
        self.vault.check_all(note.into_iter())?;
        let inheritance = self.inheritance(exchange, &old, self.now_ms)?;

        self.checks_passed = true;
        let owner = old.order.partner;
        let mut work = ExchangeWork {
            exchange: exchange.clone(),
            inheritance,
            at_ms: self.now_ms,
            is_test: self.rules().test_mode,
            note: note.map(|note| self.store_staff_envelope(owner, Origin::Note { order }, note)),
            cart: None,
        };
        work.exchange.trade_in.note = None;
        // Name the tickets, because an empty list would mean fewer of them after a return.
        work.exchange.trade_in.places = old.places();
        let plan = Plan {
            coordinator: exchange.old_event,
            participants: vec![trade_in.new_event],
            work: Work::Exchange(Box::new(work)),
        };
        self.begin_transaction(plan, changes);
        success()
    }
}
