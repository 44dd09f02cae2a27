//! The organisers' staff, who use every feature and expect to find their work unchanged after each routine.
//!
//! They work in events of their own, and never during a fault, so the expected state is known exactly. A *routine* is
//! an operating procedure under test, such as a restore. A *change* is a script from `scripts.toml`.

use std::sync::Arc;

use anyhow::{Result, ensure};
use onsale_mocks::http::Request;
use onsale_mocks::{Server, accounts, listen, smtp};
use rand::rngs::StdRng;
use rand::seq::SliceRandom as _;
use serde_json::json;

use super::features::Features;
use super::network::Network;
use super::script::{Runner, matches, steps};
use super::shop::Shop;
use super::state::{Allowed, Fields, State, flatten};
use super::{Operator, Routine, retry_until};

pub struct Staff {
    pub runner: Runner,
    pub expected: State,
    /// What the current routine may change.
    pub allowed: Allowed,
    /// The changes that this seed has yet to make.
    changes: Vec<String>,
    features: Arc<Features>,
    _mocks: [Server; 2],
}

impl Staff {
    pub fn new(features: &Arc<Features>, network: &Arc<Network>, shop: &Arc<Shop>, rng: &mut StdRng) -> Result<Staff> {
        // Both mocks check their secrets, which shows that the nodes can still decrypt them.
        let http =
            Server::start(listen(), |stream| accounts::answer(&Request::read(stream)?, stream, "sk_test_secret"));
        let smtp = Server::start(listen(), |stream| smtp::run_session(stream, drop));
        let mut runner = Runner::new(features, network, shop);
        runner.variables.extend([
            ("mock".into(), format!("http://{}", http.address)),
            ("smtp_port".into(), smtp.address.port().to_string()),
            ("busy.1".into(), shop.events[0].to_string()),
            ("busy.2".into(), shop.events[1].to_string()),
        ]);
        let mut changes = Vec::from_iter(features.scripts.changes.keys().cloned());
        changes.shuffle(rng);
        Ok(Staff {
            runner,
            expected: State::new(),
            allowed: Allowed::default(),
            changes,
            features: Arc::clone(features),
            _mocks: [http, smtp],
        })
    }

    /// Expands the variables in `texts` for one event. Skips texts that refer to something this seed has not created.
    fn expand(&self, texts: &[String], event: &str) -> Vec<String> {
        let texts = texts.iter().map(|it| it.replace("${event}", event));
        texts.filter_map(|it| self.runner.expand(&it).ok()).collect()
    }

    /// Returns a response's fields, or none if its subject or the caller's key does not exist.
    fn read(&mut self, node: u64, request: &str) -> Result<Fields> {
        let mut fields = Fields::new();
        match self.runner.send_once(node, request)? {
            (401 | 404, _) => {}
            (status, body) => {
                ensure!(status < 300, "{request} at node {node}: {status} {body}");
                fields.insert("status".into(), status.into());
                flatten(body, &self.features.state.ids, String::new(), &mut fields);
            }
        }
        Ok(fields)
    }

    /// Records a node's current state as the expected one.
    fn record(&mut self, node: u64) -> Result<()> {
        let reads = steps(&self.features.state.reads);
        self.expected.clear();
        for event in self.runner.events() {
            for request in self.expand(&reads, &event) {
                if !self.expected.contains_key(&request) {
                    let fields = retry_until("the state is readable", || Ok(self.read(node, &request)))?;
                    self.expected.insert(request, fields);
                }
            }
        }
        Ok(())
    }

    /// After a restore to the state `point`, allows the differences that the command's `output` has announced. Each
    /// rule in `listed` maps a line of output to the fields that may then be undone or altered.
    pub(crate) fn allow_listed(&mut self, point: State, output: &str) {
        for event in self.runner.events() {
            for rule in &self.features.state.listed {
                let patterns = self.expand(&[format!("*{}*", rule.line)], &event);
                let is_printed = |it: &String| output.lines().any(|line| matches(it, line));
                if patterns.iter().any(is_printed) {
                    let undone = self.expand(&rule.undoes, &event);
                    let altered = self.expand(&rule.alters, &event);
                    self.allowed.undone.extend(undone);
                    self.allowed.altered.extend(altered);
                }
            }
        }
        self.allowed.point = point;
    }

    /// Returns the patterns that `varies` has for these routines. Each of its keys lists routines, separated by spaces.
    fn varying_fields(&self, routines: &[&str]) -> Vec<String> {
        let rules = self.features.state.varies.iter();
        let applicable = rules.filter(|(names, _)| names.split(' ').any(|name| routines.contains(&name)));
        applicable.flat_map(|(_, patterns)| self.expand(patterns, "*")).collect()
    }

    /// Returns the events that should be on sale.
    pub(crate) fn open_events(&self) -> Vec<String> {
        let phase = |event: &String| self.expected.get(&format!("GET /v1/events/{event}"))?.get("/phase");
        let mut events = self.runner.events();
        events.retain(|event| phase(event) == Some(&json!("open")));
        events
    }
}

impl Operator {
    pub(super) fn run_script(&mut self, node: u64, script: &str) -> Result<()> {
        self.fleet.log(&format!("script {script} at node {node}"));
        self.staff.runner.run(node, script)
    }

    /// Makes a third of the remaining changes, and records the state once every member has applied them.
    pub(super) fn make_changes(&mut self, label: &str) -> Result<()> {
        let node = self.any_member();
        let first = self.staff.changes.len() * 2 / 3;
        for change in self.staff.changes.split_off(first) {
            self.run_script(node, &change)?;
            *self.tally.entry(label.into()).or_default() += 1;
        }
        self.run_script(node, "settle")?;
        self.await_caught_up(&self.fleet.members.clone())?;
        self.staff.record(node)
    }

    /// Compares one member's state with the expected one, which it then replaces. All other members must agree with it.
    pub(super) fn compare_state(&mut self, routine: Routine) -> Result<()> {
        let first = self.any_member();
        let mut allowed = std::mem::take(&mut self.staff.allowed);
        allowed.altered.extend(self.staff.varying_fields(&["always", &routine.to_string()]));
        self.compare_at(first, &allowed, "has the state from before")?;
        let allowed = Allowed { altered: self.staff.varying_fields(&["always"]), ..Allowed::default() };
        for node in self.fleet.members.clone() {
            if node != first {
                self.compare_at(node, &allowed, &format!("answers as node {first} does"))?;
            }
        }
        self.run_script(first, "use-secrets")
    }

    /// Waits until a node's state differs from the expected one only as allowed, and makes it the expected one.
    fn compare_at(&mut self, node: u64, allowed: &Allowed, goal: &str) -> Result<()> {
        self.fleet.log(&format!("compare the state at node {node}"));
        let staff = &mut self.staff;
        let mut pending = std::mem::take(&mut staff.expected);
        let count = self.tally.entry("checked fields of the state".into());
        *count.or_default() += pending.values().map(Fields::len).sum::<usize>();
        // A response that matches moves back into `expected`, so each retry reads only those that still differ.
        self.fleet.retry_until(&format!("node {node} {goal}"), |_| {
            let mut violations = Vec::new();
            pending.retain(|request, _| !staff.expected.contains_key(request));
            for (request, before) in &pending {
                let after = staff.read(node, request)?;
                let differences = allowed.violations(request, before, &after);
                if differences.is_empty() {
                    staff.expected.insert(request.clone(), after);
                }
                violations.extend(differences);
            }
            ensure!(violations.is_empty(), "\n    {}", violations.join("\n    "));
            Ok(())
        })
    }
}
