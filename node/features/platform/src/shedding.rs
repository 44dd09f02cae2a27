//! Lets operators override load shedding and circuit breakers. Each override (`PutBrake`) is stored in the cluster map,
//! so it applies to every node.

use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operations::platform::shedding::{GetShedding, ListBreakers, OverrideBreaker, OverrideShedding};
use onsale_api::problem::Problem;
use onsale_api::responses::{BreakerList, BreakerView, Shedding};
use onsale_api::shedding::Class;
use onsale_api::timestamp;
use onsale_auth::breaker::BreakerState;
use onsale_log::v1::PutBrake;
use onsale_log::v1::map_change::Change;

use crate::PlatformAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, PlatformAdmin>) {
    routes.add(PlatformAdmin::get_shedding);
    routes.add(PlatformAdmin::shed);
    routes.add(PlatformAdmin::list_breakers);
    routes.add(PlatformAdmin::set_breaker);
}

impl PlatformAdmin {
    async fn get_shedding(&self, _: &Call, _: GetShedding) -> Answer<Shedding> {
        Ok(self.read_shedding())
    }

    fn read_shedding(&self) -> Shedding {
        let manual = self.active_override("");
        Shedding {
            by_hand: manual.as_ref().and_then(|manual| Class::from_depth(manual.classes)),
            until: manual.as_ref().map(expiry),
            node_id: self.node.parts.cluster.node_id(),
            by_pressure: self.node.parts.shedder.by_pressure(),
        }
    }

    /// Sheds all request classes up to the given one, for a number of seconds. Without a class, it ends the override.
    async fn shed(&self, _: &Call, OverrideShedding { body }: OverrideShedding) -> Answer<Shedding> {
        let (class, for_s) = body.checked()?.unzip();
        self.put_override(String::new(), class.map_or(0, Class::depth), for_s).await?;
        Ok(self.read_shedding())
    }

    async fn list_breakers(&self, _: &Call, _: ListBreakers) -> Answer<BreakerList> {
        Ok(self.read_breakers())
    }

    fn read_breakers(&self) -> BreakerList {
        let all = self.node.parts.breakers.all().into_iter();
        let breakers = all.map(|(name, (_, breaker))| {
            // Apply the map now, so that the response to a change already shows it.
            let map = self.node.map();
            breaker.apply_override(map.overrides.get(&name), self.node.confirmed_ms());
            let state = breaker.current_state();
            let manual = self.active_override(&name).filter(|_| state == BreakerState::HeldOpen);
            BreakerView {
                name,
                state,
                until: manual.as_ref().map(expiry),
                failures: breaker.failures(),
                deferred: breaker.deferred(),
            }
        });
        BreakerList { node_id: self.node.parts.cluster.node_id(), breakers: breakers.collect() }
    }

    async fn set_breaker(&self, _: &Call, OverrideBreaker { body }: OverrideBreaker) -> Answer<BreakerList> {
        let (name, open_for_s) = body.checked()?;
        let names: Vec<String> = self.node.parts.breakers.all().into_keys().collect();
        if !names.contains(&name) {
            let reason = format!("name: must be one of this node's circuit breakers: [{}]", names.join(", "));
            return Err(Problem::bad_request(reason).into());
        }
        self.put_override(name, 0, open_for_s).await?;
        Ok(self.read_breakers())
    }

    /// Returns the unexpired override of a breaker, or that of load shedding if the name is empty.
    fn active_override(&self, breaker: &str) -> Option<PutBrake> {
        let map = self.node.map();
        let manual = map.overrides.get(breaker).cloned();
        manual.filter(|manual| self.node.confirmed_ms() < manual.until_ms)
    }

    /// Overrides a breaker, or load shedding if the name is empty. Without a duration, it ends the override.
    async fn put_override(&self, breaker: String, classes: u8, for_s: Option<u32>) -> Answer<()> {
        let set_at_ms = self.node.confirmed_ms();
        let change = Change::PutBrake(PutBrake {
            breaker,
            classes: classes.into(),
            set_at_ms,
            until_ms: for_s.map_or(0, |for_s| set_at_ms + u64::from(for_s) * 1_000),
            is_disabled: false,
        });
        self.node.change_map(change).await
    }
}

fn expiry(manual: &PutBrake) -> String {
    timestamp::format(i64::try_from(manual.until_ms / 1_000 * 1_000).unwrap_or(0))
}
