//! Creates events.
//!
//! The request is validated first. Then the sale is reserved in the cluster map, hidden, and created in its group. It
//! gets its defaults, the seats that the plan keeps off sale are blocked, and the map entry is marked as opened. Only
//! then can it go on sale. Every step is idempotent, so a retry with the same key completes an interrupted creation.

mod blueprint;

use std::time::Duration;

use futures::future::BoxFuture;
use onsale_actors::SaleHandle;
use onsale_actors::sale::FreezeState;
use onsale_admin::refusals::{conflict, creation_unfinished, internal, map_change_failed, no_leader, plan_too_large};
use onsale_admin::routes::{Call, Routes};
use onsale_admin::type_erased::blocking;
use onsale_api::call::{Answer, Caller, NewEvent};
use onsale_api::operation::{Reply, parse_json};
use onsale_api::operations::events::lifecycle::{CreateEvent, UnfreezeSale};
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests::RECORD_SEATS_MAX;
use onsale_api::{defaults, requests, responses};
use onsale_cluster::group::ProposalOutcome;
use onsale_cluster::node::MapFailure;
use onsale_core::ids::{IdempotencyKey, SaleId, SeatRef};
use onsale_domain::command::Command;
use onsale_engine::timeline::View;
use onsale_log::v1 as log;
use onsale_log::v1::SetSaleState;
use onsale_log::v1::map_change::Change;
use onsale_map::{GroupId, MapRejection, SaleEntry, SaleState};
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep, timeout};

use self::blueprint::Blueprint;
use crate::EventAdmin;
use crate::reads::freeze_reason;

const DAY_MS: i64 = 86_400_000;
/// How far this node's map may be behind another's.
const MAP_DELAY_MAX: Duration = Duration::from_secs(2);
/// How long a new event waits for the emptiest group to elect a leader.
const ELECTION_WAIT: Duration = Duration::from_secs(3);
const ELECTION_POLL: Duration = Duration::from_millis(50);

pub(crate) fn routes(routes: &mut Routes<'_, EventAdmin>) {
    routes.add(EventAdmin::unfreeze_sale);
}

impl EventAdmin {
    /// Creates an event. The seating plan is a field of the JSON body, or the whole body if the query names the event.
    pub fn create_event<'a>(
        &'a self,
        call: &'a Call,
        CreateEvent { query, file }: CreateEvent,
        invited_only: Option<bool>,
    ) -> BoxFuture<'a, Answer<Reply>> {
        Box::pin(async move {
            let key = call.key;
            let read = move || match query.name {
                Some(_) => query.into_event(key, &file),
                None => {
                    let mut event: requests::CreateEvent<'_> = parse_json(&file)?;
                    event.dedupe |= query.dedupe;
                    event.into_event(key, &file)
                }
            };
            let event = for_caller(blocking(read).await??, call, invited_only)?;
            Ok(created(call, &self.create(event).await?)?)
        })
    }

    pub(crate) async fn create(&self, mut event: NewEvent) -> Answer<responses::EventSummary> {
        let sale_id = sale_id(event.key);
        if event.invited_only == Some(false) {
            self.node.require_owner()?;
        }
        if !event.rules.test_mode && event.details.sale_opens_at_ms > 0 {
            self.node.clear_first_sale().await?;
        }
        event.details.default_duration_ms = self.node.has_safe_defaults().then_some(defaults::EVENT_DURATION_MS);
        let blueprint = self.build_blueprint(&event).await?;
        let bytes_max = self.node.parts.cluster.entry_bytes_max();
        if blueprint.entry_bytes > bytes_max {
            return Err(plan_too_large(blueprint.entry_bytes, bytes_max).into());
        }
        if self.node.event_entry(sale_id).is_err() {
            self.check_not_past(&event, blueprint.last_slot_ms)?;
            onsale_box_office::seasons::check_name(&self.node, &entry(sale_id, 0, &event), None)?;
        }
        let entry = self.reserve(sale_id, &event).await?;
        let group = entry.group;
        let cluster = &self.node.parts.cluster;
        let Some(replica) = cluster.group(group) else {
            return Err(self.node.redirect_to_leader(group));
        };
        if cluster.leader(group) != Some(cluster.node_id()) {
            return Err(self.node.redirect_to_leader(group));
        }
        let sales = &self.node.router().sales;
        // A sale past this state may have moved to another group, and must not be created again.
        if entry.state == SaleState::Reserved {
            Box::pin(self.hide_new_event(sale_id, &event)).await?;
            sales
                .create(
                    replica.as_ref(),
                    sale_id,
                    blueprint.layout,
                    &blueprint.venue,
                    &event.rules,
                    blueprint.hash_seed,
                )
                .await
                .map_err(|failure| self.node.create_failed(failure, group))?;
        }
        // An earlier attempt may have created the sale from different input. The seed is a hash of that input.
        let handle = sales.get(sale_id).ok_or_else(no_leader)?;
        let exported = handle.export().await.map_err(|failure| self.node.read_failed(failure))?;
        if exported.state.hash_seed != blueprint.hash_seed {
            let difference = "with a different seating plan or different rules";
            return Err(key_reused(sale_id, difference).into());
        }
        if entry.state == SaleState::Reserved {
            Box::pin(self.store_defaults(sale_id, &event)).await?;
            self.finish_creation(sale_id, event.key, &blueprint.blocked).await?;
        }
        Ok(responses::EventSummary {
            stage: Some(blueprint.stage),
            plan_warnings: blueprint.warnings,
            ..self.summary(sale_id).await?
        })
    }

    /// Refuses an event that started over a day ago and has no later end or time slot, which is probably a
    /// mistyped year.
    fn check_not_past(&self, event: &NewEvent, last_slot_ms: Option<i64>) -> Result<(), Problem> {
        let last_start_ms = event.starts_at_ms.max(last_slot_ms.unwrap_or_default());
        let last_ms = event.details.ends_at_ms.max(last_start_ms.saturating_add(DAY_MS));
        if event.starts_at_ms > 0 && last_ms < self.node.confirmed_ms() as i64 {
            let start = onsale_api::timestamp::format(event.starts_at_ms);
            return Err(Problem::bad_request(onsale_units::message!("event.past", start).prefixed("starts_at")));
        }
        Ok(())
    }

    async fn finish_creation(&self, sale_id: SaleId, key: IdempotencyKey, blocked: &[SeatRef]) -> Answer<()> {
        for (part, seats) in blocked.chunks(RECORD_SEATS_MAX).enumerate() {
            let block = Command::BlockSeats { seats };
            self.node.command(sale_id, part_key(key, part), block).await?;
        }
        self.sync_schedule(sale_id).await?;
        self.messages.start_default_email(sale_id).await?;
        let opened = Change::SetSaleState(SetSaleState { sale_id: sale_id.0, state: log::SaleState::Opened.into() });
        match self.node.parts.cluster.change_map(opened).await {
            // `BadSaleState` means that this is a retry, and the event has since been closed.
            Ok(_) | Err(MapFailure::Rejected(MapRejection::BadSaleState)) => Ok(()),
            Err(failure) => Err(map_change_failed(failure)),
        }
    }

    /// Refuses an event whose creation is unfinished, because seats that should be blocked may still be available.
    /// Waits briefly in case this node's map is behind.
    pub(crate) async fn require_created(&self, event_id: SaleId) -> Result<(), Problem> {
        let mut version = self.node.parts.cluster.map_version();
        let finished = async {
            while self.node.event_entry(event_id)?.state == SaleState::Reserved {
                if version.changed().await.is_err() {
                    return Err(creation_unfinished(event_id));
                }
            }
            Ok(())
        };
        timeout(MAP_DELAY_MAX, finished).await.unwrap_or_else(|_| Err(creation_unfinished(event_id)))
    }

    /// Unfreezes a sale. Every replica replays its commands, except the one that made it freeze.
    async fn unfreeze_sale(&self, _: &Call, UnfreezeSale { event_id }: UnfreezeSale) -> Answer<()> {
        self.unfreeze(self.node.leading_replica(event_id)?).await
    }

    pub fn unfreeze(&self, handle: SaleHandle) -> BoxFuture<'_, Answer<()>> {
        Box::pin(async move {
            let summary = handle.summary().await.map_err(|failure| self.node.read_failed(failure))?;
            if summary.frozen.is_none() {
                return Err(conflict("the sale is not frozen"));
            }
            match self.node.router().sales.unfreeze(&handle).await {
                ProposalOutcome::Committed { .. } => {
                    let summary = handle.summary().await.map_err(|failure| self.node.read_failed(failure))?;
                    Ok(check_unfrozen(summary.frozen.as_ref())?)
                }
                ProposalOutcome::NotLeader { .. } => Err(self.node.redirect_to_leader(handle.group())),
                ProposalOutcome::DiskFull => Err(leader_disk_full().into()),
                ProposalOutcome::TooLarge { .. } => {
                    Err(internal("internal error: the unfreeze command is too large").into())
                }
                ProposalOutcome::Unknown => Err(Problem::unknown_outcome().into()),
            }
        })
    }

    /// Builds the blueprint on a separate thread, because a large plan would block the runtime.
    async fn build_blueprint(&self, event: &NewEvent) -> Result<Blueprint, Problem> {
        let _permit = self.plan_import_permits.acquire().await;
        let event = event.clone();
        let (sender, receiver) = oneshot::channel();
        let task = async move {
            // The request may have been cancelled.
            let _ = sender.send(Blueprint::build(&event));
        };
        self.node.parts.components.workers.run("plan", Box::pin(task));
        receiver.await.map_err(|_| internal("the seating plan could not be read"))?
    }

    /// Returns the sale's entry in the cluster map, and creates it if necessary.
    async fn reserve(&self, sale_id: SaleId, event: &NewEvent) -> Answer<SaleEntry> {
        let cluster = &self.node.parts.cluster;
        // Release the map at once: holding it across a change would force a copy.
        let existing = cluster.map().sales.get(&sale_id.0).cloned();
        let entry = match existing {
            Some(existing) => existing,
            None => {
                let groups = emptiest_first(&self.node.event_index());
                let group = choose_group(&groups, |it| cluster.leader(it).is_some()).await;
                let group = group.ok_or_else(|| {
                    Problem::new(Reason::NotReady, "the cluster has no sale groups yet. Try again shortly")
                })?;
                let entry = entry(sale_id, group, event);
                let reserve = Change::ReserveSale(entry.to_reserve_change());
                match cluster.change_map(reserve).await {
                    Ok(_) => entry,
                    // Another node reserved it first. This node's map has caught up by now.
                    Err(MapFailure::Rejected(MapRejection::SaleExists)) => self.node.event_entry(sale_id)?,
                    Err(failure) => return Err(map_change_failed(failure)),
                }
            }
        };
        let mut wanted = self::entry(sale_id, entry.group, event);
        // A retry must match the stored entry, except for these details, which may have been set since the first
        // attempt.
        let (details, stored) = (&mut wanted.details, &entry.details);
        details.zone.clone_from(&stored.zone);
        details.file_zone.clone_from(&stored.file_zone);
        details.offset.clone_from(&stored.offset);
        details.past.clone_from(&stored.past);
        (details.open_ended, details.version) = (stored.open_ended, stored.version);
        details.default_duration_ms = stored.default_duration_ms;
        if entry.to_reserve_change() != wanted.to_reserve_change() {
            let difference = "with a different name, venue, organiser, time or mode";
            return Err(key_reused(sale_id, difference).into());
        }
        Ok(entry)
    }
}

/// Assigns a new event to the caller's organiser by default, and rejects one that is outside the caller's scope.
pub(crate) fn for_caller(mut event: NewEvent, call: &Call, invited_only: Option<bool>) -> Result<NewEvent, Problem> {
    match &call.caller.organiser {
        Some(own) if event.organiser.is_empty() => event.organiser = own.to_string(),
        _ => check_organiser(&call.caller, &event.organiser)?,
    }
    Ok(NewEvent { invited_only, is_from_console: call.is_from_console, ..event })
}

pub(crate) fn check_organiser(caller: &Caller, organiser: &str) -> Result<(), Problem> {
    if caller.can_access(organiser) {
        return Ok(());
    }
    let own = caller.tenant();
    Err(Problem::new(Reason::Forbidden, format!("organiser: this key is limited to the events of {own:?}")))
}

pub(crate) fn created(call: &Call, summary: &responses::EventSummary) -> Result<Reply, Problem> {
    Ok(call.json(summary)?.with_status(201).with_header("location", format!("/v1/events/{}", summary.entry.event_id)))
}

fn emptiest_first(index: &View<'_>) -> Vec<GroupId> {
    let mut groups = Vec::from_iter(index.map.groups.keys().copied());
    groups.sort_by_key(|group| index.group_size(*group));
    groups
}

/// Returns the first group, unless it stays without a leader while another has one.
async fn choose_group(groups: &[GroupId], has_leader: impl Fn(GroupId) -> bool) -> Option<GroupId> {
    let (first, deadline) = (*groups.first()?, Instant::now() + ELECTION_WAIT);
    loop {
        let group = groups.iter().copied().find(|it| has_leader(*it)).unwrap_or(first);
        if group == first || Instant::now() >= deadline {
            return Some(group);
        }
        sleep(ELECTION_POLL).await;
    }
}

pub(crate) fn entry(sale_id: SaleId, group: GroupId, event: &NewEvent) -> SaleEntry {
    SaleEntry {
        sale_id: sale_id.0,
        group,
        name: event.name.clone(),
        venue: event.venue.clone(),
        organiser: event.organiser.clone(),
        starts_at_ms: event.starts_at_ms,
        test_mode: event.rules.test_mode,
        state: SaleState::Reserved,
        kind: Default::default(),
        details: event.details.clone(),
    }
}

/// Unfreezing fails if replaying the earlier commands freezes the sale again.
fn check_unfrozen(frozen: Option<&FreezeState>) -> Result<(), Problem> {
    let Some(state) = frozen else { return Ok(()) };
    let reason = "the sale is still frozen, because replaying its commands failed again. See this \
         node's log for the cause";
    Err(Problem::new(Reason::SaleFrozen, reason).with("frozen", freeze_reason(state)))
}

pub(crate) fn leader_disk_full() -> Problem {
    let reason = "the disk of the group's leader is full, so no changes were made. Free some disk space and try again";
    Problem::new(Reason::DiskFull, reason)
}

fn key_reused(sale_id: SaleId, difference: &str) -> Problem {
    let reason = format!(
        "this Idempotency-Key was already used to create an event {difference}. Use a new \
     key only if you want a second event"
    );
    Problem::new(Reason::AlreadyExists, reason).with("event_id", sale_id)
}

/// Derives an event's ID from its idempotency key: 41 bits of the timestamp and 11 random bits. The ID is below 2^53,
/// so a JSON number holds it exactly.
pub(crate) fn sale_id(key: IdempotencyKey) -> SaleId {
    let random = (key.0 ^ (key.0 >> 11) ^ (key.0 >> 22) ^ (key.0 >> 33)) as u64;
    SaleId(((key.made_at_ms() & ((1 << 41) - 1)) << 11) | (random & 0x7ff))
}

/// Derives a distinct key, with the same timestamp, for each further command of a creation.
fn part_key(key: IdempotencyKey, part: usize) -> IdempotencyKey {
    IdempotencyKey(key.0 ^ (part as u128 + 1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn group_is_skipped_only_if_it_stays_without_a_leader() {
        let start = Instant::now();
        let is_elected = |group| group == 2 || start.elapsed() > ELECTION_WAIT / 2;
        assert_eq!(choose_group(&[1, 2], is_elected).await, Some(1));
        assert_eq!(choose_group(&[1, 2, 3], |it| it > 1).await, Some(2));
        assert_eq!(choose_group(&[1, 2], |_| false).await, Some(1));
    }

    #[test]
    fn unfreezing_fails_if_the_sale_is_still_frozen() {
        assert_eq!(check_unfrozen(None), Ok(()));
        let state = FreezeState { log_index: 11, command: 3, why: "attempt to add with overflow".into() };
        let problem = check_unfrozen(Some(&state)).unwrap_err();
        assert_eq!((problem.status, &*problem.reason), (503, "SALE_FROZEN"));
        assert!(problem.in_the_way["frozen"].ends_with("add with overflow"));
    }

    #[test]
    fn event_id_derives_from_the_key_and_fits_a_json_number() {
        let key = IdempotencyKey(0x0198_b0a0_7c00_7abc_8def_0123_4567_89ab);
        let id = sale_id(key);
        assert!(id.0 < 1 << 53);
        assert_eq!(id.0 >> 11, key.made_at_ms());
        assert_eq!(id, sale_id(key));
        assert_ne!(id, sale_id(part_key(key, 0)));
        assert_eq!(part_key(key, 3).made_at_ms(), key.made_at_ms());
    }
}
