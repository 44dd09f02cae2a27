//! The storefront: a ticket shop for the public. It calls only the partner API, and keeps nothing but caches.
//!
//! ```text
//! listener ─► server ─► routes ─► browse seats kinds checkout queue orders after_sale legal    the pages
//!                                    │
//!                       page, ui, format, form ─► context                                      one request
//!                                                    │
//!                                                  shop ─► client, cache, token, limit         one instance
//! ```
//!
//! Texts are in `text/LANGUAGE/`, and scripts and stylesheets in `static/`. Both directories are embedded.

pub mod address;
mod after_sale;
mod assets;
mod billing;
mod browse;
mod buyer_key;
mod cache;
mod checkout;
mod client;
mod color;
mod config;
mod consents;
mod context;
mod donations;
mod draft_key;
mod echo;
pub mod email_link;
mod error;
mod error_page;
mod form;
mod format;
mod gift_cards;
mod goods;
mod health;
mod kinds;
mod language;
mod legal;
mod limit;
mod listener;
mod members;
mod metrics;
mod offer;
mod order_link;
mod orders;
mod page;
mod picker;
mod plan;
mod prelude;
mod preview;
mod probe;
mod proof_of_work;
mod questions;
mod queue;
mod repeats;
mod resale_turn;
mod response;
mod revocations;
mod routes;
mod sandbox;
mod seats;
mod server;
mod shop;
mod sign_in;
mod starting;
mod template;
mod terms;
mod timetable;
mod token;
mod total;
mod ui;
mod visits;
mod voucher;
mod waitlist;
mod wallet;

pub use config::Config;
pub use language::{CATALOGUE, install_translations, languages};
pub use listener::{Connection, Handshake, Listener};
pub use preview::preview_path;
pub use queue::Screening;
pub use server::Server;
pub use shop::HostClock;
pub use starting::StartupState;

fn all_routes(routes: &mut routes::Routes) {
    after_sale::routes(routes);
    browse::routes(routes);
    checkout::routes(routes);
    consents::routes(routes);
    echo::routes(routes);
    gift_cards::routes(routes);
    kinds::routes(routes);
    legal::routes(routes);
    orders::routes(routes);
    queue::routes(routes);
    waitlist::routes(routes);
    sandbox::routes(routes);
    seats::routes(routes);
}
