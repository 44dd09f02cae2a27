//! Keeps the rendering of emails from taking CPU time from the sale.

use std::{io, panic, thread};

/// The niceness that stands for idle CPU time only.
pub const IDLE: i32 = 19;
/// The highest niceness for work that has a deadline.
const TIMELY_MAX: i32 = 10;

/// Lowers the calling thread's priority permanently, but not so far that it times out on a busy machine.
pub fn lower(niceness: i32) {
    // Only Linux gives each thread its own priority.
    if cfg!(target_os = "linux") {
        let _refused = rustix::process::setpriority_process(None, niceness.min(TIMELY_MAX));
    }
}

/// Runs `work` on an idle-priority thread, which any other thread preempts immediately. A thread that only has a high
/// niceness would first finish its time slice, which is about as long as rendering an email.
pub fn when_idle<T: Send>(work: impl FnOnce() -> T + Send) -> io::Result<T> {
    thread::scope(|scope| {
        let worker = thread::Builder::new().spawn_scoped(scope, || {
            // SAFETY: `sched_param` consists of integers, and the call only reads it. A refusal changes nothing.
            #[cfg(target_os = "linux")]
            unsafe {
                libc::pthread_setschedparam(
                    libc::pthread_self(),
                    libc::SCHED_IDLE,
                    &std::mem::zeroed(),
                );
            }
            work()
        })?;
        Ok(worker
            .join()
            .unwrap_or_else(|cause| panic::resume_unwind(cause)))
    })
}
