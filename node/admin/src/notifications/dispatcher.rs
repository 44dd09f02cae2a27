//! Delivers the letters of the sales that this node leads, for their clerks. Each destination has its own pace and threads.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::{Duration, Instant};

use actors::SaleHandle;
use actors::outbox_worker::{Destinations, Round};
use anyhow::{Context as _, anyhow, ensure};
use async_trait::async_trait;
use domain::after_sale::Position;
use domain::command::{Delivery, Service};
use domain::ids::PartnerId;
use onsale_auth::breaker::{Breaker, Breakers, Kind};
use onsale_engine::privacy::Decryptor;
use onsale_engine::routing::{ClusterRouter, Router as _};
use onsale_engine::seat_names::SeatNames;
use post::{Adapter, Carries, DestinationConfig, Undelivered};
use tickets::EventKey;
use tokio::sync::Semaphore;

use super::messages::{Draft, Letterhead};

const LOG_TARGET: &str = "onsale::office::courier";

/// The news that one round looks through, the letters that it sends, and its time. A new leader repeats at most one round.
const NEWS_MAX: u32 = 1_000;
const LETTERS_MAX: usize = 100;
const ROUND_LIMIT: Duration = Duration::from_secs(2);
/// The sales that write to one destination at once.
const SALES_MAX: usize = 4;
/// A sale looks this often whether a breaker lets its letters pass again.
const BREAKER_POLL: Duration = Duration::from_millis(500);

pub struct Dispatcher {
    /// Weak, because the sales keep the courier.
    place: Weak<ClusterRouter>,
    lanes: BTreeMap<String, Arc<Lane>>,
    names: SeatNames,
}

struct Lane {
    config: DestinationConfig,
    adapter: Arc<dyn Adapter>,
    turns: Arc<Semaphore>,
    breaker: Breaker,
    next_letter: Mutex<Instant>,
    /// The cause of the last failure or refusal.
    trouble: Mutex<String>,
}

/// Returns whether a destination may get the post of an organiser's events.
pub(crate) fn serves(config: &DestinationConfig, organiser: &str) -> bool {
    config.organiser.is_empty() || config.organiser == organiser
}

impl Dispatcher {
    pub fn new(
        config: &post::Config,
        place: &Arc<ClusterRouter>,
        breakers: &Breakers,
    ) -> anyhow::Result<Dispatcher> {
        let lanes =
            config
                .open()
                .map_err(|why| anyhow!(why))?
                .into_iter()
                .map(|(config, adapter)| {
                    let lane = Lane {
                        breaker: breakers.of(Kind::Post, &config.name),
                        config,
                        adapter,
                        turns: Arc::new(Semaphore::new(SALES_MAX)),
                        next_letter: Mutex::new(Instant::now()),
                        trouble: Mutex::default(),
                    };
                    (lane.config.name.clone(), Arc::new(lane))
                });
        Ok(Dispatcher {
            place: Arc::downgrade(place),
            lanes: lanes.collect(),
            names: SeatNames::default(),
        })
    }

    pub(crate) fn trouble(&self, destination: &str) -> String {
        match self.lanes.get(destination) {
            Some(lane) => lane
                .trouble
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
                .clone(),
            None => "the leader's configuration has no such destination".into(),
        }
    }

    async fn round(
        &self,
        lane: Arc<Lane>,
        sale: &SaleHandle,
        from: Position,
    ) -> anyhow::Result<Round> {
        let turn = Arc::clone(&lane.turns).acquire_owned().await?;
        let place = self.place.upgrade().context("the node is shutting down")?;
        let map = place.map().context("the node is shutting down")?;
        let sight = Decryptor::clear(place.master_file(), sale.id().0);
        drop(place);
        let event = map
            .sales
            .get(&sale.id().0)
            .cloned()
            .context("the event is not in the cluster map")?;
        ensure!(
            serves(&lane.config, &event.organiser),
            "the destination is restricted to another organiser"
        );
        let named = &lane.config.partner;
        let partners = map
            .partners
            .values()
            .filter(|one| one.name == *named || one.id.to_string() == *named);
        let only = match partners.collect::<Vec<_>>()[..] {
            _ if named.is_empty() => None,
            [partner] => Some(PartnerId(partner.id)),
            _ => anyhow::bail!("{named:?} does not identify exactly one partner"),
        };
        let (carries, first) = (lane.config.carries, from.next);
        let look = sale.read(move |sale| {
            let mut numbers = first..sale.news_len().min(first.saturating_add(NEWS_MAX));
            let drafts = numbers
                .by_ref()
                .filter_map(|number| Draft::of(sale, number, carries, only));
            let drafts: Vec<Draft> = drafts.take(LETTERS_MAX).collect();
            (
                drafts,
                numbers.start,
                sale.trials(),
                sale.desk().fate,
                sale.policy().opens_at_ms,
                sale.ticket_secret(),
            )
        });
        let (mut drafts, end, trials, fate, opens_at_ms, secret) = look.await?;
        let (names, layout) = (self.names.clone(), sale.layout().await?);
        let send = move || {
            let _turn = turn;
            for draft in &mut drafts {
                draft
                    .open(&sight)
                    .map_err(|why| anyhow!(onsale_api::rejection::sentence(why)))?;
            }
            let (event_id, map) = (event.sale_id, names.map(&layout)?);
            let key = secret.map(|secret| EventKey::new(event_id, secret));
            let head = Letterhead {
                event_id,
                name: &event.name,
                trials,
                fate,
                opens_at_ms,
                map: &map,
                key,
            };
            Ok(lane.send(&head, &drafts, from, end))
        };
        tokio::task::spawn_blocking(send).await?
    }
}

#[async_trait]
impl Destinations for Dispatcher {
    async fn deliver(&self, sale: &SaleHandle, from: Position) -> Round {
        if let Some(lane) = self.lanes.get(&from.destination) {
            if lane.breaker.admit().is_err() {
                lane.note_breaker();
                // No failure, so the clerk's back-off does not outlast the breaker.
                tokio::time::sleep(BREAKER_POLL).await;
                return Round::default();
            }
            match self.round(Arc::clone(lane), sale, from).await {
                Ok(round) => return round,
                Err(why) => lane.note(sale.id().0, why.to_string()),
            }
        }
        Round {
            records: Vec::new(),
            failed: Some(Duration::ZERO),
        }
    }
}

impl Lane {
    fn send(&self, head: &Letterhead<'_>, drafts: &[Draft], from: Position, end: u32) -> Round {
        let Position {
            destination,
            next,
            previous,
            ..
        } = from;
        let mut delivery = Delivery {
            destination,
            trials: head.trials,
            from: next,
            next: end,
            previous,
            set_aside: Vec::new(),
        };
        let (mut round, begun) = (Round::default(), Instant::now());
        let keeps_receipts = matches!(self.config.carries, Carries::Paper | Carries::Invoices);
        for draft in drafts {
            let Ok(permit) = self.breaker.admit() else {
                delivery.next = draft.sequence - 1;
                break;
            };
            self.keep_pace();
            let letter = draft.write(head, &self.config, delivery.previous);
            let delivered = self.adapter.deliver(&letter);
            permit.settle(!matches!(delivered, Err(Undelivered::Later { .. })));
            match delivered {
                Ok(receipt) => {
                    if let Some(order) = draft
                        .order()
                        .filter(|_| keeps_receipts && !receipt.reference.is_empty())
                    {
                        let destination = self.config.name.clone();
                        round.records.push(Service::RecordReceipt {
                            order,
                            destination,
                            text: receipt.reference,
                        });
                    }
                }
                Err(Undelivered::Refused(why)) => {
                    self.note(head.event_id, draft.to.struck_from(&why));
                    delivery.set_aside.push(draft.sequence);
                }
                Err(Undelivered::Later { why, after }) => {
                    self.note(head.event_id, draft.to.struck_from(&why));
                    (delivery.next, round.failed) =
                        (draft.sequence - 1, Some(after.unwrap_or_default()));
                    break;
                }
            }
            delivery.previous = draft.sequence;
            if begun.elapsed() > ROUND_LIMIT {
                delivery.next = draft.sequence;
                break;
            }
        }
        if delivery.next > delivery.from {
            round.records.push(Service::RecordDelivery { delivery });
        }
        round
    }

    fn keep_pace(&self) {
        let now = Instant::now();
        let mut next = self
            .next_letter
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        let turn = now.max(*next);
        *next = turn + Duration::from_secs(1) / self.config.per_s.max(1);
        drop(next);
        std::thread::sleep(turn - now);
    }

    /// Names the breaker as the cause, unless a failure has opened it.
    fn note_breaker(&self) {
        if self.breaker.failures() == 0 {
            let mut trouble = self.trouble.lock().unwrap_or_else(PoisonError::into_inner);
            *trouble = "an operator has opened its circuit breaker".into();
        }
    }

    fn note(&self, event_id: u64, why: String) {
        tracing::warn!(
            target: LOG_TARGET,
            destination = self.config.name,
            event_id,
            why,
            "a notification could not be delivered"
        );
        *self.trouble.lock().unwrap_or_else(PoisonError::into_inner) = why;
    }
}
