//! `onsale ctl invoices`: lists, exports and downloads an organiser's invoices.

use std::path::{Path, PathBuf};

use anyhow::Context as _;
use clap::{Args, Subcommand};
use onsale_units::url::percent_encode;
use serde_json::{Value, json};

use crate::Output;
use crate::client::Client;
use crate::reports::report;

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
    fn url(self, path: &str, more: Vec<(&str, Option<String>)>) -> String {
        let given = more.into_iter().chain([("organiser", self.organiser)]);
        let query = given.filter_map(|(name, value)| Some(format!("{name}={}", percent_encode(&value?))));
        format!("/v1/invoices{path}?{}", Vec::from_iter(query).join("&"))
    }
}

impl Period {
    fn url(self, path: &str, more: (&str, Option<String>)) -> String {
        self.owner.url(path, vec![("from", self.from), ("until", self.until), more])
    }
}

pub fn run(client: &Client, verb: Verb) -> anyhow::Result<Output> {
    match verb {
        Verb::List { period, page } => {
            let list = client.get(&period.url("", ("page", page)))?;
            let columns = "number kind issued_on customer total event invoice_id";
            Ok(report(list, "organiser missing zero_rate_reason next_page", &[("invoices", columns)]))
        }
        Verb::Export { file, period } => {
            let format = file.extension().map(|it| it.to_string_lossy().to_lowercase());
            download(client, &period.url("/export", ("format", format)), &file)
        }
        Verb::Pdf { invoice_id, file, owner } => {
            let path = format!("/{}/pdf", percent_encode(&invoice_id));
            download(client, &owner.url(&path, Vec::new()), &file)
        }
        Verb::ZeroRateReason { reason, owner } => {
            let settings = json!({ "zero_rate_reason": reason });
            client.put::<Value>(&owner.url("/settings", Vec::new()), &settings)?;
            Ok(report(settings, "zero_rate_reason", &[]))
        }
    }
}

fn download(client: &Client, url: &str, file: &Path) -> anyhow::Result<Output> {
    let (bytes, name) = (client.get_bytes(url)?, file.display().to_string());
    std::fs::write(file, &bytes).with_context(|| format!("cannot write {name}"))?;
    Ok(report(json!({ "file": name, "bytes": bytes.len() }), "file bytes", &[]))
}
