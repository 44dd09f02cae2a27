//! Pages through the orders of one event or of all events, newest first.
//!
//! It reads the sales rather than the index, which has no names or tickets and may lack the latest orders. The groups
//! first `find` the positions of their matching orders. Only those that make up the page are then turned into `rows`.

mod find;
mod rows;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures::future::BoxFuture;
use onsale_admin::LocalNode;
use onsale_admin::order_scope::OrderScope;
use onsale_admin::routes::{Call, Routes};
use onsale_admin::tables::RemainingRows;
use onsale_api::call::Answer;
use onsale_api::operation::Reply;
use onsale_api::operations::box_office::reports::{ListOrders, ListTickets};
use onsale_api::problem::Problem;
use onsale_api::requests;
use onsale_api::table::{Cell, Row, Table};
use onsale_auth::role::Right;
use onsale_core::ids::SaleId;
use onsale_domain::Sale;
use onsale_domain::orders::vault::DisclosureKind;
use onsale_engine::query::{Gathered, Query, SortedPage};
use onsale_map::GroupId;
use onsale_reports::answers::AnswerColumns;
use onsale_reports::lists::List;

use self::find::{Criteria, FindOrders, Position, ReachEvents, Unavailable};
use self::rows::{EventRows, ReadRows};
use crate::BoxOfficeAdmin;

/// A step ends after scanning this many orders, whether or not they match.
const SCANNED_MAX: u32 = 2_000_000;
/// The events that the first round of a search for a text covers. A plain list starts with one, which often fills its
/// page. Each further round covers twice as many.
const FIRST_SEARCHED: usize = 64;
const EVENTS_PER_ROUND_MAX: usize = 2_000;

pub(crate) fn routes(routes: &mut Routes<'_, BoxOfficeAdmin>) {
    routes.add(BoxOfficeAdmin::list_orders);
    routes.add(BoxOfficeAdmin::list_tickets);
    find::routes(routes);
    rows::routes(routes);
}

struct OrderScan {
    node: Arc<LocalNode>,
    list: List,
    criteria: Criteria,
    event: Option<SaleId>,
    organiser: Option<Arc<str>>,
    /// Where the scan resumes, or `None` at its end.
    next: Option<Position>,
    /// Only the list of a single event has answers.
    answers: Option<AnswerColumns>,
    /// The events that were left out, and the groups that are not asked again.
    missing: BTreeSet<SaleId>,
    down: BTreeSet<GroupId>,
    /// The last event for which the audit log has recorded that its personal data was read.
    audited: Option<SaleId>,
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
        let (caller, event) = (&call.caller, query.event.map(SaleId));
        let request = self.node.admit_table(call, query.format)?;
        let (mut provenance, mut answers) = (self.node.report_header(list.name(), None), None);
        if let Some(event_id) = event {
            if let Some(own) = &caller.organiser {
                self.node.check_event_owner(event_id, own)?;
            }
            let (replica, facts) = self.node.event_facts(event_id).await?;
            provenance = self.node.report_header(list.name(), Some(&facts));
            answers = self.node.read(&replica, move |sale: &Sale, _| AnswerColumns::of(sale, list)).await?;
        } else if query.format.is_some() {
            // A download that has begun can only break off, so refuse it first if it cannot be whole.
            let reach = ReachEvents { is_audited: caller.role.may(Right::ReadPersonal) };
            self.node.queries().ask_whole(reach, self.node.visible_event_ids(caller)).await?;
        }
        let is_page_of_all = event.is_none() && query.format.is_none();
        let criteria = Criteria {
            filter: filter.into(),
            is_masked: !caller.role.may(Right::ReadPersonal),
            is_one_event: event.is_some(),
            viewer: self.node.order_scope(caller).map(OrderScope::viewer),
            unavailable: if is_page_of_all { Unavailable::LeaveOut } else { Unavailable::Refuse },
        };
        let (first, below) = start.unwrap_or((SaleId(u64::MAX), u32::MAX));
        let mut scan = OrderScan {
            node: Arc::clone(&self.node),
            list,
            criteria,
            event,
            organiser: caller.organiser.clone(),
            next: Some(Position::new(first, below)),
            answers,
            missing: BTreeSet::new(),
            down: BTreeSet::new(),
            audited: None,
        };
        let rows = scan.step(size).await?;
        provenance.events_elsewhere = scan.missing.len();
        let mut columns = list.columns();
        columns.extend(scan.answers.iter().flat_map(AnswerColumns::columns));
        let table = Table {
            rows_in_all: None,
            next_page: scan.next.map(|it| format!("{}.{}", it.event(), it.below())),
            ..Table::new(provenance, &columns, rows)
        };
        request.reply_with_page(table, Some(Box::new(scan)))
    }
}

impl RemainingRows for OrderScan {
    fn next_rows(&mut self, count: usize) -> BoxFuture<'_, Answer<Option<Vec<Row>>>> {
        Box::pin(async move { if self.next.is_some() { self.step(count).await.map(Some) } else { Ok(None) } })
    }
}

impl OrderScan {
    /// Returns the rows of up to `limit` more matching orders.
    async fn step(&mut self, limit: usize) -> Answer<Vec<Row>> {
        let mut count = if self.criteria.filter.has_words() { FIRST_SEARCHED } else { 1 };
        let (mut found, mut scanned) = (Vec::new(), 0_u32);
        while let Some(from) = self.next
            && found.len() < limit
            && scanned < SCANNED_MAX
        {
            let (events, older) = self.events_from(from.event(), count);
            let wanted = limit - found.len();
            let query = FindOrders { criteria: self.criteria.clone(), from, limit: wanted };
            let (parts, mut missing) = self.ask(query, events).await?;
            scanned = parts.iter().fold(scanned, |sum, part| sum.saturating_add(part.scanned));
            let page = SortedPage::merge(Vec::from_iter(parts.into_iter().map(|part| part.page)), wanted);
            found.extend(page.rows.into_iter().map(|(position, ())| position));
            self.next = page.next.or(older.map(Position::start_of));
            // An event that the page does not reach is not missing from it.
            missing.retain(|id| self.next.is_none_or(|next| Position::start_of(*id) < next));
            self.missing.append(&mut missing);
            count = EVENTS_PER_ROUND_MAX.min(2 * count);
        }
        self.rows_at(found).await
    }

    /// Returns up to `count` of the caller's events from `newest` backwards, and the next older one.
    fn events_from(&self, newest: SaleId, count: usize) -> (Vec<SaleId>, Option<SaleId>) {
        if let Some(event_id) = self.event {
            return (Vec::from_iter((event_id <= newest).then_some(event_id)), None);
        }
        let (own, index) = (self.organiser.as_deref(), self.node.event_index());
        let mut events = Vec::from_iter(index.page(own, newest, count + 1).into_iter().map(|(id, _)| id));
        let older = (events.len() > count).then(|| events.remove(0));
        // The index also lists the events that the organiser has given away.
        events.retain(|id| index.map.sales.get(&id.0).is_some_and(|it| own.is_none_or(|own| own == it.organiser)));
        (events, older)
    }

    /// Returns the groups' parts, and the events that are left out.
    async fn ask<Q: Query>(
        &mut self,
        query: Q,
        events: Vec<SaleId>,
    ) -> Result<(Vec<Q::Part>, BTreeSet<SaleId>), Problem> {
        if self.criteria.unavailable == Unavailable::Refuse {
            return Ok((self.node.queries().ask_whole(query, events).await?, BTreeSet::new()));
        }
        let map = self.node.map();
        let (skipped, events): (Vec<SaleId>, Vec<SaleId>) =
            events.into_iter().partition(|id| map.sales.get(&id.0).is_some_and(|it| self.down.contains(&it.group)));
        // A search may have to load archived events, so it gets more time.
        let queries = if self.criteria.filter.has_words() { self.node.queries() } else { self.node.page_queries() };
        let Gathered { parts, missing } = queries.ask(query, events).await?;
        self.down.extend(missing.groups);
        Ok((parts, missing.events.into_iter().chain(skipped).collect()))
    }

    /// Returns the rows of these orders, and records in the audit log whose personal data they show. A page of all
    /// events leaves out those whose read cannot be recorded.
    async fn rows_at(&mut self, positions: Vec<Position>) -> Answer<Vec<Row>> {
        let mut orders = BTreeMap::<u64, Vec<u32>>::new();
        for position in positions {
            orders.entry(position.event().0).or_default().push(position.order());
        }
        let events = Vec::from_iter(orders.keys().copied().map(SaleId));
        let query = ReadRows { list: self.list, is_masked: self.criteria.is_masked, orders };
        let mut read = Vec::<EventRows>::new();
        if self.event.is_some() {
            // The request was forwarded to a replica, which has the event's columns of answers.
            for event_id in events {
                read.push(query.read(&self.node, event_id, self.answers.as_ref()).await?);
            }
        } else {
            let (parts, mut missing) = self.ask(query, events).await?;
            self.missing.append(&mut missing);
            read.extend(parts.into_iter().flatten());
        }
        read.sort_by_key(|it| Reverse(it.event_id));
        let disclosed = Vec::from_iter(read.iter().filter(|it| it.has_personal_data).map(|it| SaleId(it.event_id)));
        if self.criteria.unavailable == Unavailable::LeaveOut {
            let mut unaudited = self.node.audit_reads(BTreeSet::from_iter(disclosed), DisclosureKind::List).await?;
            read.retain(|it| !unaudited.contains(&SaleId(it.event_id)));
            self.missing.append(&mut unaudited);
        } else {
            for event_id in disclosed {
                if self.audited != Some(event_id) {
                    self.node.audit_read(event_id, DisclosureKind::List).await?;
                    self.audited = Some(event_id);
                }
            }
        }
        let rows = read.into_iter().flat_map(|event| event.rows);
        Ok(rows.map(|row| Vec::from_iter(row.into_iter().map(Cell::from))).collect())
    }
}
