//! `onsale ctl events listing`: shows or changes what shops display of an event.

use std::path::Path;

use onsale_api::listing::{Listing, Medium, Text};

use crate::args::EditListing;
use crate::client::Client;
use crate::{Output, api, uploads};

pub fn run(client: &Client, mut edit: EditListing) -> anyhow::Result<Output> {
    let event_id = edit.event;
    let current = client.send(&api::GetListing { event_id })?;
    for image in &mut edit.image {
        // An image that is neither a link nor an upload ID is a local file, so upload it first.
        if !image.is_empty() && !image.contains("://") && uploads::upload_id(image).is_err() {
            let event = client.send(&api::get_event(event_id))?;
            let file = Path::new(image.as_str());
            let organiser = Some(event.entry.organiser);
            *image = uploads::add(client, file, uploads::read(file)?, organiser)?.upload_id;
        }
    }
    let mut listing = apply_edit(current.clone(), edit);
    if listing != current {
        listing = client.send(&api::SetListing { event_id, body: listing })?;
    }
    let (kind, city, draft) = (&listing.kind, &listing.city, listing.draft.unwrap_or_default());
    let mut lines = vec![format!("kind: {kind}\ncity: {city}\ndraft: {draft}")];
    for (language, text) in &listing.texts {
        lines.push(format!("title ({language}): {}", text.title));
        lines.push(format!("description ({language}): {}", text.description));
    }
    for medium in &listing.media {
        let kind = if medium.video { "video" } else { "image" };
        lines.push(format!("{kind}: {}{}", medium.url, medium.upload));
    }
    Output::new(&listing, lines.join("\n"))
}

fn apply_edit(mut listing: Listing, edit: EditListing) -> Listing {
    listing.kind = edit.kind.unwrap_or(listing.kind);
    listing.city = edit.city.unwrap_or(listing.city);
    if edit.draft.is_some() {
        (listing.draft, listing.draft_access) = (edit.draft, None);
    }
    if edit.title.is_some() || edit.description.is_some() {
        let language = edit.language.trim().to_lowercase().replace('_', "-");
        let current = listing.texts.remove(&language).unwrap_or_default();
        let text = Text {
            title: edit.title.unwrap_or(current.title),
            description: edit.description.unwrap_or(current.description),
            names: current.names,
        };
        if text != Text::default() {
            listing.texts.insert(language, text);
        }
    }
    // Any `--image` replaces all images, and any `--video` all videos. An empty string only removes them.
    for (urls, video) in [(edit.image, false), (edit.video, true)] {
        if !urls.is_empty() {
            listing.media.retain(|medium| medium.video != video);
        }
        for url in urls.into_iter().filter(|url| !url.is_empty()) {
            let mut medium = Medium { video, ..Medium::default() };
            match uploads::upload_id(&url) {
                Ok(upload) => medium.upload = upload,
                Err(_) => medium.url = url,
            }
            listing.media.push(medium);
        }
    }
    listing
}
