//! Writes the PDF of a filed invoice, receipt or credit note. It reads nothing but that document and its customer.

use onsale_api::privacy::Person;
use onsale_api::time_zone::Zone;
use onsale_domain::money::invoicing::archive::Record;
use onsale_domain::money::invoicing::{Document, InvoiceItem, InvoiceLine, Source};
use onsale_locale::DateStyle;
use onsale_post::Language;
use onsale_tickets::pdf::Invoice;

use crate::context::Resources;

struct Writer<'a> {
    document: &'a Document,
    language: &'a Language,
}

impl Resources {
    pub fn print_invoice(&self, record: &Record, customer: &Person) -> Vec<u8> {
        let document = &*record.document;
        let mut language = self.languages.find(&document.heading.language);
        if !self.printer.can_print(language.text("invoice.invoice"), None) {
            language = self.languages.find("en");
        }
        self.printer.print_invoice(&Writer { document, language }.write(&record.refers_to, customer))
    }
}

impl Writer<'_> {
    fn write(&self, refers_to: &str, customer: &Person) -> Invoice {
        let Document { heading, amounts, number, .. } = self.document;
        let seller = &heading.seller;
        let facts = [
            ("number", number.clone()),
            ("issued", self.date(self.document.issued_at_ms)),
            (if self.document.is_credit_note { "credits" } else { "replaces" }, refers_to.into()),
            ("service", self.language.list(&[&heading.event_name, &heading.venue])),
            ("service_date", self.document.service_at_ms.map(|it| self.date(it)).unwrap_or_default()),
        ];
        let facts = facts.into_iter().filter(|(_, value)| !value.is_empty());
        let mut totals = Vec::new();
        for (rate_ppm, sum) in amounts.by_rate() {
            for (key, amount) in [("net", sum.gross - sum.tax), ("tax", sum.tax)] {
                totals.push((format!("{} ({})", self.text(key), self.percent(rate_ppm)), self.money(amount)));
            }
        }
        totals.push((
            self.text(if self.document.is_credit_note { "credited" } else { "total" }),
            self.money(amounts.total()),
        ));
        Invoice {
            language: self.language.tag().into(),
            title: format!("{} {number}", self.text(self.document.kind())),
            parties: [
                self.party("seller", [&seller.name, &seller.address, &seller.vat_number]),
                self.party("customer", [&customer.name, &customer.invoice_to, &customer.vat_number]),
            ],
            facts: facts.map(|(key, value)| (self.text(key), value)).collect(),
            columns: ["item", "quantity", "unit_price", "tax", if amounts.is_net { "net" } else { "gross" }]
                .map(|key| self.text(key)),
            lines: amounts.lines.iter().filter_map(|it| self.line(it)).collect(),
            totals,
            notes: self.notes(),
        }
    }

    fn party(&self, role: &str, [name, address, vat_number]: [&str; 3]) -> [String; 3] {
        let mut address = address.to_owned();
        if !vat_number.is_empty() {
            address = format!("{address}\n{}", self.language.labelled(&self.text("vat_number"), vat_number));
        }
        [self.text(role), name.into(), address]
    }

    fn line(&self, line: &InvoiceLine) -> Option<[String; 5]> {
        let label = self.document.labels.get(&line.item).cloned().unwrap_or_default();
        let description = match line.item {
            InvoiceItem::Ticket { .. } if self.document.heading.is_for_gift_cards => self.text("gift_card"),
            InvoiceItem::Ticket { .. } => self.language.fill("invoice.ticket", &[("name", &label)]),
            InvoiceItem::Fee { .. } => label,
            InvoiceItem::Retained => self.text("retained"),
            InvoiceItem::ResalePremium => self.text("resale_premium"),
            InvoiceItem::Unitemised => self.text("other"),
            InvoiceItem::Tax => return None,
        };
        let quantity = if line.quantity == 0 { 1 } else { line.quantity };
        let unit_price = self.money(self.document.net_of(line) / quantity);
        Some([description, quantity.to_string(), unit_price, self.percent(line.rate_ppm), self.money(line.amount)])
    }

    fn notes(&self) -> Vec<String> {
        let Document { heading, source, transfer, is_credit_note, .. } = self.document;
        let is_advance = matches!(source, Source::Advance { .. });
        let sentences = [
            ("test", heading.is_test),
            ("not_an_invoice", heading.is_receipt),
            ("gift_card_tax", heading.is_for_gift_cards),
            ("void", *source == Source::Void),
            ("paid", !is_advance && !is_credit_note),
            ("pay_with_basket", is_advance && transfer.is_none()),
        ];
        let mut notes =
            Vec::from_iter(sentences.into_iter().filter(|(_, shown)| *shown).map(|(key, _)| self.text(key)));
        if !heading.zero_rate_reason.is_empty() {
            notes.push(self.language.labelled(&format!("{} 0%", self.text("tax")), &heading.zero_rate_reason));
        }
        if let Some((transfer, amount)) = transfer {
            let account = &transfer.account;
            let mut lines = vec![self.language.fill("invoice.pay_by", &[("date", &self.date(transfer.due_ms))])];
            lines.extend((*amount != self.document.amounts.total()).then(|| self.text("other_amount")));
            let is_iban = account.iban.starts_with(char::is_alphabetic);
            for (key, value) in [
                ("bank.amount", &self.money(*amount)),
                ("bank.reference", &transfer.reference),
                ("bank.holder", &account.holder),
                (if is_iban { "bank.iban" } else { "bank.number" }, &account.iban),
                ("bank.bic", &account.bic),
                ("bank.name", &account.bank_name),
            ] {
                if !value.is_empty() {
                    lines.push(self.language.labelled(self.language.text(key), value));
                }
            }
            notes.push(lines.join("\n"));
        }
        notes
    }

    fn text(&self, key: &str) -> String {
        self.language.text(&format!("invoice.{key}")).into()
    }

    fn money(&self, amount: i64) -> String {
        let heading = &self.document.heading;
        let number = self.language.locale().decimal(amount, heading.decimals.into());
        // An accountant abroad needs the currency's code, because many currencies share a sign.
        format!("{number} {}", heading.currency)
    }

    fn date(&self, at_ms: u64) -> String {
        let zone = Zone::find(&self.document.heading.time_zone).unwrap_or_default();
        self.language.locale().date(DateStyle::Date, zone.civil(at_ms as i64))
    }

    fn percent(&self, rate_ppm: u32) -> String {
        format!("{}%", self.language.locale().percentage(rate_ppm))
    }
}
