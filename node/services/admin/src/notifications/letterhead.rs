//! What all messages of a node, and all messages of an event, have in common.

use std::sync::Arc;

use cluster::map::{Map, SaleEntry};
use domain::after_sale::key_of;
use domain::{Sale, Ticket};
use onsale_engine::performance::Performance;
use onsale_engine::profile::Profile;
use onsale_engine::seat_names::through;
use plan::names::{Numbered, named};
use post::Languages;
use proto::channel::v1::SeatMap;
use tickets::EventKey;
use tickets::pdf::{Fonts, Printer};

const LOG_TARGET: &str = "onsale::office::courier";

/// A node's languages and fonts.
pub struct Stationery {
    pub languages: Languages,
    pub printer: Printer,
}

/// The part of a `Letterhead` that comes from the sale.
#[derive(Clone)]
pub struct SaleFacts {
    trials: u32,
    secret: Option<[u8; 32]>,
    tables: Vec<u16>,
}

pub struct Letterhead {
    pub event_id: u64,
    pub trials: u32,
    pub test_mode: bool,
    pub map: Arc<SeatMap>,
    /// The sections whose rows are tables.
    pub tables: Vec<u16>,
    pub key: Option<EventKey>,
    /// Tells this event from those of other clusters in a buyer's calendar.
    pub calendar_id: u128,
    pub performance: Performance,
    pub profile: Profile,
    pub stationery: Arc<Stationery>,
}

impl Stationery {
    pub fn new(config: &post::Config) -> anyhow::Result<Stationery> {
        let languages = Languages::load(&config.languages_dir).map_err(anyhow::Error::msg)?;
        let fonts = Fonts::load(&config.fonts)?;
        if let Some(warning) = fonts.warning() {
            tracing::warn!(target: LOG_TARGET, "{warning}");
        }
        Ok(Stationery {
            languages,
            printer: Printer::new(fonts),
        })
    }
}

impl SaleFacts {
    pub fn of(sale: &Sale) -> SaleFacts {
        SaleFacts {
            trials: sale.trials(),
            secret: sale.ticket_secret(),
            tables: sale.policy().inventory.tables.clone(),
        }
    }
}

impl Letterhead {
    pub fn new(
        stationery: &Arc<Stationery>,
        cluster: &Map,
        event: &SaleEntry,
        facts: SaleFacts,
        map: Arc<SeatMap>,
    ) -> Letterhead {
        let (event_id, secret) = (event.sale_id, facts.secret.unwrap_or_default());
        Letterhead {
            event_id,
            trials: facts.trials,
            test_mode: event.test_mode,
            map,
            tables: facts.tables,
            key: facts.secret.map(|secret| EventKey::new(event_id, secret)),
            calendar_id: key_of([&b"calendar"[..], &event_id.to_le_bytes(), &secret].concat()),
            performance: Performance::in_map(cluster, event_id).unwrap_or_default(),
            profile: Profile::of(cluster, &event.organiser),
            stationery: Arc::clone(stationery),
        }
    }

    /// Returns `Stalls, Row 6, Seat 18`. The section of a trip names its first and its last stop.
    pub fn seat_words(&self, ticket: &Ticket, language: &str) -> String {
        let (section, first) = (ticket.place.section, ticket.place.seat);
        let Some(seat) = named(
            &self.map,
            Numbered {
                section,
                first,
                count: 1,
            },
        )
        .pop() else {
            return String::new();
        };
        let name = match self.map.sections.get(usize::from(ticket.last_section)) {
            Some(last) if last.name != seat.section => through(seat.section, &last.name),
            _ => seat.section.to_owned(),
        };
        let name = self.performance.translate_section(&name, language);
        let language = self.stationery.languages.find(language);
        language.seat(&name, seat.row, seat.first, self.tables.contains(&section))
    }
}
