//! Admits a listener's connections up to its budget. When that is full, a newcomer takes the place of the connection
//! that has been idle longest, or waits if none is idle.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt;
use std::pin::pin;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use onsale_units::lock;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, timeout};

use crate::activity::State;
use crate::port::Port;

/// A connection keeps its place for this long after its last use, so that a new one can send its first request.
const GRACE: Duration = Duration::from_secs(1);
/// The same for one that has sent nothing. A full budget admits only its capacity in each such period, so this decides
/// how long a client waits in the backlog behind silent ones.
const SILENT_GRACE: Duration = Duration::from_millis(100);
/// How often a full budget looks for idle connections.
const SEARCH_INTERVAL: Duration = Duration::from_millis(100);
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

/// The budget of one listener. Clones share it.
#[derive(Clone)]
pub struct Budget(Arc<Shared>);

struct Shared {
    port: Port,
    capacity: usize,
    free: Arc<Semaphore>,
    table: Mutex<Table>,
}

#[derive(Default)]
struct Table {
    open: BTreeMap<u64, Arc<State>>,
    last_id: u64,
    /// What the last search found, with the longest idle last. One search thus serves many newcomers.
    idle: Vec<(Instant, u64)>,
    searched_at: Option<Instant>,
    warned_at: Option<Instant>,
}

/// One connection's place in a budget, which is freed when it is dropped.
pub(crate) struct Place {
    pub(crate) state: Arc<State>,
    id: u64,
    budget: Budget,
    _permit: OwnedSemaphorePermit,
}

impl Budget {
    /// Gives a listener its whole share of the open files.
    pub fn new(port: Port) -> Budget {
        Budget::at_most(port, usize::MAX)
    }

    /// Like `new`, but with no more than `connections_max` connections.
    pub fn at_most(port: Port, connections_max: usize) -> Budget {
        let capacity = port.connections_max().min(connections_max);
        Budget(Arc::new(Shared { port, capacity, free: Arc::new(Semaphore::new(capacity)), table: Mutex::default() }))
    }

    pub fn capacity(&self) -> usize {
        self.0.capacity
    }

    /// Returns whether more than three quarters are taken. A server should then avoid keeping connections for long.
    pub fn is_crowded(&self) -> bool {
        self.0.free.available_permits() < self.0.capacity.div_ceil(4)
    }

    pub(crate) async fn take_place(&self) -> Place {
        let permit = match Arc::clone(&self.0.free).try_acquire_owned() {
            Ok(permit) => permit,
            Err(_) => self.make_room().await,
        };
        let state = Arc::new(State::new());
        let id = lock(&self.0.table).insert(Arc::clone(&state));
        Place { state, id, budget: self.clone(), _permit: permit }
    }

    async fn make_room(&self) -> OwnedSemaphorePermit {
        if is_due(&mut lock(&self.0.table).warned_at, WARNING_INTERVAL) {
            tracing::warn!(
                port = ?self.0.port,
                connections_max = self.0.capacity,
                "a listener is at its limit of connections, so it closes idle ones, and new ones may wait. Look for a \
                 client that leaves connections open, or raise the limit of open files"
            );
        }
        let mut freed = pin!(Arc::clone(&self.0.free).acquire_owned());
        loop {
            lock(&self.0.table).close_idlest();
            if let Ok(permit) = timeout(SEARCH_INTERVAL, &mut freed).await {
                return permit.expect("the semaphore is never closed");
            }
        }
    }
}

impl fmt::Debug for Budget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} connections of {:?}", self.0.capacity, self.0.port)
    }
}

impl Table {
    fn insert(&mut self, state: Arc<State>) -> u64 {
        self.last_id += 1;
        self.open.insert(self.last_id, state);
        self.last_id
    }

    fn close_idlest(&mut self) {
        if !self.close_found() && is_due(&mut self.searched_at, SEARCH_INTERVAL) {
            self.search();
            self.close_found();
        }
    }

    /// Closes a connection that the last search found and that has not been used since. Returns whether there was one.
    fn close_found(&mut self) -> bool {
        while let Some((since, id)) = self.idle.pop() {
            if let Some(state) = self.open.get(&id).filter(|it| it.idle_since() == Some(since) && !it.is_closed()) {
                if since.elapsed() >= GRACE {
                    state.close();
                    return true;
                } else if state.is_silent() {
                    state.dismiss();
                    return true;
                }
            }
        }
        false
    }

    fn search(&mut self) {
        let now = Instant::now();
        let idle = self.open.iter().filter_map(|(id, state)| {
            let grace = if state.is_silent() { SILENT_GRACE } else { GRACE };
            state.idle_since().filter(|since| *since + grace <= now).map(|since| (since, *id))
        });
        self.idle = idle.collect();
        self.idle.sort_unstable_by_key(|it| Reverse(*it));
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        lock(&self.budget.0.table).open.remove(&self.id);
    }
}

/// Returns whether `interval` has passed since `last`, and if so, starts it again.
fn is_due(last: &mut Option<Instant>, interval: Duration) -> bool {
    let is_due = last.is_none_or(|it| it.elapsed() >= interval);
    if is_due {
        *last = Some(Instant::now());
    }
    is_due
}
