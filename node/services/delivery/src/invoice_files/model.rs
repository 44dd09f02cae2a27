//! What a document says, whatever the file's format. Amounts are in minor units, and positive in a credit note too.

use onsale_api::privacy::Person;
use onsale_api::text::id_text;
use onsale_api::time_zone::Zone;
use onsale_core::orders::BankTransfer;
use onsale_domain::money::invoicing::archive::Record;
use onsale_domain::money::invoicing::{Days, Document, InvoiceItem, InvoiceLine, Issuer, SoldKind, Source};
use onsale_locale::DateStyle;
use onsale_post::Language;

use super::party::Party;

const DAY_MS: i64 = 86_400_000;

pub struct Model<'a> {
    pub document: &'a Document,
    pub language: &'a Language,
    pub refers_to: &'a str,
    pub seller: Party,
    pub buyer: Party,
    /// The buyer's own reference, such as a purchase order's number.
    pub reference: &'a str,
    /// The event and its venue.
    pub subject: String,
    pub lines: Vec<Line>,
    pub taxes: Vec<Tax>,
    pub notes: Vec<String>,
    /// The note that says how to pay, which `notes` lacks.
    pub payment_note: Option<String>,
    zone: Zone,
}

pub struct Line {
    pub name: String,
    pub days: Option<Days>,
    /// It is never 0.
    pub quantity: i64,
    pub rate_ppm: u32,
    /// The amount after the discount, and the discount. They include tax unless the document is net.
    pub amount: i64,
    pub discount: i64,
    /// The same without tax. The lines of a rate add up to its net amount exactly.
    pub net: i64,
    pub net_discount: i64,
    /// The net price of one item before the discount, rounded.
    pub unit_price: i64,
}

pub struct Tax {
    pub rate_ppm: u32,
    pub net: i64,
    pub tax: i64,
}

impl<'a> Model<'a> {
    pub fn new(record: &'a Record, customer: &'a Person, language: &'a Language) -> Model<'a> {
        let document = &*record.document;
        let (heading, seller) = (&document.heading, Party::seller(document));
        let mut model = Model {
            document,
            language,
            refers_to: &record.refers_to,
            buyer: Party::buyer(document, customer, &seller),
            seller,
            reference: if document.particulars.is_some() { customer.billing.reference.as_str() } else { "" },
            subject: language.list(&[&heading.event_name, &heading.venue]),
            lines: Vec::new(),
            taxes: Vec::new(),
            notes: Vec::new(),
            payment_note: None,
            zone: Zone::find(&heading.time_zone).unwrap_or_default(),
        };
        model.lines = document.shown_lines().iter().map(|it| model.line(it)).collect();
        for (rate_ppm, sum) in document.amounts.by_rate() {
            let net = sum.gross - sum.tax;
            let mut lines = Vec::from_iter(model.lines.iter_mut().filter(|it| it.rate_ppm == rate_ppm));
            if lines.is_empty() && document.particulars.is_some() && (net, sum.tax) == (0, 0) {
                continue;
            }
            // Each line was rounded by itself, so the largest takes the difference.
            let difference = net - lines.iter().map(|it| it.net).sum::<i64>();
            if let Some(largest) = lines.iter_mut().max_by_key(|it| it.net.abs()) {
                largest.net += difference;
            }
            model.taxes.push(Tax { rate_ppm, net, tax: sum.tax });
        }
        model.notes = model.remarks();
        model.payment_note = document.transfer.as_ref().map(|(transfer, amount)| model.how_to_pay(transfer, *amount));
        model
    }

    /// An erased customer leaves no name for the buyer, which EN 16931 requires.
    pub fn is_structured(&self) -> bool {
        self.document.is_structured() && !self.buyer.name.is_empty()
    }

    fn line(&self, line: &InvoiceLine) -> Line {
        let (document, sold) = (self.document, self.document.sold(line.item));
        let label = document.labels.get(&line.item).cloned().unwrap_or_default();
        let usual = if document.heading.is_for_gift_cards { SoldKind::GiftCard } else { SoldKind::Ticket };
        let mut name = match line.item {
            InvoiceItem::Ticket { .. } => match sold.map_or(usual, |it| it.kind) {
                SoldKind::Ticket => self.language.fill("invoice.ticket", &[("name", &label)]),
                SoldKind::Membership => self.language.fill("invoice.membership", &[("name", &label)]),
                SoldKind::GiftCard => self.text("gift_card"),
                SoldKind::Goods => label,
            },
            InvoiceItem::Fee { .. } if !label.is_empty() || document.particulars.is_none() => label,
            InvoiceItem::Retained if document.is_reduction(line) => self.text("refund"),
            InvoiceItem::Retained => self.text(if sold.is_some() { "spent" } else { "retained" }),
            InvoiceItem::ResalePremium => self.text("resale_premium"),
            InvoiceItem::Fee { .. } | InvoiceItem::Unitemised | InvoiceItem::Tax => self.text("other"),
        };
        if document.is_reduction(line) && matches!(line.item, InvoiceItem::Ticket { .. } | InvoiceItem::Fee { .. }) {
            name = self.language.labelled(&self.text("reduction"), &name);
        }
        let (quantity, discount) =
            (if line.quantity == 0 { 1 } else { line.quantity }, sold.map_or(0, |it| it.discount));
        let (net, listed) =
            (document.net_of(line), document.net_of(&InvoiceLine { amount: line.amount + discount, ..*line }));
        Line {
            name,
            days: sold.and_then(|it| it.days),
            quantity,
            rate_ppm: line.rate_ppm,
            amount: line.amount,
            discount,
            net,
            net_discount: listed - net,
            unit_price: listed / quantity,
        }
    }

    fn remarks(&self) -> Vec<String> {
        let Document { heading, source, transfer, is_credit_note, .. } = self.document;
        let sentences = [
            ("test", heading.is_test),
            ("not_an_invoice", !self.document.is_tax_document()),
            ("issued_separately", self.document.issuer() == Issuer::Service),
            ("gift_card_tax", heading.is_for_gift_cards),
            ("void", *source == Source::Void),
            ("paid", !self.is_advance() && !is_credit_note),
            ("pay_with_basket", self.is_advance() && transfer.is_none()),
        ];
        let mut notes =
            Vec::from_iter(sentences.into_iter().filter(|(_, shown)| *shown).map(|(key, _)| self.text(key)));
        if !heading.zero_rate_reason.is_empty() {
            notes.push(self.language.labelled(&format!("{} 0%", self.text("tax")), &heading.zero_rate_reason));
        }
        notes
    }

    fn how_to_pay(&self, transfer: &BankTransfer, amount: i64) -> String {
        let account = &transfer.account;
        let mut lines = vec![self.language.fill("invoice.pay_by", &[("date", &self.date(transfer.due_ms))])];
        lines.extend((amount != self.total()).then(|| self.text("other_amount")));
        for (key, value) in [
            ("bank.amount", &self.money(amount)),
            ("bank.reference", &transfer.reference),
            ("bank.holder", &account.holder),
            (if is_iban(&account.iban) { "bank.iban" } else { "bank.number" }, &account.iban),
            ("bank.bic", &account.bic),
            ("bank.name", &account.bank_name),
        ] {
            if !value.is_empty() {
                lines.push(self.language.labelled(self.language.text(key), value));
            }
        }
        lines.join("\n")
    }

    fn is_advance(&self) -> bool {
        matches!(self.document.source, Source::Advance { .. })
    }

    pub fn total(&self) -> i64 {
        self.document.amounts.total()
    }

    pub fn tax(&self) -> i64 {
        self.document.amounts.tax()
    }

    pub fn text(&self, key: &str) -> String {
        self.language.text(&format!("invoice.{key}")).into()
    }

    pub fn money(&self, amount: i64) -> String {
        let heading = &self.document.heading;
        let number = self.language.locale().decimal(amount, heading.decimals.into());
        // An accountant abroad needs the currency's code, because many currencies share a sign.
        format!("{number} {}", heading.currency)
    }

    pub fn date(&self, at_ms: u64) -> String {
        self.language.locale().date(DateStyle::Date, self.zone.civil(at_ms as i64))
    }

    pub fn period(&self, Days { first, last }: Days) -> String {
        let date =
            |day: u32| self.language.locale().date(DateStyle::Date, Zone::default().civil(i64::from(day) * DAY_MS));
        if first == last { date(first) } else { format!("{} – {}", date(first), date(last)) }
    }
}

/// The values of EN 16931, as both syntaxes write them. An absent one is empty.
impl Model<'_> {
    /// Returns the document's code in UNTDID 1001.
    pub fn type_code(&self) -> &'static str {
        if self.document.is_credit_note { "381" } else { "380" }
    }

    pub fn decimal(&self, amount: i64) -> String {
        decimal(amount, self.document.heading.decimals.into())
    }

    pub fn iso_date(&self, at_ms: Option<u64>) -> String {
        at_ms.map(|it| self.zone.civil(it as i64).date().to_string()).unwrap_or_default()
    }

    /// Returns the date of the event, unless the lines have days of their own.
    pub fn delivered(&self) -> String {
        self.iso_date(self.document.service_at_ms.filter(|_| self.document.days().is_none()))
    }

    /// Peppol requires a reference of the buyer, so the order stands in for a missing one.
    pub fn buyer_reference(&self) -> String {
        if self.reference.is_empty() { id_text(self.document.order.0) } else { self.reference.into() }
    }

    pub fn exemption_reason(&self, rate_ppm: u32) -> String {
        let heading = &self.document.heading;
        match rate_ppm {
            0 if heading.is_for_gift_cards => self.text("gift_card_tax"),
            0 if heading.zero_rate_reason.is_empty() => self.text("untaxed"),
            0 => heading.zero_rate_reason.clone(),
            _ => String::new(),
        }
    }

    /// Returns the part of the total that is not settled yet. A voucher may have paid a part of an advance invoice.
    pub fn due(&self) -> i64 {
        match &self.document.transfer {
            Some((_, amount)) => self.total().min(*amount),
            None if self.is_advance() || self.document.is_credit_note => self.total(),
            None => 0,
        }
    }

    pub fn payment(&self) -> Payment {
        let Some((transfer, _)) = &self.document.transfer else {
            let terms = match (self.document.is_credit_note, self.is_advance()) {
                (true, _) => "no_payment",
                (false, true) => "pay_with_basket",
                (false, false) => "paid",
            };
            return Payment { means: "1", terms: self.text(terms), ..Payment::default() };
        };
        let account = &transfer.account;
        let number = account.iban.replace(' ', "");
        let (iban, other_account) = if is_iban(&number) { (number, String::new()) } else { (String::new(), number) };
        Payment {
            means: "30",
            terms: self.payment_note.clone().unwrap_or_default(),
            due_on: self.iso_date(Some(transfer.due_ms)),
            reference: transfer.reference.clone(),
            iban,
            other_account,
            holder: account.holder.clone(),
            bic: account.bic.clone(),
        }
    }
}

#[derive(Default)]
pub struct Payment {
    /// The code in UNTDID 4461: 30 for a bank transfer, and 1 if it is not stated.
    pub means: &'static str,
    pub terms: String,
    pub due_on: String,
    pub reference: String,
    pub iban: String,
    pub other_account: String,
    pub holder: String,
    pub bic: String,
}

impl Line {
    /// EN 16931 has no negative prices, so the quantity carries the sign.
    pub fn signed_quantity(&self) -> i64 {
        if self.net + self.net_discount < 0 { -self.quantity.abs() } else { self.quantity.abs() }
    }

    /// Returns the net price of the whole quantity before the discount, which needs no rounding.
    pub fn price(&self) -> i64 {
        (self.net + self.net_discount).abs()
    }
}

/// Returns the tax category in UNTDID 5305: standard or exempt.
pub fn category(rate_ppm: u32) -> &'static str {
    if rate_ppm == 0 { "E" } else { "S" }
}

pub fn percent(rate_ppm: u32) -> String {
    decimal(rate_ppm.into(), 4).trim_end_matches('0').trim_end_matches('.').into()
}

pub fn iso_days(days: Option<Days>) -> (String, String) {
    let date = |day: u32| Zone::default().civil(i64::from(day) * DAY_MS).date().to_string();
    days.map(|it| (date(it.first), date(it.last))).unwrap_or_default()
}

fn decimal(minor: i64, decimals: usize) -> String {
    let digits = format!("{:0width$}", minor.unsigned_abs(), width = decimals + 1);
    let (whole, fraction) = digits.split_at(digits.len() - decimals);
    format!("{}{whole}{}{fraction}", if minor < 0 { "-" } else { "" }, if decimals == 0 { "" } else { "." })
}

fn is_iban(account: &str) -> bool {
    account.starts_with(char::is_alphabetic)
}
