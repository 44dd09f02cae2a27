//! `BuyTickets`: places a hold, confirms it and fetches the tickets in one call.
//!
//! Each step derives its idempotency key from the caller's, so a retry resumes where the first call stopped.

use bytes::Bytes;
use onsale_proto::channel::v1::sales_service_server::SalesService as _;
use onsale_proto::channel::v1::{
    BuyTicketsRequest, BuyTicketsResponse, ConfirmHoldRequest, GetTicketsRequest, ReleaseHoldRequest, Ticket,
};
use sha2::{Digest as _, Sha256};
use tonic::{Request, Response, Status};
use tonic_types::StatusExt as _;

use crate::output::RENDER_MAX;
use crate::sales::Sales;
use crate::status;

/// A step that follows the hold.
#[derive(Clone, Copy)]
enum Step {
    Confirm = 1,
    Release = 2,
}

impl Step {
    /// Derives the step's idempotency key, a UUIDv7 with the same timestamp as `base`.
    fn key(self, base: &[u8]) -> Bytes {
        let digest = Sha256::new().chain_update(base).chain_update([self as u8]).finalize();
        let mut key = [0; 16];
        key.copy_from_slice(&digest[..16]);
        // Keep the 48-bit timestamp, and set the version and variant bits.
        key[..6].copy_from_slice(&base[..6]);
        key[6] = 0x70 | key[6] & 0x0f;
        key[8] = 0x80 | key[8] & 0x3f;
        Bytes::copy_from_slice(&key)
    }
}

/// Makes the purchase, and then calls `get_tickets` for the new order.
pub async fn buy<T: Future<Output = Result<Vec<Ticket>, Status>>>(
    sales: &Sales,
    request: Request<BuyTicketsRequest>,
    get_tickets: impl FnOnce(Request<GetTicketsRequest>) -> T,
) -> Result<Response<BuyTicketsResponse>, Status> {
    let (metadata, extensions, message) = request.into_parts();
    let BuyTicketsRequest { hold, payment_reference, draw } = message;
    let mut hold = hold.ok_or_else(|| status::bad_field("hold", "is missing"))?;
    if payment_reference.is_empty() {
        return Err(status::bad_field("payment_reference", "is missing"));
    }
    hold.tell_price = true;
    let (event_id, key) = (hold.event_id, hold.idempotency_key.clone());
    let hold = Request::from_parts(metadata.clone(), extensions.clone(), hold);
    // This also validates the key, which `Step::key` relies on.
    let hold = sales.place_hold(hold).await?.into_inner();

    let confirm = ConfirmHoldRequest {
        event_id,
        idempotency_key: Step::Confirm.key(&key),
        hold_id: hold.hold_id.clone(),
        order_id: key.clone(),
        payment_reference,
        ..Default::default()
    };
    let confirm = Request::from_parts(metadata.clone(), extensions.clone(), confirm);
    if let Err(error) = sales.confirm_hold(confirm).await {
        if is_final(&error) {
            let release = ReleaseHoldRequest {
                event_id,
                idempotency_key: Step::Release.key(&key),
                hold_id: hold.hold_id,
                ..Default::default()
            };
            let release = Request::from_parts(metadata, extensions, release);
            // If the release fails, the hold expires.
            let _ = sales.release_hold(release).await;
        }
        return Err(error);
    }

    let places: u32 = hold.seats.iter().map(|run| run.count).sum();
    let order = GetTicketsRequest {
        event_id,
        order_id: key.clone(),
        // `draw` asks for the ticket codes as SVG images.
        draw: draw && places as usize <= RENDER_MAX,
        places: Vec::new(),
    };
    let tickets = get_tickets(Request::from_parts(metadata, extensions, order)).await;
    Ok(Response::new(BuyTicketsResponse {
        order_id: key,
        seats: hold.seats,
        price: hold.price,
        labels: hold.labels,
        // The purchase stands even if the tickets could not be read.
        tickets: tickets.unwrap_or_default(),
    }))
}

/// Returns whether the request itself was rejected, so that a retry would change nothing.
fn is_final(error: &Status) -> bool {
    // Only a sale's rejections carry the `retry` key, which advises what to change in a new request.
    let info = error.get_details_error_info();
    info.is_some_and(|info| info.metadata.contains_key("retry")) || error.code() == tonic::Code::InvalidArgument
}
