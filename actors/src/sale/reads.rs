//! Reads of a sale on this replica. A read is a closure that the actor runs between two messages, so a new query needs
//! no new message type.
//!
//! `Owner` is the actor's state. A sale is *frozen* after a panic, *archived* once it has finished and left memory, and
//! *fenced* while a move to another group has stopped its writes.

use std::any::Any;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use onsale_core::ids::{HoldId, OrderId, PartnerId, Revision, VisitorId};
use onsale_core::order::Order;
use onsale_core::price::PurchaseOptions;
use onsale_domain::Sale;
use onsale_domain::money::Earnings;
use onsale_domain::sale::HoldLookup;
use tokio::sync::oneshot;

use super::change_log::{ChangeFeed, WatchFailure, WatchedChange};
use super::handle::{ReadFailure, SaleHandle};
use super::message::{Message, Read};
use super::owner::{Owner, State};
use super::view::{Bookings, Exported, Remarks, SaleStats, SeatsView, Summary, seats_view};
use super::waiting_room::{Proof, PublishedEvidence, QueuePositions, RoomReport, RoomSample};

/// The result of a read. Its type is erased so that the code that carries it is compiled once, not for each closure.
pub(super) type AnyValue = Box<dyn Any + Send>;

type Query = Box<dyn FnOnce(&mut Owner) -> AnyValue + Send>;

pub(super) fn downcast<T: 'static>(value: AnyValue) -> T {
    *value.downcast().expect("a read returns the type of its closure")
}

impl SaleHandle {
    /// Reads this replica's state, which may be slightly stale. Call `read_barrier` first for a linearizable read.
    pub async fn read<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Sale) -> T + Send + 'static,
    ) -> Result<T, ReadFailure> {
        self.query(move |owner| owner.live().map(read)).await?
    }

    /// Like `read`, and also passes the timestamp that the next command would get, in Unix milliseconds.
    pub async fn read_now<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Sale, u64) -> T + Send + 'static,
    ) -> Result<T, ReadFailure> {
        let query = move |owner: &mut Owner| {
            let now_ms = owner.now_ms();
            owner.live().map(|sale| read(sale, now_ms))
        };
        self.query(query).await?
    }

    /// Reads like `read_now`, with the names and codes in `options` respelled as they would be for a hold.
    pub async fn read_with_options<T: Send + 'static>(
        &self,
        mut options: PurchaseOptions,
        read: impl FnOnce(&Sale, u64, PurchaseOptions) -> T + Send + 'static,
    ) -> Result<T, ReadFailure> {
        let query = move |owner: &mut Owner| {
            if let State::Live { sale, .. } = &owner.state {
                options = owner.normalizer.normalise_options(sale, &options).unwrap_or(options);
            }
            let now_ms = owner.now_ms();
            owner.live().map(|sale| read(sale, now_ms, options))
        };
        self.query(query).await?
    }

    /// Like `read_now`, but returns `None` unless this replica leads. It fails for an archived sale, which has no
    /// tasks.
    pub(crate) async fn read_as_leader<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Sale, u64) -> T + Send + 'static,
    ) -> Result<Option<T>, ReadFailure> {
        let query = move |owner: &mut Owner| {
            let now_ms = owner.now_ms();
            let leads = owner.term.is_some();
            let sale = owner.live()?;
            Ok(leads.then(|| read(sale, now_ms)))
        };
        self.inspect(query).await?
    }

    /// Runs a closure in the actor, after loading the sale if it is archived.
    pub(super) fn query<T: Send + 'static>(
        &self,
        read: impl FnOnce(&mut Owner) -> T + Send + 'static,
    ) -> impl Future<Output = Result<T, ReadFailure>> {
        self.ask(Message::Read, Box::new(move |owner: &mut Owner| Box::new(read(owner)) as AnyValue))
    }

    /// Like `query`, but neither loads an archived sale nor delays its archiving.
    pub(super) fn inspect<T: Send + 'static>(
        &self,
        read: impl FnOnce(&mut Owner) -> T + Send + 'static,
    ) -> impl Future<Output = Result<T, ReadFailure>> {
        self.ask(Message::Inspect, Box::new(move |owner: &mut Owner| Box::new(read(owner)) as AnyValue))
    }

    async fn ask<T: 'static>(&self, message: fn(Read) -> Message, query: Query) -> Result<T, ReadFailure> {
        let (reply, answer) = oneshot::channel();
        self.send(message(replying(query, reply))).await?;
        answer.await.map(downcast).map_err(|_| ReadFailure::Stopped)
    }

    pub async fn hold(&self, id: HoldId) -> Result<HoldLookup, ReadFailure> {
        self.read(move |sale| sale.look_up_hold(id)).await
    }

    pub async fn order(&self, id: OrderId) -> Result<Option<Order>, ReadFailure> {
        self.read(move |sale| sale.order(id)).await
    }

    /// Returns the state of all seats. A `linearizable` read confirms leadership first, so it includes everything that
    /// was acknowledged before the call. Otherwise it may be slightly stale.
    pub async fn seats(&self, linearizable: bool) -> Result<SeatsView, ReadFailure> {
        if linearizable {
            self.read_barrier().await?;
        }
        self.query(|owner| Ok(seats_view(owner.live()?, owner.applied_index))).await?
    }

    /// Returns the operators' notes for the box office.
    pub async fn remarks(&self) -> Result<Remarks, ReadFailure> {
        self.inspect(|owner| owner.remarks()).await
    }

    /// Returns the revision after the entries delivered so far. It does not wake an archived sale.
    pub async fn revision(&self) -> Result<Revision, ReadFailure> {
        match self.settled_archive() {
            Some(archived) => Ok(archived.resident.summary.revision),
            None => self.inspect(|owner| owner.revision()).await,
        }
    }

    pub async fn summary(&self) -> Result<Summary, ReadFailure> {
        self.inspect(|owner| owner.summary()).await
    }

    /// Returns the statistics for the node's gauges, or `None` if this replica does not lead or the sale is frozen.
    pub async fn leader_stats(&self) -> Result<Option<SaleStats>, ReadFailure> {
        self.inspect(|owner| owner.stats()).await
    }

    /// The layout, as it was given when the sale was created or its plan was last revised.
    pub async fn layout(&self) -> Result<Bytes, ReadFailure> {
        self.query(|owner| owner.layout()).await
    }

    /// Returns all holds and orders, for rebuilding derived data.
    pub async fn bookings(&self) -> Result<Bookings, ReadFailure> {
        let (_, image) = self.image().await?;
        Ok(Bookings { revision: image.revision(), holds: image.holds(), orders: image.orders() })
    }

    /// Returns the revenue from paid orders.
    pub async fn earnings(&self) -> Result<Earnings, ReadFailure> {
        let (_, image) = self.image().await?;
        Ok(image.earnings())
    }

    /// The whole state.
    pub async fn export(&self) -> Result<Exported, ReadFailure> {
        let (applied_index, image) = self.image().await?;
        Ok(Exported { applied_index, state: image.state() })
    }

    /// Returns the visitors' queue positions, or `None` if the sale has no waiting room.
    pub async fn queue_positions(
        &self,
        visitors: Vec<(VisitorId, PartnerId)>,
    ) -> Result<Option<QueuePositions>, ReadFailure> {
        self.query_room(move |owner| owner.queue_positions(&visitors)).await
    }

    pub async fn room(&self) -> Result<Option<RoomReport>, ReadFailure> {
        self.query_room(|owner| owner.room_report()).await
    }

    /// Returns the public evidence with which the waiting room's order can be verified.
    pub async fn room_evidence(&self) -> Result<Option<PublishedEvidence>, ReadFailure> {
        self.query_room(|owner| owner.room_evidence()).await
    }

    /// Returns the Merkle proof of a visitor's entry in that evidence.
    pub async fn proof(&self, visitor: VisitorId, partner: PartnerId) -> Result<Option<Proof>, ReadFailure> {
        self.query_room(move |owner| owner.proof(visitor, partner)).await
    }

    pub(crate) async fn sample_room(&self) -> Result<Option<RoomSample>, ReadFailure> {
        self.inspect(Owner::sample_room).await
    }

    /// Fails for a frozen sale, because it is not even known whether that has a waiting room.
    async fn query_room<T: Send + 'static>(
        &self,
        read: impl FnOnce(&mut Owner) -> Option<T> + Send + 'static,
    ) -> Result<Option<T>, ReadFailure> {
        self.query(move |owner| {
            owner.live()?;
            Ok(read(owner))
        })
        .await?
    }

    pub async fn watch(&self, from: Revision) -> Result<ChangeFeed, WatchFailure> {
        self.changes_after(from).await?;
        let latest = self.shared.latest_revision.clone();
        Ok(ChangeFeed::new(self.clone(), from, latest))
    }

    pub(super) async fn changes_after(&self, after: Revision) -> Result<Arc<[WatchedChange]>, WatchFailure> {
        let changes = self.inspect(move |owner| match owner.change_log.after(after) {
            // A fenced copy gets no more changes, so end the feed once it has caught up.
            Ok(changes) if changes.is_empty() && owner.is_fenced => Err(WatchFailure::Stopped),
            changes => changes,
        });
        changes.await.map_err(|_| WatchFailure::Stopped)?
    }
}

fn replying(query: Query, reply: oneshot::Sender<AnyValue>) -> Read {
    // The reader may have given up.
    Box::new(move |owner| drop(reply.send(query(owner))))
}

/// Lends a revised layout to readers without a copy.
struct SharedLayout(Arc<Vec<u8>>);

impl AsRef<[u8]> for SharedLayout {
    fn as_ref(&self) -> &[u8] {
        &self.0
    }
}

impl Owner {
    pub(super) fn live(&self) -> Result<&Sale, ReadFailure> {
        match &self.state {
            // The sale may already have advanced in another group.
            _ if self.is_fenced => Err(ReadFailure::Stopped),
            State::Live { sale, .. } => Ok(sale),
            State::Frozen(_) => Err(ReadFailure::Frozen),
            // Only `inspect` can see this state.
            State::Archived(_) => Err(ReadFailure::Stopped),
        }
    }

    fn layout(&self) -> Bytes {
        let plan = match &self.state {
            State::Live { sale, .. } => Some(&sale.extensions().plan),
            State::Frozen(frozen) => Some(&frozen.checkpoint.extensions().plan),
            State::Archived(_) => None,
        };
        match plan.filter(|it| !it.revisions.is_empty()) {
            Some(plan) => Bytes::from_owner(SharedLayout(Arc::clone(&plan.layout))),
            None => self.creation.layout.clone(),
        }
    }

    fn remarks(&self) -> Remarks {
        match &self.state {
            State::Live { sale, .. } => Remarks::new(sale),
            State::Archived(archived) => archived.resident.remarks.clone(),
            State::Frozen(_) => Remarks::default(),
        }
    }

    /// Returns `None` on a follower, so that each sale is counted once across the cluster.
    pub(super) fn stats(&self) -> Option<SaleStats> {
        self.term?;
        match &self.state {
            State::Live { sale, .. } => Some(SaleStats::new(sale, self.applied_index, self.now_ms())),
            State::Archived(archived) => {
                let mut stats = archived.resident.stats.clone();
                if let Some(room) = &mut stats.room {
                    room.applied_index = self.applied_index;
                }
                Some(stats)
            }
            State::Frozen(_) => None,
        }
    }

    fn summary(&self) -> Summary {
        let base = match &self.state {
            State::Live { sale, .. } => Summary::new(sale, self.now_ms()),
            State::Archived(archived) => archived.resident.summary.clone(),
            State::Frozen(frozen) => Summary::from_frozen(&frozen.checkpoint, &frozen.freeze_state),
        };
        Summary {
            applied_index: self.applied_index,
            leads: self.term,
            waiting_commands: self.shared.queued.load(Ordering::Acquire),
            in_flight: self.in_flight.len(),
            ..base
        }
    }
}
