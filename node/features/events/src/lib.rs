//! Setting up and running events: halls, series, prices, policies and waiting rooms.

mod catalogue;
mod checklist;
mod create;
mod defaults;
mod describe;
mod donation_sales;
mod forecast;
mod funding;
mod gift_card_sales;
mod goods_sales;
mod hall_move;
mod halls;
mod imports;
pub mod layout;
mod lifecycle;
mod membership_plans;
mod moves;
mod online;
mod past;
mod policy;
mod price_preview;
mod prices;
mod products;
mod promo_codes;
mod publication;
mod reads;
mod referrals;
mod rehearsal;
mod reschedule;
mod revision;
mod sale_kind;
pub mod schedule;
pub mod seats;
mod section_status;
mod sellers;
mod series;
mod shared_codes;
mod slots;
mod stop_times;
mod terms;
mod test_mode;
pub mod unsafe_terms;
mod waiting_room;
mod waitlist;
mod warnings;

use std::sync::Arc;

use onsale_admin::LocalNode;
use onsale_admin::routes::Routes;
use onsale_api::call::Answer;
use onsale_api::problem::Problem;
use onsale_auth::shares::TenantSemaphore;
use onsale_box_office::BoxOfficeAdmin;
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_customers::CustomerAdmin;
use onsale_engine::catalogue::Catalogue;
use onsale_engine::forecast::price::Proposals;
use onsale_engine::recommend::Recommendations;
use onsale_messages::MessageAdmin;
use onsale_money::MoneyAdmin;
use onsale_team::TeamAdmin;
use tokio::sync::{OwnedMutexGuard, Semaphore};

// With these numbers, `commands::step` derives an idempotency key for each command of a request.
const PRICES_STEP: u8 = 0x10;
const POLICY_STEP: u8 = 0x20;
const RULES_STEP: u8 = 0x30;
const END_TIME_STEP: u8 = 0x40;
const DEFAULTS_STEP: u8 = 0x50;

pub struct EventAdmin {
    node: Arc<LocalNode>,
    team: Arc<TeamAdmin>,
    money: Arc<MoneyAdmin>,
    customers: Arc<CustomerAdmin>,
    box_office: Arc<BoxOfficeAdmin>,
    messages: Arc<MessageAdmin>,
    /// Seating plans are large, so they are parsed one at a time.
    plan_import_permits: Semaphore,
    /// Price proposals that wait for a decision.
    proposals: Proposals,
    recommendations: Recommendations,
    catalogue: Catalogue,
    /// Limits concurrent visitor simulations.
    rehearsals: TenantSemaphore,
}

impl EventAdmin {
    pub fn new(
        node: &Arc<LocalNode>,
        team: &Arc<TeamAdmin>,
        money: &Arc<MoneyAdmin>,
        customers: &Arc<CustomerAdmin>,
        box_office: &Arc<BoxOfficeAdmin>,
        messages: &Arc<MessageAdmin>,
    ) -> EventAdmin {
        EventAdmin {
            node: Arc::clone(node),
            team: Arc::clone(team),
            money: Arc::clone(money),
            customers: Arc::clone(customers),
            box_office: Arc::clone(box_office),
            messages: Arc::clone(messages),
            plan_import_permits: Semaphore::new(1),
            proposals: Default::default(),
            recommendations: Default::default(),
            catalogue: Default::default(),
            rehearsals: TenantSemaphore::new(rehearsal::CONCURRENCY),
        }
    }

    fn organiser_of(&self, event_id: SaleId) -> Result<String, Problem> {
        Ok(self.node.event_entry(event_id)?.organiser)
    }

    /// Takes an event's lock, or redirects to its leader.
    async fn lock_at_leader(&self, event_id: SaleId) -> Answer<OwnedMutexGuard<()>> {
        self.node.leading_replica(event_id)?;
        Ok(self.node.event_locks.lock(event_id).await)
    }
}

/// Builds an idempotency key. As in a UUIDv7, its top 48 bits are the time.
pub fn timed_key(at_ms: u64, nonce: u64) -> IdempotencyKey {
    IdempotencyKey(u128::from(at_ms) << 80 | u128::from(nonce))
}

pub fn routes(routes: &mut Routes<'_, EventAdmin>) {
    catalogue::routes(routes);
    create::routes(routes);
    describe::routes(routes);
    forecast::routes(routes);
    donation_sales::routes(routes);
    gift_card_sales::routes(routes);
    goods_sales::routes(routes);
    hall_move::routes(routes);
    halls::routes(routes);
    imports::routes(routes);
    lifecycle::routes(routes);
    membership_plans::routes(routes);
    moves::routes(routes);
    online::routes(routes);
    past::routes(routes);
    policy::routes(routes);
    price_preview::routes(routes);
    prices::routes(routes);
    products::routes(routes);
    promo_codes::routes(routes);
    reads::routes(routes);
    referrals::routes(routes);
    rehearsal::routes(routes);
    reschedule::routes(routes);
    revision::routes(routes);
    seats::routes(routes);
    section_status::routes(routes);
    sellers::routes(routes);
    series::routes(routes);
    shared_codes::routes(routes);
    slots::routes(routes);
    terms::routes(routes);
    test_mode::routes(routes);
    waiting_room::routes(routes);
    waitlist::routes(routes);
}
