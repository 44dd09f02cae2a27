//! Names seats and ticket types, and chooses among an organiser's own translations. The shop, emails, PDFs, invoices and
//! wallet passes all use these rules.

use crate::tag::base;
use crate::{DateStyle, Language};

/// Chooses among pairs of a language tag and a text: the exact tag, or else another variant of its language.
pub fn in_language<'a>(texts: impl IntoIterator<Item = (&'a str, &'a str)>, tag: &str) -> Option<&'a str> {
    let is_exact = |own: &str| own.replace('_', "-").eq_ignore_ascii_case(&tag.replace('_', "-"));
    texts
        .into_iter()
        .filter(|(own, text)| base(own).eq_ignore_ascii_case(base(tag)) && !text.trim().is_empty())
        .min_by_key(|(own, _)| (!is_exact(own), *own))
        .map(|(_, text)| text)
}

/// What the name of a section is made of.
#[derive(Clone, Copy, Debug)]
pub enum SectionParts<'a> {
    Plain,
    /// `local_start_ms` is the time on the venue's clocks.
    Slot {
        product: &'a str,
        local_start_ms: i64,
    },
    Leg {
        vehicle: &'a str,
        from: &'a str,
        to: &'a str,
    },
}

/// Turns an ID such as `early-bird` into "Early bird".
pub fn humanize(id: &str) -> String {
    let words = id.replace(['-', '_'], " ");
    let mut chars = words.chars();
    chars.next().into_iter().flat_map(char::to_uppercase).chain(chars).collect()
}

/// Returns whether the label of a row or seat, such as `Box 3`, needs no word before it.
pub fn has_word(label: &str) -> bool {
    let letters = label.chars().filter(|c| c.is_alphabetic()).count();
    // Capitals alone, as in `VIII` or `AAA`, are a number and not a word.
    letters >= 3 && label.trim().contains(|c: char| c.is_lowercase() || c == ' ')
        || label.contains(['排', '座', '号', '號', '桌', '列', '番'])
}

impl Language {
    /// Translates a section's name as a whole, or else part by part. A time slot's start is written in this language.
    pub fn section(&self, name: &str, parts: SectionParts<'_>, translate: &dyn Fn(&str) -> String) -> String {
        let whole = translate(name);
        if whole != name {
            return whole;
        }
        match parts {
            SectionParts::Plain => whole,
            SectionParts::Slot { product, local_start_ms } => {
                let start = onsale_units::slot::from_local_ms(local_start_ms);
                self.list(&[translate(product), self.date(DateStyle::Short, start)])
            }
            SectionParts::Leg { vehicle, from, to } => {
                let [vehicle, from, to] = [vehicle, from, to].map(translate);
                format!("{vehicle} ({from} – {to})")
            }
        }
    }

    /// Names a seat or adjacent seats, such as `Stalls, Row 6, Seats 4–5`. Empty parts are left out.
    pub fn seats(&self, section: &str, row: &str, [first, last]: [&str; 2], is_table: bool) -> String {
        let name = |key: &str, label: &str| match label.trim() {
            label if label.is_empty() || has_word(label) => label.to_owned(),
            label => self.fill(key, &[("label", &label)]),
        };
        let row = name(if is_table { "common.seat.table" } else { "common.seat.row" }, row);
        let seats = if first == last {
            name("common.seat.seat", first)
        } else {
            name("common.seat.range", &format!("{first}–{last}"))
        };
        self.list(&[section.to_owned(), row, seats])
    }

    /// Names a ticket type for a reader of `tag`, which may be a language without a file.
    ///
    /// `names` pairs language tags with the price list's names, and `translate` looks a name up in the listing. A name
    /// that only repeats the ID counts as missing.
    pub fn ticket_type(
        &self,
        tag: &str,
        id: &str,
        names: &[(&str, &str)],
        translate: &dyn Fn(&str) -> String,
    ) -> String {
        // A season ticket's type is named like the one that it was derived from.
        let is_type = |id: &str| {
            self.has(&format!("common.type.{id}")) || translate(id) != id || names.iter().any(|(_, name)| *name == id)
        };
        let base = id.strip_prefix("season-").filter(|base| is_type(base)).unwrap_or(id);
        let names = names.iter().copied().filter(|(_, name)| *name != id && *name != base);
        let named = |tag: &str| in_language(names.clone(), tag).map(str::to_owned);
        let listed = |id: &str| Some(translate(id)).filter(|name| name != id);
        if let Some(name) = listed(id).or_else(|| listed(base)).or_else(|| named(tag)) {
            return name;
        }
        let any = || names.clone().min().map(|(_, name)| name.to_owned());
        let name = named("").or_else(|| named("en")).or_else(any).unwrap_or_else(|| humanize(base));
        // Only plain names are translated: "Child under 14" must keep its condition.
        let key = format!("common.type.{}", name.to_lowercase());
        self.get(&key).map_or(name, str::to_owned)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ticket_type_prefers_the_listing_then_the_price_list() {
        let (english, names) = (Language::default(), [("", "Full price"), ("de", "Voll"), ("de-AT", "Ganz")]);
        let name =
            |tag: &str, id: &str, names: &[(&str, &str)]| english.ticket_type(tag, id, names, &|it| it.to_owned());
        assert_eq!(["de_at", "de-CH", "fr"].map(|tag| name(tag, "adult", &names)), ["Ganz", "Voll", "Full price"]);
        assert_eq!(name("en", "early-bird", &[]), "Early bird");
        assert_eq!(name("en", "season-adult", &[("", "adult")]), "Adult");
        assert_eq!(english.ticket_type("de", "adult", &names, &|_| "Normal".to_owned()), "Normal");
    }

    #[test]
    fn slot_has_a_local_date() {
        let local_start_ms = onsale_units::slot::to_local_ms("2031-03-01T19:30".parse().unwrap());
        let name = |parts| Language::default().section("Entry 2031-03-01 19:30", parts, &|it| it.to_owned());
        assert_eq!(name(SectionParts::Slot { product: "Entry", local_start_ms }), "Entry, 1 Mar 2031, 19:30");
        assert_eq!(name(SectionParts::Plain), "Entry 2031-03-01 19:30");
    }

    #[test]
    fn seats_get_a_word_unless_they_have_one() {
        let english = Language::default();
        assert_eq!(english.seats("Stalls", "AAA", ["4", "5"], false), "Stalls, Row AAA, Seats 4–5");
        assert_eq!(english.seats("Hall", "3", ["1"; 2], true), "Hall, Table 3, Seat 1");
        assert_eq!(english.seats("Circle", "Box 3", [""; 2], false), "Circle, Box 3");
    }
}
