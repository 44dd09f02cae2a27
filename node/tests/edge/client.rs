//! A partner client that can send a call in each of its three forms: as a unary rpc, as a protobuf message nested in a
//! session, or in a session's packed binary encoding.

use std::time::Duration;

use bytes::Bytes;
use onsale_proto::channel::v1::session_call::Call as Nested;
use onsale_proto::channel::v1::session_result::Result as Kind;
use onsale_proto::channel::v1::session_service_client::SessionServiceClient;
use onsale_proto::channel::v1::*;
use onsale_tools::load::call::{Call, Id};
use onsale_tools::load::packed::{Answers, CallHeader, Outcome, Writer};
use onsale_tools::load::unary::{self, Sales};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::Channel;
use tonic::{Code, Status, Streaming};
use tonic_types::StatusExt as _;

use crate::edge::node::Node;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Form {
    Unary,
    Nested,
    Packed,
}

pub const FORMS: [Form; 3] = [Form::Unary, Form::Nested, Form::Packed];

/// The result of a call, independent of its form.
#[derive(Clone, Debug, PartialEq)]
pub enum Reply {
    Done,
    /// The reason, and the retry delay if the node gave one.
    Refused(String, Option<Duration>),
    Unknown,
}

impl Reply {
    #[track_caller]
    pub fn reason(&self) -> &str {
        match self {
            Reply::Refused(reason, _) => reason,
            other => panic!("{other:?}"),
        }
    }

    /// Returns the retry delay, unless it is missing or zero.
    pub fn delay(&self) -> Option<Duration> {
        match self {
            Reply::Refused(_, delay) => delay.filter(|delay| !delay.is_zero()),
            _ => None,
        }
    }
}

/// A partner with one connection.
pub struct Partner {
    pub channel: Channel,
    sales: Sales,
    session: Session,
}

impl Partner {
    pub async fn connect(node: &Node) -> Partner {
        let channel = node.channel().await;
        let service = InterceptedService::new(channel.clone(), node.bearer());
        Partner { session: Session::open(node, channel.clone()).await.unwrap(), sales: Sales::new(service), channel }
    }

    pub async fn call(&mut self, form: Form, event: u64, key: Id, call: &Call) -> Reply {
        match form {
            Form::Unary => match unary::send(self.sales.clone(), event, key, call).await {
                Ok(_) => Reply::Done,
                Err(status) => from_status(&status),
            },
            Form::Nested => {
                let calls = vec![nested(1, event, key, call)];
                self.session.send(calls, Bytes::new()).await;
                self.session.receive(1).await.remove(0).1
            }
            Form::Packed => {
                let mut writer = Writer::default();
                let header = CallHeader { call_id: 1, event, key };
                writer.call(header, call);
                self.session.send(Vec::new(), writer.take()).await;
                self.session.receive(1).await.remove(0).1
            }
        }
    }
}

/// A partner's end of a session.
pub struct Session {
    requests: mpsc::Sender<SessionRequest>,
    responses: Streaming<SessionResponse>,
}

impl Session {
    pub async fn open(node: &Node, channel: Channel) -> Result<Session, Status> {
        let (requests, outgoing) = mpsc::channel(16);
        let request = node.with_key(ReceiverStream::new(outgoing));
        let responses = SessionServiceClient::new(channel).session(request).await?;
        Ok(Session { requests, responses: responses.into_inner() })
    }

    pub async fn send(&self, calls: Vec<SessionCall>, packed: Bytes) {
        let request = SessionRequest { calls, packed };
        self.requests.send(request).await.unwrap();
    }

    /// Waits for `count` replies, and returns each with its call ID.
    pub async fn receive(&mut self, count: usize) -> Vec<(u32, Reply)> {
        let mut replies = Vec::new();
        while replies.len() < count {
            replies.extend(self.receive_some().await);
        }
        assert_eq!(replies.len(), count, "each call is answered once");
        replies
    }

    /// Returns the replies in the next message.
    pub async fn receive_some(&mut self) -> Vec<(u32, Reply)> {
        let response = self.responses.message().await.unwrap();
        let SessionResponse { results, packed } = response.unwrap();
        let packed = Answers::new(&packed).map(|response| {
            let response = response.unwrap();
            (response.call_id, from_packed(&response.outcome))
        });
        results.into_iter().map(from_nested).chain(packed).collect()
    }

    /// Reads until the stream fails, and returns its status.
    pub async fn end(&mut self) -> Status {
        loop {
            match self.responses.message().await {
                Ok(Some(_)) => {}
                Ok(None) => panic!("the stream ended without an error"),
                Err(status) => return status,
            }
        }
    }
}

/// Encodes a call in the nested form.
pub fn nested(call_id: u32, event_id: u64, key: Id, call: &Call) -> SessionCall {
    let bytes = |id: &Id| Bytes::copy_from_slice(id);
    let idempotency_key = bytes(&key);
    let call = match call {
        Call::PlaceHold { pass: _, hold, buyer, ttl_s, lines } => Nested::PlaceHold(PlaceHoldRequest {
            pass_token: String::new(),
            event_id,
            idempotency_key,
            hold_id: bytes(hold),
            buyer: bytes(buyer),
            ttl_s: *ttl_s,
            lines: lines.iter().map(unary::line).collect(),
            ..Default::default()
        }),
        Call::ExtendHold { hold, ttl_s } => Nested::ExtendHold(ExtendHoldRequest {
            event_id,
            idempotency_key,
            hold_id: bytes(hold),
            ttl_s: *ttl_s,
            ..Default::default()
        }),
        Call::ReleaseHold { hold } => Nested::ReleaseHold(ReleaseHoldRequest {
            event_id,
            idempotency_key,
            hold_id: bytes(hold),
            ..Default::default()
        }),
        Call::ConfirmHold { hold, order, payment } => Nested::ConfirmHold(ConfirmHoldRequest {
            event_id,
            idempotency_key,
            hold_id: bytes(hold),
            order_id: bytes(order),
            payment_reference: payment.clone(),
            ..Default::default()
        }),
        Call::CancelOrder { order } => Nested::CancelOrder(CancelOrderRequest {
            event_id,
            idempotency_key,
            order_id: bytes(order),
            ..Default::default()
        }),
    };
    SessionCall { call_id, call: Some(call) }
}

fn from_status(status: &Status) -> Reply {
    let details = status.get_error_details();
    let info = details.error_info().expect("every refusal has a reason");
    if info.reason == "UNKNOWN_OUTCOME" {
        return Reply::Unknown;
    }
    let delay = details.retry_info().and_then(|info| info.retry_delay);
    // Temporary refusals must say when to retry. An exhausted quota shares their status code, but has no delay.
    if matches!(status.code(), Code::ResourceExhausted | Code::Unavailable) && info.reason != "CHANNEL_QUOTA" {
        assert!(delay.is_some(), "{status:?} has no retry delay");
    }
    Reply::Refused(info.reason.clone(), delay)
}

fn from_nested(result: SessionResult) -> (u32, Reply) {
    let reply = match result.result.unwrap() {
        Kind::Done(_) => Reply::Done,
        Kind::Rejected(rejected) => refusal(rejected.reason().as_str_name(), 0),
        Kind::Failed(failed) => refusal(failed.reason().as_str_name(), failed.retry_after_ms),
        Kind::Challenge(_) => refusal("CHALLENGE_REQUIRED", 0),
        Kind::Status(_) | Kind::Payment(_) => panic!("unexpected kind of result"),
        Kind::Unknown(_) => Reply::Unknown,
    };
    (result.call_id, reply)
}

fn from_packed(outcome: &Outcome<'_>) -> Reply {
    match outcome {
        Outcome::Done { .. } => Reply::Done,
        Outcome::Rejected(rejection) => {
            let reason = RejectionReason::try_from(i32::from(rejection.reason)).unwrap();
            refusal(reason.as_str_name(), 0)
        }
        Outcome::Failed { reason, retry_after_ms } => {
            let reason = FailureReason::try_from(i32::from(*reason)).unwrap();
            refusal(reason.as_str_name(), *retry_after_ms)
        }
        Outcome::Unknown => Reply::Unknown,
    }
}

fn refusal(name: &str, retry_after_ms: u32) -> Reply {
    let name = name.trim_start_matches("REJECTION_REASON_");
    let name = name.trim_start_matches("FAILURE_REASON_");
    let delay = (retry_after_ms > 0).then(|| Duration::from_millis(retry_after_ms.into()));
    Reply::Refused(name.to_owned(), delay)
}
