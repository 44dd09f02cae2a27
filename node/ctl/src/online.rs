//! `onsale ctl events online`, and the `[online]` table of an event file.

use anyhow::Result;
use onsale_api::online::{AttendanceMode, OnlineEdit};
use onsale_api::revision::SectionChoice;
use onsale_core::ids::SaleId;
use onsale_units::text::fold;

use crate::args::Online;
use crate::client::Client;
use crate::{Output, api};

pub(crate) fn run(client: &Client, args: Online) -> Result<Output> {
    let event_id = args.event;
    if args.remove {
        client.execute(&api::RemoveOnline { event_id })?;
        return Ok(Output::done("the event is attended only in person"));
    }
    let has_sections = args.all_sections || !args.section.is_empty();
    if !has_sections && args.link.is_none() && args.note.is_none() && args.admits_at_venue.is_none() {
        return show(client, event_id);
    }
    let sections = has_sections.then_some(Vec::from_iter(args.section.into_iter().map(SectionChoice::Name)));
    let body = OnlineEdit { url: args.link, note: args.note, sections, admits_at_venue: args.admits_at_venue };
    client.execute(&api::ChangeOnline { event_id, body })?;
    Ok(Output::done("the online settings were saved"))
}

fn show(client: &Client, event_id: SaleId) -> Result<Output> {
    let status = client.send(&api::GetOnline { event_id })?;
    let link = client.send(&api::GetOnlineLink { event_id })?;
    let text = if status.attendance == AttendanceMode::InPerson {
        "the event is attended only in person".to_owned()
    } else {
        let url = if link.url.is_empty() { "not set yet" } else { link.url.as_str() };
        let sections = if status.sections.is_empty() { "all".to_owned() } else { status.section_names.join(", ") };
        let venue = if status.admits_at_venue { "yes" } else { "no" };
        format!("link: {url}\nsections: {sections}\nthey also admit to the venue: {venue}\nnote: {}", link.note)
    };
    let mut json = serde_json::to_value(&status)?;
    (json["url"], json["note"]) = (link.url.into(), link.note.into());
    Output::new(&json, text)
}

/// Returns whether an event lacks anything that its file states.
pub(crate) fn differs(client: &Client, event_id: SaleId, wanted: &OnlineEdit) -> Result<bool> {
    let status = client.send(&api::GetOnline { event_id })?;
    let link = client.send(&api::GetOnlineLink { event_id })?;
    let is_other_text = |wanted: &Option<String>, stored: &str| wanted.as_ref().is_some_and(|it| it.trim() != stored);
    let is_listed = |choice: &SectionChoice| match choice {
        SectionChoice::Index(index) => status.sections.contains(index),
        SectionChoice::Name(name) => status.section_names.iter().any(|it| fold(it) == fold(name)),
    };
    let has_sections = |wanted: &[SectionChoice]| {
        wanted.len() == status.section_names.len()
            && wanted.is_empty() == status.sections.is_empty()
            && wanted.iter().all(is_listed)
    };
    Ok(status.attendance == AttendanceMode::InPerson
        || is_other_text(&wanted.url, &link.url)
        || is_other_text(&wanted.note, &link.note)
        || wanted.sections.as_deref().is_some_and(|it| !has_sections(it))
        || wanted.admits_at_venue.is_some_and(|it| it != status.admits_at_venue))
}
