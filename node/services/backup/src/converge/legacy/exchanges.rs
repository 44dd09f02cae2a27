//! Completes, undoes or lists the exchanges between two events of which a restore has only a part, if they
//! began before log level 4.
//!
//! The steps are `Begin` in the new event, `Decide` in the old one, and `Finish` in the new one. `Begin` contains all
//! terms, so the other two can be repeated. Without it the new seats are unknown, and the exchange can only be listed.
//!
//! The domain calls an exchange a *rebooking*. The old event *agrees* by taking its tickets back, which it records as a
//! `Reversal` in the order's after-sale history.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use onsale_api::ledger;
use onsale_api::text::id_text;
use onsale_core::ids::{OrderId, SaleId};
use onsale_domain::Sale;
use onsale_domain::command::{Service, Work};
use onsale_domain::exchanges::{RebookStep, Rebooking};
use onsale_domain::sale::after_sale::Reversal;

use crate::converge::events::Events;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct EventOrder {
    event: SaleId,
    order: OrderId,
}

/// The known exchanges, keyed by their new order.
#[derive(Default)]
pub(crate) struct Exchanges {
    terms: BTreeMap<EventOrder, Rebooking>,
    /// The exchanges that may lack a step, each with whether the old event agreed, if that is known.
    open: BTreeMap<EventOrder, Option<bool>>,
    /// For each new order, the old order that has given up its tickets.
    traded_in: BTreeMap<EventOrder, (EventOrder, Reversal)>,
}

impl Exchanges {
    pub(crate) fn add_state(&mut self, event: SaleId, sale: &Sale) {
        for rebooking in &sale.after_sale_header().rebookings {
            let new = EventOrder { event, order: rebooking.trade_in.new_order };
            self.terms.insert(new, rebooking.clone());
            self.open.insert(new, None);
        }
        let protocol = sale.protocol();
        let records = protocol.open.values().chain(protocol.closed.values());
        let in_transactions = BTreeSet::from_iter(records.filter_map(|it| match &it.plan.work {
            Work::Exchange(work) => Some((work.exchange.trade_in.new_event, work.exchange.trade_in.new_order)),
            _ => None,
        }));
        for order in (0..sale.orders_placed()).filter_map(|number| sale.nth_order(number)) {
            for decision in sale.after_sale_record(order).into_iter().flat_map(|record| &record.rebooked) {
                if let Some(index) = decision.reversal
                    && let Some(reversal) = sale.reversals(order).get(index as usize)
                    && !in_transactions.contains(&(decision.event, decision.order))
                {
                    let new = EventOrder { event: decision.event, order: decision.order };
                    self.traded_in.insert(new, (EventOrder { event, order }, reversal.clone()));
                }
            }
        }
    }

    /// Notes a finished exchange that the old event knows nothing of. Call it after `add_state`.
    pub(crate) fn add_finish(&mut self, event: SaleId, command: &Service) {
        if let Service::Rebook { step } = command
            && let RebookStep::Finish { order, is_agreed: true } = **step
            && !self.traded_in.contains_key(&EventOrder { event, order })
        {
            self.open.insert(EventOrder { event, order }, Some(true));
        }
    }

    pub(crate) fn add_terms(&mut self, event: SaleId, command: &Service) {
        if let Service::Rebook { step } = command
            && let RebookStep::Begin { rebooking, .. } = &**step
        {
            let new = EventOrder { event, order: rebooking.trade_in.new_order };
            // An open exchange without an outcome came from `add_state`, whose terms are the ones that were actually
            // accepted. A logged `Begin` must not replace them.
            let has_accepted_terms = self.open.get(&new) == Some(&None);
            if !has_accepted_terms {
                self.terms.insert(new, (**rebooking).clone());
            }
        }
    }

    pub(crate) fn lacks_terms(&self) -> bool {
        self.open.keys().any(|new| !self.terms.contains_key(new))
    }

    /// Makes the open exchanges end as they did after the restore point.
    pub(crate) fn adopt_decisions(&mut self, later: &mut Events<'_>) -> Result<()> {
        for (new, terms) in &self.terms {
            self.open.insert(*new, decision(later, terms)?);
        }
        Ok(())
    }

    /// Applies the missing steps, and returns notes for the operator.
    pub fn settle(&self, events: &mut Events<'_>) -> Result<Vec<String>> {
        let (mut open, mut notes) = (Vec::new(), Vec::new());
        for (new, outcome) in &self.open {
            let order = events.get(new.event)?.and_then(|sale| sale.order(new.order));
            open.extend(order.map(|order| (order.placed_at_ms, *new, *outcome)));
        }
        // In a chain, an order can be traded in only after the exchange that made it has finished.
        open.sort_unstable();
        for (at_ms, new, outcome) in open {
            match self.terms.get(&new) {
                Some(terms) => notes.extend(finish(events, terms, at_ms, outcome)?),
                None => notes.push(format!(
                    "{} comes from an exchange whose old tickets may still be valid. Search for the buyer's other \
                     orders, and cancel those tickets without a refund",
                    name(new)
                )),
            }
        }
        Ok(notes)
    }

    /// Lists the exchanges since `from_ms` whose new order is not in the backup.
    pub(crate) fn list_lost(&self, events: &mut Events<'_>, from_ms: u64) -> Result<Vec<String>> {
        let mut notes = Vec::new();
        for (new, (old, reversal)) in &self.traded_in {
            if reversal.at_ms < from_ms || events.get(new.event)?.is_some_and(|sale| sale.order(new.order).is_some()) {
                continue;
            }
            let prices = events.get(old.event)?.and_then(Sale::price_list);
            let credit = prices
                .map_or("nothing".to_owned(), |(_, it)| ledger::format_amount(reversal.credit, &it.list.currency));
            notes.push(format!(
                "{} was exchanged for {}, which is not in the backup. The buyer has lost {} tickets, for which \
                 {credit} was credited. Unless the new order is listed as exchanged again, sell the new tickets at the \
                 counter without taking money again",
                name(*old),
                name(*new),
                reversal.tickets
            ));
        }
        Ok(notes)
    }
}

/// Applies the steps at the time of the exchange, so that the same deadlines and fees hold.
fn finish(events: &mut Events<'_>, terms: &Rebooking, at_ms: u64, outcome: Option<bool>) -> Result<Option<String>> {
    let old = EventOrder { event: terms.old_event, order: terms.trade_in.order };
    let new = EventOrder { event: terms.trade_in.new_event, order: terms.trade_in.new_order };
    let command = |step| Service::Rebook { step: Box::new(step) };
    // A decision that the old event has already stored overrides the expected outcome.
    let stored_decision = decision(events, terms)?;
    let outcome = stored_decision.or(outcome);
    if outcome.is_none() && !events.takes_commands(old.event) {
        // Nothing is decided, and the old event cannot take commands now. The restored cluster finishes the exchange
        // once it runs.
        return Ok(None);
    }
    // Unless the exchange is known to be refused, ask the old event to take its tickets back.
    if outcome != Some(false) {
        let trade_in = Box::new(terms.trade_in.clone());
        events.apply_command(old.event, at_ms, command(RebookStep::Decide { trade_in }))?;
    }
    let final_decision = decision(events, terms)?;
    // A known outcome wins over the decision just made, so a buyer who was given new tickets keeps them.
    let is_agreed = outcome.or(final_decision) == Some(true);
    events.apply_command(new.event, at_ms, command(RebookStep::Finish { order: new.order, is_agreed }))?;
    let has_old_order = events.get(old.event)?.is_some_and(|sale| sale.order(old.order).is_some());
    // The operator needs no note if the old event had already decided, or the exchange was refused anyway.
    let result = if stored_decision.is_some() || outcome == Some(false) {
        return Ok(None);
    } else if final_decision == Some(true) {
        "The restore has completed that exchange"
    } else if !is_agreed {
        "The old event cannot confirm that exchange, so the new order is void. Notify the buyer, and settle any \
         difference that was paid"
    } else if has_old_order {
        "The old tickets could not be taken back, so the buyer has both. Cancel the old ones without a refund"
    } else {
        "The old order is not in the backup, and the new one is valid. Do not enter the exchanged tickets again"
    };
    Ok(Some(format!("{} was exchanged for {}. {result}", name(old), name(new))))
}

/// Returns whether the old event has agreed, once it has decided.
fn decision(events: &mut Events<'_>, terms: &Rebooking) -> Result<Option<bool>> {
    let (sale, trade_in) = (events.get(terms.old_event)?, &terms.trade_in);
    let decision = sale.and_then(|sale| sale.rebooked(trade_in.order, trade_in.new_order));
    Ok(decision.map(|it| it.reversal.is_some() && it.event == trade_in.new_event))
}

fn name(EventOrder { event, order }: EventOrder) -> String {
    format!("order {} of event {}", id_text(order.0), event.0)
}
