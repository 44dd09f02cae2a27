//! The protocols between Onsale and payment providers: signatures, payment links and payment statuses. This crate opens
//! no connections and makes no business decisions.
//!
//! ```text
//!   account    Stripe, PayPal, Alipay, WeChat Pay and UnionPay behind one trait
//!   link       the signed URL through which a node redirects a buyer to a provider
//!   signature  verification of each provider's signature scheme
//!   sandbox    the built-in test provider's protocol, and the status types that all providers share
//!   units      conversion for providers whose minor units differ from ISO 4217
//! ```

#![forbid(unsafe_code)]

pub mod account;
pub mod link;
pub mod sandbox;
pub mod signature;
pub mod units;

use uuid::Uuid;

/// The order reference and idempotency key sent to providers. It includes the event, so that webhooks can be routed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct PaymentId {
    pub event: u64,
    pub order: u128,
}

/// A short ID is this prefix, followed by the event in 9 and the order in 22 base-62 digits.
const PREFIX: &str = "T";
const DIGITS: &[u8; 62] = b"0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
const EVENT_DIGITS: u32 = 9;
const ORDER_DIGITS: u32 = 22;
/// An odd factor and its inverse modulo 2¹²⁸. Without scrambling, consecutively numbered orders could differ only in
/// letter case, which a provider may ignore.
const SCRAMBLE: u128 = 0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835;
const UNSCRAMBLE: u128 = 0x2896_9101_c228_2353_2f07_eb1a_988d_4a1d;

impl PaymentId {
    /// Encodes the ID in 32 letters and digits, the maximum for WeChat Pay and UnionPay. Returns `None` if the event ID
    /// exceeds the 53 bits that nodes assign.
    pub fn short(&self) -> Option<String> {
        let digits = |value: u128, count: u32| {
            (0..count).rev().map(move |place| char::from(DIGITS[(value / 62_u128.pow(place) % 62) as usize]))
        };
        let event = digits(self.event.into(), EVENT_DIGITS);
        let order = digits(self.order.wrapping_mul(SCRAMBLE), ORDER_DIGITS);
        (self.event < 1 << 53).then(|| PREFIX.chars().chain(event).chain(order).collect())
    }

    /// Parses the output of [`PaymentId::short`].
    pub fn from_short(text: &str) -> Option<PaymentId> {
        let value = |digits: &str| {
            digits.bytes().try_fold(0_u128, |value, digit| {
                let digit = DIGITS.iter().position(|it| *it == digit)?;
                value.checked_mul(62)?.checked_add(digit as u128)
            })
        };
        let (event, order) = text.strip_prefix(PREFIX)?.split_at_checked(EVENT_DIGITS as usize)?;
        let id = PaymentId { event: value(event)?.try_into().ok()?, order: value(order)?.wrapping_mul(UNSCRAMBLE) };
        (id.short()? == text).then_some(id)
    }
}

impl std::fmt::Display for PaymentId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}-{}", self.event, Uuid::from_u128(self.order).simple())
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("not a valid Onsale payment ID")]
pub struct ParsePaymentIdError;

impl std::str::FromStr for PaymentId {
    type Err = ParsePaymentIdError;

    fn from_str(text: &str) -> Result<PaymentId, ParsePaymentIdError> {
        let (event, order) = text.split_once('-').ok_or(ParsePaymentIdError)?;
        let order = Uuid::try_parse(order).map_err(|_| ParsePaymentIdError)?.as_u128();
        let event = event.parse().map_err(|_| ParsePaymentIdError)?;
        Ok(PaymentId { event, order })
    }
}
