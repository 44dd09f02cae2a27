//! Moves an event to another hall. One plan revision retires the old sections, reseats the buyers and
//! announces the venue. A *party* is an order or a hold, whose tickets are reseated together.

mod matching;

use std::sync::Arc;

use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::hall_move::{HallMove, MoveObstacle, ProposedParty, ProposedTicket, TicketMove};
use onsale_api::operations::events::hall_move::MoveToHall;
use onsale_api::problem::{Problem, Reason};
use onsale_api::text::id_text;
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_core::rejection::Rejection;
use onsale_core::seating::Purpose;
use onsale_domain::Sale;
use onsale_domain::administration::plan::reseating::{Obstacle, Party, TicketMoves};
use onsale_domain::packages::seasons::renewal;
use onsale_engine::seat_names::place_name;
use onsale_log::v1::PutListing;
use onsale_plan::revision::Wanted;
use onsale_proto::channel::v1::SeatMap;
use onsale_units::message;
use onsale_units::text::fold;

use self::matching::Matching;
use crate::EventAdmin;
use crate::revision::Revision;
use crate::schedule::new_schedule;

/// The most orders and holds that a refusal names.
const NAMED_MAX: usize = 10;

pub(crate) fn routes(routes: &mut Routes<'_, EventAdmin>) {
    routes.add(EventAdmin::move_to_hall);
}

impl EventAdmin {
    /// Prepares the move, and then either applies it or returns a preview.
    async fn move_to_hall(
        &self,
        call: &Call,
        MoveToHall { event_id, body: mut request }: MoveToHall,
    ) -> Answer<HallMove> {
        let key = call.key;
        self.node.leading_replica(event_id)?;
        if !self.node.query(event_id, |sale, _| sale.kind().is_event()).await? {
            let reason = "only an event can move to another hall, and this sale is not one";
            return Err(Problem::new(Reason::Conflict, reason).permanent().into());
        }
        let (change, assigned) = (request.change()?, request.assignments()?);
        let mut hall = self.wanted_plan(&call.caller, event_id, request.plan.take(), request.hall_id.take()).await?;
        let _guard = self.node.event_locks.lock(event_id).await;
        let replica = self.node.fresh_replica(event_id).await?;
        let current = self.node.seat_names(&replica).await?;
        let read = self.node.read(&replica, |sale, _| {
            let extensions = sale.extensions();
            let policy = Arc::clone(sale.policy());
            let prices = sale.price_list().map(|it| it.1);
            let plan_state = Arc::clone(&extensions.plan);
            let blocked_count = sale.counts().blocked;
            let last_request = extensions.moved.last_request;
            let directory_version = extensions.directory_entry.as_ref().map_or(0, |it| it.version);
            (policy, prices, plan_state, blocked_count, last_request, directory_version)
        });
        let (policy, prices, plan_state, blocked_count, last_request, directory_version) = read.await?;
        let is_retry = key != IdempotencyKey::NONE && last_request == Some(key.0);
        if !request.preview && is_retry {
            self.move_city(event_id, request.city.as_deref(), &request.address).await?;
            return self.completed_move(event_id, current.version).await;
        }

        if request.plan_version.is_some_and(|seen| seen != current.version) {
            return Err(Problem::rejected(Rejection::PlanChanged).into());
        }
        if let Some(purpose) = self.node.read(&replica, |sale, _| promised_seats(sale)).await? {
            return Err(Problem::new(Reason::Conflict, message!("move.promised", purpose)).permanent().into());
        }

        // Prepare: build the revision and find each party's new seats.
        let read = self.node.read(&replica, |sale, _| {
            let online = sale.online_access().filter(|it| !it.admits_at_venue);
            online.map(|it| it.sections.clone()).unwrap_or_default()
        });
        let online_sections = read.await?;
        let matching = Matching::new(&current, &policy, &plan_state, &online_sections, &mut hall.seat_map, &request)?;
        let revision = Revision {
            plan: Wanted::AnotherHall(Box::new(hall)),
            hints: matching.hints(),
            plan_version: Some(current.version),
            ..Revision::default()
        };
        let mut prepared = Box::pin(self.prepare_revision(&call.caller, event_id, revision)).await?;
        let entry = self.entry_after_move(event_id, &change, &current.name).await?;
        let announcement = new_schedule(&entry, directory_version);
        let refund_until = self.node.zone(event_id).local(announcement.schedule.refund_until_ms as i64).to_string();
        prepared.command.moves = Some(TicketMoves {
            request: key.0,
            assigned,
            sections: matching.successors.clone(),
            allows_worse: request.allow_worse_places,
            announcement,
        });
        let command = prepared.command.clone();
        let planned = self.node.read(&replica, move |sale: &Sale, _| sale.plan_move(&command));
        let parties = planned.await?.map_err(Problem::rejected)?;
        // House seats are retired with their sections. They count as lost only if the new hall blocks no seat, which
        // leaves the event without any.
        let mut house_seats_lost = 0;
        if prepared.merged.blocked.is_empty() {
            let leaving = prepared.command.retired_sections.clone();
            house_seats_lost = self.node.read(&replica, move |sale: &Sale, _| house_seats_in(sale, &leaving)).await?;
        }

        // Apply: refuse the move if anything is in its way, or else commit it.
        if !request.preview {
            refuse_obstacles(&parties)?;
            if house_seats_lost > 0 && !request.without_house_seats {
                let reason = message!("move.house_seats", house_seats_lost);
                return Err(Problem::new(Reason::Conflict, reason).permanent().into());
            }
            let revised = Box::pin(self.finish_revision(event_id, Some(key), prepared)).await?;
            self.move_city(event_id, request.city.as_deref(), &request.address)
                .await
                .map_err(onsale_admin::commands::retry_with_same_key(key))?;
            let mut done = self
                .completed_move(event_id, revised.plan_version)
                .await
                .map_err(onsale_admin::commands::retry_with_same_key(key))?;
            done.warnings.extend(revised.warnings);
            return Ok(done);
        }

        // Preview: describe what the move would do.
        let new_policy = prepared.command.policy.as_ref().map_or(&policy, |it| &it.policy);
        let mut warnings = matching.warnings(&prepared.merged.seat_map, &policy, new_policy, prices.as_deref());
        warnings.extend((blocked_count > 0).then(|| message!("move.blocked", blocked_count)));
        warnings.extend(self.silence_warning(event_id).await?);
        let (map, new_blocked_seats) = (prepared.merged.seat_map, prepared.merged.blocked);
        let describe = move || {
            let new_sections = &map.sections[current.sections.len()..];
            HallMove {
                applied: false,
                plan_version: current.version,
                first_section: current.sections.len() as u16,
                capacity: new_sections.iter().map(|it| u64::from(onsale_plan::revision::capacity(it))).sum(),
                blocked: new_blocked_seats.into_iter().map(Into::into).collect(),
                house_seats_lost,
                categories: matching.categories,
                sections: matching.sections,
                refund_until,
                parties: parties.iter().map(|party| describe_party(party, &map)).collect(),
                warnings,
            }
        };
        Ok(self.node.parse(event_id, describe).await?)
    }

    async fn completed_move(&self, event_id: SaleId, plan_version: u32) -> Answer<HallMove> {
        self.flush_schedule(event_id).await?;
        let last = self.node.event_entry(event_id)?.details.last_move.unwrap_or_default();
        let refund_until = self.node.zone(event_id).local(last.refund_until_ms as i64).to_string();
        Ok(HallMove {
            applied: true,
            plan_version,
            refund_until,
            warnings: Vec::from_iter(self.silence_warning(event_id).await?),
            ..HallMove::default()
        })
    }

    /// Gives the listing the new venue's city. Without one, it drops a city that the new address contradicts.
    async fn move_city(&self, event_id: SaleId, city: Option<&str>, address: &str) -> Answer<()> {
        let stored = self.node.map().listings.get(&event_id.0).map(|it| PutListing::clone(&it.0));
        let mut listing = stored.unwrap_or_else(|| PutListing { sale_id: event_id.0, ..PutListing::default() });
        let is_kept = address.trim().is_empty() || fold(address).contains(&fold(&listing.city));
        let city = city.unwrap_or(if is_kept { &listing.city } else { "" }).trim().to_owned();
        if city != listing.city {
            listing.city = city;
            Box::pin(self.put_listing(listing)).await?;
        }
        Ok(())
    }
}

/// Returns the purpose of seats that are blocked for particular buyers. A move would drop them.
fn promised_seats(sale: &Sale) -> Option<String> {
    let all = sale.blocked_by_purpose().into_iter().filter(|it| !it.seats.is_empty());
    all.map(|it| it.name).find(|name| name == renewal::PURPOSE || name.starts_with(Purpose::LOST_ORDER))
}

fn house_seats_in(sale: &Sale, sections: &[u16]) -> u64 {
    let runs = sale.blocked_by_purpose().into_iter().filter(Purpose::is_house).flat_map(|it| it.seats);
    runs.filter(|run| sections.contains(&run.section)).map(|run| u64::from(run.count)).sum()
}

fn refuse_obstacles(parties: &[Party]) -> Result<(), Problem> {
    let stuck = Vec::from_iter(parties.iter().filter(|it| it.obstacle.is_some_and(|it| it != Obstacle::Busy)));
    if !stuck.is_empty() {
        let named = Vec::from_iter(stuck.iter().take(NAMED_MAX).map(|it| id_text(it.id())));
        return Err(Problem {
            detail: message!("move.stuck", stuck.len(), named.join(", ")),
            ..Problem::rejected(Rejection::InventoryInUse)
        });
    }
    if parties.iter().any(|it| it.obstacle.is_some()) {
        return Err(Problem::new(Reason::Busy, message!("move.busy")));
    }
    Ok(())
}

fn describe_party(party: &Party, map: &SeatMap) -> ProposedParty {
    let moved = party.tickets.iter().filter(|it| it.to != Some(it.from));
    ProposedParty {
        id: id_text(party.id()),
        order_number: party.order_number.map(|it| it + 1),
        obstacle: party.obstacle.and_then(MoveObstacle::lasting),
        is_split: party.is_split,
        tickets: Vec::from_iter(moved.map(|ticket| ProposedTicket {
            places: TicketMove { from: ticket.from.into(), to: ticket.to.map(Into::into) },
            from_name: place_name(map, ticket.from),
            to_name: ticket.to.map(|to| place_name(map, to)),
            is_wheelchair: ticket.is_wheelchair,
            is_worse: ticket.is_worse,
        })),
    }
}
