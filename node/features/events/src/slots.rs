//! Lists an event's time slots by day, for the counter and the console's calendar.

use jiff::civil::Date;
use onsale_admin::commands::seller;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operations::events::slots::{ListSlots, SlotDay, SlotList, SlotRow};
use onsale_api::products::hours::{read_day, usual_hours};
use onsale_api::products::status_name;
use onsale_core::inventory::Slot;
use onsale_domain::Sale;
use onsale_domain::event::sections::SectionStatus;
use onsale_engine::slots::Calendar;
use onsale_proto::channel::v1::SeatMap;

use crate::EventAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, EventAdmin>) {
    routes.add(EventAdmin::list_slots);
}

impl EventAdmin {
    async fn list_slots(&self, call: &Call, ListSlots { event_id, query }: ListSlots) -> Answer<SlotList> {
        let day = query.day.as_deref().map(read_day).transpose()?;
        let (replica, zone) = (self.node.replica(event_id)?, self.node.zone(event_id));
        let (map, (_, channel)) = (self.node.seat_names(&replica).await?, seller(&call.caller));
        let read = self.node.read(&replica, move |sale, now_ms| {
            let calendar = Calendar { sale, slots: sale.slots(), zone: &zone, channel: Some(channel), now_ms };
            let Some(last) = sale.slots().last() else { return SlotList::default() };
            // The current slot is the latest started one that has tickets, or else the first later one that has.
            let upcoming = sale.upcoming_slots(now_ms);
            let (started, later) = upcoming.split_at(upcoming.partition_point(|it| it.starts_ms <= now_ms));
            let started = started.chunk_by(|a, b| a.starts_ms == b.starts_ms).rev();
            let current = started.chain([later]).find_map(|slots| calendar.first_with_tickets(slots));
            let day = day.unwrap_or_else(|| calendar.day_of(current.or(upcoming.first()).unwrap_or(last)));
            let [_, slots_of_day, _] = calendar.split(day, day);
            let mut list = SlotList {
                day: Some(day.to_string()),
                today: zone.civil(now_ms as i64).date().to_string(),
                last_day: calendar.day_of(last).to_string(),
                current: current.map(|slot| slot.section),
                slots: Vec::from_iter(slots_of_day.iter().filter_map(|slot| row(&calendar, &map, slot))),
                ..SlotList::default()
            };
            if query.calendar {
                let [_, month, _] = calendar.split(day.first_of_month(), day.last_of_month());
                list.days.extend(calendar.days(month).into_iter().map(|(day, slots)| totals(sale, day, slots)));
                list.hours = usual_hours(sale, &map, query.period.then_some(day));
            }
            list
        });
        read.await
    }
}

fn row(calendar: &Calendar<'_>, map: &SeatMap, slot: &Slot) -> Option<SlotRow> {
    let (sale, section) = (calendar.sale, map.sections.get(usize::from(slot.section))?);
    let stock = sale.availability_of(&[slot.section], calendar.channel, calendar.now_ms).pop()?;
    let [free, held, sold] = sale.slot_tally(slot.section);
    let seat = section.rows.iter().find_map(|row| row.seats.first());
    Some(SlotRow {
        section: slot.section,
        product: onsale_plan::slots::product_name(section).to_owned(),
        name: section.name.clone(),
        category: seat.map_or(section.category, |seat| seat.category),
        has_seats: seat.is_some(),
        time: calendar.zone.civil(slot.starts_ms as i64).strftime("%H:%M").to_string(),
        starts_at_ms: slot.starts_ms,
        capacity: free + held + sold,
        held,
        sold,
        available: stock.tickets,
        is_on_sale: stock.is_on_sale,
        status: status_name(sale.section_status(slot.section)),
    })
}

fn totals(sale: &Sale, day: Date, slots: &[Slot]) -> SlotDay {
    let (mut capacity, mut sold, mut status) = (0, 0, SectionStatus::Closed);
    for slot in slots {
        let [available, held, slot_sold] = sale.slot_tally(slot.section);
        capacity += available + held + slot_sold;
        sold += slot_sold;
        if status != SectionStatus::Open {
            status = sale.section_status(slot.section);
        }
    }
    SlotDay { day: day.to_string(), capacity, sold, status: status_name(status) }
}
