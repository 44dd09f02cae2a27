//! A rehearsal: simulated visitors come to an event in test mode, wait in its room if it has one, hold, hesitate and buy.
//! Their commands pass the log like anybody's, as partner 0. It ends when the trial is begun anew, or the node loses the sale.

use std::sync::Arc;
use std::time::Duration;

use actors::codec::record;
use domain::command::{CategoryChoice, Command, HoldLine, PaymentReference, PlaceHold, Request};
use domain::ids::{BuyerId, HoldId, IdempotencyKey, OrderId, VisitorId};
use domain::rejection::{Phase, Rejection};
use domain::venue::SectionPlan;
use domain::waiting_room::Turn;
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use onsale_api::operation::Answer;
use onsale_api::problem::{Problem, Reason};
use tokio::time::{sleep, timeout};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::Admin;
use crate::commands::{NO_CHANNEL, OPERATOR};

/// Rehearsals that one node runs at once.
pub(crate) const AT_ONCE: usize = 4;
const VISITORS_MAX: u16 = 5_000;
/// All visitors have come within this.
const ARRIVAL_MS: u64 = 20_000;
const LOOK_AGAIN: Duration = Duration::from_secs(1);
/// Visitors who still wait after this stay in the room and buy nothing.
const LIMIT: Duration = Duration::from_secs(600);

/// The hall as the visitors find it.
struct Stage {
    event_id: u64,
    /// How often the event had been reopened.
    trials: u32,
    has_room: bool,
    /// The sections for standing, where the hall has no seats.
    areas: Vec<u16>,
    categories: usize,
}

impl Admin {
    /// Starts the visitors and returns. The same key brings the same visitors, who buy nothing twice.
    pub async fn rehearse(
        self: Arc<Self>,
        event_id: u64,
        key: IdempotencyKey,
        visitors: u16,
    ) -> Answer<()> {
        if !(1..=VISITORS_MAX).contains(&visitors) {
            return Err(
                Problem::bad_request(format!("visitors: must be 1 to {VISITORS_MAX}")).into(),
            );
        }
        if !self.entry(event_id)?.test_mode {
            return Err(Problem::rejected(Rejection::OnlyInTestMode).into());
        }
        let looked = self.report(event_id, move |sale, now_ms| {
            let sections = (0..).zip(&sale.venue().sections);
            let areas: Vec<u16> = sections
                .filter(|(_, one)| matches!(one, SectionPlan::General { .. }))
                .map(|(at, _)| at)
                .collect();
            let areas = if areas.len() == sale.venue().sections.len() {
                areas
            } else {
                Vec::new()
            };
            let stage = Stage {
                event_id,
                trials: sale.trials(),
                has_room: sale.room().is_some(),
                areas,
                categories: sale.venue().categories(),
            };
            let takes_visitors = match sale.room() {
                Some(room) => {
                    room.plan().lobby_at_ms <= now_ms
                        && !room.is_closed()
                        && sale.phase_at(now_ms) != Phase::Closed
                }
                None => sale.phase_at(now_ms) == Phase::Open,
            };
            takes_visitors.then_some(stage)
        });
        let shut = || Problem::new(Reason::Conflict, units::message!("queue.simulate"));
        let stage = looked.await?.ok_or_else(shut)?;
        let organiser = self.entry(event_id)?.organiser;
        let turn = self.rehearsals.take(&organiser, &event_id.to_string());
        let why = "too many simulations are running on this node. Wait for one to finish";
        let turn = turn.map_err(|_| Problem::new(Reason::Busy, why))?;
        tokio::spawn(async move {
            let crowd: FuturesUnordered<_> = (0..visitors)
                .map(|number| self.visit(&stage, key, number))
                .collect();
            let _over = timeout(LIMIT, crowd.count()).await;
            drop(turn);
        });
        Ok(())
    }

    /// Plays one visitor, who goes home at the first refusal.
    async fn visit(&self, stage: &Stage, rehearsal: IdempotencyKey, number: u16) -> Option<()> {
        let event_id = stage.event_id;
        let key = |step: u128| IdempotencyKey(rehearsal.0 ^ (u128::from(number) << 4 | step));
        let draw = |what: u64, below: u64| xxh3_64_with_seed(&key(1).0.to_le_bytes(), what) % below;
        let (house, person) = ((OPERATOR, NO_CHANNEL), key(1).0);
        // Most come early.
        sleep(Duration::from_millis(
            draw(0, ARRIVAL_MS) * draw(1, 1_000) / 1_000,
        ))
        .await;
        let quantity = [1, 1, 2, 2, 2, 2, 3, 4][draw(2, 8) as usize];
        if stage.has_room {
            let visitor = VisitorId(person);
            self.command_as(
                house,
                event_id,
                key(1),
                Command::JoinRoom {
                    visitor,
                    class: 0,
                    party: 1,
                },
            )
            .await
            .ok()?;
            self.wait_for_pass(event_id, visitor).await?;
        }
        sleep(Duration::from_millis(draw(3, 2_000))).await;
        // Two in five only look.
        (draw(4, 5) >= 2 && self.is_same_trial(stage).await).then_some(())?;
        let line = match stage.areas.as_slice() {
            [] => HoldLine::BestAvailable {
                quantity,
                category: CategoryChoice::AtMost(draw(5, stage.categories.max(1) as u64) as u16),
                section_count: 0,
                accessible: false,
                split: false,
            },
            areas => HoldLine::General {
                section: areas[draw(5, areas.len() as u64) as usize],
                quantity,
            },
        };
        let hold = HoldId(key(2).0);
        let command = Command::PlaceHold(PlaceHold {
            hold,
            buyer: BuyerId(person),
            ttl_ms: 0,
            lines: &[line],
            seats: &[],
            sections: &[],
            token: None,
            wishes: None,
        });
        let mut record = Vec::new();
        record::encode(
            &Request {
                partner: OPERATOR,
                channel: NO_CHANNEL,
                key: key(2),
                hash: 0,
                command,
            },
            &mut record,
        )
        .ok()?;
        if stage.has_room {
            record::note_pass(&mut record);
        }
        self.decide(event_id, key(2), record.into()).await.ok()?;
        sleep(Duration::from_millis(1_000 + draw(6, 4_000))).await;
        let end = match draw(7, 8) {
            mind if mind == 0 || !self.is_same_trial(stage).await => Command::ReleaseHold { hold },
            _ => Command::ConfirmHold {
                hold,
                order: OrderId(key(3).0),
                payment: PaymentReference::new(b"rehearsal")?,
            },
        };
        self.command_as(house, event_id, key(3), end)
            .await
            .ok()
            .map(drop)
    }

    /// Whoever begins the trial anew wants an empty hall.
    async fn is_same_trial(&self, stage: &Stage) -> bool {
        let Ok(replica) = self.replica(stage.event_id) else {
            return false;
        };
        replica
            .read(|sale| sale.trials())
            .await
            .is_ok_and(|trials| trials == stage.trials)
    }

    async fn wait_for_pass(&self, event_id: u64, visitor: VisitorId) -> Option<()> {
        loop {
            sleep(LOOK_AGAIN).await;
            let places = self
                .replica(event_id)
                .ok()?
                .places(vec![(visitor, OPERATOR)])
                .await
                .ok()??;
            match places.statuses.first()?.as_ref()?.turn {
                Turn::Admitted { .. } => return Some(()),
                Turn::Lobby | Turn::Waiting { .. } if places.room.sale_phase != Phase::Closed => {}
                _ => return None,
            }
        }
    }
}
