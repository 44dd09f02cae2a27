//! Collects the metrics of a replayed sale. The real sale and the simulated scenarios are measured by the same code.
//!
//! A request or purchase is *assumed* if a scenario made it up because the log does not show it. An *allotment* is a
//! sales channel's quota of seats.

use std::collections::{BTreeMap, HashMap, HashSet};

use onsale_core::change::{Change, Fact};
use onsale_core::ids::{ChannelId, HoldId};
use onsale_core::order::OrderState;
use onsale_core::outcome::{Outcome, SeatRun};
use onsale_core::rejection::{Phase, Rejection};
use onsale_domain::Sale;
use serde::Serialize;

/// The result of the real sale or of one scenario. It identifies no buyer, hold or order.
#[derive(Clone, Debug)]
pub struct SaleResult {
    pub metrics: Metrics,
    pub currency: Option<String>,
    pub opened_ms: Option<u64>,
    /// One point for each time at which a count changed.
    pub timeline: Vec<Point>,
    /// The seats of paid orders, and when they were sold.
    pub sold: Vec<(SeatRun, u64)>,
}

/// Times are in milliseconds after the opening. Amounts are in minor units, including fees and taxes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Metrics {
    pub seats_for_sale: u64,
    #[serde(flatten)]
    pub all: ChannelMetrics,
    pub sold_90_percent_ms: Option<u64>,
    pub sold_99_percent_ms: Option<u64>,
    pub sold_out_ms: Option<u64>,
    pub holds: u64,
    #[serde(rename = "holds_lapsed")]
    pub holds_expired: u64,
    /// Holds that expired although their buyers tried to pay.
    pub too_late_to_pay: u64,
    pub turned_away_by_allotment: u64,
    pub turned_away_by_price_list: u64,
    /// Rejected because of a pause, a limit or a pass. This is 0 for the real sale, whose log cannot distinguish these
    /// from shops' mistakes.
    pub turned_away_otherwise: u64,
    pub visitors: u64,
    #[serde(rename = "let_in")]
    pub admitted: u64,
    pub channels: BTreeMap<u16, ChannelMetrics>,
}

/// The metrics that are kept both in total and for each channel.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct ChannelMetrics {
    pub seats_sold: u64,
    /// The part of `seats_sold` that is not in the log, or whose seats differ substantially from the logged ones.
    pub seats_sold_assumed: u64,
    pub money: i64,
    pub money_assumed: i64,
    /// People who asked for seats and never got a hold.
    pub turned_away: u64,
    /// The part of `turned_away` for which the log has no request.
    pub turned_away_assumed: u64,
    /// The time from the opening, or a later arrival, to admission. Without a waiting room, it is the time from the
    /// first request to the hold.
    pub wait_median_ms: Option<u64>,
    pub wait_p90_ms: Option<u64>,
}

impl Metrics {
    /// Returns the metrics without the people who are only assumed to have been turned away.
    pub(crate) fn logged(&self) -> Metrics {
        let mut logged = self.clone();
        logged.turned_away_otherwise = 0;
        for metrics in logged.channels.values_mut().chain([&mut logged.all]) {
            metrics.turned_away -= std::mem::take(&mut metrics.turned_away_assumed);
        }
        logged
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Point {
    pub at_ms: u64,
    pub sold: u32,
    pub held: u32,
    pub admitted: u64,
}

/// The reason for which a request for seats was refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    Seats,
    Allotment,
    PriceList,
    Other,
}

impl Cause {
    pub fn classify(sale: &Sale, rejection: Rejection) -> Cause {
        use Rejection::*;
        match rejection {
            // Quotas are checked before seats, so a quota rejection may really mean that the event is sold out.
            ChannelQuota { left } if left < sale.available_admissions() => Cause::Allotment,
            ChannelQuota { .. }
            | SeatTaken { .. }
            | SeatBlocked { .. }
            | NotEnoughAdjacent { .. }
            | NoSeatThroughout { .. }
            | SoldOut { .. } => Cause::Seats,
            PriceAboveMaximum { .. }
            | UnknownTicketType { .. }
            | UnknownCode { .. }
            | CodeUsedUp { .. }
            | TicketTypeNotSoldHere { .. }
            | TicketTypeNotOnSale { .. }
            | TicketTypeForOthers { .. }
            | TooManyOfTicketType { .. } => Cause::PriceList,
            _ => Cause::Other,
        }
    }
}

/// Returns the number of tickets that are sold, held, available or not yet released.
pub fn for_sale(sale: &Sale) -> u64 {
    let (free, later) = sale.tickets_left(sale.now_ms());
    let all = [sale.tickets_sold(), sale.counts().held, free, later];
    all.into_iter().map(u64::from).sum()
}

#[derive(Default)]
pub struct Tally {
    metrics: Metrics,
    opened_ms: Option<u64>,
    timeline: Vec<Point>,
    people: Vec<PersonState>,
    holds: HashMap<HoldId, HoldState>,
    assumed: HashSet<HoldId>,
    waits: Vec<(ChannelId, u64)>,
}

#[derive(Clone, Copy, Default)]
struct PersonState {
    channel: ChannelId,
    arrived_ms: Option<u64>,
    has_held: bool,
    is_assumed: bool,
    refusal: Option<Cause>,
}

#[derive(Clone, Copy, Default)]
struct HoldState {
    has_expired: bool,
    is_too_late: bool,
    is_ordered: bool,
}

impl Tally {
    /// Records one command's changes. `sale` is the state after the command.
    pub fn observe(&mut self, sale: &Sale, changes: &[Change]) {
        for change in changes {
            match change.fact {
                Fact::PhaseChanged { phase: Phase::Open } => {
                    // A waiting room opens the sale at the planned time, even if the next command arrives later.
                    let planned = sale.room().map_or(u64::MAX, |room| room.plan().open_at_ms);
                    self.opened_ms.get_or_insert(planned.min(change.at_ms));
                }
                Fact::HoldExpired { hold, .. } => {
                    self.metrics.holds_expired += 1;
                    self.holds.entry(hold).or_default().has_expired = true;
                }
                Fact::OrderPlaced { hold, .. } => {
                    let state = self.holds.entry(hold).or_default();
                    state.is_ordered = true;
                    // A late payment that still got its seats no longer counts as too late.
                    self.metrics.too_late_to_pay -= u64::from(std::mem::take(&mut state.is_too_late));
                }
                _ => {}
            }
        }
        let point = Point {
            at_ms: sale.now_ms(),
            sold: sale.tickets_sold(),
            held: sale.counts().held,
            admitted: sale.room().map_or(0, |room| room.visitor_counts().released),
        };
        let last = self.timeline.last().copied().unwrap_or_default();
        if (last.sold, last.held, last.admitted) != (point.sold, point.held, point.admitted) {
            self.timeline.pop_if(|last| last.at_ms == point.at_ms);
            self.timeline.push(point);
        }
    }

    /// Returns how long after the opening `percent` of the seats were sold.
    fn sold_after_ms(&self, percent: u64) -> Option<u64> {
        let min = (self.metrics.seats_for_sale * percent).max(1);
        let reached = self.timeline.iter().find(|point| u64::from(point.sold) * 100 >= min)?;
        Some(reached.at_ms.saturating_sub(self.opened_ms?))
    }

    pub(crate) fn on_join(&mut self, sale: &Sale, person: usize, channel: ChannelId) {
        self.metrics.visitors += 1;
        let state = self.person(person);
        (state.channel, state.arrived_ms) = (channel, Some(sale.now_ms()));
    }

    pub(crate) fn on_admit(&mut self, person: usize, now_ms: u64) {
        self.metrics.admitted += 1;
        let state = *self.person(person);
        let since_ms = state.arrived_ms.max(self.opened_ms).unwrap_or(now_ms);
        self.waits.push((state.channel, now_ms - since_ms));
    }

    /// Records the outcome of a person's request for seats.
    pub(crate) fn on_request(
        &mut self,
        sale: &Sale,
        person: usize,
        channel: ChannelId,
        is_assumed: bool,
        hold: HoldId,
        outcome: &Outcome,
    ) {
        let now_ms = sale.now_ms();
        let state = self.person(person);
        (state.channel, state.is_assumed) = (channel, is_assumed);
        let arrived_ms = *state.arrived_ms.get_or_insert(now_ms);
        if let Outcome::Rejected(rejection) = outcome {
            state.refusal = Some(Cause::classify(sale, *rejection));
            return;
        }
        if !std::mem::replace(&mut state.has_held, true) && sale.room().is_none() {
            self.waits.push((channel, now_ms - arrived_ms));
        }
        self.metrics.holds += 1;
        self.holds.insert(hold, HoldState::default());
        if is_assumed {
            self.assume(hold);
        }
    }

    /// Records that a hold's buyer tried to pay.
    pub(crate) fn on_payment(&mut self, hold: HoldId) {
        if self.is_lost(hold) {
            let state = self.holds.entry(hold).or_default();
            self.metrics.too_late_to_pay += u64::from(!std::mem::replace(&mut state.is_too_late, true));
        }
    }

    /// Marks a hold as assumed, because the log does not show whether it would have been paid.
    pub(crate) fn assume(&mut self, hold: HoldId) {
        self.assumed.insert(hold);
    }

    pub(crate) fn has_expired(&self, hold: HoldId) -> bool {
        self.holds.get(&hold).is_some_and(|state| state.has_expired)
    }

    pub(crate) fn is_ordered(&self, hold: HoldId) -> bool {
        self.holds.get(&hold).is_some_and(|state| state.is_ordered)
    }

    /// Returns whether a hold has expired, and no late payment has turned it into an order.
    pub(crate) fn is_lost(&self, hold: HoldId) -> bool {
        self.has_expired(hold) && !self.is_ordered(hold)
    }

    fn person(&mut self, person: usize) -> &mut PersonState {
        if self.people.len() <= person {
            self.people.resize(person + 1, PersonState::default());
        }
        &mut self.people[person]
    }

    pub fn finish(mut self, sale: &Sale) -> SaleResult {
        let mut sold = Vec::new();
        for order in sale.orders().filter(|it| it.state == OrderState::Paid) {
            // `primary_places` counts a ticket once, even if it occupies several places.
            let seats = u64::from(sale.primary_places(&order.seats).seats());
            let money = sale.price_of_order(order.id).map_or(0, |it| it.price.total);
            let is_assumed = self.assumed.contains(&order.hold);
            for metrics in self.metrics.total_and_channel(order.channel) {
                metrics.seats_sold += seats;
                metrics.money = metrics.money.saturating_add(money);
                if is_assumed {
                    metrics.seats_sold_assumed += seats;
                    metrics.money_assumed = metrics.money_assumed.saturating_add(money);
                }
            }
            let runs = order.seats.as_slice().iter();
            sold.extend(runs.map(|run| (*run, order.placed_at_ms)));
        }
        self.count_turned_away();
        self.count_waits();
        self.metrics.seats_for_sale = for_sale(sale);
        self.metrics.sold_90_percent_ms = self.sold_after_ms(90);
        self.metrics.sold_99_percent_ms = self.sold_after_ms(99);
        self.metrics.sold_out_ms = self.sold_after_ms(100);
        SaleResult {
            metrics: self.metrics,
            currency: sale.price_list().map(|(_, prices)| prices.list.currency.clone()),
            opened_ms: self.opened_ms,
            timeline: self.timeline,
            sold,
        }
    }

    fn count_turned_away(&mut self) {
        for state in self.people.iter().filter(|state| !state.has_held) {
            let Some(cause) = state.refusal else { continue };
            self.metrics.turned_away_by_allotment += u64::from(cause == Cause::Allotment);
            self.metrics.turned_away_by_price_list += u64::from(cause == Cause::PriceList);
            self.metrics.turned_away_otherwise += u64::from(cause == Cause::Other);
            for metrics in self.metrics.total_and_channel(state.channel) {
                metrics.turned_away += 1;
                metrics.turned_away_assumed += u64::from(state.is_assumed);
            }
        }
    }

    fn count_waits(&mut self) {
        let set_waits = |metrics: &mut ChannelMetrics, sorted: &[(ChannelId, u64)]| {
            let at = |percent: usize| sorted.get(sorted.len() * percent / 100).map(|(_, wait_ms)| *wait_ms);
            (metrics.wait_median_ms, metrics.wait_p90_ms) = (at(50), at(90));
        };
        self.waits.sort_unstable();
        for waits in self.waits.chunk_by(|(channel, _), (next, _)| channel == next) {
            let [_, metrics] = self.metrics.total_and_channel(waits[0].0);
            set_waits(metrics, waits);
        }
        self.waits.sort_unstable_by_key(|(_, wait_ms)| *wait_ms);
        set_waits(&mut self.metrics.all, &self.waits);
    }
}

impl Metrics {
    /// Returns the totals and the given channel's metrics.
    fn total_and_channel(&mut self, channel: ChannelId) -> [&mut ChannelMetrics; 2] {
        [&mut self.all, self.channels.entry(channel.0).or_default()]
    }
}
