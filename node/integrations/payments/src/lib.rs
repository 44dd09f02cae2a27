//! What payment providers and Onsale say to one another: signatures of their messages, links to payment pages, and how a
//! payment stands. It opens no connection and decides nothing.
//!
//! ```text
//!   account    Stripe, PayPal, Alipay, WeChat Pay and UnionPay behind one trait
//!   link       the address at which a node sends a buyer on to one of these
//!   signature  is a message from who it says: the published schemes
//!   sandbox    the provider that comes with Onsale, for trials: its page, its news, its refunds
//!   units      providers that count a currency otherwise
//! ```

#![forbid(unsafe_code)]

pub mod account;
pub mod link;
pub mod sandbox;
pub mod signature;
pub mod units;

use uuid::Uuid;

/// An order as providers know it: their order number and idempotency key. It names the event, so that money finds it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct PaymentId {
    pub event: u64,
    pub order: u128,
}

/// A short id is this mark, then the event in 9 and the order in 22 of these digits.
const MARK: &str = "T";
const DIGITS: &[u8; 62] = b"0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
const EVENT_DIGITS: u32 = 9;
const ORDER_DIGITS: u32 = 22;
/// An odd factor and its inverse modulo 2¹²⁸. Without it, orders that a partner numbers in sequence would differ in letter
/// case alone, which a provider may ignore.
const SPREAD: u128 = 0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835;
const GATHER: u128 = 0x2896_9101_c228_2353_2f07_eb1a_988d_4a1d;

impl PaymentId {
    /// Returns the id in 32 letters and digits, the most that WeChat Pay and UnionPay take. `None`: the event's number has
    /// more than the 53 bits that nodes give it.
    pub fn short(&self) -> Option<String> {
        let digits = |value: u128, count: u32| {
            let places = (0..count).rev();
            places.map(move |place| char::from(DIGITS[(value / 62_u128.pow(place) % 62) as usize]))
        };
        let event = digits(self.event.into(), EVENT_DIGITS);
        let order = digits(self.order.wrapping_mul(SPREAD), ORDER_DIGITS);
        (self.event < 1 << 53).then(|| MARK.chars().chain(event).chain(order).collect())
    }

    /// Reads what [`PaymentId::short`] wrote.
    pub fn from_short(text: &str) -> Option<PaymentId> {
        let value = |digits: &str| {
            digits.bytes().try_fold(0_u128, |value, digit| {
                let digit = DIGITS.iter().position(|known| *known == digit)?;
                value.checked_mul(62)?.checked_add(digit as u128)
            })
        };
        let (event, order) = text
            .strip_prefix(MARK)?
            .split_at_checked(EVENT_DIGITS as usize)?;
        let id = PaymentId {
            event: value(event)?.try_into().ok()?,
            order: value(order)?.wrapping_mul(GATHER),
        };
        (id.short()? == text).then_some(id)
    }
}

impl std::fmt::Display for PaymentId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}-{}", self.event, Uuid::from_u128(self.order).simple())
    }
}

/// A text that names no payment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("not a valid Onsale payment ID")]
pub struct NoPaymentId;

impl std::str::FromStr for PaymentId {
    type Err = NoPaymentId;

    fn from_str(text: &str) -> Result<PaymentId, NoPaymentId> {
        let (event, order) = text.split_once('-').ok_or(NoPaymentId)?;
        let order = Uuid::try_parse(order).map_err(|_| NoPaymentId)?;
        let event = event.parse().map_err(|_| NoPaymentId)?;
        let order = order.as_u128();
        Ok(PaymentId { event, order })
    }
}
