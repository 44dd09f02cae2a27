//! Starts and stops child processes, and measures their resource usage. Linux only, because it uses `/proc` and
//! `prctl`.

use std::ffi::OsStr;
use std::fs::File;
use std::io;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::{OnceLock, mpsc};
use std::time::{Duration, Instant};

use onsale_engine::monitoring::usage::{cpu_of_stat, resident_of_statm};

/// A child process. Dropping it kills the child.
pub struct Process {
    child: Child,
}

type SpawnRequest = (Command, mpsc::SyncSender<io::Result<Child>>);

/// Forks on a thread that lives as long as this process. `PR_SET_PDEATHSIG` fires when the forking *thread* exits, and
/// the threads of a runtime's pool exit when they are idle.
fn spawn(command: Command) -> io::Result<Child> {
    static SPAWNER: OnceLock<mpsc::Sender<SpawnRequest>> = OnceLock::new();
    let stopped = || io::Error::other("the thread that starts nodes has ended");
    let spawner = SPAWNER.get_or_init(|| {
        let (sender, requests) = mpsc::channel::<SpawnRequest>();
        std::thread::spawn(move || {
            for (mut command, reply) in requests {
                // This cannot fail, because the caller blocks on the reply.
                let _ = reply.send(command.spawn());
            }
        });
        sender
    });
    let (reply, result) = mpsc::sync_channel(1);
    spawner.send((command, reply)).map_err(|_| stopped())?;
    result.recv().map_err(|_| stopped())?
}

/// Prepares a child that appends its output to `log`, and is killed when the thread that spawns it ends.
pub fn child_command(executable: &Path, arguments: &[&OsStr], log: &Path) -> io::Result<Command> {
    let log = File::options().create(true).append(true).open(log)?;
    let mut command = Command::new(executable);
    command
        .args(arguments)
        .stdin(Stdio::null())
        .stdout(log.try_clone()?)
        .stderr(log)
        // Only the parent receives Ctrl-C. It stops its nodes itself.
        .process_group(0);
    let parent = std::process::id();
    // SAFETY: between fork and exec only async-signal-safe calls are made: prctl and getppid.
    unsafe {
        command.pre_exec(move || {
            if libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL) != 0 {
                return Err(io::Error::last_os_error());
            }
            // The parent may have ended before the line above.
            if libc::getppid() as u32 != parent {
                return Err(io::Error::from_raw_os_error(libc::ESRCH));
            }
            Ok(())
        });
    }
    Ok(command)
}

/// A process's resource usage so far.
#[derive(Clone, Copy, Debug, Default)]
pub struct Usage {
    /// User and system time.
    pub cpu: Duration,
    pub resident_bytes: u64,
}

impl Process {
    /// Runs `onsale serve --config FILE`. See `run`.
    pub fn start(executable: &Path, config: &Path, log: &Path) -> io::Result<Process> {
        let arguments = ["serve".as_ref(), "--config".as_ref(), config.as_os_str()];
        Process::run(executable, &arguments, log)
    }

    /// Runs a program, and appends its output to `log`. The child is killed when this process exits for any reason.
    pub fn run(executable: &Path, arguments: &[&OsStr], log: &Path) -> io::Result<Process> {
        let child = spawn(child_command(executable, arguments, log)?)?;
        Ok(Process { child })
    }

    /// Sends SIGKILL, and waits for the process to exit.
    pub fn kill(self) {
        drop(self);
    }

    /// Sends SIGTERM. Returns `None` if the process had to be killed after `timeout`.
    pub fn terminate(mut self, timeout: Duration) -> io::Result<Option<ExitStatus>> {
        // SAFETY: the child has not been reaped, so its PID has not been reused.
        unsafe { libc::kill(self.child.id() as libc::pid_t, libc::SIGTERM) };
        let deadline = Instant::now() + timeout;
        while Instant::now() < deadline {
            if let Some(status) = self.child.try_wait()? {
                return Ok(Some(status));
            }
            std::thread::sleep(Duration::from_millis(10));
        }
        self.kill();
        Ok(None)
    }

    /// Returns the exit status if the process has exited.
    pub fn try_wait(&mut self) -> io::Result<Option<ExitStatus>> {
        self.child.try_wait()
    }

    pub fn usage(&self) -> io::Result<Usage> {
        let stat = std::fs::read_to_string(format!("/proc/{}/stat", self.child.id()))?;
        let memory = std::fs::read_to_string(format!("/proc/{}/statm", self.child.id()))?;
        let cpu = cpu_of_stat(&stat).ok_or(io::ErrorKind::InvalidData)?;
        let resident_bytes = resident_of_statm(&memory).ok_or(io::ErrorKind::InvalidData)?;
        Ok(Usage { cpu, resident_bytes })
    }

    /// Returns the highest resident memory since the process started.
    pub(crate) fn peak_bytes(&self) -> io::Result<u64> {
        let status = std::fs::read_to_string(format!("/proc/{}/status", self.child.id()))?;
        let mut words = status.split_whitespace().skip_while(|word| *word != "VmHWM:");
        let kib: Option<u64> = words.nth(1).and_then(|word| word.parse().ok());
        Ok(kib.ok_or(io::ErrorKind::InvalidData)? * 1024)
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // An error means that it had ended already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

pub(crate) fn own_cpu() -> io::Result<Duration> {
    let mut usage = std::mem::MaybeUninit::<libc::rusage>::zeroed();
    // SAFETY: getrusage fills the struct it is given; an all-zero one is valid too.
    let usage = unsafe {
        if libc::getrusage(libc::RUSAGE_SELF, usage.as_mut_ptr()) != 0 {
            return Err(io::Error::last_os_error());
        }
        usage.assume_init()
    };
    let time =
        |value: libc::timeval| Duration::from_secs(value.tv_sec as u64) + Duration::from_micros(value.tv_usec as u64);
    Ok(time(usage.ru_utime) + time(usage.ru_stime))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn own_cpu_time_is_positive() {
        assert!(own_cpu().unwrap() > Duration::ZERO);
    }
}
