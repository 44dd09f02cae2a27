//! Lists and changes feature flags, which the API calls *releases*. Each step of a rollout is a change to the cluster
//! map.

use std::time::Duration;

use onsale_admin::refusals::{conflict, internal, map_change_failed};
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operations::platform::feature_flags::{ListFeatureFlags, SetFeatureFlag};
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests::SetRelease;
use onsale_api::responses::{ReleaseList, ReleaseView};
use onsale_cluster::node::MapFailure;
use onsale_core::ids::SaleId;
use onsale_log::v1::PutRelease;
use onsale_log::v1::map_change::Change;
use onsale_map::{FEATURE_FLAGS_MAX, Map, MapRejection};
use ring::rand::{SecureRandom as _, SystemRandom};

use crate::PlatformAdmin;

/// A change that was based on a stale map is retried after the map has caught up.
const ATTEMPTS: usize = 3;
const CATCH_UP_MAX: Duration = Duration::from_secs(2);

pub(crate) fn routes(routes: &mut Routes<'_, PlatformAdmin>) {
    routes.add(PlatformAdmin::list_feature_flags);
    routes.add(PlatformAdmin::set_feature_flag);
}

impl PlatformAdmin {
    async fn list_feature_flags(&self, _: &Call, _: ListFeatureFlags) -> Answer<ReleaseList> {
        Ok(self.read_feature_flags())
    }

    fn read_feature_flags(&self) -> ReleaseList {
        let (map, active) = (self.node.map(), self.node.parts.gateway.feature_flags().all());
        let releases = map.feature_flags.values().map(|put| {
            let local = active.iter().find(|flag| flag.put == *put);
            // The latest measurements of calls with the flag off and on.
            let window = local.and_then(|flag| flag.last_window());
            let rollback = Some(put.returned.clone()).filter(|reason| !reason.is_empty());
            // `buckets` is the share of traffic in hundredths of a percent. "returned" means rolled back.
            let state = match (&rollback, put.buckets) {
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
                returned: rollback,
                on: window.map(|[_, on]| on),
                off: window.map(|[off, _]| off),
            }
        });
        ReleaseList { node_id: self.node.parts.cluster.node_id(), releases: releases.collect() }
    }

    async fn set_feature_flag(&self, _: &Call, SetFeatureFlag { body }: SetFeatureFlag) -> Answer<ReleaseList> {
        let cluster = &self.node.parts.cluster;
        for _ in 0..ATTEMPTS {
            let map = cluster.map();
            let change = Change::PutRelease(build_change(&map, &body)?);
            match cluster.change_map(change).await {
                Ok(_) => return Ok(self.read_feature_flags()),
                Err(MapFailure::Rejected(MapRejection::EpochMoved)) => {
                    let mut versions = cluster.map_version();
                    let newer = versions.wait_for(|version| *version > map.version);
                    let _in_time = tokio::time::timeout(CATCH_UP_MAX, newer).await.is_ok();
                }
                Err(failure) => return Err(map_change_failed(failure)),
            }
        }
        Err(conflict("another request is changing this feature flag. Check its state and try again"))
    }
}

fn build_change(map: &Map, request: &SetRelease) -> Result<PutRelease, Problem> {
    let mut seed = [0; 16];
    SystemRandom::new().fill(&mut seed).map_err(|_| internal("the system's random number generator failed"))?;
    let existing = map.feature_flags.get(&request.name);
    let put = request.apply_to(existing, seed)?;
    if existing.is_none() && map.feature_flags.len() >= FEATURE_FLAGS_MAX {
        let reason = format!("the limit of {FEATURE_FLAGS_MAX} feature flags has been reached. Remove one first");
        return Err(Problem::new(Reason::Conflict, reason).permanent());
    }
    let mut events = request.event_ids.iter().flatten();
    if let Some(event) = events.find(|event| !map.sales.contains_key(*event)) {
        return Err(Problem::unknown_event(SaleId(*event)));
    }
    let is_used = |channel: &u16| map.partners.values().any(|it| it.channel == *channel);
    if let Some(channel) = request.channels.iter().flatten().find(|it| !is_used(it)) {
        return Err(Problem::bad_request(format!("channels: no partner sells through channel {channel}")));
    }
    Ok(put)
}
