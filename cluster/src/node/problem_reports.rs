//! Shares the problems that each node has detected with its peers. The reports travel with gossip, because that works
//! without a quorum or disk space.

use std::collections::BTreeMap;

use onsale_log::peer::v1::ProblemReport;
use onsale_map::{CollectMap as _, NodeId};

use super::Cluster;
use crate::mutex::lock;

impl Cluster {
    pub fn update_problem_report(&self, update: impl FnOnce(&mut ProblemReport)) {
        let mut report = lock(&self.inner.problems);
        update(report.get_or_insert_default());
    }

    /// Returns the reports of this node and of the peers heard recently. Versions before 0.4 send none.
    pub fn problem_reports(&self) -> BTreeMap<NodeId, ProblemReport> {
        let own = self.inner.problems.lock().ok().and_then(|it| it.clone());
        let peers = self.inner.live_outlooks().filter_map(|(node, outlook)| Some((node, outlook.problems?)));
        peers.chain(own.map(|report| (self.node_id(), report))).collect_map()
    }
}
