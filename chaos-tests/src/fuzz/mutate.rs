//! Mutates fuzz inputs: flips, inserts, deletes and splices bytes, and substitutes boundary values for numbers.

use rand::RngExt as _;

use crate::layer1::Rng;

/// No input grows beyond this.
const LEN_MAX: usize = 64 << 10;

const BOUNDARIES: [u64; 12] =
    [0, 1, 0x7f, 0x80, 0xff, 0x7fff, 0xffff, 0x7fff_ffff, 0xffff_ffff, 0x7fff_ffff_ffff_ffff, u64::MAX - 1, u64::MAX];

/// Applies one to eight mutations to `input`. They may splice in parts of `others` and dictionary `words`.
pub fn mutate(input: &mut Vec<u8>, rng: &mut Rng, others: &[Vec<u8>], words: &[&str]) {
    let times = 1 << rng.random_range(0..4);
    for _ in 0..rng.random_range(1..=times) {
        mutate_once(input, rng, others, words);
    }
    input.truncate(LEN_MAX);
}

fn mutate_once(input: &mut Vec<u8>, rng: &mut Rng, others: &[Vec<u8>], words: &[&str]) {
    let len = input.len();
    let at = rng.random_range(0..=len);
    match rng.random_range(0..12) {
        0 | 1 if at < len => input[at] ^= 1 << rng.random_range(0..8),
        2 if at < len => input[at] = rng.random(),
        3 | 4 => replace_number(input, at, rng),
        5 => {
            let end = (at + chunk_len(len, rng)).min(len);
            input.drain(at..end);
        }
        6 => {
            let end = (at + chunk_len(len, rng)).min(len);
            let copy = input[at..end].to_vec();
            let to = rng.random_range(0..=len);
            insert(input, to, &copy);
        }
        7 => {
            let new: Vec<u8> = (0..rng.random_range(1..9)).map(|_| rng.random()).collect();
            insert(input, at, &new);
        }
        8 => input.truncate(at),
        9 if !others.is_empty() => {
            let other = &others[rng.random_range(0..others.len())];
            let from = rng.random_range(0..=other.len());
            let end = (from + chunk_len(other.len(), rng)).min(other.len());
            let chunk = &other[from..end];
            if rng.random_bool(0.5) {
                insert(input, at, chunk);
            } else {
                overwrite(input, at, chunk);
            }
        }
        10 if !words.is_empty() => {
            let word = words[rng.random_range(0..words.len())].as_bytes();
            if rng.random_bool(0.5) {
                insert(input, at, word);
            } else {
                overwrite(input, at, word);
            }
        }
        11 => {
            let end = (at + chunk_len(len, rng)).min(len);
            let value = if rng.random_bool(0.5) { 0 } else { rng.random() };
            input[at..end].fill(value);
        }
        _ => insert(input, at, &[0]),
    }
}

/// Overwrites a little-endian or decimal number with a value at or next to a boundary.
fn replace_number(input: &mut Vec<u8>, at: usize, rng: &mut Rng) {
    let value = BOUNDARIES[rng.random_range(0..BOUNDARIES.len())];
    let value = value.wrapping_add(rng.random_range(0..3)).wrapping_sub(1);
    let digits = input[at..].iter().take_while(|byte| byte.is_ascii_digit());
    let digits = digits.count();
    if digits > 0 && rng.random_bool(0.7) {
        input.splice(at..at + digits, value.to_string().into_bytes());
        return;
    }
    let len = 1 << rng.random_range(0..4);
    overwrite(input, at, &value.to_le_bytes()[..len]);
}

/// Returns a random length, which is usually small and at most `len`.
fn chunk_len(len: usize, rng: &mut Rng) -> usize {
    match rng.random_range(0..4) {
        0 => rng.random_range(0..=len),
        1 => rng.random_range(0..=len.min(64)),
        _ => rng.random_range(0..=len.min(8)),
    }
}

fn insert(input: &mut Vec<u8>, at: usize, new: &[u8]) {
    if input.len() + new.len() <= LEN_MAX {
        input.splice(at..at, new.iter().copied());
    }
}

fn overwrite(input: &mut [u8], at: usize, new: &[u8]) {
    let end = (at + new.len()).min(input.len());
    input[at..end].copy_from_slice(&new[..end - at]);
}
