//! A sale's hold times, limits and channel quotas as JSON, and their validation.

use onsale_domain::ids::ChannelId;
use onsale_domain::rules::{ChannelRules, SaleRules};
use onsale_units::message;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::milliseconds;
use crate::problem::Problem;

/// Hold times, limits and quotas. Omitted fields get their default values.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
#[schemars(transform = super::also_named("hold_lifetime_max_s", "hold_life_max_s"))]
pub struct Rules {
    pub hold_ttl_s: u32,
    /// The maximum lifetime of a hold in seconds, including extensions. Responses call it `hold_life_max_s`, and
    /// requests accept that name too.
    #[serde(rename(serialize = "hold_life_max_s"), alias = "hold_life_max_s")]
    pub hold_lifetime_max_s: u32,
    /// The maximum number of seats per buyer. 0 means no limit.
    pub buyer_limit: u32,
    pub hold_seats_max: u32,
    /// Treats a buyer key as the same person across all partners. Otherwise each partner's keys are separate.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub shared_buyers: bool,
    pub channels: Vec<Channel>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Channel {
    pub channel: u16,
    #[serde(default)]
    pub floor: u32,
    /// The maximum number of seats for the channel. Unlimited if omitted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cap: Option<u32>,
    /// The channel's hold time in seconds. 0 uses the event's hold time.
    #[serde(default)]
    pub hold_ttl_s: u32,
}

impl Default for Rules {
    fn default() -> Self {
        let rules = SaleRules::default();
        Rules {
            hold_ttl_s: rules.hold_ttl_ms / 1000,
            hold_lifetime_max_s: rules.hold_lifetime_max_ms / 1000,
            buyer_limit: rules.buyer_limit,
            hold_seats_max: rules.hold_seats_max,
            shared_buyers: rules.shared_buyers,
            channels: Vec::new(),
        }
    }
}

impl Rules {
    /// Validates that the rules are consistent. Only the sale can check that the channels' minimum quotas (`floor`) fit
    /// the venue.
    pub fn into_domain(self, test_mode: bool) -> Result<SaleRules, Problem> {
        let max_s = self.hold_lifetime_max_s;
        if self.hold_seats_max == 0 {
            let reason = message!("input.one").prefixed("rules.hold_seats_max");
            return Err(Problem::bad_request(reason));
        }
        if self.hold_ttl_s == 0 {
            let reason = message!("input.one").prefixed("rules.hold_ttl_s");
            return Err(Problem::bad_request(reason));
        }
        let hold_ttl_ms = milliseconds("rules.hold_ttl_s", self.hold_ttl_s)?;
        let hold_lifetime_max_ms = milliseconds("rules.hold_lifetime_max_s", max_s)?;
        check_ttl("rules.hold_ttl_s", self.hold_ttl_s, max_s)?;
        let mut channels = Vec::with_capacity(self.channels.len());
        for channel in self.channels {
            channels.push(channel.into_domain(max_s)?);
        }
        channels.sort_by_key(|rules| rules.channel);
        let mut neighbours = channels.windows(2);
        if let Some(pair) = neighbours.find(|pair| pair[0].channel == pair[1].channel) {
            let duplicate = pair[0].channel.0;
            return Err(Problem::bad_request(message!("input.channel", duplicate)));
        }
        Ok(SaleRules {
            hold_ttl_ms,
            hold_lifetime_max_ms,
            buyer_limit: self.buyer_limit,
            hold_seats_max: self.hold_seats_max,
            shared_buyers: self.shared_buyers,
            test_mode,
            channels,
        })
    }
}

impl Channel {
    fn into_domain(self, max_s: u32) -> Result<ChannelRules, Problem> {
        let Channel { channel, floor, cap, hold_ttl_s } = self;
        let hold_ttl_ms = milliseconds("rules.channels.hold_ttl_s", hold_ttl_s)?;
        check_ttl("rules.channels.hold_ttl_s", hold_ttl_s, max_s)
            .map_err(|problem| problem.with("channel", channel))?;
        if let Some(cap) = cap
            && floor > cap
        {
            return Err(Problem::bad_request(message!("input.floor", floor, channel, cap))
                .with("channel", channel)
                .with("floor", floor)
                .with("cap", cap));
        }
        Ok(ChannelRules { channel: ChannelId(channel), floor, cap: cap.unwrap_or(u32::MAX), hold_ttl_ms })
    }
}

fn check_ttl(field: &str, ttl_s: u32, max_s: u32) -> Result<(), Problem> {
    if ttl_s <= max_s {
        Ok(())
    } else {
        Err(Problem::bad_request(message!("input.hold", field, ttl_s, max_s))
            .with("hold_ttl_s", ttl_s)
            .with("hold_life_max_s", max_s))
    }
}
