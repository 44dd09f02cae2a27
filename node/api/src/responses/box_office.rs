//! What a clerk sees: a hold with its price, and an order with the codes of its tickets.

use proto::channel::v1 as pb;
use schemars::JsonSchema;
use serde::Serialize;

use super::NamedAmount;

#[derive(Serialize, JsonSchema)]
pub struct Cart {
    pub hold_id: String,
    pub deadline: String,
    /// Until the deadline, by the cluster's clock.
    pub left_ms: u64,
    pub places: Vec<CartPlace>,
    /// Null where the event has no price list.
    pub price: Option<CartPrice>,
}

#[derive(Serialize, JsonSchema)]
pub struct CartPlace {
    pub section: u16,
    /// Counted from 0 in its section; 0 for a standing place.
    pub seat: u32,
    pub name: String,
}

#[derive(Serialize, JsonSchema)]
pub struct CartPrice {
    pub currency: String,
    pub decimals: u32,
    /// With fees and taxes.
    pub total: i64,
    /// Within the total.
    pub tax: i64,
    /// In the sequence of the places.
    pub tickets: Vec<CartTicket>,
    pub fees: Vec<NamedAmount>,
}

#[derive(Serialize, JsonSchema)]
pub struct CartTicket {
    pub ticket_type: String,
    /// In the price list.
    pub list: i64,
    /// What each rule took off.
    pub off: Vec<NamedAmount>,
    pub price: i64,
}

/// The ticket types and list prices by which the caller sells.
#[derive(Serialize, JsonSchema)]
pub struct Tariff {
    /// Empty where the event has no price list.
    pub currency: String,
    pub decimals: u8,
    pub types: Vec<TariffType>,
    /// By category, then by type; null: not sold there.
    pub prices: Vec<Vec<Option<i64>>>,
}

#[derive(Serialize, JsonSchema)]
pub struct TariffType {
    pub ticket_type: String,
    /// By language; the empty one is for all others.
    pub names: std::collections::BTreeMap<String, String>,
    /// Needs a code, a membership or a certain channel.
    pub restricted: bool,
}

#[derive(Serialize, JsonSchema)]
pub struct PrintedOrder {
    pub order_id: String,
    /// Counted from 1 in its event.
    pub number: u32,
    pub price: Option<CartPrice>,
    pub tickets: Vec<PrintedTicket>,
}

#[derive(Serialize, JsonSchema)]
pub struct PrintedTicket {
    /// Like 1042-3.
    pub number: String,
    pub ticket_type: String,
    pub place: String,
    pub holder: String,
    /// Null while the ticket is given away or up for resale.
    pub code: Option<String>,
    /// The code as a QR code in SVG.
    pub drawn: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub struct Worth {
    /// With fees and taxes.
    pub refund: i64,
}

/// When and through which channel the seats that are sold now were sold.
#[derive(Default, Serialize, JsonSchema)]
pub struct SeatSales {
    /// The sale's revision when the reading began.
    pub revision: u64,
    /// Section, first seat, count, channel and Unix milliseconds of each run of seats, the oldest first.
    pub runs: Vec<[u64; 5]>,
    /// False where only the first 250,000 runs are listed.
    pub is_whole: bool,
}

fn parts(parts: Vec<pb::PricePart>) -> Vec<NamedAmount> {
    parts
        .into_iter()
        .map(|pb::PricePart { name, amount }| NamedAmount { name, amount })
        .collect()
}

impl From<pb::Price> for CartPrice {
    fn from(price: pb::Price) -> CartPrice {
        let ticket = |pb::TicketPrice {
                          ticket_type,
                          list,
                          price,
                          off,
                      }| CartTicket {
            ticket_type,
            list,
            off: parts(off),
            price,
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
