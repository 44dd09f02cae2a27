//! `QuoteDeal` and `QuoteResale`: previews of what `MakeDeal` and `OfferTicket` would do.
//!
//! A *deal* is an order that involves an exchange, a voucher or a resold ticket. In a quote, `kept` is the part of the
//! old tickets' price that is neither credited nor refunded.

use onsale_api::prices::price_message;
use onsale_api::voucher;
use onsale_core::ids::{BuyerId, HoldId, OrderId, SaleId};
use onsale_core::orders::Deal;
use onsale_core::rejection::Rejection;
use onsale_domain::Sale;
use onsale_engine::input::Violations;
use onsale_engine::routing::peer::{ReaderIdentity, is_rejected_with};
use onsale_proto::channel::v1 as pb;
use onsale_proto::channel::v1::make_deal_request::Deal as OrderedDeal;
use onsale_proto::channel::v1::quote_deal_request::Deal as QuotedDeal;
use tonic::{Request, Status};

use crate::orders::with_premium;
use crate::reads::{self, Consistency, Location};
use crate::{CallCategory, Port, gift_cards, peer, status};

/// Quotes a deal on the event's leader. A code that is none of the event's vouchers may be a gift card.
pub(crate) async fn deal_or_gift_card(
    port: &Port,
    request: Request<pb::QuoteDealRequest>,
) -> Result<pb::QuoteDealResponse, Status> {
    let (reader, deadline) = reads::admit(port, CallCategory::Selling, &request)?;
    let message = request.into_inner();
    let event = SaleId(message.event_id);
    let replica = match reads::find_replica(port, reader, event, Consistency::Leader, deadline).await? {
        Location::Local(replica) => replica,
        Location::Remote(channel) => return peer::forward(channel, message, reader, deadline).await,
    };
    reads::prove_leadership(&replica, deadline).await?;
    let copy = message.clone();
    let read = replica.read_now(move |sale, now_ms| deal(sale, copy, reader, now_ms));
    let result = reads::await_local(deadline, read).await?;
    if let (Some(QuotedDeal::Voucher(code)), Err(error)) = (&message.deal, &result)
        && is_rejected_with(error, Rejection::UnknownVoucher)
        && let Some((_, card)) = gift_cards::find(port, event, code).await
    {
        let message = message.clone();
        let read = replica.read(move |sale| gift_cards::quote(sale, &message, reader, &card));
        return reads::await_local(deadline, read).await?;
    }
    result
}

fn deal(
    sale: &Sale,
    message: pb::QuoteDealRequest,
    reader: ReaderIdentity,
    now_ms: u64,
) -> Result<pb::QuoteDealResponse, Status> {
    let to_status = |reason| status::rejected(reason, now_ms);
    // Convert to the form of `MakeDeal`, so that both calls share their validation.
    let requested = message.deal.map(|deal| match deal {
        QuotedDeal::Exchange(exchange) => OrderedDeal::Exchange(exchange),
        QuotedDeal::Voucher(code) => OrderedDeal::Voucher(code),
        QuotedDeal::Resale(resale) => OrderedDeal::Resale(resale),
    });
    let mut violations = Violations::default();
    let event_id = SaleId(message.event_id);
    let (mut deal, hold, buyer) = violations.deal(requested.as_ref(), event_id, "hold_id", &message.hold_id);
    let mut voucher_balance = 0;
    if let Some(OrderedDeal::Voucher(code)) = &requested {
        let key = voucher::key_in(sale, code);
        let balance = sale.voucher(key).map(|balance| balance - sale.reserved_of_voucher(key));
        let balance = balance.filter(|balance| *balance > 0);
        voucher_balance = balance.ok_or_else(|| to_status(Rejection::UnknownVoucher))?;
        // Without a hold, the caller only wants to know the voucher's balance.
        if message.hold_id.is_empty() {
            return Ok(pb::QuoteDealResponse { voucher_balance, ..Default::default() });
        }
        deal = Deal::Voucher { key };
    }
    violations.finish(()).map_err(status::bad_request)?;
    let hold = HoldId(hold.unwrap_or(0));
    let quote = sale.quote_deal(&deal, hold, BuyerId(buyer), reader.partner, reader.channel, now_ms);
    let quote = quote.map_err(to_status)?;
    let price = quote.price.map(|it| price_message(&it, quote.channel));
    Ok(pb::QuoteDealResponse {
        due: quote.due,
        credit: quote.credit,
        refund: quote.refund,
        kept: quote.kept,
        price: price.map(|price| with_premium(price, quote.premium)),
        voucher_balance,
        gift_card: None,
    })
}

pub(super) fn resale(
    sale: &Sale,
    message: pb::QuoteResaleRequest,
    ReaderIdentity { partner, .. }: ReaderIdentity,
    now_ms: u64,
) -> Result<pb::QuoteResaleResponse, Status> {
    let mut violations = Violations::default();
    let order = OrderId(violations.uuid("order_id", &message.order_id));
    let place = violations.ticket_index("place", message.place);
    violations.finish(()).map_err(status::bad_request)?;
    let quote = sale.quote_resale(order, place, message.price, partner, now_ms);
    let quote = quote.map_err(|reason| status::rejected(reason, now_ms))?;
    Ok(pb::QuoteResaleResponse {
        price: quote.price,
        price_max: quote.price_max,
        price_step: quote.price_step,
        total: quote.total,
        refund: quote.refund,
        profit: quote.profit,
    })
}
