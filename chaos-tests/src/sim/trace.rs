//! Records the events of a run. A hash covers all of them, so that two runs can be compared. The latest lines are kept
//! in memory for failure reports, and the full trace can be written to a file.

use std::collections::VecDeque;
use std::fmt::{self, Write as _};
use std::fs::File;
use std::io::{self, BufWriter, Write as _};
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use xxhash_rust::xxh3::Xxh3;

/// The number of lines shown after a failure.
const TAIL_LINES: usize = 400;

/// A handle to the trace of one run.
#[derive(Clone)]
pub struct Trace {
    inner: Arc<Mutex<Inner>>,
}

struct Inner {
    hash: Xxh3,
    lines: u64,
    tail: VecDeque<String>,
    file: Option<BufWriter<File>>,
    now: Duration,
    /// A buffer that is reused to format each line.
    line: String,
}

impl Trace {
    /// Creates a trace that also writes every line to `file`, if one is given.
    pub fn new(file: Option<&Path>) -> io::Result<Trace> {
        let file = file.map(File::create).transpose()?.map(BufWriter::new);
        Ok(Trace {
            inner: Arc::new(Mutex::new(Inner {
                hash: Xxh3::new(),
                lines: 0,
                tail: VecDeque::with_capacity(TAIL_LINES),
                file,
                now: Duration::ZERO,
                line: String::new(),
            })),
        })
    }

    /// Sets the timestamp of later events.
    pub(crate) fn set_now(&self, now: Duration) {
        self.lock().now = now;
    }

    pub fn now(&self) -> Duration {
        self.lock().now
    }

    pub fn event(&self, host: &str, kind: &str, detail: fmt::Arguments<'_>) {
        let mut inner = self.lock();
        let now = inner.now;
        let mut line = std::mem::take(&mut inner.line);
        line.clear();
        // Writing to a string does not fail.
        let _ = write!(line, "{:>4}.{:03} {host:<5} {kind:<10} {detail}", now.as_secs(), now.subsec_millis());
        inner.hash.update(line.as_bytes());
        inner.lines += 1;
        if inner.tail.len() == TAIL_LINES {
            inner.tail.pop_front();
        }
        inner.tail.push_back(line.clone());
        if let Some(file) = &mut inner.file {
            // A write error must not affect the run. The reader will notice the gap.
            let _ = writeln!(file, "{line}");
        }
        inner.line = line;
    }

    /// Records bytes sent on a link. They enter the hash in full, and the file as a checksum.
    pub fn bytes(&self, host: &str, bytes: &[u8]) {
        let mut inner = self.lock();
        let now = inner.now.as_millis() as u64;
        inner.hash.update(host.as_bytes());
        inner.hash.update(&now.to_le_bytes());
        inner.hash.update(&(bytes.len() as u64).to_le_bytes());
        inner.hash.update(bytes);
        if let Some(file) = &mut inner.file {
            let digest = xxhash_rust::xxh3::xxh3_64(bytes);
            let length = bytes.len();
            let _ = writeln!(file, "{now:>8} {host:<5} sent {length} {digest:016x}");
        }
    }

    pub fn hash(&self) -> u64 {
        self.lock().hash.digest()
    }

    pub fn lines(&self) -> u64 {
        self.lock().lines
    }

    /// Returns the latest lines, oldest first.
    pub(crate) fn tail(&self) -> Vec<String> {
        self.lock().tail.iter().cloned().collect()
    }

    pub(crate) fn flush(&self) -> io::Result<()> {
        self.lock().file.as_mut().map_or(Ok(()), |file| file.flush())
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
