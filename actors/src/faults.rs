//! Fault injection for tests: makes a sale panic on a chosen command, to exercise the real code that freezes a sale
//! after a panic. No configuration can enable it.

use onsale_core::ids::IdempotencyKey;

#[derive(Clone, Copy, Debug, Default)]
pub struct Faults {
    /// The command with this key panics during validation, before it changes any state.
    pub panic_in_check: Option<IdempotencyKey>,
    /// The command with this key panics while it changes the state.
    pub panic_in_change: Option<IdempotencyKey>,
    /// The command with this key is skipped. On a single replica, this simulates divergence caused by memory
    /// corruption.
    pub passed_over: Option<IdempotencyKey>,
}

impl Faults {
    pub(crate) fn inject(&self, key: IdempotencyKey) {
        self.inject_in_check(key);
        assert!(self.panic_in_change != Some(key), "fault switch: change half");
    }

    pub(crate) fn inject_in_check(&self, key: IdempotencyKey) {
        assert!(self.panic_in_check != Some(key), "fault switch: check half");
    }

    pub(crate) fn skips(&self, key: IdempotencyKey) -> bool {
        self.passed_over == Some(key)
    }

    pub(crate) fn panics_in_change(&self, key: IdempotencyKey) -> bool {
        self.panic_in_change == Some(key)
    }
}
