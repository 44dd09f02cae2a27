//! Finds the seat that a partner names by its label when it asks for a hold.
//!
//! A label is always one place, so all separators are equal: `Stalls/A/3`, `stalls a-3` and `Stalls, row A, seat 03`
//! are the same seat. The module `names` differs, because it reads a dash as a range.

use std::collections::HashMap;

use onsale_proto::channel::v1::SeatMap;

use crate::revision;

const LABEL_BYTES_MAX: usize = 512;
const CANDIDATES_MAX: usize = 10;

/// A section, and a seat in it unless it has standing places.
pub type Place = (u32, Option<u32>);

pub struct Labels {
    sections: Vec<SectionLabels>,
    /// The places that are not retired, by the words of their row and number.
    places: HashMap<Vec<String>, Vec<Place>>,
}

struct SectionLabels {
    name: String,
    words: Vec<String>,
    /// What follows the name in each seat's label.
    seats: Vec<String>,
}

impl Labels {
    pub fn new(map: &SeatMap) -> Labels {
        let mut places: HashMap<_, Vec<Place>> = HashMap::new();
        let mut sections = Vec::new();
        for (index, section) in (0..).zip(&map.sections) {
            if section.rows.is_empty() && !section.retired {
                places.entry(Vec::new()).or_default().push((index, None));
            }
            let mut seats = Vec::new();
            for (at, (row, seat)) in (0..).zip(revision::seats(section)) {
                let label = format!("/{row}/{}", seat.number);
                if !seat.retired && !section.retired {
                    places.entry(words(&label)).or_default().push((index, Some(at)));
                }
                seats.push(label);
            }
            sections.push(SectionLabels { name: section.name.clone(), words: words(&section.name), seats });
        }
        Labels { sections, places }
    }

    /// Returns the number of sections and seats, as a measure of memory.
    pub fn size(&self) -> usize {
        self.sections.iter().map(|section| 1 + section.seats.len()).sum()
    }

    /// Returns a seat's label, or the section's name for a standing place.
    pub fn label(&self, section: u32, seat: u32) -> String {
        let Some(section) = self.sections.get(section as usize) else { return String::new() };
        section.name.clone() + section.seats.get(seat as usize).map_or("", String::as_str)
    }

    /// Returns the only place that a label can mean, or a message for the caller.
    pub fn find(&self, label: &str) -> Result<Place, String> {
        if label.trim().is_empty() || label.len() > LABEL_BYTES_MAX {
            return Err(format!("must be 1 to {LABEL_BYTES_MAX} bytes"));
        }
        let typed = words(label);
        let (mut matches, mut elsewhere) = (Vec::new(), Vec::new());
        // Try every split of the words into a section's name and a seat. `elsewhere` collects suggestions.
        for at in 0..=typed.len() {
            let (section, seat) = typed.split_at(at);
            for &place in self.places.get(seat).into_iter().flatten() {
                let (section_index, _) = place;
                let omits_section = section.is_empty() && !seat.is_empty();
                if omits_section || self.sections[section_index as usize].words == section {
                    matches.push(place);
                } else if !seat.is_empty() {
                    elsewhere.push(place);
                }
            }
        }
        let is_exact = |place: &Place| self.name(*place) == label.trim();
        if matches.len() > 1 && matches.iter().any(is_exact) {
            matches.retain(is_exact);
        }
        match matches[..] {
            [only] => Ok(only),
            [] => {
                if elsewhere.is_empty() {
                    elsewhere.extend(self.places.values().flatten().min());
                }
                Err(format!("{label:?} is not in the seating plan. Use a label such as {}", self.list(&elsewhere)))
            }
            _ => Err(format!(
                "{label:?} matches {} places. Use an index, or one of {}",
                matches.len(),
                self.list(&matches)
            )),
        }
    }

    fn name(&self, (section, seat): Place) -> String {
        self.label(section, seat.unwrap_or(0))
    }

    fn list(&self, places: &[Place]) -> String {
        let names = places.iter().take(CANDIDATES_MAX).map(|place| format!("{:?}", self.name(*place)));
        Vec::from_iter(names).join(", ")
    }
}

/// Splits a label into runs of letters and runs of digits, without case, accents or leading zeros.
fn words(label: &str) -> Vec<String> {
    let letters = Vec::from_iter(onsale_units::text::simplify(label).chars());
    let kind = |c: &char| (c.is_alphanumeric(), c.is_ascii_digit());
    letters
        .chunk_by(|a, b| kind(a) == kind(b))
        .filter(|run| run[0].is_alphanumeric())
        .map(|run| String::from_iter(run.iter().skip_while(|c| **c == '0')))
        .filter(|word| word != "row" && word != "seat")
        .collect()
}

#[cfg(test)]
mod tests {
    use onsale_proto::channel::v1::{Row, Seat, Section};

    use super::*;

    #[test]
    fn labels_match_in_any_spelling_unless_they_are_ambiguous() {
        let seat = |number: u32| Seat { number: number.to_string(), retired: number == 5, ..Seat::default() };
        let row = |label: &&str| Row { label: (*label).into(), seats: (1..=20).map(seat).collect() };
        let section = |name: &str, rows: &[&str]| Section {
            name: name.into(),
            rows: rows.iter().map(row).collect(),
            ..Section::default()
        };
        let sections =
            vec![section("Stalls", &["A", "B"]), section("Box 1", &["A", "Ä", "1", "11"]), section("Pit", &[])];
        let labels = Labels::new(&SeatMap { sections, ..SeatMap::default() });
        for typed in ["Stalls/B/3", " stalls b-3", "b3", "STALLS, row B, seat 03"] {
            assert_eq!(labels.find(typed), Ok((0, Some(22))), "{typed}");
        }
        for seat in [0, 20, 52, 62] {
            assert_eq!(labels.find(&labels.label(1, seat)), Ok((1, Some(seat))));
        }
        assert_eq!(labels.find("pit"), Ok((2, None)));
        assert!(labels.find("A-3").unwrap_err().contains(r#""Stalls/A/3", "Box 1/A/3""#));
        assert!(labels.find("Stals B3").unwrap_err().contains("Stalls/B/3"));
        for typed in ["", "-", "B5", "B 1-2", "113", "Stalls", "Stalls/B"] {
            assert!(labels.find(typed).is_err(), "{typed}");
        }
    }
}
