//! What can be read of a sale on this replica. A read is a closure that the sale's actor calls between two messages, so
//! whatever the sale knows can be read without a word about it here.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use domain::ids::{HoldId, OrderId, PartnerId, Revision, VisitorId};
use domain::order::Order;
use domain::price::PurchaseOptions;
use domain::sale::HoldNow;
use domain::{Earnings, Sale};

use super::change_log::{ChangeFeed, WatchFailure, WatchedChange};
use super::handle::{ReadFailure, SaleHandle};
use super::message::Message;
use super::owner::{Owner, State};
use super::view::{Bookings, Exported, Remarks, SaleStats, SeatsView, Summary, seats_view};
use super::waiting_room::{Places, Proof, Published, RoomLook, RoomReport};

impl SaleHandle {
    /// Reads the sale's state as this replica has it, a moment old. Whoever needs more calls `prove` first.
    pub async fn read<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Sale) -> T + Send + 'static,
    ) -> Result<T, ReadFailure> {
        self.look(move |owner| owner.live().map(read)).await?
    }

    /// As `read`, with the time that the next command would have, Unix milliseconds.
    pub async fn read_now<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Sale, u64) -> T + Send + 'static,
    ) -> Result<T, ReadFailure> {
        let look = move |owner: &mut Owner| {
            let now_ms = owner.now_ms();
            owner.live().map(|sale| read(sale, now_ms))
        };
        self.look(look).await?
    }

    /// Reads like `read_now`, with the names and codes in `options` respelled as they would be for a hold.
    pub async fn read_with_options<T: Send + 'static>(
        &self,
        mut options: PurchaseOptions,
        read: impl FnOnce(&Sale, u64, PurchaseOptions) -> T + Send + 'static,
    ) -> Result<T, ReadFailure> {
        let look = move |owner: &mut Owner| {
            if let State::Live { sale, .. } = &owner.state
                && owner.may_respell()
            {
                options = owner.speller.options(sale, &options).unwrap_or(options);
            }
            let now_ms = owner.now_ms();
            owner.live().map(|sale| read(sale, now_ms, options))
        };
        self.look(look).await?
    }

    /// Reads like `read_now`, only while this replica leads. A sale at rest has no duties, and fails it.
    pub(crate) async fn read_led<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Sale, u64) -> T + Send + 'static,
    ) -> Result<Option<T>, ReadFailure> {
        let look = move |owner: &mut Owner| {
            let now_ms = owner.now_ms();
            let leads = owner.term.is_some();
            let sale = owner.live()?;
            Ok(leads.then(|| read(sale, now_ms)))
        };
        self.glance(look).await?
    }

    pub(super) async fn look<T: Send + 'static>(
        &self,
        look: impl FnOnce(&mut Owner) -> T + Send + 'static,
    ) -> Result<T, ReadFailure> {
        let answer = self.queue(Message::Look, look).await?;
        answer.await.map_err(|_| ReadFailure::Stopped)
    }

    /// See `Message::Glance`.
    pub(super) async fn glance<T: Send + 'static>(
        &self,
        look: impl FnOnce(&mut Owner) -> T + Send + 'static,
    ) -> Result<T, ReadFailure> {
        let answer = self.queue(Message::Glance, look).await?;
        answer.await.map_err(|_| ReadFailure::Stopped)
    }

    /// What a hold is, or how it ended.
    pub async fn hold(&self, id: HoldId) -> Result<HoldNow, ReadFailure> {
        self.read(move |sale| sale.hold_now(id)).await
    }

    pub async fn order(&self, id: OrderId) -> Result<Option<Order>, ReadFailure> {
        self.read(move |sale| sale.order(id)).await
    }

    /// The state of all seats. `linearizable`: leadership is proved first, so nothing that was
    /// acknowledged before the call is missing; otherwise this replica's copy, a moment old.
    pub async fn seats(&self, linearizable: bool) -> Result<SeatsView, ReadFailure> {
        if linearizable {
            self.prove().await?;
        }
        self.look(|owner| Ok(seats_view(owner.live()?, owner.applied_index)))
            .await?
    }

    /// What operators have written down for the box office.
    pub async fn remarks(&self) -> Result<Remarks, ReadFailure> {
        self.glance(|owner| owner.remarks()).await
    }

    pub async fn summary(&self) -> Result<Summary, ReadFailure> {
        self.glance(|owner| owner.summary()).await
    }

    /// What the node's gauges add up; `None` where the sale does not lead or is frozen.
    pub async fn figures(&self) -> Result<Option<SaleStats>, ReadFailure> {
        self.glance(|owner| owner.figures()).await
    }

    /// The layout, as it was given when the sale was created.
    pub async fn layout(&self) -> Result<Bytes, ReadFailure> {
        self.look(|owner| owner.creation.layout.clone()).await
    }

    /// Holds and orders, for rebuilding what is derived from them.
    pub async fn bookings(&self) -> Result<Bookings, ReadFailure> {
        let (_, image) = self.image().await?;
        Ok(Bookings {
            revision: image.revision(),
            holds: image.holds(),
            orders: image.orders(),
        })
    }

    /// What paid orders have brought in.
    pub async fn earnings(&self) -> Result<Earnings, ReadFailure> {
        let (_, image) = self.image().await?;
        Ok(image.earnings())
    }

    /// The whole state.
    pub async fn export(&self) -> Result<Exported, ReadFailure> {
        let (applied_index, image) = self.image().await?;
        Ok(Exported {
            applied_index,
            state: image.state(),
        })
    }

    /// Where visitors stand; `None`: the sale has no room.
    pub async fn places(
        &self,
        visitors: Vec<(VisitorId, PartnerId)>,
    ) -> Result<Option<Places>, ReadFailure> {
        self.look_at_room(move |owner| owner.places(&visitors))
            .await
    }

    /// The waiting room, if the sale has one.
    pub async fn room(&self) -> Result<Option<RoomReport>, ReadFailure> {
        self.look_at_room(|owner| owner.room_report()).await
    }

    /// What anybody may check the room by.
    pub async fn published(&self) -> Result<Option<Published>, ReadFailure> {
        self.look_at_room(|owner| owner.published()).await
    }

    pub async fn proof(
        &self,
        visitor: VisitorId,
        partner: PartnerId,
    ) -> Result<Option<Proof>, ReadFailure> {
        self.look_at_room(move |owner| owner.proof(visitor, partner))
            .await
    }

    pub(crate) async fn room_look(&self) -> Result<Option<RoomLook>, ReadFailure> {
        self.glance(Owner::room_look).await
    }

    /// What a frozen sale has nobody can tell, not even whether it is a room.
    async fn look_at_room<T: Send + 'static>(
        &self,
        look: impl FnOnce(&mut Owner) -> Option<T> + Send + 'static,
    ) -> Result<Option<T>, ReadFailure> {
        self.look(move |owner| {
            owner.live()?;
            Ok(look(owner))
        })
        .await?
    }

    /// Every change after `from`, without a gap.
    pub async fn watch(&self, from: Revision) -> Result<ChangeFeed, WatchFailure> {
        self.changes_after(from).await?;
        let moved = self.shared.moved.clone();
        Ok(ChangeFeed::new(self.clone(), from, moved))
    }

    pub(super) async fn changes_after(
        &self,
        after: Revision,
    ) -> Result<Arc<[WatchedChange]>, WatchFailure> {
        let changes = self.glance(move |owner| match owner.change_log.after(after) {
            Ok(changes) if changes.is_empty() && owner.is_fenced => Err(WatchFailure::Stopped),
            changes => changes,
        });
        changes.await.map_err(|_| WatchFailure::Stopped)?
    }
}

impl Owner {
    pub(super) fn live(&self) -> Result<&Sale, ReadFailure> {
        match &self.state {
            // Another group may have gone on with it.
            _ if self.is_fenced => Err(ReadFailure::Stopped),
            State::Live { sale, .. } => Ok(sale),
            State::Frozen(_) => Err(ReadFailure::Frozen),
            // Only a glance finds it so.
            State::Archived(_) => Err(ReadFailure::Stopped),
        }
    }

    fn remarks(&self) -> Remarks {
        match &self.state {
            State::Live { sale, .. } => Remarks::of(sale),
            State::Archived(archived) => archived.remarks.clone(),
            State::Frozen(_) => Remarks::default(),
        }
    }

    /// Only while this replica leads, so that the cluster's nodes together count each sale once.
    pub(super) fn figures(&self) -> Option<SaleStats> {
        self.term?;
        match &self.state {
            State::Live { sale, .. } => {
                Some(SaleStats::of(sale, self.applied_index, self.now_ms()))
            }
            State::Archived(archived) => {
                let mut figures = archived.figures.clone();
                if let Some(room) = &mut figures.room {
                    room.applied_index = self.applied_index;
                }
                Some(figures)
            }
            State::Frozen(_) => None,
        }
    }

    fn summary(&self) -> Summary {
        let of_state = match &self.state {
            State::Live { sale, .. } => Summary::of(sale, self.now_ms()),
            State::Archived(archived) => archived.summary.clone(),
            State::Frozen(frozen) => Summary::of_frozen(&frozen.checkpoint, &frozen.freeze_state),
        };
        Summary {
            applied_index: self.applied_index,
            leads: self.term,
            waiting_commands: self.shared.queued.load(Ordering::Acquire),
            in_flight: self.in_flight.len(),
            ..of_state
        }
    }
}
