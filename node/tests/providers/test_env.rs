//! Connects the node's client for one payment provider to a mock of that provider, without running a node.
//!
//! The client turns the provider's responses and webhooks into commands for the sale, and tests inspect those commands.
//! `provider.live_account()` is `None` for Onsale's own sandbox provider.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use onsale_actors::payment_worker::{self, Providers as _};
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::orders::Money;
use onsale_core::payment_reference::PaymentReference;
use onsale_domain::command::{Command, Service};
use onsale_domain::orders::PaymentTask;
use onsale_engine::providers::{PageOptions, PaymentConfig, Provider, ProviderClient, ProviderConfig, Providers};
use onsale_payments::PaymentId;
use onsale_payments::account::wire::Message;
use onsale_payments::account::{Failure, NextAction, PaymentTerms, WebhookEvent};
use onsale_payments::signature::standard::Headers;
use onsale_tools::load::connect::Tcp;

use crate::providers::browser;
use crate::providers::mock_apis::{self, Tally, now_s};
use crate::providers::server::Server;

pub const TIMEOUT: Duration = Duration::from_secs(60);

pub struct TestEnv {
    pub server: Server,
    pub config: ProviderConfig,
    pub dir: tempfile::TempDir,
    pub runtime: tokio::runtime::Runtime,
    client: ProviderClient,
    next_order: AtomicU64,
    /// The timestamp that every partial refund carries.
    created_s: u64,
}

/// A simplified command for the sale.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Record {
    Charge(String, Money),
    Refund { number: u16, is_done: bool },
    LostRefund { number: u16, amount: i64 },
    Closed,
    Other,
}

impl TestEnv {
    pub fn new(name: &str) -> TestEnv {
        let server = Server::start(|api| mock_apis::by_name(name, api));
        let dir = tempfile::tempdir().unwrap();
        let api = server.store().api.clone();
        let config = mock_apis::config(name, &*server.mock, &api, dir.path());
        let mut runtime = tokio::runtime::Builder::new_multi_thread();
        TestEnv {
            client: new_client(&config),
            runtime: runtime.worker_threads(1).enable_all().build().unwrap(),
            next_order: AtomicU64::new(1),
            created_s: now_s(),
            server,
            config,
            dir,
        }
    }

    /// Changes the settings and recreates the client, which loses its in-memory state as in a failover.
    pub fn restart(&mut self, change: impl FnOnce(&mut ProviderConfig)) {
        change(&mut self.config);
        self.client = new_client(&self.config);
    }

    pub fn provider(&self) -> &Provider {
        self.client.providers.find("").unwrap()
    }

    /// Makes the terms of a new payment.
    pub fn terms(&self, amount: i64, currency: &str) -> PaymentTerms {
        PaymentTerms {
            id: PaymentId { event: 7, order: self.next_order.fetch_add(1, Ordering::Relaxed).into() },
            amount,
            currency: currency.into(),
            started_s: now_s(),
        }
    }

    /// Returns the URL that `StartPayment` would return.
    pub fn link(&self, terms: &PaymentTerms) -> Option<String> {
        self.provider().checkout_url(terms.clone(), (now_s() + 600) * 1_000, &PageOptions::default())
    }

    /// Creates the payment at the provider, and returns the buyer's next action.
    pub fn begin(&self, terms: &PaymentTerms) -> Option<NextAction> {
        match self.provider().live_account() {
            Some(real) => {
                self.runtime.block_on(real.begin(terms.clone(), now_s() + 600, Default::default(), None)).ok()
            }
            None => self.link(terms).map(NextAction::Address),
        }
    }

    /// Returns whether the page let the buyer pay.
    pub fn pay(&self, action: &NextAction) -> bool {
        let api = self.server.store().api.clone();
        browser::pay(&api, action).status < 400
    }

    /// Creates a payment, pays it and polls it. Returns the charge's ID.
    pub fn buy(&self, terms: &PaymentTerms) -> String {
        assert!(self.pay(&self.begin(terms).unwrap()));
        charge_of(terms, &self.poll(terms).unwrap())
    }

    /// Polls a payment's status. Returns `None` if the provider gives no usable response.
    pub fn poll(&self, terms: &PaymentTerms) -> Option<Vec<Record>> {
        self.poll_or_close(terms, false)
    }

    /// Ends a payment at the provider, unless it was paid, and returns the resulting commands.
    pub fn close(&self, terms: &PaymentTerms) -> Option<Vec<Record>> {
        self.poll_or_close(terms, true)
    }

    fn poll_or_close(&self, terms: &PaymentTerms, should_close: bool) -> Option<Vec<Record>> {
        let task =
            PaymentTask::Poll { order: OrderId(terms.id.order), provider: self.provider().name, is_over: should_close };
        self.run_task(terms, task)
    }

    /// Requests a refund. Returns `None` without a usable response, and otherwise the result of [`refund_result`].
    pub fn refund(&self, terms: &PaymentTerms, charge: &str, number: u16, amount: i64) -> Option<Option<bool>> {
        self.refund_commands(terms, charge, number, amount).map(|commands| refund_result(&commands, number))
    }

    pub fn refund_commands(&self, terms: &PaymentTerms, charge: &str, number: u16, amount: i64) -> Option<Vec<Record>> {
        let task = PaymentTask::Refund {
            order: OrderId(terms.id.order),
            provider: self.provider().name,
            reference: PaymentReference::new(charge.as_bytes()).unwrap(),
            number,
            money: Money::new(&terms.currency, amount),
            is_part: amount != terms.amount,
            parts: 0,
        };
        self.run_task(terms, task)
    }

    /// Repeats a refund until it finishes, and asserts that it succeeded.
    #[track_caller]
    pub fn assert_refunded(&self, terms: &PaymentTerms, charge: &str, number: u16, amount: i64) {
        let refund = || self.refund(terms, charge, number, amount).unwrap();
        assert!(wait_for("the refund finishes", refund));
    }

    /// Runs one task of the payment worker against the provider.
    fn run_task(&self, terms: &PaymentTerms, task: PaymentTask) -> Option<Vec<Record>> {
        let details = payment_worker::PaymentLookup {
            money: money(terms),
            started_ms: terms.started_s * 1_000,
            numbered_ms: self.created_s * 1_000,
        };
        let commands = self.runtime.block_on(self.client.settle(SaleId(terms.id.event), &task, details));
        commands.map(simplify)
    }

    /// Waits for a webhook from the provider, and takes the latest one.
    pub fn webhook(&self) -> Message {
        wait_for("a webhook arrives", || self.server.store().webhooks.pop())
    }

    /// Passes a webhook to the client. Returns the resulting commands, or `None` if its signature is rejected.
    pub fn receive(&self, terms: &PaymentTerms, webhook: &Message) -> Option<Vec<Record>> {
        let provider = self.provider();
        let account = provider.live_account();
        let parsed = account.map(|it| self.runtime.block_on(it.parse_webhook(webhook.clone())));
        let (payment, commands) = match parsed {
            // A webhook has either the payment's current status, or a buyer's approval, which a poll then captures.
            Some(Ok((WebhookEvent::Status(status), _))) => provider.commands(&status).unwrap(),
            Some(Ok((WebhookEvent::Approved(payment), _))) if payment == terms.id => {
                return self.poll(terms);
            }
            Some(Ok((WebhookEvent::Nothing, _))) => return Some(Vec::new()),
            Some(Err(Failure::Signature(_))) => return None,
            Some(other) => panic!("{other:?}"),
            None => {
                let headers = Headers {
                    id: webhook.header("webhook-id"),
                    timestamp: webhook.header("webhook-timestamp"),
                    signature: webhook.header("webhook-signature"),
                };
                provider.read_sandbox_webhook(headers, &webhook.body, now_s() * 1_000).ok()?
            }
        };
        assert_eq!(payment, terms.id);
        Some(simplify(commands))
    }

    pub fn tally(&self, terms: &PaymentTerms) -> Tally {
        self.server.mock.tally(&self.server.store(), terms.id)
    }
}

fn new_client(config: &ProviderConfig) -> ProviderClient {
    let providers = Providers::from(&PaymentConfig { providers: vec![config.clone()], ..PaymentConfig::default() });
    providers.open().unwrap();
    ProviderClient::new(providers, Arc::new(Tcp))
}

fn simplify(commands: Vec<Command<'static>>) -> Vec<Record> {
    let records = commands.into_iter().map(|command| match command {
        Command::RecordCharge { charge, money, is_open, .. } => {
            assert!(!is_open);
            Record::Charge(String::from_utf8_lossy(charge.reference.as_bytes()).into(), money)
        }
        Command::RecordRefund { number, is_done, .. } => Record::Refund { number, is_done },
        Command::ClosePayment { .. } => Record::Closed,
        Command::Service(service) => match &*service {
            &Service::RecordLostRefund { number, amount, .. } => Record::LostRefund { number, amount },
            _ => Record::Other,
        },
        _ => Record::Other,
    });
    records.collect()
}

pub fn money(terms: &PaymentTerms) -> Money {
    Money::new(&terms.currency, terms.amount)
}

/// Returns the ID of the only charge, which must have the payment's amount.
#[track_caller]
pub fn charge_of(terms: &PaymentTerms, commands: &[Record]) -> String {
    match commands {
        [Record::Charge(charge, amount)] if *amount == money(terms) => charge.clone(),
        _ => panic!("{terms:?}: {commands:?}"),
    }
}

/// Returns whether the refund with this number succeeded, or `None` if it has not finished.
pub fn refund_result(commands: &[Record], refund: u16) -> Option<bool> {
    commands.iter().find_map(|command| match command {
        Record::Refund { number, is_done } if *number == refund => Some(*is_done),
        _ => None,
    })
}

/// Polls until `check` returns a value. Panics after `TIMEOUT`.
#[track_caller]
pub fn wait_for<T>(condition: &str, mut check: impl FnMut() -> Option<T>) -> T {
    let start = Instant::now();
    loop {
        if let Some(value) = check() {
            return value;
        }
        assert!(start.elapsed() < TIMEOUT, "timed out: {condition}");
        std::thread::sleep(Duration::from_millis(5));
    }
}
