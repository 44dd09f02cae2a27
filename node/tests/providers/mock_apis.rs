//! Mocks of the payment providers' APIs, and the store in which each keeps its payments and refunds.
//!
//! The mocks are written from the providers' documentation, independently of the code under test.

mod alipay;
pub mod paypal;
mod sandbox;
pub mod stripe;
pub mod unionpay;
mod wechatpay;

use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use jiff::Timestamp;
use jiff::tz::Offset;
use onsale_engine::providers::ProviderConfig;
use onsale_payments::PaymentId;
use onsale_payments::account::AccountConfig;
use onsale_payments::account::wire::Message;
use onsale_payments::sandbox::RefundState;
use serde_json::Value;

use crate::providers::keys::{Key, MERCHANT, PROVIDER};
use crate::providers::server::{Fault, Reply, Request};

pub const SECRET: &str = "a secret of some length";
/// The nodes' public URL. The test browser replaces it with a node's address, as a reverse proxy would.
pub const PUBLIC_URL: &str = "https://front.invalid";

/// The ID with which probes name an object that does not exist.
const MISSING: &str = "OnsaleCredentialsTest";

pub trait MockApi: Send + Sync {
    /// Returns the account's settings, and writes its key files into `dir`. The sandbox has no account.
    fn account(&self, api: &str, dir: &Path) -> Option<AccountConfig>;

    fn respond(&self, store: &mut Store, request: &Request) -> Reply;

    /// Builds the webhook for a finished refund, if the provider sends one.
    fn refund_webhook(&self, store: &Store, refund: usize) -> Option<Message>;

    /// Returns whether this response acknowledges a webhook, so that the provider stops retrying.
    fn is_ack(&self, status: u16, _body: &str) -> bool {
        (200..300).contains(&status)
    }

    /// Returns the states in which a pending refund can end.
    fn final_refund_states(&self) -> &'static [RefundState] {
        &[RefundState::Done, RefundState::Failed]
    }

    fn tally(&self, store: &Store, payment: PaymentId) -> Tally {
        let trades = store.trades.iter().filter(|trade| trade.payment == payment);
        let refunds = store.refunds.iter();
        let refunds = refunds.filter(|refund| store.trades[refund.trade].payment == payment);
        Tally {
            created: trades.clone().count(),
            charges: trades.filter(|trade| trade.state == State::Paid).map(|trade| trade.amount).collect(),
            refunds: refunds.map(|refund| refund.amount).collect(),
        }
    }
}

/// The provider's records of one payment. Amounts are in the provider's units, or in hundredths if it uses decimals.
#[derive(Debug, PartialEq, Eq)]
pub struct Tally {
    /// How many times the payment was created at the provider.
    pub created: usize,
    pub charges: Vec<i64>,
    pub refunds: Vec<i64>,
}

pub fn by_name(name: &str, api: &str) -> Arc<dyn MockApi> {
    match name {
        "sandbox" => Arc::new(sandbox::Sandbox::start(api)),
        "stripe" => Arc::new(stripe::Stripe),
        "paypal" => Arc::new(paypal::Paypal),
        "alipay" => Arc::new(alipay::Alipay),
        "wechatpay" => Arc::new(wechatpay::Wechatpay),
        _ => Arc::new(unionpay::Unionpay),
    }
}

pub fn config(name: &str, mock: &dyn MockApi, api: &str, dir: &Path) -> ProviderConfig {
    let config = ProviderConfig {
        name: name.into(),
        page: PUBLIC_URL.into(),
        secret: SECRET.into(),
        timeout_ms: Some(30_000),
        account: mock.account(api, dir),
        ..ProviderConfig::default()
    };
    if config.account.is_some() {
        return config;
    }
    // Only the sandbox has no account. It is configured by its address.
    ProviderConfig {
        page: api.into(),
        address: api.replace("http://", ""),
        decimals: [("ISK".into(), 2), ("MGA".into(), -2)].into(),
        ..config
    }
}

/// A mock provider's state, and the switches with which a test changes its behaviour.
pub struct Store {
    /// The mock's base URL.
    pub api: String,
    pub trades: Vec<Trade>,
    pub refunds: Vec<Refund>,
    /// Webhooks that the test has yet to deliver.
    pub webhooks: Vec<Message>,
    pub requests: usize,
    /// The number of the request that fails, and how.
    pub fault: Option<(usize, Fault)>,
    /// The state in which new refunds start.
    pub new_refunds: RefundState,
    /// Makes the mock sign everything with the wrong key.
    pub uses_wrong_key: bool,
    /// The name of a provider-specific behaviour to simulate. Each mock matches on its own names.
    pub quirk: &'static str,
    /// Idempotency keys whose stored response is a failure.
    pub failed_keys: Vec<String>,
    /// The number of requests to create a Checkout Session, replays included.
    pub creations: usize,
    /// The number of pages of Checkout Sessions that were read.
    pub listings: usize,
    /// The status and the code with which captures and refunds are refused.
    pub refusal: Option<(u16, &'static str)>,
    /// The connected account on whose behalf Stripe must be called, or an empty string.
    pub connected: &'static str,
    /// The amount for which a dispute was settled, if that is less than the claim.
    pub settled: Option<i64>,
    /// If set, only the periods that begin by this Unix time list Stripe's charges.
    pub charged_at_s: Option<u64>,
    /// The requests for which the account has no permission: prefixes of `METHOD /path`, or Alipay's methods.
    pub denied: Vec<&'static str>,
    /// The fields in which the webhook's registration differs from a correct one.
    pub registration: Value,
    /// The statement that was requested and is ready for download.
    bill: String,
}

/// A payment, as the provider stores it.
#[derive(Clone, Debug)]
pub struct Trade {
    pub payment: PaymentId,
    /// The key by which the provider looks it up: an idempotency key or an order number.
    pub key: String,
    /// The body of the request that created it.
    pub request: String,
    pub amount: i64,
    pub currency: String,
    pub return_url: String,
    pub state: State,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    Waiting,
    Approved,
    /// A debit or a capture is pending.
    Processing,
    /// A pending debit or capture has failed.
    Failed,
    Paid,
    Closed,
}

#[derive(Clone, Debug)]
pub struct Refund {
    pub trade: usize,
    pub key: String,
    /// The merchant's own text, which the provider returns.
    pub note: String,
    pub amount: i64,
    pub state: RefundState,
}

impl Store {
    pub fn new(api: String) -> Store {
        Store {
            api,
            trades: Vec::new(),
            refunds: Vec::new(),
            webhooks: Vec::new(),
            requests: 0,
            fault: None,
            new_refunds: RefundState::Done,
            uses_wrong_key: false,
            quirk: "",
            failed_keys: Vec::new(),
            creations: 0,
            listings: 0,
            refusal: None,
            connected: "",
            settled: None,
            charged_at_s: None,
            denied: Vec::new(),
            registration: Value::Null,
            bill: String::new(),
        }
    }

    pub fn denies(&self, request: &Request) -> bool {
        let line = format!("{} {}", request.method, request.path());
        self.denied.iter().any(|prefix| line.starts_with(prefix))
    }

    fn registered(&self, mut webhook: Value) -> Value {
        for (name, value) in self.registration.as_object().into_iter().flatten() {
            webhook[name] = value.clone();
        }
        webhook
    }

    fn signer(&self) -> &'static Key {
        if self.uses_wrong_key { &MERCHANT } else { &PROVIDER }
    }

    fn trade(&self, key: &str) -> Option<usize> {
        self.trades.iter().position(|trade| trade.key == key)
    }

    fn refund(&self, key: &str) -> Option<usize> {
        self.refunds.iter().position(|refund| refund.key == key)
    }

    fn add(&mut self, trade: Trade) -> usize {
        self.trades.push(trade);
        self.trades.len() - 1
    }

    fn refunded(&self, trade: usize) -> i64 {
        let refunds = self.refunds.iter();
        let valid = refunds.filter(|refund| refund.trade == trade && refund.state != RefundState::Failed);
        valid.map(|refund| refund.amount).sum()
    }

    /// Adds a refund and returns its index, unless the trade is unpaid or too little of it is left.
    fn add_refund(&mut self, trade: usize, key: &str, note: &str, amount: i64) -> Option<usize> {
        let original = &self.trades[trade];
        (original.state == State::Paid && self.refunded(trade) + amount <= original.amount).then(|| {
            let (key, note, state) = (key.into(), note.into(), self.new_refunds);
            self.refunds.push(Refund { trade, key, note, amount, state });
            self.refunds.len() - 1
        })
    }

    /// Makes a refund as staff do in the provider's dashboard.
    pub fn refund_in_dashboard(&mut self, trade: usize, amount: i64) -> usize {
        let key = format!("dashboard{}", self.refunds.len());
        self.add_refund(trade, &key, "", amount).unwrap()
    }

    /// Returns the state that a payment has once the buyer's part is done.
    fn submitted(&self) -> State {
        if self.quirk == "slow" { State::Processing } else { State::Paid }
    }

    /// Handles the buyer's submission of the payment page. Redirects to the return URL, or responds with 410 if the
    /// payment is no longer open.
    fn pay(&mut self, trade: usize, state: State, webhook: impl FnOnce(&Store) -> Message) -> Reply {
        if self.trades[trade].state != State::Waiting {
            return Reply::text(410, "");
        }
        self.trades[trade].state = state;
        self.webhooks.push(webhook(self));
        Reply::text(303, "").header("location", &self.trades[trade].return_url)
    }

    fn paid(&self) -> impl Iterator<Item = (usize, &Trade)> {
        let trades = self.trades.iter().enumerate();
        trades.filter(|(_, trade)| trade.state == State::Paid)
    }
}

/// Extracts the index into the store from the last six digits of a mock's ID.
fn index(id: &str) -> usize {
    id[id.len() - 6..].parse().unwrap()
}

fn write_file(dir: &Path, name: &str, text: String) -> PathBuf {
    let path = dir.join(name);
    std::fs::write(&path, text).unwrap();
    path
}

pub fn now_s() -> u64 {
    Timestamp::now().as_second() as u64
}

fn beijing_now(format: &str) -> String {
    Offset::constant(8).to_datetime(Timestamp::now()).strftime(format).to_string()
}

fn decimal(cents: i64) -> String {
    format!("{:.2}", cents as f64 / 100.0)
}

fn cents(decimal: &str) -> i64 {
    (decimal.parse::<f64>().unwrap() * 100.0).round() as i64
}

fn is_order_number(text: &str, lengths: std::ops::RangeInclusive<usize>) -> bool {
    lengths.contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_alphanumeric())
}

fn zip_files(members: &[(&str, &str)]) -> Vec<u8> {
    let mut archive = zip::ZipWriter::new(std::io::Cursor::new(Vec::new()));
    for (name, text) in members {
        archive.start_file(*name, zip::write::SimpleFileOptions::default()).unwrap();
        archive.write_all(text.as_bytes()).unwrap();
    }
    archive.finish().unwrap().into_inner()
}
