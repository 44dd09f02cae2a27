//! A lane is a stream to one peer that reconnects on demand. It backs off after a failed attempt, and callers fail
//! immediately during the backoff instead of queueing.

use std::sync::{Arc, Mutex};

use tokio::time::Instant;

use super::connection::{Connection, LaneError};
use super::dialer::{Address, Dialer};
use super::introduction::IdentityInterceptor;
use super::peers::DialContext;
use crate::mutex::lock;

pub(crate) struct Lane {
    dialer: Dialer,
    address: Address,
    interceptor: IdentityInterceptor,
    dialing: Arc<DialContext>,
    open: Mutex<Option<Arc<Connection>>>,
    /// Held while dialling, so that callers share one attempt.
    attempts: tokio::sync::Mutex<Attempts>,
}

#[derive(Default)]
struct Attempts {
    failed: u32,
    not_before: Option<Instant>,
}

impl Lane {
    pub(crate) fn new(
        dialer: Dialer,
        address: Address,
        interceptor: IdentityInterceptor,
        dialing: Arc<DialContext>,
    ) -> Self {
        Lane { dialer, address, interceptor, dialing, open: Mutex::new(None), attempts: tokio::sync::Mutex::default() }
    }

    pub(crate) async fn connection(&self) -> Result<Arc<Connection>, LaneError> {
        if let Some(open) = self.current() {
            return Ok(open);
        }
        let mut attempts = self.attempts.lock().await;
        if let Some(open) = self.current() {
            return Ok(open);
        }
        if attempts.not_before.is_some_and(|at| Instant::now() < at) {
            return Err(LaneError::Unreachable("waiting to reconnect".into()));
        }
        let dialing = &self.dialing;
        let result =
            Connection::open(&self.dialer, self.interceptor.clone(), &self.address.get(), dialing.timeout).await;
        match result {
            Ok(connection) => {
                *attempts = Attempts::default();
                *lock(&self.open) = Some(connection.clone());
                Ok(connection)
            }
            Err(failure) => {
                attempts.failed = attempts.failed.saturating_add(1);
                attempts.not_before = Some(Instant::now() + dialing.backoff(attempts.failed));
                Err(failure)
            }
        }
    }

    /// Like `connection`, but delays an error until the next attempt is allowed, for callers that retry immediately.
    /// Openraft does so, because it applies its backoff only when a stream takes a request, which an unopened stream
    /// never does.
    pub(crate) async fn connection_or_delay(&self) -> Result<Arc<Connection>, LaneError> {
        let failure = match self.connection().await {
            Ok(open) => return Ok(open),
            Err(failure) => failure,
        };
        let not_before = self.attempts.lock().await.not_before;
        if let Some(at) = not_before {
            tokio::time::sleep_until(at).await;
        }
        Err(failure)
    }

    pub(crate) fn close(&self) {
        if let Some(open) = lock(&self.open).take() {
            open.close();
        }
    }

    fn current(&self) -> Option<Arc<Connection>> {
        let mut slot = lock(&self.open);
        if slot.as_ref().is_some_and(|open| open.is_closed()) {
            *slot = None;
        }
        slot.clone()
    }
}

#[cfg(test)]
mod tests {
    use std::io;
    use std::sync::atomic::{AtomicUsize, Ordering};
    use std::time::Duration;

    use async_trait::async_trait;

    use super::*;
    use crate::components::{Incoming, Io, Net};
    use crate::data_dir::{DataDir, Identity};
    use crate::network::peers::Peers;
    use crate::network::secret::PeerSecret;

    #[derive(Default)]
    struct RefusingNet {
        dials: AtomicUsize,
    }

    #[async_trait]
    impl Net for RefusingNet {
        async fn dial(&self, _: &str) -> io::Result<Box<dyn Io>> {
            self.dials.fetch_add(1, Ordering::SeqCst);
            Err(io::ErrorKind::ConnectionRefused.into())
        }

        async fn listen(&self, _: &str) -> io::Result<Incoming> {
            Err(io::ErrorKind::Unsupported.into())
        }
    }

    #[tokio::test(start_paused = true)]
    async fn immediate_retries_are_delayed_by_the_backoff() {
        let net = Arc::new(RefusingNet::default());
        let limit = Duration::from_secs(1);
        let dialer = Dialer::new(net.clone(), limit);
        let dir = DataDir { id: Identity { node: 1, incarnation: 1 }, is_legacy: false, starts: 1, run_id: 1 };
        let interceptor = IdentityInterceptor::new(PeerSecret::new("secret").unwrap(), &dir);
        let peers = Peers::new(dialer.clone(), interceptor.clone(), limit, 1);
        let address = Address::new("nowhere:1");
        let lane = Lane::new(dialer, address, interceptor, peers.dialing.clone());
        let started = Instant::now();
        for _ in 0..40 {
            assert!(lane.connection_or_delay().await.is_err());
        }
        assert!(started.elapsed() > Duration::from_secs(10));
        assert!(net.dials.load(Ordering::SeqCst) >= 20);
    }
}
