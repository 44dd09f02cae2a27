//! The buyers' gRPC connections, one for each node. They reconnect when a node stops responding.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{PoisonError, RwLock, RwLockReadGuard};
use std::time::Duration;

use tonic::Request;
use tonic::metadata::{Ascii, MetadataValue};
use tonic::transport::{Channel, Endpoint};

use crate::procs::BoxError;

pub struct Connections {
    channels: RwLock<Vec<Channel>>,
    /// The index of a node that receives no calls, or `NO_NODE`.
    excluded: AtomicUsize,
    bearer: MetadataValue<Ascii>,
}

const NO_NODE: usize = usize::MAX;

/// A connection that is silent for this long counts as dead, because a node that loses power never closes it.
const DEAD_AFTER: Duration = Duration::from_millis(400);

impl Connections {
    pub fn new(addresses: &[String], key: &str) -> Result<Connections, BoxError> {
        let channels = addresses.iter().map(|address| channel(address));
        Ok(Connections {
            channels: RwLock::new(channels.collect::<Result<_, _>>()?),
            excluded: AtomicUsize::new(NO_NODE),
            bearer: format!("Bearer {key}").parse()?,
        })
    }

    pub fn add(&self, address: &str) -> Result<(), BoxError> {
        let channel = channel(address)?;
        let channels = self.channels.write();
        channels.unwrap_or_else(PoisonError::into_inner).push(channel);
        Ok(())
    }

    pub fn count(&self) -> usize {
        self.channels().len()
    }

    pub fn get(&self, index: usize) -> Channel {
        let channels = self.channels();
        let index = match index % channels.len() {
            index if index == self.excluded.load(Ordering::Relaxed) => index + 1,
            index => index,
        };
        channels[index % channels.len()].clone()
    }

    /// Sends nothing to a node that is not ready, as a load balancer does.
    pub(crate) fn exclude(&self, node: usize) {
        self.excluded.store(node, Ordering::Relaxed);
    }

    pub(crate) fn include_all(&self) {
        self.exclude(NO_NODE);
    }

    fn channels(&self) -> RwLockReadGuard<'_, Vec<Channel>> {
        self.channels.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// Builds a request with the partner's API key and a deadline.
    pub fn request<T>(&self, message: T, timeout: Duration) -> Request<T> {
        let mut request = Request::new(message);
        let bearer = self.bearer.clone();
        request.metadata_mut().insert("authorization", bearer);
        request.set_timeout(timeout);
        request
    }
}

/// Creates a channel on the current runtime. It connects on first use.
fn channel(address: &str) -> Result<Channel, BoxError> {
    let endpoint = Endpoint::from_shared(format!("http://{address}"))?
        .connect_timeout(DEAD_AFTER)
        .http2_keep_alive_interval(DEAD_AFTER)
        .keep_alive_timeout(DEAD_AFTER)
        .keep_alive_while_idle(true);
    Ok(endpoint.connect_lazy())
}
