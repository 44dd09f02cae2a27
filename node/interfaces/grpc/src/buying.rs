//! `BuyTickets`: a hold, its order and the tickets in one call, each step under a key made of the caller's. So whoever
//! sends it again goes on where the first call ended.

use bytes::Bytes;
use onsale_engine::input::Violations;
use proto::channel::v1::sales_service_server::SalesService as _;
use proto::channel::v1::{
    BuyTicketsRequest, BuyTicketsResponse, ConfirmHoldRequest, GetTicketsRequest,
    ReleaseHoldRequest, Ticket,
};
use sha2::{Digest as _, Sha256};
use tonic::{Request, Response, Status};
use tonic_types::StatusExt as _;

use crate::output::DRAWN_MAX;
use crate::sales::Sales;
use crate::status;

/// What of a purchase comes behind its hold.
#[derive(Clone, Copy)]
enum Step {
    Confirm = 1,
    Release = 2,
}

impl Step {
    /// A UUIDv7 of the same moment.
    fn key(self, of: &[u8]) -> Bytes {
        let digest = Sha256::new()
            .chain_update(of)
            .chain_update([self as u8])
            .finalize();
        let mut key = [0; 16];
        key.copy_from_slice(&digest[..16]);
        key[..6].copy_from_slice(&of[..6]);
        key[6] = 0x70 | key[6] & 0x0f;
        key[8] = 0x80 | key[8] & 0x3f;
        Bytes::copy_from_slice(&key)
    }
}

/// Buys, and has `tickets` say what was bought.
pub async fn buy<T: Future<Output = Result<Vec<Ticket>, Status>>>(
    sales: &Sales,
    request: Request<BuyTicketsRequest>,
    tickets: impl FnOnce(Request<GetTicketsRequest>) -> T,
) -> Result<Response<BuyTicketsResponse>, Status> {
    let (metadata, extensions, message) = request.into_parts();
    let BuyTicketsRequest {
        hold,
        payment_reference,
        draw,
    } = message;
    let mut hold = hold.ok_or_else(|| missing("hold"))?;
    if payment_reference.is_empty() {
        return Err(missing("payment_reference"));
    }
    hold.tell_price = true;
    let (event_id, key) = (hold.event_id, hold.idempotency_key.clone());
    let ask = Request::from_parts(metadata.clone(), extensions.clone(), hold);
    // Refuses a key that is none.
    let held = sales.place_hold(ask).await?.into_inner();

    let confirm = ConfirmHoldRequest {
        event_id,
        idempotency_key: Step::Confirm.key(&key),
        hold_id: held.hold_id.clone(),
        order_id: key.clone(),
        payment_reference,
    };
    let ask = Request::from_parts(metadata.clone(), extensions.clone(), confirm);
    if let Err(refused) = sales.confirm_hold(ask).await {
        if is_decided(&refused) {
            let release = ReleaseHoldRequest {
                event_id,
                idempotency_key: Step::Release.key(&key),
                hold_id: held.hold_id,
            };
            // Else the hold ends by itself.
            let ask = Request::from_parts(metadata, extensions, release);
            let _released = sales.release_hold(ask).await;
        }
        return Err(refused);
    }

    let places: u32 = held.seats.iter().map(|run| run.count).sum();
    let order = GetTicketsRequest {
        event_id,
        order_id: key.clone(),
        draw: draw && places as usize <= DRAWN_MAX,
        places: Vec::new(),
    };
    let tickets = tickets(Request::from_parts(metadata, extensions, order)).await;
    Ok(Response::new(BuyTicketsResponse {
        order_id: key,
        seats: held.seats,
        price: held.price,
        // They are bought all the same.
        tickets: tickets.unwrap_or_default(),
    }))
}

/// Returns whether it was the request that was refused, and sending it again would change nothing.
fn is_decided(refused: &Status) -> bool {
    let info = refused.get_details_error_info();
    info.is_some_and(|info| info.metadata.contains_key("retry"))
        || refused.code() == tonic::Code::InvalidArgument
}

fn missing(field: &str) -> Status {
    let mut violations = Violations::default();
    violations.add(field, "is missing");
    let violations = violations.none(()).err();
    status::bad_request(violations.unwrap_or_default())
}
