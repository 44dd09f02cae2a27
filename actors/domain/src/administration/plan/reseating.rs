//! Moves the orders and holds of an event to another hall, as part of a plan revision.
//!
//! One pure function serves the preview and the command. It honours the seats that staff have assigned, and places
//! everybody else, so purchases since the preview do not make the command fail. Its decisions are part of the log's
//! meaning: changing them needs a new `Feature`.

mod apply;
mod hall;
mod propose;

use std::collections::{BTreeMap, VecDeque};

pub use apply::{MovedOrder, MovedOrders};
use hall::{Hall, NewHall};
use onsale_core::bounds::PINNED_MS;
use onsale_core::ids::{HoldId, OrderId, SeatRef};
use onsale_core::outcome::SeatRuns;
use onsale_core::rejection::Rejection;
use onsale_core::stored;

use super::PlanRevision;
use crate::event::directory::NewSchedule;
use crate::event::sections::SectionStatus;
use crate::sale::Sale;

/// The part of a plan revision that moves everybody from the retired sections to the new ones.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TicketMoves {
    /// The idempotency key. A retry is recognised by it, because it would build a different command.
    pub request: u128,
    /// Those for tickets that no longer exist are ignored.
    pub assigned: Vec<Assignment>,
    /// The new section that takes the place of an old one. Its buyers go there first.
    pub sections: BTreeMap<u16, u16>,
    /// Whether to use worse places when the equal and better ones run out.
    pub allows_worse: bool,
    /// The new venue and the refund offer. The date stays, so the policy and the price slots are ignored.
    pub announcement: NewSchedule,
}

/// A place that staff have chosen for a ticket. Standing places have seat 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Assignment {
    /// The ID of the order or the hold. A hold's assignments also apply to the order that it becomes.
    pub party: u128,
    pub from: SeatRef,
    pub to: SeatRef,
}

stored!(TicketMoves: request assigned sections allows_worse announcement);
stored!(Assignment: party from to);

/// An order or a hold with places in the old hall.
#[derive(Clone, Debug)]
pub struct Party {
    pub order: Option<OrderId>,
    /// Counted from 0.
    pub order_number: Option<u32>,
    pub hold: HoldId,
    /// In the order of their current places.
    pub tickets: Vec<MovedTicket>,
    /// Whether tickets that were side by side no longer are.
    pub is_split: bool,
    pub obstacle: Option<Obstacle>,
}

#[derive(Clone, Copy, Debug)]
pub struct MovedTicket {
    pub number: u16,
    pub from: SeatRef,
    /// Equal to `from` for a ticket that stays, such as one for parking.
    pub to: Option<SeatRef>,
    pub is_wheelchair: bool,
    /// Whether the new place is cheaper, or lacks something that the buyer chose.
    pub is_worse: bool,
    /// The place before any move, which determines what the ticket is entitled to.
    pub(crate) bought: SeatRef,
    /// The category that `bought` had at the purchase.
    category: u16,
}

/// The reason why a party cannot move.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Obstacle {
    NoPlace,
    NoWheelchairPlace,
    /// An assigned place is not in the new hall, is taken or blocked, or has no entry rule for the ticket.
    BadAssignment,
    /// The new places would break up a table, a pass or a trip, or leave an add-on without its ticket.
    Incomplete,
    /// An offline box office is selling these tickets with their old seats.
    Leased,
    /// A transaction with other events has prepared the hold, or a cancelled section is being refunded.
    Busy,
}

impl Party {
    pub fn id(&self) -> u128 {
        self.order.map_or(self.hold.0, |order| order.0)
    }
}

impl Sale {
    /// Decides where everybody goes. Orders come first, oldest first, and then holds by ID.
    pub fn plan_move(&self, revision: &PlanRevision) -> Result<Vec<Party>, Rejection> {
        let Some(moves) = &revision.moves else {
            return Ok(Vec::new());
        };
        if moves.announcement.replaces != self.directory_version() {
            return Err(Rejection::PlanChanged);
        }
        self.extensions.protocol.check_capacity()?;
        let new = NewHall {
            venue: &revision.venue,
            leaving: revision.retired_sections.iter().copied().collect(),
            blocked: [&revision.blocked[..], &revision.retired_seats[..]].concat(),
            policy: revision.policy.as_ref().map_or(self.policy(), |it| &it.policy),
            prices: revision.prices.as_ref().map(|it| &it.list.list),
        };
        let mut hall = Hall::new(self, &new, &moves.sections);
        let mut parties = self.parties_leaving(&new, &hall);
        assign(&mut hall, &mut parties, &moves.assigned);
        Ok(propose::place(&hall, parties, moves.allows_worse))
    }

    fn parties_leaving(&self, new: &NewHall<'_>, hall: &Hall<'_>) -> Vec<Party> {
        let is_affected = |seats: &SeatRuns| seats.as_slice().iter().any(|run| new.leaving.contains(&run.section));
        let is_stuck = |seats: &SeatRuns| {
            seats.as_slice().iter().map(|run| run.section).filter(|it| new.leaving.contains(it)).find_map(|section| {
                let is_cancelled = self.section_status(section) == SectionStatus::Cancelled;
                hall.is_composed(section).then_some(Obstacle::Incomplete).or(is_cancelled.then_some(Obstacle::Busy))
            })
        };
        let ticket = |number, from: SeatRef, bought, priced_ms| MovedTicket {
            number,
            from,
            to: (!new.leaving.contains(&from.section)).then_some(from),
            is_wheelchair: hall.is_wheelchair(bought),
            is_worse: false,
            bought,
            category: self.catalogue().category_at(bought, priced_ms),
        };
        let orders = self.orders.records().filter_map(|(id, record)| {
            let sold = self.seating.sold(record.sold).filter(|it| is_affected(&it.seats))?;
            let tickets = self.tickets(id).ok()?;
            let priced_ms = self.orders.price_of(id).map_or(record.placed_at_ms, |it| it.at_ms);
            let is_listed = tickets.len() == self.seating.tickets_in(&sold.seats) as usize;
            let leased = self.check_unleased(id).err().map(|_| Obstacle::Leased);
            Some(Party {
                order: Some(id),
                order_number: Some(record.sold.index()),
                hold: record.hold,
                tickets: Vec::from_iter(
                    tickets
                        .iter()
                        .map(|it| ticket(it.number.place, it.place, self.order_book().bought_place(it), priced_ms)),
                ),
                is_split: false,
                obstacle: is_stuck(&sold.seats).or(leased).or((!is_listed).then_some(Obstacle::Incomplete)),
            })
        });
        let holds = self.seating.holds_where(|hold| is_affected(&hold.seats)).into_iter().map(|hold| {
            let heads = self.seating.primary_places(&hold.seats);
            let places = (0..=u16::MAX).zip(self.places_of(&heads));
            let tickets = Vec::from_iter(places.map(|(number, place)| ticket(number, place, place, hold.placed_at_ms)));
            let is_listed = tickets.len() == heads.seats() as usize;
            let busy = (hold.deadline_ms == PINNED_MS).then_some(Obstacle::Busy);
            Party {
                order: None,
                order_number: None,
                hold: hold.id,
                tickets,
                is_split: false,
                obstacle: is_stuck(&hold.seats).or(busy).or((!is_listed).then_some(Obstacle::Incomplete)),
            }
        });
        orders.chain(holds).collect()
    }
}

/// Gives tickets the places that staff have chosen.
fn assign(hall: &mut Hall<'_>, parties: &mut [Party], assigned: &[Assignment]) {
    let mut chosen: BTreeMap<_, VecDeque<SeatRef>> = BTreeMap::new();
    for Assignment { party, from, to } in assigned {
        chosen.entry((*party, *from)).or_default().push_back(*to);
    }
    for party in parties {
        let ids = [party.id(), party.hold.0];
        for ticket in party.tickets.iter_mut().filter(|it| it.to.is_none()) {
            let next = |id| chosen.get_mut(&(id, ticket.from))?.pop_front();
            let Some(to) = ids.into_iter().find_map(next) else { continue };
            let at = hall.index(to).filter(|_| hall.admits(ticket.from, to));
            ticket.to = at.and_then(|at| hall.take(at));
            if ticket.to.is_none() {
                party.obstacle = Some(Obstacle::BadAssignment);
            }
        }
    }
}
