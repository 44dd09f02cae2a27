//! `onsale ctl leases`: an offline box office. A *lease* is a set of seats that only this box office may sell until a
//! deadline. It is stored in one file, which every sale rewrites before it prints a ticket.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use anyhow::{Context as _, ensure};
use clap::Subcommand;
use onsale_api::requests::{EndLease, ReportLease, TakeLease};
use onsale_core::ids::SaleId;
use onsale_units::url::percent_encode;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::client::{Client, parameter};
use crate::reports::report;
use crate::{Output, api, files};

#[derive(Subcommand, Debug)]
pub enum Leases {
    /// Lease seats to a point of sale and write their tickets to a file. Sell from only one copy of the file.
    Take {
        /// Event ID or unique name.
        event: SaleId,
        /// Lease file.
        file: PathBuf,
        /// Partner ID. The event's policy must list the partner as a point of sale.
        #[arg(long)]
        partner: u32,
        /// Time at which the lease expires, such as 2026-09-01T19:00+02:00.
        #[arg(long)]
        until: String,
        /// Seats, such as Stalls/A/5-8, or standing places, such as Floor=50.
        #[arg(long, required = true, num_args = 1..)]
        seats: Vec<String>,
    },
    /// List a lease's unsold tickets. Works offline.
    Left {
        /// Lease file.
        file: PathBuf,
    },
    /// Sell tickets from a lease and print their codes. Works offline.
    Sell {
        /// Lease file.
        file: PathBuf,
        /// Ticket numbers, from `leases left`. Defaults to the next unsold ticket.
        tickets: Vec<String>,
        /// Also write each QR code to NUMBER.svg in this directory.
        #[arg(long, value_name = "DIR")]
        draw: Option<PathBuf>,
    },
    /// Upload a lease's sales to the cluster.
    Report {
        /// Lease file.
        file: PathBuf,
        /// End the lease and put its unsold seats back on sale.
        #[arg(long)]
        last: bool,
    },
    /// List the leases of an event.
    List {
        /// Event ID or unique name.
        event: SaleId,
    },
    /// End an overdue lease without its final report. Tickets that were sold but not reported stop working.
    End {
        /// Event ID or unique name.
        event: SaleId,
        /// Lease ID, from `leases list`.
        lease: String,
        /// Number of unreported tickets, from `leases list`, as confirmation.
        #[arg(long)]
        accept_unreported: u32,
    },
}

#[derive(Serialize, Deserialize)]
struct Lease {
    event_id: u64,
    /// The event's name and date.
    #[serde(default)]
    event: String,
    lease_id: String,
    /// The latest time that the box office has seen, so that setting its clock back does not prolong the lease.
    #[serde(rename = "made_at_ms")]
    seen_ms: u64,
    until_ms: u64,
    /// For each ticket, the time at which it goes off sale, such as the end of its time slot.
    #[serde(default)]
    sale_ends_ms: Vec<u64>,
    currency: String,
    tax_is_added: bool,
    tickets: Vec<Value>,
    /// The positions of the sold tickets in `tickets`, counted from 1.
    #[serde(default)]
    sold: BTreeSet<usize>,
    #[serde(default)]
    is_closed: bool,
}

/// The clock is not trusted if it is further than this behind the latest time seen.
const CLOCK_SLACK_MS: u64 = 180_000;

pub fn run(client: &Client, verb: Leases) -> anyhow::Result<Output> {
    let mut is_repeat = false;
    let response = match verb {
        Leases::Take { event, file, partner, until, seats } => {
            let _lock = files::lock(&file)?;
            ensure!(!file.exists(), "{} already exists and may contain sales. Choose another file", file.display());
            let mut body = TakeLease { partner_id: partner, until, seats: Vec::new(), standing: BTreeMap::new() };
            for name in &seats {
                // A standing area is written `SECTION=COUNT`. Anything else names seats.
                if let Some((section, count)) = name.rsplit_once('=')
                    && let Ok(count) = count.trim().parse::<u16>()
                {
                    let total = body.standing.entry(section.into()).or_default();
                    *total = total.checked_add(count).with_context(|| format!("too many places in {section:?}"))?;
                } else {
                    body.seats.push(name.clone());
                }
            }
            let lease: Lease = client.send_as(&api::TakeLease { event_id: event, body })?;
            files::write_json(&file, &lease)?;
            return Ok(lease.show(lease.unsold(), "number place price"));
        }
        Leases::Left { file } => {
            let mut lease: Lease = files::read_json(&file)?;
            lease.seen_ms = lease.seen_ms.max(files::now_ms());
            return Ok(lease.show(lease.unsold(), "number place price"));
        }
        Leases::Sell { file, tickets, draw } => return sell(&file, &tickets, draw.as_deref()),
        Leases::Report { file, last } => {
            let _lock = files::lock(&file)?;
            let mut lease: Lease = files::read_json(&file)?;
            // Close the lease first, because the report may be applied even if its response is lost.
            lease.is_closed |= last || files::now_ms() >= lease.until_ms;
            files::write_json(&file, &lease)?;
            let (event_id, order_id) = (SaleId(lease.event_id), parameter("order_id", &lease.lease_id)?);
            let sold = lease.sold.iter().map(|position| u16::try_from(*position)).collect::<Result<_, _>>()?;
            let sales = api::ReportLease { event_id, order_id, body: ReportLease { sold, is_last: lease.is_closed } };
            let (response, is_same) =
                crate::unchanged::run_and_compare(client, &api::ListLeases { event_id }, || client.json(&sales))?;
            is_repeat = is_same;
            let row = &response["leases"][0];
            let is_cancelled = row["is_event_cancelled"] == true;
            lease.is_closed |= is_cancelled || row["state"] != "selling";
            files::write_json(&file, &lease)?;
            if is_cancelled {
                eprintln!("the event is cancelled, so this lease has ended. Refund the tickets that you sold");
            }
            response
        }
        Leases::List { event } => client.json(&api::ListLeases { event_id: event })?,
        Leases::End { event, lease, accept_unreported } => {
            let order_id = parameter("order_id", &lease)?;
            client.json(&api::EndLease { event_id: event, order_id, body: EndLease { accept_unreported } })?
        }
    };
    let columns = "lease_id partner_id state until leased reported_sold unreported lost refund_owed";
    let output = report(response, "", &[("leases", columns)]);
    Ok(output.unchanged_if(is_repeat, "there are no new sales to report"))
}

fn sell(file: &Path, numbers: &[String], svg_dir: Option<&Path>) -> anyhow::Result<Output> {
    let _lock = files::lock(file)?;
    let mut lease: Lease = files::read_json(file)?;
    svg_dir.map(std::fs::create_dir_all).transpose().context("--draw")?;
    let sold = lease.sell(numbers, files::now_ms());
    // Save even after a refusal, so that the latest time seen is remembered.
    files::write_json(file, &lease)?;
    let sold = sold?;
    for (dir, position) in sold.iter().filter_map(|position| svg_dir.zip(Some(position))) {
        let ticket = &lease.tickets[position - 1];
        let text = |field| ticket[field].as_str().unwrap_or_default();
        let picture = onsale_tickets::svg(text("code")).unwrap_or_default();
        let number = text("number");
        let path = dir.join(format!("{}.svg", percent_encode(number)));
        if let Err(error) = std::fs::write(path, picture) {
            eprintln!("ticket {number} was sold, but its QR code could not be saved: {error}");
        }
    }
    Ok(lease.show(sold.into_iter(), "number place price code"))
}

impl Lease {
    /// Returns the positions, counted from 1, of the tickets that are still on sale.
    fn unsold(&self) -> impl Iterator<Item = usize> {
        (1..=self.tickets.len()).filter(|position| {
            let end_ms = self.sale_ends_ms.get(position - 1);
            // Tickets stay listed after the whole lease has ended, so that the unsold ones can still be counted.
            let has_ended = end_ms.is_some_and(|end_ms| *end_ms <= self.seen_ms && *end_ms < self.until_ms);
            !self.sold.contains(position) && !has_ended
        })
    }

    fn sell(&mut self, numbers: &[String], now_ms: u64) -> anyhow::Result<BTreeSet<usize>> {
        self.seen_ms = self.seen_ms.max(now_ms);
        ensure!(
            !self.is_closed && self.seen_ms < self.until_ms,
            "the lease has ended. Send its final report with `onsale ctl leases report`"
        );
        ensure!(self.seen_ms - now_ms <= CLOCK_SLACK_MS, "this computer's clock is behind. Correct it before selling");
        let requested = numbers.iter().map(|number| {
            let short = onsale_tickets::TicketId::parse_display_number(SaleId(self.event_id), number)
                .map(onsale_tickets::TicketId::short);
            let short = short.with_context(|| format!("ticket {number}"))?;
            let position = self.unsold().find(|position| self.tickets[position - 1]["number"] == short.as_str());
            position
                .with_context(|| format!("ticket {number} is already sold, no longer on sale, or not in this lease"))
        });
        let mut positions: BTreeSet<usize> = requested.collect::<Result<_, _>>()?;
        if positions.is_empty() {
            let next = self.unsold().next();
            positions.insert(next.context("all tickets in the lease are sold or no longer on sale")?);
        }
        self.sold.extend(&positions);
        Ok(positions)
    }

    fn show(&self, positions: impl Iterator<Item = usize>, columns: &str) -> Output {
        let row = |position: usize| {
            let ticket = &self.tickets[position - 1];
            let fields = columns.split(' ').chain(["typed_number"]);
            Value::from_iter(fields.map(|field| (field, ticket[field].clone())))
        };
        let json = json!({
            "event": self.event,
            "lease_id": self.lease_id,
            "currency": self.currency,
            "tax_is_added": self.tax_is_added,
            "left": self.unsold().count(),
            "tickets": positions.map(row).collect::<Value>(),
        });
        report(json, "event left tax_is_added", &[("tickets", columns)])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tickets_of_a_past_slot_are_not_sold() {
        let file = json!({
            "event_id": 1, "lease_id": "", "made_at_ms": 0, "until_ms": 20, "sale_ends_ms": [10, 20], "currency": "EUR",
            "tax_is_added": false, "tickets": [{ "number": "7-1" }, { "number": "7-2" }],
        });
        let mut lease: Lease = serde_json::from_value(file).expect("a lease");
        assert!(lease.sell(&["7-1".into()], 10).is_err());
        assert_eq!(lease.sell(&[], 10).ok(), Some([2].into()));
    }

    #[test]
    fn tickets_sell_once_and_turning_the_clock_back_does_not_extend_a_lease() {
        let file = json!({
            "event_id": 1, "lease_id": "", "made_at_ms": 1_000_000, "until_ms": 2_000_000, "currency": "EUR",
            "tax_is_added": false, "tickets": [{ "number": "7-1" }, { "number": "7-2" }, { "number": "7-3" }],
        });
        let mut lease: Lease = serde_json::from_value(file).expect("a lease");
        assert!(lease.sell(&[], 500_000).is_err(), "the clock is behind");
        let sold = lease.sell(&["7-1".into()], 1_500_000);
        assert_eq!(sold.ok(), Some([1].into()));
        let repeated = lease.sell(&["7-2".into(), "7-1".into()], 1_500_000);
        assert!(repeated.is_err());
        assert_eq!(lease.sell(&[], 1_999_999).ok(), Some([2].into()));
        for now_ms in [2_000_000, 1_999_000] {
            assert!(lease.sell(&[], now_ms).is_err());
        }
    }
}
