//! Simulates visitors for an event in test mode. They wait in its waiting room if it has one, hold seats, hesitate and
//! buy.
//!
//! Their commands go through the log like any others, as partner 0. The simulation stops when the test sale is reset,
//! or when this node loses its replica.

use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use onsale_actors::codec::record;
use onsale_admin::commands::{NO_CHANNEL, OPERATOR};
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operations::events::box_office::SimulateBuyers;
use onsale_api::problem::{Problem, Reason};
use onsale_core::hold_request::{CategoryChoice, HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, HoldId, IdempotencyKey, OrderId, SaleId, VisitorId};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::rejection::{Phase, Rejection};
use onsale_core::venue::SectionPlan;
use onsale_core::waiting_room::QueueState;
use onsale_domain::command::{Command, Request};
use tokio::time::{sleep, timeout};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::EventAdmin;

pub(crate) const CONCURRENCY: usize = 4;
const VISITORS_MAX: u16 = 5_000;
/// All visitors arrive within this time.
const ARRIVAL_MS: u64 = 20_000;
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Visitors who still wait after this stay in the room and buy nothing.
const TIMEOUT: Duration = Duration::from_secs(600);

pub(crate) fn routes(routes: &mut Routes<'_, EventAdmin>) {
    routes.add_shared(EventAdmin::simulate_buyers);
}

/// The event's state when the simulation starts.
struct Simulation {
    event_id: SaleId,
    /// How many times the test sale had been reset.
    resets: u32,
    has_room: bool,
    /// The general admission sections. Empty if the venue has any seats.
    areas: Vec<u16>,
    categories: usize,
}

impl EventAdmin {
    /// Starts the simulation in the background. A retry with the same key creates the same visitors, and no new orders.
    async fn simulate_buyers(
        self: &Arc<Self>,
        call: &Call,
        SimulateBuyers { event_id, body }: SimulateBuyers,
    ) -> Answer<()> {
        let visitors = body.visitors;
        if !(1..=VISITORS_MAX).contains(&visitors) {
            return Err(Problem::bad_request(format!("visitors: must be 1 to {VISITORS_MAX}")).into());
        }
        if !self.node.event_entry(event_id)?.test_mode {
            return Err(Problem::rejected(Rejection::OnlyInTestMode).into());
        }
        let read = self.node.query(event_id, move |sale, now_ms| {
            let sections = &sale.venue().sections;
            let is_standing = sections.iter().all(|it| matches!(it, SectionPlan::General { .. }));
            let areas = if is_standing { Vec::from_iter(0..sections.len() as u16) } else { Vec::new() };
            let simulation = Simulation {
                event_id,
                resets: sale.reset_count(),
                has_room: sale.room().is_some(),
                areas,
                categories: sale.venue().categories(),
            };
            let takes_visitors = match sale.room() {
                Some(room) => {
                    room.plan().lobby_at_ms <= now_ms && !room.is_closed() && sale.phase_at(now_ms) != Phase::Closed
                }
                None => sale.phase_at(now_ms) == Phase::Open,
            };
            takes_visitors.then_some(simulation)
        });
        let closed = || Problem::new(Reason::Conflict, onsale_units::message!("queue.simulate"));
        let simulation = read.await?.ok_or_else(closed)?;
        let organiser = self.organiser_of(event_id)?;
        let permit = self.rehearsals.take(&organiser, &event_id.to_string());
        let reason = "too many simulations are running on this node. Wait for one to finish";
        let permit = permit.map_err(|_| Problem::new(Reason::Busy, reason))?;
        let (admin, key) = (Arc::clone(self), call.key);
        tokio::spawn(async move {
            let crowd: FuturesUnordered<_> =
                (0..visitors).map(|number| admin.simulate_visitor(&simulation, key, number)).collect();
            let _result = timeout(TIMEOUT, crowd.count()).await;
            drop(permit);
        });
        Ok(())
    }

    /// Simulates one visitor, who gives up at the first error.
    async fn simulate_visitor(&self, simulation: &Simulation, rehearsal: IdempotencyKey, number: u16) -> Option<()> {
        let event_id = simulation.event_id;
        let key = |step: u128| IdempotencyKey(rehearsal.0 ^ (u128::from(number) << 4 | step));
        let [join_key, hold_key, end_key] = [1, 2, 3].map(key);
        // Returns a repeatable number below `bound`. Each decision has its own seed, so that they are independent.
        let random = |seed: u64, bound: u64| xxh3_64_with_seed(&join_key.0.to_le_bytes(), seed) % bound;
        let (seller, visitor_id) = ((OPERATOR, NO_CHANNEL), join_key.0);
        // Most visitors arrive early.
        let delay_ms = random(0, ARRIVAL_MS) * random(1, 1_000) / 1_000;
        sleep(Duration::from_millis(delay_ms)).await;
        let quantity = [1, 1, 2, 2, 2, 2, 3, 4][random(2, 8) as usize];
        if simulation.has_room {
            let visitor = VisitorId(visitor_id);
            let join = Command::JoinRoom { visitor, class: 0, party: 1 };
            self.node.command_as(seller, event_id, join_key, join).await.ok()?;
            self.wait_for_pass(event_id, visitor).await?;
        }
        sleep(Duration::from_millis(random(3, 2_000))).await;
        // Two in five visitors only browse.
        if random(4, 5) < 2 || !self.is_same_run(simulation).await {
            return None;
        }
        let line = match simulation.areas.as_slice() {
            [] => HoldLine::BestAvailable {
                quantity,
                category: CategoryChoice::AtMost(random(5, simulation.categories.max(1) as u64) as u16),
                section_count: 0,
                accessible: false,
                split: false,
            },
            areas => HoldLine::General { section: areas[random(5, areas.len() as u64) as usize], quantity },
        };
        let hold = HoldId(hold_key.0);
        let command = Command::PlaceHold(PlaceHold {
            hold,
            buyer: BuyerId(visitor_id),
            ttl_ms: 0,
            lines: &[line],
            seats: &[],
            sections: &[],
            token: None,
            options: None,
        });
        // Encode the hold here, so that it can be marked as having a verified pass.
        let mut record = Vec::new();
        let request = Request { partner: OPERATOR, channel: NO_CHANNEL, key: hold_key, hash: 0, command };
        record::encode(&request, &mut record).ok()?;
        if simulation.has_room {
            record::mark_pass_verified(&mut record);
        }
        self.node.run_encoded(event_id, hold_key, record.into()).await.ok()?;
        sleep(Duration::from_millis(1_000 + random(6, 4_000))).await;
        // One in eight visitors abandons the hold.
        let end = match random(7, 8) {
            roll if roll == 0 || !self.is_same_run(simulation).await => Command::ReleaseHold { hold },
            _ => {
                Command::ConfirmHold { hold, order: OrderId(end_key.0), payment: PaymentReference::new(b"rehearsal")? }
            }
        };
        self.node.command_as(seller, event_id, end_key, end).await.ok().map(drop)
    }

    /// Returns false once the test sale has been reset, because a reset should leave the venue empty.
    async fn is_same_run(&self, simulation: &Simulation) -> bool {
        let Ok(replica) = self.node.replica(simulation.event_id) else { return false };
        let resets = replica.read(|sale| sale.reset_count()).await;
        resets.is_ok_and(|resets| resets == simulation.resets)
    }

    async fn wait_for_pass(&self, event_id: SaleId, visitor: VisitorId) -> Option<()> {
        loop {
            sleep(POLL_INTERVAL).await;
            let replica = self.node.replica(event_id).ok()?;
            let places = replica.queue_positions(vec![(visitor, OPERATOR)]).await.ok()??;
            match places.statuses.first()?.as_ref()?.turn {
                QueueState::Admitted { .. } => return Some(()),
                QueueState::Lobby | QueueState::Waiting { .. } if places.room.sale_phase != Phase::Closed => {}
                _ => return None,
            }
        }
    }
}
