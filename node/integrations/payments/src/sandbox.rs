//! The protocol of Onsale's built-in test provider. Real providers report payments with the same status types.
//!
//! A payment page is a signed link, so a payment starts without an API call. Every webhook carries the payment's
//! complete status, so it does not matter which of them arrive.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ring::hmac;
use serde::{Deserialize, Serialize};

pub const PAGE: &str = "/pay";
/// The path for querying and closing payments: `…/{payment}` and `…/{payment}/close`.
pub const PAYMENTS: &str = "/v1/payments";
pub const REFUNDS: &str = "/v1/refunds";
/// The path that answers a [`ChangesQuery`] with a [`ChangesPage`].
pub const CHANGES: &str = "/v1/changes";

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PaymentRequest {
    pub payment: String,
    /// In the provider's minor units.
    pub amount: i64,
    pub currency: String,
    /// When the page expires, in Unix seconds.
    pub until_s: u64,
    /// The URL to which the buyer returns afterwards, or empty.
    #[serde(default)]
    pub back: String,
    /// Options passed through from the shop, as `name=value&…`.
    #[serde(default)]
    pub options: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LinkError {
    #[error("the link was modified or signed with a different secret")]
    Signature,
    #[error("the link has no valid payment details")]
    Unreadable,
}

const SIGNATURE: &str = "&signature=";

impl PaymentRequest {
    /// Returns the signed query string of the payment page's URL.
    pub fn to_query(&self, secret: &[u8]) -> String {
        let mut query = serde_urlencoded::to_string(self).unwrap_or_default();
        let signature = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, secret), query.as_bytes());
        query += SIGNATURE;
        URL_SAFE_NO_PAD.encode_string(signature, &mut query);
        query
    }

    pub fn from_query(query: &str, secret: &[u8]) -> Result<PaymentRequest, LinkError> {
        let (payload, signature) = query.rsplit_once(SIGNATURE).ok_or(LinkError::Signature)?;
        let signature = URL_SAFE_NO_PAD.decode(signature).map_err(|_| LinkError::Signature)?;
        let key = hmac::Key::new(hmac::HMAC_SHA256, secret);
        hmac::verify(&key, payload.as_bytes(), &signature).map_err(|_| LinkError::Signature)?;
        serde_urlencoded::from_str(payload).map_err(|_| LinkError::Unreadable)
    }
}

/// The status of a payment. It is the body of every API response and every webhook.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PaymentStatus {
    pub payment: String,
    /// Whether the buyer can still pay.
    pub is_open: bool,
    pub charges: Vec<Charge>,
    /// The buyer has paid by a method that the provider has yet to confirm. Such a payment is open, and cannot be closed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_processing: bool,
    /// The provider's reason for refusing the payment, which is then closed and has no charge.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refusal: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Charge {
    pub id: String,
    pub amount: i64,
    pub currency: String,
    pub refunds: Vec<Refund>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dispute: Option<Dispute>,
    /// Refunds that Onsale did not make. The list may be incomplete.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub outside: Vec<OutsideRefund>,
    /// The provider's reason for the latest failed refund in `refunds`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refund_failure: Option<String>,
    /// The fee that a Stripe Connect platform got, if the provider reports it.
    #[serde(skip)]
    pub platform_fee: Option<i64>,
    /// A status of its refunds or disputes that this version does not know.
    #[serde(skip)]
    pub unknown_status: Option<String>,
}

/// A refund that Onsale did not request: one made in the provider's dashboard, or a reversal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OutsideRefund {
    /// The provider's unique ID of the refund.
    pub id: String,
    pub state: RefundState,
    pub amount: i64,
    /// Whether the provider may also report this money as a lost dispute. Only the greater of that dispute and the sum
    /// of such refunds was actually paid out.
    #[serde(default)]
    pub overlaps_dispute: bool,
    /// The provider took the money itself. Unlike a refund, it comes back if the dispute is won.
    #[serde(default)]
    pub is_reversal: bool,
}

/// A chargeback by the buyer's bank.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Dispute {
    pub state: DisputeState,
    /// The amount claimed. Once the dispute is lost, the amount that the buyer got.
    pub amount: i64,
    pub fee: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum DisputeState {
    Open,
    Won,
    Lost,
}

impl Charge {
    /// Returns the remaining amount after refunds and disputes, including pending ones.
    pub fn remaining_amount(&self) -> i64 {
        let refunds = (self.refunds.iter()).filter(|it| it.state != RefundState::Failed);
        let disputed = self.dispute.filter(|it| it.state != DisputeState::Won);
        let outside = |overlaps: bool| -> i64 {
            (self.outside.iter())
                .filter(|it| it.state != RefundState::Failed && it.overlaps_dispute == overlaps)
                .map(|it| it.amount)
                .sum()
        };
        // Outside refunds that overlap the dispute are the same money, so only the greater of the two is subtracted.
        self.amount
            - refunds.map(|refund| refund.amount).sum::<i64>()
            - outside(false)
            - outside(true).max(disputed.map_or(0, |dispute| dispute.amount))
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Refund {
    /// Assigned by the caller. A request with the same number refers to the same refund.
    pub number: u16,
    pub state: RefundState,
    /// 0 if the provider does not report it.
    #[serde(default)]
    pub amount: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum RefundState {
    Pending,
    Done,
    /// A refund can fail long after it was reported as done.
    Failed,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CreateRefund {
    pub payment: String,
    pub charge: String,
    pub number: u16,
    /// `None` refunds the whole charge.
    #[serde(default)]
    pub amount: Option<i64>,
}

/// Asks for the payments whose money has moved since a time.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct ChangesQuery {
    pub from_s: u64,
    /// The `next` of the previous page, or 0.
    pub cursor: usize,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ChangesPage {
    pub payments: Vec<PaymentStatus>,
    pub next: Option<usize>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn link_round_trips_and_rejects_tampering() {
        let request = PaymentRequest {
            payment: "7-0199".into(),
            amount: 12_050,
            currency: "EUR".into(),
            until_s: 1_800_000_000,
            back: "https://shop.example/thanks?a=b&c=ü".into(),
            options: "method=ideal&bank=x+%26+y".into(),
        };
        let query = request.to_query(b"secret");
        assert_eq!(PaymentRequest::from_query(&query, b"secret"), Ok(request));
        let cheaper = query.replace("12050", "1");
        for (query, secret) in [(&cheaper, &b"secret"[..]), (&query, b"another")] {
            assert_eq!(PaymentRequest::from_query(query, secret), Err(LinkError::Signature));
        }
    }
}
