//! Converts `AfterSaleService` requests to commands. A *deal* is an exchange, a resale or a purchase with a voucher. A
//! *place* is a ticket's position in its order.

use onsale_core::ids::{BuyerId, HoldId, OrderId, SaleId};
use onsale_core::orders::Deal;
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::{ShortString, TICKETS_MAX};
use onsale_core::ticket::TicketNumber;
use onsale_domain::command::{Command, Service};
use onsale_domain::exchanges::make_deal::{MakeDeal, Payer};
use onsale_domain::sale::after_sale::{TEXT_MAX, voucher_key};
use onsale_proto::channel::v1 as pb;
use onsale_proto::channel::v1::make_deal_request::Deal as DealKind;
use onsale_proto::channel::v1::{
    AskReminderRequest, DescribeOrderRequest, DescribeTicketRequest, GiveTicketRequest, JoinGroupRequest,
    MakeDealRequest, OfferTicketRequest, ReturnTicketsRequest,
};
use onsale_tickets::TicketId;

use super::{CommandBuffers, HasPersonalData as _, ToRecord, Violations};

impl Violations {
    /// Converts a ticket's one-based position in its order to an index.
    pub fn ticket_index(&mut self, field: &str, place: u32) -> u16 {
        let index = u16::try_from(place).ok().and_then(|it| it.checked_sub(1));
        if index.is_none() {
            self.add(field, "must be the ticket's position in its order, counted from 1");
        }
        index.unwrap_or(0)
    }

    pub fn places(&mut self, field: &str, places: &[u32]) -> Vec<u16> {
        let to_index = |place: &u32| u16::try_from(*place).ok()?.checked_sub(1);
        let indexes: Option<Vec<u16>> = places.iter().map(to_index).collect();
        if indexes.is_none() || places.len() > TICKETS_MAX {
            self.add(field, "must list at most 1,000 positions of tickets in their order, counted from 1");
        }
        indexes.unwrap_or_default()
    }

    fn typed_ticket(&mut self, field: &str, event_id: SaleId, text: &str) -> TicketNumber {
        TicketId::parse_display_number(event_id, text).unwrap_or_else(|_| {
            self.add(field, "must be a ticket number of this event, such as 1042-3");
            TicketNumber::default()
        })
    }

    pub fn ticket(&mut self, field: &str, text: &str) -> TicketNumber {
        TicketId::read_short(text).unwrap_or_else(|| {
            self.add(field, "must be a ticket number, such as 1042-3");
            TicketNumber::default()
        })
    }

    /// Returns the deal, the ID of its hold if it needs one, and the buyer's ID, which is 0 except for a resale.
    pub fn deal(
        &mut self,
        request: Option<&DealKind>,
        event_id: SaleId,
        hold_field: &str,
        hold_id: &[u8],
    ) -> (Deal, Option<u128>, u128) {
        let (hold, buyer) = match request {
            Some(DealKind::Resale(resale)) => (None, self.buyer("resale.buyer", &resale.buyer)),
            Some(DealKind::Exchange(old)) if !old.seats.is_empty() => {
                if !hold_id.is_empty() {
                    self.add("exchange.seats", "cannot be combined with a hold: leave one of the two empty");
                }
                (None, 0)
            }
            _ => (Some(self.uuid(hold_field, hold_id)), 0),
        };
        let deal = match request {
            Some(DealKind::Exchange(request)) => self.exchange(request),
            Some(DealKind::Resale(resale)) => Deal::Resale {
                ticket: self.typed_ticket("resale.ticket", event_id, &resale.ticket),
                price: resale.price,
            },
            Some(DealKind::Voucher(code)) => Deal::Voucher { key: voucher_key(code) },
            None => {
                self.add("deal", "must be an exchange, a voucher or a resale");
                Deal::Voucher { key: 0 }
            }
        };
        (deal, hold, buyer)
    }

    fn exchange(&mut self, request: &pb::Exchange) -> Deal {
        let old = OrderId(self.uuid("exchange.order_id", &request.order_id));
        let places = self.places("exchange.places", &request.places);
        if request.seats.is_empty() {
            return Deal::Exchange { old, places };
        }
        // One run over the limit is enough for the sale to reject the command.
        let runs = request.seats.iter().take(TICKETS_MAX + 1);
        let seats = runs.map(|run| onsale_core::outcome::SeatRun {
            section: self.section("exchange.seats", run.section),
            count: self.quantity("exchange.seats", run.count),
            first: run.first,
        });
        Deal::Move { old, places, seats: seats.collect() }
    }

    /// Reads one trimmed line of text.
    pub fn text_line(&mut self, field: &str, text: &str) -> String {
        let text = text.trim();
        if text.len() > TEXT_MAX || text.contains(onsale_units::text::is_forbidden) {
            self.add(field, format!("must be at most {TEXT_MAX} bytes, without control characters"));
        }
        text.to_owned()
    }
}

/// Implements `ToRecord` for a message that names an event, a key and an order.
macro_rules! order_request {
    ($message:ty, |$request:ident, $violations:ident, $order:ident| $service:expr) => {
        impl ToRecord for $message {
            event_and_key!();

            fn command<'a>(&'a self, _: u128, $violations: &mut Violations, _: &'a mut CommandBuffers) -> Command<'a> {
                let ($request, $order) = (self, OrderId($violations.uuid("order_id", &self.order_id)));
                Command::from($service)
            }
        }
    };
}

order_request!(ReturnTicketsRequest, |request, violations, order| {
    Service::ReturnTickets {
        order,
        places: violations.places("places", &request.places),
        refund_least: request.refund_least,
    }
});
order_request!(GiveTicketRequest, |request, violations, order| {
    Service::GiveTicket {
        order,
        place: violations.ticket_index("place", request.place),
        holder: request.blank_envelope(violations),
    }
});
order_request!(pb::RecallGiftRequest, |request, violations, order| {
    Service::EndGift {
        order,
        place: violations.ticket_index("place", request.place),
        gift: request.gift_id,
        by_giver: true,
    }
});
order_request!(pb::GiveBackGiftRequest, |request, violations, order| {
    Service::EndGift {
        order,
        place: violations.ticket_index("place", request.place),
        gift: request.gift_id,
        by_giver: false,
    }
});
order_request!(OfferTicketRequest, |request, violations, order| {
    Service::OfferTicket { order, place: violations.ticket_index("place", request.place), price: request.price }
});
order_request!(DescribeTicketRequest, |request, violations, order| {
    Service::DescribeTicket {
        order,
        place: violations.ticket_index("place", request.place),
        holder: request.blank_envelope(violations),
        medium: request.medium.as_ref().map(|text| violations.text_line("medium", text)),
        by_staff: false,
    }
});
order_request!(JoinGroupRequest, |request, violations, order| {
    Service::JoinGroup { order, name: violations.text_line("group", &request.group) }
});
order_request!(DescribeOrderRequest, |request, violations, order| {
    Service::DescribeOrder {
        order,
        contact: request.blank_envelope(violations),
        referral: onsale_prices::lowercase_non_ascii(&violations.text_line("referral", &request.referral)),
    }
});

impl ToRecord for AskReminderRequest {
    fn event_id(&self) -> SaleId {
        SaleId(self.event_id)
    }

    fn key(&self) -> Option<&[u8]> {
        None
    }

    fn command<'a>(&'a self, _: u128, violations: &mut Violations, _: &'a mut CommandBuffers) -> Command<'a> {
        let contact = self.blank_envelope(violations).unwrap_or_default();
        Command::from(Service::AskReminder { contact })
    }
}

impl ToRecord for MakeDealRequest {
    fn voucher(&self) -> Option<&str> {
        match &self.deal {
            Some(DealKind::Voucher(code)) => Some(code),
            _ => None,
        }
    }

    fn event_id(&self) -> SaleId {
        SaleId(self.order.as_ref().map_or(0, |order| order.event_id))
    }

    fn key(&self) -> Option<&[u8]> {
        Some(self.order.as_ref().map_or(&[], |order| &order.idempotency_key))
    }

    fn command<'a>(&'a self, key: u128, violations: &mut Violations, _: &'a mut CommandBuffers) -> Command<'a> {
        let new_order = self.order.clone().unwrap_or_default();
        let order = OrderId(violations.uuid_or("order.order_id", &new_order.order_id, key));
        let (deal, hold, buyer) =
            violations.deal(self.deal.as_ref(), SaleId(new_order.event_id), "order.hold_id", &new_order.hold_id);
        let reference = PaymentReference::new(self.payment_reference.as_bytes()).unwrap_or_else(|| {
            violations.add("payment_reference", onsale_units::message!("order.bytes", 255));
            PaymentReference::default()
        });
        let provider = ShortString::new(&new_order.provider).unwrap_or_default();
        // With a payment reference, the partner has collected the money. Otherwise a provider does, within the quoted
        // amounts if the request has any.
        let is_quoted = self.total_max.is_some() || self.refund_least != 0;
        let payer = if !self.payment_reference.is_empty() {
            if is_quoted {
                violations
                    .add("payment_reference", "cannot be combined with total_max or refund_least: use collected_most");
            }
            Payer::Partner { reference, most: self.collected_most }
        } else if is_quoted {
            Payer::Quoted { provider, most: self.total_max.unwrap_or(i64::MAX), refund_least: self.refund_least }
        } else {
            Payer::Provider { provider }
        };
        let ask = MakeDeal { order, hold: HoldId(hold.unwrap_or(order.0)), buyer: BuyerId(buyer), deal, payer };
        Command::from(Service::MakeDeal { params: ask })
    }
}
