//! The providers' sides, written from their documentation apart from the code under test, and the books that they share.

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
use payments::PaymentId;
use payments::account::AccountConfig;
use payments::account::wire::Message;
use payments::sandbox::RefundState;

use crate::providers::keys::{Key, MERCHANT, PROVIDER};
use crate::providers::server::{Fault, Reply, Request};

pub const SECRET: &str = "a secret of some length";
/// The public address of the nodes. The tests' browser goes to the node instead, as a proxy would.
pub const FRONT: &str = "https://front.invalid";

pub trait Twin: Send + Sync {
    /// Returns the account's settings, and writes its keys into a folder. The sandbox has none.
    fn account(&self, api: &str, folder: &Path) -> Option<AccountConfig>;

    fn answer(&self, books: &mut Books, request: &Request) -> Reply;

    /// Makes the callback about a refund that has ended, if the provider sends one.
    fn refund_news(&self, books: &Books, refund: usize) -> Option<Message>;

    /// Checks whether an answer to a callback ends its repetitions.
    fn is_receipt(&self, status: u16, _body: &str) -> bool {
        (200..300).contains(&status)
    }

    /// Returns the ways in which a pending refund can end.
    fn refund_endings(&self) -> &'static [RefundState] {
        &[RefundState::Done, RefundState::Failed]
    }

    /// Counts what the provider has of a payment.
    fn tally(&self, books: &Books, payment: PaymentId) -> Tally {
        let trades = books.trades.iter().filter(|trade| trade.payment == payment);
        let refunds = books
            .refunds
            .iter()
            .filter(|refund| books.trades[refund.trade].payment == payment);
        Tally {
            begun: trades.clone().count(),
            charges: trades
                .filter(|trade| trade.state == State::Paid)
                .map(|trade| trade.amount)
                .collect(),
            refunds: refunds.map(|refund| refund.amount).collect(),
        }
    }
}

/// Amounts as the provider counts them; those with a decimal point in hundredths.
#[derive(Debug, PartialEq, Eq)]
pub struct Tally {
    pub begun: usize,
    pub charges: Vec<i64>,
    pub refunds: Vec<i64>,
}

pub fn named(name: &str, api: &str) -> Arc<dyn Twin> {
    match name {
        "sandbox" => Arc::new(sandbox::Sandbox::start(api)),
        "stripe" => Arc::new(stripe::Stripe),
        "paypal" => Arc::new(paypal::Paypal),
        "alipay" => Arc::new(alipay::Alipay),
        "wechatpay" => Arc::new(wechatpay::Wechatpay),
        _ => Arc::new(unionpay::Unionpay),
    }
}

pub fn config(name: &str, twin: &dyn Twin, api: &str, folder: &Path) -> ProviderConfig {
    let config = ProviderConfig {
        name: name.into(),
        page: FRONT.into(),
        secret: SECRET.into(),
        timeout_ms: Some(30_000),
        account: twin.account(api, folder),
        ..ProviderConfig::default()
    };
    if config.account.is_some() {
        return config;
    }
    ProviderConfig {
        page: api.into(),
        address: api.replace("http://", ""),
        decimals: [("ISK".into(), 2), ("MGA".into(), -2)].into(),
        ..config
    }
}

pub struct Books {
    pub api: String,
    pub trades: Vec<Trade>,
    pub refunds: Vec<Refund>,
    /// Callbacks that the test has yet to deliver.
    pub news: Vec<Message>,
    pub requests: usize,
    /// The number of the request that fails, and how.
    pub fault: Option<(usize, Fault)>,
    pub new_refunds: RefundState,
    /// Everything is signed by somebody else.
    pub is_forger: bool,
    /// A habit that only one provider has, by the name that its twin knows.
    pub quirk: &'static str,
    /// Idempotency keys whose stored answer is a failure.
    pub failed_keys: Vec<String>,
    /// The number of requests to create a Checkout Session, replays included.
    pub creations: usize,
    /// The number of pages of Checkout Sessions that were read.
    pub listings: usize,
    /// The status and the code with which captures and refunds are refused.
    pub refusal: Option<(u16, &'static str)>,
    /// The connected account on whose behalf Stripe must be called, or an empty text.
    pub connected: &'static str,
    /// The amount for which a dispute was settled, if that is less than the claim.
    pub settled: Option<i64>,
    /// The statement that was announced and waits to be fetched.
    bill: String,
}

#[derive(Clone, Debug)]
pub struct Trade {
    pub payment: PaymentId,
    /// The provider's own means of finding it again: an idempotency key, or an order number.
    pub key: String,
    /// The request that made it.
    pub request: String,
    pub amount: i64,
    pub currency: String,
    pub back: String,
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

impl Books {
    pub fn new(api: String) -> Books {
        Books {
            api,
            trades: Vec::new(),
            refunds: Vec::new(),
            news: Vec::new(),
            requests: 0,
            fault: None,
            new_refunds: RefundState::Done,
            is_forger: false,
            quirk: "",
            failed_keys: Vec::new(),
            creations: 0,
            listings: 0,
            refusal: None,
            connected: "",
            settled: None,
            bill: String::new(),
        }
    }

    fn signer(&self) -> &'static Key {
        if self.is_forger { &MERCHANT } else { &PROVIDER }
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
        let standing =
            refunds.filter(|refund| refund.trade == trade && refund.state != RefundState::Failed);
        standing.map(|refund| refund.amount).sum()
    }

    /// Makes a refund, unless it is more than is left.
    fn add_refund(&mut self, trade: usize, key: &str, note: &str, amount: i64) -> Option<usize> {
        let of = &self.trades[trade];
        (of.state == State::Paid && self.refunded(trade) + amount <= of.amount).then(|| {
            let (key, note, state) = (key.into(), note.into(), self.new_refunds);
            self.refunds.push(Refund {
                trade,
                key,
                note,
                amount,
                state,
            });
            self.refunds.len() - 1
        })
    }

    /// Makes a refund as staff do in the provider's dashboard.
    pub fn refund_outside(&mut self, trade: usize, amount: i64) -> usize {
        let key = format!("dashboard{}", self.refunds.len());
        self.add_refund(trade, &key, "", amount).unwrap()
    }

    /// Returns the state that a payment has once the buyer's part is done.
    fn submitted(&self) -> State {
        if self.quirk == "slow" {
            State::Processing
        } else {
            State::Paid
        }
    }

    /// Lets the buyer act on a page. It answers with the way back, or 410 if the page is over.
    fn pay(&mut self, trade: usize, state: State, news: impl FnOnce(&Books) -> Message) -> Reply {
        if self.trades[trade].state != State::Waiting {
            return Reply::text(410, "");
        }
        self.trades[trade].state = state;
        self.news.push(news(self));
        Reply::text(303, "").header("location", &self.trades[trade].back)
    }

    fn paid(&self) -> impl Iterator<Item = (usize, &Trade)> {
        self.trades
            .iter()
            .enumerate()
            .filter(|(_, trade)| trade.state == State::Paid)
    }
}

/// Reads the number at the end of an id that a twin has made.
fn place(id: &str) -> usize {
    id[id.len() - 6..].parse().unwrap()
}

fn file(folder: &Path, name: &str, text: String) -> PathBuf {
    let path = folder.join(name);
    std::fs::write(&path, text).unwrap();
    path
}

pub fn now_s() -> u64 {
    Timestamp::now().as_second() as u64
}

fn beijing(format: &str) -> String {
    Offset::constant(8)
        .to_datetime(Timestamp::now())
        .strftime(format)
        .to_string()
}

fn yuan(fen: i64) -> String {
    format!("{:.2}", fen as f64 / 100.0)
}

fn fen(yuan: &str) -> i64 {
    (yuan.parse::<f64>().unwrap() * 100.0).round() as i64
}

fn is_order_number(text: &str, lengths: std::ops::RangeInclusive<usize>) -> bool {
    lengths.contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_alphanumeric())
}

fn zipped(members: &[(&str, &str)]) -> Vec<u8> {
    let mut archive = zip::ZipWriter::new(std::io::Cursor::new(Vec::new()));
    for (name, text) in members {
        archive
            .start_file(*name, zip::write::SimpleFileOptions::default())
            .unwrap();
        archive.write_all(text.as_bytes()).unwrap();
    }
    archive.finish().unwrap().into_inner()
}
