//! Shows the effect of unsaved terms on an example order, using the code that prices, refunds and admits real orders.

use std::sync::Arc;

use onsale_core::check_in::{CheckInPolicy, EntryViolation, Scan, TicketClass};
use onsale_core::price::TICKETS_MAX;
use onsale_domain::Sale;
use onsale_domain::event::policy::{Policy, RefundTier};
use onsale_domain::event::schedule::Schedule;
use onsale_prices::{Preview, Quote, QuoteError, QuoteRequest, TicketRequest};
use onsale_units::Message;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Draft, Saved};
use crate::price_preview::with_event;
use crate::timestamp;

const MINUTE_MS: u64 = 60_000;

#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ExampleOrder {
    pub category: String,
    /// The type of each ticket.
    pub tickets: Vec<String>,
    pub code: Option<String>,
    /// Whether the order is placed at the counter, and not in the shop.
    #[serde(default)]
    pub counter: bool,
    /// When it is placed. Defaults to now, or to the opening of the sale if that is later.
    pub at: Option<String>,
}

/// What the buyer of the example order would pay and get. Amounts are in minor units.
#[derive(Clone, Debug, Default, Serialize, JsonSchema)]
#[schemars(rename = "TermsExamples")]
pub struct Examples {
    pub quote: Option<Quote>,
    /// Why the order cannot be placed.
    pub refusal: Option<Message>,
    pub decimals: u8,
    /// The refund for the whole order in each tier. It is empty if the order cannot be returned.
    pub refunds: Vec<ExampleRefund>,
    /// What a scanner says about the first ticket.
    pub scans: Vec<ExampleScan>,
    pub sale_opens_at: Option<String>,
    /// The close of the sales window, or else the end of the event, or the end of entry if that is earlier.
    pub sale_closes_at: Option<String>,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ExampleRefund {
    /// Null if the tier lasts until the event ends.
    pub until: Option<String>,
    pub amount: i64,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ExampleScan {
    /// `arrives` with an unused ticket, `again` after entering, or `returns` after an exit scan.
    pub visit: &'static str,
    pub at: String,
    /// The door to use, if the ticket is limited to some.
    pub door: String,
    /// `admitted`, `early`, `late`, `used`, `inside`, `pause`, `weekday` or `no_rule`.
    pub result: &'static str,
}

/// An example that is complete except for its price, which depends on the discounts that the sale has already given.
pub struct UnpricedExample {
    examples: Examples,
    order: Option<Result<Preview, QuoteError>>,
    policy: Arc<Policy>,
    /// `None` for an event without a date.
    starts_ms: Option<u64>,
}

impl Draft {
    /// Prepares an example. Returns `None` if the draft has errors.
    pub fn prepare_example(&self, saved: &Saved, order: &ExampleOrder, now_ms: u64) -> Option<UnpricedExample> {
        if !self.errors.is_empty() {
            return None;
        }
        let if_set = |at_ms: i64| (at_ms > 0).then_some(at_ms as u64);
        let schedule = Schedule {
            starts_at_ms: if_set(saved.starts_at_ms),
            ends_at_ms: if_set(self.details.ends_at_ms).or(self.details.open_ended.then_some(Schedule::NO_END)),
            sale_opens_at_ms: if_set(self.details.sale_opens_at_ms),
            sale_closes_at_ms: if_set(self.details.sale_closes_at_ms),
            default_duration_ms: self.details.default_duration_ms,
            ..Schedule::default()
        };
        let section = section_of(saved, &order.category);
        let slots = &self.parsed_policy.inventory.slots;
        let slot = slots.iter().find(|slot| Some(slot.section) == section);
        let starts_ms = slot.map(|it| it.starts_ms).or(schedule.starts_at_ms);

        // On a line, the example travels from the first stop to the last.
        let line = self.parsed_policy.inventory.line.as_ref();
        let fare = line
            .filter(|it| it.coaches.iter().flatten().any(|leg| Some(*leg) == section))
            .and_then(|it| it.fares.first()?.last().copied())
            .unwrap_or(1);
        // One ticket over the limit is enough for the quote to refuse the order.
        let kinds = order.tickets.iter().take(TICKETS_MAX + 1);
        let tickets = kinds.map(|kind| TicketRequest {
            category: &order.category,
            kind: Some(kind.as_str()),
            section: section.map(|at| saved.map.sections[usize::from(at)].name.as_str()),
        });
        let placed_ms = order.at.as_deref().and_then(|at| saved.zone.parse_time(at)).and_then(if_set);
        let request = QuoteRequest {
            tickets: tickets.collect(),
            now_ms: placed_ms.unwrap_or(now_ms.max(schedule.sale_opens_at_ms.unwrap_or(0))),
            channel: (!order.counter).then_some(saved.shop_channel),
            codes: Vec::from_iter(order.code.clone()),
            ..QuoteRequest::default()
        };

        let kind = onsale_prices::lowercase_non_ascii(order.tickets.first().map_or("", String::as_str));
        let list = self.list.clone().filter(|_| !request.tickets.is_empty());
        let ticket = TicketClass { kind: &kind, section };
        Some(UnpricedExample {
            examples: Examples {
                decimals: list.as_ref().map_or(0, |it| it.list.decimals),
                scans: scans(&self.parsed_policy.entry, ticket, starts_ms.unwrap_or(now_ms)),
                sale_opens_at: schedule.sale_opens_at_ms.map(format_time),
                sale_closes_at: schedule.sale_closes_ms(&self.parsed_policy).map(format_time),
                ..Examples::default()
            },
            order: list.map(|list| {
                with_event(&saved.map, saved.starts_at_ms, |event| {
                    list.preview(&request, Some(event)).map(|it| it.with_fare(fare))
                })
            }),
            policy: Arc::clone(&self.parsed_policy),
            starts_ms,
        })
    }
}

impl UnpricedExample {
    pub fn finish(mut self, sale: Option<&Sale>) -> Examples {
        if let Some(order) = self.order.take()
            && let Err(QuoteError(detail)) = order.and_then(|order| self.price(&order, sale))
        {
            self.examples.refusal = Some(detail);
        }
        self.examples
    }

    fn price(&mut self, order: &Preview, sale: Option<&Sale>) -> Result<(), QuoteError> {
        let (quote, price, list) = order.price(sale)?;
        let is_in_order = |kind: &String| quote.tickets.iter().any(|it| it.kind.eq_ignore_ascii_case(kind));
        // Without a returns policy, everything is refundable until the end. A non-returnable ticket type rules out all
        // tiers.
        let (tiers, with_fees) = match &self.policy.returns {
            None => (&[RefundTier::UNTIL_END][..], true),
            Some(returns) if returns.never.iter().any(is_in_order) => (&[][..], false),
            Some(returns) => (&returns.refund_tiers[..], returns.with_fees),
        };
        let refunds = tiers.iter().map(|tier| ExampleRefund {
            until: (self.starts_ms.filter(|_| *tier != RefundTier::UNTIL_END))
                .map(|starts_ms| format_time(starts_ms.saturating_sub(tier.before_ms))),
            amount: tier.refund_of(list, &price, with_fees),
        });
        self.examples.refunds = refunds.collect();
        self.examples.quote = Some(quote);
        Ok(())
    }
}

fn format_time(at_ms: u64) -> String {
    timestamp::format(at_ms as i64)
}

/// Returns the first section that has places of a category.
fn section_of(saved: &Saved, category: &str) -> Option<u16> {
    let categories = &saved.map.categories;
    let category = categories.iter().position(|it| it.name == category)? as u32;
    let section = saved.map.sections.iter().position(|section| {
        let mut seats = section.rows.iter().flat_map(|row| &row.seats);
        seats.any(|seat| seat.category == category) || section.rows.is_empty() && section.category == category
    });
    u16::try_from(section?).ok()
}

/// Simulates scanning a ticket early, on time and late, and then twice more after the on-time entry.
fn scans(policy: &CheckInPolicy, ticket: TicketClass<'_>, starts_ms: u64) -> Vec<ExampleScan> {
    let entry = |at_ms| Scan { at_ms, ..Scan::default() };
    let simulate = |visit, at_ms, history: &[Scan]| {
        let mut door = String::new();
        let result = match policy.evaluate(ticket, history, &entry(at_ms), &[]) {
            Ok(()) | Err(EntryViolation::ReservedDoor) => "admitted",
            // The simulated scan names no door, so report the required doors instead of a refusal.
            Err(EntryViolation::Door { rule }) => {
                door = policy.rules[rule].doors.join(", ");
                "admitted"
            }
            Err(EntryViolation::Early { .. }) => "early",
            Err(EntryViolation::Late { .. }) => "late",
            Err(EntryViolation::Used | EntryViolation::UsedToday) => "used",
            Err(EntryViolation::Inside) => "inside",
            Err(EntryViolation::Pause { .. }) => "pause",
            Err(EntryViolation::Weekday { .. }) => "weekday",
            Err(EntryViolation::NoRule) => "no_rule",
        };
        ExampleScan { visit, at: format_time(at_ms), door, result }
    };
    // "On time" is 15 minutes before the start, or when entry opens if that is later.
    let mut at_ms = starts_ms.saturating_sub(15 * MINUTE_MS);
    if let Err(EntryViolation::Early { from_ms }) = policy.evaluate(ticket, &[], &entry(at_ms), &[]) {
        at_ms = from_ms;
    }
    let early_ms = at_ms.saturating_sub(105 * MINUTE_MS);
    let late_ms = at_ms + 45 * MINUTE_MS;
    let arrivals = [early_ms, at_ms, late_ms];
    let mut scans = Vec::from(arrivals.map(|at_ms| simulate("arrives", at_ms, &[])));
    // If the on-time scan admits, try again while the visitor is inside, and once more after an exit.
    if scans[1].result == "admitted" {
        let history = [entry(at_ms), Scan { is_exit: true, ..entry(at_ms + 75 * MINUTE_MS) }];
        scans.push(simulate("again", at_ms + 5 * MINUTE_MS, &history[..1]));
        scans.push(simulate("returns", at_ms + 90 * MINUTE_MS, &history));
    }
    scans
}
