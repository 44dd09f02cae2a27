//! Tickets as passes for Google Wallet and Apple Wallet. The node that is called reads the ticket as
//! `GetTickets` does, and makes the pass with its own settings.

use std::sync::Arc;

use bytes::Bytes;
use futures::FutureExt as _;
use onsale_api::time_zone::Zone;
use onsale_core::ids::SaleId;
use onsale_core::rejection::Rejection;
use onsale_engine::performance::Performance;
use onsale_engine::profile::Profile;
use onsale_engine::wallets::SignError;
use onsale_proto::channel::v1::{
    FailureReason, GetApplePassRequest, GetApplePassResponse, GetGooglePassRequest, GetGooglePassResponse,
    GetTicketsRequest, Ticket,
};
use onsale_tickets::wallet::{PassContent, Seat, Style, apple, google};
use onsale_units::color::Brand;
use onsale_units::visit::TicketTimes;
use tonic::{Request, Status};

use super::{Tickets, run_blocking};
use crate::status;

#[derive(PartialEq)]
enum Wallet {
    Apple,
    Google,
}

impl Tickets {
    pub async fn get_google_pass(
        &self,
        request: Request<GetGooglePassRequest>,
    ) -> Result<GetGooglePassResponse, Status> {
        let partners = self.port.partners()?;
        let wallets = Arc::clone(&partners.config.wallets);
        let message = request.get_ref().clone();
        let deadline = partners.deadline(&request)?;
        let operator_id = &wallets.config.google_issuer_id;
        let issuer_id = non_empty_or(&message.issuer_id, operator_id);
        if !google::is_issuer_id(issuer_id) {
            return Err(status::bad_field(
                "issuer_id",
                "must be a numeric issuer ID, or empty if the operator has configured one",
            ));
        }
        let request = request.map(|_| ticket_request(SaleId(message.event_id), &message.order_id, message.place));
        let (content, style) = self.read_content(request, &message.language, Wallet::Google).await?;
        let pass = google::Pass::new(&content, &style, issuer_id);
        // Only a pass under the operator's own issuer ID can be signed here.
        let (is_operator, now_s) = (issuer_id == operator_id, partners.clock.now_ms() / 1000);
        run_blocking(move || {
            let jwt = match wallets.google_api.as_ref().filter(|_| is_operator) {
                None => None,
                Some(api) if api.store(&pass, now_s, deadline - tokio::time::Instant::now()) => {
                    Some(api.account.sign(&pass, &wallets.config.google_origins, now_s).map_err(status::internal)?)
                }
                Some(_) => return Err(status::signer_failed()),
            };
            Ok(GetGooglePassResponse {
                class_json: pass.class.to_string(),
                object_json: pass.object.to_string(),
                save_url: jwt.as_deref().map(google::save_url).unwrap_or_default(),
                jwt: jwt.unwrap_or_default(),
            })
        })
        .await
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
        let request = request.map(|_| ticket_request(SaleId(message.event_id), &message.order_id, message.place));
        let (content, style) = self.read_content(request, &message.language, Wallet::Apple).await?;
        if content.code.is_empty() {
            return Err(status::rotating_code_only());
        }
        let pass = apple::Pass::new(&content, &style, pass_type_id, team_id, &wallets.images);
        let is_operator = (pass_type_id, team_id) == operator_id;
        let signature = match wallets.signer.as_ref().filter(|_| is_operator) {
            None => None,
            Some(signer) => match tokio::time::timeout_at(deadline, signer.sign(pass.manifest())).await {
                Ok(Ok(signature)) => Some(signature),
                Ok(Err(SignError::Busy)) => {
                    return Err(status::failed(FailureReason::Busy, partners.config.busy_retry_ms));
                }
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

    async fn read_content(
        &self,
        request: Request<GetTicketsRequest>,
        language: &str,
        wallet: Wallet,
    ) -> Result<(PassContent, Style), Status> {
        let sale = SaleId(request.get_ref().event_id);
        let ticket = self.get_tickets(request).boxed().await?.tickets.pop();
        let ticket = ticket.ok_or_else(|| status::refused(Rejection::UnknownTicket))?;
        let router = self.port.router();
        let mut event = router.event(sale).ok_or_else(status::unknown_event)?;
        let language = non_empty_or(language.trim(), "en");
        let mut style = Style {
            language: self.port.partners()?.config.notifier.language(language),
            brand: Brand::default(),
            is_at_table: ticket.is_at_table,
        };
        if let Some(cluster) = router.cluster() {
            let profile = Profile::listed(&cluster.map(), &event.organiser);
            (event.organiser, style.brand) = (profile.name, Brand::of(&profile.color));
        }
        // Only an Apple pass shows a static code.
        let is_season = wallet == Wallet::Apple && !ticket.season_code.is_empty();
        let performance = Performance::of(&event);
        let mut content = pass_content(&performance, ticket, &style, language)?;
        // A season's code admits on every date, so the pass must not look expired after this one.
        if is_season {
            let season = performance.translate(&event.details.season, language);
            content.event = non_empty_or(season, performance.title(language)).into();
            (content.starts_at, content.ends_at) = (None, None);
        }
        Ok((content, style))
    }
}

/// Builds the data that a pass displays. It refuses a ticket that is offered for resale, which has no rotating code.
fn pass_content(event: &Performance, ticket: Ticket, style: &Style, language: &str) -> Result<PassContent, Status> {
    let visit = event.visit().of_ticket(TicketTimes {
        section: ticket.section,
        own_start_ms: ticket.starts_ms.unwrap_or(0),
        is_timed: ticket.slot_starts_ms.max(ticket.departs_ms) > 0,
        last_entry_ms: ticket.entry.map_or(0, |entry| entry.until_ms),
        ..TicketTimes::default()
    });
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
    let stop_zone = ticket.departure.filter(|it| !it.time_zone.is_empty()).and_then(|it| Zone::find(&it.time_zone));
    let zone = stop_zone.as_ref().unwrap_or(&event.zone);
    let time = |at_ms: i64| (at_ms != 0).then(|| zone.local(at_ms).to_string());
    let city = event.listing.as_ref().map_or("", |it| it.city.as_str());
    let names = Vec::from_iter(ticket.ticket_type_names);
    Ok(PassContent {
        event_id: event.event_id,
        event: event.title(language).into(),
        organiser: event.organiser.clone(),
        venue: event.translate(&event.venue, language).into(),
        address: event.address.clone(),
        city: event.translate(city, language).into(),
        starts_at: time(visit.starts_ms),
        ends_at: time(visit.ends_ms),
        number: ticket.typed_number,
        ticket_type: event.type_name(&style.language, language, &ticket.ticket_type, &names),
        holder: ticket.holder,
        seats: seats.collect(),
        code: non_empty_or(&ticket.season_code, &ticket.code).into(),
        rotating_pattern: rotating.value_pattern,
        rotating_key: rotating.key,
    })
}

fn ticket_request(event_id: SaleId, order_id: &Bytes, place: u32) -> GetTicketsRequest {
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
