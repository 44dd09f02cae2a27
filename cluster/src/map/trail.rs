//! The cluster's audit trail: changes of the map that people asked for, and seals of the events' trails. It only grows.
//!
//! It stands beside the map in the root machine, because the map is copied and hashed whole for each change.

use std::fmt;
use std::sync::Arc;

use bytes::Bytes;
use prost::Message as _;
use proto::log::v1::map_change::Change;
use proto::log::v1::{AuditRecord, AuditSnapshot, MapChange};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::MapRejection;
use crate::author;
use crate::level::Level;

/// Records of a piece. A copy of the trail shares its pieces.
const PIECE: usize = 512;

#[derive(Clone, Default)]
pub struct Trail {
    pieces: Vec<Arc<Vec<AuditRecord>>>,
    len: usize,
    /// Over all records.
    digest: u64,
    secret: Option<[u8; 32]>,
}

// A secret does not belong in a log.
impl fmt::Debug for Trail {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Trail of {} records", self.len)
    }
}

impl Trail {
    pub fn len(&self) -> usize {
        self.len
    }

    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Returns a record, counted from 0.
    pub fn get(&self, at: usize) -> Option<&AuditRecord> {
        self.pieces.get(at / PIECE)?.get(at % PIECE)
    }

    pub fn iter(&self) -> impl Iterator<Item = &AuditRecord> {
        self.pieces.iter().flat_map(|piece| piece.iter())
    }

    /// Returns the Ed25519 key that signs checkpoints, once one was made.
    pub fn secret(&self) -> Option<[u8; 32]> {
        self.secret
    }

    /// Appends what a change brings for the trail, after the map has decided it.
    pub fn apply(&mut self, change: MapChange, outcome: Result<(), MapRejection>) {
        let last = self.len.checked_sub(1).and_then(|last| self.get(last));
        let at_ms = change.at_ms.max(last.map_or(0, |last| last.at_ms));
        if let Some(mut record) = change.record {
            if outcome == Err(MapRejection::UnknownKey) {
                // The caller's text names no key, and may be a secret.
                record.subject = String::new();
            }
            let rejection = outcome
                .err()
                .map(|why| proto::cluster::v1::MapRejection::from(why) as i32);
            self.push(AuditRecord {
                at_ms,
                rejection: rejection.unwrap_or(0),
                ..record
            });
        }
        match change.change {
            Some(Change::ExtendTrail(extend)) => {
                for seal in extend.seals {
                    self.push(AuditRecord {
                        at_ms,
                        seal: Some(seal),
                        ..AuditRecord::default()
                    });
                }
            }
            Some(Change::PutAuditKey(put)) => {
                self.secret = self.secret.or(put.secret.as_ref().try_into().ok());
            }
            _ => {}
        }
    }

    fn push(&mut self, mut record: AuditRecord) {
        // A slice would keep the whole entry or snapshot in memory.
        record.byline = Bytes::copy_from_slice(&record.byline);
        if let Some(seal) = &mut record.seal {
            seal.root = Bytes::copy_from_slice(&seal.root);
        }
        self.digest = xxh3_64_with_seed(&record.encode_to_vec(), self.digest);
        match self.pieces.last_mut().filter(|last| last.len() < PIECE) {
            Some(last) => Arc::make_mut(last).push(record),
            None => self.pieces.push(Arc::new(vec![record])),
        }
        self.len += 1;
    }

    /// Mixes the trail into the map's digest. An empty one leaves it as the first release computes it.
    pub(super) fn digest(&self, of_map: u64) -> u64 {
        if self.is_empty() && self.secret.is_none() {
            return of_map;
        }
        xxh3_64_with_seed(&self.secret.unwrap_or_default(), of_map ^ self.digest)
    }

    /// Returns the root group's snapshot: the map's bytes, and the trail behind them.
    pub(crate) fn encode_behind(&self, map: Bytes) -> Bytes {
        let snapshot = AuditSnapshot {
            records: self.iter().cloned().collect(),
            secret: self.secret.map(Vec::from).unwrap_or_default().into(),
        };
        [&map[..], &snapshot.encode_to_vec()].concat().into()
    }

    /// Reads the trail out of the root group's snapshot.
    pub fn decode(snapshot: Bytes) -> Result<Trail, prost::DecodeError> {
        let AuditSnapshot { records, secret } = AuditSnapshot::decode(snapshot)?;
        let mut trail = Trail {
            secret: secret.as_ref().try_into().ok(),
            ..Trail::default()
        };
        records.into_iter().for_each(|record| trail.push(record));
        Ok(trail)
    }
}

/// Drafts the record of a change that the present task proposes, if it works for a person. Of the change itself only
/// its name and the id of what it changes are kept: the rest may be secret.
pub(crate) fn draft(change: &Change, reached: Level) -> Option<AuditRecord> {
    let (subject, sale_id) = match change {
        Change::ExtendTrail(extend) if !extend.seals.is_empty() => return None,
        Change::PutNode(put) => (format!("node {}", put.node_id), 0),
        Change::DescribeNode(node) if node.is_absent => {
            (format!("node {} is absent", node.node_id), 0)
        }
        Change::DescribeNode(node) => (format!("node {} is present", node.node_id), 0),
        Change::PutPartner(put) => (format!("partner {}", put.partner_id), 0),
        Change::PutKey(put) => (format!("key {}", put.key_id), 0),
        Change::ReplaceKey(replace) => (format!("key {}", replace.after.as_ref()?.key_id), 0),
        Change::PutIdentityProvider(put) => (format!("identity provider {:?}", put.issuer), 0),
        Change::RevokeKey(revoke) => (format!("key {}", revoke.key_id), 0),
        Change::PutPassKey(put) => (format!("pass key {}", put.key_id), 0),
        Change::PutTrust(put) => (format!("partner {}", put.partner_id), put.sale_id),
        Change::ReserveSale(reserve) => (String::new(), reserve.sale_id),
        Change::SetSaleState(set) => (String::new(), set.sale_id),
        Change::DescribeSale(describe) => (String::new(), describe.sale_id),
        Change::PutListing(put) => (String::new(), put.sale_id),
        Change::PutSeriesMember(put) => (format!("series {}", put.series_id), put.sale_id),
        Change::PutBrake(put) => (super::brake::subject(put), 0),
        Change::PutRelease(put) => (super::release::subject(put), 0),
        Change::AppendToTill(till) => (format!("till {}", till.id), 0),
        Change::PutHall(put) => (format!("hall {}", put.id), 0),
        Change::RemoveHall(remove) => (format!("hall {}", remove.id), 0),
        Change::PutUpload(put) => (format!("upload {}", put.id), 0),
        Change::RemoveUpload(remove) => (format!("upload {}", remove.id), 0),
        Change::PutMailServer(put) => (
            format!("mail server {:?} of {:?}", put.host, put.organiser),
            0,
        ),
        Change::PutPaymentAccount(put) => (
            format!("payment account {} of {:?}", put.name, put.organiser),
            0,
        ),
        Change::BindPaymentAccounts(bind) => (
            format!("payment accounts [{}]", bind.names.join(", ")),
            bind.sale_id,
        ),
        Change::SetTestMode(set) => (String::new(), set.sale_id),
        Change::PutProfile(put) => (format!("profile {:?}", put.organiser), 0),
        // The path of the call names it.
        _ => (String::new(), 0),
    };
    Some(AuditRecord {
        byline: author::byline(reached)?,
        change: match change {
            Change::ExtendTrail(_) => String::new(),
            // `name` would format the whole file.
            Change::PutUpload(_) => "put_upload".to_owned(),
            Change::PutHall(_) => "put_hall".to_owned(),
            _ => name(change),
        },
        subject,
        sale_id,
        ..AuditRecord::default()
    })
}

/// Returns `put_key` for `PutKey`. The name travels in the entry, so replicas need not agree on it.
fn name(change: &Change) -> String {
    let shown = format!("{change:?}");
    let mut name = String::new();
    for letter in shown.chars().take_while(char::is_ascii_alphanumeric) {
        if letter.is_ascii_uppercase() && !name.is_empty() {
            name.push('_');
        }
        name.push(letter.to_ascii_lowercase());
    }
    name
}

#[cfg(test)]
mod tests {
    use proto::log::v1::{Byline, PutAuditKey, RevokeKey};

    use super::*;
    use crate::author::Author;
    use crate::level;
    use crate::map::Map;

    fn key(byte: u8) -> MapChange {
        let secret = vec![byte; 32].into();
        MapChange {
            change: Some(Change::PutAuditKey(PutAuditKey { secret })),
            ..MapChange::default()
        }
    }

    #[tokio::test]
    async fn the_first_release_sees_nothing_of_it() {
        let (trail, map) = (Trail::default(), Map::default().encode());
        assert_eq!(
            (trail.digest(7), trail.encode_behind(map.clone())),
            (7, map)
        );
        let author = Author::new(&Byline::default());
        let revoke = Change::RevokeKey(RevokeKey::default());
        assert_eq!(draft(&revoke, author::LEVEL), None, "no person asks");
        let drafts = async { [level::FIRST, author::LEVEL].map(|level| draft(&revoke, level)) };
        let [early, later] = author::within(Some(author), drafts).await;
        assert_eq!(
            (early, &*later.expect("is drafted").change),
            (None, "revoke_key")
        );
    }

    #[test]
    fn a_snapshot_keeps_the_records_and_the_first_key() {
        let mut trail = Trail::default();
        for at_ms in (0..=PIECE as u64).rev() {
            let record = Some(AuditRecord::default());
            let change = MapChange {
                at_ms,
                record,
                ..key(at_ms as u8 | 1)
            };
            trail.apply(change, Err(MapRejection::UnknownKey));
        }
        let last = trail.get(PIECE).expect("is there");
        assert_eq!((last.at_ms, last.rejection), (PIECE as u64, 11));
        let snapshot = trail.encode_behind(Map::default().encode());
        assert_eq!(
            Map::decode(snapshot.clone()).expect("is read"),
            Map::default()
        );
        let read = Trail::decode(snapshot).expect("is read");
        assert!(read.iter().eq(trail.iter()));
        assert_eq!(
            (read.secret(), read.digest(7)),
            (Some([1; 32]), trail.digest(7))
        );
    }
}
