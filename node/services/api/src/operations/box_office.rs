//! The counter, orders and the doors.

pub mod after_sale;
pub mod answers;
pub mod attendance;
pub mod badges;
pub mod check_in;
pub mod counter;
pub mod door;
pub mod exchanges;
pub mod goods;
pub mod leases;
pub mod orders;
pub mod pairing;
pub mod reports;
pub mod search;
pub mod seasons;
pub mod tickets;
