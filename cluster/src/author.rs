//! Attributes log entries to the person who caused them. The HTTP API sets a task-local author for each request, and
//! every proposal copies its audit record (a `Byline`) into the entry. Handlers therefore cannot forget to pass it on.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use onsale_log::v1::map_change::Change;
use onsale_log::v1::{AuditRecord, Byline};
use onsale_map::level;
use onsale_map::level::Level;
use prost::Message as _;

/// The first log level at which entries may name their author.
pub const LEVEL: Level = level::AUDIT_LOG;

#[derive(Debug)]
pub struct Author {
    record: Bytes,
    is_recorded: AtomicBool,
}

tokio::task_local! {
    static CURRENT: Option<Arc<Author>>;
}

impl Author {
    pub fn new(record: &Byline) -> Arc<Author> {
        Arc::new(Author { record: record.encode_to_vec().into(), is_recorded: AtomicBool::new(false) })
    }

    /// Returns the same author, for the record of a call that may or may not have taken effect.
    pub fn with_unknown_outcome(&self) -> Arc<Author> {
        Author::new(&Byline { is_outcome_unknown: true, ..Byline::decode(self.record.clone()).unwrap_or_default() })
    }

    /// Returns the encoded `Byline`, without counting it as recorded.
    pub fn encoded(&self) -> &[u8] {
        &self.record
    }

    /// Returns whether a proposal carries the audit record, or the request was forwarded to another node.
    pub fn is_recorded(&self) -> bool {
        self.is_recorded.load(Ordering::Acquire)
    }

    pub fn set_recorded(&self) {
        self.is_recorded.store(true, Ordering::Release);
    }
}

/// Runs `work` on behalf of `author`. Spawned tasks do not inherit the author.
pub async fn scope<F: Future>(author: Option<Arc<Author>>, work: F) -> F::Output {
    CURRENT.scope(author, work).await
}

/// Runs a proposal that concerns an organiser but no event, and tags its audit record so that the organiser can find
/// it. Replicas store the record without decoding it, so this needs no new log level.
pub async fn with_organiser<F: Future>(organiser: &str, proposal: F) -> F::Output {
    let author = audit_record(LEVEL).map(|record| {
        Author::new(&Byline { organiser: organiser.into(), ..Byline::decode(record).unwrap_or_default() })
    });
    scope(author, proposal).await
}

/// Returns the current author, with old and new values that the organiser can find. Earlier releases would hash the
/// record without them, so they are omitted until the upgrade is finished.
pub fn with_values(organiser: &str, values: String, cluster_level: Level) -> Option<Arc<Author>> {
    let mut record = Byline::decode(audit_record(LEVEL)?).unwrap_or_default();
    record.organiser = organiser.into();
    if cluster_level >= level::AUDITED_VALUES {
        record.changed_values = values;
    }
    Some(Author::new(&record))
}

/// Returns the encoded audit record for an entry that is about to be proposed. Returns `None` if the task has no
/// author, or the cluster has not reached [`LEVEL`].
pub fn audit_record(cluster_level: Level) -> Option<Bytes> {
    let author = CURRENT.try_with(Clone::clone).ok().flatten();
    let author = author.filter(|_| cluster_level >= LEVEL)?;
    author.set_recorded();
    Some(author.record.clone())
}

/// Drafts the audit record for a change of the map, under the conditions of [`audit_record`].
pub(crate) fn draft(change: &Change, cluster_level: Level) -> Option<AuditRecord> {
    onsale_map::draft_audit_record(change, || audit_record(cluster_level))
}

#[cfg(test)]
mod tests {
    use onsale_log::v1::RevokeKey;

    use super::*;

    #[tokio::test]
    async fn change_has_no_audit_record_at_the_first_level() {
        let author = Author::new(&Byline::default());
        let revoke = Change::RevokeKey(RevokeKey::default());
        assert_eq!(draft(&revoke, LEVEL), None, "there is no author");
        let drafts = async { [level::FIRST, LEVEL].map(|level| draft(&revoke, level)) };
        let [early, later] = scope(Some(author), drafts).await;
        assert_eq!(early, None);
        assert_eq!(later.unwrap().change, "revoke_key");
    }
}
