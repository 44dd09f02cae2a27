//! Builds an order's receipt: the amounts paid less refunds, with tax by rate as on an invoice.

use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operations::box_office::orders::{
    GetReceipt, OrderReceipt, ReceiptLine, ReceiptParty, ReceiptPayment, ReceiptTax,
};
use onsale_api::operations::money::till::PaymentMethod;
use onsale_api::problem::Problem;
use onsale_api::text::time_text;
use onsale_core::ids::{OrderId, SeatRef};
use onsale_core::price::List;
use onsale_core::rejection::Rejection;
use onsale_core::ticket::TicketNumber;
use onsale_domain::Sale;
use onsale_domain::money::Creditor;
use onsale_domain::money::invoicing::{InvoiceItem, InvoiceLine};
use onsale_domain::orders::till::{Method, Purpose, TillEntry};
use onsale_domain::orders::vault::DisclosureKind;
use onsale_engine::profile::Profile;
use onsale_engine::seat_names::ticket_seat_name;
use onsale_proto::channel::v1::SeatMap;
use onsale_tickets::TicketId;

use crate::BoxOfficeAdmin;

const DAY_MS: u64 = 86_400_000;

pub(crate) fn routes(routes: &mut Routes<'_, BoxOfficeAdmin>) {
    routes.add(BoxOfficeAdmin::get_receipt);
}

impl BoxOfficeAdmin {
    async fn get_receipt(
        &self,
        _: &Call,
        GetReceipt { event_id, order_id: order }: GetReceipt,
    ) -> Answer<OrderReceipt> {
        let seats = self.node.seat_names(&self.node.leading_replica(event_id)?).await?;
        let read = self.node.query(event_id, move |sale, _| {
            let billed = sale.contact(order).filter(|it| it.tags.invoice_to != 0);
            Some((build_receipt(sale, order, &seats)?, billed.cloned()))
        });
        let (mut receipt, billed) = read.await?.ok_or_else(|| Problem::rejected(Rejection::UnknownOrder))?;
        if billed.is_some() {
            let person = self.node.decryptor(event_id).decrypt(billed.as_ref()).map_err(Problem::rejected)?;
            self.node.audit_read(event_id, DisclosureKind::Order).await?;
            receipt.customer =
                Some(ReceiptParty { name: person.name, address: person.invoice_to, vat_number: person.vat_number });
        }
        let profile = Profile::listed(&self.node.map(), &self.node.event_entry(event_id)?.organiser);
        receipt.seller = ReceiptParty { name: profile.name, address: profile.address, vat_number: profile.vat_number };
        Ok(receipt)
    }
}

/// Returns whether a till entry is the value of tickets traded in during an exchange, rather than money.
pub(crate) fn is_credit(entry: &TillEntry) -> bool {
    matches!((entry.purpose, entry.tender.method), (Purpose::Exchange, Method::Other))
}

fn build_receipt(sale: &Sale, order: OrderId, seats: &SeatMap) -> Option<OrderReceipt> {
    let number = sale.printed_number(order)?;
    let (amounts, pricing) = (sale.paid_amounts(order), sale.price_of_order(order));
    let list = pricing.as_ref().map(|priced| &priced.price_list.list);
    let lines = (amounts.lines.iter()).filter_map(|line| receipt_line(sale, list, seats, number - 1, line));
    let rates = amounts.by_rate().into_iter();
    let taxes = rates.map(|(tax_ppm, it)| ReceiptTax { tax_ppm, net: it.gross - it.tax, tax: it.tax });
    let payments = sale.till_entries(order).map(|entry| ReceiptPayment {
        at: time_text(sale.date_of(entry.at_ms)),
        method: entry.tender.method.into(),
        amount: entry.amount,
        tendered: entry.tender.tendered,
        is_credit: is_credit(entry),
    });
    let placed_at_ms = sale.date_of(sale.order(order)?.placed_at_ms);
    let credit = sale.exchanged_from(order).map(|(_, amount)| ReceiptPayment {
        at: time_text(placed_at_ms),
        method: PaymentMethod::Other,
        amount,
        tendered: 0,
        is_credit: true,
    });
    let payments = credit.into_iter().chain(payments).chain(refunded_elsewhere(sale, order));
    let cards = sale.gift_card_amounts(order);
    Some(OrderReceipt {
        number,
        placed_at: time_text(placed_at_ms),
        currency: list.map(|list| list.currency.clone()).unwrap_or_default(),
        decimals: list.map_or(0, |list| list.decimals),
        lines_include_tax: !amounts.is_net,
        lines: lines.collect(),
        taxes: taxes.collect(),
        total: amounts.total(),
        payments: payments.filter(|payment| payment.amount != 0).collect(),
        paid_by_gift_cards: cards.paid,
        refunded_to_gift_cards: cards.refunded,
        refund_owed: sale.debt(Creditor::Buyer { order }),
        ..OrderReceipt::default()
    })
}

/// Sums the refunds of a counter sale that were paid by other means than a till, dated at the last refund.
fn refunded_elsewhere(sale: &Sale, order: OrderId) -> Option<ReceiptPayment> {
    // An order without till entries was not handled at a counter.
    sale.till_entries(order).next()?;
    let mut refunds = sale.partner_cash_flows(order);
    refunds.retain(|(_, amount)| *amount < 0);
    let refunded: i64 = refunds.iter().map(|(_, amount)| amount).sum();
    let paid_out: i64 = sale.till_entries(order).map(|it| it.amount.min(0)).sum();
    Some(ReceiptPayment {
        at: time_text(sale.date_of(refunds.last()?.0)),
        method: PaymentMethod::Other,
        // Refunds are negative. Leave out the part that a till paid, and the part that is still owed.
        amount: (refunded - paid_out + sale.debt(Creditor::Buyer { order })).min(0),
        tendered: 0,
        is_credit: false,
    })
}

/// Converts an invoice line, or returns `None` for a tax line. `order` is the order's number, counted from 0.
fn receipt_line(
    sale: &Sale,
    list: Option<&List>,
    seats: &SeatMap,
    order: u32,
    line: &InvoiceLine,
) -> Option<ReceiptLine> {
    let mut row = ReceiptLine { amount: line.amount, tax_ppm: line.rate_ppm, ..ReceiptLine::default() };
    row.kind = match line.item {
        InvoiceItem::Ticket { place, kind, section, seat, last_section } => {
            let ticket_type = list.and_then(|list| list.types.get(usize::from(kind?)));
            if let Some(kind) = ticket_type {
                row.names.insert(String::new(), kind.id.clone());
                row.names.extend(kind.names.iter().cloned());
            }
            let type_id = ticket_type.map_or("", |it| it.id.as_str());
            // Only a card has times of its own, and looking up each ticket of a large order is slow.
            let is_card = sale.membership_plan().is_some();
            let times = match is_card.then(|| sale.ticket(TicketNumber { order, place })) {
                Some(Ok(card)) => sale.describe(&card).times,
                _ => sale.describe_place(section, Some(type_id)).times,
            };
            row.starts_at = times.starts_ms.map(time_text);
            row.time_zone = times.own_zone().map(str::to_owned);
            row.is_undated = times.is_undated;
            let (_, until_ms) = times.validity();
            let starts_ms = times.starts_ms.unwrap_or(sale.section_starts_ms(section));
            row.valid_until = (until_ms > starts_ms + DAY_MS).then(|| time_text(until_ms));
            row.ticket = TicketId::short(TicketNumber { order, place });
            row.place = ticket_seat_name(seats, SeatRef { section, seat }, last_section);
            "ticket"
        }
        InvoiceItem::Fee { index } => {
            let fee = list.and_then(|list| list.fees.get(usize::from(index)));
            row.names.extend(fee.map(|fee| (String::new(), fee.name.clone())));
            "fee"
        }
        InvoiceItem::Retained => "retained",
        InvoiceItem::ResalePremium => "resale_premium",
        InvoiceItem::Unitemised => "other",
        InvoiceItem::Tax => return None,
    };
    Some(row)
}
