//! Counts the people inside, undoes scans and checks everybody out.

use std::collections::{BTreeMap, BTreeSet};

use domain::after_sale::Mark;
use domain::check_in::{CHECK_OUT_MAX, Scan};
use domain::command::Service;
use domain::ids::IdempotencyKey;
use domain::rejection::Rejection;
use domain::{Sale, TicketNumber};
use onsale_api::attendance::{AreaAttendance, CheckedOut, UndoScan};
use onsale_api::operation::{Answer, Operator};
use onsale_api::problem::Problem;
use onsale_api::requests::gate_name;
use serde_json::{Value, json};
use tickets::TicketId;

use crate::Admin;
use crate::box_office::pairing;

/// Returns a page of the tickets that are inside, and the start of the next page.
fn inside(sale: &Sale, from: TicketNumber) -> (Vec<TicketNumber>, Option<TicketNumber>) {
    let mut numbers = sale.marked(Mark::Inside, from);
    (
        numbers.by_ref().take(CHECK_OUT_MAX).collect(),
        numbers.next(),
    )
}

/// Returns the check-in report with the people inside each area.
pub async fn report(admin: &Admin, event_id: u64) -> Answer<Value> {
    let mut report = admin.gate_report(event_id).await?;
    let replica = admin.replica(event_id)?;
    let (mut counts, mut next) = (
        BTreeMap::<Option<u16>, u32>::new(),
        Some(TicketNumber::default()),
    );
    while let Some(from) = next {
        let page = admin.look(&replica, move |sale, _| {
            let (numbers, after) = inside(sale, from);
            for number in numbers {
                let section = sale.ticket(number).ok().map(|ticket| ticket.place.section);
                *counts.entry(section).or_default() += 1;
            }
            (counts, after)
        });
        (counts, next) = page.await?;
    }
    let doors = admin.look(&replica, |sale, _| {
        BTreeSet::from_iter(
            sale.policy()
                .entry
                .ways
                .iter()
                .flat_map(|rule| rule.doors.clone()),
        )
    });
    let (doors, map) = (doors.await?, admin.seat_names(&replica).await?);
    let name = |section: u16| {
        map.sections
            .get(usize::from(section))
            .map(|known| known.name.clone())
    };
    let areas = Vec::from_iter(counts.iter().map(|(&section, &inside)| AreaAttendance {
        section,
        name: section.and_then(name).unwrap_or_default(),
        inside,
    }));
    report["inside"] = json!(counts.values().sum::<u32>());
    report["areas"] = json!(areas);
    report["doors"] = json!(doors);
    Ok(report)
}

/// Records an exit for everybody inside. After an interruption, another call checks out the rest.
pub async fn check_out(admin: &Admin, by: &Operator, event_id: u64) -> Answer<CheckedOut> {
    if pairing::limits(admin, by)?.is_some() {
        return Err(pairing::only_checks_tickets().into());
    }
    let replica = admin.proved(event_id).await?;
    let (mut checked_out, mut next) = (0, Some(TicketNumber::default()));
    while let Some(from) = next {
        let (tickets, after) = admin
            .look(&replica, move |sale, _| inside(sale, from))
            .await?;
        checked_out += tickets.len();
        admin
            .serve(event_id, IdempotencyKey(0), Service::CheckOut { tickets })
            .await?;
        next = after;
    }
    Ok(CheckedOut { checked_out })
}

pub async fn undo(
    admin: &Admin,
    by: &Operator,
    event_id: u64,
    key: IdempotencyKey,
    request: UndoScan,
) -> Answer<()> {
    let UndoScan {
        ticket,
        scan_id,
        gate,
    } = request;
    let scan = match (scan_id, gate) {
        (Some(id), Some(gate)) => {
            let gate = prices::lower(gate_name("gate", &gate)?);
            pairing::must_be_at(admin, by, [gate.as_str()])?;
            Some(Scan {
                id,
                gate,
                ..Scan::default()
            })
        }
        (None, None) if pairing::limits(admin, by)?.is_none() => None,
        _ => return Err(Problem::bad_request("specify both scan_id and gate").into()),
    };
    let command = admin.report(event_id, move |sale, _| {
        let ticket = TicketId::find(sale, event_id, &ticket)?;
        let earlier = sale.stub(ticket).map_or(&[][..], |record| &record.scans);
        let scan = scan.map(|scan| {
            (
                scan.id,
                tickets::gate_name(&sale.policy().entry, earlier, &scan),
            )
        });
        Some(Service::UndoScan { ticket, scan })
    });
    let command = command
        .await?
        .ok_or_else(|| Problem::rejected(Rejection::UnknownTicket))?;
    admin.serve(event_id, key, command).await.map(drop)
}
