//! `CatalogueService`: what is on sale, and what the venue looks like.

use std::sync::Arc;

use domain::ids::SaleId;
use onsale_engine::archive::ArchiveNote;
use onsale_engine::catalogue::{self, Fault, Viewer};
use onsale_engine::routing::EventEntry;
use onsale_engine::routing::peer::{Reader, passed_on};
use onsale_engine::summary::SaleSummary;
use proto::channel::v1::catalogue_service_client::CatalogueServiceClient;
use proto::channel::v1::catalogue_service_server::CatalogueService;
use proto::channel::v1::{
    Event, GetEventRequest, GetEventResponse, GetFlagsRequest, GetFlagsResponse, GetOfferRequest,
    GetOfferResponse, GetProfileRequest, GetProfileResponse, GetSeatMapRequest, GetSeatMapResponse,
    GetUploadRequest, GetUploadResponse, ListEventsRequest, ListEventsResponse,
    SearchEventsRequest, SearchEventsResponse,
};
use tonic::{Request, Response, Status};
use tonic_types::FieldViolation;
use xxhash_rust::xxh3::xxh3_128;

use crate::reads::{self, Consistency, Location};
use crate::seat_map_page::{self, Start};
use crate::seat_maps::SeatMaps;
use crate::{Entrance, Lane, status};

const PAGE_DEFAULT: usize = 100;
const PAGE_MAX: usize = 1000;
/// Least bytes of a page of a layout.
const PAGE_BYTES_MIN: u32 = 64 << 10;
/// Largest layout, uncompressed: some ten million seats are refused at import.
const LAYOUT_BYTES_MAX: usize = 1 << 30;

#[derive(Clone)]
pub struct Catalogue {
    entrance: Entrance,
    seat_maps: Arc<SeatMaps>,
    events: Arc<catalogue::Catalogue>,
}

impl Catalogue {
    pub(crate) fn new(entrance: Entrance) -> Catalogue {
        Catalogue {
            entrance,
            seat_maps: Arc::default(),
            events: Arc::default(),
        }
    }
}

#[tonic::async_trait]
impl CatalogueService for Catalogue {
    async fn get_flags(
        &self,
        request: Request<GetFlagsRequest>,
    ) -> Result<Response<GetFlagsResponse>, Status> {
        crate::feature_flags::get(&self.entrance, &request).map(Response::new)
    }

    async fn get_offer(
        &self,
        request: Request<GetOfferRequest>,
    ) -> Result<Response<GetOfferResponse>, Status> {
        crate::offer::get(&self.entrance, &self.seat_maps, request)
            .await
            .map(Response::new)
    }

    async fn get_profile(
        &self,
        request: Request<GetProfileRequest>,
    ) -> Result<Response<GetProfileResponse>, Status> {
        crate::profile::get(&self.entrance, &request).map(Response::new)
    }

    async fn get_upload(
        &self,
        request: Request<GetUploadRequest>,
    ) -> Result<Response<GetUploadResponse>, Status> {
        crate::profile::upload(&self.entrance, &request).map(Response::new)
    }

    async fn list_events(
        &self,
        request: Request<ListEventsRequest>,
    ) -> Result<Response<ListEventsResponse>, Status> {
        let (reader, _) = reads::read(&self.entrance, Lane::Reporting, &request)?;
        let ListEventsRequest {
            page_size,
            page_token,
        } = request.into_inner();
        let mut violations = onsale_engine::input::Violations::default();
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
                violations.add(
                    "page_token",
                    "must be empty, or the next_page_token of an earlier response",
                );
                0
            }),
        };
        violations.none(()).map_err(status::bad_request)?;
        // One more than asked tells whether there is a next page.
        let (mut entries, mut after) = (Vec::new(), SaleId(after));
        while entries.len() <= page_size {
            let found = self.entrance.router().events_after(after, page_size + 1);
            let Some(last) = found.last() else { break };
            after = last.sale;
            entries.extend(
                found
                    .into_iter()
                    .filter(|event| reader.bound.knows(&event.organiser)),
            );
        }
        let has_more = entries.len() > page_size;
        entries.truncate(page_size);
        let next_page_token = match entries.last() {
            Some(last) if has_more => format!("{:x}", last.sale.0),
            _ => String::new(),
        };
        Ok(Response::new(ListEventsResponse {
            events: entries.into_iter().map(catalogue::described).collect(),
            next_page_token,
        }))
    }

    async fn search_events(
        &self,
        request: Request<SearchEventsRequest>,
    ) -> Result<Response<SearchEventsResponse>, Status> {
        let (reader, _) = reads::read(&self.entrance, Lane::Reporting, &request)?;
        let viewer = Viewer {
            partner: Some(reader),
            now_ms: match &self.entrance {
                Entrance::Partners(partners) => partners.wall.confirmed_ms(),
                // Searches are never forwarded.
                Entrance::Peers(_) => 0,
            },
        };
        let by_id = !request.get_ref().event_ids.is_empty();
        let is_shown = |entry: &EventEntry| {
            reader.bound.knows(&entry.organiser)
                && entry
                    .listing
                    .as_ref()
                    .is_none_or(|listing| by_id || !listing.is_draft)
        };
        let router = self.entrance.router().as_ref();
        let found = self
            .events
            .search(router, request.get_ref(), viewer, is_shown)
            .await;
        let refused =
            |Fault(field, why)| status::bad_request(vec![FieldViolation::new(field, why)]);
        found.map(Response::new).map_err(refused)
    }

    async fn get_event(
        &self,
        request: Request<GetEventRequest>,
    ) -> Result<Response<GetEventResponse>, Status> {
        let (reader, until) = reads::read(&self.entrance, Lane::Reporting, &request)?;
        let message = request.into_inner();
        let sale = SaleId(message.event_id);
        let replica =
            match reads::find(&self.entrance, reader, sale, Consistency::Any, until).await? {
                Location::Here(replica) => replica,
                Location::There(channel) => {
                    let request = passed_on(message, reader, Some(until));
                    let mut client = CatalogueServiceClient::new(channel);
                    return reads::told_in_time(until, client.get_event(request)).await;
                }
            };
        let channel = (reader != Reader::staff()).then_some(reader.channel);
        let read = replica.read_or_note(
            move |sale, now_ms| {
                (
                    SaleSummary::for_channel(sale, channel, now_ms),
                    sale.rules().test_mode,
                )
            },
            |noted: &ArchiveNote| Some((noted.figures.clone(), noted.test_mode)),
        );
        let (figures, test_mode) = reads::in_time(until, read).await?;
        let event = match self.entrance.router().event(sale) {
            Some(entry) => catalogue::whole(entry, Some(figures)),
            None => figures.add_to(Event {
                event_id: sale.0,
                test_mode,
                ..Event::default()
            }),
        };
        Ok(Response::new(GetEventResponse { event: Some(event) }))
    }

    async fn get_seat_map(
        &self,
        request: Request<GetSeatMapRequest>,
    ) -> Result<Response<GetSeatMapResponse>, Status> {
        let (reader, until) = reads::read(&self.entrance, Lane::Reporting, &request)?;
        let message = request.into_inner();
        let sale = SaleId(message.event_id);
        let replica =
            match reads::find(&self.entrance, reader, sale, Consistency::Any, until).await? {
                Location::Here(replica) => replica,
                Location::There(channel) => {
                    let request = passed_on(message, reader, Some(until));
                    let mut client = CatalogueServiceClient::new(channel)
                        .max_decoding_message_size(LAYOUT_BYTES_MAX);
                    return reads::told_in_time(until, client.get_seat_map(request)).await;
                }
            };
        let layout = reads::in_time(until, replica.layout()).await?;
        let print = xxh3_128(&layout);
        let etag = format!("{print:032x}");
        let start = page_start(&message, &etag)?;
        let mut answer = GetSeatMapResponse {
            etag,
            ..GetSeatMapResponse::default()
        };
        if message.if_none_match == answer.etag && message.page_token.is_empty() {
            return Ok(Response::new(answer));
        }
        let unreadable =
            |fault| status::internal(&format!("cannot read the event's seat map: {fault}"));
        let unpacked = self.seat_maps.unpacked(print, &layout);
        let unpacked = unpacked.map_err(|fault| unreadable(fault.to_string()))?;
        if message.page_bytes == 0 {
            answer.seat_map = Some(unpacked);
            return Ok(Response::new(answer));
        }
        let page = seat_map_page::page(&unpacked, start, message.page_bytes as usize);
        let (page, next) = page.ok_or_else(|| unreadable("it is not a valid seat map".into()))?;
        answer.seat_map = Some(page);
        if let Some(Start { section, row }) = next {
            answer.next_page_token = format!("{}.{section}.{row}", answer.etag);
        }
        Ok(Response::new(answer))
    }
}

/// Where the page begins that is asked for. A token names its layout, so that no two are mixed.
fn page_start(message: &GetSeatMapRequest, etag: &str) -> Result<Start, Status> {
    let mut violations = onsale_engine::input::Violations::default();
    if (1..PAGE_BYTES_MIN).contains(&message.page_bytes) {
        let what = format!("must be 0, or at least {PAGE_BYTES_MIN}");
        violations.add("page_bytes", what);
    }
    let mut parts = message.page_token.split('.');
    let of_this = parts.next() == Some(etag);
    let mut number = || parts.next()?.parse().ok();
    let start = match (number(), number()) {
        (Some(section), Some(row)) if of_this && message.page_bytes > 0 => Start { section, row },
        _ => {
            if !message.page_token.is_empty() {
                violations.add(
                    "page_token",
                    "is not a page token for this seat map. Start again from the first page",
                );
            }
            Start::default()
        }
    };
    violations.none(start).map_err(status::bad_request)
}
