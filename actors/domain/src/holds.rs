//! Seats before they are paid for: placing, changing and ending holds, blocked seats, the waiting room, the limits per
//! buyer, and what a buyer enters at checkout.

pub mod add_ons;
mod admit_lost_hold;
mod block_seats;
mod block_seats_for;
pub mod buyer_limits;
pub mod cart;
mod change_hold;
mod checkout;
mod describe_buyer;
mod describe_checkout;
mod details;
mod exact_hold;
mod expire_holds;
mod extend_hold;
mod hopeless;
mod house_seats;
mod member_places;
mod place_composed_hold;
mod place_hold;
mod provisional;
mod release_hold;
mod release_seats;
pub mod room;
mod set_answers;
mod unblock_purpose;
mod unblock_seats;

pub use change_hold::ChangeHold;
pub(crate) use describe_buyer::BuyerCheckout;
pub use details::{HeldTicket, HoldDetails};
