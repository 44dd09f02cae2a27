//! Makes the calls of `load` with the client library, and converts its results.

use std::time::Duration;

use onsale_client::{Builder, Client, ConfigError, Error, Rpc};
use onsale_proto::channel::v1::session_call::Call as Request;
use onsale_proto::channel::v1::{FailureReason, SessionDone};
use tonic::transport::Channel;

use super::call::{Answer, Call, Id, Rejected};
use super::client::GaveUp;
use super::connect::{self, Bearer};
use super::rejection;
use super::unary::{self, done_answer};

const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(3);

/// Retries until the outcome is certain. The caller must apply a timeout.
pub struct Adapter {
    /// Without a valid address, each call returns this error.
    client: Result<Client, ConfigError>,
    is_batching: bool,
}

impl Adapter {
    fn new(channels: Vec<Channel>, key: &Bearer, is_batching: bool) -> Adapter {
        let client = builder(channels, key).timeout(Duration::MAX).batching(is_batching).build();
        Adapter { client, is_batching }
    }

    pub fn unary(channels: Vec<Channel>, key: &Bearer) -> Adapter {
        Adapter::new(channels, key, false)
    }

    pub fn session(channels: Vec<Channel>, key: &Bearer) -> Adapter {
        Adapter::new(channels, key, true)
    }

    pub fn client(&self) -> Result<&Client, GaveUp> {
        self.client.as_ref().map_err(|error| GaveUp::Status(error.to_string()))
    }

    pub async fn call<R: Rpc>(&self, request: R) -> Result<Result<R::Response, Rejected>, GaveUp> {
        let result = self.client()?.call(request).await;
        result.map(Ok).or_else(|error| self.rejection(&error).map(Err))
    }

    pub async fn sell(&self, event: u64, key: Id, call: &Call) -> Result<Answer, GaveUp> {
        let result = send(self.client()?, unary::request(event, key, call)).await;
        let result = result.map(|it| done_answer(it.revision, it.log_index, it.deadline_ms, &it.seats));
        result.or_else(|error| {
            Ok(Answer::Rejected {
                revision: rejection::number(&error.metadata, "revision"),
                why: self.rejection(&error)?,
            })
        })
    }

    fn rejection(&self, error: &Error) -> Result<Rejected, GaveUp> {
        let other = || GaveUp::Status(error.to_string());
        if !self.is_batching {
            return rejection::parse(&error.reason, &error.metadata).ok_or_else(other);
        }
        rejection::parse_as_packed(&error.reason, &error.metadata).ok_or_else(|| {
            let name = format!("FAILURE_REASON_{}", error.reason);
            FailureReason::from_str_name(&name).map_or_else(other, GaveUp::Failed)
        })
    }
}

/// Starts to build a client that does not retry internal errors, because that would hide a bug from the tests.
pub fn builder(channels: Vec<Channel>, key: &Bearer) -> Builder {
    connect::builder(channels, key).attempt_timeout(ATTEMPT_TIMEOUT).retry_if(|error| error.reason != "INTERNAL")
}

/// Sends a message that [`unary::request`] could have built, and returns the response in a session's form.
pub async fn send(client: &Client, request: Request) -> Result<SessionDone, Error> {
    let (revision, log_index, deadline_ms, seats) = match request {
        Request::PlaceHold(it) => client.hold(it).await.map(|it| (it.revision, it.log_index, it.deadline_ms, it.seats)),
        Request::ExtendHold(it) => {
            client.extend(it).await.map(|it| (it.revision, it.log_index, it.deadline_ms, vec![]))
        }
        Request::ReleaseHold(it) => client.release(it).await.map(|it| (it.revision, it.log_index, 0, it.seats)),
        Request::ConfirmHold(it) => client.confirm(it).await.map(|it| (it.revision, it.log_index, 0, it.seats)),
        Request::CancelOrder(it) => client.cancel(it).await.map(|it| (it.revision, it.log_index, 0, it.seats)),
        _ => unreachable!("a `Call` is one of these requests"),
    }?;
    Ok(SessionDone { revision, log_index, deadline_ms, seats, ..SessionDone::default() })
}
