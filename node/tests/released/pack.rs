//! Packs directories into `.tar.zst` archives for the recorder, and unpacks them for tests.

use std::fs::File;
use std::path::{Path, PathBuf};

/// The nodes of a cluster write nearly the same log, so the compression window must span from one copy to the next.
const WINDOW_LOG: u32 = 26;
pub const LEVEL: i32 = 19;

pub fn unpack(file: &Path, directory: &Path) {
    let packed = File::open(file).unwrap_or_else(|error| panic!("{file:?}: {error}"));
    let mut packed = zstd::Decoder::new(packed).expect("zstd starts");
    packed.window_log_max(WINDOW_LOG + 1).unwrap();
    let unpacked = tar::Archive::new(packed).unpack(directory);
    unpacked.unwrap_or_else(|error| panic!("{file:?}: {error}"));
}

pub fn unpack_temp(file: &Path) -> tempfile::TempDir {
    let directory = tempfile::tempdir().unwrap();
    unpack(file, directory.path());
    directory
}

/// Packs the entries whose paths, relative to the directory, are `wanted`. Owners are left out.
pub fn pack(directory: &Path, wanted: impl Fn(&Path) -> bool, file: &Path) {
    let output = File::create(file).unwrap();
    let mut encoder = zstd::Encoder::new(output, LEVEL).expect("zstd starts");
    encoder.window_log(WINDOW_LOG).unwrap();
    encoder.long_distance_matching(true).unwrap();
    let mut archive = tar::Builder::new(encoder);
    for path in entries(directory) {
        let name = path.strip_prefix(directory).unwrap();
        if !wanted(name) {
            continue;
        }
        let mut header = tar::Header::new_gnu();
        header.set_metadata(&path.metadata().unwrap());
        header.set_uid(0);
        header.set_gid(0);
        let content = if path.is_dir() { Vec::new() } else { std::fs::read(&path).unwrap() };
        let added = archive.append_data(&mut header, name, &content[..]);
        added.unwrap();
    }
    let encoder = archive.into_inner().unwrap();
    encoder.finish().unwrap();
}

/// Lists everything below a directory, sorted by path.
pub fn entries(directory: &Path) -> Vec<PathBuf> {
    let mut paths = Vec::new();
    for entry in directory.read_dir().unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            paths.extend(entries(&path));
        }
        paths.push(path);
    }
    paths.sort();
    paths
}
