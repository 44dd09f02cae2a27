//! Keeps a test copy from acting on the outside world. A process runs one node, so the rule holds for all its clients.
//!
//! [`crate::agent`] applies it to HTTP. Every other transport calls [`check`] before it connects or writes.

use std::io;
use std::sync::OnceLock;
use std::time::{Duration, Instant};

/// The reason that is given for everything that a copy refuses.
pub const REFUSAL: &str = "this is a test copy, which sends nothing to the outside. Use the real installation";
/// How long a call waits for a starting node to read its data.
const START_TIMEOUT: Duration = Duration::from_secs(10);

type Source = Box<dyn Fn() -> Option<bool> + Send + Sync>;

static SOURCE: OnceLock<Source> = OnceLock::new();

/// Names the function that says whether this process serves a copy, or `None` while that is unknown. A node calls this
/// before it starts any task. Other programs serve no data, and are not restricted.
pub fn follow(is_copy: impl Fn() -> Option<bool> + Send + Sync + 'static) {
    SOURCE.get_or_init(|| Box::new(is_copy));
}

/// Fails on a copy. It may block while the node starts.
pub fn check() -> io::Result<()> {
    let Some(is_copy) = SOURCE.get() else {
        return Ok(());
    };
    let started = Instant::now();
    loop {
        match is_copy() {
            Some(false) => return Ok(()),
            Some(true) => return Err(io::Error::other(REFUSAL)),
            None if started.elapsed() > START_TIMEOUT => return Err(io::Error::other("the node is still starting")),
            None => std::thread::sleep(Duration::from_millis(5)),
        }
    }
}
