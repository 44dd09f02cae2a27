//! Rejects commands that would interfere with work that spans events: season tickets, baskets (holds in several events
//! with one payment), exchanges between dates, imports and their undoing. Despite their names, `check_seasons`,
//! `SeasonUnderWay` and the `seasons` column of `table.rs` are not limited to season tickets.
//!
//! A *pinned* (prepared) hold must not change, and its order ID must stay unused. A partner cannot return one event's
//! part of a season ticket on its own, unless that event was postponed or cancelled; the organiser always can. Every
//! command declares its check, either here or in the table of commands.

use onsale_core::bounds::PINNED_MS;
use onsale_core::change::Change;
use onsale_core::check_in::Scan;
use onsale_core::features::Feature;
use onsale_core::ids::{HoldId, OrderId, PartnerId};
use onsale_core::orders::Deal;
use onsale_core::outcome::Done;
use onsale_core::rejection::Rejection;
use onsale_core::ticket::TicketNumber;

use crate::command::{Command, Request};
use crate::exchanges::make_deal::MakeDeal;
use crate::orders::season_part::SeasonStatus;
use crate::sale::Sale;
use crate::sale::parts::Commitments;

impl Sale {
    #[inline(never)]
    pub(crate) fn decide_guarded(
        &mut self,
        request: &Request<'_>,
        changes: &mut Vec<Change>,
    ) -> Result<Done, Rejection> {
        self.guard_command(&request.command, request.partner)?;
        self.decide(request, changes)
    }

    fn guard_command(&self, command: &Command<'_>, partner: PartnerId) -> Result<(), Rejection> {
        use Command::*;
        match command {
            ExtendHold { hold, .. } | ReleaseHold { hold } | ReleaseSeats { hold, .. } => {
                self.commitments().check_unpinned_hold(*hold, partner)
            }
            ChangeHold(change) => self.commitments().check_unpinned_hold(change.hold, partner),
            ConfirmHold { hold, order, .. } | StartPayment { hold, order, .. } => {
                self.check_unpinned_checkout(*hold, *order, partner)
            }
            CancelOrder { order } => self.check_returnable_alone(*order, partner, self.now_ms),
            ReopenSale => self.check_seasons_idle(),
            Service(service) => service.check_seasons(self, partner),
            OpenSale | PauseSale | ResumeSale | CloseSale | SetRules(_) => Ok(()),
            BlockSeats { .. } | UnblockSeats { .. } | BlockSeatsFor { .. } => Ok(()),
            UnblockPurpose { .. } | SetNote { .. } | SetPrices(_) | PlaceHold(_) => Ok(()),
            ReissueTicket { .. } | SetTicketSecret { .. } | ExpireHolds => Ok(()),
            // These need no check, because a hold is not pinned while its own payment is awaited.
            RecordCharge { .. } | RecordRefund { .. } => Ok(()),
            ClosePayment { .. } | RefundCharge { .. } => Ok(()),
            OpenRoom(_) | MoveRoom { .. } | SetRoom(_) | SetBeacon { .. } => Ok(()),
            RemoveVisitor { .. } | JoinRoom { .. } | LeaveRoom { .. } => Ok(()),
            ReleaseVisitors { .. } => Ok(()),
        }
    }

    /// Refuses while any season ticket is being bought or cancelled, or a basket or an exchange has pinned a hold.
    pub(crate) fn check_seasons_idle(&self) -> Result<(), Rejection> {
        if !self.commitments().basket_holds().is_empty()
            || self.seasons.as_ref().is_some_and(|seasons| !seasons.is_idle())
            || self.exchange_holds().next().is_some()
        {
            return Err(Rejection::SeasonUnderWay);
        }
        Ok(())
    }

    /// Refuses to make an order of a hold if work that spans events has claimed the hold or the order ID.
    pub(crate) fn check_unpinned_checkout(
        &self,
        hold: HoldId,
        order: OrderId,
        partner: PartnerId,
    ) -> Result<(), Rejection> {
        self.commitments().check_unpinned_hold(hold, partner)?;
        self.check_unclaimed(order)
    }

    pub(crate) fn guard_deal(&self, params: &MakeDeal, partner: PartnerId) -> Result<(), Rejection> {
        self.check_unpinned_checkout(params.hold, params.order, partner)?;
        match &params.deal {
            Deal::Exchange { old, .. } | Deal::Move { old, .. } => self.check_standalone(*old, partner),
            Deal::Voucher { .. } | Deal::Resale { .. } | Deal::AcrossEvents { .. } | Deal::DateExchange => Ok(()),
        }
    }

    /// Rejects an order ID that an exchange, a basket, a season ticket or the undoing of an import has claimed.
    pub(crate) fn check_unclaimed(&self, order: OrderId) -> Result<(), Rejection> {
        self.check_no_exchange_into(order)?;
        self.commitments().check_no_basket_into(order)?;
        self.commitments().check_unpinned_order(order).map_err(|_| Rejection::OrderIdInUse)
    }

    /// Refuses to return one part of a season ticket, unless its event was postponed or cancelled.
    pub(crate) fn check_returnable_alone(
        &self,
        order: OrderId,
        partner: PartnerId,
        now_ms: u64,
    ) -> Result<(), Rejection> {
        match self.check_standalone(order, partner) {
            Err(_) if self.has(Feature::ExcusedReturns) && self.has_full_refund(order, now_ms) => {
                self.commitments().check_unpinned_order(order)
            }
            checked => checked,
        }
    }

    pub(crate) fn check_standalone(&self, order: OrderId, partner: PartnerId) -> Result<(), Rejection> {
        self.commitments().check_standalone(order, partner)
    }
}

impl Commitments<'_> {
    /// Returns whether any check here can fail. `guard_import` makes `seasons` present during an import too.
    #[inline]
    pub(crate) fn needs_guard(self) -> bool {
        self.seasons.is_some() || !self.protocol.open.is_empty() || self.baskets.has_awaited()
    }

    /// Refuses an online scan of a pinned order. An offline scan has already happened.
    pub(crate) fn check_unpinned_scan(self, ticket: TicketNumber, scan: &Scan) -> Result<(), Rejection> {
        match self.book.orders.nth(ticket.order) {
            Some(order) if !scan.is_offline => self.check_unpinned_order(order),
            _ => Ok(()),
        }
    }

    /// Rejects the partner's own hold if it is pinned or waits for a basket's bank transfer. The command itself rejects
    /// another partner's hold.
    ///
    /// A waiting hold is not pinned, but it must still match the basket when the money arrives. The payment is stored
    /// only in the basket's first event, so `check_no_open_payment` does not protect the holds of the others.
    pub(crate) fn check_unpinned_hold(self, id: HoldId, partner: PartnerId) -> Result<(), Rejection> {
        match self.book.seating.hold(id) {
            Some(hold) if hold.partner == partner && self.awaited_basket(id).is_some() => Err(Rejection::PaymentOpen),
            Some(hold) if hold.deadline_ms == PINNED_MS && hold.partner == partner => Err(Rejection::SeasonUnderWay),
            _ => Ok(()),
        }
    }

    /// Rejects an order whose season ticket is pinned, or whose import is being undone.
    pub(crate) fn check_unpinned_order(self, order: OrderId) -> Result<(), Rejection> {
        self.check_not_being_undone(order)?;
        match self.season(order) {
            Some(season) if season.is_pinned() => Err(Rejection::SeasonUnderWay),
            _ => Ok(()),
        }
    }

    /// Refuses the partner's order if it is a part of a season ticket, and any order whose import is being undone.
    pub(crate) fn check_standalone(self, order: OrderId, partner: PartnerId) -> Result<(), Rejection> {
        match self.season(order) {
            Some(season) if season.standing == SeasonStatus::Sold && season.terms.partner == partner => {
                Err(season.redirect_to_coordinator())
            }
            _ => self.check_not_being_undone(order),
        }
    }
}
