//! Tickets that change for others, or change hands: exchanges within an event and between events, resale, add-ons that
//! are bought later, and the waiting list.

mod begin_exchange;
pub mod between_events;
mod counter_quote;
mod end_offer;
mod end_turn;
mod hold_add_ons;
pub mod make_deal;
mod offer_ticket;
mod rebook;
mod rebooking;
mod request_exchange;
mod stage_exchange;
pub mod waitlist;

pub use counter_quote::CounterQuote;
pub(crate) use hold_add_ons::AddOnHold;
use onsale_core::rejection::Rejection;
pub use rebook::RebookStep;
pub use rebooking::{RebookDecision, Rebooking, TradeIn};
pub(crate) use request_exchange::ExchangeBuyer;

/// Rejects an exchange that takes more or fewer tickets than it gives back.
fn check_even(given: u32, taken: u32) -> Result<(), Rejection> {
    if given == taken { Ok(()) } else { Err(Rejection::ExchangeUneven { given, taken }) }
}
