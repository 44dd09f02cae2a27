//! Samples the encrypted data of a restored state, so that a master key can be tried on it.

use std::collections::BTreeMap;
use std::sync::Arc;

use onsale_core::ids::SaleId;
use onsale_domain::orders::vault::Envelope;
use onsale_map::Map;

use crate::cut::{Groups, all_sales, unpack};

#[derive(Default)]
pub struct EncryptedSamples {
    /// The cluster map, which has the keyring and the stored secrets.
    pub map: Map,
    /// One encrypted personal data entry for each pair of event ID and master key ID.
    pub samples: BTreeMap<(SaleId, u64), Arc<Envelope>>,
}

impl EncryptedSamples {
    pub(crate) fn sample(map: &Map, groups: &Groups) -> anyhow::Result<EncryptedSamples> {
        let mut samples = BTreeMap::new();
        for stored in all_sales(groups) {
            let sale = unpack(stored)?;
            // `total_stored` is the number of entries ever stored. Erased ones are skipped.
            for entry in (0..sale.vault().total_stored()).filter_map(|number| sale.vault().get(number)) {
                let key = (SaleId(stored.sale_id), entry.envelope.key_id());
                samples.insert(key, Arc::clone(&entry.envelope));
            }
        }
        Ok(EncryptedSamples { map: map.clone(), samples })
    }
}
