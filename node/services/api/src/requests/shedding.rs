//! Requests to shed load and to open circuit breakers manually.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::problem::{Problem, invalid};
use crate::shedding::Class;

/// A manual override expires within a day, so that it cannot be left on by mistake.
const SECONDS_MAX: u32 = 86_400;

/// Sheds requests on all nodes for a set duration. An empty object stops manual shedding.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetShedding {
    /// The last class to shed. All earlier classes are also shed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub through: Option<Class>,
    /// The duration, from 1 to 86,400 seconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub for_s: Option<u32>,
}

impl SetShedding {
    /// Returns the last class to shed and the duration in seconds, or `None` to stop shedding.
    pub fn checked(self) -> Result<Option<(Class, u32)>, Problem> {
        match (self.through, self.for_s) {
            (Some(class), Some(for_s)) => Ok(Some((class, seconds("for_s", for_s)?))),
            (None, None) => Ok(None),
            _ => invalid("through and for_s: specify both or neither"),
        }
    }
}

/// Opens or closes a circuit breaker on all nodes.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetBreaker {
    /// The name from the list of circuit breakers, such as `payment:stripe`.
    pub name: String,
    /// The duration, from 1 to 86,400 seconds. Omit it to close the breaker and reset its failure count.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub open_for_s: Option<u32>,
}

impl SetBreaker {
    pub fn checked(self) -> Result<(String, Option<u32>), Problem> {
        let open_for_s = self.open_for_s.map(|for_s| seconds("open_for_s", for_s));
        Ok((self.name, open_for_s.transpose()?))
    }
}

fn seconds(field: &str, seconds: u32) -> Result<u32, Problem> {
    if !(1..=SECONDS_MAX).contains(&seconds) {
        return invalid(format!("{field}: must be between one second and one day, not {seconds} s"));
    }
    Ok(seconds)
}
