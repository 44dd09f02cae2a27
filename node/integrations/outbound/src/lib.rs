//! Builds every blocking HTTP client. A caller names its [`Destination`], and one table decides how that destination
//! may be reached. Partners' webhooks, pushes to Apple, forwarding between nodes and backups to S3 use asynchronous
//! clients and do not pass through here.

pub mod copy;

use std::time::Duration;

use ureq::config::Config;
use ureq::http::{Request, Response, Uri};
use ureq::middleware::{Middleware, MiddlewareNext};
use ureq::tls::TlsConfig;
use ureq::unversioned::resolver::{ResolvedSocketAddrs, Resolver};
use ureq::unversioned::transport::{DefaultConnector, NextTimeout};
use ureq::{Agent, Body, Proxy, SendBody};

pub const USER_AGENT: &str = concat!("onsale/", env!("CARGO_PKG_VERSION"));

/// The kind of service that a client calls.
#[derive(Debug)]
pub enum Destination {
    /// A webhook receiver or an SMS service. The client connects only to addresses that this SSRF guard returns.
    Notification(Box<dyn Resolver>),
    PaymentProvider,
    /// A payment provider whose address an organiser has entered, with the same guard.
    OrganiserAccount(Box<dyn Resolver>),
    /// An OpenID Connect provider whose address an organiser has entered, with the same guard.
    OrganiserSignOn(Box<dyn Resolver>),
    Captcha,
    /// The Google Wallet API and its token endpoint.
    GoogleWallet,
    /// The JWKS endpoint of an OpenID Connect issuer.
    IssuerKeys,
    /// The other endpoints of an OpenID Connect provider, or a certificate authority, that an operator chose.
    IdentityProvider,
    /// A node's HTTP API, called by `ctl`, by the tools or to accept an invitation.
    ClusterApi,
    Prometheus,
    /// The API of the payment sandbox.
    SandboxApi,
    /// A payment page, as a simulated buyer opens it.
    PaymentPage,
}

/// The settings that a caller may choose. `None` means no timeout, or ureq's default.
#[derive(Default)]
pub struct Options {
    pub tls: Option<TlsConfig>,
    /// The time limit of a whole call.
    pub timeout: Option<Duration>,
    pub connect_timeout: Option<Duration>,
    pub idle_connections: Option<usize>,
}

/// Builds a client. Destinations that allow a proxy take it from `ALL_PROXY`, `HTTPS_PROXY` or `HTTP_PROXY`.
pub fn agent(destination: Destination, options: Options) -> Agent {
    build(destination, options, Proxy::try_from_env())
}

fn build(destination: Destination, options: Options, proxy: Option<Proxy>) -> Agent {
    #[rustfmt::skip]
    let (proxy, redirects, guard, status_is_error, sets_user_agent, serves_copies) = match destination {
        //                                   proxy  redirects  addresses    4xx and 5xx  Onsale's    a test copy
        //                                                     limited by   are errors   User-Agent  may call it
        Destination::Notification(guard) => (None,  0,         Some(guard), false,       true,       false),
        Destination::PaymentProvider     => (None,  0,         None,        false,       true,       false),
        Destination::OrganiserAccount(g) => (None,  0,         Some(g),     false,       true,       false),
        Destination::OrganiserSignOn(g)  => (None,  0,         Some(g),     false,       true,       true),
        Destination::Captcha             => (None,  0,         None,        false,       false,      true),
        Destination::GoogleWallet        => (None,  0,         None,        false,       true,       false),
        Destination::IssuerKeys          => (proxy, 10,        None,        true,        false,      true),
        Destination::IdentityProvider    => (proxy, 0,         None,        false,       true,       true),
        Destination::ClusterApi          => (proxy, 10,        None,        false,       false,      true),
        Destination::Prometheus          => (proxy, 10,        None,        true,        false,      true),
        Destination::SandboxApi          => (proxy, 10,        None,        true,        false,      true),
        Destination::PaymentPage         => (proxy, 10,        None,        false,       false,      true),
    };
    let mut config = Agent::config_builder()
        .proxy(proxy.clone())
        .max_redirects(redirects)
        .http_status_as_error(status_is_error)
        .tls_config(options.tls.unwrap_or_default())
        .timeout_global(options.timeout)
        .timeout_connect(options.connect_timeout);
    if !serves_copies {
        config = config.middleware(refuse_on_copy);
    }
    if let Some(proxy) = proxy {
        config = config.middleware(add_proxy_to_errors(proxy));
    }
    if sets_user_agent {
        config = config.user_agent(USER_AGENT);
    }
    if let Some(count) = options.idle_connections {
        config = config.max_idle_connections(count).max_idle_connections_per_host(count);
    }
    match guard {
        Some(guard) => Agent::with_parts(config.build(), DefaultConnector::default(), Boxed(guard)),
        None => config.build().new_agent(),
    }
}

fn refuse_on_copy(request: Request<SendBody<'_>>, next: MiddlewareNext<'_>) -> Result<Response<Body>, ureq::Error> {
    copy::check()?;
    next.handle(request)
}

/// Adds the proxy, without its credentials, to the errors of calls through it. They would otherwise blame the server.
fn add_proxy_to_errors(proxy: Proxy) -> impl Middleware {
    move |request: Request<SendBody<'_>>, next: MiddlewareNext<'_>| {
        let is_direct = proxy.is_no_proxy(request.uri());
        next.handle(request).map_err(|error| {
            if is_direct || matches!(error, ureq::Error::StatusCode(_)) {
                return error;
            }
            let (error, host, port) = (error.into_io(), proxy.host(), proxy.port());
            let message = format!(
                "{error}, through the proxy {host}:{port}. Check ALL_PROXY, HTTPS_PROXY and HTTP_PROXY, in upper \
                 and lower case, or add the host to NO_PROXY"
            );
            ureq::Error::Io(std::io::Error::new(error.kind(), message))
        })
    }
}

/// Adapts a boxed resolver, for which ureq does not implement the trait.
#[derive(Debug)]
struct Boxed(Box<dyn Resolver>);

impl Resolver for Boxed {
    fn resolve(&self, uri: &Uri, config: &Config, timeout: NextTimeout) -> Result<ResolvedSocketAddrs, ureq::Error> {
        self.0.resolve(uri, config, timeout)
    }
}

#[cfg(test)]
mod tests;
