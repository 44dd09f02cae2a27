//! `onsale try-provider`, with a buyer who pays and a provider that delivers its webhooks.

use std::io::{BufRead as _, BufReader};
use std::process::Stdio;

use super::*;

/// Returns whether the command succeeded, and its error output. `deliver` gets each webhook and the address for it.
fn try_provider(
    stage: &Stage,
    options: &[&str],
    deliver: impl Fn(&str, &Message),
) -> (bool, String) {
    let name = stage.config.name.as_str();
    let mut child = Command::new(ONSALE)
        .args([
            "try-provider",
            name,
            "--currency=CNY",
            "--amount=201",
            "--every-ms=10",
            "--wait-s=90",
        ])
        .args(options)
        .arg("--config")
        .arg(config_file(stage))
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let mut url = String::new();
    for line in BufReader::new(child.stdout.take().unwrap()).lines() {
        let line = line.unwrap();
        if let Some((_, address)) = line.split_once(" for webhooks at ") {
            url = address.into();
        } else if let Some(address) = line.strip_prefix("Pay 2.01 CNY in a browser: ") {
            let page = match address.strip_prefix("file://") {
                Some(file) => next(&Reply::text(200, std::fs::read(file).unwrap())).unwrap(),
                None => Begun::Address(address.into()),
            };
            stage.server.books().news.clear();
            assert!(stage.pay(&page));
            deliver(&url, &stage.news());
        }
    }
    let output = child.wait_with_output().unwrap();
    let refunds = Vec::from_iter(stage.server.books().refunds.iter().map(|it| it.amount));
    assert_eq!(refunds, [100, 101], "{name}: {output:?}");
    (
        output.status.success(),
        String::from_utf8(output.stderr).unwrap(),
    )
}

#[test]
fn each_real_provider_pays_refunds_and_delivers_a_webhook() {
    for name in &NAMES[1..] {
        let deliver = |url: &str, news: &Message| drop(browser::send("POST", url, news));
        assert_eq!(
            try_provider(&Stage::new(name), &["--listen=127.0.0.1:0"], deliver),
            (true, String::new()),
            "{name}"
        );
    }
}

#[test]
fn rejected_webhook_fails_after_the_money_is_back() {
    let (passed, said) = try_provider(
        &Stage::new("stripe"),
        &["--listen=127.0.0.1:0"],
        |url, news| {
            browser::send(
                "POST",
                url,
                &Message {
                    body: b"{}".into(),
                    ..news.clone()
                },
            );
        },
    );
    assert!(!passed && said.contains("webhook was rejected"), "{said}");
}

#[test]
fn missing_webhook_is_a_warning_if_no_receiver_is_named() {
    let (passed, said) = try_provider(&Stage::new("stripe"), &[], |_, _| {});
    assert!(
        passed && said.contains("warning: no webhook arrived"),
        "{said}"
    );
}

#[test]
fn running_node_receives_the_webhook_and_keeps_no_money() {
    let house = House::open();
    let stage = &house.stages["stripe"];
    let (passed, said) = try_provider(stage, &["--node", &house.url()], |url, news| {
        browser::send("POST", &format!("{url}/payments/stripe/news"), news);
    });
    assert!(passed, "{said}");
    let unknown: Value =
        serde_json::from_str(&house.run(stage, "ctl --json payments list")).unwrap();
    assert_eq!(unknown["unmatched"], 0);
}
