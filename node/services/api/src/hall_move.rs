//! JSON types for moving an event and its buyers to another hall.

use std::collections::BTreeMap;

use onsale_core::ids::SeatRef;
use onsale_domain::administration::plan::reseating::{Assignment, Obstacle};
use onsale_units::Message;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use crate::call::EventChange;
use crate::performance::Details;
use crate::problem::Problem;

/// A move to another hall. Set either `plan` or `hall_id`.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct MoveToHall {
    /// The new hall, in the JSON format of seats.pretix.eu.
    pub plan: Option<Box<RawValue>>,
    /// A saved hall.
    pub hall_id: Option<String>,
    /// The new venue's name. Required.
    pub venue: String,
    /// The new venue's postal address. It replaces the old one, even if it is empty.
    pub address: String,
    /// The new venue's city. By default, the listing loses its city if the new address does not name it.
    pub city: Option<String>,
    /// The deadline for full refunds. The default is the event's start, or 14 days if that is not in the future.
    pub refund_until: Option<String>,
    /// For each category of the new hall, the event's category as which it is sold. The default has the same name, or
    /// else the same position.
    pub categories: BTreeMap<String, String>,
    /// For each current section, the new one that takes over its buyers, entry rules and discounts, or an empty string
    /// for none. The default has the same name.
    pub sections: BTreeMap<String, String>,
    /// Whether to propose worse places when the equal and better ones run out.
    pub allow_worse_places: bool,
    /// Confirms a move that leaves the event without house seats, because the new hall blocks no seat.
    pub without_house_seats: bool,
    /// Places that are already decided, such as the edited `parties` of a preview. All others are proposed.
    pub parties: Vec<AssignedParty>,
    /// The version from the preview. It is required to confirm, so that a repeated request moves nobody twice.
    pub plan_version: Option<u32>,
    /// Returns the proposal without changing anything.
    pub preview: bool,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct AssignedParty {
    /// The ID of an order or a hold.
    pub id: String,
    pub tickets: Vec<TicketMove>,
}

#[derive(Clone, Copy, Serialize, Deserialize, JsonSchema)]
pub struct TicketMove {
    pub from: MovePlace,
    /// Null if the ticket has no new place yet.
    pub to: Option<MovePlace>,
}

/// Indices in the event's plan. A standing place has seat 0.
#[derive(Clone, Copy, Serialize, Deserialize, JsonSchema)]
pub struct MovePlace {
    pub section: u16,
    pub seat: u32,
}

/// The proposal for a move. Once it is applied, only `plan_version`, `refund_until` and `warnings` are filled in.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
pub struct HallMove {
    pub applied: bool,
    /// The version that the event's plan has now.
    pub plan_version: u32,
    /// The index that the new hall's first section gets. The others follow in order.
    pub first_section: u16,
    pub capacity: u64,
    /// The new hall's seats that are not for sale.
    pub blocked: Vec<MovePlace>,
    /// The number of house seats, if the new hall blocks no seat. Unless it is 0, the move needs `without_house_seats`.
    pub house_seats_lost: u64,
    /// The request's `categories`, with the defaults filled in.
    pub categories: BTreeMap<String, String>,
    /// The request's `sections`, with the defaults filled in.
    pub sections: BTreeMap<String, String>,
    pub refund_until: String,
    /// Every order and hold that moves.
    pub parties: Vec<ProposedParty>,
    pub warnings: Vec<Message>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct ProposedParty {
    /// The ID of the order or the hold.
    pub id: String,
    /// Counted from 1. Null for a hold, such as a basket, a reservation or an awaited payment.
    pub order_number: Option<u32>,
    /// A move is refused while any party has an obstacle.
    pub obstacle: Option<MoveObstacle>,
    /// Whether tickets that were side by side no longer are.
    pub is_split: bool,
    pub tickets: Vec<ProposedTicket>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct ProposedTicket {
    #[serde(flatten)]
    pub places: TicketMove,
    pub from_name: String,
    pub to_name: Option<String>,
    pub is_wheelchair: bool,
    /// Whether the new place is cheaper, or lacks a seat, a clear view or wheelchair access that the buyer chose.
    pub is_worse: bool,
}

#[derive(Clone, Copy, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum MoveObstacle {
    NoPlace,
    NoWheelchairPlace,
    BadAssignment,
    Incomplete,
    Leased,
}

impl MoveObstacle {
    /// Returns `None` for an obstacle that passes by itself.
    pub fn lasting(obstacle: Obstacle) -> Option<MoveObstacle> {
        Some(match obstacle {
            Obstacle::NoPlace => MoveObstacle::NoPlace,
            Obstacle::NoWheelchairPlace => MoveObstacle::NoWheelchairPlace,
            Obstacle::BadAssignment => MoveObstacle::BadAssignment,
            Obstacle::Incomplete => MoveObstacle::Incomplete,
            Obstacle::Leased => MoveObstacle::Leased,
            Obstacle::Busy => return None,
        })
    }

    pub fn explanation(self) -> &'static str {
        match self {
            MoveObstacle::NoPlace => "no suitable place is left",
            MoveObstacle::NoWheelchairPlace => "no suitable wheelchair place is left",
            MoveObstacle::BadAssignment => "the assigned place is not available for this ticket",
            MoveObstacle::Incomplete => "a table would be shared, or an add-on would not apply",
            MoveObstacle::Leased => "an offline box office has these tickets; end its lease",
        }
    }
}

impl From<SeatRef> for MovePlace {
    fn from(SeatRef { section, seat }: SeatRef) -> MovePlace {
        MovePlace { section, seat }
    }
}

impl MoveToHall {
    /// Validates the request, and returns what it changes in the event's description.
    pub fn change(&self) -> Result<EventChange, Problem> {
        crate::requests::require_text("venue", &self.venue)?;
        crate::requests::validate_text("city", self.city.as_deref().unwrap_or_default())?;
        if !self.preview && self.plan_version.is_none() {
            let reason = "plan_version: is required to confirm a move. Take it from a preview";
            return Err(Problem::bad_request(reason));
        }
        Ok(EventChange {
            venue: Some(self.venue.clone()),
            details: Details { address: Some(self.address.clone()), ..Details::default() },
            refund_until: self.refund_until.clone().map(|it| ("refund_until", it)),
            ..EventChange::default()
        })
    }

    pub fn assignments(&self) -> Result<Vec<Assignment>, Problem> {
        let place = |MovePlace { section, seat }| SeatRef { section, seat };
        let mut all = Vec::new();
        for AssignedParty { id, tickets } in &self.parties {
            let party = crate::requests::id("parties.id", id)?;
            all.extend(tickets.iter().filter_map(|it| {
                let (from, to) = (place(it.from), place(it.to?));
                Some(Assignment { party, from, to })
            }));
        }
        Ok(all)
    }
}
