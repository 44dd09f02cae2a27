//! The buyer's choice in the seat picker, parsed from the form or the query.

use api::hold_line::Line;

use crate::prelude::*;

pub const TICKETS_MAX: u32 = 40;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum View {
    Best,
    Map,
    List,
}

impl View {
    pub fn name(self) -> &'static str {
        match self {
            View::Best => "best",
            View::Map => "map",
            View::List => "list",
        }
    }
}

/// Where the engine looks for the best places.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Area {
    Anywhere,
    Category(u32),
    /// A wheelchair place with companions, optionally in one category.
    Wheelchair(Option<u32>),
    Standing {
        section: u32,
    },
}

impl Area {
    fn parse(text: &str) -> Area {
        match text.split_at_checked(1) {
            Some(("w", category)) => Area::Wheelchair(category.parse().ok()),
            Some(("s", section)) => section.parse().map_or(Area::Anywhere, |section| Area::Standing { section }),
            _ => text.parse().map_or(Area::Anywhere, Area::Category),
        }
    }

    pub fn value(self) -> String {
        match self {
            Area::Anywhere => String::new(),
            Area::Category(category) => category.to_string(),
            Area::Wheelchair(None) => "w".to_owned(),
            Area::Wheelchair(Some(category)) => format!("w{category}"),
            Area::Standing { section } => format!("s{section}"),
        }
    }

    pub fn category(self) -> Option<u32> {
        match self {
            Area::Category(category) | Area::Wheelchair(Some(category)) => Some(category),
            _ => None,
        }
    }
}

#[derive(Clone, Debug)]
pub struct Choice {
    pub view: View,
    pub area: Area,
    /// Sorted, without duplicates.
    pub seats: Vec<api::SeatRef>,
    quantity: u32,
    allow_split: bool,
    /// The buyer only asked for another part of the list.
    is_browsing: bool,
    /// Fields that links keep as they were entered.
    params: Vec<(&'static str, String)>,
}

impl Choice {
    pub fn read(cx: &Context) -> Choice {
        let seats = cx.values("seat").into_iter().filter_map(parse_seat);
        let mut seats: Vec<_> = seats.take(TICKETS_MAX as usize + 1).collect();
        seats.sort_unstable_by_key(|seat| (seat.section, seat.seat));
        seats.dedup();
        let params = ["quantity", "category", "split", "part", "code"].into_iter();
        let params = params.filter(|name| (1..=200).contains(&cx.value(name).len()));
        Choice {
            view: match cx.value("view") {
                "map" => View::Map,
                "list" => View::List,
                _ => View::Best,
            },
            area: if cx.has("wheelchair") { Area::Wheelchair(None) } else { Area::parse(cx.value("category")) },
            seats,
            quantity: cx.number("quantity").unwrap_or(0),
            allow_split: cx.has("split"),
            is_browsing: cx.has("show"),
            params: params.map(|name| (name, cx.value(name).to_owned())).collect(),
        }
    }

    pub fn count(&self) -> u32 {
        if self.view == View::Best { self.quantity } else { self.seats.len() as u32 }
    }

    /// Returns the lines of a hold, without ticket types. If there are none, redirect to [`Choice::url`].
    pub fn lines(&self) -> Vec<api::HoldLine> {
        let quantity = self.count();
        if self.is_browsing || quantity == 0 {
            return Vec::new();
        }
        let line = match (self.view, self.area) {
            (View::Best, Area::Standing { section }) => {
                Line::GeneralAdmission(api::GeneralAdmission { section, quantity })
            }
            (View::Best, area) => Line::BestAvailable(api::BestAvailable {
                quantity,
                category: area.category(),
                accessible: matches!(area, Area::Wheelchair(_)),
                // Each part of a split party would take a wheelchair place.
                allow_split: self.allow_split && !matches!(area, Area::Wheelchair(_)),
                ..Default::default()
            }),
            _ => Line::Seats(api::ChosenSeats { seats: self.seats.clone(), ..Default::default() }),
        };
        vec![api::HoldLine { line: Some(line), tickets: Vec::new() }]
    }

    /// Returns the address of the picker at `url` with this choice.
    pub fn url(&self, url: &str) -> String {
        let is_empty = !self.is_browsing && self.count() == 0;
        self.view_url(self.view, url) + if is_empty { "&empty=1" } else { "" }
    }

    pub(super) fn view_url(&self, view: View, url: &str) -> String {
        let mut fields = vec![("view", view.name().to_owned())];
        fields.extend_from_slice(&self.params);
        fields.extend(self.seats.iter().map(|seat| ("seat", seat_value(*seat))));
        let separator = if url.contains('?') { '&' } else { '?' };
        format!("{url}{separator}{}", encode_query(fields))
    }
}

pub(crate) fn seat_value(seat: api::SeatRef) -> String {
    format!("{}.{}", seat.section, seat.seat)
}

fn parse_seat(text: &str) -> Option<api::SeatRef> {
    let (section, seat) = text.split_once('.')?;
    Some(api::SeatRef { section: section.parse().ok()?, seat: seat.parse().ok()? })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn areas_survive_a_form() {
        let standing = Area::Standing { section: 7 };
        for area in [Area::Anywhere, Area::Category(12), Area::Wheelchair(None), Area::Wheelchair(Some(0)), standing] {
            assert_eq!(Area::parse(&area.value()), area);
        }
        for text in ["池座", "s", "-1", "99999999999"] {
            assert_eq!(Area::parse(text), Area::Anywhere);
        }
    }
}
