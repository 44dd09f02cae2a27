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

/// Translates a section's name as a whole, or else the parts of `Coach 1 (Ulm – Paris)` and `Entry 2083-03-02 10:00`.
pub fn section(name: &str, translate: &dyn Fn(&str) -> String) -> String {
    let whole = translate(name);
    let leg = || {
        let (coach, stops) = name.strip_suffix(')')?.split_once(" (")?;
        let (from, to) = stops.split_once(" – ")?;
        let [coach, from, to] = [coach, from, to].map(translate);
        Some(format!("{coach} ({from} – {to})"))
    };
    let slot = || {
        let mut slot = onsale_units::slot::SlotStart::from_name(name)?;
        slot.product = translate(&slot.product);
        Some(slot.name())
    };
    let by_parts = leg().or_else(slot).filter(|_| whole == name);
    by_parts.unwrap_or(whole)
}

/// Returns one name for the sections of a trip's first and last leg.
pub fn trip_section(first: &str, last: &str) -> String {
    const DASH: &str = " – ";
    match first.rsplit_once(DASH).zip(last.rsplit_once(DASH)) {
        Some(((from, _), (_, to))) => format!("{from}{DASH}{to}"),
        None => format!("{first} … {last}"),
    }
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
    /// Writes the date in a time slot's name, such as `Entry 2083-03-02 10:00`, in this language. Other names stay.
    pub fn dated_section(&self, name: &str) -> String {
        let Some(slot) = onsale_units::slot::SlotStart::from_name(name) else { return name.to_owned() };
        self.list(&[slot.product, self.date(DateStyle::Short, slot.start)])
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
        let names = ["Entry 2031-03-01 19:30", "Stalls"];
        assert_eq!(names.map(|it| Language::default().dated_section(it)), ["Entry, 1 Mar 2031, 19:30", "Stalls"]);
    }

    #[test]
    fn seats_get_a_word_unless_they_have_one() {
        let english = Language::default();
        assert_eq!(english.seats("Stalls", "AAA", ["4", "5"], false), "Stalls, Row AAA, Seats 4–5");
        assert_eq!(english.seats("Hall", "3", ["1"; 2], true), "Hall, Table 3, Seat 1");
        assert_eq!(english.seats("Circle", "Box 3", [""; 2], false), "Circle, Box 3");
    }
}
