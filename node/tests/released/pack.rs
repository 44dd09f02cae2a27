//! Packs directories into `.tar.zst` archives for the recorder, and unpacks them for tests.

use std::fs::File;
use std::path::{Path, PathBuf};

/// The nodes of one folder write nearly the same log: the window reaches from one to the next.
const WINDOW_LOG: u32 = 26;
pub const LEVEL: i32 = 19;

pub fn unpack(file: &Path, directory: &Path) {
    let packed = File::open(file).unwrap_or_else(|error| panic!("{file:?}: {error}"));
    let mut packed = zstd::Decoder::new(packed).expect("zstd starts");
    packed.window_log_max(WINDOW_LOG + 1).expect("is allowed");
    let unpacked = tar::Archive::new(packed).unpack(directory);
    unpacked.unwrap_or_else(|error| panic!("{file:?}: {error}"));
}

pub fn unpacked(file: &Path) -> tempfile::TempDir {
    let directory = tempfile::tempdir().expect("a directory");
    unpack(file, directory.path());
    directory
}

/// Packs the entries whose paths, relative to the directory, are `wanted`. Owners are left out.
pub fn pack(directory: &Path, wanted: impl Fn(&Path) -> bool, file: &Path) {
    let to = File::create(file).expect("can be written");
    let mut to = zstd::Encoder::new(to, LEVEL).expect("zstd starts");
    to.window_log(WINDOW_LOG).expect("is allowed");
    to.long_distance_matching(true).expect("is allowed");
    let mut archive = tar::Builder::new(to);
    for path in entries(directory) {
        let name = path.strip_prefix(directory).expect("is inside");
        if !wanted(name) {
            continue;
        }
        let mut header = tar::Header::new_gnu();
        header.set_metadata(&path.metadata().expect("exists"));
        header.set_uid(0);
        header.set_gid(0);
        let content = if path.is_dir() {
            Vec::new()
        } else {
            std::fs::read(&path).expect("can be read")
        };
        let added = archive.append_data(&mut header, name, &content[..]);
        added.expect("is packed");
    }
    let to = archive.into_inner().expect("is packed");
    to.finish().expect("is written");
}

/// Lists everything below a directory, sorted by path.
pub fn entries(directory: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in directory.read_dir().expect("is a directory") {
        let path = entry.expect("can be read").path();
        if path.is_dir() {
            found.extend(entries(&path));
        }
        found.push(path);
    }
    found.sort();
    found
}
