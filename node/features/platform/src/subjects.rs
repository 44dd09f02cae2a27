//! Builds the use cases of all feature crates (*subjects*) for one node, and collects their routes.

use std::sync::Arc;

use onsale_admin::routes::{RouteMap, Routes};
use onsale_admin::{LocalNode, Parts};
use onsale_box_office::BoxOfficeAdmin;
use onsale_customers::CustomerAdmin;
use onsale_events::EventAdmin;
use onsale_messages::MessageAdmin;
use onsale_money::MoneyAdmin;
use onsale_team::TeamAdmin;

use crate::PlatformAdmin;

#[derive(Clone)]
pub struct Subjects {
    pub node: Arc<LocalNode>,
    pub team: Arc<TeamAdmin>,
    pub money: Arc<MoneyAdmin>,
    pub customers: Arc<CustomerAdmin>,
    pub box_office: Arc<BoxOfficeAdmin>,
    pub messages: Arc<MessageAdmin>,
    pub events: Arc<EventAdmin>,
    pub platform: Arc<PlatformAdmin>,
}

impl Subjects {
    pub fn new(parts: Parts) -> Subjects {
        let node = Arc::new(LocalNode::new(parts));
        let team = Arc::new(TeamAdmin::new(&node));
        let money = Arc::new(MoneyAdmin::new(&node));
        let customers = Arc::new(CustomerAdmin::new(&node));
        let box_office = Arc::new(BoxOfficeAdmin::new(&node, &team, &money, &customers));
        let messages = Arc::new(MessageAdmin::new(&node, &customers, &box_office));
        let events = Arc::new(EventAdmin::new(&node, &team, &money, &customers, &box_office, &messages));
        let platform = Arc::new(PlatformAdmin::new(&node, &team, &money, &messages, &events));
        Subjects { node, team, money, customers, box_office, messages, events, platform }
    }

    pub fn routes(&self) -> RouteMap {
        let mut map = RouteMap::new();
        onsale_team::routes(&mut Routes::new(&self.team, &self.node, &mut map));
        onsale_money::routes(&mut Routes::new(&self.money, &self.node, &mut map));
        onsale_customers::routes(&mut Routes::new(&self.customers, &self.node, &mut map));
        onsale_box_office::routes(&mut Routes::new(&self.box_office, &self.node, &mut map));
        onsale_messages::routes(&mut Routes::new(&self.messages, &self.node, &mut map));
        onsale_events::routes(&mut Routes::new(&self.events, &self.node, &mut map));
        crate::routes(&mut Routes::new(&self.platform, &self.node, &mut map));
        map
    }
}
