//! CAPTCHAs in a waiting room, verified by a mock server. Each partner has its own CAPTCHA configuration.
//!
//! A token's first word selects the mock's behaviour: `good` passes once, `elsewhere` reports another hostname,
//! `crowded` reports none, and `app` comes from a mobile app. `quota`, `gateway`, `page`, `long`, `internal` and
//! `silent` are failures of the service. A suffix only makes a token unique.

mod mock;

use std::cell::Cell;
use std::collections::HashMap;
use std::time::Duration;

use mock::{MockCaptcha, SECRET};
use onsale_auth::challenge::ProofOfWork;
use onsale_core::ids::VisitorId;
use onsale_proto::channel::v1 as pb;
use onsale_proto::channel::v1::admission_service_client::AdmissionServiceClient;
use onsale_proto::channel::v1::session_result::Result as Outcome;
use onsale_proto::channel::v1::session_service_client::SessionServiceClient;
use onsale_server::config::Config;
use onsale_tools::load::venue;
use onsale_tools::local::LocalCluster;
use onsale_tools::local::api::time_in;
use serde_json::json;
use tokio::runtime::Runtime;
use tonic::Request;
use tonic_types::StatusExt as _;

use crate::admin::client::until;
use crate::support::nodes::new_event;

/// The service and extra settings of partners 1 to 8, indexed by the constants below. Partner 9 has no CAPTCHA.
const SHOPS: [(&str, &str); 8] = [
    ("turnstile", "asks = 'everybody'\naction = 'join'"),
    ("hcaptcha", "asks = 'everybody'"),
    ("recaptcha-v2", "asks = 'everybody'"),
    ("recaptcha-v3", "asks = 'everybody'\naction = 'join'\nscore_min = 0.7"),
    ("turnstile", "asks = 'everybody'\nwhen_down = 'wait'\ntimeout_ms = 100"),
    ("turnstile", "asks = 'everybody'\nsecret = 'a mistyped secret'"),
    ("hcaptcha", ""),
    ("hcaptcha", "asks = 'everybody'\nevents = [0]"),
];
const TURNSTILE: usize = 0;
const HCAPTCHA: usize = 1;
const V2: usize = 2;
const V3: usize = 3;
const WAITS_WHEN_DOWN: usize = 4;
const MISTYPED: usize = 5;
const SUSPECTS_ONLY: usize = 6;
const OTHER_EVENT: usize = 7;

struct Room {
    local: LocalCluster,
    _service: MockCaptcha,
    event: u64,
    keys: Vec<String>,
    runtime: Runtime,
    visitors: Cell<u128>,
}

/// The refusal of a join: its reason and metadata.
type Refusal = (String, HashMap<String, String>);

impl Room {
    fn open() -> Room {
        let service = MockCaptcha::start();
        let address = service.url.clone();
        let mut config = "[partner]\nwelcome_per_device_min = 1\ntimeout_ms = 30000\n".to_owned();
        for (partner, (service, extra)) in (1..).zip(SHOPS) {
            config += &format!(
                "[[access.captchas]]\nservice = '{service}'\naddress = '{address}/{service}'\nsite_key = 'site'\n\
                 partners = [{partner}]\nhostnames = ['other.example', 'Shop.example']\n{extra}\n"
            );
            if !extra.contains("timeout_ms") {
                config += "timeout_ms = 20000\n";
            }
            if !extra.contains("secret") {
                config += &format!("secret = '{SECRET}'\n");
            }
        }
        let local = crate::admin::start(2, toml::from_str(&config).unwrap());
        let api = local.api();
        let keys = (0..=SHOPS.len()).map(|at| api.create_partner(&format!("Shop {at}")).unwrap().key).collect();
        let plan = venue::plan("Hall", 1, 50);
        let event = new_event("Aida", "Hall", 600, &plan);
        let event = api.create_event(&event).unwrap().event_id;
        let times = json!({ "lobby_at": time_in(Duration::ZERO), "opens_at": time_in(Duration::from_secs(3600)) });
        api.enable_waiting_room(event, &serde_json::from_value(times).unwrap()).unwrap();
        let room =
            Room { local, _service: service, event, keys, runtime: Runtime::new().unwrap(), visitors: Cell::new(0) };
        for node in 0..2 {
            until("a partner without a CAPTCHA can add a visitor", || {
                room.join_at(node, SHOPS.len(), &room.visitor("")).ok()
            });
        }
        room
    }

    /// Builds the join request of a new visitor.
    fn visitor(&self, token: &str) -> pb::JoinRequest {
        self.visitors.set(self.visitors.get() + 1);
        pb::JoinRequest {
            event_id: self.event,
            visitor: self.visitors.get().to_be_bytes().to_vec().into(),
            captcha_token: token.into(),
            ..Default::default()
        }
    }

    fn address(&self, node: usize) -> String {
        format!("http://{}", self.local.nodes()[node].partner_address)
    }

    fn request<T>(&self, shop: usize, message: T) -> Request<T> {
        let mut request = Request::new(message);
        let bearer = format!("Bearer {}", self.keys[shop]).parse().unwrap();
        request.metadata_mut().insert("authorization", bearer);
        request
    }

    /// Retries the join while the leader changes, as a shop would.
    fn join_at(&self, node: usize, shop: usize, join: &pb::JoinRequest) -> Result<(), Refusal> {
        until("the join is answered", || {
            let response = self.runtime.block_on(async {
                let mut client = AdmissionServiceClient::connect(self.address(node)).await.unwrap();
                client.join(self.request(shop, join.clone())).await
            });
            let Err(status) = response else {
                return Some(Ok(()));
            };
            let info = status.get_details_error_info().unwrap();
            let is_transient = ["NO_LEADER", "UNKNOWN_OUTCOME"].contains(&&*info.reason);
            (!is_transient).then_some(Err((info.reason, info.metadata)))
        })
    }

    /// Joins and summarises the result: `in` (joined), `work` (proof of work required), `widget` (CAPTCHA required),
    /// the reason why the token was refused, or the reason of another error.
    fn outcome(&self, shop: usize, join: &pb::JoinRequest) -> String {
        match self.join_at(0, shop, join) {
            Ok(()) => "in".into(),
            Err((reason, _)) if reason != "CHALLENGE_REQUIRED" => reason,
            Err((_, metadata)) if metadata.contains_key("challenge") => "work".into(),
            Err((_, metadata)) => metadata.get("refused").cloned().unwrap_or("widget".into()),
        }
    }
}

#[test]
fn waiting_room_verifies_tokens_with_each_service() {
    let room = Room::open();
    token_admits_one_visitor(&room);
    verification_is_checked_against_the_settings(&room);
    proof_of_work_replaces_an_unavailable_service(&room);
    only_suspects_are_challenged_by_default(&room);
    session_verifies_each_join_separately(&room);
    let log = std::fs::read_to_string(&room.local.nodes()[0].log).unwrap();
    assert!(log.contains("invalid-input-secret") && log.contains("Over free quota"));
    assert!(!log.contains(SECRET) && !log.contains("mistyped"));
}

fn token_admits_one_visitor(room: &Room) {
    for shop in [TURNSTILE, HCAPTCHA, V2, V3] {
        let (reason, metadata) = room.join_at(0, shop, &room.visitor("")).unwrap_err();
        assert_eq!(
            (&*reason, &*metadata["captcha"], &*metadata["site_key"]),
            ("CHALLENGE_REQUIRED", SHOPS[shop].0, "site")
        );
        assert_eq!(metadata.contains_key("action"), matches!(shop, TURNSTILE | V3));
        let token = format!("good.{shop}");
        let malformed = pb::JoinRequest { party_size: 300, ..room.visitor(&token) };
        assert_eq!(room.outcome(shop, &malformed), "BAD_REQUEST");
        let join = room.visitor(&token);
        assert_eq!(room.outcome(shop, &join), "in");
        assert_eq!(room.outcome(shop, &join), "in", "a join may be repeated");
        // Another node must verify the token again, and only Turnstile supports idempotent retries.
        assert_eq!(room.join_at(1, shop, &join).is_ok(), shop == TURNSTILE);
        assert_eq!(room.outcome(shop, &room.visitor(&token)), "spent");
        assert_eq!(room.outcome(shop, &room.visitor("forged")), "invalid");
        let other_host = room.visitor(&format!("elsewhere.{shop}"));
        assert_eq!(room.outcome(shop, &other_host), "hostname");
    }
}

fn verification_is_checked_against_the_settings(room: &Room) {
    for (shop, token, outcome) in [
        (TURNSTILE, "other-action.1", "action"),
        (TURNSTILE, "malformed", "invalid"),
        (TURNSTILE, &format!("good.{}", "a".repeat(2048)), "invalid"),
        (HCAPTCHA, &format!("good.{}", "a".repeat(4096)), "in"),
        (HCAPTCHA, &"a".repeat(17 << 10), "BAD_REQUEST"),
        (HCAPTCHA, "good.<b>&secret=", "invalid"),
        (HCAPTCHA, "crowded.1", "in"),
        (V2, "crowded.2", "hostname"),
        (V2, "app", "in"),
        (V3, "other-action.2", "action"),
        (V3, "score-69", "score"),
        (V3, "score-70", "in"),
        (V3, "unscored", "score"),
        (V3, "quota", "work"),
        (V2, "gateway", "work"),
        (V2, "page", "work"),
        (V2, "long", "work"),
        (TURNSTILE, "internal", "work"),
        (MISTYPED, "good.mistake", "keys"),
        (WAITS_WHEN_DOWN, "gateway", "BUSY"),
        (WAITS_WHEN_DOWN, "silent", "BUSY"),
        (OTHER_EVENT, "", "in"),
    ] {
        let actual = room.outcome(shop, &room.visitor(token));
        assert_eq!(actual, outcome, "{token:.20}");
    }
}

fn proof_of_work_replaces_an_unavailable_service(room: &Room) {
    let mut join = room.visitor("gateway");
    let (_, metadata) = room.join_at(0, HCAPTCHA, &join).unwrap_err();
    let visitor = VisitorId(room.visitors.get());
    let hardness = metadata["hardness"].parse().unwrap();
    let is_solution = |answer: &[u8; 8]| ProofOfWork::zero_bits(&metadata["challenge"], visitor, answer) >= hardness;
    let solution = (0_u64..).map(u64::to_be_bytes).find(is_solution).unwrap();
    join.proof_of_work = solution.to_vec().into();
    // The proof counts only while the service is failing.
    for (token, outcome) in [("", "widget"), ("forged", "invalid"), ("gateway", "in")] {
        join.captcha_token = token.into();
        assert_eq!(room.outcome(HCAPTCHA, &join), outcome);
    }
}

fn only_suspects_are_challenged_by_default(room: &Room) {
    // The configuration allows one join per device and minute without a challenge.
    let outcomes = ["", "", "good.suspect"].map(|token| {
        let join = pb::JoinRequest { device_hash: "one phone".into(), ..room.visitor(token) };
        room.outcome(SUSPECTS_ONLY, &join)
    });
    assert_eq!(outcomes, ["in", "widget", "in"]);
}

fn session_verifies_each_join_separately(room: &Room) {
    let joins = ["good.session", "", "forged", "gateway"].map(|token| room.visitor(token));
    let calls = (0..)
        .zip(&joins)
        .map(|(call_id, join)| pb::SessionCall { call_id, call: Some(pb::session_call::Call::Join(join.clone())) });
    let message = pb::SessionRequest { calls: calls.collect(), ..Default::default() };
    let (outcomes, places) = room.runtime.block_on(async {
        let mut client = SessionServiceClient::connect(room.address(0)).await.unwrap();
        let responses = client.session(room.request(V3, tokio_stream::once(message))).await;
        let (mut responses, mut outcomes) = (responses.unwrap().into_inner(), HashMap::new());
        while let Some(response) = responses.message().await.unwrap() {
            let results = response.results.into_iter();
            outcomes.extend(results.map(|it| (it.call_id, it.result.unwrap())));
        }
        let visitors = joins.iter().map(|join| join.visitor.clone()).collect();
        let request = pb::StatusManyRequest { event_id: room.event, visitors, linearizable: true };
        let mut client = AdmissionServiceClient::connect(room.address(0)).await.unwrap();
        let statuses = client.status_many(room.request(V3, request)).await.unwrap();
        (outcomes, statuses.into_inner().places)
    });
    assert!(matches!(outcomes[&0], Outcome::Done(_)), "{outcomes:?}");
    let challenges = [1, 2, 3].map(|call| match &outcomes[&call] {
        Outcome::Challenge(it) => (&*it.captcha, &*it.refused, it.hardness),
        other => panic!("{other:?}"),
    });
    let widget = ("recaptcha-v3", "", 0);
    let refused = ("recaptcha-v3", "invalid", 0);
    let proof_of_work = ("", "", 16);
    assert_eq!(challenges, [widget, refused, proof_of_work]);
    let in_lobby = places.iter().map(|place| place.phase() == pb::VisitorPhase::Lobby);
    assert_eq!(Vec::from_iter(in_lobby), [true, false, false, false]);
}

#[test]
fn config_error_names_its_key_and_hides_the_secret() {
    for (service, extra, key) in [
        ("recaptcha-v3", "", "action"),
        ("hcaptcha", "action = 'join'", "action"),
        ("turnstile", "score_min = 0.5", "score_min"),
        ("recaptcha-v3", "action = 'join'\nscore_min = 5.0", "score_min"),
        ("turnstile", "address = 'http://localhost.example/'", "address"),
        ("turnstile", "timeout_ms = 0", "timeout_ms"),
    ] {
        let text = format!("[[access.captchas]]\nservice = '{service}'\nsite_key = 'site'\nsecret = 'hush'\n{extra}");
        let config: Config = toml::from_str(&text).unwrap();
        assert_eq!(config.check().unwrap_err().key, format!("access.captchas.{key}"));
        assert!(!format!("{config:?}").contains("hush"));
    }
}
