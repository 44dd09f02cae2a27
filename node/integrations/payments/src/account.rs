//! A merchant's account at a real provider, behind one trait. Nothing is kept between calls that matters: each step can be
//! repeated by any node, because the provider finds the payment again from its [`Terms`] alone.
//!
//! Amounts on this side of the trait are minor units of ISO 4217. Calls block; the node runs them on threads of their own.

mod alipay;
mod compat;
mod config;
mod known;
mod paypal;
mod purchase;
mod rows;
mod stripe;
mod text;
mod unionpay;
mod wechatpay;
pub mod wire;

pub use config::{AccountConfig, Secret, Shop};
pub use jiff::civil::Date;
pub use purchase::Purchase;
pub use stripe::{Connect, connected_account};

use crate::PaymentId;
use crate::sandbox::{Charge, OutsideRefund, Refund, RefundState, Standing};
use crate::signature::Fault;
use wire::Message;

/// An order number that is never used, for testing credentials.
const NO_ORDER: &str = "OnsaleCredentialsTest";

/// Implement [`Account::begin_for`] or [`Account::begin`]. With neither, every payment is refused.
pub trait Account: Send + Sync {
    /// Returns where the buyer pays. Calling it again never makes a second payment.
    fn begin(&self, terms: &Terms, until_s: u64) -> Result<Begun, Failure> {
        self.begin_for(terms, until_s, &Purchase::default())
    }

    /// Like [`Account::begin`], and tells the provider what is bought. The default leaves that out.
    fn begin_for(
        &self,
        terms: &Terms,
        until_s: u64,
        _purchase: &Purchase,
    ) -> Result<Begun, Failure> {
        compat::begin_once(self, terms, until_s)
    }

    /// Checks the credentials with requests that create nothing. The default fails, because it has checked nothing.
    fn test(&self) -> Result<(), Failure> {
        Err(Failure::Refused(
            "this account cannot test its credentials. Make a test payment instead".into(),
        ))
    }

    /// Returns how a payment stands that is still wanted, and captures money that the buyer has only approved.
    fn ask(&self, terms: &Terms) -> Result<Standing, Failure>;

    /// Returns the page at which the provider wants the buyer again, if the last [`Account::ask`] of this node named one.
    fn page_to_revisit(&self, _payment: PaymentId) -> Option<String> {
        None
    }

    /// Ends a payment that nobody waits for, and returns what was paid before that. One that is processing stays open.
    fn close(&self, terms: &Terms) -> Result<Standing, Failure>;

    /// Makes a refund unless the provider has it already, and returns how it stands, with the amount that was paid.
    /// If outside refunds have left too little for it, the result may list those instead.
    fn refund(&self, refund: &Refunding) -> Result<Standing, Failure>;

    /// Checks that a callback is the provider's and returns what it means.
    fn hear(&self, news: &Message) -> Result<Heard, Failure>;

    /// Returns the status and the text after which the provider stops repeating a callback.
    fn receipt(&self) -> (u16, &'static str);

    /// Fetches the statement of a day, in a format that reconciliation reads.
    fn statement(&self, day: Date) -> Result<Vec<u8>, Failure>;
}

/// The facts of a payment that never change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Terms {
    pub id: PaymentId,
    pub amount: i64,
    pub currency: String,
    /// The log time of `StartPayment`, in Unix seconds.
    pub started_s: u64,
}

/// A refund to make. The same charge and number are the same refund.
#[derive(Clone, Debug)]
pub struct Refunding {
    /// The payment, with the amount that the charge took.
    pub terms: Terms,
    /// The provider's id of the charge.
    pub charge: String,
    pub number: u16,
    pub amount: i64,
    /// For a part of the charge, the Unix second at which it got its number. Every attempt has the same.
    pub numbered_s: u64,
}

/// The way on which a buyer reaches the provider.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Begun {
    /// The browser goes to this address.
    Address(String),
    /// The browser posts these fields to this address.
    Form(String, Vec<(String, String)>),
    /// The buyer scans this text as a QR code.
    Code(String),
    /// The payment is paid or closed.
    Ended,
}

/// The meaning of a genuine callback.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Heard {
    Stands(Standing),
    /// The buyer has agreed, and [`Account::ask`] takes the money if the order still wants it.
    Approved(PaymentId),
    /// It concerns other business of the same account.
    Nothing,
}

/// Why a call failed. The texts have the provider's code, message and request ID, and no credentials.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Failure {
    /// The request may have had its effect.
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
    Signature(#[from] Fault),
}

impl Failure {
    /// Marks the failure of a lookup, which does not show that the thing looked for was never made.
    fn undecided(self) -> Failure {
        match self {
            Failure::Refused(why) => Failure::Unknown(why),
            other => other,
        }
    }
}

impl Terms {
    fn short_id(&self) -> Result<String, Failure> {
        let short = self.id.short();
        short.ok_or_else(|| {
            Failure::Refused("the event ID is too large for this provider's order reference".into())
        })
    }
}

impl Refunding {
    fn is_part(&self) -> bool {
        self.amount != self.terms.amount
    }

    /// Returns whether outside refunds are the reason why too little is left of a charge for this refund.
    fn is_displaced(&self, charge: &Charge) -> bool {
        let without = Charge {
            outside: Vec::new(),
            ..charge.clone()
        };
        charge.left() < self.amount && self.amount <= without.left()
    }

    /// Reports a refund that the provider may have had before. After a restore, that can be one of another amount.
    fn found(&self, state: RefundState, paid: Result<i64, Failure>) -> Result<Standing, Failure> {
        let amount = if state == RefundState::Done {
            paid?
        } else {
            self.amount
        };
        Ok(Refunding {
            amount,
            ..self.clone()
        }
        .stands(state))
    }

    fn stands(&self, state: RefundState) -> Standing {
        let mut charge = charge(&self.charge, self.terms.amount, &self.terms.currency);
        charge.refunds.push(Refund {
            number: self.number,
            state,
            amount: self.amount,
        });
        paid(self.terms.id, vec![charge])
    }
}

fn charge(id: &str, amount: i64, currency: &str) -> Charge {
    Charge {
        id: id.to_owned(),
        amount,
        currency: currency.to_owned(),
        ..Charge::default()
    }
}

fn outside(id: &str, state: RefundState, amount: i64) -> OutsideRefund {
    OutsideRefund {
        id: id.to_owned(),
        state,
        amount,
        overlaps_dispute: false,
        is_reversal: false,
    }
}

fn paid(id: PaymentId, charges: Vec<Charge>) -> Standing {
    Standing {
        payment: id.to_string(),
        charges,
        ..Standing::default()
    }
}

fn processing(id: PaymentId) -> Standing {
    Standing {
        is_processing: true,
        ..unpaid(id, true)
    }
}

fn refused(id: PaymentId, why: String) -> Standing {
    Standing {
        refusal: Some(why),
        ..unpaid(id, false)
    }
}

/// Reports a payment whose page takes no more money.
fn closed(standing: Standing) -> Standing {
    Standing {
        is_open: standing.is_processing,
        ..standing
    }
}

fn unpaid(id: PaymentId, is_open: bool) -> Standing {
    Standing {
        is_open,
        ..paid(id, Vec::new())
    }
}
