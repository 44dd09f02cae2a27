//! The table of defaults, which serves the console, the API, the command line and event files.
//!
//! A setting that a request omits has the safe value here. Clients add no rule of their own. What is already stored
//! keeps its value, and `admin::safety` lists it if it is unsafe.

/// How long the waiting list reserves tickets for a party. A list that only notifies would favour the fastest.
pub const WAITING_LIST_RESERVES_FOR: &str = "12 hours";
