//! Shedding, breakers and releases on two real nodes: the operator calls the first, and the shop the second.

mod breakers;
mod clock;
mod releases;
mod shedding;

use std::sync::Arc;
use std::time::Duration;

use cluster::components::Net;
use onsale::config::Config;
use proto::channel::v1 as pb;
use serde_json::{Value, json};
use tokio::runtime::Runtime;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::Channel;
use tonic::{Code, Request, Status};
use tonic_prost::ProstCodec;
use tonic_types::StatusExt as _;
use tools::load::connect::{Bearer, Tcp, connect};
use tools::load::packed::{Answers, Head, Outcome, Writer};
use tools::load::session::Stream;
use tools::load::venue;
use tools::local::Local;
use tools::local::api::{NewEvent, moment_in};

use crate::admin::ask::{Asked, until};
use crate::admin::matrix::house::{best, id};
use crate::support::nodes::new_event;
use crate::support::program::{as_operator, stdout_of};

struct Shop {
    local: Local,
    /// It is on sale, with holds of 600 s.
    event: u64,
    key: Bearer,
    channel: Channel,
    runtime: Runtime,
}

/// The end of a packed call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Ended {
    Done { deadline_ms: u64 },
    Rejected,
    Busy { retry_after_ms: u32 },
    Undecided,
}

impl Shop {
    fn open(mut base: Config) -> Shop {
        base.cluster.sale_groups = 1;
        base.partner.timeout_ms = 20_000;
        Shop::at(crate::support::nodes::start(2, base), 1)
    }

    fn at(local: Local, node: usize) -> Shop {
        let (api, runtime) = (local.api(), Runtime::new().unwrap());
        let event = api.open_event(&hall(&venue::plan("Hall", 1, 5_000)));
        let net: Arc<dyn Net> = Arc::new(Tcp);
        let channel = runtime.block_on(connect(&net, &local.nodes()[node].partner_address));
        let shop = Shop {
            event: event.unwrap().event_id,
            key: Bearer::new(&api.partner("Shop").unwrap().key).unwrap(),
            channel: channel.unwrap(),
            runtime,
            local,
        };
        until("the shop can sell", || shop.hold(&best(shop.event, 1)).ok());
        shop
    }

    /// Makes an event whose lobby is open.
    fn lobby(&self) -> u64 {
        let api = self.local.api();
        let event = api.create_event(&hall(&venue::plan("Hall", 1, 50)));
        let event = event.unwrap().event_id;
        let (lobby_at, opens_at) = (Duration::ZERO, Duration::from_secs(3_600));
        let times = json!({ "lobby_at": moment_in(lobby_at), "opens_at": moment_in(opens_at) });
        let armed = api.arm_queue(event, &serde_json::from_value(times).unwrap());
        armed.map(|()| event).unwrap()
    }

    /// Runs `onsale ctl` at the first node, again while the root group has no leader.
    fn ctl(&self, words: &str) -> Result<String, String> {
        until(words, || {
            match stdout_of(&mut as_operator(&self.local, 0, &format!("ctl {words}"))) {
                Err(error) if error.contains("No leader") || error.contains("Unknown outcome") => {
                    None
                }
                result => Some(result),
            }
        })
    }

    fn get(&self, node: usize, path: &str) -> Value {
        let asked = Asked::by(&self.local, "GET", path);
        asked.send_to(&self.local.nodes()[node].http_address).json()
    }

    fn must_show_on_top(&self, words: &str) {
        let board = || self.ctl("top --every 1").ok();
        until(words, || board().filter(|board| board.contains(words)));
    }

    fn must_have_audited(&self, words: &str) {
        let export = || String::from_utf8(self.local.api().audit_export().ok()?).ok();
        until(words, || export().filter(|export| export.contains(words)));
    }

    /// Begins an rpc by its name in metrics.
    fn begin<Q, A>(&self, label: &str, message: Q) -> Result<tonic::Streaming<A>, Status>
    where
        Q: prost::Message + 'static,
        A: prost::Message + Default + 'static,
    {
        let mut methods = proto::ALL_PARTNER_METHODS.into_iter();
        let path = methods.find(|method| method.label == label).unwrap().path;
        let keyed = InterceptedService::new(self.channel.clone(), self.key.clone());
        self.runtime.block_on(async {
            let mut client = tonic::client::Grpc::new(keyed);
            client.ready().await.unwrap();
            let (path, codec) = (PathAndQuery::from_static(path), ProstCodec::default());
            let begun = client.server_streaming(Request::new(message), path, codec);
            Ok(begun.await?.into_inner())
        })
    }

    /// Returns an rpc's first answer, and repeats it while leadership moves.
    fn call<Q, A>(&self, label: &str, message: &Q) -> Result<A, Status>
    where
        Q: prost::Message + Clone + 'static,
        A: prost::Message + Default + 'static,
    {
        until(label, || {
            let told = self.begin(label, message.clone());
            let told = told.and_then(|mut answers| self.runtime.block_on(answers.message()));
            let passing = [Code::Unavailable, Code::Unknown, Code::DeadlineExceeded];
            let passes = told.as_ref().is_err_and(|it| passing.contains(&it.code()));
            (!passes).then(|| told.map(Option::unwrap))
        })
    }

    fn hold(&self, hold: &pb::PlaceHoldRequest) -> Result<pb::PlaceHoldResponse, Status> {
        self.call("place_hold", hold)
    }

    fn session(&self) -> Stream {
        let opening = Stream::open(self.channel.clone(), self.key.clone(), 8);
        self.runtime.block_on(opening).unwrap()
    }

    /// Sends one message of packed calls, each written for its place and head, and returns how they ended.
    fn send(
        &self,
        session: &mut Stream,
        calls: usize,
        write: impl Fn(&mut Writer, usize, Head),
    ) -> Vec<Ended> {
        let mut writer = Writer::default();
        for at in 0..calls {
            let head = Head {
                call_id: at as u32,
                event: self.event,
                key: packed(&id()),
            };
            write(&mut writer, at, head);
        }
        self.runtime.block_on(session.send(writer.take())).unwrap();
        let mut ended = vec![None; calls];
        while ended.contains(&None) {
            let answers = self.runtime.block_on(session.answers()).unwrap();
            for answer in Answers::new(&answers).map(Result::unwrap) {
                ended[answer.call_id as usize] = Some(match answer.outcome {
                    Outcome::Done { deadline_ms, .. } => Ended::Done { deadline_ms },
                    Outcome::Rejected(_) => Ended::Rejected,
                    Outcome::Failed {
                        reason,
                        retry_after_ms,
                    } if reason == pb::FailureReason::Busy as u16 => Ended::Busy { retry_after_ms },
                    Outcome::Failed { .. } | Outcome::Unknown => Ended::Undecided,
                });
            }
        }
        ended.into_iter().flatten().collect()
    }
}

fn hall(plan: &[u8]) -> NewEvent<'_> {
    new_event("Aida", "Hall", 600, plan)
}

fn packed(id: &[u8]) -> [u8; 16] {
    id.try_into().unwrap()
}

/// Returns a field of a refusal's metadata.
fn said(status: &Status, field: &str) -> Option<String> {
    status.get_details_error_info()?.metadata.remove(field)
}
