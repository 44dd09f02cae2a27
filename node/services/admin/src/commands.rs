//! Operators' commands: one record each, through the gateway to the sale's owner, like partners'. One that is
//! longer than a record may be goes into the log as a document (`documents`).

use std::time::Duration;

use actors::calls::Calls;
use actors::codec::answer::Answer as Decided;
use actors::codec::record;
use bytes::Bytes;
use domain::command::{Command, Request, Service};
use domain::ids::{ChannelId, HoldId, IdempotencyKey, OrderId, PartnerId, SaleId};
use domain::outcome::SeatRuns;
use domain::rejection::Rejection;
use domain::rules::SaleRules;
use domain::sale::HoldNow;
use futures::future::BoxFuture;
use onsale_api::operation::{Answer, Operator, Refusal};
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses;
use onsale_api::text::id_text;
use onsale_engine::trace;
use tokio::time::Instant;

use crate::Admin;
use crate::refusals::floors_beyond;

/// How long a command is tried, and how long its answer is then still waited for.
pub(crate) const TRY_LIMIT: Duration = Duration::from_secs(10);
pub(crate) const ANSWER_GRACE: Duration = Duration::from_secs(2);

/// Commands of operators are no partner's.
pub(crate) const OPERATOR: PartnerId = PartnerId(0);
pub(crate) const NO_CHANNEL: ChannelId = ChannelId(0);

/// Returns the key of one step of a call that sends several commands.
pub fn step(key: IdempotencyKey, step: u8) -> IdempotencyKey {
    IdempotencyKey(key.0 ^ u128::from(step) << 56 ^ 0x005e_71ce_0ff1_ce00)
}

pub fn seller(by: &Operator) -> (PartnerId, ChannelId) {
    by.sells_as.unwrap_or((OPERATOR, NO_CHANNEL))
}

/// Marks a failure behind a command that was carried out: the caller has to come again under the same key.
pub fn unknown<E>(key: IdempotencyKey) -> impl Fn(E) -> Problem {
    move |_| Problem::unknown_outcome().with("idempotency_key", id_text(key.0))
}

/// As `unknown`, unless the order has gone since the first call under this key: coming again would never help.
pub fn unknown_unless_gone(key: IdempotencyKey) -> impl Fn(Refusal) -> Problem {
    let gone = [Rejection::OrderCancelled, Rejection::UnknownOrder]
        .map(|why| Problem::rejected(why).reason);
    move |refusal| match refusal {
        Refusal::Problem(problem) if gone.contains(&problem.reason) => problem,
        other => unknown(key)(other),
    }
}

/// The answer to a command that was carried out, and the seats it was about.
pub struct Carried {
    pub applied: responses::Applied,
    pub seats: SeatRuns,
}

impl Admin {
    pub fn serve(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        service: Service,
    ) -> BoxFuture<'_, Answer<responses::Applied>> {
        Box::pin(self.command(event_id, key, service.into()))
    }

    /// Has the event's sale decide a command, whichever node leads it.
    pub async fn command(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        command: Command<'_>,
    ) -> Answer<responses::Applied> {
        Ok(self.carry_out(event_id, key, command).await?.applied)
    }

    /// Has the event's sale decide a command; says which seats it was about, too.
    pub async fn carry_out(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        command: Command<'_>,
    ) -> Answer<Carried> {
        let operator = (OPERATOR, NO_CHANNEL);
        self.command_as(operator, event_id, key, command).await
    }

    /// Cancels an order in the name of the partner that sold it.
    pub async fn cancel_order(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        order: OrderId,
    ) -> Answer<responses::Applied> {
        let sold = self.leading_replica(event_id)?.order(order).await;
        let sold = sold.map_err(|failure| self.read_failed(failure))?;
        let sold = sold.ok_or_else(|| Problem::rejected(Rejection::UnknownOrder))?;
        let partner = (sold.partner, NO_CHANNEL);
        let cancel = Command::CancelOrder { order };
        let cancelled = self.command_as(partner, event_id, key, cancel).await?;
        Ok(self.with_places(cancelled).await)
    }

    /// Lets a hold go in the name of the partner that placed it.
    pub async fn release_hold(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        hold: HoldId,
    ) -> Answer<responses::Applied> {
        let held = self.leading_replica(event_id)?.hold(hold).await;
        let partner = match held.map_err(|failure| self.read_failed(failure))? {
            HoldNow::Held(held) => (held.partner, held.channel),
            HoldNow::Ordered(_) => return Err(Problem::rejected(Rejection::HoldConfirmed).into()),
            // A retry gets the answer that the sale remembers under the partner's name.
            HoldNow::Gone(why) => {
                let partner = self.placed_by(hold).await;
                partner.ok_or_else(|| Problem::rejected(why))?
            }
        };
        let release = Command::ReleaseHold { hold };
        let released = self.command_as(partner, event_id, key, release).await?;
        Ok(self.with_places(released).await)
    }

    pub async fn command_as(
        &self,
        (partner, channel): (PartnerId, ChannelId),
        event_id: u64,
        key: IdempotencyKey,
        command: Command<'_>,
    ) -> Answer<Carried> {
        // A new event may be known to its owner before this node's map has it, never the reverse.
        self.entry(event_id)?;
        self.must_have_reached(command.kind().about().level)?;
        let request = Request {
            partner,
            channel,
            key,
            hash: 0,
            command,
        };
        let mut records = Vec::new();
        let encoded = record::encode(&request, &mut records).ok();
        match encoded.and_then(|()| self.with_byline(records.into())) {
            Some(record) => Ok(self.submit(event_id, key, record).await?),
            None => self.decide_document(event_id, &request).await,
        }
    }

    pub async fn open(&self, event_id: u64, key: IdempotencyKey) -> Answer<responses::Applied> {
        let opens_ms = self.entry(event_id)?.details.sale_opens_at_ms;
        if opens_ms > self.confirmed_ms() as i64 {
            let why = format!(
                "the sale opens by itself at {}. To open it earlier, change or remove its sale_opens_at",
                self.zone(event_id).show(opens_ms)
            );
            return Err(Problem::new(Reason::Conflict, why).into());
        }
        self.must_be_finished(event_id).await?;
        self.must_not_be_armed(event_id).await?;
        self.command(event_id, key, Command::OpenSale).await
    }

    /// Leaves test mode as it is.
    pub async fn set_rules(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        rules: SaleRules,
    ) -> Answer<responses::Applied> {
        let test_mode = self.entry(event_id)?.test_mode;
        let rules = SaleRules { test_mode, ..rules };
        self.must_know(&rules)?;
        self.must_have_floors(event_id, &rules).await?;
        let set = Command::SetRules(Box::new(rules));
        self.command(event_id, key, set).await
    }

    /// The sale says no to floors beyond its seats, too, but not how many there are of what.
    async fn must_have_floors(&self, event_id: u64, rules: &SaleRules) -> Answer<()> {
        let summary = self.replica(event_id)?.summary().await;
        let counts = summary.map_err(|failure| self.read_failed(failure))?.counts;
        let seats = [counts.free, counts.held, counts.sold, counts.blocked];
        match floors_beyond(rules, seats.into_iter().map(u64::from).sum()) {
            Some(problem) => Err(problem.into()),
            None => Ok(()),
        }
    }

    pub async fn decide(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        record: Bytes,
    ) -> Result<Carried, Problem> {
        let record = self.with_byline(record).ok_or_else(too_long)?;
        self.submit(event_id, key, record).await
    }

    /// Has several records decided in a row, each by itself, and returns their answers. Another call can come between
    /// them only where they fall into two entries.
    pub(crate) async fn decide_in_a_row(
        &self,
        event_id: u64,
        records: Vec<Bytes>,
    ) -> Result<Vec<Decided>, Problem> {
        let records = records.into_iter().map(|record| self.with_byline(record));
        let records: Vec<Bytes> = records.collect::<Option<_>>().ok_or_else(too_long)?;
        let (gateway, deadline) = (&self.parts.gateway, Instant::now() + TRY_LIMIT);
        Ok(gateway
            .decide_all(SaleId(event_id), &records, deadline)
            .await)
    }

    /// Adds the byline of the person who asks, if one does; `None`: the record has no room for it.
    fn with_byline(&self, record: Bytes) -> Option<Bytes> {
        match self.byline() {
            Some(byline) => record::with_principal(&record, &byline).map(Bytes::from),
            None => Some(record),
        }
    }

    async fn submit(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        records: Bytes,
    ) -> Result<Carried, Problem> {
        let deadline = Instant::now() + TRY_LIMIT;
        let (calls, reply) = Calls::one(records, deadline);
        let (gateway, traced) = (&self.parts.gateway, trace::current());
        gateway.submit_traced(SaleId(event_id), calls, traced);
        let decided = reply.by(deadline + ANSWER_GRACE).await;
        carried(event_id, key, decided)
    }
}

pub(crate) fn too_long() -> Problem {
    Problem::new(
        Reason::TooLarge,
        "the request contains too many items. Split it into smaller requests",
    )
}

/// What the sale decided, in the words of the API.
pub(crate) fn carried(
    event_id: u64,
    key: IdempotencyKey,
    decided: Decided,
) -> Result<Carried, Problem> {
    match decided {
        Decided::Done { log_index, done } => Ok(Carried {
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
        Decided::Rejected { at: _, rejection } => Err(Problem::rejected(rejection)),
        Decided::Failed {
            reason,
            retry_after_ms,
        } => Err(Problem::failed(reason, retry_after_ms)),
        Decided::Unknown => Err(Problem::unknown_outcome()),
    }
}
