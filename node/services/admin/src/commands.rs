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
use onsale_api::operation::{Answer, Operator, Refusal};
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses;
use onsale_api::text::id_text;
use onsale_domain::command::{Command, Request, Service};
use onsale_domain::ids::{ChannelId, HoldId, IdempotencyKey, OrderId, PartnerId, SaleId};
use onsale_domain::outcome::SeatRuns;
use onsale_domain::rejection::Rejection;
use onsale_domain::rules::SaleRules;
use onsale_domain::sale::HoldLookup;
use onsale_engine::trace;
use tokio::time::Instant;

use crate::Admin;
use crate::refusals::minimum_quotas_problem;

/// How long a command is retried.
pub(crate) const RETRY_TIMEOUT: Duration = Duration::from_secs(10);
/// How much longer to wait for the answer to the last attempt.
pub(crate) const ANSWER_GRACE: Duration = Duration::from_secs(2);

/// The partner ID of commands that are not sent on behalf of a partner.
pub(crate) const OPERATOR: PartnerId = PartnerId(0);
pub(crate) const NO_CHANNEL: ChannelId = ChannelId(0);

/// Derives the idempotency key of one step of a request that sends several commands.
pub fn step(key: IdempotencyKey, step: u8) -> IdempotencyKey {
    // The arbitrary constant makes even step 0 differ from the request's key. The key's timestamp is unchanged.
    IdempotencyKey(key.0 ^ u128::from(step) << 56 ^ 0x005e_71ce_0ff1_ce00)
}

/// Returns the partner and channel under which the caller sells.
pub fn seller(caller: &Operator) -> (PartnerId, ChannelId) {
    caller.sells_as.unwrap_or((OPERATOR, NO_CHANNEL))
}

/// Maps an error that follows a successful command, so that the caller retries with the same key.
pub(crate) fn retry_with_same_key<E>(key: IdempotencyKey) -> impl Fn(E) -> Problem {
    move |_| Problem::unknown_outcome().with("idempotency_key", id_text(key.0))
}

/// Like [`retry_with_same_key`], but keeps the error if the order no longer exists, because a retry could never succeed.
pub(crate) fn retry_unless_gone(key: IdempotencyKey) -> impl Fn(Refusal) -> Problem {
    let permanent = [Rejection::OrderCancelled, Rejection::UnknownOrder].map(|reason| Problem::rejected(reason).reason);
    move |refusal| match refusal {
        Refusal::Problem(problem) if permanent.contains(&problem.reason) => problem,
        other => retry_with_same_key(key)(other),
    }
}

/// The result of a successful command, with the seats that it affected.
pub(crate) struct Executed {
    pub applied: responses::Applied,
    pub seats: SeatRuns,
}

impl Admin {
    /// Runs a [`Service`] command, such as a refund or a scan, on the event's sale.
    pub fn run_service(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        service: Service,
    ) -> BoxFuture<'_, Answer<responses::Applied>> {
        Box::pin(self.command(event_id, key, service.into()))
    }

    /// Runs a command on the event's sale, whichever node leads it.
    pub async fn command(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        command: Command<'_>,
    ) -> Answer<responses::Applied> {
        let executed = self.command_with_seats(event_id, key, command).await?;
        Ok(executed.applied)
    }

    /// Like [`Admin::command`], but also returns the affected seats.
    pub(crate) async fn command_with_seats(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        command: Command<'_>,
    ) -> Answer<Executed> {
        let operator = (OPERATOR, NO_CHANNEL);
        self.command_as(operator, event_id, key, command).await
    }

    /// Returns a UUIDv7, for a command that the node sends by itself.
    pub(crate) fn fresh_key(&self) -> anyhow::Result<IdempotencyKey> {
        let unique = u64::from_le_bytes(onsale_auth::secret::random()?) >> 2;
        Ok(IdempotencyKey(u128::from(self.confirmed_ms()) << 80 | 7 << 76 | 2 << 62 | u128::from(unique)))
    }

    /// Cancels an order on behalf of the partner that sold it.
    pub async fn cancel_order(&self, event_id: u64, key: IdempotencyKey, order: OrderId) -> Answer<responses::Applied> {
        let sold = self.leading_replica(event_id)?.order(order).await;
        let sold = sold.map_err(|failure| self.read_failed(failure))?;
        let sold = sold.ok_or_else(|| Problem::rejected(Rejection::UnknownOrder))?;
        let partner = (sold.partner, NO_CHANNEL);
        let cancel = Command::CancelOrder { order };
        let cancelled = self.command_as(partner, event_id, key, cancel).await?;
        Ok(self.with_places(cancelled).await)
    }

    /// Releases a hold on behalf of the partner that placed it.
    pub async fn release_hold(&self, event_id: u64, key: IdempotencyKey, hold: HoldId) -> Answer<responses::Applied> {
        let held = self.leading_replica(event_id)?.hold(hold).await;
        let partner = match held.map_err(|failure| self.read_failed(failure))? {
            HoldLookup::Held(held) => (held.partner, held.channel),
            HoldLookup::Ordered(_) => {
                return Err(Problem::rejected(Rejection::HoldConfirmed).into());
            }
            // This may be a retry. The sale stores the first answer under the partner's ID.
            HoldLookup::Gone(reason) => {
                let partner = self.placed_by(hold).await;
                partner.ok_or_else(|| Problem::rejected(reason))?
            }
        };
        let release = Command::ReleaseHold { hold };
        let released = self.command_as(partner, event_id, key, release).await?;
        Ok(self.with_places(released).await)
    }

    pub(crate) async fn command_as(
        &self,
        (partner, channel): (PartnerId, ChannelId),
        event_id: u64,
        key: IdempotencyKey,
        command: Command<'_>,
    ) -> Answer<Executed> {
        // A new event may reach its leader before it reaches this node's map, but never the reverse.
        self.event_entry(event_id)?;
        self.require_level(command.kind().about().level)?;
        if self.would_open_first_sale(event_id, &command) {
            Box::pin(self.clear_first_sale()).await?;
        }
        let request = Request { partner, channel, key, hash: 0, command };
        let write = Box::pin(self.submit_request(event_id, &request));
        if let Command::Service(service) = &request.command
            && let Some(change) = self.destination_in_command(event_id, service)
        {
            return self.change_destination(change.await?, write).await;
        }
        write.await
    }

    async fn submit_request(&self, event_id: u64, request: &Request<'_>) -> Answer<Executed> {
        let (key, mut records) = (request.key, Vec::new());
        let encoded = record::encode(request, &mut records).ok();
        match encoded.and_then(|()| self.with_principal(records.into())) {
            Some(record) => Ok(self.submit(event_id, key, record).await?),
            None => self.submit_document(event_id, request).await,
        }
    }

    /// Puts an event on sale, unless it is scheduled to open later.
    pub async fn open(&self, event_id: u64, key: IdempotencyKey, without_prices: bool) -> Answer<responses::Applied> {
        let opens_ms = self.event_entry(event_id)?.details.sale_opens_at_ms;
        if opens_ms > self.confirmed_ms() as i64 {
            let reason = format!(
                "the sale opens by itself at {}. To open it earlier, change or remove its sale_opens_at",
                self.zone(event_id).format_time(opens_ms)
            );
            return Err(Problem::new(Reason::Conflict, reason).into());
        }
        self.require_created(event_id).await?;
        self.check_room_is_open(event_id).await?;
        let mut choices = Vec::new();
        let entry = self.event_entry(event_id)?;
        if !entry.test_mode
            && self.opening_needs_prices(&entry.organiser)
            && self.query(event_id, |sale, _| sale.price_list().is_none()).await?
        {
            if !without_prices {
                return Err(Problem::new(Reason::Conflict, onsale_units::message!("terms.unpriced_sale"))
                    .permanent()
                    .into());
            }
            choices.push("a sale without prices");
        }
        let open = Box::pin(self.command(event_id, key, Command::OpenSale));
        let applied = self.choose_unsafely(&entry.organiser, &choices, open).await?;
        Box::pin(self.publish_on_opening(event_id)).await?;
        Ok(applied)
    }

    /// Replaces the sale's rules, except for its test mode.
    pub async fn set_rules(&self, event_id: u64, key: IdempotencyKey, rules: SaleRules) -> Answer<responses::Applied> {
        let test_mode = self.event_entry(event_id)?.test_mode;
        let rules = SaleRules { test_mode, ..rules };
        self.check_floors(event_id, &rules).await?;
        let set = Command::SetRules(Box::new(rules));
        self.command(event_id, key, set).await
    }

    /// Checks that the channels' minimum quotas fit the venue. The sale checks this too, but its error has no numbers.
    async fn check_floors(&self, event_id: u64, rules: &SaleRules) -> Answer<()> {
        let summary = self.replica(event_id)?.summary().await;
        let counts = summary.map_err(|failure| self.read_failed(failure))?.counts;
        let seats = [counts.free, counts.held, counts.sold, counts.blocked];
        match minimum_quotas_problem(rules, seats.into_iter().map(u64::from).sum()) {
            Some(problem) => Err(problem.into()),
            None => Ok(()),
        }
    }

    /// Runs a command that is already encoded.
    pub(crate) async fn run_encoded(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        record: Bytes,
    ) -> Result<Executed, Problem> {
        let record = self.with_principal(record).ok_or_else(too_long)?;
        self.submit(event_id, key, record).await
    }

    /// Runs several encoded commands in order. Each succeeds or fails on its own. Another request can run between two
    /// of them only if they fall into different log entries.
    pub(crate) async fn submit_all(&self, event_id: u64, records: Vec<Bytes>) -> Result<Vec<Outcome>, Problem> {
        let records = records.into_iter().map(|record| self.with_principal(record));
        let records: Vec<Bytes> = records.collect::<Option<_>>().ok_or_else(too_long)?;
        let (gateway, deadline) = (&self.parts.gateway, Instant::now() + RETRY_TIMEOUT);
        let outcomes = gateway.execute_all(SaleId(event_id), &records, deadline);
        Ok(outcomes.await)
    }

    /// Adds the current request's audit principal, if any. Returns `None` if the record would become too long.
    fn with_principal(&self, record: Bytes) -> Option<Bytes> {
        match self.principal() {
            Some(principal) => record::with_principal(&record, &principal).map(Bytes::from),
            None => Some(record),
        }
    }

    async fn submit(&self, event_id: u64, key: IdempotencyKey, records: Bytes) -> Result<Executed, Problem> {
        let deadline = Instant::now() + RETRY_TIMEOUT;
        let (calls, reply) = Calls::one(records, deadline);
        let (gateway, traced) = (&self.parts.gateway, trace::current());
        gateway.submit(SaleId(event_id), calls, traced);
        let outcome = reply.wait_until(deadline + ANSWER_GRACE).await;
        to_result(event_id, key, outcome)
    }
}

pub(crate) fn too_long() -> Problem {
    let reason = "the request contains too many items. Split it into smaller requests";
    Problem::new(Reason::TooLarge, reason)
}

/// Converts a sale's answer to an API result.
pub(crate) fn to_result(event_id: u64, key: IdempotencyKey, outcome: Outcome) -> Result<Executed, Problem> {
    match outcome {
        Outcome::Done { log_index, done } => Ok(Executed {
            applied: responses::Applied {
                event_id,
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
