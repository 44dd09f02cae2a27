//! Running the cluster: nodes, upgrades, backups, recovery, audit logs, and checks for problems and unsafe settings.

mod attention;
mod audit;
pub mod backup;
mod clock;
mod feature_flags;
mod invitations;
mod majorities;
mod master_key;
pub mod migration;
mod nodes;
mod on_sales;
mod organisers;
pub mod problems;
mod reapply;
mod recovery;
mod rehearsal;
mod reinstate;
mod rollouts;
mod safety;
mod shedding;
mod standby;
mod subjects;
mod transactions;
mod upgrade;

use std::sync::{Arc, OnceLock};

use onsale_admin::LocalNode;
use onsale_admin::routes::Routes;
use onsale_events::EventAdmin;
use onsale_messages::MessageAdmin;
use onsale_money::MoneyAdmin;
use onsale_team::TeamAdmin;

pub use self::subjects::Subjects;

pub struct PlatformAdmin {
    node: Arc<LocalNode>,
    team: Arc<TeamAdmin>,
    money: Arc<MoneyAdmin>,
    messages: Arc<MessageAdmin>,
    events: Arc<EventAdmin>,
    audit_trees: audit::TreesByGroup,
    problems: problems::State,
    migration: OnceLock<Arc<migration::Migration>>,
    sale_rehearsals: rehearsal::State,
}

impl PlatformAdmin {
    pub fn new(
        node: &Arc<LocalNode>,
        team: &Arc<TeamAdmin>,
        money: &Arc<MoneyAdmin>,
        messages: &Arc<MessageAdmin>,
        events: &Arc<EventAdmin>,
    ) -> PlatformAdmin {
        PlatformAdmin {
            node: Arc::clone(node),
            team: Arc::clone(team),
            money: Arc::clone(money),
            messages: Arc::clone(messages),
            events: Arc::clone(events),
            audit_trees: Default::default(),
            problems: Default::default(),
            migration: Default::default(),
            sale_rehearsals: Default::default(),
        }
    }

    fn leads_group(&self, group: onsale_map::GroupId) -> bool {
        self.node.parts.cluster.leader(group) == Some(self.node.parts.cluster.node_id())
    }
}

pub fn routes(routes: &mut Routes<'_, PlatformAdmin>) {
    attention::routes(routes);
    audit::routes(routes);
    backup::routes(routes);
    clock::routes(routes);
    feature_flags::routes(routes);
    invitations::routes(routes);
    master_key::routes(routes);
    nodes::routes(routes);
    organisers::routes(routes);
    problems::routes(routes);
    reapply::routes(routes);
    recovery::routes(routes);
    rehearsal::routes(routes);
    reinstate::routes(routes);
    rollouts::routes(routes);
    safety::routes(routes);
    shedding::routes(routes);
    standby::routes(routes);
    transactions::routes(routes);
    upgrade::routes(routes);
}
