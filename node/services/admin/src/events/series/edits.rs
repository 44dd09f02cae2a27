//! Edits that one request makes to several performances. Each has the body and the effect of a route for one event.

use onsale_api::operation::{Answer, Operator};
use onsale_api::problem::Problem;
use onsale_api::requests::{EnableQueue, MoveQueue, QueueOptions, QueueSettings, SeatList};
use onsale_api::responses::EventEntry;
use onsale_api::series::details::DescribeSeries;
use onsale_api::series::{ChangeSeries, PerformanceFilter};
use onsale_api::terms::ChangeTerms;
use onsale_domain::ids::IdempotencyKey;
use onsale_units::Message;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::Admin;
use crate::money::payment_accounts::events::{BindAccounts, bind};

const EDITS_PER_DATE_MAX: usize = 8;

/// What a request asks of each selected performance. Organisers and sales store it as JSON, so it can only grow.
#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SeriesTask {
    Change(Box<ChangeSeries>),
    Describe(Box<DescribeSeries>),
    Edit(EditSeries),
}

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
    Seller(onsale_api::agents::SellerEdit),
    /// Creates, changes or ends a referral link.
    ReferralLink(onsale_api::promotion::ReferralEdit),
}

impl SeriesTask {
    pub(super) fn may_change_destinations(&self) -> bool {
        match self {
            SeriesTask::Change(change) => change.policy.is_some(),
            SeriesTask::Describe(_) => false,
            SeriesTask::Edit(request) => request.edits.iter().any(|it| {
                matches!(
                    it.parse(),
                    Ok(EventEdit::Terms(_)
                        | EventEdit::PaymentAccounts(_)
                        | EventEdit::Seller(_)
                        | EventEdit::ReferralLink(_))
                )
            }),
        }
    }
}

impl EditSeries {
    pub fn of(&self, event_id: u64) -> Vec<&SeriesEdit> {
        let applies = |it: &&SeriesEdit| it.events.as_ref().is_none_or(|ids| ids.contains(&event_id));
        self.edits.iter().filter(applies).collect()
    }
}

impl SeriesEdit {
    pub fn parse(&self) -> Result<EventEdit, Problem> {
        EventEdit::deserialize(&self.edit).map_err(|error| Problem::bad_request(format!("edit: {error}")))
    }
}

impl Admin {
    /// Checks a task, and returns the ID of the series with the performances that it selects.
    pub(crate) fn select_for_task(
        &self,
        caller: &Operator,
        event_id: u64,
        task: &SeriesTask,
    ) -> Answer<(u64, Vec<EventEntry>)> {
        let mut events = self.series(caller, event_id)?.events;
        match task {
            SeriesTask::Change(change) => {
                return self.select_performances(caller, event_id, change);
            }
            SeriesTask::Describe(_) => {
                let organiser = self.event_entry(event_id)?.organiser;
                events.retain(|it| it.organiser == organiser);
            }
            SeriesTask::Edit(request) => {
                let mut ids = Vec::new();
                for edit in &request.edits {
                    edit.parse()?;
                    match &edit.events {
                        Some(listed) => ids.extend(listed),
                        None => ids.extend(events.iter().map(|it| it.event_id)),
                    }
                    if ids.len() > EDITS_PER_DATE_MAX * events.len() {
                        return Err(crate::commands::too_long().into());
                    }
                }
                let only = PerformanceFilter { events: Some(ids), ..PerformanceFilter::default() };
                events = only.select(events, &self.zone(event_id))?;
            }
        }
        Ok((self.series_id(event_id)?, events))
    }

    /// Carries out one edit. Returns whether it may have changed the event, and its warnings.
    pub async fn edit_event(
        &self,
        caller: &Operator,
        event_id: u64,
        key: IdempotencyKey,
        edit: EventEdit,
    ) -> Answer<(bool, Vec<Message>)> {
        let applied = match edit {
            EventEdit::Terms(change) => {
                let has_prices = change.prices.is_some();
                let mut saved = Box::pin(self.change_terms(caller, event_id, key, *change)).await?;
                if has_prices {
                    let shared = Box::pin(self.share_saved_codes(event_id)).await?;
                    saved.warnings.extend(shared);
                }
                return Ok((saved.changed, saved.warnings));
            }
            EventEdit::PaymentAccounts(accounts) => {
                bind(self, event_id, accounts, caller).await?;
                return Ok((true, Vec::new()));
            }
            EventEdit::Seller(edit) => {
                let is_changed = Box::pin(self.set_seller_terms(caller, event_id, key, edit)).await?;
                return Ok((is_changed, Vec::new()));
            }
            EventEdit::ReferralLink(edit) => {
                let is_changed = Box::pin(self.set_referral(caller, event_id, key, edit)).await?;
                return Ok((is_changed, Vec::new()));
            }
            EventEdit::Block(seats) => self.block(event_id, key, seats).await,
            EventEdit::Unblock(seats) => self.unblock(event_id, key, seats).await,
            EventEdit::EnableQueue(settings) => self.enable_room(event_id, key, settings).await,
            EventEdit::Queue(settings) => self.set_room(event_id, key, settings).await,
            EventEdit::QueueOptions(options) => self.set_room_options(event_id, key, options).await,
            EventEdit::QueueTimes(times) => {
                let (lobby_at_ms, open_at_ms) = times.into_domain()?;
                self.move_room(event_id, key, lobby_at_ms, open_at_ms).await
            }
        };
        Ok((true, applied?.warnings))
    }
}
