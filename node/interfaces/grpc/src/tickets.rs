//! `TicketsService`: tickets of paid orders, with their codes.

mod pass_service;
mod pass_updates;
mod passes;

use std::collections::BTreeMap;
use std::sync::Arc;

use onsale_auth::secret::random;
use onsale_core::ids::{ChannelId, IdempotencyKey, OrderId, PartnerId, SaleId, SeatRef};
use onsale_core::outcome::{SeatRun, SeatRuns};
use onsale_core::rejection::Rejection;
use onsale_core::ticket::TicketNumber;
use onsale_domain::Sale;
use onsale_domain::event::PriceWithList;
use onsale_domain::orders::TicketRecord;
use onsale_domain::orders::ticket_numbers::NumberEnding;
use onsale_domain::orders::vault::Envelope;
use onsale_domain::tickets::description::Description;
use onsale_engine::privacy::Decryptor;
use onsale_engine::routing::peer::{ReaderIdentity, is_rejected_with};
use onsale_engine::seat_names::SeatNames;
use onsale_proto::channel::v1::{
    GetTicketsRequest, GetTicketsResponse, OnlineAccess, ReissueTicketRequest, ReissueTicketResponse, RotatingCode,
    Ticket,
};
use onsale_tickets::rotating::PERIOD_S;
use onsale_tickets::{EventKey, TicketId, svg};
use tokio::time::Instant;
use tonic::{Request, Status};

use crate::inventory::{entry_period, stop_time_message, trip_message};
use crate::output::RENDER_MAX;
use crate::reads::{self, Consistency, Location};
use crate::sales::{Sales, linearizable, parse_id};
use crate::{CallCategory, Port, peer, status, unary};

/// Up to this many tickets are signed on the calling thread, because waking another would cost about as much.
const SIGNED_IN_PLACE_MAX: usize = 6;

/// An order's tickets, copied out of the sale so that their codes can be computed on another thread.
struct OrderTickets {
    tickets: Vec<Draft>,
    /// The encrypted names of the tickets' holders.
    holders: BTreeMap<TicketNumber, Arc<Envelope>>,
    priced: Option<PriceWithList>,
    secret: [u8; 32],
    is_rotating_only: bool,
    hides_given_codes: bool,
}

/// A ticket whose `message` has only its trip and times so far.
struct Draft {
    ticket: onsale_core::ticket::Ticket,
    record: TicketRecord,
    number_ending: NumberEnding,
    seats: Vec<SeatRef>,
    message: Ticket,
}

impl OrderTickets {
    fn read(sale: &Sale, id: OrderId, partner: PartnerId, is_own_shop: bool) -> Result<OrderTickets, Rejection> {
        crate::order_details::check_readable(sale, id, partner, is_own_shop)?;
        let secret = sale.ticket_secret().ok_or(Rejection::NoTicketSecret)?;
        let mut tickets = sale.tickets(id)?;
        if sale.kind().is_extra() {
            // Donations and goods admit nobody, so they have no code and no pass.
            tickets.clear();
        }
        let holder = |it: &onsale_core::ticket::Ticket| Some((it.number, sale.holder(it.number)?.clone()));
        let draft = |ticket: onsale_core::ticket::Ticket| {
            let section = ticket.place.section;
            let Description { kind, times, .. } = sale.describe(&ticket);
            let (gift_card_code, gift_card_value) = sale.sold_gift_card(&ticket).unwrap_or_default();
            Draft {
                record: sale.ticket_record(ticket.number).cloned().unwrap_or_default(),
                number_ending: sale.number_ending(ticket.number),
                seats: sale.places_of_ticket(&ticket),
                message: Ticket {
                    trip: ticket.trip.and_then(|trip| trip_message(sale, trip)),
                    slot_starts_ms: times.slot_starts_ms.unwrap_or(0),
                    departs_ms: times.departure.as_ref().map_or(0, |stop| stop.at_ms),
                    entry: entry_period(kind, times.validity()),
                    departure: times.departure.map(stop_time_message),
                    arrival: times.arrival.map(stop_time_message),
                    revision: sale.description_revision(),
                    has_calendar_id_by_end: times.has_id_by_end,
                    section: section.into(),
                    is_at_table: sale.inventory().tables.contains(&section),
                    is_undated: times.is_undated,
                    gift_card_code,
                    gift_card_value,
                    starts_ms: Some(times.starts_ms.unwrap_or(0)),
                    season_code: sale.shown_season_code(&ticket).unwrap_or_default(),
                    attendance: onsale_api::online::to_proto(sale.section_attendance(section)).into(),
                    online: sale
                        .online_access_of(&ticket)
                        .map(|it| OnlineAccess { url: it.url.clone(), note: it.note.clone() }),
                    ..Ticket::default()
                },
                ticket,
            }
        };
        Ok(OrderTickets {
            holders: tickets.iter().filter_map(holder).collect(),
            tickets: tickets.into_iter().map(draft).collect(),
            priced: sale.price_of_order(id),
            secret,
            is_rotating_only: sale.is_rotating_only(id),
            hides_given_codes: sale.options().hides_given_codes,
        })
    }
}

#[derive(Clone)]
pub struct Tickets {
    pub(crate) port: Port,
    names: SeatNames,
    pub(crate) sales: Sales,
}

impl Tickets {
    pub(crate) fn new(port: Port) -> Tickets {
        Tickets { sales: Sales::new(port.clone()), port, names: SeatNames::default() }
    }

    /// Reads an order's tickets from the sale's leader.
    async fn read(
        &self,
        message: &GetTicketsRequest,
        reader: ReaderIdentity,
        deadline: Instant,
    ) -> Result<GetTicketsResponse, Status> {
        let id = OrderId(parse_id("order_id", &message.order_id)?);
        let sale = SaleId(message.event_id);
        let replica = match reads::find_replica(&self.port, reader, sale, Consistency::Leader, deadline).await? {
            Location::Local(replica) => replica,
            Location::Remote(channel) => return peer::forward(channel, message.clone(), reader, deadline).await,
        };
        let (cluster, partner) = (self.port.router().cluster(), reader.partner);
        let is_own_shop = onsale_engine::shops::is_own_shop(cluster, partner);
        let read = replica.read(move |sale| OrderTickets::read(sale, id, partner, is_own_shop));
        let read = futures::future::try_join(read, replica.layout());
        let (order, layout) = reads::await_local(deadline, linearizable(&replica, read)).await?;
        let order = order.map_err(status::refused)?;
        let mut drafts = order.tickets;
        // `places` selects tickets by their one-based position in the order.
        if !message.places.is_empty() {
            let place = |draft: &Draft| u32::from(draft.ticket.number.place) + 1;
            let mut places: Vec<u32> = drafts.iter().map(place).collect();
            places.sort_unstable();
            let exists = |place: &u32| places.binary_search(place).is_ok();
            if !message.places.iter().all(exists) {
                return Err(status::refused(Rejection::UnknownTicket));
            }
            drafts.retain(|draft| message.places.contains(&place(draft)));
        }
        if message.draw && drafts.len() > RENDER_MAX {
            let reason = format!("is limited to {RENDER_MAX} tickets per call. Select tickets with the places field");
            return Err(status::bad_field("draw", reason));
        }
        let decryptor = Decryptor::unmasked(self.port.router().master_file(), sale);
        let mut holders = BTreeMap::new();
        for (number, envelope) in &order.holders {
            let person = decryptor.decrypt(Some(envelope));
            holders.insert(*number, person.map_err(status::refused)?.name);
        }
        self.add_seat_names(&layout, &mut drafts)?;
        let key = EventKey::new(sale, order.secret);
        let static_code = if order.is_rotating_only {
            StaticCode::Omitted
        } else if message.draw {
            StaticCode::WithSvg
        } else {
            StaticCode::Text
        };
        let (priced, hides_gifts) = (order.priced, order.hides_given_codes && message.places.is_empty());
        let complete = move |draft: Draft| {
            let holder = holders.remove(&draft.ticket.number).unwrap_or_default();
            let ticket = ticket_message(draft, holder, priced.as_ref(), &key, static_code);
            if ticket.is_given && hides_gifts { for_giver(ticket) } else { ticket }
        };
        let tickets = if message.draw || drafts.len() > SIGNED_IN_PLACE_MAX {
            run_blocking(move || Ok(drafts.into_iter().map(complete).collect())).await?
        } else {
            drafts.into_iter().map(complete).collect()
        };
        Ok(GetTicketsResponse { tickets })
    }

    fn add_seat_names(&self, layout: &bytes::Bytes, drafts: &mut [Draft]) -> Result<(), Status> {
        for draft in drafts {
            for place in &draft.seats {
                let run = SeatRun { section: place.section, count: 1, first: place.seat };
                let mut names =
                    self.names.of_shared(layout, &SeatRuns::One(run)).map_err(status::unreadable_seat_map)?;
                let name = names.pop().unwrap_or_default();
                // A ticket can span several seats. The first goes into `seat`, and the others into `also`.
                match draft.message.seat {
                    None => draft.message.seat = Some(name),
                    Some(_) => draft.message.also.push(name),
                }
            }
        }
        Ok(())
    }

    /// Creates the secret from which all the event's ticket codes are derived. If two calls race, the first one wins.
    pub(crate) async fn make_secret(&self, event_id: SaleId, deadline: Instant) -> Result<(), Status> {
        let Port::Partners(partners) = &self.port else {
            return Err(status::refused(Rejection::NoTicketSecret));
        };
        // 32 bytes for the secret, and 10 for the idempotency key.
        let random: [u8; 42] = random().map_err(status::internal_error)?;
        let (secret, rest) = random.split_at(32);
        let key = uuid::Builder::from_unix_timestamp_millis(
            partners.clock.confirmed_ms(),
            rest.try_into().unwrap_or(&[0; 10]),
        );
        let request = onsale_domain::command::Request {
            // Zero means that the command comes from the node itself, not from a partner.
            partner: PartnerId(0),
            channel: ChannelId(0),
            key: IdempotencyKey(key.into_uuid().as_u128()),
            hash: 0,
            command: onsale_domain::command::Command::SetTicketSecret { secret: secret.try_into().unwrap_or_default() },
        };
        unary::submit_command(partners, event_id, &request, deadline).await.map(drop)
    }
}

/// Keeps signatures and images off the threads that serve sales.
async fn run_blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, Status> + Send + 'static,
) -> Result<T, Status> {
    tokio::task::spawn_blocking(work).await.map_err(status::internal_error)?
}

/// Removes every code that grants entry. A shop shows the whole order to its buyer, who has given this ticket away.
fn for_giver(mut ticket: Ticket) -> Ticket {
    let Ticket { code, drawn, typed_number, season_code, gift_card_code, medium, .. } = &mut ticket;
    for secret in [code, drawn, typed_number, season_code, gift_card_code, medium] {
        secret.clear();
    }
    Ticket { rotating: None, online: None, ..ticket }
}

/// The form in which a response has a ticket's static code, as opposed to its rotating one.
#[derive(Clone, Copy, PartialEq)]
enum StaticCode {
    Omitted,
    Text,
    WithSvg,
}

fn ticket_message(
    draft: Draft,
    holder: String,
    priced: Option<&PriceWithList>,
    key: &EventKey,
    static_code: StaticCode,
) -> Ticket {
    let (ticket, record) = (&draft.ticket, draft.record);
    let id = TicketId::from(ticket);
    let kind = ticket.kind.unwrap_or(0);
    let ticket_type = priced.and_then(|priced| priced.price_list.list.types.get(usize::from(kind)));
    let code = if static_code == StaticCode::Omitted { String::new() } else { key.code(id, kind) };
    let rotating = key.rotating(id);
    let without_codes = Ticket {
        number: TicketId::short(ticket.number),
        typed_number: TicketId::current_number(key.event_id(), ticket.number, ticket.order, draft.number_ending),
        ticket_type: ticket_type.map_or_else(String::new, |kind| kind.id.clone()),
        ticket_type_name: ticket_type.map_or_else(String::new, |kind| {
            let names = kind.names.iter();
            // Prefer an English name, then one without a language.
            let best = names.min_by_key(|(tag, _)| (!tag.starts_with("en"), !tag.is_empty()));
            best.map_or(&kind.id, |(_, name)| name).clone()
        }),
        ticket_type_names: ticket_type.map(|kind| kind.names.iter().cloned().collect()).unwrap_or_default(),
        is_given: record.is_given,
        generation: ticket.generation.into(),
        has_entered: record.has_entered(),
        holder,
        medium: record.medium,
        offered_at: record.offer.map(|offer| offer.price),
        ..draft.message
    };
    // A ticket on resale gets no codes, because an offline scanner would accept them as newer than its own data.
    if without_codes.offered_at.is_some() {
        return without_codes;
    }
    Ticket {
        drawn: if static_code == StaticCode::WithSvg { svg(&code).unwrap_or_default() } else { String::new() },
        code,
        rotating: Some(RotatingCode {
            value_pattern: rotating.pattern,
            key: hex::encode(rotating.key),
            period_ms: (PERIOD_S * 1_000) as u32,
        }),
        ..without_codes
    }
}

impl Tickets {
    pub async fn get_tickets(&self, request: Request<GetTicketsRequest>) -> Result<GetTicketsResponse, Status> {
        let (reader, deadline) = reads::admit(&self.port, CallCategory::Selling, &request)?;
        let message = request.into_inner();
        match self.read(&message, reader, deadline).await {
            // An event gets its ticket secret when its tickets are first read.
            Err(error) if is_rejected_with(&error, Rejection::NoTicketSecret) => {
                self.make_secret(SaleId(message.event_id), deadline).await?;
                self.read(&message, reader, deadline).await
            }
            read => read,
        }
    }

    pub async fn reissue_ticket(
        &self,
        request: Request<ReissueTicketRequest>,
    ) -> Result<ReissueTicketResponse, Status> {
        let log_index = self.sales.execute_referenced(request).await?.log_index;
        Ok(ReissueTicketResponse { log_index })
    }
}
