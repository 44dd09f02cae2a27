//! CAPTCHA services as the challenge of a waiting room. The shop shows the service's widget, and the
//! node asks the service about the token that comes of it. Called by `waiting_room/entry.rs`.

mod config;
mod siteverify;

use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use domain::ids::{PartnerId, SaleId, VisitorId};
use sha2::{Digest as _, Sha256};
use tokio::sync::Semaphore;

use crate::breaker::{Breaker, Breakers, Kind};
use crate::risk::Generations;
use crate::trust::Trust;

pub use self::config::{Asks, CaptchaConfig, Service, WhenDown};
pub use self::siteverify::Finding;

const LOG_TARGET: &str = "onsale::access::captcha";

/// The longest token that a join may bring.
pub const TOKEN_BYTES_MAX: usize = 16 << 10;
/// Checks under way at one service from this node. Each takes a thread.
const CHECKS_MAX: usize = 128;
/// Services take a token once, but a join may be repeated. Good tokens are remembered for that.
const PASSED_MAX: usize = 1 << 16;
const PASSED_LIFE: Duration = Duration::from_secs(300);

/// The CAPTCHA services of a node. Cheap to clone.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Captchas(Vec<Arc<Captcha>>);

impl Captchas {
    /// Prepares the clients, and connects to nothing.
    pub fn open(configs: &[CaptchaConfig], breakers: &Breakers) -> anyhow::Result<Captchas> {
        let captchas = configs.iter().enumerate().map(|(at, config)| {
            let before = configs[..at].iter();
            let name = match before.filter(|it| it.service == config.service).count() {
                0 => config.service.name().to_owned(),
                others => format!("{}-{}", config.service.name(), others + 1),
            };
            Captcha::open(config, breakers.of(Kind::Captcha, &name)).map(Arc::new)
        });
        Ok(Captchas(captchas.collect::<anyhow::Result<_>>()?))
    }

    /// Returns the first service that is set for this partner at this event.
    pub fn find(&self, event: SaleId, partner: PartnerId) -> Option<&Arc<Captcha>> {
        self.0.iter().find(|captcha| {
            let CaptchaConfig {
                events, partners, ..
            } = &captcha.config;
            (events.is_empty() || events.contains(&event.0))
                && (partners.is_empty() || partners.contains(&partner.0))
        })
    }
}

/// One site key at one service.
pub struct Captcha {
    pub config: CaptchaConfig,
    agent: ureq::Agent,
    checks: Arc<Semaphore>,
    breaker: Breaker,
    passed: Mutex<Generations<[u8; 16], Instant>>,
}

/// A token and the visitor who shows it.
pub struct Shown {
    pub event: SaleId,
    pub partner: PartnerId,
    pub visitor: VisitorId,
    pub token: String,
}

impl Captcha {
    fn open(config: &CaptchaConfig, breaker: Breaker) -> anyhow::Result<Captcha> {
        let options = outbound::Options {
            tls: Some(Trust::default().config()?),
            timeout: Some(Duration::from_millis(config.timeout_ms)),
            idle_connections: Some(CHECKS_MAX),
            ..Default::default()
        };
        Ok(Captcha {
            config: config.clone(),
            agent: outbound::agent(outbound::Destination::Captcha, options),
            checks: Arc::new(Semaphore::new(CHECKS_MAX)),
            breaker,
            passed: Mutex::new(Generations::new(PASSED_MAX)),
        })
    }

    /// Asks the service about a token. Returns `None`, with the token unspent, while too many checks are under way.
    ///
    /// The check goes on if the caller stops waiting, so that a repeated join finds a good token remembered.
    pub async fn check(self: Arc<Self>, shown: Shown) -> Option<Finding> {
        let mark = shown.mark();
        if self.has_passed(&mark) {
            return Some(Finding::Passed);
        }
        if !siteverify::may_be_token(&self.config, &shown.token) {
            return Some(Finding::Refused("invalid"));
        }
        let permit = match self.breaker.admit() {
            Ok(permit) => permit,
            Err(deferred) => return Some(Finding::Down(deferred.to_string())),
        };
        let turn = Arc::clone(&self.checks).try_acquire_owned().ok()?;
        let ask = move || {
            let _turn = turn;
            let finding = siteverify::ask(&self.agent, &self.config, &shown.token, mark);
            permit.settle(!matches!(finding, Finding::Down(_)));
            match &finding {
                Finding::Passed => {
                    let mut passed = self.passed.lock().unwrap_or_else(PoisonError::into_inner);
                    passed.touch(mark, Instant::now);
                }
                Finding::Refused(_) => {}
                Finding::Down(why) => {
                    let service = self.config.service.name();
                    tracing::warn!(target: LOG_TARGET, service, why, "a CAPTCHA cannot be checked");
                }
            }
            finding
        };
        tokio::task::spawn_blocking(ask).await.ok()
    }

    fn has_passed(&self, mark: &[u8; 16]) -> bool {
        let passed = self.passed.lock().unwrap_or_else(PoisonError::into_inner);
        passed
            .get(mark)
            .is_some_and(|at| at.elapsed() < PASSED_LIFE)
    }
}

impl Shown {
    /// Returns a hash that is the same on every node, and differs for another visitor with the same token.
    fn mark(&self) -> [u8; 16] {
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
