//! One provider's twin, and the node's own code for that provider without a node around it.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use actors::payment_worker::{self, Providers as _};
use domain::Money;
use domain::command::{Command, PaymentReference};
use domain::ids::{OrderId, SaleId};
use domain::sale::Due;
use onsale_engine::forward::Forward;
use onsale_engine::providers::{
    PageOptions, PaymentConfig, Provider, ProviderClient, ProviderConfig, Providers,
};
use payments::PaymentId;
use payments::account::wire::Message;
use payments::account::{Begun, Failure, Heard, Terms};
use payments::signature::standard::Headers;
use tools::load::connect::Tcp;

use crate::providers::browser;
use crate::providers::server::Server;
use crate::providers::twins::{self, Tally, now_s};

pub const PATIENCE: Duration = Duration::from_secs(60);

pub struct Stage {
    pub server: Server,
    pub config: ProviderConfig,
    pub folder: tempfile::TempDir,
    pub runtime: tokio::runtime::Runtime,
    outside: ProviderClient,
    orders: AtomicU64,
    /// The time of every partial refund.
    opened_s: u64,
}

/// A command for the sale, in short.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Told {
    Charge(String, Money),
    Refund { number: u16, is_done: bool },
    Closed,
    Other,
}

impl Stage {
    pub fn new(name: &str) -> Stage {
        let (server, folder) = (
            Server::start(|api| twins::named(name, api)),
            tempfile::tempdir().unwrap(),
        );
        let api = server.books().api.clone();
        let config = twins::config(name, &*server.twin, &api, folder.path());
        let mut runtime = tokio::runtime::Builder::new_multi_thread();
        Stage {
            outside: outside(&config),
            runtime: runtime.worker_threads(1).enable_all().build().unwrap(),
            orders: AtomicU64::new(1),
            opened_s: now_s(),
            server,
            config,
            folder,
        }
    }

    /// Forgets all that the node's side has in memory, as a failover does, and changes its settings.
    pub fn restart(&mut self, change: impl FnOnce(&mut ProviderConfig)) {
        change(&mut self.config);
        self.outside = outside(&self.config);
    }

    pub fn provider(&self) -> &Provider {
        self.outside.providers.find("").unwrap()
    }

    /// Makes the terms of a new payment.
    pub fn terms(&self, amount: i64, currency: &str) -> Terms {
        Terms {
            id: PaymentId {
                event: 7,
                order: self.orders.fetch_add(1, Ordering::Relaxed).into(),
            },
            amount,
            currency: currency.into(),
            started_s: now_s(),
        }
    }

    /// Returns the address that `StartPayment` gives.
    pub fn link(&self, terms: &Terms) -> Option<String> {
        self.provider().page(
            terms.clone(),
            (now_s() + 600) * 1_000,
            &PageOptions::default(),
        )
    }

    pub fn begin(&self, terms: &Terms) -> Option<Begun> {
        match self.provider().real() {
            Some(real) => self
                .runtime
                .block_on(real.begin(terms.clone(), now_s() + 600))
                .ok(),
            None => self.link(terms).map(Begun::Address),
        }
    }

    /// Returns whether the page let the buyer pay.
    pub fn pay(&self, begun: &Begun) -> bool {
        let api = self.server.books().api.clone();
        browser::pay(&api, begun).status < 400
    }

    /// Begins, pays and asks. Returns the charge.
    pub fn buy(&self, terms: &Terms) -> String {
        assert!(self.pay(&self.begin(terms).expect("begins")));
        charge_of(terms, &self.ask(terms).expect("answers"))
    }

    pub fn ask(&self, terms: &Terms) -> Option<Vec<Told>> {
        self.ask_or_close(terms, false)
    }

    pub fn close(&self, terms: &Terms) -> Option<Vec<Told>> {
        self.ask_or_close(terms, true)
    }

    fn ask_or_close(&self, terms: &Terms, is_over: bool) -> Option<Vec<Told>> {
        let (order, provider) = (OrderId(terms.id.order), self.provider().name);
        self.settle(
            terms,
            Due::Ask {
                order,
                provider,
                is_over,
            },
        )
    }

    /// Returns the ending of this refund, if it has one; `None`: no answer.
    pub fn refund(
        &self,
        terms: &Terms,
        charge: &str,
        number: u16,
        amount: i64,
    ) -> Option<Option<bool>> {
        let due = Due::Refund {
            order: OrderId(terms.id.order),
            provider: self.provider().name,
            reference: PaymentReference::new(charge.as_bytes()).unwrap(),
            number,
            money: Money::new(&terms.currency, amount),
            is_part: amount != terms.amount,
            parts: 0,
        };
        self.settle(terms, due).map(|told| ending(&told, number))
    }

    fn settle(&self, terms: &Terms, due: Due) -> Option<Vec<Told>> {
        let told = payment_worker::Terms {
            money: money(terms),
            started_ms: terms.started_s * 1_000,
            numbered_ms: self.opened_s * 1_000,
        };
        let commands =
            self.runtime
                .block_on(self.outside.settle(SaleId(terms.id.event), &due, told));
        commands.map(in_short)
    }

    /// Waits for the provider's next callback.
    pub fn news(&self) -> Message {
        until("news come", || self.server.books().news.pop())
    }

    /// Returns what a callback about a payment makes the sale record; `None`: it is refused as forged.
    pub fn hear(&self, terms: &Terms, news: &Message) -> Option<Vec<Told>> {
        let provider = self.provider();
        let (payment, commands) = match provider
            .real()
            .map(|real| self.runtime.block_on(real.hear(news.clone())))
        {
            Some(Ok((Heard::Stands(standing), _))) => provider.commands(&standing).unwrap(),
            Some(Ok((Heard::Approved(payment), _))) if payment == terms.id => {
                return self.ask(terms);
            }
            Some(Ok((Heard::Nothing, _))) => return Some(Vec::new()),
            Some(Err(Failure::Signature(_))) => return None,
            Some(other) => panic!("{other:?}"),
            None => {
                let headers = Headers {
                    id: news.header("webhook-id"),
                    timestamp: news.header("webhook-timestamp"),
                    signature: news.header("webhook-signature"),
                };
                provider.read(headers, &news.body, now_s() * 1_000).ok()?
            }
        };
        assert_eq!(payment, terms.id);
        Some(in_short(commands))
    }

    pub fn tally(&self, terms: &Terms) -> Tally {
        self.server.twin.tally(&self.server.books(), terms.id)
    }
}

fn outside(config: &ProviderConfig) -> ProviderClient {
    let providers = Providers::from(&PaymentConfig {
        providers: vec![config.clone()],
    });
    providers.open().unwrap();
    ProviderClient {
        providers,
        forward: Forward::new(Arc::new(Tcp)),
    }
}

fn in_short(commands: Vec<Command<'static>>) -> Vec<Told> {
    let told = commands.into_iter().map(|command| match command {
        Command::RecordCharge {
            charge,
            money,
            is_open,
            ..
        } => {
            assert!(!is_open);
            Told::Charge(
                String::from_utf8_lossy(charge.reference.as_bytes()).into(),
                money,
            )
        }
        Command::RecordRefund {
            number, is_done, ..
        } => Told::Refund { number, is_done },
        Command::ClosePayment { .. } => Told::Closed,
        _ => Told::Other,
    });
    told.collect()
}

pub fn money(terms: &Terms) -> Money {
    Money::new(&terms.currency, terms.amount)
}

/// Returns the one charge, which must have the payment's amount.
#[track_caller]
pub fn charge_of(terms: &Terms, told: &[Told]) -> String {
    match told {
        [Told::Charge(charge, taken)] if *taken == money(terms) => charge.clone(),
        _ => panic!("{terms:?}: {told:?}"),
    }
}

pub fn ending(told: &[Told], of: u16) -> Option<bool> {
    told.iter().find_map(|told| match told {
        Told::Refund { number, is_done } if *number == of => Some(*is_done),
        _ => None,
    })
}

#[track_caller]
pub fn until<T>(what: &str, mut look: impl FnMut() -> Option<T>) -> T {
    let begun = Instant::now();
    loop {
        if let Some(found) = look() {
            return found;
        }
        assert!(begun.elapsed() < PATIENCE, "it never happened that {what}");
        std::thread::sleep(Duration::from_millis(5));
    }
}
