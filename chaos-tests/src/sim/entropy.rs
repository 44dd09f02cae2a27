//! The system's randomness inside of a simulation: a constant that follows from the seed. Hash maps of the standard
//! library take their keys from it once a thread, so that every run of a seed iterates alike, whatever library the map is
//! in. Tokio seeds its scheduler from such keys and from a counter of the process, so a run repeats only in a process of
//! its own. The system's steady clock stands still there too: h2 forgets reset streams by it, so a slow machine would
//! change a run. Outside of simulations the system answers.

use std::cell::Cell;
use std::ffi::{c_int, c_uint, c_void};

thread_local! {
    static SEED: Cell<Option<u64>> = const { Cell::new(None) };
}

/// Runs on a fresh thread on which the system's randomness and its steady clock are constants.
pub fn without_entropy<T: Send>(
    seed: u64,
    run: impl FnOnce() -> T + Send,
) -> std::thread::Result<T> {
    std::thread::scope(|scope| {
        let running = scope.spawn(|| {
            SEED.set(Some(seed));
            run()
        });
        running.join()
    })
}

/// Takes the place of the C library's function of this name, which the standard library calls.
///
/// # Safety
/// As the C library's: `buffer` points to `length` bytes that may be written.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn getrandom(buffer: *mut c_void, length: usize, flags: c_uint) -> isize {
    // A thread that is ending has no such cell any more, and simulates nothing.
    if let Ok(Some(seed)) = SEED.try_with(Cell::get) {
        for (at, byte) in (0..length).zip(seed.to_le_bytes().into_iter().cycle()) {
            // SAFETY: the caller promises that the bytes may be written.
            unsafe { buffer.cast::<u8>().add(at).write(byte ^ 0x5a) };
        }
        return length as isize;
    }
    // SAFETY: the call writes at most `length` bytes to `buffer`, which the caller promises.
    unsafe { libc::syscall(libc::SYS_getrandom, buffer, length, flags) as isize }
}

/// Takes the place of the C library's function of this name, by which the standard library reads `Instant`s.
///
/// # Safety
/// As the C library's: `time` may be written.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn clock_gettime(clock: libc::clockid_t, time: *mut libc::timespec) -> c_int {
    if clock == libc::CLOCK_MONOTONIC && matches!(SEED.try_with(Cell::get), Ok(Some(_))) {
        // Long past, so that no deadline which is counted from it makes the thread wait.
        let still = libc::timespec {
            tv_sec: 1,
            tv_nsec: 0,
        };
        // SAFETY: the caller promises that it may be written.
        unsafe { time.write(still) };
        return 0;
    }
    // SAFETY: the call writes nothing but `time`, which the caller promises.
    unsafe { libc::syscall(libc::SYS_clock_gettime, clock, time) as c_int }
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, Instant};

    use super::*;

    #[test]
    fn the_steady_clock_stands_still_only_inside_a_simulation() {
        let slept = || {
            let began = Instant::now();
            std::thread::sleep(Duration::from_millis(1));
            began.elapsed()
        };
        assert_eq!(without_entropy(1, slept).unwrap(), Duration::ZERO);
        assert_ne!(slept(), Duration::ZERO);
    }
}
