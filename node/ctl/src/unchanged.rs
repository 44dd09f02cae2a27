//! Detects commands that would change nothing, in the cases where the API's response does not show that.
//!
//! The result only affects the message. The command is sent either way, and a failed read is ignored.

use std::time::Duration;

use onsale_api::operation::{ClientOperation, Outgoing};
use onsale_api::timestamp;
use serde_json::{Map, Value, json};

use crate::after_sale::{AfterSaleCommand, Returns};
use crate::args::{Events, Groups, Nodes, Noun, Queue, RuleChanges};
use crate::client::Client;
use crate::privacy::Privacy;
use crate::shedding::Breakers;
use crate::{api, events, standby};

const READ_TIMEOUT: Duration = Duration::from_secs(1);

/// A request that reads a resource, the fields that the command would give it, and the message if it has them already.
type Goal = (Outgoing, Value, &'static str);

/// Returns why the command will have no effect. Call it before the command.
pub fn reason(client: &Client, noun: &Noun) -> Option<&'static str> {
    // With an idempotency key, this may be a retry whose first attempt made the change.
    if client.has_idempotency_key() {
        return None;
    }
    let client = client.with_timeout(READ_TIMEOUT);
    if let Noun::Events { verb: Events::Rules(set) } = noun
        && set.rules != RuleChanges::default()
    {
        let current = client.send(&api::get_event(set.event)).ok()?;
        let is_same = events::merge_rules(&current.rules, set.rules.clone()) == current.rules;
        return is_same.then_some("the event already has these rules");
    }
    let (request, desired, reason) = event_goal(noun).or_else(|| cluster_goal(noun))?;
    contains(&client.send_request::<Value>(&request).ok()?, &desired).then_some(reason)
}

/// Runs a command, and returns whether `resource` reads the same before and after it.
pub(crate) fn run_and_compare<T>(
    client: &Client,
    resource: &impl ClientOperation,
    command: impl FnOnce() -> anyhow::Result<T>,
) -> anyhow::Result<(T, bool)> {
    let read = || {
        let mut current: Map<String, Value> = client.with_timeout(READ_TIMEOUT).send_as(resource).ok()?;
        // Even a command without effect advances the log.
        current.remove("applied_index");
        current.remove("digest");
        Some(current)
    };
    let before = read().filter(|_| !client.has_idempotency_key());
    let result = command()?;
    Ok((result, before.is_some() && before == read()))
}

fn event_goal(noun: &Noun) -> Option<Goal> {
    let utc = |text: &str| timestamp::parse(text).map(timestamp::format).unwrap_or_default();
    Some(match noun {
        Noun::Events { verb: Events::Note { event, note } } => {
            (api::get_event(*event).write().ok()?, json!({ "note": note }), "the event already has this note")
        }
        Noun::Queue { verb: Queue::Move { event, lobby_at, opens_at } } => (
            api::GetQueue { event_id: *event }.write().ok()?,
            json!({ "lobby_at": utc(lobby_at), "opens_at": utc(opens_at) }),
            "the waiting room already has these times",
        ),
        Noun::AfterSaleCommand(AfterSaleCommand::Returns(Returns::CancelEvent { event, .. })) => (
            api::GetReturns { event_id: *event }.write().ok()?,
            json!({ "fate": "cancelled" }),
            "the event was already cancelled",
        ),
        Noun::Privacy(Privacy::Set { event, real_names, purpose, statement, keep_days }) => (
            api::GetPrivacy { event_id: *event }.write().ok()?,
            json!({
                "real_names": real_names,
                "purposes": [{ "purpose": purpose, "statement": statement, "keep_days": keep_days }],
            }),
            "the event already has these privacy settings",
        ),
        _ => return None,
    })
}

fn cluster_goal(noun: &Noun) -> Option<Goal> {
    let in_state = |node: u64, state: &str, reason: &'static str| {
        let desired = json!({ "nodes": [{ "node_id": node, "state": state, "silent": false }] });
        (api::request::<api::ListNodes>(), desired, reason)
    };
    Some(match noun {
        Noun::Nodes { verb } => match verb {
            Nodes::Promote { node } => in_state(*node, "active", "the node is already active"),
            Nodes::Drain { node } => in_state(*node, "draining", "the node is already draining"),
            Nodes::SetAddress { node, peer_address, partner_address, http_address } => (
                api::request::<api::ListNodes>(),
                json!({ "nodes": [{
                    "node_id": node, "peer_address": peer_address,
                    "partner_address": partner_address, "http_address": http_address,
                }] }),
                "the node already has these addresses",
            ),
            Nodes::Replicas { count: Some(count), .. } => (
                api::request::<api::GetReplicas>(),
                json!({ "replicas": count, "is_set": true }),
                "the cluster already has this number of replicas",
            ),
            Nodes::LogFilter { node, filter: Some(filter) } => (
                api::GetLogFilter { node_id: *node }.write().ok()?,
                json!({ "filter": filter }),
                "the node already uses this filter",
            ),
            Nodes::Sampling { node, ratio: Some(ratio) } => (
                api::GetSampling { node_id: *node }.write().ok()?,
                json!({ "ratio": ratio }),
                "the node already uses this ratio",
            ),
            _ => return None,
        },
        Noun::Standby(standby::Verb::Add { node }) => in_state(*node, "standby", "the node is already a standby"),
        Noun::Groups { verb: Groups::Transfer { group, to } } => (
            api::request::<api::ListGroups>(),
            json!({ "groups": [{ "group_id": group, "leader": to }] }),
            "that node already leads the group",
        ),
        Noun::Breakers(Breakers::Close { name }) => (
            api::request::<api::ListBreakers>(),
            json!({ "breakers": [{ "name": name, "state": "closed", "failures": 0 }] }),
            "the breaker was already closed",
        ),
        Noun::Upgrade { verb: Some(crate::args::Upgrade::Finish { dry_run: false, .. }) } => {
            (api::request::<api::GetUpgrade>(), json!({ "finished": true }), "the upgrade was already finished")
        }
        Noun::Shed(shed) if shed.off => {
            (api::request::<api::GetShedding>(), json!({ "by_hand": "" }), "manual shedding was already off")
        }
        _ => return None,
    })
}

/// Returns whether `current` contains `desired`, in which null matches anything and "" also matches an absent field.
fn contains(current: &Value, desired: &Value) -> bool {
    match (current, desired) {
        (_, Value::Null) => true,
        (Value::Null, Value::String(text)) => text.is_empty(),
        (_, Value::Object(fields)) => fields.iter().all(|(name, it)| contains(&current[name], it)),
        (Value::Array(current), Value::Array(items)) => {
            items.iter().all(|item| current.iter().any(|it| contains(it, item)))
        }
        _ => current == desired,
    }
}
