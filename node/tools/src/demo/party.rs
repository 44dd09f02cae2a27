//! Generates parties of buyers: their size, their seat preference, and whether they pay.

use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use crate::buyer::Submits;
use crate::load::call::Id;

/// The frequency of each party size from 1 to 8, per thousand parties.
const SIZES: [u32; 8] = [130, 430, 120, 190, 45, 50, 10, 25];
const ABANDON_PER_MILLE: u32 = 150;
/// The share of abandoned holds that are released explicitly. The others expire.
const RELEASE_PER_MILLE: u32 = 400;
const CHOOSE_PER_MILLE: u32 = 120;
const CATEGORY_PER_MILLE: u32 = 300;
const SPLIT_PER_MILLE: u32 = 600;
const ACCESSIBLE_PER_MILLE: u32 = 12;
/// The share of buyers who press the pay button twice.
const TWICE_PER_MILLE: u32 = 40;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Party {
    pub size: u16,
    pub preference: Preference,
    /// Whether the party accepts seats that are not adjacent.
    pub would_split: bool,
    pub end: End,
    pub submits: Submits,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Preference {
    /// The best available seats.
    Best,
    /// This price category or a cheaper one.
    Category(u16),
    /// Picks seats on the map.
    Chosen,
    /// A place in this standing section.
    Standing(u16),
    /// A wheelchair place and seats beside it.
    Accessible,
}

/// The way in which a party's hold ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    Pays,
    Releases,
    /// The buyer closes the page, and the hold expires.
    Abandons,
}

/// The options that the venue offers.
#[derive(Clone, Debug, Default)]
pub struct Offer {
    pub categories: u16,
    /// Standing sections and their capacity.
    pub standing: Vec<(u16, u32)>,
    pub capacity: u64,
    pub accessible: bool,
}

impl Party {
    /// Derives the party from a visitor's ID, so that it is the same at joining and at buying.
    pub(crate) fn for_visitor(offer: &Offer, visitor: &Id) -> Party {
        let seed = u128::from_be_bytes(*visitor) as u64;
        Party::random(offer, &mut StdRng::seed_from_u64(seed))
    }

    /// Returns the party size that is declared to the waiting room.
    pub fn tickets(&self) -> u8 {
        u8::try_from(self.size).unwrap_or(u8::MAX)
    }

    fn random(offer: &Offer, rng: &mut StdRng) -> Party {
        let size = random_size(rng);
        let preference = random_preference(offer, rng);
        let chance = |rng: &mut StdRng, per_mille: u32| rng.random_range(0..1000) < per_mille;
        let abandons = chance(rng, ABANDON_PER_MILLE);
        let releases = chance(rng, RELEASE_PER_MILLE);
        Party {
            // A wheelchair user has at most one companion.
            size: if preference == Preference::Accessible { size.min(2) } else { size },
            preference,
            would_split: chance(rng, SPLIT_PER_MILLE),
            end: match (abandons, releases) {
                (false, _) => End::Pays,
                (true, true) => End::Releases,
                (true, false) => End::Abandons,
            },
            submits: if chance(rng, TWICE_PER_MILLE) { Submits::Twice } else { Submits::Once },
        }
    }
}

fn random_size(rng: &mut StdRng) -> u16 {
    let mut roll = rng.random_range(0..SIZES.iter().sum::<u32>());
    for (size, share) in (1..).zip(SIZES) {
        if roll < share {
            return size;
        }
        roll -= share;
    }
    1
}

fn random_preference(offer: &Offer, rng: &mut StdRng) -> Preference {
    // The demand for standing places is proportional to their share of the capacity.
    let mut roll = rng.random_range(0..offer.capacity.max(1));
    for (section, capacity) in &offer.standing {
        if roll < u64::from(*capacity) {
            return Preference::Standing(*section);
        }
        roll -= u64::from(*capacity);
    }
    let mut roll = rng.random_range(0..1000);
    let mut falls_on = |share: u32| {
        let hit = roll < share;
        roll = roll.saturating_sub(share);
        hit
    };
    if offer.accessible && falls_on(ACCESSIBLE_PER_MILLE) {
        Preference::Accessible
    } else if falls_on(CHOOSE_PER_MILLE) {
        Preference::Chosen
    } else if offer.categories > 1 && falls_on(CATEGORY_PER_MILLE) {
        Preference::Category(rng.random_range(0..offer.categories))
    } else {
        Preference::Best
    }
}

pub(crate) fn mean_size() -> f64 {
    let people: u32 = (1..).zip(SIZES).map(|(size, share): (u32, u32)| size * share).sum();
    f64::from(people) / f64::from(SIZES.iter().sum::<u32>())
}

/// Returns the share of parties that pay.
pub(crate) fn paying_share() -> f64 {
    1.0 - f64::from(ABANDON_PER_MILLE) / 1000.0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parties_follow_the_configured_distribution() {
        let offer = Offer { categories: 5, standing: vec![(7, 2000)], capacity: 20_000, accessible: true };
        let mut rng = StdRng::seed_from_u64(5);
        let parties: Vec<Party> = (0..20_000).map(|_| Party::random(&offer, &mut rng)).collect();
        let share = |test: &dyn Fn(&Party) -> bool| {
            parties.iter().filter(|party| test(party)).count() as f64 / parties.len() as f64
        };
        let near = |value: f64, expected: f64| (value - expected).abs() < 0.015;
        assert!(parties.iter().all(|party| (1..=8).contains(&party.size)));
        let couples = share(&|p| p.size == 2);
        assert!(near(couples, 0.43), "{couples}");
        assert!(share(&|p| p.size == 8) > 0.01);
        assert!(near(share(&|p| p.end == End::Pays), paying_share()));
        let standing = share(&|p| p.preference == Preference::Standing(7));
        assert!(near(standing, 0.1));
        assert!(near(share(&|p| p.preference == Preference::Chosen), 0.11));
        let accessible = share(&|p| p.preference == Preference::Accessible);
        assert!((0.005..0.02).contains(&accessible), "{accessible}");
        assert!(parties.iter().all(|p| p.preference != Preference::Accessible || p.size <= 2));
        assert!((2.0..3.5).contains(&mean_size()));
        let visitor: Id = rng.random();
        assert_eq!(Party::for_visitor(&offer, &visitor), Party::for_visitor(&offer, &visitor));
    }

    #[test]
    fn preferences_are_limited_to_the_offer() {
        let offer = Offer { categories: 1, capacity: 100, ..Offer::default() };
        let mut rng = StdRng::seed_from_u64(6);
        for _ in 0..1000 {
            let preference = Party::random(&offer, &mut rng).preference;
            assert!(matches!(preference, Preference::Best | Preference::Chosen), "{preference:?}");
        }
    }
}
