//! Rehearses each scheduled on-sale once, in the hour before it. The event's leader does so, and the map records it.
//! If that fails, `pause_unpayable` tests the payment accounts again just before the opening.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt as _;
use onsale_admin::staff_email::StaffEmail;
use onsale_api::call::Answer;
use onsale_api::rehearsal::{RehearsalVerdict, StartRehearsal};
use onsale_core::ids::SaleId;
use onsale_core::rejection::Phase;
use onsale_engine::archive::ArchiveSummary;
use onsale_engine::offer;
use onsale_units::lock;
use tokio::time::{sleep, timeout};

use super::browser::is_reserved;
use super::steps::{Steps, failed, has_failed};
use crate::PlatformAdmin;

const POLL_INTERVAL: Duration = Duration::from_secs(10);
/// In the last minute nobody could react, and buyers need the providers' request budgets.
const LEAD_MS: RangeInclusive<i64> = 60_000..=3_600_000;
/// A failure remains a problem for this long after the opening, unless a later rehearsal passes.
const PROBLEM_MS: u64 = 86_400_000;
const READ_TIMEOUT: Duration = Duration::from_secs(1);
const RECIPIENTS_MAX: usize = 10;

impl PlatformAdmin {
    /// Notes the node's own settings, and starts the automatic rehearsals if the shop has a configured URL.
    pub fn watch_on_sales(self: &Arc<Self>, configuration: String, has_shop: bool, language: String) {
        self.sale_rehearsals.configuration.get_or_init(|| configuration);
        if has_shop {
            tokio::spawn(Arc::clone(self).run_rehearsals(language).boxed());
        }
    }

    async fn run_rehearsals(self: Arc<Self>, language: String) {
        // Prevents repeats when the map drops a result, or cannot store it.
        let mut done = BTreeSet::<(SaleId, i64)>::new();
        let mut rechecked = BTreeSet::<(SaleId, i64)>::new();
        while !*self.node.parts.leaving.borrow() {
            let current = self.read_on_sales().await;
            let previous = std::mem::replace(&mut *lock(&self.sale_rehearsals.on_sales), current.clone());
            done.retain(|(_, opens_at_ms)| *opens_at_ms > self.node.now_ms() as i64);
            rechecked.retain(|it| current.contains(it));
            let mut due = Vec::from_iter(current.iter().copied());
            due.retain(|&(id, at_ms)| self.opens_after_failure(id, at_ms) && rechecked.insert((id, at_ms)));
            if !due.is_empty() {
                tokio::spawn(Arc::clone(&self).pause_unpayable(due).boxed());
            }
            // An event waits for one round, so that one which is just being set up is not reported.
            for (event_id, opens_at_ms) in &current & &previous {
                if !done.contains(&(event_id, opens_at_ms))
                    && self.is_rehearsal_due(event_id, opens_at_ms)
                    && self.rehearse_on_sale(event_id, opens_at_ms, &language).boxed().await.is_ok()
                {
                    done.insert((event_id, opens_at_ms));
                }
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Returns the events that this node leads and that open within a day of now, with their openings. It reads the
    /// sales, because the map does not know when a waiting room opens. A closed or archived sale reads as 0.
    async fn read_on_sales(&self) -> BTreeSet<(SaleId, i64)> {
        let (map, now_ms, mut found) = (self.node.map(), self.node.now_ms() as i64, BTreeSet::new());
        for entry in map.sales.values() {
            let event_id = SaleId(entry.sale_id);
            if !entry.test_mode
                && let Ok(replica) = self.node.leading_replica(event_id)
            {
                let read = replica.read_or_cached(
                    move |sale, _| {
                        if sale.phase_at(now_ms as u64) == Phase::Closed { 0 } else { offer::opens_at_ms(sale) as i64 }
                    },
                    |_: &ArchiveSummary| Some(0),
                );
                if let Ok(Ok(opens_at_ms)) = timeout(READ_TIMEOUT, read).await
                    && opens_at_ms.abs_diff(now_ms) < PROBLEM_MS
                {
                    found.insert((event_id, opens_at_ms));
                }
            }
        }
        found
    }

    /// One rehearsal covers all performances of a series that open together.
    fn is_rehearsal_due(&self, event_id: SaleId, opens_at_ms: i64) -> bool {
        let map = self.node.map();
        let series = |id: u64| map.series_of(id).unwrap_or(id);
        let mut stored = map.rehearsals.values();
        LEAD_MS.contains(&(opens_at_ms - self.node.now_ms() as i64))
            && !stored.any(|it| it.opens_at_ms == opens_at_ms && series(it.sale_id) == series(event_id.0))
    }

    /// Fails only before anything has been sent, so the caller may try again.
    #[tracing::instrument(
        target = "onsale::task",
        skip_all,
        fields(onsale.event_id = event_id.0.cast_signed())
    )]
    async fn rehearse_on_sale(&self, event_id: SaleId, opens_at_ms: i64, language: &str) -> Answer<()> {
        let (checklist, entry) = (self.events.checklist(event_id).await?, self.node.event_entry(event_id)?);
        let mut result = self.new_rehearsal(&entry, &checklist).await;
        result.opens_at_ms = opens_at_ms;
        // An installation with a placeholder for its address contacts nobody unasked.
        if let Some(shop) = self.node.shop_links.get().filter(|it| is_reserved(&it.url)) {
            let mut steps = Steps::default();
            steps.set::<()>("shop", Err(failed("placeholder").at(&shop.url)));
            result.steps = steps.0;
            return self.store_rehearsal(result).await;
        }
        let mut owners = self.node.owner_addresses(&entry.organiser);
        if owners.is_empty() {
            owners = self.node.owner_addresses("");
        }
        let request = StartRehearsal {
            to: owners.first().cloned().unwrap_or_default(),
            language: language.into(),
            ..Default::default()
        };
        result.steps = self.run_steps(&entry, &checklist, &request).await?;
        let mut failures = self.rehearsal_report(&result, &checklist, language, false).steps;
        failures.retain(|it| it.verdict == RehearsalVerdict::Failed);
        let is_stored = self.store_rehearsal(result).await.is_ok();
        tracing::info!(event = event_id.0, failed = failures.len(), is_stored, "rehearsed an on-sale");
        if failures.is_empty() {
            return Ok(());
        }
        let languages = &self.node.dispatcher().resources().languages;
        let titles = languages.find(language).list(&Vec::from_iter(failures.into_iter().map(|it| it.title)));
        for to in owners.into_iter().take(RECIPIENTS_MAX) {
            let email = StaffEmail {
                organiser: entry.organiser.clone(),
                to,
                language: language.into(),
                occasion: "rehearsal_failed",
                values: vec![("title", entry.name.clone()), ("steps", titles.clone())],
                link: format!("{}/#/events/{event_id}/rehearsal", self.node.console_url("")),
                ..StaffEmail::default()
            };
            if let Err(problem) = self.node.send_staff_email(email).await {
                tracing::warn!(event = event_id.0, why = problem.detail.as_str(), "cannot email a failed rehearsal");
            }
        }
        Ok(())
    }

    /// Lists the events around their on-sale whose latest rehearsal failed.
    pub(crate) fn failed_rehearsals(&self) -> Vec<String> {
        let (map, on_sales) = (self.node.map(), lock(&self.sale_rehearsals.on_sales));
        let current = map.rehearsals.values().filter(|it| on_sales.contains(&(SaleId(it.sale_id), it.opens_at_ms)));
        current.filter(|it| it.steps.iter().any(has_failed)).map(|it| it.sale_id.to_string()).collect()
    }
}
