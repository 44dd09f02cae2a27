//! Pages through the orders of one event or of all events, newest first.
//!
//! It reads the sales rather than the index, which has no names or tickets and may lack the latest orders. An
//! archived event is loaded only if its filter accepts the search.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures::future::BoxFuture;
use onsale_actors::SaleHandle;
use onsale_admin::LocalNode;
use onsale_admin::event_facts::PAGE_SIZE;
use onsale_admin::order_scope::OrderScope;
use onsale_admin::routes::{Call, Routes};
use onsale_admin::tables::RemainingRows;
use onsale_api::call::{Answer, Caller};
use onsale_api::operation::Reply;
use onsale_api::operations::box_office::reports::{ListOrders, ListTickets};
use onsale_api::problem::{Problem, Reason};
use onsale_api::reports::Filter;
use onsale_api::requests;
use onsale_api::table::{Column, Provenance, Row, Table};
use onsale_auth::role::Right;
use onsale_core::ids::SaleId;
use onsale_core::venue::SectionPlan;
use onsale_domain::Sale;
use onsale_domain::orders::vault::DisclosureKind;
use onsale_engine::archive::ArchiveSummary;
use onsale_engine::archive::order_filter::OrderQuery;
use onsale_engine::timeline::EventIndex;
use onsale_reports::answers::AnswerColumns;
use onsale_reports::lists::List;
use onsale_reports::order_search::OrderSearch;
use onsale_reports::{EventFacts, OrderFacts, order_search};

use crate::BoxOfficeAdmin;

/// A step ends after scanning this many orders, whether or not they match.
const SCANNED_MAX: u32 = 2_000_000;
/// The orders scanned in one read. Most orders do not match a search, and are cheap to skip.
const SCANNED_PER_READ: u32 = 8 * PAGE_SIZE;
/// Replaces `SCANNED_PER_READ` for a search that has to decrypt personal data, which is slower.
const DECRYPTED_PER_READ: u32 = PAGE_SIZE / 4;
/// In a search, loading an archived event counts as scanning this many orders.
const SCANNED_PER_LOAD: u32 = 10_000;
/// The events whose filters are checked between two yields.
const EVENTS_PER_BATCH: usize = 500;

pub(crate) fn routes(routes: &mut Routes<'_, BoxOfficeAdmin>) {
    routes.add(BoxOfficeAdmin::list_orders);
    routes.add(BoxOfficeAdmin::list_tickets);
}

/// A resumable scan of orders.
struct OrderScan {
    node: Arc<LocalNode>,
    list: List,
    provenance: Provenance,
    filter: Filter,
    /// Whether personal data is masked, because the caller lacks the permission to read it.
    is_masked: bool,
    is_one_event: bool,
    scope: Option<OrderScope>,
    query: Arc<OrderQuery>,
    organiser: Option<Arc<str>>,
    /// The events that only other nodes can read.
    remote: BTreeSet<SaleId>,
    /// The first event, and the order number below which its scan starts.
    start: (SaleId, u32),
    /// A stack of the next events. Outside `refill`, it is empty only if no older event can match.
    events: Vec<SaleId>,
    /// The highest event ID that `refill` has yet to consider.
    unlisted: Option<SaleId>,
    current: Option<EventScan>,
    /// Only the list of a single event has answers.
    answers: Option<AnswerColumns>,
}

struct EventScan {
    replica: SaleHandle,
    event: EventFacts,
    search: Arc<OrderSearch>,
    /// The orders below this number have not been scanned yet.
    below: u32,
    /// Whether the audit log has recorded that this event's personal data was read.
    is_audited: bool,
}

impl BoxOfficeAdmin {
    async fn list_orders(&self, call: &Call, ListOrders { query }: ListOrders) -> Answer<Reply> {
        self.reply_with_list(call, List::Orders, query).await
    }

    async fn list_tickets(&self, call: &Call, ListTickets { query }: ListTickets) -> Answer<Reply> {
        self.reply_with_list(call, List::Tickets, query).await
    }

    async fn reply_with_list(&self, call: &Call, list: List, query: requests::OrderQuery) -> Answer<Reply> {
        let (filter, (size, start)) = (query.filter()?, query.page()?);
        let request = self.node.admit_table(call, query.format)?;
        let mut scan = self.start_scan(&call.caller, list, filter, query.event.map(SaleId), start).await?;
        let rows = scan.step(size).await?;
        let table = Table {
            rows_in_all: None,
            next_page: scan.position().map(|(event_id, below)| format!("{event_id}.{below}")),
            ..Table::new(scan.provenance.clone(), &scan.columns(), rows)
        };
        request.reply_with_page(table, Some(Box::new(scan)))
    }

    /// Starts a scan, or resumes one from an [`OrderScan::position`].
    async fn start_scan(
        &self,
        caller: &Caller,
        list: List,
        filter: Filter,
        event: Option<SaleId>,
        start: Option<(SaleId, u32)>,
    ) -> Answer<OrderScan> {
        let mut remote = BTreeSet::<SaleId>::new();
        let provenance = match event {
            Some(event_id) => {
                if let Some(own) = &caller.organiser {
                    self.node.check_event_owner(event_id, own)?;
                }
                let (_, facts) = self.node.event_facts(event_id).await?;
                self.node.report_header(list.name(), Some(&facts))
            }
            None => {
                remote.extend(self.node.select_events(caller, EventIndex::current).iter().map(|it| SaleId(it.sale_id)));
                remote.retain(|event_id| self.node.replica(*event_id).is_err());
                let mut provenance = self.node.report_header(list.name(), None);
                provenance.events_elsewhere = remote.len();
                provenance
            }
        };
        // When resuming, skip the newer events, which have been scanned already.
        let start = start.unwrap_or((SaleId(u64::MAX), u32::MAX));
        let mut answers = None;
        if let Some(event_id) = event {
            let columns = move |sale: &Sale, _| AnswerColumns::of(sale, list);
            answers = self.node.read(&self.node.replica(event_id)?, columns).await?;
        }
        let is_masked = !caller.role.may(Right::ReadPersonal);
        let mut scan = OrderScan {
            query: Arc::new(OrderQuery::new(&filter.words, filter.placed_ms.clone(), !is_masked)),
            organiser: caller.organiser.clone(),
            answers,
            scope: self.node.order_scope(caller),
            node: Arc::clone(&self.node),
            list,
            provenance,
            filter,
            is_masked,
            is_one_event: event.is_some(),
            remote,
            start,
            events: Vec::from_iter(event.filter(|id| *id <= start.0)),
            unlisted: event.is_none().then_some(start.0),
            current: None,
        };
        scan.refill().await;
        Ok(scan)
    }
}

impl RemainingRows for OrderScan {
    fn next_rows(&mut self, count: usize) -> BoxFuture<'_, Answer<Option<Vec<Row>>>> {
        Box::pin(async move { if self.position().is_some() { self.step(count).await.map(Some) } else { Ok(None) } })
    }
}

impl OrderScan {
    fn columns(&self) -> Vec<Column> {
        let mut columns = self.list.columns();
        columns.extend(self.answers.iter().flat_map(AnswerColumns::columns));
        columns
    }

    /// Returns the event ID and order number at which the scan resumes, or `None` at its end.
    fn position(&self) -> Option<(SaleId, u32)> {
        let current = self.current.as_ref().map(|it| (it.event.event_id, it.below));
        current.or(self.events.last().map(|id| (*id, self.first_below(*id))))
    }

    fn first_below(&self, event_id: SaleId) -> u32 {
        if event_id == self.start.0 { self.start.1 } else { u32::MAX }
    }

    /// Lists older events until one may match.
    async fn refill(&mut self) {
        while self.events.is_empty()
            && let Some(last) = self.unlisted
        {
            tokio::task::yield_now().await;
            let (own, map) = (self.organiser.as_deref(), self.node.map());
            let batch = self.node.event_index().page(own, last, EVENTS_PER_BATCH);
            self.unlisted = batch.first().and_then(|(id, _)| id.0.checked_sub(1).map(SaleId));
            for (id, summary) in batch {
                if summary.is_none_or(|it| it.orders.may_match(&self.query))
                    && map.sales.get(&id.0).is_some_and(|it| own.is_none_or(|own| own == it.organiser))
                    && !self.remote.contains(&id)
                {
                    self.events.push(id);
                }
            }
        }
    }

    /// Returns whether an event may match, or `None` unless it is archived. `refill` checks only the finished ones.
    async fn check_archived(&self, event_id: SaleId) -> Option<bool> {
        let replica = self.node.replica(event_id).ok().filter(SaleHandle::is_archived)?;
        let query = Arc::clone(&self.query);
        let check = move |it: &ArchiveSummary| Some(it.business().is_none_or(|it| it.orders.may_match(&query)));
        replica.read_or_cached(|_, _| true, check).await.ok()
    }

    /// Returns the rows of up to `limit` more matching orders.
    async fn step(&mut self, mut limit: usize) -> Answer<Vec<Row>> {
        let (mut rows, mut scanned) = (Vec::new(), 0);
        while limit > 0 && scanned < SCANNED_MAX {
            let mut scan = match self.current.take() {
                Some(scan) => scan,
                None => {
                    let Some(event_id) = self.events.pop() else { break };
                    self.refill().await;
                    match self.check_archived(event_id).await {
                        Some(false) if !self.is_one_event => continue,
                        Some(_) if !self.filter.words.is_empty() => scanned += SCANNED_PER_LOAD,
                        _ => {}
                    }
                    self.begin(event_id, self.first_below(event_id)).await?
                }
            };
            let (search, from, scope) = (Arc::clone(&scan.search), scan.below, self.scope);
            // Scan one page backwards. The page is bounded, because the read blocks the sale's actor.
            let page = self.node.read(&scan.replica, move |sale, _| {
                let (mut found, mut below) = (Vec::new(), from);
                let page_size = if search.decrypts(sale) { DECRYPTED_PER_READ } else { SCANNED_PER_READ };
                while below > from.saturating_sub(page_size) && found.len() < limit.min(PAGE_SIZE as usize) {
                    below -= 1;
                    if search.matches(sale, below)
                        && let Some(facts) = OrderFacts::of(sale, below)
                        && !scope.is_some_and(|scope| scope.hides_lease(sale, facts.order.id))
                    {
                        found.push((sale.answers(facts.order.id), facts));
                    }
                }
                (found, below)
            });
            let (mut found, below) = page.await?;
            let event_id = scan.event.event_id;
            let decryptor = self.node.decryptor(event_id).masked_if(self.is_masked);
            for (answers, order) in &mut found {
                let has_names = order.decrypt(&decryptor).map_err(Problem::rejected)?;
                if (has_names || !answers.is_empty()) && !self.is_masked && !scan.is_audited {
                    self.node.audit_read(event_id, DisclosureKind::List).await?;
                    scan.is_audited = true;
                }
            }
            // Load the seating plan only once there is a row that needs seat names.
            if !found.is_empty() && scan.event.map.sections.is_empty() {
                scan.event = self.node.with_plan(&scan.replica, scan.event).await?;
            }
            for (answers, order) in &found {
                let first = rows.len();
                self.list.add_rows(&mut rows, &scan.event, order);
                if let Some(columns) = &self.answers {
                    let answers = decryptor.answers(answers).map_err(Problem::rejected)?;
                    columns.extend(&mut rows[first..], order, &answers);
                }
            }
            // The page covered the orders `below..from`. Once `below` is 0, the next pass starts on the next event.
            (limit, scanned) = (limit - found.len(), scanned + (from - below));
            self.current = (below > 0).then_some(EventScan { below, ..scan });
        }
        Ok(rows)
    }

    async fn begin(&self, event_id: SaleId, mut below: u32) -> Answer<EventScan> {
        let Some((replica, mut event)) = self.node.local_event_facts(event_id).await? else {
            let reason = format!("event {event_id} has just moved off this node. Try again");
            return Err(Problem::new(Reason::NotReady, reason).into());
        };
        // A search of all events does not load every hall's plan for a name. Days and slots are standing sections.
        let has_standing =
            |sale: &Sale, _: u64| sale.venue().sections.iter().any(|it| matches!(it, SectionPlan::General { .. }));
        let may_name_section = order_search::may_name_section(&self.filter.words)
            && (self.is_one_event || self.node.read(&replica, has_standing).await?);
        if (self.filter.may_name_seats() || may_name_section) && event.orders > 0 {
            event = self.node.with_plan(&replica, event).await?;
        }
        // The master key is needed only to search personal data, which a masked caller may not do.
        let master = if self.is_masked || self.filter.words.trim().is_empty() {
            None
        } else {
            self.node.event_master_key(&replica).await?
        };
        let (mut filter, map) = (self.filter.clone(), Arc::clone(&event.map));
        // Restrict the filter to the caller's own partner, if the caller is confined to one.
        if let Some(own) = self.node.confined_to(self.scope, Some(event_id)).await?
            && *filter.partner.get_or_insert(own.0) != own.0
        {
            // The caller asks for another partner's orders, so none can match.
            below = 0;
        }
        let prepare = move |sale: &Sale, now_ms| OrderSearch::new(filter, event_id, &map, master, sale, now_ms);
        let search = self.node.read(&replica, prepare).await?;
        Ok(EventScan { replica, below: below.min(event.orders), event, search: Arc::new(search), is_audited: false })
    }
}
