//! Sends calls over session streams. Real partners send many calls on a stream, but here each call has its own, so that
//! its outcome does not depend on other calls.

use std::collections::HashMap;

use futures::StreamExt as _;
use onsale_map::NodeId;
use onsale_proto::channel::v1 as pb;
use onsale_proto::channel::v1::session_call::Call;
use onsale_proto::channel::v1::session_result::Result as CallResult;
use onsale_proto::channel::v1::session_service_client::SessionServiceClient;
use tonic::{Code, Status};
use tonic_types::{ErrorDetails, StatusExt as _};

use super::Shop;

/// The ID of a stream's only call.
const CALL_ID: u32 = 7;

impl Shop {
    /// Sends any call on a new stream, and waits for its result.
    pub(super) async fn call_in_session(&self, node: NodeId, call: Call) -> Result<pb::SessionDone, Status> {
        let connections = &self.inner.connections;
        let message = pb::SessionRequest {
            calls: vec![pb::SessionCall { call_id: CALL_ID, call: Some(call) }],
            ..pb::SessionRequest::default()
        };
        // Keep the stream open until the response arrives.
        let messages = futures::stream::iter([message]).chain(futures::stream::pending());
        let request = connections.request(messages, self.inner.plan.call_timeout);
        let mut sessions = SessionServiceClient::new(connections.get(node));
        let mut responses = sessions.session(request).await?.into_inner();
        while let Some(response) = responses.message().await? {
            let result = response.results.into_iter().find(|result| result.call_id == CALL_ID);
            if let Some(result) = result.and_then(|result| result.result) {
                return to_unary_result(result);
            }
        }
        Err(Status::unavailable("the stream ended without an answer"))
    }
}

/// Converts a session's result into what a unary call would return.
fn to_unary_result(result: CallResult) -> Result<pb::SessionDone, Status> {
    match result {
        CallResult::Done(done) => Ok(done),
        CallResult::Rejected(rejected) => {
            let mut metadata = rejected.metadata.clone();
            metadata.insert("revision".into(), rejected.revision.to_string());
            let name = rejected.reason().as_str_name();
            let name = name.strip_prefix("REJECTION_REASON_").unwrap_or(name);
            Err(with_reason(name, metadata))
        }
        CallResult::Failed(failed) => {
            let name = failed.reason().as_str_name();
            let name = name.strip_prefix("FAILURE_REASON_").unwrap_or(name);
            Err(with_reason(name, HashMap::new()))
        }
        CallResult::Challenge(body) => {
            let metadata = HashMap::from([
                ("challenge".to_owned(), body.challenge),
                ("hardness".to_owned(), body.hardness.to_string()),
            ]);
            Err(with_reason("CHALLENGE_REQUIRED", metadata))
        }
        CallResult::Status(_) => Err(Status::internal("unexpected queue status")),
        CallResult::Payment(_) => Err(Status::internal("unexpected payment")),
        CallResult::Unknown(_) => Err(with_reason("UNKNOWN_OUTCOME", HashMap::new())),
    }
}

fn with_reason(reason: &str, metadata: HashMap<String, String>) -> Status {
    let details = ErrorDetails::with_error_info(reason, "session", metadata);
    Status::with_error_details(Code::FailedPrecondition, reason, details)
}
