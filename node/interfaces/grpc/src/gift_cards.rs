//! Finds, quotes and reserves gift cards, for the calls that take a voucher's code.

use std::time::Duration;

use futures::future::BoxFuture;
use onsale_api::prices::price_message;
use onsale_api::voucher;
use onsale_core::features::Feature;
use onsale_core::ids::{HoldId, OrderId, SaleId};
use onsale_core::rejection::Rejection;
use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_domain::money::gift_cards::{CARDS_PER_ORDER_MAX, CardView, FindCards};
use onsale_engine::customers::Customers;
use onsale_engine::input::EncryptedCommand;
use onsale_engine::routing::peer::ReaderIdentity;
use onsale_proto::channel::v1 as pb;
use tonic::Status;

use crate::call::Call;
use crate::sales::{execute_command, id_or_key, parse_id};
use crate::{Port, status};

const LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);

/// Returns the event's organiser and its card. An organiser that does not answer counts as having none, because the
/// code may be the event's own voucher or a promo code.
pub(crate) async fn find(port: &Port, event: SaleId, code: &str) -> Option<(SaleId, CardView)> {
    let router = port.router().as_ref();
    let (entry, client) = (router.event(event)?, Customers::of(router)?);
    let query = FindCards { is_test: entry.test_mode, keys: voucher::keys(code) };
    let found = tokio::time::timeout(LOOKUP_TIMEOUT, Box::pin(client.query(&entry.organiser, &query)));
    let card = found.await.ok()?.ok()?.into_iter().flatten().next()?;
    Some((SaleId::of_organiser(&entry.organiser), card))
}

pub(crate) fn quote(
    sale: &Sale,
    message: &pb::QuoteDealRequest,
    reader: ReaderIdentity,
    card: &CardView,
) -> Result<pb::QuoteDealResponse, Status> {
    let id = Some(&message.hold_id).filter(|it| !it.is_empty());
    let hold = id.map(|id| parse_id("hold_id", id).map(HoldId)).transpose()?;
    let event = SaleId(message.event_id);
    let mut response = pb::QuoteDealResponse {
        voucher_balance: card.spendable(sale, event, hold),
        gift_card: Some(pb::GiftCard {
            number: card.number,
            currency: String::from_utf8_lossy(&card.unit.0).into(),
            decimals: card.unit.1.into(),
            balance: card.balance,
            reserved: card.reserved(),
            reserved_for_hold: card.reserved_for(event, hold),
            is_blocked: card.is_blocked || card.is_disputed(),
            step: sale.price_step(None),
        }),
        ..Default::default()
    };
    if let Some(hold) = hold {
        let credit = sale.quote_gift_card(hold, reader.partner, response.voucher_balance);
        response.credit = credit.map_err(status::refused)?;
        response.price = sale.price_of_hold(hold).map(|it| price_message(&it, reader.channel));
        response.due = response.price.as_ref().map_or(0, |it| it.total) - response.credit;
    }
    Ok(response)
}

/// A code with which a caller wants to pay.
pub(crate) struct Tendered {
    pub code: String,
    /// `None` for as much as it can pay.
    pub amount: Option<i64>,
}

/// Reserves the cards' money for a payment. A single code without an amount may be the event's own voucher instead.
pub(crate) fn reserve<'a>(
    port: &'a Port,
    call: &'a Call,
    payment: &'a pb::StartPaymentRequest,
    codes: &'a [Tendered],
) -> BoxFuture<'a, Result<(), Status>> {
    Box::pin(async move {
        let order = id_or_key(payment.order_id.clone(), payment.idempotency_key.clone());
        // The call that follows reports invalid IDs under their own field names.
        let (Ok(hold), Ok(order)) = (parse_id("hold_id", &payment.hold_id), parse_id("order_id", &order)) else {
            return Ok(());
        };
        let (event, hold, order) = (SaleId(payment.event_id), HoldId(hold), OrderId(order));
        if codes.len() > CARDS_PER_ORDER_MAX {
            let reason = format!("an order takes at most {CARDS_PER_ORDER_MAX} gift cards");
            return Err(status::bad_field("further_gift_cards", reason));
        }
        let (mut issuer, mut further) = (None, Vec::new());
        for Tendered { code, amount } in codes {
            let Some((organiser, card)) = find(port, event, code).await else {
                let may_be_voucher = codes.len() == 1 && amount.is_none();
                return if may_be_voucher { Ok(()) } else { Err(status::refused(Rejection::UnknownVoucher)) };
            };
            let is_usable = !card.is_blocked && !card.is_disputed();
            let available = if is_usable { card.available_to(event, Some(hold)) } else { 0 };
            further.push((card.key, amount.unwrap_or(available)));
            issuer = Some(organiser);
        }
        let Some(organiser) = issuer else {
            return Ok(());
        };
        let (card, amount_max) = further.remove(0);
        if !further.is_empty() && !Feature::SeveralGiftCards.is_active_at(port.router().log_level()) {
            return Err(status::upgrade_unfinished(Feature::SeveralGiftCards.level()));
        }
        let command = EncryptedCommand {
            event_id: event,
            key: None,
            service: Service::ReserveGiftCard { hold, order, organiser, card, amount_max, further },
        };
        execute_command(port, call, command).await.map(drop)
    })
}
