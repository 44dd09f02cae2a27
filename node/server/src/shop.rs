//! Hosting code for the storefront that `onsale serve` and `onsale shop` share: connections to nodes, and its listener.

pub(crate) mod email_links;
pub(crate) mod embedded;
pub mod metrics;

use std::io;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use futures::TryFutureExt as _;
use futures::future::BoxFuture;
use hyper_util::rt::TokioIo;
use onsale_cluster::components::Io;
pub use onsale_cluster::socket::listen;
use tonic::transport::{Channel, Endpoint, Uri};

/// Opens a connection to a node's partner API.
pub type Dial = Arc<dyn Fn() -> BoxFuture<'static, io::Result<Box<dyn Io>>> + Send + Sync>;

/// Returns a channel that connects at its first call, and again whenever the connection is lost.
pub fn channel(address: &str, dial: Dial) -> anyhow::Result<Channel> {
    let endpoint = Endpoint::from_shared(format!("http://{address}"))
        .with_context(|| format!("{address:?} is not a valid address"))?;
    Ok(endpoint
        .connect_timeout(Duration::from_secs(2))
        .http2_keep_alive_interval(Duration::from_secs(5))
        .keep_alive_timeout(Duration::from_secs(10))
        .connect_with_connector_lazy(tower::service_fn(move |_: Uri| dial().map_ok(TokioIo::new))))
}

/// Prints the shop's URL, which defaults to the address on which it listens.
pub(crate) fn print_url(settings: &mut onsale_shop::Config, scheme: &str, address: &str) {
    if settings.public_url.is_empty() {
        settings.public_url = format!("{scheme}://{address}");
    }
    println!("onsale: shop: {}", settings.public_url);
}
