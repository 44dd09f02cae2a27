//! The steps of the waiting-room test that check joining, queue positions and admission across leader failures.
//!
//! Visitors who join before the sale opens wait in the *lobby*, which is shuffled at the opening. A `Place` is a
//! visitor's status: its `number` is the order of joining, and its `place` the position after the shuffle.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use onsale_proto::channel::v1::{LeaveRequest, Place, ProofRequest, VisitorPhase, WatchPlaceRequest};
use onsale_tools::load::Pass;
use onsale_tools::load::call::Id;
use onsale_tools::local::LocalCluster;
use onsale_tools::local::api::Api;

use super::{CROWD, Partner, TIMEOUT, leader};
use crate::support::partner::error_reason;

/// Adds all visitors to the lobby, some of them twice, and kills the leader halfway through.
pub async fn fill_lobby(local: &mut LocalCluster, api: &Api, event: u64, crowd: &Partner, club: &Partner) {
    let (first, second) = crowd.ids.split_at(CROWD / 2);
    // Everyone is a party of one. The last argument of `join` is the class: 0 for the public, 1 for members.
    let singles = |ids: &[Id]| -> Vec<(Id, u8)> { ids.iter().map(|id| (*id, 1)).collect() };
    let (first, second, members) = (singles(first), singles(second), singles(&club.ids));
    crowd.visitors.join(event, &first, 0).await.unwrap();
    let leader = leader(local, api, event);
    local.kill(leader);
    let (crowd_joined, club_joined) =
        tokio::join!(crowd.visitors.join(event, &second, 0), club.visitors.join(event, &members, 1),);
    crowd_joined.unwrap();
    club_joined.unwrap();
    local.restart(leader).expect("the node restarts");
    crowd.visitors.join(event, &first, 0).await.unwrap();
    // Later steps call individual nodes without retrying, so all of them must be up.
    local.wait_ready(leader, TIMEOUT).expect("the node is ready");
    let places = crowd.places(event).await;
    let numbers: BTreeSet<u32> = places.iter().map(|place| place.number).collect();
    assert_eq!(numbers.len(), CROWD, "visitor numbers are unique");
    assert!(places.iter().all(|it| it.phase() == VisitorPhase::Lobby));
    // One member leaves, so that the room's published audit data has a removal. These clients do not retry, so try each
    // node in turn.
    let leave = LeaveRequest { event_id: event, visitor: club.ids[0].to_vec().into() };
    let mut left = false;
    for node in club.nodes.iter().cycle().take(9) {
        left |= node.clone().leave(leave.clone()).await.is_ok();
        if left {
            break;
        }
    }
    assert!(left, "the club's visitor could not leave");
}

/// A partner gets neither the status nor the proof of another partner's visitor.
pub async fn check_partner_isolation(event_id: u64, crowd: &Partner, club: &Partner) {
    let foreign = crowd.visitors.places(event_id, &club.ids[1..3]).await;
    let unknown = |place: &Place| place.phase() == VisitorPhase::Unknown;
    assert!(foreign.unwrap().iter().all(unknown));
    let visitor: bytes::Bytes = club.ids[1].to_vec().into();
    let proof = ProofRequest { event_id, visitor };
    let refused = crowd.nodes[1].clone().proof(proof.clone()).await;
    assert_eq!(error_reason(refused), "UNKNOWN_VISITOR");
    let proof = club.nodes[1].clone().proof(proof).await.unwrap();
    // The seed is secret until the shuffle.
    assert!(proof.into_inner().seed.is_empty());
}

/// Waits until the lobby is shuffled, and returns every visitor's position.
pub async fn await_shuffle(event: u64, crowd: &Partner) -> BTreeMap<Id, Place> {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        let places = crowd.places(event).await;
        let is_shuffled = |it: &Place| it.place.is_some() || is_admitted(it);
        if places.iter().all(is_shuffled) {
            return crowd.ids.iter().copied().zip(places).collect();
        }
        assert!(Instant::now() < deadline, "the lobby is not shuffled");
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

fn is_admitted(place: &Place) -> bool {
    place.phase() == VisitorPhase::Admitted
}

/// A failover changes no position, and admitted visitors keep their passes.
pub async fn assert_unchanged(event: u64, crowd: &Partner, before: &BTreeMap<Id, Place>) {
    let after = crowd.places(event).await;
    for (id, new) in crowd.ids.iter().zip(after) {
        let old = before[id];
        assert_eq!(old.number, new.number);
        if let (Some(old), Some(new)) = (old.place, new.place) {
            assert_eq!(old, new);
        }
        if is_admitted(&old) {
            assert_eq!(old.pass_ends_ms, new.pass_ends_ms);
        }
    }
}

/// Waits until three visitors are admitted, and claims their passes.
pub async fn first_admitted(event: u64, crowd: &Partner) -> Vec<(Id, Pass)> {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        let places = crowd.places(event).await;
        let admitted = crowd.ids.iter().zip(&places);
        let admitted: Vec<Id> = admitted.filter(|(_, place)| is_admitted(place)).map(|(id, _)| *id).take(3).collect();
        if admitted.len() == 3 {
            let mut passes = Vec::new();
            for id in admitted {
                let pass = crowd.visitors.claim(event, &id).await.unwrap();
                passes.push((id, pass.unwrap()));
            }
            return passes;
        }
        assert!(Instant::now() < deadline, "too few visitors are admitted");
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

/// A waiting visitor is notified when the event closes, and then the stream ends.
pub async fn check_watch_until_close(api: &Api, event_id: u64, crowd: &Partner, before: &BTreeMap<Id, Place>) {
    let last_in_queue = before.iter().max_by_key(|(_, place)| place.place);
    let (visitor, _) = last_in_queue.unwrap();
    let watch = WatchPlaceRequest { event_id, visitor: visitor.to_vec().into() };
    let mut node = crowd.nodes[2].clone();
    let mut stream = node.watch_place(watch).await.unwrap().into_inner();
    let place = stream.message().await.unwrap().unwrap();
    let place = place.place.unwrap();
    let queued_phases = [VisitorPhase::Waiting, VisitorPhase::Shuffled];
    assert!(queued_phases.contains(&place.phase()), "{place:?}");
    api.command(event_id, "close").unwrap();
    let drain = async {
        let mut last = place;
        while let Some(next) = stream.message().await.unwrap() {
            last = next.place.unwrap();
        }
        last
    };
    let last = tokio::time::timeout(TIMEOUT, drain).await.unwrap();
    assert_eq!(last.phase(), VisitorPhase::Closed);
}
