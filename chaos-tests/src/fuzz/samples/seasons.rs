//! A sample of each season-ticket command.
//!
//! A season ticket spans several events, which agree on it by two-phase commit. The values only exercise the encoding.

use onsale_core::ids::{BuyerId, HoldId, OrderId, PartnerId, SaleId, SeatRef};
use onsale_core::orders::Money;
use onsale_core::outcome::SeatRun;
use onsale_core::payment_reference::PaymentReference;
use onsale_core::rejection::Rejection;
use onsale_domain::command::Service;
use onsale_domain::orders::basket_part::{Basket, BasketPart};
use onsale_domain::orders::season_part::{DisputeStatus, Terms};
use onsale_domain::packages::seasons::renewal::{Invitation, Offer, Period};
use onsale_domain::protocol::Refusal;

use super::services::charge;

#[rustfmt::skip] // A table.
pub(super) fn all() -> Vec<Service> {
    use Service::*;
    let (hold, order, round) = (HoldId(2), OrderId(41), 0);
    let payment = PaymentReference::new(b"s").unwrap_or_default();
    let terms = Terms { first: SaleId(7), partner: PartnerId(1), hold, payment: payment.clone() };
    let refusal = Refusal { event: SaleId(8), why: Rejection::NotReturnable { until_ms: 9 } };
    let parts = [7, 8].map(|event| BasketPart { event: SaleId(event), hold, total: 500 }).into();
    let basket = Basket { order: OrderId(44), partner: PartnerId(1), currency: *b"EUR", is_test: false, parts };
    let period = Period { previous: "Last".into(), until_ms: 9, secret: 5 };
    let offer = Offer { order, places: vec![(SeatRef { section: 0, seat: 1 }, "adult".into())] };
    let invitation = Invitation { period: period.clone(), season: "Next".into(), event: SaleId(8), events: vec![SaleId(8)], shop_url: String::new() };
    vec![
        BuySeason { hold, order, events: vec![SaleId(7), SaleId(8)], payment },
        DecideSeason { order, round, refusal: Some(refusal) },
        FinishSeason { order, round },
        CancelSeason { order, by_tiers: false },
        PinSeason { order: OrderId(42), round, terms: terms.clone(), seats: vec![SeatRun { section: 0, count: 3, first: 1 }], paid: Some((SaleId(8), Money::new("EUR", 600))) },
        SettleSeason { order: OrderId(42), round, terms, is_agreed: true },
        PaySeason { hold, order: OrderId(43), parts: vec![(SaleId(7), 500), (SaleId(8), 600)], provider: charge().provider },
        RefundShare { order, event: SaleId(8), left: 200 },
        NoteShare { order, left: 200 },
        NoteDispute { order: OrderId(42), first: SaleId(7), status: DisputeStatus::Open },
        AdvanceSeasons,
        SellSeasonAtCounter { hold, order, events: vec![SaleId(7), SaleId(8)], payment: PaymentReference::default(), tender: Default::default(), prices: vec![] },
        OfferRenewals { period, offers: vec![offer] },
        InviteRenewals { invitation: invitation.into(), orders: vec![order] },
        HoldRenewal { hold, buyer: BuyerId(1), code: 6, cart: Box::default() },
        PayBasket { event: SaleId(7), basket: basket.into(), provider: charge().provider },
    ]
}
