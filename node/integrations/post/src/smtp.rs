//! Delivers emails to the operator's SMTP server, over connections that stay open between messages.

mod connection;
mod message;
mod oauth;
mod pool;
mod reply;

use std::time::{Duration, Instant};

use crate::guard::Guard;
use crate::{Adapter, DeliveryError, DestinationConfig, Notification, Receipt};
pub use connection::Security;
use connection::{Connection, Connector};
pub use message::Mailbox;
pub use oauth::OAuthConfig;
use pool::Pool;
use reply::Step;

/// Servers commonly limit the number of messages on one connection.
const MESSAGES_MAX: u32 = 100;

/// The checked settings of an SMTP destination.
pub struct Server {
    pub security: Security,
    pub from: Mailbox,
    pub guard: Guard,
    /// The guard of `oauth.token_url`, if that is set.
    pub token_guard: Option<Guard>,
}

pub struct Smtp {
    from: Mailbox,
    timeout: Duration,
    connector: Connector,
    pool: Pool<Connection>,
}

impl Smtp {
    pub fn open(config: &DestinationConfig, server: Server) -> Result<Self, String> {
        Ok(Self {
            from: server.from.clone(),
            timeout: Duration::from_millis(config.timeout_ms),
            connector: Connector::new(config, server)?,
            pool: Pool::new(config.connections()),
        })
    }
}

impl Adapter for Smtp {
    fn deliver(&self, notification: &Notification) -> Result<Receipt, DeliveryError> {
        self.deliver_with(notification, &[])
    }

    fn deliver_with(
        &self,
        notification: &Notification,
        sections: &[crate::EmailSection],
    ) -> Result<Receipt, DeliveryError> {
        let (to, content) = message::compose(&self.from, notification, sections)?;
        let deadline = Instant::now() + self.timeout;
        loop {
            let connect = || self.connector.connect(deadline);
            let (slot, mut connection) = self.pool.take(deadline, connect)?;
            if to.needs_utf8() && !connection.supports_utf8() {
                slot.put_back(connection);
                return Err(DeliveryError::refused(
                    "the recipient has non-ASCII characters before the @, and the server does not support SMTPUTF8",
                ));
            }
            // The transfer has its own time limit, because one that is cut short may arrive twice.
            let result = connection.send(&self.from, &to, &content, Instant::now() + self.timeout);
            let accepted = connection.accepted;
            if result.is_ok() && accepted < MESSAGES_MAX {
                slot.put_back(connection);
            } else {
                connection.close();
            }
            let Err(failure) = result else {
                return Ok(Receipt::default());
            };
            // The server may have closed a used connection, or want a new login. Nothing has been sent yet.
            let is_stale = accepted > 0 && failure.step == Step::Sender;
            if !is_stale || Instant::now() >= deadline {
                return Err(failure.into());
            }
        }
    }
}
