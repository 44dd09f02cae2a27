//! Lists the orders whose payment is awaited, and the *disowned* ones: those that the owner of their email address
//! has reported as somebody else's.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::Arc;

use onsale_admin::order_scope::OrderScope;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operations::box_office::orders::{ListOpenOrders, OpenOrder, OpenOrders};
use onsale_api::problem::Problem;
use onsale_api::text::{id_text, time_text};
use onsale_auth::role::Right;
use onsale_core::ids::{OrderId, SaleId};
use onsale_domain::Sale;
use onsale_domain::customers::Viewer;
use onsale_domain::orders::vault::{DisclosureKind, Envelope};
use onsale_engine::archive::ArchiveSummary;
use onsale_engine::privacy::PersonSearch;
use onsale_engine::query::{Gathered, Query, Share, wire};
use serde::{Deserialize, Serialize};

use crate::BoxOfficeAdmin;

const ROWS_MAX: usize = 1_000;
/// A shorter text, such as an order number, is part of too many references.
const REFERENCE_PART_MIN: usize = 4;

pub(crate) fn routes(routes: &mut Routes<'_, BoxOfficeAdmin>) {
    routes.add(BoxOfficeAdmin::list_open_orders);
    routes.add_query(BoxOfficeAdmin::find_open_orders);
}

#[derive(Serialize, Deserialize)]
struct FindOpenOrders {
    text: String,
    is_masked: bool,
    #[serde(with = "wire::stored")]
    viewer: Option<Viewer>,
}

#[derive(Serialize, Deserialize)]
struct Found {
    order: OpenOrder,
    has_personal_data: bool,
}

impl Query for FindOpenOrders {
    const NAME: &'static str = "box_office.find_open_orders";
    type Part = Vec<Found>;
}

impl BoxOfficeAdmin {
    async fn list_open_orders(
        &self,
        call: &Call,
        ListOpenOrders { query: search }: ListOpenOrders,
    ) -> Answer<OpenOrders> {
        let caller = &call.caller;
        let events = if let Some(event_id) = search.event.map(SaleId) {
            if let Some(own) = &caller.organiser {
                self.node.check_event_owner(event_id, own)?;
            }
            self.node.event_entry(event_id)?;
            vec![event_id]
        } else {
            self.node.current_event_ids(caller).await
        };
        let query = FindOpenOrders {
            text: search.q.unwrap_or_default().trim().to_owned(),
            is_masked: !caller.role.may(Right::ReadPersonal),
            viewer: self.node.order_scope(caller).map(OrderScope::viewer),
        };
        let Gathered { parts, missing } = self.node.page_queries().ask(query, events).await?;
        let mut found = Vec::from_iter(parts.into_iter().flatten());
        found.sort_by_key(|it| Reverse(it.order.event_id));
        found.truncate(ROWS_MAX);
        let disclosed = found.iter().filter(|it| it.has_personal_data).map(|it| SaleId(it.order.event_id));
        let disclosed = BTreeSet::from_iter(disclosed);
        let unaudited = self.node.audit_reads(disclosed, DisclosureKind::List).await?;
        found.retain(|it| !unaudited.contains(&SaleId(it.order.event_id)));
        Ok(OpenOrders {
            orders: found.into_iter().map(|it| it.order).collect(),
            events_elsewhere: missing.events.len() + unaudited.len(),
        })
    }

    async fn find_open_orders(&self, query: &FindOpenOrders, share: &Share) -> Answer<Vec<Found>> {
        let (is_masked, scope, mut orders) = (query.is_masked, query.viewer.map(OrderScope::from), Vec::new());
        for replica in share.events.iter().rev() {
            let (event_id, text) = (replica.id(), query.text.clone());
            let has_any = move |sale: &Sale, _: u64| !find(sale, scope, "", None).is_empty();
            match replica.read_or_cached(has_any, |_: &ArchiveSummary| Some(false)).await {
                Ok(true) => {}
                Ok(false) => continue,
                // A frozen event must not hide the orders of the others.
                Err(_) => {
                    share.skip(event_id);
                    continue;
                }
            }
            let master = if is_masked { None } else { self.node.event_master_key(replica).await? };
            let person = master.map(|it| PersonSearch::new(it, event_id, &text));
            let (name, limit) = (self.node.event_entry(event_id)?.name, ROWS_MAX - orders.len());
            let read = move |sale: &Sale, _: u64| {
                let found = find(sale, scope, &text, person.as_ref()).into_iter().take(limit);
                Vec::from_iter(found.map(|order| row(sale, event_id, &name, order)))
            };
            let rows = self.node.read(replica, read).await?;
            let decryptor = self.node.decryptor(event_id).masked_if(is_masked);
            for (row, contact) in rows {
                let buyer = decryptor.decrypt(contact.as_ref()).map_err(Problem::rejected)?;
                let order = OpenOrder { name: buyer.name, email: buyer.mail, ..row };
                orders.push(Found { order, has_personal_data: !is_masked && contact.is_some() });
            }
        }
        Ok(orders)
    }
}

fn find(sale: &Sale, scope: Option<OrderScope>, text: &str, person: Option<&PersonSearch>) -> Vec<OrderId> {
    let mut all = BTreeSet::from_iter(sale.disowned_orders());
    all.extend(sale.unsettled_payments().filter(|it| it.is_processing()).map(|it| it.order));
    all.extend(sale.awaited_basket_parts().map(|(order, _)| order));
    if let Some(scope) = scope.filter(|it| it.is_confined(sale)) {
        all.retain(|order| sale.seller_of(*order) == Some(scope.partner));
    }
    let folded = onsale_units::text::fold(text).to_uppercase();
    let id = u128::from_str_radix(&folded, 16).ok().map(OrderId);
    let mut found = Vec::from_iter(all.into_iter().filter(|order| {
        let transfer = sale.payment(*order).and_then(|it| it.transfer());
        folded.is_empty()
            || id == Some(*order)
            || transfer.is_some_and(|it| folded.len() >= REFERENCE_PART_MIN && it.reference.contains(&folded))
            || person.is_some_and(|person| sale.payers(*order).any(|it| person.matches(it)))
    }));
    found.sort_by_cached_key(|order| (!sale.is_disowned(*order), sale.payment(*order).map(|it| it.slow_deadline_ms())));
    found
}

fn row(sale: &Sale, event_id: SaleId, event: &str, order: OrderId) -> (OpenOrder, Option<Arc<Envelope>>) {
    let payment = sale.payment(order).filter(|it| it.is_processing());
    let row = OpenOrder {
        event_id: event_id.0,
        event: event.into(),
        order_id: id_text(order.0),
        name: String::new(),
        email: String::new(),
        is_awaited: sale.order(order).is_none(),
        is_disowned: sale.is_disowned(order),
        reference: payment.and_then(|it| Some(it.transfer()?.reference.clone())),
        deadline: payment.map(|it| time_text(it.slow_deadline_ms())),
    };
    (row, sale.contact_entry(order).map(|it| Arc::clone(&it.envelope)))
}
