//! Finds the seats of one performance in the plan of another, where a revision may have given them other indices.

use std::collections::{BTreeMap, BTreeSet};

use onsale_api::call::Answer;
use onsale_api::problem::Problem;
use onsale_api::requests::{SeatList, Span};
use onsale_api::series::edits::EventEdit;
use onsale_core::ids::{SaleId, SeatRef};
use onsale_proto::channel::v1::SeatMap;
use serde::{Deserialize, Serialize};

use super::edits::SeriesTask;
use crate::EventAdmin;

/// The indices of a section and a seat.
type Index = (u16, u32);

/// The section, row and number of a seat.
type Label<'a> = [&'a str; 3];

type RowSeats = Vec<(Index, String)>;

/// The numbers of the seats that a request lists by index, under their section's name and their row.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct SeatLabels(BTreeMap<String, BTreeMap<String, RowSeats>>);

impl EventAdmin {
    /// Looks up the indices in a task in the plan of the event for which it was written.
    pub(super) async fn seat_labels(&self, event_id: SaleId, task: &SeriesTask) -> Answer<SeatLabels> {
        let mut listed = SeatList { seats: Vec::new(), names: Vec::new(), purpose: None };
        if let SeriesTask::Edit(request) = task {
            for edit in &request.edits {
                if let EventEdit::Block(list) | EventEdit::Unblock(list) = edit.parse()? {
                    listed.seats.extend(list.seats);
                }
            }
        }
        let mut found = SeatLabels::default();
        if listed.is_empty() {
            return Ok(found);
        }
        let map = self.node.read_layout(event_id).await?.map;
        let seats = BTreeSet::from_iter(listed.into_domain(&map)?);
        for ((section, seat), [name, row, number]) in labels(&map) {
            if seats.contains(&SeatRef { section, seat }) {
                let rows = found.0.entry(name.into()).or_default();
                rows.entry(row.into()).or_default().push(((section, seat), number.into()));
            }
        }
        Ok(found)
    }
}

impl SeatLabels {
    /// Returns the seats of `map` that have the same labels.
    pub(super) fn find(&self, spans: &[Span], map: &SeatMap) -> Result<Vec<Span>, Problem> {
        let mut wanted = BTreeMap::<Index, Label<'_>>::new();
        for (name, rows) in &self.0 {
            for (row, seats) in rows {
                wanted.extend(seats.iter().map(|(index, number)| (*index, [name, row, number].map(String::as_str))));
            }
        }
        let mut own = BTreeMap::<Label<'_>, Vec<Index>>::new();
        for (index, label) in labels(map) {
            own.entry(label).or_default().push(index);
        }
        let indices =
            spans.iter().flat_map(|it| (it.seat..it.seat.saturating_add(it.count)).map(move |seat| (it.section, seat)));
        let found = indices.map(|index| {
            let (section, seat) = index;
            let unknown = || Problem::bad_request(format!("seats: the plan has no seat {section}:{seat}"));
            let label = wanted.get(&index).ok_or_else(unknown)?;
            let (section, seat) = match own.get(label).map(Vec::as_slice) {
                Some([only]) => *only,
                Some(several) if several.contains(&index) => index,
                _ => return Err(Problem::bad_request(onsale_units::message!("series.seat", label.join("/")))),
            };
            Ok(Span { section, seat, count: 1 })
        });
        found.collect()
    }
}

/// Lists the seats that are not retired.
fn labels(map: &SeatMap) -> impl Iterator<Item = (Index, Label<'_>)> {
    (0..=u16::MAX).zip(&map.sections).flat_map(|(at, section)| {
        let seats = (0..).zip(onsale_plan::revision::seats(section));
        let live = seats.filter(|(_, (_, seat))| !seat.retired);
        live.map(move |(index, (row, seat))| ((at, index), [section.name.as_str(), row, seat.number.as_str()]))
    })
}
