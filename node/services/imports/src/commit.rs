//! Streams an import to its events, and starts the transaction that decides it (see the domain's `import` module). If
//! this node stops, the sales finish or roll back the import themselves.
//!
//! [`Step::Begin`] can be repeated, and fails once an event has aborted, so it also serves as the heartbeat. In a
//! [`StepReply`], `Nothing` means that no answer came, and `Gone` that the event was deleted.

use std::sync::Arc;
use std::time::Duration;
use std::vec::IntoIter;

use futures::future::{join_all, try_join_all};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use onsale_actors::relay::SaleClient;
use onsale_api::problem::Problem;
use onsale_core::ids::SaleId;
use onsale_core::rejection::Rejection;
use onsale_core::stored::Stored as _;
use onsale_domain::administration::import::{Item, Manifest, NO_HOME, StagedPart, Step};
use onsale_domain::command::Service;
use onsale_domain::packages::seasons::StepReply;
use tokio::time::{Instant, sleep};

use crate::changes::{Changes, PlannedItem, Seller};

/// A batch is closed once it reaches this size. Even if its last item is the largest order, it fits in a command
/// record.
const BATCH_BYTES: usize = 32 << 10;
const CONCURRENT_EVENTS: usize = 4;
const HEARTBEAT: Duration = Duration::from_secs(2);
/// How long a step is retried. This is long enough for a leader election.
const STEP_TIMEOUT: Duration = Duration::from_secs(10);
const BACK_OFF: Duration = Duration::from_millis(100);
/// The most orders that a manifest names, in each event and in all.
const NAMED_PER_EVENT_MAX: usize = 20;
const NAMED_MAX: usize = 1_000;

struct Importer<'a> {
    events: &'a dyn SaleClient,
    event_ids: Vec<SaleId>,
    id: u128,
}

impl Changes {
    /// Returns each event with the command that starts the import there. Send them in this order, before `submit`.
    pub fn begin_commands(&self, id: u128) -> Vec<(SaleId, Service)> {
        Vec::from_iter(self.by_event.keys().map(|&event| {
            let step = Step::Begin { event, home: NO_HOME };
            (event, Service::Import { id, step })
        }))
    }

    fn first_event(&self) -> SaleId {
        self.by_event.keys().next().copied().unwrap_or_default()
    }

    /// Aborts an import that could not be started in all its events.
    pub async fn withdraw(self, events: &dyn SaleClient, id: u128) {
        let importer = Importer::new(&self, events, id);
        importer.broadcast(&Service::AbortImport { id }).await;
    }

    /// Stages all items and begins the transaction. Each event then records the outcome.
    pub async fn submit(self, events: &dyn SaleClient, id: u128) -> Result<(), Problem> {
        let (importer, coordinator) = (Importer::new(&self, events, id), self.first_event());
        let card_issuer = self.card_issuer;
        let reply = match importer.stage_all(self).await {
            Ok(mut parts) => {
                parts.sort_by_key(|part| part.event);
                let manifest = Box::new(Manifest { id, parts, card_issuer });
                importer.send(coordinator, &Service::CommitImport { manifest }).await
            }
            Err(rejection) => StepReply::Refused(rejection),
        };
        match reply {
            StepReply::Done => Ok(()),
            StepReply::Refused(rejection) => {
                importer.broadcast(&Service::AbortImport { id }).await;
                Err(Problem::rejected(rejection))
            }
            StepReply::Gone | StepReply::Nothing => Err(Problem::unknown_outcome()),
        }
    }
}

impl<'a> Importer<'a> {
    fn new(changes: &Changes, events: &'a dyn SaleClient, id: u128) -> Self {
        let event_ids = changes.by_event.keys().copied().collect();
        Importer { events, event_ids, id }
    }

    async fn send(&self, event: SaleId, command: &Service) -> StepReply {
        let deadline = Instant::now() + STEP_TIMEOUT;
        loop {
            match self.events.ask(event, command).await {
                StepReply::Nothing if Instant::now() < deadline => sleep(BACK_OFF).await,
                reply => return reply,
            }
        }
    }

    async fn require(&self, event: SaleId, step: Step) -> Result<(), Rejection> {
        match self.send(event, &Service::Import { id: self.id, step }).await {
            StepReply::Done => Ok(()),
            StepReply::Refused(rejection) => Err(rejection),
            StepReply::Gone | StepReply::Nothing => Err(Rejection::ImportAborted),
        }
    }

    async fn heartbeat(&self, event: SaleId) -> Result<(), Rejection> {
        self.require(event, Step::Begin { event, home: NO_HOME }).await
    }

    /// Sends heartbeats to an event. Returns only if it has aborted the import or is unreachable.
    async fn keep_alive(&self, event: SaleId) -> Result<(), Rejection> {
        loop {
            sleep(HEARTBEAT).await;
            self.heartbeat(event).await?;
        }
    }

    async fn stage_all(&self, changes: Changes) -> Result<Vec<StagedPart>, Rejection> {
        let (mut stages, mut heartbeats) = (Vec::new(), Vec::new());
        for (event, planned) in changes.by_event {
            stages.push(self.stage(event, planned, changes.seller.clone()));
            heartbeats.push(self.keep_alive(event));
        }
        let staging = stream::iter(stages).buffer_unordered(CONCURRENT_EVENTS).try_collect::<Vec<_>>();
        tokio::select! {
            staged = staging => staged,
            Err(rejection) = try_join_all(heartbeats) => Err(rejection),
        }
    }

    /// Stages an event's items. The next batch is encrypted while the previous one is in flight.
    async fn stage(&self, event: SaleId, planned: Vec<PlannedItem>, seller: Seller) -> Result<StagedPart, Rejection> {
        let named = NAMED_PER_EVENT_MAX.min(NAMED_MAX / self.event_ids.len());
        let orders = planned.iter().filter_map(|entry| match &entry.item {
            Item::Order { order } => Some(order.id),
            _ => None,
        });
        let mut part = StagedPart { event, batches: 0, orders: orders.take(named).collect() };
        let encrypt = |mut rest: IntoIter<PlannedItem>| {
            let seller = seller.clone();
            tokio::task::spawn_blocking(move || (next_batch(&mut rest, event, &seller), rest))
        };
        let mut next = encrypt(planned.into_iter());
        for batch in 0.. {
            let (items, rest) = next.await.map_err(|_| Rejection::NotSealed)?;
            let items = Arc::new(items?);
            if items.is_empty() {
                break;
            }
            next = encrypt(rest);
            self.require(event, Step::Stage { batch, items }).await?;
            part.batches += 1;
        }
        // A batch that could not be staged makes the next step fail.
        self.heartbeat(event).await?;
        Ok(part)
    }

    /// Sends a command to all events, without retries.
    async fn broadcast(&self, command: &Service) {
        let requests = Vec::from_iter(self.event_ids.iter().map(|event| self.events.ask(*event, command)));
        join_all(requests).await;
    }
}

fn next_batch(rest: &mut IntoIter<PlannedItem>, event_id: SaleId, seller: &Seller) -> Result<Vec<Item>, Rejection> {
    let (mut items, mut bytes) = (Vec::new(), Vec::new());
    while bytes.len() < BATCH_BYTES
        && let Some(PlannedItem { mut item, person, .. }) = rest.next()
    {
        if let Some(person) = person {
            let Seller { master, partner, .. } = seller;
            let envelope = Arc::new(master.encrypt_person(event_id, *partner, &person)?);
            match &mut item {
                Item::Order { order } => order.contact = Some(envelope),
                Item::Holder { holder, .. } => *holder = envelope,
                Item::Voucher { .. } | Item::Block { .. } => {}
            }
        }
        // The item is encoded only to measure the batch.
        item.put(&mut bytes);
        items.push(item);
    }
    Ok(items)
}
