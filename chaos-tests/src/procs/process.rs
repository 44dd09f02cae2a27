//! Runs a node's process in its network namespace and control groups. The process dies with the thread that started it.

use std::io;
use std::os::fd::{AsRawFd as _, RawFd};
use std::os::unix::process::{CommandExt as _, ExitStatusExt as _};
use std::path::Path;
use std::process::{Child, ExitStatus};
use std::sync::Arc;
use std::time::{Duration, Instant};

use onsale_tools::local::process::child_command;

use super::leftovers::{self, CleanupList, Leftover};
use super::limits::Limits;
use super::namespace;

pub struct Process {
    child: Child,
}

pub struct LaunchOptions<'a> {
    pub program: &'a Path,
    pub config: &'a Path,
    pub log: &'a Path,
    pub namespace: Option<RawFd>,
    pub limits: &'a Limits,
    pub environment: &'a [(String, String)],
}

impl Process {
    /// Runs `PROGRAM serve --config FILE`, and appends its output to the log.
    pub fn start(cleanup: &Arc<CleanupList>, options: &LaunchOptions<'_>) -> io::Result<Process> {
        let cgroup_files = options.limits.procs_files()?;
        let mut command = child_command(options.program, &[], options.log)?;
        command.args(["serve", "--config"]).arg(options.config);
        command.envs(options.environment.iter().cloned());
        let netns = options.namespace;
        // SAFETY: between fork and exec only async-signal-safe calls are made: write
        // and setns; the descriptors stay open until the child has been started.
        unsafe {
            command.pre_exec(move || {
                // Writing 0 to `cgroup.procs` moves the writing process into that control group.
                for file in &cgroup_files {
                    if libc::write(file.as_raw_fd(), c"0".as_ptr().cast(), 1) != 1 {
                        return Err(io::Error::last_os_error());
                    }
                }
                netns.map_or(Ok(()), namespace::enter)
            });
        }
        let child = command.spawn()?;
        let pid = child.id() as i32;
        if let Some(start_time) = leftovers::start_time(pid) {
            cleanup.record(Leftover::Process { pid, began: start_time })?;
        }
        Ok(Process { child })
    }

    pub(crate) fn signal(&self, signal: libc::c_int) {
        // SAFETY: the child has not been reaped, so its PID cannot have been reused.
        unsafe { libc::kill(self.child.id() as libc::pid_t, signal) };
    }

    /// Sends SIGKILL without waiting, because a process that is blocked on a hung disk exits only when it thaws.
    pub fn kill(&self) {
        self.signal(libc::SIGKILL);
    }

    pub fn try_wait(&mut self) -> io::Result<Option<ExitStatus>> {
        self.child.try_wait()
    }

    /// Waits for the process to exit. Returns `None` on timeout.
    pub fn wait(&mut self, timeout: Duration) -> io::Result<Option<ExitStatus>> {
        let deadline = Instant::now() + timeout;
        loop {
            if let Some(status) = self.child.try_wait()? {
                return Ok(Some(status));
            }
            if Instant::now() > deadline {
                return Ok(None);
            }
            std::thread::sleep(Duration::from_millis(2));
        }
    }
}

pub(crate) fn was_killed(status: ExitStatus) -> bool {
    status.signal() == Some(libc::SIGKILL)
}
