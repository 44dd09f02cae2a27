//! Runs a waiting room on three real nodes. The leader is killed once while visitors join, and again while they are
//! admitted. No queue position may be lost, duplicated or changed; a hold needs the visitor's own pass; a pass cannot
//! be overspent; and the published evidence must verify.
//!
//! This is one test with two partners, `crowd` and `club`. Its steps are in the submodules. The *lobby* holds the
//! visitors who join before the sale opens, a *pass* lets an admitted visitor hold seats, and the *evidence* lets
//! anyone recompute the lobby's shuffle.

mod floods;
mod positions;
mod session;
mod tokens;

use std::sync::Arc;
use std::time::{Duration, Instant};

use onsale_api::requests::{EnableQueue, QueueLane};
use onsale_cluster::components::Net;
use onsale_proto::channel::v1::admission_service_client::AdmissionServiceClient;
use onsale_proto::channel::v1::session_service_client::SessionServiceClient;
use onsale_proto::channel::v1::{Place, RejectionReason};
use onsale_server::config::Config;
use onsale_tools::load::call::Id;
use onsale_tools::load::connect::{self, Bearer, Tcp};
use onsale_tools::load::keys::IdGenerator;
use onsale_tools::load::{Answer, Call, Client, Line, WaitingRoomClient, venue};
use onsale_tools::local::LocalCluster;
use onsale_tools::local::api::{Api, time_in};
use tonic::service::interceptor::InterceptedService;
use tonic::transport::Channel;

use crate::support::nodes::new_event;
use crate::support::partner::new_keys;

const TIMEOUT: Duration = Duration::from_secs(60);
const CROWD: usize = 3_000;
const MEMBERS: usize = 500;
const PASS_TICKETS: u16 = 4;

type Admission = AdmissionServiceClient<InterceptedService<Channel, Bearer>>;

/// A partner's clients, and the IDs of its visitors.
struct Partner {
    client: Client,
    visitors: WaitingRoomClient,
    /// One client for each node, without retries.
    nodes: Vec<Admission>,
    /// A client for the first node.
    session: SessionServiceClient<InterceptedService<Channel, Bearer>>,
    ids: Vec<Id>,
}

impl Partner {
    fn new(local: &LocalCluster, key: &str, keys: &mut IdGenerator, count: usize) -> Partner {
        let net: Arc<dyn Net> = Arc::new(Tcp);
        let nodes = local.partner_addresses();
        let bearer = Bearer::new(key).unwrap();
        let admission = |address: &String| {
            let channel = connect::connect_lazily(&net, address).unwrap();
            AdmissionServiceClient::with_interceptor(channel, bearer.clone())
        };
        Partner {
            client: Client::unary(&net, &nodes, bearer.clone()).unwrap(),
            visitors: WaitingRoomClient::new(&net, &nodes, bearer.clone()).unwrap(),
            nodes: nodes.iter().map(admission).collect(),
            session: SessionServiceClient::with_interceptor(
                connect::connect_lazily(&net, &nodes[0]).unwrap(),
                bearer.clone(),
            ),
            ids: (0..count).map(|_| keys.next_id()).collect(),
        }
    }

    /// Returns the queue positions of all of this partner's visitors.
    async fn places(&self, event: u64) -> Vec<Place> {
        self.visitors.places(event, &self.ids).await.unwrap()
    }

    /// Tries to hold the best `quantity` seats.
    async fn hold(&self, event: u64, key: Id, buyer: Id, pass: &str, quantity: u16) -> HoldResult {
        let call =
            Call::PlaceHold { pass: pass.to_owned(), hold: key, buyer, ttl_s: 0, lines: vec![Line::best(quantity)] };
        match self.client.call(event, key, call, TIMEOUT).await {
            Ok(Answer::Done { .. }) => Ok(()),
            Ok(Answer::Rejected { why, .. }) => Err(RejectionReason::try_from(i32::from(why.reason)).unwrap()),
            Err(error) => panic!("no answer: {error}"),
        }
    }
}

type HoldResult = Result<(), RejectionReason>;

#[test]
fn waiting_room_survives_leader_failures() {
    let mut local = crate::support::nodes::start(3, Config::default());
    let api = local.api();
    let crowd_key = api.create_partner("Crowd").unwrap().key;
    let club_info = api.create_partner("Club").unwrap();
    let plan = venue::plan("Hall", 10, 500);
    let event = api.create_event(&new_event("Night", "Hall", 1800, &plan)).unwrap().event_id;
    api.enable_waiting_room(event, &room_settings()).expect("the waiting room is enabled");

    let runtime = tokio::runtime::Runtime::new().unwrap();
    let flood_joins = runtime.block_on(async {
        let mut keys = new_keys(7);
        let crowd = Partner::new(&local, &crowd_key, &mut keys, CROWD);
        let club = Partner::new(&local, &club_info.key, &mut keys, MEMBERS);
        positions::fill_lobby(&mut local, &api, event, &crowd, &club).await;
        positions::check_partner_isolation(event, &crowd, &club).await;
        floods::check_address_flood(event, &crowd, &mut keys).await;
        session::check_calls(event, &crowd, &mut keys).await;
        let flood_joins = floods::check_device_flood(event, &crowd, &mut keys).await;
        let without_pass = crowd.hold(event, keys.next_id(), crowd.ids[0], "", 1).await;
        assert_eq!(without_pass, Err(RejectionReason::NotOnSale));

        // Open the sale, and kill the leader while it admits visitors.
        crate::support::nodes::close_lobby(&api, event);
        let before = positions::await_shuffle(event, &crowd).await;
        let leader = leader(&local, &api, event);
        local.kill(leader);
        local.restart(leader).expect("the node restarts");
        let admitted = positions::first_admitted(event, &crowd).await;
        positions::assert_unchanged(event, &crowd, &before).await;
        local.wait_ready(leader, TIMEOUT).expect("the node is ready");

        let (visitor, pass) = &admitted[0];
        keys.tick(tokio::time::Instant::now());
        tokens::check_pass_ownership(event, &crowd, &club, &mut keys, &admitted).await;
        api.rotate_pass_key().expect("the key is rotated");
        let club_id = club_info.partner_id;
        tokens::check_external_room(&api, event, &club, club_id, &mut keys).await;
        tokens::check_enqueue_tokens(&api, event, &club, club_id, &mut keys).await;
        floods::check_hold_churn(event, &crowd, &mut keys, &admitted[2]).await;
        tokens::check_pass_limit(event, &crowd, &mut keys, *visitor, pass).await;
        positions::check_watch_until_close(&api, event, &crowd, &before).await;
        flood_joins
    });

    let file = api.evidence(event).expect("the evidence is published");
    let verdict = onsale_audit::waiting_room::verify(&file, None).expect("the evidence verifies");
    let in_lobby = CROWD + MEMBERS + floods::FLOOD + session::JOINED + flood_joins;
    assert_eq!(verdict.lobby as usize, in_lobby);
    assert!(verdict.released > 0, "nobody was admitted");
    assert_eq!(verdict.removed, 1, "one visitor left");
    let queue = api.queue(event).unwrap();
    assert_eq!(queue.joined as usize, in_lobby + tokens::JOINED);
}

/// Configures two lanes. The club's members (class 1) get two of every three admissions.
fn room_settings() -> EnableQueue {
    let lane = |class, weight| QueueLane { channel: None, class, weight };
    EnableQueue {
        fair: None,
        high_demand: false,
        lobby_at: time_in(Duration::ZERO),
        opens_at: time_in(crate::support::nodes::FAR_AHEAD),
        beacon: false,
        pass_ttl_s: 600,
        pass_tickets: Some(PASS_TICKETS),
        per_minute: Some(6_000),
        // No limit on the number of admitted visitors who are checking out at once.
        max_active: None,
        hold_ms: 250,
        lanes: vec![lane(Some(1), 2), lane(None, 1)],
    }
}

fn leader(local: &LocalCluster, api: &Api, event: u64) -> usize {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        let leader = api.event(event).unwrap().leader;
        match leader.and_then(|id| local.index_of(id)) {
            Some(index) if local.is_running(index) => return index,
            _ => assert!(Instant::now() < deadline, "the event has no leader"),
        }
        std::thread::sleep(Duration::from_millis(50));
    }
}
