//! Front of house: the use cases of the box office and the door, one module for each feature. Knows no HTTP.
//!
//! Each use case is a function that takes the node's [`onsale_admin::Admin`], through which it reads and sends commands.

pub mod attendance;
pub mod contact;
pub mod counter;
pub mod door_list;
pub mod door_search;
pub mod exchanges;
pub mod holders;
pub mod pairing;
pub mod receipt;
pub mod refund_notes;
pub mod refunds;
pub mod reservations;
pub mod till;
pub mod timeline;
