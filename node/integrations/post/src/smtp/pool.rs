//! Shares connections between threads, and adapts their number to what the server allows.
//!
//! A refusal due to load halves the limit. A *round* is one accepted message for each connection. After some rounds,
//! the pool adds a connection. If that causes a refusal, it removes it, and waits more rounds before it tries again.

use std::sync::{Arc, Condvar, Mutex, PoisonError, Weak};
use std::time::{Duration, Instant};

use onsale_units::lock;

/// An idle connection counts against the account's limit, which other nodes share.
const IDLE_MAX: Duration = Duration::from_secs(5);
const ROUNDS_MIN: usize = 2;
const ROUNDS_MAX: usize = 128;

pub(crate) struct Pool<C> {
    size: usize,
    state: Arc<Mutex<State<C>>>,
    changed: Condvar,
}

struct State<C> {
    idle: Vec<(Instant, C)>,
    /// Whether a thread is running `close_idle`.
    is_watched: bool,
    /// The connections that are in use or being opened.
    busy: usize,
    limit: usize,
    /// How often the limit has been lowered.
    reductions: u64,
    /// Whether the limit was just raised, and is still on trial.
    has_grown: bool,
    /// The messages accepted since the limit was last reviewed.
    accepted: usize,
    /// The rounds to wait before the next trial.
    rounds: usize,
}

/// The right to use one connection. Dropping it lets another thread open one.
pub struct Slot<'a, C> {
    pool: &'a Pool<C>,
    reductions: u64,
}

impl<C> Pool<C> {
    pub fn new(size: usize) -> Self {
        let state = State {
            idle: Vec::new(),
            is_watched: false,
            busy: 0,
            limit: size,
            reductions: 0,
            has_grown: false,
            accepted: 0,
            rounds: ROUNDS_MIN,
        };
        Self { size, state: Arc::new(Mutex::new(state)), changed: Condvar::new() }
    }

    /// Waits for a slot, and returns it with an idle connection if there is one.
    pub fn take(&self, deadline: Instant) -> Option<(Slot<'_, C>, Option<C>)> {
        let mut state = lock(&self.state);
        while state.busy >= state.limit {
            let left = deadline.checked_duration_since(Instant::now())?;
            (state, _) = self.changed.wait_timeout(state, left).unwrap_or_else(PoisonError::into_inner);
        }
        state.busy += 1;
        let slot = Slot { pool: self, reductions: state.reductions };
        Some((slot, state.idle.pop().map(|(_, connection)| connection)))
    }
}

impl<C: Send + 'static> Slot<'_, C> {
    /// Returns a connection on which a message was accepted.
    pub fn put_back(self, connection: C) {
        let mut state = lock(&self.pool.state);
        state.accepted += 1;
        let rounds = if state.has_grown { ROUNDS_MIN } else { state.rounds };
        if state.accepted >= rounds * state.limit {
            state.rounds = rounds;
            state.has_grown = state.limit < self.pool.size;
            state.limit += usize::from(state.has_grown);
            state.accepted = 0;
        }
        if state.busy + state.idle.len() <= state.limit {
            state.idle.push((Instant::now(), connection));
        }
        if !state.is_watched {
            let shared = Arc::downgrade(&self.pool.state);
            let thread = std::thread::Builder::new().name("smtp-idle".into());
            state.is_watched = thread.spawn(move || close_idle(&shared)).is_ok();
        }
    }

    /// Lowers the limit after a refusal. Returns false if other connections cannot have caused it.
    pub fn reduce(self) -> bool {
        let mut state = lock(&self.pool.state);
        // Messages that were in flight together count as one refusal.
        if state.reductions != self.reductions {
            return true;
        }
        let open = state.limit.min(state.busy + state.idle.len());
        if open == 1 {
            return false;
        }
        if std::mem::take(&mut state.has_grown) {
            state.limit = open - 1;
            state.rounds = ROUNDS_MAX.min(4 * state.rounds);
        } else {
            state.limit = open / 2;
            state.rounds = ROUNDS_MIN;
        }
        state.reductions += 1;
        state.accepted = 0;
        state.idle.clear();
        true
    }
}

impl<C> Drop for Slot<'_, C> {
    fn drop(&mut self) {
        lock(&self.pool.state).busy -= 1;
        self.pool.changed.notify_all();
    }
}

/// Closes connections that have been idle for too long, until none is idle.
fn close_idle<C>(shared: &Weak<Mutex<State<C>>>) {
    loop {
        std::thread::sleep(Duration::from_secs(1));
        let Some(shared) = shared.upgrade() else {
            return;
        };
        let mut state = lock(&shared);
        state.idle.retain(|(since, _)| since.elapsed() < IDLE_MAX);
        if state.idle.is_empty() {
            state.is_watched = false;
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Uses every slot once, at a server that refuses all messages while it has too many connections.
    fn round(pool: &Pool<()>, allowed: usize) -> usize {
        let slots = Vec::from_iter(std::iter::from_fn(|| pool.take(Instant::now())));
        let open = slots.len();
        for (slot, _) in slots {
            if open > allowed {
                assert_eq!(slot.reduce(), open > 1);
            } else {
                slot.put_back(());
            }
        }
        open
    }

    #[test]
    fn limit_follows_the_server_down_and_up() {
        let pool = Pool::new(16);
        let rounds = |allowed| Vec::from_iter((0..200).map(|_| round(&pool, allowed)));
        let limited = rounds(3);
        assert_eq!(limited[..9], [16, 8, 4, 2, 2, 3, 3, 4, 3]);
        assert!(limited.iter().filter(|open| **open == 3).count() > 190);
        assert_eq!([16, 0, 99].map(|allowed| rounds(allowed)[199]), [16, 1, 16]);
    }

    #[test]
    fn idle_connection_is_reused_and_later_closed() {
        let pool = Pool::new(1);
        let (connection, server) = std::sync::mpsc::channel::<()>();
        pool.take(Instant::now()).unwrap().0.put_back(connection);
        let (slot, idle) = pool.take(Instant::now()).unwrap();
        slot.put_back(idle.unwrap());
        assert_eq!(server.recv_timeout(12 * IDLE_MAX), Err(std::sync::mpsc::RecvTimeoutError::Disconnected));
    }
}
