//! Tests bot detection with many visitors on one device, and with a buyer who releases every hold.
//!
//! Both must get a proof-of-work challenge. A solution is valid on any node, and a wrong one is refused. A node forgets
//! its observations when it restarts, so some checks apply only after the cluster has healed.

use std::time::Duration;

use bytes::Bytes;
use onsale_map::NodeId;
use onsale_proto::channel::v1 as pb;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use ring::digest::{Context, SHA256};
use tokio::time::sleep;
use tonic::Status;
use tonic_types::StatusExt as _;

use super::Shop;
use super::admission::{QueueOutcome, class_of, party_size_of};
use super::connections::Partner;
use super::history::{Admitted, Intent, Line, Outcome};
use super::request::id;
use crate::sim::computer::START_MS;
use crate::sim::coverage::Activity;
use crate::sim::plan::BOT_LIMITS;
use crate::sim::setup::room::SLOW_LANE;

/// Gives the bots their own random stream.
const SEED: u64 = 0x7375_7370_6563_7400;
/// The allowed difficulty of a challenge, in leading zero bits.
const HARDNESS: std::ops::RangeInclusive<u8> = 16..=24;
/// A challenge changes every ten minutes, by the clock of the node that issues it.
const SLOT_MS: u64 = 600_000;
/// The maximum difference between healthy clocks.
const CLOCK_SKEW_MS: u64 = 2_000;
/// The time for a hold's outcome to reach bot detection.
const FEED_DELAY: Duration = Duration::from_millis(800);
const BAD_SOLUTION: &[u8] = b"let me in";

#[derive(Clone, Debug, PartialEq, Eq)]
struct Challenge {
    text: String,
    hardness: u8,
}

enum Join {
    /// The request passed bot detection and reached the sale, which may still have rejected it.
    Passed(QueueOutcome),
    Challenged(Challenge),
    Unknown,
}

/// Runs both tests repeatedly until the shop closes, and then once more on the healed cluster.
pub async fn run(shop: &Shop, number: u64, sale: u64) {
    let plan = shop.inner.plan.clone();
    if !plan.detects_bots() {
        return;
    }
    let mut rng = StdRng::seed_from_u64(plan.seed ^ SEED ^ (number + 1) << 32);
    loop {
        let is_last = shop.is_closing();
        shop.test_shared_device(&mut rng, sale).await;
        shop.test_hoarding(&mut rng, sale).await;
        if is_last {
            return;
        }
        sleep(Duration::from_millis(rng.random_range(500..3_000))).await;
    }
}

impl Shop {
    /// Joins from one device on two nodes, which count joins separately, until both issue a challenge. Then tries a
    /// wrong and a correct solution.
    async fn test_shared_device(&self, rng: &mut StdRng, sale: u64) {
        let is_healed = self.is_healed();
        let (device, visitor) = (self.key(), self.key());
        let mut others = self.nodes();
        let first_node = others.swap_remove(rng.random_range(0..others.len()));
        let Some(second_node) = others.get(rng.random_range(0..others.len().max(1))) else {
            return;
        };
        let nodes = [first_node, *second_node];
        let start_ms = self.now_ms();
        let mut challenges: Vec<Challenge> = Vec::new();
        for node in nodes {
            let challenge = self.provoke_challenge(node, sale, device, visitor, is_healed);
            match challenge.await {
                Some(challenge) => challenges.push(challenge),
                None => return,
            }
        }
        let [first, second] = &challenges[..] else {
            return;
        };
        // Both nodes must issue the same challenge, unless a ten-minute boundary may lie between the two calls.
        let slot = |ms: u64| (START_MS + ms) / SLOT_MS;
        let is_one_slot = slot(start_ms.saturating_sub(CLOCK_SKEW_MS)) == slot(self.now_ms() + CLOCK_SKEW_MS);
        if first.text != second.text && is_one_slot && is_healed {
            self.report_violation(format!(
                "sale {sale}: n{} and n{} ask visitor {visitor:x} for {challenges:?}",
                nodes[0], nodes[1]
            ));
        }
        let harder = if first.hardness > second.hardness { first } else { second };
        if is_healed {
            let result = self.try_join(nodes[1], sale, visitor, Some(device), BAD_SOLUTION);
            if let Join::Passed(outcome) = result.await {
                self.report_violation(format!(
                    "sale {sale}: n{} accepts a wrong solution from visitor {visitor:x}: {outcome:?}",
                    nodes[1]
                ));
            }
        }
        let nonce = solve(harder, visitor);
        self.submit_solution(nodes[1], sale, visitor, Some(device), second, &nonce).await;
        if is_healed {
            self.test_slow_lane(rng, nodes[1], sale, device).await;
        }
    }

    /// Uses up a device's allowance on a node, then joins as `visitor` and returns the challenge.
    async fn provoke_challenge(
        &self,
        node: NodeId,
        sale: u64,
        device: u128,
        visitor: u128,
        is_healed: bool,
    ) -> Option<Challenge> {
        for count in 1..=BOT_LIMITS.device_per_min + 1 {
            let is_last = count > BOT_LIMITS.device_per_min;
            let joiner = if is_last { visitor } else { self.key() };
            match self.try_join(node, sale, joiner, Some(device), b"").await {
                Join::Passed(_) if is_last && is_healed => self.report_violation(format!(
                    "sale {sale}: n{node} does not challenge visitor {visitor:x}, the {count}th with one device"
                )),
                Join::Passed(_) => {}
                Join::Challenged(challenge) => {
                    // Joins at a faster than human rate count twice. A challenge is premature if the device is within
                    // its limit even when every join but the first is counted that way.
                    if count * 2 - 1 <= BOT_LIMITS.device_per_min {
                        self.report_violation(format!(
                            "sale {sale}: n{node} challenges a device after only {count} joins: {challenge:?}"
                        ));
                    }
                    self.check_hardness(node, sale, &challenge);
                    self.history().coverage.add(Activity::SuspectDevice, 1);
                    if is_last {
                        return Some(challenge);
                    }
                }
                Join::Unknown => return None,
            }
        }
        None
    }

    /// Keeps joining from one device, and checks that the next visitor is put in the slow lane.
    async fn test_slow_lane(&self, rng: &mut StdRng, node: NodeId, sale: u64, device: u128) {
        // `slow_beyond` is the multiple of the device limit beyond which visitors go to the slow lane.
        for _ in 0..BOT_LIMITS.device_per_min * BOT_LIMITS.slow_beyond {
            let join = self.try_join(node, sale, self.key(), Some(device), b"");
            if let Join::Unknown = join.await {
                return;
            }
        }
        let visitor = self.key();
        let result = self.try_join(node, sale, visitor, Some(device), b"").await;
        let Join::Challenged(challenge) = result else {
            return;
        };
        let nonce = solve(&challenge, visitor);
        let outcome = self.submit_solution(node, sale, visitor, Some(device), &challenge, &nonce).await;
        if outcome != Some(QueueOutcome::Done) {
            return;
        }
        let place = self.status_many(rng, Partner::Shop, sale, visitor, true).await;
        let Some(place) = place else { return };
        if place.lane != u32::from(SLOW_LANE) {
            self.report_violation(format!(
                "sale {sale}: visitor {visitor:x} came to n{node} from a shared device, but is not in the slow lane: {place:?}"
            ));
        }
        self.history().coverage.add(Activity::SlowLane, 1);
    }

    /// Places and releases several holds, and checks that the buyer is then challenged when joining the room.
    async fn test_hoarding(&self, rng: &mut StdRng, sale: u64) {
        let is_healed = self.is_healed();
        let visitor = self.key();
        let ends_ms = self.now_ms() + 20_000;
        let Some(pass) = self.own_token(sale, visitor, 2, ends_ms) else {
            return;
        };
        self.note_token(sale, visitor, 2);
        let admitted = Admitted { visitor, pass };
        // `abandoned_least` is the number of abandoned holds from which a buyer can be suspected.
        for _ in 0..=BOT_LIMITS.abandoned_least {
            let hold = self.key();
            let place = Intent::Place {
                lines: vec![Line::Standing(1)],
                ttl_s: self.inner.plan.hold_ttl_s,
                admitted: Some(admitted.clone()),
                basket: None,
            };
            for intent in [place, Intent::Release] {
                if !matches!(self.send(rng, sale, hold, intent).await, Outcome::Done(_)) {
                    return;
                }
            }
        }
        sleep(FEED_DELAY).await;
        let (mut challenger, mut is_unknown) = (None, false);
        for node in self.nodes() {
            match self.try_join(node, sale, visitor, None, b"").await {
                Join::Challenged(challenge) => challenger = Some((node, challenge)),
                // The node may have no replica of the sale, or may have restarted since.
                Join::Passed(_) => {}
                Join::Unknown => is_unknown = true,
            }
        }
        let Some((node, challenge)) = challenger else {
            if is_healed && !is_unknown {
                self.report_violation(format!(
                    "sale {sale}: visitor {visitor:x} released every hold, but no node challenges them"
                ));
            }
            return;
        };
        self.check_hardness(node, sale, &challenge);
        self.history().coverage.add(Activity::SuspectHoarder, 1);
        let nonce = solve(&challenge, visitor);
        self.submit_solution(node, sale, visitor, None, &challenge, &nonce).await;
    }

    /// Joins with a solution, which any node that issues the same challenge must accept.
    async fn submit_solution(
        &self,
        node: NodeId,
        sale: u64,
        visitor: u128,
        device: Option<u128>,
        challenge: &Challenge,
        nonce: &[u8],
    ) -> Option<QueueOutcome> {
        match self.try_join(node, sale, visitor, device, nonce).await {
            Join::Passed(outcome) => {
                self.history().coverage.add(Activity::SolveChallenge, 1);
                Some(outcome)
            }
            Join::Challenged(next)
                if next.text == challenge.text && next.hardness <= zero_bits(&next, visitor, nonce) =>
            {
                self.report_violation(format!(
                    "sale {sale}: n{node} asks visitor {visitor:x} for {next:?}, which was already solved"
                ));
                None
            }
            Join::Challenged(_) | Join::Unknown => None,
        }
    }

    async fn try_join(&self, node: NodeId, sale: u64, visitor: u128, device: Option<u128>, nonce: &[u8]) -> Join {
        {
            let queue = &mut self.history().queue;
            queue.register(sale, visitor, Partner::Shop);
            if device.is_some() {
                queue.suspects.insert((sale, visitor));
            }
        }
        let body = pb::JoinRequest {
            event_id: sale,
            visitor: id(visitor),
            priority_class: class_of(visitor),
            party_size: party_size_of(visitor),
            device_hash: device.map_or_else(Bytes::new, id),
            proof_of_work: Bytes::copy_from_slice(nonce),
            ..pb::JoinRequest::default()
        };
        let mut admission = self.admission_client(node);
        let call = admission.join(self.request_as(Partner::Shop, body));
        let outcome = match self.call_with_timeout("join", node, call).await {
            Ok(_) => QueueOutcome::Done,
            Err(status) => match parse_challenge(&status) {
                Some(challenge) => return Join::Challenged(challenge),
                None => QueueOutcome::from_status(&status),
            },
        };
        self.record_outcome(node, sale, "join", visitor, &outcome);
        match outcome {
            QueueOutcome::Done | QueueOutcome::Rejected(_) => Join::Passed(outcome),
            QueueOutcome::Failed | QueueOutcome::Unknown => Join::Unknown,
        }
    }

    fn check_hardness(&self, node: NodeId, sale: u64, challenge: &Challenge) {
        if !HARDNESS.contains(&challenge.hardness) || challenge.text.is_empty() {
            self.report_violation(format!("sale {sale}: n{node} asks for {challenge:?}"));
        }
    }
}

fn parse_challenge(status: &Status) -> Option<Challenge> {
    let info = status.get_details_error_info()?;
    let hardness = info.metadata.get("hardness").and_then(|it| it.parse().ok());
    (info.reason == "CHALLENGE_REQUIRED").then(|| Challenge {
        text: info.metadata.get("challenge").cloned().unwrap_or_default(),
        hardness: hardness.unwrap_or(0),
    })
}

fn solve(challenge: &Challenge, visitor: u128) -> Vec<u8> {
    // A challenge above the allowed range would take too long, so it gets an empty solution.
    let is_feasible = challenge.hardness <= *HARDNESS.end();
    let nonces = (0_u32..).take_while(|_| is_feasible).map(u32::to_be_bytes);
    let mut solutions = nonces.skip_while(|nonce| zero_bits(challenge, visitor, nonce) < challenge.hardness);
    solutions.next().map_or_else(Vec::new, Vec::from)
}

/// Counts the leading zero bits of a solution's hash.
fn zero_bits(challenge: &Challenge, visitor: u128, nonce: &[u8]) -> u8 {
    // The generic code of `sha2` would be compiled here, without optimisation.
    let mut context = Context::new(&SHA256);
    context.update(challenge.text.as_bytes());
    context.update(&visitor.to_be_bytes());
    context.update(nonce);
    let hash = context.finish();
    let head: [u8; 8] = hash.as_ref().first_chunk().copied().unwrap_or_default();
    u64::from_be_bytes(head).leading_zeros() as u8
}
