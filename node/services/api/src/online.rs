//! The request and the responses for the link of an online event.

use onsale_domain::event::online::{Attendance, NOTE_BYTES_MAX, OnlineChange, URL_BYTES_MAX};
use onsale_proto::channel::v1::{self as pb, SeatMap};
use onsale_units::message;
use onsale_units::text::{is_forbidden, is_unsafe};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::problem::{Problem, invalid};
use crate::revision::SectionChoice;
use crate::section_status::section_indices;

/// A character has up to four bytes.
const NOTE_CHARS_MAX: usize = NOTE_BYTES_MAX / 4;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum AttendanceMode {
    InPerson,
    Online,
    Mixed,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct OnlineStatus {
    pub attendance: AttendanceMode,
    pub has_url: bool,
    /// The indices of the sections whose tickets get the link. Empty for the whole event.
    pub sections: Vec<u16>,
    pub section_names: Vec<String>,
    pub admits_at_venue: bool,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
pub struct OnlineLink {
    pub url: String,
    pub note: String,
}

/// An omitted field keeps its value.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct OnlineEdit {
    /// An `https` link, or empty if it follows later.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
    /// Up to 500 characters for the holders of valid tickets, such as a passcode.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
    /// The sections whose tickets get the link, by index or name. Empty for the whole event, which is the default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sections: Option<Vec<SectionChoice>>,
    /// Whether those tickets also admit to the venue. By default, the gates refuse the tickets of listed sections.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub admits_at_venue: Option<bool>,
}

impl OnlineEdit {
    /// Checks the texts and finds the sections. An error never quotes the link.
    pub fn to_change(&self, map: &SeatMap) -> Result<OnlineChange, Problem> {
        let url = self.url.as_deref().map(str::trim);
        if url.is_some_and(|it| !it.is_empty() && !is_https_url(it)) {
            return invalid(message!("online.url").prefixed("url"));
        }
        let note = self.note.as_deref().map(|it| it.trim().replace("\r\n", "\n"));
        let is_refused = |letter: char| letter != '\n' && is_forbidden(letter);
        if note.as_ref().is_some_and(|it| it.chars().count() > NOTE_CHARS_MAX || it.contains(is_refused)) {
            return invalid(message!("online.note").prefixed("note"));
        }
        let sections = self.sections.as_deref().map(|it| section_indices(it, map)).transpose()?;
        Ok(OnlineChange {
            url: url.map(str::to_owned),
            note,
            sections: sections.map(|it| it.into_iter().collect()),
            admits_at_venue: self.admits_at_venue,
        })
    }
}

fn is_https_url(url: &str) -> bool {
    url.len() <= URL_BYTES_MAX
        && url.strip_prefix("https://").is_some_and(|it| it.starts_with(|c: char| c.is_alphanumeric() || c == '['))
        && !url.contains(|c: char| c.is_whitespace() || is_unsafe(c))
}

impl From<Attendance> for AttendanceMode {
    fn from(attendance: Attendance) -> AttendanceMode {
        match attendance {
            Attendance::InPerson => AttendanceMode::InPerson,
            Attendance::Online => AttendanceMode::Online,
            Attendance::Mixed => AttendanceMode::Mixed,
        }
    }
}

pub fn to_proto(attendance: Attendance) -> pb::Attendance {
    match attendance {
        Attendance::InPerson => pb::Attendance::Unspecified,
        Attendance::Online => pb::Attendance::Online,
        Attendance::Mixed => pb::Attendance::Mixed,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn link_must_be_one_https_address() {
        let read =
            |url: &str| OnlineEdit { url: Some(url.into()), ..Default::default() }.to_change(&SeatMap::default());
        for url in ["http://a.example", "javascript:a", "https://", "https:///a", "https://a b", "https://a\nb"] {
            assert!(read(url).is_err(), "{url}");
        }
        let change = read(" https://a.example/j?pwd=1#x\n").unwrap();
        assert_eq!(change.url.as_deref(), Some("https://a.example/j?pwd=1#x"));
        assert!(read("").is_ok());
    }
}
