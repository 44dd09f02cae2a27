//! Shows which goods are still to be collected, and records their collection.

use std::sync::Arc;

use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operation::TicketIndex;
use onsale_api::operations::box_office::goods::{
    CollectGoods, Collection, CollectionItem, CollectionQuery, Collections, GetCollection, ListCollections,
    UndoCollection,
};
use onsale_api::problem::Problem;
use onsale_api::responses::Applied;
use onsale_api::text::{id_text, time_text};
use onsale_core::ids::OrderId;
use onsale_core::rejection::Rejection;
use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_proto::channel::v1::SeatMap;

use crate::BoxOfficeAdmin;

const PAGE_SIZE: usize = 50;
const ORDERS_PER_READ: u32 = 2_000;

pub(crate) fn routes(routes: &mut Routes<'_, BoxOfficeAdmin>) {
    routes.add(BoxOfficeAdmin::list_collections);
    routes.add(BoxOfficeAdmin::get_collection);
    routes.add(BoxOfficeAdmin::collect_goods);
    routes.add(BoxOfficeAdmin::undo_collection);
}

impl BoxOfficeAdmin {
    async fn list_collections(
        &self,
        _: &Call,
        ListCollections { event_id, query: CollectionQuery { code, after } }: ListCollections,
    ) -> Answer<Collections> {
        let replica = self.node.fresh_replica(event_id).await?;
        let map = self.node.seat_names(&replica).await?;
        if !code.is_empty() {
            let found = self.node.read(&replica, move |sale, _| describe(sale, &map, sale.order_to_collect(&code)?));
            return Ok(Collections { orders: Vec::from_iter(found.await?), next: None });
        }
        let count = self.node.read(&replica, |sale, _| sale.goods_terms().map_or(0, |_| sale.orders_placed())).await?;
        let mut orders: Vec<Collection> = Vec::new();
        for first in (after..count).step_by(ORDERS_PER_READ as usize) {
            // One order beyond the page shows that there is another.
            let (map, wanted) = (Arc::clone(&map), PAGE_SIZE + 1 - orders.len());
            let found = self.node.read(&replica, move |sale, _| {
                let ids = (first..count.min(first + ORDERS_PER_READ)).filter_map(|number| sale.nth_order(number));
                let open = ids.filter(|id| sale.is_collection_open(*id));
                Vec::from_iter(open.filter_map(|id| describe(sale, &map, id)).take(wanted))
            });
            orders.extend(found.await?);
            if orders.len() > PAGE_SIZE {
                orders.truncate(PAGE_SIZE);
                return Ok(Collections { next: orders.last().map(|it| it.number), orders });
            }
        }
        Ok(Collections { orders, next: None })
    }

    async fn get_collection(
        &self,
        _: &Call,
        GetCollection { event_id, order_id }: GetCollection,
    ) -> Answer<Collection> {
        let replica = self.node.fresh_replica(event_id).await?;
        let map = self.node.seat_names(&replica).await?;
        let found = self.node.read(&replica, move |sale, _| describe(sale, &map, order_id)).await?;
        found.ok_or_else(|| Problem::rejected(Rejection::UnknownOrder).into())
    }

    async fn collect_goods(
        &self,
        call: &Call,
        CollectGoods { event_id, order_id: order, body }: CollectGoods,
    ) -> Answer<Applied> {
        let places = Vec::from_iter(body.places.iter().map(|place| place.get() - 1));
        self.node.run_service(event_id, call.key, Service::CollectGoods { order, places }).await
    }

    async fn undo_collection(
        &self,
        call: &Call,
        UndoCollection { event_id, order_id, place: TicketIndex(place) }: UndoCollection,
    ) -> Answer<Applied> {
        let found = self.node.query(event_id, move |sale, _| {
            let items = sale.collection(order_id).ok_or(Rejection::UnknownOrder)?.items;
            items.iter().map(|it| it.number).find(|it| it.place == place).ok_or(Rejection::UnknownTicket)
        });
        let ticket = found.await?.map_err(Problem::rejected)?;
        self.node.run_service(event_id, call.key, Service::UndoScan { ticket, scan: None }).await
    }
}

fn describe(sale: &Sale, map: &SeatMap, order: OrderId) -> Option<Collection> {
    let collection = sale.collection(order)?;
    let items = collection.items.iter().map(|it| CollectionItem {
        place: u32::from(it.number.place) + 1,
        name: onsale_api::products::name(sale, map, it.section).to_owned(),
        collected_at: it.collected_at_ms.map(time_text),
    });
    Some(Collection {
        order_id: id_text(order.0),
        number: collection.number,
        items: items.collect(),
        code: collection.code,
        withdrawn_at: collection.withdrawn_at_ms.map(time_text),
    })
}
