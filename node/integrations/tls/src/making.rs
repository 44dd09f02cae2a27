//! Lays out the certificates of a cluster: the authorities stay in one folder with whoever runs it, and each node has a
//! folder of its own in there, to be copied to its machine.

use std::io;
use std::path::{Path, PathBuf};

use crate::authority::{Authority, DAYS, NotMade, Pair, Signs, Subject};
use crate::folder::{
    CALLERS, NODES, PEER_CERTIFICATE, PEER_KEY, SERVER_CERTIFICATE, SERVER_KEY, write,
};

const NODES_KEY: &str = "nodes.key";
const CALLERS_KEY: &str = "callers.key";
pub const CALLER_CERTIFICATE: &str = "caller.pem";
pub const CALLER_KEY: &str = "caller.key";

/// By what a node's server certificate is found on its own machine, whatever else it is called.
const THIS_MACHINE: [&str; 3] = ["localhost", "127.0.0.1", "::1"];

#[derive(Debug, thiserror::Error)]
pub enum Failed {
    #[error("{}: {source}", path.display())]
    File { path: PathBuf, source: io::Error },
    #[error("{}: {source}", path.display())]
    Certificate { path: PathBuf, source: NotMade },
    #[error("{} already contains a CA. Issue certificates from it with `onsale certs node`", .0.display())]
    There(PathBuf),
}

/// The folder in which the authorities of a cluster are.
pub struct Authorities {
    folder: PathBuf,
    nodes: Authority,
    callers: Authority,
}

impl Authorities {
    /// Makes new ones. Never in the place of others: all that these have signed would be worth nothing.
    pub fn make(folder: &Path, cluster: &str, now_s: u64) -> Result<Authorities, Failed> {
        if folder.join(NODES_KEY).exists() {
            return Err(Failed::There(folder.to_owned()));
        }
        std::fs::create_dir_all(folder).map_err(at(folder))?;
        let make = |signs, certificate: &str, key: &str| {
            let made = Authority::make(signs, cluster, now_s);
            let (authority, pair) = made.map_err(not_made(folder))?;
            put(folder, &pair, certificate, key)?;
            Ok(authority)
        };
        // The key that says that all is there comes last.
        let callers = make(Signs::Callers, CALLERS, CALLERS_KEY)?;
        let nodes = make(Signs::Nodes, NODES, NODES_KEY)?;
        Ok(Authorities {
            folder: folder.to_owned(),
            nodes,
            callers,
        })
    }

    pub fn read(folder: &Path) -> Result<Authorities, Failed> {
        let read = |certificate: &str, key: &str| {
            let text = |name: &str| {
                let path = folder.join(name);
                units::file::read_to_string(&path, units::file::SETTINGS_BYTES_MAX)
                    .map_err(at(&path))
            };
            let pair = Pair {
                certificate: text(certificate)?,
                key: text(key)?,
            };
            Authority::read(&pair).map_err(not_made(&folder.join(certificate)))
        };
        Ok(Authorities {
            nodes: read(NODES, NODES_KEY)?,
            callers: read(CALLERS, CALLERS_KEY)?,
            folder: folder.to_owned(),
        })
    }

    /// The folder of a node with new certificates. `hosts` are remembered for the next time.
    pub fn node(&self, id: u64, hosts: &[String], now_s: u64) -> Result<PathBuf, Failed> {
        let folder = self.folder.join(format!("node-{id}"));
        std::fs::create_dir_all(&folder).map_err(at(&folder))?;
        let hosts = self.hosts(&folder, hosts)?;
        for name in [NODES, CALLERS] {
            let path = self.folder.join(name);
            let text = units::file::read_to_string(&path, units::file::SETTINGS_BYTES_MAX)
                .map_err(at(&path))?;
            let path = folder.join(name);
            write(&path, &text).map_err(at(&path))?;
        }
        let issue = |subject| {
            self.nodes
                .issue(&subject, now_s, DAYS)
                .map_err(not_made(&folder))
        };
        let server = issue(Subject::Hosts(hosts))?;
        put(&folder, &server, SERVER_CERTIFICATE, SERVER_KEY)?;
        let peer = issue(Subject::Node(id))?;
        put(&folder, &peer, PEER_CERTIFICATE, PEER_KEY)?;
        Ok(folder)
    }

    /// The folder of who has an API key, with a certificate that is shown instead of it.
    pub fn caller(&self, key_id: &str, now_s: u64) -> Result<PathBuf, Failed> {
        let folder = self.folder.join(format!("key-{key_id}"));
        std::fs::create_dir_all(&folder).map_err(at(&folder))?;
        let subject = Subject::Key(key_id.to_owned());
        let pair = self.callers.issue(&subject, now_s, DAYS);
        put(
            &folder,
            &pair.map_err(not_made(&folder))?,
            CALLER_CERTIFICATE,
            CALLER_KEY,
        )?;
        Ok(folder)
    }

    /// Those that were named now, or when the node's last certificates were made; and this machine.
    fn hosts(&self, folder: &Path, named: &[String]) -> Result<Vec<String>, Failed> {
        let path = folder.join("hosts");
        let named = match named {
            [] => match units::file::read_to_string(&path, units::file::SETTINGS_BYTES_MAX) {
                Ok(text) => text.lines().map(str::to_owned).collect(),
                Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
                Err(error) => return Err(at(&path)(error)),
            },
            named => {
                let mut text = named.join("\n");
                text.push('\n');
                write(&path, &text).map_err(at(&path))?;
                named.to_vec()
            }
        };
        let others = THIS_MACHINE
            .iter()
            .filter(|host| !named.iter().any(|named| named == *host));
        let others: Vec<String> = others.map(|host| (*host).to_owned()).collect();
        Ok([named, others].concat())
    }
}

/// The key first: a node that looks in between finds an old certificate that does not fit, and waits.
fn put(folder: &Path, pair: &Pair, certificate: &str, key: &str) -> Result<(), Failed> {
    for (name, text) in [(key, &pair.key), (certificate, &pair.certificate)] {
        let path = folder.join(name);
        write(&path, text).map_err(at(&path))?;
    }
    Ok(())
}

fn at(path: &Path) -> impl Fn(io::Error) -> Failed {
    move |source| Failed::File {
        path: path.to_owned(),
        source,
    }
}

fn not_made(path: &Path) -> impl Fn(NotMade) -> Failed {
    move |source| Failed::Certificate {
        path: path.to_owned(),
        source,
    }
}
