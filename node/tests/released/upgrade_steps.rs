//! Takes the changelog's upgrade steps for a recorded program. The recorded files stay as they are.

use super::player::Player;
use super::release::{D47903F1, Release};
use super::step::{Outcome, Step};

/// Follows a step that has been played. The recorded partners' keys are not bound to an organiser, so each new event
/// must admit them.
pub fn follow(player: &mut Player, step: &Step, outcome: &Outcome) {
    let path = step.call.split('?').next().unwrap_or_default();
    let creates_event = ["POST /v1/events", "POST /v1/events-from-products", "POST /v1/events/{e}/copy"]
        .contains(&path)
        || step.ctl.starts_with("events create");
    if creates_event && outcome.is_success() {
        let call = format!("PUT /v1/events/{}/sellers", outcome.body["event_id"]);
        let admit = Step { call, body: serde_json::json!({ "invited_only": false }), ..Step::default() };
        assert!(player.play(&admit).is_some_and(|it| it.is_success()));
    }
}

/// Adapts a step before it is played. A statement's lines must not be in the future, and the data that 0.3 recorded in
/// 2098 is opened with today's clock.
pub fn prepare(release: Release, step: &mut Step) {
    if release == D47903F1 && step.call.ends_with("/bank-transfers/statement") {
        step.text = step.text.replace("2098-12-01,", "2026-09-01,");
    }
    // These steps lift limits by leaving them out.
    if step.call == "PUT /v1/events/{night}/queue" && step.body.get("per_minute").is_none() {
        for limit in ["per_minute", "max_active"] {
            step.body[limit] = serde_json::Value::Null;
        }
    }
    if step.ctl.starts_with("events rules") {
        step.ctl = step.ctl.replace("--channel 7:4::600", "--channel 7:4:none:600 --channel 8:0:none:0");
    }
    // This program relies on refunds that last until the end.
    if step.call.ends_with("/terms/preview") {
        step.body["policy"]["values"]["returns"] = serde_json::json!({ "until": "end" });
    }
}
