//! Edits that one request makes to several performances. Each has the body and the effect of a route for one event.

use onsale_core::ids::SaleId;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::problem::Problem;
use crate::requests::{BindAccounts, EnableQueue, MoveQueue, QueueOptions, QueueSettings, SeatList};
use crate::terms::ChangeTerms;

#[derive(Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EditSeries {
    /// Each performance carries out its edits in order, and stops at the first that fails.
    pub edits: Vec<SeriesEdit>,
}

#[derive(Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SeriesEdit {
    /// The IDs of the performances. Defaults to all.
    pub events: Option<Vec<u64>>,
    #[schemars(with = "EventEdit")]
    pub edit: Value,
}

/// The body of a request for one event, under the name of its route. Seat indices are those of the event in the path,
/// and stand for the seats with the same labels in other performances.
#[derive(Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum EventEdit {
    Terms(Box<ChangeTerms>),
    Block(SeatList),
    Unblock(SeatList),
    PaymentAccounts(BindAccounts),
    EnableQueue(EnableQueue),
    Queue(QueueSettings),
    QueueTimes(MoveQueue),
    QueueOptions(QueueOptions),
    /// Sets a partner's allotment and commission, without inviting it.
    Seller(crate::agents::SellerEdit),
    /// Creates, changes or ends a referral link.
    ReferralLink(crate::promotion::ReferralEdit),
}

impl EditSeries {
    pub fn of(&self, event_id: SaleId) -> Vec<&SeriesEdit> {
        let applies = |it: &&SeriesEdit| it.events.as_ref().is_none_or(|ids| ids.contains(&event_id.0));
        self.edits.iter().filter(applies).collect()
    }
}

impl SeriesEdit {
    pub fn parse(&self) -> Result<EventEdit, Problem> {
        EventEdit::deserialize(&self.edit).map_err(|error| Problem::bad_request(format!("edit: {error}")))
    }
}
