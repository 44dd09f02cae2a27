//! `CatalogueService`: events, their offers and their seat maps.
//!
//! A caller's API key may be restricted to one organiser. `reader.bound` is that restriction.

use std::sync::Arc;

use onsale_core::ids::SaleId;
use onsale_engine::archive::ArchiveSummary;
use onsale_engine::catalogue::{self, InvalidField, Viewer};
use onsale_engine::input::Violations;
use onsale_engine::routing::EventEntry;
use onsale_engine::routing::peer::ReaderIdentity;
use onsale_engine::sellers::SellerRule;
use onsale_engine::summary::SaleSummary;
use onsale_proto::channel::v1::{
    Event, GetEventRequest, GetEventResponse, GetOfferRequest, GetOfferResponse, GetSeatMapRequest, GetSeatMapResponse,
    ListEventsRequest, ListEventsResponse, SearchEventsRequest, SearchEventsResponse,
};
use tonic::{Request, Status};
use xxhash_rust::xxh3::xxh3_128;

use crate::reads::{self, Consistency, Location};
use crate::seat_map_page::{self, Start};
use crate::seat_maps::SeatMaps;
use crate::{CallCategory, Port, peer, status};

const PAGE_DEFAULT: usize = 100;
const PAGE_MAX: usize = 1000;
/// The smallest page of a seat map that a caller may request.
const PAGE_BYTES_MIN: u32 = 64 << 10;

#[derive(Clone)]
pub struct Catalogue {
    port: Port,
    seat_maps: Arc<SeatMaps>,
    events: Arc<catalogue::Catalogue>,
}

impl Catalogue {
    pub(crate) fn new(port: Port) -> Catalogue {
        Catalogue { port, seat_maps: Arc::default(), events: Arc::default() }
    }

    /// Returns whether to list events in test mode. A partner that takes the money itself would otherwise sell their
    /// tickets as real ones. An evaluation on loopback has no such partner.
    fn shows_test_events(&self, is_requested: bool) -> bool {
        let is_evaluation = |it: &crate::Partners| {
            !it.config.providers.has_remote_partners() && !it.config.providers.has_any_public_shop()
        };
        is_requested || self.port.partners().is_ok_and(is_evaluation)
    }
}

impl Catalogue {
    pub async fn get_offer(&self, request: Request<GetOfferRequest>) -> Result<GetOfferResponse, Status> {
        crate::offer::get(&self.port, &self.seat_maps, request).await
    }

    pub async fn list_events(&self, request: Request<ListEventsRequest>) -> Result<ListEventsResponse, Status> {
        let (reader, _) = reads::admit(&self.port, CallCategory::Reporting, &request)?;
        let ListEventsRequest { page_size, page_token, include_test_events } = request.into_inner();
        let shows_tests = self.shows_test_events(include_test_events);
        let mut violations = Violations::default();
        let page_size = match page_size as usize {
            0 => PAGE_DEFAULT,
            size if size <= PAGE_MAX => size,
            _ => {
                violations.add("page_size", format!("must be at most {PAGE_MAX}"));
                0
            }
        };
        let after = match page_token.as_str() {
            "" => 0,
            token => u64::from_str_radix(token, 16).unwrap_or_else(|_| {
                violations.add("page_token", "must be empty, or the next_page_token of an earlier response");
                0
            }),
        };
        violations.finish(()).map_err(status::bad_request)?;
        let sellers = SellerRule::of(self.port.router().as_ref());
        // One extra entry shows whether there is a next page.
        let (mut entries, mut after) = (Vec::new(), SaleId(after));
        while entries.len() <= page_size {
            let events = self.port.router().events_after(after, page_size + 1);
            let Some(last) = events.last() else { break };
            after = last.sale;
            let is_visible = |event: &EventEntry| {
                reader.bound.can_access(&event.organiser)
                    && (shows_tests || !event.test_mode)
                    && sellers.lists(event.sale, reader.partner)
                    && !event.listing.as_deref().is_some_and(catalogue::is_private)
            };
            entries.extend(events.into_iter().filter(is_visible));
        }
        let has_more = entries.len() > page_size;
        entries.truncate(page_size);
        let next_page_token = match entries.last() {
            Some(last) if has_more => format!("{:x}", last.sale.0),
            _ => String::new(),
        };
        Ok(ListEventsResponse {
            events: entries.into_iter().map(catalogue::event_from_entry).collect(),
            next_page_token,
        })
    }

    pub async fn search_events(&self, request: Request<SearchEventsRequest>) -> Result<SearchEventsResponse, Status> {
        let (reader, _) = reads::admit(&self.port, CallCategory::Reporting, &request)?;
        let viewer = Viewer {
            partner: Some(reader),
            now_ms: match &self.port {
                Port::Partners(partners) => partners.clock.confirmed_ms(),
                // Searches are never forwarded.
                Port::Peers(_) => 0,
            },
        };
        let by_id = !request.get_ref().event_ids.is_empty();
        let shows_tests = self.shows_test_events(by_id || request.get_ref().include_test_events);
        let sellers = SellerRule::of(self.port.router().as_ref());
        // Drafts, and events that the partner may not sell, are hidden from searches. A lookup by ID finds them,
        // unless they are both.
        let is_shown = |entry: &EventEntry| {
            let is_draft = entry.listing.as_ref().is_some_and(|it| it.is_draft);
            let may_sell = || sellers.lists(entry.sale, reader.partner);
            reader.bound.can_access(&entry.organiser)
                && (shows_tests || !entry.test_mode)
                && if by_id { !is_draft || may_sell() } else { !is_draft && may_sell() }
        };
        let result = self.events.search(self.port.router(), request.get_ref(), viewer, is_shown).await;
        let to_status = |InvalidField(field, reason)| status::bad_field(field, reason.into_text());
        result.map_err(to_status)
    }

    pub async fn get_event(&self, request: Request<GetEventRequest>) -> Result<GetEventResponse, Status> {
        let (reader, deadline) = reads::admit(&self.port, CallCategory::Reporting, &request)?;
        let message = request.into_inner();
        let sale = SaleId(message.event_id);
        let location = reads::find_offer(&self.port, reader, sale, Consistency::Any, deadline);
        let replica = match location.await? {
            Location::Local(replica) => replica,
            Location::Remote(channel) => return peer::forward(channel, message, reader, deadline).await,
        };
        let channel = (reader != ReaderIdentity::staff()).then_some(reader.channel);
        // An archived sale is answered from its cached summary, so that it need not be loaded.
        let read = replica.read_or_cached(
            move |sale, now_ms| {
                let summary = SaleSummary::for_channel(sale, channel, now_ms);
                (summary, sale.rules().test_mode)
            },
            |cached: &ArchiveSummary| Some((cached.sale.clone(), cached.test_mode)),
        );
        let (summary, test_mode) = reads::await_local(deadline, read).await?;
        let event = match self.port.router().event(sale) {
            Some(entry) => catalogue::full_event(entry, Some(summary)),
            None => summary.add_to(Event { event_id: sale.0, test_mode, ..Event::default() }),
        };
        Ok(GetEventResponse { event: Some(event) })
    }

    pub async fn get_seat_map(&self, request: Request<GetSeatMapRequest>) -> Result<GetSeatMapResponse, Status> {
        let (reader, deadline) = reads::admit(&self.port, CallCategory::Reporting, &request)?;
        let message = request.into_inner();
        let sale = SaleId(message.event_id);
        let location = reads::find_offer(&self.port, reader, sale, Consistency::Any, deadline);
        let replica = match location.await? {
            Location::Local(replica) => replica,
            Location::Remote(channel) => return peer::forward(channel, message, reader, deadline).await,
        };
        let layout = reads::layout(&replica, deadline).await?;
        let hash = xxh3_128(&layout);
        let etag = format!("{hash:032x}");
        let start = page_start(&message, &etag)?;
        let mut response = GetSeatMapResponse { etag, ..GetSeatMapResponse::default() };
        if message.if_none_match == response.etag && message.page_token.is_empty() {
            return Ok(response);
        }
        let unpacked = self.seat_maps.unpacked(hash, &layout).map_err(status::unreadable_seat_map)?;
        if message.page_bytes == 0 {
            response.seat_map = Some(unpacked);
            return Ok(response);
        }
        let page = seat_map_page::page(&unpacked, start, message.page_bytes as usize);
        let (page, next) = page.ok_or_else(|| status::unreadable_seat_map("it is not a valid seat map"))?;
        response.seat_map = Some(page);
        if let Some(Start { section, row }) = next {
            response.next_page_token = format!("{}.{section}.{row}", response.etag);
        }
        Ok(response)
    }
}

/// Returns the start of the requested page. A token contains the ETag, so pages of two seat maps are never mixed.
fn page_start(message: &GetSeatMapRequest, etag: &str) -> Result<Start, Status> {
    let mut violations = Violations::default();
    if (1..PAGE_BYTES_MIN).contains(&message.page_bytes) {
        violations.add("page_bytes", format!("must be 0, or at least {PAGE_BYTES_MIN}"));
    }
    let mut parts = message.page_token.split('.');
    let etag_matches = parts.next() == Some(etag);
    let mut number = || parts.next()?.parse().ok();
    let start = match (number(), number()) {
        (Some(section), Some(row)) if etag_matches && message.page_bytes > 0 => Start { section, row },
        _ => {
            if !message.page_token.is_empty() {
                violations.add("page_token", "is not a page token for this seat map. Start again from the first page");
            }
            Start::default()
        }
    };
    violations.finish(start).map_err(status::bad_request)
}
