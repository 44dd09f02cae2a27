//! A line of a script, and its answer.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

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
    /// A path that a buyer opens in the shop: see `Browser::open`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub shop: String,
    /// What others do in between: see `Player::act`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub act: String,
    /// The caller's key. The default is the operator's, and `{partner_key}` for an rpc.
    /// In the shop, the name of the browser. The default is a new one.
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
    /// A text that is sent in place of `body`, with its names replaced.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub text: String,
    /// A file of the release that is sent in place of `body`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub file: String,
    /// Names for parts of the answer: see `Answered::part`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub keep: BTreeMap<String, String>,
    /// Asked again until these parts are so; `null` stands for anything.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub until: BTreeMap<String, Value>,
    /// Asked again until the answer contains these texts.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub contains: Vec<String>,
    /// The recorder kills the node during this call, at a point after which these steps get their answers.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub crash_at: Vec<Step>,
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
            ("shop ", &self.shop),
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
    pub fn new(status: u16, kind: &str, body: Value) -> Answered {
        let kind = kind.to_owned();
        Answered { status, kind, body }
    }

    /// Returns the value at a JSON pointer. `/text /o/` returns the token that follows `/o/` in the value at `/text`.
    pub fn part(&self, selector: &str) -> Option<Value> {
        let Some((pointer, prefix)) = selector.split_once(' ') else {
            return self.body.pointer(selector).cloned();
        };
        let (_, rest) = self.body.pointer(pointer)?.as_str()?.split_once(prefix)?;
        let ends_token = |letter: char| !letter.is_ascii_alphanumeric() && !"-_.".contains(letter);
        Some(rest.split(ends_token).next()?.trim_end_matches('.').into())
    }

    pub fn is_success(&self) -> bool {
        self.status == 0 || (200..400).contains(&self.status)
    }
}
