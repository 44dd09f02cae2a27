//! The body of the call that releases a behaviour to a share of the buyers.

use proto::log::v1::PutRelease;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::feature_flags::Behaviour;
use crate::problem::{Problem, Reason};

const LISTED_MAX: usize = 100;
const FIRST_BUCKETS: u32 = 100;
const FIRST_TOLERANCE: u32 = 5;

/// Begins, changes or removes a release. A field that is left out stays as it is.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetRelease {
    /// `hold-time`, `join-challenge`, or a shop's own that begins with `shop-`.
    pub name: String,
    /// The share of the buyers, 0 to 100 in steps of 0.01. A new release begins with 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub percent: Option<f64>,
    /// The seconds of a hold, the bits of work, or any number for a shop.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<u32>,
    /// Only for these sales channels; empty: for all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub channels: Option<Vec<u16>>,
    /// Only for these events; empty: for all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub event_ids: Option<Vec<u64>>,
    /// By how many of 100 calls its buyers may fare worse before it is returned. A new release has 5; 100 is never.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tolerance: Option<u32>,
    /// Needed to switch a release on that was returned.
    #[serde(default)]
    pub again: bool,
    /// Forget the release and its buckets. Takes no other field.
    #[serde(default)]
    pub remove: bool,
}

impl SetRelease {
    /// Returns the change of the map. `seed` is taken if there is no release yet.
    pub fn onto(&self, known: Option<&PutRelease>, seed: [u8; 16]) -> Result<PutRelease, Problem> {
        let name = &self.name;
        let behaviour = Behaviour::of(name)
            .ok_or_else(|| Problem::bad_request(format!("name: must be {}", Behaviour::NAMES)))?;
        let mut put = known.cloned().unwrap_or_else(|| PutRelease {
            name: name.clone(),
            seed: seed.to_vec().into(),
            buckets: FIRST_BUCKETS,
            tolerance: FIRST_TOLERANCE,
            ..PutRelease::default()
        });
        if known.is_none() && (self.remove || self.percent == Some(0.0)) {
            // Else a mistyped name would seem to be switched off.
            return Err(Problem::bad_request(format!(
                "name: there is no release {name}"
            )));
        }
        if self.remove {
            return self.removal(put);
        }
        put.buckets = self.percent.map_or(Ok(put.buckets), buckets)?;
        put.value = self.value.unwrap_or(put.value);
        put.tolerance = self.tolerance.unwrap_or(put.tolerance);
        if let Some(channels) = &self.channels {
            put.channels = channels.iter().copied().map(u32::from).collect();
        }
        put.sale_ids = self.event_ids.clone().unwrap_or(put.sale_ids);
        check(&put, behaviour)?;
        let returned = std::mem::take(&mut put.returned);
        if !returned.is_empty() && put.buckets > 0 && !self.again {
            let why = format!(
                "{name} was returned ({returned}): say `again` to switch it on all the same"
            );
            return Err(Problem::new(Reason::Conflict, why));
        }
        Ok(put)
    }

    fn removal(&self, put: PutRelease) -> Result<PutRelease, Problem> {
        let alone = SetRelease {
            name: self.name.clone(),
            remove: true,
            ..SetRelease::default()
        };
        if *self != alone {
            return Err(Problem::bad_request("remove: takes no field but the name"));
        }
        Ok(PutRelease {
            is_removed: true,
            ..put
        })
    }
}

fn buckets(percent: f64) -> Result<u32, Problem> {
    let buckets = (percent * 100.0).round();
    if !(0.0..=100.0).contains(&percent) || (buckets - percent * 100.0).abs() > 1e-6 {
        let why = format!("percent: must be 0 to 100 in steps of 0.01, is {percent}");
        return Err(Problem::bad_request(why));
    }
    Ok(buckets as u32)
}

fn check(put: &PutRelease, behaviour: Behaviour) -> Result<(), Problem> {
    let (values, meaning) = behaviour.values();
    let why = if !values.contains(&put.value) {
        format!(
            "value: must be {meaning}, {} to {}",
            values.start(),
            values.end()
        )
    } else if put.tolerance > 100 {
        format!("tolerance: must be 0 to 100, is {}", put.tolerance)
    } else if put.channels.len().max(put.sale_ids.len()) > LISTED_MAX {
        format!("channels and event_ids: may be {LISTED_MAX} each")
    } else {
        return Ok(());
    };
    Err(Problem::bad_request(why))
}
