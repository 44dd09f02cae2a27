//! Requests that configure a waiting room, and the partner keys whose signed tokens an event accepts.
//!
//! The API calls a waiting room a *queue*.

use std::collections::BTreeMap;

use onsale_auth::pass;
use onsale_core::ids::{ChannelId, PartnerId, VisitorId};
use onsale_core::waiting_room::options::{MESSAGE_BYTES_MAX, MESSAGE_LANGUAGES_MAX};
use onsale_core::waiting_room::pace::AdmissionLimits;
use onsale_core::waiting_room::shuffle::Seed;
use onsale_core::waiting_room::{LANES_MAX, LaneRules, Plan};
use onsale_domain::command::{Command, Service};
use onsale_units::Message;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Ceiling, milliseconds, parse_partner_key, parse_unix_ms};
use crate::call::NewRoom;
use crate::defaults;
use crate::problem::{Problem, invalid};

/// The settings of a new waiting room.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "ArmQueue")]
#[schemars(transform = super::also_named("pass_ttl_s", "pass_life_s"))]
#[schemars(transform = super::also_named("max_active", "at_the_desk_max"))]
#[schemars(transform = super::also_named("max_active", "at_the_desk"))]
pub struct EnableQueue {
    /// When visitors can start to join (RFC 3339). At `opens_at` the lobby closes and admission starts.
    pub lobby_at: String,
    pub opens_at: String,
    /// Delays admission until a public random value is submitted after the lobby closes.
    #[serde(default)]
    pub beacon: bool,
    /// How long a pass is valid, in seconds. Defaults to 600. Also accepted as `pass_life_s`, as in responses.
    #[serde(default = "EnableQueue::default_pass_ttl_s", alias = "pass_life_s")]
    pub pass_ttl_s: u32,
    /// The tickets that a pass allows. If omitted, that is 8, and in a fair room 4 once tickets are scarce.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pass_tickets: Option<u16>,
    /// The maximum number of visitors admitted per minute. Unlimited if omitted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub per_minute: Option<u32>,
    /// The maximum number of admitted visitors with an unused pass. Unlimited if omitted. Also accepted as
    /// `at_the_desk_max`, as in responses, and as `at_the_desk`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[serde(alias = "at_the_desk_max", alias = "at_the_desk")]
    pub max_active: Option<u32>,
    /// Admission slows down when the 99th percentile of hold latency exceeds this many milliseconds.
    #[serde(default = "EnableQueue::default_hold_ms")]
    pub hold_ms: u32,
    /// Each visitor joins the first matching lane. Empty means one lane for everyone.
    #[serde(default)]
    pub lanes: Vec<QueueLane>,
    /// Defaults to true. See `QueueOptions`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fair: Option<bool>,
    /// Also requires names and identity documents. See `QueueOptions`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub high_demand: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct QueueLane {
    /// Matches any channel if omitted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub channel: Option<u16>,
    /// Matches any class if omitted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub class: Option<u8>,
    /// The lane's relative share of admissions while it has waiting visitors.
    pub weight: u16,
}

impl EnableQueue {
    pub fn default_pass_ttl_s() -> u32 {
        600
    }

    pub fn default_hold_ms() -> u32 {
        AdmissionLimits::default().hold_ms
    }

    /// Returns a warning if the limits admit nobody.
    pub fn warning(&self) -> Option<Message> {
        check_limits(self.per_minute, self.max_active, self.hold_ms).err().map(|problem| problem.detail)
    }

    pub fn into_domain(self) -> Result<NewRoom, Problem> {
        let times = MoveQueue { lobby_at: self.lobby_at, opens_at: self.opens_at };
        let (lobby_at_ms, open_at_ms) = times.into_domain()?;
        let lane = |lane: QueueLane| LaneRules {
            channel: lane.channel.map(ChannelId),
            class: lane.class,
            weight: lane.weight,
        };
        let mut lanes = self.lanes;
        if lanes.is_empty() {
            lanes.push(QueueLane { channel: None, class: None, weight: 1 });
        }
        Ok(NewRoom {
            lobby_at_ms,
            open_at_ms,
            waits_for_beacon: self.beacon,
            pass_ttl_ms: milliseconds("pass_ttl_s", self.pass_ttl_s)?,
            pass_tickets: self.pass_tickets.unwrap_or(defaults::PASS_TICKETS),
            scarce_pass_tickets: self.pass_tickets.is_none().then_some(defaults::SCARCE_PASS_TICKETS),
            is_fair: self.fair.unwrap_or(defaults::ROOM_IS_FAIR),
            ceilings: AdmissionLimits {
                per_minute: self.per_minute,
                max_active: self.max_active,
                hold_ms: self.hold_ms,
            },
            lanes: lanes.into_iter().map(lane).collect(),
        })
    }
}

impl NewRoom {
    pub fn plan(&self, seed: Seed) -> Plan {
        Plan {
            lobby_at_ms: self.lobby_at_ms,
            open_at_ms: self.open_at_ms,
            seed,
            waits_for_beacon: self.waits_for_beacon,
            pass_ttl_ms: self.pass_ttl_ms,
            pass_tickets: self.pass_tickets,
            ceilings: self.ceilings,
            lanes: self.lanes.clone(),
        }
    }

    /// Returns the command that follows the room's opening. `alias_secret` derives the aliases in its evidence.
    pub fn fairness(&self, alias_secret: [u8; 32]) -> Command<'static> {
        let (is_fair, scarce_pass_tickets) = (self.is_fair, self.scarce_pass_tickets);
        Service::SetRoomFairness { is_fair, scarce_pass_tickets, alias_secret }.into()
    }

    /// Returns an error message if the sale would reject these pass or lane settings.
    pub fn validation_error(&self) -> Option<String> {
        let is_for_all = |lane: &LaneRules| lane.channel.is_none() && lane.class.is_none();
        Some(if self.pass_tickets == 0 {
            "pass_tickets: must be at least 1".into()
        } else if self.pass_ttl_ms == 0 {
            "pass_ttl_s: must be at least 1".into()
        } else if self.lanes.len() > LANES_MAX {
            format!("lanes: there can be at most {LANES_MAX}")
        } else if self.lanes.iter().any(|lane| lane.weight == 0) {
            "lanes: each needs a weight of at least 1".into()
        } else if !self.lanes.iter().any(is_for_all) {
            "lanes: one lane must accept all visitors, such as *:*:1".into()
        } else {
            return None;
        })
    }
}

/// The settings that can change while visitors wait. An omitted limit stays as it is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(transform = super::also_named("max_active", "at_the_desk_max"))]
#[schemars(transform = super::also_named("max_active", "at_the_desk"))]
pub struct QueueSettings {
    /// Stops admitting visitors.
    pub paused: bool,
    /// Stops new visitors from joining, so that the waiting room drains.
    pub closed: bool,
    /// The maximum number of visitors admitted per minute, or null for no limit.
    #[serde(default, deserialize_with = "super::stated", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<u32>")]
    pub per_minute: Option<Ceiling>,
    /// The maximum number of admitted visitors with an unused pass, or null for no limit. Also accepted as
    /// `at_the_desk_max`, as in responses, and as `at_the_desk`.
    #[serde(alias = "at_the_desk_max", alias = "at_the_desk")]
    #[serde(default, deserialize_with = "super::stated", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<u32>")]
    pub max_active: Option<Ceiling>,
    pub hold_ms: u32,
    /// The weight of each lane. Empty leaves the weights unchanged.
    #[serde(default)]
    pub weights: Vec<u16>,
}

impl QueueSettings {
    /// Reports limits that admit nobody, unless the request pauses admission anyway.
    pub fn check(&self) -> Result<(), Problem> {
        if self.paused {
            return Ok(());
        }
        check_limits(self.per_minute.and_then(|it| it.0), self.max_active.and_then(|it| it.0), self.hold_ms)
    }
}

/// What the shops ask of visitors and show them. Omitted fields are kept.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct QueueOptions {
    /// Sends suspected bots, and visitors who do not sign in, to a slow lane. Without a `buyer_limit`, an inbox gets the
    /// tickets of one pass. Switching it on also shrinks passes of 8 tickets to 4 once tickets are scarce.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fair: Option<bool>,
    /// Requires a sign-in and names before the draw, and forbids transfers. Switching it on also sets real-name
    /// tickets and at most four tickets per person. It needs a mail server, and must precede the first visitor.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub high_demand: Option<bool>,
    /// A message to visitors, as plain text of up to 600 bytes by language, such as `en`. An empty object removes it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message: Option<BTreeMap<String, String>>,
}

impl QueueOptions {
    /// `alias_secret` derives the aliases that replace visitor keys in the published evidence.
    pub fn into_domain(self, alias_secret: [u8; 32]) -> Result<Command<'static>, Problem> {
        Ok(Service::SetRoomOptions {
            high_demand: self.high_demand,
            message: self.message.map(read_message).transpose()?,
            alias_secret,
        }
        .into())
    }
}

fn read_message(texts: BTreeMap<String, String>) -> Result<Vec<(String, String)>, Problem> {
    let refuse = |detail: String| invalid(format!("message: {detail}"));
    if texts.len() > MESSAGE_LANGUAGES_MAX {
        return refuse(format!("can have at most {MESSAGE_LANGUAGES_MAX} languages"));
    }
    let mut message = BTreeMap::new();
    for (tag, text) in &texts {
        let language = tag.split(['-', '_']).next().unwrap_or_default();
        let language = language.to_ascii_lowercase();
        if !(2..=3).contains(&language.len()) || !language.bytes().all(|byte| byte.is_ascii_lowercase()) {
            return refuse("each language must be a code such as en or zh".into());
        }
        let words = text.split(|it: char| it.is_whitespace() || it.is_control()).filter(|word| !word.is_empty());
        let text = words.collect::<Vec<_>>().join(" ");
        if text.len() > MESSAGE_BYTES_MAX {
            return refuse(format!("the text has {} bytes. Shorten it to {MESSAGE_BYTES_MAX}", text.len()));
        }
        message.insert(language, text);
    }
    message.retain(|_, text| !text.is_empty());
    Ok(message.into_iter().collect())
}

/// Returns an error for a limit of 0, which means "no limit" elsewhere but would stop admission here.
fn check_limits(per_minute: Option<u32>, max_active: Option<u32>, hold_ms: u32) -> Result<(), Problem> {
    for (field, limit) in [("per_minute", per_minute), ("max_active", max_active)] {
        if limit == Some(0) {
            return invalid(format!(
                "{field}: 0 admits nobody. For no limit, use null, or `none` with `onsale ctl queue set`. \
                 To stop admission, use `onsale ctl queue pause`"
            ));
        }
    }
    if hold_ms == 0 {
        return invalid("hold_ms: 0 keeps admission at its slowest rate. Use 1 or more; the default is 250");
    }
    Ok(())
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MoveQueue {
    pub lobby_at: String,
    pub opens_at: String,
}

impl MoveQueue {
    pub fn into_domain(self) -> Result<(u64, u64), Problem> {
        let lobby_at = parse_unix_ms("lobby_at", &self.lobby_at)?;
        let opens_at = parse_unix_ms("opens_at", &self.opens_at)?;
        if opens_at < lobby_at {
            return invalid("opens_at: must not be before lobby_at");
        }
        Ok((lobby_at, opens_at))
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Beacon {
    /// 32 bytes in hexadecimal that were unpredictable when the lobby closed.
    pub beacon: String,
}

fn hex_field(field: &str, text: &str) -> Result<[u8; 32], Problem> {
    hex::FromHex::from_hex(text).map_err(|_| Problem::bad_request(format!("{field} must be 32 bytes in hexadecimal")))
}

impl Beacon {
    pub fn into_domain(self) -> Result<[u8; 32], Problem> {
        hex_field("beacon", &self.beacon)
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RemoveVisitor {
    /// The visitor key as the partner sent it, or as a UUID.
    pub visitor: String,
    /// The visitor's partner. Required if several partners use the same visitor key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partner_id: Option<u32>,
    /// The number of the rule that was broken. It is shown to the visitor and appears in the evidence.
    pub reason: u32,
}

impl RemoveVisitor {
    pub fn into_domain(self) -> Result<Command<'static>, Problem> {
        Ok(Command::RemoveVisitor {
            visitor: VisitorId(parse_partner_key("visitor", &self.visitor)?),
            partner: self.partner_id.map(PartnerId),
            reason: self.reason,
        })
    }
}

/// A partner's public key whose tokens the event accepts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Trust {
    pub partner_id: u32,
    /// An Ed25519 key, as 32 bytes in hexadecimal. Omit it to stop trusting the partner.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub public_key: Option<String>,
    /// Required with `public_key`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub purpose: Option<TrustPurpose>,
}

/// The purpose of the tokens that a partner signs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, clap::ValueEnum, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum TrustPurpose {
    /// Tokens are passes from the partner's own waiting room.
    Room,
    /// Tokens are required to join Onsale's waiting room.
    Enqueue,
}

impl Trust {
    pub fn into_domain(self) -> Result<(u32, Option<pass::Trust>), Problem> {
        let Some(text) = self.public_key else { return Ok((self.partner_id, None)) };
        let key = hex_field("public_key", &text)?;
        let purpose = match self.purpose {
            Some(TrustPurpose::Room) => pass::Purpose::Room,
            Some(TrustPurpose::Enqueue) => pass::Purpose::Enqueue,
            None => {
                let reason = "purpose: is required with a key. Choose `enqueue` for tokens that let visitors \
                    join, or `room` for passes that skip the queue";
                return invalid(reason);
            }
        };
        Ok((self.partner_id, Some(pass::Trust { key, purpose })))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn limit_of_zero_causes_a_warning_unless_admission_is_paused() {
        for field in ["per_minute", "max_active", "hold_ms"] {
            let body = json!({ "lobby_at": "2027-01-01", "opens_at": "2027-01-02", field: 0 });
            let settings = from_value::<EnableQueue>(body).unwrap();
            assert!(settings.warning().unwrap().starts_with(field));
            assert!(settings.into_domain().is_ok());
            for paused in [false, true] {
                let body = json!({ "paused": paused, "closed": false, "hold_ms": 1, field: 0 });
                let settings = from_value::<QueueSettings>(body).unwrap();
                assert_eq!(settings.check().is_ok(), paused);
            }
        }
    }
}
