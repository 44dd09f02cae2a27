//! What the cluster and the sales refuse, in the words of the HTTP API; and which node to ask
//! instead.

use actors::sale::{ReadFailure, RoomView};
use actors::sales::CreateFailure;
use cluster::group::BarrierFailure;
use cluster::map::MapRejection;
use cluster::node::{AdminFailure, MapFailure};
use cluster::types::{GroupId, NodeId};
use domain::rejection::Rejection;
use domain::rules::SaleRules;
use domain::waiting_room::RoomPhase;
use onsale_api::operation::{Answer, NewRoom, Refusal};
use onsale_api::problem::{Problem, Reason};
use onsale_api::time_zone::Zone;
use onsale_api::{rejection, responses, timestamp};

use crate::Admin;

impl Admin {
    /// The node to ask instead of this one.
    pub(crate) fn elsewhere(&self, node: NodeId) -> Refusal {
        let map = self.parts.cluster.map();
        match map.nodes.get(&node) {
            Some(entry) if node != self.parts.cluster.node_id() => Refusal::Elsewhere {
                node,
                address: entry.http_address.clone(),
            },
            _ => no_leader(),
        }
    }

    /// The leader of a group, when it is another node.
    pub(crate) fn at_leader(&self, group: GroupId) -> Refusal {
        match self.parts.cluster.leader(group) {
            Some(node) => self.elsewhere(node),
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
            ReadFailure::Unproved(BarrierFailure::NotLeader { leader: Some(node) }) => {
                self.elsewhere(node)
            }
            ReadFailure::Stopped | ReadFailure::Unproved(_) => no_leader(),
        }
    }

    pub(crate) fn create_failed(&self, failure: CreateFailure, group: GroupId) -> Refusal {
        match failure {
            CreateFailure::Invalid(why) => Problem::new(Reason::InvalidPlan, why).into(),
            CreateFailure::NotLeader => self.at_leader(group),
            CreateFailure::DiskFull => Problem::new(
                Reason::DiskFull,
                "the disk of the group's leader is full, so nothing was created. Free some \
                 disk space and try again",
            )
            .into(),
            CreateFailure::TooLarge { bytes, bytes_max } => too_large(bytes, bytes_max).into(),
            CreateFailure::Busy => {
                Problem::new(Reason::Busy, "the group's queue is full. Try again shortly").into()
            }
            CreateFailure::Unknown => Problem::unknown_outcome().into(),
        }
    }

    pub(crate) fn admin_failed(&self, failure: AdminFailure) -> Refusal {
        match failure {
            AdminFailure::UnknownGroup(group) => self.at_leader(group),
            AdminFailure::NoLeader(group) => {
                Problem::new(Reason::NoLeader, format!("group {group} has no leader"))
                    .with("group_id", group)
                    .into()
            }
            AdminFailure::Refused(why) => Problem::new(Reason::Conflict, why).into(),
            AdminFailure::Map(failure) => map_failed(failure),
        }
    }
}

/// A plan that no entry of the log can hold.
pub(crate) fn too_large(bytes: usize, bytes_max: usize) -> Problem {
    Problem::new(
        Reason::TooLarge,
        "the seating plan exceeds the maximum size of a log entry. Shorten its labels, or \
         increase log.segment_mib on every node",
    )
    .with("bytes", bytes)
    .with("max", bytes_max)
}

pub(crate) fn no_leader() -> Refusal {
    Problem::new(
        Reason::NoLeader,
        "the event's group has no leader, so no changes were made. Try again shortly",
    )
    .into()
}

/// Its creation broke off, and may be taken up again.
pub(crate) fn unfinished(event_id: u64) -> Problem {
    Problem::new(
        Reason::Conflict,
        "the event has not been fully created. Repeat the request that created it, with the \
         same Idempotency-Key",
    )
    .with("event_id", event_id)
}

/// What the rules' own body cannot tell: more seats are kept for channels than the venue has.
pub(crate) fn floors_beyond(rules: &SaleRules, seats: u64) -> Option<Problem> {
    let floors: u64 = rules.channels.iter().map(|of| u64::from(of.floor)).sum();
    if floors <= seats {
        return None;
    }
    let problem = Problem::rejected(Rejection::RulesInvalid)
        .because("rules.channels: the floors add up to more seats than the venue has");
    Some(problem.with("floors", floors).with("seats", seats))
}

/// The refusal to open a sale that its waiting room is to open.
pub(crate) fn armed(room: &RoomView, zone: &Zone) -> Option<Problem> {
    let opens_at = timestamp::show(room.open_at_ms as i64);
    let why = match room.phase {
        RoomPhase::Open => return None,
        RoomPhase::AwaitsBeacon => {
            "the waiting room will open the event once you supply the beacon value with \
             `onsale ctl queue beacon`"
                .into()
        }
        RoomPhase::Gathering => format!(
            "the waiting room opens the event at {}. To change that time, use \
             `onsale ctl queue move`",
            zone.local(room.open_at_ms as i64)
        ),
    };
    let phase = room.sale_phase;
    let problem = Problem::rejected(Rejection::PhaseForbids { phase }).because(why);
    Some(problem.with("opens_at", opens_at))
}

/// Says what is wrong with a room's plan, where the sale says only that something is.
pub(crate) fn named(
    answer: Answer<responses::Applied>,
    fault: Option<String>,
) -> Answer<responses::Applied> {
    let invalid = rejection::name(Rejection::RoomPlanInvalid);
    match (answer, fault) {
        (Err(Refusal::Problem(problem)), Some(fault)) if problem.reason == invalid => {
            Err(problem.because(fault).into())
        }
        (answer, _) => answer,
    }
}

/// Finds what no waiting room can have.
pub(crate) fn room_fault(room: &NewRoom, now_ms: u64, zone: &Zone) -> Option<String> {
    times_fault(room.lobby_at_ms, room.open_at_ms, now_ms, zone).or_else(|| room.fault())
}

pub(crate) fn times_fault(
    lobby_at_ms: u64,
    open_at_ms: u64,
    now_ms: u64,
    zone: &Zone,
) -> Option<String> {
    let show = |at_ms: u64| zone.local(at_ms as i64);
    if open_at_ms <= now_ms {
        let (opens_at, now) = (show(open_at_ms), show(now_ms));
        return Some(format!(
            "opens_at: {opens_at} is in the past (the time is now {now})"
        ));
    }
    (open_at_ms < lobby_at_ms).then(|| {
        let (lobby_at, opens_at) = (show(lobby_at_ms), show(open_at_ms));
        format!("lobby_at: {lobby_at} is after opens_at, {opens_at}")
    })
}

pub(crate) fn map_failed(failure: MapFailure) -> Refusal {
    match failure {
        MapFailure::Rejected(rejection) => rejected(rejection).into(),
        MapFailure::NoLeader => Problem::new(
            Reason::NoLeader,
            "the root group has no leader, so no changes were made. Try again shortly",
        )
        .into(),
        MapFailure::Unknown => Problem::unknown_outcome().into(),
    }
}

pub(crate) fn rejected(rejection: MapRejection) -> Problem {
    let reason = match rejection {
        MapRejection::Empty | MapRejection::BadValue => Reason::BadRequest,
        MapRejection::UnknownNode => {
            let why = "the node is not a member of the cluster. See `onsale ctl nodes list`";
            return Problem::new(Reason::UnknownNode, why);
        }
        MapRejection::UnknownGroup => Reason::UnknownGroup,
        MapRejection::UnknownSale => Reason::UnknownEvent,
        MapRejection::UnknownPartner => Reason::UnknownPartner,
        MapRejection::UnknownKey => Reason::UnknownKey,
        MapRejection::SaleExists | MapRejection::KeyExists => Reason::AlreadyExists,
        MapRejection::TooManyStrays | MapRejection::TooManyInvitations => Reason::Busy,
        MapRejection::UnknownInvitation => Reason::UnknownInvitation,
        MapRejection::UnknownUpload => Reason::UnknownUpload,
        MapRejection::UploadInUse | MapRejection::UploadQuotaExceeded => Reason::Conflict,
        MapRejection::HallChanged => Reason::HallChanged,
        MapRejection::HallQuotaExceeded => Reason::HallQuotaExceeded,
        MapRejection::TillAlreadyOpen => Reason::AlreadyExists,
        MapRejection::TillClosed => Reason::TillChanged,
        MapRejection::TillLimitReached => Reason::Conflict,
        MapRejection::TooLarge => Reason::TooLarge,
        MapRejection::NodeInUse
        | MapRejection::PaymentAccountChanged
        | MapRejection::PaymentPlatformInUse
        | MapRejection::TooManyPaymentAccounts
        | MapRejection::EpochMoved
        | MapRejection::BadPlacement
        | MapRejection::BadSaleState => Reason::Conflict,
    };
    let id = match rejection {
        MapRejection::HallChanged => "plan.changed",
        MapRejection::HallQuotaExceeded => "plan.quota",
        MapRejection::PaymentPlatformInUse => "accounts.platform",
        MapRejection::TillClosed => "till.closed",
        MapRejection::TillLimitReached => "till.limit",
        MapRejection::TillAlreadyOpen => "till.name",
        _ => return Problem::new(reason, rejection.to_string()),
    };
    Problem::new(reason, units::message::tag(id, &rejection.to_string()))
}

#[cfg(test)]
mod tests {
    use domain::waiting_room::LaneRules;
    use domain::waiting_room::pace::Ceilings;
    use onsale_engine::example::open_room;

    use super::*;

    const NOW_MS: u64 = 1_800_000_000_000;
    const MINUTE_MS: u64 = 60_000;

    fn plan() -> NewRoom {
        let everybody = LaneRules {
            channel: None,
            class: None,
            weight: 1,
        };
        NewRoom {
            lobby_at_ms: NOW_MS,
            open_at_ms: NOW_MS + MINUTE_MS,
            waits_for_beacon: false,
            pass_life_ms: 1,
            pass_tickets: 1,
            ceilings: Ceilings::default(),
            lanes: vec![everybody],
        }
    }

    #[test]
    fn a_room_that_cannot_be_says_which_field_is_wrong() {
        assert_eq!(room_fault(&plan(), NOW_MS, &Zone::default()), None);
        let says = |change: fn(&mut NewRoom), said: &str| {
            let mut plan = plan();
            change(&mut plan);
            let fault =
                room_fault(&plan, NOW_MS, &Zone::find("Europe/Rome").unwrap()).unwrap_or_default();
            assert!(fault.starts_with(said), "{fault}, not {said}");
        };
        says(
            |plan| plan.open_at_ms = NOW_MS - MINUTE_MS,
            "opens_at: 2027-01-15T08:59:00+01:00 is in the past",
        );
        says(
            |plan| plan.lobby_at_ms += 2 * MINUTE_MS,
            "lobby_at: 2027-01-15T09:02:00+01:00 is after opens_at",
        );
        says(|plan| plan.pass_tickets = 0, "pass_tickets");
        says(
            |plan| plan.lanes[0].weight = 0,
            "lanes: each needs a weight",
        );
        says(
            |plan| plan.lanes[0].class = Some(1),
            "lanes: one lane must accept all visitors",
        );
    }

    #[test]
    fn an_armed_event_says_what_opens_it() {
        let said = |phase| {
            let room = RoomView {
                phase,
                ..open_room()
            };
            armed(&room, &Zone::default())
                .map(|problem| problem.detail)
                .unwrap_or_default()
        };
        assert_eq!(said(RoomPhase::Open), "");
        assert!(said(RoomPhase::Gathering).contains("queue move"));
        assert!(said(RoomPhase::AwaitsBeacon).contains("queue beacon"));
    }
}
