//! The payment provider of the simulated world: a host with books of its own, which nodes call by their own client. It takes
//! money as buyers bring it, and misbehaves as the seed draws: money comes late, twice, short or in another currency, for an
//! order that nobody has placed; news come never, late or again and again; refunds fail, at once or long after; for a while
//! nobody answers. Debits take their time or bounce, requests meet a rate limit, and money leaves through the dashboard or a
//! dispute. It knows no sale: `verdict::money` compares its books with them.

mod answers;
pub mod books;
mod news;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use books::Books;
use cluster::types::NodeId;
use news::News;
use onsale_engine::forward::Forward;
use onsale_engine::providers::{PaymentConfig, ProviderConfig};
use payments::PaymentId;
use payments::sandbox::{Ask, AskRefund, Charge, RefundState};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use tokio::time::sleep;

use super::components::Links;
use super::computer::{BEGIN_MS, Now};
use super::deed::{Counts, Deed};
use super::http;
use super::plan::{Plan, THEATRE};
use super::trace::Trace;

/// The provider's name on the simulated network, and in the nodes' configuration.
pub const HOST: &str = "bank";
const ADDRESS: &str = "bank:7301";
const SECRET: &str = "between the provider and the nodes";
/// It draws apart from everybody else.
const SEED: u64 = 0x6261_6e6b_0000_0000;
const TURN: Duration = Duration::from_millis(20);

/// A cheap handle, shared with the world outside of the host.
#[derive(Clone)]
pub struct Provider {
    inner: Arc<Inner>,
}

struct Inner {
    trace: Trace,
    now: Now,
    desk: Mutex<Desk>,
}

struct Desk {
    books: Books,
    rng: StdRng,
    /// By the simulated millisecond at which it is due.
    agenda: BTreeMap<(u64, u64), Event>,
    /// Numbers charges, news and what is on the agenda.
    number: u64,
    /// Nodes that take news.
    nodes: Vec<NodeId>,
    /// Events that it has money for which nobody has ordered.
    events: Vec<u64>,
    is_down: bool,
    /// From now on it does everything well.
    is_calm: bool,
    /// News that were sent and not answered yet.
    sent: usize,
    deeds: Counts,
}

enum Event {
    /// Money arrives.
    Charge {
        id: PaymentId,
        amount: i64,
        currency: String,
    },
    /// Money arrives for an order that nobody has placed.
    Stray,
    /// A refund ends otherwise than it began.
    Refund {
        id: PaymentId,
        ask: AskRefund,
        state: RefundState,
    },
    /// A debit fails.
    Bounce(PaymentId),
    /// A dispute is settled for a part of its amount.
    Settle(PaymentId),
    News(News),
    GoDown,
    ComeBack,
}

/// What a buyer meets on the payment page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Page {
    Paid,
    /// Nobody answers.
    Down,
    /// It takes no money, or none any more.
    Closed,
}

/// The nodes' configuration of it.
pub fn config() -> PaymentConfig {
    let provider = ProviderConfig {
        name: HOST.into(),
        page: format!("http://{ADDRESS}"),
        address: ADDRESS.into(),
        secret: SECRET.into(),
        ..ProviderConfig::default()
    };
    PaymentConfig {
        providers: vec![provider],
    }
}

impl Provider {
    pub fn new(plan: &Plan, trace: &Trace, now: &Now) -> Provider {
        let mut desk = Desk {
            books: Books::default(),
            rng: StdRng::seed_from_u64(plan.seed ^ SEED),
            agenda: BTreeMap::new(),
            number: 0,
            nodes: (1..=plan.founders()).collect(),
            events: plan.priced_ids().collect(),
            is_down: false,
            is_calm: false,
            sent: 0,
            deeds: Counts::default(),
        };
        if !plan.is_rush {
            desk.plan(now.ms(), 3_000..15_000, Event::GoDown);
            desk.plan(now.ms(), 3_000..15_000, Event::Stray);
        }
        Provider {
            inner: Arc::new(Inner {
                trace: trace.clone(),
                now: now.clone(),
                desk: Mutex::new(desk),
            }),
        }
    }

    /// The software of its host.
    pub async fn open(self) -> turmoil::Result {
        let links = Arc::new(Links {
            trace: self.inner.trace.clone(),
            host: HOST.to_owned(),
            computer: None,
        });
        let forward = Forward::new(Arc::clone(&links) as _);
        let desk = self.clone();
        tokio::spawn(async move {
            http::serve(&links, ADDRESS, move |request| desk.clone().answer(request)).await
        });
        loop {
            sleep(TURN).await;
            for event in self.due() {
                self.carry_out(event, &forward);
            }
        }
    }

    /// All faults have ended, these nodes take news: nothing fails from now on, and what is under way comes to its end.
    pub fn calm_down(&self, nodes: Vec<NodeId>) {
        let mut desk = self.desk();
        desk.nodes = nodes;
        desk.is_calm = true;
        desk.is_down = false;
    }

    pub fn hear_of(&self, node: NodeId) {
        self.desk().nodes.push(node);
    }

    /// Returns whether nothing is under way any more but what nodes ask for.
    pub fn is_at_rest(&self) -> bool {
        let desk = self.desk();
        desk.agenda.is_empty() && desk.sent == 0
    }

    pub fn books(&self) -> Books {
        self.desk().books.clone()
    }

    /// What it did wrong, and how often.
    pub fn deeds(&self) -> Counts {
        self.desk().deeds.clone()
    }

    /// A buyer pays on the page with this address.
    pub fn pay(&self, url: &str) -> Page {
        let now_ms = self.inner.now.ms();
        let mut desk = self.desk();
        if desk.is_down {
            return Page::Down;
        }
        let query = url.split_once('?').map_or("", |(_, query)| query);
        let ask = Ask::from_query(query, SECRET.as_bytes());
        let named = ask.map(|ask| (ask.payment.parse::<PaymentId>(), ask));
        let Ok((Ok(id), ask)) = named else {
            let found = format!("a buyer was sent to {url}, which is no payment page");
            desk.books.wrong.push(found);
            return Page::Closed;
        };
        if !desk.books.takes(id) || BEGIN_MS + now_ms >= ask.until_s * 1_000 {
            return Page::Closed;
        }
        if id.event != THEATRE && desk.rng.random_bool(0.25) && desk.books.start_debit(id) {
            desk.tell(now_ms, id);
            let (amount, currency) = (ask.amount, ask.currency);
            let end = if desk.rng.random_bool(0.7) {
                Event::Charge {
                    id,
                    amount,
                    currency,
                }
            } else {
                Event::Bounce(id)
            };
            desk.plan(now_ms, 1_000..11_000, end);
            return Page::Paid;
        }
        let (amount, currency) = match desk.rng.random_range(0..20) {
            0 => (ask.amount - 1, ask.currency),
            1 => (ask.amount, "CHF".to_owned()),
            _ => (ask.amount, ask.currency),
        };
        let times = 1 + u32::from(desk.rng.random_range(0..8) == 0);
        let takes_more = desk.rng.random_range(0..5) == 0;
        desk.books.await_money(id, times, takes_more);
        for _ in 0..times {
            let within_ms = match desk.rng.random_range(0..5) {
                0 if !desk.is_calm => 2_000..12_000,
                _ => 0..300,
            };
            let charge = Event::Charge {
                id,
                amount,
                currency: currency.clone(),
            };
            desk.plan(now_ms, within_ms, charge);
        }
        Page::Paid
    }

    /// Refunds all or a part of a payment in the dashboard, or opens a dispute.
    pub fn take_back(&self, id: PaymentId) {
        let (now_ms, mut desk) = (self.inner.now.ms(), self.desk());
        let divisor = desk.rng.random_range(1..=3);
        if desk.rng.random() {
            desk.books.open_dispute(id);
            desk.plan(now_ms, 500..8_000, Event::Settle(id));
        } else if desk.books.refund_outside(id, divisor) {
            desk.count(Deed::RefundOutside);
        }
        desk.tell(now_ms, id);
        desk.insist(now_ms, id);
    }

    fn due(&self) -> Vec<Event> {
        let mut desk = self.desk();
        let later = desk.agenda.split_off(&(self.inner.now.ms() + 1, 0));
        let due = std::mem::replace(&mut desk.agenda, later);
        due.into_values().collect()
    }

    fn carry_out(&self, event: Event, forward: &Forward) {
        let now_ms = self.inner.now.ms();
        let mut desk = self.desk();
        match event {
            Event::Charge {
                id,
                amount,
                currency,
            } => {
                self.note("charge", format_args!("{id} {amount} {currency}"));
                let is_debit = desk.books.standing(id).is_processing;
                desk.take(id, amount, currency);
                desk.tell(now_ms, id);
                // Nodes poll a pending debit too rarely for the length of a run.
                if is_debit {
                    desk.insist(now_ms, id);
                }
            }
            Event::Bounce(id) => {
                desk.books.bounce(id);
                desk.count(Deed::Bounce);
                desk.insist(now_ms, id);
            }
            Event::Settle(id) => {
                if desk.books.settle_dispute(id) {
                    desk.count(Deed::SettleDispute);
                    desk.insist(now_ms, id);
                }
            }
            Event::Stray => {
                if desk.is_calm {
                    return;
                }
                let order = desk.rng.random();
                let at = order as usize % desk.events.len();
                let event = desk.events[at];
                let id = PaymentId { event, order };
                self.note("stray", format_args!("{id}"));
                desk.books.await_money(id, 1, false);
                desk.take(id, 700, "EUR".to_owned());
                // Nobody will ask for it.
                desk.insist(now_ms, id);
                desk.plan(now_ms, 8_000..30_000, Event::Stray);
            }
            Event::Refund { id, ask, state } => {
                self.note("refund", format_args!("{id} {ask:?} ends: {state:?}"));
                desk.books.end_refund(id, &ask, state);
                // Somebody may have heard that it was done, and will not ask.
                desk.insist(now_ms, id);
            }
            Event::News(news) => {
                if desk.is_down {
                    desk.put_off(now_ms, news);
                    return;
                }
                let known = desk.nodes.len();
                let at = desk.rng.random_range(0..known);
                let node = desk.nodes[at];
                desk.sent += 1;
                drop(desk);
                tokio::spawn(self.clone().send(forward.clone(), node, news));
            }
            Event::GoDown => {
                if !desk.is_calm {
                    desk.is_down = true;
                    desk.plan(now_ms, 2_000..12_000, Event::ComeBack);
                }
            }
            Event::ComeBack => {
                desk.is_down = false;
                if !desk.is_calm {
                    desk.plan(now_ms, 4_000..20_000, Event::GoDown);
                }
            }
        }
    }

    fn note(&self, kind: &str, what: std::fmt::Arguments<'_>) {
        self.inner.trace.event(HOST, kind, what);
    }

    fn desk(&self) -> MutexGuard<'_, Desk> {
        let desk = &self.inner.desk;
        desk.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Desk {
    /// Puts an event on the agenda, at a moment that is drawn.
    fn plan(&mut self, now_ms: u64, within_ms: std::ops::Range<u64>, event: Event) {
        let at_ms = now_ms + self.rng.random_range(within_ms);
        self.number += 1;
        self.agenda.insert((at_ms, self.number), event);
    }

    fn take(&mut self, id: PaymentId, amount: i64, currency: String) {
        self.number += 1;
        let charge = Charge {
            id: format!("ch_{}", self.number),
            amount,
            currency,
            ..Charge::default()
        };
        self.books.take(id, charge);
    }

    fn count(&mut self, deed: Deed) {
        self.deeds.add(deed, 1);
    }
}

#[cfg(test)]
mod tests {
    use domain::command::Command;
    use onsale_engine::providers::Providers;
    use payments::signature::standard::{self, Headers};

    use super::*;

    /// Nobody asks about a payment that is closed, and a leader may be lost between two charges.
    #[test]
    fn nodes_close_a_payment_with_the_last_of_its_charges() {
        let id = PaymentId { event: 7, order: 1 };
        let mut books = Books::default();
        books.await_money(id, 2, false);
        for number in 1..=2 {
            let charge = Charge {
                id: format!("ch_{number}"),
                amount: 500,
                currency: "EUR".into(),
                ..Charge::default()
            };
            books.take(id, charge);
        }
        let body = serde_json::to_vec(&books.standing(id)).expect("JSON");
        let timestamp = (BEGIN_MS / 1_000).to_string();
        let headers = Headers {
            id: "news",
            timestamp: &timestamp,
            signature: &standard::sign(SECRET.as_bytes(), "news", &timestamp, &body),
        };
        let providers = Providers::from(&config());
        let provider = providers.find(HOST).expect("nodes know it");
        let (_, commands) = provider.read(headers, &body, BEGIN_MS).expect("its news");
        let open = commands.iter().filter_map(|command| match command {
            Command::RecordCharge { is_open, .. } => Some(*is_open),
            _ => None,
        });
        assert_eq!(open.collect::<Vec<_>>(), [true, false]);
    }
}
