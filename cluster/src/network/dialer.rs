//! Opens HTTP/2 connections to peers over the injected network, with keepalive and a deadline.

use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use hyper_util::rt::TokioIo;
use tonic::codegen::http;
use tonic::transport::{Channel, Endpoint};
use tower::service_fn;

use super::liveness::{Liveness, OnSilence, WatchedNet};
use crate::components::Net;

/// A frame carries at most one batch of entries, which the log reader keeps far below this size.
pub(crate) const MESSAGE_BYTES_MAX: usize = 64 << 20;

/// A peer's address, shared by everything that dials it, so that a change reaches them all.
#[derive(Clone)]
pub(crate) struct Address(Arc<ArcSwap<String>>);

impl Address {
    pub(crate) fn new(address: &str) -> Address {
        Address(Arc::new(ArcSwap::from_pointee(address.into())))
    }

    pub(crate) fn get(&self) -> Arc<String> {
        self.0.load_full()
    }

    pub(crate) fn set(&self, address: &str) {
        self.0.store(Arc::new(address.into()));
    }
}

#[derive(Clone)]
pub(crate) struct Dialer {
    net: Arc<dyn Net>,
    /// The timeout for connecting and for keepalive pings.
    timeout: Duration,
}

impl Dialer {
    pub(crate) fn new(net: Arc<dyn Net>, timeout: Duration) -> Self {
        Dialer { net, timeout }
    }

    /// Returns a dialer for one peer, whose connections record when it was heard.
    pub(crate) fn watched(&self, liveness: Arc<Liveness>, on_silence: OnSilence) -> Dialer {
        let net = WatchedNet { net: self.net.clone(), liveness, on_silence };
        Dialer::new(Arc::new(net), self.timeout)
    }

    pub(crate) async fn connect(&self, address: &str) -> Result<Channel, String> {
        let endpoint = self.endpoint();
        let connecting = endpoint.connect_with_connector(self.connector(Address::new(address)));
        match tokio::time::timeout(self.timeout, connecting).await {
            Ok(Ok(channel)) => Ok(channel),
            Ok(Err(error)) => Err(describe(&error)),
            Err(_) => Err("the connection timed out".into()),
        }
    }

    /// Returns whether the host refuses connections to this address, which means that nothing listens there.
    pub(crate) async fn is_refused(&self, address: &str) -> bool {
        let result = tokio::time::timeout(self.timeout, self.net.dial(address)).await;
        matches!(result, Ok(Err(error)) if error.kind() == std::io::ErrorKind::ConnectionRefused)
    }

    /// Returns a channel that connects on first use, and reconnects as needed.
    pub(crate) fn lazy(&self, address: Address) -> Channel {
        self.endpoint().connect_with_connector_lazy(self.connector(address))
    }

    fn endpoint(&self) -> Endpoint {
        // The connector chooses the address. This URI only sets the requests' `:authority`.
        Endpoint::from_static("http://peer")
            .connect_timeout(self.timeout)
            .http2_keep_alive_interval(self.timeout)
            .keep_alive_timeout(self.timeout)
            .keep_alive_while_idle(true)
            .initial_stream_window_size(4 << 20)
            .initial_connection_window_size(16 << 20)
    }

    fn connector(
        &self,
        address: Address,
    ) -> impl tower::Service<
        http::Uri,
        Response = TokioIo<Box<dyn crate::components::Io>>,
        Error = std::io::Error,
        Future: Send,
    > + Send
    + 'static {
        let net = self.net.clone();
        service_fn(move |_: http::Uri| {
            let net = net.clone();
            let address = address.get();
            async move { net.dial(&address).await.map(TokioIo::new) }
        })
    }
}

/// Formats an error with its causes, because tonic's own message is only "transport error".
pub(crate) fn describe(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    let mut source = error.source();
    while let Some(cause) = source {
        text.push_str(": ");
        text.push_str(&cause.to_string());
        source = cause.source();
    }
    text
}
