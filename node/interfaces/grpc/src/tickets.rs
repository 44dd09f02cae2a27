//! `TicketsService`: tickets of paid orders, with their codes.

mod passes;

use actors::SaleHandle;
use domain::Ticket as Kept;
use domain::ids::{ChannelId, IdempotencyKey, OrderId, PartnerId, SaleId, SeatRef};
use domain::outcome::{SeatRun, SeatRuns};
use domain::rejection::Rejection;
use domain::sale::Priced;
use onsale_auth::secret::random;
use onsale_engine::input::Violations;
use onsale_engine::privacy::Decryptor;
use onsale_engine::routing::peer::Reader;
use onsale_engine::routing::peer::is_rejected_with;
use onsale_engine::routing::peer::passed_on;
use onsale_engine::seat_names::SeatNames;
use proto::channel::v1::tickets_service_client::TicketsServiceClient;
use proto::channel::v1::tickets_service_server::TicketsService;
use proto::channel::v1::{
    BuyTicketsRequest, BuyTicketsResponse, GetApplePassRequest, GetApplePassResponse,
    GetGooglePassRequest, GetGooglePassResponse, GetTicketsRequest, GetTicketsResponse,
    ReissueTicketRequest, ReissueTicketResponse, RotatingCode, Ticket,
};
use tickets::rotating::PERIOD_S;
use tickets::{EventKey, TicketId, svg};
use tokio::time::Instant;
use tonic::{Request, Response, Status};

use crate::inventory::{entry_period, trip_message};
use crate::output::DRAWN_MAX;
use crate::reads::{self, Consistency, Location};
use crate::sales::{Sales, proved, read_id};
use crate::{Entrance, Lane, buying, status, unary};

#[derive(Clone)]
pub struct Tickets {
    entrance: Entrance,
    names: SeatNames,
    sales: Sales,
}

impl Tickets {
    pub(crate) fn new(entrance: Entrance) -> Tickets {
        Tickets {
            sales: Sales::new(entrance.clone()),
            entrance,
            names: SeatNames::default(),
        }
    }

    /// Reads the tickets where the sale's leader is.
    async fn read(
        &self,
        message: &GetTicketsRequest,
        reader: Reader,
        until: Instant,
    ) -> Result<GetTicketsResponse, Status> {
        let id = OrderId(read_id("order_id", &message.order_id)?);
        let sale = SaleId(message.event_id);
        let replica =
            match reads::find(&self.entrance, reader, sale, Consistency::Leaders, until).await? {
                Location::Here(replica) => replica,
                Location::There(channel) => {
                    let request = passed_on(message.clone(), reader, Some(until));
                    let mut client = TicketsServiceClient::new(channel);
                    let told = reads::told_in_time(until, client.get_tickets(request)).await;
                    return told.map(Response::into_inner);
                }
            };
        let read = replica.read(move |sale| {
            let partner = sale.order(id).map(|order| order.partner);
            match partner {
                None => Err(Rejection::UnknownOrder),
                Some(partner) if partner != reader.partner => Err(Rejection::OrderOfAnotherPartner),
                Some(_) => {
                    let secret = sale.ticket_secret().ok_or(Rejection::NoTicketSecret)?;
                    let kept = sale.tickets(id)?;
                    let stubs = kept.iter().filter_map(|ticket| {
                        let holder = sale.holder(ticket.number).cloned();
                        Some((ticket.number, (sale.stub(ticket.number)?.clone(), holder)))
                    });
                    let stubs: std::collections::BTreeMap<_, _> = stubs.collect();
                    let further = kept.iter().map(|ticket| {
                        let trip = ticket.trip.and_then(|trip| trip_message(sale, trip));
                        let mut slots = sale.inventory().slots.iter();
                        let slot = slots.find(|slot| slot.section == ticket.place.section);
                        let when = (
                            trip,
                            slot.map_or(0, |slot| slot.starts_ms),
                            sale.departs_ms(ticket.place.section).unwrap_or(0),
                            entry_period(sale, ticket.place.section, sale.bearer(ticket).kind),
                        );
                        (ticket.number, (sale.places_of_ticket(ticket), when))
                    });
                    let further: std::collections::BTreeMap<_, _> = further.collect();
                    Ok((
                        kept,
                        (stubs, further),
                        sale.price_of_order(id),
                        (secret, sale.is_rotating_only(id)),
                    ))
                }
            }
        });
        let read = reads::in_time(until, proved(&replica, read)).await?;
        let (mut kept, (stubs, mut further), priced, (secret, is_rotating_only)) =
            read.map_err(|why| status::rejected(why, 0))?;
        if !message.places.is_empty() {
            let places: Vec<u32> = kept
                .iter()
                .map(|ticket| u32::from(ticket.number.place) + 1)
                .collect();
            if !message
                .places
                .iter()
                .all(|place| places.binary_search(place).is_ok())
            {
                return Err(status::rejected(Rejection::UnknownTicket, 0));
            }
            kept.retain(|ticket| {
                let place = u32::from(ticket.number.place) + 1;
                message.places.contains(&place)
            });
        }
        let draws = message.draw;
        if draws && kept.len() > DRAWN_MAX {
            let mut violations = Violations::default();
            let what = format!(
                "is limited to {DRAWN_MAX} tickets per call. Select tickets with the places \
                 field"
            );
            violations.add("draw", what);
            return Err(violations.none(()).err().map_or_else(
                || status::internal("internal error: the call was rejected without a reason"),
                status::bad_request,
            ));
        }
        let sight = Decryptor::clear(self.entrance.router().master_file(), message.event_id);
        let named = stubs.into_iter().map(|(number, (stub, holder))| {
            Ok((number, (stub, sight.open(holder.as_ref())?.name)))
        });
        let named: Result<std::collections::BTreeMap<_, _>, _> = named.collect();
        let mut stubs = named.map_err(|why| status::rejected(why, 0))?;
        let key = EventKey::new(message.event_id, secret);
        let further = kept
            .iter()
            .filter_map(|ticket| further.remove(&ticket.number));
        let (places, whens): (Vec<_>, Vec<_>) = further.unzip();
        let seats = self.seats(&replica, &places, until).await?;
        let code = move || {
            let tickets = kept.iter().zip(seats).zip(whens).map(
                |((ticket, seats), (trip, slot_starts_ms, departs_ms, entry))| Ticket {
                    entry,
                    seat: seats.first().cloned(),
                    also: seats.into_iter().skip(1).collect(),
                    trip,
                    slot_starts_ms,
                    departs_ms,
                    ..coded(
                        ticket,
                        stubs.remove(&ticket.number).unwrap_or_default(),
                        priced.as_ref(),
                        &key,
                        (!is_rotating_only).then_some(draws),
                    )
                },
            );
            tickets.collect()
        };
        let tickets = tokio::task::spawn_blocking(code).await;
        let tickets = tickets.map_err(|fault| status::internal(&fault.to_string()))?;
        Ok(GetTicketsResponse { tickets })
    }

    async fn seats(
        &self,
        replica: &SaleHandle,
        tickets: &[Vec<SeatRef>],
        until: Instant,
    ) -> Result<Vec<Vec<proto::channel::v1::NamedSeats>>, Status> {
        let layout = reads::in_time(until, replica.layout()).await?;
        let name = |place: &SeatRef| {
            let run = SeatRun {
                section: place.section,
                count: 1,
                first: place.seat,
            };
            let names = self.names.of(&layout, &SeatRuns::One(run));
            let unreadable =
                |fault| status::internal(&format!("cannot read the event's seat map: {fault}"));
            Ok(names.map_err(unreadable)?.pop().unwrap_or_default())
        };
        (tickets
            .iter()
            .map(|places| places.iter().map(name).collect()))
        .collect()
    }

    /// Gives the event the secret that all its codes are computed from. Whoever comes second changes nothing.
    async fn make_secret(&self, event_id: u64, until: Instant) -> Result<(), Status> {
        let Entrance::Partners(partners) = &self.entrance else {
            return Err(status::rejected(Rejection::NoTicketSecret, 0));
        };
        let random: [u8; 42] = random().map_err(|fault| status::internal(&fault.to_string()))?;
        let (secret, rest) = random.split_at(32);
        let key = uuid::Builder::from_unix_timestamp_millis(
            partners.wall.confirmed_ms(),
            rest.try_into().unwrap_or(&[0; 10]),
        );
        let request = domain::command::Request {
            partner: PartnerId(0),
            channel: ChannelId(0),
            key: IdempotencyKey(key.into_uuid().as_u128()),
            hash: 0,
            command: domain::command::Command::SetTicketSecret {
                secret: secret.try_into().unwrap_or_default(),
            },
        };
        let mut record = Vec::new();
        let made = actors::codec::record::encode(&request, &mut record);
        made.map_err(|fault| status::internal(&fault.to_string()))?;
        let needed = request.command.level();
        if needed > partners.router.log_level() {
            return Err(status::upgrade_unfinished(needed));
        }
        let sale = SaleId(event_id);
        let answer = unary::ask(&partners.gateway, sale, record, until, None).await;
        status::of_answer(answer, partners.wall.now_ms()).map(|_| ())
    }
}

/// `draws` is `None` for a ticket without a static code.
fn coded(
    ticket: &Kept,
    (stub, holder): (domain::after_sale::TicketRecord, String),
    priced: Option<&Priced>,
    key: &EventKey,
    draws: Option<bool>,
) -> Ticket {
    let id = TicketId::from(ticket);
    let kind = ticket.kind.unwrap_or(0);
    let types = priced.map(|priced| &priced.by.list.types);
    let code = draws.map(|_| key.code(id, kind)).unwrap_or_default();
    let rotating = key.rotating(id);
    let bare = Ticket {
        number: TicketId::short(ticket.number),
        typed_number: TicketId::typed(key.event_id(), ticket.number, ticket.order),
        ticket_type: types
            .and_then(|types| types.get(usize::from(kind)))
            .map_or_else(String::new, |kind| kind.id.clone()),
        ticket_type_name: types
            .and_then(|types| types.get(usize::from(kind)))
            .map_or_else(String::new, |kind| {
                let names = kind.names.iter();
                let best = names.min_by_key(|(tag, _)| (!tag.starts_with("en"), !tag.is_empty()));
                best.map_or(&kind.id, |(_, name)| name).clone()
            }),
        ticket_type_names: types
            .and_then(|types| types.get(usize::from(kind)))
            .map(|kind| kind.names.iter().cloned().collect())
            .unwrap_or_default(),
        is_given: stub.is_given,
        generation: ticket.generation.into(),
        has_entered: stub.has_entered(),
        holder,
        medium: stub.medium,
        offered_at: stub.offer.map(|offer| offer.price),
        ..Ticket::default()
    };
    // A gate without a network would take the code for one that is newer than its kit.
    if bare.offered_at.is_some() {
        return bare;
    }
    Ticket {
        drawn: match draws {
            Some(true) => svg(&code).unwrap_or_default(),
            Some(false) | None => String::new(),
        },
        code,
        rotating: Some(RotatingCode {
            value_pattern: rotating.pattern,
            key: hex::encode(rotating.key),
            period_ms: (PERIOD_S * 1_000) as u32,
        }),
        ..bare
    }
}

#[tonic::async_trait]
impl TicketsService for Tickets {
    async fn get_tickets(
        &self,
        request: Request<GetTicketsRequest>,
    ) -> Result<Response<GetTicketsResponse>, Status> {
        let (reader, until) = reads::read(&self.entrance, Lane::Selling, &request)?;
        let message = request.into_inner();
        match self.read(&message, reader, until).await {
            Err(refused) if is_rejected_with(&refused, Rejection::NoTicketSecret) => {
                self.make_secret(message.event_id, until).await?;
                self.read(&message, reader, until).await
            }
            read => read,
        }
        .map(Response::new)
    }

    async fn buy_tickets(
        &self,
        request: Request<BuyTicketsRequest>,
    ) -> Result<Response<BuyTicketsResponse>, Status> {
        let tickets = |order| async move {
            let told = self.get_tickets(order).await?;
            Ok(told.into_inner().tickets)
        };
        buying::buy(&self.sales, request, tickets).await
    }

    async fn get_google_pass(
        &self,
        request: Request<GetGooglePassRequest>,
    ) -> Result<Response<GetGooglePassResponse>, Status> {
        self.google_pass(request).await.map(Response::new)
    }

    async fn get_apple_pass(
        &self,
        request: Request<GetApplePassRequest>,
    ) -> Result<Response<GetApplePassResponse>, Status> {
        self.apple_pass(request).await.map(Response::new)
    }

    async fn reissue_ticket(
        &self,
        request: Request<ReissueTicketRequest>,
    ) -> Result<Response<ReissueTicketResponse>, Status> {
        let (_, log_index, _) = self.sales.decide(request).await?;
        Ok(Response::new(ReissueTicketResponse { log_index }))
    }
}
