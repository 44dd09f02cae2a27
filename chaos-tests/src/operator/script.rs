//! Runs scripts of HTTP requests against one node and its storefront. `scripts.toml` describes their syntax.

use std::collections::BTreeMap;
use std::sync::Arc;

use anyhow::{Context as _, Result, bail, ensure};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use onsale_api::text::time_text;
use serde_json::Value;

use super::browser::Browser;
use super::features::Features;
use super::network::{KEY, Network};
use super::shop::Shop;
use super::{now_ms, retry_until};

pub struct Runner {
    pub variables: BTreeMap<String, String>,
    /// Whether the nodes still run the last release.
    pub is_on_release: bool,
    features: Arc<Features>,
    network: Arc<Network>,
    shop: Arc<Shop>,
    browser: Browser,
}

impl Runner {
    pub fn new(features: &Arc<Features>, network: &Arc<Network>, shop: &Arc<Shop>) -> Runner {
        Runner {
            variables: BTreeMap::new(),
            is_on_release: false,
            features: Arc::clone(features),
            network: Arc::clone(network),
            shop: Arc::clone(shop),
            browser: Browser::default(),
        }
    }

    pub fn run(&mut self, node: u64, name: &str) -> Result<()> {
        let scripts = &self.features.scripts;
        let script = scripts.named.get(name).or(scripts.changes.get(name));
        for step in steps(script.with_context(|| format!("there is no script {name}"))?) {
            self.run_step(node, &step).with_context(|| format!("script {name}, `{step}`"))?;
        }
        Ok(())
    }

    /// Runs `RUN script name=value…`, `NEW BUYER`, or `request -> clauses`. A request is retried with the same
    /// idempotency key until it succeeds and all its clauses hold.
    fn run_step(&mut self, node: u64, step: &str) -> Result<()> {
        let step = match step.strip_prefix("UNRELEASED ") {
            Some(_) if self.is_on_release => return Ok(()),
            rest => self.expand(rest.unwrap_or(step))?,
        };
        if let Some(rest) = step.strip_prefix("RUN ") {
            let (name, arguments) = first_word(rest);
            for (name, value) in arguments.split(' ').filter_map(|it| it.split_once('=')) {
                self.variables.insert(name.into(), value.into());
            }
            return self.run(node, name);
        }
        if step == "NEW BUYER" {
            self.browser = Browser::default();
            return Ok(());
        }
        let (request, clauses) = step.split_once(" -> ").unwrap_or((&step, ""));
        let key = self.shop.new_id();
        retry_until(&format!("node {node} responds as expected"), || {
            Ok(self.send(node, request, key).and_then(|(status, body)| {
                ensure!(status < 300, "{status} {body}");
                clauses.split_whitespace().try_for_each(|it| self.apply_clause(it, &body))
            }))
        })
    }

    /// Checks a response against `/pointer~text`, or sets a variable from `name=/pointer#prefix`.
    fn apply_clause(&mut self, clause: &str, body: &Value) -> Result<()> {
        let field = |pointer| match body.pointer(pointer) {
            Some(Value::String(text)) => Ok(text.clone()),
            Some(other) => Ok(other.to_string()),
            None => bail!("{pointer} is missing from {body}"),
        };
        if let Some((pointer, pattern)) = clause.split_once('~') {
            ensure!(matches(pattern, &field(pointer)?), "{body}");
            return Ok(());
        }
        let (name, source) = clause.split_once('=').context("a clause needs = or ~")?;
        let (pointer, prefix) = source.split_once('#').unwrap_or((source, ""));
        let text = field(pointer)?;
        let (_, value) = text.split_once(prefix).with_context(|| body.to_string())?;
        self.variables.insert(name.into(), value.into());
        Ok(())
    }

    /// Sends a request once, and returns the status and the body.
    pub(crate) fn send_once(&mut self, node: u64, request: &str) -> Result<(u16, Value)> {
        self.send(node, request, self.shop.new_id())
    }

    /// Sends `[AS key] METHOD path [body]`. Paths outside `/v1/` go to the storefront. In a body, ` | ` is a line
    /// break.
    fn send(&mut self, node: u64, request: &str, idempotency_key: u128) -> Result<(u16, Value)> {
        let (key, request) = request.strip_prefix("AS ").map_or((KEY, request), first_word);
        let (method, rest) = first_word(request);
        let (path, body) = first_word(rest);
        if !path.starts_with("/v1/") {
            return self.browser.open(&self.network, node, path, body);
        }
        let body = if let Some(encoded) = body.strip_prefix("base64:") {
            STANDARD.decode(encoded)?
        } else {
            body.replace(" | ", "\n").into_bytes()
        };
        let (bearer, idempotency_key) = (format!("Bearer {key}"), format!("{idempotency_key:032x}"));
        let headers = [
            ("content-type", "application/json"),
            ("idempotency-key", idempotency_key.as_str()),
            // `AS nobody` sends no credentials, like the console before sign-in.
            if key == "nobody" { ("x-onsale-console", "1") } else { ("authorization", bearer.as_str()) },
        ];
        let url = format!("http://{}{path}", self.network.http_address(node));
        let response = self.network.request(method, &url, &headers, &body)?;
        let (status, text) = (response.status().as_u16(), response.into_body());
        let body = serde_json::from_str(&text).unwrap_or(Value::String(text));
        Ok((status, body))
    }

    /// Replaces each `${name}`. Fails if a variable is not set. `${uuid}` is a new ID, and `${N days}` is the time N
    /// days from now, rounded down to a minute.
    pub(crate) fn expand(&self, text: &str) -> Result<String> {
        let mut parts = text.split("${");
        let mut filled = String::from(parts.next().unwrap_or_default());
        for part in parts {
            let (name, rest) = part.split_once('}').context("a brace is not closed")?;
            if name == "uuid" {
                filled += &format!("{:032x}", self.shop.new_id());
            } else if let Some(days) = name.strip_suffix(" days") {
                filled += &time_text((now_ms() / 60_000 + days.parse::<u64>()? * 1_440) * 60_000);
            } else {
                let value = self.variables.get(name);
                filled += value.with_context(|| format!("{name} is not set"))?;
            }
            filled += rest;
        }
        Ok(filled)
    }

    /// Returns the values of the variables whose names start with `event.`.
    pub fn events(&self) -> Vec<String> {
        let variables = self.variables.iter();
        let events = variables.filter(|(name, _)| name.starts_with("event."));
        events.map(|(_, id)| id.clone()).collect()
    }
}

/// Splits a script into steps. An indented line continues the previous one.
pub fn steps(script: &str) -> Vec<String> {
    let joined = script.replace("\n  ", " ");
    let lines = joined.lines().filter(|it| !it.is_empty() && !it.starts_with('#'));
    lines.map(String::from).collect()
}

/// Returns whether the whole text matches a pattern in which `*` stands for anything.
pub fn matches(pattern: &str, text: &str) -> bool {
    let Some((prefix, rest)) = pattern.split_once('*') else {
        return pattern == text;
    };
    let (middle, suffix) = rest.rsplit_once('*').unwrap_or(("", rest));
    let Some(inner) = text.strip_prefix(prefix).and_then(|it| it.strip_suffix(suffix)) else {
        return false;
    };
    // The parts between the stars must occur in order.
    let mut parts = middle.split('*');
    let unmatched = parts.try_fold(inner, |rest, part| Some(rest.split_once(part)?.1));
    unmatched.is_some()
}

fn first_word(text: &str) -> (&str, &str) {
    text.split_once(' ').unwrap_or((text, ""))
}
