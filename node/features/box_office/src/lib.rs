//! The ticket counter and the venue's doors: selling, finding and changing orders, and checking tickets in.

mod answers;
mod attendance;
mod badges;
mod check_in;
mod collection;
mod contact;
pub mod counter;
mod door_list;
mod door_search;
mod exchanges;
mod goods;
mod holders;
mod leases;
mod open_orders;
mod order_list;
mod order_messages;
mod order_products;
mod order_reports;
pub mod pairing;
mod printing;
mod real_names;
mod rebooking;
mod receipt;
mod redone_exchanges;
mod reservations;
pub mod search;
pub mod seasons;
mod tickets;
mod timeline;

use std::sync::Arc;

use onsale_admin::LocalNode;
use onsale_admin::routes::Routes;
use onsale_customers::CustomerAdmin;
use onsale_money::MoneyAdmin;
use onsale_team::TeamAdmin;

pub struct BoxOfficeAdmin {
    node: Arc<LocalNode>,
    team: Arc<TeamAdmin>,
    money: Arc<MoneyAdmin>,
    customers: Arc<CustomerAdmin>,
    venues: check_in::VenueCache,
    door_lists: door_list::DoorLists,
}

impl BoxOfficeAdmin {
    pub fn new(
        node: &Arc<LocalNode>,
        team: &Arc<TeamAdmin>,
        money: &Arc<MoneyAdmin>,
        customers: &Arc<CustomerAdmin>,
    ) -> BoxOfficeAdmin {
        BoxOfficeAdmin {
            node: Arc::clone(node),
            team: Arc::clone(team),
            money: Arc::clone(money),
            customers: Arc::clone(customers),
            venues: Default::default(),
            door_lists: Default::default(),
        }
    }
}

pub fn routes(routes: &mut Routes<'_, BoxOfficeAdmin>) {
    answers::routes(routes);
    attendance::routes(routes);
    badges::routes(routes);
    check_in::routes(routes);
    contact::routes(routes);
    counter::routes(routes);
    door_list::routes(routes);
    door_search::routes(routes);
    exchanges::routes(routes);
    goods::routes(routes);
    holders::routes(routes);
    leases::routes(routes);
    open_orders::routes(routes);
    order_list::routes(routes);
    order_products::routes(routes);
    order_reports::routes(routes);
    pairing::routes(routes);
    printing::routes(routes);
    receipt::routes(routes);
    reservations::routes(routes);
    search::routes(routes);
    seasons::routes(routes);
    tickets::routes(routes);
    timeline::routes(routes);
}
