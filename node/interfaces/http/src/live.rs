//! `/v1/live` multiplexes all the topics that a page follows into one stream of server-sent events, each named after
//! its topic. A `beat` event every second lets the client distinguish an idle sale from a dead connection.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::{StreamExt as _, stream};
use onsale_api::call::{Answer, Caller, Refusal};
use onsale_api::operations::events::live::FollowTopics;
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::{self, Feed};
use onsale_auth::role::Right;
use onsale_core::ids::SaleId;
use onsale_platform::Subjects;
use serde::Serialize;
use tokio::sync::mpsc;
use tokio::time::{MissedTickBehavior, interval};
use tokio_stream::wrappers::ReceiverStream;

use crate::call::{Handled, HttpCall, Response};
use crate::changes::{self, QUEUE_LEN};
use crate::route_table::Handlers;

const HEARTBEAT: Duration = Duration::from_secs(1);
/// Seat changes are batched into one message per tick.
const TICK: Duration = Duration::from_millis(100);
const CHANGES_MAX: usize = 20_000;

pub(crate) fn handlers(handlers: &mut Handlers) {
    handlers.add::<FollowTopics>(follow);
}

#[derive(Debug, Default, PartialEq, Eq)]
struct Topics {
    event_id: Option<SaleId>,
    seats: bool,
    event: bool,
    queue: bool,
    nodes: bool,
}

impl Topics {
    fn parse(text: &str) -> Result<Topics, Problem> {
        let mut topics = Topics::default();
        let parts = text.split(',').map(str::trim);
        for topic in parts.filter(|topic| !topic.is_empty()) {
            let invalid = || {
                Problem::bad_request(format!(
                    "topics: {topic:?} is not a valid topic: use seats:ID, event:ID, queue:ID or nodes"
                ))
            };
            if topic == "nodes" {
                topics.nodes = true;
                continue;
            }
            let (name, id) = topic.split_once(':').ok_or_else(invalid)?;
            let id = id.parse().map_err(|_| invalid())?;
            if *topics.event_id.get_or_insert(id) != id {
                return Err(Problem::bad_request("topics: all topics of a stream must belong to the same event"));
            }
            match name {
                "seats" => topics.seats = true,
                "event" => topics.event = true,
                "queue" => topics.queue = true,
                _ => return Err(invalid()),
            }
        }
        Ok(topics)
    }

    fn check_access(&self, admin: &Subjects, caller: &Caller) -> Result<(), Problem> {
        if self.nodes && (caller.organiser.is_some() || !caller.role.may(Right::ReadNodes)) {
            return Err(Problem::new(
                Reason::Forbidden,
                "topics: nodes requires the permission nodes:read and a key that is not limited to an organiser",
            ));
        }
        if self.queue && admin.node.agent_of(caller).is_some() {
            return Err(onsale_box_office::counter::not_for_agents());
        }
        if let Some(event_id) = self.event_id {
            admin.team.check_agent_event(caller, event_id)?;
        }
        match (self.event_id, &caller.organiser) {
            (Some(event_id), Some(organiser)) => admin.node.check_event_owner(event_id, organiser),
            _ => Ok(()),
        }
    }
}

/// The state of one client's stream.
struct Live {
    admin: Arc<Subjects>,
    topics: Topics,
    caller: Caller,
    feed: Feed,
    /// The latest message of each topic that is sent in full, to suppress duplicates.
    last_sent: BTreeMap<&'static str, String>,
    /// The messages to send next.
    pending: String,
}

async fn follow(call: HttpCall) -> Response {
    let FollowTopics { query } = call.operation()?;
    let topics = Topics::parse(&query.topics)?;
    topics.check_access(&call.app.admin, &call.caller()?)?;
    let last_event_id = call.request.headers().get("last-event-id");
    let resume_from = last_event_id.and_then(|id| id.to_str().ok()?.parse().ok());
    let (permit, caller) = (changes::permit(&call)?, call.caller()?);
    let handled = call.run(move |admin| async move {
        let (feed, pending) = (stream::pending().boxed(), "retry: 1000\n\n".into());
        let mut live = Live { admin, topics, caller, feed, last_sent: BTreeMap::new(), pending };
        live.poll_topics().await?;
        live.follow_seats(resume_from.or(query.from)).await?;
        Ok(live)
    });
    let live = match handled.await? {
        Handled::Local(live) => live,
        Handled::Remote(response) => return Ok(response),
    };
    let (messages, queue) = mpsc::channel(QUEUE_LEN);
    let mut stopping = call.app.stopping.clone();
    call.app.runtime.spawn(async move {
        tokio::select! {
            // An error can be ignored: the client reconnects, and then gets the error or is forwarded.
            _ = live.pump(&messages) => {}
            () = messages.closed() => {}
            () = changes::stopped(&mut stopping) => {}
        }
        drop(permit);
    });
    Ok(crate::proxy::event_stream().streaming(ReceiverStream::new(queue).map(Ok::<_, Problem>)))
}

fn message(topic: &str, revision: Option<u64>, data: &impl Serialize) -> String {
    let id = revision.map(|revision| format!("id: {revision}\n")).unwrap_or_default();
    let json = serde_json::to_string(data).unwrap_or_default();
    format!("event: {topic}\n{id}data: {json}\n\n")
}

impl Live {
    async fn pump(mut self, messages: &mpsc::Sender<Bytes>) -> Answer<()> {
        let [mut ticks, mut beats] = [TICK, HEARTBEAT].map(|period| {
            let mut ticks = interval(period);
            ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
            ticks
        });
        let mut batch: Option<responses::Changes> = None;
        loop {
            let has_room = batch.as_ref().is_none_or(|batch| batch.changes.len() < CHANGES_MAX);
            tokio::select! {
                _ = beats.tick() => {
                    // The event may have passed to another organiser.
                    self.topics.check_access(&self.admin, &self.caller)?;
                    self.poll_topics().await?;
                    self.pending += &message("beat", None, &self.admin.node.now_ms());
                }
                _ = ticks.tick(), if batch.is_some() => {
                    if let Some(changes) = batch.take() {
                        self.pending += &message("changes", Some(changes.revision), &changes);
                    }
                }
                next = self.feed.next(), if has_room => match (next, &mut batch) {
                    (Some(more), Some(batch)) => {
                        batch.revision = more.revision;
                        batch.changes.extend(more.changes);
                    }
                    (Some(first), None) => batch = Some(first),
                    (None, _) => {
                        // The feed has ended, for example because the client fell behind. Start again from a snapshot.
                        batch = None;
                        // Wait for a tick, to avoid a busy loop if the next feed also ends immediately.
                        ticks.tick().await;
                        self.follow_seats(None).await?;
                    }
                },
            }
            let pending = std::mem::take(&mut self.pending);
            if !pending.is_empty() && messages.send(pending.into()).await.is_err() {
                return Ok(());
            }
        }
    }

    /// Resumes the seat feed from the client's revision if possible, and otherwise from a new snapshot.
    async fn follow_seats(&mut self, from: Option<u64>) -> Answer<()> {
        let Some(event_id) = self.topics.event_id.filter(|_| self.topics.seats) else {
            return Ok(());
        };
        if let Some(from) = from
            && let Ok(feed) = self.admin.events.watch_seats(event_id, from).await
        {
            self.feed = feed;
            return Ok(());
        }
        let is_linearizable = false;
        let seats = self.admin.events.read_seats(event_id, is_linearizable).await?;
        self.pending += &message("seats", Some(seats.revision), &seats);
        self.feed = self.admin.events.watch_seats(event_id, seats.revision).await?;
        Ok(())
    }

    /// Reads every topic except seats, and queues a message for each one that has changed.
    async fn poll_topics(&mut self) -> Answer<()> {
        if let Some(event_id) = self.topics.event_id {
            self.admin.events.check_not_stale(event_id)?;
            if self.topics.queue {
                match self.admin.events.read_queue(event_id).await {
                    Err(Refusal::Problem(problem)) if problem.reason == "NO_ROOM" => {
                        // The event has no waiting room, which is sent as `null`.
                        self.push_if_changed("queue", &())
                    }
                    result => self.push_if_changed("queue", &result?),
                }
            }
            if self.topics.event {
                let summary = self.admin.events.summary_for(&self.caller, event_id).await?;
                self.push_if_changed("event", &summary);
            }
        }
        if self.topics.nodes {
            self.push_if_changed("nodes", &self.admin.platform.list_nodes());
        }
        Ok(())
    }

    fn push_if_changed(&mut self, topic: &'static str, data: &impl Serialize) {
        let message = message(topic, None, data);
        if self.last_sent.get(topic) != Some(&message) {
            self.pending += &message;
            self.last_sent.insert(topic, message);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn topics_must_belong_to_one_event() {
        let topics = Topics::parse("seats:12, queue:12,nodes,").unwrap();
        assert_eq!(topics, Topics { event_id: Some(SaleId(12)), seats: true, event: false, queue: true, nodes: true });
        for invalid in ["seats:12,event:13", "seats", "prices:12", "event:x"] {
            assert_eq!(Topics::parse(invalid).unwrap_err().status, 400, "{invalid}");
        }
    }
}
