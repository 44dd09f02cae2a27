//! The commands of a sale, and their dispatch.
//!
//! Each command has its own file and a row in `table.rs`. It runs in two phases: the first validates and may reject,
//! and the second, which starts at `self.checks_passed = true`, mutates the sale and cannot fail.

#[macro_use]
mod declare;
mod guard;
mod kind;
#[macro_use]
mod leader_table;
mod message;
#[macro_use]
mod organiser_table;
mod queries;
pub(crate) mod service;
mod table;
pub(crate) mod work;

use std::sync::Arc;

pub use kind::{CallerKind, CommandInfo, MetricCategory, Retry, SeatEffect};
pub use message::Message;
use onsale_core::change::Change;
use onsale_core::features::Feature;
use onsale_core::hold_request::PlaceHold;
use onsale_core::ids::{ChannelId, HoldId, IdempotencyKey, OrderId, PartnerId, SeatRef, VisitorId};
use onsale_core::orders::{ChargeName, Money, PriceList};
use onsale_core::outcome::{Done, SeatRuns};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::ShortString;
use onsale_core::rejection::Rejection;
use onsale_core::rules::SaleRules;
use onsale_core::waiting_room::Plan;
use onsale_core::waiting_room::merkle::Hash;
pub use table::{CommandKind, Service};
pub use work::Work;

use crate::holds::ChangeHold;
use crate::holds::room::SetRoom;
use crate::sale::Sale;

/// A command with its caller and its idempotency key.
#[derive(Clone, Debug, PartialEq)]
pub struct Request<'a> {
    pub partner: PartnerId,
    pub channel: ChannelId,
    /// Zero for commands that the leader proposes itself, which are never deduplicated.
    pub key: IdempotencyKey,
    /// The hash of the kind and the body as sent. It distinguishes a retry from a different request with the same key.
    pub hash: u64,
    pub command: Command<'a>,
}

impl<'a> Request<'a> {
    /// Wraps a command that the node itself issues. Its partner, channel and key are 0.
    pub fn internal(command: Command<'a>) -> Request<'a> {
        Request { partner: PartnerId(0), channel: ChannelId(0), key: IdempotencyKey::NONE, hash: 0, command }
    }
}

#[derive(Clone, Debug, PartialEq)]
pub enum Command<'a> {
    OpenSale,
    PauseSale,
    ResumeSale,
    CloseSale,
    /// Test mode only: deletes all orders and makes their seats available. Holds stay.
    ReopenSale,
    SetRules(Box<SaleRules>),
    BlockSeats {
        seats: &'a [SeatRef],
    },
    UnblockSeats {
        seats: &'a [SeatRef],
    },
    BlockSeatsFor {
        purpose: &'a str,
        seats: &'a [SeatRef],
    },
    UnblockPurpose {
        purpose: &'a str,
    },
    /// Sets the event's note for the box office. An empty note clears it.
    SetNote {
        note: &'a str,
    },
    SetPrices(Arc<PriceList>),
    PlaceHold(PlaceHold<'a>),
    ChangeHold(ChangeHold<'a>),
    ExtendHold {
        hold: HoldId,
        ttl_ms: u32,
    },
    ReleaseHold {
        hold: HoldId,
    },
    ReleaseSeats {
        hold: HoldId,
        seats: SeatRuns,
    },
    ConfirmHold {
        hold: HoldId,
        order: OrderId,
        payment: PaymentReference,
    },
    CancelOrder {
        order: OrderId,
    },
    /// Issues a new code for the ticket at index `place` of an order.
    ReissueTicket {
        order: OrderId,
        place: u16,
    },
    /// Sets the secret of all tickets' codes, if there is none yet.
    SetTicketSecret {
        secret: [u8; 32],
    },
    /// Makes an order await payment through a provider.
    StartPayment {
        hold: HoldId,
        order: OrderId,
        provider: ShortString,
    },
    /// Records money that a provider has collected.
    RecordCharge {
        order: OrderId,
        charge: Box<ChargeName>,
        money: Money,
        /// Whether the provider may still collect more for this order.
        is_open: bool,
    },
    RecordRefund {
        order: OrderId,
        charge: Box<ChargeName>,
        number: u16,
        is_done: bool,
    },
    /// Records that a provider has closed a payment without collecting anything.
    ClosePayment {
        order: OrderId,
        provider: ShortString,
    },
    /// Refunds a charge that matches no order.
    RefundCharge {
        order: OrderId,
        reference: PaymentReference,
    },
    /// A command outside the purchase path. `table.rs` lists them.
    Service(Box<Service>),
    /// Proposed by the leader when something is due; it only moves the sale's `now`.
    ExpireHolds,

    OpenRoom(Box<Plan>),
    MoveRoom {
        lobby_at_ms: u64,
        open_at_ms: u64,
    },
    SetRoom(SetRoom<'a>),
    SetBeacon {
        beacon: Hash,
    },
    /// Removes a visitor, who is shown the reason code. `partner` needs log level 2.
    RemoveVisitor {
        visitor: VisitorId,
        /// Needed if several partners have a visitor with this ID.
        partner: Option<PartnerId>,
        reason: u32,
    },
    /// Adds a visitor, whose ID is also their buyer ID. The idempotency key is not recorded, because a visitor who
    /// joins again simply keeps their position.
    JoinRoom {
        visitor: VisitorId,
        class: u8,
        /// Tickets wanted together, at least 1.
        party: u8,
    },
    LeaveRoom {
        visitor: VisitorId,
    },
    /// Proposed by the leader: admits visitors until the total number admitted reaches `up_to`.
    ReleaseVisitors {
        up_to: u64,
    },
}

impl Command<'_> {
    /// Returns the visitor and the party size, if the command joins the waiting room.
    pub fn arrival(&self) -> Option<(VisitorId, u8)> {
        match self {
            Command::JoinRoom { visitor, party, .. } => Some((*visitor, *party)),
            Command::Service(service) => match &**service {
                Service::JoinWithNames { visitor, holders, .. } => Some((*visitor, holders.len() as u8)),
                _ => None,
            },
            _ => None,
        }
    }

    /// Returns the first log level that can store the command with these values, which may be later than its kind's.
    pub fn level(&self) -> u32 {
        match self {
            Command::SetPrices(prices) => prices.list.level(),
            Command::PlaceHold(PlaceHold { options: Some(options), .. })
            | Command::ChangeHold(ChangeHold { options: Some(options), .. })
                if !options.amounts.is_empty() =>
            {
                Feature::ChosenAmounts.level()
            }
            Command::PlaceHold(hold) if hold.options.is_some() => Feature::PurchaseOptions.level(),
            Command::ConfirmHold { payment, .. } if payment.is_long() => Feature::PurchaseOptions.level(),
            Command::Service(service) => service.level(),
            _ => self.kind().about().level,
        }
    }

    #[inline]
    pub fn kind(&self) -> CommandKind {
        match self {
            Command::OpenSale => CommandKind::OpenSale,
            Command::PauseSale => CommandKind::PauseSale,
            Command::ResumeSale => CommandKind::ResumeSale,
            Command::CloseSale => CommandKind::CloseSale,
            Command::ReopenSale => CommandKind::ReopenSale,
            Command::SetRules(_) => CommandKind::SetRules,
            Command::BlockSeats { .. } => CommandKind::BlockSeats,
            Command::UnblockSeats { .. } => CommandKind::UnblockSeats,
            Command::BlockSeatsFor { .. } => CommandKind::BlockSeatsFor,
            Command::UnblockPurpose { .. } => CommandKind::UnblockPurpose,
            Command::SetNote { .. } => CommandKind::SetNote,
            Command::SetPrices(_) => CommandKind::SetPrices,
            Command::PlaceHold(PlaceHold { token: Some(_), .. }) => CommandKind::PlaceHoldWithToken,
            Command::PlaceHold(_) => CommandKind::PlaceHold,
            Command::ChangeHold(_) => CommandKind::ChangeHold,
            Command::ExtendHold { .. } => CommandKind::ExtendHold,
            Command::ReleaseHold { .. } => CommandKind::ReleaseHold,
            Command::ReleaseSeats { .. } => CommandKind::ReleaseSeats,
            Command::ConfirmHold { .. } => CommandKind::ConfirmHold,
            Command::CancelOrder { .. } => CommandKind::CancelOrder,
            Command::ReissueTicket { .. } => CommandKind::ReissueTicket,
            Command::SetTicketSecret { .. } => CommandKind::SetTicketSecret,
            Command::StartPayment { .. } => CommandKind::StartPayment,
            Command::RecordCharge { .. } => CommandKind::RecordCharge,
            Command::RecordRefund { .. } => CommandKind::RecordRefund,
            Command::ClosePayment { .. } => CommandKind::ClosePayment,
            Command::RefundCharge { .. } => CommandKind::RefundCharge,
            Command::Service(service) => service.kind(),
            Command::ExpireHolds => CommandKind::ExpireHolds,
            Command::OpenRoom(_) => CommandKind::OpenRoom,
            Command::MoveRoom { .. } => CommandKind::MoveRoom,
            Command::SetRoom(_) => CommandKind::SetRoom,
            Command::SetBeacon { .. } => CommandKind::SetBeacon,
            Command::RemoveVisitor { partner: Some(_), .. } => CommandKind::RemoveVisitorOf,
            Command::RemoveVisitor { .. } => CommandKind::RemoveVisitor,
            Command::JoinRoom { .. } => CommandKind::JoinRoom,
            Command::LeaveRoom { .. } => CommandKind::LeaveRoom,
            Command::ReleaseVisitors { .. } => CommandKind::ReleaseVisitors,
        }
    }
}

impl Sale {
    pub(crate) fn decide(&mut self, request: &Request<'_>, changes: &mut Vec<Change>) -> Result<Done, Rejection> {
        if !request.command.kind().is_for_organisers() && self.organiser().is_some() {
            return Err(Rejection::PhaseForbids { phase: self.phase });
        }
        if let Some(sellers) = &self.extensions.sellers {
            sellers.check_new_business(request)?;
        }
        match &request.command {
            Command::OpenSale => self.open_sale(changes),
            Command::PauseSale => self.pause_sale(changes),
            Command::ResumeSale => self.resume_sale(changes),
            Command::CloseSale => self.close_sale(changes),
            Command::ReopenSale => self.reopen_sale(changes),
            Command::SetRules(rules) => self.set_rules(rules, changes),
            Command::BlockSeats { seats } => self.block_seats(seats, changes),
            Command::UnblockSeats { seats } => self.unblock_seats(seats, changes),
            Command::BlockSeatsFor { purpose, seats } => self.block_seats_for(purpose, seats, changes),
            Command::UnblockPurpose { purpose } => self.unblock_purpose(purpose, changes),
            Command::SetNote { note } => self.set_note(note),
            Command::SetPrices(list) => self.set_prices(list),
            Command::PlaceHold(hold) => self.place_hold(request, hold, changes),
            Command::ChangeHold(change) => self.change_hold(request, change, changes),
            Command::ExtendHold { hold, ttl_ms } => self.extend_hold(request, *hold, *ttl_ms, changes),
            Command::ReleaseHold { hold } => self.release_hold(request, *hold, changes),
            Command::ReleaseSeats { hold, seats } => self.release_seats(request, *hold, seats.as_slice(), changes),
            Command::ConfirmHold { hold, order, payment } => {
                self.confirm_hold(request, *hold, *order, payment, changes)
            }
            Command::CancelOrder { order } => self.cancel_order(request, *order, changes),
            Command::ReissueTicket { order, place } => self.reissue_ticket(request, *order, *place),
            Command::SetTicketSecret { secret } => self.set_ticket_secret(*secret),
            Command::StartPayment { hold, order, provider } => {
                self.start_payment(request, *hold, *order, *provider, changes)
            }
            Command::RecordCharge { order, charge, money, is_open } => {
                self.record_charge(*order, charge, *money, *is_open, changes)
            }
            Command::RecordRefund { order, charge, number, is_done } => {
                self.record_refund(*order, charge, *number, *is_done, changes)
            }
            Command::ClosePayment { order, provider } => self.close_payment(*order, *provider, changes),
            Command::RefundCharge { order, reference } => self.refund_charge(*order, reference),
            Command::Service(service) => self.apply_service(request, service, changes),
            Command::ExpireHolds => Ok(self.done_without_seats()),
            Command::OpenRoom(plan) => self.open_room(plan),
            Command::MoveRoom { lobby_at_ms, open_at_ms } => self.move_room(*lobby_at_ms, *open_at_ms),
            Command::SetRoom(settings) => self.set_room(settings),
            Command::SetBeacon { beacon } => self.set_beacon(*beacon, changes),
            Command::RemoveVisitor { visitor, partner, reason } => self.remove_visitor(*visitor, *partner, *reason),
            Command::JoinRoom { visitor, class, party } => self.join_room(request, *visitor, *class, *party),
            Command::LeaveRoom { visitor } => self.leave_room(request, *visitor),
            Command::ReleaseVisitors { up_to } => self.release_visitors(*up_to),
        }
    }
}
