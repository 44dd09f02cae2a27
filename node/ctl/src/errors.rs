//! Rewords the API's errors for a terminal, with the command to try next. `Problem::in_the_way` holds an error's
//! details as keys and values.

use anyhow::anyhow;
use onsale_api::problem::Problem;
use onsale_core::ids::SaleId;

use crate::client::Client;
use crate::{api, events};

/// Drops a title that adds nothing, and adds a hint. Titles of server errors stay, because scripts retry on them.
pub(crate) fn for_terminal(mut problem: Problem) -> Problem {
    let (title, detail) = (problem.title.to_lowercase(), problem.detail.to_lowercase());
    let title_is_redundant =
        title.split(' ').all(|word| ["no", "such", "unknown"].contains(&word) || detail.contains(word));
    let is_jargon = ["BAD_REQUEST", "PHASE_FORBIDS"].contains(&problem.reason.as_str());
    if problem.status < 500 && (title_is_redundant || is_jargon) {
        problem.title.clear();
    }

    let noun = match problem.reason.as_str() {
        "UNKNOWN_EVENT" => {
            let advice = "A number is always read as an ID, never as a name";
            problem.detail = format!("{}. {advice}", problem.detail).into();
            "events"
        }
        "UNKNOWN_KEY" => "keys",
        "UNKNOWN_PARTNER" => "partners",
        "UNKNOWN_NODE" => "nodes",
        "UNKNOWN_GROUP" => "groups",
        "UNKNOWN_ORDER" => "orders",
        "UNKNOWN_HOLD" => "holds",
        "BAD_REQUEST" if detail.starts_with("order_id:") => "orders",
        "BAD_REQUEST" if detail.starts_with("hold_id:") => "holds",
        _ => return problem,
    };
    // Drop the details that the message already ends with.
    problem.in_the_way.retain(|_, value| !detail.ends_with(value.as_str()));
    let command = format!("`onsale ctl {noun} list`");
    if !detail.contains(&command) {
        problem.detail = format!("{}. Find the ID with {command}", problem.detail).into();
    }
    problem
}

/// Explains why the state of a sale rules out `verb`. Returns any other error as it is.
pub(crate) fn wrong_state(client: &Client, event: SaleId, verb: &str, error: anyhow::Error) -> anyhow::Error {
    // A refusal by a waiting room has `opens_at`, and its own advice.
    let phase = error
        .downcast_ref::<Problem>()
        .filter(|it| it.reason == "PHASE_FORBIDS" && !it.in_the_way.contains_key("opens_at"))
        .and_then(|it| it.in_the_way.get("phase").cloned());
    match phase {
        Some(phase) => {
            anyhow!("cannot {verb} event {event}, so nothing was changed. {}", state_advice(client, event, &phase))
        }
        None => error,
    }
}

/// Names the state of a sale and the command that applies in it.
pub(crate) fn state_advice(client: &Client, event: SaleId, phase: &str) -> String {
    // A refusal names the stored phase, which stays open after the sales window.
    let has_closed = || {
        let summary = client.send(&api::get_event(event));
        summary.is_ok_and(|it| it.phase == "closed")
    };
    let (state, verb) = match phase {
        "open" if has_closed() => return state_advice(client, event, "closed"),
        "announced" => ("has not opened yet", "open"),
        "open" => ("is already open", "pause"),
        "paused" => ("is paused", "resume"),
        "closed" if events::is_cancelled(client, event) => {
            return format!("The event is cancelled. See its refunds with `onsale ctl returns show {event}`");
        }
        "closed" => {
            return "The sale is closed. If it closed by itself, give it a later date or --sale-closes-at. Only an event in test mode can be reset, with `onsale ctl events reopen`".into();
        }
        other => return format!("The sale is {other}"),
    };
    format!("The sale {state}. To {verb} it, run `onsale ctl events {verb} {event}`")
}
