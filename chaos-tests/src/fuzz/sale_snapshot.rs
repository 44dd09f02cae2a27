//! Fuzzes a sale's snapshot. Restoring must reject an invalid state. A restored sale must keep its invariants under
//! further commands.

use onsale_actors::codec::command::Scratch;
use onsale_actors::codec::record::{self, Records};
use onsale_actors::codec::snapshot::{SnapshotDecodeError, restore, to_proto};
use onsale_domain::sale::invariants;
use onsale_log::v1 as log;
use prost::Message;

use super::commands::{apply_to_both, assert_restores};
use super::reader::Reader;
use super::samples::{self, START_MS};

/// Commands applied to one restored state.
const COMMANDS_MAX: usize = 64;

/// The input is a two-byte length, a snapshot of that length, and command records.
pub fn run(data: &[u8]) {
    let mut reader = Reader::new(data);
    let len = usize::from(reader.u16());
    let state = reader.take(len);
    if let Ok(contents) = log::SaleContents::decode(state) {
        restore_and_apply(contents, reader.rest());
    }
}

/// Restores a sale, repairing the snapshot's hash if necessary, and applies the records to it.
pub(crate) fn restore_and_apply(mut contents: log::SaleContents, records: &[u8]) {
    let mut sale = match restore(&contents) {
        Ok(sale) => sale,
        Err(SnapshotDecodeError::Hash { restored, .. }) => {
            contents.full_hash = restored;
            restore(&contents).expect("only the hash was wrong")
        }
        Err(_) => return,
    };
    assert_eq!(invariants::check(&sale), [], "as restored");
    let mut replica = restore(&to_proto(&sale.export())).expect("our own state");
    assert_eq!(replica.export(), sale.export());
    let mut scratch = Scratch::default();
    for (at, record) in (0..).zip(Records::new(records).take(COMMANDS_MAX)) {
        if let Ok(request) = record::decode(record, &mut scratch) {
            apply_to_both(&mut sale, &mut replica, START_MS + at * 977, &request);
        }
    }
    assert_eq!(invariants::check(&sale), [], "after the commands");
    assert_restores(&sale);
}

pub fn corpus() -> Vec<Vec<u8>> {
    let input = |sale: &onsale_domain::Sale| {
        let contents = to_proto(&sale.export()).encode_to_vec();
        let mut input = (contents.len() as u16).to_le_bytes().to_vec();
        input.extend(contents);
        input.extend(samples::records());
        input
    };
    vec![input(&samples::sale(onsale_core::bounds::FIRST_LEVEL)), input(&samples::sale_with_orders())]
}
