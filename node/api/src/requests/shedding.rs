//! Bodies of the calls that shed partners' calls and open breakers.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::problem::Problem;
use crate::shedding::Class;

/// A brake ends by itself within a day, so that it cannot be forgotten.
const SECONDS_MAX: u32 = 86_400;

/// Sheds calls on all nodes for a time. An empty body ends that.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetShedding {
    /// The last class that is shed; those before it are shed as well.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub through: Option<Class>,
    /// 1 to 86,400 seconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub for_s: Option<u32>,
}

impl SetShedding {
    /// Returns the last class and the seconds; `None`: nothing is to be shed.
    pub fn checked(self) -> Result<Option<(Class, u32)>, Problem> {
        match (self.through, self.for_s) {
            (Some(class), Some(for_s)) => Ok(Some((class, seconds("for_s", for_s)?))),
            (None, None) => Ok(None),
            _ => Err(Problem::bad_request(
                "through and for_s: each needs the other",
            )),
        }
    }
}

/// Opens or closes a breaker on all nodes.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetBreaker {
    /// As the list of breakers has it, like `payment:stripe`.
    pub name: String,
    /// 1 to 86,400 seconds. Absent: close it, and forget its failures.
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
        let why = format!("{field}: must be from a second to a day, is {seconds} s");
        return Err(Problem::bad_request(why));
    }
    Ok(seconds)
}
