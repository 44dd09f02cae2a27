//! Sends one request to several nodes, and describes how their answers differ.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use onsale_tools::local::Node;
use serde_json::Value;

use crate::admin::client::ApiCall;
use crate::admin::matrix::fixture::TestNode;

/// The fields that may differ, by reason. `END NAME` is a field of that name, with all that it contains, in the answer
/// to a path that ends with `END`. A name alone applies to every path.
const VOLATILE: [(&str, &[&str]); 6] = [
    ("They say when the answer was made.", &["made_at", "made_at_ms"]),
    (
        "They count from or to the present.",
        &["age_ms", "age_s", "left_ms", "closes_in_s", "sell_out_in_s", "/forecast note"],
    ),
    ("Without `shop.public_url`, each node links to its own shop's port.", &["/checklist shop_url"]),
    ("They say which node or replica has answered.", &["applied_index", "digest", "/feature-flags node_id"]),
    (
        "They are estimated from recent rates, which decay with time.",
        &[
            "/forecast sold_in_1m",
            "/forecast sold_in_10m",
            "/forecast sold_by_close",
            "/queue inflow_per_s",
            "/queue outflow_per_s",
            "/queue outflow_target_per_s",
            "/queue capacity_per_s",
        ],
    ),
    ("It marks a position in the responding node's own record of changes.", &["/gate/updates cursor"]),
];

/// A report shows this many fields of one answer, and this many characters of a value.
const FIELDS_SHOWN: usize = 8;
const CHARACTERS_SHOWN: usize = 300;

pub struct Request {
    caller: &'static str,
    key: String,
    path: String,
}

pub struct Answer {
    pub node_id: u64,
    pub status: u16,
    /// The scalar values of a JSON body by their paths, or the lines of a text.
    fields: BTreeMap<String, String>,
    text: String,
}

impl Request {
    pub fn new(caller: &'static str, key: &str, path: &str) -> Request {
        Request { caller, key: key.to_owned(), path: path.to_owned() }
    }

    pub fn as_operator(node: &TestNode, path: &str) -> Request {
        Request::new("the operator", node.local.operator_key(), path)
    }

    pub fn send_to_first(&self, node: &TestNode) -> Answer {
        self.send_to(&node.local.nodes()[0])
    }

    fn send_to(&self, target: &Node) -> Answer {
        let call = ApiCall::anonymous("GET", &self.path).header("authorization", &format!("Bearer {}", self.key));
        let mut response = call.stream(&target.http_address);
        let media = response.headers().get("content-type").map_or("", |it| it.to_str().unwrap()).to_owned();
        // A feed never ends, and a PDF contains the time at which it was made.
        let text = if media.contains("event-stream") || media.contains("pdf") {
            String::new()
        } else {
            match response.body_mut().read_to_vec() {
                Ok(bytes) => String::from_utf8_lossy(&bytes).into_owned(),
                Err(error) => format!("node {} broke the body off: {error}", target.id),
            }
        };
        let status = response.status().as_u16();
        let mut fields = BTreeMap::from([("status and type".to_owned(), format!("{status} {media}"))]);
        match serde_json::from_str::<Value>(&text) {
            Ok(value) => flatten(value, String::new(), &mut fields),
            Err(_) => fields.extend(text.lines().zip(1..).map(|(line, at)| (format!("line {at:04}"), line.to_owned()))),
        }
        Answer { node_id: target.id, status, fields, text }
    }

    /// Asks the nodes at the same time, because each may wait long for a group that is down.
    pub fn send_to_each(&self, node: &TestNode, indices: &[usize]) -> Vec<Answer> {
        let targets = indices.iter().map(|index| &node.local.nodes()[*index]);
        std::thread::scope(|scope| {
            let threads = Vec::from_iter(targets.map(|target| scope.spawn(move || self.send_to(target))));
            threads.into_iter().map(|thread| thread.join().unwrap()).collect()
        })
    }

    /// Returns one report if a node refuses the request or the answers differ. It lists each value with its nodes.
    pub fn compare_on(&self, node: &TestNode, indices: &[usize]) -> Vec<String> {
        let (answers, refusals): (Vec<_>, Vec<_>) =
            self.send_to_each(node, indices).into_iter().partition(|answer| answer.status < 300);
        let mut lines = Vec::from_iter(refusals.iter().map(|it| format!("  node {} refuses: {it}", it.node_id)));
        let mut differing = BTreeSet::from_iter(answers.iter().flat_map(|answer| answer.fields.keys()));
        differing.retain(|field| {
            let differs = answers.iter().any(|answer| answer.fields.get(*field) != answers[0].fields.get(*field));
            differs && !self.is_volatile(field)
        });
        for field in differing.iter().take(FIELDS_SHOWN) {
            let mut nodes_by_value = BTreeMap::<&str, Vec<u64>>::new();
            for answer in &answers {
                let value = answer.fields.get(*field).map_or("(absent)", String::as_str);
                nodes_by_value.entry(value).or_default().push(answer.node_id);
            }
            lines.push(format!("  {field}"));
            lines.extend(
                nodes_by_value.iter().map(|(value, nodes)| format!("    {nodes:?}: {value:.CHARACTERS_SHOWN$}")),
            );
        }
        if differing.len() > FIELDS_SHOWN {
            lines.push(format!("  and {} more fields", differing.len() - FIELDS_SHOWN));
        }
        Vec::from_iter((!lines.is_empty()).then(|| format!("{self}\n{}", lines.join("\n"))))
    }

    fn is_volatile(&self, field: &str) -> bool {
        let path = self.path.split_once('?').map_or(self.path.as_str(), |(path, _)| path);
        VOLATILE.iter().flat_map(|(_, rules)| rules.iter().copied()).any(|rule| {
            let (end, name) = rule.split_once(' ').unwrap_or(("", rule));
            path.ends_with(end) && field.split('/').any(|part| part == name)
        })
    }
}

impl Answer {
    pub fn mentions(&self, text: &str) -> bool {
        self.text.contains(text)
    }

    /// Returns whether the answer says that it leaves events out.
    pub fn admits_a_gap(&self) -> bool {
        self.fields.iter().any(|(field, value)| field.ends_with("/events_elsewhere") && value != "0")
    }
}

impl fmt::Display for Request {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "GET {} as {}", self.path, self.caller)
    }
}

impl fmt::Display for Answer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {:.CHARACTERS_SHOWN$}", self.status, self.text)
    }
}

/// Names an element of an array by its index, so that a different order is a difference.
fn flatten(value: Value, path: String, fields: &mut BTreeMap<String, String>) {
    match value {
        Value::Object(object) if !object.is_empty() => {
            object.into_iter().for_each(|(name, value)| flatten(value, format!("{path}/{name}"), fields));
        }
        Value::Array(array) if !array.is_empty() => {
            array.into_iter().enumerate().for_each(|(index, value)| flatten(value, format!("{path}/{index}"), fields));
        }
        scalar => {
            fields.insert(path, scalar.to_string());
        }
    }
}
