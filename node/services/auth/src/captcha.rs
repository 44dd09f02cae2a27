//! Verifies CAPTCHAs when visitors join a waiting room. The shop shows the service's widget, and the node checks the
//! resulting token with that service.

mod config;
mod siteverify;

use std::fmt;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use onsale_core::ids::{PartnerId, SaleId, VisitorId};
use onsale_units::lock;
use sha2::{Digest as _, Sha256};
use tokio::sync::Semaphore;

pub use self::config::{CaptchaConfig, ChallengeScope, OutagePolicy, Service};
pub use self::siteverify::Finding;
use crate::breaker::{Breaker, Breakers, Kind};
use crate::risk::GenerationalCache;
use crate::trust::Trust;

/// The size limit of a token in a join request.
pub const TOKEN_BYTES_MAX: usize = 16 << 10;
/// The most concurrent checks at one service. Each takes a thread.
const CHECKS_MAX: usize = 128;
/// A service accepts a token only once, but a join may be retried, so valid tokens are cached.
const PASSED_MAX: usize = 1 << 16;
const PASSED_TTL: Duration = Duration::from_secs(300);

/// The CAPTCHA services of a node. Cheap to clone.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Captchas(Vec<Arc<Captcha>>);

impl Captchas {
    /// Creates the clients without connecting.
    pub fn open(configs: &[CaptchaConfig], breakers: &Breakers) -> anyhow::Result<Captchas> {
        let captchas = configs.iter().enumerate().map(|(at, config)| {
            // Each key needs its own circuit breaker, so further keys at one service get a numbered name.
            let name = match configs[..at].iter().filter(|it| it.service == config.service).count() {
                0 => config.service.name().to_owned(),
                others => format!("{}-{}", config.service.name(), others + 1),
            };
            Captcha::open(config, breakers.get_or_create(Kind::Captcha, &name)).map(Arc::new)
        });
        Ok(Captchas(captchas.collect::<anyhow::Result<_>>()?))
    }

    /// Returns the first service that is set for this partner at this event.
    pub fn find(&self, event: SaleId, partner: PartnerId) -> Option<&Arc<Captcha>> {
        self.0.iter().find(|captcha| {
            let CaptchaConfig { events, partners, .. } = &captcha.config;
            (events.is_empty() || events.contains(&event.0)) && (partners.is_empty() || partners.contains(&partner.0))
        })
    }
}

/// One site key at one service.
pub struct Captcha {
    pub config: CaptchaConfig,
    agent: ureq::Agent,
    checks: Arc<Semaphore>,
    breaker: Breaker,
    passed: Mutex<GenerationalCache<[u8; 16], Instant>>,
}

/// A token and the visitor who submitted it.
pub struct Submission {
    pub event: SaleId,
    pub partner: PartnerId,
    pub visitor: VisitorId,
    pub token: String,
}

impl Captcha {
    fn open(config: &CaptchaConfig, breaker: Breaker) -> anyhow::Result<Captcha> {
        let options = onsale_outbound::Options {
            tls: Some(Trust::default().config()?),
            timeout: Some(Duration::from_millis(config.timeout_ms)),
            idle_connections: Some(CHECKS_MAX),
            ..Default::default()
        };
        Ok(Captcha {
            config: config.clone(),
            agent: onsale_outbound::agent(onsale_outbound::Destination::Captcha, options),
            checks: Arc::new(Semaphore::new(CHECKS_MAX)),
            breaker,
            passed: Mutex::new(GenerationalCache::new(PASSED_MAX)),
        })
    }

    /// Verifies a token. Returns `None`, and leaves the token unspent, if too many checks are in progress.
    ///
    /// The check continues if the caller stops waiting, so that a retried join finds the result cached.
    pub async fn check(self: Arc<Self>, input: Submission) -> Option<Finding> {
        let digest = input.digest();
        if self.has_passed(&digest) {
            return Some(Finding::Passed);
        }
        if !siteverify::may_be_token(&self.config, &input.token) {
            return Some(Finding::Refused("invalid"));
        }
        let permit = match self.breaker.admit() {
            Ok(permit) => permit,
            Err(deferred) => return Some(Finding::Down(deferred.to_string())),
        };
        let slot = Arc::clone(&self.checks).try_acquire_owned().ok()?;
        let verify = move || {
            let _slot = slot;
            let finding = siteverify::verify(&self.agent, &self.config, &input.token, digest);
            permit.record_outcome(!matches!(finding, Finding::Down(_)));
            match &finding {
                Finding::Passed => {
                    lock(&self.passed).touch(digest, Instant::now);
                }
                Finding::Refused(_) => {}
                Finding::Down(reason) => {
                    let service = self.config.service.name();
                    tracing::warn!(service, why = reason, "a CAPTCHA cannot be checked");
                }
            }
            finding
        };
        tokio::task::spawn_blocking(verify).await.ok()
    }

    fn has_passed(&self, digest: &[u8; 16]) -> bool {
        lock(&self.passed).get(digest).is_some_and(|at| at.elapsed() < PASSED_TTL)
    }
}

impl Submission {
    /// Returns a hash that is the same on every node, and differs for another visitor with the same token.
    fn digest(&self) -> [u8; 16] {
        let hash = Sha256::new()
            .chain_update(self.event.0.to_be_bytes())
            .chain_update(self.partner.0.to_be_bytes())
            .chain_update(self.visitor.0.to_be_bytes())
            .chain_update(&self.token)
            .finalize();
        std::array::from_fn(|at| hash[at])
    }
}

impl fmt::Debug for Captcha {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.config.fmt(f)
    }
}

impl PartialEq for Captcha {
    fn eq(&self, other: &Captcha) -> bool {
        self.config == other.config
    }
}
