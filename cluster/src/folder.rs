//! The name of a node's folder. A node's number is what its operator configured; the *life* is drawn
//! when the folder is made and lost with it. Votes and acknowledgements are given in the name of a
//! life, so a folder that was lost takes its promises with it, and one that is empty gives none in the
//! name of the old one.
//!
//! The name stands as text in the file `identity` beside the log, and its life once more beside the
//! snapshots. What a start finds is judged here before anybody is answered: half a folder is refused.

use std::fmt;
use std::io;

use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::bugs::{Bug, planted};
use crate::components::Components;
use crate::disk::Disk;
use crate::log;
use crate::types::NodeId;

const IDENTITY: &str = "identity";
const LIFE_OF_SNAPSHOTS: &str = "life";
const FORMAT: &str = "onsale folder 1";

/// A folder by its node's number and its life.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Name {
    pub(crate) node: NodeId,
    /// 0 in memberships that were written before folders had lives.
    pub(crate) life: u64,
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{:016x}", self.node, self.life)
    }
}

impl Name {
    pub(crate) fn read(text: &str) -> Option<Name> {
        let (node, life) = text.split_once('/')?;
        Some(Name {
            node: node.parse().ok()?,
            life: u64::from_str_radix(life, 16).ok()?,
        })
    }
}

/// The folder this process runs on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Folder {
    pub(crate) name: Name,
    /// Its log was begun by a version that gave folders no lives: memberships may name it by none.
    pub(crate) before_lives: bool,
    /// Counts the processes that ran on it, this one included.
    pub(crate) starts: u64,
    /// Drawn anew with each start.
    pub(crate) run: u64,
}

impl Folder {
    /// Whether a membership that lists this node with a life means this folder.
    pub(crate) fn is_meant_by(&self, life: u64) -> bool {
        life == self.name.life || (life == 0 && self.before_lives)
    }
}

/// Why a node does not start on what it found.
#[derive(Debug, thiserror::Error)]
pub enum BadFolder {
    #[error("disk error: {0}")]
    Io(#[from] io::Error),
    #[error(
        "this node's {gone} is missing, but its {left} still exists. If a volume is not \
         mounted, mount it and restart. If the data is lost, empty the whole data \
         directory, restart, and run `onsale ctl nodes replace {node}`"
    )]
    Half {
        gone: &'static str,
        left: &'static str,
        node: NodeId,
    },
    #[error(
        "the data directory belongs to node {found}, but node.id is {configured}. Correct \
         node.id or node.data_dir"
    )]
    OtherNode { found: NodeId, configured: NodeId },
    #[error(
        "the file `identity` in the log directory is damaged ({0}). Restore the file, or \
         empty the whole data directory and replace the node"
    )]
    Damaged(&'static str),
}

/// What lies in a folder before its log is opened, which makes a log where there is none.
pub(crate) struct Found {
    node: NodeId,
    identity: Option<Folder>,
    life_of_snapshots: Option<u64>,
}

impl Found {
    /// Looks at the folder of the node that is configured; changes nothing.
    pub(crate) async fn look(components: &Components, node: NodeId) -> Result<Found, BadFolder> {
        let logs = components.log_disk.list().await?;
        let snapshots = components.snapshot_disk.list().await?;
        let has_log = logs.iter().any(|name| log::is_part_of_log(name));
        let has_snapshots = snapshots.iter().any(|name| name.ends_with(".snap"));
        let identity = match read(&*components.log_disk, IDENTITY).await? {
            Some(text) => Some(parse(&text).map_err(BadFolder::Damaged)?),
            None => None,
        };
        let life = read(&*components.snapshot_disk, LIFE_OF_SNAPSHOTS).await?;
        if !has_log && (identity.is_some() || life.is_some() || has_snapshots) {
            let left = match identity.is_some() {
                true => "identity",
                false => "snapshot directory",
            };
            let gone = "log";
            return Err(BadFolder::Half { gone, left, node });
        }
        Ok(Found {
            node,
            identity,
            life_of_snapshots: life.and_then(|text| u64::from_str_radix(text.trim(), 16).ok()),
        })
    }

    /// Judges what was found once the log is open, and writes down that another process runs on it.
    /// `is_used`: the log knows of some group.
    pub(crate) async fn take(
        self,
        components: &Components,
        is_used: bool,
    ) -> Result<Folder, BadFolder> {
        let node = self.node;
        let drawn = |what: &[u8]| xxh3_64_with_seed(what, components.seed).max(1);
        let run = drawn(b"run");
        let folder = match self.identity {
            Some(known) => {
                let is_others = known.name.node != node;
                if is_used && is_others && !planted(Bug::OthersFolderTaken) {
                    return Err(BadFolder::OtherNode {
                        found: known.name.node,
                        configured: node,
                    });
                }
                let is_half = self.life_of_snapshots != Some(known.name.life);
                if is_used && is_half && !planted(Bug::HalfFolderTaken) {
                    let (gone, left) = ("snapshot directory", "log");
                    return Err(BadFolder::Half { gone, left, node });
                }
                let life = known.name.life;
                Folder {
                    name: Name { node, life },
                    starts: known.starts.saturating_add(1),
                    run,
                    ..known
                }
            }
            None => Folder {
                name: Name {
                    node,
                    life: drawn(b"life"),
                },
                before_lives: is_used,
                starts: 1,
                run,
            },
        };
        let life = folder.name.life;
        if self.life_of_snapshots != Some(life) {
            let text = format!("{life:016x}\n");
            write(&*components.snapshot_disk, LIFE_OF_SNAPSHOTS, &text).await?;
        }
        write(&*components.log_disk, IDENTITY, &print(&folder)).await?;
        Ok(folder)
    }
}

fn print(folder: &Folder) -> String {
    let Folder {
        name: Name { node, life },
        before_lives,
        starts,
        run: _,
    } = folder;
    let text = format!(
        "{FORMAT}\nnode {node}\nlife {life:016x}\nbefore_lives {before_lives}\nstarts {starts}\n"
    );
    let checksum = crc32fast::hash(text.as_bytes());
    format!("{text}checksum {checksum:08x}\n")
}

fn parse(text: &str) -> Result<Folder, &'static str> {
    let (said, checksum) = text.rsplit_once("checksum ").ok_or("it has no checksum")?;
    let checksum = u32::from_str_radix(checksum.trim(), 16)
        .map_err(|_| "its checksum is not a valid number")?;
    if checksum != crc32fast::hash(said.as_bytes()) {
        return Err("its checksum does not match");
    }
    let mut lines = said.lines();
    if lines.next() != Some(FORMAT) {
        return Err("this version does not support its format");
    }
    let mut value = |name: &str| {
        let line = lines.next()?.strip_prefix(name)?;
        line.strip_prefix(' ')
    };
    let node = value("node").and_then(|value| value.parse().ok());
    let life = value("life").and_then(|value| u64::from_str_radix(value, 16).ok());
    let before_lives = value("before_lives").and_then(|value| value.parse().ok());
    let starts = value("starts").and_then(|value| value.parse().ok());
    let (Some(node), Some(life), Some(before_lives), Some(starts)) =
        (node, life, before_lives, starts)
    else {
        return Err("a line is missing");
    };
    Ok(Folder {
        name: Name { node, life },
        before_lives,
        starts,
        run: 0,
    })
}

async fn read(disk: &dyn Disk, name: &str) -> io::Result<Option<String>> {
    let file = match disk.open(name).await {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        opened => opened?,
    };
    let bytes = file.read_at(0, 4_096).await?;
    Ok(Some(String::from_utf8_lossy(&bytes).into_owned()))
}

/// Puts a whole file in the place of the old one.
async fn write(disk: &dyn Disk, name: &str, text: &str) -> io::Result<()> {
    let temporary = format!("{name}.tmp");
    match disk.remove(&temporary).await {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let file = disk.create(&temporary).await?;
    file.write_at(0, text.as_bytes()).await?;
    file.sync().await?;
    disk.rename(&temporary, name).await?;
    disk.sync_dir().await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_identity_reads_back_and_a_changed_letter_is_noticed() {
        let folder = Folder {
            name: Name {
                node: 3,
                life: 0x41d0,
            },
            before_lives: true,
            starts: 7,
            run: 0,
        };
        let text = print(&folder);
        assert_eq!(parse(&text), Ok(folder));
        for at in 0..text.len() - 1 {
            let mut changed = text.clone().into_bytes();
            changed[at] ^= 1;
            let changed = String::from_utf8(changed).expect("still ASCII");
            assert!(parse(&changed).is_err(), "{changed}");
        }
    }

    #[test]
    fn a_name_reads_back() {
        let name = Name { node: 12, life: 9 };
        assert_eq!(Name::read(&name.to_string()), Some(name));
        assert_eq!(Name::read("3"), None);
    }
}
