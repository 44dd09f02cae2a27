//! The fixture: one node process, with an event on sale that has both seats and standing places.

use std::path::PathBuf;
use std::process::{Command, Output};
use std::sync::Arc;

use onsale_cluster::components::Net;
use onsale_proto::channel::v1::catalogue_service_client::CatalogueServiceClient;
use onsale_proto::channel::v1::{GetSeatMapRequest, SeatMap};
use onsale_server::config::Config;
use onsale_tools::load::call::{Id, Line};
use onsale_tools::load::connect::{self, Bearer, Tcp};
use onsale_tools::load::keys::IdGenerator;
use onsale_tools::load::unary::{self, Sales};
use onsale_tools::local::api::{self, Api, NewEvent};
use onsale_tools::local::provider::{Provider, RunningProvider};
use onsale_tools::local::{LocalCluster, metrics};
use prost::Message as _;
use serde_json::Value;
use tonic::Request;
use tonic::service::Interceptor as _;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::Channel;

use crate::support::nodes::new_event;
use crate::support::partner::{hold_call, new_keys};
use crate::support::program::ONSALE;

/// The event's capacity, which exceeds the number of concurrent buyers in any test.
const PLACES: u32 = 10_000;

pub struct Node {
    pub event: u64,
    /// A section with rows, and its number of seats.
    pub seated: (u16, u32),
    /// A general admission section.
    pub standing: u16,
    partner_id: u32,
    key: String,
    local: LocalCluster,
}

impl Node {
    pub fn start(configure: impl FnOnce(&mut Config)) -> Node {
        let mut base = Config::default();
        configure(&mut base);
        let local = crate::support::nodes::start(1, base);
        let api = local.api();
        let partner = api.create_partner("Edge").unwrap();
        let event = api.open_event(&NewEvent {
            test_mode: true,
            ..new_event("Edge", "Bowl", 1800, &onsale_plan::bowl(PLACES).to_json())
        });
        Node {
            event: event.unwrap().event_id,
            seated: (0, 0),
            standing: 0,
            partner_id: partner.partner_id,
            key: partner.key,
            local,
        }
    }

    /// Reads the seat map, and fills in `seated` and `standing`.
    pub async fn load_sections(&mut self) {
        let request = self.with_key(GetSeatMapRequest { event_id: self.event, ..Default::default() });
        let mut catalogue = CatalogueServiceClient::new(self.channel().await);
        let response = catalogue.get_seat_map(request).await.unwrap();
        let map = response.into_inner().seat_map.unwrap();
        let map = SeatMap::decode(map).unwrap();
        for (number, section) in (0..).zip(&map.sections) {
            let seats: usize = section.rows.iter().map(|row| row.seats.len()).sum();
            if section.capacity > 0 {
                self.standing = number;
            } else if seats > 0 {
                self.seated = (number, seats as u32);
            }
        }
    }

    pub fn net(&self) -> Arc<dyn Net> {
        Arc::new(Tcp)
    }

    pub async fn channel(&self) -> Channel {
        let address = &self.local.nodes()[0].partner_address;
        connect::connect(&self.net(), address).await.unwrap()
    }

    pub fn bearer(&self) -> Bearer {
        Bearer::new(&self.key).unwrap()
    }

    pub fn with_key<T>(&self, message: T) -> Request<T> {
        let request = self.bearer().call(Request::new(())).unwrap();
        let (metadata, extensions, ()) = request.into_parts();
        Request::from_parts(metadata, extensions, message)
    }

    /// Returns a generator of idempotency keys and IDs.
    pub fn keys(&self, seed: u64) -> IdGenerator {
        new_keys(seed)
    }

    /// Limits the partner's channel to `cap` seats of the event.
    pub fn cap_channel(&self, cap: u32) {
        let event = self.event.to_string();
        let channel = format!("{}:0:{cap}", self.partner_id);
        let capped = self.ctl(&["events", "rules", &event, "--channel", &channel]);
        capped.expect("the rules are set");
    }

    /// Runs `onsale ctl --json`. Returns its parsed output, or its error message.
    pub fn ctl(&self, args: &[&str]) -> Result<Value, String> {
        let output = self.run_ctl(&[&["--json"], args].concat());
        if output.status.success() {
            Ok(serde_json::from_slice(&output.stdout).unwrap())
        } else {
            Err(String::from_utf8_lossy(&output.stderr).into_owned())
        }
    }

    pub fn partner_addresses(&self) -> Vec<String> {
        self.local.partner_addresses()
    }

    /// Runs `onsale ctl` as an operator of this node.
    pub fn run_ctl(&self, arguments: &[&str]) -> Output {
        let http = format!("http://{}", self.local.nodes()[0].http_address);
        Command::new(ONSALE)
            .args(["ctl", "--url", &http, "--key", self.local.operator_key()])
            .args(arguments)
            .output()
            .expect("the program starts")
    }

    pub fn log(&self) -> String {
        std::fs::read_to_string(&self.local.nodes()[0].log).unwrap()
    }

    /// Starts the payment provider that this node was configured with.
    pub fn start_provider(&self, provider: Provider) -> RunningProvider {
        let program = PathBuf::from(ONSALE);
        provider.start(&program, &self.local, 0.0).unwrap()
    }

    pub fn api(&self) -> Api {
        self.local.api()
    }

    /// Holds the best seat with the given API key. `id` serves as the idempotency key, hold ID and buyer.
    pub async fn hold_best(&self, key: &str, id: Id) {
        let call = hold_call(id, 600, vec![Line::best(1)]);
        let bearer = Bearer::new(key).unwrap();
        let sales = Sales::new(InterceptedService::new(self.channel().await, bearer));
        unary::send(sales, self.event, id, &call).await.unwrap();
    }

    pub fn http_address(&self) -> String {
        self.local.nodes()[0].http_address.clone()
    }

    pub fn resident_bytes(&self) -> u64 {
        self.local.usage()[0].resident_bytes
    }

    /// Returns the sum of a metric over all its labels.
    pub fn metric(&self, name: &str) -> f64 {
        let text = api::metrics(&self.local.nodes()[0].http_address).unwrap();
        metrics::sum(&text, name)
    }

    /// Returns the numbers of free, held and sold seats.
    pub fn counts(&self) -> (u64, u64, u64) {
        let seats = self.local.api().event(self.event).unwrap().seats;
        (seats.free, seats.held, seats.sold)
    }
}

/// Returns a fixed UUIDv7 with the given timestamp.
pub fn id_at(unix_ms: u64) -> Id {
    (u128::from(unix_ms) << 80 | 7 << 76 | 2 << 62 | 99).to_be_bytes()
}
