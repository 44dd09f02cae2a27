//! Counts the visits to each event for its organiser's funnel, and reports them to the engine once a minute. Nothing
//! about a visitor is kept.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use hyper::Method;
use hyper::http::request::Parts;
use onsale_client::Client;
use onsale_proto::Rpc as _;
use onsale_proto::channel::v1::{EventVisits, ReportVisitsRequest};
use onsale_units::lock;
use prost::Message as _;

use crate::error::Refusal;
use crate::token::random;

pub(crate) const REPORT_INTERVAL: Duration = Duration::from_secs(60);
/// The most events with unreported counts. Visits to further ones are not counted.
const EVENTS_MAX: usize = 20_000;
/// The engine's limit.
const REPORT_EVENTS_MAX: usize = 200;
/// Words by which crawlers, link previews, monitors and the rehearsal declare themselves.
const BOTS: [&str; 9] = ["bot", "crawl", "spider", "+http", "preview", "externalhit", "whatsapp/", "monitor", "onsale"];

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Stage {
    EventPage,
    Picker,
    Basket,
}

#[derive(Default)]
pub struct Visits {
    counts: Mutex<BTreeMap<u64, EventVisits>>,
    /// A report that may or may not have arrived. It is repeated unchanged, so that it counts once.
    unconfirmed: tokio::sync::Mutex<Option<ReportVisitsRequest>>,
}

impl Visits {
    pub fn count(&self, event_id: u64, stage: Stage) {
        let mut counts = self.counts();
        if counts.len() < EVENTS_MAX || counts.contains_key(&event_id) {
            let event = counts.entry(event_id).or_default();
            event.event_id = event_id;
            let count = match stage {
                Stage::EventPage => &mut event.event_views,
                Stage::Picker => &mut event.picker_views,
                Stage::Basket => &mut event.baskets,
            };
            *count = count.saturating_add(1);
        }
    }

    /// Sends what has been counted. After a failure or a cancellation, the next call continues.
    pub async fn report(&self, client: &Client) {
        let mut unconfirmed = self.unconfirmed.lock().await;
        // Visits that arrive meanwhile must not keep this loop running.
        let mut reports = self.counts().len().div_ceil(REPORT_EVENTS_MAX);
        reports += usize::from(unconfirmed.is_some());
        for _ in 0..reports {
            let request = unconfirmed.get_or_insert_with(|| self.next_report()).encode_to_vec();
            if let Err(error) = client.call_encoded(ReportVisitsRequest::METHOD, request.into()).await {
                let reason = Refusal::from(error).reason;
                tracing::debug!(%reason, "cannot report visits yet");
                return;
            }
            *unconfirmed = None;
        }
    }

    fn next_report(&self) -> ReportVisitsRequest {
        let mut counts = self.counts();
        let events = std::iter::from_fn(|| counts.pop_first()).take(REPORT_EVENTS_MAX);
        let events = events.map(|(_, event)| event).collect();
        ReportVisitsRequest { report_id: random::<16>().to_vec().into(), events }
    }

    fn counts(&self) -> MutexGuard<'_, BTreeMap<u64, EventVisits>> {
        lock(&self.counts)
    }
}

/// Returns what a request counts as if it succeeds.
pub(crate) fn of_request(head: &Parts) -> Option<(u64, Stage)> {
    let visit = of_path(head.uri.path()).filter(|_| head.method == Method::GET)?;
    let text = |name: &str| head.headers.get(name).and_then(|it| it.to_str().ok());
    let (_, stage) = visit;
    // Choosing a section or a day loads the picker again, and so does its script for a quote.
    let is_repeat = stage == Stage::Picker
        && (text("referer").and_then(of_path) == Some(visit)
            || head.uri.query().is_some_and(|it| it.contains("quote=")));
    let is_prefetch = ["sec-purpose", "purpose", "x-purpose", "x-moz"].into_iter().any(|name| text(name).is_some());
    let is_bot = text("user-agent").is_some_and(|agent| {
        let agent = agent.to_ascii_lowercase();
        // Cubot makes phones.
        BOTS.iter().any(|word| agent.contains(word)) && !agent.contains("cubot")
    });
    (!is_repeat && !is_prefetch && !is_bot).then_some(visit)
}

/// Recognises a path or a URL.
fn of_path(path: &str) -> Option<(u64, Stage)> {
    let mut segments = path.split('?').next()?.split('/').skip_while(|it| *it != "e").skip(1);
    let event_id = segments.next()?.parse().ok()?;
    match segments.next() {
        None | Some("") => Some((event_id, Stage::EventPage)),
        Some("tickets" | "places" | "season") => Some((event_id, Stage::Picker)),
        Some(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_pages_that_people_open_count() {
        let (page, picker) = (Some(Stage::EventPage), Some(Stage::Picker));
        let phone = ("user-agent", "Mozilla/5.0 (Linux; Android 13; CUBOT P80)");
        for (method, path, (name, value), expected) in [
            ("GET", "/de/e/7?utm_source=x", phone, page),
            ("HEAD", "/en/e/7", phone, None),
            ("GET", "/en/e/7/event.ics", phone, None),
            ("GET", "/en/e/7", ("sec-purpose", "prefetch"), None),
            ("GET", "/en/e/7", ("user-agent", "Googlebot/2.1"), None),
            ("GET", "/en/e/7/tickets", ("referer", "https://a.example/en/e/7"), picker),
            ("GET", "/en/e/7/places", ("referer", "https://a.example/en/e/7/tickets?a"), None),
            ("GET", "/en/e/7/tickets?quote=1", phone, None),
        ] {
            let request = hyper::Request::builder().method(method).uri(path).header(name, value);
            let (head, ()) = request.body(()).unwrap().into_parts();
            assert_eq!(of_request(&head), expected.map(|it| (7, it)), "{path} {value}");
        }
    }

    #[test]
    fn counts_and_reports_are_bounded() {
        let visits = Visits::default();
        for event_id in (0..EVENTS_MAX as u64 + 5).chain([0]) {
            visits.count(event_id, Stage::EventPage);
        }
        let events = visits.next_report().events;
        assert_eq!((events.len(), events[0].event_views), (REPORT_EVENTS_MAX, 2));
        assert_eq!(visits.counts().len(), EVENTS_MAX - REPORT_EVENTS_MAX);
    }
}
