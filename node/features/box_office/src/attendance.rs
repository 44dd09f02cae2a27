//! Counts the people inside the venue, undoes scans and checks everybody out.

use std::collections::{BTreeMap, BTreeSet};

use onsale_admin::routes::{Call, Routes};
use onsale_api::attendance::{AreaAttendance, CheckedOut};
use onsale_api::call::Answer;
use onsale_api::operations::box_office::attendance::{CheckOutAll, UndoScan};
use onsale_api::operations::box_office::check_in::GetGateReport;
use onsale_api::problem::Problem;
use onsale_api::requests::gate_name;
use onsale_api::responses::GateReport;
use onsale_core::check_in::{CHECK_OUT_MAX, Scan};
use onsale_core::ids::IdempotencyKey;
use onsale_core::rejection::Rejection;
use onsale_core::ticket::TicketNumber;
use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_domain::orders::TicketIndexKey;
use onsale_tickets::TicketId;

use crate::check_in::with_gate_name;
use crate::{BoxOfficeAdmin, pairing};

pub(crate) fn routes(routes: &mut Routes<'_, BoxOfficeAdmin>) {
    routes.add(BoxOfficeAdmin::get_gate_report);
    routes.add(BoxOfficeAdmin::check_out_all);
    routes.add(BoxOfficeAdmin::undo_scan);
}

impl BoxOfficeAdmin {
    /// Returns the check-in report with the people inside each area.
    async fn get_gate_report(&self, _: &Call, GetGateReport { event_id }: GetGateReport) -> Answer<GateReport> {
        let replica = self.node.fresh_replica(event_id).await?;
        let conflicts = self.all_conflicts(&replica).await?;
        let today = onsale_api::members::day_of(self.node.zone(event_id).civil(self.node.now_ms() as i64).date());
        let totals = move |sale: &Sale, _| {
            (sale.tickets_sold(), sale.after_sale_header().tally.entered, sale.cards_inside(today))
        };
        let (tickets, entered, cards_inside) = self.node.read(&replica, totals).await?;
        let mut counts = BTreeMap::<Option<u16>, u32>::new();
        let mut next = Some(TicketNumber::default());
        while let Some(from) = next {
            let page = self.node.read(&replica, move |sale, _| {
                let (numbers, after) = tickets_inside(sale, from);
                for number in numbers {
                    let section = sale.ticket(number).ok().map(|ticket| ticket.place.section);
                    *counts.entry(section).or_default() += 1;
                }
                (counts, after)
            });
            (counts, next) = page.await?;
        }
        let doors = self.node.read(&replica, |sale, _| {
            let rules = &sale.policy().entry.rules;
            (BTreeSet::from_iter(rules.iter().flat_map(|rule| rule.doors.clone())), sale.reserved_doors().to_vec())
        });
        let ((doors, reserved_doors), map) = (doors.await?, self.node.seat_names(&replica).await?);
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
    async fn check_out_all(&self, call: &Call, CheckOutAll { event_id }: CheckOutAll) -> Answer<CheckedOut> {
        // Only a phone that was paired for check-in has limits, and it may not check everybody out.
        if pairing::limits(&self.node, &call.caller)?.is_some() {
            return Err(pairing::check_in_only_error().into());
        }
        let replica = self.node.fresh_replica(event_id).await?;
        let (mut checked_out, mut next) = (0, Some(TicketNumber::default()));
        while let Some(from) = next {
            let (tickets, after) = self.node.read(&replica, move |sale, _| tickets_inside(sale, from)).await?;
            checked_out += tickets.len();
            self.node.run_service(event_id, IdempotencyKey::NONE, Service::CheckOut { tickets }).await?;
            next = after;
        }
        Ok(CheckedOut { checked_out })
    }

    /// Undoes a ticket's scan. A paired phone must identify a scan at one of its own doors; other callers need not name
    /// one.
    async fn undo_scan(&self, call: &Call, UndoScan { event_id, body: request }: UndoScan) -> Answer<()> {
        let scan = match (request.scan_id, request.gate) {
            (Some(id), Some(gate)) => {
                let gate = onsale_prices::lowercase_non_ascii(gate_name("gate", &gate)?);
                pairing::check_gates(&self.node, &call.caller, [gate.as_str()])?;
                Some(Scan { id, gate, ..Scan::default() })
            }
            (None, None) if pairing::limits(&self.node, &call.caller)?.is_none() => None,
            _ => return Err(Problem::bad_request("specify both scan_id and gate").into()),
        };
        let command = self.node.query(event_id, move |sale, _| {
            let ticket = TicketId::find(sale, event_id, &request.ticket)?;
            let scan = scan.map(|scan| (scan.id, with_gate_name(sale, ticket, scan).gate));
            Some(Service::UndoScan { ticket, scan })
        });
        let command = command.await?.ok_or_else(|| Problem::rejected(Rejection::UnknownTicket))?;
        self.node.run_service(event_id, call.key, command).await.map(drop)
    }
}

/// Returns a page of the tickets that are inside, and the start of the next page.
fn tickets_inside(sale: &Sale, from: TicketNumber) -> (Vec<TicketNumber>, Option<TicketNumber>) {
    let mut numbers = sale.tickets_indexed_under(TicketIndexKey::Inside, from);
    let page = numbers.by_ref().take(CHECK_OUT_MAX).collect();
    (page, numbers.next())
}
