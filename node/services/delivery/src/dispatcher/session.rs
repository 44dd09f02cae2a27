//! Delivers one event's outbox to one destination: fills the queue, starts the attempts and records their outcomes.

use std::collections::{BTreeMap, HashSet};
use std::pin::pin;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use anyhow::{Context as _, ensure};
use onsale_actors::outbox_worker::{propose, propose_with_key};
use onsale_actors::{SaleHandle, outbox_worker};
use onsale_auth::breaker::{BreakerState, Permit};
use onsale_core::ids::{IdempotencyKey, OrderId, PartnerId};
use onsale_domain::Sale;
use onsale_domain::command::{Command, Service};
use onsale_domain::orders::outbox::{Attempts, OutboxCursor, OutboxTopic, UndeliveredMessage};
use onsale_engine::privacy::Decryptor;
use onsale_engine::routing::Router as _;
use onsale_post::PayloadKind;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until, timeout_at};

use super::destination::{AttemptResult, Destination, EventState, MakeContext, is_webhook};
use super::queue::{Job, Queue, Reordering};
use super::window::{Transfer, Unrecorded};
use super::{CHANNELS, Dispatcher, RECORD_EVERY, serves};
use crate::context::{RenderContext, SaleFacts};
use crate::messages::Draft;

/// The most outbox entries that one read of the sale examines.
const ENTRIES_MAX: u32 = 1_000;
/// How long a session waits for its attempts while the node stops.
const STOPPING_MAX: Duration = Duration::from_secs(60);
/// How long a replaced mail server may take to confirm a message that it has received. The new one then repeats it.
const REPLACED_MAX: Duration = Duration::from_secs(10);
/// How long a delivered message waits for others to share its log entry.
const RECORD_DELAY: Duration = Duration::from_millis(30);
/// How long a record can keep slots from other sales. By default, a leader that is cut off is replaced sooner.
const STALL_AFTER: Duration = Duration::from_secs(2);

type Finished = (Job, Option<Permit>, AttemptResult);

/// Why a session must end although it has messages left.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Ending {
    Stopping,
    /// The organiser's mail server has been replaced, or its settings have changed.
    Replaced,
}

pub struct Session<'a> {
    /// As the first field, it cancels its claims before `attempts` frees any slot.
    unrecorded: Unrecorded,
    /// Delays a transfer of leadership while messages are in flight or not recorded.
    in_flight: Option<Arc<()>>,
    dispatcher: &'a Dispatcher,
    destination: &'a Arc<Destination>,
    sale: &'a SaleHandle,
    /// How often the test sale has been reset. The session ends if that changes.
    reset_count: u32,
    queue: Queue,
    attempts: JoinSet<Finished>,
    /// The state of each attempt, by its message's sequence number.
    transfers: BTreeMap<u32, Transfer>,
    receipts: Vec<Service>,
    /// When the sale was last read, and its clock at that time in Unix milliseconds.
    read_at: (Instant, u64),
    /// The outbox had entries that the last read did not reach.
    is_behind: bool,
}

/// One read of the outbox.
struct Scan {
    /// Each message's sequence number, which is its outbox index plus 1, and its order.
    messages: Vec<(u32, Option<OrderId>)>,
    end: u32,
    is_behind: bool,
    retrying: Vec<UndeliveredMessage>,
    superseded: Vec<u32>,
}

impl<'a> Session<'a> {
    /// Runs until nothing is left to send, the destination's settings change, or something else has moved its position.
    pub async fn run(
        dispatcher: &'a Dispatcher,
        destination: &'a Arc<Destination>,
        sale: &'a SaleHandle,
        from: &OutboxCursor,
        must_end: impl Fn() -> Option<Ending> + Send,
    ) -> anyhow::Result<()> {
        let read = sale.read(|sale| {
            let has_secret = sale.ticket_secret().is_some();
            // Only events that were created by release 0.2 or earlier lack a default email.
            let is_legacy_event = sale.after_sale_header().default_email.is_empty();
            (sale.reset_count(), has_secret, is_legacy_event)
        });
        let (reset_count, has_secret, is_legacy_event) = read.await?;
        if !has_secret {
            make_ticket_secret(sale).await?;
        }
        let reordering = allowed_reordering(&destination.config, is_legacy_event);
        let mut session = Session {
            unrecorded: Unrecorded::default(),
            in_flight: None,
            dispatcher,
            destination,
            sale,
            reset_count,
            queue: Queue::new(from, reordering, destination.config.connections()),
            attempts: JoinSet::new(),
            transfers: BTreeMap::new(),
            receipts: Vec::new(),
            read_at: (Instant::now(), 0),
            is_behind: false,
        };
        let mut current_at = Instant::now();
        while let Some(event) = session.refill().await? {
            let ending = must_end();
            match ending {
                None => current_at = Instant::now(),
                Some(Ending::Stopping) => {}
                Some(Ending::Replaced) => {
                    session.unrecorded.cancel_claims();
                    let now_ms = session.now_ms();
                    session.queue.end_backoffs(now_ms);
                }
            }
            let event = ending.is_none().then_some(&event);
            let refill_at = Instant::now() + RECORD_EVERY;
            loop {
                session.send(event, refill_at).await?;
                session.record_progress(event).await?;
                if session.is_behind || Instant::now() >= refill_at {
                    break;
                }
            }
            // Messages that may have arrived are recorded first, or the next session would repeat them.
            let may_end = ending.is_some_and(|ending| match ending {
                Ending::Stopping => session.is_settled() || current_at.elapsed() > STOPPING_MAX,
                Ending::Replaced => session.can_abandon_attempts() || current_at.elapsed() > REPLACED_MAX,
            });
            if session.queue.is_empty() || may_end {
                break;
            }
        }
        Ok(())
    }

    /// Reads the outbox into the queue. Returns `None` if the sale was reset, or its position was moved.
    async fn refill(&mut self) -> anyhow::Result<Option<Arc<EventState>>> {
        const STOPPING: &str = "the node is shutting down";
        const NO_EVENT: &str = "the event is not in the cluster map";
        let (config, event_id) = (&self.destination.config, self.sale.id());
        let router = self.dispatcher.router.upgrade().context(STOPPING)?;
        let map = router.map().context(STOPPING)?;
        let decryptor = Decryptor::unmasked(router.master_file(), event_id);
        let event = map.sales.get(&event_id.0).context(NO_EVENT)?;
        ensure!(serves(config, &event.organiser), "the destination is restricted to another organiser");
        let partner = super::partner_of(&map, config)?;

        let (name, payload_kind) = (config.name.clone(), config.carries);
        let expected = (self.reset_count, self.queue.recorded());
        let (first, capacity) = (self.queue.scanned(), self.queue.capacity());
        let read = self.sale.read_now(move |sale, now_ms| {
            let position = sale.position(&name)?;
            ((sale.reset_count(), position.next) == expected).then(|| {
                let scan = Scan::read(sale, position, payload_kind, partner, first, capacity);
                let schedule = onsale_engine::directory::own_schedule(event_id, sale);
                let hall_move = sale.extensions().moved.last_request;
                (scan, SaleFacts::read(sale), schedule, hall_move, now_ms)
            })
        });
        let Some((scan, facts, schedule, hall_move, now_ms)) = read.await? else {
            return Ok(None);
        };
        (self.read_at, self.is_behind) = ((Instant::now(), now_ms), scan.is_behind && capacity > 0);
        self.queue.sync_retries(scan.retrying);
        self.queue.extend(&scan.messages, scan.end, now_ms);
        for sequence in scan.superseded {
            self.queue.supersede(sequence);
        }

        // A notice must show the date and place that caused it, even if they are still on their way to the map.
        let mut map = router.map().context(STOPPING)?;
        if let Some(schedule) = schedule
            && onsale_engine::directory::is_missing(&map, &schedule)
        {
            let updated = Arc::make_mut(&mut map).schedule_sale(&schedule);
            updated.ok().context(NO_EVENT)?;
        }
        let event = map.sales.get(&event_id.0).cloned().context(NO_EVENT)?;
        let (names, layout) = (self.dispatcher.names.clone(), self.sale.layout().await?);
        let resources = Arc::clone(&self.dispatcher.resources);
        let cluster = router.cluster().cloned();
        let context: MakeContext = Box::new(move || {
            let context = RenderContext::new(&resources, &map, &event, facts, names.shared_map(&layout)?);
            Ok(context.with_logo(cluster.as_ref()))
        });
        Ok(Some(Arc::new(EventState {
            sale: self.sale.clone(),
            resets: self.reset_count,
            hall_move,
            follows_takeover: router.cluster().is_some_and(|it| it.takeover_term() > 0),
            partner,
            decryptor,
            router,
            own_shop: self.dispatcher.own_shop.clone(),
            sections: super::basket::Sections::new(self.dispatcher),
            rendering: Arc::downgrade(&self.dispatcher.rendering),
            niceness: self.dispatcher.niceness,
            context: LazyLock::new(context),
        })))
    }

    /// Keeps the connections busy until it is time to record. Attempts in flight continue afterwards.
    /// Without an event, none is started.
    async fn send(&mut self, event: Option<&Arc<EventState>>, mut until: Instant) -> anyhow::Result<()> {
        loop {
            self.start_attempts(event);
            // Refill early if a connection is idle while the outbox has more entries.
            let is_starved = event.is_some() && self.is_behind && self.queue.is_starved(self.now_ms());
            if is_starved || self.destination.window.is_short_of(self.unrecorded.count()) {
                return Ok(());
            }
            if let Some(delivered_at) = self.unrecorded.oldest() {
                until = until.min(delivered_at + RECORD_DELAY);
            }
            // If no attempt is running, `join_next` returns at once. Sleep then too, or the caller's loop would spin.
            let Ok(Some(joined)) = timeout_at(until, self.attempts.join_next()).await else {
                sleep_until(until).await;
                return Ok(());
            };
            self.finish(joined?);
        }
    }

    fn finish(&mut self, (job, permit, AttemptResult { outcome, receipt, slot }): Finished) {
        self.transfers.remove(&job.sequence);
        let is_healthy = self.queue.finish(job, outcome, self.now_ms());
        if let Some((permit, is_healthy)) = permit.zip(is_healthy) {
            permit.record_outcome(is_healthy);
        }
        self.receipts.extend(receipt);
        if let Some(slot) = slot {
            self.unrecorded.add(job.sequence, slot);
        }
    }

    fn start_attempts(&mut self, event: Option<&Arc<EventState>>) {
        if self.is_settled() {
            self.in_flight = None;
        }
        let Some(in_flight) = outbox_worker::permit(self.sale) else {
            // A message that still waits for its turn could otherwise leave after the transfer.
            return self.unrecorded.cancel_claims();
        };
        let Some(event) = event.filter(|_| !self.unrecorded.is_stalled()) else {
            return;
        };
        let breaker = &self.destination.breaker;
        while let Some(job) = self.queue.next(self.now_ms()) {
            let permit = breaker.admit().ok();
            // A probe may bypass an open breaker, because one bad message may have opened it, unless an operator holds
            // it open.
            if permit.is_none() && (!job.is_probe || breaker.current_state() == BreakerState::HeldOpen) {
                return self.destination.record_open_breaker();
            }
            self.queue.begin(job);
            self.in_flight = Some(Arc::clone(&in_flight));
            let claim = self.unrecorded.claim(&self.destination.window);
            self.transfers.insert(job.sequence, claim.transfer());
            let attempt = Arc::clone(self.destination).attempt(Arc::clone(event), job, claim);
            self.attempts.spawn(async move { (job, permit, attempt.await) });
        }
    }

    /// Records the outcomes so far, and then frees their slots. Sending continues meanwhile.
    async fn record_progress(&mut self, event: Option<&Arc<EventState>>) -> anyhow::Result<()> {
        while let Some(joined) = self.attempts.try_join_next() {
            self.finish(joined?);
        }
        let (sale, receipts) = (self.sale, std::mem::take(&mut self.receipts));
        let progress = self.take_progress();
        let receipts = Vec::from_iter(receipts.into_iter().map(|it| record_with_retries(sale, it.into())));
        let mut recording = pin!(async move {
            futures::future::try_join_all(receipts).await?;
            if let Some(record) = progress {
                record_with_retries(sale, record.into()).await?;
            }
            anyhow::Ok(())
        });
        let mut stall = pin!(tokio::time::sleep(STALL_AFTER));
        loop {
            self.start_attempts(event);
            tokio::select! {
                biased;
                result = &mut recording => break result?,
                () = &mut stall, if !self.unrecorded.is_stalled() => self.unrecorded.stall(),
                Some(joined) = self.attempts.join_next() => self.finish(joined?),
            }
        }
        self.unrecorded.retain(|sequence| self.queue.contains(sequence));
        Ok(())
    }

    fn take_progress(&mut self) -> Option<Service> {
        let progress = self.queue.take_progress()?;
        let (destination, resets) = (self.destination.config.name.clone(), self.reset_count);
        let channel = CHANNELS.iter().find(|(kind, ..)| *kind == self.destination.config.carries);
        let attempts = Attempts { channel: channel.map_or(0, |(_, bit, _)| *bit), destination, resets, ..progress };
        Some(Service::RecordAttempts { attempts })
    }

    fn is_settled(&self) -> bool {
        self.attempts.is_empty() && self.unrecorded.count() == 0
    }

    /// Returns whether everything is recorded, and no attempt has got as far as handing its message over.
    fn can_abandon_attempts(&self) -> bool {
        self.unrecorded.count() == 0 && !self.queue.has_changes() && !self.transfers.values().any(Transfer::has_begun)
    }

    fn now_ms(&self) -> u64 {
        let (read_at, sale_clock_ms) = self.read_at;
        sale_clock_ms + read_at.elapsed().as_millis() as u64
    }
}

/// Creates the event's ticket secret. An email can be the first thing that needs a barcode.
async fn make_ticket_secret(sale: &SaleHandle) -> anyhow::Result<()> {
    let now_ms = sale.read_now(|_, now_ms| now_ms).await?;
    let key = new_key(now_ms)?;
    let secret = onsale_auth::secret::random()?;
    propose_with_key(sale, key, Command::SetTicketSecret { secret }).await;
    let is_set = sale.read(|sale| sale.ticket_secret().is_some()).await?;
    ensure!(is_set, "the sale did not record the secret of its ticket codes");
    Ok(())
}

/// Returns a key with the layout of a UUIDv7: a timestamp, the version, and random bits.
pub fn new_key(now_ms: u64) -> anyhow::Result<IdempotencyKey> {
    let unique = u64::from_le_bytes(onsale_auth::secret::random()?);
    Ok(IdempotencyKey(u128::from(now_ms) << 80 | 7 << 76 | u128::from(unique)))
}

/// Submits an idempotent command. It keeps retrying while the sale is busy, because giving up would resend messages.
async fn record_with_retries(sale: &SaleHandle, command: Command<'static>) -> anyhow::Result<()> {
    // This retries for about a minute.
    for _ in 0..240 {
        if propose(sale, command.clone()).await {
            return Ok(());
        }
        tokio::time::sleep(RECORD_EVERY).await;
    }
    anyhow::bail!("the sale did not record the progress of delivery")
}

impl Scan {
    fn read(
        sale: &Sale,
        position: &OutboxCursor,
        payload_kind: PayloadKind,
        partner: Option<PartnerId>,
        first: u32,
        capacity: usize,
    ) -> Scan {
        let mut numbers = first..sale.outbox_len().min(first.saturating_add(ENTRIES_MAX));
        let messages = numbers.by_ref().filter_map(|number| {
            let draft = Draft::read(sale, number, payload_kind, partner)?;
            let entry = sale.outbox_entry(number)?;
            // Find the message's order, because the messages of one order must not overtake each other.
            let order = match entry.topic {
                OutboxTopic::Posting => sale.ledger().posting(entry.subject).map(|it| it.order),
                topic if topic.is_for_guest() && !topic.is_for_visitor() => sale.nth_order(entry.subject),
                _ => draft.order(),
            };
            Some((number + 1, order.filter(|order| order.0 != 0)))
        });
        let messages: Vec<_> = messages.take(capacity).collect();

        // A buyer's new contact gets its own confirmation, which replaces an undelivered one.
        let is_confirmation = |sequence: u32| {
            let topic = sale.outbox_entry(sequence - 1).map(|entry| entry.topic);
            matches!(payload_kind, PayloadKind::Email | PayloadKind::Sms)
                && matches!(topic, Some(OutboxTopic::Addressed { .. }))
        };
        let confirmations = messages.iter().filter(|(sequence, _)| is_confirmation(*sequence));
        let confirmed: HashSet<OrderId> = confirmations.filter_map(|(_, order)| *order).collect();
        let superseded = (position.retrying.iter().chain(&position.failed))
            .filter(|it| it.order.is_some_and(|order| confirmed.contains(&order)))
            .filter(|it| !it.cause.is_empty() && is_confirmation(it.sequence));
        Scan {
            superseded: superseded.map(|it| it.sequence).collect(),
            retrying: position.retrying.clone(),
            is_behind: numbers.start < sale.outbox_len(),
            end: numbers.start,
            messages,
        }
    }
}

/// Decides whether messages may overtake each other. Release 0.2 promised webhooks in strict order. That still holds
/// for a destination that is set to one connection, and by default for *legacy* events, which that release created.
fn allowed_reordering(config: &onsale_post::DestinationConfig, is_legacy_event: bool) -> Reordering {
    if !is_webhook(config) {
        Reordering::Free
    } else if config.connections.map_or(is_legacy_event, |it| it == 1) {
        Reordering::Never
    } else {
        Reordering::LastResort
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn webhooks_keep_strict_order_for_older_events_and_on_request() {
        for (connections, is_legacy_event, expected) in [
            (None, true, Reordering::Never),
            (Some(1), false, Reordering::Never),
            (None, false, Reordering::LastResort),
            (Some(4), true, Reordering::LastResort),
        ] {
            let config = onsale_post::DestinationConfig {
                to: "https://shop.example/hook".into(),
                connections,
                ..Default::default()
            };
            let actual = allowed_reordering(&config, is_legacy_event);
            assert_eq!(actual, expected);
        }
    }
}
