//! Turns a sale's drafts into invoices and credit notes, with the current seller and labels. It does no network I/O.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

use onsale_api::privacy::Person;
use onsale_api::text::id_text;
use onsale_api::time_zone::Zone;
use onsale_core::ids::{OrderId, PartnerId, SaleId, SeatRef};
use onsale_core::orders::BankTransfer;
use onsale_core::rejection::Rejection;
use onsale_domain::Sale;
use onsale_domain::event::PriceWithList;
use onsale_domain::money::invoicing::archive::{History, Record};
use onsale_domain::money::invoicing::{
    Document, Draft, Heading, InvoiceItem, Issuer, Particulars, Seller, Sold, Source, customer_digest,
};
use onsale_domain::orders::vault::{Envelope, Tags};
use onsale_map::Map;
use onsale_proto::channel::v1::SeatMap;

use super::{event_copy, sold};
use crate::performance::Performance;
use crate::privacy::MasterKeyFile;
use crate::profile::Profile;

/// What composing needs to know about an order.
pub(super) struct OrderFacts {
    pub id: OrderId,
    /// The organiser's documents.
    pub filed: Vec<Record>,
    /// The number of documents in the event's copy.
    pub recorded: Option<usize>,
    pub partner: Option<PartnerId>,
    /// The documents that only the event has: those of a test, and those that the organiser has lost.
    missing: Vec<Record>,
    drafts: Vec<(Draft, BTreeMap<InvoiceItem, Sold>)>,
    price: Option<PriceWithList>,
    transfer: Option<(BankTransfer, i64)>,
    is_for_gift_cards: bool,
    is_for_goods: bool,
}

pub(super) struct Composer {
    pub organiser: SaleId,
    pub performance: Performance,
    pub master: Arc<MasterKeyFile>,
    pub seats: Arc<SeatMap>,
    /// The sections whose rows are tables.
    pub tables: Vec<u16>,
    pub seller: Seller,
    /// The seller's part of them, or `None` until the upgrade is finished.
    pub particulars: Option<Particulars>,
    /// The partners whose orders get their invoices from an invoicing service.
    pub invoiced_by_service: Vec<PartnerId>,
    pub zero_rate_reason: String,
    pub history: History,
    pub is_test: bool,
}

pub fn seller(map: &Map, organiser: &str) -> Seller {
    let Profile { name, address, vat_number, .. } = Profile::listed(map, organiser);
    Seller { name, address, vat_number }
}

/// Returns a date as the number YYYYMMDD.
pub fn day_number(date: jiff::civil::Date) -> u32 {
    date.year().max(0) as u32 * 10_000 + date.month() as u32 * 100 + date.day() as u32
}

/// Returns the ID of the document that follows `earlier` others. After a loss of data, a lost document may have had
/// that position, so the time of issue is added.
pub fn document_id(event_id: SaleId, order: OrderId, earlier: usize, draft: &Draft, history: History) -> String {
    let id = format!("{event_id}-{}-{}", id_text(order.0), earlier + 1);
    if draft.is_legacy || history == History::default() { id } else { format!("{id}.{}", draft.issued_at_ms) }
}

impl OrderFacts {
    pub fn read(
        sale: &Sale,
        id: OrderId,
        filed: Vec<Record>,
        replaces_receipt: bool,
        now_ms: u64,
        zone: &Zone,
    ) -> OrderFacts {
        let mut missing = event_copy(sale, id);
        missing.retain(|own| filed.iter().all(|it| it.document.number != own.document.number));
        let documents = Vec::from_iter(filed.iter().chain(&missing).map(|it| Arc::clone(&it.document)));
        let reissues = replaces_receipt && documents.last().is_some_and(|it| it.heading.is_receipt);
        let mut drafts = sale.invoice_drafts(id, &documents, reissues);
        let (mut price, now_ms) = (sale.price_of_order(id), sale.date_of(now_ms));
        for draft in &mut drafts {
            // The log time of an idle event may be days old.
            if reissues {
                draft.issued_at_ms = now_ms;
            }
            if let Source::Advance { hold } = draft.source {
                (draft.issued_at_ms, price) = (now_ms, sale.price_of_hold(hold));
            }
        }
        let drafts = Vec::from_iter(drafts.into_iter().map(|draft| {
            let lines = sold::describe(sale, id, &draft, price.as_ref(), zone);
            (draft, lines)
        }));
        OrderFacts {
            partner: sale.order(id).map(|it| it.partner).or_else(|| sale.payment(id).map(|it| it.partner)),
            recorded: sale.extensions().invoices.get(&id).map(|it| it.documents.len()),
            transfer: sale.payment(id).and_then(|payment| {
                let mut transfer = payment.transfer()?.clone();
                transfer.account = sale.account_to_pay(&transfer);
                Some((transfer, payment.money.amount))
            }),
            is_for_gift_cards: sale.sells_gift_cards(),
            is_for_goods: sale.goods_terms().is_some(),
            id,
            filed,
            missing,
            drafts,
            price,
        }
    }
}

impl Composer {
    /// Returns the organiser's documents of an order, followed by those that it lacks.
    pub fn complete(&self, order: &OrderFacts) -> Result<Vec<Record>, Rejection> {
        let mut records = order.filed.clone();
        for record in &order.missing {
            let (customer, _) = self.customer(record.customer.as_ref())?;
            records.push(Record { customer, ..record.clone() });
        }
        let issues_invoices = self.seller.is_complete() && self.issuer(order) == Issuer::Onsale;
        for (draft, sold) in &order.drafts {
            // Skip an invoice before payment if it would be a receipt.
            if issues_invoices || !matches!(draft.source, Source::Advance { .. }) {
                records.push(self.compose(order, draft, sold, &records)?);
            }
        }
        Ok(records)
    }

    fn issuer(&self, order: &OrderFacts) -> Issuer {
        let has_service = order.partner.is_some_and(|it| self.invoiced_by_service.contains(&it));
        if has_service { Issuer::Service } else { Issuer::Onsale }
    }

    fn compose(
        &self,
        order: &OrderFacts,
        draft: &Draft,
        sold: &BTreeMap<InvoiceItem, Sold>,
        earlier: &[Record],
    ) -> Result<Record, Rejection> {
        let invoice = earlier.last().filter(|_| draft.is_credit_note);
        // The event may have erased a customer whom the organiser still has.
        let (customer, digest, language) = match (&draft.customer, earlier.last()) {
            (None, Some(last)) => {
                (last.customer.clone(), last.document.customer, last.document.heading.language.clone())
            }
            (contact, _) => {
                let (customer, language) = self.customer(contact.as_ref())?;
                (customer, contact.as_ref().map_or(0, |it| customer_digest(order.id, it)), language)
            }
        };
        let mut labels = BTreeMap::new();
        for line in &draft.amounts.lines {
            let mut known = earlier.iter().rev().filter(|_| draft.is_credit_note);
            let known = known.find_map(|it| it.document.labels.get(&line.item).cloned());
            let label = known.or_else(|| self.label(order, line.item, &language));
            labels.extend(label.map(|text| (line.item, text)));
        }
        let event_id = self.performance.event_id;
        let id = document_id(event_id, order.id, earlier.len(), draft, self.history);
        // An empty number is filled in by the organiser.
        let number = if draft.is_legacy {
            id.clone()
        } else if self.is_test {
            format!("TEST-{}", earlier.len() + 1)
        } else {
            String::new()
        };
        let heading = invoice.map_or_else(|| self.heading(order, draft, language), |it| it.document.heading.clone());
        let zone = Zone::find(&heading.time_zone).unwrap_or_default();
        let particulars = self.particulars.as_ref().filter(|_| !draft.is_legacy).map(|current| {
            // A credit note has the issuer, the seller and the products of its invoice.
            let inherited = invoice.and_then(|it| it.document.particulars.as_ref());
            let sold = sold.iter().map(|(item, now)| {
                let mut known = earlier.iter().rev().filter(|_| draft.is_credit_note);
                (*item, known.find_map(|it| it.document.sold(*item)).map_or(*now, |it| Sold { discount: 0, ..it }))
            });
            Particulars {
                issuer: invoice.map_or_else(|| self.issuer(order), |it| it.document.issuer()),
                sold: sold.collect(),
                ..inherited.unwrap_or(current).clone()
            }
        });
        let document = Document {
            particulars,
            id,
            number,
            day: day_number(zone.civil(draft.issued_at_ms as i64).date()),
            customer: digest,
            heading,
            labels,
            transfer: order.transfer.clone().filter(|_| matches!(draft.source, Source::Advance { .. })),
            ..draft.document(event_id, order.id)
        };
        Ok(Record { document: Arc::new(document), refers_to: String::new(), customer })
    }

    fn heading(&self, order: &OrderFacts, draft: &Draft, language: String) -> Heading {
        let list = order.price.as_ref().map(|it| &it.price_list.list);
        let has_zero_rate = !order.is_for_gift_cards && draft.amounts.by_rate().get(&0).is_some_and(|it| it.gross != 0);
        Heading {
            seller: self.seller.clone(),
            event_name: self.performance.title(&language).into(),
            venue: self.performance.translate(&self.performance.venue, &language).into(),
            time_zone: self.performance.zone.name().into(),
            currency: list.map(|it| it.currency.clone()).unwrap_or_default(),
            decimals: list.map_or(0, |it| it.decimals),
            zero_rate_reason: if has_zero_rate { self.zero_rate_reason.clone() } else { String::new() },
            is_for_gift_cards: order.is_for_gift_cards,
            // A document that an earlier release issued as an invoice remains one.
            is_receipt: !self.seller.is_complete() && !draft.is_legacy,
            is_test: self.is_test,
            language,
        }
    }

    fn label(&self, order: &OrderFacts, item: InvoiceItem, language: &str) -> Option<String> {
        let list = order.price.as_ref().map(|it| &it.price_list.list);
        match item {
            InvoiceItem::Ticket { kind, section, seat, last_section, .. } => {
                // Any node may compose an invoice, so only the built-in languages are used.
                static LANGUAGES: LazyLock<onsale_locale::Languages> = LazyLock::new(Default::default);
                let (texts, event) = (LANGUAGES.find(language), &self.performance);
                let place = SeatRef { section, seat };
                let place = event.seat_name(texts, language, &self.seats, &self.tables, place, last_section);
                if order.is_for_goods {
                    return Some(place);
                }
                let kind = list.and_then(|it| it.types.get(usize::from(kind?)));
                let name = kind.map(|it| event.type_name(texts, language, &it.id, &it.names));
                Some(texts.list(&[name.unwrap_or_default(), place]))
            }
            InvoiceItem::Fee { index } => {
                let fee = list?.fees.get(usize::from(index))?;
                Some(self.performance.translate(&fee.name, language).into())
            }
            _ => None,
        }
    }

    /// Encrypts only a contact's billing details for the organiser, without search tags. Also returns its language.
    fn customer(&self, contact: Option<&Arc<Envelope>>) -> Result<(Option<Arc<Envelope>>, String), Rejection> {
        let Some(contact) = contact else {
            return Ok(Default::default());
        };
        let master = self.master.open()?;
        let Person { name, invoice_to, billing, vat_number, language, .. } =
            match master.decrypt_person(self.performance.event_id, contact) {
                // A damaged envelope must not hold up the other orders.
                Err(Rejection::NotSealed) => return Ok(Default::default()),
                result => result?,
            };
        let billed = Person { name, invoice_to, billing, vat_number, ..Person::default() };
        let envelope = Envelope {
            fingerprint: 0,
            tags: Tags::default(),
            ..master.encrypt_person(self.organiser, PartnerId(0), &billed)?
        };
        Ok((Some(Arc::new(envelope)), language))
    }
}
