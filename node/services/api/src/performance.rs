//! Parses and validates an event's time zone, address, end and sales window, for storage in the cluster map.
//!
//! Times are Unix milliseconds, and 0 means that a time is not set.

use onsale_log::v1::SaleDetails;
use serde::Serialize;

use crate::problem::{Problem, invalid};
use crate::time_zone::Zone;

// Clap would show a doc comment as the description of the command.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, clap::Args)]
pub struct Details {
    /// The venue's time zone, such as Europe/Berlin. Times without an offset are read in it.
    #[arg(long)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub time_zone: Option<String>,
    /// The venue's postal address. An empty string removes it.
    #[arg(long)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub address: Option<String>,
    /// End time. An empty string removes it.
    #[arg(long)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ends_at: Option<String>,
    /// When the sale opens by itself. An empty string removes it.
    #[arg(long)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sale_opens_at: Option<String>,
    /// When the sale closes by itself. An empty string restores the default, which is the end of the event.
    #[arg(long)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sale_closes_at: Option<String>,
    /// The name of a season. The shop sells season tickets for the events that share it. An empty string removes it.
    #[arg(long)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub season: Option<String>,
}

impl Details {
    /// Checks the details of a new event, and returns them with its start.
    pub fn create(&self, starts_at: Option<&str>) -> Result<(i64, SaleDetails), Problem> {
        self.change(starts_at, 0, &SaleDetails::default(), "")
    }

    /// Returns an event's start and details after a change. Unless they are given, the end and the close of the sale
    /// move with the start.
    pub fn change(
        &self,
        starts_at: Option<&str>,
        old_start_ms: i64,
        old: &SaleDetails,
        listed_zone: &str,
    ) -> Result<(i64, SaleDetails), Problem> {
        let mut new = old.clone();
        if let Some(name) = &self.time_zone {
            new.zone = named_zone(name)?.name().to_owned();
        }
        if let Some(offset) = starts_at.and_then(Zone::of_timestamp) {
            new.offset = offset.name().to_owned();
        }
        if let Some(address) = &self.address {
            new.address = one_line(address);
            check_text("address", &new.address)?;
        }
        if let Some(season) = &self.season {
            new.season = season.trim().to_owned();
            check_text("season", &new.season)?;
        }
        let zone = zone_of(&new, listed_zone).unwrap_or_default();
        let time = |field: &str, text: Option<&str>, default: i64| match text.map(str::trim) {
            None => Ok(default),
            Some("") => Ok(0),
            Some(text) => parse_timestamp(&zone, field, text),
        };
        let start_ms = time("starts_at", starts_at, old_start_ms)?;
        // An event that gets its first date without any time zone is pinned to UTC.
        if old_start_ms == 0 && start_ms != 0 && zone_of(&new, listed_zone).is_none() {
            new.offset = "UTC".into();
        }
        // Moves a time along with the start. Without an old start it stays, and removing the start removes it too.
        let shift = |at_ms: i64| {
            if at_ms == 0 || old_start_ms == 0 {
                at_ms
            } else if start_ms == 0 {
                0
            } else {
                zone.shift(at_ms, old_start_ms, start_ms)
            }
        };
        new.ends_at_ms = time("ends_at", self.ends_at.as_deref(), shift(old.ends_at_ms))?;
        new.sale_opens_at_ms = time("sale_opens_at", self.sale_opens_at.as_deref(), old.sale_opens_at_ms)?;
        new.sale_closes_at_ms = time("sale_closes_at", self.sale_closes_at.as_deref(), shift(old.sale_closes_at_ms))?;
        check_times(start_ms, &new, &zone)?;
        Ok((start_ms, new))
    }
}

fn check_text(field: &str, text: &str) -> Result<(), Problem> {
    if text.chars().count() > 200 || text.contains(onsale_units::text::is_forbidden) {
        return invalid(format!("{field}: must be 200 characters or fewer, without control characters"));
    }
    Ok(())
}

fn check_times(start_ms: i64, details: &SaleDetails, zone: &Zone) -> Result<(), Problem> {
    let end_ms = details.ends_at_ms;
    let (opens_ms, closes_ms) = (details.sale_opens_at_ms, details.sale_closes_at_ms);
    // The sale ends at its closing time, or else at the event's end, or else after the default duration.
    let last_ms = [closes_ms, end_ms].into_iter().find(|at_ms| *at_ms != 0);
    let duration_ms = details.default_duration_ms.unwrap_or(onsale_domain::event::schedule::DAY_MS) as i64;
    let last_ms = last_ms.or((start_ms > 0 && !details.open_ended).then_some(start_ms + duration_ms));
    let detail = if end_ms.min(opens_ms).min(closes_ms) < 0 {
        "ends_at, sale_opens_at and sale_closes_at must be after 1970".into()
    } else if end_ms != 0 && start_ms == 0 {
        "ends_at: the event has no start. Set starts_at too".into()
    } else if end_ms != 0 && end_ms <= start_ms {
        format!("ends_at: must be after the start, {}", zone.format_time(start_ms)).into()
    } else if let Some(last_ms) = last_ms.filter(|last_ms| *last_ms <= opens_ms) {
        onsale_units::message!("terms.closing", zone.format_time(last_ms)).prefixed("sale_opens_at")
    } else {
        return Ok(());
    };
    invalid(detail)
}

/// Returns an event's time zone. An explicit zone takes precedence, then that of the listing, then that of the price
/// list or policy, then the offset of the start time.
pub fn zone_of(details: &SaleDetails, listed: &str) -> Option<Zone> {
    // Earlier versions stored UTC for a listing without a zone.
    let listed = if listed == "UTC" { "" } else { listed };
    let names = [details.zone.as_str(), listed, &details.file_zone, &details.offset];
    names.into_iter().filter(|name| !name.is_empty()).find_map(Zone::find)
}

pub fn named_zone(name: &str) -> Result<Zone, Problem> {
    Zone::find(name).ok_or_else(|| {
        Problem::bad_request(format!("time_zone: {name:?} is not a valid time zone, such as Europe/Berlin"))
    })
}

/// Parses a timestamp. One without an offset is interpreted in `zone`.
pub fn parse_timestamp(zone: &Zone, field: &str, text: &str) -> Result<i64, Problem> {
    zone.parse_time(text).ok_or_else(|| {
        Problem::bad_request(format!("{field}: {text:?} is not a valid timestamp, such as 2026-09-01T19:30:00+02:00"))
    })
}

pub fn one_line(address: &str) -> String {
    let lines = address.lines().map(|line| line.trim().trim_end_matches(','));
    Vec::from_iter(lines.filter(|line| !line.is_empty())).join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn details_fixture() -> Details {
        Details {
            time_zone: Some("europe/berlin".into()),
            address: Some("Hauptstraße 1,\r\n10115 Berlin\n".into()),
            ends_at: Some("2027-03-20 22:00".into()),
            sale_opens_at: Some("2027-01-01".into()),
            sale_closes_at: Some("2027-03-19 12:00".into()),
            season: None,
        }
    }

    #[test]
    fn end_and_close_keep_their_clock_times_when_the_start_moves() {
        let (start_ms, old) = details_fixture().create(Some("2027-03-20 19:30")).unwrap();
        assert_eq!(old.address, "Hauptstraße 1, 10115 Berlin");
        // Summer time begins on the new date.
        let (start_ms, new) = Details::default().change(Some("2027-03-28 19:30"), start_ms, &old, "").unwrap();
        let times = [new.sale_opens_at_ms, new.sale_closes_at_ms, start_ms, new.ends_at_ms];
        assert_eq!(
            times.map(crate::timestamp::format),
            ["2026-12-31T23:00:00Z", "2027-03-27T11:00:00Z", "2027-03-28T17:30:00Z", "2027-03-28T20:00:00Z"]
        );
    }

    #[test]
    fn contradictory_times_are_refused() {
        let late = Details { sale_opens_at: Some("2027-03-20".into()), ..details_fixture() };
        for (details, start, cause) in [
            (details_fixture(), None, "has no start"),
            (details_fixture(), Some("2027-03-21"), "after the start, 2027-03-21 00:00"),
            (late, Some("2027-03-20"), "before the sale closes"),
        ] {
            let detail = details.create(start).unwrap_err().detail;
            assert!(detail.contains(cause), "{detail}");
        }
    }

    #[test]
    fn zone_comes_from_the_most_explicit_source() {
        let (_, mut details) = Details::default().create(Some("2027-03-20T19:30-0330")).unwrap();
        let name = |details: &SaleDetails, listed: &str| zone_of(details, listed).unwrap().name().to_owned();
        assert_eq!(name(&details, ""), "-03:30");
        details.file_zone = "Asia/Tokyo".into();
        assert_eq!(name(&details, "UTC"), "Asia/Tokyo");
        assert_eq!(name(&details, "Europe/Rome"), "Europe/Rome");
        details.zone = "UTC".into();
        assert_eq!(name(&details, "Europe/Rome"), "UTC");
    }
}
