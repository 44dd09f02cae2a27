//! Connections over loopback with every certificate that somebody may bring.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use cluster::components::{Accepted, Certified, Incoming, Io, Net, WallClock};
use cluster::production::{SystemWall, Tcp};
use futures::StreamExt as _;
use tls::authority::{Authority, Pair, Subject};
use tls::folder::{self, Place};
use tls::making::{Authorities, CALLER_CERTIFICATE, CALLER_KEY};
use tls::{Client, Listener, Tls};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

const YEAR_S: u64 = 365 * 86_400;

fn now_s() -> u64 {
    SystemWall.now_ms() / 1000
}

fn place(folder: &Path, node: u64) -> Place {
    Place {
        folder: folder.to_owned(),
        server: None,
        node,
        takes_plain: false,
    }
}

/// The certificates of a cluster of three, gone at the end.
struct House {
    folder: tempfile::TempDir,
    authorities: Authorities,
}

impl House {
    fn new(cluster: &str) -> House {
        let folder = tempfile::tempdir().unwrap();
        let authorities = Authorities::make(folder.path(), cluster, now_s()).unwrap();
        for node in 1..=3 {
            authorities.node(node, &[], now_s()).unwrap();
        }
        House {
            folder,
            authorities,
        }
    }

    fn of(&self, node: u64) -> PathBuf {
        self.folder.path().join(format!("node-{node}"))
    }

    fn open(&self, node: u64) -> Arc<Tls> {
        Tls::open(place(&self.of(node), node), Arc::new(SystemWall)).unwrap()
    }

    /// Node 1's certificate replaced by one that the authority signs for any subject and time.
    fn forge(&self, subject: &Subject, from_s: u64) {
        let read = |name| std::fs::read_to_string(self.folder.path().join(name)).unwrap();
        let authority = Authority::read(&Pair {
            certificate: read("nodes.pem"),
            key: read("nodes.key"),
        });
        let pair = authority.unwrap().issue(subject, from_s, 365).unwrap();
        put(&self.of(1), &pair);
    }
}

fn put(folder: &Path, pair: &Pair) {
    folder::write(&folder.join("peer.key"), &pair.key).unwrap();
    folder::write(&folder.join("peer.pem"), &pair.certificate).unwrap();
}

async fn listen(net: &dyn Net) -> (String, Incoming) {
    // Taken and given back: nobody else asks for it in between.
    let free = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = free.local_addr().unwrap().to_string();
    drop(free);
    let incoming = net.listen(&address).await.unwrap();
    (address, incoming)
}

/// A word there and back: in TLS 1.3 the end that dials is told of a refusal only when it reads.
async fn meet(
    dialing: impl Future<Output = io::Result<Box<dyn Io>>>,
    incoming: &mut Incoming,
) -> (io::Result<()>, io::Result<Certified>) {
    let calls = async {
        let mut io = dialing.await?;
        io.write_all(b"ping").await?;
        let mut answer = [0; 4];
        io.read_exact(&mut answer).await.map(|_| ())
    };
    let answers = async {
        let mut accepted: Accepted = incoming.next().await.unwrap()?;
        let mut asked = [0; 4];
        accepted.read_exact(&mut asked).await?;
        accepted.write_all(&asked).await?;
        accepted.flush().await?;
        Ok(accepted.certified)
    };
    tokio::join!(calls, answers)
}

#[tokio::test]
async fn nodes_know_each_other_by_their_certificates() {
    let house = House::new("east");
    let (one, two) = (house.open(1), house.open(2));
    let peers = two.between_nodes(Arc::new(Tcp));
    let (address, mut incoming) = listen(peers.as_ref()).await;
    let net = one.between_nodes(Arc::new(Tcp));
    let (called, known) = meet(net.dial(&address), &mut incoming).await;
    called.unwrap();
    assert_eq!(known.unwrap(), Certified::Node(1));
}

/// What both ends are told when node 1 calls node 2 after `spoil`.
async fn refused(spoil: impl FnOnce(&House)) -> String {
    let house = House::new("east");
    let one = house.open(1);
    spoil(&house);
    let two = house.open(2);
    let peers = two.between_nodes(Arc::new(Tcp));
    let (address, mut incoming) = listen(peers.as_ref()).await;
    // What is refused at a start may have been good when it began.
    let _looked = one.look();
    let net = one.between_nodes(Arc::new(Tcp));
    let (called, known) = meet(net.dial(&address), &mut incoming).await;
    assert!(called.is_err(), "was let in");
    assert_eq!(two.refused(), 1);
    tls::explain(&known.expect_err("was let in"))
}

#[tokio::test]
async fn certificates_that_are_not_a_nodes_are_refused_with_the_cause() {
    let folder = |house: &House| house.of(1);
    let from_elsewhere = refused(|house| {
        let other = House::new("east");
        // With the other authority beside it the node itself finds nothing wrong.
        for file in ["nodes.pem", "peer.key", "peer.pem"] {
            std::fs::copy(other.of(1).join(file), folder(house).join(file)).unwrap();
        }
    });
    let why = from_elsewhere.await;
    assert!(
        why.contains("a CA that the other end does not trust")
            && why.contains("`onsale certs node`"),
        "{why}"
    );
}

#[tokio::test]
async fn a_callers_certificate_does_not_open_the_address_for_nodes() {
    let house = House::new("east");
    let peers = house.open(2).between_nodes(Arc::new(Tcp));
    let (address, mut incoming) = listen(peers.as_ref()).await;
    let authorities = Authorities::read(house.of(1).parent().unwrap()).unwrap();
    let shown = authorities.caller("00ab12cd", now_s()).unwrap();
    let (certificate, key) = (shown.join(CALLER_CERTIFICATE), shown.join(CALLER_KEY));
    let trusts = house.of(1).join("nodes.pem");
    let caller = Client::new(Arc::new(To(address)), &trusts, Some((&certificate, &key))).unwrap();
    let (called, known) = meet(caller.dial("peer.onsale:1"), &mut incoming).await;
    assert!(called.is_err(), "was let in");
    let why = tls::explain(&known.expect_err("was let in"));
    assert!(
        why.contains("not a node certificate") && why.contains("`onsale certs node`"),
        "{why}"
    );
}

/// Reaches one address, whichever name is called.
struct To(String);

#[async_trait::async_trait]
impl Net for To {
    async fn dial(&self, _: &str) -> std::io::Result<Box<dyn Io>> {
        Tcp.dial(&self.0).await
    }

    async fn listen(&self, address: &str) -> std::io::Result<Incoming> {
        Tcp.listen(address).await
    }
}

#[test]
fn a_node_says_itself_what_is_wrong_with_its_certificate() {
    let spoilt = |subject: Subject, from_s: u64| {
        let house = House::new("east");
        house.forge(&subject, from_s);
        let opened = Tls::open(place(&house.of(1), 1), Arc::new(SystemWall));
        opened.expect_err("cannot be used").to_string()
    };
    let of = Subject::Node;
    let says = |said: String, words: &[&str]| {
        for word in words {
            assert!(said.contains(word), "{said}, without {word}");
        }
    };
    says(
        spoilt(of(1), now_s() - 2 * YEAR_S),
        &["peer.pem", "expired on 20", "`onsale certs node 1`"],
    );
    says(
        spoilt(of(1), now_s() + YEAR_S),
        &["is not valid until 20", "clock"],
    );
    says(
        spoilt(of(2), now_s()),
        &["belongs to node 2, but this is node 1"],
    );
    says(
        spoilt(Subject::Hosts(vec!["a.example".into()]), now_s()),
        &["does not contain a node ID"],
    );

    let house = House::new("east");
    let other = House::new("west");
    std::fs::copy(other.of(1).join("peer.pem"), house.of(1).join("peer.pem")).unwrap();
    let half = Tls::open(place(&house.of(1), 1), Arc::new(SystemWall));
    says(
        half.unwrap_err().to_string(),
        &["does not match its private key", "`onsale certs node`"],
    );
    std::fs::copy(other.of(1).join("peer.key"), house.of(1).join("peer.key")).unwrap();
    let foreign = Tls::open(place(&house.of(1), 1), Arc::new(SystemWall));
    says(foreign.unwrap_err().to_string(), &["another cluster"]);
    std::fs::remove_file(house.of(1).join("peer.pem")).unwrap();
    let gone = Tls::open(place(&house.of(1), 1), Arc::new(SystemWall));
    says(
        gone.unwrap_err().to_string(),
        &["is missing", "`onsale certs init`"],
    );
}

#[tokio::test]
async fn a_renewed_certificate_is_taken_over_and_a_half_replaced_one_is_not() {
    let house = House::new("east");
    let one = house.open(1);
    assert!(!one.look().unwrap(), "nothing has changed");
    let before = one.lives();
    house.authorities.node(1, &[], now_s() + 1000).unwrap();
    assert!(one.look().unwrap(), "there are new ones");
    assert!(one.lives()[0].ends_s > before[0].ends_s);

    std::fs::copy(house.of(2).join("peer.key"), house.of(1).join("peer.key")).unwrap();
    one.look().expect_err("they do not belong together");
    assert!(
        one.fault()
            .unwrap()
            .why
            .contains("does not match its private key")
    );
    let peers = house.open(2).between_nodes(Arc::new(Tcp));
    let (address, mut incoming) = listen(peers.as_ref()).await;
    let net = one.between_nodes(Arc::new(Tcp));
    let (called, _) = meet(net.dial(&address), &mut incoming).await;
    called.expect("the old ones are good still");
}

#[tokio::test]
async fn partners_may_show_a_key_or_a_certificate_that_stands_for_one() {
    let house = House::new("east");
    let two = house.open(2);
    let (address, incoming) = listen(&Tcp).await;
    let mut incoming = two.greet_all(Listener::Partners, incoming);
    let authority = house.folder.path().join("nodes.pem");
    let anybody = Client::new(Arc::new(Tcp), &authority, None).unwrap();
    let (called, known) = meet(anybody.dial(&address), &mut incoming).await;
    called.unwrap();
    assert_eq!(known.unwrap(), Certified::Nobody);

    let shown = house.authorities.caller("00ab12cd", now_s()).unwrap();
    let (certificate, key) = (shown.join(CALLER_CERTIFICATE), shown.join(CALLER_KEY));
    let partner = Client::new(Arc::new(Tcp), &authority, Some((&certificate, &key))).unwrap();
    let (called, known) = meet(partner.dial(&address), &mut incoming).await;
    called.unwrap();
    assert_eq!(known.unwrap(), Certified::Key("00ab12cd".into()));

    // The authority of callers makes no nodes, whatever it signs.
    let peers = two.between_nodes(Arc::new(Tcp));
    let (address, mut incoming) = listen(peers.as_ref()).await;
    let (called, known) = meet(partner.dial(&address), &mut incoming).await;
    assert!(called.is_err() && known.is_err());
}

#[tokio::test]
async fn who_speaks_without_tls_is_let_in_only_while_the_cluster_changes() {
    let house = House::new("east");
    let (one, two) = (house.open(1), house.open(2));
    let (address, incoming) = listen(&Tcp).await;
    let mut incoming = two.greet_all(Listener::Http, incoming);
    let mut plain = Tcp.dial(&address).await.unwrap();
    plain.write_all(b"GET / HTTP/1.1\r\n\r\n").await.unwrap();
    let (mut said, greeted) = (String::new(), incoming.next());
    let (read, greeted) = tokio::join!(plain.read_to_string(&mut said), greeted);
    read.unwrap();
    assert!(said.contains("use https://"), "{said}");
    assert!(greeted.unwrap().is_err());

    let changing = Place {
        takes_plain: true,
        ..place(&house.of(3), 3)
    };
    let three = Tls::open(changing, Arc::new(SystemWall)).unwrap();
    let (address, incoming) = listen(&Tcp).await;
    let mut incoming = three.greet_all(Listener::Peers, incoming);
    let (called, known) = meet(Tcp.dial(&address), &mut incoming).await;
    called.unwrap();
    assert_eq!(known.unwrap(), Certified::Nobody);
    let net = one.between_nodes(Arc::new(Tcp));
    let (called, known) = meet(net.dial(&address), &mut incoming).await;
    called.unwrap();
    assert_eq!(known.unwrap(), Certified::Node(1));

    // It reaches a node that knows nothing of TLS, and hangs up at what is not its own language.
    let (address, mut old) = listen(&Tcp).await;
    let net = three.between_nodes(Arc::new(Tcp));
    let dialing = tokio::spawn(async move { net.dial(&address).await.map(|_| ()) });
    drop(old.next().await.unwrap().unwrap());
    assert!(old.next().await.unwrap().is_ok());
    dialing.await.unwrap().unwrap();
}

#[tokio::test(start_paused = true)]
async fn who_says_nothing_is_let_go_and_holds_nobody_up() {
    let house = House::new("east");
    let two = house.open(2);
    let (silent, here) = tokio::io::duplex(64);
    let greeting = two.greet(Listener::Partners, Accepted::plain(here));
    let greeted = tokio::time::timeout(Duration::from_secs(6), greeting).await;
    assert_eq!(
        greeted.expect("ends").err().unwrap().kind(),
        io::ErrorKind::TimedOut
    );
    drop(silent);
}
