//! The `queue` workload: fills a waiting room, shuffles it, then looks up and watches queue positions. It sells
//! nothing, so it has its own report. The API calls a position a `place`, and the shuffle the *draw*.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, bail};
use bytes::Bytes;
use futures::stream::{self, FuturesUnordered};
use futures::{StreamExt as _, TryStreamExt as _};
use onsale_api::requests::{EnableQueue, MoveQueue};
use onsale_cluster::components::Net;
use onsale_proto::channel::v1::admission_service_client::AdmissionServiceClient;
use onsale_proto::channel::v1::session_call::Call;
use onsale_proto::channel::v1::session_result::Result as CallResult;
use onsale_proto::channel::v1::session_service_client::SessionServiceClient;
use onsale_proto::channel::v1::{SessionCall, SessionRequest, StatusManyRequest, StatusRequest, WatchPlaceRequest};
use serde::Serialize;
use tokio::sync::mpsc;
use tokio::time::Instant;
use tokio_stream::wrappers::ReceiverStream;

use super::setup::{leader_first, test_event};
use super::{Args, Output};
use crate::load::call::Id;
use crate::load::connect::{self, Bearer, Tcp};
use crate::load::packed::{Answers, CallHeader, Outcome, Writer};
use crate::load::session::Stream;
use crate::load::venue;
use crate::local::LocalCluster;
use crate::local::api::{self, time_in};

/// The number of joins in flight on each connection.
const OUTSTANDING: usize = 8192;
const JOINS_PER_MESSAGE: usize = 1000;
const PRIORITY_CLASS: u8 = 0;
const VISITORS_PER_LOOKUP: u32 = 1000;
const LOOKUPS_IN_FLIGHT: usize = 8;
/// Stays below a node's limit on streams per connection.
const WATCHERS_PER_CONNECTION: u32 = 1000;
const WATCHES_AT_ONCE: usize = 256;
/// The initial time until the opening, which is long enough for all visitors to join.
const LOBBY_DURATION: Duration = Duration::from_secs(3600);
const OPENS_IN: Duration = Duration::from_millis(1500);
/// The time to let memory usage settle before it is read.
const SETTLE_TIME: Duration = Duration::from_secs(2);

/// The results. The field names are the JSON keys.
#[derive(Clone, Debug, Serialize)]
pub struct QueueReport {
    pub workload: &'static str,
    pub nodes: u32,
    pub visitors: u64,
    pub joins_per_s: f64,
    pub status_per_s: f64,
    /// The growth of resident memory during the joins, on the node that grew most.
    pub bytes_per_visitor: f64,
    /// The time from the opening to the first position. It includes the shuffle, its log entry and the lookup.
    pub shuffle_ms: f64,
    pub watchers: u32,
    /// The growth of resident memory on the watched node.
    pub bytes_per_watcher: f64,
    // The remaining fields are not tracked over time.
    pub joins_s: f64,
    pub server_mib_by_node: Vec<f64>,
    pub cores: usize,
}

impl QueueReport {
    pub fn text(&self) -> String {
        format!(
            "queue, {} visitors, {} nodes: {:.0} joins/s in {:.1} s, {:.0} bytes per visitor per node\n  shuffled {:.0} ms after the opening\n  {:.0} position lookups/s\n  {} watched positions, {:.0} bytes each\n",
            self.visitors,
            self.nodes,
            self.joins_per_s,
            self.joins_s,
            self.bytes_per_visitor,
            self.shuffle_ms,
            self.status_per_s,
            self.watchers,
            self.bytes_per_watcher,
        )
    }
}

pub struct Room {
    net: Arc<dyn Net>,
    key: Bearer,
    pub event: u64,
    visitors: u64,
    /// The leader's address comes first.
    addresses: Vec<String>,
}

pub async fn run(args: &Args) -> anyhow::Result<Output> {
    let mut settings = args.settings()?;
    // Keep the log cache small, so that it does not count as the waiting room's memory.
    settings.base.log.cache_mib = 8;
    eprintln!("starting {} nodes, workload queue", args.nodes);
    let local = LocalCluster::start_async(settings).await?;
    let room = open(&local, args.visitors).await?;
    let api = local.api();

    let before = resident_bytes(&local).await;
    let start = Instant::now();
    join_all(&room, args.sessions()).await?;
    let joins_s = start.elapsed().as_secs_f64();
    let after = resident_bytes(&local).await;
    let growth = before.iter().zip(&after);
    let growth = growth.map(|(before, after)| after.saturating_sub(*before));
    let bytes_per_visitor = growth.max().unwrap_or(0) as f64 / room.visitors as f64;

    let shuffle_ms = time_shuffle(&room, api).await?;
    let status_per_s = lookup_rate(&room, args).await?;
    let before = resident_bytes(&local).await;
    let streams = watch(&room, args.watchers).await?;
    let after = resident_bytes(&local).await;
    let watchers = streams.len() as u32;
    drop(streams);
    let mib = |bytes: &u64| *bytes as f64 / f64::from(1 << 20);
    let report = QueueReport {
        workload: "queue",
        nodes: args.nodes,
        visitors: room.visitors,
        joins_per_s: room.visitors as f64 / joins_s,
        status_per_s,
        bytes_per_visitor,
        shuffle_ms,
        watchers,
        bytes_per_watcher: after[0].saturating_sub(before[0]) as f64 / f64::from(watchers.max(1)),
        joins_s,
        server_mib_by_node: after.iter().map(mib).collect(),
        cores: super::cores(),
    };
    Output::new(report.text(), &report)
}

/// Creates an event with a paused waiting room, whose lobby is open.
pub async fn open(local: &LocalCluster, visitors: u64) -> anyhow::Result<Room> {
    let api = local.api();
    let (key, event) = api::run_blocking(move || {
        let key = api.create_partner("bench")?.key;
        let event = api.create_event(&test_event("Queue", &venue::plan("Benchmark queue", 1, 20_000)))?;
        let queue = EnableQueue {
            lobby_at: time_in(Duration::ZERO),
            opens_at: time_in(LOBBY_DURATION),
            beacon: false,
            pass_ttl_s: 600,
            pass_tickets: Some(8),
            per_minute: None,
            max_active: None,
            hold_ms: 250,
            lanes: Vec::new(),
            fair: None,
            high_demand: false,
        };
        api.enable_waiting_room(event.event_id, &queue)?;
        // Nobody is admitted, because the benchmark measures waiting visitors.
        api.pause_queue(event.event_id)?;
        Ok((key, api.event(event.event_id)?))
    })
    .await?;
    Ok(Room {
        net: Arc::new(Tcp),
        key: Bearer::new(&key).context("the node returned a malformed API key")?,
        event: event.event_id,
        visitors,
        addresses: leader_first(local, &event)?,
    })
}

/// Returns a unique, non-zero and well-distributed visitor key.
fn visitor(number: u64) -> Id {
    let spread = u128::from(number + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835);
    spread.to_be_bytes()
}

async fn resident_bytes(local: &LocalCluster) -> Vec<u64> {
    tokio::time::sleep(SETTLE_TIME).await;
    local.usage().iter().map(|node| node.resident_bytes).collect()
}

async fn join_all(room: &Room, sessions: usize) -> anyhow::Result<()> {
    let share = room.visitors.div_ceil(sessions as u64);
    let parts = (0..sessions as u64).map(|session| {
        let first = session * share;
        join(room, first..room.visitors.min(first + share))
    });
    FuturesUnordered::from_iter(parts).try_collect::<()>().await
}

/// Adds `visitors` over one packed stream, and retries joins that fail temporarily.
async fn join(room: &Room, visitors: std::ops::Range<u64>) -> anyhow::Result<()> {
    let channel = connect::connect(&room.net, &room.addresses[0]).await?;
    let mut stream = Stream::open(channel, room.key.clone(), OUTSTANDING).await?;
    let first = visitors.start;
    let mut remaining = visitors.end.saturating_sub(first);
    let mut unsent = visitors;
    let mut retries: VecDeque<u64> = VecDeque::new();
    let mut outstanding = 0;
    let mut writer = Writer::default();
    while remaining > 0 {
        while outstanding < OUTSTANDING {
            let Some(number) = retries.pop_front().or_else(|| unsent.next()) else {
                break;
            };
            let head = CallHeader { call_id: (number - first) as u32, event: room.event, key: [0; 16] };
            writer.join(head, &visitor(number), PRIORITY_CLASS);
            outstanding += 1;
            if writer.count() == JOINS_PER_MESSAGE {
                stream.send(writer.take()).await?;
            }
        }
        if writer.count() > 0 {
            stream.send(writer.take()).await?;
        }
        let answers = stream.answers().await?;
        for answer in Answers::new(&answers) {
            let answer = answer?;
            outstanding -= 1;
            match answer.outcome {
                Outcome::Done { .. } => remaining -= 1,
                Outcome::Failed { .. } | Outcome::Unknown => {
                    retries.push_back(first + u64::from(answer.call_id));
                }
                Outcome::Rejected(reason) => bail!("a join was rejected: {reason:?}"),
            }
        }
        if !retries.is_empty() {
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
    }
    Ok(())
}

/// Brings the opening forward, and returns the milliseconds from then until the first visitor has a position.
async fn time_shuffle(room: &Room, api: api::Api) -> anyhow::Result<f64> {
    let opens = Instant::now() + OPENS_IN;
    let event = room.event;
    let times = MoveQueue { lobby_at: time_in(Duration::ZERO), opens_at: time_in(OPENS_IN) };
    api::run_blocking(move || api.move_queue(event, &times)).await?;
    let channel = connect::connect(&room.net, &room.addresses[0]).await?;
    let mut admission = AdmissionServiceClient::with_interceptor(channel, room.key.clone());
    tokio::time::sleep_until(opens).await;
    loop {
        let request = StatusRequest { event_id: event, visitor: Bytes::copy_from_slice(&visitor(0)) };
        let status = admission.status(request).await?.into_inner();
        if status.place.is_some_and(|place| place.place.is_some()) {
            return Ok(opens.elapsed().as_secs_f64() * 1000.0);
        }
        if opens.elapsed() > Duration::from_secs(60) {
            bail!("the draw did not take place within a minute of the opening");
        }
    }
}

/// Returns the number of positions per second that all nodes return together.
async fn lookup_rate(room: &Room, args: &Args) -> anyhow::Result<f64> {
    let until = Instant::now() + args.seconds();
    let sessions = (0..args.sessions())
        .map(|session| look_up_positions(room, session as u64, until))
        .collect::<FuturesUnordered<_>>();
    let counts: Vec<u64> = sessions.try_collect().await?;
    let total: u64 = counts.iter().sum();
    Ok(total as f64 / args.seconds().as_secs_f64())
}

async fn look_up_positions(room: &Room, session: u64, until: Instant) -> anyhow::Result<u64> {
    let address = &room.addresses[session as usize % room.addresses.len()];
    let channel = connect::connect(&room.net, address).await?;
    let (requests, queued) = mpsc::channel(LOOKUPS_IN_FLIGHT);
    let mut answers = SessionServiceClient::with_interceptor(channel, room.key.clone())
        .max_decoding_message_size(16 << 20)
        .session(ReceiverStream::new(queued))
        .await?
        .into_inner();
    // An arbitrary offset makes each session start at a different visitor.
    let mut next = session * 7919;
    let mut request = |call_id: u32| {
        let numbers = next..next + u64::from(VISITORS_PER_LOOKUP);
        next = numbers.end;
        let visitors = numbers.map(|number| {
            let id = visitor(number % room.visitors);
            Bytes::copy_from_slice(&id)
        });
        let status = StatusManyRequest { linearizable: false, event_id: room.event, visitors: visitors.collect() };
        SessionRequest { calls: vec![SessionCall { call_id, call: Some(Call::Status(status)) }], packed: Bytes::new() }
    };
    for call_id in 0..LOOKUPS_IN_FLIGHT as u32 {
        requests.send(request(call_id)).await?;
    }
    let mut count = 0;
    while Instant::now() < until {
        let response = answers.message().await?.context("the session ended")?;
        for result in response.results {
            match result.result {
                Some(CallResult::Status(status)) => count += status.places.len() as u64,
                other => bail!("a position lookup returned {other:?}"),
            }
            requests.send(request(result.call_id)).await?;
        }
    }
    Ok(count)
}

type PositionStream = tonic::Streaming<onsale_proto::channel::v1::WatchPlaceResponse>;

/// Opens position streams to the leader, and waits for the first message on each.
async fn watch(room: &Room, watchers: u32) -> anyhow::Result<Vec<PositionStream>> {
    let mut streams = Vec::with_capacity(watchers as usize);
    for first in (0..watchers).step_by(WATCHERS_PER_CONNECTION as usize) {
        let channel = connect::connect(&room.net, &room.addresses[0]).await?;
        let admission = AdmissionServiceClient::with_interceptor(channel, room.key.clone());
        let numbers = first..watchers.min(first + WATCHERS_PER_CONNECTION);
        let opened = stream::iter(numbers).map(|number| {
            let mut admission = admission.clone();
            let request = WatchPlaceRequest {
                event_id: room.event,
                visitor: Bytes::copy_from_slice(&visitor(u64::from(number) % room.visitors)),
            };
            async move {
                let mut updates = admission.watch_place(request).await?.into_inner();
                updates.message().await?;
                anyhow::Ok(updates)
            }
        });
        let opened: Vec<PositionStream> = opened.buffer_unordered(WATCHES_AT_ONCE).try_collect().await?;
        streams.extend(opened);
    }
    Ok(streams)
}
