//! One destination of this node, shared by all events: its connections, its rate limit, and a single attempt.

use std::sync::{Arc, LazyLock, Mutex, PoisonError};
use std::time::Duration;

use actors::SaleHandle;
use domain::after_sale::CAUSE_MAX;
use domain::command::Service;
use domain::ids::PartnerId;
use onsale_api::privacy::Person;
use onsale_auth::breaker::Breaker;
use onsale_engine::privacy::Decryptor;
use onsale_engine::routing::ClusterRouter;
use post::{Adapter, Carries, DestinationConfig, Letter, Undelivered};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};
use tokio::time::{Instant, sleep_until};

use super::metrics::DeliveryMetrics;
use super::priority;
use super::queue::{Outcome, Turn};
use crate::notifications::links::OwnShop;
use crate::notifications::messages::{Draft, Letterhead};

const LOG_TARGET: &str = "onsale::office::courier";

/// The events that call a webhook at once, if each uses one connection.
const EVENTS_MAX: usize = 4;

pub struct Destination {
    pub config: DestinationConfig,
    pub adapter: Arc<dyn Adapter>,
    pub breaker: Breaker,
    metrics: DeliveryMetrics,
    connections: Arc<Semaphore>,
    next_start: Mutex<Instant>,
    last_error: Mutex<String>,
}

/// The limits that keep rendering from competing with the sale.
#[derive(Clone)]
pub struct Rendering {
    pub threads: Arc<Semaphore>,
    pub niceness: i32,
}

pub type MakeLetterhead = Box<dyn FnOnce() -> anyhow::Result<Letterhead> + Send>;

/// What the attempts for one event share.
pub struct Source {
    pub sale: SaleHandle,
    pub trials: u32,
    /// A forced takeover or a recovery may have lost messages without changing `trials`.
    pub follows_takeover: bool,
    pub partner: Option<PartnerId>,
    pub decryptor: Decryptor,
    pub router: Arc<ClusterRouter>,
    pub own_shop: Option<OwnShop>,
    pub rendering: Rendering,
    /// Made by the first sending thread that needs it.
    pub head: LazyLock<anyhow::Result<Letterhead>, MakeLetterhead>,
}

/// The outcome of an attempt, and the command that stores the receiver's reference.
pub type Attempted = (Outcome, Option<Service>);

/// Returns whether a destination is a webhook or a directory, which a program reads.
pub fn is_webhook(config: &DestinationConfig) -> bool {
    config.service.is_none() && !config.to.to_ascii_lowercase().starts_with("smtp")
}

impl Destination {
    pub fn new(
        (config, adapter): post::Destination,
        breaker: Breaker,
        metrics: DeliveryMetrics,
    ) -> Destination {
        let least = if is_webhook(&config) { EVENTS_MAX } else { 1 };
        Destination {
            connections: Arc::new(Semaphore::new(config.connections().max(least))),
            config,
            adapter,
            breaker,
            metrics,
            next_start: Mutex::new(Instant::now()),
            last_error: Mutex::default(),
        }
    }

    pub async fn attempt(self: Arc<Self>, source: Arc<Source>, turn: Turn) -> Attempted {
        let event_id = source.sale.id().0;
        match Arc::clone(&self).start(source, turn).await {
            Ok(attempted) => attempted,
            Err(mut error) => {
                self.metrics
                    .count_attempt(self.config.carries, Some(&error));
                let cause = cause_of(&mut error);
                self.note(event_id, cause.clone());
                *cause = storable(cause, is_webhook(&self.config));
                (Outcome::Undelivered(error), None)
            }
        }
    }

    async fn start(
        self: Arc<Self>,
        source: Arc<Source>,
        turn: Turn,
    ) -> Result<Attempted, Undelivered> {
        let connection = Arc::clone(&self.connections).acquire_owned().await;
        self.keep_pace().await;
        let (carries, partner, trials) = (self.config.carries, source.partner, source.trials);
        let renderer = match carries {
            Carries::Mail => Arc::clone(&source.rendering.threads)
                .acquire_owned()
                .await
                .ok(),
            _ => None,
        };
        // Reading only now lets a correction or an erasure apply to a message that has waited.
        let draft = source.sale.read(move |sale| {
            Draft::of(sale, turn.sequence - 1, carries, partner).filter(|_| sale.trials() == trials)
        });
        let Some(draft) = draft.await.map_err(unavailable)? else {
            return Ok((Outcome::Obsolete, None));
        };
        // A thread cannot raise its priority again, so the runtime's pool is no place for this.
        let (reply, replied) = oneshot::channel();
        let thread = std::thread::Builder::new().name("notification".into());
        let send = move || {
            let sent = self.send(&source, draft, turn.previous, renderer);
            drop(connection);
            let _abandoned = reply.send(sent);
        };
        thread.spawn(send).map_err(unavailable)?;
        let panicked = |_| {
            Undelivered::Refused("the message could not be rendered; see the node's log".into())
        };
        replied.await.map_err(panicked)?
    }

    fn send(
        &self,
        source: &Source,
        mut draft: Draft,
        previous: u32,
        renderer: Option<OwnedSemaphorePermit>,
    ) -> Result<Attempted, Undelivered> {
        draft.has_stable_id |= source.follows_takeover;
        let niceness = source.rendering.niceness;
        if renderer.is_some() {
            priority::lower(niceness);
        }
        let head = source.head.as_ref().map_err(unavailable)?;
        let opened = draft.open(&source.decryptor);
        opened.map_err(|why| unavailable(onsale_api::rejection::sentence(why)))?;
        draft.renew_link(source.own_shop.as_ref(), &source.router, head.event_id);
        let write = || draft.write(head, &self.config, previous);
        // Emails without an order, such as "your turn", are cheap and urgent.
        let message = if renderer.is_some() && niceness == priority::IDLE && draft.order().is_some()
        {
            priority::when_idle(write).map_err(unavailable)?
        } else {
            write()
        };
        drop(renderer);
        let receipt = self.adapter.deliver(&message).map_err(|mut error| {
            let cause = cause_of(&mut error);
            *cause = without_addresses(&draft.to.struck_from(cause));
            error
        })?;
        self.metrics.count_attempt(self.config.carries, None);
        let is_kept = matches!(self.config.carries, Carries::Paper | Carries::Invoices)
            && !receipt.reference.is_empty();
        let record = draft
            .order()
            .filter(|_| is_kept)
            .map(|order| Service::RecordReceipt {
                order,
                destination: self.config.name.clone(),
                text: receipt.reference,
            });
        Ok((Outcome::Delivered, record))
    }

    /// Makes one attempt at a message that is in no outbox.
    pub async fn send_directly(&self, message: Letter, to: &Person) -> Result<(), Undelivered> {
        let _connection = self.connections.acquire().await;
        self.keep_pace().await;
        let permit = self
            .breaker
            .admit()
            .map_err(|_| unavailable("the circuit breaker is open"))?;
        let adapter = Arc::clone(&self.adapter);
        let sent = tokio::task::spawn_blocking(move || adapter.deliver(&message)).await;
        let mut sent = sent.map_err(unavailable)?.map(drop);
        permit.settle(!matches!(sent, Err(Undelivered::Later { .. })));
        self.metrics
            .count_attempt(self.config.carries, sent.as_ref().err());
        if let Err(error) = &mut sent {
            // A webhook's response could quote the sign-in link.
            let cause = without_addresses(&to.struck_from(cause_of(error)));
            self.note(0, storable(&cause, is_webhook(&self.config)));
        }
        sent
    }

    async fn keep_pace(&self) {
        let now = Instant::now();
        let start = {
            let mut next = self
                .next_start
                .lock()
                .unwrap_or_else(PoisonError::into_inner);
            let start = now.max(*next);
            *next = start + Duration::from_secs(1) / self.config.per_s.max(1);
            start
        };
        // The timer cannot wait for less than a millisecond.
        if start > now + Duration::from_millis(1) {
            sleep_until(start).await;
        }
    }

    pub fn last_error(&self) -> String {
        self.last_error
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .clone()
    }

    /// Names the breaker as the cause, unless a failure has opened it.
    pub fn note_breaker(&self) {
        if self.breaker.failures() == 0 {
            let mut error = self
                .last_error
                .lock()
                .unwrap_or_else(PoisonError::into_inner);
            *error = "an operator has opened its circuit breaker".into();
        }
    }

    pub fn note(&self, event_id: u64, why: String) {
        tracing::warn!(
            target: LOG_TARGET,
            destination = self.config.name,
            event_id,
            why,
            "a notification could not be delivered"
        );
        *self
            .last_error
            .lock()
            .unwrap_or_else(PoisonError::into_inner) = why;
    }
}

fn unavailable(why: impl ToString) -> Undelivered {
    Undelivered::Later {
        why: why.to_string(),
        after: None,
    }
}

fn cause_of(error: &mut Undelivered) -> &mut String {
    let (Undelivered::Refused(why)
    | Undelivered::Deferred { why, .. }
    | Undelivered::Later { why, .. }) = error;
    why
}

/// Masks addresses that a server quotes in another form than the buyer typed.
fn without_addresses(cause: &str) -> String {
    let is_address = |word: &str| word.len() > 1 && word.contains('@') || word.contains("xn--");
    Vec::from_iter(
        cause
            .split(' ')
            .map(|word| if is_address(word) { "***" } else { word }),
    )
    .join(" ")
}

/// Returns the part of a cause that may outlive an erasure. A webhook's response can quote anything from its payload.
fn storable(cause: &str, is_webhook: bool) -> String {
    let words_max = if is_webhook && cause.starts_with("HTTP ") {
        2
    } else {
        usize::MAX
    };
    let mut cause = Vec::from_iter(cause.split(' ').take(words_max)).join(" ");
    while cause.len() > CAUSE_MAX {
        cause.pop();
    }
    cause
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stored_causes_are_short_and_name_nobody() {
        assert_eq!(
            without_addresses("550 <a@b.example> at xn--mller-kva.example"),
            "550 *** at ***"
        );
        assert_eq!(storable("HTTP 422 unknown holder Ada", true), "HTTP 422");
        assert_eq!(
            storable(&"满".repeat(99), false),
            "满".repeat(CAUSE_MAX / 3)
        );
    }
}
