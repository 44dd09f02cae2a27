//! Lists an event's time slots by day, for the counter and the console's calendar.

use jiff::civil::Date;
use onsale_api::operation::{Answer, Operator};
use onsale_api::products::hours::{UsualHours, read_day, usual_hours};
use onsale_api::products::status_name;
use onsale_domain::Sale;
use onsale_domain::inventory::Slot;
use onsale_domain::plan::SectionStatus;
use onsale_engine::slots::Calendar;
use onsale_proto::channel::v1::SeatMap;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Admin;
use crate::commands::seller;

#[derive(Deserialize, JsonSchema)]
pub struct SlotQuery {
    /// A day at the venue, such as `2027-03-02`. The default is that of the current slot.
    day: Option<String>,
    /// Whether to fill in `days` and `hours`.
    #[serde(default)]
    calendar: bool,
    /// Whether `hours` describes the period around `day` that has the same weekly hours, instead of the last weeks.
    #[serde(default)]
    period: bool,
}

#[derive(Default, Serialize, JsonSchema)]
pub struct SlotList {
    /// Null if the event has no time slots.
    day: Option<String>,
    today: String,
    last_day: String,
    /// The section for a visitor who arrives now: the slot with tickets that started last, or else the next one.
    current: Option<u16>,
    slots: Vec<SlotRow>,
    /// The days of the month that have slots.
    days: Vec<SlotDay>,
    hours: Vec<UsualHours>,
}

#[derive(Serialize, JsonSchema)]
struct SlotRow {
    section: u16,
    product: String,
    name: String,
    category: u32,
    has_seats: bool,
    /// The start at the venue, such as `10:15`.
    time: String,
    starts_at_ms: u64,
    capacity: u32,
    held: u32,
    sold: u32,
    /// The tickets that the caller can sell now.
    available: u32,
    is_on_sale: bool,
    /// `open`, `closed` or `cancelled`.
    status: &'static str,
}

#[derive(Serialize, JsonSchema)]
struct SlotDay {
    day: String,
    capacity: u32,
    sold: u32,
    /// `open` if any slot is open, or else the status of the last one.
    status: &'static str,
}

pub async fn list(admin: &Admin, caller: &Operator, event_id: u64, query: SlotQuery) -> Answer<SlotList> {
    let day = query.day.as_deref().map(read_day).transpose()?;
    let (replica, zone) = (admin.replica(event_id)?, admin.zone(event_id));
    let (map, channel) = (admin.seat_names(&replica).await?, Some(seller(caller).1));
    let read = admin.read(&replica, move |sale, now_ms| {
        let calendar = Calendar { sale, slots: sale.slots(), zone: &zone, channel, now_ms };
        let Some(last) = sale.slots().last() else {
            return SlotList::default();
        };
        let upcoming = sale.upcoming_slots(now_ms);
        let (started, later) = upcoming.split_at(upcoming.partition_point(|it| it.starts_ms <= now_ms));
        let started = started.chunk_by(|a, b| a.starts_ms == b.starts_ms).rev();
        let current = started.chain([later]).find_map(|slots| calendar.first_with_tickets(slots));
        let day = day.unwrap_or_else(|| calendar.day_of(current.or(upcoming.first()).unwrap_or(last)));
        let mut list = SlotList {
            day: Some(day.to_string()),
            today: zone.civil(now_ms as i64).date().to_string(),
            last_day: calendar.day_of(last).to_string(),
            current: current.map(|slot| slot.section),
            slots: Vec::from_iter(calendar.split(day, day)[1].iter().filter_map(|slot| row(&calendar, &map, slot))),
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
        let tally = sale.slot_tally(slot.section);
        capacity += tally.iter().sum::<u32>();
        sold += tally[2];
        if status != SectionStatus::Open {
            status = sale.section_status(slot.section);
        }
    }
    SlotDay { day: day.to_string(), capacity, sold, status: status_name(status) }
}
