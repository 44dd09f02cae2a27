//! One SMTP connection: the greeting, TLS, login and the transfer of a message.
//!
//! To prevent requests to internal hosts, `Guard` resolves the server's name and filters its addresses. The name is
//! then used only to verify the certificate.

use std::io;
use std::net::TcpStream;
use std::sync::Arc;
use std::time::{Duration, Instant};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use rustls::{ClientConfig, ClientConnection, RootCertStore};

use super::oauth::Tokens;
use super::reply::{Failure, Step};
use super::wire::{Reply, Wire};
use super::{Mailbox, Server};
use crate::guard::Guard;
use crate::{DestinationConfig, trust};

const OK: &[u16] = &[250, 251, 252];
const READY: u16 = 220;
const LOGGED_IN: u16 = 235;
const CHALLENGE: u16 = 334;
const SEND_MESSAGE: u16 = 354;
const QUIT_TIMEOUT: Duration = Duration::from_millis(500);

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Security {
    Tls,
    StartTls,
    Plain,
}

#[derive(Clone, Copy)]
pub struct Limits {
    /// The destination's `timeout_ms`.
    pub configured: Duration,
    pub deadline: Instant,
}

impl Limits {
    fn for_connecting(self) -> Instant {
        self.deadline.min(Instant::now() + self.configured)
    }

    fn for_step(self, step: Step) -> Instant {
        // No setting shortens the wait for a message's reply, because the message would then arrive twice.
        if self.configured == crate::config::TIMEOUT || step == Step::Message {
            self.deadline.min(Instant::now() + step.timeout())
        } else {
            self.for_connecting()
        }
    }
}

pub(crate) struct Connector {
    guard: Guard,
    security: Security,
    tls: Arc<ClientConfig>,
    hello: String,
    user: String,
    password: String,
    tokens: Option<Tokens>,
}

pub struct Connection {
    wire: Wire,
    /// The lines of the reply to `EHLO`, after the server's name.
    extensions: Vec<String>,
    pub accepted: u32,
}

impl Connector {
    pub fn new(config: &DestinationConfig, server: Server) -> Result<Self, String> {
        let mut roots = RootCertStore::empty();
        // One unreadable certificate must not make a whole trust store unusable.
        roots.add_parsable_certificates(trust::ca_certs(&config.ca_cert)?);
        let tls = ClientConfig::builder_with_provider(trust::crypto_provider())
            .with_safe_default_protocol_versions()
            .map_err(|error| format!("to: cannot set up TLS: {error}"))?;
        Ok(Self {
            guard: server.guard,
            security: server.security,
            tls: Arc::new(tls.with_root_certificates(roots).with_no_client_auth()),
            hello: format!("EHLO {}\r\n", server.from.domain()),
            user: config.user.clone(),
            password: config.secret.clone(),
            tokens: Tokens::open(config, server.token_guard)?,
        })
    }

    pub fn connect(&self, limits: Limits) -> Result<Connection, Failure> {
        let wire = self.open(limits).map_err(|error| Failure::new(Step::Connection, error))?;
        let mut connection = Connection { wire, extensions: Vec::new(), accepted: 0 };
        connection.command(Step::Connection, "", &[READY], limits)?;
        self.greet(&mut connection, Step::Connection, limits)?;
        let can_upgrade = self.security != Security::Tls && connection.offers("STARTTLS");
        // A login is encrypted whenever the server supports it, even on a private network.
        if self.security == Security::StartTls || (!self.user.is_empty() && can_upgrade) {
            if !can_upgrade {
                return Err(Failure::new(Step::StartTls, "STARTTLS is not supported on this server"));
            }
            connection.command(Step::StartTls, "STARTTLS\r\n", &[READY], limits)?;
            self.encrypt(&mut connection.wire).map_err(|error| Failure::new(Step::StartTls, error))?;
            self.greet(&mut connection, Step::StartTls, limits)?;
        }
        if !self.user.is_empty() {
            self.log_in(&mut connection, limits)?;
        }
        Ok(connection)
    }

    fn open(&self, limits: Limits) -> io::Result<Wire> {
        onsale_outbound::copy::check()?;
        let deadline = limits.for_connecting();
        let left = || deadline.saturating_duration_since(Instant::now());
        let addresses = self.guard.addresses(left())?;
        // An unresponsive address must leave time for the others.
        let timeout = (left() / addresses.len() as u32).max(Duration::from_millis(1));
        let mut tcp = Err(io::Error::from(io::ErrorKind::AddrNotAvailable));
        for address in &addresses {
            tcp = tcp.or_else(|_| TcpStream::connect_timeout(address, timeout));
        }
        let mut wire = Wire::new(tcp?, limits.for_step(Step::Connection))?;
        if self.security == Security::Tls {
            self.encrypt(&mut wire)?;
        }
        Ok(wire)
    }

    fn encrypt(&self, wire: &mut Wire) -> io::Result<()> {
        let tls = ClientConnection::new(Arc::clone(&self.tls), self.guard.host.clone());
        wire.encrypt(tls.map_err(io::Error::other)?)
    }

    fn greet(&self, connection: &mut Connection, step: Step, limits: Limits) -> Result<(), Failure> {
        let lines = connection.command(step, &self.hello, OK, limits)?.lines;
        connection.extensions = lines[1..].iter().map(|it| it.trim().to_ascii_uppercase()).collect();
        Ok(())
    }

    fn log_in(&self, connection: &mut Connection, limits: Limits) -> Result<(), Failure> {
        let (user, password) = (&self.user, &self.password);
        let [has_oauth, has_plain, has_login] = ["XOAUTH2", "PLAIN", "LOGIN"].map(|name| {
            let lines = connection.extensions.iter().filter_map(|it| it.strip_prefix("AUTH "));
            lines.flat_map(str::split_whitespace).any(|it| it == name)
        });
        let mut send = |command: &str, secret: &str, codes: &[u16]| {
            let line = format!("{command}{}\r\n", STANDARD.encode(secret));
            connection.command(Step::Login, line, codes, limits).map(|it| it.code)
        };
        let result = match &self.tokens {
            Some(tokens) if has_oauth => {
                let token = tokens.get(limits.for_connecting())?;
                let login = format!("user={user}\x01auth=Bearer {token}\x01\x01");
                let result = match send("AUTH XOAUTH2 ", &login, &[LOGGED_IN, CHALLENGE]) {
                    // Gmail rejects a token with a challenge, and gives the reason after an empty response.
                    Ok(CHALLENGE) => send("", "", &[LOGGED_IN]),
                    result => result,
                };
                // A token can be revoked before it expires.
                result.inspect_err(|_| tokens.invalidate(&token))
            }
            None if has_plain => send("AUTH PLAIN ", &format!("\0{user}\0{password}"), &[LOGGED_IN]),
            None if has_login => {
                send("AUTH LOGIN", "", &[CHALLENGE])?;
                send("", user, &[CHALLENGE])?;
                send("", password, &[LOGGED_IN])
            }
            tokens => {
                let names = tokens.as_ref().map_or("PLAIN or LOGIN", |_| "XOAUTH2");
                let advice = "Check the port, and whether it needs a password or OAuth";
                Err(Failure::new(Step::Login, format!("the server does not offer AUTH {names}. {advice}")))
            }
        };
        result.map(drop)
    }
}

impl Connection {
    pub fn offers(&self, extension: &str) -> bool {
        self.extensions.iter().any(|it| it.split(' ').next() == Some(extension))
    }

    /// Sends the commands that precede a message, in one round trip if the server allows it (RFC 2920).
    pub fn announce(&mut self, from: &Mailbox, to: &Mailbox, limits: Limits) -> Result<(), Failure> {
        let parameters = if to.needs_utf8() { " SMTPUTF8 BODY=8BITMIME" } else { "" };
        let mut commands =
            [format!("MAIL FROM:<{}>{parameters}\r\n", from.address), recipient(to), "DATA\r\n".to_owned()];
        let is_pipelined = self.offers("PIPELINING");
        if is_pipelined {
            commands = [commands.concat(), String::new(), String::new()];
        }
        let steps = [(Step::Sender, OK), (Step::Recipient, OK), (Step::Data, &[SEND_MESSAGE][..])];
        for (at, ((step, codes), command)) in steps.into_iter().zip(commands).enumerate() {
            if let Err(failure) = self.command(step, command, codes, limits) {
                if is_pipelined {
                    self.skip_replies(steps.len() - at - 1, limits);
                }
                return Err(failure);
            }
        }
        Ok(())
    }

    /// Reads the replies to commands that followed a refused one.
    fn skip_replies(&mut self, count: usize, limits: Limits) {
        for _ in 0..count {
            let reply = self.wire.exchange(&[], limits.for_connecting());
            // A server that wants the message anyway would take further commands for its text.
            if !reply.is_ok_and(|it| it.code != SEND_MESSAGE) {
                return self.wire.abort();
            }
        }
    }

    /// Sends the announced message, which `wire::frame` has prepared.
    pub fn transfer(&mut self, framed: &[u8], limits: Limits) -> Result<(), Failure> {
        self.command(Step::Message, framed, OK, limits)?;
        self.accepted += 1;
        Ok(())
    }

    pub(crate) fn add_recipient(&mut self, to: &Mailbox, limits: Limits) -> Result<(), Failure> {
        self.command(Step::Recipient, recipient(to), OK, limits).map(drop)
    }

    pub fn close(mut self) {
        // The outcome of every message is known, so a failure here changes nothing.
        let _ = self.wire.exchange(b"QUIT\r\n", Instant::now() + QUIT_TIMEOUT);
    }

    fn command(
        &mut self,
        step: Step,
        bytes: impl AsRef<[u8]>,
        codes: &[u16],
        limits: Limits,
    ) -> Result<Reply, Failure> {
        let failure = match self.wire.exchange(bytes.as_ref(), limits.for_step(step)) {
            Ok(reply) if codes.contains(&reply.code) => return Ok(reply),
            Ok(reply) if reply.code >= 400 => return Err(Failure::reply(step, reply.code, &reply.text())),
            Ok(reply) => Failure::new(step, format!("unexpected reply {}", reply.code)),
            Err(error) if error.kind() == io::ErrorKind::TimedOut => Failure::timeout(step),
            Err(error) => Failure::new(step, error),
        };
        // Later replies could not be matched with their commands.
        self.wire.abort();
        Err(failure)
    }
}

fn recipient(to: &Mailbox) -> String {
    format!("RCPT TO:<{}>\r\n", to.address)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn steps_have_the_protocols_limits_by_default() {
        let start = Instant::now();
        let minutes = |timeout_ms| {
            let limits = Limits {
                configured: Duration::from_millis(timeout_ms),
                deadline: start + crate::smtp::ATTEMPT_TIMEOUT,
            };
            [Step::Connection, Step::Sender, Step::Recipient, Step::Data, Step::Message]
                .map(|step| (limits.for_step(step) - start).as_secs() / 60)
        };
        assert_eq!(minutes(10_000), [5, 5, 5, 2, 13]);
        assert_eq!(minutes(60_000), [1, 1, 1, 1, 13]);
    }
}
