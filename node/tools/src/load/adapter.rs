//! Makes the calls of `load` with the client library, and converts its results and counters.

use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use onsale_client::{Client, ConfigError, Error, Rpc};
use onsale_proto::channel::v1::FailureReason;
use onsale_proto::channel::v1::session_call::Call as Request;
use tonic::transport::Channel;

use super::call::{Answer, Call, Id, Rejected};
use super::client::{GaveUp, RetryStats};
use super::connect::{self, Bearer};
use super::rejection;
use super::unary::{self, done_answer};

const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(3);

/// Retries until the outcome is certain. The caller must apply a timeout.
pub struct Adapter {
    /// Without a valid address, each call returns this error.
    client: Result<Client, ConfigError>,
    is_batching: bool,
    pub stats: RetryStats,
    /// What has been added to `stats`, to which a caller may add its own retries.
    counted: RetryStats,
}

impl Adapter {
    fn new(channels: Vec<Channel>, key: &Bearer, is_batching: bool) -> Adapter {
        let client = connect::builder(channels, key)
            .timeout(Duration::MAX)
            .attempt_timeout(ATTEMPT_TIMEOUT)
            .batching(is_batching)
            // A retry would hide a bug from the tests.
            .retry_if(|error| error.reason != "INTERNAL")
            .build();
        Adapter { client, is_batching, stats: RetryStats::default(), counted: RetryStats::default() }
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
        self.update_stats();
        result.map(Ok).or_else(|error| self.rejection(&error).map(Err))
    }

    pub async fn sell(&self, event: u64, key: Id, call: &Call) -> Result<Answer, GaveUp> {
        let client = self.client()?;
        let result = match unary::request(event, key, call) {
            Request::PlaceHold(request) => {
                (client.hold(request).await).map(|it| done_answer(it.revision, it.log_index, it.deadline_ms, &it.seats))
            }
            Request::ExtendHold(request) => {
                (client.extend(request).await).map(|it| done_answer(it.revision, it.log_index, it.deadline_ms, &[]))
            }
            Request::ReleaseHold(request) => {
                (client.release(request).await).map(|it| done_answer(it.revision, it.log_index, 0, &it.seats))
            }
            Request::ConfirmHold(request) => {
                (client.confirm(request).await).map(|it| done_answer(it.revision, it.log_index, 0, &it.seats))
            }
            Request::CancelOrder(request) => {
                (client.cancel(request).await).map(|it| done_answer(it.revision, it.log_index, 0, &it.seats))
            }
            _ => unreachable!("a `Call` is one of these requests"),
        };
        self.update_stats();
        result.or_else(|error| {
            Ok(Answer::Rejected {
                revision: rejection::number(&error.metadata, "revision"),
                why: self.rejection(&error)?,
            })
        })
    }

    fn update_stats(&self) {
        let now = self.client.as_ref().map(Client::stats).unwrap_or_default();
        let (stats, counted) = (&self.stats, &self.counted);
        for (total, counted, now) in [
            (&stats.retries, &counted.retries, now.retries),
            (&stats.unknown, &counted.unknown, now.unknown),
            (&stats.reconnects, &counted.reconnects, now.failovers),
        ] {
            total.fetch_add(now.saturating_sub(counted.fetch_max(now, Relaxed)), Relaxed);
        }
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
