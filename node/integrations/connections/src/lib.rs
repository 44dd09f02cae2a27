//! Limits the connections of every listener, so that no client can use up the process's file descriptors.
//!
//! ```text
//! Port ── its share of the open files ──► Budget ── admits a socket ──► Admitted, which enforces the time limits
//!                                           ▲                              │
//!                       closes the idlest   └────────── Activity ◄─────────┘   the server reports each Call
//! ```

#![forbid(unsafe_code)]

mod activity;
mod admitted;
mod budget;
mod port;
mod request_body;
#[cfg(test)]
mod tests;

pub use self::activity::{Activity, Call, ResponseBody};
pub use self::admitted::Admitted;
pub use self::budget::Budget;
pub use self::port::{Port, raise_file_limit};
pub use self::request_body::{Handling, RequestBody};
