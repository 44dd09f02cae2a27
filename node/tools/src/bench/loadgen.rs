//! The load generator: opens the connections, warms up, measures, and resets events before they sell out.
//!
//! An *operation* is a hold and its confirmation. A *reset* is the `reopen` command, which makes a test event's seats
//! available again. A [`Stock`] numbers the operations, and limits how many may start before the next reset.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context as _, bail};
use rand::SeedableRng as _;
use rand::rngs::StdRng;
use rand::seq::SliceRandom as _;
use tokio::sync::{Notify, mpsc};
use tokio::task::{JoinSet, LocalSet};
use tokio::time::Instant;

use super::measure::{Stats, Stopwatch};
use super::setup::{Connection, Fixture};
use super::stock::Stock;
use super::tally::Tally;
use super::workload::SeatRequest;
use super::{Args, Mode, Workload, buyers, stream, unary};
use crate::buyer::LibraryShop;
use crate::load::keys::IdGenerator;
use crate::local::LocalCluster;
use crate::local::api::{self, Api};

/// State that all connections of a measurement share.
pub struct Shared {
    pub workload: Workload,
    /// The maximum number of calls in one stream message.
    pub calls_per_message: usize,
    pub tally: Tally,
    pub in_flight: InFlight,
    /// The order in which the `uniform` workload takes seats.
    pub shuffled: Vec<u32>,
}

/// The operations in flight on all connections. Each occupies one slot.
pub struct InFlight {
    /// The number of the operation in each slot, or `EMPTY_SLOT`.
    numbers: Vec<Cell<u64>>,
    busy: Cell<usize>,
    idle: Notify,
}

const EMPTY_SLOT: u64 = u64::MAX;

impl InFlight {
    fn new(slots: usize) -> InFlight {
        InFlight { numbers: vec![Cell::new(EMPTY_SLOT); slots], busy: Cell::new(0), idle: Notify::new() }
    }

    pub fn begin(&self, slot: usize, number: u64) {
        self.numbers[slot].set(number);
        self.busy.set(self.busy.get() + 1);
    }

    pub fn end(&self, slot: usize) {
        self.numbers[slot].set(EMPTY_SLOT);
        self.busy.set(self.busy.get() - 1);
        if self.busy.get() == 0 {
            self.idle.notify_one();
        }
    }

    /// Returns the number below which all operations have finished.
    fn done_below(&self, started: u64) -> u64 {
        self.numbers.iter().map(Cell::get).min().unwrap_or(EMPTY_SLOT).min(started)
    }
}

/// Generates the operations of one connection.
pub struct Generator {
    pub stock: Rc<Stock>,
    /// The event IDs, which are used round-robin.
    events: Rc<[u64]>,
    shared: Rc<Shared>,
}

#[derive(Clone, Copy, Debug)]
pub struct Operation {
    pub number: u64,
    pub event: u64,
    pub seats: SeatRequest,
}

impl Generator {
    pub fn start(&self) -> Option<Operation> {
        let number = self.stock.start()?;
        let events = self.events.len() as u64;
        Some(Operation {
            number,
            event: self.events[(number % events) as usize],
            seats: self.shared.workload.seats(number / events, &self.shared.shuffled),
        })
    }
}

pub async fn run(local: &LocalCluster, args: &Args, fixture: &Fixture) -> anyhow::Result<Stats> {
    LocalSet::new().run_until(measure(local, args, fixture)).await
}

async fn measure(local: &LocalCluster, args: &Args, fixture: &Fixture) -> anyhow::Result<Stats> {
    let mut rng = StdRng::seed_from_u64(args.seed);
    let mut shuffled = args.workload.seats_to_shuffle();
    shuffled.shuffle(&mut rng);
    let slots = fixture.connections.iter().map(|it| it.calls).sum();
    let shared = Rc::new(Shared {
        workload: args.workload,
        calls_per_message: args.pack as usize,
        tally: Tally::default(),
        in_flight: InFlight::new(slots),
        shuffled,
    });
    if args.workload != Workload::Soldout {
        // Remove the orders of the previous run.
        reset_all(&fixture.api, &fixture.events).await?;
    }

    let mut tasks = JoinSet::new();
    let stocks = connect(args, fixture, &shared, &mut tasks).await?;
    let run = async {
        let stats = match args.workload {
            Workload::Many => run_in_rounds(local, args, fixture, &shared, &stocks).await,
            Workload::Soldout => {
                // Start measuring only when the event has sold out.
                while shared.tally.refused_ever.get() < u64::from(args.concurrency()) {
                    tokio::time::sleep(Duration::from_millis(10)).await;
                }
                run_steadily(local, args, &shared).await
            }
            _ => {
                let resetting = reset_when_low(fixture, &shared, &stocks);
                tokio::select! {
                    stats = run_steadily(local, args, &shared) => stats,
                    result = resetting => result,
                }
            }
        }?;
        drain(&shared, &stocks).await;
        anyhow::Ok(stats)
    };
    tokio::select! {
        stats = run => stats,
        Some(result) = tasks.join_next() => match result {
            Ok(Ok(())) => bail!("a connection closed unexpectedly"),
            Ok(Err(error)) => Err(error.context("a connection failed")),
            Err(panic) => bail!("a connection failed: {panic}"),
        },
    }
}

/// Spawns a task for each connection, and returns the stocks that they sell from.
async fn connect(
    args: &Args,
    fixture: &Fixture,
    shared: &Rc<Shared>,
    tasks: &mut JoinSet<anyhow::Result<()>>,
) -> anyhow::Result<Vec<Rc<Stock>>> {
    // Connections that sell the same events share one stock.
    let mut stocks: Vec<(Vec<usize>, Rc<Stock>)> = Vec::new();
    let mut slot = 0;
    for (index, connection) in fixture.connections.iter().enumerate() {
        let events: Rc<[u64]> = connection.events.iter().map(|at| fixture.events[*at]).collect();
        let stock = match stocks.iter().find(|(key, _)| *key == connection.events) {
            Some((_, stock)) => Rc::clone(stock),
            None => {
                let stock = Rc::new(new_stock(shared.workload, connection));
                stocks.push((connection.events.clone(), Rc::clone(&stock)));
                stock
            }
        };
        let generator = Generator { stock, events, shared: Rc::clone(shared) };
        // Each connection and run needs different IDs.
        let seed = args.seed << 32 ^ fixture.wall.now_ms() << 8 ^ index as u64;
        let keys = IdGenerator::new(seed, &fixture.wall);
        let channel = crate::load::connect::connect(&fixture.net, &connection.address)
            .await
            .with_context(|| format!("cannot connect to {}", connection.address))?;
        let task = TaskState { shared: Rc::clone(shared), generator, keys, slots: slot..slot + connection.calls };
        slot += connection.calls;
        let key = fixture.key.clone();
        match args.mode {
            Mode::Stream => tasks.spawn_local(stream::run(task, channel, key)),
            Mode::Client => {
                let client = crate::load::connect::builder(vec![channel], &key).build()?;
                tasks.spawn_local(buyers::count_retries(client.clone(), Rc::clone(shared)));
                tasks.spawn_local(buyers::run(task, LibraryShop::new(client)))
            }
            Mode::Unary | Mode::UnaryMinimal => {
                let mut minimal = None;
                if args.mode == Mode::UnaryMinimal {
                    let io = fixture.net.dial(&connection.address).await?;
                    let client = Rc::new(unary::MinimalClient::new(&connection.address, key.as_bytes()));
                    tasks.spawn_local(Rc::clone(&client).run(io));
                    minimal = Some(client);
                }
                tasks.spawn_local(buyers::run(task, unary::UnaryShop::new(channel, key, minimal, Rc::clone(shared))))
            }
        };
    }
    Ok(stocks.into_iter().map(|(_, stock)| stock).collect())
}

/// The state of one connection's task.
pub struct TaskState {
    pub shared: Rc<Shared>,
    pub generator: Generator,
    pub keys: IdGenerator,
    /// The connection's slots in `InFlight`.
    pub slots: std::ops::Range<usize>,
}

fn new_stock(workload: Workload, connection: &Connection) -> Stock {
    let per_event = workload.operations_per_opening();
    match workload {
        Workload::Soldout => Stock::endless(),
        Workload::Many => Stock::in_rounds(per_event * connection.events.len() as u64),
        _ => Stock::new(per_event),
    }
}

/// Finishes the operations in flight, so that this run leaves no holds behind.
async fn drain(shared: &Shared, stocks: &[Rc<Stock>]) {
    for stock in stocks {
        stock.close();
    }
    let idle = async {
        while shared.in_flight.busy.get() > 0 {
            shared.in_flight.idle.notified().await;
        }
    };
    // A timeout is not an error: leftover holds show up as rejections.
    let _ = tokio::time::timeout(Duration::from_secs(10), idle).await;
}

async fn run_steadily(local: &LocalCluster, args: &Args, shared: &Shared) -> anyhow::Result<Stats> {
    tokio::time::sleep(args.warmup()).await;
    let mut stats = Stats::default();
    let timer = Stopwatch::start(local, &shared.tally).await?;
    tokio::time::sleep(args.seconds()).await;
    timer.stop(local, &shared.tally, &mut stats).await?;
    stats.set_counts(&shared.tally);
    Ok(stats)
}

/// Sells out all events repeatedly. The resets between the rounds are not timed.
async fn run_in_rounds(
    local: &LocalCluster,
    args: &Args,
    fixture: &Fixture,
    shared: &Shared,
    stocks: &[Rc<Stock>],
) -> anyhow::Result<Stats> {
    let mut stats = Stats::default();
    let start = Instant::now();
    while stats.elapsed < args.seconds() {
        let warm = start.elapsed() >= args.warmup();
        let timer = Stopwatch::start(local, &shared.tally).await?;
        shared.tally.set_measuring(warm);
        for stock in stocks {
            stock.next_round();
        }
        while shared.in_flight.busy.get() > 0 || !stocks.iter().all(|stock| stock.is_exhausted()) {
            shared.in_flight.idle.notified().await;
        }
        if warm {
            timer.stop(local, &shared.tally, &mut stats).await?;
        }
        reset_all(&fixture.api, &fixture.events).await?;
    }
    stats.set_counts(&shared.tally);
    Ok(stats)
}

/// Resets the workload's only event whenever its stock runs low. Returns only on an error.
async fn reset_when_low(fixture: &Fixture, shared: &Shared, stocks: &[Rc<Stock>]) -> anyhow::Result<Stats> {
    let (Some(stock), Some(event)) = (stocks.first(), fixture.events.first().copied()) else {
        bail!("there is nothing to sell");
    };
    // All calls share one thread, because starting a thread costs more than a call.
    let (request_tx, mut request_rx) = mpsc::channel::<()>(1);
    let (reply_tx, mut reply_rx) = mpsc::channel::<anyhow::Result<()>>(1);
    let api = fixture.api.clone();
    tokio::task::spawn_blocking(move || {
        while request_rx.blocking_recv().is_some() {
            let result = api.command(event, "reopen");
            if reply_tx.blocking_send(result).is_err() {
                return;
            }
        }
    });
    loop {
        stock.low.notified().await;
        let done_below = shared.in_flight.done_below(stock.started());
        request_tx.send(()).await.context("the thread that resets events stopped")?;
        reply_rx.recv().await.context("the thread that resets events stopped")?.context("cannot reset the event")?;
        stock.on_reset(done_below);
    }
}

/// Resets all `events`, several in parallel.
async fn reset_all(api: &Api, events: &[u64]) -> anyhow::Result<()> {
    const THREADS: usize = 4;
    let mut calls = JoinSet::new();
    for part in events.chunks(events.len().div_ceil(THREADS)) {
        let (api, part) = (api.clone(), part.to_vec());
        calls.spawn(api::run_blocking(move || {
            part.iter().try_for_each(|event| api.command(*event, "reopen").context("cannot reset an event"))
        }));
    }
    while let Some(call) = calls.join_next().await {
        call.context("an event reset panicked")??;
    }
    Ok(())
}
