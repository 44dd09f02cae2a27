//! `onsale ctl invoices`: lists, exports and downloads an organiser's invoices.

use std::path::{Path, PathBuf};

use anyhow::Context as _;
use clap::{Args, Subcommand};
use onsale_api::operation::parse_query;
use onsale_api::requests::FormatQuery;
use serde_json::json;

use crate::client::Client;
use crate::reports::report;
use crate::{Output, api};

#[derive(Subcommand, Debug)]
pub enum Verb {
    /// List invoices, receipts and credit notes, newest first.
    List {
        #[command(flatten)]
        period: Period,
        /// The `next_page` of the previous list.
        #[arg(long)]
        page: Option<String>,
    },
    /// Write a period's documents to a spreadsheet, with one row for each tax rate.
    Export {
        /// The file to write, ending in .csv, .xlsx or .ndjson.
        file: PathBuf,
        #[command(flatten)]
        period: Period,
    },
    /// Download a document as a PDF.
    Pdf {
        /// Invoice ID, from `invoices list`.
        invoice_id: String,
        /// The file to write.
        file: PathBuf,
        #[command(flatten)]
        owner: Owner,
    },
    /// Download a structured invoice or credit note as UBL.
    Xml {
        /// Invoice ID, from `invoices list`.
        invoice_id: String,
        /// The file to write.
        file: PathBuf,
        #[command(flatten)]
        owner: Owner,
    },
    /// Set the reason that later invoices give for a tax rate of 0%.
    ZeroRateReason {
        /// One sentence, such as the law that exempts the seller.
        reason: String,
        #[command(flatten)]
        owner: Owner,
    },
}

#[derive(Args, Debug)]
pub struct Owner {
    /// The organiser, for a key that is not limited to one.
    #[arg(long)]
    organiser: Option<String>,
}

#[derive(Args, Debug)]
pub struct Period {
    #[command(flatten)]
    owner: Owner,
    /// The first date of issue, such as 2027-01-01.
    #[arg(long)]
    from: Option<String>,
    /// The end of the period (exclusive).
    #[arg(long)]
    until: Option<String>,
}

impl Owner {
    fn query(self) -> api::InvoiceOwner {
        api::InvoiceOwner { organiser: self.organiser }
    }
}

impl Period {
    fn query(self) -> api::InvoiceQuery {
        api::InvoiceQuery { organiser: self.owner.organiser, from: self.from, until: self.until, ..Default::default() }
    }
}

pub fn run(client: &Client, verb: Verb) -> anyhow::Result<Output> {
    match verb {
        Verb::List { period, page } => {
            let list = client.json(&api::ListInvoices { query: api::InvoiceQuery { page, ..period.query() } })?;
            let columns = "number kind issued_on customer total event invoice_id";
            Ok(report(list, "organiser missing zero_rate_reason next_page", &[("invoices", columns)]))
        }
        Verb::Export { file, period } => {
            let format = file.extension().map(|it| it.to_string_lossy().to_lowercase());
            let format = parse_query::<FormatQuery>(&serde_urlencoded::to_string([("format", format)])?)
                .map_err(anyhow::Error::msg)?
                .format;
            save(&client.bytes(&api::ExportInvoices { query: api::InvoiceQuery { format, ..period.query() } })?, &file)
        }
        Verb::Pdf { invoice_id, file, owner } => {
            save(&client.bytes(&api::PrintInvoice { invoice_id, query: owner.query() })?, &file)
        }
        Verb::Xml { invoice_id, file, owner } => {
            save(&client.bytes(&api::GetInvoiceXml { invoice_id, query: owner.query() })?, &file)
        }
        Verb::ZeroRateReason { reason, owner } => {
            let set = api::SetInvoiceSettings {
                query: owner.query(),
                body: api::InvoiceSettings { zero_rate_reason: reason },
            };
            client.execute(&set)?;
            Ok(report(json!(set.body), "zero_rate_reason", &[]))
        }
    }
}

fn save(bytes: &[u8], file: &Path) -> anyhow::Result<Output> {
    let name = file.display().to_string();
    std::fs::write(file, bytes).with_context(|| format!("cannot write {name}"))?;
    Ok(report(json!({ "file": name, "bytes": bytes.len() }), "file bytes", &[]))
}
