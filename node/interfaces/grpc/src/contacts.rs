//! Encrypts the contact details that come with a payment, a gift or a waiting-room join, and builds their commands.

use futures::FutureExt as _;
use onsale_auth::Caller;
use onsale_core::features::Feature;
use onsale_core::ids::{HoldId, OrderId, SaleId};
use onsale_core::rejection::Rejection;
use onsale_domain::command::Service;
use onsale_domain::holds::buyer_limits::elsewhere::Purchase;
use onsale_domain::holds::buyer_limits::{BuyerCheck, EmailTags};
use onsale_engine::customers::Customers;
use onsale_engine::customers::limits::Excess;
use onsale_engine::input::{Checkout, EncryptedCommand, HasPersonalData as _, ToRecord, Violations};
use onsale_engine::routing::peer::is_rejected_with;
use onsale_proto::channel::v1 as pb;
use tonic::{Request, Status};

use crate::call::Call;
use crate::privacy::{seal_optional, seal_person};
use crate::sales::execute_command;
use crate::{Port, status};

/// A leap year, and the rest of the day of the purchase.
const CARD_WAIT_DAYS_MAX: u64 = 367;

/// Stores the people that a payment names, if any. The payment starts afterwards, so it never exists without them.
/// `other_holds` are those of the same basket in other events.
pub(crate) async fn store_for_payment(
    port: &Port,
    request: &Request<impl ToRecord + Sync>,
    prefix: &str,
    payment: &pb::StartPaymentRequest,
    other_holds: Vec<HoldId>,
) -> Result<(), Status> {
    let checkout = Checkout::read(request.get_ref(), prefix, payment.contact.as_deref(), &payment.holders);
    let Some(mut checkout) = checkout.map_err(status::bad_request)? else {
        return Ok(());
    };
    checkout.group = payment.group_number;
    let call = Call::new(request).checking(payment.contact.as_deref(), &payment.provider);
    // Boxed, so that calls without a contact do not carry this future.
    store(port, &call, SaleId(payment.event_id), &checkout, other_holds).boxed().await
}

/// Stores a checkout's contact, holders and answers, and checks the limits per buyer.
pub(crate) async fn store(
    port: &Port,
    call: &Call,
    event_id: SaleId,
    checkout: &Checkout,
    other_holds: Vec<HoldId>,
) -> Result<(), Status> {
    check_greetings(port, checkout)?;
    let contact = seal_optional(port, call, event_id, checkout.contact.as_ref()).await?;
    let mut holders = Vec::new();
    for (place, person) in &crate::answers::check_checkout(port, call, event_id, checkout).await? {
        let envelope = seal_person(port, call, event_id, person).await?;
        holders.push((*place, envelope));
    }
    let Checkout { order, hold, group, .. } = *checkout;
    let buyer = hold.zip(contact.as_ref().map(|it| EmailTags::from(&it.tags)));
    let service = match (contact, call.buyer_check) {
        (Some(contact), Some(check)) => {
            Service::DescribeBuyer { order, hold, contact, holders, group, check, is_transfer: call.is_transfer }
        }
        (contact, _) => Service::DescribeCheckout { order, hold, contact, holders, group },
    };
    let key = Some(checkout.key.clone());
    check_out(port, call, EncryptedCommand { event_id, key, service }, buyer).await?;

    // The event has checked its own limits. Check those that span the organiser's events.
    let partners = port.partners()?;
    let (Some(contact), Some(check), Some(customers)) =
        (&checkout.contact, call.buyer_check, Customers::of(&*partners.router))
    else {
        return Ok(());
    };
    let Caller { partner, channel, .. } = partners.caller(&call.new_request(()))?;
    let is_verified = check != BuyerCheck::Unverified;
    let purchase = Purchase { order, hold, other_holds, partner, channel, is_verified };
    let excess = Box::pin(customers.find_excess(event_id, &purchase, &contact.mail)).await;
    let rejection = match excess.map_err(|_| status::no_leader())? {
        None => return Ok(()),
        // An unverified address may be a stranger's, so the reason is withheld.
        Some(_) if !is_verified => Rejection::AddressUnverified,
        Some(Excess::Tickets(rejection)) => rejection,
        Some(Excess::Discounts(used_elsewhere)) => {
            if let Some((hold, email)) = buyer {
                let service = Service::DropUsedDiscounts { hold, email, used_elsewhere };
                let command = EncryptedCommand { event_id, key: None, service };
                execute_command(port, call, command).await?;
            }
            Rejection::DiscountUsed
        }
    };
    Err(status::refused(rejection))
}

/// Refuses the recipients of gift cards if they would wait too long, or if a node could not read them.
fn check_greetings(port: &Port, checkout: &Checkout) -> Result<(), Status> {
    let times = checkout.holders.iter().filter_map(|(_, it)| Some(it.greeting.as_ref()?.sends_at_ms));
    let Some(last_ms) = times.max() else {
        return Ok(());
    };
    let (partners, feature) = (port.partners()?, Feature::GiftCardRecipients);
    if !feature.is_active_at(partners.router.log_level()) {
        return Err(status::upgrade_unfinished(feature.level()));
    }
    if last_ms > partners.clock.now_ms() + CARD_WAIT_DAYS_MAX * 86_400_000 {
        let reason = format!("`sends_at_ms` must be at most {CARD_WAIT_DAYS_MAX} days ahead");
        return Err(status::bad_field("contact.gift_card_recipients", reason));
    }
    Ok(())
}

/// Sends a command that may check its buyer. If they have used up a discount, it is removed from their hold.
pub(crate) async fn check_out(
    port: &Port,
    call: &Call,
    command: EncryptedCommand,
    buyer: Option<(HoldId, EmailTags)>,
) -> Result<(), Status> {
    let event_id = command.event_id;
    let Err(refusal) = execute_command(port, call, command).await else {
        return Ok(());
    };
    if is_rejected_with(&refusal, Rejection::DiscountUsed)
        && let Some((hold, email)) = buyer
    {
        let service = Service::DropUsedDiscounts { hold, email, used_elsewhere: Vec::new() };
        execute_command(port, call, EncryptedCommand { event_id, key: None, service }).await?;
    }
    Err(refusal)
}

/// Gives a ticket to a recipient, and returns the log index.
pub(crate) async fn send_ticket(
    port: &Port,
    request: &Request<pb::GiveTicketRequest>,
    recipient: &pb::Contact,
) -> Result<u64, Status> {
    let message = request.get_ref();
    let mut violations = Violations::default();
    let order = OrderId(violations.uuid("order_id", &message.order_id));
    let place = violations.ticket_index("place", message.place);
    let holder = message.person(&mut violations);
    let recipient = violations.notification_contact("recipient", recipient);
    violations.finish(()).map_err(status::bad_request)?;

    let (call, event_id) = (Call::new(request), SaleId(message.event_id));
    let recipient = seal_person(port, &call, event_id, &recipient).await?;
    let holder = seal_optional(port, &call, event_id, holder.as_ref()).await?;
    let command = EncryptedCommand {
        event_id,
        key: Some(message.idempotency_key.to_vec()),
        service: Service::SendTicket { order, place, holder, recipient },
    };
    Ok(execute_command(port, &call, command).await?.log_index)
}

/// Returns the command that stores a joining visitor's contact, if the request has one.
pub(crate) async fn visitor_command(
    port: &Port,
    request: &Request<pb::JoinRequest>,
) -> Result<Option<EncryptedCommand>, Status> {
    let message = request.get_ref();
    let mut violations = Violations::default();
    let Some(contact) = &message.contact else {
        return Ok(None);
    };
    let visitor = violations.visitor("visitor", &message.visitor);
    let person = violations.notification_contact("contact", contact);
    violations.finish(()).map_err(status::bad_request)?;
    let (call, event_id) = (Call::new(request), SaleId(message.event_id));
    let contact = seal_person(port, &call, event_id, &person).await?;
    Ok(Some(EncryptedCommand { event_id, key: None, service: Service::DescribeVisitor { visitor, contact } }))
}
