//! Builds the message that describes an order to its partner.

use onsale_api::prices::price_message;
use onsale_core::ids::OrderId;
use onsale_core::order::Order;
use onsale_domain::Sale;
use onsale_domain::event::PriceWithList;
use onsale_domain::orders::{OrderEnding, OrderHistory};
use onsale_proto::channel::v1::{GetOrderResponse, NamedSeats, OrderState, Price, PricePart};

use crate::output;

pub fn order_message(
    order: Order,
    names: Vec<NamedSeats>,
    OrderExtras { priced, premium, history, reference, placed_at_ms }: OrderExtras,
) -> GetOrderResponse {
    let Order { id, hold, buyer, partner: _, channel, payment, placed_at_ms: _, seats, state } = order;
    let state = match state {
        onsale_core::order::OrderState::Paid => OrderState::Paid,
        onsale_core::order::OrderState::Cancelled => OrderState::Cancelled,
    };
    GetOrderResponse {
        order_id: output::id(id.0),
        hold_id: output::id(hold.0),
        buyer: output::id(buyer.0),
        state: state.into(),
        payment_reference: String::from_utf8_lossy(payment.as_bytes()).into_owned(),
        placed_at_ms,
        seats: output::runs(&seats),
        names,
        price: priced.map(|priced| with_premium(price_message(&priced, channel), premium)),
        reference,
        number: history.number,
        ending: history.ending.map_or(0, |it| ending_message(it).into()),
        successor_order_ids: history.successors.iter().map(|it| output::id(it.0)).collect(),
    }
}

fn ending_message(ending: OrderEnding) -> onsale_proto::channel::v1::OrderEnding {
    use onsale_proto::channel::v1::OrderEnding as Message;
    match ending {
        OrderEnding::Refunded => Message::Refunded,
        OrderEnding::Exchanged => Message::Exchanged,
        OrderEnding::Resold => Message::Resold,
        OrderEnding::EventCancelled => Message::EventCancelled,
        OrderEnding::GroupFailed => Message::GroupFailed,
        OrderEnding::Voided => Message::Voided,
        OrderEnding::ChargedBack => Message::ChargedBack,
    }
}

/// The data for an order's message that the sale stores outside the order.
pub struct OrderExtras {
    priced: Option<PriceWithList>,
    /// The amount that the buyer paid above face value in a resale.
    premium: i64,
    history: OrderHistory,
    reference: String,
    /// The date of the order, which can differ from its log time.
    placed_at_ms: u64,
}

pub fn extras(sale: &Sale, order: OrderId) -> OrderExtras {
    OrderExtras {
        priced: sale.price_of_order(order),
        reference: sale.order_reference(order).unwrap_or_default().into(),
        premium: sale.premium(order),
        placed_at_ms: sale.order(order).map_or(0, |it| sale.date_of(it.placed_at_ms)),
        history: sale.order_history(order).unwrap_or_default(),
    }
}

pub fn with_premium(mut price: Price, amount: i64) -> Price {
    if amount > 0 {
        price.fees.push(PricePart { name: "Resale premium".to_owned(), amount });
        price.total = price.total.saturating_add(amount);
    }
    price
}
