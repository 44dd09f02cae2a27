//! `SyncApplePass`: answers the requests that Apple devices send to a pass's web service, which a shop forwards.
//!
//! A pass's URL names its order, so the list of a device's passes needs only that order. Its token is derived from the
//! event's secret and its serial number, and opens no other generation of the ticket.

use futures::FutureExt as _;
use onsale_core::digest::hash_key;
use onsale_core::ids::SaleId;
use onsale_core::ticket::TicketNumber;
use onsale_domain::command::Service;
use onsale_domain::orders::saved_passes::{Keeper, PassId, Wallet};
use onsale_domain::tickets::passes::{DevicePasses, GetDevicePasses, PassStatus};
use onsale_engine::routing::peer::ReaderIdentity;
use onsale_proto::channel::v1::{ApplePassAction, ApplePassResult, SyncApplePassRequest, SyncApplePassResponse};
use onsale_tickets::wallet::apple::{self, WebService};
use onsale_tickets::wallet::{read_serial, serial};
use onsale_tickets::{EventKey, TicketId};
use tonic::{Request, Status};

use super::Tickets;
use super::passes::{
    can_save_passes, describe, describe_void, knows_moves, language_tag, read_device_passes, service_url,
    sign_and_pack, ticket_id, ticket_request,
};
use crate::privacy::SubjectCall;
use crate::status;

const DEVICE_ID_BYTES_MAX: usize = 200;
const PUSH_TOKEN_BYTES_MAX: usize = 200;

impl Tickets {
    pub async fn sync_apple_pass(
        &self,
        request: Request<SyncApplePassRequest>,
    ) -> Result<SyncApplePassResponse, Status> {
        let partners = self.port.partners()?;
        let call = SubjectCall::admit(partners, &request)?;
        let message = request.into_inner();
        let (event, action) = (SaleId(message.event_id), message.action());
        partners.check_visible(&call.caller, event)?;
        check_fields(&message)?;
        if message.pass_type_id != partners.config.wallets.config.apple_pass_type_id || !can_save_passes(partners) {
            return Ok(response(ApplePassResult::Unauthorized));
        }
        let device = hash_key(&message.device_id);
        if action == ApplePassAction::List {
            let ticket = TicketNumber { order: message.order_index, place: 0 };
            let found = read_device_passes(partners, event, GetDevicePasses { ticket, generation: 0, device }).await?;
            return Ok(list(event, &found, &message.updated_since));
        }
        let Some(id) = read_serial(event, &message.serial_number) else {
            return Ok(response(ApplePassResult::Unauthorized));
        };
        let found = read_device_passes(
            partners,
            event,
            GetDevicePasses { ticket: id.number, generation: id.generation, device },
        )
        .await?;
        let token = found.secret.map(|secret| EventKey::new(event, secret).pass_token(id));
        // Comparing hashes does not reveal how many characters are right.
        let Some(token) = token.filter(|it| hash_key(it) == hash_key(&message.authentication_token)) else {
            return Ok(response(ApplePassResult::Unauthorized));
        };
        // After a restore, another order may have the number.
        let order = found.order.filter(|order| id.matches_order(*order));
        let keeper = Keeper::Device { id: device };
        let pass = order.map(|order| PassId { order, ticket: id.number, generation: id.generation, keeper });
        let registered = found.registered.iter().find(|(it, _)| Some(*it) == pass).map(|(_, saved)| saved);
        match (action, pass) {
            (ApplePassAction::Register, None) => Ok(response(ApplePassResult::Unauthorized)),
            (ApplePassAction::Register, Some(pass)) => {
                if registered.is_none_or(|it| it.push_token != message.push_token) {
                    let (push_token, language) = (message.push_token.clone(), language_tag(&message.language).into());
                    call.send(vec![(event, Service::SavePass { pass, push_token, language })]).await?;
                }
                Ok(response(if registered.is_some() { ApplePassResult::Ok } else { ApplePassResult::Created }))
            }
            (ApplePassAction::Unregister, _) => {
                if let Some(pass) = pass.filter(|_| registered.is_some()) {
                    call.send(vec![(event, Service::ForgetPass { pass })]).await?;
                }
                Ok(response(ApplePassResult::Ok))
            }
            _ if !knows_moves(partners.router.as_ref(), event, found.awaited_moves) => Err(status::no_leader()),
            _ if pass.is_some() && found.status == PassStatus::SeasonOnly => Ok(response(ApplePassResult::Unchanged)),
            _ => self.latest_pass(&call, &message, id, pass.map(|it| (it, found.status)), token).boxed().await,
        }
    }

    /// Makes the pass of a valid ticket, or else a void one.
    async fn latest_pass(
        &self,
        call: &SubjectCall<'_>,
        message: &SyncApplePassRequest,
        id: TicketId,
        found: Option<(PassId, PassStatus)>,
        token: String,
    ) -> Result<SyncApplePassResponse, Status> {
        let (partners, event, language) = (call.partners, SaleId(message.event_id), language_tag(&message.language));
        let mut ticket = None;
        if let Some((pass, PassStatus::Valid { seller })) = found {
            // The token proves that the device holds the pass, whichever partner forwards its request.
            let reader = ReaderIdentity { partner: seller, ..ReaderIdentity::of(&call.caller) };
            let request = ticket_request(event, pass.order, pass.ticket.place);
            ticket = self.read(&request, reader, call.deadline).await?.tickets.pop();
        }
        let (router, notifier) = (partners.router.as_ref(), &partners.config.notifier);
        // The ticket may have got a new code, and a new holder, since the first read.
        let (content, style) =
            match ticket.filter(|it| it.generation == u32::from(id.generation) && !it.code.is_empty()) {
                Some(ticket) => describe(router, notifier, event, ticket, language, Wallet::Apple)?,
                None => describe_void(router, notifier, event, id, language)?,
            };
        let service = service_url(&message.web_service_url, event, id, language).map(|url| WebService { url, token });
        let wallets = &partners.config.wallets;
        let (pass_type_id, team_id) = (&wallets.config.apple_pass_type_id, &wallets.config.apple_team_id);
        let pass = apple::Pass::new(&content, &style, pass_type_id, team_id, &wallets.images, service.as_ref());
        let packed = sign_and_pack(partners, pass, wallets.signer.as_ref(), call.deadline).await?;
        Ok(SyncApplePassResponse { pkpass: packed.pkpass, ..response(ApplePassResult::Ok) })
    }
}

fn check_fields(message: &SyncApplePassRequest) -> Result<(), Status> {
    let (action, token) = (message.action(), &message.push_token);
    if action == ApplePassAction::Unspecified {
        return Err(status::bad_field("action", "is required"));
    }
    if action != ApplePassAction::Get && !(1..=DEVICE_ID_BYTES_MAX).contains(&message.device_id.len()) {
        return Err(status::bad_field("device_id", "must have 1 to 200 bytes"));
    }
    let is_token = (1..=PUSH_TOKEN_BYTES_MAX).contains(&token.len()) && token.bytes().all(|it| it.is_ascii_hexdigit());
    if action == ApplePassAction::Register && !is_token {
        return Err(status::bad_field("push_token", "must have 1 to 200 hexadecimal digits"));
    }
    Ok(())
}

/// An unreadable tag lists every pass.
fn list(event: SaleId, found: &DevicePasses, updated_since: &str) -> SyncApplePassResponse {
    let since_ms: u64 = updated_since.parse().unwrap_or(0);
    let changed = Vec::from_iter(found.registered.iter().filter(|(_, saved)| saved.changed_ms > since_ms));
    let Some(last_ms) = changed.iter().map(|(_, saved)| saved.changed_ms).max() else {
        return response(ApplePassResult::Unchanged);
    };
    SyncApplePassResponse {
        serial_numbers: changed.iter().map(|(pass, _)| serial(event, ticket_id(*pass))).collect(),
        last_updated: last_ms.to_string(),
        ..response(ApplePassResult::Ok)
    }
}

fn response(result: ApplePassResult) -> SyncApplePassResponse {
    SyncApplePassResponse { result: result.into(), ..SyncApplePassResponse::default() }
}
