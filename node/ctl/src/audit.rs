//! `onsale ctl audit …`: search, checkpoint and export.

use std::fs::File;
use std::io::{BufWriter, Write as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context as _;
use clap::Subcommand;
use onsale_api::ledger;
use onsale_api::problem::Problem;
use onsale_audit::export::{self, CHECKPOINTS_PATH, Signed};
use onsale_audit::line::Line;
use onsale_audit::search::{Page, Query};
use serde_json::json;

use super::{Shown, tables};
use crate::client::Client;

const ATTEMPTS: u32 = 40;
const PAUSE: Duration = Duration::from_millis(250);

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

pub fn run(client: &Client, verb: Audit) -> anyhow::Result<Shown> {
    match verb {
        Audit::Search(query) => {
            let query = serde_urlencoded::to_string(query)?;
            let page: Page = client.get(&format!("/v1/audit?{query}"))?;
            Shown::new(&page, table(&page))
        }
        Audit::Checkpoint { file } => {
            let signed = into_new(&file, |out| {
                let signed: Signed = client.post(CHECKPOINTS_PATH, &json!({}))?;
                out.write_all(signed.checkpoint.as_bytes())?;
                Ok(signed)
            })?;
            let said = format!(
                "saved the checkpoint to {}; its key is {}",
                file.display(),
                signed.key
            );
            Shown::new(&signed, said)
        }
        Audit::Export { file } => {
            into_new(&file, |out| {
                let signed = client.post(CHECKPOINTS_PATH, &json!({}))?;
                export::write(&signed, &|path| page(client, path), out)
            })?;
            let verdict = onsale_audit::command::check(&file, &[], None);
            let name = file.display();
            let verdict =
                verdict.with_context(|| format!("{name} was written, but failed verification"))?;
            let said = format!(
                "exported {} records in {} logs. Verify them with `onsale verify-audit \
                 {name} --checkpoint FILE`",
                verdict.records, verdict.trails
            );
            Shown::new(&verdict, said)
        }
    }
}

/// Gets a page of an export. A long export should not end because one group elects a leader.
fn page(client: &Client, path: &str) -> anyhow::Result<Vec<u8>> {
    for _ in 1..ATTEMPTS {
        match client.get_bytes(path) {
            Err(error) if error.downcast_ref().is_some_and(Problem::is_passing) => {
                std::thread::sleep(PAUSE);
            }
            answer => return answer,
        }
    }
    client.get_bytes(path)
}

/// Fills a new file whole or leaves none. An older checkpoint or export is evidence, so it is never replaced.
fn into_new<T>(
    file: &Path,
    fill: impl FnOnce(&mut BufWriter<File>) -> anyhow::Result<T>,
) -> anyhow::Result<T> {
    let made = File::create_new(file);
    let made = made.with_context(|| format!("cannot create {}", file.display()))?;
    let mut out = BufWriter::new(made);
    let filled = fill(&mut out).and_then(|filled| {
        out.into_inner()?.sync_all()?;
        Ok(filled)
    });
    if filled.is_err() {
        // The first error is the one to report.
        let _kept = std::fs::remove_file(file);
    }
    filled
}

fn table(page: &Page) -> String {
    let mut table = tables::with(&["time", "event", "actor", "action", "object", "outcome"]);
    for line in &page.records {
        let event = line.event_id.map(|id| id.to_string()).unwrap_or_default();
        let cells = [line.at.clone(), event].into_iter().chain(cells(line));
        // Names come from people, and must not steer the terminal.
        table.add_row(cells.map(|cell| cell.replace(units::text::is_unsafe, "\u{fffd}")));
    }
    match &page.next_page {
        Some(next) => format!("{}\nmore: --page {next}", table.trim_fmt()),
        None => table.trim_fmt(),
    }
}

fn cells(line: &Line) -> [String; 4] {
    if let Some(change) = &line.change {
        let method = change.route.split(' ').next().unwrap_or_default();
        let subject = change
            .subject
            .as_ref()
            .map(|subject| format!(" ({subject})"));
        return [
            format!("{} ({})", change.actor, change.role),
            change.command.clone().unwrap_or_default(),
            format!("{method} {}{}", change.object, subject.unwrap_or_default()),
            change.outcome.clone(),
        ];
    }
    let posting = line.money.clone().unwrap_or_default();
    let legs = posting.legs.iter();
    let legs = legs.map(|leg| {
        format!(
            "{} {}",
            leg.account,
            ledger::shown(leg.amount, &leg.currency)
        )
    });
    [
        String::new(),
        format!("money: {}", posting.cause),
        posting.order_id.clone().unwrap_or_default(),
        legs.collect::<Vec<_>>().join(", "),
    ]
}
