//! Searches every file of a cluster for a person's data, with knowledge of the master key. Snapshots are also searched
//! decompressed, and the write-ahead log also without the sector trailers that split its entries.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use onsale_core::ids::SaleId;
use onsale_core::stored::Stored as _;
use onsale_domain::orders::vault::Envelope;
use onsale_engine::privacy::MasterKeys;
use ring::{aead, hmac};

/// The byte strings that belong to one person and must not survive an erasure.
pub struct Footprint {
    texts: BTreeSet<Vec<u8>>,
    /// The data key of each envelope (an encrypted entry), both wrapped and unwrapped.
    keys: BTreeSet<Vec<u8>>,
    /// Ciphertexts and keyed hashes.
    derived: BTreeSet<Vec<u8>>,
}

struct FileContents {
    path: PathBuf,
    raw: Vec<u8>,
    /// A snapshot's decompressed state, or a log segment without its trailers.
    decoded: Option<Vec<u8>>,
}

impl Footprint {
    /// Finds and decrypts the envelopes of the person with this name.
    pub fn collect(dir: &Path, events: &[u64], name: &str) -> Footprint {
        let digits = std::fs::read_to_string(dir.join("master.key")).unwrap();
        let secret = std::array::from_fn(|at| u8::from_str_radix(&digits[2 * at..][..2], 16).unwrap());
        let master = MasterKeys::new(&secret);
        let (mut texts, mut keys, mut derived) = (BTreeSet::new(), BTreeSet::new(), BTreeSet::new());
        // Another person's phone number may end in the same digits, so hashes that others share are excluded.
        let mut shared = BTreeSet::new();
        // In a raw log, a sector's trailer can fall among an envelope's empty tags. That envelope still decrypts, and
        // has a false tag of nearly all zeros, which unrelated data matches.
        for bytes in contents(dir).into_iter().map(|file| file.decoded.unwrap_or(file.raw)) {
            // An encoded envelope starts with the master key's ID, so try to decode one at each occurrence.
            let id = master.id().to_le_bytes();
            for envelope in match_offsets(&bytes, &id).filter_map(|at| Envelope::take(&mut &bytes[at..])) {
                let decrypted = events
                    .iter()
                    .find_map(|event| Some((*event, master.decrypt_person(SaleId(*event), &envelope).ok()?)));
                let Some((event, person)) = decrypted.filter(|(_, person)| person.name == name) else {
                    shared.extend(envelope.tags.words.iter().map(|tag| tag.to_bytes()));
                    continue;
                };
                let fields = person.non_empty_fields::<Vec<_>>().into_iter();
                texts.extend(fields.map(|(_, text)| text.into_bytes()));
                keys.extend([unwrap_key(&secret, event, &envelope.key), envelope.key]);
                // `tags` are the search hashes, `fingerprint` is the hash of the contents, and `sealed` is the
                // ciphertext.
                let tags = envelope.tags.all().chain([envelope.fingerprint]);
                derived.extend(tags.map(|tag| tag.to_bytes()).chain([envelope.sealed]));
            }
        }
        derived.retain(|bytes| !shared.contains(bytes));
        Footprint { texts, keys, derived }
    }

    pub fn envelope_count(&self) -> usize {
        self.keys.len() / 2
    }

    pub fn texts_in(&self, dir: &Path) -> BTreeSet<PathBuf> {
        files_with(dir, &Vec::from_iter(&self.texts))
    }

    pub fn keys_in(&self, dir: &Path) -> BTreeSet<PathBuf> {
        files_with(dir, &Vec::from_iter(&self.keys))
    }

    #[track_caller]
    pub fn assert_absent_from(&self, dir: &Path) {
        assert!(self.envelope_count() > 0 && !contents(dir).is_empty());
        let all = self.texts.iter().chain(&self.keys).chain(&self.derived);
        assert_eq!(files_with(dir, &Vec::from_iter(all)), BTreeSet::new());
    }
}

fn unwrap_key(secret: &[u8; 32], event: u64, wrapped: &[u8]) -> Vec<u8> {
    let master = hmac::Key::new(hmac::HMAC_SHA256, secret);
    let wrapping = hmac::sign(&master, b"onsale wrapping");
    let unbound = aead::UnboundKey::new(&aead::AES_256_GCM, wrapping.as_ref()).unwrap();
    let cipher = aead::LessSafeKey::new(unbound);
    let (nonce, key) = wrapped.split_first_chunk().unwrap();
    let nonce = aead::Nonce::assume_unique_for_key(*nonce);
    let event = aead::Aad::from(event.to_le_bytes());
    cipher.open_in_place(nonce, event, &mut key.to_vec()).unwrap().to_vec()
}

fn match_offsets<'a>(bytes: &'a [u8], needle: &'a [u8]) -> impl Iterator<Item = usize> + 'a {
    (0..bytes.len()).filter(|at| bytes[*at] == needle[0] && bytes[*at..].starts_with(needle))
}

fn files_with(dir: &Path, needles: &[&Vec<u8>]) -> BTreeSet<PathBuf> {
    let mut by_first_byte = vec![Vec::new(); 256];
    for needle in needles {
        by_first_byte[usize::from(needle[0])].push(needle);
    }
    let has_match = |bytes: &[u8]| {
        (0..bytes.len())
            .any(|at| by_first_byte[usize::from(bytes[at])].iter().any(|needle| bytes[at..].starts_with(needle)))
    };
    let found =
        contents(dir).into_iter().filter(|it| has_match(&it.raw) || it.decoded.as_deref().is_some_and(has_match));
    found.map(|it| it.path).collect()
}

/// Reads every file under `dir`.
fn contents(dir: &Path) -> Vec<FileContents> {
    let mut all = Vec::new();
    for entry in dir.read_dir().unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            all.extend(contents(&path));
            continue;
        }
        let mut bytes = match std::fs::read(&path) {
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => continue,
            read => read.unwrap(),
        };
        let decoded = match path.extension().and_then(|it| it.to_str()) {
            Some("snap") => {
                // A snapshot has a 46-byte header with the metadata's length at offset 14, then metadata and compressed
                // state.
                let meta_len = u32::from_le_bytes(bytes[14..18].try_into().unwrap()) as usize;
                Some(zstd::decode_all(&bytes[46 + meta_len..]).unwrap())
            }
            Some("wal") => {
                // Each 512-byte sector ends with a 4-byte trailer. Unused sectors are all zeros.
                let used: Vec<_> = bytes.chunks(512).filter(|sector| *sector != [0; 512]).collect();
                let data: Vec<_> = used.iter().map(|sector| &sector[..508]).collect();
                let decoded = data.concat();
                bytes = used.concat();
                Some(decoded)
            }
            _ => None,
        };
        all.push(FileContents { path, raw: bytes, decoded });
    }
    all
}
