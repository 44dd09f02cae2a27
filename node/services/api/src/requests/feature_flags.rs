//! The request that enables a feature flag for a share of the buyers. The API and the log call a flag a *release*.

use onsale_log::v1::PutRelease;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::feature_flags::Behaviour;
use crate::problem::{Problem, Reason, invalid};

const LIST_LEN_MAX: usize = 100;
/// One bucket is 0.01% of the buyers.
const DEFAULT_BUCKETS: u32 = 100;
const DEFAULT_TOLERANCE: u32 = 5;

/// Creates, changes or removes a feature flag. Omitted fields are unchanged.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetRelease {
    /// `hold-time`, `join-challenge`, or a name that starts with `shop-` for a shop's own flag.
    pub name: String,
    /// The percentage of buyers, from 0 to 100 in steps of 0.01. Defaults to 1 for a new flag.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub percent: Option<f64>,
    /// The hold time in seconds, the proof-of-work difficulty in bits, or any number for a shop's flag.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<u32>,
    /// Limits the flag to these sales channels. Empty means all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub channels: Option<Vec<u16>>,
    /// Limits the flag to these events. Empty means all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub event_ids: Option<Vec<u64>>,
    /// How many percentage points worse its buyers' requests may perform before the flag is rolled back. Defaults to 5
    /// for a new flag. 100 disables rollback.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tolerance: Option<u32>,
    /// Required to enable a flag that was rolled back.
    #[serde(default)]
    pub again: bool,
    /// Removes the flag and its assignment of buyers. Cannot be combined with any field except `name`.
    #[serde(default)]
    pub remove: bool,
}

impl SetRelease {
    /// Applies the request to the existing flag, and returns the record for the cluster map. `seed` is only used for a
    /// new flag.
    pub fn apply_to(&self, existing: Option<&PutRelease>, seed: [u8; 16]) -> Result<PutRelease, Problem> {
        let name = &self.name;
        let behaviour =
            Behaviour::of(name).ok_or_else(|| Problem::bad_request(format!("name: must be {}", Behaviour::NAMES)))?;
        let mut put = existing.cloned().unwrap_or_else(|| PutRelease {
            name: name.clone(),
            seed: seed.to_vec().into(),
            buckets: DEFAULT_BUCKETS,
            tolerance: DEFAULT_TOLERANCE,
            ..PutRelease::default()
        });
        if existing.is_none() && (self.remove || self.percent == Some(0.0)) {
            // Otherwise, disabling a flag under a mistyped name would appear to succeed.
            return invalid(format!("name: there is no feature flag {name}"));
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
        if let Some(event_ids) = &self.event_ids {
            put.sale_ids = event_ids.clone();
        }
        check(&put, behaviour)?;
        let rollback_reason = std::mem::take(&mut put.returned);
        if !rollback_reason.is_empty() && put.buckets > 0 && !self.again {
            let detail = format!(
                "{name} was rolled back ({rollback_reason}): pass --again (`again` in the API) to enable it anyway"
            );
            return Err(Problem::new(Reason::Conflict, detail).permanent());
        }
        Ok(put)
    }

    fn removal(&self, put: PutRelease) -> Result<PutRelease, Problem> {
        let expected = SetRelease { name: self.name.clone(), remove: true, ..SetRelease::default() };
        if *self != expected {
            return invalid("remove: cannot be combined with any field except name");
        }
        Ok(PutRelease { is_removed: true, ..put })
    }
}

fn buckets(percent: f64) -> Result<u32, Problem> {
    let buckets = (percent * 100.0).round();
    if !(0.0..=100.0).contains(&percent) || (buckets - percent * 100.0).abs() > 1e-6 {
        return invalid(format!("percent: must be 0 to 100 in steps of 0.01, not {percent}"));
    }
    Ok(buckets as u32)
}

fn check(put: &PutRelease, behaviour: Behaviour) -> Result<(), Problem> {
    let (values, meaning) = behaviour.values();
    let detail = if !values.contains(&put.value) {
        format!("value: must be {meaning}, {} to {}", values.start(), values.end())
    } else if put.tolerance > 100 {
        format!("tolerance: must be 0 to 100, not {}", put.tolerance)
    } else if put.channels.len().max(put.sale_ids.len()) > LIST_LEN_MAX {
        format!("channels and event_ids: each can have at most {LIST_LEN_MAX} entries")
    } else {
        return Ok(());
    };
    invalid(detail)
}
