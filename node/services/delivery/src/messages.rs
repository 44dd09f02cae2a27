//! Decides which outbox entries each kind of destination receives, and renders their messages.

use std::collections::BTreeMap;
use std::sync::Arc;

use onsale_api::ledger;
use onsale_api::privacy::Person;
use onsale_api::text::{id_text, time_text};
use onsale_core::ids::{OrderId, PartnerId, SaleId};
use onsale_core::rejection::Rejection;
use onsale_domain::Sale;
use onsale_domain::orders::basket_part::Basket;
use onsale_domain::orders::outbox::{OutboxEntry, OutboxTopic};
use onsale_domain::orders::season_part::SeasonStatus;
use onsale_domain::orders::vault::Envelope;
use onsale_domain::sale::after_sale::{EventStatus, Reversal};
use onsale_engine::privacy::Decryptor;
use onsale_engine::routing::ClusterRouter;
use onsale_post::{DestinationConfig, Notification, PayloadKind};
use serde_json::{Value, json};

use crate::context::RenderContext;
use crate::invoices::{InvoiceDraft, event_json};
use crate::links::{LinkTarget, OwnShop};
use crate::message_id::fingerprint;
use crate::notices::Format;
use crate::notices::facts::Facts;
use crate::order_details::WholeOrder;
use crate::{notices, reversals};

/// The data for one message, copied from the sale just before it is sent.
pub struct Draft {
    /// The position of the entry in the outbox, counted from 1.
    pub sequence: u32,
    /// Whether the message ID ends in the entry's fingerprint. Older IDs end in the sale's count of test resets.
    pub has_stable_id: bool,
    entry: OutboxEntry,
    order: Option<OrderId>,
    subject: Subject,
    /// The reversal that is reported, and the part of its refund that a counter pays in place of the order's partner.
    reversal: Option<(Reversal, i64)>,
    /// Set for an email that confirms a whole basket, or concerns its payment.
    pub basket: Option<Arc<Basket>>,
    /// When the tickets of the basket's other events start. Empty until those have rendered their sections.
    pub(crate) basket_dates: BTreeMap<SaleId, String>,
    /// The recipient. Empty until `decrypt`.
    pub to: Person,
}

enum Subject {
    Order(Box<WholeOrder>),
    Paper(Box<WholeOrder>),
    /// An email or SMS, with its recipient and the partner that gave the contact.
    Notice(Box<Facts>, Arc<Envelope>, PartnerId, LinkTarget),
    Invoice(Box<InvoiceDraft>),
    Posting(Value),
}

impl Draft {
    /// Reads the outbox entry at index `number`. Returns `None` if this kind of destination does not receive it, or if
    /// `only_partner` is set and the entry concerns another partner.
    pub fn read(sale: &Sale, number: u32, payload_kind: PayloadKind, only_partner: Option<PartnerId>) -> Option<Draft> {
        let entry = sale.outbox_entry(number)?;
        let topic = entry.topic;
        // `entry.subject` is the index of the record concerned, which is an order except for these topics.
        let has_order = !matches!(topic, OutboxTopic::Posting | OutboxTopic::Reminder) && !topic.is_for_visitor();
        let order = sale.nth_order(entry.subject).filter(|_| has_order);
        let reversal = match topic {
            OutboxTopic::Reversed { number } => {
                let reversal = sale.reversals(order?).get(number as usize)?;
                if !reversals::is_sent_to(payload_kind, reversal) {
                    return None;
                }
                Some(reversal.clone())
            }
            _ => None,
        };
        let is_allowed = |partner: PartnerId| only_partner.is_none_or(|only_partner| only_partner == partner);
        let read_order =
            || WholeOrder::of(sale, order?).filter(|stored| is_allowed(stored.order.partner)).map(Box::new);
        let subject = match (payload_kind, topic) {
            (PayloadKind::Invoices, _) => Subject::Invoice(Box::new(InvoiceDraft::read(sale, number, only_partner)?)),
            (PayloadKind::Accounting, OutboxTopic::Posting) => {
                Subject::Posting(posting(sale, entry.subject, only_partner)?)
            }
            (PayloadKind::Paper, OutboxTopic::Addressed { paper: true, .. }) => {
                Subject::Paper(read_order().filter(|stored| {
                    // Paper tickets need a postal address. An empty field of the encrypted contact has the tag 0.
                    stored.contact.as_ref().is_some_and(|contact| contact.tags.paper_to != 0)
                        && stored.tickets.iter().any(|ticket| ticket.is_printable())
                })?)
            }
            (PayloadKind::Accounting | PayloadKind::Paper, _)
            | (
                PayloadKind::Orders | PayloadKind::Sms,
                OutboxTopic::HolderNamed { .. }
                | OutboxTopic::RenewalInvited
                | OutboxTopic::ExchangeFailed { .. }
                | OutboxTopic::MembershipEnding { .. }
                | OutboxTopic::GoodsWithdrawn
                | OutboxTopic::PassShortened,
            )
            | (
                PayloadKind::Orders,
                OutboxTopic::Addressed { .. } | OutboxTopic::Invoiced { .. } | OutboxTopic::GroupComplete,
            ) => {
                return None;
            }
            // The first event of its basket sends this confirmation.
            (PayloadKind::Email, OutboxTopic::Addressed { .. })
                if sale.shares_basket_email(order?) && sale.order(order?)?.placed_at_ms == entry.at_ms =>
            {
                return None;
            }
            (PayloadKind::Email | PayloadKind::Sms, _)
                if sale.options().shows_season_code
                    && order.is_some_and(|order| is_sent_by_first_event(sale, order, entry)) =>
            {
                return None;
            }
            // A guest is a recipient other than the buyer, such as a waiting visitor or the recipient of a gift.
            (PayloadKind::Orders, _) if topic.is_for_guest() => return None,
            (PayloadKind::Orders, _) => Subject::Order(read_order()?),
            (PayloadKind::Email | PayloadKind::Sms, _) => {
                // From log level 4 on, only a corrected address has this topic, and its confirmation has the new codes.
                if topic == OutboxTopic::Reissued && entry.has_stable_id {
                    return None;
                }
                // Skip the notice of a cancellation without a refund if the event was cancelled, which has its own
                // message, or if the order is a season ticket, which another event may refund.
                if let Some(reversal) = &reversal
                    && reversals::is_imposed_without_money(reversal)
                    && !sale.is_section_refund(order?, reversal)
                    && (sale.after_sale_header().status == EventStatus::Cancelled || sale.season(order?).is_some())
                {
                    return None;
                }
                let (partner, contact) = recipient(sale, entry, order)?;
                let address_tag = if payload_kind == PayloadKind::Sms { contact.tags.phone } else { contact.tags.mail };
                // A missing address has the tag 0.
                if address_tag == 0 || !is_allowed(partner) {
                    return None;
                }
                let facts = Box::new(Facts::read(sale, entry, reversal.clone())?);
                if payload_kind == PayloadKind::Sms && facts.occasion.email_only_kind().is_some() {
                    return None;
                }
                Subject::Notice(facts, Arc::clone(contact), partner, link_target(sale, entry, order))
            }
        };
        let purchase = match (payload_kind, topic) {
            (PayloadKind::Email, OutboxTopic::Addressed { .. }) => order,
            (PayloadKind::Email, _) => sale.slow_payment_of(entry).map(|it| it.order),
            _ => None,
        };
        Some(Draft {
            basket: purchase.and_then(|order| sale.coordinated_basket(order).cloned()),
            basket_dates: BTreeMap::new(),
            sequence: number + 1,
            has_stable_id: entry.has_stable_id,
            entry,
            order,
            subject,
            reversal: reversal.zip(order).map(|(reversal, order)| {
                let by_counter = sale.refunded_by_counter(order, &reversal);
                (reversal, by_counter)
            }),
            to: Person::default(),
        })
    }

    /// Reads the confirmation of an order whose tickets go into the email of its basket's first event.
    pub(crate) fn basket_section(sale: &Sale, order: OrderId) -> Option<Draft> {
        if !sale.shares_basket_email(order) {
            return None;
        }
        let entry = OutboxEntry {
            at_ms: sale.order(order)?.placed_at_ms,
            subject: sale.tickets(order).ok()?.first()?.number.order,
            topic: OutboxTopic::Addressed { paper: false, invoice: false },
            delivered: 0,
            has_stable_id: false,
        };
        let (partner, contact) = recipient(sale, entry, Some(order))?;
        let facts = Box::new(Facts::read(sale, entry, None)?);
        let target = link_target(sale, entry, Some(order));
        Some(Draft {
            sequence: 0,
            has_stable_id: false,
            entry,
            order: Some(order),
            subject: Subject::Notice(facts, Arc::clone(contact), partner, target),
            reversal: None,
            basket: None,
            basket_dates: BTreeMap::new(),
            to: Person::default(),
        })
    }

    /// Blocks like `render`.
    pub fn notice(&self, context: &RenderContext, with_files: bool) -> Option<onsale_post::Notice> {
        let Subject::Notice(facts, ..) = &self.subject else {
            return None;
        };
        let format = if with_files { Format::Email } else { Format::Text };
        Some(notices::write(facts, context, &self.to, format))
    }

    /// Decrypts the personal data that the message needs.
    pub fn decrypt(&mut self, decryptor: &Decryptor) -> Result<(), Rejection> {
        self.to = match &mut self.subject {
            Subject::Order(stored) | Subject::Paper(stored) => {
                stored.decrypt_holders(decryptor)?;
                decryptor.decrypt(stored.contact.as_ref())?
            }
            Subject::Notice(facts, contact, ..) => {
                facts.decrypt(decryptor)?;
                decryptor.decrypt(Some(contact))?
            }
            Subject::Invoice(invoice) => invoice.decrypt(decryptor)?,
            Subject::Posting(_) => Person::default(),
        };
        Ok(())
    }

    /// Renews the link in the decrypted contact, if it leads to Onsale's own shop. A reminder to renew a membership
    /// leads to the page that sells it. Tickets for an online event also get their link for joining.
    pub fn renew_link(&mut self, shop: Option<&OwnShop>, router: &ClusterRouter, event_id: SaleId) {
        if let (Some(shop), &Subject::Notice(_, _, partner, target)) = (shop, &self.subject) {
            let target = LinkTarget { event_id, ..target };
            let stored = &self.to.order_url;
            let is_reminder = matches!(self.entry.topic, OutboxTopic::MembershipEnding { .. });
            let to_renew = is_reminder.then(|| shop.purchase_link(router, stored, partner, event_id)).flatten();
            if let Some(link) = to_renew.or_else(|| shop.link(router, stored, partner, target)) {
                self.to.order_url = link;
            }
        }
        if let (Some(shop), Subject::Notice(facts, _, partner, _)) = (shop, &mut self.subject)
            && let Some(joiner) = &facts.online.joiner
        {
            facts.online.link = shop.join_link(router, &self.to.order_url, *partner, event_id, joiner);
        }
    }

    /// Returns the order, partner and time of a notice that may bring a buyer an invoice or a credit note.
    pub(crate) fn billed_order(&self) -> Option<(OrderId, PartnerId, u64)> {
        let Subject::Notice(_, contact, partner, _) = &self.subject else {
            return None;
        };
        let order = match self.entry.topic {
            OutboxTopic::Addressed { .. } | OutboxTopic::Reversed { .. } => self.order?,
            OutboxTopic::SlowPayment { order, .. } => OrderId(u128::from_be_bytes(order)),
            _ => return None,
        };
        (contact.tags.invoice_to != 0).then_some((order, *partner, self.entry.at_ms))
    }

    /// Returns the order, if the message confirms a purchase to its buyer.
    pub(crate) fn confirmed_order(&self) -> Option<OrderId> {
        let is_purchase = matches!(&self.subject, Subject::Notice(facts, ..) if facts.occasion.is_checkout());
        self.order.filter(|_| is_purchase)
    }

    /// Returns the order that the message is about, even if it goes to the recipient of a gift.
    pub fn order(&self) -> Option<OrderId> {
        self.order
    }

    /// Renders the message. For an email, this draws the barcodes and the PDF, so call it on a thread that may block.
    pub fn render(
        &self,
        context: &RenderContext,
        destination: &DestinationConfig,
        previous_sequence: u32,
    ) -> Notification {
        let (contact, mut notice) = (&self.to, None);
        let mut data = match &self.subject {
            Subject::Posting(posting) => posting.clone(),
            Subject::Order(stored) => {
                stored.with_reference(json!(stored.details(context.event_id, &context.map, None)))
            }
            Subject::Paper(stored) => paper(stored, context, contact),
            Subject::Invoice(invoice) => invoice.data(contact, context),
            Subject::Notice(facts, ..) => {
                let content = notice.insert(notices::write(facts, context, contact, format_for(destination)));
                json!({ "name": content.name, "to": content.to })
            }
        };
        data["event_id"] = context.event_id.0.into();
        if let OutboxTopic::Returned { amount, credit } = self.entry.topic
            && destination.carries != PayloadKind::Invoices
        {
            (data["amount"], data["credit"]) = (amount.into(), credit.into());
        }
        if let Some((reversal, by_counter)) = &self.reversal {
            reversals::describe(&mut data, reversal);
            if *by_counter > 0 {
                data["refund"]["seller"] = (reversal.by_partner - by_counter).into();
                data["refund"]["counter"] = (*by_counter).into();
            }
        }
        let id_suffix = if self.has_stable_id { fingerprint(self.entry, self.order) } else { context.resets };
        Notification {
            id: format!("{}-{}-{id_suffix}-{}", destination.name, context.event_id, self.sequence),
            kind: format!("onsale.{}", self.kind()),
            source: format!("/v1/events/{}", context.event_id),
            subject: self.order.map(|order| id_text(order.0)).unwrap_or_default(),
            at_ms: self.entry.at_ms,
            sequence: self.sequence.into(),
            previous: previous_sequence.into(),
            data,
            notice,
        }
    }

    /// Returns the type of the message, without `onsale.`.
    pub fn kind(&self) -> &'static str {
        if let Subject::Notice(facts, ..) = &self.subject
            && let Some(kind) = facts.occasion.email_only_kind()
        {
            return kind;
        }
        match (&self.subject, self.entry.topic) {
            (Subject::Paper(_), _) => "paper.requested",
            (Subject::Invoice(invoice), _) => invoice.kind(),
            (_, OutboxTopic::Invoiced { .. }) => "invoice.requested",
            (_, OutboxTopic::Placed | OutboxTopic::Addressed { .. }) => "order.placed",
            (_, OutboxTopic::Reissued | OutboxTopic::CodeChanged { .. }) => "order.reissued",
            (_, OutboxTopic::Returned { .. } | OutboxTopic::Reversed { .. }) => "order.returned",
            (_, OutboxTopic::PaymentChanged) => "order.payment_changed",
            (_, OutboxTopic::SlowPayment { .. } | OutboxTopic::ExchangeFailed { .. }) => "payment.updated",
            (_, OutboxTopic::Given { .. }) => "ticket.given",
            (_, OutboxTopic::GiftPassedOn { .. }) => "ticket.passed_on",
            (_, OutboxTopic::GiftCameBack { .. }) => "ticket.given_back",
            (_, OutboxTopic::GiftCardSent { .. }) => "gift_card.sent",
            (_, OutboxTopic::HolderNamed { .. }) => "ticket.named",
            (_, OutboxTopic::RenewalInvited) => "season.renewal_offered",
            (_, OutboxTopic::MembershipEnding { .. }) => "membership.ending",
            (_, OutboxTopic::TicketsChanged | OutboxTopic::GiftChanged { .. }) => "ticket.changed",
            (_, OutboxTopic::GroupComplete) => "order.group_complete",
            (_, OutboxTopic::GoodsWithdrawn) => "order.goods_withdrawn",
            (_, OutboxTopic::PassShortened) => "ticket.day_cancelled",
            (_, OutboxTopic::WaitlistJoined) => "visitor.waitlisted",
            (_, OutboxTopic::EventMoved | OutboxTopic::GiftMoved { .. }) => "event.moved",
            (_, OutboxTopic::EventCancelled | OutboxTopic::GiftCancelled { .. }) => "event.cancelled",
            (_, OutboxTopic::Reminder) => "event.opening_soon",
            (_, OutboxTopic::Admitted { .. }) => "visitor.admitted",
            (_, OutboxTopic::AvailableAgain { .. } | OutboxTopic::ResaleReserved { .. }) => "event.available_again",
            (_, OutboxTopic::Posting) => "books.posted",
        }
    }
}

/// Returns whether the first event of a season ticket sends this message for all of its events.
fn is_sent_by_first_event(sale: &Sale, order: OrderId, entry: OutboxEntry) -> bool {
    let is_later_part =
        sale.season(order).is_some_and(|it| !it.is_coordinator() && it.standing != SeasonStatus::Unsold);
    is_later_part
        && match entry.topic {
            OutboxTopic::HolderNamed { .. } => true,
            OutboxTopic::Addressed { .. } => {
                let placed_at_ms = sale.order(order).map(|it| it.placed_at_ms);
                placed_at_ms == Some(entry.at_ms) && !sale.is_rotating_only(order)
            }
            _ => false,
        }
}

/// Returns the contact that an email or SMS goes to, and the partner that gave it.
fn recipient(sale: &Sale, entry: OutboxEntry, order: Option<OrderId>) -> Option<(PartnerId, &Arc<Envelope>)> {
    let contact = match entry.topic {
        OutboxTopic::Reminder => sale.reminder(entry.subject)?,
        topic if topic.is_for_guest() => sale.guest(entry)?,
        _ => return Some((sale.order(order?)?.partner, sale.contact(order?)?)),
    };
    Some((contact.partner, &contact.envelope))
}

fn link_target(sale: &Sale, entry: OutboxEntry, order: Option<OrderId>) -> LinkTarget {
    let (order, gift) = match entry.topic {
        OutboxTopic::SlowPayment { order, .. } => (Some(OrderId(u128::from_be_bytes(order))), None),
        // The link to a place on the waiting list names its ID.
        OutboxTopic::AvailableAgain { .. } | OutboxTopic::ResaleReserved { .. } | OutboxTopic::WaitlistJoined => {
            let place = sale.waitlist_places().find(|it| it.party.visitor == entry.subject);
            (place.map(|it| OrderId(it.party.id.0)), None)
        }
        OutboxTopic::GiftCameBack { .. } => (order, None),
        OutboxTopic::Given { place, .. }
        | OutboxTopic::GiftMoved { place }
        | OutboxTopic::GiftChanged { place }
        | OutboxTopic::GiftCancelled { place }
        | OutboxTopic::GiftPassedOn { place, .. } => (order, Some(place)),
        topic => (order.filter(|_| !topic.is_for_guest()), None),
    };
    LinkTarget {
        order_id: order.map(|order| order.0.to_be_bytes()),
        email_changes: order.and_then(|order| sale.after_sale_record(order)).map_or(0, |record| record.email_changes),
        gift_place: gift.map(|place| u32::from(place) + 1),
        ..LinkTarget::default()
    }
}

pub(crate) fn format_for(destination: &DestinationConfig) -> Format {
    match destination.to.split(':').next() {
        _ if destination.service == Some(onsale_post::SmsService::Aliyun) => Format::SmsTemplate,
        _ if destination.carries == PayloadKind::Sms => Format::Sms,
        Some("file" | "http" | "https") => Format::Text,
        _ => Format::Email,
    }
}

/// Returns a ledger posting. A partner gets only the legs of its own account.
fn posting(sale: &Sale, number: u32, only_partner: Option<PartnerId>) -> Option<Value> {
    let mut posting = ledger::posting(sale.ledger(), number)?;
    posting.at = time_text(sale.date_of(sale.ledger().posting(number)?.at_ms));
    if let Some(partner) = only_partner {
        let account = format!("partner:{}", partner.0);
        posting.legs.retain(|leg| leg.account == account);
    }
    (!posting.legs.is_empty()).then(|| json!(posting))
}

fn paper(stored: &WholeOrder, context: &RenderContext, contact: &Person) -> Value {
    let details = stored.details(context.event_id, &context.map, context.key.as_ref());
    let mut data = stored.with_reference(json!(details));
    data["event"] = event_json(&context.performance, &contact.language);
    (data["name"], data["to"]) = (contact.name.clone().into(), contact.paper_to.clone().into());
    for (index, item) in stored.tickets.iter().enumerate() {
        data["tickets"][index]["seat"] = context.seat_label(&item.ticket, &contact.language).into();
    }
    data
}
