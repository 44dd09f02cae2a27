//! The HTTP client for an endpoint that was entered through the API. It guards against request forgery (SSRF): it
//! connects only to allowed addresses, uses no proxy, and follows no redirect.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use object_store::ClientOptions;
use object_store::client::{HttpClient, HttpConnector};
use reqwest::dns::{Addrs, Name, Resolve, Resolving};

/// Returns the allowed addresses of a URL's host, or why there are none. It may block.
pub type AddressFilter = Arc<dyn Fn(&str) -> Result<Vec<SocketAddr>, String> + Send + Sync>;

#[derive(Debug)]
pub(super) struct Connector(reqwest::Client);

impl Connector {
    pub fn new(endpoint: &str, filter: AddressFilter) -> anyhow::Result<Connector> {
        let url = reqwest::Url::parse(endpoint).with_context(|| format!("{endpoint:?} is not a valid endpoint"))?;
        // The client asks no resolver about an IP address, in any notation.
        if url.domain().is_none() {
            filter(url.as_str()).map_err(anyhow::Error::msg)?;
        }
        let client = reqwest::Client::builder()
            .no_proxy()
            .redirect(reqwest::redirect::Policy::none())
            .connect_timeout(Duration::from_secs(5))
            .dns_resolver(Arc::new(Resolver { url, filter }));
        Ok(Connector(client.build()?))
    }
}

impl HttpConnector for Connector {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.0.clone()))
    }
}

struct Resolver {
    url: reqwest::Url,
    filter: AddressFilter,
}

impl Resolve for Resolver {
    /// Every request goes to the endpoint's host.
    fn resolve(&self, _: Name) -> Resolving {
        let (url, filter) = (self.url.clone(), Arc::clone(&self.filter));
        Box::pin(async move {
            let addresses = tokio::task::spawn_blocking(move || filter(url.as_str())).await??;
            let addresses: Addrs = Box::new(addresses.into_iter());
            Ok(addresses)
        })
    }
}
