//! Setting up and running events: halls, dates, prices, policies and waiting rooms.

mod catalogue;
pub(crate) mod checklist;
mod create;
mod describe;
mod forecast;
mod funding;
mod halls;
mod imports;
mod legacy;
mod moves;
mod policy;
mod price_preview;
mod prices;
mod products;
mod promo_codes;
mod reads;
pub(crate) mod rehearsal;
mod reschedule;
pub(crate) mod revision;
mod schedule;
pub(crate) mod series;
mod shared_codes;
mod terms;
mod test_mode;
mod waiting_room;
mod waitlist;
mod warnings;
