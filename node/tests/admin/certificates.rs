//! A node with TLS, as those meet it who bring an invitation, a wrong certificate, or news of a payment.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;

use cluster::components::{Net as _, WallClock as _};
use onsale::config::Config;
use onsale_engine::providers::ProviderConfig;
use payments::sandbox::{Ask, PAGE};
use payments::signature::standard::Key;
use tls::making::{Authorities, CALLER_KEY};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tools::load::connect::{MachineClock, Tcp};
use tools::local::{Local, ports};
use tools::sandbox;

use crate::admin::ask::until;
use crate::admin::start;
use crate::support::program::{ONSALE, stdout_of};

struct Secured {
    local: Local,
    folder: tempfile::TempDir,
}

impl Secured {
    fn start(mut base: Config) -> Secured {
        let folder = tempfile::tempdir().expect("a folder");
        base.tls.folder = folder.path().join("certs");
        let secured = Secured {
            local: start(1, base),
            folder,
        };
        secured.operate("upgrade finish");
        secured
    }

    fn path(&self, below: &str) -> PathBuf {
        self.folder.path().join(below)
    }

    fn url(&self) -> String {
        format!("https://{}", self.local.nodes()[0].http_address)
    }

    /// Runs `onsale` beside the certificates; returns what it printed, or what it complained of.
    fn run(&self, words: &str) -> Result<String, String> {
        let mut command = Command::new(ONSALE);
        command
            .current_dir(&self.folder)
            .args(words.split_whitespace())
            .env_remove("ONSALE_KEY");
        command
            .env("ONSALE_URL", self.url())
            .env("ONSALE_AUTHORITY", "certs/nodes.pem");
        stdout_of(&mut command)
    }

    fn operate(&self, words: &str) -> String {
        self.run(&format!("ctl --key {} {words}", self.local.operator_key()))
            .expect("is done")
    }

    fn new_key_id(&self) -> String {
        let key = self.operate("keys add --operator");
        key.split('_').nth(1).expect("has an id").into()
    }

    /// Passes on a call for the holder of a key, as the node whose certificates are in `folder`.
    async fn passed_on_by(&self, folder: &Path, key_id: &str) -> String {
        let (certificate, key) = (folder.join("peer.pem"), folder.join("peer.key"));
        let client = tls::Client::new(
            Arc::new(Tcp),
            &folder.join("nodes.pem"),
            Some((&certificate, &key)),
        );
        let client = client.expect("can be used").for_http_1();
        let mut stream = client
            .dial(&self.local.nodes()[0].http_address)
            .await
            .expect("connects");
        let request = format!("GET /v1/keys HTTP/1.1\r\nhost: a\r\nx-onsale-for: {key_id}\r\n\r\n");
        stream.write_all(request.as_bytes()).await.expect("is sent");
        stream.flush().await.expect("is sent");
        let mut status = [0; 12];
        stream.read_exact(&mut status).await.expect("is answered");
        String::from_utf8_lossy(&status).into_owned()
    }
}

#[tokio::test]
async fn an_invitation_is_taken_once_and_only_members_speak_for_callers() {
    let node = Secured::start(Config::default());
    let invited = node.operate("nodes invite 4");
    let (_, accept) = invited.split_once("onsale ").expect("names the command");
    node.run(&format!("{accept} fourth")).expect("is taken");
    let again = node.run(&format!("{accept} fifth")).expect_err("is spent");
    assert!(again.contains("has already been used"), "{again}");
    let key_id = node.new_key_id();
    assert_eq!(
        node.passed_on_by(&node.path("certs/node-1"), &key_id).await,
        "HTTP/1.1 200"
    );
    assert_eq!(
        node.passed_on_by(&node.path("fourth"), &key_id).await,
        "HTTP/1.1 401"
    );
}

#[test]
fn a_caller_is_told_what_is_wrong_with_a_certificate_and_what_helps() {
    let node = Secured::start(Config::default());
    let key_id = node.new_key_id();
    let now_s = MachineClock.now_ms() / 1000;
    let ours = Authorities::read(&node.path("certs")).expect("are there");
    let others = Authorities::make(&node.path("others"), "local", now_s).expect("are made");
    let showing = |folder: &str| {
        node.run(&format!(
            "ctl --certificate {folder}/key-{key_id} keys list"
        ))
    };
    // The node's alert may be lost to a reset of the connection: asking again shows it.
    let is_refused = |folder: &str, cause: &str| {
        until(cause, || {
            let said = showing(folder).expect_err("is refused");
            (said.contains(cause) && said.contains("`onsale certs caller KEY_ID`")).then_some(())
        });
    };
    ours.caller(&key_id, now_s - 800 * 86_400).expect("is made");
    is_refused("certs", "has expired");
    let foreign = others.caller(&key_id, now_s).expect("is made");
    is_refused("others", "another cluster");
    let own = ours.caller(&key_id, now_s).expect("is made");
    showing("certs").expect("is let in");
    std::fs::copy(foreign.join(CALLER_KEY), own.join(CALLER_KEY)).expect("is copied");
    is_refused("certs", "does not match");
    let mistrusted = node
        .run("ctl --key k --authority others/nodes.pem keys list")
        .expect_err("is refused");
    assert!(mistrusted.contains("an unknown CA"), "{mistrusted}");
}

/// Nodes never ask about an event that does not exist, so only the news can have told them.
#[test]
fn news_of_the_sandbox_arrive_through_tls() {
    const SECRET: &str = "a secret of some length";
    let [port, ..] = ports::free(|_| false).expect("a free port");
    let provider = format!("127.0.0.1:{port}");
    let mut base = Config::default();
    base.payment.providers = vec![ProviderConfig {
        name: "sandbox".into(),
        page: format!("http://{provider}"),
        address: provider.clone(),
        secret: SECRET.into(),
        ..ProviderConfig::default()
    }];
    let node = Secured::start(base);
    let args = sandbox::Args {
        listen: provider.clone(),
        secret: SECRET.into(),
        news: vec![format!("{}/payments/sandbox/news", node.url())],
        authority: Some(node.path("certs/nodes.pem")),
        misbehave: 0.0,
        seed: 1,
    };
    std::thread::spawn(move || sandbox::run(args).expect("serves"));
    let ask = Ask {
        payment: payments::PaymentId {
            event: 404,
            order: 7,
        }
        .to_string(),
        amount: 2_500,
        currency: "EUR".into(),
        until_s: MachineClock.now_ms() / 1000 + 600,
        back: String::new(),
        options: String::new(),
    };
    let page = format!(
        "http://{provider}{PAGE}?{}",
        ask.to_query(Key::read(SECRET).secret())
    );
    until("the buyer has paid", || {
        ureq::post(&page).send("do=pay").ok()
    });
    let list = format!(
        "ctl --key {} --json payments list 404",
        node.local.operator_key()
    );
    until("the money is listed", || {
        node.run(&list)
            .ok()
            .filter(|listed| listed.contains("2500"))
    });
}
