//! Changes a series below log level 4, where it has no owner: the request visits each performance in turn. It forwards
//! only to routes that the previous release has.

use futures::FutureExt as _;
use onsale_admin::series_edits::{EditSeries, EventEdit, SeriesTask};
use onsale_api::operation::Answer;
use onsale_api::series::PerformanceOutcome::{self, Changed, Unchanged};
use onsale_api::series::details::DescribeSeries;
use onsale_api::series::{ChangeSeries, PerformanceFilter, PerformanceResult, SeriesResult};
use onsale_domain::organiser::series::SeriesDetails;
use tokio::time::Instant;

use super::{Job, encode, internal, record_outcome, warnings_in};

impl Job {
    pub(super) async fn change_each(
        &self,
        task: SeriesTask,
    ) -> Answer<(u64, Vec<PerformanceResult>)> {
        let admin = &self.app.admin;
        let (series_id, events) = admin.select_for_task(&self.caller, self.event_id, &task)?;
        let mut details = SeriesDetails::default();
        if let SeriesTask::Describe(request) = &task {
            details = admin.series_details(self.event_id).await?;
            let change = admin.check_details(self.event_id, &details, request)?;
            details.set(&change.set, change.is_move, admin.now_ms());
        }
        let mut rows = Vec::new();
        for event in events {
            let id = event.event_id;
            let mut row = PerformanceResult {
                event_id: Some(id),
                starts_at: event.starts_at_local,
                ..Default::default()
            };
            if Instant::now() < self.deadline {
                let work = match &task {
                    SeriesTask::Change(change) => self.change_one(id, change).boxed(),
                    SeriesTask::Describe(request) => {
                        self.describe_one(id, &details, request).boxed()
                    }
                    SeriesTask::Edit(edits) => self.edit_one(id, edits).boxed(),
                };
                record_outcome(&mut row, work.await);
            }
            rows.push(row);
        }
        Ok((series_id, rows))
    }

    /// Changes one performance, locally if possible and otherwise on the node that leads it.
    async fn change_one(
        &self,
        event_id: u64,
        change: &ChangeSeries,
    ) -> Answer<(PerformanceOutcome, Vec<String>)> {
        let (admin, key) = (&self.app.admin, self.app.make_key());
        let local = admin.change_performance(&self.caller, event_id, key, self.event_id, change);
        let refusal = match local.boxed().await {
            Ok(outcome) => return Ok(outcome),
            Err(refusal) => refusal,
        };
        let only = PerformanceFilter {
            events: Some(vec![event_id]),
            ..Default::default()
        };
        let body = encode(&ChangeSeries {
            only,
            ..change.clone()
        })?;
        let path = format!("/{}/series", self.event_id);
        let response = self.forward(refusal, "PATCH", path, key, body).await?;
        let mut result: SeriesResult = serde_json::from_slice(&response).map_err(internal)?;
        let row = result.performances.pop().unwrap_or_default();
        Ok((row.outcome, row.notes))
    }

    async fn describe_one(
        &self,
        event_id: u64,
        details: &SeriesDetails,
        request: &DescribeSeries,
    ) -> Answer<(PerformanceOutcome, Vec<String>)> {
        let (admin, mut outcome) = (&self.app.admin, Unchanged);
        let (listing, change) = admin.inherited_changes(event_id, details, 0, request)?;
        if let Some(change) = change {
            self.change_event(event_id, change).await?;
            outcome = Changed;
        }
        if let Some(listing) = listing {
            admin.put_listing(listing).await?;
            outcome = Changed;
        }
        Ok((outcome, Vec::new()))
    }

    async fn edit_one(
        &self,
        event_id: u64,
        edits: &EditSeries,
    ) -> Answer<(PerformanceOutcome, Vec<String>)> {
        let (mut notes, next_key) = (Vec::new(), super::step_keys(self.key));
        for edit in edits.of(event_id) {
            let (key, parsed) = (next_key(), edit.parse()?);
            let (method, route) = match parsed {
                EventEdit::Terms(_) => ("PATCH", "terms"),
                EventEdit::Block(_) => ("POST", "block"),
                EventEdit::Unblock(_) => ("POST", "unblock"),
                EventEdit::PaymentAccounts(_) => ("PUT", "payment-accounts"),
                EventEdit::EnableQueue(_) => ("POST", "queue"),
                EventEdit::Queue(_) => ("PUT", "queue"),
                EventEdit::QueueTimes(_) => ("PUT", "queue/times"),
                EventEdit::QueueOptions(_) => ("PUT", "queue/options"),
                EventEdit::Seller(_) | EventEdit::ReferralLink(_) => {
                    let reason =
                        "edit: the cluster's upgrade is unfinished. Finish it, and try again";
                    return Err(onsale_api::problem::Problem::bad_request(reason).into());
                }
            };
            let local = self
                .app
                .admin
                .edit_event(&self.caller, event_id, key, parsed);
            notes.extend(match local.boxed().await {
                Ok((_, warnings)) => warnings,
                Err(refusal) => {
                    let body = encode(&edit.edit.as_object().and_then(|it| it.values().next()))?;
                    let path = format!("/{event_id}/{route}");
                    warnings_in(&self.forward(refusal, method, path, key, body).await?)
                }
            });
        }
        Ok((Changed, notes))
    }
}
