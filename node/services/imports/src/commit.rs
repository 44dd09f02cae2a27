//! Coordinates the two-phase commit of an import, as defined in `domain::import`.
//!
//! Items are staged in every event, and the *home* event, which has the lowest ID, records the decision. If this node
//! stops, the sales finish or roll back the import themselves.
//!
//! [`Step::Begin`] can be repeated, and fails once an event has aborted, so it also serves as the heartbeat and as the
//! request for a vote. In a [`StepReply`], `Nothing` means that no answer came, and `Gone` that the event was deleted.

use std::sync::Arc;
use std::time::Duration;
use std::vec::IntoIter;

use actors::season_coordinator::SaleClient;
use domain::command::Service;
use domain::ids::SaleId;
use domain::import::{Item, Step};
use domain::rejection::Rejection;
use domain::season::StepReply;
use domain::stored::Stored as _;
use futures::future::join_all;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use onsale_api::problem::Problem;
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

struct Coordinator<'a> {
    events: &'a dyn SaleClient,
    id: u128,
    home: u64,
}

impl Changes {
    /// Returns each event with the command that starts the import there. Send them in this order, before `commit`.
    pub fn start_commands(&self, id: u128) -> Vec<(u64, Service)> {
        let home = self.home();
        Vec::from_iter(self.by_event.keys().map(|event_id| {
            let step = begin(*event_id, home);
            (*event_id, Service::Import { id, step })
        }))
    }

    fn home(&self) -> u64 {
        self.by_event.keys().next().copied().unwrap_or_default()
    }

    /// Aborts an import that could not be started in all its events.
    pub async fn abort(self, events: &dyn SaleClient, id: u128) {
        let home = self.home();
        let coordinator = Coordinator { events, id, home };
        let event_ids = self.by_event.into_keys().collect();
        coordinator.announce(event_ids, false).await;
    }

    /// Stages all items and records the commit decision. The sales' leaders then apply the import.
    pub async fn commit(self, events: &dyn SaleClient, id: u128) -> Result<(), Problem> {
        let home = self.home();
        let coordinator = Coordinator { events, id, home };
        let (event_ids, mut stages) = (Vec::from_iter(self.by_event.keys().copied()), Vec::new());
        for (event_id, planned) in self.by_event {
            stages.push(coordinator.stage(event_id, planned, self.seller.clone()));
        }
        let staging = stream::iter(stages)
            .buffer_unordered(CONCURRENT_EVENTS)
            .try_collect::<()>();
        let staged = tokio::select! {
            staged = staging => staged,
            aborted = coordinator.keep_alive() => aborted,
        };
        let decision = match staged {
            Ok(()) => {
                coordinator
                    .send(coordinator.home, Step::Decide { is_committed: true })
                    .await
            }
            Err(rejection) => StepReply::Refused(rejection),
        };
        let result = match decision {
            StepReply::Done => Ok(()),
            StepReply::Refused(rejection) => Err(Problem::rejected(rejection)),
            // The home event may have committed, so neither decision can be announced.
            StepReply::Gone | StepReply::Nothing => return Err(Problem::unknown_outcome()),
        };
        coordinator.announce(event_ids, result.is_ok()).await;
        result
    }

    #[deprecated = "renamed to `start_commands`"]
    pub fn beginnings(&self, id: u128) -> Vec<(u64, Service)> {
        self.start_commands(id)
    }
}

fn begin(event_id: u64, home: u64) -> Step {
    Step::Begin {
        event: SaleId(event_id),
        home: SaleId(home),
    }
}

impl Coordinator<'_> {
    async fn send(&self, event_id: u64, step: Step) -> StepReply {
        let command = Service::Import { id: self.id, step };
        let deadline = Instant::now() + STEP_TIMEOUT;
        loop {
            match self.events.ask(SaleId(event_id), &command).await {
                StepReply::Nothing if Instant::now() < deadline => sleep(BACK_OFF).await,
                reply => return reply,
            }
        }
    }

    async fn require(&self, event_id: u64, step: Step) -> Result<(), Rejection> {
        match self.send(event_id, step).await {
            StepReply::Done => Ok(()),
            StepReply::Refused(rejection) => Err(rejection),
            StepReply::Gone | StepReply::Nothing => Err(Rejection::ImportAborted),
        }
    }

    /// Sends heartbeats to the home event. Returns only if it has aborted the import or is unreachable.
    async fn keep_alive(&self) -> Result<(), Rejection> {
        loop {
            sleep(HEARTBEAT).await;
            self.require(self.home, begin(self.home, self.home)).await?;
        }
    }

    /// Sends an event's items, and returns its vote. The next batch is encrypted while the previous one is in flight.
    async fn stage(
        &self,
        event_id: u64,
        planned: Vec<PlannedItem>,
        seller: Seller,
    ) -> Result<(), Rejection> {
        let encrypt = |mut rest: IntoIter<PlannedItem>| {
            let seller = seller.clone();
            tokio::task::spawn_blocking(move || (next_batch(&mut rest, event_id, &seller), rest))
        };
        let mut next = encrypt(planned.into_iter());
        for batch in 0.. {
            let (items, rest) = next.await.map_err(|_| Rejection::NotSealed)?;
            let items = Arc::new(items?);
            if items.is_empty() {
                break;
            }
            next = encrypt(rest);
            self.require(event_id, Step::Stage { batch, items }).await?;
        }
        self.require(event_id, begin(event_id, self.home)).await
    }

    /// Sends the decision to the events, without retries. An event that misses it asks the home event.
    async fn announce(&self, event_ids: Vec<u64>, is_committed: bool) {
        let command = Service::Import {
            id: self.id,
            step: Step::Decide { is_committed },
        };
        let send = |event_id| self.events.ask(SaleId(event_id), &command);
        let requests = Vec::from_iter(event_ids.into_iter().map(send));
        join_all(requests).await;
    }
}

/// Takes the next batch of items, and encrypts their personal data.
fn next_batch(
    rest: &mut IntoIter<PlannedItem>,
    event_id: u64,
    seller: &Seller,
) -> Result<Vec<Item>, Rejection> {
    let (mut items, mut bytes) = (Vec::new(), Vec::new());
    while bytes.len() < BATCH_BYTES
        && let Some(PlannedItem {
            mut item, person, ..
        }) = rest.next()
    {
        if let Some(person) = person {
            let Seller {
                master, partner, ..
            } = seller;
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
