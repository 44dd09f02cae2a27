//! The cluster's log level for operators: who is missing, and raising it.

use cluster::{Levels, RaiseFailure};
use onsale_api::operation::Answer;
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::{Upgrade, UpgradedNode};

use crate::Admin;
use crate::refusals::map_failed;

const LOG_TARGET: &str = "onsale::serve::admin::upgrade";

impl Admin {
    pub async fn read_upgrade(&self) -> Upgrade {
        view(&self.parts.cluster.ask_levels().await)
    }

    pub async fn raise_level(&self) -> Answer<Upgrade> {
        match self.parts.cluster.raise_level().await {
            Ok(level) => tracing::info!(target: LOG_TARGET, level, "the upgrade is finished"),
            Err(RaiseFailure::Map(failure)) => return Err(map_failed(failure)),
            Err(missing @ RaiseFailure::Missing { .. }) => {
                return Err(Problem::new(Reason::Conflict, missing.to_string()).into());
            }
        }
        Ok(self.read_upgrade().await)
    }
}

fn view(levels: &Levels) -> Upgrade {
    let (highest, missing) = (levels.highest(), levels.missing());
    let nodes = levels.known.iter().map(|(node, knows)| UpgradedNode {
        node_id: *node,
        knows_log_level: *knows,
        missing: match (missing.contains_key(node), knows) {
            (false, _) => String::new(),
            (true, None) => "it does not answer".into(),
            (true, Some(_)) => "it runs an older version of onsale".into(),
        },
    });
    Upgrade {
        log_level: levels.reached,
        highest_log_level: highest,
        finished: levels.reached == highest,
        nodes: nodes.collect(),
    }
}
