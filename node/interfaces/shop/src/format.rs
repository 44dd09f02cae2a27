//! Writes money, dates, seats and an event's texts in the buyer's language. Times are always the venue's.

use jiff::fmt::temporal::DateTimeParser;
use jiff::tz::TimeZone;
use jiff::{Timestamp, ZonedDateTime};
use onsale_locale::DateStyle;
use onsale_locale::names::{self, SectionParts};
use onsale_proto::channel::v1 as api;

use crate::context::Context;

/// Returns the venue's address, unless nobody goes there.
pub(crate) fn address(event: &api::Event, attendance: api::Attendance) -> &str {
    if attendance == api::Attendance::Online { "" } else { &event.address }
}

/// Returns how the holder of these tickets attends. Without tickets, that is how the event is attended.
pub(crate) fn attendance_of(event: &api::Event, tickets: &[api::Ticket]) -> api::Attendance {
    let all = tickets.iter().map(api::Ticket::attendance);
    let common = all.reduce(|one, other| if one == other { one } else { api::Attendance::Mixed });
    common.filter(|_| event.attendance() != api::Attendance::Online).unwrap_or(event.attendance())
}

impl Context {
    /// Formats minor units, such as `€1,136.60`.
    pub fn money(&self, minor: i64, currency: &str, decimals: u32) -> String {
        self.language().locale().money(minor, currency, decimals)
    }

    /// Returns a pattern for scripts, such as `€{amount}`, because browsers differ in their currency symbols.
    pub(crate) fn script_money(&self, currency: &str, decimals: u32) -> serde_json::Value {
        let language = self.language().locale();
        let pattern = language.money(1, currency, 0).replacen(&language.number(1), "{amount}", 1);
        serde_json::json!({ "pattern": pattern, "locale": language.tag(), "currency": currency, "decimals": decimals })
    }

    pub fn count(&self, n: u64) -> String {
        self.language().locale().number(n.try_into().unwrap_or(i64::MAX))
    }

    /// Formats Unix milliseconds, such as `Sat, 1 Feb 2031`.
    pub fn date(&self, ms: impl TryInto<i64>, zone: &str) -> String {
        self.instant(DateStyle::Day, ms, zone)
    }

    pub fn time(&self, ms: impl TryInto<i64>, zone: &str) -> String {
        self.instant(DateStyle::Time, ms, zone)
    }

    pub(crate) fn date_time(&self, ms: impl TryInto<i64>, zone: &str) -> String {
        self.instant(DateStyle::Medium, ms, zone)
    }

    /// Translates a text, and fills its `$time` with a date and time.
    pub(crate) fn tf_time(&self, key: &str, ms: impl TryInto<i64>, zone: &str) -> String {
        self.tf(key, &[("time", &self.date_time(ms, zone))])
    }

    pub fn day(&self, date: jiff::civil::Date) -> String {
        self.day_as(DateStyle::Day, date)
    }

    pub(crate) fn day_as(&self, style: DateStyle, date: jiff::civil::Date) -> String {
        self.language().locale().date(style, date.into())
    }

    fn instant(&self, style: DateStyle, ms: impl TryInto<i64>, zone: &str) -> String {
        let local = zoned(ms.try_into().unwrap_or(i64::MAX), zone);
        self.language().locale().date(style, local.datetime())
    }

    /// Returns an event's start, or its first and last day. It is empty if the event has no date.
    pub(crate) fn event_dates(&self, event: &api::Event) -> String {
        let (start, end, zone) = (event.starts_at_ms, last_ms(event), &event.time_zone);
        if start == 0 {
            String::new()
        } else if end.saturating_sub(start) > 24 * 3_600_000 {
            format!("{} – {}", self.date(start, zone), self.date(end - 1, zone))
        } else {
            self.date_time(start, zone)
        }
    }

    pub(crate) fn venue_and_city(&self, event: &api::Event) -> String {
        self.place(event, event.attendance())
    }

    /// Names the venue and its city, "Online", or both.
    pub(crate) fn place(&self, event: &api::Event, attendance: api::Attendance) -> String {
        let city = event.listing.as_ref().map_or("", |listing| &listing.city);
        let mut parts = vec![self.name(event, &event.venue), self.name(event, city)];
        parts.retain(|part| !part.is_empty());
        parts.dedup();
        let venue = parts.join(self.t("core.comma"));
        match attendance {
            api::Attendance::Unspecified => venue,
            api::Attendance::Mixed if !venue.is_empty() => self.tf("online.mixed", &[("venue", &venue)]),
            api::Attendance::Online | api::Attendance::Mixed => self.t("online.place").to_owned(),
        }
    }

    pub fn title<'a>(&self, event: &'a api::Event) -> &'a str {
        let titles = texts(event).map(|it| (it.language.as_str(), it.title.as_str()));
        self.in_own_language(titles.clone()).or_else(|| names::in_language(titles, "en")).unwrap_or(&event.name)
    }

    /// Returns the description in the buyer's language, else in English, else in any language.
    pub fn description<'a>(&self, event: &'a api::Event) -> &'a str {
        let all = texts(event).map(|it| (it.language.as_str(), it.description.as_str()));
        self.in_own_language(all.clone())
            .or_else(|| names::in_language(all.clone(), "en"))
            .or_else(|| all.map(|(_, text)| text).find(|text| !text.is_empty()))
            .unwrap_or_default()
    }

    /// Translates the name of a category, section, fee or location, using the event's listing.
    pub fn name<'a>(&self, event: &'a api::Event, raw: &'a str) -> &'a str {
        // Most events translate nothing, and a page may ask for hundreds of names.
        if texts(event).all(|text| text.names.is_empty()) {
            return raw;
        }
        let wanted = raw.to_lowercase();
        let listed = texts(event).filter_map(|text| {
            let listed = text.names.iter().find(|it| it.name.to_lowercase() == wanted)?;
            Some((text.language.as_str(), listed.text.as_str()))
        });
        self.in_own_language(listed).unwrap_or(raw)
    }

    /// Picks from pairs of a language and a text: the reader's regional variant, or else the page's language.
    fn in_own_language<'a>(&self, texts: impl Iterator<Item = (&'a str, &'a str)> + Clone) -> Option<&'a str> {
        let regional = names::in_language(texts.clone(), &self.reader_tag());
        regional.or_else(|| names::in_language(texts, self.language().code()))
    }

    /// Names a ticket type. `names` are the price list's, by language.
    pub fn type_name<'a>(
        &self,
        event: &api::Event,
        id: &str,
        names: impl IntoIterator<Item = (&'a String, &'a String)>,
    ) -> String {
        let names = Vec::from_iter(names.into_iter().map(|(language, name)| (language.as_str(), name.as_str())));
        let translate = |id: &str| self.name(event, id).to_owned();
        self.language().locale().ticket_type(&self.reader_tag(), id, &names, &translate)
    }

    /// Names the section of some seats. A time slot or a leg is translated part by part.
    pub(crate) fn section(&self, event: &api::Event, seats: &api::NamedSeats) -> String {
        let parts = match (&seats.slot, &seats.leg) {
            (Some(slot), _) => SectionParts::Slot { product: &slot.product, local_start_ms: slot.local_start_ms },
            (None, Some(leg)) => SectionParts::Leg { vehicle: &leg.vehicle, from: &leg.from_stop, to: &leg.to_stop },
            (None, None) => SectionParts::Plain,
        };
        self.language().locale().section(&seats.section, parts, &|part| self.name(event, part).to_owned())
    }

    /// Names adjacent seats, such as `Stalls, Row C, Seats 4–5`.
    pub fn seats(&self, event: &api::Event, seats: &api::NamedSeats, is_table: bool) -> String {
        let section = self.section(event, seats);
        // Standing places have no seat label.
        if seats.first.is_empty() && seats.count > 1 {
            return format!("{} × {section}", seats.count);
        }
        let last = if seats.count > 1 { &seats.last } else { &seats.first };
        let labels = [seats.first.as_str(), last.as_str()];
        self.language().locale().seats(&section, &seats.row, labels, is_table)
    }
}

fn texts(event: &api::Event) -> impl Iterator<Item = &api::EventText> + Clone {
    event.listing.iter().flat_map(|listing| &listing.texts)
}

/// Formats minor units for machines and input fields, such as `1136.60`.
pub fn decimal(minor: i64, decimals: u32) -> String {
    let decimals = decimals as usize;
    let mut digits = format!("{:01$}", minor.unsigned_abs(), decimals + 1);
    if decimals > 0 {
        digits.insert(digits.len() - decimals, '.');
    }
    if minor < 0 {
        digits.insert(0, '-');
    }
    digits
}

/// Reads a name such as `Europe/Berlin` or an offset such as `+02:00`. Anything else is UTC.
pub fn zone(name: &str) -> TimeZone {
    DateTimeParser::new().parse_time_zone(name).unwrap_or(TimeZone::UTC)
}

/// Returns an event's end. Unless it is known to last a day at most, it runs for as long as it sells, as it does in the
/// search: until its last time slot or entry rule.
pub fn last_ms(event: &api::Event) -> i64 {
    let is_days_later = |at_ms: i64| at_ms.saturating_sub(event.starts_at_ms) > 24 * 3_600_000;
    let (ends_ms, closes_ms) = (event.ends_at_ms, event.sale_closes_at_ms as i64);
    if is_days_later(closes_ms) && (ends_ms == 0 || is_days_later(ends_ms)) { ends_ms.max(closes_ms) } else { ends_ms }
}

pub(crate) fn zoned(ms: i64, zone_name: &str) -> ZonedDateTime {
    Timestamp::from_millisecond(ms).unwrap_or(Timestamp::MAX).to_zoned_datetime(zone(zone_name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_keep_their_decimals_and_sign() {
        let amounts = [(5, 2), (-12_345, 2), (-123_456, 2), (1_234_567, 0), (0, 3)];
        let written = amounts.map(|(minor, decimals)| decimal(minor, decimals));
        assert_eq!(written, ["0.05", "-123.45", "-1234.56", "1234567", "0.000"]);
    }

    #[test]
    fn zones_are_names_or_offsets() {
        assert_eq!(["Asia/Shanghai", "+02:00", ""].map(|zone| zoned(0, zone).hour()), [8, 2, 0]);
    }
}
