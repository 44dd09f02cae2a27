//! Log entries that consist of commands, written and read without the generated types.
//!
//! An entry has one *part* for each sale's batch. With many active events, most parts have one or two commands, so
//! their framing is a large share of the work. The bytes are exactly those of `onsale.log.v1.Entry`.

use bytes::Bytes;
use prost::encoding::{decode_varint, encode_varint, encoded_len_varint};

/// An `onsale.log.v1.Part` whose body is `Commands`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct CommandsPart<'a> {
    pub sale_id: u64,
    pub at_ms: u64,
    pub proposer: u64,
    pub proposal: u64,
    pub count: u32,
    pub records: &'a [u8],
}

// Protobuf keys: the field number, then three bits of wire type, which is 0 for a varint and 2 for nested bytes.
const PARTS: u8 = 1 << 3 | 2;
const SALE_ID: u8 = 1 << 3;
const AT_MS: u8 = 2 << 3;
const PROPOSER: u8 = 3 << 3;
const PROPOSAL: u8 = 4 << 3;
const COMMANDS: u8 = 5 << 3 | 2;
const COUNT: u8 = 1 << 3;
const RECORDS: u8 = 2 << 3 | 2;

impl<'a> CommandsPart<'a> {
    /// Returns an entry with this one part, which must have commands.
    pub(crate) fn to_entry(self) -> Bytes {
        let mut fields = [
            (PARTS, 0),
            (SALE_ID, self.sale_id),
            (AT_MS, self.at_ms),
            (PROPOSER, self.proposer),
            (PROPOSAL, self.proposal),
            (COMMANDS, 0),
            (COUNT, self.count.into()),
            (RECORDS, 0),
        ];
        // Fill in the lengths of the nested fields backwards, as each extends to the end of the entry. Protobuf omits
        // fields that are 0.
        let mut len = self.records.len();
        for (key, value) in fields.iter_mut().rev() {
            if matches!(*key, PARTS | COMMANDS | RECORDS) {
                *value = len as u64;
            }
            if *value != 0 {
                len += 1 + encoded_len_varint(*value);
            }
        }
        let mut entry = Vec::with_capacity(len);
        for (key, value) in fields.into_iter().filter(|(_, value)| *value != 0) {
            entry.push(key);
            encode_varint(value, &mut entry);
        }
        entry.extend_from_slice(self.records);
        entry.into()
    }

    /// Returns the parts of an entry, or `None` if it has any other content or form and needs the general decoder.
    pub(crate) fn parse_entry(mut entry: &'a [u8]) -> Option<Vec<Self>> {
        let mut parts = Vec::new();
        while !entry.is_empty() {
            let part = &mut read_nested(PARTS, &mut entry)?;
            let (sale_id, at_ms) = (read_varint(SALE_ID, part)?, read_varint(AT_MS, part)?);
            let (proposer, proposal) = (read_varint(PROPOSER, part)?, read_varint(PROPOSAL, part)?);
            let commands = &mut read_nested(COMMANDS, part)?;
            parts.push(CommandsPart {
                sale_id,
                at_ms,
                proposer,
                proposal,
                count: read_varint(COUNT, commands)?.try_into().ok()?,
                records: read_nested(RECORDS, commands)?,
            });
            if !part.is_empty() || !commands.is_empty() {
                return None;
            }
        }
        Some(parts)
    }
}

#[inline]
fn read_varint(key: u8, bytes: &mut &[u8]) -> Option<u64> {
    *bytes = bytes.strip_prefix(&[key])?;
    decode_varint(bytes).ok()
}

#[inline]
fn read_nested<'a>(key: u8, bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    let len: usize = read_varint(key, bytes)?.try_into().ok()?;
    bytes.split_off(..len)
}

#[cfg(test)]
mod tests {
    use onsale_log::v1 as log;
    use proptest::prelude::*;
    use prost::Message as _;

    use super::*;

    fn generated(parts: &[CommandsPart<'_>]) -> log::Entry {
        let parts = parts.iter().map(|part| log::Part {
            sale_id: part.sale_id,
            at_ms: part.at_ms,
            proposer: part.proposer,
            proposal: part.proposal,
            body: Some(log::part::Body::Commands(log::Commands {
                count: part.count,
                records: Bytes::copy_from_slice(part.records),
            })),
        });
        log::Entry { parts: parts.collect() }
    }

    proptest! {
        #[test]
        fn entries_match_the_generated_codec(
            numbers in prop::array::uniform4(prop_oneof![0..4_u64, any::<u64>()]),
            count in 1..2000_u32,
            records in prop::collection::vec(any::<u8>(), 1..300),
            damage in (0..20_usize, any::<u8>()),
        ) {
            let [sale_id, at_ms, proposer, proposal] = numbers;
            let part = CommandsPart { sale_id, at_ms, proposer, proposal, count, records: &records };
            let mut entry = part.to_entry().repeat(3);
            prop_assert_eq!(&entry, &generated(&[part; 3]).encode_to_vec());
            let expected = (!numbers.contains(&0)).then(|| vec![part; 3]);
            prop_assert_eq!(CommandsPart::parse_entry(&entry), expected);
            entry[damage.0] = damage.1;
            if let Some(parts) = CommandsPart::parse_entry(&entry) {
                prop_assert_eq!(log::Entry::decode(&entry[..]), Ok(generated(&parts)));
            }
        }
    }
}
