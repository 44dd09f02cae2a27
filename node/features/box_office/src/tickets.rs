//! Verifies a ticket's barcode without checking it in, and provides the key with which scanners verify barcodes.

use futures::future::BoxFuture;
use onsale_admin::places::places;
use onsale_admin::refusals::internal;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operations::box_office::tickets::{CheckTicket, GetScannerKey};
use onsale_api::problem::Problem;
use onsale_api::responses::{ScannerKey, TicketCheck};
use onsale_auth::secret::random;
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_core::rejection::Rejection;
use onsale_core::ticket::Ticket;
use onsale_domain::Sale;
use onsale_domain::command::Command;
use onsale_domain::event::PriceWithList;
use onsale_domain::orders::ticket_numbers::NumberEnding;
use onsale_tickets::{Claim, EventKey, TicketId, VerifiedCode};
use onsale_units::{Message, message};

use crate::BoxOfficeAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, BoxOfficeAdmin>) {
    routes.add(BoxOfficeAdmin::check_ticket);
    routes.add(BoxOfficeAdmin::get_scanner_key);
}

struct ValidTicket {
    payload: VerifiedCode,
    ticket: Ticket,
    number_ending: NumberEnding,
    priced: Option<PriceWithList>,
}

impl BoxOfficeAdmin {
    async fn get_scanner_key(&self, call: &Call, GetScannerKey { event_id }: GetScannerKey) -> Answer<ScannerKey> {
        self.scanner_key(event_id, call.key).await
    }

    /// Reports whether a barcode belongs to a valid ticket. Ignores the entry rules and records nothing.
    async fn check_ticket(&self, _: &Call, CheckTicket { event_id, body }: CheckTicket) -> Answer<TicketCheck> {
        let code = body.into_text()?;
        let replica = self.node.leading_replica(event_id)?;
        let found = self.node.read(&replica, move |sale, now_ms| verify(sale, event_id, &code, now_ms));
        let ValidTicket { payload, ticket, number_ending, priced } = match found.await? {
            Ok(found) => found,
            Err(reason) => return Ok(TicketCheck { why: reason, ..TicketCheck::default() }),
        };
        let map = self.node.read_layout(event_id).await?.map;
        let run = onsale_core::outcome::SeatRun { section: ticket.place.section, count: 1, first: ticket.place.seat };
        let kind = priced.and_then(|it| Some(it.price_list.list.types.get(usize::from(ticket.kind?))?.id.clone()));
        Ok(TicketCheck {
            is_good: true,
            why: Message::default(),
            number: TicketId::short(payload.ticket.number),
            typed_number: TicketId::current_number(event_id, ticket.number, ticket.order, number_ending),
            ticket_type: kind.unwrap_or_default(),
            place: places(&map, &[run]).pop().map(|place| place.name),
            is_rotating: payload.is_rotating,
        })
    }

    /// Returns the public key that verifies the event's barcodes. The first request creates it.
    pub fn scanner_key(&self, event_id: SaleId, key: IdempotencyKey) -> BoxFuture<'_, Answer<ScannerKey>> {
        Box::pin(async move {
            let secret = match self.ticket_secret(event_id).await? {
                Some(secret) => secret,
                None => self.ensure_secret(event_id, key).await?,
            };
            Ok(ScannerKey { event_id: event_id.0, public_key: EventKey::new(event_id, secret).scanner_key() })
        })
    }

    /// Creates the event's ticket secret unless it exists, and returns the stored secret.
    pub fn ensure_secret(&self, event_id: SaleId, key: IdempotencyKey) -> BoxFuture<'_, Answer<[u8; 32]>> {
        Box::pin(async move {
            self.node.leading_replica(event_id)?;
            let secret = random().map_err(internal)?;
            let set = Command::SetTicketSecret { secret };
            // A retry proposes another secret, and so needs another key. The first secret wins.
            let attempt = u128::from(onsale_core::digest::hash_key(secret) as u32);
            self.node.command(event_id, IdempotencyKey(onsale_admin::commands::step(key, 1).0 ^ attempt), set).await?;
            Ok(self.ticket_secret(event_id).await?.ok_or_else(|| Problem::rejected(Rejection::NoTicketSecret))?)
        })
    }

    async fn ticket_secret(&self, event_id: SaleId) -> Answer<Option<[u8; 32]>> {
        self.node.read(&self.node.leading_replica(event_id)?, |sale, _| sale.ticket_secret()).await
    }
}

/// Returns a barcode's ticket, or the reason why it is not valid.
fn verify(sale: &Sale, event_id: SaleId, code: &str, now_ms: u64) -> Result<ValidTicket, Message> {
    let unsigned = Claim::unsigned_in(sale, code);
    let payload = match &unsigned {
        Some(Claim::Code(payload)) => *payload,
        Some(_) => return Err(message!("order.gone")),
        None => {
            let secret = sale.ticket_secret().ok_or("the event has no tickets yet")?;
            EventKey::new(event_id, secret).verify(code, now_ms)?
        }
    };
    let ticket = sale.ticket(payload.ticket.number).map_err(onsale_api::rejection::explanation)?;
    let current = TicketId::from(&ticket);
    if current != payload.ticket {
        let reissued = "the ticket was reissued, so this code is no longer valid";
        let order_lost =
            "the ticket's order no longer has this number: it was lost in a restore, or a test sale was reset";
        let is_same_order = current.fingerprint == payload.ticket.fingerprint;
        return Err(if is_same_order { reissued } else { order_lost }.into());
    }
    if !payload.is_rotating && sale.is_rotating_only(ticket.order) {
        return Err("only the ticket's rotating code is valid".into());
    }
    if let Some(reason) = sale.entry_block_reason(&ticket) {
        return Err(format!("the ticket is {}", reason.name()).into());
    }
    Ok(ValidTicket {
        number_ending: sale.number_ending(ticket.number),
        // An imported barcode is only exempt from the rule about rotating codes.
        payload: VerifiedCode { is_rotating: payload.is_rotating && unsigned.is_none(), ..payload },
        ticket,
        priced: sale.price_of_order(ticket.order),
    })
}
