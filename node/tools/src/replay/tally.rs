//! Counts what happens on a night. The real night and all others are counted by this one code.

use std::collections::{BTreeMap, HashMap, HashSet};

use domain::Sale;
use domain::change::{Change, Fact};
use domain::ids::{ChannelId, HoldId};
use domain::order::OrderState;
use domain::outcome::{Outcome, SeatRun};
use domain::rejection::{Phase, Rejection};
use serde::Serialize;

/// All that is kept of a night. It names no buyer, hold or order.
#[derive(Clone, Debug)]
pub struct Night {
    pub figures: Figures,
    pub currency: Option<String>,
    pub opened_ms: Option<u64>,
    /// One point for each moment at which something changed.
    pub course: Vec<Point>,
    /// The seats of paid orders, and when they were sold.
    pub sold: Vec<(SeatRun, u64)>,
}

/// Times are milliseconds after the opening, money is minor units with fees and taxes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Figures {
    pub seats_for_sale: u64,
    #[serde(flatten)]
    pub all: Share,
    pub sold_90_percent_ms: Option<u64>,
    pub sold_99_percent_ms: Option<u64>,
    pub sold_out_ms: Option<u64>,
    pub holds: u64,
    pub holds_lapsed: u64,
    /// Holds that lapsed although their buyers came to pay.
    pub too_late_to_pay: u64,
    pub turned_away_by_allotment: u64,
    pub turned_away_by_price_list: u64,
    /// By a pause, a limit or a pass. The real night counts none: its log does not tell them from mistakes of shops.
    pub turned_away_otherwise: u64,
    pub visitors: u64,
    pub let_in: u64,
    pub channels: BTreeMap<u16, Share>,
}

/// The figures that are also kept by channel.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Share {
    pub seats_sold: u64,
    /// Of `seats_sold`: purchases that the log does not have, or of quite other seats than it has.
    pub seats_sold_assumed: u64,
    pub money: i64,
    pub money_assumed: i64,
    /// People who asked for seats and never got a hold.
    pub turned_away: u64,
    /// Of `turned_away`: people of whom the log has no request.
    pub turned_away_assumed: u64,
    /// From the opening or a later coming to being let in; without a waiting room, from asking to holding.
    pub wait_median_ms: Option<u64>,
    pub wait_p90_ms: Option<u64>,
}

impl Figures {
    /// Returns the figures without the people who are only assumed to have been turned away.
    pub fn known(&self) -> Figures {
        let mut known = self.clone();
        known.turned_away_otherwise = 0;
        for share in known.channels.values_mut().chain([&mut known.all]) {
            share.turned_away -= std::mem::take(&mut share.turned_away_assumed);
        }
        known
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Point {
    pub at_ms: u64,
    pub sold: u32,
    pub held: u32,
    pub let_in: u64,
}

/// The reason for which a request for seats was refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Why {
    Seats,
    Allotment,
    PriceList,
    Other,
}

impl Why {
    pub fn of(sale: &Sale, rejection: Rejection) -> Why {
        use Rejection::*;
        match rejection {
            // A quota is asked before the seats are, so it also speaks for a full house.
            ChannelQuota { left } if left < sale.free_to_admit() => Why::Allotment,
            ChannelQuota { .. }
            | SeatTaken { .. }
            | SeatBlocked { .. }
            | NotEnoughAdjacent { .. }
            | NoSeatThroughout { .. }
            | SoldOut { .. } => Why::Seats,
            PriceAboveMaximum { .. }
            | UnknownTicketType { .. }
            | UnknownCode { .. }
            | CodeUsedUp { .. }
            | TicketTypeNotSoldHere { .. }
            | TicketTypeNotOnSale { .. }
            | TicketTypeForOthers { .. }
            | TooManyOfTicketType { .. } => Why::PriceList,
            _ => Why::Other,
        }
    }
}

/// Returns the tickets that are sold, held or still to be had.
pub fn for_sale(sale: &Sale) -> u64 {
    let (free, later) = sale.tickets_left(sale.now_ms());
    let all = [sale.tickets_sold(), sale.counts().held, free, later];
    all.into_iter().map(u64::from).sum()
}

#[derive(Default)]
pub struct Tally {
    figures: Figures,
    opened_ms: Option<u64>,
    course: Vec<Point>,
    people: Vec<Seen>,
    holds: HashMap<HoldId, Fate>,
    assumed: HashSet<HoldId>,
    waits: Vec<(ChannelId, u64)>,
}

#[derive(Clone, Copy, Default)]
struct Seen {
    channel: ChannelId,
    came_ms: Option<u64>,
    has_held: bool,
    is_assumed: bool,
    refused: Option<Why>,
}

#[derive(Clone, Copy, Default)]
struct Fate {
    has_lapsed: bool,
    is_too_late: bool,
    is_ordered: bool,
}

impl Tally {
    /// Takes the changes of one command, and the sale behind it.
    pub fn see(&mut self, sale: &Sale, changes: &[Change]) {
        for change in changes {
            match change.fact {
                Fact::PhaseChanged { phase: Phase::Open } => {
                    // A room opens the sale at its time, however late the next command comes.
                    let planned = sale.room().map_or(u64::MAX, |room| room.plan().open_at_ms);
                    self.opened_ms.get_or_insert(planned.min(change.at_ms));
                }
                Fact::HoldExpired { hold, .. } => {
                    self.figures.holds_lapsed += 1;
                    self.holds.entry(hold).or_default().has_lapsed = true;
                }
                Fact::OrderPlaced { hold, .. } => {
                    let fate = self.holds.entry(hold).or_default();
                    fate.is_ordered = true;
                    self.figures.too_late_to_pay -=
                        u64::from(std::mem::take(&mut fate.is_too_late));
                }
                _ => {}
            }
        }
        let point = Point {
            at_ms: sale.now_ms(),
            sold: sale.tickets_sold(),
            held: sale.counts().held,
            let_in: sale.room().map_or(0, |room| room.census().released),
        };
        let last = self.course.last().copied().unwrap_or_default();
        if (last.sold, last.held, last.let_in) != (point.sold, point.held, point.let_in) {
            self.course.pop_if(|last| last.at_ms == point.at_ms);
            self.course.push(point);
        }
    }

    /// Returns how long after the opening so many percent of all seats were sold.
    fn sold_after_ms(&self, percent: u64) -> Option<u64> {
        let least = (self.figures.seats_for_sale * percent).max(1);
        let mut course = self.course.iter();
        let reached = course.find(|point| u64::from(point.sold) * 100 >= least)?;
        Some(reached.at_ms.saturating_sub(self.opened_ms?))
    }

    pub fn join(&mut self, sale: &Sale, person: usize, channel: ChannelId) {
        self.figures.visitors += 1;
        let seen = self.person(person);
        (seen.channel, seen.came_ms) = (channel, Some(sale.now_ms()));
    }

    pub fn let_in(&mut self, person: usize, now_ms: u64) {
        self.figures.let_in += 1;
        let seen = *self.person(person);
        let since_ms = seen.came_ms.max(self.opened_ms).unwrap_or(now_ms);
        self.waits.push((seen.channel, now_ms - since_ms));
    }

    /// Takes the answer to a person's request for seats.
    pub fn ask(
        &mut self,
        sale: &Sale,
        (person, channel, is_assumed): (usize, ChannelId, bool),
        hold: HoldId,
        outcome: &Outcome,
    ) {
        let now_ms = sale.now_ms();
        let seen = self.person(person);
        (seen.channel, seen.is_assumed) = (channel, is_assumed);
        let came_ms = *seen.came_ms.get_or_insert(now_ms);
        if let Outcome::Rejected(rejection) = outcome {
            seen.refused = Some(Why::of(sale, *rejection));
            return;
        }
        if !std::mem::replace(&mut seen.has_held, true) && sale.room().is_none() {
            self.waits.push((channel, now_ms - came_ms));
        }
        self.figures.holds += 1;
        self.holds.insert(hold, Fate::default());
        if is_assumed {
            self.assume(hold);
        }
    }

    /// Notes that a hold's buyer came to pay.
    pub fn pay(&mut self, hold: HoldId) {
        if self.is_lost(hold) {
            let fate = self.holds.entry(hold).or_default();
            self.figures.too_late_to_pay +=
                u64::from(!std::mem::replace(&mut fate.is_too_late, true));
        }
    }

    /// Notes that the log does not say whether this hold would have been paid.
    pub fn assume(&mut self, hold: HoldId) {
        self.assumed.insert(hold);
    }

    pub fn has_lapsed(&self, hold: HoldId) -> bool {
        self.holds.get(&hold).is_some_and(|fate| fate.has_lapsed)
    }

    pub fn is_ordered(&self, hold: HoldId) -> bool {
        self.holds.get(&hold).is_some_and(|fate| fate.is_ordered)
    }

    /// Returns whether a hold has lapsed, and no late money has bought its seats.
    pub fn is_lost(&self, hold: HoldId) -> bool {
        self.has_lapsed(hold) && !self.is_ordered(hold)
    }

    fn person(&mut self, person: usize) -> &mut Seen {
        if self.people.len() <= person {
            self.people.resize(person + 1, Seen::default());
        }
        &mut self.people[person]
    }

    pub fn finish(mut self, sale: &Sale) -> Night {
        let mut sold = Vec::new();
        for order in sale.orders().filter(|one| one.state == OrderState::Paid) {
            let seats = u64::from(sale.heads(&order.seats).seats());
            let money = sale.price_of_order(order.id).map_or(0, |it| it.price.total);
            let is_assumed = self.assumed.contains(&order.hold);
            for share in self.figures.shares(order.channel) {
                share.seats_sold += seats;
                share.money = share.money.saturating_add(money);
                if is_assumed {
                    share.seats_sold_assumed += seats;
                    share.money_assumed = share.money_assumed.saturating_add(money);
                }
            }
            let runs = order.seats.as_slice().iter();
            sold.extend(runs.map(|run| (*run, order.placed_at_ms)));
        }
        self.count_turned_away();
        self.count_waits();
        self.figures.seats_for_sale = for_sale(sale);
        self.figures.sold_90_percent_ms = self.sold_after_ms(90);
        self.figures.sold_99_percent_ms = self.sold_after_ms(99);
        self.figures.sold_out_ms = self.sold_after_ms(100);
        Night {
            figures: self.figures,
            currency: sale.price_list().map(|(_, by)| by.list.currency.clone()),
            opened_ms: self.opened_ms,
            course: self.course,
            sold,
        }
    }

    fn count_turned_away(&mut self) {
        for seen in self.people.iter().filter(|seen| !seen.has_held) {
            let Some(why) = seen.refused else { continue };
            self.figures.turned_away_by_allotment += u64::from(why == Why::Allotment);
            self.figures.turned_away_by_price_list += u64::from(why == Why::PriceList);
            self.figures.turned_away_otherwise += u64::from(why == Why::Other);
            for share in self.figures.shares(seen.channel) {
                share.turned_away += 1;
                share.turned_away_assumed += u64::from(seen.is_assumed);
            }
        }
    }

    fn count_waits(&mut self) {
        let note = |share: &mut Share, sorted: &[(ChannelId, u64)]| {
            let at = |percent: usize| sorted.get(sorted.len() * percent / 100).map(|wait| wait.1);
            (share.wait_median_ms, share.wait_p90_ms) = (at(50), at(90));
        };
        self.waits.sort_unstable();
        for waits in self.waits.chunk_by(|one, next| one.0 == next.0) {
            let [_, share] = self.figures.shares(waits[0].0);
            note(share, waits);
        }
        self.waits.sort_unstable_by_key(|(_, wait_ms)| *wait_ms);
        note(&mut self.figures.all, &self.waits);
    }
}

impl Figures {
    /// Returns the figures of all channels and those of one.
    fn shares(&mut self, channel: ChannelId) -> [&mut Share; 2] {
        [&mut self.all, self.channels.entry(channel.0).or_default()]
    }
}
