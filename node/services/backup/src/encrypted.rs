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
    /// Has the keyring and the stored secrets.
    pub map: Map,
    /// One envelope for each event and master key.
    pub samples: BTreeMap<(u64, u64), Arc<Envelope>>,
}

impl Encrypted {
    pub(crate) fn of(
        map: &Map,
        groups: &BTreeMap<GroupId, GroupSnapshot>,
    ) -> anyhow::Result<Encrypted> {
        let mut samples = BTreeMap::new();
        for stored in groups.values().flat_map(|group| &group.sales) {
            let sale = unpack(stored)?;
            for kept in (0..sale.vault().taken()).filter_map(|number| sale.vault().get(number)) {
                samples.insert(
                    (stored.sale_id, kept.envelope.key_id()),
                    Arc::clone(&kept.envelope),
                );
            }
        }
        Ok(Encrypted {
            map: map.clone(),
            samples,
        })
    }
}
