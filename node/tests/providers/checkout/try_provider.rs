//! Tests `onsale try-provider` with a buyer who pays and a mock provider that delivers webhooks.

use std::io::{BufRead as _, BufReader};
use std::process::Stdio;

use super::*;

/// Returns whether the command succeeded, and its error output. `deliver` gets each webhook and the address for it.
fn try_provider(env: &TestEnv, options: &[&str], deliver: impl Fn(&str, &Message)) -> (bool, String) {
    let name = env.config.name.as_str();
    let mut child = Command::new(ONSALE)
        .args(["try-provider", name, "--currency=CNY", "--amount=201", "--every-ms=10", "--wait-s=90"])
        .args(options)
        .arg("--config")
        .arg(write_config(env))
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
                Some(file) => next_step(&Reply::text(200, std::fs::read(file).unwrap())).unwrap(),
                None => NextAction::Address(address.into()),
            };
            env.server.store().webhooks.clear();
            assert!(env.pay(&page));
            deliver(&url, &env.webhook());
        }
    }
    let output = child.wait_with_output().unwrap();
    let refunds = Vec::from_iter(env.server.store().refunds.iter().map(|it| it.amount));
    assert_eq!(refunds, [100, 101], "{name}: {output:?}");
    (output.status.success(), String::from_utf8(output.stderr).unwrap())
}

#[test]
fn each_real_provider_pays_refunds_and_delivers_a_webhook() {
    // Skip the first name, which is the sandbox.
    for name in &NAMES[1..] {
        let deliver = |url: &str, webhook: &Message| drop(browser::send("POST", url, webhook));
        assert_eq!(
            try_provider(&TestEnv::new(name), &["--listen=127.0.0.1:0"], deliver),
            (true, String::new()),
            "{name}"
        );
    }
}

#[test]
fn rejected_webhook_fails_after_the_money_is_back() {
    let tamper = |url: &str, webhook: &Message| {
        let mut forged = webhook.clone();
        forged.body = b"{}".into();
        browser::send("POST", url, &forged);
    };
    let (passed, stderr) = try_provider(&TestEnv::new("stripe"), &["--listen=127.0.0.1:0"], tamper);
    assert!(!passed && stderr.contains("webhook was rejected"), "{stderr}");
}

#[test]
fn missing_webhook_is_a_warning_if_no_receiver_is_named() {
    let (passed, stderr) = try_provider(&TestEnv::new("stripe"), &[], |_, _| {});
    assert!(passed && stderr.contains("warning: no webhook arrived"), "{stderr}");
}

#[test]
fn running_node_receives_the_webhook_and_keeps_no_money() {
    let node = TestNode::open();
    let env = &node.envs["stripe"];
    let (passed, stderr) = try_provider(env, &["--node", &node.url()], |url, webhook| {
        browser::send("POST", &format!("{url}/payments/stripe/news"), webhook);
    });
    assert!(passed, "{stderr}");
    let list: Value = serde_json::from_str(&node.run(env, "ctl --json payments list")).unwrap();
    assert_eq!(list["unmatched"], 0);
}
