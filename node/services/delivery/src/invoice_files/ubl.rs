//! Writes a document in UBL 2.1. It follows Peppol BIS Billing 3.0 if both parties have an address in that network,
//! and plain EN 16931 otherwise.

use onsale_domain::money::invoicing::Days;

use super::model::{Line, Model, Payment, Tax, category, iso_days, percent};
use super::party::Party;
use super::xml::{Xml, coded, document, each, group, leaf, when};

const SCHEMAS: &str = "urn:oasis:names:specification:ubl:schema:xsd:";
const EN_16931: &str = "urn:cen.eu:en16931:2017";
const PEPPOL: &str = "urn:cen.eu:en16931:2017#compliant#urn:fdc:peppol.eu:2017:poacc:billing:3.0";
const PEPPOL_PROCESS: &str = "urn:fdc:peppol.eu:2017:poacc:billing:01:1.0";

#[rustfmt::skip] // It follows the nesting of the file.
pub fn write(model: &Model<'_>) -> String {
    let root = if model.document.is_credit_note { "CreditNote" } else { "Invoice" };
    let is_peppol = !model.seller.endpoint.is_empty() && !model.buyer.endpoint.is_empty();
    let payment = model.payment();
    let net = model.total() - model.tax();
    let main = format!("{SCHEMAS}{root}-2");
    let aggregates = format!("{SCHEMAS}CommonAggregateComponents-2");
    let basics = format!("{SCHEMAS}CommonBasicComponents-2");
    document(root, &[("xmlns", main.as_str()), ("xmlns:cac", aggregates.as_str()), ("xmlns:cbc", basics.as_str())], [
        leaf("cbc:CustomizationID", if is_peppol { PEPPOL } else { EN_16931 }),
        when(is_peppol, leaf("cbc:ProfileID", PEPPOL_PROCESS)),
        leaf("cbc:ID", &model.document.number),
        leaf("cbc:IssueDate", &model.iso_date(Some(model.document.issued_at_ms))),
        leaf("cbc:DueDate", &payment.due_on),
        leaf(&format!("cbc:{root}TypeCode"), model.type_code()),
        leaf("cbc:Note", &model.notes.join("\n")),
        leaf("cbc:DocumentCurrencyCode", &model.document.heading.currency),
        leaf("cbc:BuyerReference", &model.buyer_reference()),
        period(model.document.days()),
        leaf("cac:BillingReference/cac:InvoiceDocumentReference/cbc:ID", model.refers_to),
        // Germany's rules want the name of a contact at the seller.
        party("cac:AccountingSupplierParty/cac:Party", &model.seller, &model.seller.name, &model.seller.tax_number),
        party("cac:AccountingCustomerParty/cac:Party", &model.buyer, &model.buyer.contact, ""),
        leaf("cac:Delivery/cbc:ActualDeliveryDate", &model.delivered()),
        means(&payment),
        leaf("cac:PaymentTerms/cbc:Note", &payment.terms),
        group("cac:TaxTotal", [
            amount(model, "cbc:TaxAmount", model.tax()),
            each(model.taxes.iter().map(|it| tax(model, it))),
        ]),
        group("cac:LegalMonetaryTotal", [
            amount(model, "cbc:LineExtensionAmount", net),
            amount(model, "cbc:TaxExclusiveAmount", net),
            amount(model, "cbc:TaxInclusiveAmount", model.total()),
            amount(model, "cbc:PrepaidAmount", model.total() - model.due()),
            amount(model, "cbc:PayableAmount", model.due()),
        ]),
        each(model.lines.iter().enumerate().map(|(index, it)| line(model, root, index, it))),
    ])
}

/// Only a seller can have a `tax_number`. It is also the identifier that one without a VAT number needs.
#[rustfmt::skip]
fn party(role: &str, who: &Party, contact: &str, tax_number: &str) -> Xml {
    group(role, [
        coded("cbc:EndpointID", "schemeID", who.endpoint_scheme, &who.endpoint),
        leaf("cac:PartyIdentification/cbc:ID", tax_number),
        group("cac:PostalAddress", [
            leaf("cbc:StreetName", &who.street),
            leaf("cbc:CityName", &who.city),
            leaf("cbc:PostalZone", &who.postcode),
            leaf("cac:Country/cbc:IdentificationCode", who.country),
        ]),
        registration("VAT", &who.vat_id),
        registration("FC", tax_number),
        leaf("cac:PartyLegalEntity/cbc:RegistrationName", &who.name),
        group("cac:Contact", [
            leaf("cbc:Name", contact),
            leaf("cbc:Telephone", &who.phone),
            leaf("cbc:ElectronicMail", &who.email),
        ]),
    ])
}

#[rustfmt::skip]
fn registration(scheme: &str, number: &str) -> Xml {
    when(!number.is_empty(), group("cac:PartyTaxScheme", [leaf("cbc:CompanyID", number), leaf("cac:TaxScheme/cbc:ID", scheme)]))
}

#[rustfmt::skip]
fn means(payment: &Payment) -> Xml {
    group("cac:PaymentMeans", [
        leaf("cbc:PaymentMeansCode", payment.means),
        leaf("cbc:PaymentID", &payment.reference),
        group("cac:PayeeFinancialAccount", [
            leaf("cbc:ID", &payment.iban),
            leaf("cbc:ID", &payment.other_account),
            leaf("cbc:Name", &payment.holder),
            leaf("cac:FinancialInstitutionBranch/cbc:ID", &payment.bic),
        ]),
    ])
}

#[rustfmt::skip]
fn tax(model: &Model<'_>, rate: &Tax) -> Xml {
    group("cac:TaxSubtotal", [
        amount(model, "cbc:TaxableAmount", rate.net),
        amount(model, "cbc:TaxAmount", rate.tax),
        tax_category("cac:TaxCategory", rate.rate_ppm, &model.exemption_reason(rate.rate_ppm)),
    ])
}

#[rustfmt::skip]
fn tax_category(name: &str, rate_ppm: u32, exemption_reason: &str) -> Xml {
    group(name, [
        leaf("cbc:ID", category(rate_ppm)),
        leaf("cbc:Percent", &percent(rate_ppm)),
        leaf("cbc:TaxExemptionReason", exemption_reason),
        leaf("cac:TaxScheme/cbc:ID", "VAT"),
    ])
}

#[rustfmt::skip]
fn line(model: &Model<'_>, root: &str, index: usize, item: &Line) -> Xml {
    let quantity = if model.document.is_credit_note { "cbc:CreditedQuantity" } else { "cbc:InvoicedQuantity" };
    group(&format!("cac:{root}Line"), [
        leaf("cbc:ID", &(index + 1).to_string()),
        coded(quantity, "unitCode", "C62", &item.signed_quantity().to_string()),
        amount(model, "cbc:LineExtensionAmount", item.net),
        period(item.days),
        when(item.net_discount != 0, group("cac:AllowanceCharge", [
            leaf("cbc:ChargeIndicator", "false"),
            leaf("cbc:AllowanceChargeReasonCode", "95"),
            leaf("cbc:AllowanceChargeReason", &model.text("discount")),
            amount(model, "cbc:Amount", item.net_discount),
        ])),
        group("cac:Item", [
            leaf("cbc:Description", &model.subject),
            leaf("cbc:Name", &item.name),
            tax_category("cac:ClassifiedTaxCategory", item.rate_ppm, ""),
        ]),
        group("cac:Price", [
            amount(model, "cbc:PriceAmount", item.price()),
            coded("cbc:BaseQuantity", "unitCode", "C62", &item.quantity.abs().to_string()),
        ]),
    ])
}

fn period(days: Option<Days>) -> Xml {
    let (first, last) = iso_days(days);
    group("cac:InvoicePeriod", [leaf("cbc:StartDate", &first), leaf("cbc:EndDate", &last)])
}

fn amount(model: &Model<'_>, name: &str, minor: i64) -> Xml {
    coded(name, "currencyID", &model.document.heading.currency, &model.decimal(minor))
}
