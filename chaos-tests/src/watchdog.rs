//! Waits for a child process that may hang. It never judges by the wall clock, so a busy machine changes no result.
//!
//! A child that loops uses up its CPU time. A child in a deadlock uses none, and all its threads sleep. One that only
//! waits for a core or a disk does neither.

use std::process::{Child, ExitStatus};
use std::time::Duration;
use std::{fs, io};

use onsale_engine::monitoring::usage::cpu_of_stat;

const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// A simulation runs in virtual time, so it never sleeps for long.
const SLEEP_MAX: Duration = Duration::from_secs(30);

#[derive(Debug, PartialEq, Eq)]
pub enum Ending {
    Exited(ExitStatus),
    /// It was killed, because it had used up its CPU time.
    Looped,
    /// It was killed, because all its threads kept sleeping.
    Blocked,
}

/// Waits until the child exits, or kills it once it hangs or has used `cpu_max`.
pub fn wait(child: &mut Child, cpu_max: Duration) -> io::Result<Ending> {
    wait_within(child, cpu_max, SLEEP_MAX)
}

fn wait_within(child: &mut Child, cpu_max: Duration, sleep_max: Duration) -> io::Result<Ending> {
    let (mut last_cpu, mut slept) = (Duration::ZERO, Duration::ZERO);
    let hang = loop {
        if let Some(status) = child.try_wait()? {
            return Ok(Ending::Exited(status));
        }
        let stat = fs::read_to_string(format!("/proc/{}/stat", child.id()))?;
        let cpu = cpu_of_stat(&stat).ok_or(io::ErrorKind::InvalidData)?;
        // Polls are counted, so a pause of the whole machine adds nothing.
        slept = if cpu == last_cpu && is_asleep(child) { slept + POLL_INTERVAL } else { Duration::ZERO };
        last_cpu = cpu;
        if cpu > cpu_max {
            break Ending::Looped;
        }
        if slept > sleep_max {
            break Ending::Blocked;
        }
        std::thread::sleep(POLL_INTERVAL);
    };
    child.kill()?;
    child.wait()?;
    Ok(hang)
}

/// Returns whether every thread is in the state `S`. One that waits for a core is in `R`, and for a disk in `D`.
fn is_asleep(child: &Child) -> bool {
    let Ok(threads) = fs::read_dir(format!("/proc/{}/task", child.id())) else {
        return false;
    };
    threads.flatten().all(|thread| {
        let stat = fs::read_to_string(thread.path().join("stat")).unwrap_or_default();
        stat.rsplit_once(") ").is_some_and(|(_, fields)| fields.starts_with('S'))
    })
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    fn ending_of(script: &str, sleep_max: Duration) -> Ending {
        let mut child = Command::new("sh").args(["-c", script]).spawn().unwrap();
        let ending = wait_within(&mut child, Duration::from_millis(300), sleep_max).unwrap();
        // The watchdog has reaped the child, so this returns at once.
        child.wait().unwrap();
        ending
    }

    #[test]
    fn loops_and_deadlocks_are_hangs_but_elapsed_time_is_not() {
        let brief = Duration::from_millis(100);
        assert_eq!(ending_of("while :; do :; done", brief), Ending::Looped);
        assert_eq!(ending_of("exec sleep 600", brief), Ending::Blocked);
        // It outlasts its CPU limit without using it.
        assert_eq!(ending_of("exec sleep 0.5", SLEEP_MAX), Ending::Exited(ExitStatus::default()));
    }
}
