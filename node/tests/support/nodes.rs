//! Real nodes for tests, set up so that a slow or busy machine changes no result.

use std::path::Path;
use std::time::{Duration, Instant};

use onsale_api::requests::MoveQueue;
use onsale_engine::shops;
use onsale_server::config::Config;
use onsale_tools::local::api::{NewEvent, time_in};
use onsale_tools::local::{Api, LocalCluster, Profile, Settings};

use super::program::ONSALE;

/// A short heartbeat speeds up replica placement and background integrity checks, which advance with it. Election
/// timeouts keep their defaults, because a busy machine exceeds shorter ones.
const HEARTBEAT_MS_MAX: u64 = 100;

/// An opening time that no test reaches. See [`close_lobby`].
pub const FAR_AHEAD: Duration = Duration::from_secs(3_600);

/// Starts a cluster and waits until all of its nodes are ready.
pub fn start(nodes: usize, base: Config) -> LocalCluster {
    let is_public = [&base.http.public_url, &base.shop.public_url].iter().any(|url| shops::is_public(url));
    let local = start_without_waiver(nodes, base);
    if is_public {
        local.api().waive_backup().expect("the backup is waived");
    }
    local
}

/// Like [`start`], but with a public URL, real sales wait for a backup.
pub fn start_without_waiver(nodes: usize, mut base: Config) -> LocalCluster {
    base.raft.heartbeat_ms = base.raft.heartbeat_ms.min(HEARTBEAT_MS_MAX);
    // Run the search index at normal priority, because parallel tests leave no idle CPU time.
    base.node.background_niceness = 0;
    start_program(Path::new(ONSALE), nodes, base)
}

/// Starts a cluster of any build of the program, without adjusting its timing.
pub fn start_program(program: &Path, nodes: usize, base: Config) -> LocalCluster {
    let started = LocalCluster::start(Settings {
        executable: program.to_owned(),
        nodes,
        profile: Profile::Default,
        data: None,
        base,
    });
    started.expect("the nodes start")
}

/// Describes an event that is not in test mode.
pub fn new_event<'a>(name: &'a str, venue: &'a str, hold_ttl_s: u32, plan: &'a [u8]) -> NewEvent<'a> {
    NewEvent { name, venue, test_mode: false, hold_ttl_s, plan, dedupe: false }
}

/// Moves the opening of a waiting room to the next second. A test calls it when everybody has joined the lobby, instead
/// of guessing how long joining takes.
pub fn close_lobby(api: &Api, event: u64) {
    let deadline = Instant::now() + Duration::from_secs(60);
    loop {
        let room = api.queue(event).expect("the event has a waiting room");
        // The phase is "gathering" while visitors can join the lobby.
        if room.phase != "gathering" {
            return;
        }
        let times = MoveQueue { lobby_at: room.lobby_at, opens_at: time_in(Duration::from_secs(1)) };
        // The time may have passed when the request arrives.
        match api.move_queue(event, &times) {
            Ok(()) => return,
            Err(error) => assert!(Instant::now() < deadline, "{error:#}"),
        }
    }
}
