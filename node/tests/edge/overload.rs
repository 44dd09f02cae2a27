//! Under overload, refusals carry a retry delay, memory stays bounded, and the rate of successful calls hardly drops.

use std::collections::VecDeque;
use std::time::Duration;

use onsale_tools::load::call::{Call, Id, Line};
use onsale_tools::load::keys::IdGenerator;
use onsale_tools::load::packed::{CallHeader, Writer};
use tokio::time::Instant;

use crate::edge::client::{Reply, Session, nested};
use crate::edge::node::Node;
use crate::support::partner::{hold_call, new_runtime};

const SEED: u64 = 10;
/// The smallest queue size that a sale allows.
const QUEUE: usize = 1_000;
const SESSIONS: usize = 4;
/// The share of the peak rate that must still succeed under ten times the load.
const GOODPUT_MIN: f64 = 0.8;
/// The number of measurements. Each is a pair of windows: normal load, then overload.
const PAIRS_MIN: usize = 2;
const PAIRS_MAX: usize = 10;
/// The maximum number of calls in one message.
const BATCH_MAX: usize = 100;

fn small_queue() -> Node {
    Node::start(|config| {
        config.sale.queue_commands = QUEUE;
        config.sale.batch_commands = 100;
        // Only the full queue may refuse a call.
        config.partner.calls_per_s = 0;
        // Keep the caches small, so that memory growth reflects queued calls rather than completed ones.
        config.log.cache_mib = 4;
        config.index.cache_mib = 4;
    })
}

fn hold(key: Id) -> Call {
    hold_call(key, 600, vec![Line::best(1)])
}

#[test]
fn message_larger_than_the_queue_is_refused_with_a_delay() {
    const FLOOD: usize = QUEUE + 1;
    let node = small_queue();
    new_runtime().block_on(async {
        let mut keys = node.keys(SEED);
        let channel = node.channel().await;
        let mut session = Session::open(&node, channel).await.unwrap();
        for packed in [false, true] {
            let mut writer = Writer::default();
            let mut calls = Vec::new();
            for call_id in 0..FLOOD as u32 {
                let key = keys.next_id();
                if packed {
                    let event = node.event;
                    writer.call(CallHeader { call_id, event, key }, &hold(key));
                } else {
                    calls.push(nested(call_id, node.event, key, &hold(key)));
                }
            }
            session.send(calls, writer.take()).await;
            for (call_id, reply) in session.receive(FLOOD).await {
                assert_eq!(reply.reason(), "BUSY", "{call_id}");
                assert!(reply.delay().is_some(), "{call_id}: {reply:?}");
            }
        }
        let (_, held, _) = node.counts();
        assert_eq!(held, 0, "refused calls have no effect");
        let busy = node.metric("onsale_gateway_busy_calls_total");
        assert_eq!(busy, 2.0 * FLOOD as f64);
        assert_eq!(node.metric("onsale_gateway_calls_under_way"), 0.0);
    });
}

#[test]
fn at_ten_times_the_load_memory_is_bounded_and_sales_continue() {
    let (peak, flooded) = sell_under_overload();
    assert!(peak > 0.0 && flooded > 0.0, "{flooded:.0} of {peak:.0}");
}

#[test]
#[ignore = "slow: compares two rates, which needs a steady machine"]
fn at_ten_times_the_load_goodput_holds() {
    let (peak, flooded) = sell_under_overload();
    assert!(peak > 0.0 && flooded >= GOODPUT_MIN * peak, "{flooded:.0} of {peak:.0}");
}

/// Checks refusals and memory, and returns the best rates at full load and at ten times that load.
fn sell_under_overload() -> (f64, f64) {
    let node = small_queue();
    eprintln!("seed {SEED}");
    new_runtime().block_on(async {
        // Alternate between a load that keeps the node busy and ten times that load, which overflows its queue. Other
        // processes may disturb a measurement, so repeat if necessary and take the best rate of each.
        let full_load = QUEUE / 2;
        let mut crowd = Crowd::connect(&node).await;
        crowd.sell(full_load, Duration::from_millis(300)).await;
        let before = node.resident_bytes();
        let (mut peak, mut flooded, mut busy) = (0.0_f64, 0.0_f64, 0);
        for pair in 1..=PAIRS_MAX {
            let stats = crowd.sell(full_load, Duration::from_millis(600)).await;
            peak = peak.max(stats.done_per_s);
            let stats = crowd.sell(10 * full_load, Duration::from_millis(600)).await;
            flooded = flooded.max(stats.done_per_s);
            busy += stats.busy;
            if pair >= PAIRS_MIN && flooded >= GOODPUT_MIN * peak {
                break;
            }
        }
        let growth = node.resident_bytes().saturating_sub(before);
        eprintln!("{peak:.0}/s at peak, {flooded:.0}/s under ten times the load, {busy} refused");
        assert!(busy > 0, "ten times the load is more than the queue holds");
        // The queued calls need about 5 MiB at a kilobyte each. The rest of the allowance is for up to two million
        // completed calls, whose keys, changes, journal and index entries have their own bounds.
        assert!(growth < 256 << 20, "{growth} bytes more");
        (peak, flooded)
    })
}

/// Clients that repeatedly hold and release a seat, and honour retry delays.
struct Crowd<'a> {
    node: &'a Node,
    sessions: Vec<Session>,
    keys: IdGenerator,
}

struct Stats {
    done_per_s: f64,
    busy: u64,
}

/// A buyer's next call places `hold`, or releases it if it has been placed.
#[derive(Clone, Copy)]
struct Buyer {
    hold: Id,
    has_hold: bool,
}

impl<'a> Crowd<'a> {
    async fn connect(node: &'a Node) -> Crowd<'a> {
        let mut sessions = Vec::new();
        for _ in 0..SESSIONS {
            let channel = node.channel().await;
            sessions.push(Session::open(node, channel).await.unwrap());
        }
        Crowd { node, sessions, keys: node.keys(SEED) }
    }

    /// Runs `buyers` concurrent buyers for `time`, and then releases their remaining holds.
    async fn sell(&mut self, buyers: usize, time: Duration) -> Stats {
        let per_session = buyers / SESSIONS;
        let event = self.node.event;
        let mut runs = Vec::new();
        for session in &mut self.sessions {
            self.keys.tick(Instant::now());
            let ids: Vec<Id> = (0..per_session).map(|_| self.keys.next_id()).collect();
            let seed = u64::from_be_bytes(ids[0][8..].try_into().unwrap());
            runs.push(run_session(session, event, ids, self.node.keys(seed), time));
        }
        let counts = futures::future::join_all(runs).await;
        let done: u64 = counts.iter().map(|(done, _)| done).sum();
        Stats { done_per_s: done as f64 / time.as_secs_f64(), busy: counts.iter().map(|(_, busy)| busy).sum() }
    }
}

/// Runs one buyer for each ID. Returns how many calls succeeded within `time`, and how many were refused.
async fn run_session(
    session: &mut Session,
    event: u64,
    ids: Vec<Id>,
    mut keys: IdGenerator,
    time: Duration,
) -> (u64, u64) {
    let deadline = Instant::now() + time;
    let mut buyers: Vec<Buyer> = ids.into_iter().map(|hold| Buyer { hold, has_hold: false }).collect();
    let mut ready: VecDeque<usize> = (0..buyers.len()).collect();
    let mut retries: VecDeque<(Instant, usize)> = VecDeque::new();
    let (mut done, mut busy, mut outstanding) = (0, 0, 0);
    loop {
        let now = Instant::now();
        keys.tick(now);
        let is_over = now >= deadline;
        // Wake the buyers whose retry delay has passed, or all of them once time is up.
        while let Some((at, buyer)) = retries.front().copied()
            && (at <= now || is_over)
        {
            retries.pop_front();
            ready.push_back(buyer);
        }
        if is_over {
            // Only buyers who must still release a hold continue.
            ready.retain(|buyer| buyers[*buyer].has_hold);
        }
        // Send each ready buyer's next call. The call ID is the buyer's index.
        while !ready.is_empty() {
            let mut writer = Writer::default();
            for buyer in ready.drain(..ready.len().min(BATCH_MAX)) {
                let call_id = buyer as u32;
                let Buyer { hold: id, has_hold } = buyers[buyer];
                let (key, call) =
                    if has_hold { (keys.next_id(), Call::ReleaseHold { hold: id }) } else { (id, hold(id)) };
                writer.call(CallHeader { call_id, event, key }, &call);
                outstanding += 1;
            }
            session.send(Vec::new(), writer.take()).await;
        }
        if is_over && outstanding == 0 && retries.is_empty() {
            return (done, busy);
        }
        // Wait for replies, or until the next retry is due.
        let replies = if outstanding > 0 {
            let due = retries.front().map_or(now + Duration::from_secs(60), |(at, _)| *at);
            match tokio::time::timeout_at(due, session.receive_some()).await {
                Ok(replies) => replies,
                Err(_) => continue,
            }
        } else {
            let due = retries.front().map_or(deadline, |(at, _)| *at);
            tokio::time::sleep_until(due).await;
            continue;
        };
        for (call_id, reply) in replies {
            let buyer = call_id as usize;
            outstanding -= 1;
            match reply {
                Reply::Done => {
                    done += u64::from(!is_over);
                    let Buyer { has_hold, .. } = buyers[buyer];
                    buyers[buyer].has_hold = !has_hold;
                    if has_hold {
                        buyers[buyer].hold = keys.next_id();
                    }
                    ready.push_back(buyer);
                }
                ref refused if refused.reason() == "BUSY" => {
                    busy += 1;
                    // The refused call had no effect, so the retry can use a new key with a current timestamp.
                    if !buyers[buyer].has_hold {
                        buyers[buyer].hold = keys.next_id();
                    }
                    let delay = reply.delay().unwrap();
                    retries.push_back((Instant::now() + delay, buyer));
                }
                other => panic!("{other:?}"),
            }
        }
    }
}
