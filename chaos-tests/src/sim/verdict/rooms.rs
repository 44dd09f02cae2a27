//! Checks the final state of waiting rooms. Each acknowledged visitor is present once, at the reported position.
//! Admissions are never undone, no pass exceeds its allowance, and the evidence reproduces the queue order.
//!
//! Everyone who joins before the opening (the lobby) is shuffled with a secret seed and, optionally, a public random
//! value (the beacon). The room publishes evidence from which anyone can recompute that shuffle.

use std::collections::BTreeMap;

use onsale_core::ids::{PartnerId, VisitorId};
use onsale_core::order::Order;
use onsale_core::waiting_room::shuffle::{Evidence, EvidenceEntry};
use onsale_core::waiting_room::{Reason, VisitorCounts, VisitorPhase, VisitorState, shuffle};
use onsale_domain::Sale;

use super::Replica;
use crate::sim::setup::CLUB;
use crate::sim::setup::room::{SLOW_CLASS, SLOW_LANE};
use crate::sim::shop::admission::party_size_of;
use crate::sim::shop::connections::Partner;
use crate::sim::shop::queue_history::{QueueHistory, ReportedEntry, VisitorRecord};

/// One replica's waiting room.
#[derive(Clone, Debug)]
pub struct RoomView {
    pub is_open: bool,
    pub census: VisitorCounts,
    /// The number of available places.
    pub free: u32,
    /// The number of tickets that a visitor may buy with the pass that each admission grants.
    pub pass_tickets: u16,
    /// The lane for suspected bots, if there is one.
    pub slow_lane: Option<u8>,
    /// Whether enough places are available for some waiting party.
    pub can_admit: bool,
    pub evidence: Evidence,
    /// The queue entries by number. Empty until the lobby is shuffled.
    pub entries: Vec<EvidenceEntry>,
    /// Indexed by queue number.
    pub visitors: Vec<VisitorState>,
    /// Tickets that were ever paid for, by buyer.
    pub bought: BTreeMap<u128, u32>,
}

impl RoomView {
    pub fn new(sale: &Sale, orders: &[Order]) -> Option<RoomView> {
        let room = sale.room()?;
        let mut bought = BTreeMap::new();
        for order in orders {
            *bought.entry(order.buyer.0).or_default() += order.seats.seats();
        }
        Some(RoomView {
            is_open: room.is_open(),
            census: room.visitor_counts(),
            free: sale.counts().free,
            pass_tickets: room.plan().pass_tickets,
            slow_lane: slow_lane(room.plan()),
            can_admit: room.can_admit(sale.counts().free),
            evidence: room.evidence(),
            entries: room.evidence_entries(),
            visitors: room.export().visitors.iter().collect(),
            bought,
        })
    }

    /// Returns the total number of tickets that a visitor's passes allow.
    pub(crate) fn allowance(&self, visitor: VisitorId) -> u32 {
        // `released_as` is set on admission. A visitor who rejoined has several entries, and so may have several
        // passes.
        let entries = self.entries.iter();
        let passes = entries.filter(|entry| entry.visitor == visitor && entry.released_as.is_some());
        passes.count() as u32 * u32::from(self.pass_tickets)
    }

    /// Returns whether no waiting party can be admitted.
    pub(crate) fn is_drained(&self) -> bool {
        self.census.waiting == 0 || !self.can_admit
    }
}

pub fn check(replicas: &[Replica], queue: &QueueHistory, violations: &mut Vec<String>) {
    let mut firsts: BTreeMap<u64, &Replica> = BTreeMap::new();
    for replica in replicas {
        let Some(room) = &replica.room else { continue };
        let mut errors = check_room(replica.sale, room, queue);
        let first = firsts.entry(replica.sale).or_insert(replica);
        let first_room = first.room.as_ref();
        let is_same =
            first_room.is_some_and(|first| (&first.evidence, &first.entries) == (&room.evidence, &room.entries));
        if !is_same {
            errors.push(format!("its evidence is not that of n{}", first.node));
        }
        let Replica { node, sale, .. } = replica;
        let errors = errors.into_iter();
        violations.extend(errors.map(|error| format!("room of sale {sale} on n{node}: {error}")));
    }
}

fn check_room(sale: u64, room: &RoomView, queue: &QueueHistory) -> Vec<String> {
    let mut errors = Vec::new();
    if !room.is_open {
        errors.push("it never opened".into());
        return errors;
    }
    if let Err(error) = shuffle::verify(&room.evidence, &room.entries) {
        errors.push(format!("its evidence is invalid: {error:?}"));
    }
    let mut numbers: BTreeMap<VisitorId, Vec<usize>> = BTreeMap::new();
    for (number, entry) in room.entries.iter().enumerate() {
        numbers.entry(entry.visitor).or_default().push(number);
    }
    // Every removal was requested, by the visitor or by an operator.
    let mut is_gone = vec![false; room.entries.len()];
    for removal in &room.evidence.removals {
        let entry = room.entries.get(removal.number as usize);
        let record = entry.and_then(|entry| queue.visitors.get(&(sale, entry.visitor.0)));
        let was_requested = record.is_some_and(|record| match removal.reason {
            Reason::Left => record.has_left,
            Reason::Rule(rule) => record.removal == Some(rule),
        });
        if !was_requested {
            errors.push(format!("{removal:?} of {record:?} was never requested"));
        }
        if let Some(is_gone) = is_gone.get_mut(removal.number as usize) {
            *is_gone = true;
        }
    }
    // A visitor may rejoin, but has at most one entry that was not removed.
    for (visitor, numbers) in &numbers {
        let count = numbers.iter().filter(|number| !is_gone[**number]).count();
        if count > 1 {
            errors.push(format!("visitor {:x} is there as {numbers:?}", visitor.0));
        }
    }
    // The room agrees with the responses that clients received, by visitor and by queue number.
    for ((_, visitor), record) in queue.visitors.range((sale, 0)..=(sale, u128::MAX)) {
        let queue_numbers = numbers.get(&VisitorId(*visitor));
        let queue_numbers = queue_numbers.map_or(&[][..], Vec::as_slice);
        if let Some(reason) = visitor_error(room, record, queue_numbers) {
            errors.push(format!("visitor {visitor:x} {reason}: {record:?}, {queue_numbers:?}"));
        }
    }
    for ((_, number), reported) in queue.entries.range((sale, 0)..=(sale, u32::MAX)) {
        let entry = room.entries.get(*number as usize);
        if let Some(reason) = entry_error(reported, entry) {
            errors.push(format!("number {number} {reason}: {reported:?}, {entry:?}"));
        }
    }
    // Only suspected bots are in the slow lane.
    let is_slow = |entry: &&EvidenceEntry| room.slow_lane == Some(entry.lane);
    let is_suspect = |entry: &&EvidenceEntry| queue.suspects.contains(&(sale, entry.visitor.0));
    let slow = room.entries.iter().filter(is_slow);
    errors.extend(
        slow.filter(|entry| !is_suspect(entry))
            .map(|entry| format!("{entry:?} is in the slow lane without being suspect")),
    );
    errors.extend(publication_error(&room.evidence, sale, queue));
    // Nobody bought more than their passes and admission tokens allow.
    for (buyer, bought) in &room.bought {
        let token_tickets = queue.tokens.get(&(sale, *buyer)).copied();
        let allowance = room.allowance(VisitorId(*buyer)) + token_tickets.unwrap_or(0);
        if *bought > allowance {
            errors.push(format!("buyer {buyer:x} has paid for {bought} tickets on passes good for {allowance}"));
        }
    }
    errors
}

fn slow_lane(plan: &onsale_core::waiting_room::Plan) -> Option<u8> {
    let first = plan.lanes.get(usize::from(SLOW_LANE))?;
    (first.class == Some(SLOW_CLASS)).then_some(SLOW_LANE)
}

fn visitor_error(room: &RoomView, record: &VisitorRecord, queue_numbers: &[usize]) -> Option<&'static str> {
    let VisitorRecord { partner, has_joined, has_left, removal, removed_ms, .. } = *record;
    if has_joined && queue_numbers.is_empty() {
        return Some("is missing after an acknowledged join");
    }
    let expected = match partner {
        Partner::Shop => PartnerId(1),
        Partner::Club => PartnerId(CLUB.into()),
    };
    let has_other_partner = |number: &usize| room.visitors[*number].partner != expected;
    if queue_numbers.iter().any(has_other_partner) {
        return Some("came through another partner");
    }
    if has_left {
        // A visitor who left may have rejoined, so the remaining checks do not apply.
        return None;
    }
    // `removal` means that an operator asked to remove the visitor, which permits it. `removed_ms` means that the
    // request was acknowledged, which requires it.
    let phase = |it: &usize| room.visitors[*it].phase;
    let is_present = |it| matches!(phase(it), VisitorPhase::Waiting | VisitorPhase::Admitted);
    if removed_ms.is_some() && queue_numbers.iter().any(is_present) {
        return Some("is present after an acknowledged removal");
    }
    if queue_numbers.len() > 1 {
        return Some("has more than one queue entry");
    }
    let is_gone = |it: &usize| match phase(it) {
        VisitorPhase::Left => true,
        VisitorPhase::Removed => removal.is_none(),
        _ => false,
    };
    let has_vanished = queue_numbers.iter().any(is_gone);
    has_vanished.then_some("is gone without a request")
}

/// Checks that the evidence contains the acknowledged beacon, and the values that were published with proofs.
fn publication_error(evidence: &Evidence, sale: u64, queue: &QueueHistory) -> Option<String> {
    let beacon = queue.beacons.get(&sale);
    if beacon.is_some() && beacon != evidence.beacon.as_ref() {
        return Some(format!("the beacon {beacon:?} is not in {evidence:?}"));
    }
    let publication = queue.publications.get(&sale)?;
    let seed = evidence.seed.map(|seed| seed.0);
    // The seed's hash (`commitment`) is public from the start, and the rest only once the lobby has closed.
    let lobby_matches = publication.closed.as_ref().is_none_or(|reported| {
        reported.root[..] == evidence.lobby_root[..]
            && reported.len == evidence.lobby_len
            && seed.is_some_and(|seed| reported.seed[..] == seed[..])
            && reported.beacon[..] == evidence.beacon.as_ref().map_or(&[][..], |hash| &hash[..])[..]
    });
    let is_same = lobby_matches && publication.commitment[..] == evidence.commitment[..];
    (!is_same).then(|| format!("was published as {publication:?}, and its evidence is {evidence:?}"))
}

fn entry_error(reported: &ReportedEntry, entry: Option<&EvidenceEntry>) -> Option<&'static str> {
    let ReportedEntry { visitor, lane, place, pass_ends_ms } = reported;
    let Some(entry) = entry else {
        return Some("was reported but does not exist");
    };
    if (entry.visitor.0, u32::from(entry.lane)) != (*visitor, *lane) {
        return Some("has another visitor or lane");
    }
    if u32::from(entry.party) != party_size_of(*visitor) {
        return Some("has another party size");
    }
    if place.is_some_and(|place| place != entry.place) {
        return Some("was reported at another position");
    }
    let was_admitted = entry.released_as.is_some();
    (pass_ends_ms.is_some() && !was_admitted).then_some("has lost its admission")
}
