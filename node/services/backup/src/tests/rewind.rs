//! Tests what a point-in-time restore does with each kind of later change.

use std::sync::Arc;

use onsale_core::ids::{HoldId, OrderId, PartnerId, SaleId, SeatRef};
use onsale_core::outcome::Outcome;
use onsale_core::price::List;
use onsale_core::rejection::Phase;
use onsale_core::rules::SaleRules;
use onsale_domain::Sale;
use onsale_domain::command::{Command, Service};
use onsale_domain::event::schedule::Schedule;
use onsale_domain::orders::vault::Terms;
use onsale_log::v1 as log;
use onsale_log::v1::map_change::Change;

use super::carry_over::{COMPLETE_MS, EVENT, POINT_MS, START_MS, purchase, sale_entry};
use super::*;
use crate::carry_over::{apply, prepare};
use crate::cut::{RestoreState, unpack};

/// The cluster's states at the restore point and at the end of the backup, at the newest log level. A test changes
/// them, and then restores.
struct Scenario(RestoreState);

impl Scenario {
    async fn new() -> Scenario {
        let level = onsale_map::level::to_proto(onsale_map::level::HIGHEST);
        let raise = (START_MS, Change::RaiseLevel(level.clone().unwrap()));
        let fixture = Fixture::backup_with_sales(vec![raise], Vec::new());
        let mut state = RestoreState::at(&fixture.backup(), POINT_MS).await.unwrap();
        for group in state.groups.values_mut().chain(state.later_groups.values_mut()) {
            group.log_level.clone_from(&level);
        }
        let mut case = Scenario(state);
        case.edit(BEFORE, |sale| sale.raise_level(onsale_map::level::HIGHEST));
        case
    }

    /// Edits the event in the selected states. Side 0 is the restore point, and side 1 the end of the backup.
    fn edit(&mut self, sides: std::ops::Range<usize>, edit: impl Fn(&mut Sale)) {
        for groups in &mut [&mut self.0.groups, &mut self.0.later_groups][sides] {
            let stored = &mut groups.get_mut(&1).unwrap().sales[0];
            let mut sale = unpack(stored).unwrap();
            edit(&mut sale);
            stored.chapters = onsale_actors::codec::snapshot::chapters::write(&sale.export());
        }
    }

    fn send(&mut self, sides: std::ops::Range<usize>, command: Command<'_>) {
        self.edit(sides, |sale| {
            let outcome = apply(sale, PartnerId(0), command.clone());
            assert!(matches!(outcome, Outcome::Done(_)), "{outcome:?}");
        });
    }

    fn change_map(&mut self, sides: std::ops::Range<usize>, change: Change) {
        for map in &mut [&mut self.0.map, &mut self.0.later_map][sides] {
            map.apply(&change).unwrap();
        }
    }

    /// Returns the restored event and the notes for the operator.
    fn restore(&mut self) -> (Sale, String) {
        let (state, mut notes) = (&mut self.0, Vec::new());
        later_orders::add_later_events(state, &mut notes).unwrap();
        later_orders::keep_events_live(state, &mut notes).unwrap();
        notes.extend(prepare(state).unwrap().notes);
        assert_eq!(Map::decode(state.map.encode()).unwrap(), state.map);
        (unpack(&state.groups[&1].sales[0]).unwrap(), notes.join("\n"))
    }
}

/// A change before the restore point is in both states, and a later one only in the second.
const BEFORE: std::ops::Range<usize> = 0..2;
const LATER: std::ops::Range<usize> = 1..2;
/// A change that was made before the restore point, and reverted later.
const AT_POINT_ONLY: std::ops::Range<usize> = 0..1;

#[tokio::test]
async fn unfinished_season_ticket_keeps_its_recorded_part_and_later_order_numbers() {
    // At the end of the backup, event 1 has begun to sell a season ticket, and `EVENT` has only prepared (pinned) its
    // part.
    let fixture = Fixture::backup_with_sales(Vec::new(), Vec::new());
    let [hold, _] = purchase(COMPLETE_MS, 9);
    fixture.log(1, 7, [sale_entry(hold)]);
    let latest = RestoreState::latest(&fixture.backup()).await.unwrap();
    let mut coordinator = unpack(&latest.groups[&1].sales[0]).unwrap();
    let mut participant = coordinator.clone();
    let buy = Service::BuySeason {
        hold: HoldId(9),
        order: OrderId(9),
        events: [1, EVENT].map(SaleId).into(),
        payment: Default::default(),
    };
    let outcome = apply(&mut coordinator, PartnerId(1), buy.into());
    assert!(matches!(outcome, Outcome::Done(_)), "{outcome:?}");
    for (_, pin) in coordinator.next_season_step(OrderId(9)).unwrap().commands {
        apply(&mut participant, PartnerId(0), pin.into());
    }
    participant.raise_level(onsale_map::level::HIGHEST);
    let mut case = Scenario::new().await;
    case.edit(LATER, |sale| sale.clone_from(&participant));
    let Scenario(mut state) = case;
    state.later_groups.get_mut(&2).unwrap().sales =
        vec![log::SaleSnapshot { sale_id: 1, ..onsale_actors::codec::snapshot::write(&coordinator.export(), 2) }];

    // The restore replaces the later orders with placeholders, which reserve their numbers. It saves the real orders in
    // a recording, and merging that brings them back.
    let report = prepare(&mut state).unwrap();
    let [restored, last] = [&state.groups, &state.later_groups].map(|it| unpack(&it[&1].sales[0]).unwrap().export());
    assert_eq!(restored.orders.len(), last.orders.len());
    assert_ne!(restored.orders, last.orders);
    assert_eq!(restored.seasons.len(), 1);
    assert_eq!(restored.seasons, last.seasons);
    let recording = crate::reapply::Recording::decode(&report.recordings[0].recording).unwrap();
    let (merged, _) = recording.merge(&restored, &Default::default(), restored.now_ms).unwrap();
    assert_eq!(merged.export().orders, last.orders);
}

#[tokio::test]
async fn later_plan_is_undone_and_comes_back_with_its_orders() {
    use onsale_domain::administration::plan::PlanRevision;
    use onsale_domain::event::online::OnlineChange;
    use onsale_domain::event::sections::SectionStatus;
    let revise = |sale: &mut Sale, layout: u8| {
        let mut revision =
            PlanRevision { venue: sale.venue().clone(), layout: Arc::new(vec![layout]), ..PlanRevision::default() };
        // The unsold seats are retired, so the next order gets a new one.
        revision.venue.sections.extend_from_within(..);
        let seats = [2, 3].map(|seat| SeatRef { section: 0, seat });
        revision.retired_seats = seats.into();
        let revision = Arc::new(revision);
        let outcome = apply(sale, PartnerId(0), Service::RevisePlan { revision }.into());
        assert!(matches!(outcome, Outcome::Done(_)), "{outcome:?}");
    };
    let link = |url: &str, section: u16| {
        let change = OnlineChange { url: Some(url.into()), sections: Some([section].into()), ..Default::default() };
        Service::SetOnlineAccess { change: Some(Box::new(change)) }
    };
    let mut case = Scenario::new().await;
    case.send(BEFORE, link("https://leaked.example", 0).into());
    case.edit(LATER, |sale| {
        revise(sale, 1);
        for (_, body) in purchase(COMPLETE_MS, 9) {
            let log::part::Body::Commands(batch) = body else {
                unreachable!("a purchase consists of commands");
            };
            let mut scratch = Default::default();
            let request = onsale_actors::codec::record::decode(&batch.records, &mut scratch).unwrap();
            apply(sale, PartnerId(1), request.command);
        }
    });
    let close = Service::SetSectionStatus { sections: vec![0], status: SectionStatus::Closed, keeps_passes: false };
    case.send(LATER, close.into());
    case.send(LATER, link("https://new.example", 1).into());
    let Scenario(mut state) = case;
    let report = prepare(&mut state).unwrap();
    let [mut restored, last] = [&state.groups, &state.later_groups].map(|it| unpack(&it[&1].sales[0]).unwrap());
    assert_eq!(restored.plan_version(), 0);
    assert_eq!(restored.phase(), Phase::Paused);
    assert_eq!(restored.section_status(0), SectionStatus::Closed);
    let online = restored.online_access().unwrap();
    assert_eq!((online.url.as_str(), online.sections.first()), ("https://new.example", Some(&0)));

    let recording = crate::reapply::Recording::decode(&report.recordings[0].recording).unwrap();
    let merge = |sale: &Sale| recording.merge(&sale.export(), &Default::default(), 0);
    let (merged, _) = merge(&restored).unwrap();
    let seats = merged.order(OrderId(9)).unwrap().seats;
    assert_eq!(seats.as_slice()[0].section, 1);
    assert_eq!(merged.export().planes, last.export().planes);
    assert_eq!(merged.extensions().plan, last.extensions().plan);
    assert!(merge(&merged).unwrap().1.changes_nothing());
    // The same index would be another seat in another revision.
    revise(&mut restored, 2);
    assert!(merge(&restored).is_err());
}

#[tokio::test]
async fn reinstated_payments_have_their_platform_fee_once() {
    use onsale_domain::money::ledger::holders::{Holding, PlatformFee};
    let provider = onsale_core::price::ShortString::new("stripe").unwrap();
    let pay = |sale: &mut Sale, order: u8| {
        let reference = onsale_core::payment_reference::PaymentReference::new(&[order]).unwrap();
        let command = Command::RecordCharge {
            order: OrderId(order.into()),
            charge: Box::new(onsale_core::orders::ChargeName { provider, reference }),
            money: onsale_core::orders::Money::new("EUR", 1_000),
            is_open: false,
        };
        apply(sale, PartnerId(0), command);
    };
    let record = |sale: &mut Sale| {
        let holdings = vec![Holding {
            provider,
            fee: Some(PlatformFee { basis_points: 0, fixed: 30, step: 1 }),
            ..Holding::default()
        }];
        apply(sale, PartnerId(0), Service::RecordHolders { holdings }.into());
    };
    let Scenario(state) = Scenario::new().await;
    for is_recorded_again in [false, true] {
        let mut sale = unpack(&state.later_groups[&1].sales[0]).unwrap();
        pay(&mut sale, 70);
        let base = sale.export();
        pay(&mut sale, 71);
        record(&mut sale);
        let recording = crate::reapply::Recording::new(base.clone(), sale.export());
        let mut restored = Sale::restore(base).unwrap();
        if is_recorded_again {
            record(&mut restored);
        }
        let (merged, _) = recording.unwrap().merge(&restored.export(), &Default::default(), 0).unwrap();
        let mut balances = merged.ledger().balances();
        let fees = balances.find(|leg| leg.account == onsale_domain::money::ledger::Account::FeeIncome);
        assert_eq!(fees.map(|leg| leg.amount), Some(-60));
        assert_eq!(merged.extensions().holders, sale.extensions().holders);
    }
}

#[tokio::test]
async fn later_plan_comes_back_without_orders_unless_it_was_replaced() {
    let revise = |sale: &mut Sale, layout: u8| {
        let revision = Arc::new(onsale_domain::administration::plan::PlanRevision {
            venue: sale.venue().clone(),
            layout: Arc::new(vec![layout]),
            retired_seats: vec![SeatRef { section: 0, seat: 3 }],
            ..Default::default()
        });
        let outcome = apply(sale, PartnerId(0), Service::RevisePlan { revision }.into());
        assert!(matches!(outcome, Outcome::Done(_)), "{outcome:?}");
    };
    let Scenario(state) = Scenario::new().await;
    let [mut restored, mut last] = [(); 2].map(|()| unpack(&state.later_groups[&1].sales[0]).unwrap());
    revise(&mut last, 1);
    let recording = crate::later_orders::record(&mut restored.export(), last.export(), &Default::default()).unwrap();
    let merge = |sale: &Sale| recording.merge(&sale.export(), &Default::default(), 0).unwrap();
    let (merged, report) = merge(&restored);
    assert!(!report.changes_nothing());
    assert_eq!(merged.export().planes, last.export().planes);
    assert_eq!(merged.extensions().plan, last.extensions().plan);
    assert!(merge(&merged).1.changes_nothing());
    revise(&mut restored, 2);
    assert!(merge(&restored).1.changes_nothing());
}

fn draft() -> Change {
    Change::PutListing(log::PutListing { sale_id: EVENT, is_draft: true, ..Default::default() })
}

fn removal() -> Change {
    Change::RemoveSale(log::RemoveSale { sale_id: EVENT, moves: 0 })
}

fn prices(amount: i64, codes: &[&str]) -> Command<'static> {
    let mut list = List::plain(&[amount]);
    list.types[0].audience.codes = codes.iter().map(|code| code.to_string()).collect();
    Command::SetPrices(Arc::new(onsale_core::orders::PriceList { list, source: String::new() }))
}

#[tokio::test]
async fn renewal_is_reinstated_while_its_seat_is_still_kept() {
    use onsale_core::hold_request::HoldLine;
    use onsale_domain::holds::cart::CounterCart;
    use onsale_domain::packages::seasons::renewal::{Offer, Period};
    let (seat, hold, order) = (SeatRef { section: 0, seat: 3 }, HoldId(9), OrderId(9));
    let offer = |until_ms| {
        Command::from(Service::OfferRenewals {
            period: Period { until_ms, ..Period::default() },
            offers: vec![Offer { order, places: vec![(seat, String::new())] }],
        })
    };
    let cart = Box::new(CounterCart {
        lines: vec![HoldLine::Seats { count: 1 }],
        seats: vec![seat],
        ..CounterCart::default()
    });
    let (buyer, code) = (onsale_core::ids::BuyerId(9), Period::default().code(order));
    let mut case = Scenario::new().await;
    case.send(BEFORE, offer(u64::MAX));
    case.send(LATER, Service::HoldRenewal { hold, buyer, code, cart }.into());
    case.send(LATER, Command::ConfirmHold { hold, order, payment: Default::default() });

    let report = prepare(&mut case.0).unwrap();
    let restored = unpack(&case.0.groups[&1].sales[0]).unwrap();
    assert!(!restored.is_seat_available(seat));
    let recording = crate::reapply::Recording::decode(&report.recordings[0].recording).unwrap();
    let merged = recording.merge(&restored.export(), &Default::default(), restored.now_ms());
    assert_eq!(merged.unwrap().0.tickets(order).unwrap()[0].place, seat);
}

#[tokio::test]
async fn undone_restriction_pauses_the_event() {
    let seats = &[2, 3].map(|seat| SeatRef { section: 0, seat });
    let limit = Box::new(SaleRules { buyer_limit: 1, ..Default::default() });
    // Each row has a later change, words that the notes must contain, and the restored phase. Requiring a code
    // restricts sales, but changing an amount does not.
    for (command, expected, phase) in [
        (Command::PauseSale, "is paused", Phase::Paused),
        (Command::CloseSale, "end of the sale", Phase::Paused),
        (Service::CancelEvent.into(), "cancellation", Phase::Paused),
        (Command::BlockSeats { seats }, "blocked seats 0:2-3", Phase::Paused),
        (Command::SetRules(limit), "rules", Phase::Paused),
        (prices(30, &["MEMBERS"]), "price list", Phase::Paused),
        (prices(20, &[]), "price list", Phase::Open),
        (Command::SetNote { note: "late" }, "note", Phase::Open),
    ] {
        let mut case = Scenario::new().await;
        case.send(BEFORE, prices(30, &[]));
        case.send(LATER, command);
        let (sale, notes) = case.restore();
        assert_eq!(sale.phase(), phase, "{expected}: {notes}");
        assert!(notes.contains(expected), "{expected}: {notes}");
    }
}

#[test]
fn undone_blocks_have_the_names_of_the_plan() {
    use onsale_proto::channel::v1::{Row, Seat, SeatMap, Section};
    let seats = Vec::from_iter((1..=4).map(|number: u32| Seat { number: number.to_string(), ..Default::default() }));
    let rows = vec![Row { label: "10".into(), seats }];
    let sections = vec![Section { name: "Balcony".into(), rows, ..Default::default() }];
    let runs = [0, 1].map(|section| onsale_plan::names::SeatRange { section, first: 1, count: 3 });
    let names = crate::rewind::name_seats(&SeatMap { sections, ..Default::default() }, &runs);
    assert_eq!(names, r#""Balcony/10/2-4" 1:1-3"#);
}

#[tokio::test]
async fn scheduled_opening_that_was_removed_later_does_not_happen() {
    // Pausing a draft would reveal it in the shop, so a draft loses its opening time instead.
    for (is_draft, phase) in [(false, Phase::Paused), (true, Phase::Announced)] {
        let (mut case, opens_ms) = (Scenario::new().await, START_MS + 60_000);
        case.edit(BEFORE, |sale| {
            let mut state = sale.export();
            state.phase = Phase::Announced;
            *sale = Sale::restore(state).unwrap();
        });
        let schedule = Schedule { sale_opens_at_ms: Some(opens_ms), ..Default::default() };
        case.send(AT_POINT_ONLY, Service::SetSchedule { schedule }.into());
        let entry = case.0.map.sales.get_mut(&EVENT).unwrap();
        entry.details.sale_opens_at_ms = opens_ms as i64;
        if is_draft {
            case.change_map(LATER, draft());
        }
        let (sale, notes) = case.restore();
        assert_eq!(sale.phase(), phase, "{notes}");
        assert_eq!(sale.sale_opens_ms().is_none(), is_draft, "{notes}");
        assert_eq!(case.0.map.listings.contains_key(&EVENT), is_draft);
    }
}

#[tokio::test]
async fn later_event_keeps_its_series_listing_and_accounts() {
    let mut case = Scenario::new().await;
    case.change_map(AT_POINT_ONLY, removal());
    case.0.groups.get_mut(&1).unwrap().sales.clear();
    let (sale_id, names) = (EVENT, vec!["other".into()]);
    case.change_map(LATER, draft());
    let member = log::PutSeriesMember { sale_id, series_id: 1, ..Default::default() };
    case.change_map(LATER, Change::PutSeriesMember(member));
    let accounts = log::BindPaymentAccounts { sale_id, names };
    case.change_map(LATER, Change::BindPaymentAccounts(accounts));
    assert_eq!(case.restore().0.phase(), Phase::Paused);
    assert_ne!(std::mem::take(&mut case.0.map.restore_id), 0);
    assert_eq!(case.0.map, case.0.later_map);
}

#[tokio::test]
async fn deleted_event_comes_back_as_a_paused_draft() {
    let mut case = Scenario::new().await;
    case.change_map(LATER, removal());
    case.0.later_groups.clear();
    assert_eq!(case.restore().0.phase(), Phase::Paused);
    assert!(case.0.map.listings[&EVENT].0.is_draft);
}

#[tokio::test]
async fn tills_and_sign_on_are_kept_and_profiles_are_listed() {
    let till = |action: log::TillAction| {
        let step = log::TillStep { action: action.into(), ..Default::default() };
        Change::AppendToTill(log::Till { id: "1".into(), steps: vec![step], ..Default::default() })
    };
    let provider = |secret: &'static str| {
        Change::PutIdentityProvider(log::PutIdentityProvider {
            issuer: "https://example.org".into(),
            client_id: "console".into(),
            sealed_secret: secret.into(),
            ..Default::default()
        })
    };
    let mut case = Scenario::new().await;
    case.change_map(BEFORE, till(log::TillAction::Open));
    case.change_map(BEFORE, provider("old"));
    case.change_map(LATER, till(log::TillAction::Close));
    case.change_map(LATER, provider("new"));
    let profile = log::PutProfile { name: "Opera".into(), ..Default::default() };
    case.change_map(LATER, Change::PutProfile(profile));
    let (sale, notes) = case.restore();
    assert_eq!(sale.phase(), Phase::Open, "{notes}");
    assert!(notes.contains("undone: profile"), "{notes}");
    case.0.later_map.profiles.clear();
    assert_ne!(std::mem::take(&mut case.0.map.restore_id), 0);
    assert_eq!(case.0.map, case.0.later_map);
}

#[tokio::test]
async fn event_does_not_return_to_test_mode() {
    let mode = |test_mode| Change::SetTestMode(log::SetTestMode { sale_id: EVENT, test_mode });
    let mut case = Scenario::new().await;
    case.edit(BEFORE, |sale| {
        let mut state = sale.export();
        (state.rules.test_mode, state.ticket_codes.secret) = (true, Some([1; 32]));
        *sale = Sale::restore(state).unwrap();
    });
    case.change_map(AT_POINT_ONLY, mode(true));
    case.send(LATER, Service::LeaveTestMode { secret: [2; 32] }.into());
    let (sale, _) = case.restore();
    assert_eq!(sale.counts().orders, 0);
    assert_eq!(sale.ticket_secret(), Some([2; 32]));
    assert!(!sale.rules().test_mode && !case.0.map.sales[&EVENT].test_mode);
}

#[tokio::test]
async fn longer_retention_is_kept_and_a_shorter_one_is_undone() {
    let (mut case, mut terms) = (Scenario::new().await, Terms::default());
    (terms.contact.keep_days, terms.admission.keep_days) = (900, 1);
    let terms = terms.into();
    case.send(LATER, Service::SetPrivacy { terms }.into());
    let (sale, notes) = case.restore();
    let terms = sale.vault().terms();
    assert_eq!(terms.contact.keep_days, 900);
    // The later cut to 1 day is undone, which leaves the default.
    assert_eq!(terms.admission.keep_days, 90);
    assert!(notes.contains("privacy terms"), "{notes}");
}

#[tokio::test]
async fn orders_after_an_upgrade_are_recorded() {
    use super::carry_over::{LATER_MS, restore_options_at, sale_entry};
    let level = || onsale_map::level::to_proto(onsale_map::level::HIGHEST).unwrap();
    let fixture = Fixture::backup_with_sales(vec![(LATER_MS, Change::RaiseLevel(level()))], Vec::new());
    let raise = log::part::Body::RaiseLevel(level());
    fixture.log(1, 7, [sale_entry((LATER_MS, raise))]);
    let options = restore_options_at(POINT_MS);
    let restored = fixture.restore(&options).await.unwrap();
    assert_eq!(restored.gap.recordings.len(), 1);
    assert!(restored.to_string().contains("kept: log level"));
}
