//! Signs and verifies audit checkpoints, as Ed25519 notes in the formats c2sp.org/signed-note and
//! c2sp.org/tlog-checkpoint.

use std::fmt;
use std::str::FromStr;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use ed25519_dalek::{Signature, Signer as _, SigningKey, VerifyingKey};
use onsale_core::waiting_room::merkle::Hash;
use sha2::{Digest as _, Sha256};

/// The signature type identifier of Ed25519.
const ED25519: u8 = 1;

const SIGNATURE_PREFIX: &str = "\u{2014} ";

/// The size and root hash of the cluster's audit log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Checkpoint {
    pub origin: String,
    pub size: u64,
    pub root: Hash,
}

/// A public key with its name. As text it is `NAME+ID+KEY`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Key {
    name: String,
    public: VerifyingKey,
}

pub struct Signer {
    pub key: Key,
    secret: SigningKey,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NoteError {
    #[error("is not a valid checkpoint: {0}")]
    Malformed(&'static str),
    #[error("is not signed by {0}")]
    AnotherSigner(String),
    #[error("was changed after it was signed")]
    BadSignature,
}

impl Signer {
    /// Creates a cluster's signer. Its name is derived from the key, and is the origin line of its checkpoints.
    pub fn new(secret: &[u8; 32]) -> Signer {
        let public = SigningKey::from_bytes(secret).verifying_key();
        let name = format!("onsale/{}", hex::encode(&public.as_bytes()[..8]));
        Signer::named(name, secret)
    }

    fn named(name: String, secret: &[u8; 32]) -> Signer {
        let secret = SigningKey::from_bytes(secret);
        Signer { key: Key { name, public: secret.verifying_key() }, secret }
    }

    pub fn checkpoint(&self, size: u64, root: Hash) -> String {
        let (origin, root) = (&self.key.name, STANDARD.encode(root));
        self.sign(&format!("{origin}\n{size}\n{root}\n"))
    }

    fn sign(&self, text: &str) -> String {
        let signature = self.secret.sign(text.as_bytes()).to_bytes();
        let signature = STANDARD.encode([&self.key.id()[..], &signature].concat());
        format!("{text}\n{SIGNATURE_PREFIX}{} {signature}\n", self.key.name)
    }
}

impl Key {
    fn id(&self) -> [u8; 4] {
        let hash =
            Sha256::new().chain_update(&self.name).chain_update([b'\n', ED25519]).chain_update(self.public).finalize();
        [hash[0], hash[1], hash[2], hash[3]]
    }

    /// Verifies that this key signed a checkpoint, and parses it.
    pub(crate) fn open_checkpoint(&self, note: &str) -> Result<Checkpoint, NoteError> {
        let mut lines = self.open(note)?.lines();
        let mut parse = || {
            Some(Checkpoint {
                origin: lines.next()?.to_owned(),
                size: lines.next()?.parse().ok()?,
                root: STANDARD.decode(lines.next()?).ok()?.try_into().ok()?,
            })
        };
        parse().ok_or(NoteError::Malformed("the origin, size or root hash is missing"))
    }

    /// Verifies that this key signed a note, and returns its text. Other signatures, such as a witness's, are ignored.
    fn open<'a>(&self, note: &'a str) -> Result<&'a str, NoteError> {
        let gap = note.rfind("\n\n");
        let gap = gap.ok_or(NoteError::Malformed("the empty line before the signatures is missing"))?;
        let (text, signatures) = (&note[..=gap], &note[gap + 2..]);
        let mut is_signed = false;
        for line in signatures.lines() {
            let (name, bytes) = line
                .strip_prefix(SIGNATURE_PREFIX)
                .and_then(|parts| parts.split_once(' '))
                .and_then(|(name, bytes)| Some((name, STANDARD.decode(bytes).ok()?)))
                .ok_or(NoteError::Malformed(
                    "a signature line must consist of an em dash in UTF-8, a name and base64 data",
                ))?;
            if let Some(signature) = bytes.strip_prefix(&self.id()).filter(|_| name == self.name) {
                Signature::from_slice(signature)
                    .and_then(|signature| self.public.verify_strict(text.as_bytes(), &signature))
                    .map_err(|_| NoteError::BadSignature)?;
                is_signed = true;
            }
        }
        if is_signed { Ok(text) } else { Err(NoteError::AnotherSigner(self.to_string())) }
    }
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let public = STANDARD.encode([&[ED25519][..], self.public.as_bytes()].concat());
        write!(f, "{}+{}+{public}", self.name, hex::encode(self.id()))
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("is not a valid public key. Use the NAME+ID+KEY value that `onsale ctl audit checkpoint` prints")]
pub struct NotAKey;

impl FromStr for Key {
    type Err = NotAKey;

    fn from_str(text: &str) -> Result<Key, NotAKey> {
        let parse = || {
            let mut parts = text.splitn(3, '+');
            let name = parts.next()?.to_owned();
            let bytes = STANDARD.decode(parts.nth(1)?).ok()?;
            let public = VerifyingKey::try_from(bytes.get(1..)?).ok()?;
            Some(Key { name, public })
        };
        // The round trip checks the key ID and the signature type.
        parse().filter(|key| key.to_string() == text).ok_or(NotAKey)
    }
}

/// Restores a note to its signed form after an editor or email program has changed its spaces or line endings.
pub(crate) fn as_signed(saved: &str) -> String {
    saved.trim().lines().flat_map(|line| [line.trim(), "\n"]).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The example in the documentation of golang.org/x/mod/sumdb/note, the format's first implementation.
    #[test]
    fn signature_matches_go_implementation() {
        let secret = STANDARD.decode("AYEKFALVFGyNhPJEMzD1QIDr+Y7hfZx09iUvxdXHKDFz");
        let secret = secret.unwrap()[1..].try_into().unwrap();
        let signer = Signer::named("PeterNeumann".into(), &secret);
        let key = "PeterNeumann+c74f20a3+ARpc2QcUPDhMQegwxbzhKqiBfsVkmqq/LDE4izWy10TW";
        assert_eq!(signer.key.to_string(), key);
        let text = "If you think cryptography is the answer to your problem,\n\
            then you don't know what your problem is.\n";
        let signature = "x08go/ZJkuBS9UG/SffcvIAQxVBtiFupLLr8pAcElZInNIuGUgYN1FFYC2pZSNXgKvqfqdngotpRZb6KE6RyyBwJnAM=";
        let note = format!("{text}\n— PeterNeumann {signature}\n");
        assert_eq!(signer.sign(text), note);
        assert_eq!(key.parse::<Key>().unwrap().open(&note), Ok(text));
    }

    #[test]
    fn checkpoint_survives_reencoding_and_cosigning() {
        let (signer, witness) = (Signer::new(&[1; 32]), Signer::new(&[2; 32]));
        let note = signer.checkpoint(7, [9; 32]);
        let expected = signer.key.open_checkpoint(&note).unwrap();
        assert_eq!((expected.size, expected.root), (7, [9; 32]));
        let cosigned = witness.sign(signer.key.open(&note).unwrap());
        let utf16 = [0xfeff].into_iter().chain(note.encode_utf16());
        for saved in [
            format!("\u{feff}{}\r\n", note.replace('\n', "\r\n")).into_bytes(),
            note.trim_end().into(),
            utf16.flat_map(u16::to_le_bytes).collect(),
            format!("{note}{}", cosigned.lines().last().unwrap()).into_bytes(),
        ] {
            let saved = onsale_units::file::decode(&saved).unwrap();
            let reopened = signer.key.open_checkpoint(&as_signed(&saved));
            assert_eq!(reopened, Ok(expected.clone()));
        }
        let changed = signer.key.open_checkpoint(&note.replace("\n7\n", "\n8\n"));
        assert_eq!(changed, Err(NoteError::BadSignature));
        let unsigned = witness.key.open_checkpoint(&note);
        assert!(matches!(unsigned, Err(NoteError::AnotherSigner(_))));
    }
}
