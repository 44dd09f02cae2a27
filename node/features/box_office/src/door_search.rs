//! Finds tickets at the door by any part of a buyer's or holder's name.
//!
//! The vault of personal data indexes only whole words, so a search has to decrypt all of the event's names. It does so
//! a page at a time, outside the sale's actor, and keeps none of them. Only the orders with a matching name are read.

use std::sync::Arc;

use futures::{StreamExt as _, TryStreamExt as _, stream};
use onsale_actors::SaleHandle;
use onsale_admin::LocalNode;
use onsale_admin::routes::{Call, Routes};
use onsale_admin::type_erased::blocking;
use onsale_api::attendance::{DoorMatch, DoorMatches, DoorSearch};
use onsale_api::call::Answer;
use onsale_api::operations::box_office::attendance::SearchAtDoor;
use onsale_api::problem::Problem;
use onsale_api::requests::Redeem;
use onsale_core::check_in::Reason;
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_core::rejection::Rejection;
use onsale_core::ticket::{Ticket, TicketNumber};
use onsale_domain::Sale;
use onsale_domain::orders::TicketIndexKey;
use onsale_domain::orders::vault::{DisclosureKind, Envelope};
use onsale_engine::privacy::Decryptor;
use onsale_engine::routing::Router as _;
use onsale_engine::seat_names::ticket_seat_name;
use onsale_tickets::bundle::Listed;
use onsale_tickets::{EventKey, NAME_MATCHES_MAX, TicketId, Verdict};
use onsale_units::text::{Search, person};
use onsale_units::{message, text};

use crate::BoxOfficeAdmin;

const MATCHES_MAX: usize = 100;
const QUERY_BYTES_MAX: usize = 1_000;
/// The number of orders, and of envelopes, that one read of the sale examines.
const PAGE: u32 = 2_000;
const PAGES_AT_ONCE: usize = 4;

pub(crate) fn routes(routes: &mut Routes<'_, BoxOfficeAdmin>) {
    routes.add(BoxOfficeAdmin::search_at_door);
}

impl BoxOfficeAdmin {
    async fn search_at_door(
        &self,
        _: &Call,
        SearchAtDoor { event_id, body: DoorSearch { q: query } }: SearchAtDoor,
    ) -> Answer<DoorMatches> {
        if query.len() > QUERY_BYTES_MAX {
            return Err(Problem::bad_request(message!("input.bytes", "1,000").prefixed("q")).into());
        }
        let (replica, matcher) = (self.node.fresh_replica(event_id).await?, Search::new(&query));
        let query_words = text::words(&query);
        let exact = self.node.read(&replica, move |sale, now_ms| {
            find_exact(sale, event_id, query.trim(), now_ms).map(|ticket| with_names(sale, ticket))
        });
        let found = match exact.await? {
            Some(named) => vec![decrypt(&self.node.decryptor(event_id), &named).map_err(Problem::rejected)?],
            None if matcher.is_empty() => Vec::new(),
            None => {
                let rank = move |name: &str| {
                    let name_words = matcher.matches([name]).then(|| text::words(name))?;
                    let is_whole = query_words.iter().all(|word| name_words.contains(word));
                    Some(if is_whole { Rank::WholeWords } else { Rank::Part })
                };
                find_by_name(&self.node, &replica, rank).await?
            }
        };
        let has_name = |it: &NamedTicket<String>| !it.holder.is_empty() || !it.buyer.is_empty();
        if found.iter().any(has_name) {
            self.node.audit_read(event_id, DisclosureKind::List).await?;
        }
        describe(&self.node, &replica, found).await
    }

    /// Checks a ticket in. A full name that matches no holder may be a buyer's, and then selects that order's next
    /// ticket.
    pub(crate) async fn redeem_at_door(
        &self,
        event_id: SaleId,
        key: IdempotencyKey,
        mut request: Redeem,
    ) -> Answer<Verdict> {
        let verdict = self.redeem(event_id, key, request.clone()).await?;
        let is_unknown = verdict.reason == Reason::Invalid.name() && verdict.ticket.is_empty();
        if is_unknown && let Some(card) = self.customers.redeem_card(event_id, key, &request).await? {
            return Ok(card);
        }
        // Search the buyers only if a name was typed and it identified no ticket. Any other verdict stands.
        let Some(typed) = request.name.take().filter(|_| is_unknown) else { return Ok(verdict) };
        let replica = self.node.replica(event_id)?;
        let rank = move |name: &str| person::same(&typed, name).then_some(Rank::WholeWords);
        let found = find_by_name(&self.node, &replica, rank).await?;
        // Unnamed tickets of one order are interchangeable. Otherwise the staff must choose among the matches.
        let interchangeable =
            found.iter().all(|named| named.holder.is_empty() && named.ticket.order == found[0].ticket.order);
        let DoorMatches { tickets, has_more } = describe(&self.node, &replica, found).await?;
        if has_more || (tickets.len() > 1 && !interchangeable) {
            let numbers = Vec::from_iter(tickets.iter().take(NAME_MATCHES_MAX).map(|ticket| ticket.number.as_str()));
            let advice = message!("gate.several", numbers.join(", "));
            return Ok(Verdict::refusal(Reason::Ambiguous, advice));
        }
        // Prefer the ticket that already has this scan, so that a retry picks the same one. Then prefer one that is
        // outside for an entry, or inside for an exit, and then the least used. In the key, `false` sorts first.
        let scan_id = request.scan_id_or(key);
        let next = tickets.into_iter().min_by_key(|ticket| {
            let is_new = ticket.scans.iter().all(|scan| scan.scan_id != scan_id);
            let is_inside = ticket.scans.last().is_some_and(|scan| !scan.exit);
            (is_new, is_inside != request.exit, ticket.scans.len())
        });
        let Some(next) = next else { return Ok(verdict) };
        request.number = Some(next.number);
        self.redeem(event_id, key, request).await
    }
}

/// A ticket with the names of its holder and buyer, either encrypted or as text.
struct NamedTicket<T> {
    ticket: Ticket,
    holder: T,
    buyer: T,
}

type Encrypted = NamedTicket<Option<Arc<Envelope>>>;

/// Attaches the encrypted names. A transferred ticket no longer belongs to the buyer, so it omits the buyer's name.
fn with_names(sale: &Sale, ticket: Ticket) -> Encrypted {
    let is_transferred = sale.ticket_record(ticket.number).is_some_and(|it| it.is_given);
    let buyer = sale.contact(ticket.order).filter(|_| !is_transferred);
    NamedTicket { ticket, holder: sale.holder(ticket.number).cloned(), buyer: buyer.cloned() }
}

fn decrypt(decryptor: &Decryptor, named: &Encrypted) -> Result<NamedTicket<String>, Rejection> {
    Ok(NamedTicket {
        ticket: named.ticket,
        holder: decryptor.decrypt(named.holder.as_ref())?.name,
        buyer: decryptor.decrypt(named.buyer.as_ref())?.name,
    })
}

/// Returns a page of encrypted buyers and holders, each with its order's number. `from` counts both orders and vault
/// entries.
fn page(sale: &Sale, from: u32) -> Vec<(u32, Arc<Envelope>)> {
    let mut page = Vec::with_capacity(PAGE as usize);
    for number in from..from + PAGE {
        if let Some(buyer) = sale.nth_order(number).and_then(|id| sale.contact(id)) {
            page.push((number, Arc::clone(buyer)));
        }
        for ticket in sale.tickets_indexed_under(TicketIndexKey::Holder(number), TicketNumber::default()) {
            page.extend(sale.vault().envelope(Some(number)).map(|it| (ticket.order, Arc::clone(it))));
        }
    }
    page
}

/// How well a name matches, best first. Without ranking, many `Oliver`s could crowd out a search for `Li`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    WholeWords,
    Part,
}

type Ranking = Arc<dyn Fn(&str) -> Option<Rank> + Send + Sync>;

/// Returns the rank and the order of each matching name on a page.
async fn search_page(node: &LocalNode, replica: &SaleHandle, from: u32, rank: Ranking) -> Answer<Vec<(Rank, u32)>> {
    let names = node.read(replica, move |sale, _| page(sale, from)).await?;
    if names.is_empty() {
        return Ok(Vec::new());
    }
    let (event_id, file) = (replica.id(), node.router().master_file());
    let matching = blocking(move || {
        let (master, mut matching) = (file.open()?, Vec::new());
        for (order, envelope) in names {
            if let Some(rank) = rank(&master.decrypt_name(event_id, &envelope)?) {
                matching.push((rank, order));
            }
        }
        Ok::<_, Rejection>(matching)
    });
    Ok(matching.await?.map_err(Problem::rejected)?)
}

/// Returns the best matches. One match beyond `MATCHES_MAX` shows that the list is incomplete.
async fn find_by_name(
    node: &LocalNode,
    replica: &SaleHandle,
    rank: impl Fn(&str) -> Option<Rank> + Send + Sync + 'static,
) -> Answer<Vec<NamedTicket<String>>> {
    let rank: Ranking = Arc::new(rank);
    let end = node.read(replica, |sale, _| sale.orders_placed().max(sale.vault().total_stored())).await?;
    let pages =
        Vec::from_iter((0..end).step_by(PAGE as usize).map(|from| search_page(node, replica, from, Arc::clone(&rank))));
    let mut orders: Vec<(Rank, u32)> = stream::iter(pages).buffered(PAGES_AT_ONCE).try_concat().await?;
    orders.sort();
    orders.dedup();
    // A matching name may belong to a ticket that was returned or given away, so each ticket is ranked again.
    let (decryptor, mut found) = (node.decryptor(replica.id()), Vec::new());
    for orders in orders.chunks(MATCHES_MAX + 1) {
        let orders = orders.to_vec();
        let tickets = node.read(replica, move |sale, _| {
            let mut all = Vec::new();
            for (rank, number) in orders {
                let tickets = sale.nth_order(number).and_then(|id| sale.tickets(id).ok());
                all.extend(tickets.into_iter().flatten().map(|it| (rank, with_names(sale, it))));
            }
            all
        });
        for (wanted, ticket) in tickets.await? {
            let named = decrypt(&decryptor, &ticket).map_err(Problem::rejected)?;
            if rank(&named.holder).into_iter().chain(rank(&named.buyer)).min() == Some(wanted) {
                found.push(named);
            }
            if found.len() > MATCHES_MAX {
                return Ok(found);
            }
        }
    }
    Ok(found)
}

async fn describe(node: &LocalNode, replica: &SaleHandle, found: Vec<NamedTicket<String>>) -> Answer<DoorMatches> {
    let (event_id, has_more) = (replica.id(), found.len() > MATCHES_MAX);
    let map = node.seat_names(replica).await?;
    let matches = node.read(replica, move |sale, _| {
        let tickets = found.into_iter().take(MATCHES_MAX).map(|named| {
            let ticket = named.ticket;
            let (entry, ending) = (Listed::of(sale, &ticket), sale.number_ending(ticket.number));
            DoorMatch {
                id: entry.id,
                number: TicketId::current_number(event_id, ticket.number, ticket.order, ending),
                kind: entry.kind,
                place: ticket_seat_name(&map, ticket.place, ticket.last_section),
                holder: named.holder,
                buyer: named.buyer,
                scans: entry.scans,
            }
        });
        DoorMatches { tickets: tickets.collect(), has_more }
    });
    matches.await
}

/// Returns the ticket that has this number, wristband or current barcode.
fn find_exact(sale: &Sale, event_id: SaleId, text: &str, now_ms: u64) -> Option<Ticket> {
    let key = sale.ticket_secret().map(|it| EventKey::new(event_id, it));
    if let Some(code) = key.and_then(|key| key.verify(text, now_ms).ok()) {
        let ticket = sale.ticket(code.ticket.number).ok();
        // A genuine code may predate a reissue of its ticket, so compare the whole ID and not only the number.
        return ticket.filter(|ticket| TicketId::from(ticket) == code.ticket);
    }
    if let Some((number, is_current)) = sale.read_season_code(text) {
        return sale.ticket(number).ok().filter(|_| is_current);
    }
    match sale.imported_ticket(onsale_domain::administration::import::barcode_key(text)) {
        // An imported barcode is valid only until the ticket is reissued.
        Some(number) => sale.ticket(number).ok().filter(|it| it.generation == 0),
        None => {
            let linked = sale.tickets_indexed_under(TicketIndexKey::medium(text), TicketNumber::default()).next();
            sale.ticket(TicketId::find(sale, event_id, text).or(linked)?).ok()
        }
    }
}
