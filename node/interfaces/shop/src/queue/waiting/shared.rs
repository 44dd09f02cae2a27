//! Serves visitors far back in the queue from shared templates, because their pages differ in only a few values.
//!
//! A template is rendered for a dummy visitor and request, so it contains no data of the visitor who triggered it.

use std::sync::OnceLock;

use prost::Message as _;
use xxhash_rust::xxh3::xxh3_64;

use super::{QueuedVisitor, position_panel, show};
use crate::cache::{self, Cache, Value};
use crate::context::Request;
use crate::prelude::*;
use crate::queue::entry::Entry;
use crate::response::accepts_gzip;
use crate::template::Template;

const CACHE_BYTES: usize = 4 << 20;
const TTL: Duration = Duration::from_secs(1);

/// Templates have their own cache, because each state of a room creates new ones, which would evict more useful values.
struct Templates(Cache);

impl Default for Templates {
    fn default() -> Templates {
        Templates(Cache::new(CACHE_BYTES))
    }
}

/// Returns `None` if the visitor needs a page of their own.
pub(super) async fn page(cx: &Context, visitor: &QueuedVisitor) -> Option<Response> {
    let entry = &visitor.entry;
    // A page can be shared only if its position is an estimate, and it shows no attendee names or notices.
    let is_ordinary = visitor.place.is_none()
        && visitor.phase() == api::VisitorPhase::Waiting
        && entry.guests.is_empty()
        && !entry.is_binding
        && cx.query_string().is_empty();
    if !is_ordinary {
        return None;
    }
    let values = personal_values(cx, visitor);
    let lengths: Vec<usize> = values.iter().map(String::len).collect();
    let Entry { event_id, lane, party, has_contact, .. } = *entry;
    let language = cx.language().code();
    let room = xxh3_64(&visitor.overview.room.encode_to_vec());
    // A template's gaps have fixed sizes, so the lengths of the values are part of the key.
    let key = cache::key(&(event_id, lane, party, has_contact, language, room, &lengths));
    let templates = cx.state::<Templates>();
    let cached = match templates.0.fresh(&key) {
        Some(cached) => cached,
        None => {
            let dummy = QueuedVisitor {
                entry: Entry { event_id, lane, party, has_contact, ..Entry::default() },
                overview: visitor.overview.clone(),
                place: None,
                now_ms: 0,
                form_key: OnceLock::new(),
            };
            let rendering = Box::pin(render(cx, dummy, lengths));
            Box::pin(templates.0.get(&key, TTL, rendering)).await
        }
    };
    let cached = cached.ok()?;
    let (response, template) = cached.downcast_ref::<(Response, Option<Template>)>()?;
    let (response, template) = (response.clone(), template.as_ref()?);
    Some(if accepts_gzip(&cx.request().headers) {
        response.with_gzip(template.gzip(&values)?)
    } else {
        response.with_body(template.plain(&values)?)
    })
}

/// Returns the values that differ between the pages of one template, exactly as they appear in the HTML.
fn personal_values(cx: &Context, visitor: &QueuedVisitor) -> Vec<String> {
    let mut values = vec![
        cx.param("token").to_owned(),
        visitor.form_key(cx).0.clone(),
        format!("\"rank\":{}", visitor.entry.rank),
        format!("\"number\":{}", visitor.entry.number),
        format!("\"now_ms\":{}", visitor.now_ms),
    ];
    if visitor.position().is_some() {
        // Padding lets most positions share a template.
        let mut markup = position_panel(cx, visitor).into_string();
        let padding = markup.len().next_multiple_of(64) - markup.len();
        markup.push_str(&" ".repeat(padding));
        values.push(markup);
    }
    values
}

/// Renders the dummy's page, and cuts gaps of `lengths` bytes where its personal values appear. Returns the cache value
/// and an estimate of its size.
async fn render(cx: &Context, dummy: QueuedVisitor, lengths: Vec<usize>) -> Result<(Value, usize), Error> {
    let request = Request {
        uri: cx.url(dummy.entry.path(cx)).parse().unwrap_or_default(),
        params: vec![("token", dummy.entry.token(cx))],
        language: cx.language(),
        ..Request::default()
    };
    let cx = Context::new(Shop::clone(cx), request);
    let response = show(&cx, &dummy, None).await?;
    let values = personal_values(&cx, &dummy);
    let unpadded = values.iter().map(|value| value.trim_end());
    let placeholders: Vec<_> = unpadded.zip(lengths).collect();
    let text = String::from_utf8_lossy(response.body()).into_owned();
    let is_complete = placeholders.iter().all(|(value, _)| text.contains(value));
    debug_assert!(is_complete, "the page spells a personal value differently");
    let template = Template::new(&text, &placeholders).filter(|_| is_complete);
    Ok((Arc::new((response, template)) as Value, 4 * text.len()))
}
