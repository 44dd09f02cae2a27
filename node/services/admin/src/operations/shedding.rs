//! Manual overrides of shedding and breakers. They stand in the cluster map, which every node follows.

use domain::Feature;
use onsale_api::operation::Answer;
use onsale_api::problem::Problem;
use onsale_api::responses::{BreakerList, BreakerView, Shedding};
use onsale_api::shedding::Class;
use onsale_api::timestamp;
use onsale_auth::breaker::Standing;
use proto::log::v1::PutBrake;
use proto::log::v1::map_change::Change;

use crate::Admin;
use crate::refusals::map_failed;

impl Admin {
    pub fn read_shedding(&self) -> Shedding {
        let brake = self.brake("");
        Shedding {
            by_hand: brake.as_ref().and_then(|brake| Class::at(brake.classes)),
            until: brake.as_ref().map(end),
            node_id: self.parts.cluster.node_id(),
            by_pressure: self.parts.shedder.by_pressure(),
        }
    }

    /// Takes the last class and the seconds; `None` ends the shedding.
    pub async fn shed(&self, asked: Option<(Class, u32)>) -> Answer<Shedding> {
        let (class, for_s) = asked.unzip();
        let classes = class.map_or(0, Class::depth);
        self.put_brake(String::new(), classes, for_s).await?;
        Ok(self.read_shedding())
    }

    pub fn list_breakers(&self) -> BreakerList {
        let all = self.parts.breakers.all().into_iter();
        let breakers = all.map(|(name, (_, breaker))| {
            // So that the answer to a change shows it.
            let map = self.parts.cluster.map();
            breaker.follow(map.brakes.get(&name), self.confirmed_ms());
            let state = breaker.standing();
            let brake = self.brake(&name).filter(|_| state == Standing::HeldOpen);
            BreakerView {
                name,
                state,
                until: brake.as_ref().map(end),
                failures: breaker.failures(),
                deferred: breaker.deferred(),
            }
        });
        BreakerList {
            node_id: self.parts.cluster.node_id(),
            breakers: breakers.collect(),
        }
    }

    pub async fn set_breaker(&self, name: String, open_for_s: Option<u32>) -> Answer<BreakerList> {
        let known: Vec<String> = self.parts.breakers.all().into_keys().collect();
        if !known.contains(&name) {
            let why = format!(
                "name: must be one of this node's circuit breakers: [{}]",
                known.join(", ")
            );
            return Err(Problem::bad_request(why).into());
        }
        self.put_brake(name, 0, open_for_s).await?;
        Ok(self.list_breakers())
    }

    /// Returns a brake that has not ended.
    fn brake(&self, breaker: &str) -> Option<PutBrake> {
        let map = self.parts.cluster.map();
        let brake = map.brakes.get(breaker).cloned();
        brake.filter(|brake| self.confirmed_ms() < brake.until_ms)
    }

    async fn put_brake(&self, breaker: String, classes: u8, for_s: Option<u32>) -> Answer<()> {
        self.require_feature(Feature::LoadShedding)?;
        let set_at_ms = self.confirmed_ms();
        let change = Change::PutBrake(PutBrake {
            breaker,
            classes: classes.into(),
            set_at_ms,
            until_ms: for_s.map_or(0, |for_s| set_at_ms + u64::from(for_s) * 1_000),
        });
        let changed = self.parts.cluster.change_map(change).await;
        changed.map(drop).map_err(map_failed)
    }
}

fn end(brake: &PutBrake) -> String {
    timestamp::show(i64::try_from(brake.until_ms / 1_000 * 1_000).unwrap_or(0))
}
