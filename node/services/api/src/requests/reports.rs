//! The query strings of reports and lists.

use onsale_core::ids::SaleId;
use onsale_core::order::OrderState;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::parse_unix_ms;
use crate::problem::{Problem, invalid};
use crate::reports::{Filter, Format, Step};

const COMPARED_MAX: usize = 5;
const WORDS_BYTES_MAX: usize = 400;

#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FormatQuery {
    /// The export format. If omitted, the response is JSON.
    pub format: Option<Format>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReportQuery {
    /// The export format. If omitted, the response is JSON.
    pub format: Option<Format>,
    /// The interval of the sales report. By default it depends on the length of the sale.
    pub step: Option<Step>,
    /// Up to five comma-separated event IDs for the pace report. Defaults to the organiser's last three events at this
    /// venue.
    compare: Option<String>,
    /// The end of the closed period that the settlement report shows. By default it shows the open period.
    pub until: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct OrderQuery {
    /// Search text: words of a name or email address, or a complete phone number, order number, ticket number, ticket
    /// code, attendee name, seat (Stalls/A/5), payment reference, buyer key, order ID or hold ID. Names, email
    /// addresses and phone numbers require personal:read.
    #[serde(default)]
    q: String,
    pub event: Option<u64>,
    state: Option<ListedState>,
    partner: Option<u32>,
    /// Only orders placed at or after this time.
    from: Option<String>,
    /// Only orders placed before this time.
    until: Option<String>,
    /// Exports all rows in this format. If omitted, the response is one page of JSON.
    pub format: Option<Format>,
    page: Option<String>,
    /// Orders per page, from 1 to 1,000. Defaults to 100.
    page_size: Option<usize>,
}

#[derive(Clone, Copy, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum ListedState {
    Paid,
    Cancelled,
}

impl ReportQuery {
    pub fn compared(&self) -> Result<Option<Vec<SaleId>>, Problem> {
        let Some(text) = &self.compare else { return Ok(None) };
        match super::parse_event_ids(text) {
            Some(ids) if ids.len() <= COMPARED_MAX => Ok(Some(ids)),
            _ => invalid("compare: must be up to five event IDs, separated by commas"),
        }
    }
}

impl OrderQuery {
    pub fn filter(&self) -> Result<Filter, Problem> {
        if self.q.len() > WORDS_BYTES_MAX {
            return invalid(onsale_units::message!("input.bytes", WORDS_BYTES_MAX).prefixed("q"));
        }
        let time = |field, text: &Option<String>, default| {
            text.as_deref().map_or(Ok(default), |text| parse_unix_ms(field, text))
        };
        Ok(Filter {
            words: self.q.clone(),
            state: self.state.map(|state| match state {
                ListedState::Paid => OrderState::Paid,
                ListedState::Cancelled => OrderState::Cancelled,
            }),
            partner: self.partner,
            placed_ms: time("from", &self.from, 0)?..time("until", &self.until, u64::MAX)?,
        })
    }

    /// Returns the page size and the cursor. The cursor is an event ID and an exclusive upper bound on order numbers.
    pub fn page(&self) -> Result<(usize, Option<(SaleId, u32)>), Problem> {
        if self.format.is_some() && (self.page.is_some() || self.page_size.is_some()) {
            return invalid("page: cannot be used with format, because an export contains all rows");
        }
        let size = super::page_size(self.page_size)?;
        let Some(token) = &self.page else { return Ok((size, None)) };
        match token.split_once('.').map(|(event, below)| (event.parse(), below.parse())) {
            Some((Ok(event), Ok(below))) => Ok((size, Some((event, below)))),
            _ => invalid("page: is not a valid page token: use next_page from the previous response"),
        }
    }
}
