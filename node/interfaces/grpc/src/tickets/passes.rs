//! Tickets as passes for Google Wallet and Apple Wallet. The node that is called reads the ticket as
//! `GetTickets` does, and makes the pass with its own settings.

use std::sync::Arc;

use bytes::Bytes;
use futures::FutureExt as _;
use onsale_api::time_zone::Zone;
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::rejection::Rejection;
use onsale_domain::command::{CommandKind, Service};
use onsale_domain::orders::saved_passes::{Keeper, PassId, Wallet};
use onsale_domain::tickets::passes::{DevicePasses, GetDevicePasses};
use onsale_engine::exchanges;
use onsale_engine::notifier::Notifier;
use onsale_engine::performance::Performance;
use onsale_engine::profile::Profile;
use onsale_engine::routing::{EventEntry, Router};
use onsale_engine::wallets::{SignError, Signer};
use onsale_proto::channel::v1::{
    FailureReason, GetApplePassRequest, GetApplePassResponse, GetGooglePassRequest, GetGooglePassResponse,
    GetTicketsRequest, StopTime, Ticket,
};
use onsale_tickets::wallet::apple::WebService;
use onsale_tickets::wallet::{Arrival, Lifetime, PassContent, Seat, Style, apple, google, serial};
use onsale_tickets::{EventKey, TicketId};
use onsale_units::color::Brand;
use onsale_units::visit::TicketTimes;
use tokio::time::Instant;
use tonic::{Request, Status};

use super::{Tickets, run_blocking};
use crate::privacy::SubjectCall;
use crate::sales::parse_id;
use crate::{Partners, status};

const HOUR_MS: i64 = 3_600_000;
/// A ticket that admits for longer than this after its start would expire too early in a wallet.
const SHORT_MAX_MS: i64 = 12 * HOUR_MS;
/// How long such a pass outlasts its ticket, for an event that overruns and for a late train.
const GRACE_MS: i64 = 24 * HOUR_MS;
const LANGUAGE_BYTES_MAX: usize = 35;
const URL_BYTES_MAX: usize = 400;

impl Tickets {
    pub async fn get_google_pass(
        &self,
        request: Request<GetGooglePassRequest>,
    ) -> Result<GetGooglePassResponse, Status> {
        let partners = self.port.partners()?;
        let wallets = Arc::clone(&partners.config.wallets);
        let message = request.get_ref().clone();
        let call = SubjectCall::new(partners, partners.caller(&request)?, &request)?;
        let (event, deadline, language) = (SaleId(message.event_id), call.deadline, language_tag(&message.language));
        let operator_id = &wallets.config.google_issuer_id;
        let issuer_id = non_empty_or(&message.issuer_id, operator_id);
        if !google::is_issuer_id(issuer_id) {
            return Err(status::bad_field(
                "issuer_id",
                "must be a numeric issuer ID, or empty if the operator has configured one",
            ));
        }
        let ticket =
            self.read_ticket(request.map(|_| requested_ticket(event, &message.order_id, message.place))).await?;
        let id = id_of(&ticket)?;
        let (content, style) =
            describe(partners.router.as_ref(), &partners.config.notifier, event, ticket, language, Wallet::Google)?;
        let pass = google::Pass::new(&content, &style, issuer_id);
        // Only a pass under the operator's own issuer ID can be signed here.
        let (is_operator, now_s) = (issuer_id == operator_id, partners.clock.now_ms() / 1000);
        let (moves, can_save) = (known_moves(partners.router.as_ref(), event), can_save_passes(partners));
        let (response, edition) = run_blocking(move || {
            let origins = &wallets.config.google_origins;
            // The other half of the time is left for `SavePass`.
            let limit = (deadline - Instant::now()) / 2;
            let (pass, edition, jwt) = match wallets.google_api.as_ref().filter(|_| is_operator) {
                None => (pass, 0, None),
                Some(api) if api.store(&pass, now_s, limit) => {
                    let jwt = api.account.sign(&pass, origins, now_s);
                    (pass, 0, Some(jwt))
                }
                // Google may have an outdated object, which no link can change. The sale's update adds the barcode.
                Some(api) if can_save && api.may_store_later() => {
                    let edition = pass.edition(moves);
                    let pass = pass.with_edition(edition);
                    let jwt = api.account.sign_unstored(&pass, origins, now_s);
                    (pass, edition, Some(jwt))
                }
                Some(_) => return Err(status::signer_failed()),
            };
            let jwt = jwt.transpose().map_err(status::internal)?;
            let response = GetGooglePassResponse {
                class_json: pass.class.to_string(),
                object_json: pass.object.to_string(),
                save_url: jwt.as_deref().map(google::save_url).unwrap_or_default(),
                jwt: jwt.unwrap_or_default(),
            };
            Ok((response, edition))
        })
        .await?;
        // The link is handed out only once the sale knows that it must keep the pass up to date.
        if !response.jwt.is_empty() && can_save {
            let order = OrderId(parse_id("order_id", &message.order_id)?);
            let keeper = Keeper::Google { edition };
            let pass = PassId { order, ticket: id.number, generation: id.generation, keeper };
            let save = Service::SavePass { pass, push_token: String::new(), language: language.into() };
            call.send(vec![(event, save)]).await?;
        }
        Ok(response)
    }

    pub async fn get_apple_pass(&self, request: Request<GetApplePassRequest>) -> Result<GetApplePassResponse, Status> {
        let partners = self.port.partners()?;
        let deadline = partners.deadline(&request)?;
        let wallets = Arc::clone(&partners.config.wallets);
        let message = request.get_ref().clone();
        let operator_id = (&*wallets.config.apple_pass_type_id, &*wallets.config.apple_team_id);
        let pass_type_id = non_empty_or(&message.pass_type_id, operator_id.0);
        let team_id = non_empty_or(&message.team_id, operator_id.1);
        if !apple::is_pass_type_id(pass_type_id) {
            return Err(status::bad_field(
                "pass_type_id",
                "must be a pass type ID such as pass.example.tickets, or empty if the operator has configured one",
            ));
        }
        if !apple::is_team_id(team_id) {
            return Err(status::bad_field(
                "team_id",
                "must be ten upper-case letters or digits, or empty if the operator has configured one",
            ));
        }
        let (event, language) = (SaleId(message.event_id), language_tag(&message.language));
        let ticket =
            self.read_ticket(request.map(|_| requested_ticket(event, &message.order_id, message.place))).await?;
        let id = id_of(&ticket)?;
        let (content, style) =
            describe(partners.router.as_ref(), &partners.config.notifier, event, ticket, language, Wallet::Apple)?;
        if content.code.is_empty() {
            return Err(status::rotating_code_only());
        }
        // Only a pass under the operator's own IDs can be signed here, now or after a change.
        let signer = wallets.signer.as_ref().filter(|_| (pass_type_id, team_id) == operator_id);
        let service = match signer {
            Some(_) => web_service(partners, &message.web_service_url, event, id, language).await?,
            None => None,
        };
        let pass = apple::Pass::new(&content, &style, pass_type_id, team_id, &wallets.images, service.as_ref());
        sign_and_pack(partners, pass, signer, deadline).await
    }

    async fn read_ticket(&self, request: Request<GetTicketsRequest>) -> Result<Ticket, Status> {
        let ticket = self.get_tickets(request).boxed().await?.tickets.pop();
        ticket.ok_or_else(|| status::refused(Rejection::UnknownTicket))
    }
}

pub(super) async fn sign_and_pack(
    partners: &Partners,
    pass: apple::Pass,
    signer: Option<&Signer>,
    deadline: Instant,
) -> Result<GetApplePassResponse, Status> {
    let signature = match signer {
        None => None,
        Some(signer) => match tokio::time::timeout_at(deadline, signer.sign(pass.manifest())).await {
            Ok(Ok(signature)) => Some(signature),
            Ok(Err(SignError::Busy)) => return Err(status::failed(FailureReason::Busy, partners.config.busy_retry_ms)),
            Ok(Err(SignError::Failed)) => return Err(status::signer_failed()),
            Err(_) => return Err(status::deadline_passed()),
        },
    };
    run_blocking(move || {
        let packed = pass.pack(signature.as_deref());
        Ok(GetApplePassResponse {
            pkpass: packed.map_err(status::internal_error)?.into(),
            is_signed: signature.is_some(),
            manifest: Bytes::copy_from_slice(pass.manifest()),
        })
    })
    .await
}

/// Returns the web service of a new pass, unless the shop's URL is unusable or the cluster cannot store devices yet.
async fn web_service(
    partners: &Partners,
    base_url: &str,
    event: SaleId,
    id: TicketId,
    language: &str,
) -> Result<Option<WebService>, Status> {
    let Some(url) = service_url(base_url, event, id, language).filter(|_| can_save_passes(partners)) else {
        return Ok(None);
    };
    let found = read_device_passes(
        partners,
        event,
        GetDevicePasses { ticket: id.number, generation: id.generation, device: 0 },
    )
    .await?;
    Ok(found.secret.map(|secret| WebService { url, token: EventKey::new(event, secret).pass_token(id) }))
}

/// Wallet refuses a pass whose web service lacks HTTPS. Plain HTTP on loopback serves a simulator.
pub(super) fn service_url(base_url: &str, event: SaleId, id: TicketId, language: &str) -> Option<String> {
    let is_local = base_url.starts_with("http://") && !onsale_engine::shops::is_public(base_url);
    let is_usable = base_url.len() <= URL_BYTES_MAX && (base_url.starts_with("https://") || is_local);
    is_usable.then(|| format!("{}/{event}/{}/{language}", base_url.trim_end_matches('/'), id.number.order))
}

pub(super) async fn read_device_passes(
    partners: &Partners,
    event: SaleId,
    query: GetDevicePasses,
) -> Result<DevicePasses, Status> {
    partners.router.event(event).ok_or_else(status::unknown_event)?;
    let found = exchanges::read(partners.router.as_ref(), event, query).boxed().await;
    found.map_err(|reason| status::failed(reason, 0))?.map_err(status::refused)
}

/// Returns whether the cluster's log level can store saved passes.
pub(super) fn can_save_passes(partners: &Partners) -> bool {
    partners.router.cluster().is_some_and(|it| it.map().log_level() >= CommandKind::SavePass.about().level)
}

/// Returns whether this node's directory, from which a pass takes its date and venue, has that many reschedulings.
pub(super) fn knows_moves(router: &dyn Router, sale: SaleId, moves: u32) -> bool {
    known_moves(router, sale) >= moves
}

fn known_moves(router: &dyn Router, sale: SaleId) -> u32 {
    let last_move = router.event(sale).and_then(|it| it.details.last_move);
    last_move.map_or(0, |it| it.number)
}

/// Returns the content and the style of a ticket's pass.
pub(super) fn describe(
    router: &dyn Router,
    notifier: &Notifier,
    sale: SaleId,
    ticket: Ticket,
    language: &str,
    wallet: Wallet,
) -> Result<(PassContent, Style), Status> {
    let (event, style) = event_and_style(router, notifier, sale, language)?;
    let style = Style { is_at_table: ticket.is_at_table, ..style };
    // Only an Apple pass shows a static code.
    let is_season = wallet == Wallet::Apple && !ticket.season_code.is_empty();
    let performance = Performance::of(&event);
    let mut content = pass_content(&performance, ticket, &style, language)?;
    // A season's code admits on every date, so the pass must not look expired after this one.
    if is_season {
        let season = performance.translate(&event.details.season, language);
        content.event = non_empty_or(season, performance.title(language)).into();
        (content.starts_at, content.ends_at, content.lifetime) = (None, None, Lifetime::Unlimited);
    } else if !event.kind.is_event() && content.ends_at.is_none() {
        content.lifetime = Lifetime::Unlimited;
    }
    Ok((content, style))
}

/// Returns a void pass. It says nothing about the ticket, which may have a new holder.
pub(super) fn describe_void(
    router: &dyn Router,
    notifier: &Notifier,
    sale: SaleId,
    id: TicketId,
    language: &str,
) -> Result<(PassContent, Style), Status> {
    let (event, style) = event_and_style(router, notifier, sale, language)?;
    let content = PassContent {
        event_id: sale,
        serial: serial(sale, id),
        is_void: true,
        event: Performance::of(&event).title(language).into(),
        organiser: event.organiser,
        ..PassContent::default()
    };
    Ok((content, style))
}

/// Returns an event with the public name of its organiser.
fn event_and_style(
    router: &dyn Router,
    notifier: &Notifier,
    sale: SaleId,
    language: &str,
) -> Result<(EventEntry, Style), Status> {
    let mut event = router.event(sale).ok_or_else(status::unknown_event)?;
    let mut style = Style { language: notifier.language(language), ..Style::default() };
    if let Some(cluster) = router.cluster() {
        let profile = Profile::listed(&cluster.map(), &event.organiser);
        (event.organiser, style.brand) = (profile.name, Brand::of(&profile.color));
    }
    Ok((event, style))
}

/// Builds the data that a pass displays. It refuses a ticket that is offered for resale, which has no rotating code.
fn pass_content(event: &Performance, ticket: Ticket, style: &Style, language: &str) -> Result<PassContent, Status> {
    let id = id_of(&ticket)?;
    // `OrderTickets::read` has copied these from the ticket's description.
    let times = TicketTimes {
        section: ticket.section,
        own_start_ms: ticket.starts_ms.unwrap_or(0),
        is_timed: ticket.slot_starts_ms.max(ticket.departs_ms) > 0,
        last_entry_ms: ticket.entry.map_or(0, |entry| entry.until_ms),
        arrives_ms: ticket.arrival.as_ref().map_or(0, |stop| stop.at_ms),
        has_id_by_end: ticket.has_calendar_id_by_end,
    };
    let visit = event.visit().of_ticket(times);
    let rotating = ticket.rotating.ok_or_else(status::ticket_on_offer)?;
    let (mut first, mut others) = (ticket.seat, ticket.also);
    // A trip has one seat, so its legs are named as one.
    if ticket.trip.is_some()
        && let Some((first, last)) = first.as_mut().zip(others.last())
    {
        first.extend_to(last);
        others.clear();
    }
    let seats = first.into_iter().chain(others).map(|seat| Seat {
        section: event.section_name(&style.language, language, &seat),
        row: seat.row,
        number: seat.first,
    });
    let stop_zone = |stop: &StopTime| Some(&stop.time_zone).filter(|it| !it.is_empty()).and_then(|it| Zone::find(it));
    let departure_zone = ticket.departure.as_ref().and_then(stop_zone);
    let zone = departure_zone.as_ref().unwrap_or(&event.zone);
    let time = |at_ms: i64| (at_ms != 0).then(|| zone.local(at_ms).to_string());
    let arrival = ticket.arrival.as_ref().map(|stop| {
        let (own_zone, at_ms) = (stop_zone(stop), stop.at_ms as i64);
        let zone = own_zone.as_ref().unwrap_or(&event.zone);
        Arrival { at: zone.local(at_ms).to_string(), text: zone.format_time(at_ms) }
    });
    let last_ms = visit.ends_ms.max(times.last_entry_ms as i64);
    let is_long = last_ms.saturating_sub(visit.starts_ms) > SHORT_MAX_MS;
    let expiry = time(last_ms.saturating_add(GRACE_MS)).filter(|_| is_long);
    let ends_ms = if visit.ends_ms == 0 && is_long { last_ms } else { visit.ends_ms };
    let city = event.listing.as_ref().map_or("", |it| it.city.as_str());
    let names = Vec::from_iter(ticket.ticket_type_names);
    Ok(PassContent {
        event_id: event.event_id,
        serial: serial(event.event_id, id),
        is_void: false,
        event: event.title(language).into(),
        organiser: event.organiser.clone(),
        venue: event.translate(&event.venue, language).into(),
        address: event.address.clone(),
        city: event.translate(city, language).into(),
        starts_at: time(visit.starts_ms),
        ends_at: arrival.as_ref().map(|it| it.at.clone()).or_else(|| time(ends_ms)),
        arrival,
        lifetime: expiry.map_or(Lifetime::Short, Lifetime::Until),
        number: ticket.typed_number,
        ticket_type: event.type_name(&style.language, language, &ticket.ticket_type, &names),
        holder: ticket.holder,
        seats: seats.collect(),
        code: non_empty_or(&ticket.season_code, &ticket.code).into(),
        rotating_pattern: rotating.value_pattern,
        rotating_key: rotating.key,
    })
}

/// Reads a ticket's ID from the start of its rotating code, which a ticket on resale lacks.
fn id_of(ticket: &Ticket) -> Result<TicketId, Status> {
    let pattern = &ticket.rotating.as_ref().ok_or_else(status::ticket_on_offer)?.value_pattern;
    let id = pattern.split('.').next().and_then(|it| it.parse().ok());
    id.ok_or_else(|| status::internal("internal error: the rotating code has no ticket ID"))
}

pub(super) fn ticket_id(pass: PassId) -> TicketId {
    TicketId { number: pass.ticket, generation: pass.generation, fingerprint: TicketId::fingerprint(pass.order) }
}

/// Returns a language tag that is safe in a URL, or else English.
pub(super) fn language_tag(text: &str) -> &str {
    let tag = text.trim();
    let is_plain = tag.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte));
    if is_plain && (1..=LANGUAGE_BYTES_MAX).contains(&tag.len()) { tag } else { "en" }
}

/// Asks for the ticket with this index in its order.
pub(super) fn ticket_request(event_id: SaleId, order: OrderId, index: u16) -> GetTicketsRequest {
    requested_ticket(event_id, &Bytes::copy_from_slice(&order.0.to_be_bytes()), u32::from(index) + 1)
}

fn requested_ticket(event_id: SaleId, order_id: &Bytes, place: u32) -> GetTicketsRequest {
    GetTicketsRequest {
        event_id: event_id.0,
        order_id: order_id.clone(),
        places: vec![place],
        ..GetTicketsRequest::default()
    }
}

fn non_empty_or<'a>(value: &'a str, fallback: &'a str) -> &'a str {
    if value.is_empty() { fallback } else { value }
}
