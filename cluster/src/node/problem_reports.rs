//! Carries each node's report of its problems with gossip, which needs neither a quorum nor disk space.

use std::collections::BTreeMap;

use onsale_log::peer::v1::ProblemReport;
use onsale_map::{CollectMap as _, NodeId};

use super::Cluster;
use crate::mutex::lock;

impl Cluster {
    /// Changes the report that this node gives its peers.
    pub fn update_problem_report(&self, update: impl FnOnce(&mut ProblemReport)) {
        let mut report = lock(&self.inner.problems);
        update(report.get_or_insert_default());
    }

    /// Returns the reports of this node and of the peers heard recently. Versions before 0.4 send none.
    pub fn problem_reports(&self) -> BTreeMap<NodeId, ProblemReport> {
        let own = self.inner.problems.lock().ok().and_then(|it| it.clone());
        let alive = self.inner.alive();
        // An outlook is the status that a peer last reported through gossip.
        let outlooks = self.inner.gossip.outlooks().into_iter();
        outlooks
            .filter(|(node, _)| alive.contains(node))
            .filter_map(|(node, (_, outlook))| Some((node, outlook.problems?)))
            .chain(own.map(|report| (self.node_id(), report)))
            .collect_map()
    }
}
