//! Shares a bounded number of connections between threads, and makes do with fewer if the server refuses more.

use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use crate::DeliveryError;

/// A firewall may silently forget a connection that is idle for longer.
const IDLE_MAX: Duration = Duration::from_secs(15);
/// How long the pool does not grow after a connection has failed to open.
const GROWTH_PAUSE: Duration = Duration::from_secs(5);

pub struct Pool<C> {
    size: usize,
    state: Mutex<State<C>>,
    changed: Condvar,
}

struct State<C> {
    idle: Vec<(Instant, C)>,
    /// The connections that are in use or being opened.
    busy: usize,
    /// When a connection last failed to open while others were open, and how many were open.
    refused: Option<(Instant, usize)>,
}

/// The right to use one connection. Dropping it lets another thread open one.
pub struct Slot<'a, C>(&'a Pool<C>);

impl<C> Pool<C> {
    pub fn new(size: usize) -> Self {
        let state = State {
            idle: Vec::new(),
            busy: 0,
            refused: None,
        };
        Self {
            size,
            state: Mutex::new(state),
            changed: Condvar::new(),
        }
    }

    /// Returns an idle connection, a new one, or the next that another thread returns.
    pub fn take(
        &self,
        deadline: Instant,
        connect: impl Fn() -> Result<C, DeliveryError>,
    ) -> Result<(Slot<'_, C>, C), DeliveryError> {
        let mut failure = None;
        let mut state = self.state();
        loop {
            state.idle.retain(|(since, _)| since.elapsed() < IDLE_MAX);
            if let Some((_, connection)) = state.idle.pop() {
                state.busy += 1;
                return Ok((Slot(self), connection));
            }
            // After a recent refusal, the number of connections that were open then is the limit. Each call connects at
            // most once, and then waits for another thread's connection.
            let refused = state.refused.filter(|(at, _)| at.elapsed() < GROWTH_PAUSE);
            if failure.is_none() && state.busy < refused.map_or(self.size, |(_, open)| open) {
                state.busy += 1;
                drop(state);
                let slot = Slot(self);
                match connect() {
                    Ok(connection) => return Ok((slot, connection)),
                    Err(error) => failure = Some(error),
                }
                drop(slot);
                state = self.state();
                let open = state.busy + state.idle.len();
                state.refused = (open > 0).then(|| (Instant::now(), open));
                continue;
            }
            let left = deadline.saturating_duration_since(Instant::now());
            // With no connection in use, there is none to wait for.
            if state.busy == 0 || left.is_zero() {
                return Err(failure.unwrap_or_else(|| {
                    DeliveryError::retryable(
                        "SMTP connection: timed out because all connections are busy",
                    )
                }));
            }
            let woken = self.changed.wait_timeout(state, left);
            state = woken.unwrap_or_else(PoisonError::into_inner).0;
        }
    }

    fn state(&self) -> MutexGuard<'_, State<C>> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<C> Slot<'_, C> {
    pub fn put_back(self, connection: C) {
        self.0.state().idle.push((Instant::now(), connection));
    }
}

impl<C> Drop for Slot<'_, C> {
    fn drop(&mut self) {
        self.0.state().busy -= 1;
        self.0.changed.notify_all();
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Barrier;

    use super::*;

    fn deadline() -> Instant {
        Instant::now() + Duration::from_secs(60)
    }

    #[test]
    fn connections_are_parallel_bounded_and_reused() {
        let pool = Pool::new(2);
        let (slot, first) = pool.take(deadline(), || Ok(1)).unwrap();
        let _second = pool.take(deadline(), || Ok(2)).unwrap();
        assert!(pool.take(Instant::now(), || Ok(3)).is_err());
        slot.put_back(first);
        assert_eq!(pool.take(deadline(), || Ok(4)).unwrap().1, 1);
        assert_eq!(pool.take(deadline(), || Ok(5)).unwrap().1, 5);
    }

    #[test]
    fn refused_connection_fails_only_if_no_other_is_open() {
        let (pool, refusing) = (Pool::new(2), Barrier::new(2));
        let refusal = || Err(DeliveryError::retryable("421"));
        assert_eq!(pool.take(deadline(), refusal).err(), refusal().err());
        let (slot, open) = pool.take(deadline(), || Ok(1)).unwrap();
        std::thread::scope(|scope| {
            scope.spawn(|| {
                refusing.wait();
                slot.put_back(open);
            });
            let taken = pool.take(deadline(), || {
                refusing.wait();
                refusal()
            });
            assert_eq!(taken.unwrap().1, 1);
        });
    }
}
