//! Lists the refunds that buyers have yet to collect at the counter, and pays them out.

use std::sync::Arc;

use domain::Sale;
use domain::after_sale::Creditor;
use domain::command::Service;
use domain::ids::{IdempotencyKey, OrderId, PartnerId};
use domain::rejection::Rejection;
use domain::till::counter_of;
use domain::vault::{Envelope, Reading};
use futures::FutureExt as _;
use onsale_api::operation::{Answer, Operator, Refusal};
use onsale_api::problem::Problem;
use onsale_api::responses::Applied;
use onsale_api::text::id_text;
use onsale_auth::role::Right;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::money::currency;
use crate::money::till::events::{Caller, TillEvent, read};
use crate::money::till::{PaymentMethod, tender};
use crate::{Admin, seller};

const LISTED_MAX: usize = 1_000;

#[derive(Serialize, JsonSchema)]
pub struct RefundsOwed {
    /// The events that owe refunds.
    events: Vec<EventRefundsOwed>,
    /// The events that could not be read. Their refunds are missing.
    unavailable: Vec<TillEvent>,
}

/// Amounts are in minor units.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
pub struct EventRefundsOwed {
    event: TillEvent,
    currency: String,
    decimals: u8,
    count: u32,
    total: i64,
    /// The first 1,000. `count` and `total` cover all.
    refunds: Vec<RefundOwed>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct RefundOwed {
    order_id: String,
    number: u32,
    /// The buyer's name, if it is known. Only lists have it.
    name: String,
    amount: i64,
    /// How the buyer paid.
    method: PaymentMethod,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PayOutRefund {
    /// The whole refund that is owed, in minor units.
    amount: i64,
    method: PaymentMethod,
}

pub async fn of_all(caller: &Caller) -> Answer<RefundsOwed> {
    let (admin, user) = (&*caller.admin, &caller.by);
    let events = admin.events_known_to(user);
    let (mut events, unavailable) = caller
        .each(&events, "refunds-owed", move |id| {
            of_event(admin, user, id).boxed()
        })
        .await?;
    events.retain(|event| event.count > 0);
    Ok(RefundsOwed {
        events,
        unavailable,
    })
}

pub async fn of_event(admin: &Admin, caller: &Operator, event_id: u64) -> Answer<EventRefundsOwed> {
    let (own, scope) = (seller(caller).0, admin.order_scope(caller));
    let select = move |sale: &Sale, _: u64| {
        let is_confined = scope.is_some_and(|scope| scope.is_confined(sale));
        list(sale, |order, partner| {
            let is_at_counter = counter_of(partner) == PartnerId(0)
                || sale.is_imported(order)
                || sale.taken_elsewhere(order) > 0
                || sale.till_entries(order).next().is_some();
            partner == own || (is_at_counter && !is_confined && sale.lease(order).is_err())
        })
    };
    // An event is not archived while it owes refunds.
    let (mut owed, contacts) = read(admin, event_id, |_| false, select).await?;
    owed.event = TillEvent::load(admin, event_id)?;
    let is_masked = !caller.role.may(Right::ReadPersonal);
    let decryptor = admin.decryptor(event_id).masked_if(is_masked);
    if !decryptor.is_masked() && contacts.iter().any(Option::is_some) {
        admin.audit_read(event_id, Reading::List).await?;
    }
    for (refund, contact) in owed.refunds.iter_mut().zip(contacts) {
        // The amounts matter even on a node that cannot decrypt the names.
        refund.name = decryptor.open(contact.as_ref()).unwrap_or_default().name;
    }
    Ok(owed)
}

/// Returns the refunds with the contact of each.
fn list(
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
                && let Some(refund) = refund(sale, order)
            {
                owed.refunds.push(refund);
                contacts.push(sale.contact(order).cloned());
            }
        }
    }
    (owed, contacts)
}

fn refund(sale: &Sale, order: OrderId) -> Option<RefundOwed> {
    let method = match sale.till_entries(order).rfind(|entry| entry.amount > 0) {
        Some(entry) => entry.tender.method.into(),
        None => PaymentMethod::of_reference(&String::from_utf8_lossy(
            sale.order(order)?.payment.as_bytes(),
        )),
    };
    Some(RefundOwed {
        order_id: id_text(order.0),
        number: sale.printed_number(order)?,
        name: String::new(),
        amount: sale.debt(Creditor::Buyer { order }),
        method,
    })
}

pub async fn of_order(admin: &Admin, event_id: u64, order: OrderId) -> Answer<RefundOwed> {
    let found = admin
        .query(event_id, move |sale, _| refund(sale, order))
        .await?;
    Ok(found.ok_or_else(|| Problem::rejected(Rejection::UnknownOrder))?)
}

pub async fn pay_out(
    caller: &Caller,
    key: IdempotencyKey,
    event_id: u64,
    order: OrderId,
    body: PayOutRefund,
) -> Answer<Applied> {
    let Caller {
        admin, by: user, ..
    } = caller;
    let (amount, tender) = (
        body.amount,
        tender(admin, user, event_id, body.method.into()),
    );
    admin.add_house_box_office(user).await?;
    let command = Service::PayOut {
        order,
        amount,
        tender,
    };
    let mut result = admin.serve(event_id, key, command).await;
    if let Err(Refusal::Problem(problem)) = &mut result
        && problem.reason == Problem::rejected(Rejection::AmountNotAllowed { most: 0 }).reason
    {
        problem.detail = units::message!("till.paid").into();
    }
    result
}
