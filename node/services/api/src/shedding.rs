//! The classes of partner requests, in the order in which an overloaded node sheds them.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A class of partner requests. Classes are shed in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
#[schemars(rename = "ShedClass")]
pub enum Class {
    /// Catalogue, seat maps, prices and quotes.
    Browsing,
    /// Seat availability, and seat and order streams.
    Watching,
    /// Waiting room position polls and streams.
    Polls,
    /// Joining a waiting room, claiming a pass, and new holds.
    Holds,
    /// New payments through a provider.
    Payments,
}

impl Class {
    pub const ALL: [Class; 5] = [Class::Browsing, Class::Watching, Class::Polls, Class::Holds, Class::Payments];

    pub fn name(self) -> &'static str {
        match self {
            Class::Browsing => "browsing",
            Class::Watching => "watching",
            Class::Polls => "polls",
            Class::Holds => "holds",
            Class::Payments => "payments",
        }
    }

    /// Returns whether the class has no commands.
    pub fn is_read(self) -> bool {
        self < Class::Holds
    }

    /// Returns how many classes are shed when this is the last of them.
    pub fn depth(self) -> u8 {
        self as u8 + 1
    }

    /// The inverse of [`Class::depth`]. Returns `None` for 0.
    pub fn from_depth(depth: u32) -> Option<Class> {
        Class::ALL.into_iter().take(depth as usize).next_back()
    }
}
