//! `AppendToTill`: opens one of an organiser's cash sessions, or adds a step to it.

use std::sync::Arc;

use onsale_core::rejection::Rejection;
use onsale_core::stored::Stored as _;

use super::{Action, CLOSED, INVALID, NAME_IN_USE, Session, Step, Tills};
use crate::command::service::{CommandResult, success};

const OPEN_MAX: usize = 200;
const STEPS_MAX: usize = 100;
const CHANGE_BYTES_MAX: usize = 4 << 10;
const COUNTED_BYTES_MAX: usize = 16 << 10;

impl Tills {
    /// Appends the only step of `change` to its session. A retry changes nothing.
    pub(crate) fn append_to_till(&mut self, change: &Session) -> CommandResult {
        let bytes_max = |step: &Step| if step.counted.is_some() { COUNTED_BYTES_MAX } else { CHANGE_BYTES_MAX };
        let step = match change.steps.as_slice() {
            [step] if change.to_bytes().len() <= bytes_max(step) => step,
            _ => return Err(INVALID),
        };
        let is_retry = |it: &Step| (it.call, it.action, it.amount) == (step.call, step.action, step.amount);
        let full = |max: usize| Err(Rejection::TooMuchToKeep { max: max as u32 });
        let session = match (self.get(change.id), step.action) {
            (Some(stored), _) if stored.steps.iter().any(is_retry) => return success(),
            (None, Action::Open) => {
                if self.open.values().any(|it| it.name.eq_ignore_ascii_case(&change.name)) {
                    return Err(NAME_IN_USE);
                }
                if self.open.len() >= OPEN_MAX {
                    return full(OPEN_MAX);
                }
                change.clone()
            }
            (None, _) | (_, Action::Open) => return Err(INVALID),
            (Some(stored), _) if stored.closing().is_some() => return Err(CLOSED),
            // The opening does not count towards the limit, and a full session can still be closed.
            (Some(stored), Action::Join | Action::MoveCash) if stored.steps.len() > STEPS_MAX => {
                return full(STEPS_MAX);
            }
            (Some(stored), _) => {
                let mut session = Session::clone(stored);
                session.steps.reserve_exact(1);
                session.steps.push(step.clone());
                session
            }
        };
        self.merge(&Arc::new(session));
        success()
    }
}
