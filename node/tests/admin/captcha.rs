//! CAPTCHAs at a waiting room of real nodes. Each partner has a service of its own.

mod stand_in;

use std::cell::Cell;
use std::collections::HashMap;
use std::time::Duration;

use domain::ids::VisitorId;
use onsale::config::Config;
use onsale_auth::challenge::ProofOfWork;
use proto::channel::v1 as pb;
use proto::channel::v1::admission_service_client::AdmissionServiceClient;
use proto::channel::v1::session_result::Result as Outcome;
use proto::channel::v1::session_service_client::SessionServiceClient;
use serde_json::json;
use stand_in::{SECRET, StandIn};
use tokio::runtime::Runtime;
use tonic::Request;
use tonic_types::StatusExt as _;
use tools::load::venue;
use tools::local::Local;
use tools::local::api::moment_in;

use crate::admin::ask::until;
use crate::support::nodes::new_event;

/// The services of the partners 1 and following, with their further settings. The next partner has none.
const SHOPS: [(&str, &str); 8] = [
    ("turnstile", "asks = 'everybody'\naction = 'join'"),
    ("hcaptcha", "asks = 'everybody'"),
    ("recaptcha-v2", "asks = 'everybody'"),
    (
        "recaptcha-v3",
        "asks = 'everybody'\naction = 'join'\nscore_min = 0.7",
    ),
    (
        "turnstile",
        "asks = 'everybody'\nwhen_down = 'wait'\ntimeout_ms = 100",
    ),
    (
        "turnstile",
        "asks = 'everybody'\nsecret = 'a mistyped secret'",
    ),
    ("hcaptcha", ""),
    ("hcaptcha", "asks = 'everybody'\nevents = [0]"),
];
const TURNSTILE: usize = 0;
const HCAPTCHA: usize = 1;
const V2: usize = 2;
const V3: usize = 3;
const WAITS: usize = 4;
const MISTYPED: usize = 5;
const OF_SUSPECTS: usize = 6;
const OF_ANOTHER_EVENT: usize = 7;

struct Room {
    local: Local,
    _service: StandIn,
    event: u64,
    keys: Vec<String>,
    runtime: Runtime,
    visitors: Cell<u128>,
}

/// The refusal of a join: its reason and metadata.
type Refusal = (String, HashMap<String, String>);

impl Room {
    fn open() -> Room {
        let service = StandIn::start();
        let (address, mut config) = (
            service.address.clone(),
            String::from("[partner]\nwelcome_per_device_min = 1\ntimeout_ms = 30000\n"),
        );
        for (partner, (service, more)) in (1..).zip(SHOPS) {
            config += &format!(
                "[[access.captchas]]\nservice = '{service}'\naddress = '{address}/{service}'\nsite_key = 'site'\n\
                 partners = [{partner}]\nhostnames = ['other.example', 'Shop.example']\n{more}\n"
            );
            if !more.contains("timeout_ms") {
                config += "timeout_ms = 20000\n";
            }
            if !more.contains("secret") {
                config += &format!("secret = '{SECRET}'\n");
            }
        }
        let local = crate::admin::start(2, toml::from_str(&config).unwrap());
        let api = local.api();
        let keys = (0..=SHOPS.len())
            .map(|at| api.partner(&format!("Shop {at}")).unwrap().key)
            .collect();
        let plan = venue::plan("Hall", 1, 50);
        let event = new_event("Aida", "Hall", 600, &plan);
        let event = api.create_event(&event).unwrap().event_id;
        let times = json!({ "lobby_at": moment_in(Duration::ZERO), "opens_at": moment_in(Duration::from_secs(3600)) });
        api.arm_queue(event, &serde_json::from_value(times).unwrap())
            .unwrap();
        let room = Room {
            local,
            _service: service,
            event,
            keys,
            runtime: Runtime::new().unwrap(),
            visitors: Cell::new(0),
        };
        for node in 0..2 {
            until("a partner without a service is asked for nothing", || {
                room.join_at(node, SHOPS.len(), &room.visitor("")).ok()
            });
        }
        room
    }

    /// Returns the join of a new visitor.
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

    fn of<T>(&self, shop: usize, message: T) -> Request<T> {
        let mut request = Request::new(message);
        let bearer = format!("Bearer {}", self.keys[shop]).parse().unwrap();
        request.metadata_mut().insert("authorization", bearer);
        request
    }

    /// Repeats the join while leadership moves, as a shop would.
    fn join_at(&self, node: usize, shop: usize, join: &pb::JoinRequest) -> Result<(), Refusal> {
        until("the join is answered", || {
            let told = self.runtime.block_on(async {
                let mut client = AdmissionServiceClient::connect(self.address(node))
                    .await
                    .unwrap();
                client.join(self.of(shop, join.clone())).await
            });
            let Err(status) = told else {
                return Some(Ok(()));
            };
            let info = status.get_details_error_info().unwrap();
            let passes = ["NO_LEADER", "UNKNOWN_OUTCOME"].contains(&&*info.reason);
            (!passes).then_some(Err((info.reason, info.metadata)))
        })
    }

    /// Returns `in`, `work`, the fault of the token, or another reason.
    fn fate(&self, shop: usize, join: &pb::JoinRequest) -> String {
        match self.join_at(0, shop, join) {
            Ok(()) => "in".into(),
            Err((reason, _)) if reason != "CHALLENGE_REQUIRED" => reason,
            Err((_, asked)) if asked.contains_key("challenge") => "work".into(),
            Err((_, asked)) => asked.get("refused").cloned().unwrap_or("widget".into()),
        }
    }
}

#[test]
fn a_waiting_room_asks_each_service_as_it_is_documented() {
    let room = Room::open();
    a_token_lets_one_visitor_in(&room);
    the_answer_is_held_to_the_settings(&room);
    work_stands_in_while_the_service_is_down(&room);
    only_suspects_are_asked_by_default(&room);
    a_session_goes_on_beside_its_checks(&room);
    let log = std::fs::read_to_string(&room.local.nodes()[0].log).unwrap();
    assert!(log.contains("invalid-input-secret") && log.contains("Over free quota"));
    assert!(!log.contains(SECRET) && !log.contains("mistyped"));
}

fn a_token_lets_one_visitor_in(room: &Room) {
    for shop in [TURNSTILE, HCAPTCHA, V2, V3] {
        let (reason, asked) = room.join_at(0, shop, &room.visitor("")).unwrap_err();
        assert_eq!(
            (&*reason, &*asked["captcha"], &*asked["site_key"]),
            ("CHALLENGE_REQUIRED", SHOPS[shop].0, "site")
        );
        assert_eq!(asked.contains_key("action"), matches!(shop, TURNSTILE | V3));
        let token = format!("good.{shop}");
        let malformed = pb::JoinRequest {
            party_size: 300,
            ..room.visitor(&token)
        };
        assert_eq!(room.fate(shop, &malformed), "BAD_REQUEST");
        let join = room.visitor(&token);
        assert_eq!(room.fate(shop, &join), "in");
        assert_eq!(room.fate(shop, &join), "in", "a join may be repeated");
        assert_eq!(room.join_at(1, shop, &join).is_ok(), shop == TURNSTILE);
        assert_eq!(room.fate(shop, &room.visitor(&token)), "spent");
        assert_eq!(room.fate(shop, &room.visitor("forged")), "invalid");
        assert_eq!(
            room.fate(shop, &room.visitor(&format!("elsewhere.{shop}"))),
            "hostname"
        );
    }
}

fn the_answer_is_held_to_the_settings(room: &Room) {
    for (shop, token, fate) in [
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
        (WAITS, "gateway", "BUSY"),
        (WAITS, "silent", "BUSY"),
        (OF_ANOTHER_EVENT, "", "in"),
    ] {
        assert_eq!(room.fate(shop, &room.visitor(token)), fate, "{token:.20}");
    }
}

fn work_stands_in_while_the_service_is_down(room: &Room) {
    let mut join = room.visitor("gateway");
    let (_, asked) = room.join_at(0, HCAPTCHA, &join).unwrap_err();
    let (visitor, hardness) = (
        VisitorId(room.visitors.get()),
        asked["hardness"].parse().unwrap(),
    );
    let is_met =
        |answer: &[u8; 8]| ProofOfWork::zero_bits(&asked["challenge"], visitor, answer) >= hardness;
    join.proof_of_work = (0_u64..)
        .map(u64::to_be_bytes)
        .find(is_met)
        .unwrap()
        .to_vec()
        .into();
    for (token, fate) in [("", "widget"), ("forged", "invalid"), ("gateway", "in")] {
        join.captcha_token = token.into();
        assert_eq!(room.fate(HCAPTCHA, &join), fate);
    }
}

fn only_suspects_are_asked_by_default(room: &Room) {
    let fates = ["", "", "good.suspect"].map(|token| {
        let join = pb::JoinRequest {
            device_hash: "one phone".into(),
            ..room.visitor(token)
        };
        room.fate(OF_SUSPECTS, &join)
    });
    assert_eq!(fates, ["in", "widget", "in"]);
}

fn a_session_goes_on_beside_its_checks(room: &Room) {
    let joins = ["good.session", "", "forged", "gateway"].map(|token| room.visitor(token));
    let calls = (0..).zip(&joins).map(|(call_id, join)| pb::SessionCall {
        call_id,
        call: Some(pb::session_call::Call::Join(join.clone())),
    });
    let message = pb::SessionRequest {
        calls: calls.collect(),
        ..Default::default()
    };
    let (told, places) = room.runtime.block_on(async {
        let mut client = SessionServiceClient::connect(room.address(0))
            .await
            .unwrap();
        let answers = client
            .session(room.of(V3, tokio_stream::once(message)))
            .await;
        let (mut answers, mut told) = (answers.unwrap().into_inner(), HashMap::new());
        while let Some(answer) = answers.message().await.unwrap() {
            told.extend(
                answer
                    .results
                    .into_iter()
                    .map(|one| (one.call_id, one.result.unwrap())),
            );
        }
        let visitors = joins.iter().map(|join| join.visitor.clone()).collect();
        let asked = pb::StatusManyRequest {
            event_id: room.event,
            visitors,
            linearizable: true,
        };
        let mut client = AdmissionServiceClient::connect(room.address(0))
            .await
            .unwrap();
        (
            told,
            client
                .status_many(room.of(V3, asked))
                .await
                .unwrap()
                .into_inner()
                .places,
        )
    });
    assert!(matches!(told[&0], Outcome::Done(_)), "{told:?}");
    let asked = [1, 2, 3].map(|call| match &told[&call] {
        Outcome::Challenge(asked) => (&*asked.captcha, &*asked.refused, asked.hardness),
        other => panic!("{other:?}"),
    });
    assert_eq!(
        asked,
        [
            ("recaptcha-v3", "", 0),
            ("recaptcha-v3", "invalid", 0),
            ("", "", 16)
        ]
    );
    let are_in = places
        .iter()
        .map(|place| place.phase() == pb::VisitorPhase::Lobby);
    assert_eq!(Vec::from_iter(are_in), [true, false, false, false]);
}

#[test]
fn a_fault_of_the_settings_names_its_key_and_no_secret() {
    for (service, more, key) in [
        ("recaptcha-v3", "", "action"),
        ("hcaptcha", "action = 'join'", "action"),
        ("turnstile", "score_min = 0.5", "score_min"),
        (
            "recaptcha-v3",
            "action = 'join'\nscore_min = 5.0",
            "score_min",
        ),
        (
            "turnstile",
            "address = 'http://localhost.example/'",
            "address",
        ),
        ("turnstile", "timeout_ms = 0", "timeout_ms"),
    ] {
        let text = format!(
            "[[access.captchas]]\nservice = '{service}'\nsite_key = 'site'\nsecret = 'hush'\n{more}"
        );
        let config: Config = toml::from_str(&text).unwrap();
        assert_eq!(
            config.check().unwrap_err().key,
            format!("access.captchas.{key}")
        );
        assert!(!format!("{config:?}").contains("hush"));
    }
}
