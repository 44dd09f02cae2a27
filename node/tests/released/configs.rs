//! Configuration files that were released, and one that names every key there was: a node starts with each.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;

use onsale::config::Config;
use toml::Value;
use tools::local::{Local, ports};

use super::release::{D47903F1, DE4AF26, F52B6D6E, Release};
use crate::support::program::ONSALE;

#[test]
fn configurations_of_de4af26_start() {
    start_all(DE4AF26, Path::new(ONSALE));
}

#[test]
fn configurations_of_f52b6d6e_start() {
    start_all(F52B6D6E, Path::new(ONSALE));
}

#[test]
fn configurations_of_d47903f1_start() {
    start_all(D47903F1, Path::new(ONSALE));
}

pub fn start_all(release: Release, program: &Path) {
    for files in [
        &["default.toml"][..],
        &["fast.toml"],
        &["every_key.toml"],
        &["three/1.toml", "three/2.toml", "three/3.toml"],
    ] {
        let directory = tempfile::tempdir().expect("a directory");
        let mut ports = Ports::default();
        let written = files.iter().map(|name| {
            let text = ports.replace(&release.text(&format!("config/{name}")));
            let text = if text.contains("data_dir = ") {
                text
            } else {
                format!("{text}\n[node]\ndata_dir = \"data\"\n{}", ports.addresses())
            };
            let file = Path::new(name).file_name().expect("has a name");
            let file = directory.path().join(file);
            std::fs::write(&file, anchored(&text, directory.path())).expect("can be written");
            file
        });
        let written: Vec<PathBuf> = written.collect();
        // Certificates expire, so they are made now, by the command that the files name.
        if release
            .text(&format!("config/{}", files[0]))
            .contains("= \"certs")
        {
            let mut init = Command::new(program);
            let made = init.args(["certs", "init"]).current_dir(&directory);
            let made = made.output().expect("the program starts");
            assert!(made.status.success(), "release {release}: {made:?}");
        }
        if let Err(error) = Local::resume(program.to_owned(), &written) {
            release.assert_kept(&[format!("no node starts with {files:?}: {error:#}")]);
        }
    }
}

/// Moves the relative paths of a configuration into a directory.
fn anchored(text: &str, directory: &Path) -> String {
    ["data", "certs"].iter().fold(text.to_owned(), |text, top| {
        let inside = format!("= \"{}/{top}", directory.display());
        text.replace(&format!("= \"{top}"), &inside)
    })
}

/// A key that is read and forgotten would start a node too.
#[test]
fn configuration_keys_keep_their_values() {
    for (release, name) in [
        (DE4AF26, "config/every_key.toml"),
        (F52B6D6E, "config/every_key.toml"),
        (F52B6D6E, "config/every_service.toml"),
        (D47903F1, "config/every_key.toml"),
        (D47903F1, "config/every_service.toml"),
    ] {
        let released: Value = toml::from_str(&release.text(name)).expect("is TOML");
        let mut lost = Vec::new();
        match Config::read(&release.path(name)) {
            Ok(read) => {
                let today = Value::try_from(read).expect("can be written");
                compare(&released, &today, "", &mut lost);
            }
            Err(error) => lost.push(error.to_string()),
        }
        release.assert_kept(&lost);
    }
}

fn compare(released: &Value, today: &Value, at: &str, lost: &mut Vec<String>) {
    match (released, today) {
        (Value::Table(released), Value::Table(today)) => {
            for (key, value) in released {
                let at = format!("{at}.{key}");
                match today.get(key) {
                    Some(today) => compare(value, today, &at, lost),
                    None => lost.push(format!("the key {} is gone", &at[1..])),
                }
            }
        }
        (Value::Array(released), Value::Array(today)) if released.len() == today.len() => {
            for (released, today) in released.iter().zip(today) {
                compare(released, today, at, lost);
            }
        }
        (released, today) if released == today => {}
        (released, today) => lost.push(format!("{} = {released} is read as {today}", &at[1..])),
    }
}

/// Free ports in place of those that the files name.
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

    /// The same for the same port.
    fn address(&mut self, port: &str) -> String {
        let free = || ports::free(|_| false).expect("a port is free")[0];
        let port = self.0.entry(port.to_owned()).or_insert_with(free);
        format!("127.0.0.1:{port}")
    }

    /// Of a file that leaves them out.
    fn addresses(&mut self) -> String {
        let keys = [("peer", "7300"), ("partner", "7100"), ("http", "7200")];
        keys.map(|(key, port)| format!("{key}_address = \"{}\"\n", self.address(port)))
            .concat()
    }
}
