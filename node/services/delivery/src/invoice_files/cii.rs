//! Writes a document as a UN/CEFACT Cross Industry Invoice, in the EN 16931 profile of Factur-X and ZUGFeRD.

use onsale_domain::money::invoicing::Days;

use super::model::{Line, Model, Tax, category, iso_days, percent};
use super::party::Party;
use super::xml::{Xml, coded, document, each, group, leaf, when};

const NAMESPACES: [(&str, &str); 4] = [
    ("xmlns:rsm", "urn:un:unece:uncefact:data:standard:CrossIndustryInvoice:100"),
    ("xmlns:ram", "urn:un:unece:uncefact:data:standard:ReusableAggregateBusinessInformationEntity:100"),
    ("xmlns:qdt", "urn:un:unece:uncefact:data:standard:QualifiedDataType:100"),
    ("xmlns:udt", "urn:un:unece:uncefact:data:standard:UnqualifiedDataType:100"),
];

#[rustfmt::skip] // It follows the nesting of the file.
pub fn write(model: &Model<'_>) -> String {
    let issued = model.iso_date(Some(model.document.issued_at_ms));
    let delivered = model.delivered();
    // The element is required. Without a date of its own, the supply is on the date of issue.
    let delivered = first_of([&delivered, &iso_days(model.document.days()).0, &issued]);
    document("rsm:CrossIndustryInvoice", &NAMESPACES, [
        leaf("rsm:ExchangedDocumentContext/ram:GuidelineSpecifiedDocumentContextParameter/ram:ID", "urn:cen.eu:en16931:2017"),
        group("rsm:ExchangedDocument", [
            leaf("ram:ID", &model.document.number),
            leaf("ram:TypeCode", model.type_code()),
            date("ram:IssueDateTime", &issued),
            leaf("ram:IncludedNote/ram:Content", &model.notes.join("\n")),
        ]),
        group("rsm:SupplyChainTradeTransaction", [
            each(model.lines.iter().enumerate().map(|(index, it)| line(model, index, it))),
            group("ram:ApplicableHeaderTradeAgreement", [
                leaf("ram:BuyerReference", &model.buyer_reference()),
                party("ram:SellerTradeParty", &model.seller, &model.seller.tax_number),
                party("ram:BuyerTradeParty", &model.buyer, ""),
            ]),
            date("ram:ApplicableHeaderTradeDelivery/ram:ActualDeliverySupplyChainEvent/ram:OccurrenceDateTime", &delivered),
            settlement(model),
        ]),
    ])
}

#[rustfmt::skip]
fn line(model: &Model<'_>, index: usize, item: &Line) -> Xml {
    group("ram:IncludedSupplyChainTradeLineItem", [
        leaf("ram:AssociatedDocumentLineDocument/ram:LineID", &(index + 1).to_string()),
        group("ram:SpecifiedTradeProduct", [leaf("ram:Name", &item.name), leaf("ram:Description", &model.subject)]),
        group("ram:SpecifiedLineTradeAgreement/ram:NetPriceProductTradePrice", [
            leaf("ram:ChargeAmount", &model.decimal(item.price())),
            coded("ram:BasisQuantity", "unitCode", "C62", &item.quantity.abs().to_string()),
        ]),
        coded("ram:SpecifiedLineTradeDelivery/ram:BilledQuantity", "unitCode", "C62", &item.signed_quantity().to_string()),
        group("ram:SpecifiedLineTradeSettlement", [
            group("ram:ApplicableTradeTax", [
                leaf("ram:TypeCode", "VAT"),
                leaf("ram:CategoryCode", category(item.rate_ppm)),
                leaf("ram:RateApplicablePercent", &percent(item.rate_ppm)),
            ]),
            period(item.days),
            when(item.net_discount != 0, group("ram:SpecifiedTradeAllowanceCharge", [
                leaf("ram:ChargeIndicator/udt:Indicator", "false"),
                leaf("ram:ActualAmount", &model.decimal(item.net_discount)),
                leaf("ram:ReasonCode", "95"),
                leaf("ram:Reason", &model.text("discount")),
            ])),
            leaf("ram:SpecifiedTradeSettlementLineMonetarySummation/ram:LineTotalAmount", &model.decimal(item.net)),
        ]),
    ])
}

/// Only a seller can have a `tax_number`. It is also the identifier that one without a VAT number needs.
#[rustfmt::skip]
fn party(role: &str, who: &Party, tax_number: &str) -> Xml {
    group(role, [
        leaf("ram:ID", tax_number),
        leaf("ram:Name", &who.name),
        group("ram:DefinedTradeContact", [
            leaf("ram:PersonName", &who.contact),
            leaf("ram:TelephoneUniversalCommunication/ram:CompleteNumber", &who.phone),
            leaf("ram:EmailURIUniversalCommunication/ram:URIID", &who.email),
        ]),
        group("ram:PostalTradeAddress", [
            leaf("ram:PostcodeCode", &who.postcode),
            leaf("ram:LineOne", &who.street),
            leaf("ram:CityName", &who.city),
            leaf("ram:CountryID", who.country),
        ]),
        coded("ram:URIUniversalCommunication/ram:URIID", "schemeID", who.endpoint_scheme, &who.endpoint),
        coded("ram:SpecifiedTaxRegistration/ram:ID", "schemeID", "VA", &who.vat_id),
        coded("ram:SpecifiedTaxRegistration/ram:ID", "schemeID", "FC", tax_number),
    ])
}

#[rustfmt::skip]
fn settlement(model: &Model<'_>) -> Xml {
    let payment = model.payment();
    let currency = &model.document.heading.currency;
    let net = model.decimal(model.total() - model.tax());
    group("ram:ApplicableHeaderTradeSettlement", [
        leaf("ram:PaymentReference", &payment.reference),
        leaf("ram:InvoiceCurrencyCode", currency),
        group("ram:SpecifiedTradeSettlementPaymentMeans", [
            leaf("ram:TypeCode", payment.means),
            group("ram:PayeePartyCreditorFinancialAccount", [
                leaf("ram:IBANID", &payment.iban),
                leaf("ram:AccountName", &payment.holder),
                leaf("ram:ProprietaryID", &payment.other_account),
            ]),
            leaf("ram:PayeeSpecifiedCreditorFinancialInstitution/ram:BICID", &payment.bic),
        ]),
        each(model.taxes.iter().map(|it| tax(model, it))),
        period(model.document.days()),
        group("ram:SpecifiedTradePaymentTerms", [
            leaf("ram:Description", &payment.terms),
            date("ram:DueDateDateTime", &payment.due_on),
        ]),
        group("ram:SpecifiedTradeSettlementHeaderMonetarySummation", [
            leaf("ram:LineTotalAmount", &net),
            leaf("ram:TaxBasisTotalAmount", &net),
            coded("ram:TaxTotalAmount", "currencyID", currency, &model.decimal(model.tax())),
            leaf("ram:GrandTotalAmount", &model.decimal(model.total())),
            leaf("ram:TotalPrepaidAmount", &model.decimal(model.total() - model.due())),
            leaf("ram:DuePayableAmount", &model.decimal(model.due())),
        ]),
        leaf("ram:InvoiceReferencedDocument/ram:IssuerAssignedID", model.refers_to),
    ])
}

#[rustfmt::skip]
fn tax(model: &Model<'_>, rate: &Tax) -> Xml {
    group("ram:ApplicableTradeTax", [
        leaf("ram:CalculatedAmount", &model.decimal(rate.tax)),
        leaf("ram:TypeCode", "VAT"),
        leaf("ram:ExemptionReason", &model.exemption_reason(rate.rate_ppm)),
        leaf("ram:BasisAmount", &model.decimal(rate.net)),
        leaf("ram:CategoryCode", category(rate.rate_ppm)),
        leaf("ram:RateApplicablePercent", &percent(rate.rate_ppm)),
    ])
}

fn period(days: Option<Days>) -> Xml {
    let (first, last) = iso_days(days);
    group("ram:BillingSpecifiedPeriod", [date("ram:StartDateTime", &first), date("ram:EndDateTime", &last)])
}

fn date(path: &str, iso_date: &str) -> Xml {
    coded(&format!("{path}/udt:DateTimeString"), "format", "102", &iso_date.replace('-', ""))
}

fn first_of(dates: [&String; 3]) -> String {
    dates.into_iter().find(|it| !it.is_empty()).cloned().unwrap_or_default()
}
