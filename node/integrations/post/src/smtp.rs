//! Delivers emails to the operator's SMTP server, over connections that stay open between messages.

mod blame;
mod connection;
mod message;
mod oauth;
mod pace;
mod pool;
mod reply;
mod token_store;
mod wire;

use std::sync::Mutex;
use std::time::{Duration, Instant};

use crate::guard::Guard;
use crate::{Adapter, Cause, DeliveryError, DestinationConfig, EmailSection, Notification, Receipt};
use blame::Blame;
pub use connection::Security;
use connection::{Connection, Connector, Limits};
pub use message::Mailbox;
pub use oauth::OAuthConfig;
use onsale_units::lock;
use pace::Pace;
use pool::Pool;
pub use reply::{Failure, Step};

/// Servers commonly limit the number of messages on one connection.
const MESSAGES_MAX: u32 = 100;
/// Enough tries to halve 64 connections down to one.
const REDUCTIONS_MAX: u32 = 6;
/// Longer than the limits of all steps together.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(3_600);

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
    blame: Mutex<Blame>,
    pace: Mutex<Pace>,
}

impl Smtp {
    pub fn open(config: &DestinationConfig, server: Server) -> Result<Self, String> {
        Ok(Self {
            from: server.from.clone(),
            timeout: config.timeout(),
            connector: Connector::new(config, server)?,
            pool: Pool::new(config.connections()),
            blame: Mutex::default(),
            pace: Mutex::default(),
        })
    }

    fn send(
        &self,
        notification: &Notification,
        sections: &[EmailSection],
        ready: &dyn Fn() -> Result<(), DeliveryError>,
        deadline: Instant,
    ) -> Result<Receipt, DeliveryError> {
        let (to, content) = message::compose(&self.from, notification, sections)?;
        let (recipient, content) = (&to.address, wire::frame(&content));
        let limits = Limits { configured: self.timeout, deadline };
        let (start, mut reductions) = (Instant::now(), 0);
        loop {
            let (slot, idle) = self.pool.take(deadline).ok_or_else(|| {
                let busy = Failure::new(Step::Connection, "timed out because all connections are busy");
                DeliveryError::Later { why: Cause::Smtp(busy), after: None }
            })?;
            let (failure, accepts_others) = match idle.map_or_else(|| self.connector.connect(limits), Ok) {
                Err(failure) => (failure, false),
                Ok(connection) if to.needs_utf8() && !connection.offers("SMTPUTF8") => {
                    connection.close();
                    return Err(DeliveryError::refused(
                        "the recipient has non-ASCII characters before the @, and the server does not support SMTPUTF8",
                    ));
                }
                Ok(mut connection) => {
                    let mut result = connection.announce(&self.from, &to, limits);
                    if result.is_ok() {
                        // Dropping the connection cancels the message.
                        ready()?;
                        result = connection.transfer(&content, limits);
                    }
                    let Err(failure) = result else {
                        lock(&self.blame).accept(recipient, Instant::now());
                        lock(&self.pace).accept(Instant::now());
                        if connection.accepted < MESSAGES_MAX {
                            slot.put_back(connection);
                        } else {
                            connection.close();
                        }
                        return Ok(Receipt::default());
                    };
                    // The server may have closed a used connection, or want a new login. Nothing has been sent yet.
                    let is_stale = connection.accepted > 0 && failure.step == Step::Sender;
                    // Offering our own address shows whether the server refuses only this recipient.
                    let accepts_others =
                        failure.blames_address() && connection.add_recipient(&self.from, limits).is_ok();
                    connection.close();
                    if is_stale && Instant::now() < deadline {
                        continue;
                    }
                    (failure, accepts_others)
                }
            };
            let error = lock(&self.blame).classify(recipient, &failure, accepts_others, Instant::now());
            // Anybody can enter invalid addresses, which must not slow down the messages to others.
            if !matches!(error, DeliveryError::Later { .. }) || failure.blames_address() {
                return Err(error);
            }
            // Servers object to too many connections at any step, or by dropping a new one.
            let may_be_load = failure.is_temporary() || failure.step == Step::Connection;
            let has_time = failure.code.is_some() || start.elapsed() < self.timeout;
            if may_be_load && slot.reduce() && has_time && reductions < REDUCTIONS_MAX {
                reductions += 1;
                continue;
            }
            if failure.code.is_some() {
                lock(&self.pace).refuse();
            }
            return Err(error);
        }
    }
}

impl Adapter for Smtp {
    fn deliver(&self, notification: &Notification) -> Result<Receipt, DeliveryError> {
        self.deliver_with(notification, &[])
    }

    fn deliver_with(&self, notification: &Notification, sections: &[EmailSection]) -> Result<Receipt, DeliveryError> {
        self.deliver_when(notification, sections, &|| Ok(()))
    }

    fn deliver_when(
        &self,
        notification: &Notification,
        sections: &[EmailSection],
        ready: &dyn Fn() -> Result<(), DeliveryError>,
    ) -> Result<Receipt, DeliveryError> {
        self.send(notification, sections, ready, Instant::now() + ATTEMPT_TIMEOUT)
    }

    fn deliver_by(&self, notification: &Notification, deadline: Instant) -> Result<Receipt, DeliveryError> {
        self.send(notification, &[], &|| Ok(()), deadline)
    }

    fn interval(&self) -> Duration {
        lock(&self.pace).interval(Instant::now())
    }
}
