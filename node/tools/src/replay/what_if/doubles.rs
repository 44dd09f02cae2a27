//! Doubles: people whose behaviour the log knows, and who stand in for those of whom it knows nothing.

use std::collections::BTreeMap;

use domain::ids::ChannelId;

use crate::replay::intentions::{Intentions, Person};

#[derive(Default)]
pub struct Doubles {
    /// Visitors who were let in, no-shows included, by channel and size of party. `None` is any.
    visitors: BTreeMap<(Option<ChannelId>, Option<u8>), Vec<usize>>,
    /// Wants that got a hold, by channel.
    holders: BTreeMap<Option<ChannelId>, Vec<usize>>,
    /// Buyers who came too late to pay: when that was, and their second go if they had one.
    latecomers: Vec<(u64, Option<usize>)>,
}

impl Doubles {
    pub fn new(meant: &Intentions) -> Doubles {
        let mut doubles = Doubles::default();
        // The last who were let in took leftovers or found nothing, which says little about what people want.
        let people = meant.people.iter().enumerate();
        for (number, person) in people.filter(|(_, person)| person.had_choice) {
            for likeness in likenesses(person) {
                doubles.visitors.entry(likeness).or_default().push(number);
            }
        }
        let wants = meant.wants.iter().enumerate();
        for (number, want) in wants.filter(|(_, want)| want.got.is_some()) {
            for channel in [Some(meant.people[want.person].channel), None] {
                doubles.holders.entry(channel).or_default().push(number);
            }
        }
        let wants = meant.wants.iter().enumerate();
        let second_goes = wants
            .clone()
            .filter_map(|(number, want)| Some((want.repeats?, number)));
        let second_goes: BTreeMap<usize, usize> = second_goes.collect();
        let latecomers = wants.filter_map(|(number, want)| {
            let late_ms = want.got.as_ref()?.late_ms?;
            let is_behind = |again: &usize| meant.wants[*again].tries[0].at_ms >= late_ms;
            Some((late_ms, second_goes.get(&number).copied().filter(is_behind)))
        });
        doubles.latecomers = latecomers.collect();
        doubles
    }

    /// Returns when the double of a buyer who is too late was so, and its second go; `None`: the buyer goes home.
    pub fn latecomer(&self, number: usize) -> Option<(u64, usize)> {
        if self.latecomers.is_empty() {
            return None;
        }
        // Mixed, or the double that made the buyer late would also decide this.
        let (late_ms, again) = draw(&self.latecomers, number.wrapping_mul(number));
        Some((late_ms, again?))
    }

    /// Returns a visitor's double: of the same channel and size of party where there is one.
    pub fn visitor(&self, number: usize, person: &Person) -> Option<usize> {
        let mut likenesses = likenesses(person).into_iter();
        let pool = likenesses.find_map(|likeness| self.visitors.get(&likeness))?;
        Some(draw(pool, number))
    }

    /// Returns the want whose checkout a buyer repeats who never had a hold.
    pub fn holder(&self, number: usize, person: &Person) -> Option<usize> {
        let of_channel = self.holders.get(&Some(person.channel));
        Some(draw(of_channel.or(self.holders.get(&None))?, number))
    }
}

fn likenesses(person: &Person) -> [(Option<ChannelId>, Option<u8>); 3] {
    let (channel, party) = (Some(person.channel), Some(person.party));
    [(channel, party), (None, party), (None, None)]
}

/// Picks by the person's number alone, so that a person has the same double on every night.
fn draw<T: Copy>(pool: &[T], number: usize) -> T {
    // Steps of the golden ratio spread any run of numbers evenly over the pool.
    let fraction = (number as u64).wrapping_mul(0x9E37_79B9_7F4A_7C15);
    pool[((u128::from(fraction) * pool.len() as u128) >> 64) as usize]
}
