//! A mock SMTP server.
//!
//! A login is optional, but must be correct. The server defers `typo@buyer.example`, rejects `gone@buyer.example`, and
//! accepts every other recipient.

use std::io::{self, BufRead as _, BufReader, Write as _};
use std::net::TcpStream;
use std::sync::{Arc, Mutex};

use serde_json::{Value, json};

use crate::{Server, listen};

pub const PASSWORD: &str = "correct horse";
/// The username `box` with `PASSWORD`.
const LOGIN: &str = "AUTH PLAIN AGJveABjb3JyZWN0IGhvcnNl";
/// The same username with the access token `token`.
const OAUTH_LOGIN: &str = "AUTH XOAUTH2 dXNlcj1ib3gBYXV0aD1CZWFyZXIgdG9rZW4BAQ==";

pub struct Email {
    pub recipient: String,
    /// The headers and the body, still encoded.
    pub text: String,
}

pub struct Smtp {
    pub port: u16,
    inbox: Arc<Mutex<Vec<Email>>>,
}

impl Smtp {
    /// Starts a server that runs until the process ends.
    pub fn start() -> Smtp {
        let inbox = Arc::new(Mutex::new(Vec::new()));
        let shared = Arc::clone(&inbox);
        let server =
            Server::start(listen(), move |stream| run_session(stream, |email| shared.lock().unwrap().push(email)));
        let port = server.detach().port();
        Smtp { port, inbox }
    }

    /// Returns the text of each accepted email.
    pub fn received(&self) -> Vec<String> {
        let inbox = self.inbox.lock().unwrap();
        inbox.iter().map(|email| email.text.clone()).collect()
    }

    /// Removes and returns the accepted emails.
    pub fn take(&self) -> Vec<Email> {
        std::mem::take(&mut *self.inbox.lock().unwrap())
    }

    /// Returns the body of `PUT /v1/mail-server` for this server.
    pub fn settings(&self) -> Value {
        json!({ "host": "127.0.0.1", "port": self.port, "security": "none", "username": "box", "password": PASSWORD, "sender": "box@opera.example" })
    }

    pub fn has_email_to(&self, address: &str) -> bool {
        self.received().iter().any(|text| text.contains(address))
    }
}

/// Serves one connection, and passes each accepted email to `deliver`.
pub fn run_session(mut stream: &TcpStream, deliver: impl Fn(Email)) -> io::Result<()> {
    let mut lines = BufReader::new(stream).lines().map_while(Result::ok);
    let mut recipient = String::new();
    stream.write_all(b"220 mock\r\n")?;
    while let Some(line) = lines.next() {
        let reply = match line.get(..4) {
            Some("EHLO") => "250-mock\r\n250 AUTH PLAIN XOAUTH2",
            Some("AUTH") if line == LOGIN || line == OAUTH_LOGIN => "235 ok",
            Some("AUTH") => "535 wrong password",
            Some("RCPT") => match line.split(['<', '>']).nth(1).unwrap_or_default() {
                "typo@buyer.example" => "450 4.1.2 <typo@buyer.example>: Domain not found",
                "gone@buyer.example" => "550 5.1.1 <gone@buyer.example>: User unknown",
                address => {
                    recipient = address.to_owned();
                    "250 ok"
                }
            },
            Some("DATA") => {
                stream.write_all(b"354 go on\r\n")?;
                let mut message = Vec::new();
                loop {
                    match lines.next() {
                        Some(line) if line == "." => break,
                        Some(line) => message.push(line),
                        // A message without its final dot was cancelled.
                        None => return Ok(()),
                    }
                }
                let (recipient, text) = (recipient.clone(), message.join("\r\n"));
                deliver(Email { recipient, text });
                "250 ok"
            }
            _ => "250 ok",
        };
        stream.write_all(format!("{reply}\r\n").as_bytes())?;
    }
    Ok(())
}
