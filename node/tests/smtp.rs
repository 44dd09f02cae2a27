//! A mock SMTP server on loopback.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

use serde_json::{Value, json};

pub const PASSWORD: &str = "correct horse";
/// The username `box` with `PASSWORD`.
const LOGIN: &str = "AUTH PLAIN AGJveABjb3JyZWN0IGhvcnNl";

/// An SMTP server that accepts every message, and refuses any login but `LOGIN`.
pub struct Smtp {
    pub port: u16,
    messages: Arc<Mutex<Vec<String>>>,
}

impl Smtp {
    pub fn start() -> Smtp {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let smtp = Smtp {
            port: listener.local_addr().unwrap().port(),
            messages: Arc::default(),
        };
        let messages = Arc::clone(&smtp.messages);
        std::thread::spawn(move || {
            for stream in listener.incoming().map_while(Result::ok) {
                let messages = Arc::clone(&messages);
                std::thread::spawn(move || converse(&stream, &messages));
            }
        });
        smtp
    }

    /// Returns the messages with their headers, still encoded.
    pub fn received(&self) -> Vec<String> {
        self.messages.lock().unwrap().clone()
    }

    pub fn settings(&self) -> Value {
        json!({ "host": "127.0.0.1", "port": self.port, "security": "none", "username": "box", "password": PASSWORD, "sender": "box@opera.example" })
    }

    pub fn has_email_to(&self, address: &str) -> bool {
        self.received()
            .iter()
            .any(|message| message.contains(address))
    }
}

fn converse(mut stream: &TcpStream, messages: &Mutex<Vec<String>>) -> std::io::Result<()> {
    let mut lines = BufReader::new(stream).lines().map_while(Result::ok);
    stream.write_all(b"220 mock\r\n")?;
    while let Some(line) = lines.next() {
        let reply = match line.get(..4) {
            Some("EHLO") => "250-mock\r\n250 AUTH PLAIN\r\n",
            Some("AUTH") if line == LOGIN => "235 ok\r\n",
            Some("AUTH") => "535 wrong password\r\n",
            Some("DATA") => {
                stream.write_all(b"354 go on\r\n")?;
                let message = Vec::from_iter(lines.by_ref().take_while(|line| line != "."));
                messages.lock().unwrap().push(message.join("\r\n"));
                "250 ok\r\n"
            }
            _ => "250 ok\r\n",
        };
        stream.write_all(reply.as_bytes())?;
    }
    Ok(())
}
