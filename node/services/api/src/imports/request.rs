//! The options of an import.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ImportKind {
    HouseSeats,
    Guests,
    PromoCodes,
    Orders,
    SeasonTickets,
    Vouchers,
}

impl ImportKind {
    pub fn name(self) -> &'static str {
        match self {
            ImportKind::HouseSeats => "house-seats",
            ImportKind::Guests => "guests",
            ImportKind::PromoCodes => "promo-codes",
            ImportKind::Orders => "orders",
            ImportKind::SeasonTickets => "season-tickets",
            ImportKind::Vouchers => "vouchers",
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum DateOrder {
    DayFirst,
    MonthFirst,
}

#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ImportQuery {
    pub kind: ImportKind,
    /// The name of the sheet. Detected by default.
    pub sheet: Option<String>,
    /// The number of the row with the headings, or 0 for none. Detected by default.
    pub header_row: Option<u32>,
    /// Columns by number or letter, such as `barcode:3,price:F`. Column 0 leaves a field out. Other fields are detected.
    pub columns: Option<String>,
    /// How to read a date such as 01/02/2027, if the file does not show it.
    pub date_order: Option<DateOrder>,
    /// Skip rows whose date matches no performance.
    #[serde(default)]
    pub skip_other_dates: bool,
    /// For house seats and season tickets: the IDs of the performances, separated by commas. By default, house seats
    /// are for this event, and season tickets for all upcoming performances of its series or season.
    pub events: Option<String>,
    /// Email the tickets of new orders.
    #[serde(default)]
    pub send_tickets: bool,
    /// For promo codes: the ID of the rule that they unlock.
    pub rule: Option<String>,
    /// For promo codes: the ID of the ticket type that they unlock, instead of a rule.
    pub ticket_type: Option<String>,
    /// The fields of columns and the meanings of values, as JSON. An import saves it for files with the same headings.
    #[serde(default)]
    pub mapping: Option<String>,
    /// For vouchers: make them gift cards, which pay for any event of the organiser.
    #[serde(default)]
    pub gift_cards: bool,
}

#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct SeatListQuery {
    /// The name of the plan.
    pub name: String,
    /// The name of the sheet. Detected by default.
    pub sheet: Option<String>,
    /// The number of the row with the headings, or 0 for none. Detected by default.
    pub header_row: Option<u32>,
    /// Columns by number or letter, such as `row:2,seat:C`. Column 0 leaves a field out. Other fields are detected.
    pub columns: Option<String>,
    /// The fields of columns, as JSON.
    pub mapping: Option<String>,
}

#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct MemberImportQuery {
    /// Only reports what would be imported.
    pub preview: bool,
    /// The name of the sheet. Detected by default.
    pub sheet: Option<String>,
    /// The number of the row with the headings, or 0 for none. Detected by default.
    pub header_row: Option<u32>,
    /// Columns by number or letter, such as `email:3,valid_until:F`. Column 0 leaves a field out.
    pub columns: Option<String>,
    /// The fields of columns and the meanings of values, as JSON. An import saves it for files with the same headings.
    pub mapping: Option<String>,
    /// How to read a date such as 01/02/2027, if the file does not show it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub date_order: Option<DateOrder>,
    /// Email the new cards that have not expired.
    pub send_tickets: bool,
}
