//! A simple seeded fuzzer: runs a target over its corpus and mutations of it. `tests/fuzz.rs` and the `fuzz` binary use
//! it.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use rand::{RngExt as _, SeedableRng as _};

use super::Target;
use super::mutate::mutate;
use crate::layer1::Rng;
use crate::layer1::run::panic_text;

/// A failing input, minimised for a few seconds, and its panic message.
#[derive(Debug)]
pub struct Crash {
    pub input: Vec<u8>,
    pub message: String,
}

/// When to stop.
#[derive(Clone, Copy, Debug)]
pub enum Until {
    Inputs(u64),
    Time(Instant),
}

impl Until {
    fn is_over(self, tried: u64) -> bool {
        match self {
            Until::Inputs(inputs) => tried >= inputs,
            Until::Time(end) => tried.is_multiple_of(64) && Instant::now() >= end,
        }
    }
}

/// The number of mutated inputs that are kept for further mutation.
const POOL_SIZE: usize = 64;
const SHRINK_TIME: Duration = Duration::from_secs(5);

/// Runs the corpus and `saved` unchanged, and then mutations of them. Returns the number of inputs tried.
pub fn drive(target: &Target, saved: &[Vec<u8>], seed: u64, until: Until) -> Result<u64, Crash> {
    let mut rng = Rng::seed_from_u64(seed);
    let mut corpus = (target.corpus)();
    corpus.extend_from_slice(saved);
    let mut tried = 0;
    for input in corpus.iter().chain([&Vec::new()]) {
        attempt(target, input)?;
        tried += 1;
    }
    let mut pool: Vec<Vec<u8>> = Vec::new();
    while !until.is_over(tried) {
        let source = if pool.is_empty() || rng.random_bool(0.7) { &corpus } else { &pool };
        let mut input = source[rng.random_range(0..source.len())].clone();
        mutate(&mut input, &mut rng, &corpus, target.words);
        attempt(target, &input)?;
        tried += 1;
        if pool.len() < POOL_SIZE {
            pool.push(input);
        } else {
            pool[rng.random_range(0..POOL_SIZE)] = input;
        }
    }
    Ok(tried)
}

fn attempt(target: &Target, input: &[u8]) -> Result<(), Crash> {
    match catch_panic(target, input) {
        None => Ok(()),
        Some(message) => Err(shrink(target, input.to_vec(), message)),
    }
}

/// Runs the target on one input, and returns the message if it panics.
pub fn catch_panic(target: &Target, input: &[u8]) -> Option<String> {
    catch_unwind(AssertUnwindSafe(|| (target.run)(input))).err().map(|panic| panic_text(panic.as_ref()))
}

/// Removes ever smaller chunks from the input for as long as it still fails, with any message.
fn shrink(target: &Target, mut input: Vec<u8>, mut message: String) -> Crash {
    let until = Instant::now() + SHRINK_TIME;
    let mut chunk = input.len().div_ceil(2).max(1);
    loop {
        let mut at = 0;
        while at < input.len() && Instant::now() < until {
            let mut shorter = input.clone();
            shorter.drain(at..(at + chunk).min(input.len()));
            match catch_panic(target, &shorter) {
                Some(new_message) => (input, message) = (shorter, new_message),
                None => at += chunk,
            }
        }
        if chunk == 1 || Instant::now() >= until {
            return Crash { input, message };
        }
        chunk = chunk.div_ceil(2);
    }
}

/// Loads the inputs on which this target once failed. Each is a file of hexadecimal digits in the source tree.
pub fn regressions(name: &str) -> std::io::Result<Vec<Vec<u8>>> {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("corpus/fuzz").join(name);
    if !dir.is_dir() {
        return Ok(Vec::new());
    }
    let files = dir.read_dir()?.map(|file| Ok(file?.path()));
    let mut files = files.collect::<std::io::Result<Vec<_>>>()?;
    files.sort();
    let read = |file: &PathBuf| {
        let text = std::fs::read_to_string(file)?;
        let invalid = || std::io::Error::other(format!("{} is not hexadecimal", file.display()));
        from_hex(&text).ok_or_else(invalid)
    };
    files.iter().map(read).collect()
}

pub fn to_hex(bytes: &[u8]) -> String {
    hex::encode(bytes)
}

/// Decodes hexadecimal digits, ignoring whitespace.
pub fn from_hex(text: &str) -> Option<Vec<u8>> {
    hex::decode(text.split_ascii_whitespace().collect::<String>()).ok()
}
