//! Takes the changelog's upgrade steps for a recorded program. The recorded files stay as they are.

use super::player::Player;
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
