//! Periodically erases personal data whose retention period has ended, or whose order was never paid, in the sales that
//! this node leads. It also erases expired notes and references (*texts*), and organisers' expired invoices.
//!
//! This is not a leader task of the sale's actor, because only the cluster map knows the start of every event.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use onsale_actors::SaleHandle;
use onsale_api::call::{Answer, Refusal};
use onsale_api::problem::{Problem, Reason};
use onsale_api::time_zone::Zone;
use onsale_core::features::Feature;
use onsale_core::ids::{IdempotencyKey, OrderId, SaleId};
use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_domain::money::invoicing::archive::KEEP_YEARS;
use onsale_engine::archive::ArchiveSummary;
use onsale_engine::customers::Customers;
use onsale_map::SaleEntry;

use crate::CustomerAdmin;

/// The most commands for one event in one round. The next round continues the work.
const COMMANDS_MAX: usize = 200;
/// A search for expired data can read all of an event's orders, so it skips a round per this many orders.
const ORDERS_PER_ROUND: u64 = 20_000;

/// What a round may have to do for an event.
struct Work {
    has_expired: bool,
    /// Whether the vault has contact details from checkouts, which may have been abandoned.
    has_checkouts: bool,
}

impl CustomerAdmin {
    pub fn run_retention(self: Arc<Self>) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            let interval = Duration::from_secs(self.node.parts.settings.retention_every_s.into());
            for round in 0..u64::MAX {
                tokio::time::sleep(interval).await;
                for organiser in self.node.map().organisers.values() {
                    // If it fails, it is still due in the next round.
                    let _retried = self.expire_records(organiser).await;
                }
                for sale in self.node.router().sales.all() {
                    let event_id = sale.id();
                    let cluster = &self.node.parts.cluster;
                    if cluster.leader(sale.group()) != Some(cluster.node_id()) {
                        continue;
                    }
                    let work = self.retention_work(&sale, round).await;
                    // If the cheap check failed, assume that there is work.
                    let work = work.unwrap_or(Work { has_expired: true, has_checkouts: true });
                    if !(work.has_expired || work.has_checkouts)
                        || !cluster.ready()
                        || self.node.leading_replica(event_id).is_err()
                    {
                        continue;
                    }
                    if let Err(Refusal::Problem(problem)) = self.erase_due_data(event_id, work).await {
                        let reason = problem.detail.as_str();
                        tracing::warn!(
                            event_id = event_id.0,
                            why = reason,
                            "expired personal data could not be erased yet"
                        );
                    }
                }
            }
        })
    }

    /// Checks cheaply whether an event has work, which most have not.
    async fn retention_work(&self, replica: &SaleHandle, round: u64) -> Answer<Work> {
        let starts_at_ms = self.starts_at_ms(replica.id())?;
        let erases_texts = self.erases_texts();
        let read = move |sale: &Sale, now_ms| Work {
            has_expired: round.is_multiple_of(1 + u64::from(sale.orders_placed()) / ORDERS_PER_ROUND)
                && (has_overdue_data(sale, starts_at_ms, now_ms)
                    || (erases_texts && sale.has_overdue_texts(starts_at_ms, now_ms))),
            has_checkouts: sale.vault().has_checkouts(),
        };
        let now_ms = self.node.confirmed_ms();
        let archived = move |summary: &ArchiveSummary| {
            let has_texts = erases_texts && summary.expiries.has_overdue_texts(starts_at_ms, now_ms);
            Some(Work {
                has_expired: has_texts || summary.expiries.are_due(starts_at_ms, now_ms),
                has_checkouts: false,
            })
        };
        replica.read_or_cached(read, archived).await.map_err(|failure| self.node.read_failed(failure))
    }

    #[tracing::instrument(
        target = "onsale::task",
        name = "erase_expired_data",
        skip_all,
        fields(onsale.event_id = event_id.0.cast_signed())
    )]
    async fn erase_due_data(&self, event_id: SaleId, work: Work) -> Answer<()> {
        // Erasure cannot be undone, so it waits for a confirmed clock.
        if !self.node.parts.components.wall.is_confirmed() {
            return Ok(());
        }
        if work.has_expired {
            self.expire(event_id).await?;
        }
        self.drop_checkouts(event_id).await
    }

    async fn expire(&self, event_id: SaleId) -> Answer<()> {
        for _ in 0..COMMANDS_MAX {
            let starts_at_ms = self.starts_at_ms(event_id)?;
            let replica = self.node.leading_replica(event_id)?;
            let now_ms = self.node.confirmed_ms();
            // Use the earlier of the two times, because a wrong clock may have left the sale's time in the future.
            let is_due = move |sale: &Sale, sale_ms: u64| has_overdue_data(sale, starts_at_ms, sale_ms.min(now_ms));
            // An archived sale's summary can only rule the work out. Otherwise the sale is loaded and checked.
            let archived =
                move |summary: &ArchiveSummary| (!summary.expiries.are_due(starts_at_ms, now_ms)).then_some(false);
            let is_due = replica.read_or_cached(is_due, archived).await;
            if !is_due.map_err(|failure| self.node.read_failed(failure))? {
                break;
            }
            // The organiser must have the customers of the invoices first.
            if let Some(customers) = Customers::of(&**self.node.router()) {
                let filed = customers.invoices.file_from(&replica, Default::default()).await;
                filed.map_err(|error| Problem::new(Reason::NoLeader, error.to_string()))?;
            }
            self.node.run_service(event_id, IdempotencyKey::NONE, Service::ExpireEnvelopes { starts_at_ms }).await?;
        }
        let starts_at_ms = self.starts_at_ms(event_id)?;
        self.expire_texts(&self.node.leading_replica(event_id)?, starts_at_ms).await
    }

    /// Returns 0 for an event without a start time.
    pub(crate) fn starts_at_ms(&self, event_id: SaleId) -> Answer<u64> {
        Ok(self.node.event_entry(event_id)?.starts_at_ms.try_into().unwrap_or(0))
    }

    fn erases_texts(&self) -> bool {
        Feature::ExpiringTexts.is_active_at(self.node.map().log_level())
    }

    /// Erases the notes and references of an event or an organiser whose retention has ended.
    async fn expire_texts(&self, replica: &SaleHandle, starts_at_ms: u64) -> Answer<()> {
        if !self.erases_texts() {
            return Ok(());
        }
        for _ in 0..COMMANDS_MAX {
            let now_ms = self.node.confirmed_ms();
            let is_due = move |sale: &Sale, sale_ms: u64| sale.has_overdue_texts(starts_at_ms, sale_ms.min(now_ms));
            let archived = move |summary: &ArchiveSummary| {
                (!summary.expiries.has_overdue_texts(starts_at_ms, now_ms)).then_some(false)
            };
            let is_due = replica.read_or_cached(is_due, archived).await;
            if !is_due.map_err(|failure| self.node.read_failed(failure))? {
                break;
            }
            self.node.run_for_actor(replica.id(), IdempotencyKey::NONE, Service::ExpireTexts { starts_at_ms }).await?;
        }
        Ok(())
    }

    /// Deletes the invoices, payers' texts and notes whose retention has ended, if this node leads their organiser.
    async fn expire_records(&self, organiser: &SaleEntry) -> Answer<()> {
        let cluster = &self.node.parts.cluster;
        let actor_id = SaleId(organiser.sale_id);
        let may_erase = cluster.leader(organiser.group) == Some(cluster.node_id())
            && self.node.parts.components.wall.is_confirmed();
        let Some(replica) = self.node.router().assigned_actor(actor_id).filter(|_| may_erase) else {
            return Ok(());
        };
        let now_ms = self.node.confirmed_ms();
        let numbers = self.node.read(&replica, move |actor, _| actor.expired_booking_texts(now_ms)).await?;
        if !numbers.is_empty() {
            let erase = Service::EraseEnvelopes { numbers };
            self.node.run_for_actor(actor_id, IdempotencyKey::NONE, erase).await?;
        }
        // A day later, the year has ended in every time zone.
        let year = Zone::default().civil(self.node.confirmed_ms() as i64 - 86_400_000).year();
        // A day is a number of the form YYYYMMDD.
        let before_day = (year as u32).saturating_sub(KEEP_YEARS) * 10_000;
        for _ in 0..COMMANDS_MAX {
            let first_day = self.node.read(&replica, |actor, _| actor.organiser()?.invoices.first_day());
            if first_day.await?.is_none_or(|day| day >= before_day) {
                break;
            }
            let expire = Service::ExpireInvoices { before_day };
            self.node.run_for_actor(actor_id, IdempotencyKey::NONE, expire).await?;
        }
        // An organiser has no start time.
        self.expire_texts(&replica, 0).await
    }

    /// Erases the contact details that buyers entered for orders that they never paid.
    async fn drop_checkouts(&self, event_id: SaleId) -> Answer<()> {
        let mut next = Some(OrderId(0));
        while let Some(from) = next {
            let replica = self.node.leading_replica(event_id)?;
            let read = move |sale: &Sale, now_ms| sale.abandoned_checkouts(from, now_ms);
            // An event with checkouts is not archived.
            let found = replica.read_or_cached(read, |_: &ArchiveSummary| Some((Vec::new(), None))).await;
            let (orders, after) = found.map_err(|failure| self.node.read_failed(failure))?;
            if !orders.is_empty() {
                self.node.run_service(event_id, IdempotencyKey::NONE, Service::DropCheckouts { orders }).await?;
            }
            next = after;
        }
        Ok(())
    }
}

fn has_overdue_data(sale: &Sale, starts_at_ms: u64, now_ms: u64) -> bool {
    sale.retention(starts_at_ms).overdue(now_ms).next().is_some()
}
