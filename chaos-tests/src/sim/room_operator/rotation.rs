//! Rotates the key that signs waiting-room passes, once in a run, regardless of active faults.

use std::time::Duration;

use onsale_auth::pass::PassKey;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use tokio::sync::oneshot::Receiver;
use tokio::sync::oneshot::error::TryRecvError;

use super::{Activity, CALL_TIMEOUT, RETRY_DELAY, RoomOperator};
use crate::sim::plan::Plan;
use crate::sim::setup::room::{install_key, second_pass_key};
use crate::sim::simulator::Simulator;

/// Gives the rotation its own random stream.
const SEED: u64 = 0x726f_7461_7465_0000;

pub(super) struct Rotation {
    due_at: Duration,
    /// The new key. It is created at the first attempt, and reused by retries.
    key: Option<PassKey>,
    reply: Option<Receiver<bool>>,
    deadline: Duration,
    pub(super) is_done: bool,
}

impl Rotation {
    pub(super) fn new(plan: &Plan) -> Rotation {
        let mut rng = StdRng::seed_from_u64(plan.seed ^ SEED);
        let half_ms = plan.fault_phase.as_millis() as u64 / 2;
        Rotation {
            due_at: Duration::from_millis(rng.random_range(1_000..half_ms)),
            key: None,
            reply: None,
            deadline: Duration::ZERO,
            is_done: false,
        }
    }
}

impl RoomOperator {
    /// Starts, polls or retries the rotation once it is due.
    pub(super) fn rotate(&mut self, sim: &Simulator) {
        let now = sim.elapsed();
        let rotation = self.rotation.as_mut();
        let Some(rotation) = rotation.filter(|rotation| !rotation.is_done && rotation.due_at <= now) else {
            return;
        };
        if let Some(reply) = &mut rotation.reply {
            match reply.try_recv() {
                Ok(true) => {
                    rotation.is_done = true;
                    self.counts.add(Activity::RotateKey, 1);
                    let detail = format_args!("the second key");
                    sim.trace.event("desk", "is told", detail);
                }
                Err(TryRecvError::Empty) if rotation.deadline > now => {}
                Ok(false) | Err(_) => {
                    rotation.reply = None;
                    rotation.due_at = now + RETRY_DELAY;
                }
            }
            return;
        }
        let Some(node) = self.random_node(sim) else {
            return;
        };
        let Some(rotation) = &mut self.rotation else {
            return;
        };
        let seed = sim.plan().seed;
        let new_key = || second_pass_key(seed, sim.now.ms());
        let change = install_key(rotation.key.get_or_insert_with(new_key).clone());
        rotation.deadline = now + CALL_TIMEOUT;
        rotation.reply =
            Some(sim.spawn_on(node, move |handle| async move { handle.cluster.change_map(change).await.is_ok() }));
    }
}
