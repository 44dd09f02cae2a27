//! Gradual releases for operators: their list, and each step as a change of the cluster map.

use std::time::Duration;

use cluster::map::{Map, MapRejection, RELEASES_MAX};
use cluster::node::MapFailure;
use domain::Feature;
use onsale_api::operation::Answer;
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests::SetRelease;
use onsale_api::responses::{ReleaseList, ReleaseView};
use proto::log::v1::PutRelease;
use proto::log::v1::map_change::Change;
use ring::rand::{SecureRandom as _, SystemRandom};

use crate::Admin;
use crate::refusals::map_failed;

/// A step that was made from an old copy of the map is made again, once the copy has moved on.
const ATTEMPTS: usize = 3;
const CATCH_UP_MAX: Duration = Duration::from_secs(2);

impl Admin {
    pub fn list_releases(&self) -> ReleaseList {
        let (map, in_force) = (
            self.parts.cluster.map(),
            self.parts.gateway.releases().all(),
        );
        let releases = map.releases.values().map(|put| {
            let here = in_force.iter().find(|release| release.put == *put);
            let window = here.and_then(|release| release.last_window());
            let returned = Some(put.returned.clone()).filter(|why| !why.is_empty());
            let state = match (&returned, put.buckets) {
                (Some(_), _) => "returned",
                (None, 0) => "off",
                (None, _) => "on",
            };
            ReleaseView {
                name: put.name.clone(),
                state: state.into(),
                percent: f64::from(put.buckets) / 100.0,
                value: put.value,
                channels: put.channels.clone(),
                event_ids: put.sale_ids.clone(),
                tolerance: put.tolerance,
                returned,
                on: window.map(|[_, on]| on),
                off: window.map(|[off, _]| off),
            }
        });
        ReleaseList {
            node_id: self.parts.cluster.node_id(),
            releases: releases.collect(),
        }
    }

    pub async fn set_release(&self, asked: SetRelease) -> Answer<ReleaseList> {
        self.require_feature(Feature::FeatureFlags)?;
        let cluster = &self.parts.cluster;
        for _ in 0..ATTEMPTS {
            let map = cluster.map();
            let change = Change::PutRelease(step(&map, &asked)?);
            match cluster.change_map(change).await {
                Ok(_) => return Ok(self.list_releases()),
                Err(MapFailure::Rejected(MapRejection::EpochMoved)) => {
                    let mut versions = cluster.map_version();
                    let moved = versions.wait_for(|version| *version > map.version);
                    let _in_time = tokio::time::timeout(CATCH_UP_MAX, moved).await.is_ok();
                }
                Err(failure) => return Err(map_failed(failure)),
            }
        }
        let why = "another request is changing this feature flag. Check its state and try again";
        Err(Problem::new(Reason::Conflict, why).into())
    }
}

/// Makes the change, and refuses one that names what the cluster does not have.
fn step(map: &Map, asked: &SetRelease) -> Result<PutRelease, Problem> {
    let mut seed = [0; 16];
    let drawn = SystemRandom::new().fill(&mut seed);
    drawn.map_err(|_| {
        Problem::new(
            Reason::Internal,
            "the system's random number generator failed",
        )
    })?;
    let known = map.releases.get(&asked.name);
    let put = asked.onto(known, seed)?;
    if known.is_none() && map.releases.len() >= RELEASES_MAX {
        let why =
            format!("the limit of {RELEASES_MAX} feature flags has been reached. Remove one first");
        return Err(Problem::new(Reason::Conflict, why));
    }
    let mut events = asked.event_ids.iter().flatten();
    if let Some(event) = events.find(|event| !map.sales.contains_key(event)) {
        return Err(Problem::unknown_event(*event));
    }
    let is_used = |channel: &u16| map.partners.values().any(|it| it.channel == *channel);
    if let Some(channel) = asked.channels.iter().flatten().find(|it| !is_used(it)) {
        let why = format!("channels: no partner sells through channel {channel}");
        return Err(Problem::bad_request(why));
    }
    Ok(put)
}
