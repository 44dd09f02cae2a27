//! Warns of rules that are valid but will hardly ever apply. They are not errors: the list may serve other events too,
//! fares can multiply its prices, and a budget may have been lowered on purpose.
//!
//! A rule's *slot* is the weekdays and hours in which a performance must start. The *floor* is the price below which no
//! discount may take a ticket.

use onsale_core::price::{Audience, Kind, Limits, List, Rule};
use onsale_units::slot::SlotStart;
use onsale_units::{Message, message};

use super::list::{Event, PriceList};

impl PriceList {
    /// Returns the file's own warnings, followed by one for each rule that will hardly ever apply. Checks that depend
    /// on the event are skipped without one. Warnings never quote a promo code.
    /// `slots` has the time slot of each section.
    pub fn rule_warnings(&self, event: Option<&Event<'_>>, slots: &[Option<SlotStart>]) -> Vec<Message> {
        let resolved = event.map(|event| self.for_event(event, slots).0);
        let list = resolved.as_ref().unwrap_or(&self.list);
        let mut warnings = self.warnings.clone();
        for (rule, limits) in list.terms.rules().iter().zip(&list.limits) {
            let causes = [event.and_then(|event| missed_slot(rule, event, slots)), no_discount(list, rule, limits)];
            let id = &limits.id;
            for reason in causes.iter().flatten() {
                warnings.push(message!("terms.idle", id, reason));
            }
        }
        let types = list.types.iter().map(|kind| (&kind.id, &kind.audience));
        let all = types.chain(list.limits.iter().map(|limits| (&limits.id, &limits.audience)));
        for (id, _) in all.filter(|(_, audience)| has_joined_codes(audience)) {
            let advice = "For several codes, write a list, like [\"X\", \"Y\"]";
            warnings.push(format!("{id:?} has a single promo code with spaces in it. {advice}").into());
        }
        warnings
    }
}

fn has_joined_codes(audience: &Audience) -> bool {
    matches!(&audience.codes[..], [code] if code.contains(char::is_whitespace))
}

/// Returns the reason, if nothing in the event starts within the rule's `slot`.
fn missed_slot(rule: &Rule, event: &Event<'_>, slots: &[Option<SlotStart>]) -> Option<Message> {
    // A rule that misses its slot may still discount add-ons, which follow the time slot of their main ticket.
    if !rule.misses_slot || rule.add_on_slots.is_some() {
        None
    } else if slots.iter().any(Option::is_some) {
        Some("none of its time slots starts in the days and hours of `slot`".into())
    } else {
        event.starts_at_ms.map(|_| "the event does not start in the days and hours of `slot`".into())
    }
}

/// Returns the reason, if the rule cannot lower any list price, or its budget cannot pay for even the smallest
/// discount.
fn no_discount(list: &List, rule: &Rule, limits: &Limits) -> Option<Message> {
    let prices_of_type = |kind: u16| list.prices.iter().filter_map(move |row| row[usize::from(kind)]);
    let ticket_types = (0..list.types.len() as u16).filter(|kind| rule.is_for_type(*kind));
    let (eligible_prices, floor) = (ticket_types.flat_map(prices_of_type), list.terms.floor());
    let not_sold_warning = Some(message!("terms.idle.type"));
    if eligible_prices.clone().next().is_none() {
        return not_sold_warning;
    }
    let above_floor = eligible_prices.filter(|price| *price > floor);
    if above_floor.clone().next().is_none() {
        return Some("all its tickets are free or cost no more than `floor`".into());
    }
    // Returns the smallest non-zero discount on any list price.
    let min_discount_by = |off: &dyn Fn(i64) -> i64| {
        let discounts = above_floor.clone().map(|price| off(price).min(price - floor));
        discounts.filter(|off| *off > 0).min()
    };
    let min_discount = match &rule.kind {
        Kind::Amount { off: 0 } | Kind::Percent { off_ppm: 0 } | Kind::Cheapest { off_ppm: 0, .. } => {
            return Some(message!("terms.idle.zero"));
        }
        Kind::Amount { off } => min_discount_by(&|_| *off),
        // Subtracting one rounding step keeps this a lower bound, however the discount is rounded.
        Kind::Percent { off_ppm } | Kind::Cheapest { off_ppm, .. } => min_discount_by(&|price| {
            ((i128::from(price) * i128::from(*off_ppm) / 1_000_000) as i64 - list.terms.step()).max(1)
        }),
        Kind::Set { price } | Kind::First { price, .. } => min_discount_by(&|listed| listed - price),
        Kind::Bundle { of, price } => {
            let (mut lowest, mut highest) = (0_i64, 0_i64);
            for (kind, count) in of {
                let Some((low, high)) = prices_of_type(*kind).min().zip(prices_of_type(*kind).max()) else {
                    return not_sold_warning;
                };
                lowest = lowest.saturating_add(low * i64::from(*count));
                highest = highest.saturating_add(high * i64::from(*count));
            }
            // The bundle is useful if it undercuts its most expensive tickets, and it saves the least on the cheapest.
            // A floor can shrink the saving further, so then assume one minor unit.
            (highest > *price).then_some(if floor == 0 { lowest - price } else { 1 })
        }
    };
    let Some(min_discount) = min_discount else {
        return Some(message!("terms.idle.price"));
    };
    // A budget of zero is the way to pause a rule.
    let is_budget_too_small = limits.budget.is_some_and(|budget| (1..min_discount).contains(&budget));
    // With `gives_rest`, a small budget still yields a partial discount.
    (is_budget_too_small && !rule.gives_rest).then(|| "its `budget` is less than a single discount".into())
}
