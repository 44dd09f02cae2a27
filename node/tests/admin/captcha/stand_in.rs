//! `onsale sandbox-captcha` as a process that ends with its test.

use std::io::{BufRead as _, BufReader};
use std::process::{Child, Command, Stdio};

use crate::support::program::ONSALE;

pub const SECRET: &str = "0xSecret-of-the-site";

pub struct StandIn {
    process: Child,
    /// With `http://`.
    pub address: String,
}

impl StandIn {
    pub fn start() -> StandIn {
        let mut process = Command::new(ONSALE)
            .args([
                "sandbox-captcha",
                "--listen=127.0.0.1:0",
                "--secret",
                SECRET,
            ])
            .args(["--site-key=site", "--hostname=shop.example"])
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut lines = BufReader::new(process.stdout.take().unwrap()).lines();
        let line = lines.next().unwrap().unwrap();
        let address = line.rsplit(' ').next().unwrap().into();
        StandIn { process, address }
    }
}

impl Drop for StandIn {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
