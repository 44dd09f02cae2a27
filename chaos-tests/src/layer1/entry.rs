//! The entries of the simulated log. They own the data that `onsale_domain::command::Request` only borrows.

use std::fmt;

use onsale_core::hold_request::{HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, ChannelId, HoldId, IdempotencyKey, OrderId, PartnerId, SeatRef};
use onsale_core::outcome::SeatRuns;
use onsale_core::payment_reference::PaymentReference;
use onsale_core::rules::SaleRules;
use onsale_domain::command::{Command, CommandKind, Request};

use super::prices;

/// A partner's call, before a leader has given it a timestamp.
#[derive(Clone, Debug, PartialEq)]
pub struct Call {
    pub partner: u32,
    pub channel: u16,
    pub key: u128,
    pub hash: u64,
    pub action: Action,
}

/// A call with its leader's timestamp.
#[derive(Clone, Debug, PartialEq)]
pub struct LogEntry {
    pub at_ms: u64,
    pub call: Call,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Action {
    Open,
    Pause,
    Resume,
    Close,
    Reopen,
    SetRules(Box<SaleRules>),
    Block(Vec<SeatRef>),
    Unblock(Vec<SeatRef>),
    BlockFor {
        purpose: String,
        seats: Vec<SeatRef>,
    },
    UnblockPurpose(String),
    SetNote(String),
    /// Sets the price list that `prices::list` generates from these arguments.
    SetPrices {
        number: u8,
        categories: u16,
    },
    Place(Box<HoldRequest>),
    Extend {
        hold: u128,
        ttl_ms: u32,
    },
    Release {
        hold: u128,
    },
    ReleaseSeats {
        hold: u128,
        seats: SeatRuns,
    },
    Confirm {
        hold: u128,
        order: u128,
    },
    Cancel {
        order: u128,
    },
    Reissue {
        order: u128,
        place: u16,
    },
    TicketSecret(u8),
    Expire,
}

#[derive(Clone, Debug, PartialEq)]
pub struct HoldRequest {
    pub hold: u128,
    pub buyer: u128,
    pub ttl_ms: u32,
    pub lines: Vec<HoldLine>,
    pub seats: Vec<SeatRef>,
    pub sections: Vec<u16>,
}

impl Call {
    pub fn request(&self) -> Request<'_> {
        Request {
            partner: PartnerId(self.partner),
            channel: ChannelId(self.channel),
            key: IdempotencyKey(self.key),
            hash: self.hash,
            command: self.action.command(),
        }
    }
}

impl Action {
    /// Returns whether this simulation generates commands of the given kind.
    pub(crate) const fn covers(kind: CommandKind) -> bool {
        match kind {
            CommandKind::OpenSale
            | CommandKind::PauseSale
            | CommandKind::ResumeSale
            | CommandKind::CloseSale
            | CommandKind::ReopenSale
            | CommandKind::SetRules
            | CommandKind::BlockSeats
            | CommandKind::UnblockSeats
            | CommandKind::BlockSeatsFor
            | CommandKind::UnblockPurpose
            | CommandKind::SetNote
            | CommandKind::SetPrices
            | CommandKind::PlaceHold
            | CommandKind::ExtendHold
            | CommandKind::ReleaseHold
            | CommandKind::ReleaseSeats
            | CommandKind::ConfirmHold
            | CommandKind::CancelOrder
            | CommandKind::ReissueTicket
            | CommandKind::SetTicketSecret
            | CommandKind::ExpireHolds => true,
            // The `money` simulation covers payments.
            CommandKind::StartPayment
            | CommandKind::RecordCharge
            | CommandKind::RecordRefund
            | CommandKind::ClosePayment
            | CommandKind::RefundCharge => false,
            // The policy tests of `prices` compare it with a release and a new hold.
            CommandKind::ChangeHold => false,
            // See `after_sale`.
            onsale_domain::service_kinds!() => false,
            // The cluster simulation covers waiting rooms, through its operators, visitors and leaders.
            CommandKind::PlaceHoldWithPass
            | CommandKind::PlaceHoldWithToken
            | CommandKind::OpenRoom
            | CommandKind::MoveRoom
            | CommandKind::SetRoom
            | CommandKind::SetBeacon
            | CommandKind::RemoveVisitor
            | CommandKind::RemoveVisitorOf
            | CommandKind::JoinRoom
            | CommandKind::LeaveRoom
            | CommandKind::ReleaseVisitors => false,
        }
    }

    pub fn kind(&self) -> CommandKind {
        self.command().kind()
    }

    fn command(&self) -> Command<'_> {
        match self {
            Action::Open => Command::OpenSale,
            Action::Pause => Command::PauseSale,
            Action::Resume => Command::ResumeSale,
            Action::Close => Command::CloseSale,
            Action::Reopen => Command::ReopenSale,
            Action::SetRules(rules) => Command::SetRules(rules.clone()),
            Action::Block(seats) => Command::BlockSeats { seats },
            Action::Unblock(seats) => Command::UnblockSeats { seats },
            Action::BlockFor { purpose, seats } => Command::BlockSeatsFor { purpose, seats },
            Action::UnblockPurpose(purpose) => Command::UnblockPurpose { purpose },
            Action::SetNote(note) => Command::SetNote { note },
            Action::SetPrices { number, categories } => Command::SetPrices(prices::list(*number, *categories)),
            Action::Place(place) => Command::PlaceHold(PlaceHold {
                token: None,
                options: None,
                hold: HoldId(place.hold),
                buyer: BuyerId(place.buyer),
                ttl_ms: place.ttl_ms,
                lines: &place.lines,
                seats: &place.seats,
                sections: &place.sections,
            }),
            Action::Extend { hold, ttl_ms } => Command::ExtendHold { hold: HoldId(*hold), ttl_ms: *ttl_ms },
            Action::Release { hold } => Command::ReleaseHold { hold: HoldId(*hold) },
            Action::ReleaseSeats { hold, seats } => Command::ReleaseSeats { hold: HoldId(*hold), seats: seats.clone() },
            Action::Confirm { hold, order } => Command::ConfirmHold {
                hold: HoldId(*hold),
                order: OrderId(*order),
                payment: PaymentReference::new(b"paid").expect("a short reference"),
            },
            Action::Cancel { order } => Command::CancelOrder { order: OrderId(*order) },
            Action::Reissue { order, place } => Command::ReissueTicket { order: OrderId(*order), place: *place },
            Action::TicketSecret(byte) => Command::SetTicketSecret { secret: [*byte; 32] },
            Action::Expire => Command::ExpireHolds,
        }
    }
}

impl fmt::Display for LogEntry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Call { partner, channel, key, hash, action } = &self.call;
        // The key is a UUIDv7, with the timestamp in its top 48 bits.
        let (key_ms, number) = (key >> 80, key & u128::from(u64::MAX));
        write!(
            f,
            "at {} partner {partner} channel {channel} key {key_ms}/{number} body {hash:x}: {action:?}",
            self.at_ms
        )
    }
}
