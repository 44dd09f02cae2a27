//! Invitations carry a node's certificates to its machine. They are sealed with a secret that stands in the invitation's
//! text alone: the cluster keeps what it cannot read, and whoever answers in its place can neither read nor change it.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::{Context as _, anyhow, bail};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use onsale_auth::secret::random;
use onsale_auth::trust;
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, Nonce, UnboundKey};
use sha2::{Digest as _, Sha256};
use tls::making::Authorities;

use crate::problem::Problem;

const PREFIX: &str = "ons1.";
const CALL_LIMIT: Duration = Duration::from_secs(20);

/// The files of a node's folder by name.
type Files = BTreeMap<String, String>;

/// Makes a node's certificates; returns the invitation's id, what the cluster keeps, and the text for the new machine.
pub fn make(
    authorities: &Path,
    node: u64,
    hosts: &[String],
) -> anyhow::Result<(String, String, String)> {
    let folder = Authorities::read(authorities)?.node(node, hosts, now_s())?;
    let mut files = Files::new();
    for file in std::fs::read_dir(&folder)? {
        let file = file?;
        let name = file.file_name().to_string_lossy().into_owned();
        if name.ends_with(".pem") || name.ends_with(".key") {
            files.insert(
                name,
                units::file::read_to_string(file.path(), units::file::SETTINGS_BYTES_MAX)?,
            );
        }
    }
    let (id, secret) = (hex::encode(random::<16>()?), hex::encode(random::<16>()?));
    let sealed = seal(&id, &secret, serde_json::to_vec(&files)?)?;
    let text = format!("{PREFIX}{id}.{secret}");
    Ok((id, STANDARD.encode(sealed), text))
}

/// Takes the files from the cluster into a folder; returns how many.
pub fn accept(invitation: &str, from: &str, folder: &Path) -> anyhow::Result<usize> {
    let text = invitation.trim();
    let parts = text
        .strip_prefix(PREFIX)
        .and_then(|text| text.split_once('.'));
    let (id, secret) = parts.context(
        "this is not a valid invitation: it must start with ons1. and have two more parts. \
             Copy the whole text",
    )?;
    let options = outbound::Options {
        // The response is encrypted with the secret, and the CA certificate is only known once it has arrived.
        tls: Some(trust::anybody()),
        timeout: Some(CALL_LIMIT),
        ..Default::default()
    };
    let agent = outbound::agent(outbound::Destination::ClusterApi, options);
    let url = format!("{}/invitations/{id}", from.trim_end_matches('/'));
    let mut answer = agent
        .post(&url)
        .send_empty()
        .with_context(|| format!("cannot reach {from}"))?;
    let body = answer.body_mut().read_to_vec()?;
    if !answer.status().is_success() {
        return match serde_json::from_slice::<Problem>(&body) {
            Ok(problem) => Err(problem.into()),
            Err(_) => bail!("{from} responded with status {}", answer.status()),
        };
    }
    let files: Files = serde_json::from_slice(&open(id, secret, body)?)?;
    std::fs::create_dir_all(folder).with_context(|| format!("{}", folder.display()))?;
    for (name, text) in &files {
        if name.contains(['/', '\\']) {
            bail!("the invitation contains an invalid file name: {name:?}");
        }
        let path = folder.join(name);
        tls::folder::write(&path, text).with_context(|| format!("{}", path.display()))?;
    }
    Ok(files.len())
}

/// One message for each key: the nonce may be the same.
fn key(secret: &str) -> anyhow::Result<LessSafeKey> {
    let key = UnboundKey::new(&AES_256_GCM, &Sha256::digest(secret.as_bytes()));
    key.map(LessSafeKey::new)
        .map_err(|_| anyhow!("cannot derive a key from the invitation's secret"))
}

fn seal(id: &str, secret: &str, mut text: Vec<u8>) -> anyhow::Result<Vec<u8>> {
    let nonce = Nonce::assume_unique_for_key([0; 12]);
    let sealed = key(secret)?.seal_in_place_append_tag(nonce, Aad::from(id), &mut text);
    sealed.map_err(|_| anyhow!("cannot encrypt the certificates"))?;
    Ok(text)
}

fn open(id: &str, secret: &str, mut sealed: Vec<u8>) -> anyhow::Result<Vec<u8>> {
    let nonce = Nonce::assume_unique_for_key([0; 12]);
    let opened = key(secret)?.open_in_place(nonce, Aad::from(id), &mut sealed);
    let opened = opened
        .map_err(|_| anyhow!("cannot decrypt the response: it does not match this invitation"))?;
    Ok(opened.to_vec())
}

pub fn now_s() -> u64 {
    SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .map_or(0, |since| since.as_secs())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_invitation_itself_opens_what_the_cluster_keeps() {
        let folder = tempfile::tempdir().unwrap();
        Authorities::make(folder.path(), "east", super::now_s()).unwrap();
        let (id, sealed, text) = make(folder.path(), 4, &[]).unwrap();
        let sealed = STANDARD.decode(sealed).unwrap();
        let secret = text.rsplit('.').next().unwrap();
        let files: Files =
            serde_json::from_slice(&open(&id, secret, sealed.clone()).unwrap()).unwrap();
        let names: Vec<&str> = files.keys().map(String::as_str).collect();
        assert_eq!(
            names,
            [
                "callers.pem",
                "nodes.pem",
                "peer.key",
                "peer.pem",
                "server.key",
                "server.pem"
            ]
        );
        assert!(open(&id, "another", sealed.clone()).is_err());
        assert!(open("another", secret, sealed).is_err());
    }
}
