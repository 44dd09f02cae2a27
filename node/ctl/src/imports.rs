//! `onsale ctl imports`: imports a spreadsheet into an event, and lists and undoes imports.

use std::path::PathBuf;

use anyhow::Context as _;
use clap::{Args, Subcommand};
use onsale_core::ids::SaleId;

use crate::client::{Client, parameter};
use crate::mapping::MapArgs;
use crate::reports::report;
use crate::{Output, api};

const FIELDS: &str = "import_id imported_at tickets vouchers house_seats event_ids undone_at undo_note";

#[derive(Subcommand, Debug)]
pub enum Verb {
    /// Import all rows of a spreadsheet, or none.
    Add(Box<Add>),
    /// List an event's imports, newest first.
    List {
        /// Event ID or unique name.
        event: SaleId,
    },
    /// Undo an import in all of its events, unless one of its tickets or vouchers is used.
    ///
    /// Dates that it changed on older membership cards stay. Import the earlier dates to restore them.
    Undo {
        /// Event ID or unique name.
        event: SaleId,
        /// The import's ID, from `imports list`.
        import_id: String,
    },
}

#[derive(Args, Debug)]
pub struct Add {
    /// Event ID or unique name.
    event: SaleId,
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
        Verb::List { event } => report(client.json(&api::ListImports { event_id: event })?, "", &[("imports", FIELDS)]),
        Verb::Undo { event, import_id } => report(
            client.json(&api::UndoImport { event_id: event, import_id: parameter("import_id", &import_id)? })?,
            FIELDS,
            &[],
        ),
    })
}

fn add(client: &Client, args: &Add) -> anyhow::Result<Output> {
    // The options are the user's text, so the node reports what is wrong with them.
    let mut query = vec![("kind", args.kind.as_str())];
    let mapping = args.map.json()?.map(|json| format!("mapping={json}"));
    for option in args.options.iter().chain(&mapping) {
        query.push(
            option.split_once('=').with_context(|| format!("{option:?} is not a valid option. Write NAME=VALUE"))?,
        );
    }
    let bytes = std::fs::read(&args.file).with_context(|| format!("cannot read {}", args.file.display()))?;
    let request = if args.dry_run { api::request::<api::CheckImport>() } else { api::request::<api::ImportFile>() };
    let request = request.with_parameter("event_id", &args.event).with_query(&query)?.with_body(bytes.into());
    client.send_request(&request).map(render_result)
}

pub(crate) fn render_result(result: serde_json::Value) -> Output {
    report(result, "import_id rows added existing skipped notes error_count", &[("errors", "row field message")])
}
