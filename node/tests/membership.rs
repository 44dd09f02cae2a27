//! While a sale runs on three real nodes, a fourth joins, catches up and becomes a voter, and one
//! of the first three is drained and removed, all through the cluster API. The sale never stops
//! and loses nothing.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use cluster::components::{Incoming, Io, Net, WallClock as _};
use cluster::types::ROOT_GROUP;
use onsale::config::Config;
use proto::channel::v1::GetSeatsRequest;
use proto::channel::v1::seats_service_client::SeatsServiceClient;
use tls::making::{Authorities, CALLER_CERTIFICATE, CALLER_KEY};
use tokio::task::JoinSet;
use tonic::Code;
use tools::load::connect::{self, Bearer, MachineClock, Tcp};
use tools::load::{Answer, Client, Line, venue};
use tools::local::api::Api;
use tools::local::{Local, certificates};

use crate::support::nodes::new_event;
use crate::support::partner::{confirm_call, hold_call, new_keys, new_runtime};
use crate::support::program::{ONSALE, stdout_of};

const BUYERS: u64 = 8;
const CALL_LIMIT: Duration = Duration::from_secs(60);
const STEP_LIMIT: Duration = Duration::from_secs(60);
/// The fourth node's id; the first node is the one that leaves.
const NEW: u64 = 4;
const OLD: u64 = 1;

/// Seats buyers were told are theirs.
type Sold = Arc<Mutex<BTreeSet<(u16, u32)>>>;

#[test]
fn a_node_joins_and_another_leaves_while_the_sale_runs() {
    let mut local = three_nodes();
    // The node that leaves is not asked: it is not told any more.
    let staying = local.nodes()[1..]
        .iter()
        .map(|node| node.http_address.clone())
        .collect();
    let api = Api::new(staying, local.operator_key());
    let partner = api.partner("Crowd").expect("a partner is made");
    let event = open_event(&api);
    let crowd = Crowd::start(
        Arc::new(Tcp),
        local.partner_addresses(),
        &partner.key,
        event,
    );
    crowd.sells_on("before anything happens");

    let index = local
        .join_one()
        .expect("the fourth node starts and is taken in");
    assert_eq!(local.nodes()[index].id, NEW);
    wait("the new node is known", || {
        state(&api, NEW).as_deref() == Some("learner")
    });
    crowd.sells_on("beside a learner");
    api.promote(NEW).expect("the node is promoted");
    wait("the new node votes", || votes(&api, NEW));
    crowd.sells_on("with a fourth voter");

    api.drain(OLD).expect("the node is drained");
    wait("the old node carries nothing", || !carries(&api, OLD));
    crowd.sells_on("with a drained node");
    api.remove(OLD).expect("the node is removed");
    wait("the old node is forgotten", || state(&api, OLD).is_none());
    let old = local.index_of(OLD).expect("it was started here");
    local
        .terminate(old, STEP_LIMIT)
        .expect("a removed node stops in good order");
    crowd.sells_on("without the old node");

    let sold = crowd.stop();
    let newest = local.nodes()[index].partner_address.clone();
    let held_here = sold_seats(&(Arc::new(Tcp) as _), &newest, &partner.key, event);
    assert_eq!(held_here, sold, "what the new node says is sold");
}

/// Each node is started anew twice: with certificates and open to both, then for TLS alone. Partners change when they like.
#[test]
#[ignore = "slow: restarts every node several times during a sale"]
fn a_cluster_changes_over_to_tls_while_it_sells() {
    let mut local = three_nodes();
    let api = local.api();
    let partner = api.partner("Crowd").expect("a partner is made");
    let event = open_event(&api);
    let folder = tempfile::tempdir().expect("a folder");
    let mut secured = Config::default();
    secured.tls.folder = folder.path().to_owned();
    certificates(&secured, 1).expect("are made");
    let authority = folder.path().join(tls::folder::NODES);
    let sealed = tls::Client::new(Arc::new(Tcp), &authority, None).expect("trusts them");
    let sealed: Arc<dyn Net> = Arc::new(sealed);
    let either = Arc::new(Either(Arc::clone(&sealed)));
    let crowd = Crowd::start(either, local.partner_addresses(), &partner.key, event);
    crowd.sells_on("without TLS");
    for plain_too in [true, false] {
        for index in 0..3 {
            let id = local.nodes()[index].id;
            let own = certificates(&secured, id).expect("are made");
            let change = |config: &mut Config| {
                config.tls.folder = own;
                config.tls.plain_too = plain_too;
            };
            local.reconfigure(index, change).expect("is written");
            local
                .terminate(index, STEP_LIMIT)
                .expect("leaves in good order");
            local.restart(index).expect("starts");
            local.wait_ready(index, STEP_LIMIT).expect("is ready");
            crowd.sells_on("with one node more that has certificates");
        }
    }
    let sold = crowd.stop();
    let node = &local.nodes()[0].partner_address;
    assert_eq!(sold_seats(&sealed, node, &partner.key, event), sold);
    a_certificate_stands_for_its_key(&local, folder.path(), &partner.key, event);
    // HTTP/2 connects before it has heard a word.
    let plain = new_runtime().block_on(async {
        let channel = connect::connect(&(Arc::new(Tcp) as _), node).await?;
        let key = Bearer::new(&partner.key)?;
        let seats = SeatsServiceClient::with_interceptor(channel, key)
            .get_seats(GetSeatsRequest::default())
            .await;
        anyhow::Ok(seats.map(|_| ()).map_err(|status| status.code()))
    });
    assert!(
        !matches!(plain, Ok(Ok(()) | Err(Code::NotFound))),
        "let in without TLS: {plain:?}"
    );
}

/// A partner calls without its key, and so does an operator whose call other nodes help to answer.
fn a_certificate_stands_for_its_key(local: &Local, folder: &Path, key: &str, event: u64) {
    let authorities = Authorities::read(folder).expect("are there");
    let now_s = MachineClock.now_ms() / 1000;
    let id = |key: &str| key.split('_').nth(1).expect("has an id").to_owned();
    let shown = authorities.caller(&id(key), now_s).expect("is made");
    let (certificate, own_key) = (shown.join(CALLER_CERTIFICATE), shown.join(CALLER_KEY));
    let authority = folder.join(tls::folder::NODES);
    let net = tls::Client::new(Arc::new(Tcp), &authority, Some((&certificate, &own_key)));
    let net: Arc<dyn Net> = Arc::new(net.expect("can be used"));
    let known = new_runtime().block_on(async {
        let channel = connect::connect(&net, &local.nodes()[1].partner_address)
            .await
            .expect("connects");
        let asked = GetSeatsRequest {
            event_id: event,
            linearizable: true,
        };
        SeatsServiceClient::new(channel).get_seats(asked).await
    });
    known.expect("is let in");

    let url = format!("https://{}", local.nodes()[2].http_address);
    let ctl = |words: &[&str]| {
        let mut command = std::process::Command::new(ONSALE);
        command
            .args(["ctl", "--json", "--url", &url])
            .arg("--authority")
            .arg(&authority);
        let output = stdout_of(command.args(words)).unwrap();
        serde_json::from_str::<serde_json::Value>(&output).expect("is JSON")
    };
    let made = ctl(&["--key", local.operator_key(), "keys", "add", "--operator"]);
    let shown = authorities
        .caller(made["key_id"].as_str().expect("is text"), now_s)
        .expect("is made");
    let shown = shown.to_str().expect("is text");
    // A node refuses the new key until its own copy of the map has it.
    wait("each node has answered for itself", || {
        let groups = ctl(&["--certificate", shown, "groups", "list"]);
        groups.get("silent_nodes").is_none()
    });
}

/// A partner's program that was told of both.
struct Either(Arc<dyn Net>);

#[async_trait::async_trait]
impl Net for Either {
    async fn dial(&self, address: &str) -> std::io::Result<Box<dyn Io>> {
        match self.0.dial(address).await {
            Ok(sealed) => Ok(sealed),
            Err(_) => Tcp.dial(address).await,
        }
    }

    async fn listen(&self, _: &str) -> std::io::Result<Incoming> {
        Err(std::io::ErrorKind::Unsupported.into())
    }
}

fn three_nodes() -> Local {
    crate::support::nodes::start(3, Config::default())
}

fn open_event(api: &Api) -> u64 {
    let plan = venue::plan("Large", 50, 2000);
    let event = api.open_event(&new_event("Membership", "Large", 1800, &plan));
    event.expect("an event is opened").event_id
}

/// Buyers on a runtime of their own, for as long as the test moves nodes about.
struct Crowd {
    sold: Sold,
    stop: Arc<AtomicBool>,
    thread: std::thread::JoinHandle<()>,
}

impl Crowd {
    fn start(net: Arc<dyn Net>, nodes: Vec<String>, key: &str, event: u64) -> Crowd {
        let sold = Sold::default();
        let stop = Arc::new(AtomicBool::new(false));
        let key = Bearer::new(key).expect("a key is text");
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

    /// Waits until more is sold than now.
    fn sells_on(&self, when: &str) {
        let count = || self.sold.lock().expect("no buyer panicked").len();
        let before = count();
        wait(when, || count() > before + 100);
    }

    fn stop(self) -> BTreeSet<(u16, u32)> {
        self.stop.store(true, Ordering::Relaxed);
        self.thread.join().expect("the crowd does not panic");
        self.sold.lock().expect("no buyer panicked").clone()
    }
}

/// One seat after the other; every call ends with a certain answer.
async fn buy(client: Client, event: u64, number: u64, sold: Sold, stop: Arc<AtomicBool>) {
    let mut keys = new_keys(number);
    while !stop.load(Ordering::Relaxed) {
        keys.tick(tokio::time::Instant::now());
        let (hold, order) = (keys.make(), keys.make());
        let place = hold_call(hold, 0, vec![Line::best(1)]);
        let confirm = confirm_call(hold, order, "crowd".to_owned());
        for (key, call) in [(hold, place), (order, confirm)] {
            let answer = client.call(event, key, call, CALL_LIMIT).await;
            let Answer::Done { seats, .. } = answer.expect("an answer") else {
                panic!("a house that is not full refuses");
            };
            if key == order {
                let mut sold = sold.lock().expect("no buyer panicked");
                for run in seats {
                    assert!(sold.insert((run.section, run.first)), "{run:?} twice");
                }
            }
        }
        // Slow enough that the house outlasts the changes.
        tokio::time::sleep(Duration::from_millis(25)).await;
    }
}

fn sold_seats(net: &Arc<dyn Net>, node: &str, key: &str, event: u64) -> BTreeSet<(u16, u32)> {
    let key = Bearer::new(key).expect("a key is text");
    let answer = new_runtime().block_on(async {
        let channel = connect::connect(net, node).await.expect("a connection");
        let request = GetSeatsRequest {
            event_id: event,
            linearizable: true,
        };
        SeatsServiceClient::with_interceptor(channel, key)
            .get_seats(request)
            .await
            .expect("the new node answers")
            .into_inner()
    });
    let mut seats = BTreeSet::new();
    for section in answer.sections {
        for seat in 0..section.seat_count {
            if section.sold[seat as usize / 8] >> (seat % 8) & 1 == 1 {
                seats.insert((section.section as u16, seat));
            }
        }
    }
    seats
}

fn wait(what: &str, mut done: impl FnMut() -> bool) {
    let until = Instant::now() + STEP_LIMIT;
    while !done() {
        assert!(Instant::now() < until, "not within {STEP_LIMIT:?}: {what}");
        std::thread::sleep(Duration::from_millis(50));
    }
}

fn state(api: &Api, node: u64) -> Option<String> {
    let nodes = api.nodes().expect("nodes are listed");
    let found = nodes.into_iter().find(|one| one.node_id == node)?;
    Some(found.state)
}

fn votes(api: &Api, node: u64) -> bool {
    let groups = api.groups().expect("groups are listed");
    groups.iter().any(|group| group.voters.contains(&node))
}

/// Whether any sale group still has a replica on the node. The root group is on every node until
/// it is removed.
fn carries(api: &Api, node: u64) -> bool {
    let groups = api.groups().expect("groups are listed");
    groups
        .iter()
        .filter(|group| group.group_id != ROOT_GROUP)
        .any(|group| group.voters.contains(&node) || group.learners.contains(&node))
}
