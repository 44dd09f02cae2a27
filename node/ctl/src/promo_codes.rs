//! `onsale ctl codes …`: generates, imports, lists, shares and removes promo codes.

use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, anyhow, ensure};
use clap::Subcommand;
use onsale_api::promo_codes::{FILE_BYTES_MAX, read_file};
use onsale_api::reports::Format;
use onsale_api::requests::{CodeQuery, GenerateCodes, ImportCodes, RemoveCodes};
use onsale_api::responses::CodesAdded;
use onsale_api::shared_codes::{CodeScope, ShareCodes, SharedOffers};
use onsale_core::ids::SaleId;
use serde_json::{Value, json};

use crate::client::Client;
use crate::reports::report;
use crate::{Output, api, files};

#[derive(Subcommand, Debug)]
pub enum Codes {
    /// Generate random codes for a rule or ticket type, and print one on each line.
    Generate {
        /// Event ID or unique name.
        event: SaleId,
        #[command(flatten)]
        request: GenerateCodes,
    },
    /// Import codes for a rule or ticket type from a spreadsheet.
    Import {
        /// Event ID or unique name.
        event: SaleId,
        /// CSV or XLSX file.
        file: PathBuf,
        #[command(flatten)]
        request: ImportCodes,
    },
    /// List the codes with their uses, orders and discounts.
    List {
        /// Event ID or unique name.
        event: SaleId,
        /// Write the list to a .csv, .xlsx or .ndjson file.
        #[arg(long, value_name = "FILE")]
        out: Option<PathBuf>,
    },
    /// Remove generated or imported codes. Existing holds and orders keep their prices.
    Remove {
        /// Event ID or unique name.
        event: SaleId,
        #[command(flatten)]
        request: RemoveCodes,
    },
    /// Count the codes and limits of a rule or ticket type over a series, or over all of the organiser's events.
    ///
    /// An omitted limit stays as it is. When codes are first shared, it comes from this event's price list.
    Share {
        /// Event ID or unique name.
        event: SaleId,
        #[command(flatten)]
        request: ShareCodes,
    },
    /// Show the limits that an event shares with others, and their total use.
    Shared {
        /// Event ID or unique name.
        event: SaleId,
    },
}

pub fn run(client: &Client, verb: Codes) -> Result<Output> {
    match verb {
        Codes::Generate { event, request } => {
            let added = client.send(&api::GenerateCodes { event_id: event, body: request })?;
            if added.uses_per_code.is_none() {
                eprintln!("{}", describe_use_limit(&added));
            }
            Output::new(&added, added.codes.join("\n"))
        }
        Codes::Import { event, file, request } => import(client, event, &file, &request),
        Codes::Share { event, request } => {
            show_shared(&client.send(&api::ShareCodes { event_id: event, body: request })?)
        }
        Codes::Shared { event } => show_shared(&client.send(&api::ListSharedCodes { event_id: event })?),
        Codes::List { event, out: None } => list(client, event),
        Codes::List { event, out: Some(file) } => export(client, event, &file),
        Codes::Remove { event, request } => {
            let result = client.send(&api::RemoveCodes { event_id: event, body: request })?;
            let mut text = format!("codes removed: {}", result.removed);
            if !result.unknown.is_empty() {
                text += &format!("\nnot found: {}", result.unknown.join(", "));
            }
            Ok(Output::new(&result, text)?.unchanged_if(result.removed == 0, "there are no such codes"))
        }
    }
}

fn import(client: &Client, event: SaleId, file: &Path, options: &ImportCodes) -> Result<Output> {
    let bytes = files::read_bytes(file, FILE_BYTES_MAX)?;
    read_file(&bytes, options).map_err(|problem| {
        let reason = problem.detail.replace("the option `", "`--").replace("--no_header", "--no-header");
        anyhow!("{}: {reason}", file.display())
    })?;
    let result = client.send(&api::ImportCodes { event_id: event, query: options.clone(), file: bytes.into() })?;
    let text = format!(
        "{}\n{}: {}\nadded before: {}\nduplicates in the file: {}\n{}",
        result.notes.join("\n"),
        if options.dry_run { "codes to add (dry run)" } else { "codes added" },
        result.added,
        result.codes.len() - result.added,
        result.duplicates,
        describe_use_limit(&result)
    );
    Ok(Output::new(&result, text)?.unchanged_if(result.added == 0, "all these codes were added before"))
}

fn show_shared(shared: &SharedOffers) -> Result<Output> {
    let mut lines = Vec::new();
    for offer in &shared.offers {
        let name = offer.rule.as_deref().or(offer.ticket_type.as_deref()).unwrap_or_default();
        let scope = if offer.scope == CodeScope::Series { "the series" } else { "all events" };
        let mode = if offer.test_mode { " (test mode)" } else { "" };
        let currency =
            onsale_prices::Currency { code: offer.currency.clone(), exponent: offer.decimals.into(), step: 1 };
        let money = |amount| format!("{} {}", currency.format_amount(amount), currency.code);
        let count = |limit: Option<u32>| limit.map_or("unlimited".into(), |it| it.to_string());
        lines.extend([
            format!("{name}: shared with {scope}{mode}"),
            format!("  events that offer it: {}", offer.events.len()),
            format!("  uses: {} of {}", offer.used, count(offer.uses)),
            format!("  uses per code: {}", count(offer.uses_per_code)),
            format!("  discount: {} of {}", money(offer.discount), offer.budget.map_or("unlimited".into(), money)),
        ]);
        lines.extend(offer.waiting_for.iter().map(|event| format!("  waiting for event {event}")));
    }
    if lines.is_empty() {
        lines.push("no shared codes".into());
    }
    crate::terminal::warn(&shared.warnings);
    Output::new(shared, lines.join("\n"))
}

fn describe_use_limit(added: &CodesAdded) -> String {
    match added.uses_per_code {
        Some(uses) => format!("uses per code: {uses}"),
        None => "uses per code: unlimited. For single-use codes, set `uses_per_code = 1` in the price list".into(),
    }
}

fn list(client: &Client, event: SaleId) -> Result<Output> {
    let query = CodeQuery { format: Some(Format::Ndjson), ..CodeQuery::default() };
    let lines = client.bytes(&api::ListCodes { event_id: event, query })?;
    let codes: Vec<Value> = serde_json::Deserializer::from_slice(&lines).into_iter().collect::<Result<_, _>>()?;
    let columns = "code rule ticket_type source uses left orders order_numbers discount currency";
    Ok(report(json!({ "codes": codes }), "", &[("codes", columns)]))
}

fn export(client: &Client, event: SaleId, file: &Path) -> Result<Output> {
    let (name, extension) = (file.display(), file.extension().unwrap_or_default());
    let format = extension.to_string_lossy().to_lowercase();
    ensure!(
        ["csv", "xlsx", "ndjson"].contains(&&*format),
        "cannot tell the format of {name}. End its name in .csv, .xlsx or .ndjson"
    );
    let query = CodeQuery { format: Some(serde_json::from_value(format.into())?), ..CodeQuery::default() };
    let bytes = client.bytes(&api::ListCodes { event_id: event, query })?;
    let out = std::fs::File::options().write(true).create(true).truncate(true).mode(0o600).open(file);
    out.and_then(|mut out| out.write_all(&bytes)).with_context(|| format!("cannot write {name}"))?;
    Ok(Output::done(&format!("wrote {name}")))
}
