//! The format of a release's recorded scripts: one step per JSON line, with the outcome that the release produced.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// One line of a script. The placeholder `{name}` is a variable that an earlier step saved, and `{+60}` is the time 60
/// seconds from now.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Step {
    /// An HTTP call, such as `GET /v1/events`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub call: String,
    /// An rpc, such as `SalesService/GetOrder`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub rpc: String,
    /// The arguments after `onsale ctl --json`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub ctl: String,
    /// The arguments after `onsale`. The node's URL and the key are in the environment.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub run: String,
    /// A destination and the type of the webhook that it expects: `orders onsale.order.placed`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub webhook: String,
    /// A path that a buyer opens in the shop: see `Browser::open`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub shop: String,
    /// A set-up action, such as selling some seats: see `Player::act`.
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
    /// Text that is sent in place of `body`, with its placeholders replaced.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub text: String,
    /// A file of the release that is sent in place of `body`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub file: String,
    /// Variables to save, each with a selector into the response: see `Outcome::select`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub keep: BTreeMap<String, String>,
    /// The step is repeated until these selectors have these values. `null` matches any value that is present.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub until: BTreeMap<String, Value>,
    /// The step is repeated until the response contains these strings.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub contains: Vec<String>,
    /// The recorder kills the node during this call, at the first point from which it recovers so that these steps get
    /// their expected responses. It keeps the data as the crash left it, so this must be the script's last step.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub crash_at: Vec<Step>,
    /// Further HTTP calls that the same crash interrupts.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub together_with: Vec<Step>,
    /// Fields of the answer that depend on timing. The recorder leaves them out, at any depth.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub varies: Vec<String>,
    /// Whether the step makes the nodes take snapshots, as an erasure does. The recording without snapshots skips it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub causes_snapshots: bool,
    /// The release's answer, with the shape of its body.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub answer: Option<Outcome>,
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
        let (kind, words) = kinds.find(|(_, words)| !words.is_empty()).unwrap();
        format!("{kind}{words}")
    }

    pub fn is_read_only(&self) -> bool {
        self.call.starts_with("GET ") || self.ctl.contains(" list") || self.ctl.contains(" show")
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Outcome {
    /// The HTTP status, or the exit status. A webhook has 200 if its signature is valid, and 401 if not.
    pub status: u16,
    /// The content type.
    pub kind: String,
    pub body: Value,
}

impl Outcome {
    pub fn new(status: u16, kind: &str, body: Value) -> Outcome {
        let kind = kind.to_owned();
        Outcome { status, kind, body }
    }

    /// Returns the value at a JSON pointer. `/text /o/` returns the token that follows `/o/` in the value at `/text`.
    pub fn select(&self, selector: &str) -> Option<Value> {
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
