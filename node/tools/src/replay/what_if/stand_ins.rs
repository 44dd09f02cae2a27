//! Picks stand-ins for a scenario. When the log does not show what a person would have done, the simulation copies a
//! similar person whose behaviour it does show. People and purchases are identified by their index in `Intentions`.

use std::collections::BTreeMap;

use onsale_core::ids::ChannelId;

use crate::replay::intentions::{Intentions, Person};

#[derive(Default)]
pub struct StandIns {
    /// Admitted visitors, including no-shows, by channel and party size. `None` matches any value.
    visitors: BTreeMap<(Option<ChannelId>, Option<u8>), Vec<usize>>,
    /// Purchases that got a hold, by channel.
    holders: BTreeMap<Option<ChannelId>, Vec<usize>>,
    /// For each buyer who tried to pay too late: the time, and the purchase with which they retried, if any.
    late_payers: Vec<(u64, Option<usize>)>,
}

impl StandIns {
    pub fn new(intent: &Intentions) -> StandIns {
        let mut stand_ins = StandIns::default();
        // Skip visitors who came too late to have a choice: taking leftovers says little about what people want.
        for (index, person) in intent.people.iter().enumerate().filter(|(_, person)| person.had_choice) {
            for key in pool_keys(person) {
                stand_ins.visitors.entry(key).or_default().push(index);
            }
        }
        let purchases = intent.purchases.iter().enumerate();
        for (index, purchase) in purchases.filter(|(_, purchase)| purchase.grant.is_some()) {
            for channel in [Some(intent.people[purchase.person].channel), None] {
                stand_ins.holders.entry(channel).or_default().push(index);
            }
        }
        let purchases = intent.purchases.iter().enumerate();
        let retries = purchases.clone().filter_map(|(index, purchase)| Some((purchase.retry_of?, index)));
        let retries: BTreeMap<usize, usize> = retries.collect();
        let late_payers = purchases.filter_map(|(index, purchase)| {
            let late_ms = purchase.grant.as_ref()?.late_ms?;
            let is_later = |retry: &usize| intent.purchases[*retry].tries[0].at_ms >= late_ms;
            Some((late_ms, retries.get(&index).copied().filter(is_later)))
        });
        stand_ins.late_payers = late_payers.collect();
        stand_ins
    }

    /// Picks a stand-in for a late payer. Returns when it was late and its retry, or `None` if it gave up.
    pub(crate) fn late_payer(&self, person_index: usize) -> Option<(u64, usize)> {
        if self.late_payers.is_empty() {
            return None;
        }
        // The buyer's other stand-ins were picked with the same index. Square it to make this pick independent.
        let (late_ms, retry) = pick(&self.late_payers, person_index.wrapping_mul(person_index));
        Some((late_ms, retry?))
    }

    /// Picks a visitor's stand-in, with the same channel and party size if possible.
    pub fn visitor(&self, person_index: usize, person: &Person) -> Option<usize> {
        let pool = pool_keys(person).into_iter().find_map(|key| self.visitors.get(&key))?;
        Some(pick(pool, person_index))
    }

    /// Picks the purchase whose checkout is copied by a buyer who never had a hold.
    pub fn holder(&self, person_index: usize, person: &Person) -> Option<usize> {
        let same_channel = self.holders.get(&Some(person.channel));
        Some(pick(same_channel.or(self.holders.get(&None))?, person_index))
    }
}

/// Returns the keys of a person's pools, from the most to the least specific.
fn pool_keys(person: &Person) -> [(Option<ChannelId>, Option<u8>); 3] {
    let (channel, party) = (Some(person.channel), Some(person.party));
    [(channel, party), (None, party), (None, None)]
}

/// Picks pseudo-randomly by the person's index alone, so that a person has the same stand-in in every scenario.
fn pick<T: Copy>(pool: &[T], person_index: usize) -> T {
    // Steps of the golden ratio spread any run of numbers evenly over the pool.
    let fraction = (person_index as u64).wrapping_mul(0x9E37_79B9_7F4A_7C15);
    pool[((u128::from(fraction) * pool.len() as u128) >> 64) as usize]
}
