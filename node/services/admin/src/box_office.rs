//! Use cases of the ticket counter and the venue's doors: selling, finding and changing orders, and checking tickets
//! in.

pub mod answers;
pub mod attendance;
pub mod badges;
pub(crate) mod check_in;
mod collection;
pub mod contact;
pub mod counter;
pub mod door_list;
pub mod door_search;
pub mod exchanges;
pub mod holders;
mod leases;
pub mod open_orders;
pub(crate) mod order_list;
pub mod order_products;
mod order_reports;
pub mod pairing;
mod printing;
mod real_names;
mod rebooking;
pub mod receipt;
mod redone_exchanges;
pub mod reservations;
pub(crate) mod search;
mod tickets;
pub mod timeline;
