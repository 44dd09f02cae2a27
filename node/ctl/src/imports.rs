//! `onsale ctl imports`: imports a spreadsheet into an event, and lists and undoes imports.

use std::path::PathBuf;

use anyhow::Context as _;
use clap::{Args, Subcommand};
use onsale_units::url::percent_encode;
use serde_json::json;

use crate::Output;
use crate::client::Client;
use crate::mapping::MapArgs;
use crate::reports::report;

const FIELDS: &str = "import_id imported_at tickets vouchers house_seats event_ids undone_at undo_note";

#[derive(Subcommand, Debug)]
pub enum Verb {
    /// Import all rows of a spreadsheet, or none.
    Add(Box<Add>),
    /// List an event's imports, newest first.
    List {
        /// Event ID or unique name.
        event: u64,
    },
    /// Undo an import in all of its events, unless one of its tickets or vouchers is used.
    ///
    /// Dates that it changed on older membership cards stay. Import the earlier dates to restore them.
    Undo {
        /// Event ID or unique name.
        event: u64,
        /// The import's ID, from `imports list`.
        import_id: String,
    },
}

#[derive(Args, Debug)]
pub struct Add {
    /// Event ID or unique name.
    event: u64,
    /// What the file holds: guests, house-seats, promo-codes, orders, season-tickets or vouchers.
    kind: String,
    /// A CSV file or a workbook.
    file: PathBuf,
    /// Report what would be imported, with the errors by row, and change nothing.
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    map: MapArgs,
    /// An option of the HTTP API, such as `gift_cards=true`, `rule=friends` or `sheet=Sales`. Repeatable.
    #[arg(long = "option", value_name = "NAME=VALUE")]
    options: Vec<String>,
}

pub fn run(client: &Client, verb: Verb) -> anyhow::Result<Output> {
    Ok(match verb {
        Verb::Add(args) => add(client, &args)?,
        Verb::List { event } => report(client.get(&format!("/v1/events/{event}/imports"))?, "", &[("imports", FIELDS)]),
        Verb::Undo { event, import_id } => {
            let path = format!("/v1/events/{event}/imports/{}/undo", percent_encode(&import_id));
            report(client.post(&path, &json!({}))?, FIELDS, &[])
        }
    })
}

fn add(client: &Client, args: &Add) -> anyhow::Result<Output> {
    let check = if args.dry_run { "/check" } else { "" };
    let mut path = format!("/v1/events/{}/imports{check}?kind={}", args.event, percent_encode(&args.kind));
    let mapping = args.map.json()?.map(|json| format!("mapping={json}"));
    for option in args.options.iter().chain(&mapping) {
        let (name, value) =
            option.split_once('=').with_context(|| format!("{option:?} is not a valid option. Write NAME=VALUE"))?;
        path += &format!("&{}={}", percent_encode(name), percent_encode(value));
    }
    let bytes = std::fs::read(&args.file).with_context(|| format!("cannot read {}", args.file.display()))?;
    Ok(report(
        client.post_text(&path, bytes)?,
        "import_id rows added existing skipped notes error_count",
        &[("errors", "row field message")],
    ))
}
