//! Attributes commands to their caller, and records calls, unsafe choices and disclosures in the audit log.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bytes::Bytes;
use futures::future::{BoxFuture, try_join_all};
use futures::{FutureExt as _, StreamExt as _, stream};
use onsale_api::call::{Answer, Refusal};
use onsale_api::problem::{Problem, Reason};
use onsale_cluster::author;
use onsale_cluster::node::MapFailure;
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_domain::command::Service;
use onsale_domain::orders::vault::DisclosureKind;
use onsale_engine::outages::PATIENCE;
use onsale_log::v1::ExtendTrail;
use onsale_log::v1::map_change::Change;
use onsale_map::GroupId;
use tokio::time::timeout;

use crate::LocalNode;

/// A page goes on without a group that has recorded none of its reads for this long.
const GROUP_SILENCE_MAX: Duration = Duration::from_secs(3);
const CONCURRENT_READS_PER_GROUP: usize = 8;

impl LocalNode {
    /// Returns the encoded audit principal of the current request, if a person made it.
    pub fn principal(&self) -> Option<Bytes> {
        author::audit_record(self.map().log_level())
    }

    /// Returns whether this node knows a key or a log-in name.
    pub fn has_key(&self, key_id: &str) -> bool {
        self.map().keys.contains_key(key_id)
    }

    /// Records the current request in the audit log, with an otherwise empty change.
    pub async fn record_call(&self) -> Result<(), MapFailure> {
        let empty = Change::ExtendTrail(ExtendTrail::default());
        self.parts.cluster.change_map(empty).await?;
        Ok(())
    }

    /// Records a read of personal data in the audit log. Call this before showing the data.
    pub async fn audit_read(&self, event_id: SaleId, reading: DisclosureKind) -> Answer<()> {
        let note = Service::NoteReading { reading, numbers: Vec::new() };
        self.run_service(event_id, IdempotencyKey::NONE, note).await.map(drop)
    }

    /// Like `audit_read`, for a page that spans events. A replica can supply data while its group has no quorum to
    /// record the read, so this returns the events that could not be recorded. Their personal data must not be shown.
    pub fn audit_reads(
        &self,
        events: BTreeSet<SaleId>,
        reading: DisclosureKind,
    ) -> BoxFuture<'_, Answer<BTreeSet<SaleId>>> {
        let (map, mut by_group) = (self.map(), BTreeMap::<Option<GroupId>, BTreeSet<SaleId>>::new());
        for id in events {
            by_group.entry(map.sales.get(&id.0).map(|it| it.group)).or_default().insert(id);
        }
        let groups =
            Vec::from_iter(by_group.into_iter().map(|(group, ids)| self.audit_in_group(group, ids, reading).boxed()));
        Box::pin(async move { Ok(try_join_all(groups).await?.into_iter().flatten().collect()) })
    }

    async fn audit_in_group(
        &self,
        group: Option<GroupId>,
        mut pending: BTreeSet<SaleId>,
        reading: DisclosureKind,
    ) -> Answer<BTreeSet<SaleId>> {
        let is_down = group.is_some_and(|group| self.parts.cluster.is_down(group));
        let patience = if is_down { PATIENCE } else { GROUP_SILENCE_MAX };
        let mut notes = Vec::new();
        for &id in &pending {
            notes.push(async move { (id, self.audit_read(id, reading).await) }.boxed());
        }
        let mut outcomes = stream::iter(notes).buffer_unordered(CONCURRENT_READS_PER_GROUP).boxed();
        while let Ok(Some((id, outcome))) = timeout(patience, outcomes.next()).await {
            match outcome {
                Ok(()) => {
                    pending.remove(&id);
                }
                Err(Refusal::Problem(problem)) if problem.is(Reason::NoLeader) => break,
                Err(Refusal::Problem(problem)) if is_unavailable(&problem) => {}
                Err(refusal) => return Err(refusal),
            }
        }
        Ok(pending)
    }

    /// Makes a change whose audit record names the unsafe `choices` in it, if there are any.
    pub async fn choose_unsafely<T>(&self, organiser: &str, choices: &[&str], change: BoxFuture<'_, T>) -> T {
        if choices.is_empty() {
            return change.await;
        }
        let values = format!("unsafe choice: {}", choices.join("; "));
        author::scope(author::with_values(organiser, values, self.map().log_level()), change).await
    }
}

/// Returns whether the event cannot take a command at the moment.
fn is_unavailable(problem: &Problem) -> bool {
    use Reason::{DeadlinePassed, NotReady, SaleFrozen};
    problem.is_transient() || [DeadlinePassed, NotReady, SaleFrozen].into_iter().any(|reason| problem.is(reason))
}
