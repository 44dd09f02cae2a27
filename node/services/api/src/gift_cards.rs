//! An organiser's gift cards. Amounts are minor units.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct GiftCardQuery {
    /// Defaults to the caller's organiser.
    pub organiser: Option<String>,
    /// Selects the cards of events in test mode.
    #[serde(default)]
    pub test_mode: bool,
    /// For a list, the `next_page` of the previous one.
    pub page: Option<u32>,
}

/// Set exactly one field.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ChangeGiftCard {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub is_blocked: Option<bool>,
    /// Lets the tickets that the card has paid for admit although its own payment is disputed or was taken back.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub is_honoured: Option<bool>,
}

#[derive(Default, Serialize, JsonSchema)]
pub struct GiftCardList {
    /// The balances of all cards, including blocked ones.
    pub liability: Vec<GiftCardLiability>,
    /// The events whose tickets are gift cards.
    pub selling_event_ids: Vec<u64>,
    /// Up to 50, newest first.
    pub cards: Vec<GiftCard>,
    pub next_page: Option<u32>,
}

#[derive(Serialize, JsonSchema)]
pub struct GiftCardLiability {
    pub currency: String,
    pub decimals: u8,
    pub amount: i64,
}

#[derive(Serialize, JsonSchema)]
pub struct GiftCard {
    pub number: u32,
    /// The last four characters of the code. Empty if the card was imported or converted.
    pub code_ending: String,
    pub currency: String,
    pub decimals: u8,
    pub issued_at: String,
    /// Its value before any spending.
    pub issued: i64,
    pub balance: i64,
    /// The part of the balance that is reserved for unpaid orders.
    pub reserved: i64,
    pub is_blocked: bool,
    /// The card cannot pay while the payment that bought it is disputed.
    pub is_disputed: bool,
    /// Its tickets admit although that payment is disputed or was taken back.
    pub is_honoured: bool,
    pub entries: Vec<GiftCardEntry>,
}

/// What one order has added to a card, and taken from it.
#[derive(Serialize, JsonSchema)]
pub struct GiftCardEntry {
    /// `sale`, `refund` or `import` if it issued the card, or else `payment`.
    pub kind: &'static str,
    pub event_id: u64,
    pub event_name: String,
    pub order_id: Option<String>,
    pub credited: i64,
    pub debited: i64,
    /// The organiser's loss, if the card was taken back after it had been spent.
    pub written_off: i64,
    /// The order's tickets do not admit, because the card's own payment is disputed or was taken back.
    pub is_suspended: bool,
}

#[derive(Serialize, JsonSchema)]
pub struct GiftCardRefund {
    pub code: String,
    /// All of the order's refunds to this card.
    pub amount: i64,
}

#[derive(Default, Serialize, JsonSchema)]
pub struct ConvertedVouchers {
    pub converted: u32,
    /// These stay vouchers of the event, because the organiser has gift cards with their codes.
    pub skipped: u32,
}
