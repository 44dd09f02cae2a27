//! The root group's append-only audit log. It records the map changes that people requested, and the Merkle tree heads
//! of the events' own audit logs.
//!
//! It is stored beside the map rather than in it, because the map is copied and hashed as a whole.

use std::fmt;
use std::sync::Arc;

use bytes::Bytes;
use onsale_log::v1::map_change::Change;
use onsale_log::v1::{AuditRecord, AuditSnapshot, MapChange};
use prost::Message as _;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::MapRejection;

/// The number of records in a chunk. Clones of the log share their chunks.
const CHUNK: usize = 512;

#[derive(Clone, Default)]
pub struct RootAuditLog {
    chunks: Vec<Arc<Vec<AuditRecord>>>,
    len: usize,
    /// A running hash of all records.
    digest: u64,
    secret: Option<[u8; 32]>,
}

// The secret must not appear in logs.
impl fmt::Debug for RootAuditLog {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "audit log of {} records", self.len)
    }
}

impl RootAuditLog {
    pub fn len(&self) -> usize {
        self.len
    }

    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    pub fn get(&self, index: usize) -> Option<&AuditRecord> {
        self.chunks.get(index / CHUNK)?.get(index % CHUNK)
    }

    pub fn iter(&self) -> impl Iterator<Item = &AuditRecord> {
        self.chunks.iter().flat_map(|chunk| chunk.iter())
    }

    /// Returns the Ed25519 key that signs checkpoints, if it has been created.
    pub fn secret(&self) -> Option<[u8; 32]> {
        self.secret
    }

    /// Appends the audit data of a change that the map has accepted or rejected.
    pub fn apply(&mut self, change: MapChange, outcome: Result<(), MapRejection>) {
        // Timestamps never decrease, even if the proposers' clocks differ.
        let last = self.len.checked_sub(1).and_then(|last| self.get(last));
        let at_ms = change.at_ms.max(last.map_or(0, |last| last.at_ms));
        if let Some(mut record) = change.record {
            if outcome == Err(MapRejection::UnknownKey) {
                // The caller's text names no key, and may be a secret.
                record.subject = String::new();
            }
            let rejection = outcome.err().map(|reason| onsale_log::peer::v1::MapRejection::from(reason) as i32);
            self.push(AuditRecord { at_ms, rejection: rejection.unwrap_or(0), ..record });
        }
        match change.change {
            Some(Change::ExtendTrail(extend)) => {
                for head in extend.tree_heads {
                    self.push(AuditRecord { at_ms, tree_head: Some(head), ..AuditRecord::default() });
                }
            }
            Some(Change::PutAuditKey(put)) => {
                // The first key is permanent, so that earlier signatures stay verifiable.
                self.secret = self.secret.or(put.secret.as_ref().try_into().ok());
            }
            _ => {}
        }
    }

    fn push(&mut self, mut record: AuditRecord) {
        // A slice would keep the whole entry or snapshot in memory.
        record.principal = Bytes::copy_from_slice(&record.principal);
        if let Some(head) = &mut record.tree_head {
            head.root = Bytes::copy_from_slice(&head.root);
        }
        self.digest = xxh3_64_with_seed(&record.encode_to_vec(), self.digest);
        match self.chunks.last_mut().filter(|last| last.len() < CHUNK) {
            Some(last) => Arc::make_mut(last).push(record),
            None => self.chunks.push(Arc::new(vec![record])),
        }
        self.len += 1;
    }

    /// Mixes the log into the map's digest. An empty log leaves it unchanged, to match the first release.
    pub fn digest(&self, map_digest: u64) -> u64 {
        if self.is_empty() && self.secret.is_none() {
            return map_digest;
        }
        xxh3_64_with_seed(&self.secret.unwrap_or_default(), map_digest ^ self.digest)
    }

    /// Returns the root group's snapshot: the encoded map, followed by the audit log. Concatenated protobuf messages
    /// parse as one, so each decoder reads the whole snapshot and skips the other's fields.
    pub fn encode_after(&self, map: Bytes) -> Bytes {
        let snapshot = AuditSnapshot {
            records: self.iter().cloned().collect(),
            secret: self.secret.map(Vec::from).unwrap_or_default().into(),
        };
        [&map[..], &snapshot.encode_to_vec()].concat().into()
    }

    pub fn decode(snapshot: Bytes) -> Result<RootAuditLog, prost::DecodeError> {
        let AuditSnapshot { records, secret } = AuditSnapshot::decode(snapshot)?;
        Ok(RootAuditLog::from_records(secret.as_ref().try_into().ok(), records))
    }

    pub fn from_records(secret: Option<[u8; 32]>, records: Vec<AuditRecord>) -> RootAuditLog {
        let mut log = RootAuditLog { secret, ..RootAuditLog::default() };
        records.into_iter().for_each(|record| log.push(record));
        log
    }
}

/// Drafts the audit record for a change. It includes only the change's name and the ID of its subject, because the rest
/// may be secret. `principal` returns the encoded author, if there is one. It is called only if the change takes a
/// record.
pub fn draft_audit_record(change: &Change, principal: impl FnOnce() -> Option<Bytes>) -> Option<AuditRecord> {
    // A sale ID of 0 means none. `ExtendTrail` appends tree heads, which are records themselves.
    let (subject, sale_id) = match change {
        Change::ExtendTrail(extend) if !extend.tree_heads.is_empty() => return None,
        Change::PutNode(put) => (format!("node {}", put.node_id), 0),
        Change::DescribeNode(node) if node.is_absent => (format!("node {} is absent", node.node_id), 0),
        Change::DescribeNode(node) => (format!("node {} is present", node.node_id), 0),
        Change::SetReplicas(count) => (format!("{count} replicas"), 0),
        Change::PutPartner(put) => (format!("partner {}", put.partner_id), 0),
        Change::PutKey(put) => (format!("key {}", put.key_id), 0),
        Change::ReplaceKey(replace) => (format!("key {}", replace.after.as_ref()?.key_id), 0),
        Change::PutIdentityProvider(put) => (format!("identity provider {:?}", put.issuer), 0),
        Change::ChangeSellers(change) => (super::sellers::describe(change)?, 0),
        Change::RequireSecondFactor(put) => {
            let rule = if put.is_required { "required" } else { "optional" };
            (format!("second factor {rule} for {:?}", put.organiser), 0)
        }
        Change::DropKeptDefault(default) => {
            (super::KeptDefault::try_from(*default).unwrap_or_default().as_str_name().to_lowercase(), 0)
        }
        Change::RevokeKey(revoke) => (format!("key {}", revoke.key_id), 0),
        Change::PutPassKey(put) => (format!("pass key {}", put.key_id), 0),
        Change::PutTrust(put) => (format!("partner {}", put.partner_id), put.sale_id),
        Change::ReserveSale(reserve) => (String::new(), reserve.sale_id),
        Change::SetSaleState(set) => (String::new(), set.sale_id),
        Change::DescribeSale(describe) => (String::new(), describe.sale_id),
        Change::PutListing(put) => (String::new(), put.sale_id),
        Change::PutSeriesMember(put) => (format!("series {}", put.series_id), put.sale_id),
        Change::PutBrake(put) => (super::overrides::audit_subject(put), 0),
        Change::PutRelease(put) => (super::feature_flag::audit_subject(put), 0),
        Change::AppendToTill(till) => (format!("till {}", till.id), 0),
        Change::SetIbanHolder(set) => {
            let holder = if set.is_platform { "the platform" } else { "its organiser" };
            (format!("IBAN {} is held by {holder}", set.iban), 0)
        }
        Change::PutComparison(put) => (format!("comparison of payment account {}", put.account), 0),
        Change::PutBackup(put) => (format!("backup {:?}", put.location), 0),
        Change::PutRolloutLock(put) if put.until_ms > put.at_ms => (format!("rollout {} has the lock", put.id), 0),
        Change::PutRolloutLock(put) => (format!("rollout {} has ended", put.id), 0),
        Change::PutRecovery(put) => (put.step().as_str_name().to_lowercase(), 0),
        Change::SaveRecoveryFile(_) => ("recovery file".to_owned(), 0),
        Change::ClearSales(clearance) => {
            let clearance = onsale_log::v1::SalesClearance::try_from(*clearance).unwrap_or_default();
            (clearance.as_str_name().to_lowercase(), 0)
        }
        Change::PutHall(put) => (format!("hall {}", put.id), 0),
        Change::RemoveHall(remove) => (format!("hall {}", remove.id), 0),
        Change::PutUpload(put) => (format!("upload {}", put.id), 0),
        Change::RemoveUpload(remove) => (format!("upload {}", remove.id), 0),
        Change::PutMailServer(put) => (format!("mail server {:?} of {:?}", put.host, put.organiser), 0),
        Change::PutPaymentAccount(put) => (format!("payment account {} of {:?}", put.name, put.organiser), 0),
        Change::BindPaymentAccounts(bind) => (format!("payment accounts [{}]", bind.names.join(", ")), bind.sale_id),
        Change::ScheduleSale(schedule) => (String::new(), schedule.sale_id),
        Change::SetTestMode(set) => (String::new(), set.sale_id),
        Change::SetSaleKind(set) => (String::new(), set.sale_id),
        Change::RemoveWebhook(id) => (format!("webhook {id}"), 0),
        Change::PutRehearsal(put) => (String::new(), put.sale_id),
        Change::OfferLanguages(offer) => (format!("profile {:?}", offer.organiser), 0),
        Change::PutProfile(put) => (format!("profile {:?}", put.organiser), 0),
        // The request's path already names the subject.
        _ => (String::new(), 0),
    };
    Some(AuditRecord {
        principal: principal()?,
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
    let debug = format!("{change:?}");
    let mut name = String::new();
    for letter in debug.chars().take_while(char::is_ascii_alphanumeric) {
        if letter.is_ascii_uppercase() && !name.is_empty() {
            name.push('_');
        }
        name.push(letter.to_ascii_lowercase());
    }
    name
}

#[cfg(test)]
mod tests {
    use onsale_log::v1::PutAuditKey;

    use super::*;
    use crate::Map;

    fn key(byte: u8) -> MapChange {
        let secret = vec![byte; 32].into();
        MapChange { change: Some(Change::PutAuditKey(PutAuditKey { secret })), ..MapChange::default() }
    }

    #[test]
    fn empty_audit_log_is_invisible() {
        let (log, map) = (RootAuditLog::default(), Map::default().encode());
        assert_eq!(log.digest(7), 7);
        assert_eq!(log.encode_after(map.clone()), map);
    }

    #[test]
    fn snapshot_keeps_the_records_and_the_first_key() {
        let mut log = RootAuditLog::default();
        // Overflow one chunk, with a clock that runs backwards and varying keys. The first is `512 as u8 | 1`, or 1.
        for at_ms in (0..=CHUNK as u64).rev() {
            let record = Some(AuditRecord::default());
            let change = MapChange { at_ms, record, ..key(at_ms as u8 | 1) };
            log.apply(change, Err(MapRejection::UnknownKey));
        }
        let last = log.get(CHUNK).unwrap();
        // The time stays at its maximum, and 11 is the wire number of `UnknownKey`.
        assert_eq!((last.at_ms, last.rejection), (CHUNK as u64, 11));
        let snapshot = log.encode_after(Map::default().encode());
        assert_eq!(Map::decode(snapshot.clone()).unwrap(), Map::default());
        let decoded = RootAuditLog::decode(snapshot).unwrap();
        assert!(decoded.iter().eq(log.iter()));
        assert_eq!(decoded.secret(), Some([1; 32]));
        assert_eq!(decoded.digest(7), log.digest(7));
    }
}
