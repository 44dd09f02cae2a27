//! Writes a cluster's certificates to disk. The CAs are in one directory, which stays with the operator. Each node gets
//! a subdirectory, to be copied to its machine.

use std::io;
use std::path::{Path, PathBuf};

use crate::authority::{Authority, CaKind, IssueError, PemPair, Subject, VALIDITY_DAYS};
use crate::directory::{
    CALLER_CA_FILE, NODE_CA_FILE, PEER_CERTIFICATE, PEER_KEY, SERVER_CERTIFICATE, SERVER_KEY, write,
};

const NODES_KEY: &str = "nodes.key";
const CALLERS_KEY: &str = "callers.key";
pub const CALLER_CERTIFICATE: &str = "caller.pem";
pub const CALLER_KEY: &str = "caller.key";

/// Host names that every server certificate includes, so that a node can be called from its own machine.
const LOOPBACK_HOSTS: [&str; 3] = ["localhost", "127.0.0.1", "::1"];

#[derive(Debug, thiserror::Error)]
pub enum Failed {
    #[error("{}: {source}", path.display())]
    File { path: PathBuf, source: io::Error },
    #[error("{}: {source}", path.display())]
    Certificate { path: PathBuf, source: IssueError },
    #[error("{} already contains a CA. Issue certificates from it with `onsale certs node`", .0.display())]
    CaExists(PathBuf),
}

/// A cluster's two CAs and their directory.
pub struct Authorities {
    dir: PathBuf,
    nodes: Authority,
    callers: Authority,
}

impl Authorities {
    /// Creates new CAs. It never overwrites existing ones, which would invalidate every certificate they issued.
    pub fn make(dir: &Path, cluster: &str, now_s: u64) -> Result<Authorities, Failed> {
        if dir.join(NODES_KEY).exists() {
            return Err(Failed::CaExists(dir.to_owned()));
        }
        std::fs::create_dir_all(dir).map_err(io_error(dir))?;
        let make = |kind, certificate: &str, key: &str| {
            let (authority, pair) = Authority::make(kind, cluster, now_s).map_err(issue_error(dir))?;
            write_pair(dir, &pair, certificate, key)?;
            Ok(authority)
        };
        // The nodes' key is written last, because its presence marks the directory as complete.
        let callers = make(CaKind::Callers, CALLER_CA_FILE, CALLERS_KEY)?;
        let nodes = make(CaKind::Nodes, NODE_CA_FILE, NODES_KEY)?;
        Ok(Authorities { dir: dir.to_owned(), nodes, callers })
    }

    pub fn read(dir: &Path) -> Result<Authorities, Failed> {
        let read = |certificate: &str, key: &str| {
            let text = |name: &str| read_text(&dir.join(name));
            let pair = PemPair { certificate: text(certificate)?, key: text(key)? };
            Authority::read(&pair).map_err(issue_error(&dir.join(certificate)))
        };
        Ok(Authorities {
            nodes: read(NODE_CA_FILE, NODES_KEY)?,
            callers: read(CALLER_CA_FILE, CALLERS_KEY)?,
            dir: dir.to_owned(),
        })
    }

    /// Issues a node's certificates and returns its directory. `hosts` is saved for the next renewal.
    pub fn issue_node(&self, id: u64, hosts: &[String], now_s: u64) -> Result<PathBuf, Failed> {
        let dir = self.dir.join(format!("node-{id}"));
        std::fs::create_dir_all(&dir).map_err(io_error(&dir))?;
        let hosts = self.hosts(&dir, hosts)?;
        for name in [NODE_CA_FILE, CALLER_CA_FILE] {
            let path = dir.join(name);
            write(&path, &read_text(&self.dir.join(name))?).map_err(io_error(&path))?;
        }
        let issue = |subject| self.nodes.issue(&subject, now_s, VALIDITY_DAYS).map_err(issue_error(&dir));
        write_pair(&dir, &issue(Subject::Hosts(hosts))?, SERVER_CERTIFICATE, SERVER_KEY)?;
        write_pair(&dir, &issue(Subject::Node(id))?, PEER_CERTIFICATE, PEER_KEY)?;
        Ok(dir)
    }

    /// Issues a client certificate that can replace an API key, and returns its directory.
    pub fn issue_caller(&self, key_id: &str, now_s: u64) -> Result<PathBuf, Failed> {
        let dir = self.dir.join(format!("key-{key_id}"));
        std::fs::create_dir_all(&dir).map_err(io_error(&dir))?;
        let subject = Subject::Key(key_id.to_owned());
        let pair = self.callers.issue(&subject, now_s, VALIDITY_DAYS).map_err(issue_error(&dir))?;
        write_pair(&dir, &pair, CALLER_CERTIFICATE, CALLER_KEY)?;
        Ok(dir)
    }

    /// Returns the given hosts, or the saved ones if none are given, followed by the loopback names.
    fn hosts(&self, dir: &Path, hosts: &[String]) -> Result<Vec<String>, Failed> {
        let path = dir.join("hosts");
        let mut hosts: Vec<String> = match hosts {
            [] => match onsale_units::file::read_to_string(&path, onsale_units::file::SETTINGS_BYTES_MAX) {
                Ok(text) => text.lines().map(str::to_owned).collect(),
                Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
                Err(error) => return Err(io_error(&path)(error)),
            },
            hosts => {
                write(&path, &(hosts.join("\n") + "\n")).map_err(io_error(&path))?;
                hosts.to_vec()
            }
        };
        for host in LOOPBACK_HOSTS {
            if !hosts.iter().any(|it| it == host) {
                hosts.push(host.to_owned());
            }
        }
        Ok(hosts)
    }
}

/// Writes the key, then the certificate. A node that reloads in between sees a mismatch, and keeps its old pair.
fn write_pair(dir: &Path, pair: &PemPair, certificate: &str, key: &str) -> Result<(), Failed> {
    for (name, text) in [(key, &pair.key), (certificate, &pair.certificate)] {
        let path = dir.join(name);
        write(&path, text).map_err(io_error(&path))?;
    }
    Ok(())
}

fn read_text(path: &Path) -> Result<String, Failed> {
    onsale_units::file::read_to_string(path, onsale_units::file::SETTINGS_BYTES_MAX).map_err(io_error(path))
}

fn io_error(path: &Path) -> impl Fn(io::Error) -> Failed {
    move |source| Failed::File { path: path.to_owned(), source }
}

fn issue_error(path: &Path) -> impl Fn(IssueError) -> Failed {
    move |source| Failed::Certificate { path: path.to_owned(), source }
}
