//! Reads a waiting room from a random node between two operator commands, and compares it with the expected state. Also
//! schedules the *beacon*, a public random value for the shuffle, when the room waits for one. `slot` is a room's index
//! in `rooms`.

use std::time::Duration;

use onsale_actors::sale::RoomReport;
use onsale_core::ids::SaleId;
use onsale_core::waiting_room::RoomPhase;
use onsale_map::NodeId;
use rand::RngExt as _;
use tokio::sync::oneshot::Receiver;
use tokio::sync::oneshot::error::TryRecvError;

use super::action::{Action, PendingAction};
use super::state::Expected;
use super::{CALL_TIMEOUT, RoomOperator};
use crate::sim::shop::key;
use crate::sim::simulator::Simulator;

pub(super) struct PendingCheck {
    node: NodeId,
    generation: u64,
    reply: Receiver<Option<(u64, RoomReport)>>,
    deadline: Duration,
}

impl RoomOperator {
    pub(super) fn start_check(&mut self, sim: &Simulator, slot: usize) {
        let now = sim.elapsed();
        let room = &self.rooms[slot];
        if room.check.is_some() || room.next_check_at > now || room.pending.is_some() {
            return;
        }
        let Some(node) = self.random_node(sim) else {
            return;
        };
        let pause = Duration::from_millis(self.rng.random_range(50..500));
        let room = &mut self.rooms[slot];
        let sale = SaleId(room.sale);
        room.next_check_at = now + pause;
        room.check = Some(PendingCheck {
            node,
            generation: room.generation,
            deadline: now + CALL_TIMEOUT,
            reply: sim.spawn_on(node, move |handle| async move {
                let report = handle.sales.get(sale)?.room().await.ok()??;
                Some((report.room.applied_index, report))
            }),
        });
    }

    pub(super) fn poll_check(&mut self, sim: &Simulator, slot: usize) {
        let room = &mut self.rooms[slot];
        let Some(check) = &mut room.check else { return };
        let reply = match check.reply.try_recv() {
            Ok(reply) => reply,
            Err(TryRecvError::Closed) => None,
            Err(TryRecvError::Empty) if check.deadline > sim.elapsed() => return,
            Err(TryRecvError::Empty) => None,
        };
        // The generation changes with each command. A read that overlapped one could show either state, so drop it.
        let (node, is_current) = (check.node, check.generation == room.generation);
        room.check = None;
        let Some((index, report)) = reply.filter(|_| is_current) else {
            return;
        };
        let sale = room.sale;
        let expected = room.expected.get_or_insert_with(|| Expected::new(&report));
        let mismatch = expected.mismatch(index, &report);
        expected.is_lobby_open = report.room.phase == RoomPhase::Gathering;
        let awaits_beacon = report.room.phase == RoomPhase::AwaitsBeacon;
        if let Some(mismatch) = mismatch {
            self.shop.report_violation(format!("room of sale {sale} on n{node} at {index}: {mismatch}"));
        }
        if awaits_beacon && expected.needs_beacon && room.pending.is_none() {
            self.keys += 1;
            room.generation += 1;
            room.pending = Some(PendingAction {
                action: Action::Beacon(self.rng.random()),
                key: key(sim.now.ms(), self.keys),
                reply: None,
                retry_at: sim.elapsed() + Duration::from_millis(self.rng.random_range(0..3_000)),
                deadline: Duration::ZERO,
            });
        }
    }
}
