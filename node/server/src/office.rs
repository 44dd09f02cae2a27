//! The office of a sale as the outside reads it: reports for operators, and letters for the event's destinations.

pub mod courier;
mod letters;
pub mod money;
pub(crate) mod movements;
pub(crate) mod order;
