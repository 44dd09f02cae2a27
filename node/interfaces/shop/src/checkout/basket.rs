//! The basket, which is stored in the checkout link. It identifies a hold, and carries the data that the engine either
//! never stores or discards when the hold expires.
//!
//! A basket has one *part* for each event. [`Basket`] is one part, and the first carries the others.

use ring::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};

use super::details::{Details, Holder};
use super::typed_recipient::{self, Recipient};
use crate::billing::{Billing, BillingRest};
use crate::order_link::OrderLink;
use crate::prelude::*;
use crate::questions::Answers;

const PURPOSE: &str = "basket";
const LIFETIME_MS: u64 = 30 * 86_400_000;
/// The most payments that a basket can start, including those that were refused.
const ATTEMPTS_MAX: u32 = 12;

/// The contents of a link: the first part, the others, the answers, the billing details and the opt-in. Release 0.3 has
/// only the first.
type Sealed = (Basket, Vec<Basket>, Vec<Answers>, Billing, Option<String>);

/// What a link or the cookie appends for each part. Release 0.4 ends before it.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Appendix {
    further_cards: Vec<String>,
    recipients: Vec<Recipient>,
    billing: BillingRest,
    /// The prices that the buyer has chosen, each after the position of its ticket.
    amounts: Vec<(usize, i64)>,
}

/// Identifies a hold, or the holds of a season ticket.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct BasketId {
    pub event_id: u64,
    pub other_event_ids: Vec<u64>,
    /// A UUIDv7.
    pub hold: Vec<u8>,
}

#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Basket {
    pub id: BasketId,
    /// The buyer cookie of the browser that began the purchase.
    pub browser: [u8; 16],
    /// The hold's last known tickets. With `codes` and `trip`, they allow the same hold to be placed again after
    /// expiry.
    pub tickets: Vec<Ticket>,
    pub codes: Vec<String>,
    pub trip: Option<(String, String)>,
    /// The buying group that invited the buyer.
    pub group: String,
    /// The code of a voucher, or of the first gift card.
    pub voucher: String,
    /// The ticket limit of the buyer's waiting-room pass.
    pub tickets_max: Option<u32>,
    /// In a high-demand sale, the only people who may get these tickets.
    pub registered: Option<Vec<Holder>>,
    pub details: Details,
    /// When the basket's link was renewed, for example from the order link of a slow payment. Otherwise 0.
    pub reopened_ms: u64,
    // The fields above are a released format, so `token` appends the rest to it.
    #[serde(skip)]
    pub answers: Answers,
    #[serde(skip)]
    pub further_cards: Vec<String>,
    #[serde(skip)]
    pub others: Vec<Basket>,
    /// Starts the names of this part's form fields. It is empty for the first part.
    #[serde(skip)]
    pub prefix: String,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Ticket {
    pub section: u32,
    pub seat: Option<u32>,
    pub ticket_type: String,
    /// Set if the buyer chooses its price. The fields above are a released format, so the `Appendix` has it.
    #[serde(skip)]
    pub amount: Option<i64>,
}

impl BasketId {
    pub fn new(event_id: u64, hold: &[u8]) -> BasketId {
        BasketId { event_id, other_event_ids: Vec::new(), hold: hold.to_vec() }
    }

    /// Lists the holds of a basket whose payment has started.
    pub(crate) fn all_of(basket: &api::GetBasketResponse) -> Vec<BasketId> {
        Vec::from_iter(basket.parts.iter().map(|it| BasketId::new(it.event_id, &it.hold_id)))
    }

    pub fn hold_id(&self) -> Bytes {
        self.hold.clone().into()
    }

    pub fn is_season(&self) -> bool {
        !self.other_event_ids.is_empty()
    }

    pub fn event_ids(&self) -> Vec<u64> {
        [&[self.event_id][..], &self.other_event_ids[..]].concat()
    }

    /// Returns the order ID of each possible payment. It is also that payment's idempotency key.
    pub(crate) fn payment_attempt_ids(&self, cx: &Context) -> Vec<Bytes> {
        (0..ATTEMPTS_MAX).map(|attempt| cx.derive_key(&self.hold, &format!("payment {attempt}"))).collect()
    }

    pub async fn read(&self, cx: &Context, event_id: u64) -> Result<api::GetHoldResponse, Refusal> {
        let name_seats = event_id == self.event_id;
        cx.call(api::GetHoldRequest { event_id, hold_id: self.hold_id(), name_seats }).await
    }

    pub async fn release(&self, cx: &Context) -> Result<(), Refusal> {
        let (event_id, hold_id, idempotency_key) = (self.event_id, self.hold_id(), cx.new_key());
        if self.is_season() {
            let other_event_ids = self.other_event_ids.clone();
            let request =
                api::ReleaseSeasonRequest { event_id, idempotency_key, hold_id, other_event_ids, ..Default::default() };
            cx.call(request).await?;
        } else {
            cx.call(api::ReleaseHoldRequest { event_id, idempotency_key, hold_id, ..Default::default() }).await?;
        }
        Ok(())
    }
}

/// Reorders what was typed for the tickets `before`, so that it is parallel to those `after`.
fn follow_tickets<T: Default>(typed: &mut Vec<T>, before: &[Ticket], after: &[Ticket]) {
    if typed.is_empty() {
        return;
    }
    let mut previous: Vec<_> = before.iter().zip(std::mem::take(typed)).collect();
    for new in after {
        let at = previous.iter().position(|(old, _)| (old.section, old.seat) == (new.section, new.seat));
        typed.push(at.map(|at| previous.remove(at).1).unwrap_or_default());
    }
}

impl Basket {
    pub fn open(cx: &Context, token: &str) -> Result<Basket, Error> {
        let sealed = cx.unseal::<(Sealed, Vec<Appendix>)>(PURPOSE, token);
        let sealed = sealed.or_else(|_| cx.unseal::<Sealed>(PURPOSE, token).map(|it| (it, Vec::new())));
        let Ok(((mut first, others, answers, billing, opt_in), appendices)) = sealed else {
            return cx.unseal(PURPOSE, token);
        };
        (first.details.billing, first.details.opt_in) = (billing, opt_in);
        let parts = [first].into_iter().chain(others).zip(answers);
        let mut appendices = appendices.into_iter();
        let parts = parts.map(|(part, answers)| Basket { answers, ..part }.with(appendices.next().unwrap_or_default()));
        Basket::join(parts).ok_or(Error::BadLink)
    }

    pub(super) fn appendix(&self) -> Appendix {
        let amounts = self.tickets.iter().enumerate().filter_map(|(at, ticket)| Some((at, ticket.amount?)));
        Appendix {
            further_cards: self.further_cards.clone(),
            recipients: typed_recipient::for_link(&self.details.recipients),
            billing: self.details.billing.rest.clone(),
            amounts: amounts.collect(),
        }
    }

    pub(super) fn with(mut self, appendix: Appendix) -> Basket {
        (self.further_cards, self.details.recipients) = (appendix.further_cards, appendix.recipients);
        self.details.billing.rest = appendix.billing;
        for (at, amount) in appendix.amounts {
            if let Some(ticket) = self.tickets.get_mut(at) {
                ticket.amount = Some(amount);
            }
        }
        self
    }

    /// Returns the code of this part's voucher, or those of its gift cards.
    pub(super) fn paying_codes(&self) -> Vec<String> {
        let all = std::iter::once(&self.voucher).chain(&self.further_cards);
        Vec::from_iter(all.filter(|code| !code.is_empty()).cloned())
    }

    pub(super) fn set_paying_codes(&mut self, codes: impl IntoIterator<Item = String>) {
        let mut codes = codes.into_iter();
        self.voucher = codes.next().unwrap_or_default();
        self.further_cards = codes.collect();
    }

    /// Makes one basket of these parts, if there are any. They share the buyer's name, address and payment method.
    pub fn join(parts: impl IntoIterator<Item = Basket>) -> Option<Basket> {
        let mut parts = Vec::from_iter(parts);
        let typed = parts.iter().map(|it| &it.details).find(|it| !it.email.is_empty()).cloned();
        for (at, part) in parts.iter_mut().enumerate() {
            part.prefix = if at == 0 { String::new() } else { format!("part{at}-") };
            if let Some(Details { name, email, provider, billing, opt_in, .. }) = typed.clone() {
                (part.details.name, part.details.email, part.details.provider) = (name, email, provider);
                (part.details.billing, part.details.opt_in) = (billing, opt_in);
            }
        }
        let mut parts = parts.into_iter();
        let first = parts.next()?;
        Some(Basket { others: parts.collect(), ..first })
    }

    pub fn split(&self) -> Vec<Basket> {
        Vec::from_iter(self.parts().map(|part| Basket { others: Vec::new(), ..part.clone() }))
    }

    pub fn parts(&self) -> impl Iterator<Item = &Basket> {
        std::iter::once(self).chain(&self.others)
    }

    pub(crate) fn change_parts(&mut self, mut change: impl FnMut(&mut Basket)) {
        change(self);
        self.others.iter_mut().for_each(change);
    }

    pub fn contains(&self, id: &BasketId) -> bool {
        self.parts().any(|part| part.id == *id)
    }

    /// Returns this part's name for a form field, a button or an element.
    pub fn field(&self, name: &str) -> String {
        format!("{}{name}", self.prefix)
    }

    pub fn token(&self, cx: &Context) -> String {
        // A UUIDv7 starts with its creation time.
        let timestamp = self.id.hold.iter().take(6);
        let created_ms = timestamp.fold(0, |ms, byte| ms << 8 | u64::from(*byte));
        let expires_at_ms = self.reopened_ms.max(created_ms) + LIFETIME_MS;
        let events = self.parts().count();
        let answers = Vec::from_iter(self.parts().map(|part| part.answers.for_link(events)));
        let sealed = (self, &self.others, answers, &self.details.billing, &self.details.opt_in);
        let mut appendices = Vec::from_iter(self.parts().map(Basket::appendix));
        // The parts share the billing details, so the link has them once.
        for appendix in appendices.iter_mut().skip(1) {
            appendix.billing = BillingRest::default();
        }
        cx.seal_until(PURPOSE, &(sealed, appendices), expires_at_ms)
    }

    pub fn path(&self, cx: &Context) -> String {
        format!("/c/{}", self.token(cx))
    }

    /// Returns a link that only leads to the order. It has no personal data and never expires.
    pub(crate) fn permanent_path(&self, cx: &Context) -> String {
        let bare = Basket {
            id: self.id.clone(),
            browser: self.browser,
            group: self.group.clone(),
            registered: self.registered.as_ref().map(|_| Vec::new()),
            ..Basket::default()
        };
        format!("/c/{}", cx.seal(PURPOSE, &bare))
    }

    /// Returns the number of the buying group that this basket would start. It is never 0.
    pub(crate) fn own_group(&self, cx: &Context) -> u64 {
        let key = cx.derive_key(&self.id.hold, "group");
        // Put a 1 before the key's last six bytes, so that the number cannot be 0.
        key[10..].iter().fold(1, |number, byte| number << 8 | u64::from(*byte))
    }

    pub fn order_path(&self, cx: &Context, order_id: &[u8]) -> String {
        OrderLink::new(self.id.event_id, order_id, self.browser).path(cx)
    }

    pub(crate) fn update_from(&mut self, hold: &api::GetHoldResponse) {
        let prices = hold.price.iter().flat_map(|price| &price.tickets);
        let priced = hold.tickets.iter().zip(prices);
        let tickets = priced.map(|(ticket, price)| Ticket {
            section: ticket.section,
            seat: ticket.seat,
            ticket_type: price.ticket_type.clone(),
            // A season ticket has the list price of each of its dates.
            amount: (price.is_amount_chosen && !self.id.is_season()).then_some(price.list),
        });
        self.set_tickets(tickets.collect());
        self.codes.clone_from(&hold.codes);
        self.trip = hold.trip.clone().map(|trip| (trip.from_stop, trip.to_stop));
    }

    /// Keeps each typed holder and recipient with its ticket, because a hold sorts its tickets.
    fn set_tickets(&mut self, tickets: Vec<Ticket>) {
        if self.tickets != tickets && !self.tickets.is_empty() {
            follow_tickets(&mut self.details.holders, &self.tickets, &tickets);
            follow_tickets(&mut self.details.recipients, &self.tickets, &tickets);
        }
        self.tickets = tickets;
    }

    /// Identifies the tickets that a form showed, because its fields refer to them by position.
    pub fn fingerprint(&self) -> String {
        String::from_iter(self.parts().map(|it| fingerprint(&(&it.tickets, &it.trip))))
    }

    pub fn lines(&self) -> Vec<api::HoldLine> {
        use api::hold_line::Line;
        let groups = self
            .tickets
            .chunk_by(|a, b| (a.section, &a.ticket_type, a.amount) == (b.section, &b.ticket_type, b.amount));
        let line = |tickets: &[Ticket]| {
            let (section, count) = (tickets[0].section, tickets.len() as u32);
            let seats = tickets.iter().map(|ticket| Some(api::SeatRef { section, seat: ticket.seat? }));
            api::HoldLine {
                line: Some(match seats.collect::<Option<Vec<_>>>() {
                    Some(seats) => Line::Seats(api::ChosenSeats { seats, ..Default::default() }),
                    None => Line::GeneralAdmission(api::GeneralAdmission { section, quantity: count }),
                }),
                tickets: vec![api::TicketCount {
                    ticket_type: tickets[0].ticket_type.clone(),
                    count,
                    amount: tickets[0].amount,
                }],
            }
        };
        groups.map(line).collect()
    }

    pub fn trip(&self) -> Option<api::Trip> {
        self.trip.clone().map(|(from_stop, to_stop)| api::Trip { from_stop, to_stop })
    }

    pub(crate) fn change_request(&self, cx: &Context, by_post: bool) -> api::ChangeHoldRequest {
        api::ChangeHoldRequest {
            event_id: self.id.event_id,
            idempotency_key: cx.idempotency_key("change"),
            hold_id: self.id.hold_id(),
            lines: self.lines(),
            codes: self.codes.clone(),
            trip: self.trip(),
            by_post,
            ..Default::default()
        }
    }
}

pub fn fingerprint(contents: &impl std::fmt::Debug) -> String {
    hex::encode(&digest(&SHA256, format!("{contents:?}").as_bytes()).as_ref()[..8])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_are_compatible_with_release_0_3() {
        // Event 7 and the hold [9], with every other field empty.
        let released = [&[7_u8, 0, 1, 9][..], &[0; 29]].concat();
        assert!(postcard::from_bytes::<Sealed>(&released).is_err());
        let basket: Basket = postcard::from_bytes(&released).unwrap();
        assert!(basket.id == BasketId::new(7, &[9]));
        let sealed: Sealed = (basket.clone(), vec![basket], Vec::new(), Billing::default(), None);
        let bytes = postcard::to_vec(&sealed).unwrap();
        assert!(bytes.starts_with(&released));
    }

    #[test]
    fn names_stay_with_their_seats_when_a_seat_is_added_before_them() {
        let ticket = |seat| Ticket { section: 0, seat: Some(seat), ticket_type: String::new(), amount: None };
        let mut basket = Basket::default();
        basket.set_tickets([5, 6].map(ticket).into());
        basket.details.holders =
            ["Ada", "Bob"].map(|name| Holder { name: name.into(), document: String::new() }).into();
        basket.set_tickets([1, 5, 6].map(ticket).into());
        assert_eq!([0, 1, 2].map(|at| basket.details.holder(at).name), ["", "Ada", "Bob"]);
    }
}
