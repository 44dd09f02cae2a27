//! Loads `scripts.toml`, which uses the product's features, and `state.toml`, which describes the resulting state.
//!
//! The files are read from the source tree at run time, so an edit needs no build.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context as _, Result};
use serde::Deserialize;
use serde::de::DeserializeOwned;

pub struct Features {
    pub(super) scripts: Scripts,
    pub(super) state: StateSpec,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Scripts {
    pub named: BTreeMap<String, String>,
    pub changes: BTreeMap<String, String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct StateSpec {
    /// The requests whose responses make up the state, one per line.
    pub reads: String,
    /// Fields that identify an element of an array.
    pub ids: Vec<String>,
    /// Patterns of the fields that may differ, for each routine or `always`.
    pub varies: BTreeMap<String, Vec<String>>,
    pub listed: Vec<RestoreRule>,
}

/// The changes that a point-in-time restore may make, provided that its output contains `line`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct RestoreRule {
    pub line: String,
    /// Fields that may return to their values at the restore point.
    #[serde(default)]
    pub undoes: Vec<String>,
    /// Fields that may take new values.
    #[serde(default)]
    pub alters: Vec<String>,
}

impl Features {
    pub fn load() -> Result<Features> {
        Ok(Features { scripts: load("scripts.toml")?, state: load("state.toml")? })
    }
}

fn load<T: DeserializeOwned>(name: &str) -> Result<T> {
    let path = Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/src/operator")).join(name);
    let read = || anyhow::Ok(toml::from_str(&std::fs::read_to_string(&path)?)?);
    read().with_context(|| format!("cannot read {}", path.display()))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use serde_json::Value;

    use super::*;
    use crate::operator::script::steps;

    /// Returns whether a step calls an operation such as `GET /v1/tills/{till_id}`.
    /// A step may begin with `AS <user>`, which is skipped.
    fn calls(step: &str, operation: &str) -> bool {
        let words = step.split([' ', '?']);
        let skipped = if step.starts_with("AS ") { 2 } else { 0 };
        let call = Vec::from_iter(words.skip(skipped).take(2)).join(" ");
        let mut segments = call.split('/').zip(operation.split('/'));
        call.split('/').count() == operation.split('/').count()
            && segments.all(|(actual, pattern)| actual == pattern || pattern.starts_with('{'))
    }

    #[test]
    fn every_http_operation_is_used_or_exempted() {
        let Features { scripts, state } = Features::load().unwrap();
        let scripts = scripts.named.values().chain(scripts.changes.values());
        // A read counts only if its response is compared.
        let writes = scripts.flat_map(|it| steps(&it.replace("UNRELEASED ", ""))).filter(|it| !it.starts_with("GET "));
        let used = Vec::from_iter(writes.chain(steps(&state.reads)));
        let document: Value = serde_json::from_str(include_str!("../../../node/interfaces/http/openapi.json")).unwrap();
        let mut unused = BTreeSet::new();
        for (path, methods) in document["paths"].as_object().unwrap() {
            for (method, details) in methods.as_object().unwrap() {
                let operation = format!("{} {path}", method.to_uppercase());
                if details["deprecated"] != true && !used.iter().any(|it| calls(it, &operation)) {
                    unused.insert(operation);
                }
            }
        }
        let reasons: BTreeMap<String, String> = load("exempt.toml").unwrap();
        let exempt = BTreeSet::from_iter(reasons.values().flat_map(|it| steps(it)));
        assert!(
            unused == exempt,
            "in chaos-tests/src/operator, add {:#?} to scripts.toml, state.toml or exempt.toml, and remove {:#?} \
             from exempt.toml",
            &unused - &exempt,
            &exempt - &unused
        );
    }
}
