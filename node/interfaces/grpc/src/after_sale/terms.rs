//! `GetTerms`: the refund, exchange and transfer terms of an event, a hold or an order.

use onsale_core::ids::{HoldId, OrderId, SaleId};
use onsale_domain::Sale;
use onsale_domain::customers::DatedTier;
use onsale_domain::event::policy::{RefundTier, TransferPolicy};
use onsale_domain::sale::after_sale::EventStatus;
use onsale_engine::duties::Duties;
use onsale_engine::input::Violations;
use onsale_engine::routing::peer::ReaderIdentity;
use onsale_map::Map;
use onsale_proto::channel::v1 as pb;
use tonic::Status;

use super::withdrawal;
use crate::status;

pub(super) fn get(
    sale: &Sale,
    map: Option<&Map>,
    message: pb::GetTermsRequest,
    ReaderIdentity { partner, .. }: ReaderIdentity,
    now_ms: u64,
) -> Result<pb::GetTermsResponse, Status> {
    let mut violations = Violations::default();
    let order = (!message.order_id.is_empty()).then(|| OrderId(violations.uuid("order_id", &message.order_id)));
    // The ID that is set selects whose terms are returned. `offer` is a ticket that is listed for resale.
    let terms = match (order, &message.hold_id[..], message.offer.as_str()) {
        (None, [], "") => Ok(sale.terms_of_event(now_ms)),
        (Some(order), [], "") => sale.terms_of_order(order, partner, now_ms),
        (None, id, "") => sale.terms_of_hold(HoldId(violations.uuid("hold_id", id)), partner, now_ms),
        (None, [], number) => sale.terms_of_offer(violations.ticket("offer", number), now_ms),
        _ => {
            violations.add("order_id", "only one of order_id, hold_id and offer may be set");
            Ok(Default::default())
        }
    };
    violations.finish(()).map_err(status::bad_request)?;
    let terms = terms.map_err(|reason| status::rejected(reason, now_ms))?;
    let money = sale.price_list().map(|(_, it)| (it.list.currency.clone(), u32::from(it.list.decimals)));
    let (currency, decimals) = money.unwrap_or_default();
    let tickets = terms.tickets.into_iter().map(|set| pb::TicketTerms {
        places: set.places.into_iter().map(|place| u32::from(place) + 1).collect(),
        refunds: set.refunds.into_iter().map(tier).collect(),
        exchange: set.exchange.map(tier),
    });
    let transfer = match terms.transfer {
        TransferPolicy::None => pb::TransferTerms::None,
        TransferPolicy::Gift => pb::TransferTerms::Gift,
        TransferPolicy::FaceValue => pb::TransferTerms::FaceValue,
        TransferPolicy::Free => pb::TransferTerms::Free,
    };
    let contract = match order {
        // The checkouts of an on-sale pay nothing for this.
        _ if !Duties::can_apply_to(sale.contract_kind()) => None,
        Some(order) => sale.contract(order),
        None => message.offer.is_empty().then(|| sale.offered_contract(partner, now_ms)),
    };
    let right = map.zip(contract).and_then(|(map, it)| withdrawal::Period::of(map, SaleId(message.event_id), &it));
    let right = right.filter(|it| now_ms <= it.last_ms());
    Ok(pb::GetTermsResponse {
        currency,
        decimals,
        tickets: tickets.collect(),
        refunds_fees: terms.refunds_fees,
        final_ticket_types: terms.final_types,
        transfer: transfer.into(),
        full_refund_until_ms: terms.full_refund_until_ms,
        season_refund: terms.season_refund,
        season_refund_by_tiers: terms.season_return.map(|quote| quote.refund),
        season_kept_by_tiers: terms.season_return.map_or(0, |quote| quote.kept),
        withdrawal_days: right.map_or(0, |it| it.days),
        withdraw_until_ms: order.and(right).and_then(|it| it.until_ms),
        withdrawal_awaits_collection: right.is_some_and(|it| it.until_ms.is_none()),
        is_event_cancelled: sale.after_sale_header().status == EventStatus::Cancelled,
        needs_document: sale.vault().terms().real_names,
    })
}

fn tier(DatedTier { tier, until_ms, refund }: DatedTier) -> pb::RefundTier {
    pb::RefundTier {
        until_ms,
        before_ms: (tier != RefundTier::UNTIL_END).then_some(tier.before_ms),
        share_ppm: tier.share_ppm,
        fee: tier.fee,
        refund,
    }
}
