//! Delivers a notice to the operator's mail server, and keeps sessions open between letters.

mod message;
mod session;
mod wire;

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use rustls::{ClientConfig, ClientConnection, RootCertStore};

use crate::guard::Guard;
use crate::{Adapter, DestinationConfig, Letter, Receipt, Undelivered, trust};
pub use message::Mailbox;
use session::Session;
use wire::Wire;

/// The longest rest of a session. A firewall may silently forget an older one.
const IDLE_MAX: Duration = Duration::from_secs(15);
/// The most mails per session. Servers commonly have such a limit.
const MAILS_MAX: u32 = 20;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Security {
    Tls,
    StartTls,
    Plain,
}

pub struct Smtp {
    config: DestinationConfig,
    security: Security,
    from: Mailbox,
    guard: Guard,
    tls: Arc<ClientConfig>,
    idle: Mutex<Vec<(Instant, Session)>>,
}

impl Smtp {
    pub fn open(
        config: &DestinationConfig,
        security: Security,
        from: Mailbox,
        guard: Guard,
    ) -> Result<Self, String> {
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(trust::authorities(&config.authority)?);
        let provider = trust::cryptography();
        let tls = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .expect("ring supports the default versions of TLS")
            .with_root_certificates(roots)
            .with_no_client_auth();
        Ok(Self {
            config: config.clone(),
            security,
            from,
            guard,
            tls: Arc::new(tls),
            idle: Mutex::default(),
        })
    }

    fn connect(&self, deadline: Instant) -> Result<Session, Undelivered> {
        let tls = || {
            ClientConnection::new(self.tls.clone(), self.guard.host.clone())
                .map_err(Undelivered::later)
        };
        let mut wire = Wire::connect(&self.guard, deadline).map_err(Undelivered::later)?;
        if self.security == Security::Tls {
            wire.encrypt(tls()?);
        }
        let mut session = Session::begin(wire)?;
        let mut offer = session.hello(self.from.domain())?;
        // A password is encrypted whenever the server can do so, even inside the network.
        let logs_in = !self.config.user.is_empty();
        let can_encrypt = offer.capabilities & smtp_proto::EXT_START_TLS != 0;
        if self.security == Security::StartTls
            || (self.security == Security::Plain && logs_in && can_encrypt)
        {
            session.start_tls(tls()?)?;
            offer = session.hello(self.from.domain())?;
        }
        if logs_in {
            session.log_in(
                offer.auth_mechanisms,
                &self.config.user,
                &self.config.secret,
            )?;
        }
        Ok(session)
    }

    fn resume(&self, deadline: Instant) -> Option<Session> {
        self.idle().retain(|(since, _)| since.elapsed() < IDLE_MAX);
        let (_, mut session) = self.idle().pop()?;
        session.reset(deadline).ok()?;
        Some(session)
    }

    fn idle(&self) -> MutexGuard<'_, Vec<(Instant, Session)>> {
        self.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Adapter for Smtp {
    fn deliver(&self, letter: &Letter) -> Result<Receipt, Undelivered> {
        let deadline = Instant::now() + Duration::from_millis(self.config.timeout_ms);
        let (to, mail) = message::compose(&self.from, letter)?;
        let mut session = match self.resume(deadline) {
            Some(session) => session,
            None => self.connect(deadline)?,
        };
        session.send(&self.from, &to, &mail)?;
        if session.mails < MAILS_MAX {
            self.idle().push((Instant::now(), session));
        } else {
            session.quit();
        }
        Ok(Receipt::default())
    }
}
