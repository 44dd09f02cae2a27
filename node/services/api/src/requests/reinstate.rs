//! Requests to reinstate operations that were acknowledged to a partner, but lost in a restore from backup.

use onsale_core::ids::{BuyerId, ChannelId, HoldId, OrderId, PartnerId};
use onsale_core::outcome::SeatRun;
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::{PurchaseOptions, ShortString, TICKETS_MAX, TicketChoice};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{id, parse_partner_key};
use crate::problem::{Problem, invalid};

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Reinstate {
    // The operation that was acknowledged to the partner.
    #[serde(rename = "told")]
    pub acknowledged: Acknowledged,
    pub partner_id: u32,
    pub channel: u16,
    pub hold_id: String,
    /// Required unless the operation released a hold.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub order_id: Option<String>,
    /// The order's original number in its event, starting at 1. Its ticket codes depend on it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub number: Option<u32>,
    /// For information only. The reinstated order gets the current time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub placed_at: Option<String>,
    pub buyer: String,
    #[serde(default)]
    pub payment_reference: String,
    #[serde(default)]
    pub seats: Vec<ReinstatedSeats>,
    /// How many times each ticket was reissued. Empty means that none was.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub reissues: Vec<u16>,
    /// The two stops of a trip; empty for other tickets.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub trip: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub price: Option<ReinstatedPrice>,
    /// Blocks the available seats of a confirmed order instead of creating it. A later request without this option uses
    /// those seats.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub only_keep_seats: bool,
    /// Rejects an order that would get a different `number`, and therefore new ticket codes.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub keep_codes: bool,
}

/// The recorded changes to an event's orders after a restore point.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Reapply {
    /// The event's `recording` in the file gap.json.
    pub recording: String,
    /// The IDs of orders and holds to leave unchanged.
    #[serde(default)]
    pub skip: Vec<String>,
    /// Renumbers an order whose number is already in use, which changes its ticket codes.
    #[serde(default)]
    pub allow_new_codes: bool,
    /// Reports the result and changes nothing.
    #[serde(default)]
    pub dry_run: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "Told")]
pub enum Acknowledged {
    Released,
    Cancelled,
    // Some of the order's tickets were returned.
    Shrunk,
    // A ticket was transferred.
    Given,
    Confirmed,
    ConfirmedAndCancelled,
}

/// Adjacent seats, or a number of standing tickets.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReinstatedSeats {
    pub section: u16,
    pub first: u32,
    pub count: u16,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReinstatedPrice {
    /// The total, in minor units.
    pub total: i64,
    pub currency: String,
    /// The type of each ticket, in seat order.
    #[serde(default)]
    pub ticket_types: Vec<String>,
    /// The price that the buyer chose for each of `ticket_types`, in minor units. Null means the list price.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub amounts: Vec<Option<i64>>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub codes: Vec<String>,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub member: String,
    /// The provider that collected the payment under the payment reference. Omit it if the partner did.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub provider: Option<String>,
    /// Accepts the current price if it differs. Not allowed if a provider collected the payment.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub may_differ: bool,
}

/// A validated [`Reinstate`] request.
#[derive(Clone, Debug)]
pub struct LostOperation {
    pub acknowledged: Acknowledged,
    pub seller: (PartnerId, ChannelId),
    pub hold: HoldId,
    pub order: OrderId,
    pub number: Option<u32>,
    pub buyer: BuyerId,
    pub payment: PaymentReference,
    pub seats: Vec<SeatRun>,
    pub reissues: Vec<u16>,
    /// The ticket types, promo codes, membership and trip of the original purchase.
    pub options: Option<PurchaseOptions>,
    /// The total and currency that the order must have. `None` accepts any price.
    pub price: Option<(i64, String)>,
    pub provider: Option<ShortString>,
    pub only_keeps_seats: bool,
    pub keeps_codes: bool,
}

impl Reinstate {
    pub fn checked(self) -> Result<LostOperation, Problem> {
        let order = match (&self.order_id, self.acknowledged) {
            (_, Acknowledged::Shrunk | Acknowledged::Given) => {
                return invalid("told: only the partner can repeat this kind of request");
            }
            (Some(order), _) => id("order_id", order)?,
            (None, Acknowledged::Released) => 0,
            (None, _) => return invalid("order_id: is required"),
        };
        if self.only_keep_seats && self.acknowledged != Acknowledged::Confirmed {
            return invalid("only_keep_seats: only a confirmed order has seats to keep");
        }
        let tickets: usize = self.seats.iter().map(|run| usize::from(run.count)).sum();
        let is_valid = |run: &ReinstatedSeats| run.count > 0 && run.first.checked_add(run.count.into()).is_some();
        let needs_seats = matches!(self.acknowledged, Acknowledged::Confirmed | Acknowledged::ConfirmedAndCancelled);
        if needs_seats && !((1..=TICKETS_MAX).contains(&tickets) && self.seats.iter().all(is_valid)) {
            return invalid("seats: must list 1 to 1000 seats");
        }
        let reissues: usize = self.reissues.iter().copied().map(usize::from).sum();
        if reissues > TICKETS_MAX {
            return invalid("reissues: must add up to 1000 or fewer");
        }
        let seats = self.seats.iter().map(|run| SeatRun { section: run.section, count: run.count, first: run.first });
        let payment = PaymentReference::new(self.payment_reference.as_bytes());
        let provider = self.price.as_ref().and_then(|it| it.provider.as_deref());
        // The original price is enforced unless the request waives it, which it cannot do if a provider collected that
        // amount.
        let price = self.price.as_ref().filter(|price| !price.may_differ || provider.is_some());
        Ok(LostOperation {
            acknowledged: self.acknowledged,
            only_keeps_seats: self.only_keep_seats,
            keeps_codes: self.keep_codes,
            seller: (PartnerId(self.partner_id), ChannelId(self.channel)),
            hold: HoldId(id("hold_id", &self.hold_id)?),
            order: OrderId(order),
            number: self.number,
            buyer: BuyerId(parse_partner_key("buyer", &self.buyer)?),
            payment: payment.ok_or_else(|| Problem::bad_request("payment_reference: is too long"))?,
            seats: seats.collect(),
            reissues: self.reissues.clone(),
            options: self.purchase_options()?,
            price: price.map(|price| (price.total, price.currency.clone())),
            provider: provider.map(|name| short_string("price.provider", name)).transpose()?,
        })
    }

    fn purchase_options(&self) -> Result<Option<PurchaseOptions>, Problem> {
        let mut options = PurchaseOptions::default();
        match self.trip.as_slice() {
            [] => {}
            [from, to] => options.trip = Some((short_string("trip", from)?, short_string("trip", to)?)),
            _ => return invalid("trip: must be two stops"),
        }
        if let Some(price) = &self.price {
            if price.amounts.len() > price.ticket_types.len() {
                return invalid("price.amounts: must not be longer than price.ticket_types");
            }
            let amounts = price.amounts.iter().copied().chain(std::iter::repeat(None));
            let tickets = Vec::from_iter(price.ticket_types.iter().zip(amounts));
            for group in tickets.chunk_by(|a, b| a == b) {
                let (ticket_type, amount) = group[0];
                options.tickets.push(TicketChoice {
                    kind: short_string("price.ticket_types", ticket_type)?,
                    count: u16::try_from(group.len()).unwrap_or(u16::MAX),
                });
                options.choose_amount(amount);
            }
            let codes = price.codes.iter().map(|code| short_string("price.codes", code));
            options.codes = codes.collect::<Result<_, _>>()?;
            options.member = short_string("price.member", &price.member)?;
        }
        Ok((options != PurchaseOptions::default()).then_some(options))
    }
}

fn short_string(field: &str, text: &str) -> Result<ShortString, Problem> {
    ShortString::new(text).ok_or_else(|| Problem::bad_request(format!("{field}: {text:?} is too long")))
}
