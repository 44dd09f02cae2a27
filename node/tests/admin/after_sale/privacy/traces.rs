//! Searches every byte of a cluster's folder as somebody would who has the master key: in snapshots after decompression,
//! and in the log also without the stamps that interrupt its entries.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use domain::stored::Stored as _;
use domain::vault::Envelope;
use onsale_engine::privacy::Master;
use ring::{aead, hmac};

/// All that one person has left: texts, keys (wrapped and bare), ciphertexts and keyed hashes.
pub struct Traces {
    texts: BTreeSet<Vec<u8>>,
    keys: BTreeSet<Vec<u8>>,
    others: BTreeSet<Vec<u8>>,
}

impl Traces {
    /// Takes the envelopes of the person with this name out of the files, and opens them.
    pub fn of(folder: &Path, events: &[u64], name: &str) -> Traces {
        let digits = std::fs::read_to_string(folder.join("master.key")).unwrap();
        let secret =
            std::array::from_fn(|at| u8::from_str_radix(&digits[2 * at..][..2], 16).unwrap());
        let master = Master::new(&secret);
        let (mut texts, mut keys, mut others) = (BTreeSet::new(), BTreeSet::new(), BTreeSet::new());
        // The end of a phone number may also be that of somebody who stays.
        let mut shared = BTreeSet::new();
        for (_, bytes) in contents(folder) {
            let id = master.id().to_le_bytes();
            for envelope in places(&bytes, &id).filter_map(|at| Envelope::take(&mut &bytes[at..])) {
                let opened = events
                    .iter()
                    .find_map(|event| Some((*event, master.open(*event, &envelope).ok()?)));
                let Some((event, person)) = opened.filter(|(_, person)| person.name == name) else {
                    shared.extend(envelope.tags.words.iter().map(|tag| tag.to_bytes()));
                    continue;
                };
                let given = person.given::<Vec<_>>().into_iter();
                texts.extend(given.map(|(_, text)| text.into_bytes()));
                keys.extend([bare_key(&secret, event, &envelope.key), envelope.key]);
                let tags = envelope.tags.all().chain([envelope.print]);
                others.extend(tags.map(|tag| tag.to_bytes()).chain([envelope.sealed]));
            }
        }
        others.retain(|bytes| !shared.contains(bytes));
        Traces {
            texts,
            keys,
            others,
        }
    }

    pub fn envelopes(&self) -> usize {
        self.keys.len() / 2
    }

    pub fn texts_in(&self, folder: &Path) -> BTreeSet<PathBuf> {
        files_with(folder, &Vec::from_iter(&self.texts))
    }

    pub fn keys_in(&self, folder: &Path) -> BTreeSet<PathBuf> {
        files_with(folder, &Vec::from_iter(&self.keys))
    }

    #[track_caller]
    pub fn must_be_gone_from(&self, folder: &Path) {
        assert!(self.envelopes() > 0 && !contents(folder).is_empty());
        let all: Vec<_> = self
            .texts
            .iter()
            .chain(&self.keys)
            .chain(&self.others)
            .collect();
        assert_eq!(files_with(folder, &all), BTreeSet::new());
    }
}

fn bare_key(secret: &[u8; 32], event: u64, wrapped: &[u8]) -> Vec<u8> {
    let wrapping = hmac::sign(
        &hmac::Key::new(hmac::HMAC_SHA256, secret),
        b"onsale wrapping",
    );
    let cipher = aead::LessSafeKey::new(
        aead::UnboundKey::new(&aead::AES_256_GCM, wrapping.as_ref()).unwrap(),
    );
    let (nonce, key) = wrapped.split_first_chunk().unwrap();
    let (nonce, event) = (
        aead::Nonce::assume_unique_for_key(*nonce),
        aead::Aad::from(event.to_le_bytes()),
    );
    cipher
        .open_in_place(nonce, event, &mut key.to_vec())
        .unwrap()
        .to_vec()
}

fn places<'a>(bytes: &'a [u8], needle: &'a [u8]) -> impl Iterator<Item = usize> + 'a {
    (0..bytes.len()).filter(|at| bytes[*at] == needle[0] && bytes[*at..].starts_with(needle))
}

fn files_with(folder: &Path, needles: &[&Vec<u8>]) -> BTreeSet<PathBuf> {
    let mut by_first = vec![Vec::new(); 256];
    for needle in needles {
        by_first[usize::from(needle[0])].push(needle);
    }
    let has_one = |bytes: &[u8]| {
        (0..bytes.len()).any(|at| {
            by_first[usize::from(bytes[at])]
                .iter()
                .any(|needle| bytes[at..].starts_with(needle))
        })
    };
    let found = contents(folder)
        .into_iter()
        .filter(|(_, bytes)| has_one(bytes));
    found.map(|(file, _)| file).collect()
}

/// Returns each file below a folder, and once more decoded where it has a format that could hide something.
fn contents(folder: &Path) -> Vec<(PathBuf, Vec<u8>)> {
    let mut all = Vec::new();
    for path in folder
        .read_dir()
        .unwrap()
        .map(|entry| entry.unwrap().path())
    {
        if path.is_dir() {
            all.extend(contents(&path));
            continue;
        }
        let mut bytes = match std::fs::read(&path) {
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => continue,
            read => read.unwrap(),
        };
        match path.extension().and_then(|ending| ending.to_str()) {
            Some("snap") => {
                let meta = u32::from_le_bytes(bytes[14..18].try_into().unwrap()) as usize;
                all.push((path.clone(), zstd::decode_all(&bytes[46 + meta..]).unwrap()));
            }
            Some("wal") => {
                let used: Vec<_> = bytes
                    .chunks(512)
                    .filter(|sector| *sector != [0; 512])
                    .collect();
                let data: Vec<_> = used.iter().map(|sector| &sector[..508]).collect();
                all.push((path.clone(), data.concat()));
                bytes = used.concat();
            }
            _ => {}
        }
        all.push((path, bytes));
    }
    all
}
