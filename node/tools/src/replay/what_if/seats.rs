//! The seats that a buyer takes when those asked for are gone.

use domain::command::{CategoryChoice, HoldLine, PlaceHold};
use domain::ids::SeatRef;
use domain::inventory::Inventory;
use domain::venue::SectionPlan;
use domain::{Sale, SectionPlanes};

#[derive(Clone, Copy)]
pub enum Fallback {
    /// Instead of chosen seats, the best side by side in their category.
    SameCategory,
    /// The best of any category, apart if need be.
    AnyCategory,
    /// Whatever the map still shows, for a buyer who chose on the map or wanted to stand.
    Leftovers,
}

#[derive(Default)]
pub struct OtherSeats {
    lines: Vec<HoldLine>,
    seats: Vec<SeatRef>,
    sections: Vec<u16>,
}

impl OtherSeats {
    pub fn instead_of<'a>(&'a self, ask: PlaceHold<'a>) -> PlaceHold<'a> {
        PlaceHold {
            lines: &self.lines,
            seats: &self.seats,
            sections: &self.sections,
            ..ask
        }
    }
}

impl Fallback {
    /// In the sequence in which they are tried.
    pub const ALL: [Fallback; 3] = [
        Fallback::SameCategory,
        Fallback::AnyCategory,
        Fallback::Leftovers,
    ];

    /// Returns what to ask for instead; `None` where this fallback has nothing to offer.
    pub fn of(self, sale: &Sale, ask: &PlaceHold<'_>) -> Option<OtherSeats> {
        let quantity = ask.lines.iter().map(places).fold(0, u16::saturating_add);
        if sale.free_to_admit() < u32::from(quantity) {
            return None;
        }
        // Another section may be another day, another train or a car park.
        let is_plain = *sale.inventory() == Inventory::default();
        let best = |category, split, sections: Vec<u16>| OtherSeats {
            lines: vec![HoldLine::BestAvailable {
                quantity,
                category,
                section_count: sections.len() as u16,
                accessible: false,
                split,
            }],
            seats: Vec::new(),
            sections,
        };
        let needs_access = |line: &HoldLine| matches!(line, HoldLine::BestAvailable { accessible, .. } if *accessible);
        match self {
            Fallback::SameCategory => {
                let first = ask.seats.first();
                let first = first.filter(|_| ask.seats.len() == usize::from(quantity))?;
                let sections = Vec::from_iter((!is_plain).then_some(first.section));
                let category = CategoryChoice::Exactly(category(sale, *first)?);
                Some(best(category, false, sections))
            }
            _ if !is_plain || ask.lines.iter().any(needs_access) => None,
            Fallback::AnyCategory => Some(best(CategoryChoice::Any, true, Vec::new())),
            Fallback::Leftovers => {
                // Best available keeps wheelchair places from those who do not ask for them.
                let leaves_choice =
                    |line: &HoldLine| matches!(line, HoldLine::BestAvailable { .. });
                (!ask.lines.iter().any(leaves_choice)).then(|| leftovers(sale, quantity))
            }
        }
    }
}

fn places(line: &HoldLine) -> u16 {
    match *line {
        HoldLine::Seats { count } => count,
        HoldLine::BestAvailable { quantity, .. } | HoldLine::General { quantity, .. } => quantity,
    }
}

fn category(sale: &Sale, seat: SeatRef) -> Option<u16> {
    let section = sale.venue().sections.get(usize::from(seat.section))?;
    let SectionPlan::Seated { rows, .. } = section else {
        return None;
    };
    let mut seats = rows.iter().flat_map(|row| &row.seats);
    seats.nth(seat.seat as usize).map(|plan| plan.category)
}

fn leftovers(sale: &Sale, mut wanted: u16) -> OtherSeats {
    let mut found = OtherSeats::default();
    for section in 0..=u16::MAX {
        let Some(planes) = sale.planes(section).filter(|_| wanted > 0) else {
            break;
        };
        let line = match planes {
            SectionPlanes::General {
                capacity,
                held,
                sold,
            } => {
                let free = capacity.saturating_sub(held + sold);
                let quantity = free.min(wanted.into()) as u16;
                HoldLine::General { section, quantity }
            }
            SectionPlanes::Seated {
                seats,
                held,
                sold,
                blocked,
            } => {
                let words = (0_u32..).zip(held.iter().zip(&sold).zip(&blocked));
                let free = words
                    .map(|(word, ((held, sold), blocked))| (word, !(held | sold | blocked)))
                    .filter(|(_, free)| *free != 0)
                    .flat_map(|(word, free)| {
                        let bits = (0..64).filter(move |bit| free >> bit & 1 == 1);
                        bits.map(move |bit| word * 64 + bit)
                    });
                let free = free.take_while(|seat| *seat < seats).take(wanted.into());
                let before = found.seats.len();
                found
                    .seats
                    .extend(free.map(|seat| SeatRef { section, seat }));
                let count = (found.seats.len() - before) as u16;
                HoldLine::Seats { count }
            }
        };
        if places(&line) > 0 {
            wanted -= places(&line);
            found.lines.push(line);
        }
    }
    found
}
