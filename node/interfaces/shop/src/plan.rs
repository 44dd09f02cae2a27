//! An event's seating plan, cached and indexed by seat.

pub mod availability;
pub mod compact;
pub mod outline;

use prost::Message as _;

use crate::prelude::*;

const PAGE_BYTES: u32 = 3_000_000;
/// A version of a plan never changes, but a restored cluster may reuse its event's ID.
const TTL: Duration = Duration::from_secs(600);

pub struct Plan {
    /// The seat map without the seats' GUIDs.
    pub map: api::SeatMap,
    /// Changes with the plan and with the format of `compact`.
    pub version: String,
    /// The sections whose rows are tables.
    pub tables: Vec<u32>,
    pub frame: outline::Frame,
    /// The positions of each section's seats, packed because every checkout scans them.
    pub points: Vec<Vec<[f64; 2]>>,
}

pub async fn plan(cx: &Context, event_id: u64) -> Result<Arc<Plan>, Error> {
    let sale = crate::offer::load(cx, event_id).await;
    let offer = sale.map(|it| (it.offer.plan_version, it.offer.table_sections.clone()));
    let (version, tables) = offer.unwrap_or_default();
    let key = (event_id, version, tables.clone());
    let load = async {
        let (plan, size_bytes) = fetch(cx, event_id, tables).await?;
        if plan.map.version < version {
            let reason = "the node that sent the seat map does not have its latest revision yet";
            return Err(Error::Internal(reason.into()));
        }
        Ok((plan, size_bytes))
    };
    cx.get_or_load(key, TTL, load).await
}

async fn fetch(cx: &Context, event_id: u64, tables: Vec<u32>) -> Result<(Plan, usize), Error> {
    let mut request = api::GetSeatMapRequest { event_id, page_bytes: PAGE_BYTES, ..Default::default() };
    let (mut map, mut size_bytes) = (api::SeatMap::default(), 0);
    loop {
        let response = cx.call(request.clone()).await?;
        let bytes = response.seat_map.unwrap_or_default();
        size_bytes += bytes.len();
        let mut page = api::SeatMap::decode(bytes)
            .map_err(|error| Error::Internal(format!("cannot decode the seat map: {error}")))?;
        // Drop the GUIDs and spare capacity, to keep the cached plan small.
        for row in page.sections.iter_mut().flat_map(|it| &mut it.rows) {
            row.seats.shrink_to_fit();
            row.seats.iter_mut().for_each(|seat| seat.guid = String::new());
            size_bytes += size_of_val(row.seats.as_slice());
        }
        if request.page_token.is_empty() {
            map = page;
        } else {
            for (section, more) in map.sections.iter_mut().zip(page.sections) {
                section.rows.extend(more.rows);
            }
        }
        if response.next_page_token.is_empty() {
            let version = format!("{}-{}", response.etag, compact::FORMAT);
            let frame = outline::Frame::of_plan(&map);
            let points = Vec::from_iter(
                map.sections.iter().map(|section| Vec::from_iter(outline::seats(section).map(|it| [it.x, it.y]))),
            );
            size_bytes += points.iter().map(Vec::capacity).sum::<usize>() * size_of::<[f64; 2]>();
            return Ok((Plan { map, version, tables, frame, points }, size_bytes));
        }
        request.page_token = response.next_page_token;
    }
}

/// Adds up the seats' distances from the stage, which by default is at the middle of the plan's top edge.
pub fn stage_distance<'a>(map: &api::SeatMap, seats: impl IntoIterator<Item = &'a api::Seat>) -> f64 {
    let (x, y) = map.stage.as_ref().map_or((map.width / 2.0, 0.0), |stage| (f64::from(stage.x), f64::from(stage.y)));
    seats.into_iter().map(|seat| (seat.x - x).hypot(seat.y - y)).sum()
}

pub fn seats_of_runs(runs: &[api::SeatRun]) -> impl Iterator<Item = api::SeatRef> {
    runs.iter()
        .flat_map(|run| (run.first..run.first + run.count).map(|seat| api::SeatRef { section: run.section, seat }))
}

pub fn attributes(cx: &Context, seat: &api::Seat) -> String {
    let all = [
        seat.accessible.then(|| cx.t("seats.wheelchair")),
        seat.companion.then(|| cx.t("seats.companion")),
        seat.restricted_view.then(|| cx.t("seats.restricted_view")),
    ];
    all.into_iter().flatten().collect::<Vec<_>>().join(" · ")
}

impl Plan {
    /// Returns the rows of a section, each with the index of its first seat.
    pub fn rows(&self, section: u32) -> impl Iterator<Item = (u32, &api::Row)> {
        let section = self.map.sections.get(section as usize);
        let rows = section.map_or(&[][..], |section| &section.rows);
        rows.iter().scan(0, |next, row| {
            let first = *next;
            *next += row.seats.len() as u32;
            Some((first, row))
        })
    }

    /// Returns a seat and its row, or `None` for a standing place or an unknown seat.
    pub fn seat(&self, seat: api::SeatRef) -> Option<(&api::Row, &api::Seat)> {
        self.rows(seat.section)
            .find_map(|(first, row)| Some((row, row.seats.get(seat.seat.checked_sub(first)? as usize)?)))
    }

    pub fn category(&self, seat: api::SeatRef) -> Option<u32> {
        let section = self.map.sections.get(seat.section as usize)?;
        if section.rows.is_empty() {
            return Some(section.category);
        }
        self.seat(seat).map(|(_, seat)| seat.category)
    }

    /// Returns "Stalls, Row N, Seat 31", or the section's name for a standing place.
    pub(crate) fn seat_name(&self, cx: &Context, event: &api::Event, seat: api::SeatRef) -> String {
        cx.seats(event, &self.seat_labels(seat), self.is_table(seat))
    }

    pub(crate) fn seat_labels(&self, seat: api::SeatRef) -> api::NamedSeats {
        let section = self.map.sections.get(seat.section as usize).map(api::NamedSeats::of_section);
        let labels = self.seat(seat).map(|(row, seat)| (row.label.clone(), seat.number.clone()));
        let (row, first) = labels.unwrap_or_default();
        api::NamedSeats { row, first, count: 1, ..section.unwrap_or_default() }
    }

    pub(crate) fn is_table(&self, seat: api::SeatRef) -> bool {
        self.tables.contains(&seat.section)
    }
}
