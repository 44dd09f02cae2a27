//! JSON types for pairing a phone as a ticket scanner. Types that hold a secret do not implement `Debug`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::problem::{Problem, invalid};
use crate::requests::gate_name;
use crate::responses::EventEntry;

pub const EVENTS_MAX: usize = 200;
const DOORS_MAX: usize = 20;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CreatePairing {
    /// A label for the phone, of at most 64 bytes.
    pub name: String,
    /// The IDs of 1 to 200 events of one organiser.
    pub events: Vec<u64>,
    /// At most 20 doors at which the phone may scan. Without any, it may scan at every door.
    #[serde(default)]
    pub doors: Vec<String>,
    /// When the pairing ends. The default is 24 hours after the last event.
    pub until: Option<String>,
    /// The base of the link, unless `http.public_url` is set.
    #[serde(default)]
    pub console_url: String,
}

#[derive(Serialize, JsonSchema)]
pub struct Pairing {
    /// Revoke this key to end the pairing.
    pub key_id: String,
    pub name: String,
    pub events: Vec<u64>,
    pub doors: Vec<String>,
    pub until: String,
    /// waiting or paired.
    pub status: &'static str,
}

#[derive(Serialize, JsonSchema)]
pub struct PairingList {
    pub pairings: Vec<Pairing>,
}

#[derive(Serialize, JsonSchema)]
pub struct NewPairing {
    pub pairing: Pairing,
    /// Pairs one phone within ten minutes. It is shown only once.
    pub code: String,
    /// The address of the door page, with the code.
    pub link: String,
    /// The link as a QR code in SVG.
    pub qr: String,
    /// Why the link will not work on a phone: loopback or not_https.
    pub problem: Option<&'static str>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PairPhone {
    pub code: String,
    /// 16 to 128 random characters that the phone keeps secret. A retry with the same ones returns the same key.
    pub device: String,
}

#[derive(Serialize, JsonSchema)]
pub struct PairedKey {
    pub key: String,
}

/// Where and until when the caller may check tickets.
#[derive(Serialize, JsonSchema)]
pub struct DoorDevice {
    pub name: String,
    pub is_paired: bool,
    /// Empty if every door is allowed.
    pub doors: Vec<String>,
    /// When the caller's key expires, in Unix milliseconds; 0 if it does not.
    pub until_ms: u64,
    /// The 200 events that start nearest to the present, the earliest first.
    pub events: Vec<DoorEvent>,
}

#[derive(Serialize, JsonSchema)]
pub struct DoorEvent {
    #[serde(flatten)]
    pub entry: EventEntry,
    /// False if the event is unavailable at the moment.
    pub cancelled: bool,
}

impl CreatePairing {
    pub fn checked(mut self) -> Result<CreatePairing, Problem> {
        self.events.sort_unstable();
        self.events.dedup();
        if !(1..=EVENTS_MAX).contains(&self.events.len()) {
            return invalid(onsale_units::message!("pairing.events"));
        }
        if self.doors.len() > DOORS_MAX {
            return invalid(onsale_units::message!("pairing.doors"));
        }
        // A phone that is not assigned to doors may use its own name as the gate name.
        self.name = gate_name("name", &self.name)?.to_owned();
        for door in &mut self.doors {
            *door = gate_name("doors", door)?.to_owned();
        }
        let url = crate::team::console_url(&self.console_url);
        self.console_url = url.map_err(|error| Problem::bad_request(format!("console_url: {error}")))?.to_owned();
        Ok(self)
    }
}
