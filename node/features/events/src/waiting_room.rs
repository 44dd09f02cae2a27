//! Lets staff open, configure and watch a waiting room, and export the evidence of its shuffle. Also manages the keys
//! that sign the passes of admitted visitors.
//!
//! Visitors who join early wait in the *lobby*, and are shuffled at the opening with a secret seed. A hash of the seed
//! (its *commitment*) is published beforehand, and a public random value (a *beacon*) may be mixed in. In the
//! statistics, *released* means admitted, and *at the desk* means admitted and still holding a valid pass.

use futures::future::BoxFuture;
use onsale_actors::SaleHandle;
use onsale_actors::sale::RoomReport;
use onsale_admin::refusals::{explain_room, internal, room_error, room_not_open, times_error};
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operation::Reply;
use onsale_api::operations::events::waiting_room::{
    EnableQueue, GetQueue, GetQueueEvidence, ListPassKeys, RemoveVisitor, RescheduleQueue, RotatePassKey, SetBeacon,
    SetQueue, SetQueueOptions, SetTrust,
};
use onsale_api::problem::Problem;
use onsale_api::requests::{self, MoveQueue, QueueLane, QueueOptions, QueueSettings};
use onsale_api::responses::{Applied, PassKeyList, Queue, QueueLaneView};
use onsale_api::{defaults, timestamp};
use onsale_auth::pass::{PassKeys as _, Purpose, Trust};
use onsale_core::features::Feature;
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_core::waiting_room::options::RoomOptions;
use onsale_core::waiting_room::pace::AdmissionLimits;
use onsale_core::waiting_room::{LaneRules, RoomPhase};
use onsale_domain::command::{Command, Service};
use onsale_domain::holds::room::SetRoom;
use onsale_log::v1::map_change::Change;
use onsale_map::{TrustPurpose, TrustedKey as StoredTrust};
use onsale_units::message;

use crate::EventAdmin;

/// Arbitrary masks that derive the idempotency keys of a call's further commands, without changing the timestamp.
const FAIRNESS_STEP: u128 = 0x0545_f491_4f6c_dd1d;
const OPTIONS_STEP: u128 = 0x1e37_79b9_7f4a_7c15;

pub(crate) fn routes(routes: &mut Routes<'_, EventAdmin>) {
    routes.add(EventAdmin::get_queue);
    routes.add(EventAdmin::enable_queue);
    routes.add(EventAdmin::set_queue);
    routes.add(EventAdmin::reschedule_queue);
    routes.add(EventAdmin::set_queue_options);
    routes.add(EventAdmin::set_beacon);
    routes.add(EventAdmin::remove_visitor);
    routes.add(EventAdmin::list_pass_keys);
    routes.add(EventAdmin::rotate_pass_key);
    routes.add(EventAdmin::get_queue_evidence);
    routes.add(EventAdmin::set_trust);
}

impl EventAdmin {
    async fn get_queue(&self, _: &Call, GetQueue { event_id }: GetQueue) -> Answer<Queue> {
        self.read_queue(event_id).await
    }

    async fn enable_queue(&self, call: &Call, EnableQueue { event_id, body }: EnableQueue) -> Answer<Applied> {
        self.enable_room(event_id, call.key, body).await
    }

    async fn set_queue(&self, call: &Call, SetQueue { event_id, body }: SetQueue) -> Answer<Applied> {
        self.set_room(event_id, call.key, body).await
    }

    async fn reschedule_queue(
        &self,
        call: &Call,
        RescheduleQueue { event_id, body }: RescheduleQueue,
    ) -> Answer<Applied> {
        self.move_room(event_id, call.key, body).await
    }

    async fn set_queue_options(
        &self,
        call: &Call,
        SetQueueOptions { event_id, body }: SetQueueOptions,
    ) -> Answer<Applied> {
        self.set_room_options(event_id, call.key, body).await
    }

    async fn set_beacon(&self, call: &Call, SetBeacon { event_id, body }: SetBeacon) -> Answer<Applied> {
        let beacon = body.into_domain()?;
        self.node.command(event_id, call.key, Command::SetBeacon { beacon }).await
    }

    async fn remove_visitor(&self, call: &Call, RemoveVisitor { event_id, body }: RemoveVisitor) -> Answer<Applied> {
        let removal = body.into_domain()?;
        self.node.command(event_id, call.key, removal).await
    }

    async fn list_pass_keys(&self, _: &Call, _: ListPassKeys) -> Answer<PassKeyList> {
        Ok(self.node.list_pass_keys())
    }

    async fn rotate_pass_key(&self, _: &Call, _: RotatePassKey) -> Answer<PassKeyList> {
        self.node.make_pass_key().await
    }

    pub fn read_queue(&self, event_id: SaleId) -> BoxFuture<'_, Answer<Queue>> {
        Box::pin(async move {
            let handle = self.node.leading_replica(event_id)?;
            // The options come first, so that the report includes the extra lane if they say that there is one.
            let options = self.node.read(&handle, |sale, _| sale.after_sale_header().room_options.clone()).await?;
            let report = handle.room().await.map_err(|failure| self.node.read_failed(failure))?.ok_or_else(no_room)?;
            Ok(view(event_id, &report, options, &handle))
        })
    }

    pub(crate) async fn enable_room(
        &self,
        event_id: SaleId,
        key: IdempotencyKey,
        settings: requests::EnableQueue,
    ) -> Answer<Applied> {
        let (warning, is_high_demand) = (settings.warning(), settings.high_demand);
        let room = settings.into_domain()?;
        self.node.event_entry(event_id)?;
        if is_high_demand {
            self.require_buyer_sign_in(event_id)?;
        }
        if room.is_fair {
            self.require_fair_entry(event_id)?;
        }
        let error = room_error(&room, self.node.now_ms(), &self.node.zone(event_id));
        let open = Command::OpenRoom(Box::new(room.plan(self.node.seed(event_id, key).await?)));
        let mut applied = explain_room(self.node.command(event_id, key, open).await, error)?;
        // A room from an unfinished upgrade is listed as unsafe afterwards, like any earlier one.
        if Feature::FairRooms.is_active_at(self.node.map().log_level()) {
            let fairness = room.fairness(self.alias_secret(event_id, key).await?);
            applied.log_index = self.set_fairness(event_id, key, room.is_fair, fairness).await?.log_index;
        }
        if is_high_demand {
            let switch = QueueOptions { high_demand: Some(true), ..QueueOptions::default() };
            applied.log_index = self.set_room_options(event_id, step_key(key, OPTIONS_STEP), switch).await?.log_index;
        }
        Box::pin(self.publish_on_opening(event_id)).await?;
        applied.warnings.extend(warning);
        Ok(applied)
    }

    /// Runs a call's `SetRoomFairness` command. The audit log names an unfair room as an unsafe choice.
    async fn set_fairness(
        &self,
        event_id: SaleId,
        key: IdempotencyKey,
        is_fair: bool,
        command: Command<'_>,
    ) -> Answer<Applied> {
        let organiser = self.organiser_of(event_id)?;
        let choices = Vec::from_iter((!is_fair).then_some("the waiting room is not fair"));
        let set = Box::pin(self.node.command(event_id, step_key(key, FAIRNESS_STEP), command));
        self.node.choose_unsafely(&organiser, &choices, set).await
    }

    /// Refuses high demand if its visitors could not sign in, and so could not join.
    fn require_buyer_sign_in(&self, event_id: SaleId) -> Answer<()> {
        if self.node.dispatcher().sends_sign_ins(&self.organiser_of(event_id)?) {
            return Ok(());
        }
        Err(Problem::bad_request(message!("queue.needs_mail_server")).into())
    }

    /// Refuses a fair room for a real sale in a public shop if buyers cannot sign in by email.
    fn require_fair_entry(&self, event_id: SaleId) -> Answer<()> {
        let entry = self.node.event_entry(event_id)?;
        let is_trial = entry.test_mode || !self.node.providers().has_any_public_shop();
        if is_trial || self.node.dispatcher().sends_sign_ins(&entry.organiser) {
            return Ok(());
        }
        Err(Problem::bad_request(message!("queue.unfair_without_mail")).into())
    }

    pub(crate) async fn set_room(
        &self,
        event_id: SaleId,
        key: IdempotencyKey,
        settings: QueueSettings,
    ) -> Answer<Applied> {
        // A limit that the request omits keeps its value.
        let (mut per_minute, mut max_active) = (None, None);
        if settings.per_minute.is_none() || settings.max_active.is_none() {
            let stored = self.read_queue(event_id).await?;
            (per_minute, max_active) = (stored.per_minute, stored.at_the_desk_max);
        }
        let set = Command::SetRoom(SetRoom {
            is_paused: settings.paused,
            is_closed: settings.closed,
            ceilings: AdmissionLimits {
                per_minute: settings.per_minute.map_or(per_minute, |it| it.0),
                max_active: settings.max_active.map_or(max_active, |it| it.0),
                hold_ms: settings.hold_ms,
            },
            weights: &settings.weights,
        });
        let mut applied = self.node.command(event_id, key, set).await?;
        let warning = settings.check().err().map(|problem| problem.detail);
        applied.warnings.extend(warning);
        Ok(applied)
    }

    pub(crate) async fn set_room_options(
        &self,
        event_id: SaleId,
        key: IdempotencyKey,
        options: QueueOptions,
    ) -> Answer<Applied> {
        self.node.event_entry(event_id)?;
        if options.high_demand == Some(true) {
            self.require_buyer_sign_in(event_id)?;
        }
        let (fair, alias_secret) = (options.fair, self.alias_secret(event_id, key).await?);
        let set_options = options.into_domain(alias_secret)?;
        if let Some(is_fair) = fair {
            self.node.require_level(Feature::FairRooms.level())?;
            let handle = self.node.replica(event_id)?;
            let report = handle.room().await.map_err(|failure| self.node.read_failed(failure))?;
            // Any other size of a pass is the organiser's choice.
            let is_default = report.ok_or_else(no_room)?.plan.pass_tickets == defaults::PASS_TICKETS;
            let scarce_pass_tickets = is_default.then_some(defaults::SCARCE_PASS_TICKETS);
            let fairness = Service::SetRoomFairness { is_fair, scarce_pass_tickets, alias_secret };
            self.set_fairness(event_id, key, is_fair, fairness.into()).await?;
        }
        self.node.command(event_id, key, set_options).await
    }

    pub(crate) async fn move_room(&self, event_id: SaleId, key: IdempotencyKey, times: MoveQueue) -> Answer<Applied> {
        let (lobby_at_ms, open_at_ms) = times.into_domain()?;
        let error = times_error(lobby_at_ms, open_at_ms, self.node.now_ms(), &self.node.zone(event_id));
        let command = Command::MoveRoom { lobby_at_ms, open_at_ms };
        explain_room(self.node.command(event_id, key, command).await, error)
    }

    /// Refuses to open a sale before its waiting room opens, because nobody could buy yet.
    pub(crate) async fn check_room_is_open(&self, event_id: SaleId) -> Answer<()> {
        let replica = self.node.replica(event_id)?;
        // If the room cannot be read, leave the decision to the sale when it applies the command.
        if let Ok(Some(report)) = replica.room().await
            && let Some(problem) = room_not_open(&report.room, &self.node.zone(event_id))
        {
            return Err(problem.into());
        }
        Ok(())
    }

    /// Returns the exact bytes of the file that `onsale verify-queue` reads.
    async fn get_queue_evidence(&self, _: &Call, GetQueueEvidence { event_id }: GetQueueEvidence) -> Answer<Reply> {
        let handle = self.node.replica(event_id)?;
        let published = handle.room_evidence().await.map_err(|failure| self.node.read_failed(failure))?;
        let published = published.ok_or_else(no_room)?;
        let keys = self.node.router().pass_keys();
        let key = keys.last().ok_or_else(|| internal("cannot sign the evidence: there is no signing key"))?;
        let mut file = onsale_audit::waiting_room::sign(event_id, &published.evidence, &published.lines, key);
        file.push(b'\n');
        Ok(Reply::file("application/json", file))
    }

    /// Sets or removes the key with which a partner's own tokens are verified for an event.
    async fn set_trust(&self, _: &Call, SetTrust { event_id, body }: SetTrust) -> Answer<()> {
        let (partner_id, trust) = body.into_domain()?;
        self.node.event_entry(event_id)?;
        let put = match trust {
            Some(Trust { key, purpose }) => {
                let purpose = match purpose {
                    Purpose::Room => TrustPurpose::Room,
                    Purpose::Enqueue => TrustPurpose::Enqueue,
                };
                StoredTrust { key, purpose }.to_proto(event_id.0, partner_id)
            }
            None => StoredTrust::revocation(event_id.0, partner_id),
        };
        self.node.change_map(Change::PutTrust(put)).await
    }

    async fn alias_secret(&self, event_id: SaleId, key: IdempotencyKey) -> Answer<[u8; 32]> {
        self.node.room_secret("onsale aliases of an event", event_id, key).await
    }
}

fn step_key(key: IdempotencyKey, step: u128) -> IdempotencyKey {
    IdempotencyKey(key.0 ^ step)
}

fn no_room() -> Problem {
    Problem::rejected(onsale_core::rejection::Rejection::NoRoom)
}

fn view(event_id: SaleId, report: &RoomReport, options: RoomOptions, handle: &SaleHandle) -> Queue {
    let RoomReport { room, plan, lanes } = report;
    let (counts, rates) = (room.census, handle.admission_rates());
    let per_s = |thousandths: u64| thousandths as f64 / 1000.0;
    // The admitted visitors whose pass has expired or has been used.
    let ended = counts.released.saturating_sub(counts.active);
    let used = ended.saturating_sub(counts.expired);
    let sold_per_s = per_s(rates.sold_per_1000_s());
    let (listed, appended) = lanes.split_at(lanes.len().saturating_sub(options.has_appended_lane.into()));
    Queue {
        event_id: event_id.0,
        phase: match room.phase {
            RoomPhase::Gathering => "gathering",
            RoomPhase::AwaitsBeacon => "awaits_beacon",
            RoomPhase::Open => "open",
        }
        .into(),
        paused: room.is_paused,
        closed: room.is_closed,
        lobby_at: timestamp::format(room.lobby_at_ms as i64),
        opens_at: timestamp::format(room.open_at_ms as i64),
        commitment: hex::encode(plan.seed.commitment()),
        beacon: plan.waits_for_beacon,
        joined: counts.joined,
        waiting: counts.waiting,
        released: counts.released,
        at_the_desk: counts.active,
        served: counts.served,
        no_shows: counts.expired,
        left: counts.left,
        removed: counts.removed,
        abandonment: (counts.joined > 0).then(|| counts.left as f64 / counts.joined as f64),
        inflow_per_s: per_s(rates.joined_per_1000_s()),
        outflow_per_s: per_s(rates.released_per_1000_s()),
        outflow_target_per_s: per_s(rates.target_per_1000_s()),
        capacity_per_s: rates.capacity_per_1000_s().map(per_s),
        conversion: (ended > 0).then(|| used as f64 / ended as f64),
        free: room.free.into(),
        held: room.held.into(),
        sold: room.sold.into(),
        sell_out_in_s: (sold_per_s > 0.0).then(|| ((f64::from(room.free) + f64::from(room.held)) / sold_per_s) as u64),
        pass_life_s: room.pass_ttl_ms / 1000,
        pass_tickets: room.pass_tickets,
        per_minute: plan.ceilings.per_minute,
        at_the_desk_max: plan.ceilings.max_active,
        hold_ms: plan.ceilings.hold_ms,
        high_demand: options.is_high_demand,
        message: options.message.into_iter().collect(),
        lanes: listed.iter().map(|(rules, waiting)| lane(rules, *waiting)).collect(),
        slow_lane_waiting: appended.first().map(|(_, waiting)| *waiting),
        fair: options.is_fair,
    }
}

fn lane(rules: &LaneRules, waiting: u64) -> QueueLaneView {
    QueueLaneView {
        rules: QueueLane { channel: rules.channel.map(|channel| channel.0), class: rules.class, weight: rules.weight },
        waiting,
    }
}
