//! Prepares a simulated cluster for selling: starts the nodes, creates partners and their API keys, and creates the
//! sales. Each sale is either opened, or given a waiting room that opens it.

pub mod prices;
pub mod room;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use onsale_actors::calls::{AnswerReceiver, Calls};
use onsale_actors::codec::answer::{Answer, decode};
use onsale_actors::codec::record;
use onsale_auth::key::{self, NewKey};
use onsale_core::ids::{ChannelId, IdempotencyKey, PartnerId, SaleId};
use onsale_core::rejection::Rejection;
use onsale_core::rules::SaleRules;
use onsale_core::venue::{Attributes, RowPlan, SeatPlan, SectionPlan, Venue};
use onsale_domain::command::{Command, Request, Service};
use onsale_log::v1 as log;
use onsale_log::v1::map_change::Change;
use onsale_map::GroupId;
pub(crate) use room::CLUB;
use tokio::sync::mpsc;

use super::computer::NodeHandle;
use super::plan::{Plan, THEATRE};
use super::shop::connections::ApiKeys;
use super::simulator::Simulator;
use super::{inventory, shop};
use crate::product::fixture;

const STARTUP_TIMEOUT: Duration = Duration::from_secs(30);
const STEP_TIMEOUT: Duration = Duration::from_secs(8);
/// The node that receives the setup's requests.
const FIRST_NODE: u64 = 1;
/// The first number of the setup's idempotency keys, distinct from those of the buyers.
const KEYS: u64 = 1 << 40;
const PRICES_KEYS: u64 = 3 << 39;
const THEATRE_ROWS: usize = 30;

/// Starts the cluster and its sales, and returns the partners' API keys.
pub(crate) fn set_up(sim: &mut Simulator, plan: &Arc<Plan>) -> Result<ApiKeys, String> {
    for id in 1..=plan.founders() {
        sim.add(id);
    }
    let groups = plan.sale_groups as usize;
    let ready = sim.run_until(STARTUP_TIMEOUT, |sim| {
        let ids = sim.running_nodes();
        ids.iter().all(|id| {
            let handle = sim.handle(*id);
            handle.is_some_and(|handle| handle.cluster.ready() && handle.cluster.map().groups.len() == groups)
        })
    })?;
    if !ready {
        return Err("the cluster does not come up".into());
    }
    // Fixed bytes stand in for randomness. The club is a second partner, which only brings waiting-room visitors.
    let shop = key::make([7; 36]);
    let mut api_keys = ApiKeys { shop: shop.text.clone(), club: String::new() };
    for change in partner(room::SHOP, "web shop", shop) {
        change_map(sim, change)?;
    }
    if plan.rooms > 0 {
        let club = key::make([9; 36]);
        api_keys.club = club.text.clone();
        for change in partner(room::CLUB, "club", club) {
            change_map(sim, change)?;
        }
        change_map(sim, room::pass_key(plan.seed, sim.now.ms()))?;
    }
    for sale in plan.all_ids() {
        create_sale(sim, plan, sale)?;
        open_sale(sim, plan, sale)?;
    }
    Ok(api_keys)
}

/// Returns the map changes that create a partner and its API key. Its channel has the same number as the partner.
fn partner(number: u16, name: &str, new_key: NewKey) -> [Change; 2] {
    let partner_id = u32::from(number);
    let partner = Change::PutPartner(log::PutPartner { partner_id, name: name.into(), channel: number.into() });
    let key = Change::PutKey(log::PutKey {
        key_id: new_key.key_id,
        partner_id,
        salt: new_key.salt.into(),
        hash: new_key.hash.into(),
        operator: false,
        access: None,
    });
    [partner, key]
}

/// Changes the cluster map, with retries.
fn change_map(sim: &mut Simulator, change: Change) -> Result<(), String> {
    retry(sim, "the map is changed", |sim| {
        let change = change.clone();
        sim.run_on(FIRST_NODE, STEP_TIMEOUT, |handle| async move { handle.cluster.change_map(change).await.is_ok() })
    })
}

pub(super) fn create_sale(sim: &mut Simulator, plan: &Arc<Plan>, sale: u64) -> Result<(), String> {
    let group = plan.group_of(sale);
    let organiser = fixture::contains(sale).then_some(fixture::ORGANISER);
    let reserve = log::ReserveSale {
        sale_id: sale,
        group_id: group,
        name: format!("event {sale}"),
        organiser: organiser.unwrap_or_default().into(),
        ..log::ReserveSale::default()
    };
    change_map(sim, Change::ReserveSale(reserve))?;
    for trust in room::trust_changes(plan, sale) {
        change_map(sim, trust)?;
    }
    retry(sim, "the sale is created", |sim| {
        let handle = sim.handle(FIRST_NODE);
        let Some(leader) = handle.and_then(|handle| handle.cluster.leader(group)) else {
            return Ok(None);
        };
        let plan = plan.clone();
        sim.run_on(
            leader,
            STEP_TIMEOUT,
            move |handle| async move { create_on_leader(&handle, &plan, sale, group).await },
        )
    })?;
    let opened = log::SetSaleState { sale_id: sale, state: log::SaleState::Opened.into() };
    change_map(sim, Change::SetSaleState(opened))
}

fn open_sale(sim: &mut Simulator, plan: &Arc<Plan>, sale: u64) -> Result<(), String> {
    if sale == THEATRE || plan.priced_ids().any(|id| id == sale) {
        let list = prices::list(plan, sale)?;
        put_terms(sim, sale, || Command::SetPrices(Arc::clone(&list)))?;
        if sale != THEATRE && !plan.is_coupon_race {
            put_terms(sim, sale, || {
                // Some simulated debits take longer than this limit.
                let policy =
                    Arc::new(onsale_domain::event::policy::Policy { slow_payment_ms: 9_000, ..Default::default() });
                Service::SetPolicy { policy }.into()
            })?;
        }
    } else if sale == inventory::SALE {
        put_terms(sim, sale, || {
            let policy = Arc::new(inventory::policy(plan));
            Service::SetPolicy { policy }.into()
        })?;
    }
    if plan.room_ids().any(|id| id == sale) {
        return room::enable(sim, plan, sale);
    }
    retry(sim, "the sale is open", |sim| {
        sim.run_on(FIRST_NODE, STEP_TIMEOUT, move |handle| async move {
            submit_opening(&handle, sale, Command::OpenSale).await
        })
    })
}

/// Sets a sale's price list or its policy.
fn put_terms(sim: &mut Simulator, sale: u64, command: impl Fn() -> Command<'static>) -> Result<(), String> {
    retry(sim, "the sale has its prices or its policy", |sim| {
        let command = command();
        sim.run_on(FIRST_NODE, STEP_TIMEOUT, move |handle| async move {
            // Each pair of a command kind and a sale has its own idempotency key.
            let key = shop::key(0, PRICES_KEYS + ((command.kind() as u64) << 24) + sale);
            matches!(submit(&handle, sale, key, command).await, Some(Decision::Done { .. }))
        })
    })
}

/// Returns whether a buyer key identifies the same person across partners in this sale.
pub(crate) fn shares_keys(sale: u64) -> bool {
    sale.is_multiple_of(2)
}

async fn create_on_leader(handle: &NodeHandle, plan: &Plan, sale: u64, group: GroupId) -> bool {
    let Some(group) = handle.cluster.group(group) else {
        return false;
    };
    let venue = match sale {
        THEATRE => venue(THEATRE_ROWS, plan.standing()),
        inventory::SALE => inventory::venue(),
        _ if fixture::contains(sale) => fixture::venue(),
        _ => venue(plan.rows, plan.standing()),
    };
    let rules = if fixture::contains(sale) {
        fixture::rules(SaleId(sale))
    } else {
        SaleRules { shared_buyers: shares_keys(sale), ..SaleRules::default() }
    };
    let layout = if fixture::contains(sale) { fixture::layout() } else { Bytes::from_static(b"no layout") };
    let created = handle.sales.create(group.as_ref(), SaleId(sale), layout, &venue, &rules, plan.seed);
    created.await.is_ok()
}

/// The definite outcome of an organiser's command.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Decision {
    Done { log_index: u64 },
    Rejected(Rejection),
}

/// Submits an organiser's command through a node's gateway. Returns `None` if it failed or its outcome is unknown, in
/// which case it can be retried with the same key.
pub(crate) async fn submit(handle: &NodeHandle, sale: u64, key: u128, command: Command<'_>) -> Option<Decision> {
    // Partner 0 and channel 0 stand for the organiser.
    let request = Request { partner: PartnerId(0), channel: ChannelId(0), key: IdempotencyKey(key), hash: 0, command };
    let mut records = Vec::new();
    record::encode(&request, &mut records).ok()?;
    submit_record(handle, SaleId(sale), records.into()).await
}

/// Works like `submit`, for any caller's encoded command.
pub(crate) async fn submit_record(handle: &NodeHandle, actor: SaleId, records: Bytes) -> Option<Decision> {
    struct ReplySink(mpsc::Sender<Bytes>);
    impl AnswerReceiver for ReplySink {
        fn answer(&self, packed: Bytes, _: u32) {
            // The caller may have stopped waiting.
            self.0.try_send(packed).ok();
        }
    }
    let (sender, mut receiver) = mpsc::channel(1);
    let calls = Calls {
        records,
        call_ids: [0].into_iter().collect(),
        deadline: tokio::time::Instant::now() + Duration::from_secs(5),
        answers: Arc::new(ReplySink(sender)),
        trace: None,
    };
    handle.gateway.submit(actor, calls, None);
    let packed = receiver.recv().await?;
    match decode(&packed).next()?.1 {
        Answer::Done { log_index, .. } => Some(Decision::Done { log_index }),
        Answer::Rejected { rejection, .. } => Some(Decision::Rejected(rejection)),
        Answer::Failed { .. } | Answer::Unknown => None,
    }
}

/// Submits the command that opens a sale or its room, and returns whether it succeeded. Each sale has one key for this.
async fn submit_opening(handle: &NodeHandle, sale: u64, command: Command<'_>) -> bool {
    let decision = submit(handle, sale, shop::key(0, KEYS + sale), command).await;
    matches!(decision, Some(Decision::Done { .. }))
}

pub(super) fn retry(
    sim: &mut Simulator,
    goal: &str,
    mut attempt: impl FnMut(&mut Simulator) -> Result<Option<bool>, String>,
) -> Result<(), String> {
    for _ in 0..20 {
        if attempt(sim)? == Some(true) {
            return Ok(());
        }
        sim.run_for(Duration::from_millis(200))?;
    }
    Err(format!("not reached: {goal}"))
}

/// Returns a section with rows of ten seats.
pub(super) fn seated(rows: usize) -> SectionPlan {
    let row = |row: i32| RowPlan {
        seats: (0..10)
            .map(|seat| SeatPlan {
                x: seat * 10,
                y: row * 10,
                category: 0,
                attributes: Attributes::default(),
                aisle_after: seat == 9,
            })
            .collect(),
    };
    SectionPlan::Seated { focal_x: 45, focal_y: 0, rows: (0..rows as i32).map(row).collect() }
}

fn venue(rows: usize, standing: u32) -> Venue {
    Venue { sections: vec![seated(rows), SectionPlan::General { capacity: standing, category: 0 }] }
}
