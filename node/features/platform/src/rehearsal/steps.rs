//! Collects the verdicts of a rehearsal's steps. Each passes, fails, or is *unproven*: there is no evidence either way.

use onsale_log::v1::RehearsalStep;

/// Other servers choose some of the text, and the map stores it.
const TEXT_BYTES_MAX: usize = 500;

pub(super) type Verdict<T = ()> = Result<T, Finding>;

/// Why a step did not pass.
#[derive(Clone, Debug)]
pub(super) struct Finding(pub RehearsalStep);

pub(super) fn failed(cause: &str) -> Finding {
    Finding(RehearsalStep { cause: cause.into(), ..Default::default() })
}

pub(super) fn unproven(cause: &str) -> Finding {
    failed(cause).unproven()
}

/// Wraps the texts of a probe that explains its own result.
pub(super) fn reported(cause: &str, remedy: &str) -> Finding {
    let mut finding = failed("reported").value(cause);
    finding.0.remedy = bounded(remedy);
    finding
}

pub(super) fn require(holds: bool, otherwise: Finding) -> Verdict {
    if holds { Ok(()) } else { Err(otherwise) }
}

impl Finding {
    pub fn at(mut self, url: &str) -> Finding {
        self.0.url = bounded(url);
        self
    }

    pub fn value(mut self, value: impl ToString) -> Finding {
        self.0.value = bounded(&value.to_string());
        self
    }

    pub(crate) fn unproven(self) -> Finding {
        self.unproven_if(true)
    }

    pub(crate) fn unproven_if(mut self, is_unproven: bool) -> Finding {
        self.0.is_unproven = is_unproven;
        self
    }

    /// Hides the cause from everyone but operators.
    pub(crate) fn private(self) -> Finding {
        self.private_if(true)
    }

    pub(crate) fn private_if(mut self, is_private: bool) -> Finding {
        self.0.is_private = is_private;
        self
    }
}

fn bounded(text: &str) -> String {
    let kept = text.char_indices().take_while(|(at, _)| *at < TEXT_BYTES_MAX);
    kept.map(|(_, it)| if it.is_control() { ' ' } else { it }).collect()
}

#[derive(Default)]
pub(super) struct Steps(pub Vec<RehearsalStep>);

impl Steps {
    /// Lists steps in advance. Each is not proven until it has a verdict, so a part may end or time out anywhere.
    pub fn plan(&mut self, names: &[&str]) {
        for name in names {
            self.set::<()>(name, Err(unproven("not_run")));
        }
    }

    /// Records a verdict, and returns the step's result if it passed.
    pub fn set<T>(&mut self, name: &str, verdict: Verdict<T>) -> Option<T> {
        self.record(name, verdict.as_ref().err());
        verdict.ok()
    }

    /// Adds what a step that passed has found, for a person to confirm.
    pub fn note(&mut self, name: &str, text: &str) {
        if let Some(step) = self.0.iter_mut().find(|it| it.name == name && it.cause.is_empty()) {
            step.value = bounded(text);
        }
    }

    fn record(&mut self, name: &str, finding: Option<&Finding>) {
        let mut step = finding.map(|it| it.0.clone()).unwrap_or_default();
        step.name = name.into();
        match self.0.iter_mut().find(|it| it.name == name) {
            Some(planned) => *planned = step,
            None => self.0.push(step),
        }
    }
}

pub(super) fn has_failed(step: &RehearsalStep) -> bool {
    !step.cause.is_empty() && !step.is_unproven
}
