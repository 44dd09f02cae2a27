//! The messages between a series, its dates and the directory, also after one of them has lost data.

use std::collections::BTreeMap;
use std::sync::Arc;

use onsale_core::ids::{ChannelId, IdempotencyKey, PartnerId, SaleId};
use onsale_core::outcome::Outcome;
use onsale_core::rules::SaleRules;
use onsale_core::venue::Venue;
use onsale_domain::Sale;
use onsale_domain::administration::series::{GetReports, GetSeries, SeriesChange};
use onsale_domain::command::{Request, Service};
use onsale_domain::event::directory::NewSchedule;
use onsale_domain::event::schedule::Schedule;
use onsale_domain::protocol::DIRECTORY;
use onsale_domain::sale::organiser::Query as _;

const DATES: [SaleId; 2] = [SaleId(1), SaleId(2)];

fn organiser() -> SaleId {
    SaleId::of_organiser("Opera")
}

fn empty(id: SaleId) -> Sale {
    if id.is_organiser() {
        let mut organiser = Sale::named_organiser("Opera", 1).unwrap();
        organiser.raise_level(onsale_core::features::Feature::HIGHEST_LEVEL);
        return organiser;
    }
    Sale::new(&Venue::default(), SaleRules::default(), 1, onsale_core::features::Feature::HIGHEST_LEVEL).unwrap()
}

struct Actors(BTreeMap<SaleId, Sale>);

impl Actors {
    fn new() -> Actors {
        Actors([DATES[0], DATES[1], organiser()].map(|id| (id, empty(id))).into())
    }

    fn run(&mut self, id: SaleId, command: Service) {
        let request = Request {
            partner: PartnerId(0),
            channel: ChannelId(0),
            key: IdempotencyKey::NONE,
            hash: 0,
            command: command.into(),
        };
        let outcome = self.0.get_mut(&id).unwrap().apply(1_800_000_000_000, &request, &mut Vec::new());
        assert!(matches!(outcome, Outcome::Done(_)), "{outcome:?}");
    }

    fn rename(&mut self, id: u128, name: &str) {
        let change = Box::new(SeriesChange {
            id,
            series: 1,
            dates: DATES.into(),
            selected: DATES.into(),
            set: [("name".into(), name.into())].into(),
            ..SeriesChange::default()
        });
        self.run(organiser(), Service::ChangeSeries { change });
    }

    /// Delivers messages and ends updates until quiet. Returns the dates and IDs of the edits that were carried out.
    fn settle(&mut self) -> Vec<(u64, u128)> {
        let mut edits = Vec::new();
        loop {
            let batch = self.0.iter().find_map(|(id, it)| it.protocol().deliveries(*id).next());
            if let Some(batch) = batch {
                let exists = self.0.contains_key(&batch.to);
                if exists {
                    self.run(batch.to, batch.delivery());
                }
                self.run(batch.from, batch.acknowledgement(!exists));
                continue;
            }
            let due = self.0.iter().find_map(|(id, it)| Some((*id, it.next_series_update()?)));
            let Some((date, (number, update))) = due else {
                return edits;
            };
            edits.extend(update.edit.as_ref().map(|it| (date.0, it.id)));
            // The repetition must not end the next update.
            for report in [vec![1], vec![2]] {
                self.run(date, Service::FinishSeriesUpdate { number, report });
            }
        }
    }

    fn resolve(&mut self, epoch: u64) -> Vec<(u64, u128)> {
        for actor in [DATES[0], DATES[1], organiser()] {
            self.run(actor, Service::Resolve { epoch, since_ms: 0 });
        }
        self.settle()
    }
}

#[test]
fn edits_run_once_in_order_and_again_only_where_they_were_lost() {
    let mut actors = Actors::new();
    for (id, name) in [(7, "Twelth"), (8, "Twelfth"), (7, "Twelth")] {
        actors.rename(id, name);
    }
    assert_eq!(actors.settle(), [(1, 7), (1, 8), (2, 7), (2, 8)]);
    assert_eq!(actors.resolve(1), []);
    actors.0.insert(DATES[1], empty(DATES[1]));
    assert_eq!(actors.resolve(2), [(2, 7), (2, 8)]);
}

#[test]
fn edit_overtakes_waiting_details_once() {
    let (mut actors, date) = (Actors::new(), DATES[0]);
    actors.rename(7, "Twelfth");
    for id in [8, 9] {
        let change = Box::new(SeriesChange {
            id,
            series: 1,
            dates: DATES.into(),
            selected: [date].into(),
            ..SeriesChange::default()
        });
        actors.run(organiser(), Service::ChangeSeries { change });
    }
    for batch in Vec::from_iter(actors.0[&organiser()].protocol().deliveries(organiser())) {
        actors.run(batch.to, batch.delivery());
    }
    let sale = &actors.0[&date];
    assert_eq!(sale.overtaking_series_update(|_| false), None);
    let (number, _) = sale.overtaking_series_update(|it| it.details.version > it.since).unwrap();
    for report in [vec![1], vec![2]] {
        actors.run(date, Service::FinishSeriesUpdate { number, report });
    }
    assert_eq!(actors.settle(), [(1, 7), (1, 9), (2, 7)]);
}

#[test]
fn lost_details_come_back_from_any_date() {
    let mut actors = Actors::new();
    actors.rename(7, "Twelfth");
    actors.settle();
    let read = |actors: &Actors| GetSeries { series: 1 }.run(actors.0[&organiser()].organiser().unwrap());
    let before = read(&actors).unwrap();
    actors.0.insert(organiser(), empty(organiser()));
    assert_eq!(actors.resolve(1), []);
    assert_eq!(read(&actors), Some(before));
}

#[test]
fn edit_that_only_one_date_has_kept_reaches_the_others() {
    let mut actors = Actors::new();
    actors.rename(7, "Twelth");
    actors.settle();
    let earlier = [organiser(), DATES[1]].map(|id| (id, actors.0[&id].clone()));
    actors.rename(8, "Twelfth");
    actors.settle();
    actors.0.extend(earlier);
    assert_eq!(actors.resolve(1), [(2, 8)]);
    assert_eq!(actors.resolve(2), []);
}

#[test]
fn deleted_date_is_not_waited_for() {
    let mut actors = Actors::new();
    actors.0.remove(&DATES[1]);
    actors.rename(7, "Twelfth");
    actors.settle();
    actors.run(organiser(), Service::LeaveSeries { date: DATES[0] });
    let state = actors.0[&organiser()].organiser().unwrap();
    let reports = GetReports { id: 7 }.run(state).unwrap();
    assert_eq!(Vec::from_iter(reports.into_values()), [Some(vec![1]), Some(vec![])]);
    assert!(state.series.all.is_empty());
}

#[test]
fn event_that_owns_its_date_ignores_stale_changes() {
    let (mut actors, date) = (Actors::new(), DATES[0]);
    let at = |start_ms| Schedule { starts_at_ms: Some(start_ms), ..Schedule::default() };
    for start_ms in [1, 2] {
        let mut new = Box::new(NewSchedule { schedule: at(start_ms), ..NewSchedule::default() });
        new.entry.details = Arc::new(vec![1]);
        actors.run(date, Service::Reschedule { new });
    }
    actors.run(date, Service::SetSchedule { schedule: at(3) });
    assert_eq!(actors.0[&date].after_sale_header().schedule, Some(at(1)));
    assert_eq!(actors.0[&date].protocol().outgoing[&DIRECTORY].len(), 1);
}
