//! The cluster API over HTTP as the demo, the benchmark and tests use it. Calls block; `off` takes
//! them off an async thread. The structs name only the fields that are read.

use std::time::{Duration, Instant};

use anyhow::{Context as _, anyhow, bail};
use onsale_api::requests::{
    ArmQueue, MoveQueue, Note, QueueSettings, SeatList, Span, Trust, TrustPurpose,
};
use onsale_api::responses::{Applied, Blocked, Earnings, Payments, Queue, Upgrade};
use onsale_api::timestamp;
use onsale_audit::export::{self, Signed};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use ureq::Agent;

/// One call, its answer included.
const CALL_MAX: Duration = Duration::from_secs(10);
/// The creation of an event. An unoptimised node on a busy machine takes many seconds to read a large plan.
const CREATION_MAX: Duration = Duration::from_secs(60);
/// Elections and restarts pass within this.
const PERSIST_FOR: Duration = Duration::from_secs(20);
const PAUSE: Duration = Duration::from_millis(50);
const BODY_BYTES_MAX: u64 = 1 << 30;

#[derive(Clone)]
pub struct Api {
    agent: Agent,
    addresses: Vec<String>,
    authorization: String,
}

/// What an event is made of.
#[derive(Clone, Debug)]
pub struct NewEvent<'a> {
    pub name: &'a str,
    pub venue: &'a str,
    pub test_mode: bool,
    pub hold_ttl_s: u32,
    /// A seating plan in JSON.
    pub plan: &'a [u8],
    pub dedupe: bool,
}

#[derive(Clone, Debug, Deserialize)]
pub struct Event {
    pub event_id: u64,
    pub group: u32,
    pub leader: Option<u64>,
    pub phase: String,
    pub seats: Counts,
    pub revision: u64,
    pub applied_index: u64,
    #[serde(default)]
    pub note: String,
}

#[derive(Clone, Copy, Debug, Default, Deserialize)]
pub struct Counts {
    pub total: u64,
    pub free: u64,
    pub held: u64,
    pub sold: u64,
    pub blocked: u64,
}

#[derive(Clone, Debug, Deserialize)]
pub struct Group {
    pub group_id: u32,
    /// Where the cluster map wants replicas.
    pub replicas: Vec<u64>,
    pub leader: Option<u64>,
    pub voters: Vec<u64>,
    pub learners: Vec<u64>,
    #[serde(default)]
    pub members_changing: bool,
    pub members: Vec<Member>,
}

/// A replica that answered.
#[derive(Clone, Debug, Deserialize)]
pub struct Member {
    pub node_id: u64,
    /// leader, follower, learner, candidate or stopped.
    pub state: String,
    /// How its digest compares with the others'; empty before it was compared.
    #[serde(default)]
    pub digest: String,
    /// The log index of that comparison.
    #[serde(default)]
    pub digest_index: Option<u64>,
    pub applied: u64,
}

#[derive(Clone, Debug, Deserialize)]
pub struct NodeView {
    pub node_id: u64,
    pub state: String,
    pub groups: u32,
    #[serde(default)]
    pub lost_folder: bool,
}

/// A partner and a key of it.
#[derive(Clone, Debug)]
pub struct Partner {
    pub partner_id: u32,
    pub name: String,
    pub key: String,
}

/// A replica's raw snapshot of one sale.
#[derive(Clone, Debug)]
pub struct Dump {
    pub node: u64,
    pub bytes: Vec<u8>,
}

#[derive(Deserialize)]
struct Problem {
    #[serde(default)]
    detail: String,
    #[serde(default)]
    reason: String,
}

#[derive(Deserialize)]
struct Groups {
    groups: Vec<Group>,
}

#[derive(Deserialize)]
struct Nodes {
    nodes: Vec<NodeView>,
}

#[derive(Deserialize)]
struct PartnerId {
    partner_id: u32,
}

#[derive(Deserialize)]
struct Key {
    key: String,
}

enum Method {
    Get,
    Post,
    Put,
    Delete,
}

/// A call that certainly will not do, or that another node or time may help.
enum Refusal {
    Final(anyhow::Error),
    Passing(anyhow::Error),
}

impl Api {
    pub fn new(addresses: Vec<String>, operator_key: &str) -> Api {
        Api {
            agent: agent(CALL_MAX),
            addresses,
            authorization: format!("Bearer {operator_key}"),
        }
    }

    /// Creates an event and opens its sale.
    pub fn open_event(&self, event: &NewEvent<'_>) -> anyhow::Result<Event> {
        let created = self.create_event(event)?;
        self.command(created.event_id, "open")
            .context("cannot open the sale")?;
        Ok(created)
    }

    /// Creates an event and leaves it announced.
    pub fn create_event(&self, event: &NewEvent<'_>) -> anyhow::Result<Event> {
        let name = serde_json::to_string(event.name)?;
        let venue = serde_json::to_string(event.venue)?;
        let (test_mode, dedupe) = (event.test_mode, event.dedupe);
        let hold_ttl_s = event.hold_ttl_s;
        // The plan is put in as the text it is, not parsed and written again.
        let mut body = format!(
            "{{\"name\":{name},\"venue\":{venue},\"organiser\":\"onsale\",\
             \"test_mode\":{test_mode},\"dedupe\":{dedupe},\
             \"rules\":{{\"hold_ttl_s\":{hold_ttl_s}}},\"plan\":"
        )
        .into_bytes();
        body.extend_from_slice(event.plan);
        body.push(b'}');
        let patient = Api {
            agent: agent(CREATION_MAX),
            ..self.clone()
        };
        patient
            .persist(Method::Post, "/v1/events", &body)
            .context("cannot create the event")
    }

    /// Sells an event by a price list in TOML.
    pub fn set_prices(&self, event: u64, list: &str) -> anyhow::Result<()> {
        let path = format!("/v1/events/{event}/prices");
        self.persist_raw(Method::Put, &path, list.as_bytes())
            .context("cannot set the price list")?;
        Ok(())
    }

    pub fn set_policy(&self, event: u64, policy: &str) -> anyhow::Result<()> {
        let path = format!("/v1/events/{event}/policy");
        self.persist_raw(Method::Put, &path, policy.as_bytes())
            .map(drop)
    }

    /// Reads a route below an event.
    pub fn read(&self, event: u64, route: &str) -> anyhow::Result<Vec<u8>> {
        self.persist_raw(Method::Get, &format!("/v1/events/{event}/{route}"), b"")
    }

    /// Posts to a route below an event.
    pub fn post<T: DeserializeOwned>(
        &self,
        event: u64,
        route: &str,
        body: &serde_json::Value,
    ) -> anyhow::Result<T> {
        self.persist(
            Method::Post,
            &format!("/v1/events/{event}/{route}"),
            body.to_string().as_bytes(),
        )
    }

    /// What an event's paid orders have brought in.
    pub fn earnings(&self, event: u64) -> anyhow::Result<Earnings> {
        self.persist(Method::Get, &format!("/v1/events/{event}/earnings"), b"")
    }

    /// Payments of an event that are not at rest.
    pub fn payments(&self, event: u64) -> anyhow::Result<Payments> {
        self.persist(Method::Get, &format!("/v1/events/{event}/payments"), b"")
    }

    /// Gives an announced event a waiting room.
    pub fn arm_queue(&self, event: u64, queue: &ArmQueue) -> anyhow::Result<()> {
        let path = format!("/v1/events/{event}/queue");
        self.persist_raw(Method::Post, &path, &serde_json::to_vec(queue)?)
            .context("cannot enable the waiting room")?;
        Ok(())
    }

    /// Stops a waiting room from admitting visitors.
    pub fn pause_queue(&self, event: u64) -> anyhow::Result<()> {
        let queue = self.queue(event)?;
        let settings = QueueSettings {
            paused: true,
            closed: queue.closed,
            per_minute: queue.per_minute,
            at_the_desk: queue.at_the_desk_max,
            hold_ms: queue.hold_ms,
            weights: Vec::new(),
        };
        let path = format!("/v1/events/{event}/queue");
        self.persist_raw(Method::Put, &path, &serde_json::to_vec(&settings)?)?;
        Ok(())
    }

    /// Moves the opening of a lobby that has not closed.
    pub fn move_queue(&self, event: u64, times: &MoveQueue) -> anyhow::Result<()> {
        let path = format!("/v1/events/{event}/queue/times");
        self.persist_raw(Method::Put, &path, &serde_json::to_vec(times)?)?;
        Ok(())
    }

    /// Trusts tokens that a partner signs with this key.
    pub fn trust(
        &self,
        event: u64,
        partner_id: u32,
        public_key: &[u8; 32],
        purpose: TrustPurpose,
    ) -> anyhow::Result<()> {
        let path = format!("/v1/events/{event}/queue/trust");
        let body = Trust {
            partner_id,
            public_key: Some(hex::encode(public_key)),
            purpose,
        };
        self.persist_raw(Method::Put, &path, &serde_json::to_vec(&body)?)?;
        Ok(())
    }

    /// Makes a new key to sign passes with.
    pub fn rotate_pass_key(&self) -> anyhow::Result<()> {
        self.persist_raw(Method::Post, "/v1/pass-keys", b"")?;
        Ok(())
    }

    pub fn queue(&self, event: u64) -> anyhow::Result<Queue> {
        self.persist(Method::Get, &format!("/v1/events/{event}/queue"), b"")
    }

    pub fn checkpoint(&self) -> anyhow::Result<Signed> {
        self.persist(Method::Post, export::CHECKPOINTS_PATH, b"")
    }

    /// Returns what `onsale verify-audit` reads.
    pub fn audit_export(&self) -> anyhow::Result<Vec<u8>> {
        let mut file = Vec::new();
        let get = |path: &str| self.persist_raw(Method::Get, path, b"");
        export::write(&self.checkpoint()?, &get, &mut file)?;
        Ok(file)
    }

    /// What `onsale verify-queue` reads.
    pub fn evidence(&self, event: u64) -> anyhow::Result<Vec<u8>> {
        self.persist_raw(
            Method::Get,
            &format!("/v1/events/{event}/queue/evidence"),
            b"",
        )
    }

    /// `open`, `pause`, `resume`, `close`, `reopen`.
    pub fn command(&self, event: u64, verb: &str) -> anyhow::Result<()> {
        self.persist_raw(Method::Post, &format!("/v1/events/{event}/{verb}"), b"")?;
        Ok(())
    }

    /// Leaves a note for the box office.
    pub fn set_note(&self, event: u64, note: &str) -> anyhow::Result<()> {
        let body = Note { note: note.into() };
        let path = format!("/v1/events/{event}/note");
        self.persist_raw(Method::Put, &path, &serde_json::to_vec(&body)?)?;
        Ok(())
    }

    /// Takes seats off sale for a purpose.
    pub fn block_for(
        &self,
        event: u64,
        purpose: &str,
        seats: Vec<Span>,
    ) -> anyhow::Result<Applied> {
        let purpose = Some(purpose.to_owned());
        let body = serde_json::to_vec(&SeatList {
            seats,
            purpose,
            ..SeatList::default()
        })?;
        self.persist(Method::Post, &format!("/v1/events/{event}/block"), &body)
    }

    pub fn blocked(&self, event: u64) -> anyhow::Result<Blocked> {
        self.persist(Method::Get, &format!("/v1/events/{event}/blocked"), b"")
    }

    pub fn event(&self, event: u64) -> anyhow::Result<Event> {
        self.persist(Method::Get, &format!("/v1/events/{event}"), b"")
    }

    /// Returns the event with everything that was acknowledged; `event` may read a copy that is a moment old.
    pub fn event_proved(&self, event: u64) -> anyhow::Result<Event> {
        let path = format!("/v1/events/{event}?linearizable=true");
        self.persist(Method::Get, &path, b"")
    }

    /// Without patience: the first node that answers, or an error.
    pub fn event_now(&self, event: u64) -> anyhow::Result<Event> {
        let path = format!("/v1/events/{event}");
        let mut last = anyhow!("no node is available");
        for address in &self.addresses {
            match self.once(address, &Method::Get, &path, b"", None) {
                Ok(body) => return Ok(serde_json::from_slice(&body)?),
                Err(Refusal::Final(error) | Refusal::Passing(error)) => last = error,
            }
        }
        Err(last)
    }

    pub fn partner(&self, name: &str) -> anyhow::Result<Partner> {
        let body = serde_json::to_vec(&serde_json::json!({ "name": name }))?;
        let PartnerId { partner_id } = self
            .persist(Method::Post, "/v1/partners", &body)
            .context("cannot create a partner")?;
        let body = serde_json::to_vec(&serde_json::json!({ "partner_id": partner_id }))?;
        let Key { key } = self
            .persist(Method::Post, "/v1/keys", &body)
            .context("cannot create an API key")?;
        Ok(Partner {
            partner_id,
            name: name.to_owned(),
            key,
        })
    }

    pub fn groups(&self) -> anyhow::Result<Vec<Group>> {
        let Groups { groups } = self.persist(Method::Get, "/v1/groups", b"")?;
        Ok(groups)
    }

    pub fn nodes(&self) -> anyhow::Result<Vec<NodeView>> {
        let Nodes { nodes } = self.persist(Method::Get, "/v1/nodes", b"")?;
        Ok(nodes)
    }

    pub fn promote(&self, node: u64) -> anyhow::Result<()> {
        self.persist_raw(Method::Post, &format!("/v1/nodes/{node}/promote"), b"")?;
        Ok(())
    }

    /// Returns how far the cluster's upgrade has come.
    pub fn upgrade(&self) -> anyhow::Result<Upgrade> {
        self.persist(Method::Get, "/v1/upgrade", b"")
    }

    /// Asks one node to finish the upgrade, once: a refusal names the nodes in the way.
    pub fn finish_upgrade(&self) -> anyhow::Result<Upgrade> {
        let address = self.addresses.first().context("no node is available")?;
        let key = idempotency_key();
        let path = "/v1/upgrade/finish";
        match self.once(address, &Method::Post, path, b"{}", Some(&key)) {
            Ok(answer) => Ok(serde_json::from_slice(&answer)?),
            Err(Refusal::Final(error) | Refusal::Passing(error)) => Err(error),
        }
    }

    /// Hands a group's leadership to another of its voters.
    pub fn transfer(&self, group: u32, to: u64) -> anyhow::Result<()> {
        let body = serde_json::to_vec(&serde_json::json!({ "to": to }))?;
        self.persist_raw(Method::Post, &format!("/v1/groups/{group}/transfer"), &body)?;
        Ok(())
    }

    pub fn drain(&self, node: u64) -> anyhow::Result<()> {
        self.persist_raw(Method::Post, &format!("/v1/nodes/{node}/drain"), b"")?;
        Ok(())
    }

    /// Has the cluster count on the folder that a node has now; also when an attempt did whose answer was
    /// lost.
    pub fn replace(&self, node: u64) -> anyhow::Result<()> {
        match self.persist_raw(Method::Post, &format!("/v1/nodes/{node}/replace"), b"{}") {
            Err(refused) => {
                let nodes = self.nodes()?;
                let is_back = |known: &NodeView| known.node_id == node && !known.lost_folder;
                nodes.iter().any(is_back).then_some(()).ok_or(refused)
            }
            Ok(_) => Ok(()),
        }
    }

    /// Also when it was removed by an attempt whose answer was lost.
    pub fn remove(&self, node: u64) -> anyhow::Result<()> {
        match self.persist_raw(Method::Delete, &format!("/v1/nodes/{node}"), b"") {
            Err(refused) if self.nodes()?.iter().any(|known| known.node_id == node) => Err(refused),
            Err(_) | Ok(_) => Ok(()),
        }
    }

    /// The raw snapshot of the replica on one node, of no other.
    pub fn dump(&self, address: &str, node: u64, event: u64) -> anyhow::Result<Dump> {
        let path = format!("/v1/events/{event}/dump");
        let until = Instant::now() + PERSIST_FOR;
        loop {
            match self.once(address, &Method::Post, &path, b"", None) {
                Ok(bytes) => return Ok(Dump { node, bytes }),
                Err(Refusal::Passing(_)) if Instant::now() < until => std::thread::sleep(PAUSE),
                Err(Refusal::Final(error) | Refusal::Passing(error)) => {
                    return Err(error.context(format!("cannot get a state dump from node {node}")));
                }
            }
        }
    }

    fn persist<T: DeserializeOwned>(
        &self,
        method: Method,
        path: &str,
        body: &[u8],
    ) -> anyhow::Result<T> {
        let answer = self.persist_raw(method, path, body)?;
        serde_json::from_slice(&answer)
            .with_context(|| format!("{path} returned an unexpected response"))
    }

    /// Asks one node after the other, under one idempotency key, until one has decided.
    fn persist_raw(&self, method: Method, path: &str, body: &[u8]) -> anyhow::Result<Vec<u8>> {
        let until = Instant::now() + PERSIST_FOR;
        let key = idempotency_key();
        for address in self.addresses.iter().cycle() {
            match self.once(address, &method, path, body, Some(&key)) {
                Ok(answer) => return Ok(answer),
                Err(Refusal::Final(error)) => return Err(error),
                Err(Refusal::Passing(error)) if Instant::now() > until => return Err(error),
                Err(Refusal::Passing(_)) => std::thread::sleep(PAUSE),
            }
        }
        bail!("no node is available")
    }

    fn once(
        &self,
        address: &str,
        method: &Method,
        path: &str,
        body: &[u8],
        key: Option<&str>,
    ) -> Result<Vec<u8>, Refusal> {
        let url = format!("http://{address}{path}");
        let sent = match method {
            Method::Get => self.with_headers(self.agent.get(&url), None).call(),
            Method::Delete => self.with_headers(self.agent.delete(&url), key).call(),
            Method::Put => self
                .with_headers(self.agent.put(&url), key)
                .header("content-type", "application/json")
                .send(body),
            Method::Post => self
                .with_headers(self.agent.post(&url), key)
                .header("content-type", "application/json")
                .send(body),
        };
        let mut response =
            sent.map_err(|error| Refusal::Passing(anyhow!("cannot reach {address}: {error}")))?;
        let status = response.status();
        let answer = response
            .body_mut()
            .with_config()
            .limit(BODY_BYTES_MAX)
            .read_to_vec()
            .map_err(|error| {
                Refusal::Passing(anyhow!(
                    "the response from {address} was interrupted: {error}"
                ))
            })?;
        if status.is_success() {
            return Ok(answer);
        }
        let error = match serde_json::from_slice::<Problem>(&answer) {
            Ok(problem) => anyhow!("{}: {}", problem.reason, problem.detail),
            Err(_) => anyhow!("{path} returned status {status}"),
        };
        // The map of a node that starts may lag: a new event, partner or replica is unknown to it.
        let may_pass = status.is_server_error() || matches!(status.as_u16(), 404 | 409 | 429);
        Err(if may_pass && !is_decided(&answer) {
            Refusal::Passing(error)
        } else {
            Refusal::Final(error)
        })
    }

    fn with_headers<B>(
        &self,
        request: ureq::RequestBuilder<B>,
        key: Option<&str>,
    ) -> ureq::RequestBuilder<B> {
        let request = request.header("authorization", &self.authorization);
        match key {
            Some(key) => request.header("idempotency-key", key),
            None => request,
        }
    }
}

/// Whether the problem says that trying again is of no use.
fn is_decided(problem: &[u8]) -> bool {
    serde_json::from_slice::<serde_json::Value>(problem)
        .is_ok_and(|problem| problem["retry"] == "never" && problem["status"].as_u64() != Some(404))
}

/// A moment some time from now, as the API reads it.
pub fn moment_in(ahead: Duration) -> String {
    use cluster::components::WallClock as _;
    let now_ms = crate::load::connect::MachineClock.now_ms();
    timestamp::show((now_ms + ahead.as_millis() as u64) as i64)
}

/// UUIDv7, as text.
fn idempotency_key() -> String {
    use cluster::components::WallClock as _;
    use rand::RngExt as _;
    let random: [u8; 10] = rand::make_rng::<rand::rngs::StdRng>().random();
    let now_ms = crate::load::connect::MachineClock.now_ms();
    uuid::Builder::from_unix_timestamp_millis(now_ms, &random)
        .into_uuid()
        .to_string()
}

fn agent(timeout: Duration) -> Agent {
    let options = outbound::Options {
        // Nodes of this machine, and nothing secret is asked of them that way.
        tls: Some(onsale_auth::trust::anybody()),
        timeout: Some(timeout),
        ..Default::default()
    };
    outbound::agent(outbound::Destination::ClusterApi, options)
}

/// Whether the node at an HTTP address says that it is ready.
pub fn is_ready(address: &str) -> bool {
    get_open(address, "/readyz").is_ok()
}

/// The text of a node's metrics.
pub fn metrics(address: &str) -> anyhow::Result<String> {
    get_open(address, "/metrics")
}

/// What needs no key.
fn get_open(address: &str, path: &str) -> anyhow::Result<String> {
    let agent = agent(Duration::from_secs(2));
    let ask = |scheme: &str| agent.get(format!("{scheme}://{address}{path}")).call();
    let mut response = ask("http")?;
    if response.status().as_u16() == 400 {
        // It speaks TLS only.
        response = ask("https")?;
    }
    if !response.status().is_success() {
        bail!("{address}{path} returned status {}", response.status());
    }
    let body = response
        .body_mut()
        .with_config()
        .limit(BODY_BYTES_MAX)
        .read_to_string()?;
    Ok(body)
}

/// Runs blocking calls on a thread of their own.
pub async fn off<T: Send + 'static>(
    work: impl FnOnce() -> anyhow::Result<T> + Send + 'static,
) -> anyhow::Result<T> {
    tokio::task::spawn_blocking(work)
        .await
        .context("a request to the cluster API panicked")?
}
