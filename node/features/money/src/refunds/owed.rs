//! Lists the refunds that buyers have yet to collect at the box office's counter, and pays them out.
//!
//! Money that no payment provider collected cannot be refunded automatically. The sale records it as a *debt* of the
//! partner (the seller) that took it, until a clerk pays the buyer.

use std::cmp::Reverse;
use std::sync::Arc;

use futures::FutureExt as _;
use onsale_actors::SaleHandle;
use onsale_admin::LocalNode;
use onsale_admin::commands::seller;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller, Refusal};
use onsale_api::operations::money::till::{
    EventRefundsOwed, GetRefundOwed, ListEventRefundsOwed, ListRefundsOwed, PayRefundOwed, PaymentMethod, RefundOwed,
    RefundsOwed,
};
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::Applied;
use onsale_api::text::id_text;
use onsale_auth::role::Right;
use onsale_core::ids::{OrderId, PartnerId, SaleId};
use onsale_core::rejection::Rejection;
use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_domain::money::Creditor;
use onsale_domain::orders::till::counter_of;
use onsale_domain::orders::vault::{DisclosureKind, Envelope};
use onsale_engine::query::{Freshness, Query, Share, wire};
use onsale_units::message;
use serde::{Deserialize, Serialize};

use crate::till::events::{read, read_share, till_event, till_events};
use crate::{MoneyAdmin, currency};

const LISTED_MAX: usize = 1_000;

pub(crate) fn routes(routes: &mut Routes<'_, MoneyAdmin>) {
    routes.add(MoneyAdmin::list_refunds_owed);
    routes.add(MoneyAdmin::list_event_refunds_owed);
    routes.add(MoneyAdmin::get_refund_owed);
    routes.add(MoneyAdmin::pay_refund_owed);
    routes.add_query(MoneyAdmin::refunds_owed_in_group);
}

/// Returns the refunds of each event that owes any.
#[derive(Serialize, Deserialize)]
struct ListOwed {
    #[serde(with = "wire::caller")]
    caller: Caller,
}

impl Query for ListOwed {
    const NAME: &'static str = "money.refunds_owed";
    type Part = Vec<EventRefundsOwed>;

    fn freshness(&self) -> Freshness {
        Freshness::Latest
    }
}

impl MoneyAdmin {
    async fn list_event_refunds_owed(
        &self,
        call: &Call,
        ListEventRefundsOwed { event_id }: ListEventRefundsOwed,
    ) -> Answer<EventRefundsOwed> {
        owed_in(&self.node, &call.caller, &self.node.fresh_replica(event_id).await?).await
    }

    async fn get_refund_owed(
        &self,
        call: &Call,
        GetRefundOwed { event_id, order_id: order }: GetRefundOwed,
    ) -> Answer<RefundOwed> {
        payable(&self.node, &call.caller, event_id, order).await
    }

    /// Lists the refunds owed in all of the caller's events, as their leaders have them.
    async fn list_refunds_owed(&self, call: &Call, _: ListRefundsOwed) -> Answer<RefundsOwed> {
        let (node, caller) = (&*self.node, &call.caller);
        // A finished event owes nothing.
        let active = node.queries().active_events(caller.organiser.as_deref(), node.now_ms()..u64::MAX, None).await;
        let visible = Vec::from_iter(node.select_events(caller, |_, _| active).iter().map(|it| SaleId(it.sale_id)));
        let gathered = node.queries().ask(ListOwed { caller: caller.clone() }, visible).await?;
        let mut events = Vec::from_iter(gathered.parts.into_iter().flatten());
        events.sort_by_key(|it| Reverse(it.event.event_id));
        Ok(RefundsOwed { events, unavailable: till_events(node, &gathered.missing.events) })
    }

    async fn refunds_owed_in_group(&self, query: &ListOwed, share: &Share) -> Answer<Vec<EventRefundsOwed>> {
        let mut events = read_share(share, move |replica| owed_in(&self.node, &query.caller, replica).boxed()).await?;
        events.retain(|event| event.count > 0);
        Ok(events)
    }

    /// Records that the caller has paid an order's refund to the buyer.
    async fn pay_refund_owed(
        &self,
        call: &Call,
        PayRefundOwed { event_id, order_id: order, body }: PayRefundOwed,
    ) -> Answer<Applied> {
        let (node, caller, amount) = (&*self.node, &call.caller, body.amount);
        if !body.instead_of_partner && payable(node, caller, event_id, order).await?.is_asked_of_partner {
            return Err(Problem::new(Reason::Forbidden, message!("till.partner")).into());
        }
        let tender = self.current_tender(caller, event_id, body.method.into()).await;
        node.add_house_box_office(caller).await?;
        let command = Service::PayOut { order, amount, tender };
        let choices = Vec::from_iter(body.instead_of_partner.then_some("a refund is paid instead of its partner"));
        let organiser = node.event_entry(event_id)?.organiser;
        let mut result =
            node.choose_unsafely(&organiser, &choices, node.run_service(event_id, call.key, command)).await;
        // The amount must equal the debt, so a mismatch usually means that a colleague has just paid it.
        if let Err(Refusal::Problem(problem)) = &mut result
            && problem.reason == Problem::rejected(Rejection::AmountNotAllowed { most: 0 }).reason
        {
            problem.detail = message!("till.paid");
        }
        result
    }
}

/// Lists the refunds that the caller can pay out in one event.
async fn owed_in(node: &LocalNode, caller: &Caller, replica: &SaleHandle) -> Answer<EventRefundsOwed> {
    let (event_id, own_partner, scope) = (replica.id(), seller(caller).0, node.order_scope(caller));
    let select = move |sale: &Sale, _: u64| {
        let sees_only_own_orders = scope.is_some_and(|scope| scope.is_confined(sale));
        collect_refunds(sale, |order, partner| {
            // The counter refunds the orders that the venue's own counter (partner 0) sold, that were imported, or
            // whose money passed through a till.
            let is_refunded_at_counter = counter_of(partner) == PartnerId(0)
                || sale.is_imported(order)
                || sale.refunding_counter(order).is_some()
                || sale.till_entries(order).next().is_some();
            // Clerks always see their own partner's debts. They see other counter refunds unless they are limited to
            // their own orders, but never another partner's lease.
            partner == own_partner
                || (is_refunded_at_counter
                    && !sees_only_own_orders
                    && sale.lease(order).is_err()
                    && sale.payable_at_till(order, own_partner) > 0)
        })
    };
    // An event is not archived while it owes refunds, so `|_| false` skips an archived one.
    let (mut owed, contacts) = read(node, replica, |_| false, select).await?;
    owed.event = till_event(node, event_id)?;
    let decryptor = node.decryptor(event_id).masked_if(!caller.role.may(Right::ReadPersonal));
    if !decryptor.is_masked() && contacts.iter().any(Option::is_some) {
        node.audit_read(event_id, DisclosureKind::List).await?;
    }
    for (refund, contact) in owed.refunds.iter_mut().zip(contacts) {
        // The amounts matter even on a node that cannot decrypt the names.
        refund.name = decryptor.decrypt(contact.as_ref()).unwrap_or_default().name;
    }
    Ok(owed)
}

/// Totals the debts that `is_wanted` selects. Also returns the encrypted contact of each listed refund, in order.
fn collect_refunds(
    sale: &Sale,
    is_wanted: impl Fn(OrderId, PartnerId) -> bool,
) -> (EventRefundsOwed, Vec<Option<Arc<Envelope>>>) {
    let (mut owed, mut contacts) = (EventRefundsOwed::default(), Vec::new());
    (owed.currency, owed.decimals) = currency(sale);
    for debt in sale.debts() {
        if let Some((order, partner)) = debt.order.zip(debt.partner)
            && is_wanted(order, partner)
        {
            owed.count += 1;
            owed.total += debt.amount;
            if contacts.len() < LISTED_MAX
                && let Some(refund) = describe_refund(sale, order)
            {
                owed.refunds.push(refund);
                contacts.push(sale.contact(order).cloned());
            }
        }
    }
    (owed, contacts)
}

fn describe_refund(sale: &Sale, order: OrderId) -> Option<RefundOwed> {
    // Take the method from the order's last payment at a till, or else guess it from the payment reference.
    let method = match sale.till_entries(order).rfind(|entry| entry.amount > 0) {
        Some(entry) => entry.tender.method.into(),
        None => PaymentMethod::of_reference(&String::from_utf8_lossy(sale.order(order)?.payment.as_bytes())),
    };
    Some(RefundOwed {
        is_asked_of_partner: false,
        order_id: id_text(order.0),
        number: sale.printed_number(order)?,
        name: String::new(),
        amount: sale.debt(Creditor::Buyer { order }),
        method,
    })
}

/// Returns an order's refund, and whether the caller should leave it to another partner.
async fn payable(node: &LocalNode, caller: &Caller, event_id: SaleId, order: OrderId) -> Answer<RefundOwed> {
    let partner = seller(caller).0;
    let found = node.query(event_id, move |sale, _| {
        let amount = sale.payable_at_till(order, partner);
        describe_refund(sale, order).map(|refund| RefundOwed { is_asked_of_partner: amount < refund.amount, ..refund })
    });
    Ok(found.await?.ok_or_else(|| Problem::rejected(Rejection::UnknownOrder))?)
}
