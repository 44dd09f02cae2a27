//! Allows transparent huge pages only at peak load. The small blocks of quiet sales would fill little of each page,
//! but a sale that grows fast spends much of its time in page faults without them.

use std::sync::atomic::{AtomicBool, Ordering};

use libc::{c_int, c_ulong};

/// Whether `turn_off` found them allowed. If the operator has turned them off, they stay off.
static WERE_ALLOWED: AtomicBool = AtomicBool::new(false);

pub(crate) fn turn_off() {
    if control(libc::PR_GET_THP_DISABLE, 0) == 0 {
        WERE_ALLOWED.store(true, Ordering::Relaxed);
    }
    control(libc::PR_SET_THP_DISABLE, 1);
}

/// Undoes or repeats `turn_off`. Existing pages keep their size.
pub(crate) fn allow(is_allowed: bool) {
    if WERE_ALLOWED.load(Ordering::Relaxed) {
        control(libc::PR_SET_THP_DISABLE, (!is_allowed).into());
    }
}

/// A refusal costs only memory or speed.
fn control(option: c_int, value: c_ulong) -> c_int {
    const UNUSED: c_ulong = 0;
    // SAFETY: both options take integers only.
    unsafe { libc::prctl(option, value, UNUSED, UNUSED, UNUSED) }
}
