//! Checks that a node starts with each configuration file that a release shipped, and with one that sets every key of
//! that release.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;

use onsale_server::config::Config;
use onsale_tools::local::{LocalCluster, ports};
use toml::Value;

use super::release::{LATEST, Release};
use crate::support::program::ONSALE;

#[test]
fn released_configurations_start() {
    start_all(LATEST, Path::new(ONSALE));
}

pub fn start_all(release: Release, program: &Path) {
    for files in
        [&["default.toml"][..], &["fast.toml"], &["every_key.toml"], &["three/1.toml", "three/2.toml", "three/3.toml"]]
    {
        let directory = tempfile::tempdir().unwrap();
        let mut ports = Ports::default();
        let paths = files.iter().map(|name| {
            let text = ports.replace(&release.text(&format!("config/{name}")));
            let text = if text.contains("data_dir = ") {
                text
            } else {
                format!("{text}\n[node]\ndata_dir = \"data\"\n{}", ports.addresses())
            };
            let file = Path::new(name).file_name().unwrap();
            let file = directory.path().join(file);
            std::fs::write(&file, rebase_paths(&text, directory.path())).unwrap();
            file
        });
        let paths: Vec<PathBuf> = paths.collect();
        // Certificates expire, so they are generated now, with the command that the files mention.
        let first = release.text(&format!("config/{}", files[0]));
        if first.contains("= \"certs") {
            let mut init = Command::new(program);
            init.args(["certs", "init"]).current_dir(&directory);
            let output = init.output().expect("the program starts");
            assert!(output.status.success(), "release {release}: {output:?}");
        }
        if let Err(error) = LocalCluster::resume(program.to_owned(), &paths) {
            release.assert_compatible(&[format!("no node starts with {files:?}: {error:#}")]);
        }
    }
}

/// Makes the relative paths of a configuration absolute, under `directory`.
fn rebase_paths(text: &str, directory: &Path) -> String {
    ["data", "certs"].iter().fold(text.to_owned(), |text, top| {
        let absolute = format!("= \"{}/{top}", directory.display());
        text.replace(&format!("= \"{top}"), &absolute)
    })
}

/// Starting is not enough, because a node also starts if a key is accepted but ignored.
#[test]
fn configuration_keys_keep_their_values() {
    for name in ["config/every_key.toml", "config/every_service.toml"] {
        let released: Value = toml::from_str(&LATEST.text(name)).unwrap();
        let mut lost = Vec::new();
        match Config::read(&LATEST.path(name)) {
            Ok(config) => {
                let current = Value::try_from(config).unwrap();
                compare(&released, &current, "", &mut lost);
            }
            Err(error) => lost.push(error.to_string()),
        }
        LATEST.assert_compatible(&lost);
    }
}

fn compare(released: &Value, current: &Value, path: &str, lost: &mut Vec<String>) {
    match (released, current) {
        (Value::Table(released), Value::Table(current)) => {
            for (key, value) in released {
                let path = format!("{path}.{key}");
                match current.get(key) {
                    Some(current) => compare(value, current, &path, lost),
                    None => lost.push(format!("the key {} is gone", &path[1..])),
                }
            }
        }
        (Value::Array(released), Value::Array(current)) if released.len() == current.len() => {
            for (released, current) in released.iter().zip(current) {
                compare(released, current, path, lost);
            }
        }
        (released, current) if released == current => {}
        (released, current) => lost.push(format!("{} = {released} is read as {current}", &path[1..])),
    }
}

/// Maps the ports in the files to free ones.
#[derive(Default)]
struct Ports(BTreeMap<String, u16>);

impl Ports {
    fn replace(&mut self, text: &str) -> String {
        const HOST: &str = "127.0.0.1:";
        let mut parts = text.split(HOST);
        let mut replaced = parts.next().unwrap_or_default().to_owned();
        for part in parts {
            let (port, rest) = part.split_at(4);
            replaced.push_str(&self.address(port));
            replaced.push_str(rest);
        }
        replaced
    }

    /// Returns a free address, which is always the same for a given original port.
    fn address(&mut self, port: &str) -> String {
        let free = || ports::reserve(|_| false).expect("a port is free")[0];
        let port = self.0.entry(port.to_owned()).or_insert_with(free);
        format!("127.0.0.1:{port}")
    }

    /// Returns address settings for a file that omits them.
    fn addresses(&mut self) -> String {
        let keys = [("peer", "7300"), ("partner", "7100"), ("http", "7200")];
        keys.map(|(key, port)| format!("{key}_address = \"{}\"\n", self.address(port))).concat()
    }
}
