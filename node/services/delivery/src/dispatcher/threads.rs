//! The threads that render and send messages. The destinations' connections limit their number.
//!
//! They are separate from the node's runtime, because a receiver that takes minutes must not delay a shutdown, and a
//! thread whose priority was lowered cannot raise it again.

use std::io;
use std::sync::LazyLock;

use tokio::runtime::{Builder, Runtime};
use tokio::task::JoinHandle;

/// At a lower priority, emails would wait for the end of a sale that keeps the machine busy.
pub(crate) const NICENESS_MAX: i32 = 10;
const THREADS_MAX: usize = 16_384;

/// Only the blocking threads of these runtimes are used. The second has those with a lower priority.
static POOLS: [LazyLock<io::Result<Runtime>>; 2] = [const { LazyLock::new(pool) }; 2];

fn pool() -> io::Result<Runtime> {
    Builder::new_current_thread().thread_name("notification").max_blocking_threads(THREADS_MAX).build()
}

/// Starts `work` on an idle or new thread. Without a niceness, it has the node's priority.
pub fn spawn<T: Send + 'static>(
    niceness: Option<i32>,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<JoinHandle<T>, &'static io::Error> {
    let pool = POOLS[usize::from(niceness.is_some())].as_ref()?;
    Ok(pool.spawn_blocking(move || {
        // Only Linux gives each thread its own priority.
        if cfg!(target_os = "linux")
            && let Some(niceness) = niceness
        {
            let _refused = rustix::process::setpriority_process(None, niceness.min(NICENESS_MAX));
        }
        work()
    }))
}
