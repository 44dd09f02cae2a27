//! Invoices, receipts and credit notes.

use onsale_auth::role::Right::*;
use onsale_core::ids::{OrderId, SaleId};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::operation::{needs, operations};
use crate::reports::{CSV, Format, NDJSON, XLSX};
use crate::responses::Applied;

pub const PDF: &str = "application/pdf";
pub const XML: &str = "application/xml";

operations! {
    /// Lists an organiser's invoices, receipts and credit notes.
    ListInvoices: GET "/v1/invoices" {
        policy: needs(ReadMoney).organiser_scoped(),
        query: InvoiceQuery,
        response: InvoiceList,
    }

    /// Exports a period's documents, oldest first, with one row for each tax rate.
    ExportInvoices: GET "/v1/invoices/export" {
        policy: needs(ReadMoney).organiser_scoped(),
        query: InvoiceQuery,
        output: Reply,
        docs: |docs| docs.file_response(XLSX).file_response(CSV).file_response(NDJSON),
    }

    /// Sets the reason that invoices give for a tax rate of 0%.
    SetInvoiceSettings: PUT "/v1/invoices/settings" {
        policy: needs(ManageEvents).organiser_scoped(),
        query: InvoiceOwner,
        body: InvoiceSettings,
        response: Applied,
    }

    /// Returns a document as a PDF. Its customer is masked unless the caller may read personal data.
    PrintInvoice: GET "/v1/invoices/{invoice_id}/pdf" {
        policy: needs(ReadMoney).organiser_scoped(),
        path: { invoice_id: String },
        query: InvoiceOwner,
        output: Reply,
        docs: |docs| docs.file_response(PDF),
    }

    /// Returns a document that `has_xml` as EN 16931 in UBL. Its customer is masked as in the PDF.
    GetInvoiceXml: GET "/v1/invoices/{invoice_id}/xml" {
        policy: needs(ReadMoney).organiser_scoped(),
        path: { invoice_id: String },
        query: InvoiceOwner,
        output: Reply,
        docs: |docs| docs.file_response(XML),
    }

    /// Lists an order's invoices, also in test mode and while its bank transfer is awaited.
    ListOrderInvoices: GET "/v1/events/{event_id}/orders/{order_id}/invoices" {
        policy: needs(ReadOrders).or_agent(),
        path: { event_id: SaleId, order_id: OrderId },
        response: OrderInvoices,
    }

    /// Returns one of an order's documents as a PDF.
    PrintOrderInvoice: GET "/v1/events/{event_id}/orders/{order_id}/invoices/{invoice_id}/pdf" {
        policy: needs(ReadPersonal).or_agent(),
        path: { event_id: SaleId, order_id: OrderId, invoice_id: String },
        output: Reply,
        docs: |docs| docs.file_response(PDF),
    }

    /// Returns one of an order's documents as EN 16931 in UBL, if it `has_xml`.
    GetOrderInvoiceXml: GET "/v1/events/{event_id}/orders/{order_id}/invoices/{invoice_id}/xml" {
        policy: needs(ReadPersonal).or_agent(),
        path: { event_id: SaleId, order_id: OrderId, invoice_id: String },
        output: Reply,
        docs: |docs| docs.file_response(XML),
    }
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct InvoiceQuery {
    /// For a key that is not limited to one organiser.
    pub organiser: Option<String>,
    /// The first date of issue at the venue, such as 2027-01-01.
    pub from: Option<String>,
    /// The end of the period (exclusive).
    pub until: Option<String>,
    /// The `next_page` of the previous list.
    pub page: Option<String>,
    /// The format of an export. The default is csv.
    pub format: Option<Format>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct InvoiceOwner {
    /// For a key that is not limited to one organiser.
    pub organiser: Option<String>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct InvoiceSettings {
    /// Later invoices with a tax rate of 0% state this reason, such as the law that exempts the seller.
    pub zero_rate_reason: String,
}

#[derive(Serialize, JsonSchema)]
pub struct InvoiceList {
    pub organiser: String,
    /// The organisers that the caller can choose.
    pub organisers: Vec<String>,
    /// What the profile lacks, of `name`, `address` and `vat_number`. Until it is complete, buyers get receipts.
    pub missing: Vec<&'static str>,
    pub zero_rate_reason: String,
    /// Newest first.
    pub invoices: Vec<ListedInvoice>,
    pub next_page: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub struct OrderInvoices {
    /// Oldest first, without their customers.
    pub invoices: Vec<ListedInvoice>,
}

/// Amounts are in minor units, and negative in a credit note.
#[derive(Serialize, JsonSchema)]
pub struct ListedInvoice {
    pub invoice_id: String,
    pub number: String,
    /// `invoice`, `credit_note`, `receipt` or `refund_receipt`.
    pub kind: &'static str,
    /// The number of the invoice that it credits or replaces, or empty.
    pub refers_to: String,
    /// Whether it was issued before its bank transfer arrived.
    pub is_advance: bool,
    /// Whether it is also a structured invoice. Its PDF is then a Factur-X file.
    pub has_xml: bool,
    /// The date at the venue.
    pub issued_on: String,
    pub kept_until: String,
    pub event_id: u64,
    pub event: String,
    pub order_id: String,
    /// The name and address are masked unless the caller may read personal data.
    pub customer: String,
    pub address: String,
    pub currency: String,
    pub decimals: u8,
    pub tax: i64,
    pub total: i64,
}
