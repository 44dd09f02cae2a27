//! The fixture for import tests: a theatre with three in-memory sales. Every command goes through the real record
//! encoding, the invariant checks and a snapshot round trip.

mod after_import;
mod atomicity;
mod doubts;
mod parsing;
mod undo;

use std::sync::{Arc, Mutex};

use onsale_actors::codec::command::Scratch;
use onsale_actors::codec::record;
use onsale_actors::codec::snapshot::chapters;
use onsale_actors::relay::legacy::take_import_step;
use onsale_actors::relay::{SaleClient, deliver};
use onsale_api::imports::SeatListQuery;
use onsale_api::time_zone::Zone;
use onsale_core::features::Feature;
use onsale_core::ids::{ChannelId, IdempotencyKey, PartnerId, SaleId};
use onsale_core::orders::PriceList;
use onsale_core::outcome::Outcome;
use onsale_core::price::List;
use onsale_core::rejection::Rejection;
use onsale_core::rules::SaleRules;
use onsale_domain::Sale;
use onsale_domain::administration::import::{ABORT_AFTER_MS, NO_HOME, Step};
use onsale_domain::command::{Command, Request, Service};
use onsale_domain::packages::seasons::StepReply;
use onsale_engine::privacy::MasterKeys;
use onsale_proto::channel::v1::SeatMap;
use onsale_sheets::mapping::{Mapping, Mappings};
use serde_json::{Value, json};
use tokio::sync::Notify;

use super::*;

/// In November 2026. The performances are on 1, 2 and 3 March 2027.
const START_MS: u64 = 1_795_000_000_000;
const SHOP: PartnerId = PartnerId(1);
const HALL: &str = "Section,Row,Seat,Places\nStalls,A,1-10,\nStalls,B,1-10,\nCircle,A,1-4,\nPit,,,2000\n";

struct Theatre {
    state: Mutex<State>,
    map: Arc<SeatMap>,
    /// Signals that the importing node has crashed.
    died: Notify,
    /// Whether imports are decided by a home event, as in old logs.
    is_legacy: bool,
}

struct State {
    sales: Vec<Sale>,
    now_ms: u64,
    /// The commands that the importing node and the leaders have sent, each with its event's index.
    sent: Vec<(usize, Service)>,
    /// Runs before the command with this index, and returns whether the importing node dies.
    interruption: Option<(usize, Interruption)>,
}

type Interruption = fn(&mut State) -> bool;

impl State {
    fn apply<'a>(&mut self, event: usize, command: impl Into<Command<'a>>) -> Result<(), Rejection> {
        self.now_ms += 1;
        // As in a UUIDv7, the top 48 bits are the time.
        let key = IdempotencyKey(u128::from(self.now_ms) << 80);
        let request = Request { partner: SHOP, channel: ChannelId(1), key, hash: 0, command: command.into() };
        let (mut bytes, mut scratch) = (Vec::new(), Scratch::default());
        record::encode(&request, &mut bytes).expect("fits a record");
        let sale = &mut self.sales[event];
        let request = record::decode(&bytes, &mut scratch).unwrap();
        let outcome = sale.apply(self.now_ms, &request, &mut Vec::new());
        assert_eq!(onsale_domain::sale::invariants::check(sale), []);
        // Simulate a failover after each command, to a leader that has only a snapshot.
        *sale = Sale::restore(chapters::read(&chapters::write(&sale.export())).unwrap()).unwrap();
        match outcome {
            Outcome::Done(_) => Ok(()),
            Outcome::Rejected(rejection) => Err(rejection),
        }
    }
}

#[async_trait::async_trait]
impl SaleClient for Theatre {
    /// Applies a command, unless the importing node crashes first. Event IDs are indexes into `sales`, plus 1.
    async fn ask(&self, event: SaleId, command: &Service) -> StepReply {
        {
            let mut state = self.state.lock().unwrap();
            let interruption = state.interruption.filter(|(at, _)| *at == state.sent.len());
            if !interruption.is_some_and(|(_, dies)| dies(&mut state)) {
                let event = event.0 as usize - 1;
                state.sent.push((event, command.clone()));
                return state.apply(event, command.clone()).map_or_else(StepReply::Refused, |()| StepReply::Done);
            }
        }
        self.died.notify_waiters();
        std::future::pending().await
    }
}

/// Turns the commands of an import into those that old logs have, where the first event is the home that decides.
struct WithHome<'a>(&'a Theatre);

#[async_trait::async_trait]
impl SaleClient for WithHome<'_> {
    async fn ask(&self, event: SaleId, command: &Service) -> StepReply {
        let home = SaleId(1);
        match command {
            &Service::Import { id, step: Step::Begin { event, .. } } => {
                let step = Step::Begin { event, home };
                self.0.ask(event, &Service::Import { id, step }).await
            }
            Service::CommitImport { manifest } => {
                let step = Step::Decide { is_committed: true };
                let decide = Service::Import { id: manifest.id, step };
                let decision = self.0.ask(home, &decide).await;
                for part in &manifest.parts {
                    self.0.ask(part.event, &decide).await;
                }
                decision
            }
            _ => self.0.ask(event, command).await,
        }
    }
}

impl Theatre {
    fn new() -> Theatre {
        Theatre::with_hall(HALL)
    }

    fn with_hall(seats: &str) -> Theatre {
        let query = SeatListQuery { name: "Hall".into(), ..Default::default() };
        let json = seat_list(seats.as_bytes(), query, &Mappings::default()).unwrap().plan.unwrap();
        let hall = onsale_plan::read(json.to_string().as_bytes(), &onsale_plan::Options::default()).unwrap();
        let mut list = List::plain(&vec![5_000; hall.venue.categories()]);
        list.types[0].tax_ppm = 70_000;
        let prices = Arc::new(PriceList { list, source: String::new() });
        let mut state = State { sales: Vec::new(), now_ms: START_MS, sent: Vec::new(), interruption: None };
        for event in 0..3 {
            let rules = SaleRules { test_mode: true, ..SaleRules::default() };
            state.sales.push(Sale::new(&hall.venue, rules, 7, Feature::HIGHEST_LEVEL).unwrap());
            state.apply(event, Command::SetPrices(Arc::clone(&prices))).unwrap();
            state.apply(event, Command::OpenSale).unwrap();
        }
        Theatre { state: Mutex::new(state), map: Arc::new(hall.seat_map), died: Notify::new(), is_legacy: false }
    }

    fn with<T>(&self, work: impl FnOnce(&mut State) -> T) -> T {
        work(&mut self.state.lock().unwrap())
    }

    fn apply<'a>(&self, event: usize, command: impl Into<Command<'a>>) {
        self.with(|state| state.apply(event, command)).unwrap();
    }

    fn sale(&self, event: usize) -> Sale {
        self.with(|state| state.sales[event].clone())
    }

    /// Returns the numbers of sold, held and blocked seats in each event.
    fn counts(&self) -> [[u32; 3]; 3] {
        [0, 1, 2].map(|event| self.sale(event).counts()).map(|it| [it.sold, it.held, it.blocked])
    }

    /// Validates a file for the first event, without importing it. The query's `map` has rules as for `--map`,
    /// and `saved` the organiser's mappings by layout.
    fn preview(&self, mut query: Value, file: impl AsRef<[u8]>) -> (ImportReport, Changes) {
        let performances = [1, 2, 3].map(|day: i8| Performance {
            event_id: SaleId(day as u64),
            name: "Hamlet".into(),
            starts_at: Some(jiff::civil::date(2027, 3, day).at(19, 30, 0, 0)),
        });
        let rules = query.as_object_mut().unwrap().remove("map").unwrap_or(json!([]));
        let rules: Vec<String> = serde_json::from_value(rules).unwrap();
        let saved = query.as_object_mut().unwrap().remove("saved").unwrap_or(json!({}));
        let saved = serde_json::from_value(saved).unwrap();
        let mappings = Mappings { given: Mapping::from_rules(&rules).unwrap(), saved };
        let query = serde_json::from_value(query).unwrap();
        let (bytes, zone) = (file.as_ref(), Zone::find("Europe/Berlin").unwrap());
        let file = File::read(bytes, query, &mappings, SaleId(1), performances.into(), &zone, START_MS).unwrap();
        let event = |performance: Performance| Event {
            sale: self.sale(performance.event_id.0 as usize - 1),
            map: Arc::clone(&self.map),
            performance,
        };
        let events = file.events().into_iter().map(event).collect();
        let seller = Seller { partner: SHOP, channel: ChannelId(1), master: Arc::new(MasterKeys::new(&[1; 32])) };
        check(file, events, seller).unwrap()
    }

    /// Does what the sales' leaders would. The event that decides runs last, so the others first find it undecided.
    async fn run_relays(&self) {
        for event in [2, 1, 0].repeat(5) {
            let (sale, id) = (self.sale(event), SaleId(event as u64 + 1));
            let now_ms = self.with(|state| state.now_ms);
            for batch in sale.protocol().deliveries(id) {
                assert!(deliver(self, &batch).await);
            }
            if let Some(command) = sale.import_command_due(now_ms) {
                self.ask(id, &command).await;
            } else if let Some(import) = &sale.after_sale_header().imports.current
                && import.home != NO_HOME
            {
                take_import_step(self, import, import.step_due(now_ms).unwrap()).await;
            }
        }
    }

    /// Returns the number of new and of existing entries, unless the import was aborted or its node died.
    async fn import(&self, query: Value, file: &str) -> Option<(usize, usize)> {
        let (report, changes) = self.preview(query, file);
        report.must_be_clean().unwrap();
        let id = self.with(|state| u128::from(state.now_ms));
        let importing = async {
            let client: &dyn SaleClient = if self.is_legacy { &WithHome(self) } else { self };
            let commands = changes.begin_commands(id);
            let coordinator = commands.first().map_or(0, |(event, _)| event.0 as usize - 1);
            for (event_id, begin) in commands {
                assert_eq!(client.ask(event_id, &begin).await, StepReply::Done);
            }
            if report.added == 0 {
                true
            } else if self.is_legacy {
                changes.submit(client, id).await.is_ok()
            } else {
                let result = changes.submit(self, id).await;
                self.run_relays().await;
                let sale = self.sale(coordinator);
                result.is_ok() && sale.after_sale_header().imports.outcome(id) == Some(true)
            }
        };
        let is_done = tokio::select! {
            is_done = importing => is_done,
            () = self.died.notified() => false,
        };
        // Let the import time out, then run the steps with which the sales' leaders finish or abort it.
        self.with(|state| (state.interruption, state.now_ms) = (None, state.now_ms + ABORT_AFTER_MS));
        self.run_relays().await;
        assert!((0..3).all(|event| self.sale(event).check_no_import().is_ok()));
        is_done.then_some((report.added, report.existing))
    }
}

fn kind(kind: &str) -> Value {
    json!({ "kind": kind })
}
