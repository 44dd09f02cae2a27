//! Orders and holds, searched in this node's index. It covers the sales that have a replica here;
//! what others there are is told with every answer that they could be missing from.

use std::collections::BTreeSet;

use cluster::map::{Map, SaleState};
use cluster::types::NodeId;
use domain::ids::{BuyerId, ChannelId, HoldId, OrderId, PartnerId, SaleId};
use index::{Index, Kind, Page, Query, QueryFault, Row, RowState};
use onsale_api::operation::{Answer, Operator, Search};
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::{HoldPage, HoldRow, OrderPage, OrderRow};
use onsale_api::text::{id_text, key_text, moment_text};

use crate::Admin;

impl Admin {
    pub async fn find_orders(&self, search: Search, by: &Operator) -> Answer<OrderPage> {
        let elsewhere = self.elsewhere_of(&search, by);
        let page = self.search(Kind::Orders, search, by).await?;
        Ok(OrderPage {
            orders: page.rows.iter().map(order_row).collect(),
            next_page: page.next_page_token,
            events_missing: page.sales_missing,
            events_elsewhere: elsewhere,
        })
    }

    pub async fn find_holds(&self, search: Search, by: &Operator) -> Answer<HoldPage> {
        let elsewhere = self.elsewhere_of(&search, by);
        let page = self.search(Kind::Holds, search, by).await?;
        Ok(HoldPage {
            holds: page.rows.iter().map(hold_row).collect(),
            next_page: page.next_page_token,
            events_missing: page.sales_missing,
            events_elsewhere: elsewhere,
        })
    }

    pub async fn find_order(&self, order_id: u128, by: &Operator) -> Answer<OrderRow> {
        let page = self.ask_as(by, by_id(Kind::Orders, order_id)).await?;
        let Some(row) = page.rows.first() else {
            let absent = absent(Reason::UnknownOrder, &page, &self.sales_elsewhere(by));
            return Err(absent.with("order_id", id_text(order_id)).into());
        };
        Ok(OrderRow {
            places: self.places_of_order(row.sale, OrderId(order_id)).await,
            ..order_row(row)
        })
    }

    pub async fn find_hold(&self, hold_id: u128, by: &Operator) -> Answer<HoldRow> {
        let page = self.ask_as(by, by_id(Kind::Holds, hold_id)).await?;
        let Some(row) = page.rows.first() else {
            let absent = absent(Reason::UnknownHold, &page, &self.sales_elsewhere(by));
            return Err(absent.with("hold_id", id_text(hold_id)).into());
        };
        Ok(HoldRow {
            places: self.places_of_hold(row.sale, HoldId(hold_id)).await,
            ..hold_row(row)
        })
    }

    /// Returns whose hold it is or was, if this node's index knows it.
    pub(crate) async fn placed_by(&self, hold: HoldId) -> Option<(PartnerId, ChannelId)> {
        let page = self.ask(by_id(Kind::Holds, hold.0)).await.ok()?;
        page.rows.first().map(|row| (row.partner, row.channel))
    }

    /// Sales whose orders are in other nodes' indexes only.
    fn sales_elsewhere(&self, by: &Operator) -> Elsewhere {
        let map = self.parts.cluster.map();
        elsewhere(&map, self.parts.cluster.node_id(), by.organiser.as_deref())
    }

    /// A search in one event is answered where that event is.
    fn elsewhere_of(&self, search: &Search, by: &Operator) -> usize {
        match search.event {
            Some(_) => 0,
            None => self.sales_elsewhere(by).sales,
        }
    }

    /// Returns the events of the caller's organiser; `None` for callers who may know of all.
    pub(crate) fn events_of(&self, by: &Operator) -> Option<BTreeSet<SaleId>> {
        let own = by.organiser.as_deref()?;
        let map = self.parts.cluster.map();
        let sales = map.sales.values().filter(|sale| sale.organiser == own);
        Some(sales.map(|sale| SaleId(sale.sale_id)).collect())
    }

    /// Searches the events and orders that the caller may see.
    async fn ask_as(&self, by: &Operator, mut query: Query) -> Answer<Page> {
        let scope = self.order_scope(by);
        query.among = self.events_of(by);
        if let Some(own) = self
            .confined_to(scope, query.event.map(|sale| sale.0))
            .await?
            && *query.partner.get_or_insert(own) != own
        {
            return Ok(Page::default());
        }
        let mut page = self.ask(query).await?;
        let sales: BTreeSet<SaleId> = page.rows.iter().map(|row| row.sale).collect();
        for sale in sales {
            if let Some(own) = self.confined_to(scope, Some(sale.0)).await? {
                page.rows
                    .retain(|row| row.sale != sale || row.partner == own);
            } else if let Some(scope) = scope {
                let mut rows = std::mem::take(&mut page.rows);
                page.rows = self
                    .look(&self.replica(sale.0)?, move |state, _| {
                        rows.retain(|row| {
                            row.sale != sale
                                || !row.order.is_some_and(|id| scope.hides_lease(state, id))
                        });
                        rows
                    })
                    .await?;
            }
        }
        Ok(page)
    }

    async fn search(&self, kind: Kind, search: Search, by: &Operator) -> Answer<Page> {
        let Search {
            event,
            partner,
            buyer,
            state,
            from_ms,
            to_ms,
            page,
            page_size,
        } = search;
        if let Some(event_id) = event {
            if let Some(own) = &by.organiser {
                self.must_be_of(event_id, own)?;
            }
            // A sale without a replica here is in another node's index.
            self.replica(event_id)?;
        }
        let query = Query {
            kind,
            event: event.map(SaleId),
            partner: partner.map(PartnerId),
            buyer: buyer.map(BuyerId),
            states: state.as_deref().map(states).unwrap_or_default(),
            from_ms,
            to_ms,
            limit: page_size,
            page_token: page,
            ..Query::default()
        };
        self.ask_as(by, query).await
    }

    async fn ask(&self, query: Query) -> Result<Page, Problem> {
        self.index()?.search(query).await.map_err(failed)
    }

    pub(crate) fn index(&self) -> Result<&Index, Problem> {
        self.parts.index.as_ref().ok_or_else(|| {
            Problem::new(
                Reason::IndexOff,
                "search is disabled on this node (index.enabled is false). Use another node",
            )
        })
    }
}

fn by_id(kind: Kind, id: u128) -> Query {
    Query {
        kind,
        id: Some(id),
        limit: 1,
        ..Query::default()
    }
}

pub(crate) fn failed(fault: QueryFault) -> Problem {
    let reason = match fault {
        QueryFault::Busy => Reason::Busy,
        QueryFault::Stopped | QueryFault::Unavailable => Reason::NotReady,
        QueryFault::PageToken => Reason::BadRequest,
    };
    Problem::new(reason, fault.to_string())
}

/// What this node's index cannot know.
#[derive(Default)]
struct Elsewhere {
    sales: usize,
    /// A node for each group of them.
    nodes: BTreeSet<NodeId>,
}

fn elsewhere(map: &Map, here: NodeId, organiser: Option<&str>) -> Elsewhere {
    let mut elsewhere = Elsewhere::default();
    for sale in map.sales.values() {
        // What was only reserved has no orders.
        let group = map.groups.get(&sale.group);
        if let Some(group) = group
            && organiser.is_none_or(|own| own == sale.organiser)
            && sale.state != SaleState::Reserved
            && !group.replicas.contains(&here)
        {
            elsewhere.sales += 1;
            elsewhere.nodes.extend(group.replicas.first());
        }
    }
    elsewhere
}

/// An index that does not cover all events cannot say that there is no such thing.
fn absent(unknown: Reason, page: &Page, elsewhere: &Elsewhere) -> Problem {
    let missing = page.sales_missing;
    if missing > 0 {
        return Problem::new(
            Reason::NotReady,
            format!(
                "not found, but this node's index is behind for {missing} or more events. \
                 Try again shortly"
            ),
        );
    }
    let Elsewhere { sales, nodes } = elsewhere;
    if *sales > 0 {
        let nodes: Vec<String> = nodes.iter().map(NodeId::to_string).collect();
        return Problem::new(
            Reason::NotReady,
            format!(
                "not found in this node's index, but {sales} events are on other nodes. \
                 Search those nodes too"
            ),
        )
        .with("nodes", nodes.join(", "));
    }
    Problem::new(unknown, "not found in this node's index")
}

/// The index has one row for a hold and the order it became.
fn states(text: &str) -> Vec<RowState> {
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
        placed_at: moment_text(row.at_ms),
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
        placed_at: moment_text(row.held_at_ms),
        deadline: match row.deadline_ms {
            0 => String::new(),
            deadline_ms => moment_text(deadline_ms),
        },
        places: Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use cluster::map::{Placement, SaleEntry};

    use super::*;

    #[test]
    fn an_index_with_gaps_does_not_deny_an_order() {
        let mut page = Page::default();
        let mut elsewhere = Elsewhere::default();
        let denied = absent(Reason::UnknownOrder, &page, &elsewhere);
        assert_eq!(denied.status, 404);
        elsewhere.sales = 3;
        elsewhere.nodes = BTreeSet::from([4, 5]);
        let others = absent(Reason::UnknownOrder, &page, &elsewhere);
        assert_eq!((others.status, &*others.in_the_way["nodes"]), (503, "4, 5"));
        assert!(others.to_string().contains("3 events are on other nodes"));
        page.sales_missing = 2;
        let later = absent(Reason::UnknownOrder, &page, &elsewhere);
        assert_eq!(later.status, 503);
        assert!(later.to_string().contains("2 or more events"), "{later}");
    }

    #[test]
    fn sales_without_a_replica_here_are_elsewhere() {
        let group = |replicas: &[NodeId]| Placement {
            replicas: replicas.to_vec(),
            epoch: 1,
        };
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
        let of = |node| {
            let Elsewhere { sales, nodes } = elsewhere(&map, node, None);
            (sales, Vec::from_iter(nodes))
        };
        assert_eq!(of(1), (2, vec![4]));
        assert_eq!(of(2), (0, vec![]));
        assert_eq!(of(4), (1, vec![1]));
        assert_eq!(elsewhere(&map, 1, Some("Circus")).sales, 0);
    }
}
