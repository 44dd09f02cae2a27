//! Tests TLS connections over loopback with valid, foreign, expired and missing certificates.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use onsale_cluster::components::{ClientIdentity, InboundConnection, Incoming, Io, Net, WallClock};
use onsale_cluster::production::{SystemWallClock, Tcp};
use onsale_tls::authority::{Authority, PemPair, Subject};
use onsale_tls::directory::{self, TlsSettings};
use onsale_tls::provision::{Authorities, CALLER_CERTIFICATE, CALLER_KEY};
use onsale_tls::{Client, Listener, Tls};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

const YEAR_S: u64 = 365 * 86_400;

fn now_s() -> u64 {
    SystemWallClock.now_ms() / 1000
}

fn settings(dir: &Path, node: u64) -> TlsSettings {
    TlsSettings { directory: dir.to_owned(), server: None, node, allows_plaintext: false }
}

/// The certificates of a three-node cluster, in a temporary directory.
struct Certs {
    dir: tempfile::TempDir,
    authorities: Authorities,
}

impl Certs {
    fn new(cluster: &str) -> Certs {
        let dir = tempfile::tempdir().unwrap();
        let authorities = Authorities::make(dir.path(), cluster, now_s()).unwrap();
        for node in 1..=3 {
            authorities.issue_node(node, &[], now_s()).unwrap();
        }
        Certs { dir, authorities }
    }

    fn path(&self, node: u64) -> PathBuf {
        self.dir.path().join(format!("node-{node}"))
    }

    fn open(&self, node: u64) -> Arc<Tls> {
        Tls::open(settings(&self.path(node), node), Arc::new(SystemWallClock)).unwrap()
    }

    /// Replaces node 1's certificate with one for the given subject and start time.
    fn reissue(&self, subject: &Subject, from_s: u64) {
        let read = |name| std::fs::read_to_string(self.dir.path().join(name)).unwrap();
        let authority = Authority::read(&PemPair { certificate: read("nodes.pem"), key: read("nodes.key") });
        let pair = authority.unwrap().issue(subject, from_s, 365).unwrap();
        directory::write(&self.path(1).join("peer.key"), &pair.key).unwrap();
        directory::write(&self.path(1).join("peer.pem"), &pair.certificate).unwrap();
    }
}

async fn listen(net: &dyn Net) -> (String, Incoming) {
    // Find a free port. Another process is unlikely to take it before we bind it again.
    let free = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = free.local_addr().unwrap().to_string();
    drop(free);
    let incoming = net.listen(&address).await.unwrap();
    (address, incoming)
}

/// Echoes a message, and returns the client's and the server's result. A TLS 1.3 client sees a refusal only on read.
async fn ping(
    dialing: impl Future<Output = io::Result<Box<dyn Io>>>,
    incoming: &mut Incoming,
) -> (io::Result<()>, io::Result<ClientIdentity>) {
    let client = async {
        let mut io = dialing.await?;
        io.write_all(b"ping").await?;
        let mut echo = [0; 4];
        io.read_exact(&mut echo).await.map(|_| ())
    };
    let server = async {
        let mut accepted: InboundConnection = incoming.next().await.unwrap()?;
        let mut request = [0; 4];
        accepted.read_exact(&mut request).await?;
        accepted.write_all(&request).await?;
        accepted.flush().await?;
        Ok(accepted.certified)
    };
    tokio::join!(client, server)
}

#[tokio::test]
async fn nodes_identify_each_other_by_certificate() {
    let certs = Certs::new("east");
    let (node_1, node_2) = (certs.open(1), certs.open(2));
    let peers = node_2.wrap_peer_net(Arc::new(Tcp));
    let (address, mut incoming) = listen(peers.as_ref()).await;
    let net = node_1.wrap_peer_net(Arc::new(Tcp));
    let (client, server) = ping(net.dial(&address), &mut incoming).await;
    client.unwrap();
    assert_eq!(server.unwrap(), ClientIdentity::Node(1));
}

#[track_caller]
fn assert_contains(message: &str, parts: &[&str]) {
    for part in parts {
        assert!(message.contains(part), "{message:?} lacks {part:?}");
    }
}

#[tokio::test]
async fn node_of_another_cluster_is_refused_with_the_cause() {
    let (certs, other) = (Certs::new("east"), Certs::new("east"));
    let node_1 = certs.open(1);
    // The foreign CA is copied too, so the node's own check passes.
    for file in ["nodes.pem", "peer.key", "peer.pem"] {
        std::fs::copy(other.path(1).join(file), certs.path(1).join(file)).unwrap();
    }
    let node_2 = certs.open(2);
    let peers = node_2.wrap_peer_net(Arc::new(Tcp));
    let (address, mut incoming) = listen(peers.as_ref()).await;
    node_1.reload().unwrap();
    let net = node_1.wrap_peer_net(Arc::new(Tcp));
    let (client, server) = ping(net.dial(&address), &mut incoming).await;
    assert!(client.is_err());
    assert_eq!(node_2.refused(), 1);
    let reason = onsale_tls::explain(&server.unwrap_err());
    let cause = "a CA that the other end does not trust";
    assert_contains(&reason, &[cause, "`onsale certs node`"]);
}

#[tokio::test]
async fn peer_listener_refuses_caller_certificate() {
    let certs = Certs::new("east");
    let peers = certs.open(2).wrap_peer_net(Arc::new(Tcp));
    let (address, mut incoming) = listen(peers.as_ref()).await;
    let authorities = Authorities::read(certs.path(1).parent().unwrap()).unwrap();
    let dir = authorities.issue_caller("00ab12cd", now_s()).unwrap();
    let (certificate, key) = (dir.join(CALLER_CERTIFICATE), dir.join(CALLER_KEY));
    let ca_cert = certs.path(1).join("nodes.pem");
    let net = Arc::new(Pinned(address));
    let caller = Client::new(net, &ca_cert, Some((&certificate, &key))).unwrap();
    let (client, server) = ping(caller.dial("peer.onsale:1"), &mut incoming).await;
    assert!(client.is_err());
    let reason = onsale_tls::explain(&server.unwrap_err());
    assert_contains(&reason, &["not a node certificate", "`onsale certs node`"]);
}

/// A network that always dials one address, whatever name is requested.
struct Pinned(String);

#[async_trait::async_trait]
impl Net for Pinned {
    async fn dial(&self, _: &str) -> std::io::Result<Box<dyn Io>> {
        Tcp.dial(&self.0).await
    }

    async fn listen(&self, address: &str) -> std::io::Result<Incoming> {
        Tcp.listen(address).await
    }
}

#[test]
fn node_reports_problems_with_its_own_certificate() {
    let certs = Certs::new("east");
    let assert_fails = |parts: &[&str]| {
        let result = Tls::open(settings(&certs.path(1), 1), Arc::new(SystemWallClock));
        assert_contains(&result.unwrap_err().to_string(), parts);
    };
    certs.reissue(&Subject::Node(1), now_s() - 2 * YEAR_S);
    assert_fails(&["peer.pem", "expired on 20", "`onsale certs node 1`"]);
    certs.reissue(&Subject::Node(1), now_s() + YEAR_S);
    assert_fails(&["is not valid until 20", "clock"]);
    certs.reissue(&Subject::Node(2), now_s());
    assert_fails(&["belongs to node 2, but this is node 1"]);
    certs.reissue(&Subject::Hosts(vec!["a.example".into()]), now_s());
    assert_fails(&["does not contain a node ID"]);

    let other = Certs::new("west");
    let copy_foreign = |file: &str| std::fs::copy(other.path(1).join(file), certs.path(1).join(file));
    copy_foreign("peer.pem").unwrap();
    assert_fails(&["does not match its private key", "`onsale certs node`"]);
    copy_foreign("peer.key").unwrap();
    assert_fails(&["another cluster"]);
    std::fs::remove_file(certs.path(1).join("peer.pem")).unwrap();
    assert_fails(&["is missing", "`onsale certs init`"]);
}

#[tokio::test]
async fn reload_accepts_renewed_pair_and_rejects_mismatched_pair() {
    let certs = Certs::new("east");
    let node_1 = certs.open(1);
    assert!(!node_1.reload().unwrap(), "nothing has changed");
    let before = node_1.expiries();
    let later_s = now_s() + 1000;
    certs.authorities.issue_node(1, &[], later_s).unwrap();
    assert!(node_1.reload().unwrap(), "the certificates were renewed");
    assert!(node_1.expiries()[0].ends_s > before[0].ends_s);

    let key_file = |node| certs.path(node).join("peer.key");
    std::fs::copy(key_file(2), key_file(1)).unwrap();
    node_1.reload().expect_err("the key belongs to another node");
    let error = node_1.last_reload_error().unwrap();
    assert!(error.why.contains("does not match its private key"));
    let peers = certs.open(2).wrap_peer_net(Arc::new(Tcp));
    let (address, mut incoming) = listen(peers.as_ref()).await;
    let net = node_1.wrap_peer_net(Arc::new(Tcp));
    let (client, _) = ping(net.dial(&address), &mut incoming).await;
    client.expect("the previous certificates stay in use");
}

#[tokio::test]
async fn partners_connect_with_or_without_a_certificate() {
    let certs = Certs::new("east");
    let node_2 = certs.open(2);
    let (address, incoming) = listen(&Tcp).await;
    let mut incoming = node_2.accept_all(Listener::Partners, incoming);
    let ca_cert = certs.dir.path().join("nodes.pem");
    let anonymous = Client::new(Arc::new(Tcp), &ca_cert, None).unwrap();
    let (client, server) = ping(anonymous.dial(&address), &mut incoming).await;
    client.unwrap();
    assert_eq!(server.unwrap(), ClientIdentity::Nobody);

    let dir = certs.authorities.issue_caller("00ab12cd", now_s()).unwrap();
    let (certificate, key) = (dir.join(CALLER_CERTIFICATE), dir.join(CALLER_KEY));
    let partner = Client::new(Arc::new(Tcp), &ca_cert, Some((&certificate, &key))).unwrap();
    let (client, server) = ping(partner.dial(&address), &mut incoming).await;
    client.unwrap();
    assert_eq!(server.unwrap(), ClientIdentity::Key("00ab12cd".into()));

    // A certificate from the callers' CA never authenticates a node.
    let peers = node_2.wrap_peer_net(Arc::new(Tcp));
    let (address, mut incoming) = listen(peers.as_ref()).await;
    let (client, server) = ping(partner.dial(&address), &mut incoming).await;
    assert!(client.is_err() && server.is_err());
}

#[tokio::test]
async fn plaintext_is_accepted_only_during_migration() {
    let certs = Certs::new("east");
    let (node_1, node_2) = (certs.open(1), certs.open(2));
    let (address, incoming) = listen(&Tcp).await;
    let mut incoming = node_2.accept_all(Listener::Http, incoming);
    let mut plain = Tcp.dial(&address).await.unwrap();
    plain.write_all(b"GET / HTTP/1.1\r\n\r\n").await.unwrap();
    let (mut response, result) = (String::new(), incoming.next());
    let (read, result) = tokio::join!(plain.read_to_string(&mut response), result);
    read.unwrap();
    assert!(response.contains("use https://"), "{response}");
    assert!(result.unwrap().is_err());

    let migrating = TlsSettings { allows_plaintext: true, ..settings(&certs.path(3), 3) };
    let node_3 = Tls::open(migrating, Arc::new(SystemWallClock)).unwrap();
    let (address, incoming) = listen(&Tcp).await;
    let mut incoming = node_3.accept_all(Listener::Peers, incoming);
    let (client, server) = ping(Tcp.dial(&address), &mut incoming).await;
    client.unwrap();
    assert_eq!(server.unwrap(), ClientIdentity::Nobody);
    let net = node_1.wrap_peer_net(Arc::new(Tcp));
    let (client, server) = ping(net.dial(&address), &mut incoming).await;
    client.unwrap();
    assert_eq!(server.unwrap(), ClientIdentity::Node(1));

    // A node without TLS closes the connection at the handshake, and the caller retries in plaintext.
    let (address, mut old) = listen(&Tcp).await;
    let net = node_3.wrap_peer_net(Arc::new(Tcp));
    let dialing = tokio::spawn(async move { net.dial(&address).await.map(|_| ()) });
    drop(old.next().await.unwrap().unwrap());
    assert!(old.next().await.unwrap().is_ok());
    dialing.await.unwrap().unwrap();
}

#[tokio::test(start_paused = true)]
async fn silent_client_times_out() {
    let certs = Certs::new("east");
    let node_2 = certs.open(2);
    let (silent, server) = tokio::io::duplex(64);
    let handshake = node_2.accept(Listener::Partners, InboundConnection::plain(server));
    let result = tokio::time::timeout(Duration::from_secs(6), handshake).await;
    let error = result.expect("the handshake ends").err().unwrap();
    assert_eq!(error.kind(), io::ErrorKind::TimedOut);
    drop(silent);
}
