//! Overrides the C library's randomness and monotonic clock on a simulation's thread, to make runs repeatable.
//!
//! `getrandom` returns a constant derived from the seed. The standard library's hash maps take their keys from it once
//! per thread, so maps in all libraries iterate in the same order in every run. Tokio seeds its scheduler from those
//! keys and a process-wide counter, so a run repeats only in a process of its own.
//!
//! The monotonic clock is frozen, because h2 uses it to expire reset streams, and a slow machine would otherwise change
//! the run. Other threads get the real system calls.

use std::cell::Cell;
use std::ffi::{c_int, c_uint, c_void};

thread_local! {
    static SEED: Cell<Option<u64>> = const { Cell::new(None) };
}

/// Runs a closure on a new thread whose system randomness and monotonic clock are constant.
pub(crate) fn without_entropy<T: Send>(seed: u64, run: impl FnOnce() -> T + Send) -> std::thread::Result<T> {
    std::thread::scope(|scope| {
        let thread = scope.spawn(|| {
            SEED.set(Some(seed));
            run()
        });
        thread.join()
    })
}

/// Replaces the C library's `getrandom`, which the standard library calls.
///
/// # Safety
/// `buffer` must be valid for writes of `length` bytes.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn getrandom(buffer: *mut c_void, length: usize, flags: c_uint) -> isize {
    // The thread-local is gone while a thread exits, but its simulation is over by then.
    if let Ok(Some(seed)) = SEED.try_with(Cell::get) {
        for (offset, byte) in (0..length).zip(seed.to_le_bytes().into_iter().cycle()) {
            // SAFETY: the caller promises that the bytes may be written.
            unsafe { buffer.cast::<u8>().add(offset).write(byte ^ 0x5a) };
        }
        return length as isize;
    }
    // SAFETY: the call writes at most `length` bytes to `buffer`, which the caller guarantees is valid.
    unsafe { libc::syscall(libc::SYS_getrandom, buffer, length, flags) as isize }
}

/// Replaces the C library's `clock_gettime`, which `Instant::now` calls.
///
/// # Safety
/// `time` must be valid for writes.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn clock_gettime(clock: libc::clockid_t, time: *mut libc::timespec) -> c_int {
    if clock == libc::CLOCK_MONOTONIC && matches!(SEED.try_with(Cell::get), Ok(Some(_))) {
        // A time far in the past, so that no deadline derived from it makes the thread wait.
        let frozen = libc::timespec { tv_sec: 1, tv_nsec: 0 };
        // SAFETY: the caller guarantees that `time` is writable.
        unsafe { time.write(frozen) };
        return 0;
    }
    // SAFETY: the call writes only to `time`, which the caller guarantees is writable.
    unsafe { libc::syscall(libc::SYS_clock_gettime, clock, time) as c_int }
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, Instant};

    use super::*;

    #[test]
    fn monotonic_clock_is_frozen_only_inside_a_simulation() {
        let time_sleep = || {
            let start = Instant::now();
            std::thread::sleep(Duration::from_millis(1));
            start.elapsed()
        };
        assert_eq!(without_entropy(1, time_sleep).unwrap(), Duration::ZERO);
        assert_ne!(time_sleep(), Duration::ZERO);
    }
}
