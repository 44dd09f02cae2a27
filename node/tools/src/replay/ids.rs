//! Extracts hold and order IDs from commands, and builds internal requests.

use onsale_core::ids::{ChannelId, HoldId, IdempotencyKey, OrderId, PartnerId};
use onsale_domain::command::{Command, Request, Service};

/// Returns the existing hold that a command refers to.
pub fn hold_of(command: &Command<'_>) -> Option<HoldId> {
    match command {
        Command::ExtendHold { hold, .. }
        | Command::ReleaseHold { hold }
        | Command::ReleaseSeats { hold, .. }
        | Command::ConfirmHold { hold, .. }
        | Command::StartPayment { hold, .. } => Some(*hold),
        Command::ChangeHold(change) => Some(change.hold),
        Command::Service(service) => match &**service {
            Service::MakeDeal { params: args } if args.deal.has_hold() => Some(args.hold),
            Service::BuySeason { hold, .. } | Service::PaySeason { hold, .. } => Some(*hold),
            Service::PayBasket { event, basket, .. } => Some(basket.parts.iter().find(|it| it.event == *event)?.hold),
            _ => None,
        },
        _ => None,
    }
}

/// Returns the order that a command creates or refers to.
pub(crate) fn order_of(command: &Command<'_>) -> Option<OrderId> {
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
            Service::MakeDeal { params: args } => Some(args.order),
            Service::PayBasket { basket, .. } => Some(basket.order),
            Service::RefundAtCounter { params: args } => Some(args.order),
            Service::ExchangeAtCounter { params: args } => Some(args.new_order),
            Service::RequestExchange { exchange, .. } => Some(exchange.trade_in.new_order),
            Service::StageExchange { exchange, .. } => Some(exchange.trade_in.new_order),
            Service::ReturnTickets { order, .. }
            | Service::TakeBack { order, .. }
            | Service::NoteReversal { order, .. }
            | Service::VoidTickets { order, .. }
            | Service::RefundAmount { order, .. }
            | Service::GiveTicket { order, .. }
            | Service::SendTicket { order, .. }
            | Service::OfferGift { order, .. }
            | Service::AcceptGift { order, .. }
            | Service::EndGift { order, .. }
            | Service::OfferTicket { order, .. }
            | Service::DescribeTicket { order, .. }
            | Service::SetAnswers { order, .. }
            | Service::DescribeOrder { order, .. }
            | Service::JoinGroup { order, .. }
            | Service::NotePayment { order, .. }
            | Service::StopRefund { order, .. }
            | Service::DelayRefund { order, .. }
            | Service::RetryRefund { order, .. }
            | Service::RecordOutsideRefund { order, .. }
            | Service::RecordLostRefund { order, .. }
            | Service::RecordPlatformFee { order, .. }
            | Service::RecordManualRefund { order, .. }
            | Service::RecordDispute { order, .. } => Some(*order),
            _ => None,
        },
        _ => None,
    }
}

/// Builds a request that has no partner and no idempotency key.
pub(crate) fn internal_request(command: Command<'_>) -> Request<'_> {
    Request { partner: PartnerId(0), channel: ChannelId(0), key: IdempotencyKey::NONE, hash: 0, command }
}

/// Builds the request that only advances a sale's clock.
pub(crate) fn expire_holds() -> Request<'static> {
    internal_request(Command::ExpireHolds)
}
