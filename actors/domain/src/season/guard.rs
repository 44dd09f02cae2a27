//! Keeps other commands off the parts of season tickets. Only a sale that has had such a part comes here.
//!
//! A pinned hold stays as it is, and its order's id stays free. A sold part does not go back alone at its partner's wish,
//! unless its event was postponed or cancelled. The organiser may always take it back. Both matches name every command, so
//! a new one does not compile until it has its place.

use super::{PINNED_MS, Standing};
use crate::change::Change;
use crate::command::{Command, Request, Service};
use crate::ids::{HoldId, OrderId, PartnerId};
use crate::orders::Deal;
use crate::outcome::Done;
use crate::rejection::Rejection;
use crate::sale::Sale;

impl Sale {
    /// Works like `decide`, behind the guard.
    #[inline(never)]
    pub(crate) fn decide_beside_seasons(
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
                self.check_unpinned_hold(*hold, partner)
            }
            ChangeHold(change) => self.check_unpinned_hold(change.hold, partner),
            ConfirmHold { hold, order, .. } | StartPayment { hold, order, .. } => {
                self.check_unpinned_hold(*hold, partner)?;
                self.check_unclaimed(*order)
            }
            CancelOrder { order } => self.check_returnable_alone(*order, partner, self.now_ms),
            ReopenSale if self.seasons.iter().any(|known| !known.is_at_rest()) => {
                Err(Rejection::SeasonUnderWay)
            }
            Service(service) => self.guard_service(service, partner),
            OpenSale | PauseSale | ResumeSale | CloseSale | ReopenSale | SetRules(_) => Ok(()),
            BlockSeats { .. } | UnblockSeats { .. } | BlockSeatsFor { .. } => Ok(()),
            UnblockPurpose { .. } | SetNote { .. } | SetPrices(_) | PlaceHold(_) => Ok(()),
            ReissueTicket { .. } | SetTicketSecret { .. } | ExpireHolds => Ok(()),
            // A hold is not pinned while it waits for a provider.
            RecordCharge { .. } | RecordRefund { .. } => Ok(()),
            ClosePayment { .. } | RefundCharge { .. } => Ok(()),
            OpenRoom(_) | MoveRoom { .. } | SetRoom(_) | SetBeacon { .. } => Ok(()),
            RemoveVisitor { .. } | JoinRoom { .. } | LeaveRoom { .. } => Ok(()),
            ReleaseVisitors { .. } => Ok(()),
        }
    }

    fn guard_service(&self, service: &Service, partner: PartnerId) -> Result<(), Rejection> {
        use Service::*;
        match service {
            ReturnTickets { order, .. } => {
                self.check_returnable_alone(*order, partner, self.now_ms)
            }
            LeaveTestMode { .. } => self.guard_command(&Command::ReopenSale, partner),
            OfferTicket { order, .. } => self.check_single(*order, partner),
            MakeDeal { ask } => {
                self.check_unpinned_hold(ask.hold, partner)?;
                self.check_unclaimed(ask.order)?;
                match &ask.deal {
                    Deal::Exchange { old, .. } | Deal::Move { old, .. } => {
                        self.check_single(*old, partner)
                    }
                    Deal::Voucher { .. } | Deal::Resale { .. } | Deal::Season { .. } => Ok(()),
                }
            }
            LeaseSeats { order, .. } | DescribeCheckout { order, .. } => {
                self.check_unclaimed(*order)
            }
            // Either would have been a reason to refuse the cancellation that is under way.
            GiveTicket { order, .. } | SendTicket { order, .. } => {
                self.check_unpinned_order(*order)
            }
            RecordScan { ticket, scan, .. } => match self.nth_order(ticket.order) {
                Some(order) if !scan.is_offline => self.check_unpinned_order(order),
                _ => Ok(()),
            },
            UndoScan { .. } | CheckOut { .. } => Ok(()),
            DescribeTicket { .. } | DescribeOrder { .. } | AskReminder { .. } => Ok(()),
            SetSchedule { .. } | AddCodes { .. } | RemoveCodes { .. } | JoinGroup { .. } => Ok(()),
            SetPrivacy { .. } | EraseEnvelopes { .. } | ExpireEnvelopes { .. } => Ok(()),
            NotePayment { .. } | NoteReversal { .. } => Ok(()),
            // Their quotes need the same checks, so they make them themselves.
            RefundAtCounter { .. } | Rebook { .. } => Ok(()),
            ExchangeAtCounter { ask } => self.check_unclaimed(ask.new_order),
            RefundAmount { .. } | VoidTickets { .. } | SettleDebts { .. } => Ok(()),
            PayOut { .. } | RecordOutsideRefund { .. } | RecordManualRefund { .. } => Ok(()),
            StopRefund { .. } | DelayRefund { .. } | RetryRefund { .. } => Ok(()),
            SetRoomOptions { .. } | JoinWithNames { .. } | JoinWaitlist { .. } => Ok(()),
            DescribeVisitor { .. } | EndTurn { .. } | DropCheckouts { .. } => Ok(()),
            SellAtCounter { hold, order, .. } => {
                self.check_unpinned_hold(*hold, partner)?;
                self.check_unclaimed(*order)
            }
            HoldAtCounter { .. } | ReserveHold { .. } => Ok(()),
            Import { .. } | NoteReading { .. } | RecordCheck { .. } => Ok(()),
            SetPolicy { .. } | TakeBack { .. } | CancelEvent | PostponeEvent { .. } => Ok(()),
            ReportLease { .. } | EndLease { .. } | RecordTransfer { .. } => Ok(()),
            ClosePeriod { .. } | ReviewUnusual { .. } | RewindPost { .. } => Ok(()),
            RecordReceipt { .. } | RecordDispute { .. } | RecordDelivery { .. } => Ok(()),
            ResendOrder { .. } => Ok(()),
            SetDefaultEmail { .. } | RecordAttempts { .. } | ResolveMessages { .. } => Ok(()),
            SweepOrders | BuySeason { .. } | CancelSeason { .. } | PinSeason { .. } => Ok(()),
            DecideSeason { .. } | SettleSeason { .. } | FinishSeason { .. } => Ok(()),
            PaySeason { .. } | RefundShare { .. } | NoteShare { .. } | NoteDispute { .. } => Ok(()),
        }
    }

    /// Refuses the partner's own pinned hold. Another partner's is refused as such by the command.
    pub(super) fn check_unpinned_hold(
        &self,
        id: HoldId,
        partner: PartnerId,
    ) -> Result<(), Rejection> {
        match self.seating.hold(id) {
            Some(hold) if hold.deadline_ms == PINNED_MS && hold.partner == partner => {
                Err(Rejection::SeasonUnderWay)
            }
            _ => Ok(()),
        }
    }

    pub(crate) fn check_unpinned_order(&self, order: OrderId) -> Result<(), Rejection> {
        match self.season(order) {
            Some(season) if season.is_pinned() => Err(Rejection::SeasonUnderWay),
            _ => Ok(()),
        }
    }

    /// Refuses the id of a purchase under way for any other order.
    pub(crate) fn check_unclaimed(&self, order: OrderId) -> Result<(), Rejection> {
        self.check_unpinned_order(order)
            .map_err(|_| Rejection::OrderIdInUse)
    }

    /// Refuses to return one part of a season ticket, unless its event was postponed or cancelled.
    pub(crate) fn check_returnable_alone(
        &self,
        order: OrderId,
        partner: PartnerId,
        now_ms: u64,
    ) -> Result<(), Rejection> {
        match self.check_single(order, partner) {
            Err(_) if self.level >= 3 && self.is_excused(order, now_ms) => {
                self.check_unpinned_order(order)
            }
            checked => checked,
        }
    }

    /// Refuses the partner's order if it is a part of a season ticket.
    pub(crate) fn check_single(&self, order: OrderId, partner: PartnerId) -> Result<(), Rejection> {
        match self.season(order) {
            Some(season)
                if season.standing == Standing::Sold && season.terms.partner == partner =>
            {
                Err(season.elsewhere())
            }
            _ => Ok(()),
        }
    }
}
