//! `BuyTickets`: places a hold, confirms it and fetches the tickets in one call.
//!
//! Each step derives its idempotency key from the caller's, so a retry resumes where the first call stopped.

use bytes::Bytes;
use futures::FutureExt as _;
use onsale_proto::channel::v1::{
    BuyTicketsRequest, BuyTicketsResponse, ConfirmHoldRequest, GetTicketsRequest, ReleaseHoldRequest,
};
use sha2::{Digest as _, Sha256};
use tonic::{Request, Status};

use crate::call::Call;
use crate::output::RENDER_MAX;
use crate::season::view::is_rejection;
use crate::tickets::Tickets;
use crate::{references, status};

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

impl Tickets {
    pub async fn buy_tickets(&self, mut request: Request<BuyTicketsRequest>) -> Result<BuyTicketsResponse, Status> {
        references::accept(&self.port, &mut request).await?;
        let call = Call::new(&request);
        let BuyTicketsRequest { hold, payment_reference, draw } = request.into_inner();
        let mut hold = hold.ok_or_else(|| status::bad_field("hold", "is missing"))?;
        if payment_reference.is_empty() {
            return Err(status::bad_field("payment_reference", "is missing"));
        }
        hold.tell_price = true;
        let (event_id, key) = (hold.event_id, hold.idempotency_key.clone());
        // This also validates the key, which `Step::key` relies on.
        let hold = self.sales.place_hold(call.new_request(hold)).boxed().await?;

        let confirm = ConfirmHoldRequest {
            event_id,
            idempotency_key: Step::Confirm.key(&key),
            hold_id: hold.hold_id.clone(),
            order_id: key.clone(),
            payment_reference,
            ..Default::default()
        };
        if let Err(error) = self.sales.confirm_hold(call.new_request(confirm)).boxed().await {
            // A retry would change nothing if the request itself was rejected.
            if is_rejection(&error) || error.code() == tonic::Code::InvalidArgument {
                let release = ReleaseHoldRequest {
                    event_id,
                    idempotency_key: Step::Release.key(&key),
                    hold_id: hold.hold_id,
                    ..Default::default()
                };
                // If the release fails, the hold expires.
                let _ = self.sales.release_hold(call.new_request(release)).boxed().await;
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
        let tickets = self.get_tickets(call.new_request(order)).boxed().await;
        Ok(BuyTicketsResponse {
            order_id: key,
            seats: hold.seats,
            price: hold.price,
            labels: hold.labels,
            // The purchase stands even if the tickets could not be read.
            tickets: tickets.map(|it| it.tickets).unwrap_or_default(),
        })
    }
}
