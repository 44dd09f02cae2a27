//! The settings of a client.

use std::sync::Arc;
use std::time::{Duration, SystemTime};

use rand::SeedableRng as _;
use rand::rngs::{StdRng, SysRng};
use tonic::metadata::AsciiMetadataValue;
use tonic::transport::Channel;

use crate::client::{Client, TIMEOUT_MAX};
use crate::dial::{self, Tls};
use crate::error::{ConfigError, Error};
use crate::keys::{Keys, unix_ms};
use crate::nodes::Nodes;
use crate::retry::Retrier;
use crate::transport::{Observer, Transport};

/// Collects the settings of a [`Client`].
#[must_use]
#[non_exhaustive]
pub struct Builder {
    addresses: Vec<String>,
    channels: Vec<Channel>,
    api_key: Option<String>,
    tls: Tls,
    timeout: Duration,
    attempt_timeout: Duration,
    is_batching: bool,
    is_multiplexing: bool,
    is_round_robin: bool,
    retry_if: fn(&Error) -> bool,
    on_attempt: Option<Observer>,
    keys: Option<Keys>,
}

impl Client {
    /// Creates a client with default settings. See [`Builder::addresses`] and [`Builder::build`].
    pub fn new(addresses: impl IntoIterator<Item = impl AsRef<str>>, api_key: &str) -> Result<Client, ConfigError> {
        Client::builder().addresses(addresses).api_key(api_key).build()
    }

    pub fn builder() -> Builder {
        Builder {
            addresses: Vec::new(),
            channels: Vec::new(),
            api_key: None,
            tls: Tls::default(),
            timeout: Duration::from_secs(30),
            attempt_timeout: Duration::from_secs(2),
            is_batching: true,
            is_multiplexing: false,
            is_round_robin: true,
            retry_if: |_| true,
            on_attempt: None,
            keys: None,
        }
    }
}

impl Builder {
    /// Adds the partner addresses of the nodes, as `HOST:PORT`. If any starts with `https://`, all use TLS.
    pub fn addresses(mut self, addresses: impl IntoIterator<Item = impl AsRef<str>>) -> Builder {
        let addresses = addresses.into_iter().map(|it| it.as_ref().trim().to_ascii_lowercase());
        self.addresses.extend(addresses.filter(|it| !it.is_empty()));
        self
    }

    /// Adds nodes that you reach over your own transport. The TLS settings do not apply to them.
    pub fn channels(mut self, channels: Vec<Channel>) -> Builder {
        self.channels.extend(channels);
        self
    }

    pub fn api_key(mut self, key: &str) -> Builder {
        self.api_key = Some(key.trim().to_owned());
        self
    }

    /// Uses TLS, and trusts the certificates in this PEM text instead of the system's.
    pub fn ca_certificate(mut self, pem: impl Into<Vec<u8>>) -> Builder {
        self.tls.ca_certificate = Some(pem.into());
        self
    }

    /// Uses TLS with a client certificate, which can replace the API key.
    pub fn identity(mut self, certificate_pem: impl Into<Vec<u8>>, key_pem: impl Into<Vec<u8>>) -> Builder {
        self.tls.identity = Some((certificate_pem.into(), key_pem.into()));
        self
    }

    /// Limits a call, including its retries. The default is 30 seconds.
    pub fn timeout(mut self, timeout: Duration) -> Builder {
        self.timeout = timeout.min(TIMEOUT_MAX);
        self
    }

    /// Limits the wait for one node. The default is 2 seconds. It doubles for a call that has timed out on every node.
    pub fn attempt_timeout(mut self, timeout: Duration) -> Builder {
        self.attempt_timeout = timeout.min(TIMEOUT_MAX);
        self
    }

    /// With `false`, makes only unary calls, for example behind a proxy that buffers streams.
    pub fn batching(mut self, is_batching: bool) -> Builder {
        self.is_batching = is_batching;
        self
    }

    /// With `true`, the frequent rpcs of [`Client::call`] share one stream to each node, and go to their event's leader.
    /// This suits a shop with many concurrent buyers. The first retries after `NO_LEADER` also come sooner.
    pub fn multiplexing(mut self, is_multiplexing: bool) -> Builder {
        self.is_multiplexing = is_multiplexing;
        self
    }

    /// With `false`, all calls stay with one node until it fails, as batched calls do.
    pub fn round_robin(mut self, is_round_robin: bool) -> Builder {
        self.is_round_robin = is_round_robin;
        self
    }

    /// Asks before each retry. If `allows` returns `false`, the call ends with the error that it was given.
    pub fn retry_if(mut self, allows: fn(&Error) -> bool) -> Builder {
        self.retry_if = allows;
        self
    }

    /// Reports each gRPC request by its rpc, such as `get_order`. All batched calls of a stream are one `session`.
    pub fn on_attempt(mut self, observer: impl Fn(&'static str) + Send + Sync + 'static) -> Builder {
        self.on_attempt = Some(Arc::new(observer));
        self
    }

    /// Replaces the system's randomness and clock, for simulations. Clients with equal seeds can generate equal keys.
    #[doc(hidden)]
    pub fn deterministic(mut self, seed: u64, now_ms: u64) -> Builder {
        self.keys = Some(Keys::new(StdRng::seed_from_u64(seed), now_ms));
        self
    }

    /// Creates the client, which connects at its first call. It must be called in a Tokio runtime that outlives it.
    pub fn build(self) -> Result<Client, ConfigError> {
        let error = |message: &str| ConfigError(message.to_owned());
        if tokio::runtime::Handle::try_current().is_err() {
            return Err(error("the client needs a Tokio runtime. Create it inside one"));
        }
        let mut channels = dial::channels(&self.addresses, &self.tls)?;
        channels.extend(self.channels);
        if channels.is_empty() {
            return Err(error("the client needs the partner address of at least one node"));
        }
        let authorization = self.api_key.map(|key| format!("Bearer {key}").parse::<AsciiMetadataValue>());
        let mut authorization =
            authorization.transpose().map_err(|_| error("the API key contains invalid characters. Copy it again"))?;
        if let Some(authorization) = &mut authorization {
            authorization.set_sensitive(true);
        }
        let keys = Arc::new(match self.keys {
            Some(keys) => keys,
            None => {
                let random = StdRng::try_from_rng(&mut SysRng)
                    .map_err(|cause| ConfigError(format!("cannot get random numbers from the system: {cause}")))?;
                Keys::new(random, unix_ms(SystemTime::now()))
            }
        });
        let mut addresses = self.addresses.into_iter();
        let transports = channels.into_iter().map(|channel| Transport {
            channel,
            address: addresses.next(),
            authorization: authorization.clone(),
            keys: keys.clone(),
            on_attempt: self.on_attempt.clone(),
        });
        let retrier = Arc::new(Retrier {
            nodes: Nodes::start(transports.collect(), self.attempt_timeout),
            keys,
            attempt_timeout: self.attempt_timeout,
            is_batching: self.is_batching,
            is_multiplexing: self.is_multiplexing,
            is_round_robin: self.is_round_robin,
            retry_if: self.retry_if,
            retries: 0.into(),
            unknown: 0.into(),
        });
        Ok(Client { retrier, timeout: self.timeout })
    }
}
