//! CPU time and memory of a process, read from `/proc`, and the memory that its control groups allow.

use std::fs;
use std::path::Path;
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

/// Returns the bytes that a process may use: the lowest of the machine's memory and the limits of its control groups.
/// `cgroups` is the text of `/proc/PID/cgroup`, and `mount` is where the groups are mounted.
pub(super) fn memory_limit(cgroups: &str, mount: &Path) -> Option<u64> {
    cgroups.lines().filter_map(|line| cgroup_limit(line, mount)).chain(machine_bytes()).min()
}

/// Returns the lowest limit of a group and its ancestors. `line` is `0::/PATH` in version 2 of control groups, and
/// `ID:memory:/PATH` in version 1. A container may see its own group as the root, which is the last ancestor.
fn cgroup_limit(line: &str, mount: &Path) -> Option<u64> {
    let (controllers, group) = line.split_once(':')?.1.split_once(':')?;
    let (root, file) = match controllers {
        "" => (mount.to_owned(), "memory.max"),
        "memory" => (mount.join("memory"), "memory.limit_in_bytes"),
        _ => return None,
    };
    // A group without a limit has the text `max`.
    let limit = |group: &Path| fs::read_to_string(root.join(group).join(file)).ok()?.trim().parse::<u64>().ok();
    Path::new(group.trim_start_matches('/')).ancestors().filter_map(limit).min()
}

/// Asks the kernel directly, because the systemd unit hides `/proc/meminfo`.
fn machine_bytes() -> Option<u64> {
    // SAFETY: sysconf reads a value of the system, and takes no pointer.
    let pages = unsafe { libc::sysconf(libc::_SC_PHYS_PAGES) };
    u64::try_from(pages).ok()?.checked_mul(page_bytes())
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

    #[test]
    fn memory_limit_is_the_lowest_of_the_groups_and_the_machine() {
        let mount = tempfile::tempdir().unwrap();
        for (file, text) in [
            ("slice/memory.max", "4096\n"),
            ("slice/unit/memory.max", "max\n"),
            ("vast/memory.max", "9223372036854771712\n"),
            ("memory/memory.limit_in_bytes", "8192\n"),
        ] {
            let path = mount.path().join(file);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        let limit = |cgroups: &str| memory_limit(cgroups, mount.path());
        assert_eq!(limit("0::/slice/unit\n"), Some(4096));
        assert_eq!(limit("5:cpu:/slice\n4:memory:/docker/1f\n0::/\n"), Some(8192));
        assert!(machine_bytes().unwrap() > 8192);
        assert_eq!(limit("0::/vast\n"), machine_bytes());
        assert_eq!(limit(""), machine_bytes());
    }
}
