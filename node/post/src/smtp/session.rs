//! The dialogue with a mail server (RFC 5321), and the meaning of its replies for a letter.

use std::time::Instant;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use rustls::ClientConnection;
use smtp_proto::response::parser::ResponseReceiver;
use smtp_proto::{AUTH_LOGIN, AUTH_PLAIN, EhloResponse, Error};

use super::{Mailbox, Wire};
use crate::Undelivered;

const REPLY_BYTES_MAX: usize = 16 * 1024;

pub struct Session {
    wire: Wire,
    /// The number of mails accepted so far.
    pub mails: u32,
}

impl Session {
    pub fn begin(wire: Wire) -> Result<Self, Undelivered> {
        let mut session = Self { wire, mails: 0 };
        session.reply()?.require(220, "greeting")?;
        Ok(session)
    }

    pub fn hello(&mut self, domain: &str) -> Result<EhloResponse<String>, Undelivered> {
        let reply = self.say(&format!("EHLO {domain}"))?;
        reply.require(250, "EHLO")?;
        EhloResponse::parse(&mut reply.bytes.iter())
            .map_err(|_| Undelivered::later(reply.describe("EHLO")))
    }

    pub fn start_tls(&mut self, tls: ClientConnection) -> Result<(), Undelivered> {
        self.say("STARTTLS")?.require(220, "STARTTLS")?;
        self.wire.encrypt(tls);
        Ok(())
    }

    pub fn log_in(
        &mut self,
        mechanisms: u64,
        user: &str,
        password: &str,
    ) -> Result<(), Undelivered> {
        let last = if mechanisms & AUTH_PLAIN != 0 {
            format!(
                "AUTH PLAIN {}",
                STANDARD.encode(format!("\0{user}\0{password}"))
            )
        } else if mechanisms & AUTH_LOGIN != 0 {
            self.say("AUTH LOGIN")?.require(334, "login")?;
            self.say(&STANDARD.encode(user))?.require(334, "login")?;
            STANDARD.encode(password)
        } else {
            return Err(Undelivered::later(
                "the mail server offers neither AUTH PLAIN nor AUTH LOGIN",
            ));
        };
        self.say(&last)?.require(235, "login")
    }

    /// Checks that a resting session still works.
    pub fn reset(&mut self, deadline: Instant) -> Result<(), Undelivered> {
        self.wire.set_deadline(deadline);
        self.say("RSET")?.require(250, "RSET")
    }

    pub fn send(&mut self, from: &Mailbox, to: &Mailbox, mail: &str) -> Result<(), Undelivered> {
        self.say(&format!("MAIL FROM:<{}>", from.address()))?
            .require(250, "sender")?;
        self.say(&format!("RCPT TO:<{}>", to.address()))?
            .verdict("recipient")?;
        self.say("DATA")?.require(354, "DATA")?;
        let mut content = String::with_capacity(mail.len() + 8);
        for line in mail.lines() {
            // A leading dot is doubled, so that no text can end the mail.
            content.extend([if line.starts_with('.') { "." } else { "" }, line, "\r\n"]);
        }
        self.say(&(content + "."))?.verdict("message")?;
        self.mails += 1;
        Ok(())
    }

    pub fn quit(mut self) {
        // The mails are accepted, so a failure here changes nothing.
        let _ = self.say("QUIT");
    }

    fn say(&mut self, line: &str) -> Result<Reply, Undelivered> {
        self.wire
            .send(format!("{line}\r\n").as_bytes())
            .map_err(Undelivered::later)?;
        self.reply()
    }

    /// Reads one reply. No buffer outlives it, so no plain bytes can cross into TLS.
    fn reply(&mut self) -> Result<Reply, Undelivered> {
        let mut parser = ResponseReceiver::default();
        let mut bytes = Vec::new();
        let mut buffer = [0; 1024];
        while bytes.len() < REPLY_BYTES_MAX {
            let count = self.wire.receive(&mut buffer).map_err(Undelivered::later)?;
            if count == 0 {
                return Err(Undelivered::later("the mail server closed the connection"));
            }
            bytes.extend_from_slice(&buffer[..count]);
            match parser.parse(&mut buffer[..count].iter()) {
                Ok(reply) => {
                    return Ok(Reply {
                        code: reply.code,
                        bytes,
                    });
                }
                Err(Error::NeedsMoreData { .. }) => {}
                Err(_) => break,
            }
        }
        Err(Undelivered::later(
            "the mail server's reply is malformed or too long",
        ))
    }
}

struct Reply {
    code: u16,
    bytes: Vec<u8>,
}

impl Reply {
    /// Judges a step that is the same for all letters.
    fn require(&self, code: u16, step: &str) -> Result<(), Undelivered> {
        if self.code == code {
            Ok(())
        } else {
            Err(Undelivered::later(self.describe(step)))
        }
    }

    /// Judges a step that concerns this letter. The codes 53x are about the login.
    fn verdict(&self, step: &str) -> Result<(), Undelivered> {
        match self.code {
            250..=252 => Ok(()),
            500..=529 | 540..=599 => Err(Undelivered::refused(&self.describe(step))),
            _ => Err(Undelivered::later(self.describe(step))),
        }
    }

    fn describe(&self, step: &str) -> String {
        format!("SMTP {step}: {}", String::from_utf8_lossy(&self.bytes))
    }
}
