//! Plays the steps of a script against real nodes, as the programs of operators and partners would.
//!
//! A script was recorded with an earlier release, and is replayed to check compatibility. Each step is an HTTP call, an
//! rpc, a command line, a storefront page, an expected webhook, or a set-up action (`act`).

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use onsale_audit::waiting_room::hex;
use onsale_cluster::components::WallClock as _;
use onsale_mocks::smtp::Smtp;
use onsale_server::config::Config;
use onsale_tools::load::connect::MachineClock;
use onsale_tools::load::{Call, Line};
use onsale_tools::local::LocalCluster;
use onsale_tools::local::api::time_in;
use onsale_tools::local::provider::{RunningProvider, pay_on_page};
use serde::Deserialize;
use serde_json::{Value, json};

use super::browser::Browser;
use super::fixture::take_snapshots;
use super::http::{FORM, HttpClient, JSON};
use super::pack;
use super::release::Release;
use super::rpc::Partner;
use super::services::Services;
use super::shop::Shop;
use super::step::{Outcome, Step};

/// How long to wait for background work.
pub const TIMEOUT: Duration = Duration::from_secs(60);
/// The `kind` of the outcome of a command line, and of an rpc. Their status is 0 on success.
const PROCESS: &str = "process";
const GRPC: &str = "application/grpc";

pub struct Player {
    pub local: LocalCluster,
    /// The values of the `{name}` placeholders in steps.
    pub vars: BTreeMap<String, Value>,
    pub partner: Partner,
    pub browsers: BTreeMap<String, Browser>,
    pub release: Release,
    pub program: PathBuf,
    pub services: Services,
    /// How long a step is repeated until it has the expected answer.
    pub timeout: Duration,
    provider: Option<RunningProvider>,
    /// The working directory of command lines.
    directory: tempfile::TempDir,
    runtime: tokio::runtime::Runtime,
}

impl Player {
    /// Plays on nodes that were configured with these services.
    pub fn new(
        release: Release,
        program: &Path,
        local: LocalCluster,
        services: Services,
        directory: tempfile::TempDir,
    ) -> Player {
        Player {
            local,
            vars: BTreeMap::new(),
            browsers: BTreeMap::new(),
            timeout: TIMEOUT,
            partner: Partner::new(release),
            release,
            program: program.to_owned(),
            services,
            provider: None,
            directory,
            runtime: tokio::runtime::Runtime::new().unwrap(),
        }
    }

    /// Takes over the variables (`known`) and the cookies of the script that created a recording, if it has any.
    pub fn recall(&mut self, recording: &Value) {
        if let Some(vars) = recording.get("known") {
            self.vars = Deserialize::deserialize(vars).unwrap();
            self.browsers = Deserialize::deserialize(&recording["browsers"]).unwrap();
        }
    }

    /// Repeats a step until its conditions hold, and saves the variables in its `keep`. Returns `None` for an `act`.
    pub fn play(&mut self, step: &Step) -> Option<Outcome> {
        if !step.act.is_empty() {
            self.act(&self.fill_placeholders(&step.act), &step.body);
            return None;
        }
        let (started, mut last) = (Instant::now(), None);
        loop {
            match self.attempt(step) {
                Some(answer) if self.is_expected(step, &answer) => {
                    for (name, part) in &step.keep {
                        if let Some(value) = answer.select(part) {
                            self.vars.insert(name.clone(), value);
                        }
                    }
                    return Some(answer);
                }
                // The expected webhook may already wait behind this one.
                Some(_) if !step.webhook.is_empty() => continue,
                Some(answer) => last = Some(format!("{} {}", answer.status, answer.body)),
                None => {}
            }
            assert!(
                started.elapsed() < self.timeout,
                "release {}: {} does not reach {} {:?}: {}",
                self.release,
                step.name(),
                json!(step.until),
                step.contains,
                last.as_deref().unwrap_or("nothing arrives")
            );
            back_off(started);
        }
    }

    /// Checks the step's `until` and `contains` conditions. An expected `null` matches any value that is present.
    pub fn is_expected(&self, step: &Step, answer: &Outcome) -> bool {
        let has_value = |(part, value): (&String, &Value)| {
            let actual = answer.select(part).unwrap_or_default();
            if value.is_null() { !actual.is_null() } else { actual == self.fill_value(value) }
        };
        let body = answer.body.to_string();
        let has_text = |text: &String| body.contains(&self.fill_placeholders(text));
        step.until.iter().all(has_value) && step.contains.iter().all(has_text)
    }

    /// Returns the concatenated metrics of all nodes.
    pub fn metrics(&self) -> String {
        let texts = self.local.nodes().iter().map(|node| {
            let http = HttpClient::new(&node.http_address);
            String::from_utf8(http.call("", "GET", "/metrics", &[]).body).unwrap()
        });
        texts.collect()
    }

    /// Runs a step once. Returns `None` if it waits for a webhook that has not arrived.
    pub fn attempt(&mut self, step: &Step) -> Option<Outcome> {
        if !step.shop.is_empty() {
            return Some(self.browse(step));
        }
        let node = &self.local.nodes()[0];
        // `step.by` overrides the API key of the caller.
        let key = |default: &str| self.fill_placeholders(step.by.as_deref().unwrap_or(default));
        let operator = self.local.operator_key();
        if let Some((destination, kind)) = step.webhook.split_once(' ') {
            let webhook = self.services.take_webhook(destination, kind)?;
            let status = if webhook.is_authentic { 200 } else { 401 };
            Some(Outcome::new(status, &webhook.content_type, webhook.payload))
        } else if let Some((method, path)) = step.call.split_once(' ') {
            let (kind, body) = self.body(step);
            let http = HttpClient::new(&node.http_address);
            let path = self.fill_placeholders(path);
            let mut headers = vec![("content-type", kind)];
            headers.extend(step.headers.iter().map(|(name, value)| (&**name, &**value)));
            let answer = http.send(&key(operator), method, &path, &headers, &body);
            Some(Outcome::new(answer.status, &answer.content_type, answer.json()))
        } else if !step.rpc.is_empty() {
            let (key, request) = (key("{partner_key}"), self.fill_value(&step.body));
            let result = (self.partner).call(&node.partner_address, &key, &step.rpc, &request);
            Some(match result {
                Ok(response) => Outcome::new(0, GRPC, response),
                Err(reason) => Outcome::new(1, GRPC, json!({ "reason": reason })),
            })
        } else {
            let (url, key) = (format!("http://{}", node.http_address), key(operator));
            let mut command = Command::new(&self.program);
            let args = if step.ctl.is_empty() {
                command.env("ONSALE_URL", url).env("ONSALE_KEY", key);
                &step.run
            } else {
                command.args(["ctl", "--json", "--url", &url, "--key", &key]);
                &step.ctl
            };
            command.args(args.split_whitespace().map(|word| self.fill_placeholders(word)));
            let output = command.current_dir(&self.directory).output();
            let output = output.expect("the program starts");
            let status = output.status.code().unwrap();
            if status != 0 {
                eprintln!("{args}: {}", String::from_utf8_lossy(&output.stderr));
            }
            let body = serde_json::from_slice(&output.stdout).unwrap_or_default();
            Some(Outcome::new(status as u16, PROCESS, body))
        }
    }

    /// Returns the content type and the body of a call.
    pub fn body(&self, step: &Step) -> (&'static str, Vec<u8>) {
        if !step.file.is_empty() {
            let content = std::fs::read(self.release.path(&step.file));
            return ("application/octet-stream", content.unwrap());
        }
        let (kind, text) = match (self.fill_value(&step.body), self.fill_value(&step.form)) {
            _ if !step.text.is_empty() => ("text/plain", self.fill_placeholders(&step.text)),
            (Value::Null, Value::Null) => (JSON, String::new()),
            (Value::Null, form) => (FORM, serde_urlencoded::to_string(form).unwrap()),
            (Value::String(text), _) => ("text/plain", text),
            (body, _) => (JSON, body.to_string()),
        };
        (kind, text.into_bytes())
    }

    fn browse(&mut self, step: &Step) -> Outcome {
        let config = Config::read(&self.local.directory().join("node-1.toml")).unwrap();
        let path = self.fill_placeholders(&step.shop);
        let form = self.fill_value(&step.form);
        // On the storefront, `step.by` names a browser that keeps its cookies between steps.
        let browser = match &step.by {
            Some(name) => self.browsers.entry(name.clone()).or_default(),
            None => &mut Browser::default(),
        };
        browser.open(&config.shop.address, &path, &form)
    }

    /// Replaces the `{name}` placeholders.
    pub fn fill_placeholders(&self, text: &str) -> String {
        let mut filled = String::new();
        let mut rest = text;
        while let Some((before, name)) = rest.split_once('{') {
            let (name, after) = name.split_once('}').expect("the placeholder is closed");
            filled.push_str(before);
            match self.placeholder_value(name) {
                Value::String(text) => filled.push_str(&text),
                value => filled.push_str(&value.to_string()),
            }
            rest = after;
        }
        filled + rest
    }

    fn fill_value(&self, value: &Value) -> Value {
        match value {
            Value::String(text) => match text.strip_prefix('{').and_then(|it| it.strip_suffix('}')) {
                Some(name) => self.placeholder_value(name),
                None => value.clone(),
            },
            Value::Array(items) => items.iter().map(|it| self.fill_value(it)).collect(),
            Value::Object(fields) => {
                let filled = fields.iter().map(|(name, value)| (name.clone(), self.fill_value(value)));
                Value::Object(filled.collect())
            }
            value => value.clone(),
        }
    }

    fn placeholder_value(&self, name: &str) -> Value {
        if let Some(seconds) = name.strip_prefix('+') {
            return time_in(Duration::from_secs(seconds.parse().unwrap())).into();
        }
        match name {
            "plan" => self.release.json("plan.json"),
            "large_plan" => serde_json::from_slice(&onsale_plan::bowl(10_000).to_json()).unwrap(),
            "plan_file" => json!(self.release.path("plan.json")),
            "logo_file" => json!(self.release.path("logo.png")),
            "evidence_file" => json!("evidence.json"),
            "mock_url" => json!(format!("http://{}", self.services.receiver.address)),
            "mock_port" => json!(self.services.receiver.address.port()),
            "mail_server" => Smtp::start().settings(),
            "uuid" => uuid().into(),
            "one_time_code" => {
                let secret = self.vars["second_factor"].as_str().unwrap();
                let key = data_encoding::BASE32.decode(secret.as_bytes()).unwrap();
                onsale_tickets::rotating::password(&key, MachineClock.now_ms() / 30_000, 6).into()
            }
            "now_ms" => MachineClock.now_ms().into(),
            name => self
                .vars
                .get(name)
                .cloned()
                .unwrap_or_else(|| panic!("release {}: no earlier step set {name}", self.release)),
        }
    }

    /// Performs a step's `act`, which sets up state and has no response to compare.
    fn act(&mut self, action: &str, body: &Value) {
        let event = |id: &str| id.parse().unwrap();
        match action.split(' ').collect::<Vec<_>>()[..] {
            ["buy", id] => self.buy(event(id)),
            ["trickle", id] => self.trickle(event(id)),
            ["come", id] => self.add_visitors(event(id)),
            ["join"] => self.add_node("west"),
            ["join", site] => self.add_node(site),
            ["snapshot"] => take_snapshots(&self.local),
            ["examples"] => self.unpack_examples(),
            ["write", file] => self.write(file, self.fill_value(body).as_str().unwrap()),
            ["provider"] => {
                let provider = self.services.provider.clone();
                let running = provider.start(&self.program, &self.local, 0.0);
                self.provider = Some(running.expect("the provider starts"));
            }
            ["pay", page] => pay_on_page(page).expect("the payment page answers"),
            ["dispute", event, order, state] => {
                let payment = format!("{event}-{}", order.replace('-', ""));
                self.provider().dispute(&payment, state).unwrap();
            }
            ["statement", file] => {
                self.write(file, &self.provider().statement_file().unwrap());
            }
            _ => panic!("{action} is not a known act"),
        }
    }

    fn provider(&self) -> &RunningProvider {
        self.provider.as_ref().expect("an earlier act started it")
    }

    fn write(&self, file: &str, text: &str) {
        std::fs::write(self.directory.path().join(file), text).unwrap();
    }

    fn unpack_examples(&self) {
        let examples = self.directory.path().join("examples");
        pack::unpack(&self.release.path("examples.tar.zst"), &examples);
    }

    fn add_node(&mut self, site: &str) {
        let joined = (self.local).join_with(|config| config.node.site = site.to_owned());
        let index = joined.expect("another node joins");
        let node = &self.local.nodes()[index];
        for (name, value) in [
            ("node", node.id.into()),
            ("peer_address", node.peer_address.as_str().into()),
            ("partner_address", node.partner_address.as_str().into()),
            ("http_address", Value::from(node.http_address.as_str())),
        ] {
            self.vars.insert(name.to_owned(), value);
        }
    }

    fn shop(&self) -> Shop {
        let key = self.vars["partner_key"].as_str().unwrap();
        let _runtime = self.runtime.enter();
        Shop::new(&self.local.partner_addresses(), key)
    }

    /// Sells to the same eight buyers at every event. A ninth keeps one unpaid hold and releases another.
    fn buy(&mut self, event: u64) {
        let mut shop = self.shop();
        let ids = self.runtime.block_on(async {
            let mut last = None;
            for buyer in 1..=8 {
                // The buyer's ID repeats one byte. The empty string means no waiting-room pass.
                let bought = shop.buy(event, ([buyer; 16], ""), Line::best(1)).await;
                last = Some(bought.expect("the seats are available"));
            }
            let bought = last.unwrap();
            let holds = shop.hold(event, ([9; 16], ""), Line::best(1)).await;
            let (hold, _) = holds.expect("the seats are available");
            let released = shop.hold(event, ([9; 16], ""), Line::best(1)).await;
            let (released, _) = released.expect("the seats are available");
            let release = Call::ReleaseHold { hold: released };
            shop.send(event, release).await.unwrap();
            [("order", bought.order), ("hold", hold), ("buyer", [8; 16])]
        });
        for (name, id) in ids {
            self.vars.insert(name.to_owned(), hex(&id).into());
        }
    }

    /// Sells at a steady pace, so that the node can make a forecast.
    fn trickle(&mut self, event: u64) {
        let mut shop = self.shop();
        self.runtime.block_on(async {
            for buyer in 100..124 {
                let pair = shop.buy(event, ([buyer; 16], ""), Line::best(2)).await;
                pair.expect("the seats are available");
                tokio::time::sleep(Duration::from_millis(250)).await;
            }
        });
    }

    fn add_visitors(&mut self, event: u64) {
        let mut shop = self.shop();
        let (party_size, public_class) = (1, 0);
        let visitors: Vec<_> = (0..6).map(|_| (shop.new_id(), party_size)).collect();
        let join = shop.visitors.join(event, &visitors, public_class);
        self.runtime.block_on(join).unwrap();
        for (name, (id, _)) in ["visitor", "other_visitor"].into_iter().zip(&visitors) {
            self.vars.insert(name.to_owned(), hex(id).into());
        }
    }
}

/// Sleeps before another attempt. The pause grows with the wait, because each attempt costs CPU time.
pub fn back_off(started: Instant) {
    let pause = started.elapsed() / 2;
    std::thread::sleep(pause.clamp(Duration::from_millis(50), Duration::from_secs(1)));
}

/// Makes a UUIDv7 that no other call has returned.
fn uuid() -> String {
    static NEXT: AtomicU64 = AtomicU64::new(1);
    let mut tail = [0; 10];
    tail[2..].copy_from_slice(&NEXT.fetch_add(1, Ordering::Relaxed).to_be_bytes());
    let id = uuid::Builder::from_unix_timestamp_millis(MachineClock.now_ms(), &tail);
    id.into_uuid().to_string()
}
