//! `/v1/live`: all that a page follows, as one stream of server-sent events. Each event is named after its topic, and `beat`
//! comes every second, so that a reader can tell a quiet sale from a dead connection.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use actix_web::HttpResponse;
use actix_web::http::header::CACHE_CONTROL;
use bytes::Bytes;
use futures::{StreamExt as _, stream};
use onsale_admin::Admin;
use onsale_api::operation::{Answer, Operator, Refusal};
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::{self, Feed};
use onsale_auth::role::Right;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tokio::sync::mpsc;
use tokio::time::{MissedTickBehavior, interval};
use tokio_stream::wrappers::ReceiverStream;

use crate::call::{Call, Reached};
use crate::changes::{self, QUEUE};
use crate::policy::needs;
use crate::route_table::RouteTable;

const BEAT: Duration = Duration::from_secs(1);
/// Changes wait for this tick, and leave as one message.
const TICK: Duration = Duration::from_millis(100);
const CHANGES_MAX: usize = 20_000;

pub fn rows(rows: &mut RouteTable) {
    rows.get("/v1/live", needs(Right::ReadEvents).by_organiser(), follow)
        .asks::<LiveQuery>()
        .streams::<responses::Seats>("seats")
        .streams::<responses::Changes>("changes")
        .streams::<responses::EventSummary>("event")
        .streams::<Option<responses::Queue>>("queue")
        .streams::<responses::NodeList>("nodes")
        .streams::<u64>("beat")
        .says(
            "Streams an event's seats, counts and waiting room, and node status. Resumes from \
             Last-Event-ID.",
        );
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
struct LiveQuery {
    /// A comma-separated list of `seats:ID`, `event:ID`, `queue:ID` and `nodes`, all for the same event. Seats start
    /// with a snapshot, and send another if the client falls too far behind. Other topics are sent in full when they
    /// change.
    topics: String,
    /// The last seat revision that the client received.
    from: Option<u64>,
}

#[derive(Debug, Default, PartialEq, Eq)]
struct Topics {
    event_id: Option<u64>,
    seats: bool,
    event: bool,
    queue: bool,
    nodes: bool,
}

impl Topics {
    fn read(text: &str) -> Result<Topics, Problem> {
        let mut topics = Topics::default();
        for topic in text
            .split(',')
            .map(str::trim)
            .filter(|topic| !topic.is_empty())
        {
            let wrong = || {
                Problem::bad_request(format!(
                    "topics: {topic:?} is not a valid topic: use seats:ID, event:ID, \
                     queue:ID or nodes"
                ))
            };
            if topic == "nodes" {
                topics.nodes = true;
                continue;
            }
            let (name, id) = topic.split_once(':').ok_or_else(wrong)?;
            let id = id.parse().map_err(|_| wrong())?;
            if *topics.event_id.get_or_insert(id) != id {
                return Err(Problem::bad_request(
                    "topics: all topics of a stream must belong to the same event",
                ));
            }
            match name {
                "seats" => topics.seats = true,
                "event" => topics.event = true,
                "queue" => topics.queue = true,
                _ => return Err(wrong()),
            }
        }
        Ok(topics)
    }

    fn must_be_allowed(&self, admin: &Admin, by: &Operator) -> Result<(), Problem> {
        if self.nodes && (by.organiser.is_some() || !by.role.may(Right::ReadNodes)) {
            return Err(Problem::new(
                Reason::Forbidden,
                "topics: nodes requires the permission nodes:read and a key that is not \
                 limited to an organiser",
            ));
        }
        match (self.event_id, &by.organiser) {
            (Some(event_id), Some(own)) => admin.must_be_of(event_id, own),
            _ => Ok(()),
        }
    }
}

/// One reader's stream.
struct Live {
    admin: Arc<Admin>,
    topics: Topics,
    by: Operator,
    feed: Feed,
    /// The last message of each topic that comes whole.
    told: BTreeMap<&'static str, String>,
    /// The messages to send next.
    out: String,
}

async fn follow(call: Call) -> Result<HttpResponse, Problem> {
    let query: LiveQuery = call.query()?;
    let topics = Topics::read(&query.topics)?;
    topics.must_be_allowed(&call.app.admin, &call.operator()?)?;
    let resumed = call
        .request
        .headers()
        .get("last-event-id")
        .and_then(|id| id.to_str().ok()?.parse().ok());
    let (permit, by) = (changes::permit(&call)?, call.operator()?);
    let begun = call.run(move |admin| async move {
        let (feed, out) = (stream::pending().boxed(), "retry: 1000\n\n".into());
        let mut live = Live {
            admin,
            topics,
            by,
            feed,
            told: BTreeMap::new(),
            out,
        };
        live.look().await?;
        live.follow_seats(resumed.or(query.from)).await?;
        Ok(live)
    });
    let live = match begun.await? {
        Reached::Here(live) => live,
        Reached::There(response) => return Ok(response),
    };
    let ((messages, queue), mut stopping) = (mpsc::channel(QUEUE), call.app.stopping.clone());
    call.app.runtime.spawn(async move {
        tokio::select! {
            // A reader whose stream has ended comes again, and is then told why or passed to another node.
            _ended = live.pump(&messages) => {}
            () = messages.closed() => {}
            () = changes::stopped(&mut stopping) => {}
        }
        drop(permit);
    });
    Ok(HttpResponse::Ok()
        .content_type("text/event-stream")
        .insert_header(crate::proxy::UNBUFFERED)
        .insert_header((CACHE_CONTROL, "no-store"))
        .streaming(ReceiverStream::new(queue).map(Ok::<_, Problem>)))
}

fn message(topic: &str, revision: Option<u64>, data: &impl Serialize) -> String {
    let id = revision
        .map(|revision| format!("id: {revision}\n"))
        .unwrap_or_default();
    format!(
        "event: {topic}\n{id}data: {}\n\n",
        serde_json::to_string(data).unwrap_or_default()
    )
}

impl Live {
    async fn pump(mut self, messages: &mpsc::Sender<Bytes>) -> Answer<()> {
        let [mut ticks, mut beats] = [TICK, BEAT].map(|period| {
            let mut ticks = interval(period);
            ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
            ticks
        });
        let mut gathered: Option<responses::Changes> = None;
        loop {
            let has_room = gathered
                .as_ref()
                .is_none_or(|gathered| gathered.changes.len() < CHANGES_MAX);
            tokio::select! {
                _ = beats.tick() => {
                    // The event may have passed to another organiser.
                    self.topics.must_be_allowed(&self.admin, &self.by)?;
                    self.look().await?;
                    self.out += &message("beat", None, &self.admin.now_ms());
                }
                _ = ticks.tick(), if gathered.is_some() => {
                    if let Some(changes) = gathered.take() {
                        self.out += &message("changes", Some(changes.revision), &changes);
                    }
                }
                next = self.feed.next(), if has_room => match (next, &mut gathered) {
                    (Some(more), Some(gathered)) => {
                        gathered.revision = more.revision;
                        gathered.changes.extend(more.changes);
                    }
                    (Some(first), None) => gathered = Some(first),
                    (None, _) => {
                        gathered = None;
                        // At a tick's pace, should the next feed end at once, too.
                        ticks.tick().await;
                        self.follow_seats(None).await?;
                    }
                },
            }
            if !self.out.is_empty()
                && messages
                    .send(std::mem::take(&mut self.out).into())
                    .await
                    .is_err()
            {
                return Ok(());
            }
        }
    }

    /// Goes on from the reader's revision, or else from a new snapshot.
    async fn follow_seats(&mut self, from: Option<u64>) -> Answer<()> {
        let Some(event_id) = self.topics.event_id.filter(|_| self.topics.seats) else {
            return Ok(());
        };
        if let Some(from) = from
            && let Ok(feed) = self.admin.follow(event_id, from).await
        {
            self.feed = feed;
            return Ok(());
        }
        let seats = self.admin.read_seats(event_id, false).await?;
        self.out += &message("seats", Some(seats.revision), &seats);
        self.feed = self.admin.follow(event_id, seats.revision).await?;
        Ok(())
    }

    /// Reads the topics that come whole, and notes those that have changed.
    async fn look(&mut self) -> Answer<()> {
        if let Some(event_id) = self.topics.event_id {
            self.admin.must_be_current(event_id)?;
            if self.topics.queue {
                match self.admin.read_queue(event_id).await {
                    Err(Refusal::Problem(problem)) if problem.reason == "NO_ROOM" => {
                        self.tell("queue", &())
                    }
                    read => self.tell("queue", &read?),
                }
            }
            if self.topics.event {
                let summary = self.admin.summary(event_id).await?;
                self.tell("event", &summary);
            }
        }
        if self.topics.nodes {
            self.tell("nodes", &self.admin.list_nodes());
        }
        Ok(())
    }

    fn tell(&mut self, topic: &'static str, data: &impl Serialize) {
        let message = message(topic, None, data);
        if self.told.get(topic) != Some(&message) {
            self.out += &message;
            self.told.insert(topic, message);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn topics_are_of_one_event() {
        let read = Topics::read("seats:12, queue:12,nodes,").unwrap();
        assert_eq!(
            read,
            Topics {
                event_id: Some(12),
                seats: true,
                event: false,
                queue: true,
                nodes: true
            }
        );
        for wrong in ["seats:12,event:13", "seats", "prices:12", "event:x"] {
            assert_eq!(Topics::read(wrong).unwrap_err().status, 400, "{wrong}");
        }
    }
}
