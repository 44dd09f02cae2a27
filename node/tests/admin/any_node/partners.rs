//! Checks the partners' reads across events on every node: `FindOrders`, and what an event's buyers also bought.

use bytes::Bytes;
use onsale_proto::channel::v1 as pb;
use onsale_proto::channel::v1::catalogue_service_client::CatalogueServiceClient;
use onsale_proto::channel::v1::sales_service_client::SalesServiceClient;
use serde_json::json;
use tonic::transport::Endpoint;

use super::{Event, retry_each};
use crate::admin::matrix::fixture::{OPERA, TestNode, best_hold, id};

const REFERENCE: &str = "ORD-1";
/// Enough for a recommendation, beside the buyers of single events.
const SHARED_BUYERS: usize = 12;

/// Places an order with the same reference in each event, and gives the first and the third event shared buyers.
pub fn sell(node: &TestNode, events: &[Event]) {
    for event in events {
        let hold = pb::PlaceHoldRequest {
            idempotency_key: Bytes::new(),
            reference: REFERENCE.into(),
            ..best_hold(event.id, 1)
        };
        node.order(hold);
    }
    for _ in 0..SHARED_BUYERS {
        let buyer = id();
        for event in [&events[0], &events[2]] {
            node.order(pb::PlaceHoldRequest { buyer: buyer.clone(), ..best_hold(event.id, 1) });
        }
    }
}

pub fn check(node: &TestNode, events: &[Event]) -> Vec<String> {
    let auth = |body: serde_json::Value| {
        format!("Bearer {}", node.post("/v1/keys", &body.to_string())["key"].as_str().unwrap())
    };
    let unbound = auth(json!({ "role": "partner", "partner_id": node.partner_id }));
    let bound = auth(json!({ "role": "partner", "partner_id": node.partner_id, "organiser": OPERA }));
    let all = Vec::from_iter(events.iter().map(|event| event.id));
    let of_opera = Vec::from_iter(all.iter().copied().step_by(2));
    let expected = Some((all.clone(), of_opera, vec![all[2]]));

    retry_each(node.local.nodes(), |target| {
        let found = node.runtime.block_on(async {
            let endpoint = Endpoint::from_shared(format!("http://{}", target.partner_address)).unwrap();
            let channel = endpoint.connect().await.unwrap();
            let mut sales = SalesServiceClient::new(channel.clone());
            let find = pb::FindOrdersRequest { reference: REFERENCE.into(), name_seats: true, from_event_id: 0 };
            let event_ids = |found: pb::FindOrdersResponse| {
                let named = found.orders.iter().filter(|it| it.order.as_ref().is_some_and(|it| !it.names.is_empty()));
                Vec::from_iter(named.map(|it| it.event_id))
            };
            let everywhere = sales.find_orders(signed(find.clone(), &unbound)).await?.into_inner();
            let own = sales.find_orders(signed(find, &bound)).await?.into_inner();
            let search = pb::SearchEventsRequest { bought_with_event_id: all[0], ..Default::default() };
            let related = CatalogueServiceClient::new(channel).search_events(signed(search, &unbound)).await?;
            let related = Vec::from_iter(related.get_ref().events.iter().map(|event| event.event_id));
            Ok::<_, tonic::Status>((event_ids(everywhere), event_ids(own), related))
        });
        let is_right = found.as_ref().ok() == expected.as_ref();
        Vec::from_iter((!is_right).then(|| format!("node {} tells partners {found:?}, not {expected:?}", target.id)))
    })
}

fn signed<T>(message: T, auth: &str) -> tonic::Request<T> {
    let mut request = tonic::Request::new(message);
    request.metadata_mut().insert("authorization", auth.parse().unwrap());
    request
}
