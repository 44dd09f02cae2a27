//! `JoinRoom`: adds a visitor to the waiting room. A visitor who has already joined keeps their position.

use onsale_core::features::Feature;
use onsale_core::ids::{PartnerId, VisitorId};
use onsale_core::outcome::Done;
use onsale_core::rejection::{Phase, Rejection};
use onsale_core::waiting_room::{Arrival, QueueState};

use crate::command::Request;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn join_room(
        &mut self,
        request: &Request<'_>,
        visitor: VisitorId,
        class: u8,
        party: u8,
    ) -> Result<Done, Rejection> {
        if self.is_high_demand() && self.has(Feature::NamedVisitors) && self.is_newcomer(visitor, request.partner) {
            return Err(Rejection::DocumentNeeded);
        }
        self.add_visitor(request, visitor, class, party)
    }

    /// Returns whether a join would give the visitor a new position.
    fn is_newcomer(&self, visitor: VisitorId, partner: PartnerId) -> bool {
        self.room().is_some_and(|room| room.status(visitor, partner).is_none_or(|it| it.turn == QueueState::Left))
    }

    pub(crate) fn add_visitor(
        &mut self,
        request: &Request<'_>,
        visitor: VisitorId,
        class: u8,
        party: u8,
    ) -> Result<Done, Rejection> {
        let phase = self.online_phase_at(self.now_ms);
        if phase == Phase::Closed {
            return Err(Rejection::NotOnSale { phase });
        }
        // Such a visitor could buy nothing, and would take the turn of one who can.
        let is_shut_out = self.rules().channels.iter().any(|it| it.channel == request.channel && it.cap == 0);
        if is_shut_out && self.has(Feature::QueueQuotas) && self.is_newcomer(visitor, request.partner) {
            return Err(Rejection::ChannelQuota { left: 0 });
        }
        let arrival = Arrival { visitor, partner: request.partner, channel: request.channel, class, party };
        let is_first = self.room().is_some_and(|room| room.visitor_counts().joined == 0);
        let done = self.update_room(|room, now_ms| room.join(&arrival, now_ms).map(|_| ()))?;
        // Record the visitors' channels for `tickets_for_visitors`, but only if the list has been kept from the start.
        if self.has(Feature::QueueQuotas) && (is_first || !self.after_sale_header().room_options.channels.is_empty()) {
            self.after_sale.header.room_options.channels.insert(request.channel);
        }
        self.ration_passes();
        Ok(done)
    }
}
