//! Tests email delivery against scripted SMTP servers.
//!
//! A failed message is *refused* (never retried), *deferred* (retried on its own) or *postponed* (its whole destination
//! pauses).

use std::io::{self, Read, Write};
use std::net::TcpListener;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc;
use std::time::{Duration, Instant};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use onsale_mocks::http::{Request, respond_with};
use onsale_post::{Config, DestinationConfig, NoticeKind, OAuthConfig, PayloadKind};

use crate::server::{Identity, endless, read_until, serve};
use crate::{assert_fails, message, open};

/// The replies to the connection, EHLO, login, sender, recipient, DATA and the message.
const SCRIPT: [&str; 7] = ["220 hi", "250-hi\r\n250 AUTH PLAIN", "235 ok", "250 ok", "250 ok", "354 go", "250 ok"];

pub fn relay(port: u16) -> DestinationConfig {
    DestinationConfig {
        carries: PayloadKind::Email,
        to: format!("smtp://127.0.0.1:{port}"),
        from: "Shop <shop@shop.example>".into(),
        user: "shop".into(),
        secret: "password".into(),
        ..Default::default()
    }
}

/// Sends the replies in order, and returns everything that the client sent in between.
fn play(stream: &mut (impl Read + Write), replies: &[&str]) -> io::Result<String> {
    let mut transcript = String::new();
    write!(stream, "{}\r\n", replies[0])?;
    for pair in replies.windows(2) {
        let end = if pair[0] == "354 go" { "\r\n.\r\n" } else { "\r\n" };
        transcript += &read_until(stream, end)?;
        write!(stream, "{}\r\n", pair[1])?;
    }
    Ok(transcript)
}

fn scripted(replies: Vec<&'static str>) -> (DestinationConfig, mpsc::Receiver<String>) {
    scripted_connections(vec![replies])
}

/// Accepts one connection for each script, and closes it at the script's end.
fn scripted_connections(scripts: Vec<Vec<&'static str>>) -> (DestinationConfig, mpsc::Receiver<String>) {
    let (sender, transcript) = mpsc::channel();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let config = relay(listener.local_addr().unwrap().port());
    std::thread::spawn(move || -> io::Result<()> {
        for replies in scripts {
            let mut stream = listener.accept()?.0;
            stream.set_nodelay(true)?;
            sender.send(play(&mut stream, &replies)?).map_err(io::Error::other)?;
        }
        Ok(())
    });
    (config, transcript)
}

#[test]
fn attempts_share_a_session_and_a_message_id() {
    // The second message skips the greeting and the login, and starts at the sender.
    let (config, transcript) = scripted([&SCRIPT[..], &SCRIPT[3..]].concat());
    let adapter = open(config);
    adapter.deliver(&message()).unwrap();
    adapter.deliver(&message()).unwrap();
    let transcript = transcript.recv().unwrap();
    for part in ["Message-ID: <order-7@shop.example>", "Subject: Your tickets: Aida", "multipart/alternative"] {
        assert_eq!(transcript.matches(part).count(), 2, "{transcript}");
    }
}

/// Answers only once it has `DATA`, with the given replies, and then refuses nothing. Reports what followed `DATA`.
fn pipelining(replies: &'static str) -> (DestinationConfig, mpsc::Receiver<String>) {
    let (sender, rest) = mpsc::channel();
    let port = serve(move |mut stream| {
        play(&mut stream, &["220 hi", "250-hi\r\n250-pipelining\r\n250 AUTH PLAIN", "235 ok"])?;
        read_until(&mut stream, "DATA\r\n")?;
        write!(stream, "{replies}\r\n250 ok\r\n221 bye\r\n")?;
        let mut text = String::new();
        let _reset = stream.read_to_string(&mut text);
        sender.send(text).map_err(io::Error::other)
    });
    (relay(port), rest)
}

#[test]
fn pipelined_message_takes_two_round_trips_and_can_be_cancelled_between_them() {
    const ACCEPTED: &str = "250 ok\r\n250 ok\r\n354 go";
    let (config, rest) = pipelining(ACCEPTED);
    open(config).deliver(&message()).unwrap();
    assert!(rest.recv().unwrap().ends_with("\r\n.\r\n"));

    let (config, rest) = pipelining(ACCEPTED);
    let cancel = || Err(onsale_post::DeliveryError::Refused("cancelled".into()));
    assert_fails(open(config).deliver_when(&message(), &[], &cancel), "refused", "cancelled");
    assert_eq!(rest.recv().unwrap(), "");
}

#[test]
fn first_refusal_in_a_pipeline_decides() {
    for (replies, kind, cause, expected) in [
        ("550 no\r\n503 no\r\n503 no", "postponed", "sender: 550", "QUIT\r\n"),
        ("250 ok\r\n450 no\r\n554 no", "deferred", "recipient: 450", "QUIT\r\n"),
        ("250 ok\r\n550 5.1.1 no\r\n354 go", "deferred", "recipient: 550", ""),
    ] {
        let (config, rest) = pipelining(replies);
        assert_fails(open(config).deliver(&message()), kind, cause);
        assert_eq!(rest.recv().unwrap(), expected);
    }
}

#[test]
fn login_mechanism_is_used_without_plain() {
    let start = ["220 hi", "250-hi\r\n250 AUTH GSSAPI LOGIN", "334 VXNlcm5hbWU6", "334 UGFzc3dvcmQ6"];
    let (config, transcript) = scripted([&start[..], &SCRIPT[2..]].concat());
    open(config).deliver(&message()).unwrap();
    assert!(transcript.recv().unwrap().contains("AUTH LOGIN\r\nc2hvcA==\r\ncGFzc3dvcmQ=\r\nMAIL"));
}

#[test]
fn plain_text_after_starttls_is_not_trusted() {
    let (config, _transcript) = scripted(vec!["220 hi", "250-hi\r\n250 STARTTLS", "220 go\r\n250 AUTH PLAIN"]);
    assert_fails(open(config).deliver(&message()), "postponed", "unexpected data");
}

#[test]
fn user_input_cannot_inject_headers_or_commands() {
    let (config, transcript) = scripted(SCRIPT.into());
    let adapter = open(config);
    let mut message = message();
    let notice = message.notice.as_mut().unwrap();
    notice.name = "Ada\r\nBcc: eve@buyer.example".into();
    notice.event = ".\r\nBcc: =?utf-8?q?x?=".into();
    notice.about = NoticeKind::Moved { to: "May".into(), answer_until: String::new() };
    adapter.deliver(&message).unwrap();
    let transcript = transcript.recv().unwrap();
    assert!(!transcript.contains("\nBcc") && transcript.contains("\r\n..  Bcc"), "{transcript}");
    for to in ["", "a@b.example>\r\nRSET", "a@b.example,c@b.example"] {
        message.notice.as_mut().unwrap().to = to.into();
        assert_fails(adapter.deliver(&message), "refused", "recipient");
    }
}

#[test]
fn single_refusal_is_not_final() {
    // `step` is the index of the reply in `SCRIPT` that the error replaces.
    for (step, reply, kind) in [
        (0, "554 no", "postponed"),
        (2, "535 no", "postponed"),
        (3, "550 no", "postponed"),
        (4, "451 no", "deferred"),
        (6, "451 no", "deferred"),
        (6, "550 5.4.5 no", "postponed"),
        (4, "530 no", "postponed"),
        (4, "550 no", "deferred"),
        (6, "554 5.2.2 mailbox full", "deferred"),
    ] {
        let (config, _) = scripted([&SCRIPT[..step], &[reply]].concat());
        assert_fails(open(config).deliver(&message()), kind, reply);
    }
}

#[test]
fn unknown_address_is_final_only_if_the_server_takes_another() {
    const UNKNOWN: &str = "550 5.1.1 unknown";
    for (other, kind) in [("250 ok", "refused"), (UNKNOWN, "deferred")] {
        let (config, transcript) = scripted([&SCRIPT[..], &["250 ok", UNKNOWN, other, "221 bye"]].concat());
        let adapter = open(config);
        adapter.deliver(&message()).unwrap();
        assert_fails(adapter.deliver(&message()), kind, UNKNOWN);
        assert!(transcript.recv().unwrap().ends_with("RCPT TO:<shop@shop.example>\r\nQUIT\r\n"));
    }
}

#[test]
fn slow_acceptance_is_awaited_unless_somebody_is_waiting() {
    let server = onsale_mocks::Server::start(onsale_mocks::listen(), |stream| {
        onsale_mocks::smtp::run_session(stream, |_| std::thread::sleep(Duration::from_secs(3)))
    });
    let adapter = open(DestinationConfig {
        user: String::new(),
        secret: String::new(),
        timeout_ms: Some(1_500),
        ..relay(server.address.port())
    });
    adapter.deliver(&message()).unwrap();
    let error = adapter.deliver_by(&message(), Instant::now() + Duration::from_millis(1_500)).unwrap_err();
    assert!(error.is_unconfirmed(), "{error}");
}

#[test]
fn objection_to_parallel_messages_fails_none_of_them() {
    // The first two messages are refused once both have arrived.
    let (connections, both) = (AtomicUsize::new(0), std::sync::Barrier::new(2));
    let server = onsale_mocks::Server::start(onsale_mocks::listen(), move |mut stream| {
        if connections.fetch_add(1, Ordering::SeqCst) >= 2 {
            return play(&mut stream, &SCRIPT).map(drop);
        }
        play(&mut stream, &SCRIPT[..6])?;
        read_until(&mut stream, "\r\n.\r\n")?;
        both.wait();
        play(&mut stream, &["432 4.3.2 too many", "221 bye"]).map(drop)
    });
    let adapter = open(relay(server.address.port()));
    std::thread::scope(|scope| {
        for _ in 0..2 {
            scope.spawn(|| adapter.deliver(&message()).unwrap());
        }
    });
}

#[test]
fn slow_or_endless_server_postpones_the_message() {
    let slow = open(DestinationConfig { timeout_ms: Some(200), ..relay(endless("220 ", "x".into())) });
    assert_fails(slow.deliver(&message()), "postponed", "timed out");
    let wordy = open(relay(endless("", "220-x\r\n".repeat(1000))));
    assert_fails(wordy.deliver(&message()), "postponed", "too large");
}

#[test]
fn both_kinds_of_tls_check_the_name() {
    for scheme in ["smtps", "smtp"] {
        for host in ["localhost", "other.example"] {
            let identity = Identity::new(host);
            let ca_cert = identity.ca_cert();
            let port = serve(move |mut stream| {
                if scheme == "smtps" {
                    return play(&mut identity.wrap(stream), &SCRIPT).map(drop);
                }
                play(&mut stream, &["220 hi", "250-hi\r\n250 STARTTLS", "220 go"])?;
                let mut encrypted = identity.wrap(stream);
                read_until(&mut encrypted, "\r\n")?;
                play(&mut encrypted, &SCRIPT[1..]).map(drop)
            });
            let outcome =
                open(DestinationConfig { to: format!("{scheme}://localhost:{port}"), ca_cert, ..relay(port) })
                    .deliver(&message());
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
    assert_fails(open(config).deliver(&message()), "postponed", "STARTTLS");
}

#[test]
fn closed_or_exhausted_connection_is_replaced() {
    let exhausted = [&SCRIPT[..], &["421 too many messages"]].concat();
    let (config, _transcript) = scripted_connections(vec![SCRIPT.into(), exhausted, SCRIPT.into()]);
    let adapter = open(config);
    for _ in 0..3 {
        adapter.deliver(&message()).unwrap();
    }
}

#[test]
fn international_email_is_ascii_with_nested_parts() {
    let (mut config, transcript) = scripted(SCRIPT.into());
    config.from = "Bühne <karten@bücher.example>".into();
    let mut message = message();
    let notice = message.notice.as_mut().unwrap();
    (notice.name, notice.to) = ("王小明".into(), "anna@Müller.example".into());
    notice.details.pdf = b"%PDF-\xff".to_vec();
    let ticket = onsale_post::NoticeTicket { code: "CODE".into(), png: b"\x89PNG".to_vec(), ..Default::default() };
    notice.about = NoticeKind::Tickets { tickets: vec![ticket] };
    open(config).deliver(&message).unwrap();
    let transcript = transcript.recv().unwrap();
    assert!(transcript.is_ascii() && transcript.lines().all(|line| line.len() <= 998));
    let mut rest = transcript.as_str();
    for part in [
        "MAIL FROM:<karten@xn--bcher-kva.example>",
        "RCPT TO:<anna@xn--mller-kva.example>",
        "multipart/mixed",
        "multipart/alternative",
        "text/plain",
        "multipart/related",
        "Content-Type: text/html",
        "image/png",
        "Content-ID: <",
        "application/pdf",
    ] {
        rest = rest.split_once(part).unwrap_or_else(|| panic!("{part}: {transcript}")).1;
    }
}

#[test]
fn non_ascii_local_part_needs_smtputf8() {
    let mut message = message();
    message.notice.as_mut().unwrap().to = "小明@buyer.example".into();
    let (config, _transcript) = scripted(SCRIPT.into());
    assert_fails(open(config).deliver(&message), "refused", "SMTPUTF8");
    let mut script = SCRIPT;
    script[1] = "250-hi\r\n250-SMTPUTF8\r\n250 AUTH PLAIN";
    let (config, transcript) = scripted(script.into());
    open(config).deliver(&message).unwrap();
    let commands = transcript.recv().unwrap();
    assert!(commands.contains(" SMTPUTF8 BODY=8BITMIME\r\nRCPT TO:<小明@buyer.example>"));
}

/// Answers token requests with the given bodies, and reports their forms.
fn token_endpoint(bodies: &'static [&str]) -> (OAuthConfig, mpsc::Receiver<String>) {
    let (sender, forms) = mpsc::channel();
    let port = serve(move |stream| {
        for body in bodies {
            let form = Request::read(&stream)?.text().to_owned();
            assert!(form.contains("client_secret=hush"), "{form}");
            sender.send(form).map_err(io::Error::other)?;
            respond_with(&stream, "200 OK", body)?;
        }
        Ok(())
    });
    let config = OAuthConfig {
        token_url: format!("http://127.0.0.1:{port}/token"),
        client_id: "onsale".into(),
        client_secret: "hush".into(),
        ..Default::default()
    };
    (config, forms)
}

fn with_oauth(config: DestinationConfig, oauth: OAuthConfig) -> DestinationConfig {
    DestinationConfig { secret: String::new(), oauth: Some(oauth), ..config }
}

fn oauth_script(rest: &[&'static str]) -> Vec<&'static str> {
    [&["220 hi", "250-hi\r\n250 AUTH PLAIN XOAUTH2"][..], rest].concat()
}

#[track_caller]
fn assert_logged_in(transcript: &mpsc::Receiver<String>, token: &str) {
    let login = STANDARD.encode(format!("user=shop\x01auth=Bearer {token}\x01\x01"));
    let command = format!("AUTH XOAUTH2 {login}\r\n");
    assert!(transcript.recv().unwrap().contains(&command), "{token}");
}

#[test]
fn access_token_is_reused_until_it_expires_or_is_rejected() {
    let (mut oauth, forms) = token_endpoint(&[
        r#"{"access_token": "a", "expires_in": 0, "refresh_token": "second"}"#,
        r#"{"access_token": "b", "expires_in": "3599"}"#,
        r#"{"access_token": "c"}"#,
    ]);
    oauth.refresh_token = "first".into();
    // Token `a` expires at once. `b` works on the second connection and is revoked on the third, so the fourth uses
    // `c`.
    let mut scripts = vec![oauth_script(&SCRIPT[2..]); 4];
    scripts[2] = oauth_script(&["334 e30=", "535 revoked"]);
    let (config, transcript) = scripted_connections(scripts);
    let adapter = open(with_oauth(config, oauth));
    adapter.deliver(&message()).unwrap();
    adapter.deliver(&message()).unwrap();
    assert_fails(adapter.deliver(&message()), "postponed", "535 revoked");
    adapter.deliver(&message()).unwrap();
    for token in ["a", "b", "b", "c"] {
        assert_logged_in(&transcript, token);
    }
    for token in ["first", "second", "second"] {
        let start = format!("grant_type=refresh_token&refresh_token={token}&");
        assert!(forms.recv().unwrap().starts_with(&start));
    }
}

#[test]
fn renewed_refresh_token_survives_a_restart() {
    let directory = tempfile::tempdir().unwrap();
    let (listener, (sender, forms)) = (TcpListener::bind("127.0.0.1:0").unwrap(), mpsc::channel());
    let mut oauth = OAuthConfig {
        token_url: format!("http://{}/token", listener.local_addr().unwrap()),
        client_id: "onsale".into(),
        store_dir: Some(directory.path().into()),
        ..Default::default()
    };
    // Each new adapter makes its own connection.
    std::thread::spawn(move || -> io::Result<()> {
        loop {
            let (stream, _) = listener.accept()?;
            sender.send(Request::read(&stream)?.text().to_owned()).map_err(io::Error::other)?;
            respond_with(&stream, "200 OK", r#"{"access_token": "a", "refresh_token": "renewed"}"#)?;
        }
    });
    let (config, _transcript) = scripted_connections(vec![oauth_script(&SCRIPT[2..]); 3]);
    for (configured, sent) in [("first", "first"), ("first", "renewed"), ("other", "other")] {
        oauth.refresh_token = configured.into();
        open(with_oauth(config.clone(), oauth.clone())).deliver(&message()).unwrap();
        assert!(forms.recv().unwrap().contains(&format!("refresh_token={sent}&")));
    }
    for file in std::fs::read_dir(directory.path()).unwrap() {
        assert!(!String::from_utf8_lossy(&std::fs::read(file.unwrap().path()).unwrap()).contains("renewed"));
    }
}

#[test]
fn rejected_client_credentials_postpone_the_message() {
    let (oauth, forms) = token_endpoint(&[r#"{"error": "invalid_client"}"#]);
    let (config, _transcript) = scripted(oauth_script(&[]));
    let outcome = open(with_oauth(config, oauth)).deliver(&message());
    assert_fails(outcome, "postponed", "invalid_client");
    let form = forms.recv().unwrap();
    assert!(form.starts_with("grant_type=client_credentials&client_id=onsale"));
}

#[test]
fn token_file_is_read_at_each_login() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let oauth = OAuthConfig { token_file: file.path().display().to_string(), ..Default::default() };
    let (config, transcript) = scripted_connections(vec![oauth_script(&SCRIPT[2..]); 2]);
    let adapter = open(with_oauth(config, oauth));
    for token in ["a", "b"] {
        std::fs::write(&file, format!("{token}\n")).unwrap();
        adapter.deliver(&message()).unwrap();
        assert_logged_in(&transcript, token);
    }
}

#[test]
fn private_token_endpoint_must_be_allowed() {
    let (oauth, _) = token_endpoint(&[]);
    let mut destination = with_oauth(scripted(SCRIPT.into()).0, oauth);
    destination.name = "email".into();
    destination.to = destination.to.replace("127.0.0.1", "localhost");
    let config = Config { destinations: vec![destination], ..Default::default() };
    let error = config.check().unwrap_err();
    assert!(error.contains("oauth.token_url: 127.0.0.1 is not a public address"), "{error}");
}
