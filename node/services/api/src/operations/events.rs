//! Halls, events, dates, prices and waiting rooms.

pub mod after_sale;
pub mod agents;
pub mod box_office;
pub mod catalogue;
pub mod checklist;
pub mod forecast;
pub mod gift_cards;
pub mod hall_move;
pub mod halls;
pub mod imports;
pub mod ledger;
pub mod lifecycle;
pub mod live;
pub mod members;
pub mod moves;
pub mod prices;
pub mod products;
pub mod promo_codes;
pub mod promotion;
pub mod revision;
pub mod seats;
pub mod section_status;
pub mod series;
pub mod slots;
pub mod terms;
pub mod waiting_room;
