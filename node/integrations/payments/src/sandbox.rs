//! The provider that comes with Onsale, for trials and tests. A payment page is a signed link, so a payment begins without
//! a call; news of it say how the whole payment stands, so it does not matter which of them arrive.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ring::hmac;
use serde::{Deserialize, Serialize};

/// The path of the payment page.
pub const PAGE: &str = "/pay";
/// The path below which a payment is asked for, and closed: `…/{payment}` and `…/{payment}/close`.
pub const PAYMENTS: &str = "/v1/payments";
/// The path to which refunds are posted.
pub const REFUNDS: &str = "/v1/refunds";

/// What a payment page is to take.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ask {
    pub payment: String,
    /// In minor units, as the provider counts them.
    pub amount: i64,
    pub currency: String,
    /// No money is taken from then on; Unix seconds.
    pub until_s: u64,
    /// Where the buyer goes afterwards; empty: nowhere.
    #[serde(default)]
    pub back: String,
    /// What the shop has passed on, as `name=value&…`.
    #[serde(default)]
    pub options: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AskFault {
    #[error("the link was modified or signed with a different secret")]
    Signature,
    #[error("the link has no valid payment details")]
    Unreadable,
}

const SIGNATURE: &str = "&signature=";

impl Ask {
    /// Returns what stands behind the `?` of the payment page's address.
    pub fn to_query(&self, secret: &[u8]) -> String {
        let mut query = serde_urlencoded::to_string(self).unwrap_or_default();
        let signature = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, secret), query.as_bytes());
        query += SIGNATURE;
        URL_SAFE_NO_PAD.encode_string(signature, &mut query);
        query
    }

    pub fn from_query(query: &str, secret: &[u8]) -> Result<Ask, AskFault> {
        let (said, signature) = query.rsplit_once(SIGNATURE).ok_or(AskFault::Signature)?;
        let signature = URL_SAFE_NO_PAD.decode(signature);
        let signature = signature.map_err(|_| AskFault::Signature)?;
        let key = hmac::Key::new(hmac::HMAC_SHA256, secret);
        hmac::verify(&key, said.as_bytes(), &signature).map_err(|_| AskFault::Signature)?;
        serde_urlencoded::from_str(said).map_err(|_| AskFault::Unreadable)
    }
}

/// How a payment stands: the answer to each question, and the body of all news.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Standing {
    pub payment: String,
    /// Its page may still take money.
    pub is_open: bool,
    pub charges: Vec<Charge>,
    /// The buyer has paid by a method that the provider has yet to confirm. Such a payment is open, and cannot be closed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_processing: bool,
    /// The provider's reason for refusing the payment, which is then closed and has no charge.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refusal: Option<String>,
}

/// Money that was taken.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Charge {
    pub id: String,
    pub amount: i64,
    pub currency: String,
    pub refunds: Vec<Refund>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dispute: Option<Dispute>,
    /// A message may list only some of them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub outside: Vec<OutsideRefund>,
    /// The provider's reason for the latest failed refund in `refunds`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refund_failure: Option<String>,
}

/// Money that went back without a request from Onsale: a refund in the provider's dashboard, or a reversal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OutsideRefund {
    /// The provider's ID. The same ID is the same refund.
    pub id: String,
    pub state: RefundState,
    pub amount: i64,
    /// The provider may report this money as a lost dispute too. Of that dispute and the sum of such refunds, only the
    /// greater has moved.
    #[serde(default)]
    pub overlaps_dispute: bool,
    /// The provider took the money itself. Unlike a refund, it comes back if the dispute is won.
    #[serde(default)]
    pub is_reversal: bool,
}

/// The buyer's bank has taken money back.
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
    /// Returns the part that has not gone back and is not on its way.
    pub fn left(&self) -> i64 {
        let refunds = self
            .refunds
            .iter()
            .filter(|refund| refund.state != RefundState::Failed);
        let disputed = self
            .dispute
            .filter(|dispute| dispute.state != DisputeState::Won);
        let outside = |overlaps: bool| -> i64 {
            (self.outside.iter())
                .filter(|it| it.state != RefundState::Failed && it.overlaps_dispute == overlaps)
                .map(|it| it.amount)
                .sum()
        };
        self.amount
            - refunds.map(|refund| refund.amount).sum::<i64>()
            - outside(false)
            - outside(true).max(disputed.map_or(0, |dispute| dispute.amount))
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Refund {
    /// Counted by who asked for it: the same number is the same refund.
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
    /// Also long after it was done.
    Failed,
}

/// Asks for a charge to be sent back.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AskRefund {
    pub payment: String,
    pub charge: String,
    pub number: u16,
    /// `None`: the whole charge.
    #[serde(default)]
    pub amount: Option<i64>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_says_what_was_signed_or_nothing() {
        let ask = Ask {
            payment: "7-0199".into(),
            amount: 12_050,
            currency: "EUR".into(),
            until_s: 1_800_000_000,
            back: "https://shop.example/thanks?a=b&c=ü".into(),
            options: "method=ideal&bank=x+%26+y".into(),
        };
        let query = ask.to_query(b"secret");
        assert_eq!(Ask::from_query(&query, b"secret"), Ok(ask));
        let cheaper = query.replace("12050", "1");
        for (query, secret) in [(&cheaper, &b"secret"[..]), (&query, b"another")] {
            assert_eq!(Ask::from_query(query, secret), Err(AskFault::Signature));
        }
    }
}
