//! The fixture for tests of load shedding, circuit breakers and feature flags. It has two nodes: the operator calls the
//! first, and the shop calls the second.

mod breakers;
mod clock;
mod feature_flags;
mod shedding;

use std::sync::Arc;
use std::time::Duration;

use onsale_cluster::components::Net;
use onsale_proto::channel::v1 as pb;
use onsale_server::config::Config;
use onsale_tools::load::connect::{Bearer, Tcp, connect};
use onsale_tools::load::packed::{Answers, CallHeader, Outcome, Writer};
use onsale_tools::load::session::Stream;
use onsale_tools::load::venue;
use onsale_tools::local::LocalCluster;
use onsale_tools::local::api::{NewEvent, time_in};
use serde_json::{Value, json};
use tokio::runtime::Runtime;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::Channel;
use tonic::{Code, Request, Status};
use tonic_prost::ProstCodec;
use tonic_types::StatusExt as _;

use crate::admin::client::{ApiCall, until};
use crate::admin::matrix::fixture::{best_hold, id};
use crate::support::nodes::new_event;
use crate::support::program::{as_operator, stdout_of};

struct Shop {
    local: LocalCluster,
    /// An event that is on sale, with a hold TTL of 600 s.
    event: u64,
    key: Bearer,
    channel: Channel,
    runtime: Runtime,
}

/// The result of a call in a session's packed (binary) encoding.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum CallResult {
    Done { deadline_ms: u64 },
    Rejected,
    Busy { retry_after_ms: u32 },
    Undecided,
}

impl Shop {
    fn open(mut base: Config) -> Shop {
        base.cluster.sale_groups = 1;
        base.partner.timeout_ms = 20_000;
        Shop::connect(crate::support::nodes::start(2, base), 1)
    }

    fn connect(local: LocalCluster, node: usize) -> Shop {
        let (api, runtime) = (local.api(), Runtime::new().unwrap());
        let event = api.open_event(&hall(&venue::plan("Hall", 1, 5_000)));
        let net: Arc<dyn Net> = Arc::new(Tcp);
        let channel = runtime.block_on(connect(&net, &local.nodes()[node].partner_address));
        let shop = Shop {
            event: event.unwrap().event_id,
            key: Bearer::new(&api.create_partner("Shop").unwrap().key).unwrap(),
            channel: channel.unwrap(),
            runtime,
            local,
        };
        until("the shop can sell", || shop.hold(&best_hold(shop.event, 1)).ok());
        shop
    }

    /// Creates an event with a waiting room whose lobby is open.
    fn open_lobby(&self) -> u64 {
        let api = self.local.api();
        let event = api.create_event(&hall(&venue::plan("Hall", 1, 50)));
        let event = event.unwrap().event_id;
        let (lobby_at, opens_at) = (Duration::ZERO, Duration::from_secs(3_600));
        let times = json!({ "lobby_at": time_in(lobby_at), "opens_at": time_in(opens_at) });
        let result = api.enable_waiting_room(event, &serde_json::from_value(times).unwrap());
        result.map(|()| event).unwrap()
    }

    /// Runs `onsale ctl` against the first node, and retries while the root group has no leader.
    fn ctl(&self, args: &str) -> Result<String, String> {
        until(args, || match stdout_of(&mut as_operator(&self.local, 0, &format!("ctl {args}"))) {
            Err(error) if error.contains("No leader") || error.contains("Unknown outcome") => None,
            result => Some(result),
        })
    }

    fn get(&self, node: usize, path: &str) -> Value {
        let request = ApiCall::new(&self.local, "GET", path);
        request.send_to(&self.local.nodes()[node].http_address).json()
    }

    fn assert_top_shows(&self, text: &str) {
        let screen = || self.ctl("top --every 1").ok();
        until(text, || screen().filter(|screen| screen.contains(text)));
    }

    fn assert_audited(&self, text: &str) {
        let export = || String::from_utf8(self.local.api().audit_export().ok()?).ok();
        until(text, || export().filter(|export| export.contains(text)));
    }

    /// Starts the rpc with this metrics label.
    fn start_rpc<Q, A>(&self, label: &str, message: Q) -> Result<tonic::Streaming<A>, Status>
    where
        Q: prost::Message + 'static,
        A: prost::Message + Default + 'static,
    {
        let mut methods = onsale_proto::PARTNER_METHODS.into_iter();
        let path = methods.find(|method| method.label == label).unwrap().path;
        let service = InterceptedService::new(self.channel.clone(), self.key.clone());
        self.runtime.block_on(async {
            let mut client = tonic::client::Grpc::new(service);
            client.ready().await.unwrap();
            let (path, codec) = (PathAndQuery::from_static(path), ProstCodec::default());
            let response = client.server_streaming(Request::new(message), path, codec);
            Ok(response.await?.into_inner())
        })
    }

    /// Returns an rpc's first response. Retries while the leader changes.
    fn call<Q, A>(&self, label: &str, message: &Q) -> Result<A, Status>
    where
        Q: prost::Message + Clone + 'static,
        A: prost::Message + Default + 'static,
    {
        until(label, || {
            let response = self.start_rpc(label, message.clone());
            let response = response.and_then(|mut responses| self.runtime.block_on(responses.message()));
            let transient = [Code::Unavailable, Code::Unknown, Code::DeadlineExceeded];
            let is_transient = response.as_ref().is_err_and(|it| transient.contains(&it.code()));
            (!is_transient).then(|| response.map(Option::unwrap))
        })
    }

    fn hold(&self, hold: &pb::PlaceHoldRequest) -> Result<pb::PlaceHoldResponse, Status> {
        self.call("place_hold", hold)
    }

    fn session(&self) -> Stream {
        let opening = Stream::open(self.channel.clone(), self.key.clone(), 8);
        self.runtime.block_on(opening).unwrap()
    }

    /// Sends one session message of packed calls and returns their results. `write` encodes each call from its index
    /// and header.
    fn send(
        &self,
        session: &mut Stream,
        calls: usize,
        write: impl Fn(&mut Writer, usize, CallHeader),
    ) -> Vec<CallResult> {
        let mut writer = Writer::default();
        for index in 0..calls {
            let head = CallHeader { call_id: index as u32, event: self.event, key: packed(&id()) };
            write(&mut writer, index, head);
        }
        self.runtime.block_on(session.send(writer.take())).unwrap();
        let mut results = vec![None; calls];
        while results.contains(&None) {
            let responses = self.runtime.block_on(session.answers()).unwrap();
            for response in Answers::new(&responses).map(Result::unwrap) {
                results[response.call_id as usize] = Some(match response.outcome {
                    Outcome::Done { deadline_ms, .. } => CallResult::Done { deadline_ms },
                    Outcome::Rejected(_) => CallResult::Rejected,
                    Outcome::Failed { reason, retry_after_ms } if reason == pb::FailureReason::Busy as u16 => {
                        CallResult::Busy { retry_after_ms }
                    }
                    Outcome::Failed { .. } | Outcome::Unknown => CallResult::Undecided,
                });
            }
        }
        results.into_iter().flatten().collect()
    }
}

fn hall(plan: &[u8]) -> NewEvent<'_> {
    new_event("Aida", "Hall", 600, plan)
}

fn packed(id: &[u8]) -> [u8; 16] {
    id.try_into().unwrap()
}

/// Returns a field of a refusal's metadata.
fn metadata(status: &Status, field: &str) -> Option<String> {
    status.get_details_error_info()?.metadata.remove(field)
}
