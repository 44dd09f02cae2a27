//! Benchmarks the write-ahead log on a real directory, and prints the median of three runs for each load:
//! `cargo run --release -p onsale-cluster --example log_speed [DIRECTORY]`.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures::future::BoxFuture;
use onsale_cluster::components::{Halt, WorkerSpawner};
use onsale_cluster::disk::directory::DirectoryDisk;
use onsale_cluster::log::{Config, GroupLog, Log, LogMetrics};
use onsale_cluster::types::{CommittedLeaderId, Entry, EntryPayload, LogId, Payload, Types};
use openraft::impls::TokioRuntime;
use openraft::storage::{IOFlushed, RaftLogStorage};
use openraft::type_config::TypeConfigExt;
use tokio::task::JoinSet;

/// Runs each of the log's workers on its own thread.
struct Threads;

impl WorkerSpawner for Threads {
    fn run(&self, name: &str, future: BoxFuture<'static, ()>) {
        let worker = move || {
            tokio::runtime::Builder::new_current_thread()
                .enable_time()
                .build()
                .expect("the runtime should build")
                .block_on(future);
        };
        std::thread::Builder::new().name(name.to_owned()).spawn(worker).expect("the thread should start");
    }
}

struct Abort;

impl Halt for Abort {
    fn halt(&self, reason: &str) {
        eprintln!("{reason}");
        std::process::abort();
    }
}

/// Each caller appends `batch` entries at a time to its own group, with at most `in_flight` appends unacknowledged.
struct Load {
    callers: u32,
    batch: u64,
    in_flight: usize,
}

/// Rates per second.
struct Throughput {
    entries: f64,
    fsyncs: f64,
}

const RUN_DURATION: Duration = Duration::from_secs(2);
const PAYLOAD: &[u8] = &[7; 100];

async fn append_loop(mut store: GroupLog<TokioRuntime>, batch: u64, in_flight: usize) -> u64 {
    let started = Instant::now();
    let mut next = 1;
    let mut acks = std::collections::VecDeque::new();
    while started.elapsed() < RUN_DURATION {
        let entries = (next..next + batch).map(|index| Entry {
            log_id: LogId { leader_id: CommittedLeaderId::new(1), index },
            payload: EntryPayload::Normal(Payload(Bytes::from_static(PAYLOAD))),
        });
        let entries: Vec<Entry> = entries.collect();
        next += batch;
        let (reply, ack) = Types::<TokioRuntime>::oneshot();
        let append = store.append(entries, IOFlushed::signal(reply)).await;
        append.expect("an append is queued");
        acks.push_back(ack);
        if acks.len() == in_flight
            && let Some(ack) = acks.pop_front()
        {
            ack.await.unwrap().expect("the sync should succeed");
        }
        // Purge old entries, as Raft does after a snapshot.
        if next % 100_000 < batch {
            let leader_id = CommittedLeaderId::new(1);
            let index = next.saturating_sub(50_000).max(1);
            store.purge(LogId { leader_id, index }).await.expect("a purge");
        }
    }
    for ack in acks {
        ack.await.unwrap().expect("the sync should succeed");
    }
    next - 1
}

async fn run(dir: &Path, load: &Load) -> Throughput {
    let disk = Arc::new(DirectoryDisk::open(dir).expect("the directory opens"));
    let metrics = LogMetrics::unregistered().expect("metrics");
    let log = Log::open(disk, Config::default(), Arc::new(Abort), Arc::new(Threads), metrics);
    let log = log.await.expect("the log opens");
    let started = Instant::now();
    let mut callers = JoinSet::new();
    for group in 0..load.callers {
        callers.spawn(append_loop(log.group(group), load.batch, load.in_flight));
    }
    let entries: u64 = callers.join_all().await.into_iter().sum();
    let seconds = started.elapsed().as_secs_f64();
    let fsyncs = log.metrics().fsyncs() as f64;
    log.close().await;
    Throughput { entries: entries as f64 / seconds, fsyncs: fsyncs / seconds }
}

#[tokio::main(flavor = "multi_thread", worker_threads = 2)]
async fn main() {
    let parent = std::env::args().nth(1).unwrap_or_else(|| ".".to_owned());
    let loads = [
        ("1 caller", 1, 1, 1),
        ("64 callers", 64, 1, 1),
        ("1 caller, 1000 entries", 1, 1000, 1),
        ("8 x 1000 entries in flight", 1, 1000, 8),
    ];
    for (name, callers, batch, in_flight) in loads {
        let load = Load { callers, batch, in_flight };
        let mut runs = Vec::new();
        for _ in 0..3 {
            let dir = tempfile::tempdir_in(&parent).expect("the directory should be writable");
            runs.push(run(dir.path(), &load).await);
        }
        runs.sort_by(|left, right| left.entries.total_cmp(&right.entries));
        let Throughput { entries, fsyncs } = runs[1];
        let appends = entries / batch as f64;
        println!("{name:28} {entries:>10.0} entries/s {appends:>8.0} appends/s {fsyncs:>7.0} fsyncs/s");
    }
}
