//! Creates named network namespaces, and runs commands and threads in them.

use std::fs::File;
use std::io;
use std::os::fd::{AsRawFd as _, RawFd};
use std::os::unix::process::CommandExt as _;
use std::process::Command;
use std::sync::Arc;

use super::leftovers::{CleanupList, Leftover};
use super::{BoxError, shell};

pub struct Namespace {
    name: String,
    file: File,
}

impl Namespace {
    pub fn create(cleanup: &Arc<CleanupList>, suffix: &str) -> Result<Namespace, BoxError> {
        let name = format!("{}-{suffix}", cleanup.name());
        cleanup.record(Leftover::Namespace(name.clone()))?;
        shell::run("ip", &["netns", "add", &name])?;
        let file = File::open(format!("/run/netns/{name}"))?;
        let namespace = Namespace { name, file };
        namespace.ip("link set lo up")?;
        Ok(namespace)
    }

    pub fn name(&self) -> &str {
        &self.name
    }

    pub(crate) fn descriptor(&self) -> RawFd {
        self.file.as_raw_fd()
    }

    /// Runs `ip` commands in the namespace, one per line.
    pub(crate) fn ip(&self, lines: &str) -> Result<(), BoxError> {
        let mut command = Command::new("ip");
        command.args(["-n", &self.name, "-batch", "-"]);
        shell::run_with_input(&mut command, lines)?;
        Ok(())
    }

    /// Runs a program in the namespace, and returns its output.
    pub fn run(&self, program: &str, arguments: &[&str], input: &str) -> Result<String, BoxError> {
        let mut command = Command::new(program);
        command.args(arguments);
        let namespace = self.descriptor();
        // SAFETY: between fork and exec only one system call is made.
        unsafe { command.pre_exec(move || enter(namespace)) };
        shell::run_with_input(&mut command, input)
    }

    /// Moves this thread into the namespace until the guard is dropped. Threads that it starts meanwhile inherit it.
    pub(crate) fn enter_scoped(&self) -> io::Result<NamespaceGuard> {
        let original = File::open("/proc/thread-self/ns/net")?;
        enter(self.descriptor())?;
        Ok(NamespaceGuard { original })
    }
}

/// Returns a thread to its original namespace. It must be dropped on that thread.
pub(crate) struct NamespaceGuard {
    original: File,
}

impl Drop for NamespaceGuard {
    fn drop(&mut self) {
        if let Err(error) = enter(self.original.as_raw_fd()) {
            eprintln!("procs: a thread cannot leave a network namespace: {error}");
        }
    }
}

/// Safe to call between fork and exec.
pub(crate) fn enter(namespace: RawFd) -> io::Result<()> {
    // SAFETY: the call takes two integers.
    match unsafe { libc::setns(namespace, libc::CLONE_NEWNET) } {
        0 => Ok(()),
        _ => Err(io::Error::last_os_error()),
    }
}
