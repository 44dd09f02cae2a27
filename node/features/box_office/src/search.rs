//! Searches for orders and holds. Each group's are in the index of the nodes that have a replica of it.
//!
//! A response that could be incomplete says how many events were not searched.

use std::collections::BTreeSet;

use onsale_admin::order_scope::OrderScope;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller, Search};
use onsale_api::operations::box_office::search::{FindHold, FindOrder, SearchHolds, SearchOrders};
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::{HoldPage, HoldRow, OrderPage, OrderRow};
use onsale_api::text::{id_text, key_text, time_text};
use onsale_core::ids::{BuyerId, ChannelId, HoldId, PartnerId, SaleId};
use onsale_domain::Sale;
use onsale_domain::customers::Viewer;
use onsale_engine::query::{Freshness, Gathered, Missing, Share, SortedPage, wire};
use onsale_index::{Index, Kind, Page, Query, QueryError, Row, RowState};
use serde::{Deserialize, Serialize};

use crate::BoxOfficeAdmin;

const ORDER_STATES: [&str; 2] = ["paid", "cancelled"];
const HOLD_STATES: [&str; 4] = ["held", "released", "expired", "confirmed"];

pub(crate) fn routes(routes: &mut Routes<'_, BoxOfficeAdmin>) {
    routes.add(BoxOfficeAdmin::search_orders);
    routes.add(BoxOfficeAdmin::search_holds);
    routes.add(BoxOfficeAdmin::find_order);
    routes.add(BoxOfficeAdmin::find_hold);
    routes.add_query(BoxOfficeAdmin::search_group);
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "Kind")]
enum SentKind {
    Orders,
    Holds,
}

/// A search of the index, as it travels between nodes.
#[derive(Default, Serialize, Deserialize)]
struct SearchIndex {
    #[serde(with = "SentKind")]
    kind: Kind,
    #[serde(with = "wire::stored")]
    viewer: Option<Viewer>,
    event: Option<u64>,
    partner: Option<u32>,
    buyer: Option<u128>,
    state: String,
    id: Option<u128>,
    from_ms: Option<u64>,
    to_ms: Option<u64>,
    limit: usize,
    page_token: Option<String>,
}

impl onsale_engine::query::Query for SearchIndex {
    const NAME: &'static str = "box_office.search_index";
    type Part = Hits;

    /// Indexes differ in what they know of ended holds, because a rebuild forgets them. So all nodes ask the same one.
    fn freshness(&self) -> Freshness {
        match self.kind {
            Kind::Holds => Freshness::PreferLatest,
            Kind::Orders => Freshness::Any,
        }
    }
}

impl SearchIndex {
    fn to_query(&self) -> Query {
        Query {
            kind: self.kind,
            event: self.event.map(SaleId),
            partner: self.partner.map(PartnerId),
            buyer: self.buyer.map(BuyerId),
            states: parse_states(&self.state),
            id: self.id,
            from_ms: self.from_ms,
            to_ms: self.to_ms,
            limit: self.limit,
            page_token: self.page_token.clone(),
            ..Query::default()
        }
    }
}

#[derive(Serialize, Deserialize)]
struct Hits {
    /// The keys are page tokens.
    page: SortedPage<String, Hit>,
    /// The number of events for which the index is behind.
    lagging: usize,
}

#[derive(Serialize, Deserialize)]
enum Hit {
    Order(OrderRow),
    Hold(HoldRow),
}

impl Hit {
    fn into_order(self) -> Option<OrderRow> {
        if let Hit::Order(row) = self { Some(row) } else { None }
    }

    fn into_hold(self) -> Option<HoldRow> {
        if let Hit::Hold(row) = self { Some(row) } else { None }
    }
}

/// The groups' pages, and what they lack.
struct Searched {
    pages: Vec<SortedPage<String, Hit>>,
    lagging: usize,
    missing: Missing,
}

impl BoxOfficeAdmin {
    async fn search_orders(&self, call: &Call, SearchOrders { query }: SearchOrders) -> Answer<OrderPage> {
        let search = query.into_search(&ORDER_STATES)?;
        let (hits, events_elsewhere) = self.search(Kind::Orders, search, &call.caller).await?;
        Ok(OrderPage {
            orders: hits.page.rows.into_iter().filter_map(|(_, hit)| hit.into_order()).collect(),
            next_page: hits.page.next,
            events_missing: hits.lagging,
            events_elsewhere,
        })
    }

    async fn search_holds(&self, call: &Call, SearchHolds { query }: SearchHolds) -> Answer<HoldPage> {
        let search = query.into_search(&HOLD_STATES)?;
        let (hits, events_elsewhere) = self.search(Kind::Holds, search, &call.caller).await?;
        Ok(HoldPage {
            holds: hits.page.rows.into_iter().filter_map(|(_, hit)| hit.into_hold()).collect(),
            next_page: hits.page.next,
            events_missing: hits.lagging,
            events_elsewhere,
        })
    }

    async fn find_order(&self, call: &Call, FindOrder { order_id }: FindOrder) -> Answer<OrderRow> {
        let found = self.find_by_id(&call.caller, Kind::Orders, order_id.0).await;
        let row = found.and_then(|hit| hit.and_then(Hit::into_order).ok_or_else(|| not_found(Reason::UnknownOrder)));
        Ok(row.map_err(|problem| problem.with("order_id", id_text(order_id.0)))?)
    }

    async fn find_hold(&self, call: &Call, FindHold { hold_id }: FindHold) -> Answer<HoldRow> {
        let found = self.find_by_id(&call.caller, Kind::Holds, hold_id.0).await;
        let row = found.and_then(|hit| hit.and_then(Hit::into_hold).ok_or_else(|| not_found(Reason::UnknownHold)));
        Ok(row.map_err(|problem| problem.with("hold_id", id_text(hold_id.0)))?)
    }

    /// Returns the partner and channel that placed a hold, if it is in this node's index.
    pub(crate) async fn placed_by(&self, hold: HoldId) -> Option<(PartnerId, ChannelId)> {
        let query = Query { kind: Kind::Holds, id: Some(hold.0), limit: 1, ..Query::default() };
        let page = self.query_index(query).await.ok()?;
        page.rows.first().map(|row| (row.partner, row.channel))
    }

    async fn find_by_id(&self, caller: &Caller, kind: Kind, id: u128) -> Result<Option<Hit>, Problem> {
        let query = SearchIndex { kind, id: Some(id), limit: 1, ..SearchIndex::default() };
        self.ask_indexes(caller, query).await?.into_first()
    }

    /// Returns a page, and the number of events that no node could search.
    async fn search(&self, kind: Kind, search: Search, caller: &Caller) -> Result<(Hits, usize), Problem> {
        let query = SearchIndex {
            kind,
            event: search.event.map(|it| it.0),
            partner: search.partner,
            buyer: search.buyer,
            state: search.state.unwrap_or_default(),
            from_ms: search.from_ms,
            to_ms: search.to_ms,
            limit: search.page_size,
            page_token: search.page,
            ..SearchIndex::default()
        };
        let local = query.to_query();
        local.check_page_token().map_err(query_problem)?;
        let Searched { pages, lagging, missing } = self.ask_indexes(caller, query).await?;
        Ok((Hits { page: SortedPage::merge(pages, local.limit()), lagging }, missing.events.len()))
    }

    /// Searches the events and orders that the caller may see.
    async fn ask_indexes(&self, caller: &Caller, query: SearchIndex) -> Result<Searched, Problem> {
        let event = query.event.map(SaleId);
        let events = if let Some(event_id) = event {
            if let Some(own) = &caller.organiser {
                self.node.check_event_owner(event_id, own)?;
            }
            self.node.event_entry(event_id)?;
            vec![event_id]
        } else {
            self.node.visible_event_ids(caller)
        };
        let query = SearchIndex { viewer: self.node.order_scope(caller).map(OrderScope::viewer), ..query };
        let Gathered { parts, missing } = self.node.page_queries().ask(query, events).await?;
        // If no index has answered, say why.
        if parts.is_empty() && !missing.is_empty() && (event.is_some() || missing.cause.is_some()) {
            return Err(missing.to_problem());
        }
        // An index counts the events of all its groups, so a sum would count them repeatedly.
        let lagging = parts.iter().map(|it| it.lagging).max().unwrap_or(0);
        Ok(Searched { pages: parts.into_iter().map(|it| it.page).collect(), lagging, missing })
    }

    async fn search_group(&self, search: &SearchIndex, share: &Share) -> Answer<Hits> {
        let query = Query { among: Some(share.ids()), ..search.to_query() };
        let page = self.query_in_scope(search.viewer.map(OrderScope::from), query).await?;
        let mut rows = Vec::new();
        for row in &page.rows {
            let hit = match (search.kind, row.order) {
                (Kind::Orders, Some(order)) if search.id.is_some() => {
                    Hit::Order(OrderRow { places: self.node.places_of_order(row.sale, order).await, ..order_row(row) })
                }
                (Kind::Orders, _) => Hit::Order(order_row(row)),
                (Kind::Holds, _) if search.id.is_some() => {
                    Hit::Hold(HoldRow { places: self.node.places_of_hold(row.sale, row.hold).await, ..hold_row(row) })
                }
                (Kind::Holds, _) => Hit::Hold(hold_row(row)),
            };
            rows.push((row.page_token(), hit));
        }
        Ok(Hits { page: SortedPage { rows, next: page.next_page_token }, lagging: page.sales_missing })
    }

    async fn query_in_scope(&self, scope: Option<OrderScope>, mut query: Query) -> Answer<Page> {
        // A caller who is confined to one partner searches only its orders. `get_or_insert` sets that filter if the
        // query has none. If the query names another partner, nothing can match.
        if let Some(own) = self.node.confined_to(scope, query.event).await?
            && *query.partner.get_or_insert(own) != own
        {
            return Ok(Page::default());
        }
        let mut page = self.query_index(query).await?;
        // Visibility can differ by event, so filter the results too. Even a box office that sees all of an event's
        // orders must not see other partners' leases.
        let sales: BTreeSet<SaleId> = page.rows.iter().map(|row| row.sale).collect();
        for sale in sales {
            if let Some(own) = self.node.confined_to(scope, Some(sale)).await? {
                page.rows.retain(|row| row.sale != sale || row.partner == own);
            } else if let Some(scope) = scope {
                let mut rows = std::mem::take(&mut page.rows);
                let hide_leases = move |state: &Sale, _| {
                    rows.retain(|row| row.sale != sale || !row.order.is_some_and(|id| scope.hides_lease(state, id)));
                    rows
                };
                page.rows = self.node.read(&self.node.replica(sale)?, hide_leases).await?;
            }
        }
        Ok(page)
    }

    async fn query_index(&self, query: Query) -> Result<Page, Problem> {
        self.index()?.search(query).await.map_err(query_problem)
    }

    pub fn index(&self) -> Result<&Index, Problem> {
        let index = self.node.parts.index.as_ref();
        index.ok_or_else(|| Problem::new(Reason::IndexOff, "search is disabled. An operator must set index.enabled"))
    }
}

impl Searched {
    /// Returns the oldest row. Only indexes that cover all events can say that there is none.
    fn into_first(self) -> Result<Option<Hit>, Problem> {
        let Searched { pages, lagging, missing } = self;
        let first = pages.into_iter().flat_map(|it| it.rows).min_by(|a, b| a.0.cmp(&b.0));
        if first.is_none() && !missing.is_empty() {
            return Err(missing.to_problem());
        }
        if first.is_none() && lagging > 0 {
            let reason = format!("not found, but the index is behind for {lagging} or more events. Try again shortly");
            return Err(Problem::new(Reason::NotReady, reason));
        }
        Ok(first.map(|(_, hit)| hit))
    }
}

pub fn query_problem(error: QueryError) -> Problem {
    let reason = match error {
        QueryError::Busy => Reason::Busy,
        QueryError::Stopped | QueryError::Unavailable => Reason::NotReady,
        QueryError::PageToken => Reason::BadRequest,
    };
    Problem::new(reason, error.to_string())
}

fn not_found(unknown: Reason) -> Problem {
    Problem::new(unknown, "not found in any event")
}

/// Parses a state filter, where an empty result means no filter. A hold shares its index row with the order that it
/// became, so a confirmed hold is a paid or cancelled order.
fn parse_states(text: &str) -> Vec<RowState> {
    match text {
        "held" => vec![RowState::Held],
        "released" => vec![RowState::Released],
        "expired" => vec![RowState::Expired],
        "confirmed" => vec![RowState::Paid, RowState::Cancelled],
        "paid" => vec![RowState::Paid],
        "cancelled" => vec![RowState::Cancelled],
        _ => Vec::new(),
    }
}

fn order_row(row: &Row) -> OrderRow {
    OrderRow {
        order_id: id_text(row.order.map_or(0, |order| order.0)),
        event_id: row.sale.0,
        hold_id: id_text(row.hold.0),
        partner_id: row.partner.0,
        channel: row.channel.0,
        buyer: id_text(row.buyer.0),
        buyer_key: key_text(row.buyer.0),
        state: match row.state {
            RowState::Cancelled => "cancelled",
            _ => "paid",
        }
        .into(),
        seats: row.seats,
        placed_at: time_text(row.at_ms),
        places: Vec::new(),
    }
}

fn hold_row(row: &Row) -> HoldRow {
    HoldRow {
        hold_id: id_text(row.hold.0),
        event_id: row.sale.0,
        partner_id: row.partner.0,
        channel: row.channel.0,
        buyer: id_text(row.buyer.0),
        buyer_key: key_text(row.buyer.0),
        state: match row.state {
            RowState::Held => "held",
            RowState::Released => "released",
            RowState::Expired => "expired",
            RowState::Paid | RowState::Cancelled => "confirmed",
        }
        .into(),
        seats: row.seats,
        placed_at: time_text(row.held_at_ms),
        deadline: match row.deadline_ms {
            0 => String::new(),
            deadline_ms => time_text(deadline_ms),
        },
        places: Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn incomplete_index_reports_unavailable_instead_of_not_found() {
        let first = |lagging, missing| Searched { pages: Vec::new(), lagging, missing }.into_first().err();
        assert!(first(0, Missing::default()).is_none());
        let lagging = first(2, Missing::default()).unwrap();
        assert_eq!(lagging.status, 503);
        assert!(lagging.to_string().contains("2 or more events"), "{lagging}");
        let mut missing = Missing::default();
        missing.events.insert(SaleId(7));
        missing.groups.insert(2);
        assert_eq!(first(0, missing).unwrap().status, 503);
    }
}
