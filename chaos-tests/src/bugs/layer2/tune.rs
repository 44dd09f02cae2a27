//! Adjustments to a simulation plan that make the effects of a deliberate bug observable.
//!
//! `rows` and `standing` size the venue. `watchers` are clients that only read, `pause_ms` is a buyer's pause between
//! calls, and `overlaps` allows several faults at once.

use std::time::Duration;

use onsale_cluster::disk::memory::Faults;

use crate::sim::plan::{Plan, RaftTimers};

const FAST: RaftTimers = RaftTimers { heartbeat: 40, election_min: 150, election_max: 250 };
const SLOW: RaftTimers = RaftTimers { heartbeat: 250, election_min: 1_000, election_max: 1_500 };

/// Many readers, and one fault at a time, so that a majority keeps making progress.
pub(crate) fn many_readers(plan: &mut Plan) {
    plan.timers = FAST;
    plan.overlaps = false;
    plan.watchers = 6;
}

/// A new leader with a slow disk hears from a quorum before it has applied what the old leader acknowledged. There are
/// few buyers, so that no later entry tells the followers about the commit straight away.
pub(crate) fn slow_apply(plan: &mut Plan) {
    plan.timers = SLOW;
    plan.rows = 20;
    plan.standing = 200;
    plan.buyers = 5;
    plan.pause_ms = 200;
    plan.watchers = 12;
    plan.disk = slow_syncs(5..300);
}

/// A deposed leader believes that it still leads for as long as possible.
pub(crate) fn deposed_leader(plan: &mut Plan) {
    plan.timers = SLOW;
    plan.overlaps = false;
    plan.watchers = 6;
    // This outlasts a connection that has lost data.
    plan.call_timeout = Duration::from_secs(4);
}

/// Like `deposed_leader`, with sales that are sold out most of the time.
pub fn sold_out(plan: &mut Plan) {
    deposed_leader(plan);
    plan.rows = 6;
    plan.standing = 20;
    plan.buyers = 10;
    plan.pause_ms = 60;
}

/// Writes span many sectors, because a returning node receives everything that it missed as log entries. The power
/// fails again before the remains of the first cut have been overwritten.
pub(crate) fn torn_writes(plan: &mut Plan) {
    plan.timers = FAST;
    plan.buyers = 60;
    plan.pause_ms = 20;
    plan.rows = 20;
    plan.standing = 200;
    plan.keep_entries = 400;
    plan.snapshot_after_bytes = 256 << 10;
    plan.disk = slow_syncs(30..80);
    plan.fault_gap_ms = 1_000;
    plan.fault_phase = Duration::from_secs(60);
}

/// The cluster starts as a single busy node and keeps its whole log, so a node that is drained and promoted again
/// replays the single-node period.
pub(crate) fn grown_from_one_node(plan: &mut Plan) {
    *plan = plan.clone().grown();
    plan.timers = FAST;
    plan.nodes = 4;
    plan.keep_entries = 10_000;
    plan.snapshot_after_bytes = 256 << 20;
}

/// Short timeouts give the operator, and a node that waits for the operator, enough chances to act in one run.
pub(crate) fn founded_together(plan: &mut Plan) {
    plan.timers = FAST;
    plan.solo_time = None;
}

/// Many calls are in flight when a leader is deposed, and they time out soon afterwards.
pub(crate) fn busy_leader(plan: &mut Plan) {
    plan.timers = FAST;
    plan.overlaps = false;
    plan.buyers = 24;
    plan.pause_ms = 20;
    plan.rows = 20;
    plan.standing = 200;
    plan.sessions_percent = 0;
    plan.call_timeout = Duration::from_millis(360);
    plan.fault_gap_ms = 1_000;
    plan.disk = slow_syncs(15..35);
}

/// Calls time out while they are being written to disk.
pub(crate) fn timeouts(plan: &mut Plan) {
    plan.timers = SLOW;
    plan.rows = 20;
    plan.standing = 200;
    plan.sessions_percent = 0;
    plan.call_timeout = Duration::from_millis(200);
    plan.disk = slow_syncs(40..150);
}

/// Visitors continually join early or late, leave and are admitted. Few other buyers compete with them.
pub(crate) fn waiting_rooms(plan: &mut Plan) {
    plan.timers = FAST;
    plan.rooms = plan.sales;
    plan.rotates_key = false;
    plan.detects_bots = false;
    plan.visitors = 24;
    plan.buyers = 2;
    plan.pause_ms = 40;
}

/// Like `waiting_rooms`, with an operator who sends commands to every waiting room.
pub(crate) fn rooms_with_operator(plan: &mut Plan) {
    waiting_rooms(plan);
    plan.operators = true;
}

/// Like `rooms_with_operator`, with bot detection enabled.
pub fn bots(plan: &mut Plan) {
    rooms_with_operator(plan);
    plan.detects_bots = true;
}

/// Like `waiting_rooms`, but usually too few tickets remain for a whole party.
pub(crate) fn scarce_tickets(plan: &mut Plan) {
    waiting_rooms(plan);
    plan.rows = 3;
    plan.standing = 4;
}

/// Many buyers pay through a provider, and there are enough seats for all of them.
pub(crate) fn paying(plan: &mut Plan) {
    *plan = plan.clone().with_prices();
    plan.timers = FAST;
    plan.rows = 20;
    plan.standing = 400;
    plan.buyers = 3;
    plan.payers = 16;
    plan.pause_ms = 100;
}

/// Like `rooms_with_operator`, while a deposed leader believes that it still leads for as long as possible.
pub(crate) fn stale_rooms(plan: &mut Plan) {
    rooms_with_operator(plan);
    plan.timers = SLOW;
    plan.overlaps = false;
    plan.rows = 20;
    plan.standing = 200;
    plan.call_timeout = Duration::from_secs(4);
}

/// Leaders die with many calls replicated but unanswered. The calls time out before a new leader is elected.
pub(crate) fn unanswered_calls(plan: &mut Plan) {
    plan.timers = SLOW;
    plan.buyers = 24;
    plan.pause_ms = 20;
    plan.rows = 20;
    plan.standing = 200;
    plan.sessions_percent = 0;
    plan.call_timeout = Duration::from_millis(600);
    plan.disk = slow_syncs(10..30);
}

/// Calls are repeated after the leader has changed.
pub(crate) fn repeated_calls(plan: &mut Plan) {
    plan.timers = FAST;
    plan.repeats_after_ms = 3_000;
}

fn slow_syncs(sync_ms: std::ops::Range<u64>) -> Faults {
    Faults { sync_ms: Some(sync_ms), ..Faults::default() }
}
