//! Responses for sales forecasts, the price proposals based on them, and recommendations of similar events.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The 10th, 50th and 90th percentiles.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct Band<T> {
    pub low: T,
    pub likely: T,
    pub high: T,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Forecast {
    pub event_id: u64,
    /// small, middle or large.
    pub size: String,
    pub phase: String,
    /// Seats that are not blocked.
    pub seats: u32,
    pub sold: u32,
    pub held: u32,
    /// smoothing or pace. Absent if there is no forecast.
    pub model: Option<String>,
    /// Why there is no forecast, or since when there has been one.
    pub note: String,
    /// Seconds until 99% of the seats are held or sold. Absent percentiles are beyond the forecast horizon.
    pub sell_out_in_s: Option<Band<Option<u64>>>,
    pub sold_in_1m: Option<Band<u64>>,
    pub sold_in_10m: Option<Band<u64>>,
    /// Seconds until the event starts. Absent if it has no start time.
    pub closes_in_s: Option<u64>,
    pub sold_by_close: Option<Band<u64>>,
}

/// A price proposal for an operator to approve or decline. It changes no prices.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct PriceProposal {
    pub event_id: u64,
    /// Absent when nothing is proposed.
    pub proposal_id: Option<String>,
    pub why: String,
    pub categories: Vec<PriceSuggestion>,
}

/// A suggested price. Amounts are in minor units of the request's currency.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct PriceSuggestion {
    pub name: String,
    pub price: i64,
    pub proposed: i64,
    /// A higher price earns more if sales fall by less than this share. A lower price earns more if sales grow by more.
    pub break_even: f64,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PriceDecision {
    pub event_id: u64,
    pub proposal_id: String,
    pub approved: bool,
    /// The ID of the operator's key.
    pub by: String,
    pub note: String,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct RecommendationList {
    pub event_id: u64,
    /// The recommendations, best first.
    pub recommendations: Vec<Recommended>,
    /// The number of orders analysed.
    pub orders: usize,
    pub age_s: u64,
    /// Events that the index did not cover.
    pub events_missing: usize,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Recommended {
    pub event_id: u64,
    pub name: String,
    /// The start time, with the venue's UTC offset.
    pub starts_at: Option<String>,
    /// The similarity, from 0 to 1.
    pub likeness: f64,
}
