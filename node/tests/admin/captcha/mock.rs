//! Runs the mock CAPTCHA service, `onsale sandbox-captcha`, until it is dropped.

use std::io::{BufRead as _, BufReader};
use std::process::{Child, Command, Stdio};

use crate::support::program::ONSALE;

pub const SECRET: &str = "0xSecret-of-the-site";

pub struct MockCaptcha {
    process: Child,
    pub url: String,
}

impl MockCaptcha {
    pub fn start() -> MockCaptcha {
        let mut process = Command::new(ONSALE)
            .args(["sandbox-captcha", "--listen=127.0.0.1:0"])
            .args(["--secret", SECRET])
            .args(["--site-key=site", "--hostname=shop.example"])
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut lines = BufReader::new(process.stdout.take().unwrap()).lines();
        let line = lines.next().unwrap().unwrap();
        let address = line.rsplit(' ').next().unwrap().into();
        MockCaptcha { process, url: address }
    }
}

impl Drop for MockCaptcha {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
