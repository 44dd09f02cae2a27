//! Searches this node's index for orders and holds.
//!
//! The index covers only the sales that have a replica on this node. A response that could be incomplete says how many
//! events were not searched.

use std::collections::BTreeSet;

use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller, Search};
use onsale_api::operations::box_office::search::{FindHold, FindOrder, SearchHolds, SearchOrders};
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::{HoldPage, HoldRow, OrderPage, OrderRow};
use onsale_api::text::{id_text, key_text, time_text};
use onsale_core::ids::{BuyerId, ChannelId, HoldId, PartnerId, SaleId};
use onsale_domain::Sale;
use onsale_index::{Index, Kind, Page, Query, QueryError, Row, RowState};
use onsale_map::{Map, NodeId, SaleState};

use crate::BoxOfficeAdmin;

const ORDER_STATES: [&str; 2] = ["paid", "cancelled"];
const HOLD_STATES: [&str; 4] = ["held", "released", "expired", "confirmed"];

pub(crate) fn routes(routes: &mut Routes<'_, BoxOfficeAdmin>) {
    routes.add(BoxOfficeAdmin::search_orders);
    routes.add(BoxOfficeAdmin::search_holds);
    routes.add(BoxOfficeAdmin::find_order);
    routes.add(BoxOfficeAdmin::find_hold);
}

impl BoxOfficeAdmin {
    async fn search_orders(&self, call: &Call, SearchOrders { query }: SearchOrders) -> Answer<OrderPage> {
        let search = query.into_search(&ORDER_STATES)?;
        let (page, events_elsewhere) = self.search(Kind::Orders, search, &call.caller).await?;
        Ok(OrderPage {
            orders: page.rows.iter().map(order_row).collect(),
            next_page: page.next_page_token,
            events_missing: page.sales_missing,
            events_elsewhere,
        })
    }

    async fn search_holds(&self, call: &Call, SearchHolds { query }: SearchHolds) -> Answer<HoldPage> {
        let search = query.into_search(&HOLD_STATES)?;
        let (page, events_elsewhere) = self.search(Kind::Holds, search, &call.caller).await?;
        Ok(HoldPage {
            holds: page.rows.iter().map(hold_row).collect(),
            next_page: page.next_page_token,
            events_missing: page.sales_missing,
            events_elsewhere,
        })
    }

    async fn find_order(&self, call: &Call, FindOrder { order_id }: FindOrder) -> Answer<OrderRow> {
        let page = self.query_as(&call.caller, by_id(Kind::Orders, order_id.0)).await?;
        let Some(row) = page.rows.first() else {
            let problem = not_found(Reason::UnknownOrder, &page, &self.remote_sales(&call.caller));
            return Err(problem.with("order_id", id_text(order_id.0)).into());
        };
        Ok(OrderRow { places: self.node.places_of_order(row.sale, order_id).await, ..order_row(row) })
    }

    async fn find_hold(&self, call: &Call, FindHold { hold_id }: FindHold) -> Answer<HoldRow> {
        let page = self.query_as(&call.caller, by_id(Kind::Holds, hold_id.0)).await?;
        let Some(row) = page.rows.first() else {
            let problem = not_found(Reason::UnknownHold, &page, &self.remote_sales(&call.caller));
            return Err(problem.with("hold_id", id_text(hold_id.0)).into());
        };
        Ok(HoldRow { places: self.node.places_of_hold(row.sale, hold_id).await, ..hold_row(row) })
    }

    /// Returns the partner and channel that placed a hold, if it is in this node's index.
    pub(crate) async fn placed_by(&self, hold: HoldId) -> Option<(PartnerId, ChannelId)> {
        let page = self.query_index(by_id(Kind::Holds, hold.0)).await.ok()?;
        page.rows.first().map(|row| (row.partner, row.channel))
    }

    fn remote_sales(&self, caller: &Caller) -> RemoteSales {
        let (map, node) = (self.node.map(), self.node.parts.cluster.node_id());
        remote_sales(&map, node, caller.organiser.as_deref())
    }

    /// Returns the events of the caller's organiser, or `None` if the caller may see all events.
    pub fn visible_event_ids(&self, caller: &Caller) -> Option<BTreeSet<SaleId>> {
        let own = caller.organiser.as_deref()?;
        let ids = self.node.event_index().newest(Some(own), usize::MAX);
        Some(BTreeSet::from_iter(ids))
    }

    /// Searches the events and orders that the caller may see.
    async fn query_as(&self, caller: &Caller, mut query: Query) -> Answer<Page> {
        let scope = self.node.order_scope(caller);
        query.among = self.visible_event_ids(caller);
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

    /// Also counts the events that the search misses. One within an event misses none, because it is redirected.
    async fn search(&self, kind: Kind, search: Search, caller: &Caller) -> Answer<(Page, usize)> {
        let missed = if search.event.is_some() { 0 } else { self.remote_sales(caller).sales };
        if let Some(event_id) = search.event {
            if let Some(own) = &caller.organiser {
                self.node.check_event_owner(event_id, own)?;
            }
            // Without a local replica, this redirects to a node whose index has the sale.
            self.node.replica(event_id)?;
        }
        let query = Query {
            kind,
            event: search.event,
            partner: search.partner.map(PartnerId),
            buyer: search.buyer.map(BuyerId),
            states: parse_states(search.state.as_deref().unwrap_or_default()),
            from_ms: search.from_ms,
            to_ms: search.to_ms,
            limit: search.page_size,
            page_token: search.page,
            ..Query::default()
        };
        Ok((self.query_as(caller, query).await?, missed))
    }

    async fn query_index(&self, query: Query) -> Result<Page, Problem> {
        self.index()?.search(query).await.map_err(query_problem)
    }

    pub fn index(&self) -> Result<&Index, Problem> {
        self.node.parts.index.as_ref().ok_or_else(|| {
            Problem::new(Reason::IndexOff, "search is disabled on this node (index.enabled is false). Use another node")
        })
    }
}

fn by_id(kind: Kind, id: u128) -> Query {
    Query { kind, id: Some(id), limit: 1, ..Query::default() }
}

pub fn query_problem(error: QueryError) -> Problem {
    let reason = match error {
        QueryError::Busy => Reason::Busy,
        QueryError::Stopped | QueryError::Unavailable => Reason::NotReady,
        QueryError::PageToken => Reason::BadRequest,
    };
    Problem::new(reason, error.to_string())
}

/// The sales that are indexed only on other nodes.
#[derive(Default)]
struct RemoteSales {
    sales: usize,
    /// One node from each of their groups.
    nodes: BTreeSet<NodeId>,
}

fn remote_sales(map: &Map, here: NodeId, organiser: Option<&str>) -> RemoteSales {
    let mut remote = RemoteSales::default();
    if map.groups.values().all(|it| it.replicas.contains(&here)) {
        return remote;
    }
    for sale in map.sales.values() {
        // A sale whose ID has only been reserved has no orders.
        if let Some(group) = map.groups.get(&sale.group)
            && organiser.is_none_or(|own| own == sale.organiser)
            && sale.state != SaleState::Reserved
            && !group.replicas.contains(&here)
        {
            remote.sales += 1;
            remote.nodes.extend(group.replicas.first());
        }
    }
    remote
}

/// Returns the error for an ID that was not found. Only an index that covers all events can say that it does not exist.
fn not_found(unknown: Reason, page: &Page, remote: &RemoteSales) -> Problem {
    let missing = page.sales_missing;
    if missing > 0 {
        let reason =
            format!("not found, but this node's index is behind for {missing} or more events. Try again shortly");
        return Problem::new(Reason::NotReady, reason);
    }
    let RemoteSales { sales, nodes } = remote;
    if *sales > 0 {
        let nodes: Vec<String> = nodes.iter().map(NodeId::to_string).collect();
        let reason =
            format!("not found in this node's index, but {sales} events are on other nodes. Search those nodes too");
        return Problem::new(Reason::NotReady, reason).with("nodes", nodes.join(", "));
    }
    Problem::new(unknown, "not found in this node's index")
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
    use onsale_map::{Placement, SaleEntry};

    use super::*;

    #[test]
    fn incomplete_index_reports_unavailable_instead_of_not_found() {
        let mut page = Page::default();
        let mut remote = RemoteSales::default();
        let complete = not_found(Reason::UnknownOrder, &page, &remote);
        assert_eq!(complete.status, 404);
        remote.sales = 3;
        remote.nodes = BTreeSet::from([4, 5]);
        let partial = not_found(Reason::UnknownOrder, &page, &remote);
        assert_eq!(partial.status, 503);
        assert_eq!(&*partial.in_the_way["nodes"], "4, 5");
        assert!(partial.to_string().contains("3 events are on other nodes"));
        page.sales_missing = 2;
        let lagging = not_found(Reason::UnknownOrder, &page, &remote);
        assert_eq!(lagging.status, 503);
        assert!(lagging.to_string().contains("2 or more events"), "{lagging}");
    }

    #[test]
    fn sales_without_a_local_replica_are_remote() {
        let group = |replicas: &[NodeId]| Placement { replicas: replicas.to_vec(), epoch: 1 };
        let sale = |sale_id, group, state| SaleEntry {
            sale_id,
            group,
            name: String::new(),
            venue: String::new(),
            organiser: String::new(),
            starts_at_ms: 0,
            details: Default::default(),
            test_mode: false,
            state,
        };
        let mut map = Map::default();
        map.groups.insert(1, group(&[1, 2, 3]));
        map.groups.insert(2, group(&[4, 5, 2]));
        for (sale_id, group, state) in [
            (10, 1, SaleState::Opened),
            (11, 2, SaleState::Opened),
            (12, 2, SaleState::Closed),
            (13, 2, SaleState::Reserved),
        ] {
            map.sales.insert(sale_id, sale(sale_id, group, state));
        }
        let remote_for = |node| {
            let RemoteSales { sales, nodes } = remote_sales(&map, node, None);
            (sales, Vec::from_iter(nodes))
        };
        // Each pair is the number of remote sales and the nodes to ask. Node 1 lacks group 2, so it misses sales 11 and
        // 12. Sale 13 is only reserved, and does not count. Node 2 is in both groups.
        assert_eq!(remote_for(1), (2, vec![4]));
        assert_eq!(remote_for(2), (0, vec![]));
        assert_eq!(remote_for(4), (1, vec![1]));
        assert_eq!(remote_sales(&map, 1, Some("Circus")).sales, 0);
    }
}
