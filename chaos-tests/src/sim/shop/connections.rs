//! The shop's gRPC connections, one for each node. A connection is dropped when a call on it gets no response.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use hyper_util::rt::TokioIo;
use onsale_cluster::components::Net as _;
use onsale_map::NodeId;
use tonic::Request;
use tonic::codegen::http::Uri;
use tonic::transport::{Channel, Endpoint};

use crate::sim::components::SimNet;
use crate::sim::plan::partner_address;
use crate::sim::simulator::SHOP;
use crate::sim::trace::Trace;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

/// The partner whose API key a call uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Partner {
    /// Sells, and brings most visitors.
    Shop,
    /// Only brings visitors.
    Club,
}

#[derive(Clone, Debug)]
pub struct ApiKeys {
    pub shop: String,
    /// Empty if the run has no waiting room.
    pub club: String,
}

pub struct Connections {
    net: Arc<SimNet>,
    api_keys: ApiKeys,
    channels: Mutex<BTreeMap<NodeId, Channel>>,
}

impl Connections {
    pub fn new(trace: &Trace, api_keys: ApiKeys) -> Connections {
        let net = SimNet { trace: trace.clone(), host: SHOP.to_owned(), computer: None };
        Connections { net: Arc::new(net), api_keys, channels: Mutex::default() }
    }

    pub fn get(&self, node: NodeId) -> Channel {
        let mut channels = self.channels.lock().unwrap_or_else(PoisonError::into_inner);
        let channel = channels.entry(node).or_insert_with(|| self.connect(node));
        channel.clone()
    }

    /// Makes the next call reconnect, because a simulated connection that lost a segment never recovers.
    pub(crate) fn disconnect(&self, node: NodeId) {
        let mut channels = self.channels.lock().unwrap_or_else(PoisonError::into_inner);
        channels.remove(&node);
    }

    pub(crate) fn disconnect_all(&self) {
        let mut channels = self.channels.lock().unwrap_or_else(PoisonError::into_inner);
        channels.clear();
    }

    fn connect(&self, node: NodeId) -> Channel {
        let net = self.net.clone();
        let dial = tower::service_fn(move |_: Uri| {
            let net = net.clone();
            async move { net.dial(&partner_address(node)).await.map(TokioIo::new) }
        });
        Endpoint::from_static("http://shop").connect_timeout(CONNECT_TIMEOUT).connect_with_connector_lazy(dial)
    }

    /// Builds a request with the shop's API key and a deadline.
    pub fn request<T>(&self, message: T, timeout: Duration) -> Request<T> {
        self.request_as(Partner::Shop, message, timeout)
    }

    pub(crate) fn request_as<T>(&self, partner: Partner, message: T, timeout: Duration) -> Request<T> {
        let mut request = Request::new(message);
        let key = match partner {
            Partner::Shop => &self.api_keys.shop,
            Partner::Club => &self.api_keys.club,
        };
        if let Ok(bearer) = format!("Bearer {key}").parse() {
            request.metadata_mut().insert("authorization", bearer);
        }
        request.set_timeout(timeout);
        request
    }
}
