//! An order with its tickets, taken from the sale in one look and put into words afterwards.

use std::sync::Arc;

use domain::after_sale::{Case, Creditor, ReversalReason};
use domain::ids::{OrderId, SeatRef};
use domain::order::{Order, OrderState};
use domain::rejection::Rejection;
use domain::sale::Priced;
use domain::vault::Envelope;
use domain::{Sale, Ticket};
use onsale_api::prices::price_message;
use onsale_api::text::id_text;
use onsale_api::timestamp;
use onsale_engine::privacy::Decryptor;
use onsale_engine::seat_names::{place_name, ticket_place};
use proto::channel::v1::SeatMap;
use serde_json::{Value, json};
use tickets::kit::Listed;
use tickets::{EventKey, TicketId};

pub struct WholeOrder {
    pub order: Order,
    pub case: Case,
    pub contact: Option<Arc<Envelope>>,
    pub priced: Option<Priced>,
    pub tickets: Vec<WholeTicket>,
    /// The note of each reversal.
    pub(crate) notes: Vec<Option<Arc<Envelope>>>,
    is_disputed: bool,
    /// The sums that its provider still has to refund, and has refunded.
    refunds: (i64, i64),
    /// The refund that its seller has yet to pay.
    refund_owed: i64,
    kept: i64,
    refundable: i64,
    /// The amount paid above face value in a resale.
    pub(crate) premium: i64,
}

pub struct WholeTicket {
    pub ticket: Ticket,
    /// Without the holder's name until `WholeOrder::open_holders`.
    pub listed: Listed,
    holder: Option<Arc<Envelope>>,
    /// It is neither given away nor on offer, so its code may be sent to the buyer.
    pub is_buyers: bool,
}

impl WholeTicket {
    pub(crate) fn is_printable(&self) -> bool {
        self.is_buyers && !self.listed.is_rotating_only
    }

    pub fn code(&self, key: &EventKey) -> String {
        key.code(TicketId::from(&self.ticket), self.ticket.kind.unwrap_or(0))
    }
}

impl WholeOrder {
    pub fn of(sale: &Sale, id: OrderId) -> Option<WholeOrder> {
        let order = sale.order(id)?;
        let tickets = sale
            .tickets(id)
            .into_iter()
            .flatten()
            .map(|ticket| WholeTicket {
                ticket,
                listed: Listed::of(sale, &ticket),
                holder: sale.holder(ticket.number).cloned(),
                is_buyers: sale
                    .stub(ticket.number)
                    .is_none_or(|stub| !stub.is_given && stub.offer.is_none()),
            });
        let payment = actors::codec::payment::told(sale, id, order.partner).unwrap_or_default();
        Some(WholeOrder {
            order,
            case: sale.case(id).cloned().unwrap_or_default(),
            contact: sale.contact(id).cloned(),
            priced: sale.price_of_order(id),
            tickets: tickets.collect(),
            notes: sale
                .reversals(id)
                .iter()
                .map(|it| sale.vault().envelope(it.note).cloned())
                .collect(),
            is_disputed: sale.is_disputed(id),
            refunds: (payment.refund_due, payment.refunded),
            refund_owed: sale.debt(Creditor::Buyer { order: id }),
            kept: sale.kept(id),
            refundable: sale.refundable(id).unwrap_or(0),
            premium: sale.premium(id),
        })
    }

    /// Fills in the holders' names. Returns whether there are any.
    pub fn open_holders(&mut self, sight: &Decryptor) -> Result<bool, Rejection> {
        for ticket in &mut self.tickets {
            ticket.listed.holder = sight.open(ticket.holder.as_ref())?.name;
        }
        Ok(self.tickets.iter().any(|ticket| ticket.holder.is_some()))
    }

    /// Lists what left the order, with the notes that only staff may read.
    pub(crate) fn reversals(&self, map: &SeatMap, sight: &Decryptor) -> Result<Value, Rejection> {
        let reversals = self.case.money.iter().flat_map(|money| &money.reversals);
        let rows = reversals.zip(&self.notes).map(|(reversal, note)| {
            let note = sight.open(note.as_ref())?.note;
            let seats = reversal.seats.iter();
            let places = seats.map(|&(section, seat)| place_name(map, SeatRef { section, seat }));
            Ok::<_, Rejection>(json!({
                "at": timestamp::show(reversal.at_ms as i64),
                "reason": reason_name(reversal.reason),
                "note": note,
                "places": places.collect::<Value>(),
                "amount": reversal.amount(),
            }))
        });
        rows.collect()
    }

    /// Writes the order without the buyer's addresses. With a key it has the codes that are the buyer's.
    pub fn json(&self, event_id: u64, map: &SeatMap, key: Option<&EventKey>) -> Value {
        let WholeOrder { order, case, .. } = self;
        let price = self
            .priced
            .as_ref()
            .map(|priced| price_message(priced, order.channel))
            .unwrap_or_default();
        let tickets = self.tickets.iter().enumerate().map(|(at, whole)| {
            let kind = self
                .priced
                .as_ref()
                .and_then(|priced| priced.by.list.types.get(usize::from(whole.ticket.kind?)));
            let mut ticket = json!({
                "number": TicketId::short(whole.ticket.number),
                "typed_number": TicketId::typed(event_id, whole.ticket.number, order.id),
                "ticket_type": whole.listed.kind,
                "place": ticket_place(map, whole.ticket.place, whole.ticket.last_section),
                "price": price.tickets.get(at).map(|ticket| ticket.price),
                "tax_ppm": kind.map(|kind| kind.tax_ppm),
                "holder": whole.listed.holder,
                "is_blocked": whole.listed.is_blocked,
                "entries": whole.listed.scans.iter().filter(|scan| !scan.exit).count(),
            });
            if let Some(key) = key.filter(|_| whole.is_printable()) {
                ticket["code"] = whole.code(key).into();
            }
            ticket
        });
        let fees = price
            .fees
            .iter()
            .map(|fee| json!({ "name": fee.name, "amount": fee.amount }));
        let receipts = case
            .receipts
            .iter()
            .map(|(name, text)| json!({ "destination": name, "text": text }));
        json!({
            "order_id": id_text(order.id.0),
            "partner_id": order.partner.0,
            "state": match order.state {
                OrderState::Cancelled => "cancelled",
                OrderState::Paid if case.gone.is_empty() => "paid",
                OrderState::Paid => "partly returned",
            },
            "payment_reference": String::from_utf8_lossy(order.payment.as_bytes()),
            "currency": price.currency,
            "total": price.total,
            "tax": price.tax,
            "fees": fees.collect::<Value>(),
            "returned": case.returned,
            "refund_due": self.refunds.0,
            "refunded": self.refunds.1,
            "refund_owed": self.refund_owed,
            "kept": self.kept,
            "refundable": self.refundable,
            "resale_premium": self.premium,
            "resale_profit": case.profit,
            "is_disputed": self.is_disputed,
            "tickets": tickets.collect::<Value>(),
            "receipts": receipts.collect::<Value>(),
        })
    }
}

pub(crate) fn reason_name(reason: ReversalReason) -> &'static str {
    match reason {
        ReversalReason::Requested => "requested",
        ReversalReason::Imposed => "imposed",
        ReversalReason::Goodwill => "goodwill",
        ReversalReason::Voided => "voided",
        ReversalReason::Dispute => "chargeback",
        ReversalReason::Unsold => "unsold",
    }
}
