//! The hold and the order that a command is about, and commands that nobody sends.

use domain::command::{Command, Request, Service};
use domain::ids::{ChannelId, HoldId, IdempotencyKey, OrderId, PartnerId};

/// Returns the hold that a command needs.
pub fn hold_of(command: &Command<'_>) -> Option<HoldId> {
    match command {
        Command::ExtendHold { hold, .. }
        | Command::ReleaseHold { hold }
        | Command::ReleaseSeats { hold, .. }
        | Command::ConfirmHold { hold, .. }
        | Command::StartPayment { hold, .. } => Some(*hold),
        Command::ChangeHold(change) => Some(change.hold),
        Command::Service(service) => match &**service {
            Service::MakeDeal { ask } if ask.deal.has_hold() => Some(ask.hold),
            Service::BuySeason { hold, .. } | Service::PaySeason { hold, .. } => Some(*hold),
            _ => None,
        },
        _ => None,
    }
}

/// Returns the order that a command makes or needs.
pub fn order_of(command: &Command<'_>) -> Option<OrderId> {
    match command {
        Command::ConfirmHold { order, .. }
        | Command::StartPayment { order, .. }
        | Command::CancelOrder { order }
        | Command::ReissueTicket { order, .. }
        | Command::RecordCharge { order, .. }
        | Command::RecordRefund { order, .. }
        | Command::ClosePayment { order, .. }
        | Command::RefundCharge { order, .. } => Some(*order),
        Command::Service(service) => match &**service {
            Service::MakeDeal { ask } => Some(ask.order),
            Service::RefundAtCounter { ask } => Some(ask.order),
            Service::ExchangeAtCounter { ask } => Some(ask.new_order),
            Service::ReturnTickets { order, .. }
            | Service::TakeBack { order, .. }
            | Service::NoteReversal { order, .. }
            | Service::VoidTickets { order, .. }
            | Service::RefundAmount { order, .. }
            | Service::GiveTicket { order, .. }
            | Service::SendTicket { order, .. }
            | Service::OfferTicket { order, .. }
            | Service::DescribeTicket { order, .. }
            | Service::DescribeOrder { order, .. }
            | Service::JoinGroup { order, .. }
            | Service::NotePayment { order, .. }
            | Service::StopRefund { order, .. }
            | Service::DelayRefund { order, .. }
            | Service::RetryRefund { order, .. }
            | Service::RecordOutsideRefund { order, .. }
            | Service::RecordManualRefund { order, .. }
            | Service::RecordDispute { order, .. } => Some(*order),
            _ => None,
        },
        _ => None,
    }
}

/// Makes a request of no partner, without a key.
pub fn unsigned(command: Command<'_>) -> Request<'_> {
    Request {
        partner: PartnerId(0),
        channel: ChannelId(0),
        key: IdempotencyKey(0),
        hash: 0,
        command,
    }
}

/// Makes the request that only moves a sale's time.
pub fn expire_holds() -> Request<'static> {
    unsigned(Command::ExpireHolds)
}
