//! Converts the failures of the cluster and the sales to API errors, or to redirects to the node that can answer.

use futures::future::BoxFuture;
use onsale_actors::sale::{ReadFailure, RoomView};
use onsale_actors::sales::CreateFailure;
use onsale_api::call::{Answer, NewRoom, Refusal};
use onsale_api::problem::{Problem, Reason};
use onsale_api::time_zone::Zone;
use onsale_api::{rejection, responses, timestamp};
use onsale_cluster::group::BarrierFailure;
use onsale_cluster::node::{AdminFailure, MapFailure};
use onsale_core::ids::SaleId;
use onsale_core::rejection::Rejection;
use onsale_core::rules::SaleRules;
use onsale_core::waiting_room::RoomPhase;
use onsale_log::v1::map_change::Change;
use onsale_map::{GroupId, MapRejection, NodeId, ROOT_GROUP};
use onsale_units::Message;

use crate::LocalNode;

impl LocalNode {
    pub fn change_map(&self, change: Change) -> BoxFuture<'_, Answer<()>> {
        Box::pin(async move {
            let destination = self.destination_in_map(&change).unwrap_or_default();
            let write = async move {
                let result = self.parts.cluster.change_map(change).await;
                result.map(drop).map_err(map_change_failed)
            };
            self.change_destination(destination, Box::pin(write)).await
        })
    }

    pub(crate) fn redirect_to(&self, node: NodeId) -> Refusal {
        let map = self.map();
        match map.nodes.get(&node) {
            Some(entry) if node != self.parts.cluster.node_id() => {
                Refusal::Elsewhere { node, address: entry.http_address.clone() }
            }
            _ => no_leader(),
        }
    }

    pub fn redirect_to_leader(&self, group: GroupId) -> Refusal {
        match self.parts.cluster.leader(group) {
            Some(node) => self.redirect_to(node),
            None => no_leader(),
        }
    }

    pub fn read_failed(&self, failure: ReadFailure) -> Refusal {
        match failure {
            ReadFailure::Frozen => Problem::new(
                Reason::SaleFrozen,
                "the sale was frozen after an internal error. An operator must unfreeze it",
            )
            .into(),
            ReadFailure::Unproved(BarrierFailure::NotLeader { leader: Some(node) }) => self.redirect_to(node),
            ReadFailure::Stopped | ReadFailure::Unproved(_) => no_leader(),
        }
    }

    pub fn create_failed(&self, failure: CreateFailure, group: GroupId) -> Refusal {
        match failure {
            CreateFailure::Invalid(reason) => Problem::new(Reason::InvalidPlan, reason).into(),
            CreateFailure::NotLeader => self.redirect_to_leader(group),
            CreateFailure::DiskFull => Problem::new(
                Reason::DiskFull,
                "the disk of the group's leader is full, so nothing was created. Free some disk space and try again",
            )
            .into(),
            CreateFailure::TooLarge { bytes, bytes_max } => plan_too_large(bytes, bytes_max).into(),
            CreateFailure::Busy => Problem::new(Reason::Busy, "the group's queue is full. Try again shortly").into(),
            CreateFailure::Unknown => Problem::unknown_outcome().into(),
        }
    }

    pub fn admin_failed(&self, failure: AdminFailure) -> Refusal {
        match failure {
            AdminFailure::UnknownGroup(group) => self.redirect_to_leader(group),
            AdminFailure::NoLeader(group) => {
                Problem::new(Reason::NoLeader, format!("group {group} has no leader")).with("group_id", group).into()
            }
            AdminFailure::Refused(reason) => conflict(reason),
            AdminFailure::Map(failure) => map_change_failed(failure),
        }
    }

    /// Redirects a request that is addressed to another node.
    pub fn require_local(&self, node_id: u64) -> Answer<()> {
        if node_id == self.parts.cluster.node_id() {
            return Ok(());
        }
        if self.is_member(node_id) {
            return Err(self.redirect_to(node_id));
        }
        Err(Problem::new(Reason::UnknownNode, format!("there is no node {node_id}")).into())
    }

    pub fn check_group(&self, group: GroupId) -> Result<(), Problem> {
        let map = self.map();
        if group == ROOT_GROUP || map.groups.contains_key(&group) {
            return Ok(());
        }
        Err(Problem::new(Reason::UnknownGroup, format!("there is no group {group}")).with("group_id", group))
    }
}

pub fn internal(error: impl std::fmt::Display) -> Problem {
    Problem::internal(error)
}

pub fn plan_too_large(bytes: usize, bytes_max: usize) -> Problem {
    let reason = "the seating plan exceeds the maximum size of a log entry. Shorten its labels, or \
         increase log.segment_mib on every node";
    Problem::new(Reason::TooLarge, reason).with("bytes", bytes).with("max", bytes_max)
}

pub fn no_leader() -> Refusal {
    let reason = "the event's group has no leader, so no changes were made. Try again shortly";
    Problem::new(Reason::NoLeader, reason).into()
}

pub fn creation_unfinished(event_id: SaleId) -> Problem {
    let reason = "the event has not been fully created. Repeat the request that created it, with the \
         same Idempotency-Key";
    Problem::new(Reason::Conflict, reason).with("event_id", event_id)
}

/// Returns an error if the channels' minimum quotas (*floors*) add up to more seats than the venue has.
pub fn minimum_quotas_problem(rules: &SaleRules, seats: u64) -> Option<Problem> {
    let floors: u64 = rules.channels.iter().map(|it| u64::from(it.floor)).sum();
    if floors <= seats {
        return None;
    }
    let problem = Problem::rejected(Rejection::RulesInvalid)
        .with_explanation("rules.channels: the floors add up to more seats than the venue has");
    Some(problem.with("floors", floors).with("seats", seats))
}

/// Returns the error for manually opening a sale whose waiting room has not opened yet.
pub fn room_not_open(room: &RoomView, zone: &Zone) -> Option<Problem> {
    let opens_at = timestamp::format(room.open_at_ms as i64);
    let reason = match room.phase {
        RoomPhase::Open => return None,
        RoomPhase::AwaitsBeacon => "the waiting room will open the event once you supply the beacon value with \
             `onsale ctl queue beacon`"
            .into(),
        RoomPhase::Gathering => format!(
            "the waiting room opens the event at {}. To change that time, use `onsale ctl queue move`",
            zone.local(room.open_at_ms as i64)
        ),
    };
    let phase = room.sale_phase;
    let problem = Problem::rejected(Rejection::PhaseForbids { phase }).with_explanation(reason);
    Some(problem.with("opens_at", opens_at))
}

/// Adds the specific error to the sale's generic rejection of a waiting room's plan.
pub fn explain_room(answer: Answer<responses::Applied>, error: Option<String>) -> Answer<responses::Applied> {
    let invalid = rejection::name(Rejection::RoomPlanInvalid);
    match (answer, error) {
        (Err(Refusal::Problem(problem)), Some(error)) if problem.reason == invalid => {
            Err(problem.with_explanation(error).into())
        }
        (answer, _) => answer,
    }
}

/// Describes the first invalid setting of a waiting room.
pub fn room_error(room: &NewRoom, now_ms: u64, zone: &Zone) -> Option<String> {
    times_error(room.lobby_at_ms, room.open_at_ms, now_ms, zone).or_else(|| room.validation_error())
}

pub fn times_error(lobby_at_ms: u64, open_at_ms: u64, now_ms: u64, zone: &Zone) -> Option<String> {
    let show = |at_ms: u64| zone.local(at_ms as i64);
    if open_at_ms <= now_ms {
        let (opens_at, now) = (show(open_at_ms), show(now_ms));
        return Some(format!("opens_at: {opens_at} is in the past (the time is now {now})"));
    }
    (open_at_ms < lobby_at_ms).then(|| {
        let (lobby_at, opens_at) = (show(lobby_at_ms), show(open_at_ms));
        format!("lobby_at: {lobby_at} is after opens_at, {opens_at}")
    })
}

pub fn map_change_failed(failure: MapFailure) -> Refusal {
    match failure {
        MapFailure::Rejected(rejection) => rejected(rejection).into(),
        MapFailure::Migrating => Problem::new(Reason::NotReady, failure.to_string()).into(),
        MapFailure::NoLeader => {
            Problem::new(Reason::NoLeader, "the root group has no leader, so no changes were made. Try again shortly")
                .into()
        }
        MapFailure::Unknown => Problem::unknown_outcome().into(),
    }
}

pub fn rejected(rejection: MapRejection) -> Problem {
    let reason = match rejection {
        MapRejection::Empty | MapRejection::BadValue => Reason::BadRequest,
        MapRejection::UnknownNode => {
            let detail = "the node is not a member of the cluster. See `onsale ctl nodes list`";
            return Problem::new(Reason::UnknownNode, detail);
        }
        MapRejection::UnknownGroup => Reason::UnknownGroup,
        MapRejection::UnknownSale => Reason::UnknownEvent,
        MapRejection::UnknownPartner => Reason::UnknownPartner,
        MapRejection::UnknownKey => Reason::UnknownKey,
        MapRejection::SaleExists | MapRejection::KeyExists | MapRejection::TillAlreadyOpen => Reason::AlreadyExists,
        MapRejection::TooManyStrays | MapRejection::TooManyInvitations => Reason::Busy,
        MapRejection::UnknownInvitation => Reason::UnknownInvitation,
        MapRejection::UnknownUpload => Reason::UnknownUpload,
        MapRejection::UploadInUse | MapRejection::UploadQuotaExceeded => Reason::Conflict,
        MapRejection::HallChanged => Reason::HallChanged,
        MapRejection::HallQuotaExceeded => Reason::HallQuotaExceeded,
        MapRejection::TillClosed => Reason::TillChanged,
        MapRejection::TooLarge => Reason::TooLarge,
        MapRejection::NodeInUse
        | MapRejection::PaymentAccountChanged
        | MapRejection::PaymentPlatformInUse
        | MapRejection::TooManyPaymentAccounts
        | MapRejection::TillLimitReached
        | MapRejection::EpochMoved
        | MapRejection::BadPlacement
        | MapRejection::BadSaleState => Reason::Conflict,
    };
    // These errors also get a message ID, by which the console translates them.
    let message_id = match rejection {
        MapRejection::HallChanged => "plan.changed",
        MapRejection::HallQuotaExceeded => "plan.quota",
        MapRejection::PaymentPlatformInUse => "accounts.platform",
        MapRejection::UploadQuotaExceeded => "upload.quota",
        MapRejection::UploadInUse => "upload.used",
        MapRejection::TillClosed => "till.closed",
        MapRejection::TillLimitReached => "till.limit",
        MapRejection::TillAlreadyOpen => "till.name",
        _ => return Problem::new(reason, rejection.to_string()),
    };
    let problem = Problem::new(reason, onsale_units::message::tag(message_id, rejection.to_string()));
    match rejection {
        // Waiting does not end these conflicts.
        MapRejection::UploadInUse | MapRejection::UploadQuotaExceeded => problem.permanent(),
        _ => problem,
    }
}

pub fn conflict(reason: impl Into<Message>) -> Refusal {
    Problem::new(Reason::Conflict, reason).into()
}

#[cfg(test)]
mod tests {
    use onsale_core::waiting_room::LaneRules;
    use onsale_core::waiting_room::pace::AdmissionLimits;
    use onsale_engine::example::open_room;

    use super::*;

    const NOW_MS: u64 = 1_800_000_000_000;
    const MINUTE_MS: u64 = 60_000;

    fn plan() -> NewRoom {
        let everybody = LaneRules { channel: None, class: None, weight: 1 };
        NewRoom {
            lobby_at_ms: NOW_MS,
            open_at_ms: NOW_MS + MINUTE_MS,
            waits_for_beacon: false,
            pass_ttl_ms: 1,
            pass_tickets: 1,
            scarce_pass_tickets: None,
            is_fair: true,
            ceilings: AdmissionLimits::default(),
            lanes: vec![everybody],
        }
    }

    #[test]
    fn upload_conflicts_advise_no_retry() {
        for rejection in [MapRejection::UploadInUse, MapRejection::UploadQuotaExceeded] {
            let problem = rejected(rejection);
            assert_eq!((&*problem.retry, problem.retry_after_ms), ("never", None));
        }
    }

    #[test]
    fn invalid_room_error_names_the_field() {
        assert_eq!(room_error(&plan(), NOW_MS, &Zone::default()), None);
        let check = |change: fn(&mut NewRoom), expected: &str| {
            let mut plan = plan();
            change(&mut plan);
            let error = room_error(&plan, NOW_MS, &Zone::find("Europe/Rome").unwrap()).unwrap_or_default();
            assert!(error.starts_with(expected), "{error}, not {expected}");
        };
        check(|plan| plan.open_at_ms = NOW_MS - MINUTE_MS, "opens_at: 2027-01-15T08:59:00+01:00 is in the past");
        check(|plan| plan.lobby_at_ms += 2 * MINUTE_MS, "lobby_at: 2027-01-15T09:02:00+01:00 is after opens_at");
        check(|plan| plan.pass_tickets = 0, "pass_tickets");
        check(|plan| plan.lanes[0].weight = 0, "lanes: each needs a weight");
        check(|plan| plan.lanes[0].class = Some(1), "lanes: one lane must accept all visitors");
    }

    #[test]
    fn unopened_room_error_names_the_command_to_use() {
        let detail = |phase| {
            let room = RoomView { phase, ..open_room() };
            room_not_open(&room, &Zone::default()).map(|problem| problem.detail).unwrap_or_default()
        };
        assert_eq!(detail(RoomPhase::Open), "");
        assert!(detail(RoomPhase::Gathering).contains("queue move"));
        assert!(detail(RoomPhase::AwaitsBeacon).contains("queue beacon"));
    }
}
