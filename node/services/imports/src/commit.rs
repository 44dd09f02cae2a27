//! The importing node's side of the protocol in `domain::import`. The sales finish or undo the import if this stops.

use std::sync::Arc;
use std::time::Duration;
use std::vec::IntoIter;

use actors::season_coordinator::Events;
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

use crate::changes::{Changes, Planned, Seller};

/// A batch ends once it is this large. With the largest order after that, it still fits a command record.
const BATCH_BYTES: usize = 32 << 10;
const EVENTS_AT_ONCE: usize = 4;
const HEARTBEAT: Duration = Duration::from_secs(2);
/// How long a step is repeated, which is enough for an election.
const STEP_LIMIT: Duration = Duration::from_secs(10);
const BACK_OFF: Duration = Duration::from_millis(100);

struct Run<'a> {
    events: &'a dyn Events,
    id: u128,
    home: u64,
}

impl Changes {
    /// Returns each event with the command that starts the import there. Send them in this order, before `commit`.
    pub fn beginnings(&self, id: u128) -> Vec<(u64, Service)> {
        let home = self.home();
        Vec::from_iter(self.by_event.keys().map(|event_id| {
            (
                *event_id,
                Service::Import {
                    id,
                    step: begin(*event_id, home),
                },
            )
        }))
    }

    fn home(&self) -> u64 {
        self.by_event.keys().next().copied().unwrap_or_default()
    }

    /// Ends an import that could not start in all its events.
    pub async fn abort(self, events: &dyn Events, id: u128) {
        let run = Run {
            events,
            id,
            home: self.home(),
        };
        run.announce(Vec::from_iter(self.by_event.into_keys()), false)
            .await;
    }

    /// Stages all items and decides the import. The sales' leaders then apply it.
    pub async fn commit(self, events: &dyn Events, id: u128) -> Result<(), Problem> {
        let run = Run {
            events,
            id,
            home: self.home(),
        };
        let (event_ids, mut stages) = (Vec::from_iter(self.by_event.keys().copied()), Vec::new());
        for (event_id, planned) in self.by_event {
            stages.push(run.stage(event_id, planned, self.seller.clone()));
        }
        let staging = stream::iter(stages)
            .buffer_unordered(EVENTS_AT_ONCE)
            .try_collect::<()>();
        let staged = tokio::select! {
            staged = staging => staged,
            aborted = run.keep_alive() => aborted,
        };
        let decision = match staged {
            Ok(()) => run.ask(run.home, Step::Decide { is_committed: true }).await,
            Err(why) => StepReply::Refused(why),
        };
        let result = match decision {
            StepReply::Done => Ok(()),
            StepReply::Refused(why) => Err(Problem::rejected(why)),
            StepReply::Gone | StepReply::Nothing => return Err(Problem::unknown_outcome()),
        };
        run.announce(event_ids, result.is_ok()).await;
        result
    }
}

fn begin(event_id: u64, home: u64) -> Step {
    Step::Begin {
        event: SaleId(event_id),
        home: SaleId(home),
    }
}

impl Run<'_> {
    async fn ask(&self, event_id: u64, step: Step) -> StepReply {
        let (command, deadline) = (
            Service::Import { id: self.id, step },
            Instant::now() + STEP_LIMIT,
        );
        loop {
            match self.events.ask(SaleId(event_id), &command).await {
                StepReply::Nothing if Instant::now() < deadline => sleep(BACK_OFF).await,
                reply => return reply,
            }
        }
    }

    async fn must(&self, event_id: u64, step: Step) -> Result<(), Rejection> {
        match self.ask(event_id, step).await {
            StepReply::Done => Ok(()),
            StepReply::Refused(why) => Err(why),
            StepReply::Gone | StepReply::Nothing => Err(Rejection::ImportAborted),
        }
    }

    /// Returns only if the home has aborted or is unreachable.
    async fn keep_alive(&self) -> Result<(), Rejection> {
        loop {
            sleep(HEARTBEAT).await;
            self.must(self.home, begin(self.home, self.home)).await?;
        }
    }

    /// Sends an event's items, and returns its vote. The next batch is sealed while one is on its way.
    async fn stage(
        &self,
        event_id: u64,
        planned: Vec<Planned>,
        seller: Seller,
    ) -> Result<(), Rejection> {
        let seal = |mut rest: IntoIter<Planned>| {
            let seller = seller.clone();
            tokio::task::spawn_blocking(move || (next_batch(&mut rest, event_id, &seller), rest))
        };
        let mut sealing = seal(planned.into_iter());
        for batch in 0.. {
            let (items, rest) = sealing.await.map_err(|_| Rejection::NotSealed)?;
            let items = Arc::new(items?);
            if items.is_empty() {
                break;
            }
            sealing = seal(rest);
            self.must(event_id, Step::Stage { batch, items }).await?;
        }
        self.must(event_id, begin(event_id, self.home)).await
    }

    /// Tells the events the decision, once. One that misses it asks the home.
    async fn announce(&self, event_ids: Vec<u64>, is_committed: bool) {
        let command = Service::Import {
            id: self.id,
            step: Step::Decide { is_committed },
        };
        let asks = Vec::from_iter(
            event_ids
                .into_iter()
                .map(|event_id| self.events.ask(SaleId(event_id), &command)),
        );
        join_all(asks).await;
    }
}

fn next_batch(
    rest: &mut IntoIter<Planned>,
    event_id: u64,
    seller: &Seller,
) -> Result<Vec<Item>, Rejection> {
    let (mut items, mut bytes) = (Vec::new(), Vec::new());
    while bytes.len() < BATCH_BYTES
        && let Some(Planned {
            mut item, person, ..
        }) = rest.next()
    {
        if let Some(person) = person {
            let envelope = Arc::new(seller.master.seal(event_id, seller.partner, &person)?);
            match &mut item {
                Item::Order { order } => order.contact = Some(envelope),
                Item::Holder { holder, .. } => *holder = envelope,
                Item::Voucher { .. } | Item::Block { .. } => {}
            }
        }
        item.put(&mut bytes);
        items.push(item);
    }
    Ok(items)
}
