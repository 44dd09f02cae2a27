//! CPU time and memory of a process, read from `/proc`.

use std::time::Duration;

/// Parses the CPU time in `/proc/PID/stat`. Fields are counted after the process name, which may contain anything.
pub fn cpu_of_stat(stat: &str) -> Option<Duration> {
    let mut fields = stat.rsplit_once(')')?.1.split_ascii_whitespace().skip(11);
    let user: u64 = fields.next()?.parse().ok()?;
    let system: u64 = fields.next()?.parse().ok()?;
    Some(Duration::from_secs(user + system) / ticks_per_s())
}

/// Parses the resident memory in `/proc/PID/statm`, in bytes.
pub fn resident_of_statm(statm: &str) -> Option<u64> {
    let pages: u64 = statm.split_ascii_whitespace().nth(1)?.parse().ok()?;
    Some(pages * page_bytes())
}

fn ticks_per_s() -> u32 {
    // SAFETY: sysconf reads a constant of the system.
    let ticks = unsafe { libc::sysconf(libc::_SC_CLK_TCK) };
    u32::try_from(ticks).unwrap_or(100).max(1)
}

fn page_bytes() -> u64 {
    // SAFETY: sysconf reads a constant of the system.
    let bytes = unsafe { libc::sysconf(libc::_SC_PAGESIZE) };
    u64::try_from(bytes).unwrap_or(4096)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cpu_time_is_parsed_whatever_the_process_name() {
        let stat = "7 (on) sale (x) S 1 2 3 4 5 6 7 8 9 10 150 50 0 0 20";
        let cpu = cpu_of_stat(stat).unwrap();
        assert_eq!(cpu, Duration::from_secs(200) / ticks_per_s());
    }
}
