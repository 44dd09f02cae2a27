//! Responses for the box office: holds with their prices, reservations, and orders with their ticket codes.

use onsale_proto::channel::v1 as pb;
use schemars::JsonSchema;
use serde::Serialize;

use super::{NamedAmount, UnusedCode};

#[derive(Serialize, JsonSchema)]
pub struct Cart {
    pub hold_id: String,
    pub deadline: String,
    /// Milliseconds until the hold expires, by the cluster's clock.
    pub left_ms: u64,
    /// The deadline of a reservation that names none: shortly before the time slot, day or start of its tickets.
    pub collect_by: String,
    pub places: Vec<CartPlace>,
    /// Null if the event has no price list.
    pub price: Option<CartPrice>,
    /// The promo codes that had no effect, and why.
    pub unused_codes: Vec<UnusedCode>,
}

#[derive(Default, Serialize, JsonSchema)]
pub struct Reservations {
    pub reservations: Vec<Reservation>,
}

#[derive(Serialize, JsonSchema)]
pub struct Reservation {
    /// Empty after an erasure.
    pub name: String,
    pub email: String,
    pub phone: String,
    /// The promo codes to send again with a change of the cart.
    pub codes: Vec<String>,
    pub cart: Cart,
}

#[derive(Serialize, JsonSchema)]
pub struct VoucherBalance {
    /// In minor units. 0 if the event does not know the voucher.
    pub balance: i64,
}

#[derive(Serialize, JsonSchema)]
pub struct CartPlace {
    pub section: u16,
    /// The seat's index in its section, starting at 0. Always 0 for a standing ticket.
    pub seat: u32,
    pub name: String,
}

#[derive(Serialize, JsonSchema)]
pub struct CartPrice {
    pub currency: String,
    pub decimals: u32,
    /// The total, including fees and taxes.
    pub total: i64,
    /// The tax included in the total.
    pub tax: i64,
    /// The ticket prices, in seat order.
    pub tickets: Vec<CartTicket>,
    pub fees: Vec<NamedAmount>,
}

#[derive(Serialize, JsonSchema)]
pub struct CartTicket {
    pub ticket_type: String,
    /// The list price.
    pub list: i64,
    /// Whether the buyer chooses the price of this type. `list` is then the chosen amount.
    pub is_amount_chosen: bool,
    /// The discount from each rule.
    pub off: Vec<NamedAmount>,
    pub price: i64,
}

/// The ticket types and list prices that apply to the caller.
#[derive(Serialize, JsonSchema)]
pub struct Tariff {
    /// Empty if the event has no price list.
    pub currency: String,
    pub decimals: u8,
    pub types: Vec<TariffType>,
    /// Prices by category, then by ticket type. Null means that the type is not sold there.
    pub prices: Vec<Vec<Option<i64>>>,
    /// Set if the sale takes donations.
    pub donation: Option<crate::donations::DonationTerms>,
    /// Set if the sale sells goods.
    pub goods: Option<crate::goods::GoodsTerms>,
    /// The other sales of the organiser that the counter offers beside this one.
    pub extras: Vec<TariffExtra>,
}

#[derive(Serialize, JsonSchema)]
pub struct TariffExtra {
    pub event_id: u64,
    pub name: String,
}

#[derive(Serialize, JsonSchema)]
pub struct TariffType {
    pub ticket_type: String,
    /// Names by language. The empty key holds the fallback.
    pub names: std::collections::BTreeMap<String, String>,
    /// Whether the type requires a promo code, a membership or a specific channel.
    pub restricted: bool,
    /// If set, the buyer chooses the price, from the list price up to this.
    pub pay_up_to: Option<i64>,
}

#[derive(Serialize, JsonSchema)]
pub struct PrintedOrder {
    pub order_id: String,
    /// The order number in its event, starting at 1.
    pub number: u32,
    pub price: Option<CartPrice>,
    pub tickets: Vec<PrintedTicket>,
}

#[derive(Serialize, JsonSchema)]
pub struct PrintedTicket {
    /// The ticket number, such as 1042-3.
    pub number: String,
    /// The number to print and to type, such as 1042-3-KQFMB. Other events refuse it. For a gift card, its code.
    pub typed_number: String,
    pub ticket_type: String,
    pub place: String,
    /// The start of the ticket's time slot, trip or day, if it has its own.
    pub starts_at: Option<String>,
    /// The time zone of the stop where a trip begins, if it is not the event's.
    pub time_zone: Option<String>,
    /// Whether the ticket has no date of its own, and goes with the others: an add-on, for example.
    pub is_undated: bool,
    pub holder: String,
    /// Null if the ticket was transferred, is offered for resale, or has only a rotating code.
    pub code: Option<String>,
    /// The code as a QR code in SVG.
    pub drawn: Option<String>,
    /// A gift card has no holder, and shows its code only for 30 minutes after a sale at the counter.
    pub is_gift_card: bool,
}

/// The amount that returning tickets would refund.
#[derive(Serialize, JsonSchema)]
pub struct Worth {
    /// The refund, including fees and taxes.
    pub refund: i64,
    /// What other orders of the same purchase get back in addition.
    pub related_refund: i64,
}

/// The time and channel of sale of each currently sold seat.
#[derive(Default, Serialize, JsonSchema)]
pub struct SeatSales {
    /// The sale's revision when the read started.
    pub revision: u64,
    /// Section, first seat, count, channel and Unix milliseconds of each seat range, oldest first.
    pub runs: Vec<[u64; 5]>,
    /// False if the list was truncated to the first 250,000 ranges.
    pub is_whole: bool,
}

fn parts(parts: Vec<pb::PricePart>) -> Vec<NamedAmount> {
    parts.into_iter().map(|pb::PricePart { name, amount }| NamedAmount { name, amount }).collect()
}

impl From<pb::Price> for CartPrice {
    fn from(price: pb::Price) -> CartPrice {
        let ticket = |ticket: pb::TicketPrice| CartTicket {
            ticket_type: ticket.ticket_type,
            list: ticket.list,
            is_amount_chosen: ticket.is_amount_chosen,
            off: parts(ticket.off),
            price: ticket.price,
        };
        CartPrice {
            currency: price.currency,
            decimals: price.decimals,
            total: price.total,
            tax: price.tax,
            tickets: price.tickets.into_iter().map(ticket).collect(),
            fees: parts(price.fees),
        }
    }
}
