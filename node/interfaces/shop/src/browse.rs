//! The public pages on which visitors find an event, and the files that other sites and programs read.

mod calendar;
mod cards;
mod catalogue;
mod embed;
mod event;
mod home;
mod media;
mod memberships;
mod reminder;
mod return_trip;
mod search;
mod search_engines;
mod shortcuts;
mod status;

pub(crate) use self::event::has_resale;
pub use self::status::Status;
use crate::prelude::*;

pub fn routes(routes: &mut Routes) {
    routes.public("/", TtlSecs(10), home::page);
    routes.public("/search", TtlSecs(10), search::page);
    routes.public("/join", TtlSecs(10), memberships::page);
    routes.public("/e/{event}", TtlSecs(5), event::page);
    routes.public("/e/{event}/return", TtlSecs(5), return_trip::page);
    routes.get("/e/{event}/preview/{token}", event::preview);
    routes.public("/e/{event}/event.ics", TtlSecs(5), calendar::event);
    routes.public("/e/{event}/sale.ics", TtlSecs(5), calendar::sale_opening);
    routes.get("/o/{token}/event.ics", calendar::order);
    routes.get("/e/{event}/remind", reminder::page);
    routes.post("/e/{event}/remind", reminder::submit);
    routes.public("/embed", TtlSecs(10), embed::list);
    routes.public("/embed/{event}", TtlSecs(5), embed::button);
    routes.public("^/sitemap.xml", TtlSecs(10), search_engines::sitemap);
    routes.public("^/robots.txt", TtlSecs(3600), search_engines::robots);
    routes.get("^/pictures/{event}/{upload}", media::picture);
}
