//! An event's time slots.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::operation::{needs, operations};
use crate::products::hours::UsualHours;

operations! {
    /// Lists the time slots of one day.
    ListSlots: GET "/v1/events/{event_id}/slots" {
        policy: needs(ReadEvents).or_agent(),
        path: { event_id: SaleId },
        query: SlotQuery,
        response: SlotList,
    }
}

#[derive(Deserialize, JsonSchema)]
pub struct SlotQuery {
    /// A day at the venue, such as `2027-03-02`. The default is that of the current slot.
    pub day: Option<String>,
    /// Whether to fill in `days` and `hours`.
    #[serde(default)]
    pub calendar: bool,
    /// Whether `hours` describes the period around `day` that has the same weekly hours, instead of the last weeks.
    #[serde(default)]
    pub period: bool,
}

#[derive(Default, Serialize, JsonSchema)]
pub struct SlotList {
    /// Null if the event has no time slots.
    pub day: Option<String>,
    pub today: String,
    pub last_day: String,
    /// The section for a visitor who arrives now: the slot with tickets that started last, or else the next one.
    pub current: Option<u16>,
    pub slots: Vec<SlotRow>,
    /// The days of the month that have slots.
    pub days: Vec<SlotDay>,
    pub hours: Vec<UsualHours>,
}

#[derive(Serialize, JsonSchema)]
pub struct SlotRow {
    pub section: u16,
    pub product: String,
    pub name: String,
    pub category: u32,
    pub has_seats: bool,
    /// The start at the venue, such as `10:15`.
    pub time: String,
    pub starts_at_ms: u64,
    pub capacity: u32,
    pub held: u32,
    pub sold: u32,
    /// The tickets that the caller can sell now.
    pub available: u32,
    pub is_on_sale: bool,
    /// `open`, `closed` or `cancelled`.
    pub status: &'static str,
}

#[derive(Serialize, JsonSchema)]
pub struct SlotDay {
    pub day: String,
    pub capacity: u32,
    pub sold: u32,
    /// `open` if any slot is open, or else the status of the last one.
    pub status: &'static str,
}
