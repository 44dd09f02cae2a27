//! The generators, each of which writes a short script of commands.
//!
//! To cover a new command, send it from a generator here, or from `memory::relays` if the engine's leader sends it.
//! The test `every_command_is_generated_or_exempt` fails until it succeeds in some run, or is listed in `EXEMPT`.

mod add_ons;
mod baskets;
mod dates;
mod events;
mod hall_move;
mod inventory;
mod organiser;
mod seasons;
mod selling;
mod tickets;
mod transactions;

use onsale_domain::command::{Command, CommandKind, Service};

pub(crate) use self::organiser::{run_admin_tasks, share_offers};
use super::draw::Draw;
use super::fixture::{self, REHEARSAL};

/// The commands that no run applies, each with the reason.
pub const EXEMPT: &[(CommandKind, &str)] = &[(
    CommandKind::PlaceHoldWithPass,
    "It marks a record whose pass the node has verified, and is applied as `PlaceHold`. `sim --rooms` sends it.",
)];

/// A weight, and the function that writes the script.
type Generator = (u32, fn(&Draw<'_>) -> Option<()>);

/// Runs a random generator.
pub(crate) fn any(d: &Draw<'_>) -> Option<()> {
    let tables = [
        selling::GENERATORS,
        add_ons::GENERATORS,
        baskets::GENERATORS,
        transactions::GENERATORS,
        seasons::GENERATORS,
        dates::GENERATORS,
        organiser::GENERATORS,
        tickets::GENERATORS,
        hall_move::GENERATORS,
        events::GENERATORS,
        inventory::GENERATORS,
    ];
    let all = tables.into_iter().flatten();
    let mut left = d.below(all.clone().map(|(weight, _)| weight).sum());
    for (weight, generate) in all {
        if left < *weight {
            return generate(d);
        }
        left -= weight;
    }
    None
}

/// Gives the new events their terms, and opens the dates.
pub(crate) fn open_events(d: &Draw<'_>) -> Option<()> {
    for event in fixture::events() {
        let (d, policy) = (d.at(event)?, fixture::policy_of(event, 100));
        d.send(Command::SetPrices(fixture::prices(d.below(3))))?;
        d.send(Service::SetPolicy { policy })?;
        if event != REHEARSAL {
            d.send(Command::OpenSale)?;
        }
    }
    Some(())
}
