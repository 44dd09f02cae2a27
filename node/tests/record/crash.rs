//! Kills a single node in the middle of a call, to record work that a crash has interrupted.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use crate::released::pack;
use crate::released::player::{Player, TIMEOUT};
use crate::released::step::Step;

const ATTEMPTS: usize = 60;
/// More than the number of log writes after which all calls have begun.
const WRITES_MAX: usize = 12;

/// Kills the node after the calls' first log write, then after their second, and so on, until the checks in `crash_at`
/// get their expected responses after a restart. Each attempt starts from the same data. The node stays down, with its
/// data as the crash left it, because a restart completes the work.
pub fn interrupt(player: &mut Player, step: &Step) {
    let data = player.local.directory().join("node-1");
    let [saved, crashed] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    player.local.kill(0);
    replace(saved.path(), &data);
    for writes in (1..=WRITES_MAX).cycle().take(ATTEMPTS) {
        start(player);
        let mut log = read_log(&data);
        let calls = std::iter::once(step).chain(&step.together_with);
        let calls = Vec::from_iter(calls.map(|call| send(player, call)));
        let (started, mut observed) = (Instant::now(), 0);
        while observed < writes && started.elapsed() < Duration::from_secs(1) {
            let before = std::mem::replace(&mut log, read_log(&data));
            observed += usize::from(before != log);
        }
        player.local.kill(0);
        let is_unanswered = |mut call: &TcpStream| call.read(&mut [0]).unwrap_or(0) == 0;
        let was_interrupted = calls.iter().any(is_unanswered);
        replace(crashed.path(), &data);
        start(player);
        let has_recovered = step
            .crash_at
            .iter()
            .all(|check| player.attempt(check).is_some_and(|answer| player.is_expected(check, &answer)));
        player.local.kill(0);
        if was_interrupted && has_recovered {
            eprintln!("killed after {writes} log writes: {}", step.name());
            return replace(&data, crashed.path());
        }
        replace(&data, saved.path());
    }
    panic!("no crash interrupts {} at the wanted point", step.name());
}

fn start(player: &mut Player) {
    player.local.restart(0).expect("the node starts");
    player.local.wait_ready(0, TIMEOUT).unwrap();
    // New leaders write entries of their own, and complete interrupted work.
    std::thread::sleep(Duration::from_secs(2));
}

fn send(player: &Player, step: &Step) -> TcpStream {
    let address = &player.local.nodes()[0].http_address;
    let key = player.local.operator_key();
    let (call, (_, body)) = (player.fill_placeholders(&step.call), player.body(step));
    let head = format!(
        "{call} HTTP/1.1\r\nhost: {address}\r\nauthorization: Bearer {key}\r\ncontent-length: {}\r\n\r\n",
        body.len()
    );
    let mut stream = TcpStream::connect(address).expect("the node listens");
    stream.write_all(&[head.as_bytes(), &body].concat()).unwrap();
    stream
}

fn read_log(data: &Path) -> Vec<Vec<u8>> {
    pack::entries(&data.join("log")).iter().flat_map(std::fs::read).collect()
}

fn replace(directory: &Path, source: &Path) {
    std::fs::remove_dir_all(directory).unwrap();
    let copied = Command::new("cp").arg("-a").args([source, directory]).status();
    assert!(copied.expect("cp starts").success());
}
