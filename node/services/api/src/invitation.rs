//! Invitations deliver a new node's certificates to its machine.
//!
//! The certificates are encrypted with a secret that appears only in the invitation text. The cluster therefore stores
//! data that it cannot read, and a server that impersonates the cluster can neither read nor alter it.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::{Context as _, anyhow, bail};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use onsale_auth::secret::random;
use onsale_auth::trust;
use onsale_tls::provision::Authorities;
use onsale_units::file::{SETTINGS_BYTES_MAX, read_to_string};
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, Nonce, UnboundKey};
use sha2::{Digest as _, Sha256};

use crate::problem::Problem;

const PREFIX: &str = "ons1.";
const REQUEST_TIMEOUT: Duration = Duration::from_secs(20);

/// The contents of a node's certificate and key files, by file name.
type Files = BTreeMap<String, String>;

pub struct Invitation {
    pub id: String,
    /// The encrypted certificates in base64, which the cluster stores.
    pub sealed: String,
    /// What the operator enters on the new machine.
    pub text: String,
}

/// Issues a node's certificates.
pub fn make(ca_dir: &Path, node: u64, hosts: &[String]) -> anyhow::Result<Invitation> {
    let dir = Authorities::read(ca_dir)?.issue_node(node, hosts, now_s())?;
    let mut files = Files::new();
    for file in std::fs::read_dir(&dir)? {
        let file = file?;
        let name = file.file_name().to_string_lossy().into_owned();
        if name.ends_with(".pem") || name.ends_with(".key") {
            files.insert(name, read_to_string(file.path(), SETTINGS_BYTES_MAX)?);
        }
    }
    let (id, secret) = (hex::encode(random::<16>()?), hex::encode(random::<16>()?));
    let encrypted = encrypt(&id, &secret, serde_json::to_vec(&files)?)?;
    let text = format!("{PREFIX}{id}.{secret}");
    Ok(Invitation { id, sealed: STANDARD.encode(encrypted), text })
}

/// Downloads the files from the node at the URL `from`, and writes them to `dir`. Returns the number of files.
pub fn accept(invitation: &str, from: &str, dir: &Path) -> anyhow::Result<usize> {
    let parts = invitation.trim().strip_prefix(PREFIX).and_then(|text| text.split_once('.'));
    let (id, secret) = parts.context(
        "this is not a valid invitation: it must start with ons1. and have two more parts. Copy the whole text",
    )?;
    let options = onsale_outbound::Options {
        // The response is encrypted with the secret, and the CA certificate is only known once it has arrived.
        tls: Some(trust::insecure_skip_verify()),
        timeout: Some(REQUEST_TIMEOUT),
        ..Default::default()
    };
    let agent = onsale_outbound::agent(onsale_outbound::Destination::ClusterApi, options);
    let url = format!("{}/invitations/{id}", from.trim_end_matches('/'));
    let mut response = agent.post(&url).send_empty().with_context(|| format!("cannot reach {from}"))?;
    let body = response.body_mut().read_to_vec()?;
    if !response.status().is_success() {
        return match serde_json::from_slice::<Problem>(&body) {
            Ok(problem) => Err(problem.into()),
            Err(_) => bail!("{from} responded with status {}", response.status()),
        };
    }
    let files: Files = serde_json::from_slice(&decrypt(id, secret, body)?)?;
    std::fs::create_dir_all(dir).with_context(|| format!("{}", dir.display()))?;
    for (name, text) in &files {
        if name.contains(['/', '\\']) {
            bail!("the invitation contains an invalid file name: {name:?}");
        }
        let path = dir.join(name);
        onsale_tls::directory::write(&path, text).with_context(|| format!("{}", path.display()))?;
    }
    Ok(files.len())
}

/// Derives the key. Each key encrypts only one message, so a fixed nonce is safe.
fn key(secret: &str) -> anyhow::Result<LessSafeKey> {
    let key = UnboundKey::new(&AES_256_GCM, &Sha256::digest(secret.as_bytes()));
    key.map(LessSafeKey::new).map_err(|_| anyhow!("cannot derive a key from the invitation's secret"))
}

fn encrypt(id: &str, secret: &str, mut data: Vec<u8>) -> anyhow::Result<Vec<u8>> {
    let nonce = Nonce::assume_unique_for_key([0; 12]);
    let result = key(secret)?.seal_in_place_append_tag(nonce, Aad::from(id), &mut data);
    result.map_err(|_| anyhow!("cannot encrypt the certificates"))?;
    Ok(data)
}

fn decrypt(id: &str, secret: &str, mut encrypted: Vec<u8>) -> anyhow::Result<Vec<u8>> {
    let nonce = Nonce::assume_unique_for_key([0; 12]);
    let plaintext = key(secret)?.open_in_place(nonce, Aad::from(id), &mut encrypted);
    let plaintext = plaintext.map_err(|_| anyhow!("cannot decrypt the response: it does not match this invitation"))?;
    Ok(plaintext.to_vec())
}

pub fn now_s() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_secs())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decryption_needs_matching_id_and_secret() {
        let dir = tempfile::tempdir().unwrap();
        Authorities::make(dir.path(), "east", super::now_s()).unwrap();
        let Invitation { id, sealed: encrypted, text } = make(dir.path(), 4, &[]).unwrap();
        let encrypted = STANDARD.decode(encrypted).unwrap();
        let secret = text.rsplit('.').next().unwrap();
        let files: Files = serde_json::from_slice(&decrypt(&id, secret, encrypted.clone()).unwrap()).unwrap();
        let names: Vec<&str> = files.keys().map(String::as_str).collect();
        assert_eq!(names, ["callers.pem", "nodes.pem", "peer.key", "peer.pem", "server.key", "server.pem"]);
        assert!(decrypt(&id, "another", encrypted.clone()).is_err());
        assert!(decrypt("another", secret, encrypted).is_err());
    }
}
