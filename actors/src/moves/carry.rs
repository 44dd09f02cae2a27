//! Takes a move from its beginning to the change that commits it. Nobody else proposes that change, so a move whose
//! carrier is gone can only be undone.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use cluster::map::{MOVES_MAX, MapRejection, Move, MoveStage, SaleState, Stay};
use cluster::node::MapFailure;
use cluster::types::GroupId;
use domain::Feature;
use domain::ids::SaleId;
use proto::log::v1::move_step::Step;
use proto::log::v1::{FenceSale, MovePiece, OpenArrival};
use tokio::time::{Instant, timeout};

use super::{MoveFailure, Moved, Mover, Rewrite, STEP_LIMIT, Turn};
use crate::SaleHandle;
use crate::sale::{Body, Head, Stretch};
use crate::sales::{Copy, encode_head};

/// The most bytes of one entry in the target's log.
const PIECE_BYTES: usize = 256 << 10;
/// The rounds in which the target may catch up with the tail.
const ROUNDS_MAX: usize = 64;
/// The time for one piece ahead of the fence. An election passes within it.
const PIECE_LIMIT: Duration = Duration::from_secs(20);

struct Carrier {
    turn: Turn,
    handle: SaleHandle,
    /// The state in which the move's beginning has left it.
    stay: Stay,
    to: GroupId,
    piece_bytes: usize,
    sent: u64,
    has_vault: bool,
}

impl Mover {
    /// Moves a sale whose group this node leads. Once begun, the move goes on without its caller.
    pub async fn move_sale(
        self: &Arc<Self>,
        sale: SaleId,
        to: GroupId,
    ) -> Result<Moved, MoveFailure> {
        self.begin(sale, to).await?.spawn(None).await
    }

    /// Moves a sale and replaces its state on the way. It answers nobody for the whole time.
    pub async fn rewrite_sale(
        self: &Arc<Self>,
        sale: SaleId,
        to: GroupId,
        rewrite: Rewrite,
    ) -> Result<Moved, MoveFailure> {
        self.begin(sale, to).await?.spawn(Some(rewrite)).await
    }

    async fn begin(self: &Arc<Self>, sale: SaleId, to: GroupId) -> Result<Carrier, MoveFailure> {
        let refused = |why: &str| MoveFailure::Refused(why.to_owned());
        let busy = || refused("its previous move has not finished: try again in a few seconds");
        let map = self.road.map();
        let stay = map.stay(sale.0).ok_or(MoveFailure::UnknownSale)?;
        let from = stay.group;
        if !Feature::Moves.is_active_at(map.log_level()) {
            return Err(refused("the cluster's upgrade is not finished"));
        } else if map
            .sales
            .get(&sale.0)
            .is_some_and(|it| it.state == SaleState::Reserved)
        {
            return Err(refused("it is still being created"));
        } else if stay.moving.is_some() {
            return Err(busy());
        } else if to == from || !map.groups.contains_key(&to) {
            return Err(refused("the target must be another sale group"));
        }
        let machine = self.sales.machine(from).filter(|machine| machine.leads());
        let machine = machine.ok_or(MoveFailure::NotLeader(from))?;
        let turn = self.take_turn(from, sale).ok_or_else(busy)?;
        let (handle, came_by) = match (machine.sale(sale).await, machine.copy(sale).await) {
            (Some(handle), Copy::Deciding { came_by }) => (handle, came_by),
            (_, Copy::None) => return Err(refused("its group has no copy of it")),
            _ => return Err(busy()),
        };
        if handle.summary().await.is_ok_and(|it| it.frozen.is_some()) {
            return Err(refused(
                "its sale is frozen: run `onsale ctl events release` first",
            ));
        }
        let moves = stay.moves.max(came_by) + 1;
        if moves > MOVES_MAX {
            return Err(refused(&format!(
                "it has reached the limit of {MOVES_MAX} moves"
            )));
        }
        // A move that was begun ends only with the target's word. No step has effect under number 0.
        let probe = turn.step_at(to, 0, Step::Open(OpenArrival {}));
        if timeout(STEP_LIMIT, probe).await.is_err() {
            return Err(refused(&format!("group {to} has no reachable leader")));
        }
        let stage = MoveStage::Copying;
        let begun = Stay {
            came_by,
            moves,
            moving: Some(Move { from, to, stage }),
            ..stay.clone()
        };
        match self.road.change_map(stay.replace(sale.0, &begun)).await {
            Ok(_) => {}
            Err(MapFailure::Rejected(MapRejection::EpochMoved)) => return Err(busy()),
            Err(failure) => return Err(MoveFailure::Map(failure)),
        }
        Ok(Carrier {
            turn,
            handle,
            stay: begun,
            to,
            piece_bytes: PIECE_BYTES.min(self.road.entry_bytes_max() / 2),
            sent: 0,
            has_vault: false,
        })
    }
}

impl Carrier {
    async fn spawn(self, rewrite: Option<Rewrite>) -> Result<Moved, MoveFailure> {
        let carried = tokio::spawn(self.run(rewrite)).await;
        carried.unwrap_or(Err(MoveFailure::Map(MapFailure::Unknown)))
    }

    async fn run(mut self, rewrite: Option<Rewrite>) -> Result<Moved, MoveFailure> {
        let (sale, from, to) = (self.turn.sale.0, self.turn.group, self.to);
        let carried = match rewrite {
            None => self.carry().await,
            Some(rewrite) => self.carry_rewritten(rewrite).await,
        };
        match &carried {
            Ok(Moved {
                pause,
                copied_bytes,
                ..
            }) => {
                tracing::info!(sale, from, to, ?pause, copied_bytes, "sale moved");
            }
            Err(why) => {
                tracing::warn!(sale, from, to, %why, "event move failed");
                // Undoes it and lifts the fence without waiting for the next look.
                if self.turn.tend().await.is_some() {
                    self.turn.tend_fence().await;
                }
            }
        }
        carried
    }

    async fn carry(&mut self) -> Result<Moved, MoveFailure> {
        let _wanted = self.copy_ahead().await.map_err(MoveFailure::Undone)?;
        let (paused, ahead) = (Instant::now(), self.sent);
        let limit_ms = self.turn.mover.sales.config().move_pause_max_ms;
        let copied = timeout(Duration::from_millis(limit_ms), self.copy_rest()).await;
        let late = |_| Err(format!("the pause took more than {limit_ms} ms"));
        copied.unwrap_or_else(late).map_err(MoveFailure::Undone)?;
        self.finish(paused, ahead).await
    }

    async fn carry_rewritten(&mut self, rewrite: Rewrite) -> Result<Moved, MoveFailure> {
        let paused = Instant::now();
        self.copy_rewritten(rewrite)
            .await
            .map_err(MoveFailure::Undone)?;
        self.finish(paused, 0).await
    }

    async fn copy_rewritten(&mut self, rewrite: Rewrite) -> Result<(), String> {
        self.fence().await?;
        let Head {
            mut part,
            level,
            wanted: _wanted,
        } = self.handle.begin_tail().await?;
        let rest = self.take_tail().await?;
        if rest.last_digest.is_none() || !rest.parts.is_empty() {
            return Err("the sale could not be paused for the move".into());
        }
        let work = move || {
            let Body::Live(image) = &part.body else {
                return Err("the sale cannot be read".to_owned());
            };
            let sale = rewrite(image)?;
            part.body = Body::Live(Arc::new(sale.image()));
            let head = encode_head(&part, level).ok_or("the sale could not be serialised")?;
            Ok((head, sale.digest(), part.body.has_vault()))
        };
        let done = self.turn.mover.sales.background().work("move", work).await;
        let (head, digest, has_vault) = done.ok_or("the rewrite was interrupted")??;
        self.has_vault = has_vault;
        self.send(head, Some(digest)).await
    }

    /// Commits the move and opens the copy. `ahead` bytes were sent before the pause.
    async fn finish(&self, paused: Instant, ahead: u64) -> Result<Moved, MoveFailure> {
        self.commit().await?;
        let open = self
            .turn
            .step_at(self.to, self.stay.moves, Step::Open(OpenArrival {}));
        let is_open = timeout(STEP_LIMIT, open)
            .await
            .is_ok_and(|told| told.is_whole);
        Ok(Moved {
            from: self.turn.group,
            pause: is_open.then(|| paused.elapsed()),
            copied_bytes: self.sent,
            paused_bytes: self.sent - ahead,
        })
    }

    /// Sends an image and what follows it, until the target is no more than a piece behind. Returns what keeps the tail.
    async fn copy_ahead(&mut self) -> Result<Arc<()>, String> {
        let Head {
            part,
            level,
            wanted,
        } = self.handle.begin_tail().await?;
        self.has_vault = part.body.has_vault();
        let head = self
            .turn
            .mover
            .sales
            .background()
            .work("move", move || encode_head(&part, level));
        let head = head
            .await
            .flatten()
            .ok_or("the sale could not be serialised")?;
        self.send(head, None).await?;
        let mut may_commit = false;
        for _ in 0..ROUNDS_MAX {
            let parts = self.take_tail().await?.parts;
            let is_short = parts.len() <= self.piece_bytes;
            self.send(parts, None).await?;
            if is_short && may_commit {
                return Ok(wanted);
            } else if is_short {
                // Behind the fence neither way out does without the root group.
                let map = self.turn.present_map().await;
                map.map_err(|failure| failure.to_string())?;
                may_commit = true;
            }
        }
        Err("the sale changes faster than it can be copied".into())
    }

    async fn fence(&self) -> Result<(), String> {
        let fence = Step::Fence(FenceSale {
            came_by: self.stay.came_by,
        });
        let fenced = self.turn.step_here(self.stay.moves, fence).await;
        fenced.ok_or("this node no longer leads its group")?;
        Ok(())
    }

    async fn copy_rest(&mut self) -> Result<(), String> {
        self.fence().await?;
        let rest = self.take_tail().await?;
        let digest = rest
            .last_digest
            .ok_or("the sale could not be paused for the move")?;
        self.send(rest.parts, Some(digest)).await
    }

    async fn take_tail(&mut self) -> Result<Stretch, String> {
        let stretch = self.handle.take_tail().await?;
        self.has_vault |= stretch.has_vault;
        Ok(stretch)
    }

    /// Returns once the target's leader has applied the bytes. With a digest they are the last.
    async fn send(&mut self, bytes: Vec<u8>, mut last: Option<u64>) -> Result<(), String> {
        let (mut rest, to) = (Bytes::from(bytes), self.to);
        while !rest.is_empty() || last.is_some() {
            if self.turn.mover.road.map().stay(self.turn.sale.0).as_ref() != Some(&self.stay) {
                return Err("its group's leader has changed".into());
            }
            let bytes = rest.split_to(rest.len().min(self.piece_bytes));
            let (offset, digest) = (self.sent, last.take_if(|_| rest.is_empty()));
            self.sent += bytes.len() as u64;
            let has_vault = self.has_vault;
            let piece = Step::Piece(MovePiece {
                offset,
                bytes,
                has_vault,
                digest,
            });
            let told = timeout(PIECE_LIMIT, self.turn.step_at(to, self.stay.moves, piece)).await;
            let told = told.map_err(|_| format!("group {to} has no reachable leader"))?;
            if !told.fault.is_empty() {
                return Err(format!("group {to} cannot use the copy: {}", told.fault));
            } else if told.received != self.sent || told.is_whole != digest.is_some() {
                return Err(format!("group {to} did not accept the copy"));
            }
        }
        Ok(())
    }

    async fn commit(&self) -> Result<(), MoveFailure> {
        let (from, to, stage) = (self.turn.group, self.to, MoveStage::Committed);
        let committed = Stay {
            group: to,
            came_by: self.stay.moves,
            moving: Some(Move { from, to, stage }),
            ..self.stay.clone()
        };
        let change = self.stay.replace(self.turn.sale.0, &committed);
        match self.turn.mover.road.change_map(change).await {
            Ok(_) => Ok(()),
            Err(MapFailure::Unknown) => Err(MoveFailure::Map(MapFailure::Unknown)),
            Err(MapFailure::Rejected(_)) => {
                Err(MoveFailure::Undone("its group's leader has changed".into()))
            }
            Err(failure) => Err(MoveFailure::Undone(failure.to_string())),
        }
    }
}
