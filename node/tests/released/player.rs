//! Plays the steps of a script against real nodes, as the programs of operators and partners would.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use cluster::components::WallClock as _;
use onsale::config::Config;
use onsale::evidence::hex;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tools::load::connect::MachineClock;
use tools::load::{Call, Line};
use tools::local::api::moment_in;
use tools::local::provider::{Running, press};
use tools::local::{Local, Profile, Settings};

use super::ask::{Caller, FORM, JSON};
use super::pack;
use super::release::Release;
use super::rpc::Partner;
use super::services::Services;
use super::shop::Shop;

/// What happens by itself has happened within this.
pub const LIMIT: Duration = Duration::from_secs(60);
/// The `kind` of the answers of command lines and of rpcs, whose status is 0 on success.
const PROCESS: &str = "process";
const GRPC: &str = "application/grpc";

/// One line. `{name}` stands for what an answer before had, `{+60}` for the moment in a minute.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Step {
    /// `GET /v1/events`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub call: String,
    /// `SalesService/GetOrder`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub rpc: String,
    /// The words after `onsale ctl --json`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub ctl: String,
    /// The words after `onsale`. The node's URL and the key are in the environment.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub run: String,
    /// A destination and the type of the webhook that it expects: `orders onsale.order.placed`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub webhook: String,
    /// What others do in between: see `Player::act`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub act: String,
    /// The caller's key. The default is the operator's, and `{partner_key}` for an rpc.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub by: Option<String>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub headers: BTreeMap<String, String>,
    /// A string is sent as it is, and anything else as JSON.
    #[serde(skip_serializing_if = "Value::is_null")]
    pub body: Value,
    /// Fields that are sent as a form, in place of `body`.
    #[serde(skip_serializing_if = "Value::is_null")]
    pub form: Value,
    /// Names for parts of the answer.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub keep: BTreeMap<String, String>,
    /// Asked again until these parts are so; `null` stands for anything.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub until: BTreeMap<String, Value>,
    /// Fields of the answer that depend on timing. The recorder leaves them out, at any depth.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub varies: Vec<String>,
    /// Whether the nodes take snapshots because of it, as after an erasure. The directory without snapshots skips it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub causes_snapshots: bool,
    /// The release's answer, with the shape of its body.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub answer: Option<Answered>,
}

impl Step {
    pub fn name(&self) -> String {
        let kinds = [
            ("", &self.call),
            ("rpc ", &self.rpc),
            ("onsale ctl ", &self.ctl),
            ("onsale ", &self.run),
            ("webhook ", &self.webhook),
            ("", &self.act),
        ];
        let mut kinds = kinds.into_iter();
        let (kind, words) = kinds.find(|(_, words)| !words.is_empty()).expect("a step");
        format!("{kind}{words}")
    }

    pub fn only_reads(&self) -> bool {
        self.call.starts_with("GET ") || self.ctl.contains(" list") || self.ctl.contains(" show")
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Answered {
    /// The HTTP status, or the exit status. A webhook has 200 if its signature is valid, and 401 if not.
    pub status: u16,
    /// The content type.
    pub kind: String,
    pub body: Value,
}

impl Answered {
    fn new(status: u16, kind: &str, body: Value) -> Answered {
        let kind = kind.to_owned();
        Answered { status, kind, body }
    }

    pub fn is_success(&self) -> bool {
        self.status == 0 || (200..400).contains(&self.status)
    }
}

pub struct Player {
    pub local: Local,
    /// The values that names in steps stand for.
    pub known: BTreeMap<String, Value>,
    pub partner: Partner,
    release: Release,
    program: PathBuf,
    services: Services,
    provider: Option<Running>,
    /// The working directory of command lines.
    directory: tempfile::TempDir,
    runtime: tokio::runtime::Runtime,
}

impl Player {
    /// Starts a node of its own.
    pub fn start(release: Release, program: &Path) -> Player {
        let directory = tempfile::tempdir().expect("a directory");
        let services = Services::start();
        let mut base = Config::default();
        services.configure(&mut base, &directory.path().join("backup"));
        // Else the second node could not be drained again.
        base.cluster.replicas = 1;
        base.node.site = "west".into();
        // Other tests leave no idle CPU time for emails.
        base.node.background_niceness = 0;
        base.sale.move_pause_max_ms = 20_000;
        base.sale.move_keep_s = 1;
        let local = Local::start(Settings {
            executable: program.to_owned(),
            nodes: 1,
            profile: Profile::Default,
            data: None,
            base,
        });
        let local = local.expect("a node starts");
        Player::new(release, program, local, services, directory)
    }

    /// Plays on nodes that were configured with these services.
    pub fn new(
        release: Release,
        program: &Path,
        local: Local,
        services: Services,
        directory: tempfile::TempDir,
    ) -> Player {
        let large = plan::bowl(10_000).to_json();
        let large = serde_json::from_slice(&large).expect("is JSON");
        let known = [
            ("plan", release.json("plan.json")),
            ("large_plan", large),
            ("plan_file", json!(release.path("plan.json"))),
            ("evidence_file", json!("evidence.json")),
        ];
        Player {
            local,
            known: known.map(|(name, value)| (name.to_owned(), value)).into(),
            partner: Partner::new(release),
            release,
            program: program.to_owned(),
            services,
            provider: None,
            directory,
            runtime: tokio::runtime::Runtime::new().expect("a runtime"),
        }
    }

    /// Returns the answer; an `act` has none.
    pub fn play(&mut self, step: &Step) -> Option<Answered> {
        if !step.act.is_empty() {
            self.act(&self.fill(&step.act), &step.body);
            return None;
        }
        let until = Instant::now() + LIMIT;
        loop {
            if let Some(answer) = self.ask(step) {
                let is_so = |(part, value): (&String, &Value)| {
                    let told = answer.body.pointer(part).unwrap_or(&Value::Null);
                    if value.is_null() {
                        !told.is_null()
                    } else {
                        *told == self.fill_value(value)
                    }
                };
                if step.until.iter().all(is_so) {
                    for (name, part) in &step.keep {
                        if let Some(value) = answer.body.pointer(part) {
                            self.known.insert(name.clone(), value.clone());
                        }
                    }
                    return Some(answer);
                }
                assert!(
                    Instant::now() < until,
                    "release {}: {} does not reach {:?}: {} {}",
                    self.release,
                    step.name(),
                    step.until,
                    answer.status,
                    answer.body
                );
            } else {
                let (release, name) = (self.release, step.name());
                let wanted = &step.until;
                assert!(
                    Instant::now() < until,
                    "release {release}: no {name} with {wanted:?} arrives"
                );
            }
            std::thread::sleep(Duration::from_millis(50));
        }
    }

    /// Returns the metrics of the nodes that run.
    pub fn metrics(&self) -> String {
        let texts = self.local.nodes().iter().map(|node| {
            let caller = Caller::new(&node.http_address);
            String::from_utf8(caller.ask("", "GET", "/metrics", &[]).body).expect("is text")
        });
        texts.collect()
    }

    /// Returns `None` while a webhook has not arrived.
    fn ask(&self, step: &Step) -> Option<Answered> {
        let node = &self.local.nodes()[0];
        let key = |default: &str| self.fill(step.by.as_deref().unwrap_or(default));
        let operator = self.local.operator_key();
        if let Some((destination, kind)) = step.webhook.split_once(' ') {
            let webhook = self.services.take_webhook(destination, kind)?;
            let status = if webhook.is_authentic { 200 } else { 401 };
            Some(Answered::new(
                status,
                &webhook.content_type,
                webhook.payload,
            ))
        } else if let Some((method, path)) = step.call.split_once(' ') {
            let (kind, body) = match (self.fill_value(&step.body), self.fill_value(&step.form)) {
                (Value::Null, Value::Null) => (JSON, String::new()),
                (Value::Null, form) => (FORM, serde_urlencoded::to_string(form).expect("a form")),
                (Value::String(text), _) => ("text/plain", text),
                (body, _) => (JSON, body.to_string()),
            };
            let (caller, path) = (Caller::new(&node.http_address), self.fill(path));
            let mut headers = vec![("content-type", kind)];
            headers.extend(step.headers.iter().map(|(name, value)| (&**name, &**value)));
            let answer = caller.send(&key(operator), method, &path, &headers, body.as_bytes());
            Some(Answered::new(answer.status, &answer.kind, answer.json()))
        } else if !step.rpc.is_empty() {
            let (key, request) = (key("{partner_key}"), self.fill_value(&step.body));
            let called = (self.partner).call(&node.partner_address, &key, &step.rpc, &request);
            Some(match called {
                Ok(response) => Answered::new(0, GRPC, response),
                Err(reason) => Answered::new(1, GRPC, json!({ "reason": reason })),
            })
        } else {
            let (url, key) = (format!("http://{}", node.http_address), key(operator));
            let mut command = Command::new(&self.program);
            let words = if step.ctl.is_empty() {
                command.env("ONSALE_URL", url).env("ONSALE_KEY", key);
                &step.run
            } else {
                command.args(["ctl", "--json", "--url", &url, "--key", &key]);
                &step.ctl
            };
            command.args(words.split_whitespace().map(|word| self.fill(word)));
            let output = command.current_dir(&self.directory).output();
            let output = output.expect("the program starts");
            let status = output.status.code().expect("was not killed");
            if status != 0 {
                eprintln!("{words}: {}", String::from_utf8_lossy(&output.stderr));
            }
            let body = serde_json::from_slice(&output.stdout).unwrap_or_default();
            Some(Answered::new(status as u16, PROCESS, body))
        }
    }

    /// The text with all names replaced. The events of `de4af26` move from 2030 to the year of later recordings.
    fn fill(&self, text: &str) -> String {
        let text = text.replace("2030-05-01", "2099-05-01");
        let mut filled = String::new();
        let mut rest = text.as_str();
        while let Some((before, name)) = rest.split_once('{') {
            let (name, after) = name.split_once('}').expect("a name ends");
            filled.push_str(before);
            match self.value(name) {
                Value::String(text) => filled.push_str(&text),
                value => filled.push_str(&value.to_string()),
            }
            rest = after;
        }
        filled + rest
    }

    fn fill_value(&self, value: &Value) -> Value {
        match value {
            Value::String(text) => match text
                .strip_prefix('{')
                .and_then(|name| name.strip_suffix('}'))
            {
                Some(name) => self.value(name),
                None => value.clone(),
            },
            Value::Array(elements) => elements
                .iter()
                .map(|element| self.fill_value(element))
                .collect(),
            Value::Object(fields) => {
                let filled = fields
                    .iter()
                    .map(|(name, value)| (name.clone(), self.fill_value(value)));
                Value::Object(filled.collect())
            }
            value => value.clone(),
        }
    }

    fn value(&self, name: &str) -> Value {
        if let Some(seconds) = name.strip_prefix('+') {
            return moment_in(Duration::from_secs(seconds.parse().expect("seconds"))).into();
        }
        match name {
            "uuid" => uuid().into(),
            "now_ms" => MachineClock.now_ms().into(),
            name => self.known.get(name).cloned().unwrap_or_else(|| {
                panic!("release {}: no earlier answer had {name}", self.release)
            }),
        }
    }

    fn act(&mut self, what: &str, body: &Value) {
        let event = |id: &str| id.parse().expect("an event's id");
        match what.split(' ').collect::<Vec<_>>()[..] {
            ["buy", id] => self.buy(event(id)),
            ["trickle", id] => self.trickle(event(id)),
            ["come", id] => self.come(event(id)),
            ["join"] => self.join("west"),
            ["join", site] => self.join(site),
            ["examples"] => self.unpack_examples(),
            ["write", file] => self.write(file, self.fill_value(body).as_str().expect("is text")),
            ["provider"] => {
                let provider = self.services.provider.clone();
                let running = provider.start(&self.program, &self.local, 0.0);
                self.provider = Some(running.expect("the provider starts"));
            }
            ["pay", page] => press(page).expect("the payment page answers"),
            ["dispute", event, order, state] => {
                let payment = format!("{event}-{}", order.replace('-', ""));
                self.provider().dispute(&payment, state).expect("is known");
            }
            ["statement", file] => {
                self.write(file, &self.provider().statement_file().expect("is sent"));
            }
            _ => panic!("{what} is not a known act"),
        }
    }

    fn provider(&self) -> &Running {
        self.provider.as_ref().expect("an earlier act started it")
    }

    fn write(&self, file: &str, text: &str) {
        std::fs::write(self.directory.path().join(file), text).expect("can be written");
    }

    /// Unpacks the release's example files. Their dates move 60 years ahead, so that they stay in the future.
    fn unpack_examples(&self) {
        let examples = self.directory.path().join("examples");
        pack::unpack(&self.release.path("examples.tar.zst"), &examples);
        for file in pack::entries(&examples) {
            if file.extension().is_some_and(|ending| ending == "toml") {
                let text = std::fs::read_to_string(&file).expect("is text");
                let text = (2027..2030).fold(text, |text, year| {
                    text.replace(&format!("{year}-"), &format!("{}-", year + 60))
                });
                std::fs::write(file, text).expect("can be written");
            }
        }
    }

    fn join(&mut self, site: &str) {
        let joined = (self.local).join_with(|config| config.node.site = site.to_owned());
        let index = joined.expect("another node joins");
        let node = &self.local.nodes()[index];
        for (name, value) in [
            ("node", node.id.into()),
            ("peer_address", node.peer_address.as_str().into()),
            ("partner_address", node.partner_address.as_str().into()),
            ("http_address", Value::from(node.http_address.as_str())),
        ] {
            self.known.insert(name.to_owned(), value);
        }
    }

    fn shop(&self) -> Shop {
        let key = self.known["partner_key"].as_str().expect("is text");
        let _runtime = self.runtime.enter();
        Shop::new(&self.local.partner_addresses(), key)
    }

    /// The same eight buyers at each event; another holds a seat and does not pay yet.
    fn buy(&mut self, event: u64) {
        let mut shop = self.shop();
        let known = self.runtime.block_on(async {
            let mut last = None;
            for buyer in 1..=8 {
                let bought = shop.buy(event, ([buyer; 16], ""), Line::best(1)).await;
                last = Some(bought.expect("is free"));
            }
            let bought = last.expect("eight bought");
            let holds = shop.hold(event, ([9; 16], ""), Line::best(1)).await;
            let (hold, _) = holds.expect("is free");
            let released = shop.hold(event, ([9; 16], ""), Line::best(1)).await;
            let (released, _) = released.expect("is free");
            let release = Call::ReleaseHold { hold: released };
            shop.act(event, release).await.expect("is there");
            [("order", bought.order), ("hold", hold), ("buyer", [8; 16])]
        });
        for (name, id) in known {
            self.known.insert(name.to_owned(), hex(&id).into());
        }
    }

    /// Others buy at a pace from which something can be foreseen.
    fn trickle(&mut self, event: u64) {
        let mut shop = self.shop();
        self.runtime.block_on(async {
            for buyer in 100..124 {
                let pair = shop.buy(event, ([buyer; 16], ""), Line::best(2)).await;
                pair.expect("is free");
                tokio::time::sleep(Duration::from_millis(250)).await;
            }
        });
    }

    fn come(&mut self, event: u64) {
        let mut shop = self.shop();
        let visitors: Vec<_> = (0..6).map(|_| (shop.id(), 1)).collect();
        let joined = self
            .runtime
            .block_on(shop.visitors.join(event, &visitors, 0));
        joined.expect("come");
        self.known
            .insert("visitor".to_owned(), hex(&visitors[0].0).into());
        self.known
            .insert("other_visitor".to_owned(), hex(&visitors[1].0).into());
    }
}

/// Makes a UUIDv7 that no other call has returned.
fn uuid() -> String {
    static NEXT: AtomicU64 = AtomicU64::new(1);
    let mut tail = [0; 10];
    tail[2..].copy_from_slice(&NEXT.fetch_add(1, Ordering::Relaxed).to_be_bytes());
    let id = uuid::Builder::from_unix_timestamp_millis(MachineClock.now_ms(), &tail);
    id.into_uuid().to_string()
}
