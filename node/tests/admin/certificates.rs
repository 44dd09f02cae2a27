//! A node with TLS: invitations for new nodes, calls between nodes, invalid client certificates, and payment webhooks.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;

use onsale_cluster::components::{Net as _, WallClock as _};
use onsale_engine::providers::ProviderConfig;
use onsale_payments::sandbox::{PAGE, PaymentRequest};
use onsale_payments::signature::standard::Key;
use onsale_server::config::Config;
use onsale_tls::provision::{Authorities, CALLER_KEY};
use onsale_tools::load::connect::{MachineClock, Tcp};
use onsale_tools::local::{LocalCluster, ports};
use onsale_tools::sandbox;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use crate::admin::client::until;
use crate::admin::start;
use crate::support::program::{ONSALE, stdout_of};

struct TlsNode {
    local: LocalCluster,
    dir: tempfile::TempDir,
}

impl TlsNode {
    fn start(mut base: Config) -> TlsNode {
        let dir = tempfile::tempdir().unwrap();
        base.tls.directory = dir.path().join("certs");
        let node = TlsNode { local: start(1, base), dir };
        node.ctl("upgrade finish");
        node
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    fn url(&self) -> String {
        format!("https://{}", self.local.nodes()[0].http_address)
    }

    /// Runs `onsale` in the directory that contains the certificates. Returns its output or its error.
    fn run(&self, args: &str) -> Result<String, String> {
        let mut command = Command::new(ONSALE);
        command.current_dir(&self.dir).args(args.split_whitespace()).env_remove("ONSALE_KEY");
        command.env("ONSALE_URL", self.url()).env("ONSALE_CA_CERT", "certs/nodes.pem");
        stdout_of(&mut command)
    }

    fn ctl(&self, args: &str) -> String {
        self.run(&format!("ctl --key {} {args}", self.local.operator_key())).unwrap()
    }

    fn new_key_id(&self) -> String {
        let key = self.ctl("keys add --operator");
        key.split('_').nth(1).unwrap().into()
    }

    /// Forwards a call on behalf of an API key, as the node whose certificates are in `dir`. Returns the start of the
    /// status line.
    async fn forward_as(&self, dir: &Path, key_id: &str) -> String {
        let (certificate, key) = (dir.join("peer.pem"), dir.join("peer.key"));
        let client = onsale_tls::Client::new(Arc::new(Tcp), &dir.join("nodes.pem"), Some((&certificate, &key)));
        let client = client.unwrap().for_http_1();
        let mut stream = client.dial(&self.local.nodes()[0].http_address).await.unwrap();
        let request = format!("GET /v1/keys HTTP/1.1\r\nhost: a\r\nx-onsale-for: {key_id}\r\n\r\n");
        stream.write_all(request.as_bytes()).await.unwrap();
        stream.flush().await.unwrap();
        let mut status = [0; 12];
        stream.read_exact(&mut status).await.unwrap();
        String::from_utf8_lossy(&status).into_owned()
    }
}

#[tokio::test]
async fn invitation_works_once_and_only_members_may_forward_calls() {
    let node = TlsNode::start(Config::default());
    let invitation = node.ctl("nodes invite 4");
    let (_, accept) = invitation.split_once("onsale ").unwrap();
    node.run(&format!("{accept} fourth")).unwrap();
    let error = node.run(&format!("{accept} fifth")).unwrap_err();
    assert!(error.contains("has already been used"), "{error}");
    let key_id = node.new_key_id();
    let member = node.forward_as(&node.path("certs/node-1"), &key_id).await;
    assert_eq!(member, "HTTP/1.1 200");
    // Node 4 has its certificates, but has not joined the cluster.
    let invited = node.forward_as(&node.path("fourth"), &key_id).await;
    assert_eq!(invited, "HTTP/1.1 401");
}

#[tokio::test]
async fn client_library_verifies_the_node_and_presents_its_certificate() {
    let node = TlsNode::start(Config::default());
    node.ctl("partners add Shop --id 7");
    let key: serde_json::Value = serde_json::from_str(&node.ctl("--json keys add --partner 7")).unwrap();
    let key = key["key"].as_str().unwrap().to_owned();
    let authorities = Authorities::read(&node.path("certs")).unwrap();
    let now_s = MachineClock.now_ms() / 1000;
    let caller = authorities.issue_caller(key.split('_').nth(1).unwrap(), now_s).unwrap();
    Authorities::make(&node.path("others"), "others", now_s).unwrap();
    let read = |path: PathBuf| std::fs::read(path).unwrap();
    let trusting = |ca: &str| {
        let builder = onsale_client::Client::builder().addresses(node.local.partner_addresses());
        builder.ca_certificate(read(node.path(ca).join("nodes.pem")))
    };
    let call = async |builder: onsale_client::Builder| {
        let request = onsale_client::api::ListEventsRequest::default();
        builder.build().unwrap().call(request).await
    };
    call(trusting("certs").api_key(&key)).await.unwrap();
    let [certificate, private_key] = ["caller.pem", CALLER_KEY].map(|it| read(caller.join(it)));
    call(trusting("certs").identity(certificate, private_key)).await.unwrap();
    let error = call(trusting("others").api_key(&key).retry_if(|_| false)).await.unwrap_err();
    assert!(error.message.contains("certificate"), "{error}");
}

#[test]
fn certificate_errors_state_the_cause_and_the_fix() {
    let node = TlsNode::start(Config::default());
    let key_id = node.new_key_id();
    let now_s = MachineClock.now_ms() / 1000;
    let ours = Authorities::read(&node.path("certs")).unwrap();
    let others = Authorities::make(&node.path("others"), "local", now_s).unwrap();
    let call_with = |dir: &str| node.run(&format!("ctl --certificate {dir}/key-{key_id} keys list"));
    // A connection reset may swallow the node's TLS alert, so retry until it arrives.
    let assert_refused = |dir: &str, cause: &str| {
        until(cause, || {
            let error = call_with(dir).unwrap_err();
            (error.contains(cause) && error.contains("`onsale certs caller KEY_ID`")).then_some(())
        });
    };
    ours.issue_caller(&key_id, now_s - 800 * 86_400).unwrap();
    assert_refused("certs", "has expired");
    let foreign = others.issue_caller(&key_id, now_s).unwrap();
    assert_refused("others", "another cluster");
    let own = ours.issue_caller(&key_id, now_s).unwrap();
    call_with("certs").unwrap();
    std::fs::copy(foreign.join(CALLER_KEY), own.join(CALLER_KEY)).unwrap();
    assert_refused("certs", "does not match");
    let untrusted = node.run("ctl --key k --ca-cert others/nodes.pem keys list").unwrap_err();
    assert!(untrusted.contains("an unknown CA"), "{untrusted}");
}

/// Nodes never poll for an event that does not exist, so only the webhook can have reported this payment.
#[test]
fn sandbox_webhook_arrives_over_tls() {
    const SECRET: &str = "a secret of some length";
    let [port, ..] = ports::reserve(|_| false).unwrap();
    let provider = format!("127.0.0.1:{port}");
    let mut base = Config::default();
    base.payment.providers = vec![ProviderConfig {
        name: "sandbox".into(),
        page: format!("http://{provider}"),
        address: provider.clone(),
        secret: SECRET.into(),
        ..ProviderConfig::default()
    }];
    let node = TlsNode::start(base);
    let args = sandbox::Args {
        listen: provider.clone(),
        secret: SECRET.into(),
        // The webhook URL, and the CA certificate with which to verify it.
        webhook_urls: vec![format!("{}/payments/sandbox/webhook", node.url())],
        ca_cert: Some(node.path("certs/nodes.pem")),
        misbehave: 0.0,
        seed: 1,
    };
    std::thread::spawn(move || sandbox::run(args).unwrap());
    let request = PaymentRequest {
        payment: onsale_payments::PaymentId { event: 404, order: 7 }.to_string(),
        amount: 2_500,
        currency: "EUR".into(),
        until_s: MachineClock.now_ms() / 1000 + 600,
        back: String::new(),
        options: String::new(),
    };
    let page = format!("http://{provider}{PAGE}?{}", request.to_query(Key::read(SECRET).secret()));
    until("the buyer has paid", || ureq::post(&page).send("do=pay").ok());
    let list = format!("ctl --key {} --json payments list 404", node.local.operator_key());
    until("the money is listed", || node.run(&list).ok().filter(|listed| listed.contains("2500")));
}

#[test]
fn joined_node_serves_the_audit_log_and_cannot_join_again_once_removed() {
    let mut node = TlsNode::start(Config::default());
    let index = node.local.join_one().unwrap();
    // Only a group's leader answers for its audit logs, so at least one of the nodes must call the other.
    for member in node.local.nodes() {
        let audit = format!("ctl --url https://{} --key {} audit", member.http_address, node.local.operator_key());
        until("the audit log is searched", || node.run(&format!("{audit} search")).ok());
        node.run(&format!("{audit} checkpoint checkpoint-{}", member.id)).unwrap();
    }

    let remove = format!("ctl --key {} nodes remove 2", node.local.operator_key());
    until("the node has joined and is removed", || node.run(&remove).ok());
    node.local.kill(index);

    let dir = node.path("certs/node-2");
    let (certificate, key) = (dir.join("peer.pem"), dir.join("peer.key"));
    let client = onsale_tls::Client::new(Arc::new(Tcp), &dir.join("nodes.pem"), Some((&certificate, &key)));
    let old = &node.local.nodes()[index];
    let body = serde_json::json!({
        "node_id": 2, "peer_address": old.peer_address, "partner_address": old.partner_address, "http_address": old.http_address,
    })
    .to_string();
    let request = format!("POST /v1/nodes HTTP/1.1\r\nhost: a\r\ncontent-length: {}\r\n\r\n{body}", body.len());
    let status = crate::support::partner::new_runtime().block_on(async {
        let mut stream = client.unwrap().for_http_1().dial(&node.local.nodes()[0].http_address).await.unwrap();
        stream.write_all(request.as_bytes()).await.unwrap();
        stream.flush().await.unwrap();
        let mut status = [0; 12];
        stream.read_exact(&mut status).await.unwrap();
        status
    });
    assert_eq!(String::from_utf8_lossy(&status), "HTTP/1.1 403");
}
