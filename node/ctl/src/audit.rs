//! `onsale ctl audit …`: search, checkpoint and export.

use std::fs::File;
use std::io::{BufWriter, Write as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, Result};
use clap::Subcommand;
use onsale_api::audit::line::Line;
use onsale_api::audit::{Page, Query};
use onsale_api::ledger;
use onsale_api::problem::Problem;
use onsale_audit::export;

use crate::client::Client;
use crate::{Output, api, tables};

const ATTEMPTS: u32 = 40;
const RETRY_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Subcommand, Debug)]
pub enum Audit {
    /// Search administrative changes and ledger postings, newest first.
    Search(Query),
    /// Create a signed checkpoint of the audit log. Store it where the cluster's operators cannot change it.
    Checkpoint {
        /// Output file, which must not exist.
        file: PathBuf,
    },
    /// Export the audit log for `onsale verify-audit`.
    Export {
        /// Output file, which must not exist.
        file: PathBuf,
    },
}

pub fn run(client: &Client, verb: Audit) -> Result<Output> {
    match verb {
        Audit::Search(query) => Output::rendered(&client.send(&api::SearchAudit { query })?, table),
        Audit::Checkpoint { file } => {
            let signed = write_new(&file, |out| {
                let signed = client.send(&api::CreateCheckpoint {})?;
                out.write_all(signed.checkpoint.as_bytes())?;
                Ok(signed)
            })?;
            let (name, key) = (file.display(), &signed.key);
            let text = format!("saved the checkpoint to {name}; its key is {key}");
            Output::new(&signed, text)
        }
        Audit::Export { file } => {
            write_new(&file, |out| {
                let signed = client.send(&api::CreateCheckpoint {})?;
                export::write(&signed, &|path| page(client, path), out)
            })?;
            let verdict = onsale_audit::command::check(&file, &[], None);
            let name = file.display();
            let verdict = verdict.with_context(|| format!("{name} was written, but failed verification"))?;
            let text = format!(
                "exported {} records in {} logs. Verify them with `onsale verify-audit {name} --checkpoint FILE`",
                verdict.records, verdict.trails
            );
            Output::new(&verdict, text)
        }
    }
}

/// Fetches a page of an export, with retries, so that a leader election does not abort a long export.
fn page(client: &Client, path: &str) -> Result<Vec<u8>> {
    for _ in 1..ATTEMPTS {
        match client.get_bytes(path) {
            Err(error) if error.downcast_ref().is_some_and(Problem::is_transient) => {
                std::thread::sleep(RETRY_INTERVAL);
            }
            result => return result,
        }
    }
    client.get_bytes(path)
}

/// Writes a new file, and removes it on failure. An older checkpoint or export is evidence, so it is never replaced.
fn write_new<T>(file: &Path, fill: impl FnOnce(&mut BufWriter<File>) -> Result<T>) -> Result<T> {
    let handle = File::create_new(file).with_context(|| format!("cannot create {}", file.display()))?;
    let mut out = BufWriter::new(handle);
    let result = fill(&mut out).and_then(|value| {
        out.into_inner()?.sync_all()?;
        Ok(value)
    });
    // A failure to remove the file would only hide the original error.
    result.inspect_err(|_| _ = std::fs::remove_file(file))
}

fn table(page: &Page) -> String {
    let mut table = tables::new_table(&["time", "event", "actor", "action", "object", "outcome"]);
    for line in &page.records {
        let event = line.event_id.map(|id| id.to_string()).unwrap_or_default();
        let cells = [line.at.clone(), event].into_iter().chain(cells(line));
        // Names are user input, and must not inject terminal control sequences.
        table.add_row(cells.map(|cell| cell.replace(onsale_units::text::is_unsafe, "\u{fffd}")));
    }
    match &page.next_page {
        Some(next) => format!("{}\nmore: --page {next}", table.trim_fmt()),
        None => table.trim_fmt(),
    }
}

/// Returns the actor, action, object and outcome of a record, which is an administrative change or a ledger posting.
fn cells(line: &Line) -> [String; 4] {
    if let Some(change) = &line.change {
        let method = change.route.split(' ').next().unwrap_or_default();
        let subject = change.subject.as_ref().map(|it| format!(" ({it})"));
        return [
            format!("{} ({})", change.actor, change.role),
            change.command.clone().unwrap_or_default(),
            format!("{method} {}{}", change.object, subject.unwrap_or_default()),
            change.outcome.clone(),
        ];
    }
    let posting = line.money.clone().unwrap_or_default();
    let legs =
        posting.legs.iter().map(|leg| format!("{} {}", leg.account, ledger::format_amount(leg.amount, &leg.currency)));
    [
        String::new(),
        format!("money: {}", posting.cause),
        posting.order_id.clone().unwrap_or_default(),
        tables::joined(legs, ", "),
    ]
}
