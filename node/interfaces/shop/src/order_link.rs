//! The links to an order and to one ticket, and what each allows its holder to do.
//!
//! Each link is a *sealed* (encrypted and authenticated) token. A ticket's *place* is its position in the order, and
//! its *generation* rises whenever it gets a new code. An *erasure* deletes the buyer's personal data.

use serde::{Deserialize, Serialize};

use crate::prelude::*;
use crate::sign_in;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OrderLink {
    pub event_id: u64,
    pub order_id: [u8; 16],
    /// The start of the owner's buyer cookie.
    browser: Option<[u8; 8]>,
    /// The number of times that the email address was changed. The order's contact has the newest link.
    revision: u32,
}

/// A link to one ticket. It stops working when the ticket is reissued, unless it belongs to a gift's recipient.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub struct TicketLink {
    pub event_id: u64,
    pub order_id: [u8; 16],
    pub place: u32,
    pub generation: u32,
}

/// A link that only leads to an online event, so that it can go into a calendar. It works while one of its tickets is
/// valid and has not been given a new code.
#[derive(Serialize, Deserialize)]
pub struct JoinLink {
    pub event_id: u64,
    pub order_id: [u8; 16],
    /// The place and the generation of each ticket.
    pub tickets: Vec<(u32, u32)>,
}

/// Replaces the link stored for a gift's recipient, whose sealing secret may have been retired. It also decodes as a
/// `TicketLink`.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub struct GiftLink {
    ticket: TicketLink,
    /// A hash of the stored token.
    stored: [u8; 16],
}

/// An order as the holder of its link may see it.
pub struct Order {
    pub link: OrderLink,
    pub order: api::GetOrderResponse,
    pub details: api::GetOrderDetailsResponse,
    /// Empty after an erasure.
    pub contact: api::Contact,
    /// Tickets that were given away have no codes.
    pub tickets: Vec<api::Ticket>,
    /// The visitor is signed in with the order's address, or uses the browser that bought it.
    pub is_owner: bool,
}

impl OrderLink {
    /// `browser` is the buyer cookie, or zeros if no browser owns the order.
    pub fn new(event_id: u64, order_id: &[u8], browser: [u8; 16]) -> OrderLink {
        OrderLink {
            event_id,
            order_id: order_id.try_into().unwrap_or_default(),
            browser: browser.first_chunk().copied().filter(|start| *start != [0; 8]),
            revision: 0,
        }
    }

    /// Returns a link for the order's present address, which no browser owns.
    pub(crate) fn emailed(event_id: u64, order_id: &[u8], email_changes: u32) -> OrderLink {
        OrderLink { revision: email_changes, ..OrderLink::new(event_id, order_id, [0; 16]) }
    }

    pub fn from_path(cx: &Context) -> Result<OrderLink, Error> {
        OrderLink::read(cx, cx.param("token"))
    }

    /// Reads a token, or a URL that ends with one.
    pub fn read(cx: &Context, url: &str) -> Result<OrderLink, Error> {
        cx.unseal("order", last_segment(url))
    }

    /// Returns the path without a language.
    pub fn path(&self, cx: &Context) -> String {
        format!("/o/{}", cx.seal("order", self))
    }

    pub fn id(&self) -> Bytes {
        Bytes::copy_from_slice(&self.order_id)
    }

    /// Returns the link to another order of the same purchase, with the same rights.
    pub fn related(&self, event_id: u64, order_id: &[u8]) -> OrderLink {
        OrderLink { event_id, order_id: order_id.try_into().unwrap_or_default(), ..*self }
    }

    /// Returns a link that invalidates all earlier ones once it is stored in the order's contact.
    pub fn replacement(&self, browser: [u8; 16], email_changes: u32) -> OrderLink {
        OrderLink {
            revision: self.revision.max(email_changes) + 1,
            ..OrderLink::new(self.event_id, &self.order_id, browser)
        }
    }

    /// Refuses a link that a change of address has replaced. Returns the current link, and whether the visitor owns it.
    pub(crate) fn authorise(
        self,
        cx: &Context,
        contact: &api::Contact,
        email_changes: u32,
    ) -> Result<(OrderLink, bool), Error> {
        // Changing the email address stores a replacement link in the contact. `newest` is that link, if the visitor
        // presented a different one. Only the owner may still use a replaced link.
        let newest = OrderLink::read(cx, &contact.order_url)
            .ok()
            .map(|newest| newest.related(self.event_id, &self.order_id))
            .filter(|newest| newest.revision > 0 && *newest != self);
        let link = newest.unwrap_or(self);
        // When staff change the email address, no replacement link is stored, so only a sign-in opens the order.
        let needs_sign_in = link.revision < email_changes;
        let is_owner = (link.belongs_to_browser(cx) && !needs_sign_in) || sign_in::has_verified(cx, &contact.mail);
        // Old links stay invalid after an erasure: it removes `newest`, but `email_changes` still requires a sign-in.
        if (needs_sign_in || newest.is_some()) && !is_owner {
            return Err(cx.invalid("orders.replaced_link"));
        }
        Ok((link, is_owner))
    }

    /// Returns whether a change of address has made this link.
    pub(crate) fn is_replacement(&self) -> bool {
        self.revision > 0
    }

    pub(crate) fn belongs_to_browser(&self, cx: &Context) -> bool {
        self.browser.zip(cx.buyer_cookie()).is_some_and(|(start, cookie)| cookie.starts_with(&start))
    }

    /// Returns a buyer cookie from which `new` makes links with the same owner.
    pub fn browser(&self, cx: &Context) -> [u8; 16] {
        let mut cookie = cx.buyer_cookie().unwrap_or_default();
        cookie[..8].copy_from_slice(&self.browser.unwrap_or_default());
        cookie
    }

    pub async fn payment(&self, cx: &Context) -> Result<api::Payment, Refusal> {
        let request = api::GetPaymentRequest { event_id: self.event_id, order_id: self.id() };
        Ok(cx.call(request).await?.payment.unwrap_or_default())
    }

    pub fn ticket(&self, ticket: &api::Ticket) -> TicketLink {
        TicketLink {
            event_id: self.event_id,
            order_id: self.order_id,
            place: ticket_position(ticket),
            generation: ticket.generation,
        }
    }
}

impl TicketLink {
    pub fn read(cx: &Context) -> Result<TicketLink, Error> {
        cx.unseal("ticket", cx.param("token"))
    }

    pub fn path(&self, cx: &Context) -> String {
        format!("/t/{}", cx.seal("ticket", self))
    }
}

impl JoinLink {
    pub(crate) const PURPOSE: &'static str = "join";
    /// Keeps the link short.
    const TICKETS_MAX: usize = 10;

    /// Returns `None` without tickets.
    pub fn new(event_id: u64, order_id: [u8; 16], tickets: impl IntoIterator<Item = (u32, u32)>) -> Option<JoinLink> {
        let tickets = Vec::from_iter(tickets.into_iter().take(JoinLink::TICKETS_MAX));
        (!tickets.is_empty()).then_some(JoinLink { event_id, order_id, tickets })
    }

    /// Returns the link for those of an order's tickets that can join now.
    pub(crate) fn of_tickets(event_id: u64, order_id: &[u8], tickets: &[api::Ticket]) -> Option<JoinLink> {
        let online = tickets.iter().filter(|it| it.online.is_some());
        JoinLink::new(event_id, order_id.try_into().ok()?, online.map(|it| (ticket_position(it), it.generation)))
    }

    pub fn path(&self, cx: &Context) -> String {
        format!("/j/{}", cx.seal(JoinLink::PURPOSE, self))
    }
}

impl GiftLink {
    pub fn new(event_id: u64, order_id: &[u8], place: u32, stored_url: &str) -> GiftLink {
        GiftLink {
            ticket: TicketLink {
                event_id,
                order_id: order_id.try_into().unwrap_or_default(),
                place,
                // No ticket has this generation. The link is valid only while `stored` matches the recipient's link, so
                // it stops working when the gift is passed on.
                generation: u32::MAX,
            },
            stored: GiftLink::hash(stored_url),
        }
    }

    /// Returns the path of a gift: its stored link if that can still be unsealed, or else this replacement.
    pub fn path(&self, cx: &Context, stored_url: &str) -> String {
        let token = last_segment(stored_url);
        if cx.unseal::<TicketLink>("ticket", token).is_ok() {
            format!("/t/{token}")
        } else {
            format!("/t/{}", cx.seal("ticket", self))
        }
    }

    /// Returns the link of an invitation's ticket once it is accepted. It names the code, so it outlives an erasure.
    pub fn accepted(&self, order_id: &[u8], ticket: &api::Ticket) -> GiftLink {
        let ticket = TicketLink {
            event_id: self.ticket.event_id,
            order_id: order_id.try_into().unwrap_or_default(),
            place: ticket_position(ticket),
            generation: ticket.generation + 1,
        };
        GiftLink { ticket, ..*self }
    }

    /// Returns whether this is the invitation from which the stored link was made.
    pub(crate) fn was_accepted_as(&self, cx: &Context, stored_url: &str) -> bool {
        let accepted = cx.unseal::<GiftLink>("ticket", last_segment(stored_url));
        accepted.is_ok_and(|link| link.stored == self.stored)
    }

    pub fn replaces(&self, stored_url: &str) -> bool {
        !last_segment(stored_url).is_empty() && self.stored == GiftLink::hash(stored_url)
    }

    fn hash(url: &str) -> [u8; 16] {
        let hash = ring::digest::digest(&ring::digest::SHA256, last_segment(url).as_bytes());
        std::array::from_fn(|at| hash.as_ref()[at])
    }
}

impl Order {
    pub async fn open(cx: &Context) -> Result<Order, Error> {
        let presented = OrderLink::from_path(cx)?;
        let (event_id, order_id) = (presented.event_id, presented.id());
        let request = api::GetOrderDetailsRequest { event_id, order_id, with_actions: true };
        let tickets = tickets(cx, event_id, presented.id(), Vec::new());
        let (details, tickets) = futures::future::join(cx.call(request), tickets).await;
        let details = details?;
        let contact = details.contact.clone().unwrap_or_default();
        let (link, is_owner) = presented.authorise(cx, &contact, details.email_changes)?;
        let tickets = tickets?;
        Ok(Order { link, order: details.order.clone().unwrap_or_default(), details, contact, tickets, is_owner })
    }

    /// Reads only the contact, which is all that an order has while its payment is awaited. The second value is whether
    /// it was reported as somebody else's.
    pub(crate) async fn open_contact(cx: &Context, presented: OrderLink) -> Result<(Order, bool), Error> {
        let request = api::GetContactRequest { event_id: presented.event_id, order_id: presented.id() };
        let found = cx.call(request).await?;
        let contact = found.contact.unwrap_or_default();
        let (link, is_owner) = presented.authorise(cx, &contact, found.email_changes)?;
        let order = Order {
            link,
            order: Default::default(),
            details: api::GetOrderDetailsResponse { email_changes: found.email_changes, ..Default::default() },
            contact,
            tickets: Vec::new(),
            is_owner,
        };
        Ok((order, found.is_disowned))
    }

    /// Returns the redirect to the sign-in page, unless the visitor is the owner.
    pub(crate) fn require_owner(&self, cx: &Context) -> Option<Response> {
        let next =
            if cx.is_post() { cx.url(self.link.path(cx)) } else { format!("{}?{}", cx.path(), cx.query_string()) };
        let next = next.trim_end_matches('?');
        (!self.is_owner).then(|| Response::redirect(&sign_in::buyer_url(cx, next, self.link.event_id)))
    }

    pub fn ticket(&self, wanted: u32) -> Option<&api::Ticket> {
        self.tickets.iter().find(|ticket| ticket_position(ticket) == wanted)
    }

    pub fn actions(&self, place: u32) -> api::TicketActions {
        let actions = self.details.tickets.iter().find(|ticket| ticket.place == place);
        actions.cloned().unwrap_or_default()
    }

    pub fn money(&self, cx: &Context, amount: i64) -> String {
        let price = self.order.price.as_ref();
        price.map(|price| cx.money(amount, &price.currency, price.decimals)).unwrap_or_default()
    }
}

/// Returns the tickets at these places, or all if `places` is empty. Returns none if they have left the order.
pub async fn tickets(
    cx: &Context,
    event_id: u64,
    order_id: Bytes,
    places: Vec<u32>,
) -> Result<Vec<api::Ticket>, Error> {
    let is_whole_order = places.is_empty();
    let request = api::GetTicketsRequest { event_id, order_id, places, draw: false };
    let mut tickets = match cx.call(request).await {
        Err(refusal) if refusal.is("ORDER_CANCELLED") || refusal.is("UNKNOWN_TICKET") => Vec::new(),
        response => response?.tickets,
    };
    // An event with `giver_sees_codes` returns these for other partners' sake.
    for gift in tickets.iter_mut().filter(|ticket| is_whole_order && ticket.is_given) {
        (gift.code, gift.rotating, gift.online) = (String::new(), None, None);
        gift.typed_number.clear();
        gift.season_code.clear();
    }
    Ok(tickets)
}

pub(crate) fn last_segment(url: &str) -> &str {
    url.rsplit('/').next().unwrap_or_default()
}

/// Returns a ticket's position in its order, counted from 1.
pub(crate) fn ticket_position(ticket: &api::Ticket) -> u32 {
    ticket.number.split_once('-').and_then(|(_, place)| place.parse().ok()).unwrap_or(0)
}

/// Names a ticket's seat in the visitor's language, after its trip if it has one.
pub(crate) fn ticket_title(cx: &Context, event: &api::Event, ticket: &api::Ticket) -> String {
    let mut seat = ticket.seat.clone().unwrap_or_default();
    if let Some(last) = ticket.also.last().filter(|_| ticket.trip.is_some()) {
        seat.extend_to(last);
    }
    cx.seats(event, &seat, ticket.is_at_table)
}

/// Returns whether a transfer's seats were released before any statement showed its money.
pub(crate) fn is_lapsed_transfer(payment: &api::Payment) -> bool {
    payment.state() == api::PaymentState::Closing && payment.transfer.as_ref().is_some_and(|it| it.received == 0)
}

pub(crate) fn seat_name(
    cx: &Context,
    event: &api::Event,
    plan: &crate::plan::Plan,
    trip: Option<&(String, String)>,
    seat: api::SeatRef,
) -> String {
    let mut name = plan.seat_labels(seat);
    // On a trip, a section is one coach on one leg. Show the coach and the whole trip instead.
    if let Some(((from, to), leg)) = trip.zip(name.leg.as_mut()) {
        leg.from_stop.clone_from(from);
        leg.to_stop.clone_from(to);
        name.section = leg.name();
    }
    cx.seats(event, &name, plan.is_table(seat))
}
