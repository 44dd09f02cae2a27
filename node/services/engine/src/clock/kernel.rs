//! Asks the kernel whether a time service, such as chrony or systemd-timesyncd, keeps the system clock synchronised.

use std::sync::LazyLock;

/// Returns whether the kernel's clock is synchronised and shows this time. The process may be using a fake clock.
pub(crate) fn is_synchronised_at(system_ms: u64) -> bool {
    static IS_ALLOWED: LazyLock<bool> = LazyLock::new(is_allowed);
    *IS_ALLOWED && synchronised_s().is_some_and(|kernel_s| kernel_s.abs_diff(system_ms / 1_000) <= 1)
}

fn synchronised_s() -> Option<u64> {
    // SAFETY: zeros are a valid `timex`. With `modes` 0, the call changes nothing and only fills the struct.
    let (state, timex) = unsafe {
        let mut timex: libc::timex = std::mem::zeroed();
        (libc::syscall(libc::SYS_adjtimex, &raw mut timex), timex)
    };
    let is_synchronised = (0..libc::c_long::from(libc::TIME_ERROR)).contains(&state);
    is_synchronised.then_some(timex.time.tv_sec as u64)
}

/// Tries `adjtimex` in a child process, because a seccomp filter may kill the caller, as release 0.3's systemd unit
/// does.
fn is_allowed() -> bool {
    // SAFETY: the child makes only system calls, and exits without running any handler.
    unsafe {
        if libc::prctl(libc::PR_GET_SECCOMP) == 0 {
            return true;
        }
        let child = libc::fork();
        if child == 0 {
            libc::prctl(libc::PR_SET_DUMPABLE, 0, 0, 0, 0);
            synchronised_s();
            libc::_exit(0);
        }
        let mut status = 0;
        child > 0 && libc::waitpid(child, &raw mut status, 0) == child && status == 0
    }
}
