//! A ticket in its holder's hands: names, new codes, gifts, reminders and check-in.

mod ask_reminder;
mod check_in;
mod describe_ticket;
mod describe_visitor;
pub mod description;
mod gifts;
mod guests;
pub mod passes;
mod reissue_ticket;
mod resend_order;
mod resolve_messages;
mod set_ticket_secret;

pub(crate) use describe_ticket::TicketDetails;
pub use resolve_messages::Resolution;
