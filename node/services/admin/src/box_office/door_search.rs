//! Finds tickets at the door by any part of a buyer's or holder's name.
//!
//! The vault indexes only whole words, so a search decrypts the event's names, a page at a time and outside the sale.

use std::sync::Arc;

use actors::SaleHandle;
use domain::after_sale::Mark;
use domain::check_in::Reason;
use domain::ids::IdempotencyKey;
use domain::rejection::Rejection;
use domain::vault::{Envelope, Reading};
use domain::{Sale, Ticket, TicketNumber};
use onsale_api::attendance::{DoorMatch, DoorMatches};
use onsale_api::operation::Answer;
use onsale_api::problem::Problem;
use onsale_api::requests::Redeem;
use onsale_engine::privacy::Decryptor;
use onsale_engine::seat_names::ticket_place;
use tickets::kit::Listed;
use tickets::{EventKey, NAMESAKES_MAX, TicketId, Verdict};
use units::text::{self, Search, person};

use crate::{Admin, apart};

const MATCHES_MAX: usize = 100;
const QUERY_BYTES_MAX: usize = 1_000;
/// The orders and the tickets after which a page ends.
const PAGE: u32 = 1_000;

/// A ticket with its names, which are first encrypted and then text.
struct Named<T> {
    ticket: Ticket,
    holder: T,
    buyer: T,
}

type Encrypted = Named<Option<Arc<Envelope>>>;

fn encrypted(sale: &Sale, ticket: Ticket) -> Encrypted {
    let is_given = sale
        .stub(ticket.number)
        .is_some_and(|record| record.is_given);
    Named {
        ticket,
        holder: sale.holder(ticket.number).cloned(),
        buyer: sale.contact(ticket.order).filter(|_| !is_given).cloned(),
    }
}

fn decrypt(decryptor: &Decryptor, named: &Encrypted) -> Result<Named<String>, Rejection> {
    Ok(Named {
        ticket: named.ticket,
        holder: decryptor.open(named.holder.as_ref())?.name,
        buyer: decryptor.open(named.buyer.as_ref())?.name,
    })
}

/// Returns the tickets from an order on, and the order with which the next page starts.
fn page(sale: &Sale, from: u32) -> (Vec<Encrypted>, Option<u32>) {
    let mut page = Vec::new();
    for number in from..sale.orders_placed() {
        if number - from >= PAGE || page.len() >= PAGE as usize {
            return (page, Some(number));
        }
        let tickets = sale
            .nth_order(number)
            .and_then(|order| sale.tickets(order).ok());
        page.extend(
            tickets
                .into_iter()
                .flatten()
                .map(|ticket| encrypted(sale, ticket)),
        );
    }
    (page, None)
}

/// How well a name matches, the best first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    WholeWords,
    Part,
}

/// Returns the best matches, and one more than `MATCHES_MAX` if there are more. `Oliver` must not hide `Li`.
async fn by_name(
    admin: &Admin,
    replica: &SaleHandle,
    rank: impl Fn(&str) -> Option<Rank> + Clone + Send + 'static,
) -> Answer<Vec<Named<String>>> {
    let (mut found, mut next) = (Vec::<(Rank, Named<String>)>::new(), Some(0));
    while let Some(from) = next {
        let (tickets, after) = admin.look(replica, move |sale, _| page(sale, from)).await?;
        let (decryptor, rank) = (admin.sight(replica.id().0), rank.clone());
        let matching = apart(move || {
            let mut matching = Vec::new();
            for ticket in &tickets {
                let named = decrypt(&decryptor, ticket)?;
                let names = [named.holder.as_str(), named.buyer.as_str()];
                let best = names
                    .into_iter()
                    .filter(|name| !name.is_empty())
                    .filter_map(&rank)
                    .min();
                matching.extend(best.map(|best| (best, named)));
            }
            Ok::<_, Rejection>(matching)
        });
        found.extend(matching.await?.map_err(Problem::rejected)?);
        found.sort_by_key(|(rank, _)| *rank);
        found.truncate(MATCHES_MAX + 1);
        next = after.filter(|_| !matches!(found.get(MATCHES_MAX), Some((Rank::WholeWords, _))));
    }
    Ok(found.into_iter().map(|(_, named)| named).collect())
}

async fn describe(
    admin: &Admin,
    replica: &SaleHandle,
    found: Vec<Named<String>>,
) -> Answer<DoorMatches> {
    let (event_id, has_more) = (replica.id().0, found.len() > MATCHES_MAX);
    let map = admin.seat_names(replica).await?;
    let matches = admin.look(replica, move |sale, _| {
        let tickets = found.into_iter().take(MATCHES_MAX).map(
            |Named {
                 ticket,
                 holder,
                 buyer,
             }| {
                let Listed {
                    id, kind, scans, ..
                } = Listed::of(sale, &ticket);
                DoorMatch {
                    id,
                    number: TicketId::typed(event_id, ticket.number, ticket.order),
                    kind,
                    place: ticket_place(&map, ticket.place, ticket.last_section),
                    holder,
                    buyer,
                    scans,
                }
            },
        );
        DoorMatches {
            tickets: tickets.collect(),
            has_more,
        }
    });
    matches.await
}

/// Returns the ticket that has this number, wristband or current barcode.
fn identified(sale: &Sale, event_id: u64, text: &str, now_ms: u64) -> Option<Ticket> {
    let key = sale
        .ticket_secret()
        .map(|secret| EventKey::new(event_id, secret));
    if let Some(said) = key.and_then(|key| key.read(text, now_ms).ok()) {
        let ticket = sale.ticket(said.ticket.number).ok();
        return ticket.filter(|ticket| TicketId::from(ticket) == said.ticket);
    }
    match sale.imported_ticket(domain::import::barcode_key(text)) {
        Some(number) => sale
            .ticket(number)
            .ok()
            .filter(|ticket| ticket.generation == 0),
        None => {
            let linked = sale
                .marked(Mark::medium(text), TicketNumber::default())
                .next();
            sale.ticket(TicketId::find(sale, event_id, text).or(linked)?)
                .ok()
        }
    }
}

pub async fn search(admin: &Admin, event_id: u64, query: String) -> Answer<DoorMatches> {
    if query.len() > QUERY_BYTES_MAX {
        return Err(Problem::bad_request(format!(
            "q: {}",
            units::message!("input.bytes", "1,000")
        ))
        .into());
    }
    let (replica, words) = (admin.proved(event_id).await?, Search::new(&query));
    let typed = text::words(&query);
    let exact = admin.look(&replica, move |sale, now_ms| {
        identified(sale, event_id, query.trim(), now_ms).map(|ticket| encrypted(sale, ticket))
    });
    let found = match exact.await? {
        Some(named) => vec![decrypt(&admin.sight(event_id), &named).map_err(Problem::rejected)?],
        None if words.is_empty() => Vec::new(),
        None => {
            let rank = move |name: &str| {
                let own = words.matches([name]).then(|| text::words(name))?;
                Some(if typed.iter().all(|word| own.contains(word)) {
                    Rank::WholeWords
                } else {
                    Rank::Part
                })
            };
            by_name(admin, &replica, rank).await?
        }
    };
    if found
        .iter()
        .any(|named| !named.holder.is_empty() || !named.buyer.is_empty())
    {
        admin.note_reading(event_id, Reading::List).await?;
    }
    describe(admin, &replica, found).await
}

/// Checks a ticket in. A whole name that no holder has may be a buyer's, and then stands for that order's next ticket.
pub async fn redeem(
    admin: &Admin,
    event_id: u64,
    key: IdempotencyKey,
    mut ask: Redeem,
) -> Answer<Verdict> {
    let verdict = admin.redeem(event_id, key, ask.clone()).await?;
    let is_unknown = verdict.reason == Reason::Invalid.name() && verdict.ticket.is_empty();
    let Some(typed) = ask.name.take().filter(|_| is_unknown) else {
        return Ok(verdict);
    };
    let replica = admin.replica(event_id)?;
    let found = by_name(admin, &replica, move |name: &str| {
        person::same(&typed, name).then_some(Rank::WholeWords)
    })
    .await?;
    let are_alike = found
        .iter()
        .all(|named| named.holder.is_empty() && named.ticket.order == found[0].ticket.order);
    let DoorMatches { tickets, has_more } = describe(admin, &replica, found).await?;
    if has_more || (tickets.len() > 1 && !are_alike) {
        let numbers = Vec::from_iter(
            tickets
                .iter()
                .take(NAMESAKES_MAX)
                .map(|ticket| ticket.number.as_str()),
        );
        let advice = units::message!("gate.several", numbers.join(", "));
        return Ok(Verdict::refusal(Reason::Ambiguous, advice));
    }
    // A retry must come to the same ticket.
    let next = tickets.into_iter().min_by_key(|ticket| {
        let is_new = ticket
            .scans
            .iter()
            .all(|scan| scan.scan_id != ask.scan_id_or(key));
        let is_inside = ticket.scans.last().is_some_and(|scan| !scan.exit);
        (is_new, is_inside != ask.exit, ticket.scans.len())
    });
    let Some(next) = next else {
        return Ok(verdict);
    };
    ask.number = Some(next.number);
    admin.redeem(event_id, key, ask).await
}
