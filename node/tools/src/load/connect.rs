//! Opens gRPC channels to nodes over an injected network, and adds the partner's API key to each call.

use std::future::Future;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use hyper_util::rt::TokioIo;
use onsale_cluster::components::{Incoming, Io, Net};
use tonic::codegen::http::Uri;
use tonic::metadata::{Ascii, MetadataValue};
use tonic::service::Interceptor;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::{Channel, Endpoint};
use tonic::{Request, Status};

/// A channel with the partner's key on each call.
pub type AuthenticatedChannel = InterceptedService<Channel, Bearer>;

/// Dials a node for tonic.
#[derive(Clone)]
struct Dial(Arc<dyn Net>);

impl tower::Service<Uri> for Dial {
    type Response = TokioIo<Box<dyn Io>>;
    type Error = io::Error;
    type Future = Pin<Box<dyn Future<Output = io::Result<Self::Response>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, uri: Uri) -> Self::Future {
        let net = Arc::clone(&self.0);
        Box::pin(async move {
            let address = uri.authority().map_or("", |authority| authority.as_str());
            net.dial(address).await.map(TokioIo::new)
        })
    }
}

fn endpoint(address: &str) -> Result<Endpoint, tonic::transport::Error> {
    Ok(onsale_client::endpoint(address)?.connect_timeout(Duration::from_secs(1)))
}

/// Starts to build a client that stays with one node until it fails, so that its reads do not go back in time.
pub(crate) fn builder(channels: Vec<Channel>, key: &Bearer) -> onsale_client::Builder {
    onsale_client::Client::builder()
        .channels(channels)
        .api_key(&String::from_utf8_lossy(&key.as_bytes()["Bearer ".len()..]))
        .round_robin(false)
}

pub(crate) fn channels(net: &Arc<dyn Net>, nodes: &[String]) -> Result<Vec<Channel>, tonic::transport::Error> {
    nodes.iter().map(|node| connect_lazily(net, node)).collect()
}

/// Connects to a node's partner address now.
pub async fn connect(net: &Arc<dyn Net>, address: &str) -> Result<Channel, tonic::transport::Error> {
    endpoint(address)?.connect_with_connector(Dial(Arc::clone(net))).await
}

/// Connects at the first call, and again whenever the connection was lost.
pub fn connect_lazily(net: &Arc<dyn Net>, address: &str) -> Result<Channel, tonic::transport::Error> {
    Ok(endpoint(address)?.connect_with_connector_lazy(Dial(Arc::clone(net))))
}

/// Puts the partner's key on every call.
#[derive(Clone)]
pub struct Bearer(MetadataValue<Ascii>);

impl Bearer {
    /// Fails only for a malformed key, because valid keys are ASCII.
    pub fn new(key: &str) -> Result<Bearer, tonic::metadata::errors::InvalidMetadataValue> {
        Ok(Bearer(format!("Bearer {key}").parse()?))
    }

    pub(crate) fn as_bytes(&self) -> &[u8] {
        self.0.as_bytes()
    }
}

impl Interceptor for Bearer {
    fn call(&mut self, mut request: Request<()>) -> Result<Request<()>, Status> {
        request.metadata_mut().insert("authorization", self.0.clone());
        Ok(request)
    }
}

/// The operating system's TCP stack.
pub struct Tcp;

#[async_trait::async_trait]
impl Net for Tcp {
    async fn dial(&self, address: &str) -> io::Result<Box<dyn Io>> {
        let stream = tokio::net::TcpStream::connect(address).await?;
        stream.set_nodelay(true)?;
        Ok(Box::new(stream))
    }

    async fn listen(&self, _: &str) -> io::Result<Incoming> {
        Err(io::Error::new(io::ErrorKind::Unsupported, "a partner client cannot accept connections"))
    }
}

/// The wall clock of this machine.
pub struct MachineClock;

impl onsale_cluster::components::WallClock for MachineClock {
    fn now_ms(&self) -> u64 {
        std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).map_or(0, |since| since.as_millis() as u64)
    }
}
