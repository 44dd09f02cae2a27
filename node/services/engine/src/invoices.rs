//! *Files* the invoices of the events that this node leads: has their organisers number and store them.
//! `onsale_domain::money::invoicing` has the model.
//!
//! Filing reads the organiser's documents of an order, appends the missing ones, and copies the result to the event.
//! The organiser ignores an append based on an outdated read, so filing may be repeated or run twice at once.

mod compose;
mod sold;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, anyhow, bail, ensure};
use futures::FutureExt as _;
use futures::future::BoxFuture;
use onsale_actors::SaleHandle;
use onsale_actors::codec::answer::Answer;
use onsale_actors::sales::sweep::{Scope, Sweep};
use onsale_api::time_zone::Zone;
use onsale_cluster::components::WallClock;
use onsale_cluster::{Cluster, author};
use onsale_core::features::Feature;
use onsale_core::ids::{IdempotencyKey, OrderId, PartnerId, SaleId};
use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_domain::money::invoicing::archive::{Filing, GetInvoices, History, KEEP_YEARS, Record};
use onsale_domain::money::invoicing::{Cursor, Document, Filed, FiledInvoices, Particulars};

use self::compose::{Composer, OrderFacts};
pub use self::compose::{day_number, document_id, seller};
use crate::archive::ArchiveSummary;
use crate::organisers::{Freshness, Organisers};
use crate::performance::Performance;
use crate::profile::Profile;
use crate::routing::{ClusterRouter, Router as _};
use crate::seat_names::SeatNames;

const INTERVAL: Duration = Duration::from_secs(1);
/// Archived events rarely have anything to file, and are visited once in this many rounds.
const FULL_ROUND: u64 = 30;
const ORDERS_PER_COMMAND: usize = 32;

/// The actor for which an order's billing details are encrypted, and the order's documents, each with whether the
/// event still has those details too.
pub type OrderInvoices = (SaleId, Vec<(Record, bool)>);

/// Knows the node's destinations. It is implemented in the layer above the engine.
pub trait InvoicingServices: Send + Sync {
    /// Returns whether one of the `listed` destinations issues the invoices of a partner's orders.
    fn issues_invoices(&self, organiser: &str, listed: &[String], partner: PartnerId) -> bool;
}

pub struct Invoices {
    router: Arc<ClusterRouter>,
    cluster: Cluster,
    organisers: Organisers,
    names: SeatNames,
    services: Arc<dyn InvoicingServices>,
}

#[derive(Default)]
struct Progress {
    /// The number of applied entries at which nothing was left to file.
    idle_at: Option<u64>,
    cursor: Cursor,
    has_failed: bool,
}

pub fn kept_until(document: &Document) -> String {
    format!("{}-12-31", document.day / 10_000 + KEEP_YEARS)
}

/// Returns the prefix of a new series of invoice numbers. It is the time, because no counter survives every loss of
/// data. The first series has none.
///
/// This uses the apparent time, because a provisional time repeats whenever the same backup is restored.
pub(crate) fn series_name(history: History, clock: &dyn WallClock) -> String {
    if history == History::default() {
        return String::new();
    }
    Zone::default().civil(clock.now_ms() as i64).strftime("%y%m%d%H%M%S-").to_string()
}

/// Returns the event's own copy of an order's documents, with the customers that it still has.
fn event_copy(sale: &Sale, order: OrderId) -> Vec<Record> {
    let filed = sale.filed_invoices(order);
    Vec::from_iter(filed.iter().map(|document| {
        let invoice = document.previous_invoice(filed);
        Record {
            document: Arc::clone(document),
            refers_to: invoice.map(|it| it.number.clone()).unwrap_or_default(),
            customer: sale.invoice_customer(document).cloned(),
        }
    }))
}

impl Invoices {
    pub(crate) fn start(
        router: Arc<ClusterRouter>,
        cluster: Cluster,
        organisers: Organisers,
        services: Arc<dyn InvoicingServices>,
    ) -> Arc<Invoices> {
        let invoices = Arc::new(Invoices { router, cluster, organisers, names: SeatNames::default(), services });
        tokio::spawn(Arc::clone(&invoices).run());
        invoices
    }

    async fn run(self: Arc<Self>) {
        let (mut sweep, mut round) = (Sweep::<Progress>::default(), 0_u64);
        loop {
            tokio::time::sleep(INTERVAL).await;
            let map = self.cluster.map();
            if !self.cluster.ready() {
                continue;
            }
            let scope = Scope { includes_archived: round.is_multiple_of(FULL_ROUND), ..Scope::led(&self.cluster) };
            round += 1;
            for (replica, mut progress) in sweep.next_round(&self.router.sales, scope) {
                let id = replica.id();
                if id.is_organiser() {
                    continue;
                }
                // The map may lag behind the event's creation or move.
                let is_listed = map.sales.get(&id.0).map(|it| it.group) == Some(replica.group());
                let applied = Some(replica.applied_entries());
                if is_listed && progress.idle_at != applied {
                    match self.file_from(&replica, progress.cursor.clone()).await {
                        Ok(cursor) => progress = Progress { idle_at: applied, cursor, has_failed: false },
                        Err(_) if progress.has_failed => {}
                        Err(error) => {
                            tracing::warn!(event_id = id.0, %error, "cannot number invoices yet");
                            progress.has_failed = true;
                        }
                    }
                }
                let is_idle = progress.idle_at == applied;
                sweep.put(&replica, progress, is_idle);
            }
        }
    }

    /// Files everything that has become due since a cursor, and returns the next one.
    #[tracing::instrument(
        target = "onsale::task",
        name = "file_invoices",
        skip_all,
        fields(onsale.event_id = replica.id().0.cast_signed())
    )]
    pub async fn file_from(&self, replica: &SaleHandle, mut cursor: Cursor) -> anyhow::Result<Cursor> {
        let may_have_lost = self.cluster.history() != Some(History::default());
        let read = move |sale: &Sale, _| (Vec::from_iter(sale.orders_to_file(&mut cursor, may_have_lost)), cursor);
        let archived = |it: &ArchiveSummary| (!it.vault.has_unfiled_invoices).then(|| (Vec::new(), Cursor::default()));
        let (orders, cursor) = replica.read_or_cached(read, archived).await?;
        let replaces_receipt = false;
        self.file(replica, &orders, replaces_receipt).await?;
        Ok(cursor)
    }

    /// Files what is due for some orders, and returns the documents of those that have any.
    pub(crate) async fn read(
        &self,
        event: SaleId,
        orders: Vec<OrderId>,
        replaces_receipt: bool,
    ) -> anyhow::Result<Vec<OrderInvoices>> {
        let replica = self.router.replica(event).context("the event is on another node")?;
        replica.read_barrier().await?;
        let mut due = orders.clone();
        let due = replica.read(move |sale| {
            due.sort_unstable();
            due.dedup();
            due.retain(|it| sale.needs_filing(*it) || replaces_receipt && sale.extensions().invoices.contains_key(it));
            due
        });
        self.file(&replica, &due.await?, replaces_receipt).await?;
        let copies = replica.read(move |sale| {
            let organiser = |order| Some(sale.extensions().invoices.get(&order)?.organiser.clone());
            Vec::from_iter(orders.into_iter().filter_map(|it| Some((organiser(it)?, event_copy(sale, it)))))
        });
        let mut found = Vec::new();
        for (organiser, copy) in copies.await? {
            let (actor, records) = match copy.first().map(|it| &it.document) {
                Some(first) if first.heading.is_test => (event, copy.clone()),
                Some(first) => {
                    let (_, filed) = self.filed(&organiser, event, &[first.order]).await?;
                    (SaleId::of_organiser(&organiser), filed.concat())
                }
                None => continue,
            };
            let flagged = records.into_iter().map(|record| {
                let is_known =
                    copy.iter().any(|it| it.customer.is_some() && it.document.customer == record.document.customer);
                (record, is_known)
            });
            found.push((actor, flagged.collect()));
        }
        Ok(found)
    }

    /// Files the orders of an event that this node leads. Each stays with the organiser that sold it.
    /// `replaces_receipt` reissues a *receipt*, a document from before the seller's details were complete.
    pub fn file<'a>(
        &'a self,
        replica: &'a SaleHandle,
        orders: &'a [OrderId],
        replaces_receipt: bool,
    ) -> BoxFuture<'a, anyhow::Result<()>> {
        Box::pin(async move {
            for chunk in orders.chunks(ORDERS_PER_COMMAND) {
                let entry = self.cluster.map().sales.get(&replica.id().0).cloned();
                let (entry, chunk) = (entry.context("the event was deleted")?, chunk.to_vec());
                let by_organiser = replica.read_now(move |sale, now_ms| {
                    let mut all = BTreeMap::<String, Vec<OrderId>>::new();
                    for order in chunk {
                        let organiser = match sale.extensions().invoices.get(&order) {
                            Some(filed) if !filed.documents.is_empty() => filed.organiser.as_str(),
                            _ => entry.organiser_at(sale.order(order).map_or(now_ms, |it| it.placed_at_ms)),
                        };
                        all.entry(organiser.into()).or_default().push(order);
                    }
                    all
                });
                for (organiser, orders) in by_organiser.await? {
                    self.file_with(&organiser, replica, &orders, replaces_receipt).await?;
                }
            }
            Ok(())
        })
    }

    async fn file_with(
        &self,
        organiser: &str,
        replica: &SaleHandle,
        orders: &[OrderId],
        replaces_receipt: bool,
    ) -> anyhow::Result<()> {
        let event = replica.id();
        let (zero_rate_reason, filed) = self.filed(organiser, event, orders).await?;
        // The sale must be at least as new as the documents that it is compared with.
        replica.read_barrier().await?;
        let map = self.cluster.map();
        let seller = seller(&map, organiser);
        let replaces_receipt = replaces_receipt && seller.is_complete();
        let known = Vec::from_iter(orders.iter().copied().zip(filed));
        let performance = Performance::in_map(&map, event).context("the event was deleted")?;
        let zone = performance.zone.clone();
        let read = replica.read_now(move |sale, now_ms| {
            let facts = known
                .into_iter()
                .map(|(order, filed)| OrderFacts::read(sale, order, filed, replaces_receipt, now_ms, &zone));
            let (tables, destinations) = (sale.policy().inventory.tables.clone(), sale.policy().destinations.clone());
            (Vec::from_iter(facts), sale.rules().test_mode, sale.reset_count(), tables, destinations)
        });
        let (facts, is_test, resets, tables, destinations) = read.await?;
        let profile = Profile::listed(&map, organiser);
        let particulars = Particulars {
            seller_country: profile.country.map(|it| it.code().to_owned()).unwrap_or_default(),
            seller_email: profile.email,
            seller_phone: profile.phone,
            ..Particulars::default()
        };
        let particulars = Feature::StructuredInvoices.is_active_at(map.log_level()).then_some(particulars);
        let partners = facts.iter().filter_map(|it| it.partner).filter(|_| particulars.is_some());
        let invoiced_by_service =
            Vec::from_iter(partners.filter(|it| self.services.issues_invoices(organiser, &destinations, *it)));
        let history = self.cluster.history().context("the node is starting")?;
        let seats = self.names.map(&replica.layout().await?)?;
        let composer = Composer {
            organiser: SaleId::of_organiser(organiser),
            performance,
            master: self.router.master_file(),
            seats,
            tables,
            seller,
            particulars,
            invoiced_by_service,
            zero_rate_reason,
            history,
            is_test,
        };

        // Have the organiser store the documents that it lacks.
        let (mut results, mut appends) = (Vec::new(), Vec::new());
        for order in &facts {
            let records =
                composer.complete(order).map_err(|it| anyhow!("{}", onsale_api::rejection::explanation(it)))?;
            let new = &records[order.filed.len()..];
            if !new.is_empty() && !is_test {
                appends.push((order.filed.len() as u32, new.to_vec()));
            }
            results.push(records);
        }
        if !appends.is_empty() {
            let actor = self
                .organisers
                .ensure(organiser)
                .await
                .map_err(|it| anyhow!("the organiser is unavailable: {it:?}"))?;
            let clock = self.router.clock().context("the node is starting")?;
            let filing = Box::new(Filing { history, series: series_name(history, clock.as_ref()), orders: appends });
            self.submit(actor, Service::FileInvoices { filing }).await?;
            let (_, filed) = self.filed(organiser, event, orders).await?;
            let is_whole = filed.iter().zip(&results).all(|(filed, wanted)| filed.len() >= wanted.len());
            ensure!(is_whole, "an older request filed the same order first");
            results = filed;
        }

        // Copy the numbered documents to the event.
        let mut orders = FiledInvoices::new();
        for (order, records) in facts.iter().zip(results) {
            if order.recorded != Some(records.len()) {
                let documents = records.into_iter().map(|it| it.document).collect();
                orders.insert(order.id, Arc::new(Filed { organiser: organiser.into(), documents }));
            }
        }
        if !orders.is_empty() {
            self.submit(event, Service::RecordInvoices { resets, orders }).await?;
        }
        Ok(())
    }

    /// Returns the organiser's reason for a tax rate of zero, and its documents of each order.
    async fn filed(
        &self,
        organiser: &str,
        event: SaleId,
        orders: &[OrderId],
    ) -> anyhow::Result<(String, Vec<Vec<Record>>)> {
        let query = GetInvoices { event, orders: orders.to_vec() };
        let result = self.organisers.query(organiser, &query, Freshness::Latest).await;
        result.map_err(|it| anyhow!("the organiser is unavailable: {it:?}"))
    }

    /// The command is not audited as part of the request that waits for it.
    async fn submit(&self, actor: SaleId, command: Service) -> anyhow::Result<()> {
        match author::scope(None, self.organisers.submit(actor, IdempotencyKey::NONE, command).boxed()).await {
            Answer::Done { .. } => Ok(()),
            answer => bail!("actor {} did not store the documents: {answer:?}", actor.0),
        }
    }
}
