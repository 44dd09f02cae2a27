//! A merchant's account at a real provider, behind one trait. Nothing is kept between calls that matters: each step can be
//! repeated by any node, because the provider finds the payment again from its [`Terms`] alone.
//!
//! Amounts on this side of the trait are minor units of ISO 4217. Calls block; the node runs them on threads of their own.

mod alipay;
mod config;
mod paypal;
mod rows;
mod stripe;
mod text;
mod unionpay;
mod wechatpay;
pub mod wire;

pub use config::{AccountConfig, Secret, Shop};
pub use jiff::civil::Date;

use crate::PaymentId;
use crate::sandbox::{Charge, Refund, RefundState, Standing};
use crate::signature::Fault;
use wire::Message;

pub trait Account: Send + Sync {
    /// Returns where the buyer pays. Calling it again never makes a second payment.
    fn begin(&self, terms: &Terms, until_s: u64) -> Result<Begun, Failure>;

    /// Returns how a payment stands that is still wanted, and captures money that the buyer has only approved.
    fn ask(&self, terms: &Terms) -> Result<Standing, Failure>;

    /// Ends a payment that nobody waits for, and returns what was paid before that.
    fn close(&self, terms: &Terms) -> Result<Standing, Failure>;

    /// Makes a refund unless the provider has it already, and returns how it stands, with the amount that was paid.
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

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Failure {
    /// The request may have had its effect.
    #[error("no usable response: {0}")]
    Unknown(String),
    #[error("refused: {0}")]
    Refused(String),
    #[error("{0}")]
    Signature(#[from] Fault),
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
        refunds: Vec::new(),
        dispute: None,
    }
}

fn paid(id: PaymentId, charges: Vec<Charge>) -> Standing {
    Standing {
        payment: id.to_string(),
        is_open: false,
        charges,
    }
}

fn unpaid(id: PaymentId, is_open: bool) -> Standing {
    Standing {
        is_open,
        ..paid(id, Vec::new())
    }
}
