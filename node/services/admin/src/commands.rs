//! Sends staff commands to a sale's leader.
//!
//! Like a partner's command, each is encoded as one record and goes through the gateway. A command that is too long for
//! a record is sent as a document instead (see `documents`).

use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use onsale_actors::calls::Calls;
use onsale_actors::codec::answer::Answer as Outcome;
use onsale_actors::codec::record;
use onsale_api::call::{Answer, Caller, Refusal};
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses;
use onsale_api::text::id_text;
use onsale_core::ids::{ChannelId, IdempotencyKey, OrderId, PartnerId, SaleId};
use onsale_core::outcome::SeatRuns;
use onsale_core::rejection::Rejection;
use onsale_domain::command::{Command, Request, Service};
use onsale_engine::trace;
use tokio::time::Instant;

use crate::LocalNode;

/// How long a command is retried.
pub const RETRY_TIMEOUT: Duration = Duration::from_secs(10);
/// How much longer to wait for the answer to the last attempt.
pub(crate) const ANSWER_GRACE: Duration = Duration::from_secs(2);

/// The partner ID of commands that are not sent on behalf of a partner.
pub const OPERATOR: PartnerId = PartnerId(0);
pub const NO_CHANNEL: ChannelId = ChannelId(0);

/// Derives the idempotency key of one step of a request that sends several commands.
pub fn step(key: IdempotencyKey, step: u8) -> IdempotencyKey {
    // The arbitrary constant makes even step 0 differ from the request's key. The key's timestamp is unchanged.
    IdempotencyKey(key.0 ^ u128::from(step) << 56 ^ 0x005e_71ce_0ff1_ce00)
}

pub fn seller(caller: &Caller) -> (PartnerId, ChannelId) {
    caller.sells_as.unwrap_or((OPERATOR, NO_CHANNEL))
}

/// Maps an error that follows a successful command, so that the caller retries with the same key.
pub fn retry_with_same_key<E>(key: IdempotencyKey) -> impl Fn(E) -> Problem {
    move |_| Problem::unknown_outcome().with("idempotency_key", id_text(key.0))
}

/// Like [`retry_with_same_key`], but keeps the error if the order no longer exists, because a retry could never succeed.
pub fn retry_unless_gone(key: IdempotencyKey) -> impl Fn(Refusal) -> Problem {
    let permanent = [Rejection::OrderCancelled, Rejection::UnknownOrder].map(|reason| Problem::rejected(reason).reason);
    move |refusal| match refusal {
        Refusal::Problem(problem) if permanent.contains(&problem.reason) => problem,
        other => retry_with_same_key(key)(other),
    }
}

pub struct Executed {
    pub applied: responses::Applied,
    pub seats: SeatRuns,
}

impl LocalNode {
    pub fn run_service(
        &self,
        event_id: SaleId,
        key: IdempotencyKey,
        service: Service,
    ) -> BoxFuture<'_, Answer<responses::Applied>> {
        Box::pin(self.command(event_id, key, service.into()))
    }

    /// Runs a command on the event's sale, whichever node leads it.
    pub async fn command(
        &self,
        event_id: SaleId,
        key: IdempotencyKey,
        command: Command<'_>,
    ) -> Answer<responses::Applied> {
        Ok(self.command_with_seats(event_id, key, command).await?.applied)
    }

    pub async fn command_with_seats(
        &self,
        event_id: SaleId,
        key: IdempotencyKey,
        command: Command<'_>,
    ) -> Answer<Executed> {
        self.command_as((OPERATOR, NO_CHANNEL), event_id, key, command).await
    }

    /// Returns a UUIDv7, for a command that the node sends by itself.
    pub fn fresh_key(&self) -> anyhow::Result<IdempotencyKey> {
        let (version, variant) = (7_u128 << 76, 2_u128 << 62);
        let random = u64::from_le_bytes(onsale_auth::secret::random()?) >> 2;
        Ok(IdempotencyKey(u128::from(self.confirmed_ms()) << 80 | version | variant | u128::from(random)))
    }

    /// Cancels an order on behalf of the partner that sold it.
    pub fn cancel_order(
        &self,
        event_id: SaleId,
        key: IdempotencyKey,
        order: OrderId,
    ) -> BoxFuture<'_, Answer<responses::Applied>> {
        Box::pin(async move {
            let sold = self.leading_replica(event_id)?.order(order).await;
            let sold = sold.map_err(|failure| self.read_failed(failure))?;
            let sold = sold.ok_or_else(|| Problem::rejected(Rejection::UnknownOrder))?;
            let partner = (sold.partner, NO_CHANNEL);
            let cancel = Command::CancelOrder { order };
            let cancelled = self.command_as(partner, event_id, key, cancel).await?;
            Ok(self.with_places(cancelled).await)
        })
    }

    pub fn command_as<'a>(
        &'a self,
        (partner, channel): (PartnerId, ChannelId),
        event_id: SaleId,
        key: IdempotencyKey,
        command: Command<'a>,
    ) -> BoxFuture<'a, Answer<Executed>> {
        Box::pin(async move {
            // A new event may reach its leader before it reaches this node's map, but never the reverse.
            self.event_entry(event_id)?;
            self.require_level(command.kind().about().level)?;
            if self.would_open_first_sale(event_id, &command) {
                self.clear_first_sale().await?;
            }
            let request = Request { partner, channel, key, hash: 0, command };
            let write = Box::pin(self.submit_request(event_id, &request));
            if let Command::Service(service) = &request.command
                && let Some(change) = self.destination_in_command(event_id, service)
            {
                return self.change_destination(change.await?, write).await;
            }
            write.await
        })
    }

    async fn submit_request(&self, event_id: SaleId, request: &Request<'_>) -> Answer<Executed> {
        let (key, mut records) = (request.key, Vec::new());
        let encoded = record::encode(request, &mut records).ok();
        match encoded.and_then(|()| self.with_principal(records.into())) {
            Some(record) => Ok(self.submit(event_id, key, record).await?),
            None => self.submit_document(event_id, request).await,
        }
    }

    pub fn run_encoded(
        &self,
        event_id: SaleId,
        key: IdempotencyKey,
        record: Bytes,
    ) -> BoxFuture<'_, Result<Executed, Problem>> {
        Box::pin(async move {
            let record = self.with_principal(record).ok_or_else(too_long)?;
            self.submit(event_id, key, record).await
        })
    }

    /// Runs several encoded commands in order. Each succeeds or fails on its own. Another request can run between two
    /// of them only if they fall into different log entries.
    pub fn submit_all(&self, event_id: SaleId, records: Vec<Bytes>) -> BoxFuture<'_, Result<Vec<Outcome>, Problem>> {
        Box::pin(async move {
            let records = records.into_iter().map(|record| self.with_principal(record));
            let records: Vec<Bytes> = records.collect::<Option<_>>().ok_or_else(too_long)?;
            Ok(self.parts.gateway.execute_all(event_id, &records, Instant::now() + RETRY_TIMEOUT).await)
        })
    }

    /// Adds the current request's audit principal, if any. Returns `None` if the record would become too long.
    fn with_principal(&self, record: Bytes) -> Option<Bytes> {
        match self.principal() {
            Some(principal) => record::with_principal(&record, &principal).map(Bytes::from),
            None => Some(record),
        }
    }

    async fn submit(&self, event_id: SaleId, key: IdempotencyKey, records: Bytes) -> Result<Executed, Problem> {
        let deadline = Instant::now() + RETRY_TIMEOUT;
        let (calls, reply) = Calls::one(records, deadline);
        self.parts.gateway.submit(event_id, calls, trace::current());
        let outcome = reply.wait_until(deadline + ANSWER_GRACE).await;
        to_result(event_id, key, outcome)
    }
}

pub fn too_long() -> Problem {
    let reason = "the request contains too many items. Split it into smaller requests";
    Problem::new(Reason::TooLarge, reason)
}

pub fn to_result(event_id: SaleId, key: IdempotencyKey, outcome: Outcome) -> Result<Executed, Problem> {
    match outcome {
        Outcome::Done { log_index, done } => Ok(Executed {
            applied: responses::Applied {
                event_id: event_id.0,
                revision: done.revision.0,
                log_index,
                idempotency_key: id_text(key.0),
                seats: done.seats.seats(),
                places: Vec::new(),
                warnings: Vec::new(),
            },
            seats: done.seats,
        }),
        Outcome::Rejected { at: _, rejection } => Err(Problem::rejected(rejection)),
        Outcome::Failed { reason, retry_after_ms } => Err(Problem::failed(reason, retry_after_ms)),
        Outcome::Unknown => Err(Problem::unknown_outcome()),
    }
}
