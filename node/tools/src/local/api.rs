//! A client of the cluster's HTTP API for the demo, the benchmark and tests. Its calls block, so async code wraps them
//! in `run_blocking`. The response structs declare only the fields that are used.

use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, anyhow, bail};
use onsale_api::audit::SignedCheckpoint;
use onsale_api::requests::{Ceiling, EnableQueue, MoveQueue, Note, QueueSettings, SeatList, Span, Trust, TrustPurpose};
use onsale_api::responses::{Applied, Blocked, Earnings, Payments, Queue, Upgrade};
use onsale_api::timestamp;
use onsale_audit::export;
use onsale_cluster::components::WallClock as _;
use onsale_map::level;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use ureq::typestate::WithBody;
use ureq::{Agent, RequestBuilder};

use crate::load::connect::MachineClock;

/// The timeout of one request, including its response.
const CALL_MAX: Duration = Duration::from_secs(10);
/// The timeout for creating an event. A debug build on a busy machine takes many seconds to parse a large plan.
const CREATION_MAX: Duration = Duration::from_secs(60);
/// Long enough for an election or a restart.
const RETRY_FOR: Duration = Duration::from_secs(20);
const PAUSE: Duration = Duration::from_millis(50);
const BODY_BYTES_MAX: u64 = 1 << 30;

#[derive(Clone)]
pub struct Api {
    agent: Agent,
    addresses: Vec<String>,
    authorization: String,
}

#[derive(Clone, Debug)]
pub struct NewEvent<'a> {
    pub name: &'a str,
    pub venue: &'a str,
    pub test_mode: bool,
    pub hold_ttl_s: u32,
    /// A seating plan in JSON.
    pub plan: &'a [u8],
    /// Whether seats with duplicate IDs get new ones, instead of making the plan invalid.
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
    /// The nodes to which the cluster map assigns replicas.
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
    /// One of leader, follower, learner, candidate and stopped.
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
    /// Whether the node has lost the data directory that the cluster knows it by.
    #[serde(default, rename = "lost_folder")]
    pub has_lost_data_dir: bool,
}

/// A partner with one of its API keys.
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
    #[serde(default)]
    log_level: level::Level,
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

/// A failed request. A transient failure may succeed later or on another node.
enum Failure {
    Permanent(anyhow::Error),
    Transient(anyhow::Error),
}

impl Api {
    pub fn new(addresses: Vec<String>, operator_key: &str) -> Api {
        Api { agent: agent(CALL_MAX), addresses, authorization: format!("Bearer {operator_key}") }
    }

    /// Returns the metrics of a node that asks for a key.
    pub fn metrics_of(&self, address: &str) -> Result<String> {
        let request = agent(Duration::from_secs(2)).get(format!("http://{address}/metrics"));
        read_text(request.header("authorization", &self.authorization).call()?, address, "/metrics")
    }

    /// Creates an event and opens its sale.
    pub fn open_event(&self, event: &NewEvent<'_>) -> Result<Event> {
        let created = self.create_event(event)?;
        self.command(created.event_id, "open").context("cannot open the sale")?;
        Ok(created)
    }

    /// Creates an event without opening its sale.
    pub fn create_event(&self, event: &NewEvent<'_>) -> Result<Event> {
        let name = serde_json::to_string(event.name)?;
        let venue = serde_json::to_string(event.venue)?;
        let (test_mode, dedupe) = (event.test_mode, event.dedupe);
        let hold_ttl_s = event.hold_ttl_s;
        // Insert the plan verbatim, instead of parsing and serializing it again.
        let mut body = format!(
            "{{\"name\":{name},\"venue\":{venue},\"organiser\":\"onsale\",\
             \"test_mode\":{test_mode},\"dedupe\":{dedupe},\
             \"rules\":{{\"hold_ttl_s\":{hold_ttl_s}}},\"plan\":"
        )
        .into_bytes();
        body.extend_from_slice(event.plan);
        body.push(b'}');
        let created: Event =
            self.for_uploads().call(Method::Post, "/v1/events", &body).context("cannot create the event")?;
        // The tools add their partners later, and all of them sell.
        self.admit_all_partners(created.event_id).context("cannot admit the partners")?;
        Ok(created)
    }

    /// Lets every partner sell a new event. A cluster of an earlier release does so anyway, and may lack the route.
    pub fn admit_all_partners(&self, event: u64) -> Result<()> {
        let Nodes { log_level, .. } = self.get("/v1/nodes")?;
        if log_level >= level::SAFE_DEFAULTS {
            self.call_raw(Method::Put, &format!("/v1/events/{event}/sellers"), br#"{"invited_only":false}"#)?;
        }
        Ok(())
    }

    /// Sets an event's price list, given as TOML.
    pub fn set_prices(&self, event: u64, list: &str) -> Result<()> {
        let path = format!("/v1/events/{event}/prices");
        self.call_raw(Method::Put, &path, list.as_bytes()).context("cannot set the price list").map(drop)
    }

    pub fn set_policy(&self, event: u64, policy: &str) -> Result<()> {
        let path = format!("/v1/events/{event}/policy");
        self.call_raw(Method::Put, &path, policy.as_bytes()).map(drop)
    }

    pub(crate) fn revise_plan(&self, event: u64, plan: &[u8]) -> Result<Value> {
        let path = format!("/v1/events/{event}/plan/revisions");
        self.for_uploads().call(Method::Post, &path, &[b"{\"plan\":", plan, b"}"].concat())
    }

    pub(crate) fn import_orders(&self, event: u64, csv: &str) -> Result<()> {
        let path = format!("/v1/events/{event}/imports?kind=orders");
        self.for_uploads().call_raw(Method::Post, &path, csv.as_bytes()).map(drop)
    }

    pub(crate) fn upload_statement(&self, csv: &str) -> Result<Value> {
        self.for_uploads().call(Method::Post, "/v1/bank/statements", csv.as_bytes())
    }

    pub(crate) fn get_json(&self, path: &str) -> Result<Value> {
        self.get(path)
    }

    pub(crate) fn get_bytes(&self, path: &str) -> Result<Vec<u8>> {
        self.call_raw(Method::Get, path, b"")
    }

    pub(crate) fn set_profile(&self, json: &str) -> Result<()> {
        self.call_raw(Method::Put, "/v1/profile?organiser=onsale", json.as_bytes()).map(drop)
    }

    /// Reads a route below an event.
    pub fn read(&self, event: u64, route: &str) -> Result<Vec<u8>> {
        self.get_bytes(&format!("/v1/events/{event}/{route}"))
    }

    /// Posts to a route below an event.
    pub fn post<T: DeserializeOwned>(&self, event: u64, route: &str, body: &Value) -> Result<T> {
        let path = format!("/v1/events/{event}/{route}");
        self.call(Method::Post, &path, body.to_string().as_bytes())
    }

    /// Returns the revenue from an event's paid orders.
    pub fn earnings(&self, event: u64) -> Result<Earnings> {
        self.get(&format!("/v1/events/{event}/earnings"))
    }

    /// Returns an event's pending payments and refunds.
    pub fn payments(&self, event: u64) -> Result<Payments> {
        self.get(&format!("/v1/events/{event}/payments"))
    }

    /// Enables the waiting room of an event that is not yet on sale.
    pub fn enable_waiting_room(&self, event: u64, queue: &EnableQueue) -> Result<()> {
        let path = format!("/v1/events/{event}/queue");
        self.call_raw(Method::Post, &path, &serde_json::to_vec(queue)?).context("cannot enable the waiting room")?;
        Ok(())
    }

    /// Stops a waiting room from admitting visitors.
    pub fn pause_queue(&self, event: u64) -> Result<()> {
        let queue = self.queue(event)?;
        let settings = QueueSettings {
            paused: true,
            closed: queue.closed,
            per_minute: Some(Ceiling(queue.per_minute)),
            // The limit on the number of admitted visitors with an unused pass.
            max_active: Some(Ceiling(queue.at_the_desk_max)),
            hold_ms: queue.hold_ms,
            weights: Vec::new(),
        };
        self.put(&format!("/v1/events/{event}/queue"), &settings)
    }

    /// Reschedules a waiting room whose draw has not happened yet.
    pub fn move_queue(&self, event: u64, times: &MoveQueue) -> Result<()> {
        self.put(&format!("/v1/events/{event}/queue/times"), times)
    }

    /// Trusts tokens that a partner signs with this key.
    pub fn trust(&self, event: u64, partner_id: u32, public_key: &[u8; 32], purpose: TrustPurpose) -> Result<()> {
        let body = Trust { partner_id, public_key: Some(hex::encode(public_key)), purpose: Some(purpose) };
        self.put(&format!("/v1/events/{event}/queue/trust"), &body)
    }

    /// Creates a new signing key for waiting-room passes.
    pub fn rotate_pass_key(&self) -> Result<()> {
        self.trigger("/v1/pass-keys")
    }

    pub fn queue(&self, event: u64) -> Result<Queue> {
        self.get(&format!("/v1/events/{event}/queue"))
    }

    /// Creates a signed checkpoint of the audit log.
    pub fn checkpoint(&self) -> Result<SignedCheckpoint> {
        self.call(Method::Post, export::CHECKPOINTS_PATH, b"")
    }

    /// Exports the audit log for `onsale verify-audit`.
    pub fn audit_export(&self) -> Result<Vec<u8>> {
        let mut file = Vec::new();
        let get = |path: &str| self.get_bytes(path);
        export::write(&self.checkpoint()?, &get, &mut file)?;
        Ok(file)
    }

    /// Returns the waiting room's evidence for `onsale verify-queue`.
    pub fn evidence(&self, event: u64) -> Result<Vec<u8>> {
        self.read(event, "queue/evidence")
    }

    /// Changes an event's phase. `verb` is `open`, `pause`, `resume`, `close` or `reopen`.
    pub fn command(&self, event: u64, verb: &str) -> Result<()> {
        self.trigger(&format!("/v1/events/{event}/{verb}"))
    }

    /// Leaves a note for the box office.
    pub fn set_note(&self, event: u64, note: &str) -> Result<()> {
        self.put(&format!("/v1/events/{event}/note"), &Note { note: note.into() })
    }

    /// Takes seats off sale for a purpose.
    pub fn block_for(&self, event: u64, purpose: &str, seats: Vec<Span>) -> Result<Applied> {
        let purpose = Some(purpose.to_owned());
        let body = serde_json::to_vec(&SeatList { seats, purpose, ..SeatList::default() })?;
        self.call(Method::Post, &format!("/v1/events/{event}/block"), &body)
    }

    pub fn blocked(&self, event: u64) -> Result<Blocked> {
        self.get(&format!("/v1/events/{event}/blocked"))
    }

    pub fn event(&self, event: u64) -> Result<Event> {
        self.get(&format!("/v1/events/{event}"))
    }

    /// Reads an event linearizably, whereas `event` may read a slightly stale replica.
    pub fn event_linearizable(&self, event: u64) -> Result<Event> {
        self.get(&format!("/v1/events/{event}?linearizable=true"))
    }

    /// Reads an event, trying each node only once.
    pub fn event_without_retry(&self, event: u64) -> Result<Event> {
        let path = format!("/v1/events/{event}");
        let mut last = anyhow!("no node is available");
        for address in &self.addresses {
            match self.attempt(address, &Method::Get, &path, b"", None) {
                Ok(body) => return Ok(serde_json::from_slice(&body)?),
                Err(Failure::Permanent(error) | Failure::Transient(error)) => last = error,
            }
        }
        Err(last)
    }

    /// Creates a partner and an API key for it.
    pub fn create_partner(&self, name: &str) -> Result<Partner> {
        let body = serde_json::to_vec(&json!({ "name": name }))?;
        let PartnerId { partner_id } =
            self.call(Method::Post, "/v1/partners", &body).context("cannot create a partner")?;
        let body = serde_json::to_vec(&json!({ "partner_id": partner_id }))?;
        let Key { key } = self.call(Method::Post, "/v1/keys", &body).context("cannot create an API key")?;
        Ok(Partner { partner_id, name: name.to_owned(), key })
    }

    pub fn waive_backup(&self) -> Result<()> {
        self.trigger("/v1/backup/waiver")
    }

    pub fn groups(&self) -> Result<Vec<Group>> {
        Ok(self.get::<Groups>("/v1/groups")?.groups)
    }

    pub fn nodes(&self) -> Result<Vec<NodeView>> {
        Ok(self.get::<Nodes>("/v1/nodes")?.nodes)
    }

    pub fn promote(&self, node: u64) -> Result<()> {
        self.trigger(&format!("/v1/nodes/{node}/promote"))
    }

    /// Returns the progress of the cluster's upgrade.
    pub fn upgrade(&self) -> Result<Upgrade> {
        self.get("/v1/upgrade")
    }

    /// Makes a single attempt to finish the upgrade. The error names any nodes that prevent it.
    pub fn finish_upgrade(&self) -> Result<Upgrade> {
        let address = self.addresses.first().context("no node is available")?;
        let key = idempotency_key();
        let path = "/v1/upgrade/finish";
        match self.attempt(address, &Method::Post, path, b"{}", Some(&key)) {
            Ok(answer) => Ok(serde_json::from_slice(&answer)?),
            Err(Failure::Permanent(error) | Failure::Transient(error)) => Err(error),
        }
    }

    /// Hands a group's leadership to another of its voters.
    pub fn transfer(&self, group: u32, to: u64) -> Result<()> {
        let body = serde_json::to_vec(&json!({ "to": to }))?;
        self.call_raw(Method::Post, &format!("/v1/groups/{group}/transfer"), &body).map(drop)
    }

    pub fn drain(&self, node: u64) -> Result<()> {
        self.trigger(&format!("/v1/nodes/{node}/drain"))
    }

    /// Makes the cluster accept a node's new data directory. Also succeeds if an earlier attempt did so, but its
    /// response was lost.
    pub fn replace(&self, node: u64) -> Result<()> {
        match self.call_raw(Method::Post, &format!("/v1/nodes/{node}/replace"), b"{}") {
            Err(error) => {
                let nodes = self.nodes()?;
                let is_replaced = |it: &NodeView| it.node_id == node && !it.has_lost_data_dir;
                nodes.iter().any(is_replaced).then_some(()).ok_or(error)
            }
            Ok(_) => Ok(()),
        }
    }

    /// Removes a node. Also succeeds if an earlier attempt did so, but its response was lost.
    pub fn remove(&self, node: u64) -> Result<()> {
        match self.call_raw(Method::Delete, &format!("/v1/nodes/{node}"), b"") {
            Err(error) if self.nodes()?.iter().any(|it| it.node_id == node) => Err(error),
            Err(_) | Ok(_) => Ok(()),
        }
    }

    /// Returns the raw snapshot of one specific node's replica.
    pub fn dump(&self, address: &str, node: u64, event: u64) -> Result<Dump> {
        let path = format!("/v1/events/{event}/dump");
        let deadline = Instant::now() + RETRY_FOR;
        loop {
            match self.attempt(address, &Method::Post, &path, b"", None) {
                Ok(bytes) => return Ok(Dump { node, bytes }),
                Err(Failure::Transient(_)) if Instant::now() < deadline => std::thread::sleep(PAUSE),
                Err(Failure::Permanent(error) | Failure::Transient(error)) => {
                    return Err(error.context(format!("cannot get a state dump from node {node}")));
                }
            }
        }
    }

    /// Returns a client with a longer timeout.
    fn for_uploads(&self) -> Api {
        Api { agent: agent(CREATION_MAX), ..self.clone() }
    }

    fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T> {
        self.call(Method::Get, path, b"")
    }

    fn put(&self, path: &str, body: &impl Serialize) -> Result<()> {
        self.call_raw(Method::Put, path, &serde_json::to_vec(body)?).map(drop)
    }

    /// Posts without a body, and ignores the response.
    fn trigger(&self, path: &str) -> Result<()> {
        self.call_raw(Method::Post, path, b"").map(drop)
    }

    fn call<T: DeserializeOwned>(&self, method: Method, path: &str, body: &[u8]) -> Result<T> {
        let answer = self.call_raw(method, path, body)?;
        serde_json::from_slice(&answer).with_context(|| format!("{path} returned an unexpected response"))
    }

    /// Tries the nodes in turn, with one idempotency key, until the request succeeds or fails permanently.
    fn call_raw(&self, method: Method, path: &str, body: &[u8]) -> Result<Vec<u8>> {
        let deadline = Instant::now() + RETRY_FOR;
        let key = idempotency_key();
        for address in self.addresses.iter().cycle() {
            match self.attempt(address, &method, path, body, Some(&key)) {
                Ok(answer) => return Ok(answer),
                Err(Failure::Permanent(error)) => return Err(error),
                Err(Failure::Transient(error)) if Instant::now() > deadline => return Err(error),
                Err(Failure::Transient(_)) => std::thread::sleep(PAUSE),
            }
        }
        bail!("no node is available")
    }

    fn attempt(
        &self,
        address: &str,
        method: &Method,
        path: &str,
        body: &[u8],
        key: Option<&str>,
    ) -> Result<Vec<u8>, Failure> {
        let url = format!("http://{address}{path}");
        let send = |request: RequestBuilder<WithBody>| {
            self.with_headers(request, key).header("content-type", "application/json").send(body)
        };
        let result = match method {
            Method::Get => self.with_headers(self.agent.get(&url), None).call(),
            Method::Delete => self.with_headers(self.agent.delete(&url), key).call(),
            Method::Put => send(self.agent.put(&url)),
            Method::Post => send(self.agent.post(&url)),
        };
        let mut response = result.map_err(|error| Failure::Transient(anyhow!("cannot reach {address}: {error}")))?;
        let status = response.status();
        let answer = response
            .body_mut()
            .with_config()
            .limit(BODY_BYTES_MAX)
            .read_to_vec()
            .map_err(|error| Failure::Transient(anyhow!("the response from {address} was interrupted: {error}")))?;
        if status.is_success() {
            return Ok(answer);
        }
        let error = match serde_json::from_slice::<Problem>(&answer) {
            Ok(problem) => anyhow!("{}: {}", problem.reason, problem.detail),
            Err(_) => anyhow!("{path} returned status {status}"),
        };
        // A starting node's cluster map may be stale, and lack a new event, partner or replica.
        let may_retry = status.is_server_error() || matches!(status.as_u16(), 404 | 409 | 429);
        Err(if may_retry && !forbids_retry(&answer) { Failure::Transient(error) } else { Failure::Permanent(error) })
    }

    fn with_headers<B>(&self, request: RequestBuilder<B>, key: Option<&str>) -> RequestBuilder<B> {
        let request = request.header("authorization", &self.authorization);
        match key {
            Some(key) => request.header("idempotency-key", key),
            None => request,
        }
    }
}

/// Returns whether an error response says that retrying is pointless. A 404 is exempt, because it may come from a node
/// with a stale cluster map.
fn forbids_retry(problem: &[u8]) -> bool {
    serde_json::from_slice::<Value>(problem)
        .is_ok_and(|problem| problem["retry"] == "never" && problem["status"].as_u64() != Some(404))
}

/// Formats the time `ahead` from now as an API timestamp.
pub fn time_in(ahead: Duration) -> String {
    let now_ms = MachineClock.now_ms();
    timestamp::format((now_ms + ahead.as_millis() as u64) as i64)
}

fn idempotency_key() -> String {
    use rand::RngExt as _;
    let random: [u8; 10] = rand::make_rng::<rand::rngs::StdRng>().random();
    let now_ms = MachineClock.now_ms();
    uuid::Builder::from_unix_timestamp_millis(now_ms, &random).into_uuid().to_string()
}

fn agent(timeout: Duration) -> Agent {
    let options = onsale_outbound::Options {
        // Certificates are not verified: the nodes are local, and only public routes are read over TLS.
        tls: Some(onsale_auth::trust::insecure_skip_verify()),
        timeout: Some(timeout),
        ..Default::default()
    };
    onsale_outbound::agent(onsale_outbound::Destination::ClusterApi, options)
}

/// Returns whether the node at an HTTP address reports that it is ready, even if it is drained.
pub fn is_ready(address: &str) -> bool {
    get_public(address, "/readyz?allow_drained=true").is_ok()
}

/// Returns a node's metrics in the Prometheus text format.
pub fn metrics(address: &str) -> Result<String> {
    get_public(address, "/metrics")
}

/// Reads a route that needs no API key.
fn get_public(address: &str, path: &str) -> Result<String> {
    let agent = agent(Duration::from_secs(2));
    let get = |scheme: &str| agent.get(format!("{scheme}://{address}{path}")).call();
    let mut response = get("http")?;
    if response.status().as_u16() == 400 {
        // The node accepts only TLS.
        response = get("https")?;
    }
    read_text(response, address, path)
}

fn read_text(mut response: ureq::http::Response<ureq::Body>, address: &str, path: &str) -> Result<String> {
    if !response.status().is_success() {
        bail!("{address}{path} returned status {}", response.status());
    }
    let body = response.body_mut().with_config().limit(BODY_BYTES_MAX);
    Ok(body.read_to_string()?)
}

/// Runs blocking calls on the runtime's blocking pool.
pub async fn run_blocking<T: Send + 'static>(work: impl FnOnce() -> Result<T> + Send + 'static) -> Result<T> {
    tokio::task::spawn_blocking(work).await.context("a request to the cluster API panicked")?
}
