//! Samples the encrypted data of a restored state, so that a master key can be tried on it.

use std::collections::BTreeMap;
use std::sync::Arc;

use cluster::map::Map;
use cluster::types::GroupId;
use domain::vault::Envelope;
use proto::log::v1::GroupSnapshot;

use crate::cut::unpack;

#[derive(Default)]
pub struct Encrypted {
    /// The cluster map, which has the keyring and the stored secrets.
    pub map: Map,
    /// One encrypted personal data entry for each pair of event ID and master key ID.
    pub samples: BTreeMap<(u64, u64), Arc<Envelope>>,
}

impl Encrypted {
    pub(crate) fn sample(
        map: &Map,
        groups: &BTreeMap<GroupId, GroupSnapshot>,
    ) -> anyhow::Result<Encrypted> {
        let mut samples = BTreeMap::new();
        for stored in groups.values().flat_map(|group| &group.sales) {
            let sale = unpack(stored)?;
            for entry in (0..sale.vault().taken()).filter_map(|number| sale.vault().get(number)) {
                let key = (stored.sale_id, entry.envelope.key_id());
                samples.insert(key, Arc::clone(&entry.envelope));
            }
        }
        Ok(Encrypted {
            map: map.clone(),
            samples,
        })
    }
}
