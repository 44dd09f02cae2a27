//! Defines what a request may ask of a series, selects the performances that it concerns, and edits one of them.

use onsale_api::call::{Answer, Caller};
use onsale_api::responses::EventEntry;
use onsale_api::series::details::DescribeSeries;
use onsale_api::series::edits::{EditSeries, EventEdit};
use onsale_api::series::{ChangeSeries, PerformanceFilter};
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_money::payment_accounts::events::bind;
use onsale_units::Message;
use serde::{Deserialize, Serialize};

use crate::EventAdmin;

const EDITS_PER_DATE_MAX: usize = 8;

/// What a request asks of each selected performance. It is stored as JSON, so variants can only be added.
#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum SeriesTask {
    Change(Box<ChangeSeries>),
    Describe(Box<DescribeSeries>),
    Edit(EditSeries),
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

impl EventAdmin {
    /// Checks a task, and returns the ID of the series with the performances that it selects.
    pub(crate) fn select_for_task(
        &self,
        caller: &Caller,
        event_id: SaleId,
        task: &SeriesTask,
    ) -> Answer<(u64, Vec<EventEntry>)> {
        let mut events = self.node.series(caller, event_id)?.events;
        match task {
            SeriesTask::Change(change) => return self.select_performances(caller, event_id, change),
            SeriesTask::Describe(_) => {
                let organiser = self.organiser_of(event_id)?;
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
                        return Err(onsale_admin::commands::too_long().into());
                    }
                }
                let only = PerformanceFilter { events: Some(ids), ..PerformanceFilter::default() };
                events = only.select(events, &self.node.zone(event_id))?;
            }
        }
        Ok((self.series_id(event_id)?, events))
    }

    /// Carries out one edit. Returns whether it may have changed the event, and its warnings.
    pub(crate) async fn edit_event(
        &self,
        caller: &Caller,
        event_id: SaleId,
        key: IdempotencyKey,
        edit: EventEdit,
    ) -> Answer<(bool, Vec<Message>)> {
        let applied = match edit {
            EventEdit::Terms(change) => {
                let has_prices = change.prices.is_some();
                let mut saved = Box::pin(self.change_terms(caller, event_id, key, *change)).await?;
                if has_prices {
                    saved.warnings.extend(Box::pin(self.share_saved_codes(event_id)).await?);
                }
                return Ok((saved.changed, saved.warnings));
            }
            EventEdit::PaymentAccounts(accounts) => {
                bind(&self.node, event_id, accounts, caller).await?;
                return Ok((true, Vec::new()));
            }
            EventEdit::Seller(edit) => {
                return Ok((Box::pin(self.set_seller_terms(caller, event_id, key, edit)).await?, Vec::new()));
            }
            EventEdit::ReferralLink(edit) => {
                return Ok((Box::pin(self.set_referral(caller, event_id, key, edit)).await?, Vec::new()));
            }
            EventEdit::Block(seats) => self.block(event_id, key, seats).await,
            EventEdit::Unblock(seats) => self.unblock(event_id, key, seats).await,
            EventEdit::EnableQueue(settings) => self.enable_room(event_id, key, settings).await,
            EventEdit::Queue(settings) => self.set_room(event_id, key, settings).await,
            EventEdit::QueueOptions(options) => self.set_room_options(event_id, key, options).await,
            EventEdit::QueueTimes(times) => self.move_room(event_id, key, times).await,
        };
        Ok((true, applied?.warnings))
    }
}
