//! Tests budgets and time limits on in-memory connections, in virtual time.

use std::task::Poll;
use std::time::Duration;

use futures::channel::mpsc;
use futures::stream::pending;
use futures::{FutureExt as _, StreamExt as _};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream, duplex};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout};

use crate::admitted::{CHECK_INTERVAL, IDLE_MAX, STALL_MAX};
use crate::{Activity, Budget, Handling, Port};

const SECOND: Duration = Duration::from_secs(1);

/// A connection whose server echoes what it reads, until the connection ends.
struct Echo {
    client: DuplexStream,
    activity: Activity,
    server: JoinHandle<()>,
}

impl Echo {
    async fn open(budget: &Budget) -> Echo {
        let (client, socket) = duplex(64);
        let mut socket = budget.admit(socket).await;
        let activity = socket.activity();
        let server = tokio::spawn(async move {
            while let Ok(byte) = socket.read_u8().await {
                if socket.write_u8(byte).await.is_err() {
                    break;
                }
            }
        });
        Echo { client, activity, server }
    }

    async fn answers(&mut self) -> bool {
        self.client.write_u8(1).await.is_ok() && self.client.read_u8().await.is_ok()
    }
}

#[test]
fn shares_of_a_node_leave_a_reserve() {
    // A connection to port 443 may take two files.
    let ports = [Port::Partners, Port::Peers, Port::Http, Port::Shop, Port::Https, Port::Https, Port::Redirects];
    for files in [512, 1_024, 65_536] {
        let taken: usize = ports.iter().map(|port| port.share_of(files)).sum();
        assert!((taken as u64) < files / 5 * 4, "{taken} of {files}");
    }
    assert_eq!(Port::Partners.share_of(u64::MAX), 1 << 18);
}

#[tokio::test(start_paused = true)]
async fn newcomer_replaces_the_longest_idle_connection_and_never_a_call() {
    let budget = Budget::at_most(Port::Partners, 3);
    let mut streaming = Echo::open(&budget).await;
    let _stream = streaming.activity.begin_call();
    let mut used = Echo::open(&budget).await;
    let mut idle = Echo::open(&budget).await;
    sleep(2 * SECOND).await;
    assert!(used.answers().await);
    sleep(2 * SECOND).await;
    let mut newcomer = Echo::open(&budget).await;
    assert!(!idle.answers().await);
    assert!(streaming.answers().await && used.answers().await && newcomer.answers().await);

    let calls = [used.activity.begin_call(), newcomer.activity.begin_call()];
    assert!(timeout(2 * IDLE_MAX, Echo::open(&budget)).await.is_err());
    drop(calls);
    let ended = Instant::now();
    assert!(Echo::open(&budget).await.answers().await);
    assert!((SECOND..2 * SECOND).contains(&ended.elapsed()));
    assert!(streaming.answers().await);
}

#[tokio::test(start_paused = true)]
async fn backlog_of_silent_connections_delays_a_client_only_briefly() {
    let budget = Budget::at_most(Port::Http, 64);
    let (began, mut silent) = (Instant::now(), Vec::new());
    for _ in 0..700 {
        silent.push(Echo::open(&budget).await);
    }
    let mut probe = Echo::open(&budget).await;
    assert!(probe.answers().await);
    assert!(began.elapsed() < 3 * SECOND, "{:?}", began.elapsed());

    // A client that has spoken outlasts the silent ones that come after it.
    for _ in 0..128 {
        silent.push(Echo::open(&budget).await);
    }
    assert!(probe.answers().await && !silent[700].answers().await);
}

#[tokio::test(start_paused = true)]
async fn kept_connection_outlasts_a_flood_and_the_idle_limit() {
    let budget = Budget::at_most(Port::Peers, 2);
    let mut peer = Echo::open(&budget).await;
    peer.activity.keep_open();
    let mut flood = Vec::new();
    for _ in 0..5 {
        flood.push(Echo::open(&budget).await);
    }
    sleep(2 * IDLE_MAX).await;
    assert!(peer.answers().await && !flood[4].answers().await);
}

#[tokio::test(start_paused = true)]
async fn connection_that_only_answers_pings_is_idle() {
    let mut echo = Echo::open(&Budget::new(Port::Partners)).await;
    echo.activity.ignore_writes();
    let opened = Instant::now();
    while echo.answers().await {
        assert!(opened.elapsed() <= IDLE_MAX + CHECK_INTERVAL);
        sleep(SECOND).await;
    }
    assert!(opened.elapsed() >= IDLE_MAX);
}

#[tokio::test(start_paused = true)]
async fn stream_is_idle_only_while_it_waits_for_its_client() {
    let echo = Echo::open(&Budget::new(Port::Partners)).await;
    let mut stream = echo.activity.begin_call();
    assert!(stream.observe(Poll::<()>::Pending).is_pending());
    assert!(timeout(2 * IDLE_MAX, echo.activity.idle_for(SECOND)).await.is_err());
    assert!(stream.observe(Poll::Ready(())).is_ready());
    assert!(timeout(3 * SECOND, echo.activity.idle_for(SECOND)).await.is_ok());
    assert!(timeout(IDLE_MAX, Activity::default().idle_for(SECOND)).await.is_err());
}

#[tokio::test(start_paused = true)]
async fn call_is_idle_only_while_it_waits_for_its_body() {
    let echo = Echo::open(&Budget::new(Port::Partners)).await;
    let becomes_idle = || timeout(3 * SECOND, echo.activity.idle_for(SECOND)).map(|result| result.is_ok());
    let handling = Handling::begin(&echo.activity);
    let (client, parts) = mpsc::unbounded::<u8>();
    let (mut body, mut abandoned) = (handling.with_request(parts), handling.with_request(pending::<u8>()));
    assert!(!becomes_idle().await);

    assert_eq!(body.next().now_or_never(), None);
    assert!(becomes_idle().await);
    client.unbounded_send(1).unwrap();
    assert_eq!(body.next().await, Some(1));
    assert!(!becomes_idle().await);
    drop(client);
    assert_eq!(body.next().await, None);
    assert!(!becomes_idle().await);

    // A body that is discarded during the response no longer affects the call.
    let response = handling.respond();
    assert_eq!(abandoned.next().now_or_never(), None);
    assert!(!becomes_idle().await);
    drop((response, abandoned));
    assert!(becomes_idle().await);
}

#[tokio::test(start_paused = true)]
async fn client_that_does_not_read_is_disconnected_even_during_a_call() {
    let mut echo = Echo::open(&Budget::new(Port::Partners)).await;
    let _call = echo.activity.begin_call();
    echo.client.write_all(&[0; 100]).await.unwrap();
    let stalled = Instant::now();
    timeout(STALL_MAX + 2 * CHECK_INTERVAL, echo.server).await.unwrap().unwrap();
    assert!(stalled.elapsed() >= STALL_MAX);
}
