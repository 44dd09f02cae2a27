//! Deletes what a recovery has left in a data directory. An erasure of personal data reaches none of it.

use std::path::Path;
use std::time::UNIX_EPOCH;
use std::{fs, io};

use crate::gap::{GAP_FILE, TAKEOVER_GAP_FILE};
use crate::target::SET_ASIDE;

/// Deletes the gap files and the old data that date from before `until_ms`. Returns their names.
pub fn delete(data_dir: &Path, until_ms: u64) -> io::Result<Vec<String>> {
    let mut deleted = Vec::new();
    for item in fs::read_dir(data_dir)? {
        let item = item?;
        let name = item.file_name().to_string_lossy().into_owned();
        if let Some(at_ms) = name.strip_prefix(SET_ASIDE).and_then(|it| it.parse::<u64>().ok()) {
            if at_ms < until_ms {
                fs::remove_dir_all(item.path())?;
                deleted.push(name);
            }
        } else if [GAP_FILE, TAKEOVER_GAP_FILE].contains(&name.as_str()) {
            let written = item.metadata()?.modified()?.duration_since(UNIX_EPOCH).unwrap_or_default();
            if written.as_millis() < u128::from(until_ms) {
                fs::remove_file(item.path())?;
                deleted.push(name);
            }
        }
    }
    Ok(deleted)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_leftovers_that_are_due_are_deleted() {
        let dir = tempfile::tempdir().unwrap();
        for name in ["before-restore-100/log", "before-restore-300/log", "log"] {
            fs::create_dir_all(dir.path().join(name)).unwrap();
        }
        fs::write(dir.path().join(GAP_FILE), "{}").unwrap();
        assert_eq!(delete(dir.path(), 200).unwrap(), ["before-restore-100"]);
        assert_eq!(delete(dir.path(), u64::MAX).unwrap().len(), 2);
        assert!(dir.path().join("log").exists());
    }
}
