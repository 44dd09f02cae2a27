//! Drives the move of a sale on the source group's leader: copies an image, streams the commands applied since (the
//! *tail*), stops writes (the *fence*), sends the rest and commits. Only the driver proposes the commit, so a move
//! whose driver has gone can only be rolled back.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use onsale_cluster::node::MapFailure;
use onsale_core::ids::SaleId;
use onsale_log::v1::move_step::Step;
use onsale_log::v1::{FenceSale, MovePiece, OpenArrival};
use onsale_map::{Assignment, GroupId, MOVES_MAX, MapRejection, Move, MoveStage, SaleState};
use tokio::time::{Instant, timeout};

use super::{MoveFailure, MoveGuard, MoveStats, Mover, Rewrite, STEP_TIMEOUT};
use crate::SaleHandle;
use crate::sale::{StateImage, TailChunk, TailStart};
use crate::sales::{CopyState, encode_head};

/// The maximum size of one entry in the target's log.
const PIECE_BYTES: usize = 256 << 10;
/// The maximum number of rounds for the target to catch up with the tail.
const ROUNDS_MAX: usize = 64;
/// The timeout for one piece. It is long enough for an election.
const PIECE_TIMEOUT: Duration = Duration::from_secs(20);

struct MoveDriver {
    guard: MoveGuard,
    handle: SaleHandle,
    /// The sale's entry in the cluster map, as written at the start of the move.
    assignment: Assignment,
    to: GroupId,
    piece_bytes: usize,
    /// The number of bytes sent so far.
    sent: u64,
    /// Whether the copy contains personal data.
    has_vault: bool,
}

impl Mover {
    /// Moves a sale whose group this node leads. Once started, the move continues even if this future is dropped.
    pub async fn move_sale(self: &Arc<Self>, sale: SaleId, to: GroupId) -> Result<MoveStats, MoveFailure> {
        self.begin(sale, to).await?.spawn(None).await
    }

    /// Moves a sale and replaces its state on the way. The sale is unavailable for the whole move.
    pub async fn rewrite_sale(
        self: &Arc<Self>,
        sale: SaleId,
        to: GroupId,
        rewrite: Rewrite,
    ) -> Result<MoveStats, MoveFailure> {
        self.begin(sale, to).await?.spawn(Some(rewrite)).await
    }

    /// Checks that the sale can be moved, and records the start of the move in the cluster map.
    async fn begin(self: &Arc<Self>, sale: SaleId, to: GroupId) -> Result<MoveDriver, MoveFailure> {
        let refuse = |reason: &str| MoveFailure::Refused(reason.to_owned());
        let busy = || refuse("its previous move has not finished: try again in a few seconds");
        let map = self.cluster.map();
        let assignment = map.assignment(sale.0).ok_or(MoveFailure::UnknownSale)?;
        let from = assignment.group;
        let state = map.actor(sale.0).map(|it| it.state);
        if state == Some(SaleState::Reserved) {
            return Err(refuse("it is still being created"));
        } else if assignment.moving.is_some() {
            return Err(busy());
        } else if to == from || !map.groups.contains_key(&to) {
            return Err(refuse("the target must be another sale group"));
        }
        let machine = self.sales.machine(from).filter(|it| it.is_leader()).ok_or(MoveFailure::NotLeader(from))?;
        let guard = self.try_lock(from, sale).ok_or_else(busy)?;
        let (handle, came_by) = match (machine.sale(sale).await, machine.copy_state(sale).await) {
            (Some(handle), CopyState::Active { came_by }) => (handle, came_by),
            (_, CopyState::None) => return Err(refuse("its group has no copy of it")),
            _ => return Err(busy()),
        };
        if handle.summary().await.is_ok_and(|it| it.frozen.is_some()) {
            return Err(refuse("its sale is frozen: run `onsale ctl events release` first"));
        }
        // A sale's moves are numbered from 1. The new number must exceed both the latest in the map and `came_by`, the
        // move that brought this copy here (0 if none).
        let moves = assignment.moves.max(came_by) + 1;
        if moves > MOVES_MAX {
            return Err(refuse(&format!("it has reached the limit of {MOVES_MAX} moves")));
        }
        // Even a rollback needs a response from the target, so probe it first. A step with move number 0 has no effect.
        let probe = guard.remote_step(to, 0, Step::Open(OpenArrival {}));
        if timeout(STEP_TIMEOUT, probe).await.is_err() {
            return Err(refuse(&format!("group {to} has no reachable leader")));
        }
        let stage = MoveStage::Copying;
        let copying = Assignment { came_by, moves, moving: Some(Move { from, to, stage }), ..assignment.clone() };
        let change = assignment.change_to(sale.0, &copying);
        match self.cluster.change_map(change).await {
            Ok(_) => {}
            // Another change to the assignment came first.
            Err(MapFailure::Rejected(MapRejection::EpochMoved)) => return Err(busy()),
            Err(failure) => return Err(MoveFailure::Map(failure)),
        }
        Ok(MoveDriver {
            guard,
            handle,
            assignment: copying,
            to,
            piece_bytes: PIECE_BYTES.min(self.cluster.entry_bytes_max() / 2),
            sent: 0,
            has_vault: false,
        })
    }
}

impl MoveDriver {
    async fn spawn(self, rewrite: Option<Rewrite>) -> Result<MoveStats, MoveFailure> {
        tokio::spawn(self.run(rewrite)).await.unwrap_or(Err(MoveFailure::Map(MapFailure::Unknown)))
    }

    async fn run(mut self, rewrite: Option<Rewrite>) -> Result<MoveStats, MoveFailure> {
        let (sale, from, to) = (self.guard.sale.0, self.guard.group, self.to);
        let result = match rewrite {
            None => self.transfer().await,
            Some(rewrite) => self.transfer_rewritten(rewrite).await,
        };
        match &result {
            Ok(MoveStats { pause, copied_bytes, .. }) => {
                tracing::info!(sale, from, to, ?pause, copied_bytes, "sale moved");
            }
            Err(error) => {
                tracing::warn!(sale, from, to, why = %error, "event move failed");
                // Roll back and lift the fence now, instead of waiting for the reconciler.
                if self.guard.reconcile().await.is_some() {
                    self.guard.lift_fence_if_due().await;
                }
            }
        }
        result
    }

    async fn transfer(&mut self) -> Result<MoveStats, MoveFailure> {
        let _keep_alive = self.precopy().await.map_err(MoveFailure::Undone)?;
        let (paused_at, precopied) = (Instant::now(), self.sent);
        let limit_ms = self.guard.mover.sales.config().move_pause_max_ms;
        let copied = timeout(Duration::from_millis(limit_ms), self.copy_rest()).await;
        let timed_out = |_| Err(format!("the pause took more than {limit_ms} ms"));
        copied.unwrap_or_else(timed_out).map_err(MoveFailure::Undone)?;
        self.finish(paused_at, precopied).await
    }

    async fn transfer_rewritten(&mut self, rewrite: Rewrite) -> Result<MoveStats, MoveFailure> {
        let paused_at = Instant::now();
        self.copy_rewritten(rewrite).await.map_err(MoveFailure::Undone)?;
        self.finish(paused_at, 0).await
    }

    /// Fences the sale first, so that there is no tail, and sends its rewritten image.
    async fn copy_rewritten(&mut self, rewrite: Rewrite) -> Result<(), String> {
        self.fence().await?;
        let TailStart { mut part, level, keep_alive: _keep_alive } = self.handle.begin_tail().await?;
        let rest = self.take_tail().await?;
        // Only a fenced sale reports a final digest.
        if rest.last_digest.is_none() || !rest.parts.is_empty() {
            return Err("the sale could not be paused for the move".into());
        }
        let work = move || {
            let StateImage::Live(image) = &part.body else {
                return Err("the sale cannot be read".to_owned());
            };
            let sale = rewrite(image)?;
            part.body = StateImage::Live(Arc::new(sale.image()));
            let head = encode_head(&part, level).ok_or("the sale could not be serialised")?;
            Ok((head, sale.digest(), part.body.has_vault()))
        };
        let result = self.guard.mover.sales.background().run_blocking("move", work).await;
        let (head, digest, has_vault) = result.ok_or("the rewrite was interrupted")??;
        self.has_vault = has_vault;
        self.send(head, Some(digest)).await
    }

    /// Commits the move and activates the target's copy. `precopied` bytes were sent before the pause.
    async fn finish(&self, paused_at: Instant, precopied: u64) -> Result<MoveStats, MoveFailure> {
        self.commit().await?;
        let open = self.guard.remote_step(self.to, self.assignment.moves, Step::Open(OpenArrival {}));
        let is_open = timeout(STEP_TIMEOUT, open)
            .await
            // `is_whole` means that the target has the complete sale. The move is committed even without this reply;
            // only the length of the pause is then unknown.
            .is_ok_and(|response| response.is_whole);
        Ok(MoveStats {
            from: self.guard.group,
            pause: is_open.then(|| paused_at.elapsed()),
            copied_bytes: self.sent,
            paused_bytes: self.sent - precopied,
        })
    }

    /// Sends an image and then the tail, until the target is at most one piece behind. The sale keeps recording its
    /// tail until the returned value is dropped.
    async fn precopy(&mut self) -> Result<Arc<()>, String> {
        let TailStart { part, level, keep_alive } = self.handle.begin_tail().await?;
        self.has_vault = part.body.has_vault();
        // The *head* is the encoded image, which precedes the tail.
        let work = move || encode_head(&part, level);
        let head = self.guard.mover.sales.background().run_blocking("move", work).await;
        let head = head.flatten().ok_or("the sale could not be serialised")?;
        self.send(head, None).await?;
        let mut has_checked_root = false;
        for _ in 0..ROUNDS_MAX {
            let parts = self.take_tail().await?.parts;
            let is_short = parts.len() <= self.piece_bytes;
            self.send(parts, None).await?;
            if is_short && has_checked_root {
                return Ok(keep_alive);
            } else if is_short {
                // Once the sale is fenced, both commit and rollback need the root group, so check that it is available.
                // The tail grows during that check, so catch up once more afterwards.
                self.guard.latest_map().await.map_err(|failure| failure.to_string())?;
                has_checked_root = true;
            }
        }
        Err("the sale changes faster than it can be copied".into())
    }

    async fn fence(&self) -> Result<(), String> {
        let fence = Step::Fence(FenceSale { came_by: self.assignment.came_by });
        self.guard.local_step(self.assignment.moves, fence).await.ok_or("this node no longer leads its group")?;
        Ok(())
    }

    async fn copy_rest(&mut self) -> Result<(), String> {
        self.fence().await?;
        let rest = self.take_tail().await?;
        let digest = rest.last_digest.ok_or("the sale could not be paused for the move")?;
        self.send(rest.parts, Some(digest)).await
    }

    async fn take_tail(&mut self) -> Result<TailChunk, String> {
        let chunk = self.handle.take_tail().await?;
        self.has_vault |= chunk.has_vault;
        Ok(chunk)
    }

    /// Sends bytes in pieces, and waits until the target's leader has applied them. A digest ends the copy.
    async fn send(&mut self, bytes: Vec<u8>, mut last_digest: Option<u64>) -> Result<(), String> {
        let (mut rest, to) = (Bytes::from(bytes), self.to);
        while !rest.is_empty() || last_digest.is_some() {
            // The assignment changes if a new leader has rolled the move back.
            let current = self.guard.mover.cluster.map().assignment(self.guard.sale.0);
            if current.as_ref() != Some(&self.assignment) {
                return Err("its group's leader has changed".into());
            }
            let bytes = rest.split_to(rest.len().min(self.piece_bytes));
            // The digest goes with the last piece, which is empty if no bytes are left.
            let (offset, digest) = (self.sent, last_digest.take_if(|_| rest.is_empty()));
            self.sent += bytes.len() as u64;
            let has_vault = self.has_vault;
            let piece = Step::Piece(MovePiece { offset, bytes, has_vault, digest });
            let request = self.guard.remote_step(to, self.assignment.moves, piece);
            let response = timeout(PIECE_TIMEOUT, request).await;
            let response = response.map_err(|_| format!("group {to} has no reachable leader"))?;
            if !response.fault.is_empty() {
                return Err(format!("group {to} cannot use the copy: {}", response.fault));
            } else if response.received != self.sent || response.is_whole != digest.is_some() {
                return Err(format!("group {to} did not accept the copy"));
            }
        }
        Ok(())
    }

    async fn commit(&self) -> Result<(), MoveFailure> {
        let (from, to, stage) = (self.guard.group, self.to, MoveStage::Committed);
        let committed = Assignment {
            group: to,
            came_by: self.assignment.moves,
            moving: Some(Move { from, to, stage }),
            ..self.assignment.clone()
        };
        let change = self.assignment.change_to(self.guard.sale.0, &committed);
        match self.guard.mover.cluster.change_map(change).await {
            Ok(_) => Ok(()),
            Err(MapFailure::Unknown) => Err(MoveFailure::Map(MapFailure::Unknown)),
            Err(MapFailure::Rejected(_)) => Err(MoveFailure::Undone("its group's leader has changed".into())),
            Err(failure) => Err(MoveFailure::Undone(failure.to_string())),
        }
    }
}
