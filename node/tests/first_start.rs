//! What a new installation does with nothing but its addresses configured.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::process::{Child, Command};

use crate::admin::client::{ApiCall, until};
use crate::support::program::{ONSALE, stdout_of};

/// A node whose output goes to a file, as a service's does.
struct Service {
    directory: tempfile::TempDir,
    http_address: String,
    process: Child,
}

impl Service {
    fn start(http_host: &str) -> Service {
        Service::start_with(http_host, "")
    }

    /// `tables` are added to its configuration.
    fn start_with(http_host: &str, tables: &str) -> Service {
        let directory = tempfile::tempdir().unwrap();
        let listeners = [(); 3].map(|()| std::net::TcpListener::bind("127.0.0.1:0").unwrap());
        let [peer, partner, http] = listeners.map(|it| it.local_addr().unwrap().port());
        let config = format!(
            "shop.enabled = false\n[node]\npeer_address = '127.0.0.1:{peer}'\npartner_address = '127.0.0.1:{partner}'\n\
             http_address = '{http_host}:{http}'\n{tables}"
        );
        fs::write(directory.path().join("node.toml"), config).unwrap();
        stdout_of(Command::new(ONSALE).args(["new-cluster", "data"]).current_dir(&directory)).unwrap();
        let log = fs::File::create(directory.path().join("log")).unwrap();
        let mut serve = Command::new(ONSALE);
        serve.args(["serve", "--config", "node.toml"]).current_dir(&directory);
        let process = serve.stdout(log.try_clone().unwrap()).stderr(log).spawn().unwrap();
        Service { directory, http_address: format!("127.0.0.1:{http}"), process }
    }

    fn log(&self) -> String {
        fs::read_to_string(self.directory.path().join("log")).unwrap()
    }
}

impl Drop for Service {
    fn drop(&mut self) {
        self.process.kill().unwrap();
        self.process.wait().unwrap();
    }
}

#[test]
fn first_key_stays_out_of_the_log() {
    let node = Service::start("127.0.0.1");
    until("the node prints its link", || node.log().contains("onsale: open ").then_some(()));
    let key = stdout_of(Command::new(ONSALE).arg("first-key").current_dir(&node.directory)).unwrap();
    let request = ApiCall::anonymous("GET", "/v1/keys").header("authorization", &format!("Bearer {}", key.trim()));
    assert_eq!(request.send_to(&node.http_address).status, 200);
    assert!(!node.log().contains(key.trim()));
    let file = fs::metadata(node.directory.path().join("data/first-key")).unwrap();
    assert_eq!(file.permissions().mode() & 0o777, 0o600);
}

#[test]
fn node_refuses_to_serve_the_network_without_tls() {
    // Onsale does not recognise this short form of the loopback address, so the test opens no port to the network.
    let mut node = Service::start("127.1");
    let status = until("the node stops", || node.process.try_wait().unwrap());
    assert!(!status.success() && node.log().contains("tls.directory: is required"), "{}", node.log());
    assert!(!node.directory.path().join("data/first-key").exists());
}

#[test]
fn new_node_refuses_wechat_pay_without_its_v2_key() {
    use crate::providers::keys::{MERCHANT, PROVIDER};

    let keys = tempfile::tempdir().unwrap();
    let [private, public] = ["merchant.pem", "wechatpay.pem"].map(|name| keys.path().join(name));
    fs::write(&private, MERCHANT.private_pem()).unwrap();
    fs::write(&public, PROVIDER.public_pem()).unwrap();
    let account = format!(
        "[[payment.providers]]\nname = 'wechat'\npage = 'https://pay.example'\nsecret = 'sixteen characters'\n\
         [payment.providers.account]\nkind = 'wechatpay'\napi = 'http://127.0.0.1:1'\nmerchant_id = '1900001'\n\
         app_id = 'wx01'\nserial = '0A1B'\napi_v3_key = '{}'\nprivate_key = '{}'\n\
         wechatpay_keys = {{ PUB_KEY_ID_1 = '{}' }}",
        "0".repeat(32),
        private.display(),
        public.display()
    );
    let mut node = Service::start_with("127.0.0.1", &account);
    let status = until("the node stops", || node.process.try_wait().unwrap());
    assert!(!status.success() && node.log().contains("wechat needs api_v2_key"), "{}", node.log());
}
