//! Tickets as passes for Google Wallet and Apple Wallet. The node that is called reads the ticket as
//! `GetTickets` does, and makes the pass with its own settings.

use std::sync::Arc;

use bytes::Bytes;
use domain::ids::SaleId;
use domain::rejection::Rejection;
use onsale_engine::performance::Performance;
use onsale_engine::profile::Profile;
use onsale_engine::routing::EventEntry;
use onsale_engine::seat_names::through;
use onsale_engine::wallets::Unsigned;
use proto::channel::v1::tickets_service_server::TicketsService as _;
use proto::channel::v1::{
    FailureReason, GetApplePassRequest, GetApplePassResponse, GetGooglePassRequest,
    GetGooglePassResponse, GetTicketsRequest, Ticket,
};
use tickets::wallet::{Face, Seat, apple, google};
use tonic::{Request, Status};
use tonic_types::FieldViolation;

use super::Tickets;
use crate::{Entrance, Partners, deadline, status};

impl Tickets {
    pub(super) async fn google_pass(
        &self,
        request: Request<GetGooglePassRequest>,
    ) -> Result<GetGooglePassResponse, Status> {
        let partners = self.partners()?;
        let wallets = Arc::clone(&partners.config.wallets);
        let asked = request.get_ref().clone();
        let until = deadline::of_call(request.metadata(), partners.config.timeout)?;
        let ours = &wallets.config.google_issuer_id;
        let issuer_id = own_or(&asked.issuer_id, ours);
        if !google::is_issuer_id(issuer_id) {
            return Err(malformed(
                "issuer_id",
                "must be a numeric issuer ID, or empty if the operator has configured one",
            ));
        }
        let face = self
            .face(request.map(|_| one(asked.event_id, &asked.order_id, asked.place)))
            .await?;
        let pass = google::Pass::new(&face, issuer_id);
        let (is_ours, now_s) = (issuer_id == ours, partners.wall.now_ms() / 1000);
        aside(move || {
            let account = wallets.account.as_ref().filter(|_| is_ours);
            // The other half of the time is for the long link, in case Google does not answer.
            let limit = (until - tokio::time::Instant::now()) / 2;
            let origins = &wallets.config.google_origins;
            let signed = account.map(|account| match &wallets.google_api {
                Some(api) if api.store(account, &pass, now_s, limit) => {
                    account.sign_stored(&pass, origins, now_s)
                }
                _ => account.sign(&pass, origins, now_s),
            });
            let jwt = signed.transpose().map_err(status::internal)?;
            Ok(GetGooglePassResponse {
                class_json: pass.class.to_string(),
                object_json: pass.object.to_string(),
                save_url: jwt.as_deref().map(google::save_url).unwrap_or_default(),
                jwt: jwt.unwrap_or_default(),
            })
        })
        .await
    }

    pub(super) async fn apple_pass(
        &self,
        request: Request<GetApplePassRequest>,
    ) -> Result<GetApplePassResponse, Status> {
        let partners = self.partners()?;
        let until = deadline::of_call(request.metadata(), partners.config.timeout)?;
        let wallets = Arc::clone(&partners.config.wallets);
        let asked = request.get_ref().clone();
        let ours = (
            &*wallets.config.apple_pass_type_id,
            &*wallets.config.apple_team_id,
        );
        let (pass_type_id, team_id) = (
            own_or(&asked.pass_type_id, ours.0),
            own_or(&asked.team_id, ours.1),
        );
        if !apple::is_pass_type_id(pass_type_id) {
            return Err(malformed(
                "pass_type_id",
                "must be a pass type ID such as pass.example.tickets, or empty if the \
                 operator has configured one",
            ));
        }
        if !apple::is_team_id(team_id) {
            return Err(malformed(
                "team_id",
                "must be ten upper-case letters or digits, or empty if the operator has \
                 configured one",
            ));
        }
        let face = self
            .face(request.map(|_| one(asked.event_id, &asked.order_id, asked.place)))
            .await?;
        if face.code.is_empty() {
            return Err(status::rotating_code_only());
        }
        let pass = apple::Pass::new(&face, pass_type_id, team_id, &wallets.images);
        let signature = match wallets
            .signer
            .as_ref()
            .filter(|_| (pass_type_id, team_id) == ours)
        {
            None => None,
            Some(signer) => {
                match tokio::time::timeout_at(until, signer.sign(pass.manifest())).await {
                    Ok(Ok(signature)) => Some(signature),
                    Ok(Err(Unsigned::Busy)) => {
                        return Err(status::failed(
                            FailureReason::Busy,
                            partners.config.busy_retry_ms,
                        ));
                    }
                    Ok(Err(Unsigned::Failed)) => return Err(status::signer_failed()),
                    Err(_) => return Err(status::failed(FailureReason::DeadlinePassed, 0)),
                }
            }
        };
        aside(move || {
            let packed = pass.pack(signature.as_deref());
            Ok(GetApplePassResponse {
                pkpass: packed
                    .map_err(|fault| status::internal(&fault.to_string()))?
                    .into(),
                is_signed: signature.is_some(),
                manifest: Bytes::copy_from_slice(pass.manifest()),
            })
        })
        .await
    }

    fn partners(&self) -> Result<&Partners, Status> {
        match &self.entrance {
            Entrance::Partners(partners) => Ok(partners),
            Entrance::Peers(_) => Err(Status::unimplemented(
                "this method is not available on the peer port",
            )),
        }
    }

    async fn face(&self, request: Request<GetTicketsRequest>) -> Result<Face, Status> {
        let sale = SaleId(request.get_ref().event_id);
        let ticket = self.get_tickets(request).await?.into_inner().tickets.pop();
        let ticket = ticket.ok_or_else(|| status::rejected(Rejection::UnknownTicket, 0))?;
        let router = self.entrance.router();
        let mut event = router
            .event(sale)
            .ok_or_else(|| status::failed(FailureReason::UnknownEvent, 0))?;
        if let Some(cluster) = router.cluster() {
            event.organiser = Profile::of(&cluster.map(), &event.organiser).name;
        }
        face(event, ticket)
    }
}

fn face(event: EventEntry, ticket: Ticket) -> Result<Face, Status> {
    let rotating = ticket.rotating.ok_or_else(status::ticket_on_offer)?;
    let Performance {
        zone,
        address,
        ends_at_ms,
        ..
    } = Performance::of(&event);
    let listing = event.listing.unwrap_or_default();
    let (mut head, mut also) = (ticket.seat, ticket.also);
    // A trip has one seat, so its legs are named as one.
    if let Some((head, last)) = head
        .as_mut()
        .zip(also.last())
        .filter(|_| ticket.trip.is_some())
    {
        head.section = through(&head.section, &last.section);
        also.clear();
    }
    let seats = head.into_iter().chain(also).map(|seat| Seat {
        section: seat.section,
        row: seat.row,
        number: seat.first,
    });
    let starts_ms = match ticket.slot_starts_ms.max(ticket.departs_ms) {
        0 => event
            .starts_at_ms
            .max(ticket.entry.map_or(0, |entry| entry.from_ms as i64)),
        slot_ms => slot_ms as i64,
    };
    Ok(Face {
        event_id: event.sale.0,
        event: event.name,
        organiser: event.organiser,
        venue: event.venue,
        address,
        // A time slot does not last until the end of the event.
        ends_at: ends_at_ms
            .filter(|at_ms| ticket.slot_starts_ms == 0 && *at_ms > starts_ms)
            .map(|at_ms| zone.local(at_ms).to_string()),
        city: listing.city.clone(),
        starts_at: (starts_ms != 0).then(|| zone.local(starts_ms).to_string()),
        // A leader of an older version supplies neither the typed number nor the name.
        number: own_or(&ticket.typed_number, &ticket.number).into(),
        ticket_type: own_or(&ticket.ticket_type_name, &ticket.ticket_type).into(),
        holder: ticket.holder,
        seats: seats.collect(),
        code: ticket.code,
        rotating_pattern: rotating.value_pattern,
        rotating_key: rotating.key,
    })
}

fn one(event_id: u64, order_id: &Bytes, place: u32) -> GetTicketsRequest {
    GetTicketsRequest {
        event_id,
        order_id: order_id.clone(),
        places: vec![place],
        ..GetTicketsRequest::default()
    }
}

fn own_or<'a>(own: &'a str, fallback: &'a str) -> &'a str {
    if own.is_empty() { fallback } else { own }
}

fn malformed(field: &str, why: &str) -> Status {
    status::bad_request(vec![FieldViolation::new(field, why)])
}

/// Keeps RSA and the packing of images off the threads that sell.
async fn aside<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, Status> + Send + 'static,
) -> Result<T, Status> {
    let done = tokio::task::spawn_blocking(work).await;
    done.map_err(|fault| status::internal(&fault.to_string()))?
}
