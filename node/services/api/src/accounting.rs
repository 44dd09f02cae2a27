//! The query of the accounting report, and the daily revenue from which it is made.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use onsale_core::ids::SaleId;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::problem::{Problem, invalid};
use crate::reports::Format;
use crate::requests::parse_event_ids;
use crate::sets::set_of;
use crate::time_zone::Zone;

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AccountingQuery {
    /// The start of the period (inclusive), such as 2027-01-01. Without an offset, it is each venue's local time.
    from: Option<String>,
    /// The end of the period (exclusive).
    until: Option<String>,
    pub basis: Option<AccountingBasis>,
    /// Only these comma-separated event IDs.
    events: Option<String>,
    /// Only the series to which this event belongs.
    pub series: Option<u64>,
    /// Only the events of this organiser.
    pub organiser: Option<String>,
    /// If true, only events in test mode are reported. Otherwise, none of them are.
    #[serde(default)]
    pub test_mode: bool,
    pub by: Option<AccountingRows>,
    /// The export format. If omitted, the response is JSON.
    pub format: Option<Format>,
}

/// What the period selects: each `transaction` in it (the default), or all transactions of each `performance` in it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum AccountingBasis {
    Transaction,
    Performance,
}

/// What a row adds up: one `event` (the default), or the transactions of one `day` or `month`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum AccountingRows {
    #[default]
    Event,
    Day,
    Month,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LocalPeriod {
    /// The start of the period (inclusive), such as 2027-01-01. Without an offset, it is the venue's local time.
    pub from: Option<String>,
    /// The end of the period (exclusive).
    pub until: Option<String>,
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct DailyRevenue {
    /// Oldest first. Days without transactions are left out.
    pub days: Vec<RevenueDay>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct RevenueDay {
    /// The date at the venue, such as 2027-01-31.
    pub day: String,
    pub currency: String,
    pub revenue: Revenue,
}

/// Amounts in minor units. `sales` and `refunds` add up to `tax`, `ticket_income`, `fee_income`, `commission` and
/// `platform_discounts`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Revenue {
    /// Tickets issued less tickets returned.
    pub tickets: i64,
    pub sales: i64,
    /// Refunds and lost disputes, as a negative amount.
    pub refunds: i64,
    /// The keys are rates in millionths.
    #[schemars(with = "BTreeMap<String, i64>")]
    pub tax: BTreeMap<u32, i64>,
    pub ticket_income: i64,
    pub fee_income: i64,
    pub commission: i64,
    /// Discounts that the platform funds, as a negative amount.
    pub platform_discounts: i64,
    /// Discounts given at purchase. They are already deducted from `sales`.
    pub discounts: i64,
    /// The change in the value of unspent vouchers.
    pub voucher_change: i64,
    pub provider_fees: i64,
}

onsale_core::stored!(
    Revenue: tickets sales refunds tax ticket_income fee_income commission platform_discounts discounts voucher_change
        provider_fees
);

impl AccountingQuery {
    pub fn period(&self) -> LocalPeriod {
        LocalPeriod { from: self.from.clone(), until: self.until.clone() }
    }

    /// Returns `None` if the query names no events.
    pub fn events(&self) -> Result<Option<BTreeSet<SaleId>>, Problem> {
        let Some(text) = &self.events else { return Ok(None) };
        match parse_event_ids(text) {
            Some(ids) if !ids.is_empty() => Ok(Some(set_of(ids))),
            _ => invalid("events: must be event IDs, separated by commas"),
        }
    }
}

impl LocalPeriod {
    /// Returns the period in Unix milliseconds.
    pub fn at(&self, zone: &Zone) -> Result<Range<u64>, Problem> {
        let parse = |field: &str, text: &Option<String>, unbounded: u64| {
            let Some(text) = text else {
                return Ok(unbounded);
            };
            let at_ms = zone.parse_time(text.trim()).map(|at_ms| at_ms.max(0) as u64);
            at_ms.ok_or_else(|| {
                Problem::bad_request(format!("{field}: {text:?} is not a valid date or timestamp, such as 2027-01-31"))
            })
        };
        let period = parse("from", &self.from, 0)?..parse("until", &self.until, u64::MAX)?;
        if period.end < period.start {
            return invalid(onsale_units::message!("input.range").prefixed("until"));
        }
        Ok(period)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::timestamp;

    #[test]
    fn day_boundaries_follow_venue_time_zone() {
        let period = LocalPeriod { from: Some("2027-03-28".into()), until: Some("2027-03-29".into()) };
        let period = period.at(&Zone::find("Europe/Berlin").unwrap()).unwrap();
        let bounds = [period.start, period.end].map(|at_ms| timestamp::format(at_ms as i64));
        assert_eq!(bounds, ["2027-03-27T23:00:00Z", "2027-03-28T22:00:00Z"]);
    }
}
