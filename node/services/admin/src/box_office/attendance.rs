//! Counts the people inside the venue, undoes scans and checks everybody out.

use std::collections::{BTreeMap, BTreeSet};

use onsale_api::attendance::{AreaAttendance, CheckedOut, UndoScan};
use onsale_api::operation::{Answer, Operator};
use onsale_api::problem::Problem;
use onsale_api::requests::gate_name;
use onsale_api::responses::GateReport;
use onsale_domain::after_sale::TicketIndexKey;
use onsale_domain::check_in::{CHECK_OUT_MAX, Scan};
use onsale_domain::command::Service;
use onsale_domain::ids::IdempotencyKey;
use onsale_domain::rejection::Rejection;
use onsale_domain::{Sale, TicketNumber};
use onsale_tickets::TicketId;

use crate::Admin;
use crate::box_office::pairing;

/// Returns a page of the tickets that are inside, and the start of the next page.
fn tickets_inside(sale: &Sale, from: TicketNumber) -> (Vec<TicketNumber>, Option<TicketNumber>) {
    let mut numbers = sale.tickets_indexed_under(TicketIndexKey::Inside, from);
    let page = numbers.by_ref().take(CHECK_OUT_MAX).collect();
    (page, numbers.next())
}

/// Returns the check-in report with the people inside each area.
pub async fn report(admin: &Admin, event_id: u64) -> Answer<GateReport> {
    let replica = admin.fresh_replica(event_id).await?;
    let conflicts = admin.all_conflicts(&replica).await?;
    let today = onsale_api::members::day_of(admin.zone(event_id).civil(admin.now_ms() as i64).date());
    let totals =
        move |sale: &Sale, _| (sale.tickets_sold(), sale.after_sale_header().tally.entered, sale.cards_inside(today));
    let (tickets, entered, cards_inside) = admin.read(&replica, totals).await?;
    let mut counts = BTreeMap::<Option<u16>, u32>::new();
    let mut next = Some(TicketNumber::default());
    while let Some(from) = next {
        let page = admin.read(&replica, move |sale, _| {
            let (numbers, after) = tickets_inside(sale, from);
            for number in numbers {
                let section = sale.ticket(number).ok().map(|ticket| ticket.place.section);
                *counts.entry(section).or_default() += 1;
            }
            (counts, after)
        });
        (counts, next) = page.await?;
    }
    // Collect the names of all entrances that the entry rules mention.
    let doors = admin.read(&replica, |sale, _| {
        let rules = &sale.policy().entry.rules;
        (BTreeSet::from_iter(rules.iter().flat_map(|rule| rule.doors.clone())), sale.reserved_doors().to_vec())
    });
    let ((doors, reserved_doors), map) = (doors.await?, admin.seat_names(&replica).await?);
    let name = |section: u16| Some(map.sections.get(usize::from(section))?.name.clone());
    let areas = Vec::from_iter(counts.iter().map(|(&section, &inside)| AreaAttendance {
        section,
        name: section.and_then(name).unwrap_or_default(),
        inside,
    }));
    Ok(GateReport {
        tickets,
        entered,
        inside: counts.values().sum(),
        cards_inside,
        areas,
        doors: Vec::from_iter(doors),
        reserved_doors,
        conflicts,
    })
}

/// Records an exit for everybody inside. After an interruption, another call checks out the rest.
pub async fn check_out(admin: &Admin, caller: &Operator, event_id: u64) -> Answer<CheckedOut> {
    // Only a phone that was paired for check-in has limits, and it may not check everybody out.
    if pairing::limits(admin, caller)?.is_some() {
        return Err(pairing::check_in_only_error().into());
    }
    let replica = admin.fresh_replica(event_id).await?;
    let (mut checked_out, mut next) = (0, Some(TicketNumber::default()));
    while let Some(from) = next {
        let (tickets, after) = admin.read(&replica, move |sale, _| tickets_inside(sale, from)).await?;
        checked_out += tickets.len();
        admin.run_service(event_id, IdempotencyKey(0), Service::CheckOut { tickets }).await?;
        next = after;
    }
    Ok(CheckedOut { checked_out })
}

/// Undoes a ticket's scan. A paired phone must identify a scan at one of its own doors; other callers need not name
/// one.
pub async fn undo(
    admin: &Admin,
    caller: &Operator,
    event_id: u64,
    key: IdempotencyKey,
    request: UndoScan,
) -> Answer<()> {
    let scan = match (request.scan_id, request.gate) {
        (Some(id), Some(gate)) => {
            let gate = onsale_prices::lowercase_non_ascii(gate_name("gate", &gate)?);
            pairing::check_gates(admin, caller, [gate.as_str()])?;
            Some(Scan { id, gate, ..Scan::default() })
        }
        (None, None) if pairing::limits(admin, caller)?.is_none() => None,
        _ => return Err(Problem::bad_request("specify both scan_id and gate").into()),
    };
    let command = admin.query(event_id, move |sale, _| {
        let ticket = TicketId::find(sale, event_id, &request.ticket)?;
        let earlier = sale.ticket_record(ticket).map_or(&[][..], |record| &record.scans);
        let rules = &sale.policy().entry;
        let scan = scan.map(|scan| (scan.id, onsale_tickets::gate_name(rules, earlier, &scan)));
        Some(Service::UndoScan { ticket, scan })
    });
    let command = command.await?.ok_or_else(|| Problem::rejected(Rejection::UnknownTicket))?;
    admin.run_service(event_id, key, command).await.map(drop)
}
