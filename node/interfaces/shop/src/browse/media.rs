//! An event's pictures and videos. Only uploads are displayed: anything hosted elsewhere is a link, so that a visit
//! sends no request to a third party.

use crate::cache::{self, Cache, Value};
use crate::prelude::*;
use crate::ui::picture_path;

/// Enough for the pictures of the events that are in demand. The engine reads the others from its disk.
const POPULAR_BYTES: usize = 4 << 20;
const RECENT_BYTES: usize = 1 << 20;
const TTL: Duration = Duration::from_secs(300);

/// Pictures have their own caches, so that a crawler evicts neither offers and seat maps nor popular pictures.
struct Pictures {
    recent: Cache,
    /// Those that were requested again while they were recent.
    popular: Cache,
}

impl Default for Pictures {
    fn default() -> Pictures {
        Pictures { recent: Cache::new(RECENT_BYTES), popular: Cache::new(POPULAR_BYTES) }
    }
}

pub async fn picture(cx: Context) -> Reply {
    let upload_id = cx.param("upload").to_owned();
    let is_hex = |byte: u8| matches!(byte, b'0'..=b'9' | b'a'..=b'f');
    if upload_id.len() != 32 || !upload_id.bytes().all(is_hex) {
        return Err(Error::NotFound);
    }
    // Event 0 stands for the shop's own profile.
    let event_id: u64 = cx.param("event").parse().map_err(|_| Error::NotFound)?;
    let key = cache::key(&(event_id, &upload_id));
    let load = async {
        let request = api::GetUploadRequest { event_id, upload_id };
        match cx.call(request).await {
            Ok(mut file) => {
                // A slice would keep the connection's larger buffer in memory.
                file.content = file.content.to_vec().into();
                let bytes = file.content.len();
                Ok((Arc::new(file) as Value, bytes))
            }
            Err(refusal) if refusal.is_unavailable() => Err(Error::Refused(refusal)),
            Err(_) => Err(Error::NotFound),
        }
    };
    let pictures = cx.state::<Pictures>();
    let is_popular = pictures.popular.contains(&key) || pictures.recent.contains(&key);
    let first = pictures.recent.get(&key, TTL, Box::pin(load));
    let value = if is_popular {
        let promote = async {
            let value = first.await?;
            let bytes = as_file(&value).content.len();
            Ok::<_, Error>((value, bytes))
        };
        pictures.popular.get(&key, TTL, Box::pin(promote)).await?
    } else {
        first.await?
    };
    let file = as_file(&value);
    Ok(Response::new(&file.media_type, file.content.clone()).immutable())
}

fn as_file(value: &Value) -> &api::GetUploadResponse {
    value.downcast_ref().expect("these caches hold only pictures")
}

fn localized_media<'a>(cx: &Context, event: &'a api::Event) -> Vec<&'a api::EventMedium> {
    let mut media: Vec<_> = event.listing.iter().flat_map(|listing| &listing.media).collect();
    let fits = |medium: &&api::EventMedium| medium.language.is_empty() || cx.language().matches(&medium.language);
    if media.iter().any(fits) {
        media.retain(fits);
    }
    media
}

/// Renders the first uploaded picture, or else artwork. A blurred copy fills the space beside an upright poster.
pub(crate) fn cover(cx: &Context, event: &api::Event, loading: &str) -> Markup {
    let Some(first) = localized_media(cx, event).into_iter().find(|medium| !medium.upload_id.is_empty()) else {
        return ui::poster(event, None);
    };
    let path = picture_path(event.event_id, &first.upload_id);
    html! {
        div.poster.cover {
            img.backdrop src=(path) alt="" loading=(loading);
            img src=(path) alt=(first.caption) loading=(loading);
        }
    }
}

/// Returns the absolute URLs of all pictures, for search engines and link previews.
pub(crate) fn picture_urls(cx: &Context, event: &api::Event) -> Vec<String> {
    let pictures = localized_media(cx, event).into_iter().filter(|medium| !medium.video);
    let url = |medium: &api::EventMedium| match medium.upload_id.as_str() {
        "" => medium.url.clone(),
        id => format!("{}{}", cx.origin(), picture_path(event.event_id, id)),
    };
    pictures.map(url).collect()
}

pub(crate) fn gallery(cx: &Context, event: &api::Event) -> Markup {
    let (links, uploads): (Vec<_>, Vec<_>) =
        localized_media(cx, event).into_iter().partition(|medium| medium.upload_id.is_empty());
    html! {
        @if uploads.len() > 1 {
            div.gallery {
                @for medium in &uploads[1..] {
                    figure {
                        img src=(picture_path(event.event_id, &medium.upload_id)) alt="" loading="lazy" width="600" height="400";
                        @if !medium.caption.is_empty() { figcaption.small.muted { (medium.caption) } }
                    }
                }
            }
        }
        @if !links.is_empty() {
            ul.facts {
                @for medium in links {
                    li {
                        (ui::icon("globe"))
                        span {
                            a href=(medium.url) rel="noopener noreferrer nofollow" {
                                @if !medium.caption.is_empty() { (medium.caption) }
                                @else if medium.video { (cx.t("browse.event.video")) }
                                @else { (cx.t("browse.event.picture")) }
                            }
                            " " span.muted.small { (cx.t("browse.event.external")) }
                        }
                    }
                }
            }
        }
    }
}
