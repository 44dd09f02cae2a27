//! Tickets at the door: whether a code is one of the event's, and what it is for.

use domain::command::Command;
use domain::ids::IdempotencyKey;
use domain::rejection::Rejection;
use domain::sale::Priced;
use domain::{Sale, Ticket};
use onsale_api::operation::Answer;
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses;
use onsale_auth::secret::random;
use tickets::{EventKey, Said, TicketId};

use crate::Admin;
use crate::seats::places;

/// What the sale knows of a code that was signed for it.
struct Found {
    said: Said,
    ticket: Ticket,
    priced: Option<Priced>,
}

impl Admin {
    /// Says whether a code is that of a good ticket. Entry rules are not asked, and nothing is noted.
    pub async fn check_ticket(
        &self,
        event_id: u64,
        code: String,
    ) -> Answer<responses::TicketCheck> {
        let handle = self.leading_replica(event_id)?;
        let found = self.look(&handle, move |sale, now_ms| {
            find(sale, event_id, &code, now_ms)
        });
        let found = found.await?;
        let Found {
            said,
            ticket,
            priced,
        } = match found {
            Ok(found) => found,
            Err(why) => {
                return Ok(responses::TicketCheck {
                    why,
                    ..responses::TicketCheck::default()
                });
            }
        };
        let map = self.read_layout(event_id).await?.map;
        let run = domain::outcome::SeatRun {
            section: ticket.place.section,
            count: 1,
            first: ticket.place.seat,
        };
        let types = priced.map(|priced| priced.by.list.types.clone());
        let kind = types.and_then(|types| {
            let kind = types.get(usize::from(ticket.kind?))?;
            Some(kind.id.clone())
        });
        Ok(responses::TicketCheck {
            is_good: true,
            why: String::new(),
            number: TicketId::short(said.ticket.number),
            typed_number: TicketId::typed(event_id, said.ticket.number, ticket.order),
            ticket_type: kind.unwrap_or_default(),
            place: places(&map, &[run]).pop().map(|place| place.name),
            is_rotating: said.is_rotating,
        })
    }

    /// Returns the key by which scanners know the event's codes. Whoever asks first has it made.
    pub async fn scanner_key(
        &self,
        event_id: u64,
        key: IdempotencyKey,
    ) -> Answer<responses::ScannerKey> {
        let secret = match self.ticket_secret(event_id).await? {
            Some(secret) => secret,
            None => self.make_secret(event_id, key).await?,
        };
        Ok(responses::ScannerKey {
            event_id,
            public_key: EventKey::new(event_id, secret).scanner_key(),
        })
    }

    /// Gives the event its secret, unless it has one, and returns that.
    pub(crate) async fn make_secret(&self, event_id: u64, key: IdempotencyKey) -> Answer<[u8; 32]> {
        self.leading_replica(event_id)?;
        let secret = random().map_err(|fault| Problem::new(Reason::Internal, fault.to_string()))?;
        let set = Command::SetTicketSecret { secret };
        self.command(event_id, crate::commands::step(key, 1), set)
            .await?;
        let known = self.ticket_secret(event_id).await?;
        Ok(known.ok_or_else(|| Problem::rejected(Rejection::NoTicketSecret))?)
    }

    async fn ticket_secret(&self, event_id: u64) -> Answer<Option<[u8; 32]>> {
        let handle = self.leading_replica(event_id)?;
        let secret = handle.read(|sale| sale.ticket_secret()).await;
        secret.map_err(|failure| self.read_failed(failure))
    }
}

/// Finds the ticket that a code is for, or says why it opens no gate.
fn find(sale: &Sale, event_id: u64, code: &str, now_ms: u64) -> Result<Found, String> {
    let secret = sale.ticket_secret().ok_or("the event has no tickets yet")?;
    let key = EventKey::new(event_id, secret);
    let said = key.read(code, now_ms).map_err(|fault| fault.to_string())?;
    let ticket = sale.ticket(said.ticket.number);
    let ticket = ticket.map_err(|why| onsale_api::rejection::sentence(why).into_owned())?;
    let current = TicketId::from(&ticket);
    if current != said.ticket {
        return Err(match current.print == said.ticket.print {
            true => "the ticket was reissued, so this code is no longer valid",
            false => "the ticket's order no longer has this number: it was lost in a restore, or a test sale was reset",
        }
        .to_owned());
    }
    if !said.is_rotating && sale.is_rotating_only(ticket.order) {
        return Err("only the ticket's rotating code is valid".to_owned());
    }
    if let Some(reason) = sale.barred(&ticket) {
        return Err(format!("the ticket is {}", reason.name()));
    }
    Ok(Found {
        said,
        ticket,
        priced: sale.price_of_order(ticket.order),
    })
}
