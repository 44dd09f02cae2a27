//! Selects the time slots that a page or a summary needs, so that its cost does not grow with the calendar.

pub use jiff::civil::Date;
use onsale_api::time_zone::Zone;
use onsale_core::ids::ChannelId;
use onsale_core::inventory::{SLOTS_MAX, Slot};
use onsale_core::product::ProductKind;
use onsale_domain::Sale;

/// How many upcoming slots with tickets the summary of a long calendar counts: a week of daytime quarter hours.
const OUTLOOK_SLOTS: usize = 400;

/// Some of a sale's slots, by day at the venue.
pub struct Calendar<'a> {
    pub sale: &'a Sale,
    /// Sorted by start.
    pub slots: &'a [Slot],
    pub zone: &'a Zone,
    /// `None` stands for any channel.
    pub channel: Option<ChannelId>,
    pub now_ms: u64,
}

impl<'a> Calendar<'a> {
    pub fn day_of(&self, slot: &Slot) -> Date {
        self.zone.civil(slot.starts_ms as i64).date()
    }

    /// Splits the slots into those before the day `first`, those up to the day `last`, and the rest.
    pub fn split(&self, first: Date, last: Date) -> [&'a [Slot]; 3] {
        let (before, rest) = self.slots.split_at(self.slots.partition_point(|it| self.day_of(it) < first));
        let (within, after) = rest.split_at(rest.partition_point(|it| self.day_of(it) <= last));
        [before, within, after]
    }

    pub fn days(&self, mut slots: &'a [Slot]) -> Vec<(Date, &'a [Slot])> {
        let mut days = Vec::new();
        while let Some(day) = slots.first().map(|it| self.day_of(it)) {
            let count = slots.partition_point(|it| self.day_of(it) <= day);
            let (of_day, rest) = slots.split_at(count.max(1));
            days.push((day, of_day));
            slots = rest;
        }
        days
    }

    /// Returns the first slot that has tickets and is not an add-on.
    pub fn first_with_tickets(&self, slots: &'a [Slot]) -> Option<&'a Slot> {
        slots.iter().find(|slot| {
            slot.sold_until_ms > self.now_ms
                && self.sale.product_kind(slot.section) != ProductKind::AddOn
                && self.sale.availability_of(&[slot.section], self.channel, self.now_ms).iter().any(|it| it.tickets > 0)
        })
    }

    /// Returns the slots of a day, and one for each other day that its month's page links to.
    fn page(&self, day: Option<Date>) -> Option<Vec<&'a Slot>> {
        let sample = |slots: &'a [Slot]| self.first_with_tickets(slots).or(slots.first());
        let slots_of = |day: Date| {
            let [_, within, _] = self.split(day, day);
            within
        };
        let day = day.filter(|day| !slots_of(*day).is_empty());
        let day = day.or_else(|| Some(self.day_of(sample(self.slots)?)))?;
        let [before, month, after] = self.split(day.first_of_month(), day.last_of_month());
        let mut page = Vec::from_iter(slots_of(day));
        page.extend(self.days(month).into_iter().filter_map(|(_, slots)| sample(slots)));
        let nearest = before.last().into_iter().chain(after.first()).map(|it| self.day_of(it));
        page.extend(nearest.filter_map(|day| sample(slots_of(day))));
        Some(page)
    }
}

/// Returns the sorted sections that `GetInventoryRequest.slot_day` selects, or `None` if the event has no slots.
pub fn sections_for_day(
    sale: &Sale,
    zone: &Zone,
    day: Option<Date>,
    channel: ChannelId,
    now_ms: u64,
) -> Option<Vec<u16>> {
    let last = sale.slots().last()?;
    let calendar = Calendar { sale, slots: sale.upcoming_slots(now_ms), zone, channel: Some(channel), now_ms };
    let page = calendar.page(day).unwrap_or_else(|| vec![last]);
    Some(with_untimed(sale, page.iter().map(|slot| slot.section)))
}

/// Returns the sorted sections that stand for a long calendar in counts and price ranges: the next slots with tickets,
/// the last slot, those without a slot, and `listed`. Returns `None` if all sections count.
pub(crate) fn outlook(sale: &Sale, listed: &[u16], channel: Option<ChannelId>, now_ms: u64) -> Option<Vec<u16>> {
    let last = sale.slots().last().filter(|_| sale.slots().len() > SLOTS_MAX)?;
    let stocks = sale.upcoming_slots(now_ms).chunks(OUTLOOK_SLOTS / 4).flat_map(|slots| {
        let sections = Vec::from_iter(slots.iter().map(|slot| slot.section));
        sale.availability_of(&sections, channel, now_ms)
    });
    let next = stocks.filter(|it| it.tickets > 0 || it.later > 0).take(OUTLOOK_SLOTS);
    Some(with_untimed(sale, next.map(|it| it.section).chain([last.section]).chain(listed.iter().copied())))
}

/// Works like `Sale::tickets_left`, but counts only the outlook of a long calendar.
pub(crate) fn tickets_left(sale: &Sale, now_ms: u64) -> (u32, u32) {
    let Some(mut sections) = outlook(sale, &[], None, now_ms) else {
        return sale.tickets_left(now_ms);
    };
    sections.retain(|section| sale.inventory().additions.iter().all(|it| it.section != *section));
    let stocks = sale.availability_of(&sections, None::<ChannelId>, now_ms);
    stocks.iter().fold((0, 0), |(now, later), it| (now + it.tickets, later + it.later))
}

fn with_untimed(sale: &Sale, slots: impl Iterator<Item = u16>) -> Vec<u16> {
    let mut sections = Vec::from_iter(sale.untimed_sections().chain(slots));
    sections.sort_unstable();
    sections.dedup();
    sections
}
