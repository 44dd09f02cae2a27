//! Operators' commands that are longer than a command record may be. They go into the log as documents, on the
//! node that leads the sale; and what may not be proposed before the cluster's upgrade is finished.

use actors::calls::one_answer;
use actors::codec::document;
use cluster::level::{self, Level};
use domain::Feature;
use domain::command::Request;
use domain::rules::SaleRules;
use onsale_api::operation::Answer;
use onsale_api::problem::{Problem, Reason};
use prost::Message as _;
use tokio::time::Instant;

use crate::Admin;
use crate::commands::{ANSWER_GRACE, Carried, TRY_LIMIT, carried};

/// Bytes of an entry beside its document.
const AROUND_BYTES: usize = 128;

impl Admin {
    /// Decides a command that fits no record.
    pub(crate) async fn decide_document(
        &self,
        event_id: u64,
        request: &Request<'_>,
    ) -> Answer<Carried> {
        self.require_feature(Feature::Documents)?;
        let handle = self.leading_replica(event_id)?;
        let too_long = |_| {
            Problem::new(
                Reason::TooLarge,
                "the request contains too many items. Split it into smaller requests",
            )
        };
        let mut document = document::to_proto(request).map_err(too_long)?;
        document.byline = self.byline().unwrap_or_default();
        let (bytes, max) = (document.encoded_len(), self.parts.cluster.entry_bytes_max());
        if bytes + AROUND_BYTES > max {
            let why = "the request exceeds the maximum size of a log entry. Select fewer seats at \
                 a time";
            let problem = Problem::new(Reason::TooLarge, why);
            return Err(problem.with("bytes", bytes).with("max", max).into());
        }
        let deadline = Instant::now() + TRY_LIMIT;
        let (answers, reply) = one_answer();
        handle.import(document, answers, deadline);
        let decided = reply.by(deadline + ANSWER_GRACE).await;
        Ok(carried(event_id, request.key, decided)?)
    }

    /// Refuses rules that older versions of onsale would pass over.
    pub(crate) fn must_know(&self, rules: &SaleRules) -> Result<(), Problem> {
        match rules.shared_buyers {
            true => self.require_feature(Feature::BuyersPerPartner),
            false => Ok(()),
        }
    }

    /// Returns whether the cluster's log level has a feature.
    pub(crate) fn has_feature(&self, feature: Feature) -> bool {
        feature.is_active_at(self.parts.cluster.map().log_level())
    }

    /// Refuses a feature until the upgrade that brings it is finished.
    #[doc(hidden)]
    pub fn require_feature(&self, feature: Feature) -> Result<(), Problem> {
        self.must_have_reached(feature.level())
    }

    /// Refuses what older versions of onsale cannot read, as long as a node may go back to one.
    pub fn must_have_reached(&self, level: Level) -> Result<(), Problem> {
        let reached = self.parts.cluster.map().log_level();
        if reached >= level {
            return Ok(());
        }
        let why = format!(
            "this feature requires onsale {}, and the cluster's upgrade to it is not \
             finished. Run `onsale ctl upgrade` to see which nodes are missing, then \
             `onsale ctl upgrade finish`",
            level::release(level)
        );
        Err(Problem::new(Reason::UpgradeUnfinished, why)
            .with("log_level", reached)
            .with("needs_log_level", level))
    }
}
