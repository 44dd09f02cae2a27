//! Takes one destination through one event's outbox: fills the queue, starts its attempts and records their outcomes.

use std::collections::HashSet;
use std::sync::{Arc, LazyLock};

use actors::SaleHandle;
use actors::outbox_worker::{record, record_with_key};
use anyhow::{Context as _, ensure};
use domain::Feature;
use domain::Sale;
use domain::after_sale::{OutboxTopic, Position, UndeliveredMessage};
use domain::command::{Attempts, Command, Delivery, Service};
use domain::ids::{IdempotencyKey, OrderId, PartnerId};
use onsale_auth::breaker::{Permit, Standing};
use onsale_engine::privacy::Decryptor;
use onsale_engine::routing::Router as _;
use post::Carries;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until, timeout_at};

use super::destination::{Attempted, Destination, MakeLetterhead, Source, is_webhook};
use super::queue::{Overtaking, Queue, Turn};
use super::{CHANNELS, Dispatcher, RECORD_EVERY, serves};
use crate::notifications::messages::{Draft, Letterhead, SaleFacts};

/// The most outbox entries that one read of the sale examines.
const ENTRIES_MAX: u32 = 1_000;

pub struct Session<'a> {
    dispatcher: &'a Dispatcher,
    destination: &'a Arc<Destination>,
    sale: &'a SaleHandle,
    trials: u32,
    level: u32,
    queue: Queue,
    attempts: JoinSet<(Turn, Option<Permit>, Attempted)>,
    receipts: Vec<Service>,
    /// The sale's time at the last read, Unix milliseconds.
    read_at: (Instant, u64),
    /// The outbox had entries that the last read did not reach.
    is_behind: bool,
}

/// One read of the outbox.
struct Scan {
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
        from: &Position,
        is_outdated: impl Fn() -> bool + Send,
    ) -> anyhow::Result<()> {
        let read = sale.read(|sale| {
            (
                sale.trials(),
                sale.level(),
                sale.ticket_secret().is_some(),
                sale.desk().default_email.is_empty(),
            )
        });
        let (trials, level, has_secret, is_older_event) = read.await?;
        if !has_secret {
            make_ticket_secret(sale).await?;
        }
        let connections = destination.config.connections();
        let overtaking = overtaking(&destination.config, level, is_older_event);
        let mut session = Session {
            dispatcher,
            destination,
            sale,
            trials,
            level,
            queue: Queue::new(from, overtaking, connections),
            attempts: JoinSet::new(),
            receipts: Vec::new(),
            read_at: (Instant::now(), 0),
            is_behind: false,
        };
        while let Some(source) = session.refill().await? {
            // Attempts in flight finish first, or the next session would repeat them.
            let is_ending = is_outdated();
            session.send(&source, is_ending).await?;
            session.record_progress().await?;
            if session.queue.is_empty() || (is_ending && session.attempts.is_empty()) {
                break;
            }
        }
        Ok(())
    }

    async fn refill(&mut self) -> anyhow::Result<Option<Arc<Source>>> {
        let (config, event_id) = (&self.destination.config, self.sale.id().0);
        let place = self
            .dispatcher
            .place
            .upgrade()
            .context("the node is shutting down")?;
        let map = place.map().context("the node is shutting down")?;
        let decryptor = Decryptor::clear(place.master_file(), event_id);
        let event = map
            .sales
            .get(&event_id)
            .context("the event is not in the cluster map")?;
        ensure!(
            serves(config, &event.organiser),
            "the destination is restricted to another organiser"
        );
        let named = &config.partner;
        let partners = (map.partners.values())
            .filter(|one| one.name == *named || one.id.to_string() == *named);
        let partner = match partners.collect::<Vec<_>>()[..] {
            _ if named.is_empty() => None,
            [partner] => Some(PartnerId(partner.id)),
            _ => anyhow::bail!("{named:?} does not identify exactly one partner"),
        };

        let (name, carries) = (config.name.clone(), config.carries);
        let expected = (self.trials, self.level, self.queue.recorded());
        let (first, room) = (self.queue.scanned(), self.queue.room());
        let read = self.sale.read_now(move |sale, now_ms| {
            let position = sale.position(&name)?;
            ((sale.trials(), sale.level(), position.next) == expected).then(|| {
                (
                    Scan::of(sale, position, (carries, partner), first, room),
                    SaleFacts::of(sale),
                    now_ms,
                )
            })
        });
        let Some((scan, facts, now_ms)) = read.await? else {
            return Ok(None);
        };
        (self.read_at, self.is_behind) = ((Instant::now(), now_ms), scan.is_behind && room > 0);
        self.queue.follow(scan.retrying);
        self.queue.extend(&scan.messages, scan.end, now_ms);
        for sequence in scan.superseded {
            self.queue.supersede(sequence);
        }

        // A change of venue reaches the map before the outbox, so the map must not be older than the read.
        let map = place.map().context("the node is shutting down")?;
        let event = map
            .sales
            .get(&event_id)
            .cloned()
            .context("the event is not in the cluster map")?;
        let (names, layout) = (self.dispatcher.names.clone(), self.sale.layout().await?);
        let stationery = Arc::clone(&self.dispatcher.stationery);
        let head: MakeLetterhead = Box::new(move || {
            Ok(Letterhead::new(
                &stationery,
                &map,
                &event,
                facts,
                names.map(&layout)?,
            ))
        });
        Ok(Some(Arc::new(Source {
            sale: self.sale.clone(),
            trials: self.trials,
            follows_takeover: place.cluster().is_some_and(|it| it.seizure_term() > 0),
            partner,
            decryptor,
            router: place,
            own_shop: self.dispatcher.own_shop.clone(),
            rendering: self.dispatcher.rendering.clone(),
            head: LazyLock::new(head),
        })))
    }

    /// Keeps the connections busy until it is time to record. Attempts in flight continue afterwards.
    async fn send(&mut self, source: &Arc<Source>, is_ending: bool) -> anyhow::Result<()> {
        let until = Instant::now() + RECORD_EVERY;
        loop {
            if !is_ending {
                self.start_attempts(source);
            }
            if !is_ending && self.is_behind && self.queue.is_starved(self.now_ms()) {
                return Ok(());
            }
            let Ok(Some(joined)) = timeout_at(until, self.attempts.join_next()).await else {
                sleep_until(until).await;
                return Ok(());
            };
            let (turn, permit, (outcome, receipt)) = joined?;
            let works = self.queue.settle(turn, outcome, self.now_ms());
            if let Some((permit, works)) = permit.zip(works) {
                permit.settle(works);
            }
            self.receipts.extend(receipt);
        }
    }

    fn start_attempts(&mut self, source: &Arc<Source>) {
        let breaker = &self.destination.breaker;
        while let Some(turn) = self.queue.next(self.now_ms()) {
            let permit = breaker.admit().ok();
            // The message that a probe tests may itself have opened the breaker.
            if permit.is_none() && (!turn.is_probe || breaker.standing() == Standing::HeldOpen) {
                return self.destination.note_breaker();
            }
            self.queue.begin(turn);
            let attempt = Arc::clone(self.destination).attempt(Arc::clone(source), turn);
            self.attempts
                .spawn(async move { (turn, permit, attempt.await) });
        }
    }

    async fn record_progress(&mut self) -> anyhow::Result<()> {
        for receipt in std::mem::take(&mut self.receipts) {
            must_record(self.sale, receipt.into()).await?;
        }
        let Some(progress) = self.queue.take_progress() else {
            return Ok(());
        };
        let (destination, trials) = (self.destination.config.name.clone(), self.trials);
        let service = if !Feature::RetryLists.is_active_at(self.level) {
            let delivery = Delivery {
                destination,
                trials,
                from: progress.from,
                next: progress.next,
                previous: progress.previous,
                set_aside: progress.failed.iter().map(|it| it.sequence).collect(),
            };
            Service::RecordDelivery { delivery }
        } else {
            let carries = self.destination.config.carries;
            let attempts = Attempts {
                channel: (CHANNELS.iter().find(|it| it.0 == carries)).map_or(0, |it| it.1),
                destination,
                trials,
                ..progress
            };
            Service::RecordAttempts { attempts }
        };
        must_record(self.sale, service.into()).await
    }

    fn now_ms(&self) -> u64 {
        self.read_at.1 + self.read_at.0.elapsed().as_millis() as u64
    }
}

/// Gives the event its secret. An email can be the first thing that needs a ticket's code.
async fn make_ticket_secret(sale: &SaleHandle) -> anyhow::Result<()> {
    let now_ms = sale.read_now(|_, now_ms| now_ms).await?;
    let unique = u64::from_le_bytes(onsale_auth::secret::random()?);
    let key = IdempotencyKey(u128::from(now_ms) << 80 | 7 << 76 | u128::from(unique));
    let secret = onsale_auth::secret::random()?;
    record_with_key(sale, key, Command::SetTicketSecret { secret }).await;
    let is_set = sale.read(|sale| sale.ticket_secret().is_some()).await?;
    ensure!(
        is_set,
        "the sale did not record the secret of its ticket codes"
    );
    Ok(())
}

/// Records a command that may be repeated. It waits for a busy sale, because giving up would send messages twice.
async fn must_record(sale: &SaleHandle, command: Command<'static>) -> anyhow::Result<()> {
    for _ in 0..240 {
        if record(sale, command.clone()).await {
            return Ok(());
        }
        tokio::time::sleep(RECORD_EVERY).await;
    }
    anyhow::bail!("the sale did not record the progress of delivery")
}

impl Scan {
    fn of(
        sale: &Sale,
        position: &Position,
        (carries, partner): (Carries, Option<PartnerId>),
        first: u32,
        room: usize,
    ) -> Scan {
        let mut numbers = first..sale.news_len().min(first.saturating_add(ENTRIES_MAX));
        let messages = numbers.by_ref().filter_map(|number| {
            let (draft, entry) = (
                Draft::of(sale, number, carries, partner)?,
                sale.news(number)?,
            );
            let order = match entry.what {
                OutboxTopic::Posting => sale.books().posting(entry.subject).map(|it| it.order),
                what if what.is_for_guest() && !what.is_for_visitor() => {
                    sale.nth_order(entry.subject)
                }
                _ => draft.order(),
            };
            Some((number + 1, order.filter(|order| order.0 != 0)))
        });
        let messages: Vec<_> = messages.take(room).collect();

        // A buyer's new contact gets its own confirmation, which replaces an undelivered one.
        let is_confirmation = |sequence: u32| {
            let topic = sale.news(sequence - 1).map(|entry| entry.what);
            matches!(
                (carries, topic),
                (
                    Carries::Mail | Carries::Sms,
                    Some(OutboxTopic::Addressed { .. })
                )
            )
        };
        let confirmations = messages
            .iter()
            .filter(|(sequence, _)| is_confirmation(*sequence));
        let confirmed: HashSet<OrderId> = confirmations.filter_map(|(_, order)| *order).collect();
        let superseded = (position.retrying.iter().chain(&position.failed))
            .filter(|it| it.order.is_some_and(|order| confirmed.contains(&order)))
            .filter(|it| !it.cause.is_empty() && is_confirmation(it.sequence));
        Scan {
            superseded: superseded.map(|it| it.sequence).collect(),
            retrying: position.retrying.clone(),
            is_behind: numbers.start < sale.news_len(),
            end: numbers.start,
            messages,
        }
    }
}

/// Release 0.2 promised webhooks in strict order. That holds for its events, which are those without a default email,
/// and for any destination that asks for one connection.
fn overtaking(config: &post::DestinationConfig, level: u32, is_older_event: bool) -> Overtaking {
    if !Feature::RetryLists.is_active_at(level) {
        Overtaking::Never
    } else if !is_webhook(config) {
        Overtaking::Free
    } else if config
        .connections
        .map_or(is_older_event, |count| count == 1)
    {
        Overtaking::Never
    } else {
        Overtaking::LastResort
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn webhooks_keep_strict_order_for_older_events_and_on_request() {
        for (connections, is_older_event, expected) in [
            (None, true, Overtaking::Never),
            (Some(1), false, Overtaking::Never),
            (None, false, Overtaking::LastResort),
            (Some(4), true, Overtaking::LastResort),
        ] {
            let config = post::DestinationConfig {
                to: "https://shop.example/hook".into(),
                connections,
                ..Default::default()
            };
            assert_eq!(
                overtaking(&config, Feature::HIGHEST_LEVEL, is_older_event),
                expected
            );
        }
    }
}
