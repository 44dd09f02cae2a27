//! Describes the products of an order for the counter: what an exchange starts from, and which add-ons can follow.

use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operations::box_office::counter::{
    AllowedAddOn, GetOrderProducts, LinkedOrder, OrderProducts, TicketProduct,
};
use onsale_api::problem::Problem;
use onsale_api::requests::CounterTrip;
use onsale_api::text::id_text;
use onsale_core::inventory::Trip;
use onsale_core::rejection::Rejection;
use onsale_domain::Sale;
use onsale_engine::seat_names::ticket_seat_name;

use crate::BoxOfficeAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, BoxOfficeAdmin>) {
    routes.add(BoxOfficeAdmin::get_order_products);
}

impl BoxOfficeAdmin {
    async fn get_order_products(
        &self,
        call: &Call,
        GetOrderProducts { event_id, order_id: order }: GetOrderProducts,
    ) -> Answer<OrderProducts> {
        let seller = self.node.confined_to(self.node.order_scope(&call.caller), Some(event_id)).await?;
        let map = self.node.seat_names(&self.node.leading_replica(event_id)?).await?;
        let read = self.node.query(event_id, move |sale, _| {
            let tickets = |id| sale.tickets(id).unwrap_or_default().into_iter();
            let mut linked = sale.party_orders(order);
            linked.retain(|id| seller.is_none() || sale.seller_of(*id) == seller);
            let linked = linked.into_iter().filter_map(|id| {
                Some(LinkedOrder {
                    order_id: id_text(id.0),
                    number: sale.order_history(id)?.number,
                    places: tickets(id).map(|it| ticket_seat_name(&map, it.place, it.last_section)).collect(),
                })
            });
            let own = tickets(order).map(|it| TicketProduct {
                place: u32::from(it.number.place) + 1,
                section: it.place.section,
                name: onsale_api::products::name(sale, &map, it.place.section).to_owned(),
                is_add_on: sale.inventory().additions.iter().any(|add_on| add_on.section == it.place.section),
            });
            let allowed = sale.add_ons_allowed(order).into_iter();
            Some(OrderProducts {
                number: sale.order_history(order)?.number,
                tickets: own.collect(),
                trip: tickets(order).find_map(|it| stops_of(sale, it.trip?)),
                add_ons_allowed: allowed.map(|(section, count)| AllowedAddOn { section, count }).collect(),
                linked_orders: linked.collect(),
            })
        });
        read.await?.ok_or_else(|| Problem::rejected(Rejection::UnknownOrder).into())
    }
}

pub(crate) fn stops_of(sale: &Sale, trip: Trip) -> Option<CounterTrip> {
    let stops = &sale.inventory().line.as_ref()?.stops;
    Some(CounterTrip { from: stops.get(usize::from(trip.from))?.clone(), to: stops.get(usize::from(trip.to))?.clone() })
}
