//! The interface to a merchant's account at a payment provider, and helpers that its implementations share.
//!
//! No essential state is kept between calls. Any node can repeat any step, because a payment can be found at the
//! provider from its [`PaymentTerms`] alone. Amounts are in ISO 4217 minor units. Calls block, so the node runs them on
//! dedicated threads.
//!
//! An *outside refund* is one that Onsale did not make, for example a refund from the provider's dashboard.

mod alipay;
mod cache;
pub mod changes;
mod config;
mod paypal;
pub mod probe;
mod purchase;
mod rows;
mod stripe;
mod text;
mod unionpay;
mod wechatpay;
pub mod wire;

pub use config::{AccountConfig, AccountContext, Secret, read_key_file};
pub use jiff::civil::Date;
pub use purchase::Purchase;
pub use stripe::{Connect, connected_account};
pub use wechatpay::is_signature_test;

use std::net::IpAddr;

use crate::PaymentId;
use crate::sandbox::{Charge, OutsideRefund, PaymentStatus, Refund, RefundState};
use crate::signature::VerifyError;
use changes::{Changes, ReadStatement};
use wire::Message;

/// An order number that is never used, for testing credentials.
const PROBE_ORDER_ID: &str = "OnsaleCredentialsTest";

pub trait Account: Send + Sync {
    /// Starts a payment and returns where the buyer pays. Calling it again never creates a second payment. A `fee`, in
    /// minor units, replaces the platform's current fee for this account.
    fn begin(
        &self,
        terms: &PaymentTerms,
        until_s: u64,
        purchase: &Purchase,
        fee: Option<i64>,
    ) -> Result<NextAction, Failure>;

    /// Checks the credentials, permissions and payee, and moves no money.
    fn test(&self) -> Result<(), Failure>;

    /// Tries all that a sale, a refund and a dispute need, and moves no money. Fails if the credentials do not work.
    /// `webhook_url` is the address that must be registered at the provider.
    fn probe(&self, webhook_url: &str) -> Result<Vec<probe::Probe>, Failure>;

    /// Returns whether a response has shown that this account takes test money, whatever its settings suggest.
    fn has_seen_test_mode(&self) -> bool {
        false
    }

    /// Polls the status of a payment that an order is waiting for, and captures it if the buyer has approved it.
    fn poll(&self, terms: &PaymentTerms) -> Result<PaymentStatus, Failure>;

    /// Returns the provider's page to which the buyer must return, if this node's last [`Account::poll`] found one.
    fn page_to_revisit(&self, _payment: PaymentId) -> Option<String> {
        None
    }

    /// Closes an abandoned payment and returns any charges made before that. A processing payment stays open.
    fn close(&self, terms: &PaymentTerms) -> Result<PaymentStatus, Failure>;

    /// Creates a refund unless it already exists, and returns its status and the refunded amount.
    /// If outside refunds have left too little for it, the result may list those instead.
    fn refund(&self, refund: &RefundRequest) -> Result<PaymentStatus, Failure>;

    /// Verifies a webhook's signature and interprets its content.
    fn read_webhook(&self, webhook: &Message) -> Result<WebhookEvent, Failure>;

    /// Returns the HTTP status and body that acknowledge a webhook, so that the provider stops retrying it.
    fn receipt(&self, _webhook: &Message) -> (u16, &'static str) {
        (200, "")
    }

    /// Fetches the statement of a day, in a format that reconciliation reads.
    fn statement(&self, day: Date) -> Result<Vec<u8>, Failure>;

    /// Lists the charges, refunds and disputes of up to one day, beginning at or before the Unix time `from_s`. Its
    /// requests grow with the number of those, and it moves no money.
    fn changes(&self, from_s: u64, read: ReadStatement) -> Result<Changes, Failure>;

    /// Reads one charge with all its refunds and disputes. Returns `None` if the provider has no such call.
    fn look_up_charge(&self, _charge: &str) -> Result<Option<PaymentStatus>, Failure> {
        Ok(None)
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PaymentTerms {
    pub id: PaymentId,
    pub amount: i64,
    pub currency: String,
    /// The log time of `StartPayment`, in Unix seconds.
    pub started_s: u64,
}

/// A request for a refund, identified by its charge and number.
#[derive(Clone, Debug)]
pub struct RefundRequest {
    /// The payment, with the amount that was actually charged.
    pub terms: PaymentTerms,
    /// The provider's id of the charge.
    pub charge: String,
    pub number: u16,
    pub amount: i64,
    /// For a partial refund, when its number was assigned, in Unix seconds. It is the same for every attempt.
    pub numbered_s: u64,
}

/// The action that the buyer must take to pay.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NextAction {
    /// The browser goes to this address.
    Address(String),
    /// The browser posts these fields to this address.
    Form(String, Vec<(String, String)>),
    /// The buyer scans this text as a QR code.
    Code(String),
    /// The payment is paid or closed.
    Ended,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WebhookEvent {
    Status(PaymentStatus),
    /// The buyer has approved the payment. [`Account::poll`] captures it if the order is still waiting.
    Approved(PaymentId),
    /// The webhook is irrelevant, for example because it concerns another shop on the same account.
    Nothing,
}

/// The error of a call. Messages include the provider's code, message and request ID, but no credentials.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Failure {
    /// The request may have taken effect.
    #[error("no usable response: {0}")]
    Unknown(String),
    /// The provider will never accept this request.
    #[error("refused: {0}")]
    Refused(String),
    /// The request can succeed once an obstacle is gone, such as an expired key or too low a balance.
    #[error("refused for now: {0}")]
    Blocked(String),
    /// The provider is up, and asks for fewer requests.
    #[error("rate limited: {0}")]
    Limited(String),
    /// The payment is open, and the provider gives no second page for it.
    #[error("the payment must be finished on the device on which it began")]
    BegunElsewhere,
    #[error("{0}")]
    Signature(#[from] VerifyError),
}

impl Failure {
    /// Turns a refusal into an unknown outcome. A refused lookup does not prove that the object does not exist.
    fn inconclusive(self) -> Failure {
        match self {
            Failure::Refused(reason) => Failure::Unknown(reason),
            other => other,
        }
    }
}

impl PaymentTerms {
    fn short_id(&self) -> Result<String, Failure> {
        let short = self.id.short();
        short.ok_or_else(|| Failure::Refused("the event ID is too large for this provider's order reference".into()))
    }
}

impl RefundRequest {
    fn is_partial(&self) -> bool {
        self.amount != self.terms.amount
    }

    /// Returns whether this refund exceeds the charge's remaining amount only because of outside refunds.
    fn is_preempted_by_outside_refunds(&self, charge: &Charge) -> bool {
        let without_outside_refunds = Charge { outside: Vec::new(), ..charge.clone() };
        charge.remaining_amount() < self.amount && self.amount <= without_outside_refunds.remaining_amount()
    }

    /// Builds the status of a refund that may have existed already. After a restore, its amount can differ from ours.
    fn existing_status(&self, state: RefundState, refunded: Result<i64, Failure>) -> Result<PaymentStatus, Failure> {
        let amount = if state == RefundState::Done { refunded? } else { self.amount };
        Ok(RefundRequest { amount, ..self.clone() }.status(state))
    }

    fn status(&self, state: RefundState) -> PaymentStatus {
        let mut charge = charge(&self.charge, self.terms.amount, &self.terms.currency);
        charge.refunds.push(Refund { number: self.number, state, amount: self.amount });
        paid(self.terms.id, vec![charge])
    }
}

/// Returns whether an address is private, so that a provider cannot see it.
pub fn is_internal(address: IpAddr) -> bool {
    match address.to_canonical() {
        IpAddr::V4(it) => it.is_loopback() || it.is_private(),
        IpAddr::V6(it) => it.is_loopback() || it.is_unique_local(),
    }
}

/// Alerts staff, and has the call retried until the provider reports a known status.
fn unknown_status(status: &str) -> Failure {
    Failure::Blocked(text::reason("the provider reports an unknown status", status, ""))
}

fn charge(id: &str, amount: i64, currency: &str) -> Charge {
    Charge { id: id.to_owned(), amount, currency: currency.to_owned(), ..Charge::default() }
}

fn outside_refund(id: &str, state: RefundState, amount: i64) -> OutsideRefund {
    OutsideRefund { id: id.to_owned(), state, amount, overlaps_dispute: false, is_reversal: false }
}

fn paid(id: PaymentId, charges: Vec<Charge>) -> PaymentStatus {
    PaymentStatus { payment: id.to_string(), charges, ..PaymentStatus::default() }
}

fn processing(id: PaymentId) -> PaymentStatus {
    PaymentStatus { is_processing: true, ..awaiting(id) }
}

fn refused(id: PaymentId, reason: String) -> PaymentStatus {
    PaymentStatus { refusal: Some(reason), ..ended_unpaid(id) }
}

/// Marks a payment as closed, unless it is still processing.
fn closed(status: PaymentStatus) -> PaymentStatus {
    PaymentStatus { is_open: status.is_processing, ..status }
}

fn awaiting(id: PaymentId) -> PaymentStatus {
    unpaid(id, true)
}

fn ended_unpaid(id: PaymentId) -> PaymentStatus {
    unpaid(id, false)
}

fn unpaid(id: PaymentId, is_open: bool) -> PaymentStatus {
    PaymentStatus { is_open, ..paid(id, Vec::new()) }
}
