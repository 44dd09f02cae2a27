//! `GetOrderDetails`: everything that a buyer's order page shows beside the tickets, in one read.
//!
//! Personal data is stored in the sale's *vault*, as numbered entries that each hold an encrypted *envelope*.

use std::sync::Arc;

use onsale_api::privacy::Person;
use onsale_core::ids::{OrderId, PartnerId, SaleId};
use onsale_core::rejection::Rejection;
use onsale_core::ticket::Ticket;
use onsale_domain::Sale;
use onsale_domain::customers::TicketActions;
use onsale_domain::orders::GroupStage;
use onsale_domain::orders::season_part::SeasonStatus;
use onsale_domain::orders::vault::Envelope;
use onsale_domain::sale::after_sale::EventStatus;
use onsale_engine::privacy::Decryptor;
use onsale_engine::routing::peer::ReaderIdentity;
use onsale_engine::shops::is_own_shop;
use onsale_proto::channel::v1 as pb;
use tokio::time::Instant;
use tonic::Status;

use crate::reads::{self, Consistency, Location};
use crate::sales::{linearizable, parse_id};
use crate::{Port, invoices, orders, output, peer, status};

/// Actions are computed for at most this many tickets, because each ticket's checks scan its whole order.
const ACTIONS_MAX: usize = 100;

/// A response whose personal data is still encrypted. `recipients` is parallel to its tickets, and `customers` to its
/// invoices.
struct EncryptedDetails {
    details: pb::GetOrderDetailsResponse,
    contact: Option<Arc<Envelope>>,
    recipients: Vec<Option<Arc<Envelope>>>,
    customers: Vec<Option<Arc<Envelope>>>,
    answers: Vec<(u16, Arc<Envelope>)>,
    /// The recipients of gift cards, by place.
    card_recipients: Vec<(u16, Arc<Envelope>)>,
}

pub(crate) async fn get(
    port: &Port,
    message: pb::GetOrderDetailsRequest,
    reader: ReaderIdentity,
    deadline: Instant,
) -> Result<pb::GetOrderDetailsResponse, Status> {
    let event_id = SaleId(message.event_id);
    let id = OrderId(parse_id("order_id", &message.order_id)?);
    let location = reads::find_replica(port, reader, event_id, Consistency::Leader, deadline).await?;
    let mut details = match location {
        Location::Remote(channel) => peer::forward(channel, message, reader, deadline).await?,
        Location::Local(replica) => {
            let is_own_shop = is_own_shop(port.router().cluster(), reader.partner);
            let history = port.router().cluster().and_then(|it| it.history());
            let read = replica.read_now(move |sale, now_ms| {
                check_readable(sale, id, reader.partner, is_own_shop)?;
                let actions_at_ms = message.with_actions.then_some(now_ms);
                let mut read = EncryptedDetails::read(sale, event_id, id, reader.partner, actions_at_ms)?;
                read.details.invoices = invoices::issued(sale, event_id, id, history);
                if sale.membership_plan().is_some() {
                    for (actions, ticket) in read.details.tickets.iter_mut().zip(sale.tickets(id).unwrap_or_default()) {
                        actions.membership = crate::members::card(sale, event_id, &ticket, now_ms);
                    }
                }
                if is_own_shop {
                    read.follow_correction(sale, id);
                }
                Ok::<_, Rejection>(read)
            });
            let encrypted = reads::await_local(deadline, linearizable(&replica, read)).await?;
            let decryptor = Decryptor::unmasked(port.router().master_file(), event_id);
            encrypted.and_then(|it| it.decrypt(&decryptor)).map_err(status::refused)?
        }
    };
    details.has_date_exchanges = true;
    if let Port::Partners(partners) = port {
        let config = &partners.config;
        // The receipt from a destination that ships paper tickets is a tracking number.
        let receipts = details.receipts.iter();
        let shipments = receipts.filter(|(name, _)| config.notifier.carries_paper(name));
        let tracking_number = shipments.min().map(|(_, number)| number.clone());
        details.tracking_number = tracking_number.unwrap_or_default();
        let numbers = details.receipts.iter().filter(|(name, _)| config.notifier.numbers_invoices(name));
        let outside_number = numbers.min().map(|(_, number)| number.clone());
        details.outside_invoice_number = outside_number.unwrap_or_default();
        details.has_apple_wallet = config.wallets.signer.is_some() && !details.is_rotating_only;
        details.has_google_wallet = config.wallets.google_api.is_some();
    }
    Ok(details)
}

/// Rejects another partner's order. Onsale's own shop may also read those that the organiser itself has sold.
pub(crate) fn check_readable(sale: &Sale, id: OrderId, reader: PartnerId, is_own_shop: bool) -> Result<(), Rejection> {
    let seller = sale.order(id).ok_or(Rejection::UnknownOrder)?.partner;
    // A lease has the codes of tickets that are not sold yet.
    let is_shown = || is_own_shop && sale.is_sold_in_house(id, seller) && sale.lease(id).is_err();
    if seller != reader && !is_shown() {
        return Err(Rejection::OrderOfAnotherPartner);
    }
    Ok(())
}

impl EncryptedDetails {
    /// With `actions_at_ms`, it also reports what the buyer may do with each ticket at that time.
    fn read(
        sale: &Sale,
        event_id: SaleId,
        id: OrderId,
        partner: PartnerId,
        actions_at_ms: Option<u64>,
    ) -> Result<EncryptedDetails, Rejection> {
        let order = sale.order(id).ok_or(Rejection::UnknownOrder)?;
        let is_read_only = order.partner != partner;
        let actions_at_ms = actions_at_ms.filter(|_| !is_read_only);
        let after_sale = sale.after_sale_record(id).cloned().unwrap_or_default();
        let tickets = sale.tickets(id).unwrap_or_default();
        let envelope = |number: Option<u32>| sale.vault().envelope(number).cloned();
        // Returns the public ID of a vault entry, or an empty string if there is none or it was erased.
        let entry_id = |number: Option<u32>| {
            number.filter(|_| envelope(number).is_some()).map(|it| format!("{event_id}.{it}")).unwrap_or_default()
        };
        let recipient = |ticket: &Ticket| sale.ticket_record(ticket.number).and_then(|record| record.recipient);
        let actions = tickets.iter().enumerate().map(|(index, ticket)| {
            let at_ms = actions_at_ms.filter(|_| index < ACTIONS_MAX);
            let allowed = at_ms.map(|at_ms| sale.ticket_actions(ticket, partner, at_ms));
            let allowed: TicketActions = allowed.unwrap_or_default();
            let gift = sale.gift(ticket.number).map(|gift| {
                let place = ticket.number.place;
                let [can_recall, can_give_back] = [true, false].map(|by_giver| {
                    at_ms.is_some_and(|at_ms| sale.check_end_gift(partner, id, place, gift.id, by_giver, at_ms).is_ok())
                });
                pb::Gift {
                    id: gift.id,
                    is_pending: gift.is_pending,
                    recipient: None,
                    entry: entry_id(recipient(ticket)),
                    can_recall,
                    can_give_back,
                }
            });
            // Callers show the ticket's code to the person in the `recipient` fields, so a pending gift has none.
            let accepted = gift.as_ref().filter(|gift| !gift.is_pending);
            pb::TicketActions {
                place: u32::from(ticket.number.place) + 1,
                can_return: allowed.can_return,
                can_exchange: allowed.can_exchange,
                can_give: allowed.can_give,
                can_resell: allowed.can_resell,
                recipient_entry: accepted.map(|it| it.entry.clone()).unwrap_or_default(),
                gift,
                recipient_url: String::new(),
                membership: None,
            }
        });
        let season = sale.season(id).filter(|season| season.standing != SeasonStatus::Unsold);
        let renewal = sale.renewal_invitation(id, actions_at_ms.unwrap_or(sale.now_ms()));
        let renewal_code =
            renewal.map(|it| it.period.code_after(id, sale.email_changes(id))).map(|code| code.to_be_bytes().to_vec());
        let cards = sale.gift_card_amounts(id);
        let details = pb::GetOrderDetailsResponse {
            paid_by_gift_cards: cards.paid,
            collection: crate::goods::collection(sale, id),
            refunded_to_gift_cards: cards.refunded,
            order: Some(orders::order_message(order, Vec::new(), orders::extras(sale, id))),
            payment: sale.payment(id).and_then(|_| onsale_actors::codec::payment::status(sale, id, partner).ok()),
            contact_entry: entry_id(after_sale.contact),
            tickets: actions.collect(),
            email_changes: after_sale.email_changes,
            is_read_only,
            other_dates: after_sale
                .rebooked
                .iter()
                .filter(|it| it.reversal.is_some())
                .map(|it| pb::OtherDate { event_id: it.event.0, order_id: output::id(it.order.0) })
                .collect(),
            returned: after_sale.returned,
            refund_due_elsewhere: sale.refund_due_elsewhere(id),
            resale_profit: after_sale.profit,
            add_ons_allowed: (sale.add_ons_allowed(id).into_iter())
                .filter(|_| !is_read_only)
                .map(|(section, count)| (section.into(), count))
                .collect(),
            has_linked_orders: !sale.party_orders(id).is_empty(),
            is_disputed: sale.is_disputed(id),
            receipts: after_sale.receipts.into_iter().collect(),
            renewal_event_id: renewal.map_or(0, |it| it.event.0),
            renewal_code: renewal_code.unwrap_or_default().into(),
            season_event_id: season.map_or(0, |season| season.terms.first.0),
            basket_event_ids: sale
                .basket(id)
                .map_or_else(Vec::new, |basket| basket.parts.iter().map(|part| part.event.0).collect()),
            has_new_seats: sale.moved_ticket_numbers(id).is_some(),
            is_waiting_for_group: after_sale
                .group_membership
                .as_ref()
                .is_some_and(|it| it.stage == GroupStage::Waiting),
            group: after_sale.group_membership.map(|it| it.group).unwrap_or_default(),
            is_event_cancelled: sale.after_sale_header().status == EventStatus::Cancelled,
            is_rotating_only: sale.is_rotating_only(id),
            ..Default::default()
        };
        let recipients = tickets.iter().map(|ticket| envelope(recipient(ticket)));
        let customers = after_sale.invoices.iter().map(|it| envelope(Some(it.customer)));
        let cards = tickets.iter().filter(|_| sale.sells_gift_cards()).map(|it| it.number.place);
        let card_recipients =
            cards.filter_map(|place| Some((place, Arc::clone(&sale.vault().card_recipient(id, place)?.envelope))));
        Ok(EncryptedDetails {
            card_recipients: card_recipients.collect(),
            details,
            contact: envelope(after_sale.contact),
            recipients: recipients.collect(),
            customers: customers.collect(),
            answers: sale.answers(id),
        })
    }

    /// Release 0.3 corrected only the new order of an exchange. The old one must not open for the earlier address.
    fn follow_correction(&mut self, sale: &Sale, id: OrderId) {
        let Some(own) = &self.contact else { return };
        let owner = sale.contact_number(id).and_then(|it| sale.owner_of(it));
        let owner = sale.vault().envelope(owner);
        if owner.is_none_or(|it| it.tags.mail != own.tags.mail) {
            let family = sale.exchange_family(id).into_iter();
            self.details.email_changes = family.map(|it| sale.email_changes(it)).max().unwrap_or(0);
            self.contact = owner.cloned();
        }
    }

    fn decrypt(self, decryptor: &Decryptor) -> Result<pb::GetOrderDetailsResponse, Rejection> {
        let decrypt = |envelope: Option<Arc<Envelope>>| envelope.map(|it| decryptor.decrypt(Some(&it))).transpose();
        let mut details = self.details;
        details.answers = crate::answers::answer_messages(decryptor.answers(&self.answers)?);
        details.contact = decrypt(self.contact)?.map(contact);
        for (ticket, recipient) in details.tickets.iter_mut().zip(self.recipients) {
            if let Some((gift, person)) = ticket.gift.as_mut().zip(decrypt(recipient)?) {
                if !gift.is_pending {
                    ticket.recipient_url.clone_from(&person.order_url);
                }
                gift.recipient = Some(contact(person));
            }
        }
        for (place, envelope) in self.card_recipients {
            let Person { name, mail, greeting, .. } = decryptor.decrypt(Some(&envelope))?;
            let (message, sends_at_ms) = greeting.map(|it| (it.message, it.sends_at_ms)).unwrap_or_default();
            let place = u32::from(place) + 1;
            details.gift_card_recipients.push(pb::GiftCardRecipient { place, name, mail, message, sends_at_ms });
        }
        for (invoice, customer) in details.invoices.iter_mut().zip(self.customers) {
            invoice.customer = decrypt(customer)?.map(invoices::customer);
        }
        Ok(details)
    }
}

pub(crate) fn contact(person: Person) -> pb::Contact {
    pb::Contact {
        opt_in: person.opt_in.map(|it| pb::OptIn { organiser: it.organiser, wording: it.wording }),
        tax_declaration: person.tax_declaration.map(|it| pb::TaxDeclaration {
            name: it.name,
            address: it.address,
            wording: it.wording,
        }),
        name: person.name,
        language: person.language,
        mail: person.mail,
        phone: person.phone,
        paper_to: person.paper_to,
        invoice_to: person.invoice_to,
        billing: crate::invoices::billing(person.billing),
        subject: person.subject,
        order_url: person.order_url,
        buyer_check: pb::BuyerCheck::Unspecified.into(),
        answers: Vec::new(),
        gift_card_recipients: Vec::new(),
        vat_number: person.vat_number,
    }
}
