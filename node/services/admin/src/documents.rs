//! Sends commands that are too long for a command record. The sale's leader writes each to the log as a *document*,
//! which has an entry of its own.
//!
//! Also refuses features that the cluster's log level does not allow until an upgrade is finished.

use onsale_actors::calls::reply_channel;
use onsale_actors::codec::document;
use onsale_api::call::Answer;
use onsale_api::problem::{Problem, Reason};
use onsale_core::ids::SaleId;
use onsale_domain::command::Request;
use onsale_map::level;
use onsale_map::level::Level;
use prost::Message as _;
use tokio::time::Instant;

use crate::LocalNode;
use crate::commands::{ANSWER_GRACE, Executed, RETRY_TIMEOUT, to_result, too_long};

/// The size of a log entry apart from its document.
const ENTRY_OVERHEAD: usize = 128;

impl LocalNode {
    pub(crate) async fn submit_document(&self, event_id: SaleId, request: &Request<'_>) -> Answer<Executed> {
        let handle = self.leading_replica(event_id)?;
        let mut document = document::to_proto(request).map_err(|_| too_long())?;
        document.principal = self.principal().unwrap_or_default();
        let (bytes, max) = (document.encoded_len(), self.parts.cluster.entry_bytes_max());
        if bytes + ENTRY_OVERHEAD > max {
            let reason = "the request exceeds the maximum size of a log entry. Select fewer seats at a time";
            let problem = Problem::new(Reason::TooLarge, reason);
            return Err(problem.with("bytes", bytes).with("max", max).into());
        }
        let deadline = Instant::now() + RETRY_TIMEOUT;
        let (answers, reply) = reply_channel();
        handle.import(document, answers, deadline);
        let outcome = reply.wait_until(deadline + ANSWER_GRACE).await;
        Ok(to_result(event_id, request.key, outcome)?)
    }

    /// Fails below a log level, while a node may still be rolled back to a version that cannot read that level.
    pub fn require_level(&self, level: Level) -> Result<(), Problem> {
        let current = self.map().log_level();
        if current >= level {
            return Ok(());
        }
        let reason = format!(
            "this feature requires onsale {}, and the cluster's upgrade to it is not \
             finished. Run `onsale ctl upgrade` to see which nodes are missing, then `onsale ctl upgrade finish`",
            level::first_release(level)
        );
        Err(Problem::new(Reason::UpgradeUnfinished, reason).with("log_level", current).with("needs_log_level", level))
    }
}
