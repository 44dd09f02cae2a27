//! Changes the prices, policy and sale state of a series' performances, which the API also calls its *dates*.
//!
//! A change is one command to the organiser (`submit`). It sends a message to each performance, whose leader carries it
//! out (`worker`). Each step there compares the sale with what is wanted, so it is safe to repeat.

mod copy;
mod details;
pub(crate) mod edits;
mod job;
mod pictures;
mod seat_labels;
mod submit;
mod worker;

use std::sync::Arc;

use onsale_admin::commands::step;
use onsale_admin::refusals::{conflict, internal};
use onsale_admin::routes::Routes;
use onsale_api::call::{Answer, Caller, Refusal};
use onsale_api::listing::{DraftAccess, Listing};
use onsale_api::problem::Problem;
use onsale_api::responses::EventEntry;
use onsale_api::series::{ChangeSeries, PerformanceOutcome, SeriesState};
use onsale_api::{price_list, timestamp};
use onsale_auth::secret::random;
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_core::rejection::Phase;
use onsale_domain::Sale;
use onsale_domain::command::Command;
use onsale_domain::sale::after_sale::EventStatus;
use onsale_engine::performance::Performance;
use onsale_log::v1::PutListing;
use onsale_map::SaleState;
use onsale_units::{Message, message};

use crate::{EventAdmin, POLICY_STEP, PRICES_STEP, timed_key};

/// How long before the start an entry rule may end and still belong to the same performance.
const EARLY_ENTRY_MS: i64 = 12 * 3_600_000;

pub(crate) fn routes(routes: &mut Routes<'_, EventAdmin>) {
    details::routes(routes);
    job::routes(routes);
}

impl EventAdmin {
    /// Checks a change, and returns the ID of the series with the performances that it selects.
    pub(crate) fn select_performances(
        &self,
        caller: &Caller,
        event_id: SaleId,
        change: &ChangeSeries,
    ) -> Answer<(u64, Vec<EventEntry>)> {
        if change.prices.is_none()
            && change.policy.is_none()
            && change.published.is_none()
            && !change.leave_test_mode
            && change.state.is_none()
        {
            return Err(Problem::bad_request("nothing to change: specify prices, policy, published or state").into());
        }
        let (series_id, events) = (self.series_id(event_id)?, self.node.series(caller, event_id)?.events);
        Ok((series_id, change.only.select(events, &self.node.zone(event_id))?))
    }

    fn series_id(&self, event_id: SaleId) -> Answer<u64> {
        let label = self.node.performance(event_id)?.label();
        let reason = format!("{label} is not part of a series. Create one with `onsale ctl series create`");
        Ok(self.node.map().series_of(event_id.0).ok_or_else(|| Problem::bad_request(reason))?)
    }

    /// Returns the created performances of a series that belong to one organiser, earliest first.
    fn performances_of(&self, organiser: &str, series_id: u64) -> Vec<SaleId> {
        let map = self.node.map();
        let sales = map.series_members(series_id).filter_map(|it| map.sales.get(&it.sale_id));
        let mut sales = Vec::from_iter(sales.filter(|it| it.organiser == organiser && it.state != SaleState::Reserved));
        sales.sort_by_key(|it| (it.starts_at_ms, it.sale_id));
        sales.iter().map(|it| SaleId(it.sale_id)).collect()
    }

    fn attempt_key(&self) -> Result<IdempotencyKey, Problem> {
        let nonce = u64::from_le_bytes(random().map_err(internal)?);
        Ok(timed_key(self.node.confirmed_ms(), nonce))
    }

    /// Applies a change to one performance. The dates in its files are shifted from those of `written_for`.
    async fn apply_change(
        &self,
        caller: &Caller,
        event_id: SaleId,
        key: IdempotencyKey,
        written_for: &Performance,
        change: &ChangeSeries,
    ) -> Answer<(PerformanceOutcome, Vec<Message>)> {
        let read = self.node.query(event_id, |sale, _| {
            let policy = Arc::clone(sale.policy());
            (sale.after_sale_header().status, sale.price_list(), policy)
        });
        let (status, old_prices, old_policy) = read.await?;
        let old_policy = onsale_api::stored_policy::convert(&old_policy);
        let (mut is_changed, mut notes) = (false, Vec::new());
        if change.state == Some(SeriesState::Open) || change.published == Some(true) {
            self.node.require_set_up(event_id)?;
        }
        // A cancelled performance can only be unpublished.
        if status == EventStatus::Cancelled && change.published != Some(false) {
            notes.push("the performance is cancelled".into());
            return Ok((PerformanceOutcome::Skipped, notes));
        }
        // Skip the date check for a performance that is still being created, which must copy the original's policy.
        if let Some(policy) = change.policy.clone()
            && self.node.require_set_up(event_id).is_ok()
        {
            self.check_policy_date(event_id, written_for, policy).await?;
        }
        let (prices, policy) = self.shifted_files(event_id, written_for, change).await?;
        let resets = false;
        let policy = match policy {
            Some(text) => Some(self.complete_policy(event_id, text, resets).await?),
            None => None,
        };
        // An identical file is still set again if the stored list uses the price calculation of an earlier release.
        let has_prices = |text: &String| {
            let old = old_prices.as_ref();
            old.is_some_and(|(_, old)| old.source == *text && old.list.terms.is_corrected())
        };
        if let Some(text) = prices.filter(|text| !has_prices(text)) {
            notes = self.set_prices(caller, event_id, step(key, PRICES_STEP), text.as_bytes()).await?.warnings;
            is_changed = true;
        }
        let shared =
            if change.prices.is_some() { Box::pin(self.share_saved_codes(event_id)).await? } else { Vec::new() };
        if let Some(text) = policy.filter(|text| old_policy.source != *text) {
            let mut applied = self.set_policy(caller, event_id, step(key, POLICY_STEP), text.as_bytes()).await;
            if let Err(Refusal::Problem(problem)) = &mut applied
                && change.prices.is_some()
            {
                let prefix = "the price list is set, but the policy is not";
                problem.detail = problem.detail.clone().prefixed(prefix);
            }
            notes = applied?.warnings;
            is_changed = true;
        }
        notes.extend(shared);
        if change.published == Some(true) {
            self.require_prices_to_publish(event_id, change.state == Some(SeriesState::Open)).await?;
        }
        if change.leave_test_mode {
            let result = Box::pin(self.leave_test_mode(event_id)).await?;
            is_changed |= result.changed;
            notes.extend(result.warnings);
        }
        if let Some(published) = change.published {
            is_changed |= self.publish(event_id, published).await?;
        }
        let mut outcome = PerformanceOutcome::Unchanged;
        if let Some(state) = change.state {
            let read = move |sale: &Sale, now_ms| transition(sale, now_ms, state);
            match self.node.query(event_id, read).await? {
                Ok(Some(command)) => {
                    let opens = matches!(command, Command::OpenSale);
                    self.node.command(event_id, key, command).await?;
                    if opens {
                        Box::pin(self.publish_on_opening(event_id)).await?;
                    }
                    is_changed = true;
                }
                Ok(None) => {}
                Err(reason) => {
                    notes.push(reason);
                    outcome = PerformanceOutcome::Skipped;
                }
            }
        }
        if is_changed {
            outcome = PerformanceOutcome::Changed;
        }
        Ok((outcome, notes))
    }

    /// Refuses to announce a sale that opens now or by itself, if the shop would have nothing to sell. An event without
    /// prices can still be opened for partners that set their own.
    async fn require_prices_to_publish(&self, event_id: SaleId, opens: bool) -> Answer<()> {
        let is_scheduled = self.node.event_entry(event_id)?.details.sale_opens_at_ms > 0;
        let is_unpriced = self.node.query(event_id, move |sale, _| {
            let has_price =
                sale.price_list().is_some_and(|(_, it)| it.list.prices.iter().flatten().any(Option::is_some));
            !has_price && (opens || is_scheduled || sale.room().is_some())
        });
        if is_unpriced.await? {
            return Err(conflict(message!("event.unpriced")));
        }
        Ok(())
    }

    /// Refuses a policy whose entry times are for another date. They would be shifted to the wrong day for every
    /// performance.
    async fn check_policy_date(&self, event_id: SaleId, event: &Performance, policy: String) -> Answer<()> {
        let Some(start_ms) = event.starts_at_ms else { return Ok(()) };
        let suits = move || {
            // Try 12 hours before the start too, so that a rule for early entry does not count as another date.
            [start_ms, start_ms - EARLY_ENTRY_MS]
                .into_iter()
                .any(|at_ms| onsale_prices::policy::suits_start(&policy, timestamp::parse, at_ms))
        };
        if self.node.parse(event_id, suits).await? {
            return Ok(());
        }
        let reason = format!(
            "policy: its entry times do not fit {}. Write them for that date, or name the performance that they are for",
            event.label()
        );
        Err(Problem::bad_request(reason).into())
    }

    /// Returns the price list and the policy with their timestamps moved to a performance.
    async fn shifted_files(
        &self,
        event_id: SaleId,
        from: &Performance,
        change: &ChangeSeries,
    ) -> Answer<(Option<String>, Option<String>)> {
        let list = change.prices.as_deref().map(str::as_bytes).map(price_list::decode_text).transpose()?;
        let policy = change.policy.as_deref().map(str::as_bytes).map(price_list::policy_text).transpose()?;
        let to = self.node.performance(event_id)?;
        let starts = from.starts_at_ms.zip(to.starts_at_ms);
        let Some((from_ms, to_ms)) = starts.filter(|(from, to)| from != to) else { return Ok((list, policy)) };
        let is_fixed = change.fixed_sale_dates;
        let shift = move || {
            let zone = &to.zone;
            let shifted = |at_ms| zone.local(zone.shift(at_ms, from_ms, to_ms)).to_string();
            // With fixed sale dates, only the entry times move. Otherwise every date in both files does.
            if is_fixed {
                let policy = policy.map(|it| onsale_prices::policy::shift(&it, timestamp::parse, shifted));
                return (list, policy);
            }
            let all = |text: String| onsale_prices::dates::shift(&text, timestamp::parse, shifted);
            (list.map(all), policy.map(all))
        };
        Ok(self.node.parse(event_id, shift).await?)
    }

    /// Returns whether the listing changed.
    async fn publish(&self, sale_id: SaleId, published: bool) -> Answer<bool> {
        let stored = self.node.performance(sale_id)?.listing.unwrap_or_default();
        let current = DraftAccess::of(&stored);
        let access =
            onsale_api::defaults::draft_access(&Listing { draft: Some(!published), ..Listing::default() }, current);
        if access == current {
            return Ok(false);
        }
        let mut put = PutListing { sale_id: sale_id.0, zone: String::new(), ..PutListing::clone(&stored) };
        DraftAccess::set(&mut put, access);
        self.put_listing(put).await?;
        Ok(true)
    }
}

/// Returns the command that brings a sale to a state, `None` if it is there already, or why it is left alone.
fn transition(sale: &Sale, now_ms: u64, state: SeriesState) -> Result<Option<Command<'static>>, Message> {
    match (state, sale.phase()) {
        (SeriesState::Closed, phase) => Ok((phase != Phase::Closed).then_some(Command::CloseSale)),
        _ if sale.phase_at(now_ms) == Phase::Closed => Err("the sale is closed".into()),
        (SeriesState::Paused, Phase::Open) => Ok(Some(Command::PauseSale)),
        (SeriesState::Paused, Phase::Announced) if sale.sale_opens_ms().is_some() || sale.room().is_some() => {
            Err("the sale will still open by itself: change its sale_opens_at or its waiting room".into())
        }
        (SeriesState::Paused, Phase::Announced) => Err("the sale has not opened yet".into()),
        (SeriesState::Open, Phase::Paused) => Ok(Some(Command::ResumeSale)),
        (SeriesState::Open, _) if sale.sale_opens_ms() > Some(now_ms) => Err(message!("setup.window")),
        (SeriesState::Open, Phase::Announced) if sale.room().is_some() => Err(message!("setup.queue")),
        (SeriesState::Open, Phase::Announced) if sale.awaits_prices() => Err(message!("terms.unpriced_sale")),
        (SeriesState::Open, Phase::Announced) => Ok(Some(Command::OpenSale)),
        _ => Ok(None),
    }
}
