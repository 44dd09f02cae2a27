//! Fuzzes snapshot files, and then restores the sales in them. Checksums are optionally repaired, so that mutations
//! reach the code after the integrity check.

use std::ops::Range;

use onsale_cluster::intake;
use onsale_log::v1 as log;
use prost::Message;
use xxhash_rust::xxh3::xxh3_64;

use super::reader::Reader;
use super::{sale_snapshot, samples};

/// The length of the fixed header in `onsale_cluster::snapshot::format`.
const HEADER: usize = 46;
// Byte ranges of the header's fields.
const META_LEN: Range<usize> = 14..18;
const COMPRESSED_LEN: Range<usize> = 18..26;
const STATE_HASH: Range<usize> = 34..42;
const CHECKSUM: Range<usize> = 42..HEADER;
const GROUP: u32 = 3;
/// No fuzz input decompresses to this size. Memory must be allocated for actual data, not for a claimed length.
const STATE_MAX: usize = 64 << 20;

/// If the lowest bit of the first byte is set, the checksums are repaired. The rest of the input is the file.
pub fn run(data: &[u8]) {
    let mut reader = Reader::new(data);
    let repair = reader.u8() & 1 == 1;
    let mut file = reader.rest().to_vec();
    if repair {
        repair_checksums(&mut file);
    }
    let Ok((state, encoded)) = intake::snapshot_file(GROUP, &file) else {
        return;
    };
    assert!(state.len() <= STATE_MAX);
    let (decoded, _) = intake::snapshot_file(GROUP, &encoded).expect("our own file");
    assert_eq!(decoded, state);
    if let Ok(snapshot) = log::GroupSnapshot::decode(&state[..]) {
        for contents in snapshot.sales.into_iter().filter_map(|sale| sale.contents) {
            sale_snapshot::restore_and_apply(contents, &[]);
        }
    }
}

/// Repairs both checksums. Lengths in the header are clamped to the size of the file.
fn repair_checksums(file: &mut [u8]) {
    let Some(header) = file.first_chunk::<HEADER>() else {
        return;
    };
    let number = |field: Range<usize>| {
        let mut bytes = [0; 8];
        bytes[..field.len()].copy_from_slice(&header[field.start..field.end]);
        usize::try_from(u64::from_le_bytes(bytes)).unwrap_or(usize::MAX)
    };
    let meta_end = HEADER.saturating_add(number(META_LEN)).min(file.len());
    let end = (meta_end.saturating_add(number(COMPRESSED_LEN))).min(file.len());
    let hash = xxh3_64(&file[meta_end..end]);
    file[STATE_HASH].copy_from_slice(&hash.to_le_bytes());
    let mut checksum = crc32fast::Hasher::new();
    checksum.update(&file[..CHECKSUM.start]);
    checksum.update(&file[HEADER..meta_end]);
    file[CHECKSUM].copy_from_slice(&checksum.finalize().to_le_bytes());
}

/// Builds a snapshot file. This is an independent implementation of the documented format.
fn build_file(state: &[u8], state_len: u64) -> Vec<u8> {
    let compressed = zstd::bulk::compress(state, 1).unwrap_or_default();
    let meta = onsale_log::peer::v1::SnapshotHeader {
        last_log_id: Some(onsale_log::peer::v1::LogId { term: 2, index: 9 }),
        membership: Some(onsale_log::peer::v1::Membership {
            log_id: None,
            configs: vec![onsale_log::peer::v1::VoterSet { node_ids: vec![1] }],
            members: vec![onsale_log::peer::v1::Member { node_id: 1, peer_address: "a:1".to_owned(), incarnation: 7 }],
        }),
        ..Default::default()
    }
    .encode_to_vec();
    let mut file = b"ONSALESN".to_vec();
    file.extend(1_u16.to_le_bytes()); // The format's version.
    file.extend(GROUP.to_le_bytes());
    file.extend((meta.len() as u32).to_le_bytes());
    file.extend((compressed.len() as u64).to_le_bytes());
    file.extend(state_len.to_le_bytes());
    file.extend([0; 12]); // The hash and checksum, which are filled in below.
    file.extend(meta);
    file.extend(compressed);
    repair_checksums(&mut file);
    file
}

pub fn corpus() -> Vec<Vec<u8>> {
    let sale = samples::sale_with_orders();
    let contents = onsale_actors::codec::snapshot::to_proto(&sale.export());
    let state = log::GroupSnapshot {
        retired: Vec::new(),
        erased_index: 0,
        moved: Vec::new(),
        arrivals: Vec::new(),
        sales: vec![log::SaleSnapshot {
            sale_id: 9,
            applied_index: 12,
            feed_marks: Vec::new(),
            layout: vec![1, 2, 3].into(),
            contents: Some(contents),
            frozen: Some(log::FrozenSale {
                log_index: 12,
                command: 1,
                why: "a panic".to_owned(),
                journal: vec![log::JournalEntry { at_ms: samples::START_MS, records: samples::records().into() }],
            }),
            chapters: Vec::new(),
        }],
        log_level: None,
    }
    .encode_to_vec();
    let input = |flags: u8, file: Vec<u8>| [vec![flags], file].concat();
    let valid = build_file(&state, state.len() as u64);
    vec![input(0, valid.clone()), input(1, valid), input(1, build_file(&[], 0)), input(1, oversized_file())]
}

/// Returns a file that is valid, except that both its header and its zstd frame claim an enormous size.
fn oversized_file() -> Vec<u8> {
    const CLAIMED: u64 = 1 << 62;
    let mut file = build_file(&[], CLAIMED);
    let meta_len = u32::from_le_bytes([file[14], file[15], file[16], file[17]]) as usize;
    file.truncate(HEADER + meta_len);
    // RFC 8878: magic; descriptor with an 8-byte content size; window; that size; a last empty block.
    let mut frame = vec![0x28, 0xb5, 0x2f, 0xfd, 0xc0, 0x00];
    frame.extend(CLAIMED.to_le_bytes());
    frame.extend([0x01, 0x00, 0x00]);
    file[COMPRESSED_LEN].copy_from_slice(&(frame.len() as u64).to_le_bytes());
    file.extend(frame);
    repair_checksums(&mut file);
    file
}
