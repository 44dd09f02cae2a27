//! Changes a cluster of three real nodes during a sale: replaces a node through the cluster API, and switches to TLS.
//! The sale must never stop or lose an order.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use onsale_cluster::components::{Incoming, Io, Net, WallClock as _};
use onsale_map::ROOT_GROUP;
use onsale_proto::channel::v1::GetSeatsRequest;
use onsale_proto::channel::v1::seats_service_client::SeatsServiceClient;
use onsale_server::config::Config;
use onsale_tls::provision::{Authorities, CALLER_CERTIFICATE, CALLER_KEY};
use onsale_tools::load::connect::{self, Bearer, MachineClock, Tcp};
use onsale_tools::load::{Answer, Client, Line, venue};
use onsale_tools::local::api::Api;
use onsale_tools::local::{LocalCluster, certificates};
use tokio::task::JoinSet;
use tonic::Code;

use crate::support::nodes::new_event;
use crate::support::partner::{confirm_call, hold_call, new_keys, new_runtime};
use crate::support::program::{ONSALE, stdout_of};

const BUYERS: u64 = 8;
const CALL_TIMEOUT: Duration = Duration::from_secs(60);
const STEP_TIMEOUT: Duration = Duration::from_secs(60);
/// The IDs of the node that joins and of the node that leaves.
const NEW: u64 = 4;
const OLD: u64 = 1;

/// The section and number of each seat whose sale was acknowledged to a buyer.
type Sold = Arc<Mutex<BTreeSet<(u16, u32)>>>;

#[test]
fn a_node_joins_and_another_leaves_while_the_sale_runs() {
    let mut local = three_nodes();
    // Do not query the node that leaves, because it stops receiving updates.
    let staying = local.nodes()[1..].iter().map(|node| node.http_address.clone()).collect();
    let api = Api::new(staying, local.operator_key());
    let partner = api.create_partner("Crowd").unwrap();
    let event = open_event(&api);
    let crowd = Crowd::start(Arc::new(Tcp), local.partner_addresses(), &partner.key, event);
    crowd.await_sales("before anything happens");

    let index = local.join_one().expect("the fourth node joins");
    assert_eq!(local.nodes()[index].id, NEW);
    wait("the new node is known", || state(&api, NEW).as_deref() == Some("learner"));
    crowd.await_sales("beside a learner");
    api.promote(NEW).expect("the node is promoted");
    wait("the new node votes", || is_voter(&api, NEW));
    crowd.await_sales("with a fourth voter");

    api.drain(OLD).expect("the node is drained");
    wait("the old node is empty", || !has_replicas(&api, OLD));
    crowd.await_sales("with a drained node");
    let drained = &local.nodes()[local.index_of(OLD).unwrap()].http_address;
    let probe = |path: &str| crate::admin::client::ApiCall::anonymous("GET", path).send_to(drained);
    wait("the drained node says so", || probe("/readyz").text().contains("the node is drained"));
    assert_eq!(probe("/readyz").status, 503);
    wait("the drained node is otherwise ready", || probe("/readyz?allow_drained=true").status == 200);
    assert_eq!(probe("/healthz").status, 200);
    api.remove(OLD).expect("the node is removed");
    wait("the old node is forgotten", || state(&api, OLD).is_none());
    let old = local.index_of(OLD).unwrap();
    local.terminate(old, STEP_TIMEOUT).expect("a clean stop");
    crowd.await_sales("without the old node");

    let sold = crowd.stop();
    let newest = local.nodes()[index].partner_address.clone();
    let reported = sold_seats(&(Arc::new(Tcp) as _), &newest, &partner.key, event);
    assert_eq!(reported, sold, "the new node reports other seats as sold");
}

/// Each node restarts twice: first accepting both TLS and plaintext, then only TLS. Partners may switch at any time.
#[test]
#[ignore = "slow: restarts every node several times during a sale"]
fn cluster_switches_to_tls_during_a_sale() {
    let mut local = three_nodes();
    let api = local.api();
    let partner = api.create_partner("Crowd").unwrap();
    let event = open_event(&api);
    let dir = tempfile::tempdir().unwrap();
    let mut tls_config = Config::default();
    tls_config.tls.directory = dir.path().to_owned();
    certificates(&tls_config, 1).unwrap();
    let ca_cert = dir.path().join(onsale_tls::directory::NODE_CA_FILE);
    let tls_net = onsale_tls::Client::new(Arc::new(Tcp), &ca_cert, None).unwrap();
    let tls_net: Arc<dyn Net> = Arc::new(tls_net);
    let net = Arc::new(TlsOrPlain(Arc::clone(&tls_net)));
    let crowd = Crowd::start(net, local.partner_addresses(), &partner.key, event);
    crowd.await_sales("without TLS");
    for allow_plaintext in [true, false] {
        for index in 0..3 {
            let id = local.nodes()[index].id;
            let cert_dir = certificates(&tls_config, id).unwrap();
            let change = |config: &mut Config| {
                config.tls.directory = cert_dir;
                config.tls.allow_plaintext = allow_plaintext;
            };
            local.reconfigure(index, change).unwrap();
            local.terminate(index, STEP_TIMEOUT).expect("a clean stop");
            local.restart(index).unwrap();
            local.wait_ready(index, STEP_TIMEOUT).unwrap();
            crowd.await_sales("after another node was reconfigured");
        }
    }
    let sold = crowd.stop();
    let node = &local.nodes()[0].partner_address;
    assert_eq!(sold_seats(&tls_net, node, &partner.key, event), sold);
    assert_certificate_login(&local, dir.path(), &partner.key, event);
    // An HTTP/2 client connects without waiting for the server, so only a call proves that plaintext is refused.
    let plain = new_runtime().block_on(async {
        let channel = connect::connect(&(Arc::new(Tcp) as _), node).await?;
        let key = Bearer::new(&partner.key)?;
        let seats = SeatsServiceClient::with_interceptor(channel, key).get_seats(GetSeatsRequest::default()).await;
        anyhow::Ok(seats.map(|_| ()).map_err(|status| status.code()))
    });
    assert!(!matches!(plain, Ok(Ok(()) | Err(Code::NotFound))), "a call was accepted without TLS: {plain:?}");
}

/// Checks that a client certificate replaces an API key, both for a partner and for an operator's call that involves
/// other nodes.
fn assert_certificate_login(local: &LocalCluster, dir: &Path, key: &str, event: u64) {
    let authorities = Authorities::read(dir).unwrap();
    let now_s = MachineClock.now_ms() / 1000;
    let id = |key: &str| key.split('_').nth(1).unwrap().to_owned();
    let cert_dir = authorities.issue_caller(&id(key), now_s).unwrap();
    let (certificate, tls_key) = (cert_dir.join(CALLER_CERTIFICATE), cert_dir.join(CALLER_KEY));
    let ca_cert = dir.join(onsale_tls::directory::NODE_CA_FILE);
    let net = onsale_tls::Client::new(Arc::new(Tcp), &ca_cert, Some((&certificate, &tls_key)));
    let net: Arc<dyn Net> = Arc::new(net.unwrap());
    let response = new_runtime().block_on(async {
        let channel = connect::connect(&net, &local.nodes()[1].partner_address).await.unwrap();
        let request = GetSeatsRequest { event_id: event, linearizable: true };
        SeatsServiceClient::new(channel).get_seats(request).await
    });
    response.expect("the certificate is accepted");

    let url = format!("https://{}", local.nodes()[2].http_address);
    let ctl = |args: &[&str]| {
        let mut command = std::process::Command::new(ONSALE);
        command.args(["ctl", "--json", "--url", &url]).arg("--ca-cert").arg(&ca_cert);
        let output = stdout_of(command.args(args)).unwrap();
        serde_json::from_str::<serde_json::Value>(&output).unwrap()
    };
    let new_key = ctl(&["--key", local.operator_key(), "keys", "add", "--operator"]);
    let key_id = new_key["key_id"].as_str().unwrap();
    let cert_dir = authorities.issue_caller(key_id, now_s).unwrap();
    let cert_dir = cert_dir.to_str().unwrap();
    // A node refuses the new key until its own copy of the map has it.
    wait("each node has answered for itself", || {
        let groups = ctl(&["--certificate", cert_dir, "groups", "list"]);
        groups.get("silent_nodes").is_none()
    });
}

/// A partner's network layer that tries TLS first and falls back to plaintext.
struct TlsOrPlain(Arc<dyn Net>);

#[async_trait::async_trait]
impl Net for TlsOrPlain {
    async fn dial(&self, address: &str) -> std::io::Result<Box<dyn Io>> {
        match self.0.dial(address).await {
            Ok(stream) => Ok(stream),
            Err(_) => Tcp.dial(address).await,
        }
    }

    async fn listen(&self, _: &str) -> std::io::Result<Incoming> {
        Err(std::io::ErrorKind::Unsupported.into())
    }
}

fn three_nodes() -> LocalCluster {
    crate::support::nodes::start(3, Config::default())
}

fn open_event(api: &Api) -> u64 {
    let plan = venue::plan("Large", 50, 2000);
    let event = api.open_event(&new_event("Membership", "Large", 1800, &plan));
    event.unwrap().event_id
}

/// Buyers that keep buying on a separate runtime while the test changes the cluster.
struct Crowd {
    sold: Sold,
    stop: Arc<AtomicBool>,
    thread: std::thread::JoinHandle<()>,
}

impl Crowd {
    fn start(net: Arc<dyn Net>, nodes: Vec<String>, key: &str, event: u64) -> Crowd {
        let sold = Sold::default();
        let stop = Arc::new(AtomicBool::new(false));
        let key = Bearer::new(key).unwrap();
        let thread = {
            let (sold, stop) = (Arc::clone(&sold), Arc::clone(&stop));
            std::thread::spawn(move || {
                new_runtime().block_on(async {
                    let client = Client::session(net, nodes, key);
                    let mut buyers = JoinSet::new();
                    for number in 0..BUYERS {
                        let (sold, stop) = (Arc::clone(&sold), Arc::clone(&stop));
                        buyers.spawn(buy(client.clone(), event, number, sold, stop));
                    }
                    while let Some(buyer) = buyers.join_next().await {
                        buyer.expect("a buyer does not panic");
                    }
                });
            })
        };
        Crowd { sold, stop, thread }
    }

    /// Waits until over 100 more seats are sold.
    fn await_sales(&self, phase: &str) {
        let count = || self.sold.lock().expect("no buyer panicked").len();
        let before = count();
        wait(phase, || count() > before + 100);
    }

    fn stop(self) -> BTreeSet<(u16, u32)> {
        self.stop.store(true, Ordering::Relaxed);
        self.thread.join().expect("the crowd does not panic");
        self.sold.lock().expect("no buyer panicked").clone()
    }
}

/// Buys one seat at a time. Every call must end with a definite result.
async fn buy(client: Client, event: u64, number: u64, sold: Sold, stop: Arc<AtomicBool>) {
    let mut keys = new_keys(number);
    while !stop.load(Ordering::Relaxed) {
        keys.tick(tokio::time::Instant::now());
        let (hold, order) = (keys.next_id(), keys.next_id());
        let place = hold_call(hold, 0, vec![Line::best(1)]);
        let confirm = confirm_call(hold, order, "crowd".to_owned());
        for (key, call) in [(hold, place), (order, confirm)] {
            let answer = client.call(event, key, call, CALL_TIMEOUT).await;
            let Answer::Done { seats, .. } = answer.unwrap() else {
                panic!("the call was refused although seats are available");
            };
            if key == order {
                let mut sold = sold.lock().expect("no buyer panicked");
                for run in seats {
                    assert!(sold.insert((run.section, run.first)), "{run:?} twice");
                }
            }
        }
        // Buy slowly, so that the event does not sell out during the test.
        tokio::time::sleep(Duration::from_millis(25)).await;
    }
}

fn sold_seats(net: &Arc<dyn Net>, node: &str, key: &str, event: u64) -> BTreeSet<(u16, u32)> {
    let key = Bearer::new(key).unwrap();
    let response = new_runtime().block_on(async {
        let channel = connect::connect(net, node).await.unwrap();
        let request = GetSeatsRequest { event_id: event, linearizable: true };
        SeatsServiceClient::with_interceptor(channel, key)
            .get_seats(request)
            .await
            .expect("the new node answers")
            .into_inner()
    });
    let mut seats = BTreeSet::new();
    for section in response.sections {
        for seat in 0..section.seat_count {
            if section.sold[seat as usize / 8] >> (seat % 8) & 1 == 1 {
                seats.insert((section.section as u16, seat));
            }
        }
    }
    seats
}

fn wait(condition: &str, mut done: impl FnMut() -> bool) {
    let deadline = Instant::now() + STEP_TIMEOUT;
    while !done() {
        assert!(Instant::now() < deadline, "not within {STEP_TIMEOUT:?}: {condition}");
        std::thread::sleep(Duration::from_millis(50));
    }
}

fn state(api: &Api, node: u64) -> Option<String> {
    let nodes = api.nodes().unwrap();
    let found = nodes.into_iter().find(|it| it.node_id == node)?;
    Some(found.state)
}

fn is_voter(api: &Api, node: u64) -> bool {
    let groups = api.groups().unwrap();
    groups.iter().any(|group| group.voters.contains(&node))
}

/// Whether any sale group still has a replica on the node. The root group is on every node until
/// it is removed.
fn has_replicas(api: &Api, node: u64) -> bool {
    let groups = api.groups().unwrap();
    groups
        .iter()
        .filter(|group| group.group_id != ROOT_GROUP)
        .any(|group| group.voters.contains(&node) || group.learners.contains(&node))
}
