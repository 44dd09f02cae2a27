//! What a restore to a point does with each kind of later change.

use std::sync::Arc;

use domain::Sale;
use domain::command::{Command, Service};
use domain::ids::{HoldId, OrderId, PartnerId, SaleId, SeatRef};
use domain::outcome::Outcome;
use domain::price::List;
use domain::rejection::Phase;
use domain::rules::SaleRules;
use domain::schedule::Schedule;
use domain::vault::Terms;
use proto::log::v1 as log;
use proto::log::v1::map_change::Change;

use super::carry_over::{BEGUN_MS, COMPLETE_MS, EVENT, MOMENT_MS, purchase, sale_entry};
use super::*;
use crate::carry_over::{apply, mend};
use crate::cut::{Cut, unpack};

/// A cut at the newest log level, whose two states a test changes.
struct Story(Cut);

impl Story {
    async fn new() -> Story {
        let level = cluster::level::write(cluster::level::HIGHEST);
        let raise = (BEGUN_MS, Change::RaiseLevel(level.clone().unwrap()));
        let place = Place::selling(vec![raise], Vec::new());
        let mut cut = Cut::at(&place.backup(), MOMENT_MS).await.unwrap();
        for group in cut.groups.values_mut().chain(cut.later_groups.values_mut()) {
            group.log_level.clone_from(&level);
        }
        let mut story = Story(cut);
        story.edit(0..2, |sale| sale.raise_level(cluster::level::HIGHEST));
        story
    }

    /// Side 0 is the restore point, and side 1 the end of the backup.
    fn edit(&mut self, sides: std::ops::Range<usize>, edit: impl Fn(&mut Sale)) {
        for groups in &mut [&mut self.0.groups, &mut self.0.later_groups][sides] {
            let stored = &mut groups.get_mut(&1).unwrap().sales[0];
            let mut sale = unpack(stored).unwrap();
            edit(&mut sale);
            stored.chapters = actors::codec::snapshot::chapters::write(&sale.export());
        }
    }

    fn send(&mut self, sides: std::ops::Range<usize>, command: Command<'_>) {
        self.edit(sides, |sale| {
            let outcome = apply(sale, PartnerId(0), command.clone());
            assert!(matches!(outcome, Outcome::Done(_)), "{outcome:?}");
        });
    }

    fn change(&mut self, sides: std::ops::Range<usize>, change: Change) {
        for map in &mut [&mut self.0.map, &mut self.0.later_map][sides] {
            map.apply(&change).unwrap();
        }
    }

    fn restore(&mut self) -> (Sale, String) {
        let (cut, mut notes) = (&mut self.0, Vec::new());
        earlier::add_later_events(cut, &mut notes).unwrap();
        earlier::keep_events_live(cut, &mut notes).unwrap();
        notes.extend(mend(cut).unwrap().notes);
        assert_eq!(Map::decode(cut.map.encode()).unwrap(), cut.map);
        (unpack(&cut.groups[&1].sales[0]).unwrap(), notes.join("\n"))
    }
}

const BEFORE: std::ops::Range<usize> = 0..2;
const LATER: std::ops::Range<usize> = 1..2;

#[tokio::test]
async fn unfinished_season_ticket_meets_its_recorded_part_and_takes_no_later_number() {
    let place = Place::selling(Vec::new(), Vec::new());
    let [hold, _] = purchase(COMPLETE_MS, 9);
    place.log(1, 7, [sale_entry(hold)]);
    let latest = Cut::latest(&place.backup()).await.unwrap();
    let mut first = unpack(&latest.groups[&1].sales[0]).unwrap();
    let mut other = first.clone();
    let buy = Service::BuySeason {
        hold: HoldId(9),
        order: OrderId(9),
        events: [1, EVENT].map(SaleId).into(),
        payment: Default::default(),
    };
    let outcome = apply(&mut first, PartnerId(1), buy.into());
    assert!(matches!(outcome, Outcome::Done(_)), "{outcome:?}");
    for (_, pin) in first.season_errand(OrderId(9)).unwrap().asks {
        apply(&mut other, PartnerId(0), pin.into());
    }
    other.raise_level(cluster::level::HIGHEST);
    let mut story = Story::new().await;
    story.edit(LATER, |sale| sale.clone_from(&other));
    let Story(mut cut) = story;
    cut.later_groups.get_mut(&2).unwrap().sales = vec![log::SaleSnapshot {
        sale_id: 1,
        ..actors::codec::snapshot::write(&first.export(), 2)
    }];

    let mended = mend(&mut cut).unwrap();
    let [restored, last] =
        [&cut.groups, &cut.later_groups].map(|it| unpack(&it[&1].sales[0]).unwrap().export());
    assert_eq!(restored.orders.len(), last.orders.len());
    assert_ne!(restored.orders, last.orders);
    assert_eq!(restored.seasons.len(), 1);
    assert_eq!(restored.seasons, last.seasons);
    let recording = crate::reapply::Recording::decode(&mended.recordings[0].recording).unwrap();
    let (merged, _) = recording.merge(&restored, &Default::default()).unwrap();
    assert_eq!(merged.export().orders, last.orders);
}

fn draft() -> Change {
    Change::PutListing(log::PutListing {
        sale_id: EVENT,
        is_draft: true,
        ..Default::default()
    })
}

fn removal() -> Change {
    Change::RemoveSale(log::RemoveSale {
        sale_id: EVENT,
        moves: 0,
    })
}

fn prices(amount: i64, codes: &[&str]) -> Command<'static> {
    let mut list = List::plain(&[amount]);
    list.types[0].who.codes = codes.iter().map(|code| code.to_string()).collect();
    Command::SetPrices(Arc::new(domain::PriceList {
        list,
        source: String::new(),
    }))
}

#[tokio::test]
async fn undone_restriction_pauses_the_event() {
    let seats = &[2, 3].map(|seat| SeatRef { section: 0, seat });
    let limit = Box::new(SaleRules {
        buyer_limit: 1,
        ..Default::default()
    });
    for (command, listed, phase) in [
        (Command::PauseSale, "is paused", Phase::Paused),
        (Command::CloseSale, "end of the sale", Phase::Paused),
        (Service::CancelEvent.into(), "cancellation", Phase::Paused),
        (
            Command::BlockSeats { seats },
            "blocked seats 0:2-3",
            Phase::Paused,
        ),
        (Command::SetRules(limit), "rules", Phase::Paused),
        (prices(30, &["MEMBERS"]), "price list", Phase::Paused),
        (prices(20, &[]), "price list", Phase::Open),
        (Command::SetNote { note: "late" }, "note", Phase::Open),
    ] {
        let mut story = Story::new().await;
        story.send(BEFORE, prices(30, &[]));
        story.send(LATER, command);
        let (sale, notes) = story.restore();
        assert!(
            sale.phase() == phase && notes.contains(listed),
            "{listed}: {notes}"
        );
    }
}

#[tokio::test]
async fn withdrawn_opening_does_not_happen() {
    for (is_draft, phase) in [(false, Phase::Paused), (true, Phase::Announced)] {
        let (mut story, opens_ms) = (Story::new().await, BEGUN_MS + 60_000);
        story.edit(BEFORE, |sale| {
            let mut state = sale.export();
            state.phase = Phase::Announced;
            *sale = Sale::restore(state).unwrap();
        });
        let schedule = Schedule {
            sale_opens_at_ms: Some(opens_ms),
            ..Default::default()
        };
        story.send(0..1, Service::SetSchedule { schedule }.into());
        story
            .0
            .map
            .sales
            .get_mut(&EVENT)
            .unwrap()
            .details
            .sale_opens_at_ms = opens_ms as i64;
        if is_draft {
            story.change(LATER, draft());
        }
        let (sale, notes) = story.restore();
        assert_eq!(
            (sale.phase(), sale.sale_opens_ms().is_none()),
            (phase, is_draft),
            "{notes}"
        );
        assert_eq!(story.0.map.listings.contains_key(&EVENT), is_draft);
    }
}

#[tokio::test]
async fn later_event_keeps_its_series_listing_and_accounts() {
    let mut story = Story::new().await;
    story.change(0..1, removal());
    story.0.groups.get_mut(&1).unwrap().sales.clear();
    let (sale_id, names) = (EVENT, vec!["other".into()]);
    story.change(LATER, draft());
    story.change(
        LATER,
        Change::PutSeriesMember(log::PutSeriesMember {
            sale_id,
            series_id: 1,
            ..Default::default()
        }),
    );
    story.change(
        LATER,
        Change::BindPaymentAccounts(log::BindPaymentAccounts { sale_id, names }),
    );
    assert_eq!(story.restore().0.phase(), Phase::Paused);
    assert_eq!(story.0.map, story.0.later_map);
}

#[tokio::test]
async fn deleted_event_comes_back_as_a_paused_draft() {
    let mut story = Story::new().await;
    story.change(LATER, removal());
    story.0.later_groups.clear();
    assert_eq!(story.restore().0.phase(), Phase::Paused);
    assert!(story.0.map.listings[&EVENT].0.is_draft);
}

#[tokio::test]
async fn tills_and_sign_on_are_kept_and_profiles_are_listed() {
    let till = |action: log::TillAction| {
        let step = log::TillStep {
            action: action.into(),
            ..Default::default()
        };
        Change::AppendToTill(log::Till {
            id: "1".into(),
            steps: vec![step],
            ..Default::default()
        })
    };
    let provider = |secret: &'static str| {
        Change::PutIdentityProvider(log::PutIdentityProvider {
            issuer: "https://example.org".into(),
            client_id: "console".into(),
            sealed_secret: secret.into(),
            ..Default::default()
        })
    };
    let mut story = Story::new().await;
    story.change(BEFORE, till(log::TillAction::Open));
    story.change(BEFORE, provider("old"));
    story.change(LATER, till(log::TillAction::Close));
    story.change(LATER, provider("new"));
    story.change(
        LATER,
        Change::PutProfile(log::PutProfile {
            name: "Opera".into(),
            ..Default::default()
        }),
    );
    let (sale, notes) = story.restore();
    assert!(
        sale.phase() == Phase::Open && notes.contains("undone: profile"),
        "{notes}"
    );
    story.0.later_map.profiles.clear();
    assert_eq!(story.0.map, story.0.later_map);
}

#[tokio::test]
async fn event_does_not_return_to_test_mode() {
    let mode = |test_mode| {
        Change::SetTestMode(log::SetTestMode {
            sale_id: EVENT,
            test_mode,
        })
    };
    let mut story = Story::new().await;
    story.edit(BEFORE, |sale| {
        let mut state = sale.export();
        (state.rules.test_mode, state.gate.secret) = (true, Some([1; 32]));
        *sale = Sale::restore(state).unwrap();
    });
    story.change(0..1, mode(true));
    story.send(LATER, Service::LeaveTestMode { secret: [2; 32] }.into());
    let (sale, _) = story.restore();
    assert_eq!(
        (sale.counts().orders, sale.ticket_secret()),
        (0, Some([2; 32]))
    );
    assert!(!sale.rules().test_mode && !story.0.map.sales[&EVENT].test_mode);
}

#[tokio::test]
async fn longer_retention_is_kept_and_a_shorter_one_is_undone() {
    let (mut story, mut terms) = (Story::new().await, Terms::default());
    (terms.contact.keep_days, terms.admission.keep_days) = (900, 1);
    story.send(
        LATER,
        Service::SetPrivacy {
            terms: terms.into(),
        }
        .into(),
    );
    let (sale, notes) = story.restore();
    let terms = sale.vault().terms();
    assert_eq!(
        (terms.contact.keep_days, terms.admission.keep_days),
        (900, 90)
    );
    assert!(notes.contains("privacy terms"), "{notes}");
}

#[tokio::test]
async fn orders_after_an_upgrade_are_recorded() {
    use super::carry_over::{LATER_MS, at, sale_entry};
    let level = || cluster::level::write(cluster::level::HIGHEST).unwrap();
    let place = Place::selling(vec![(LATER_MS, Change::RaiseLevel(level()))], Vec::new());
    place.log(
        1,
        7,
        [sale_entry((LATER_MS, log::part::Body::RaiseLevel(level())))],
    );
    let folder = place.folder.path().join("data");
    let restored = restore::restore(&place.backup(), &at(MOMENT_MS), &folder)
        .await
        .unwrap();
    assert_eq!(restored.gap.recordings.len(), 1);
    assert!(restored.to_string().contains("kept: log level"));
}
