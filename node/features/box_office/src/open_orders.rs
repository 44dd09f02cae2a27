//! Lists the orders whose payment is awaited, and the *disowned* ones: those that the owner of their email address
//! has reported as somebody else's.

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
use onsale_domain::orders::vault::{DisclosureKind, Envelope};
use onsale_engine::archive::ArchiveSummary;
use onsale_engine::privacy::PersonSearch;

use crate::BoxOfficeAdmin;

const ROWS_MAX: usize = 1_000;
/// A shorter text, such as an order number, is part of too many references.
const REFERENCE_PART_MIN: usize = 4;

pub(crate) fn routes(routes: &mut Routes<'_, BoxOfficeAdmin>) {
    routes.add(BoxOfficeAdmin::list_open_orders);
}

impl BoxOfficeAdmin {
    async fn list_open_orders(
        &self,
        call: &Call,
        ListOpenOrders { query: search }: ListOpenOrders,
    ) -> Answer<OpenOrders> {
        let caller = &call.caller;
        if let Some(event_id) = search.event.map(SaleId) {
            if let Some(own) = &caller.organiser {
                self.node.check_event_owner(event_id, own)?;
            }
            // Without a local replica, this redirects to a node that has one.
            self.node.replica(event_id)?;
        }
        let mut events = self.node.select_events(caller, onsale_engine::timeline::EventIndex::current);
        events.retain(|it| search.event.is_none_or(|id| id == it.sale_id));
        let (is_masked, scope) = (!caller.role.may(Right::ReadPersonal), self.node.order_scope(caller));
        let (text, mut orders) = (search.q.unwrap_or_default(), Vec::new());
        for event in events {
            let event_id = SaleId(event.sale_id);
            let Ok(replica) = self.node.replica(event_id) else { continue };
            let text = text.trim().to_owned();
            let has_any = move |sale: &Sale, _: u64| !find(sale, scope, "", None).is_empty();
            let has_any = replica.read_or_cached(has_any, |_: &ArchiveSummary| Some(false)).await;
            // A frozen event must not hide the orders of the others.
            if !has_any.unwrap_or(false) {
                continue;
            }
            let master = if is_masked { None } else { self.node.event_master_key(&replica).await? };
            let person = master.map(|it| PersonSearch::new(it, event_id, &text));
            let limit = ROWS_MAX - orders.len();
            let read = move |sale: &Sale, _: u64| {
                let found = find(sale, scope, &text, person.as_ref()).into_iter().take(limit);
                Vec::from_iter(found.map(|order| row(sale, event_id, &event.name, order)))
            };
            let rows = self.node.read(&replica, read).await?;
            if !is_masked && rows.iter().any(|(_, contact)| contact.is_some()) {
                self.node.audit_read(event_id, DisclosureKind::List).await?;
            }
            let decryptor = self.node.decryptor(event_id).masked_if(is_masked);
            for (row, contact) in rows {
                let buyer = decryptor.decrypt(contact.as_ref()).map_err(Problem::rejected)?;
                orders.push(OpenOrder { name: buyer.name, email: buyer.mail, ..row });
            }
        }
        Ok(OpenOrders { orders })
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
