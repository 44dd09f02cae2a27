//! A sale's hold times, limits and channel quotas as JSON, and their validation.

use onsale_core::ids::ChannelId;
use onsale_core::rules::{ChannelRules, SaleRules};
use onsale_units::message;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Ceiling, milliseconds};
use crate::problem::{Problem, invalid};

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

/// A change to hold times, limits and quotas. Omitted fields stay as they are.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(transform = super::also_named("hold_lifetime_max_s", "hold_life_max_s"))]
pub struct ChangeRules {
    pub hold_ttl_s: Option<u32>,
    /// The maximum lifetime of a hold in seconds, including extensions. Also accepted as `hold_life_max_s`, as in
    /// responses.
    #[serde(alias = "hold_life_max_s")]
    pub hold_lifetime_max_s: Option<u32>,
    /// The maximum number of seats per buyer. 0 means no limit.
    pub buyer_limit: Option<u32>,
    pub hold_seats_max: Option<u32>,
    /// Treats a buyer key as the same person across all partners. Otherwise each partner's keys are separate.
    pub shared_buyers: Option<bool>,
    /// Replaces the list of quotas, but the channel of an invited partner keeps its quota unless it is listed.
    pub channels: Option<Vec<ChangeChannel>>,
}

/// A channel's quota. Omitted fields stay as they are.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ChangeChannel {
    pub channel: u16,
    pub floor: Option<u32>,
    /// The maximum number of seats for the channel, or null for no limit.
    #[serde(default, deserialize_with = "super::stated", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<u32>")]
    pub cap: Option<Ceiling>,
    /// The channel's hold time in seconds. 0 uses the event's hold time.
    pub hold_ttl_s: Option<u32>,
}

impl ChangeRules {
    /// Returns the rules after the change. `kept` says which channels keep their quotas if the list leaves them out.
    pub fn apply_to(&self, current: &Rules, kept: impl Fn(u16) -> bool) -> Rules {
        let mut channels = current.channels.clone();
        if let Some(listed) = &self.channels {
            channels.retain(|old| kept(old.channel) && listed.iter().all(|it| it.channel != old.channel));
            channels.extend(listed.iter().filter_map(|it| it.apply_to(&current.channels)));
        }
        channels.sort_by_key(|it| it.channel);
        Rules {
            hold_ttl_s: self.hold_ttl_s.unwrap_or(current.hold_ttl_s),
            hold_lifetime_max_s: self.hold_lifetime_max_s.unwrap_or(current.hold_lifetime_max_s),
            buyer_limit: self.buyer_limit.unwrap_or(current.buyer_limit),
            hold_seats_max: self.hold_seats_max.unwrap_or(current.hold_seats_max),
            shared_buyers: self.shared_buyers.unwrap_or(current.shared_buyers),
            channels,
        }
    }

    /// Returns a request that states every value of `to`, and ends the quotas that only `from` has.
    pub fn between(from: &Rules, to: &Rules) -> ChangeRules {
        let ended = from.channels.iter().filter(|old| to.channels.iter().all(|it| it.channel != old.channel));
        let channels = to.channels.iter().cloned().chain(ended.map(|it| Channel::without_quota(it.channel)));
        let state = |Channel { channel, floor, cap, hold_ttl_s }| ChangeChannel {
            channel,
            floor: Some(floor),
            cap: Some(Ceiling(cap)),
            hold_ttl_s: Some(hold_ttl_s),
        };
        ChangeRules {
            hold_ttl_s: Some(to.hold_ttl_s),
            hold_lifetime_max_s: Some(to.hold_lifetime_max_s),
            buyer_limit: Some(to.buyer_limit),
            hold_seats_max: Some(to.hold_seats_max),
            shared_buyers: Some(to.shared_buyers),
            channels: Some(channels.map(state).collect()),
        }
    }
}

impl ChangeChannel {
    /// Returns `None` if the change lifts the cap, and nothing else is left of the quota.
    fn apply_to(&self, current: &[Channel]) -> Option<Channel> {
        let blank = Channel::without_quota(self.channel);
        let old = current.iter().find(|it| it.channel == self.channel).unwrap_or(&blank);
        let new = Channel {
            channel: self.channel,
            floor: self.floor.unwrap_or(old.floor),
            cap: self.cap.map_or(old.cap, |it| it.0),
            hold_ttl_s: self.hold_ttl_s.unwrap_or(old.hold_ttl_s),
        };
        (self.cap.is_none() || new != blank).then_some(new)
    }
}

impl Default for Rules {
    fn default() -> Self {
        Rules::from(&SaleRules::default())
    }
}

impl From<&SaleRules> for Rules {
    fn from(rules: &SaleRules) -> Rules {
        let channel = |it: &ChannelRules| Channel {
            channel: it.channel.0,
            floor: it.floor,
            cap: (it.cap != u32::MAX).then_some(it.cap),
            hold_ttl_s: it.hold_ttl_ms / 1000,
        };
        Rules {
            hold_ttl_s: rules.hold_ttl_ms / 1000,
            hold_lifetime_max_s: rules.hold_lifetime_max_ms / 1000,
            buyer_limit: rules.buyer_limit,
            hold_seats_max: rules.hold_seats_max,
            shared_buyers: rules.shared_buyers,
            channels: rules.channels.iter().map(channel).collect(),
        }
    }
}

impl Rules {
    /// Validates that the rules are consistent. Only the sale can check that the channels' minimum quotas (`floor`) fit
    /// the venue.
    pub fn into_domain(self, test_mode: bool) -> Result<SaleRules, Problem> {
        let max_s = self.hold_lifetime_max_s;
        for (field, value) in [("rules.hold_seats_max", self.hold_seats_max), ("rules.hold_ttl_s", self.hold_ttl_s)] {
            if value == 0 {
                return invalid(message!("input.one").prefixed(field));
            }
        }
        let hold_ttl_ms = milliseconds("rules.hold_ttl_s", self.hold_ttl_s)?;
        let hold_lifetime_max_ms = milliseconds("rules.hold_lifetime_max_s", max_s)?;
        check_ttl("rules.hold_ttl_s", self.hold_ttl_s, max_s)?;
        let mut channels = self.channels.into_iter().map(|it| it.into_domain(max_s)).collect::<Result<Vec<_>, _>>()?;
        channels.sort_by_key(|rules| rules.channel);
        if let Some(pair) = channels.windows(2).find(|pair| pair[0].channel == pair[1].channel) {
            return invalid(message!("input.channel", pair[0].channel.0));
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
    fn without_quota(channel: u16) -> Channel {
        Channel { channel, floor: 0, cap: None, hold_ttl_s: 0 }
    }

    fn into_domain(self, max_s: u32) -> Result<ChannelRules, Problem> {
        let Channel { channel, floor, cap, hold_ttl_s } = self;
        let hold_ttl_ms = milliseconds("rules.channels.hold_ttl_s", hold_ttl_s)?;
        check_ttl("rules.channels.hold_ttl_s", hold_ttl_s, max_s)
            .map_err(|problem| problem.with("channel", channel))?;
        if let Some(cap) = cap
            && floor > cap
        {
            let problem = Problem::bad_request(message!("input.floor", floor, channel, cap));
            return Err(problem.with("channel", channel).with("floor", floor).with("cap", cap));
        }
        Ok(ChannelRules { channel: ChannelId(channel), floor, cap: cap.unwrap_or(u32::MAX), hold_ttl_ms })
    }
}

fn check_ttl(field: &str, ttl_s: u32, max_s: u32) -> Result<(), Problem> {
    if ttl_s <= max_s {
        return Ok(());
    }
    let problem = Problem::bad_request(message!("input.hold", field, ttl_s, max_s));
    Err(problem.with("hold_ttl_s", ttl_s).with("hold_life_max_s", max_s))
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn limit_is_lifted_only_on_request() {
        let channels = json!([{ "channel": 1, "cap": 10 }, { "channel": 2, "floor": 5, "cap": 30 }]);
        let stored = json!({ "buyer_limit": 4, "shared_buyers": true, "channels": channels });
        let stored: Rules = from_value(stored).unwrap();
        let after = |text: &str| toml::from_str::<ChangeRules>(text).unwrap().apply_to(&stored, |channel| channel == 1);
        let caps = |text: &str| Vec::from_iter(after(text).channels.iter().map(|it| (it.channel, it.cap)));
        assert_eq!(after("hold_ttl_s = 60"), Rules { hold_ttl_s: 60, ..stored.clone() });
        assert_eq!(caps("channels = []"), [(1, Some(10))]);
        assert_eq!(caps("channels = [{ channel = 2, floor = 9 }]"), [(1, Some(10)), (2, Some(30))]);
        assert_eq!(caps("channels = [{ channel = 1, cap = 'none' }, { channel = 2, cap = 'none' }]"), [(2, None)]);

        let reset: ChangeRules = from_value(json!(ChangeRules::between(&stored, &Rules::default()))).unwrap();
        assert_eq!(reset.apply_to(&stored, |_| true), Rules::default());
    }
}
