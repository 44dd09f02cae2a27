//! Writes sample documents. The full tier validates them with the published schemas and rules.

use std::collections::BTreeMap;
use std::sync::Arc;

use onsale_api::privacy::{Billing, Person};
use onsale_core::ids::{HoldId, OrderId, SaleId};
use onsale_core::orders::payments::{BankAccount, BankTransfer};
use onsale_domain::money::invoicing::archive::Record;
use onsale_domain::money::invoicing::{
    Days, Document, Heading, InvoiceAmounts, InvoiceItem, InvoiceLine, Issuer, Particulars, Seller, Sold, SoldKind,
    Source,
};
use onsale_post::Languages;
use onsale_tickets::pdf::{Invoice, Printer};

use super::model::Model;
use super::{cii, pdf, ubl};
use crate::context::Resources;

const CARD: InvoiceItem = InvoiceItem::Ticket { place: 0, kind: Some(0), section: 0, seat: 0, last_section: 0 };
const FEE: InvoiceItem = InvoiceItem::Fee { index: 0 };
/// Noon on 10 January 2027.
const ISSUED_MS: u64 = 1_799_582_400_000;

fn amounts(lines: &[(InvoiceItem, u32, i64, i64)]) -> InvoiceAmounts {
    let lines =
        lines.iter().map(|&(item, rate_ppm, quantity, amount)| InvoiceLine { item, rate_ppm, quantity, amount });
    InvoiceAmounts { is_net: false, lines: lines.collect() }
}

/// A membership for a year at 121.00 less a tenth, and three untaxed fees.
fn invoice() -> Document {
    let sold = Sold { kind: SoldKind::Membership, days: Some(Days { first: 20_828, last: 21_192 }), discount: 1_210 };
    Document {
        event: SaleId(7),
        order: OrderId(1),
        id: "7-1-1".into(),
        number: "INV-00001".into(),
        source: Source::Issued { index: 0, at_ms: ISSUED_MS },
        is_credit_note: false,
        issued_at_ms: ISSUED_MS,
        day: 20_270_110,
        service_at_ms: None,
        customer: 0,
        heading: Heading {
            seller: Seller {
                name: "Opera".into(),
                address: "Rue Haute 1\n1000 Bruxelles\nBelgium".into(),
                vat_number: "BE 0123.456.749".into(),
            },
            event_name: "Friends".into(),
            time_zone: "Europe/Brussels".into(),
            language: "en".into(),
            currency: "EUR".into(),
            decimals: 2,
            ..Heading::default()
        },
        amounts: amounts(&[(CARD, 210_000, 1, 10_890), (FEE, 0, 3, 100), (InvoiceItem::Tax, 210_000, 0, 1_890)]),
        labels: BTreeMap::from([(CARD, "Adult".into()), (FEE, "Postage".into())]),
        transfer: None,
        particulars: Some(Particulars {
            seller_country: "BE".into(),
            seller_email: "office@opera.example".into(),
            seller_phone: "+32 2 000 00 00".into(),
            sold: BTreeMap::from([(CARD, sold)]),
            ..Particulars::default()
        }),
    }
}

/// A refund of 10.00 for a card that stays valid, with a fee that is returned and retained at once.
fn credit_note() -> Document {
    let mut document = invoice();
    for sold in document.particulars.iter_mut().flat_map(|it| it.sold.values_mut()) {
        sold.discount = 0;
    }
    let lines = [
        (CARD, 210_000, 0, 1_100),
        (FEE, 0, 1, 150),
        (InvoiceItem::Retained, 0, 0, -150),
        (InvoiceItem::Retained, 210_000, 0, -100),
        (InvoiceItem::Tax, 210_000, 0, 174),
    ];
    Document { number: "INV-00002".into(), is_credit_note: true, amounts: amounts(&lines), ..document }
}

/// An invoice that awaits its transfer, from a German seller with this number.
fn advance(vat_number: &str) -> Document {
    let mut document = invoice();
    let address = "Ring 1\n10115 Berlin".into();
    document.heading.seller = Seller { name: "Opera".into(), address, vat_number: vat_number.into() };
    document.particulars.as_mut().unwrap().seller_country = "DE".into();
    let account = BankAccount { holder: "Opera".into(), iban: "DE89370400440532013000".into(), ..Default::default() };
    let transfer = BankTransfer {
        account: Arc::new(account),
        reference: "RF18539007547034".into(),
        due_ms: ISSUED_MS + 7 * 86_400_000,
        bookings: Vec::new(),
    };
    Document { source: Source::Advance { hold: HoldId(1) }, transfer: Some((transfer, 10_990)), ..document }
}

fn company(country: &str, vat_number: &str) -> Person {
    let billing = Billing {
        company: "<b>Engines</b> & Co".into(),
        street: "Rue Basse 2".into(),
        postcode: "1000".into(),
        city: "Bruxelles".into(),
        country: country.into(),
        reference: "PO 4711".into(),
    };
    let invoice_to = billing.on_one_line();
    Person { name: "Ada".into(), invoice_to, billing, vat_number: vat_number.into(), ..Person::default() }
}

fn belgian() -> Person {
    company("BE", "BE0987654394")
}

fn record(document: Document) -> Record {
    let refers_to = if document.is_credit_note { "INV-00001" } else { "" };
    Record { refers_to: refers_to.into(), document: Arc::new(document), customer: None }
}

fn resources() -> Resources {
    Resources { languages: Languages::load("").unwrap(), printer: Printer::default() }
}

fn printed(document: Document, customer: &Person) -> Invoice {
    pdf::write(&Model::new(&record(document), customer, resources().languages.find("en")))
}

fn fact(label: &str, value: &str) -> (String, String) {
    (label.into(), value.into())
}

#[test]
fn both_syntaxes_equal_their_validated_samples() {
    let (resources, customer) = (resources(), belgian());
    for (document, expected_cii, expected_ubl) in [
        (invoice(), include_str!("samples/invoice.cii.xml"), include_str!("samples/invoice.ubl.xml")),
        (credit_note(), include_str!("samples/credit_note.cii.xml"), include_str!("samples/credit_note.ubl.xml")),
    ] {
        let record = record(document);
        let model = Model::new(&record, &customer, resources.languages.find("en"));
        assert_eq!(cii::write(&model), expected_cii);
        assert_eq!(ubl::write(&model), expected_ubl);
    }
}

#[test]
fn pdf_names_the_company_the_product_its_period_and_the_discount() {
    let page = printed(invoice(), &belgian());
    let address = "Ada\nRue Basse 2\n1000 Bruxelles\nBE\nVAT number: BE0987654394";
    assert_eq!(page.parties[1], ["Customer", "<b>Engines</b> & Co", address]);
    assert!(page.facts.contains(&fact("Period", "10 Jan 2027 – 9 Jan 2028")), "{:?}", page.facts);
    assert!(page.facts.contains(&fact("Your reference", "PO 4711")));
    assert_eq!(page.lines[0], ["Membership (Adult)", "1", "100.00 EUR", "21%", "121.00 EUR"]);
    assert_eq!(page.lines[1], ["Discount", "", "-10.00 EUR", "21%", "-12.10 EUR"]);
    assert!(printed(advance("12/345/67890"), &belgian()).parties[0][2].ends_with("Tax number: 12/345/67890"));

    let file = resources().print_invoice(&record(invoice()), &belgian());
    assert!(String::from_utf8_lossy(&file).contains("<fx:DocumentFileName>factur-x.xml<"));
}

#[test]
fn credit_note_shows_only_the_money_that_moves() {
    let page = printed(credit_note(), &belgian());
    let names = Vec::from_iter(page.lines.iter().map(|it| it[0].as_str()));
    assert_eq!(names, ["Price reduction: Membership (Adult)", "Cancellation fee or adjustment"]);
    let totals = [fact("Net (21%)", "8.26 EUR"), fact("VAT (21%)", "1.74 EUR"), fact("Total credited", "10.00 EUR")];
    assert_eq!(page.totals, totals);
}

#[test]
fn spent_part_of_a_gift_card_is_no_cancellation_fee() {
    let lines = [(CARD, 0, 1, 5_000), (InvoiceItem::Retained, 0, 0, -3_000)];
    let mut document = Document { amounts: amounts(&lines), ..credit_note() };
    let sold = Sold { kind: SoldKind::GiftCard, days: None, discount: 0 };
    document.particulars.as_mut().unwrap().sold = BTreeMap::from([(CARD, sold), (InvoiceItem::Retained, sold)]);
    let page = printed(document, &belgian());
    let names = Vec::from_iter(page.lines.iter().map(|it| it[0].as_str()));
    assert_eq!(names, ["Gift card", "Already spent from the gift card"]);
    assert_eq!(page.totals.last(), Some(&fact("Total credited", "20.00 EUR")));
}

#[test]
fn document_of_an_earlier_release_is_printed_as_before() {
    let mut document = Document { particulars: None, ..credit_note() };
    document.heading.seller.vat_number = "12/345/67890".into();
    let customer = Person { name: "Ada".into(), invoice_to: "Firm, Street 2".into(), ..Person::default() };
    let page = printed(document, &customer);
    assert!(page.parties[0][2].ends_with("Belgium\nVAT number: 12/345/67890"));
    assert_eq!(page.parties[1], ["Customer", "Ada", "Firm, Street 2"]);
    assert_eq!(page.lines[0], ["Ticket (Adult)", "1", "9.09 EUR", "21%", "11.00 EUR"]);
    assert_eq!((page.lines.len(), page.totals.len()), (4, 5));
    assert!(page.factur_x.is_none());
}

#[test]
fn record_of_what_a_service_invoices_is_no_invoice() {
    let mut document = invoice();
    document.particulars.as_mut().unwrap().issuer = Issuer::Service;
    assert!(resources().invoice_xml(&record(document.clone()), &belgian()).is_none());
    let page = printed(document, &belgian());
    assert!(page.title.starts_with("Receipt") && page.factur_x.is_none());
    assert_eq!(page.notes[0], "This document is not a VAT invoice.");
}

#[test]
#[ignore = "invoices: writes the files that the step validates"]
fn write_samples() {
    let directory = std::path::PathBuf::from(std::env::var("ONSALE_INVOICE_SAMPLES").unwrap());
    let person = Person { name: "Bob".into(), invoice_to: "1 High Street".into(), ..Person::default() };
    let mut net = Document { service_at_ms: Some(ISSUED_MS), ..invoice() };
    net.amounts =
        InvoiceAmounts { is_net: true, ..amounts(&[(CARD, 55_000, 1, 999), (InvoiceItem::Tax, 55_000, 0, 55)]) };
    (net.heading.currency, net.heading.decimals) = ("JPY".into(), 0);
    net.particulars.as_mut().unwrap().sold.clear();
    let resources = resources();
    for (name, document, customer) in [
        ("invoice", invoice(), belgian()),
        ("credit_note", credit_note(), belgian()),
        ("advance", advance("DE111111125"), company("DE", "DE222222220")),
        ("tax_number", advance("12/345/67890"), person.clone()),
        ("net", net, person),
    ] {
        let record = record(document);
        let xml = resources.invoice_xml(&record, &customer).unwrap();
        std::fs::write(directory.join(format!("{name}.ubl.xml")), xml).unwrap();
        std::fs::write(directory.join(format!("{name}.pdf")), resources.print_invoice(&record, &customer)).unwrap();
    }
}
