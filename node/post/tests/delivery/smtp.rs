//! Mails against servers that follow a script.

use std::io::{self, Read, Write};
use std::sync::mpsc;

use post::{About, Carries, DestinationConfig};

use crate::server::{Identity, endless, read_until, serve};
use crate::{assert_fails, letter, open};

/// The replies to the connection, EHLO, login, sender, recipient, DATA and the message.
const SCRIPT: [&str; 7] = [
    "220 hi",
    "250-hi\r\n250 AUTH PLAIN",
    "235 ok",
    "250 ok",
    "250 ok",
    "354 go",
    "250 ok",
];

pub fn relay(port: u16) -> DestinationConfig {
    DestinationConfig {
        carries: Carries::Mail,
        to: format!("smtp://127.0.0.1:{port}"),
        from: "Shop <shop@shop.example>".into(),
        user: "shop".into(),
        secret: "password".into(),
        ..Default::default()
    }
}

/// Sends the replies in turn and returns the caller's words between them.
fn play(stream: &mut (impl Read + Write), replies: &[&str]) -> io::Result<String> {
    let mut heard = String::new();
    write!(stream, "{}\r\n", replies[0])?;
    for pair in replies.windows(2) {
        let end = if pair[0] == "354 go" {
            "\r\n.\r\n"
        } else {
            "\r\n"
        };
        heard += &read_until(stream, end)?;
        write!(stream, "{}\r\n", pair[1])?;
    }
    Ok(heard)
}

fn scripted(replies: Vec<&'static str>) -> (DestinationConfig, mpsc::Receiver<String>) {
    let (sender, heard) = mpsc::channel();
    let port = serve(move |mut stream| {
        stream.set_nodelay(true)?;
        sender
            .send(play(&mut stream, &replies)?)
            .map_err(io::Error::other)
    });
    (relay(port), heard)
}

#[test]
fn attempts_share_a_session_and_a_message_id() {
    let (config, heard) = scripted([&SCRIPT[..], &["250 reset"], &SCRIPT[3..]].concat());
    let adapter = open(config);
    adapter.deliver(&letter()).unwrap();
    adapter.deliver(&letter()).unwrap();
    let heard = heard.recv().unwrap();
    for part in [
        "Message-ID: <order-7@shop.example>",
        "Subject: Your tickets: Aida",
        "ticket-1.svg",
    ] {
        assert_eq!(heard.matches(part).count(), 2, "{heard}");
    }
}

#[test]
fn typed_text_stays_text() {
    let (config, heard) = scripted(SCRIPT.into());
    let adapter = open(config);
    let mut letter = letter();
    let notice = letter.notice.as_mut().unwrap();
    notice.name = "Ada\r\nBcc: eve@buyer.example".into();
    notice.event = ".\r\nBcc: =?utf-8?q?x?=".into();
    notice.about = About::Moved {
        to: "May".into(),
        answer_until: String::new(),
    };
    adapter.deliver(&letter).unwrap();
    let heard = heard.recv().unwrap();
    assert!(
        !heard.contains("\nBcc") && heard.contains("\r\n..  Bcc"),
        "{heard}"
    );
    for to in ["", "a@b.example>\r\nRSET", "a@b.example,c@b.example"] {
        letter.notice.as_mut().unwrap().to = to.into();
        assert_fails(adapter.deliver(&letter), "refused", "recipient");
    }
}

#[test]
fn only_a_final_no_to_recipient_or_message_refuses_the_letter() {
    for (step, reply, kind) in [
        (0, "554 no", "postponed"),
        (2, "535 no", "postponed"),
        (3, "550 no", "postponed"),
        (4, "451 no", "postponed"),
        (4, "530 no", "postponed"),
        (4, "550 no", "refused"),
        (6, "552 no", "refused"),
    ] {
        let (config, _) = scripted([&SCRIPT[..step], &[reply]].concat());
        assert_fails(open(config).deliver(&letter()), kind, reply);
    }
}

#[test]
fn a_slow_or_endless_server_gets_the_letter_later() {
    let slow = open(DestinationConfig {
        timeout_ms: 200,
        ..relay(endless("220 ", "x".into()))
    });
    assert_fails(slow.deliver(&letter()), "postponed", "timed out");
    let wordy = open(relay(endless("", "220-x\r\n".repeat(1000))));
    assert_fails(wordy.deliver(&letter()), "postponed", "too long");
}

#[test]
fn both_kinds_of_tls_check_the_name() {
    for scheme in ["smtps", "smtp"] {
        for host in ["localhost", "other.example"] {
            let identity = Identity::new(host);
            let authority = identity.authority();
            let port = serve(move |mut stream| {
                if scheme == "smtps" {
                    return play(&mut identity.wrap(stream), &SCRIPT).map(drop);
                }
                play(&mut stream, &["220 hi", "250-hi\r\n250 STARTTLS", "220 go"])?;
                let mut encrypted = identity.wrap(stream);
                read_until(&mut encrypted, "\r\n")?;
                play(&mut encrypted, &SCRIPT[1..]).map(drop)
            });
            let outcome = open(DestinationConfig {
                to: format!("{scheme}://localhost:{port}"),
                authority,
                ..relay(port)
            })
            .deliver(&letter());
            if host == "localhost" {
                outcome.unwrap();
            } else {
                assert_fails(outcome, "postponed", "certificate");
            }
        }
    }
}

#[test]
fn required_starttls_has_no_fallback() {
    let (mut config, _) = scripted(vec![SCRIPT[0], SCRIPT[1], "502 no"]);
    config.to = config.to.replace("127.0.0.1", "localhost");
    assert_fails(open(config).deliver(&letter()), "postponed", "STARTTLS");
}
