//! Chooses the substitute seats that a simulated buyer requests when the original ones are taken.

use onsale_core::hold_request::{CategoryChoice, HoldLine, PlaceHold};
use onsale_core::ids::SeatRef;
use onsale_core::inventory::Inventory;
use onsale_core::seating::SectionPlanes;
use onsale_core::venue::SectionPlan;
use onsale_domain::Sale;

#[derive(Clone, Copy)]
pub enum Fallback {
    /// The best adjacent seats in the category of the seats that the buyer picked.
    SameCategory,
    /// The best seats in any category, split up if necessary.
    AnyCategory,
    /// Any available places, for a buyer who picked seats on the map or wanted to stand.
    Leftovers,
}

#[derive(Default)]
pub(crate) struct Substitute {
    lines: Vec<HoldLine>,
    seats: Vec<SeatRef>,
    sections: Vec<u16>,
}

impl Substitute {
    pub fn apply_to<'a>(&'a self, hold: PlaceHold<'a>) -> PlaceHold<'a> {
        PlaceHold { lines: &self.lines, seats: &self.seats, sections: &self.sections, ..hold }
    }
}

impl Fallback {
    /// The order in which fallbacks are tried.
    pub const ALL: [Fallback; 3] = [Fallback::SameCategory, Fallback::AnyCategory, Fallback::Leftovers];

    /// Returns the seats to request instead, or `None` if this fallback does not apply.
    pub(crate) fn substitute(self, sale: &Sale, hold: &PlaceHold<'_>) -> Option<Substitute> {
        let quantity = hold.lines.iter().map(places).fold(0, u16::saturating_add);
        if sale.available_admissions() < u32::from(quantity) {
            return None;
        }
        // Under inventory rules, another section may be another day, train or car park, so the buyer must not switch.
        let may_switch_section = *sale.inventory() == Inventory::default();
        let best = |category, split, sections: Vec<u16>| Substitute {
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
                // This applies only if the buyer picked every seat of the hold.
                let first = hold.seats.first();
                let first = first.filter(|_| hold.seats.len() == usize::from(quantity))?;
                let sections = if may_switch_section { Vec::new() } else { vec![first.section] };
                let category = CategoryChoice::Exactly(category(sale, *first)?);
                Some(best(category, false, sections))
            }
            _ if !may_switch_section || hold.lines.iter().any(needs_access) => None,
            Fallback::AnyCategory => Some(best(CategoryChoice::Any, true, Vec::new())),
            Fallback::Leftovers => {
                // Leftovers may be wheelchair spaces, which a best-available request gets only if it asks for them.
                let is_best = |line: &HoldLine| matches!(line, HoldLine::BestAvailable { .. });
                (!hold.lines.iter().any(is_best)).then(|| leftovers(sale, quantity))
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

/// Picks the first `wanted` available places. A section's `planes` are its seat bitmaps, or its counters if it has no
/// seats.
fn leftovers(sale: &Sale, mut wanted: u16) -> Substitute {
    let mut result = Substitute::default();
    for section in 0..=u16::MAX {
        let Some(planes) = sale.planes(section).filter(|_| wanted > 0) else {
            break;
        };
        let line = match planes {
            SectionPlanes::General { capacity, held, sold } => {
                let free = capacity.saturating_sub(held + sold);
                let quantity = free.min(wanted.into()) as u16;
                HoldLine::General { section, quantity }
            }
            SectionPlanes::Seated { seats, held, sold, blocked } => {
                let words = (0_u32..).zip(held.iter().zip(&sold).zip(&blocked));
                let free = words
                    .map(|(word, ((held, sold), blocked))| (word, !(held | sold | blocked)))
                    .filter(|(_, free)| *free != 0)
                    .flat_map(|(word, free)| {
                        let bits = (0..64).filter(move |bit| free >> bit & 1 == 1);
                        bits.map(move |bit| word * 64 + bit)
                    });
                let free = free.take_while(|seat| *seat < seats).take(wanted.into());
                let before = result.seats.len();
                result.seats.extend(free.map(|seat| SeatRef { section, seat }));
                let count = (result.seats.len() - before) as u16;
                HoldLine::Seats { count }
            }
        };
        if places(&line) > 0 {
            wanted -= places(&line);
            result.lines.push(line);
        }
    }
    result
}
