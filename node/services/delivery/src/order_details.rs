//! A snapshot of an order and its tickets. It is copied from the sale in one read, and decrypted and formatted outside
//! the sale's actor.

use std::sync::Arc;

use onsale_api::prices::price_message;
use onsale_api::responses::{self, CaseReceipt, CaseReversal, CaseTicket, NamedAmount};
use onsale_api::text::{id_text, time_text};
use onsale_core::ids::{OrderId, SaleId, SeatRef};
use onsale_core::order::{Order, OrderState};
use onsale_core::rejection::Rejection;
use onsale_core::ticket::Ticket;
use onsale_domain::Sale;
use onsale_domain::event::PriceWithList;
use onsale_domain::money::Creditor;
use onsale_domain::money::gift_cards::CardAmounts;
use onsale_domain::orders::ticket_numbers::NumberEnding;
use onsale_domain::orders::vault::Envelope;
use onsale_domain::sale::after_sale::{AfterSaleRecord, ReversalReason};
use onsale_domain::tickets::description::Description;
use onsale_engine::privacy::Decryptor;
use onsale_engine::seat_names::{place_name, ticket_seat_name};
use onsale_proto::channel::v1::SeatMap;
use onsale_tickets::bundle::Listed;
use onsale_tickets::{EventKey, TicketId};
use serde_json::Value;

pub struct WholeOrder {
    pub order: Order,
    /// The order's after-sale record: its returns, exchanges and receipts.
    pub after_sale: AfterSaleRecord,
    pub contact: Option<Arc<Envelope>>,
    pub priced: Option<PriceWithList>,
    pub tickets: Vec<WholeTicket>,
    /// The note of each reversal.
    pub notes: Vec<Option<Arc<Envelope>>>,
    is_disputed: bool,
    /// The amount that its payment provider still has to refund.
    refund_due: i64,
    refunded: i64,
    gift_cards: CardAmounts,
    /// The refund that its seller has yet to pay.
    refund_owed: i64,
    /// The money that was retained when tickets were removed from the order.
    kept: i64,
    refundable: i64,
    /// The amount paid above face value in a resale.
    pub premium: i64,
    reference: Option<String>,
}

pub struct WholeTicket {
    pub ticket: Ticket,
    /// The ticket as a gate sees it. The holder's name is empty until `WholeOrder::decrypt_holders`.
    pub listed: Listed,
    holder: Option<Arc<Envelope>>,
    pub description: Description,
    /// Whether the buyer may see its barcode, because it is neither transferred nor offered for resale.
    pub is_buyers: bool,
    season_code: Option<String>,
    number_ending: NumberEnding,
    pub gift_card_code: Option<String>,
}

impl WholeTicket {
    pub fn typed_number(&self, event_id: SaleId) -> String {
        let Ticket { number, order, .. } = self.ticket;
        TicketId::current_number(event_id, number, order, self.number_ending)
    }

    pub fn is_printable(&self) -> bool {
        self.is_buyers && !self.listed.is_rotating_only
    }

    pub fn code(&self, key: &EventKey) -> String {
        let own = || key.code(TicketId::from(&self.ticket), self.ticket.kind.unwrap_or(0));
        self.season_code.clone().unwrap_or_else(own)
    }
}

impl WholeOrder {
    /// Adds the partner's reference, if there is one, to the data of a webhook.
    pub fn with_reference(&self, mut data: Value) -> Value {
        if let Some(reference) = &self.reference {
            data["reference"] = reference.as_str().into();
        }
        data
    }

    pub fn of(sale: &Sale, id: OrderId) -> Option<WholeOrder> {
        let order = sale.order(id)?;
        let tickets = sale.tickets(id).unwrap_or_default().into_iter().map(|ticket| WholeTicket {
            ticket,
            listed: Listed::of(sale, &ticket),
            season_code: sale.shown_season_code(&ticket),
            number_ending: sale.number_ending(ticket.number),
            gift_card_code: sale.sold_gift_card(&ticket).map(|(code, _)| code),
            holder: sale.holder(ticket.number).cloned(),
            description: sale.describe(&ticket),
            is_buyers: sale
                .ticket_record(ticket.number)
                .is_none_or(|record| !record.is_given && record.offer.is_none()),
        });
        let payment = onsale_actors::codec::payment::status(sale, id, order.partner).unwrap_or_default();
        Some(WholeOrder {
            order,
            after_sale: sale.after_sale_record(id).cloned().unwrap_or_default(),
            contact: sale.contact(id).cloned(),
            priced: sale.price_of_order(id),
            tickets: tickets.collect(),
            notes: sale.reversals(id).iter().map(|it| sale.vault().envelope(it.note).cloned()).collect(),
            is_disputed: sale.is_disputed(id),
            refund_due: payment.refund_due,
            refunded: payment.refunded,
            gift_cards: sale.gift_card_amounts(id),
            refund_owed: sale.debt(Creditor::Buyer { order: id }),
            reference: sale.order_reference(id).map(str::to_owned),
            kept: sale.retained_amount(id),
            refundable: sale.refundable(id).unwrap_or(0),
            premium: sale.premium(id),
        })
    }

    /// Decrypts the holders' names. Returns whether there are any.
    pub fn decrypt_holders(&mut self, decryptor: &Decryptor) -> Result<bool, Rejection> {
        for ticket in &mut self.tickets {
            ticket.listed.holder = decryptor.decrypt(ticket.holder.as_ref())?.name;
        }
        Ok(self.tickets.iter().any(|ticket| ticket.holder.is_some()))
    }

    /// Like `decrypt_holders`, but a membership card without a holder gets its member's name.
    pub fn decrypt_printed_names(&mut self, decryptor: &Decryptor) -> Result<bool, Rejection> {
        for ticket in &mut self.tickets {
            ticket.holder.clone_from(&ticket.description.holder);
        }
        self.decrypt_holders(decryptor)
    }

    /// Lists the order's refunds, voids and chargebacks, with the notes that only staff may read.
    pub fn reversals(&self, map: &SeatMap, decryptor: &Decryptor) -> Result<Vec<CaseReversal>, Rejection> {
        let reversals = self.after_sale.money.iter().flat_map(|money| &money.reversals);
        let rows = reversals.zip(&self.notes).map(|(reversal, note)| {
            let note = decryptor.decrypt(note.as_ref())?.note;
            let places = reversal.seats.iter().map(|&(section, seat)| place_name(map, SeatRef { section, seat }));
            Ok::<_, Rejection>(CaseReversal {
                at: time_text(reversal.at_ms),
                reason: reason_name(reversal.reason).into(),
                note,
                places: places.collect(),
                amount: reversal.amount(),
            })
        });
        rows.collect()
    }

    /// Returns the order without its reversals and the buyer's addresses. With a key, it includes the barcodes.
    pub fn details(&self, event_id: SaleId, map: &SeatMap, key: Option<&EventKey>) -> responses::Case {
        let WholeOrder { order, after_sale: record, .. } = self;
        let priced = self.priced.as_ref();
        let price = priced.map(|priced| price_message(priced, order.channel)).unwrap_or_default();
        let tickets = self.tickets.iter().enumerate().map(|(index, item)| {
            let kind = priced.and_then(|it| it.price_list.list.types.get(usize::from(item.ticket.kind?)));
            CaseTicket {
                number: TicketId::short(item.ticket.number),
                typed_number: item.typed_number(event_id),
                ticket_type: item.listed.kind.clone(),
                place: ticket_seat_name(map, item.ticket.place, item.ticket.last_section),
                price: price.tickets.get(index).map(|ticket| ticket.price),
                tax_ppm: kind.map(|kind| kind.tax_ppm),
                holder: item.listed.holder.clone(),
                is_blocked: item.listed.is_blocked,
                entries: item.listed.scans.iter().filter(|scan| !scan.exit).count() as u32,
                code: key.filter(|_| item.is_printable()).map(|key| item.code(key)),
            }
        });
        let fees = price.fees.iter().map(|fee| NamedAmount { name: fee.name.clone(), amount: fee.amount });
        let receipts = record.receipts.iter();
        let receipts = receipts.map(|(name, text)| CaseReceipt { destination: name.clone(), text: text.clone() });
        responses::Case {
            order_id: id_text(order.id.0),
            partner_id: order.partner.0,
            state: match order.state {
                OrderState::Cancelled => "cancelled",
                // `gone` lists the tickets that were removed from the order.
                OrderState::Paid if record.gone.is_empty() => "paid",
                OrderState::Paid => "partly returned",
            }
            .into(),
            payment_reference: String::from_utf8_lossy(order.payment.as_bytes()).into_owned(),
            currency: price.currency.clone(),
            total: price.total,
            tax: price.tax,
            fees: fees.collect(),
            returned: record.returned,
            refund_due: self.refund_due,
            refunded: self.refunded,
            paid_by_gift_cards: self.gift_cards.paid,
            refunded_to_gift_cards: self.gift_cards.refunded,
            refund_owed: self.refund_owed,
            kept: self.kept,
            refundable: self.refundable,
            resale_premium: self.premium,
            resale_profit: record.profit,
            is_disputed: self.is_disputed,
            tickets: tickets.collect(),
            receipts: receipts.collect(),
            reversals: None,
        }
    }
}

pub(crate) fn reason_name(reason: ReversalReason) -> &'static str {
    match reason {
        ReversalReason::Requested => "requested",
        ReversalReason::Withdrawn => "withdrawn",
        ReversalReason::Imposed => "imposed",
        ReversalReason::Goodwill => "goodwill",
        ReversalReason::Voided => "voided",
        ReversalReason::Dispute => "chargeback",
        ReversalReason::Unsold => "unsold",
    }
}
