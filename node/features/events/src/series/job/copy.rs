//! Copies an event: to more dates of its series, or to an event of its own.
//!
//! A *member* is a performance's entry in the series. It keeps its `creation_key` until its copy is complete, so that a
//! retry can resume it.

use bytes::Bytes;
use futures::FutureExt as _;
use onsale_admin::refusals::internal;
use onsale_api::call::{Answer, Refusal};
use onsale_api::problem::Problem;
use onsale_api::requests::{ChangeEvent, CreateEvent};
use onsale_api::responses::PlanFile;
use onsale_api::series::PerformanceOutcome::{self, Created, Skipped, Unchanged};
use onsale_api::series::{CopiedEvent, CopyEvent, PerformanceResult, Repetition, SeriesResult};
use onsale_api::timestamp;
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_units::Message;
use serde::Serialize;
use serde_json::{Value, json};
use tokio::time::Instant;

use super::{Job, encode, record_outcome, result, step_keys, warnings_in};
use crate::create::sale_id;
use crate::series::copy::SourceEvent;

impl Job<'_> {
    /// Every step derives its key from the request's, so a retry finishes the same copy and undoes no later edit.
    pub async fn copy_event(self, copy: CopyEvent) -> Answer<CopiedEvent> {
        let (admin, key) = (self.admin, self.key);
        let choices = Vec::from_iter(copy.allow_reuse.then_some("single-use codes work again in a copy"));
        let (source, start_ms) = admin.source_of_copy(&self.call.caller, self.event_id, key, copy).boxed().await?;
        let event_id = sale_id(key);
        // On a retry, this checks that the event is this request's copy.
        self.create_event(&source, start_ms, key).await?;
        let fixed_sale_dates = false;
        let set_up = self.set_up(&source, event_id, start_ms, fixed_sale_dates, key).boxed();
        let mut set_up = admin.node.choose_unsafely(&source.summary.entry.organiser, &choices, set_up).await;
        if let Err(Refusal::Problem(problem)) = &mut set_up {
            problem.in_the_way.insert("copy_id".into(), event_id.to_string());
        }
        set_up?;
        Ok(CopiedEvent { event_id: event_id.0, warnings: source.warnings })
    }

    pub(super) async fn add_performances(self, rule: Repetition, inherits: bool) -> Answer<SeriesResult> {
        let admin = self.admin;
        let mut original = admin.source_of_series(&self.call.caller, self.event_id).boxed().await?;
        let starts = rule.starts(admin.rule_start_ms(&original), &original.zone)?;
        if inherits {
            admin.drop_overrides(&mut original).await?;
        }
        if !rule.dry_run {
            admin.share_source_codes(&mut original).boxed().await?;
        }
        let (mut rows, mut has_failed, mut is_checked) = (Vec::new(), false, false);
        for start_ms in starts {
            let mut row =
                PerformanceResult { starts_at: Some(original.zone.local(start_ms).to_string()), ..Default::default() };
            match admin.find_performance(&self.call.caller, original.series_id, start_ms) {
                _ if start_ms == original.starts_at_ms => {
                    (row.event_id, row.outcome) = (Some(self.event_id.0), Unchanged)
                }
                // A complete performance exists for this date. Note if it has been rescheduled since (0 means no date).
                Ok(Some(member)) if member.creation_key.is_empty() => {
                    let event_id = SaleId(member.sale_id);
                    (row.event_id, row.outcome) = (Some(event_id.0), Unchanged);
                    let moved = admin.created_event_start_ms(event_id).filter(|at_ms| ![0, start_ms].contains(at_ms));
                    row.notes.extend(
                        moved.map(|at_ms| format!("it has moved to {}", original.zone.format_time(at_ms)).into()),
                    );
                }
                Ok(None) if start_ms < admin.node.now_ms() as i64 => {
                    (row.outcome, row.notes) = (Skipped, vec!["the date is in the past".into()]);
                }
                // Leave the date for a later request: a dry run creates nothing, a copy after a failure would probably
                // fail too and leave another unfinished event, and one after the deadline could time out.
                _ if rule.dry_run || has_failed || Instant::now() >= self.deadline => {}
                _ => {
                    if !is_checked {
                        is_checked = true;
                        admin.check_copied_policy(self.event_id).boxed().await?;
                    }
                    let copy = self.add_performance(&original, start_ms, rule.fixed_sale_dates, &mut row.event_id);
                    let copied = copy.boxed().await;
                    has_failed = copied.is_err();
                    record_outcome(&mut row, copied);
                }
            }
            rows.push(row);
        }
        if !rule.dry_run {
            admin.join_series(&original.summary.entry.organiser, original.series_id).await;
        }
        Ok(result(original.series_id, rows, original.warnings))
    }

    /// Creates one performance or completes an unfinished one, and returns the outcome with notes for the caller. Sets
    /// `created_event_id` once the event exists, so that it is reported even if a later step fails.
    async fn add_performance(
        &self,
        original: &SourceEvent,
        start_ms: i64,
        fixed_sale_dates: bool,
        created_event_id: &mut Option<u64>,
    ) -> Answer<(PerformanceOutcome, Vec<Message>)> {
        let admin = self.admin;
        let member = admin.plan_performance(&self.call.caller, original, start_ms, self.admin.make_key()?).await?;
        let event_id = SaleId(member.sale_id);
        // Without a creation key, the copy is already complete.
        let Ok(key) = <[u8; 16]>::try_from(&member.creation_key[..]) else {
            *created_event_id = Some(event_id.0);
            return Ok((Unchanged, Vec::new()));
        };
        if admin.created_event_start_ms(event_id).is_none() {
            let key = IdempotencyKey(u128::from_be_bytes(key));
            self.create_event(original, start_ms, key).await?;
        }
        *created_event_id = Some(event_id.0);
        // A new key, so that a retry does not replay an earlier rejection.
        let set_up = self.set_up(original, event_id, start_ms, fixed_sale_dates, self.admin.make_key()?);
        let notes = set_up.boxed().await?;
        admin.finish_performance(member).await?;
        Ok((Created, notes))
    }

    async fn create_event(&self, source: &SourceEvent, start_ms: i64, key: IdempotencyKey) -> Answer<()> {
        // A repeated creation must match the stored event, including the opening that `set_up` has added.
        let body = new_event(source, start_ms, self.opening_ms(sale_id(key)))?;
        let event = serde_json::from_slice::<CreateEvent<'_>>(&body).map_err(internal)?.into_event(key, &body)?;
        if let Err(refusal) = self.admin.create(event).boxed().await {
            self.forward(refusal, "POST", String::new(), key, body).await?;
        }
        Ok(())
    }

    fn opening_ms(&self, event_id: SaleId) -> Option<i64> {
        let at_ms = self.admin.node.map().sales.get(&event_id.0)?.details.sale_opens_at_ms;
        (at_ms != 0).then_some(at_ms)
    }

    /// Gives a new event the source's settings, prices, policy and opening. Returns the warnings about the files.
    async fn set_up(
        &self,
        source: &SourceEvent,
        event_id: SaleId,
        start_ms: i64,
        fixed_sale_dates: bool,
        key: IdempotencyKey,
    ) -> Answer<Vec<Message>> {
        let (admin, next_key) = (self.admin, step_keys(key));
        let (prices_key, policy_key, mut notes) = (next_key(), next_key(), Vec::new());
        admin.copy_settings(source, event_id, next_key).await?;
        let [source_is_restricted, is_restricted] =
            [self.event_id, event_id].map(|id| admin.node.map().sellers.restricted.contains(&id.0));
        // A series has the same sellers throughout. Any other copy is restricted if its default or its source is.
        let is_in_series = admin.node.map().series_of(event_id.0).is_some();
        let invited_only = self.invited_only.unwrap_or(source_is_restricted || is_restricted && !is_in_series);
        if self.invited_only == Some(false) {
            admin.admit_all_partners(event_id, vec![event_id]).await?;
        } else if invited_only != is_restricted {
            admin.set_invited_only(event_id, invited_only).await?;
        }
        let [prices, policy] = admin.files_for_copy(source, event_id, fixed_sale_dates).await?;
        for (route, key, file) in [("prices", prices_key, prices), ("policy", policy_key, policy)] {
            let Some(file) = file.map(Bytes::from) else { continue };
            let local = if route == "prices" {
                admin.set_prices(&self.call.caller, event_id, key, &file).boxed()
            } else {
                admin.set_policy(&self.call.caller, event_id, key, &file).boxed()
            };
            notes = match local.await {
                Ok(applied) => applied.warnings,
                Err(refusal) => {
                    let path = format!("/{event_id}/{route}");
                    warnings_in(&self.forward(refusal, "PUT", path, key, file.clone()).await?)
                }
            };
        }
        admin.copy_listing(source, event_id).await?;
        // Set the sale's opening time last, because the sale may open at once. A fixed date is not shifted.
        let to_ms = if fixed_sale_dates { source.starts_at_ms } else { start_ms };
        let sale_opens_at = shifted(source, source.summary.entry.sale_opens_at.as_deref(), to_ms);
        if sale_opens_at.is_some() && self.opening_ms(event_id).is_none() {
            let change = ChangeEvent { sale_opens_at, ..Default::default() };
            self.change_event(event_id, change).await?;
        }
        Ok(notes)
    }
}

/// Returns the body of `POST /v1/events` for a copy.
fn new_event(original: &SourceEvent, start_ms: i64, opens_ms: Option<i64>) -> Result<Bytes, Problem> {
    #[derive(Serialize)]
    struct Body<'a> {
        #[serde(flatten)]
        details: Value,
        #[serde(flatten)]
        plan: &'a PlanFile,
    }
    let entry = &original.summary.entry;
    let details = json!({
        "name": entry.name,
        "venue": entry.venue,
        "address": entry.address,
        "organiser": entry.organiser,
        "time_zone": entry.time_zone,
        "starts_at": (start_ms != 0).then(|| timestamp::format(start_ms)),
        "sale_opens_at": opens_ms.map(timestamp::format),
        "ends_at": shifted(original, entry.ends_at.as_deref(), start_ms),
        "sale_closes_at": shifted(original, entry.sale_closes_at.as_deref(), start_ms),
        "test_mode": entry.test_mode,
        "rules": original.summary.rules,
    });
    encode(&Body { details, plan: &original.plan })
}

/// Moves one of the original's timestamps to the performance that starts at `start_ms`.
fn shifted(original: &SourceEvent, at: Option<&str>, start_ms: i64) -> Option<String> {
    if original.starts_at_ms == 0 {
        return at.map(str::to_owned);
    }
    let at_ms = original.zone.shift(timestamp::parse(at?)?, original.starts_at_ms, start_ms);
    Some(timestamp::format(at_ms))
}
