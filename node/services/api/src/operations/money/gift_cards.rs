//! An organiser's gift cards.

use onsale_auth::role::Right::*;
use onsale_core::ids::{OrderId, SaleId};

use crate::gift_cards::{ChangeGiftCard, ConvertedVouchers, GiftCard, GiftCardList, GiftCardQuery, GiftCardRefund};
use crate::operation::{needs, operations};
use crate::requests::{TakeBack, VoucherCode};
use crate::responses::Applied;

operations! {
    /// Lists an organiser's gift cards, with the total that it owes their holders.
    ListGiftCards: GET "/v1/gift-cards" {
        policy: needs(ReadMoney).organiser_scoped().all_orders(),
        query: GiftCardQuery,
        response: GiftCardList,
    }

    /// Finds a gift card by its code.
    LookUpGiftCard: POST "/v1/gift-cards/lookup" {
        policy: needs(ReadOrders).organiser_scoped().all_orders(),
        query: GiftCardQuery,
        body: VoucherCode,
        response: GiftCard,
    }

    /// Blocks a gift card, or lets its suspended tickets admit, or undoes either. No money moves.
    SetGiftCardStatus: PUT "/v1/gift-cards/{card_number}/status" {
        policy: needs(Refund).organiser_scoped().all_orders(),
        path: { card_number: u32 },
        query: GiftCardQuery,
        body: ChangeGiftCard,
        response: Applied,
    }

    /// Turns the event's vouchers into gift cards with the same codes.
    ConvertVouchers: POST "/v1/events/{event_id}/vouchers/convert" {
        policy: needs(Refund).all_orders(),
        path: { event_id: SaleId },
        response: ConvertedVouchers,
    }

    /// Voids tickets, and refunds them in full to a new gift card.
    RefundToGiftCard: POST "/v1/events/{event_id}/orders/{order_id}/gift-card-refund" {
        policy: needs(Refund),
        path: { event_id: SaleId, order_id: OrderId },
        body: TakeBack,
        response: GiftCardRefund,
    }
}
