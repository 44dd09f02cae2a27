//! The data that is shared when rendering messages: the node's languages and fonts, and the details of one event.

use std::sync::Arc;

use onsale_core::ids::SaleId;
use onsale_core::ticket::Ticket;
use onsale_domain::Sale;
use onsale_engine::performance::{Performance, calendar_id};
use onsale_engine::profile::Profile;
use onsale_map::{Map, SaleEntry};
use onsale_post::Languages;
use onsale_proto::channel::v1::SeatMap;
use onsale_tickets::EventKey;
use onsale_tickets::pdf::{Fonts, Printer};

/// A node's languages and fonts.
pub struct Resources {
    pub languages: Languages,
    pub printer: Printer,
}

/// The part of a `RenderContext` that comes from the sale.
#[derive(Clone)]
pub struct SaleFacts {
    resets: u32,
    secret: Option<[u8; 32]>,
    tables: Vec<u16>,
}

/// The season that an event belongs to, if any.
#[derive(Default)]
pub struct Season {
    pub name: String,
    pub events: Vec<Performance>,
}

pub struct RenderContext {
    pub event_id: SaleId,
    /// How many times the test sale has been reset.
    pub resets: u32,
    pub test_mode: bool,
    pub map: Arc<SeatMap>,
    /// The sections whose rows are tables.
    pub tables: Vec<u16>,
    pub key: Option<EventKey>,
    /// Distinguishes this event from those of other clusters in a buyer's calendar.
    pub calendar_id: String,
    pub performance: Performance,
    pub profile: Profile,
    pub season: Season,
    pub resources: Arc<Resources>,
}

impl Resources {
    pub fn new(config: &onsale_post::Config) -> anyhow::Result<Resources> {
        let languages = Languages::load(&config.languages_dir).map_err(anyhow::Error::msg)?;
        let fonts = Fonts::load(&config.fonts)?;
        Ok(Resources { languages, printer: Printer::new(fonts) })
    }

    /// Returns the organiser as the head and the foot of an email show it.
    pub fn organiser(&self, profile: &Profile, tag: &str, with_logo: bool) -> onsale_post::Organiser {
        let logo = profile.logo.as_ref().filter(|_| with_logo).map(|logo| {
            let upright = self.printer.upright_logo(&logo.content);
            let (media_type, content, width, height) = match &upright {
                Some((png, width, height)) => ("image/png", &png[..], *width, *height),
                None => (logo.media_type.as_str(), &logo.content[..], logo.width, logo.height),
            };
            let picture = onsale_post::Attachment {
                name: media_type.replace("image/", "logo."),
                content_type: media_type.to_owned(),
                bytes: content.into(),
            };
            (picture, width, height)
        });
        onsale_post::Organiser {
            name: profile.name.clone(),
            address: profile.address.clone(),
            email: profile.email.clone(),
            phone: profile.phone.clone(),
            website: profile.website.clone(),
            brand: onsale_units::color::Brand::of(&profile.color),
            logo,
            message: String::new(),
            footer: profile.footer(tag).to_owned(),
        }
    }
}

/// Reads the logo's file, which blocks. A logo that is being repaired is left out.
pub fn load_logo(profile: &mut Profile, cluster: Option<&onsale_cluster::Cluster>) {
    profile.logo = profile.logo.take().and_then(|mut logo| {
        logo.content = cluster?.read_local_upload(&logo)?;
        Some(logo)
    });
}

impl SaleFacts {
    pub fn read(sale: &Sale) -> SaleFacts {
        SaleFacts {
            resets: sale.reset_count(),
            secret: sale.ticket_secret(),
            tables: sale.policy().inventory.tables.clone(),
        }
    }
}

impl RenderContext {
    pub fn new(
        resources: &Arc<Resources>,
        cluster: &Map,
        event: &SaleEntry,
        facts: SaleFacts,
        map: Arc<SeatMap>,
    ) -> RenderContext {
        let (event_id, secret) = (SaleId(event.sale_id), facts.secret.unwrap_or_default());
        RenderContext {
            event_id,
            resets: facts.resets,
            test_mode: event.test_mode,
            map,
            tables: facts.tables,
            key: facts.secret.map(|secret| EventKey::new(event_id, secret)),
            calendar_id: calendar_id(event_id, secret),
            performance: Performance::in_map(cluster, event_id).unwrap_or_default(),
            profile: Profile::listed(cluster, &event.organiser),
            season: Season {
                name: event.details.season.clone(),
                events: onsale_engine::season::events(cluster, event, &event.details.season)
                    .iter()
                    .filter_map(|it| Performance::in_map(cluster, SaleId(it.sale_id)))
                    .collect(),
            },
            resources: Arc::clone(resources),
        }
    }

    /// Blocks in [`load_logo`].
    pub fn with_logo(mut self, cluster: Option<&onsale_cluster::Cluster>) -> RenderContext {
        load_logo(&mut self.profile, cluster);
        self
    }

    /// Names a seat, such as `Stalls, Row 6, Seat 18`. For a trip, the section names the first and the last stop.
    pub fn seat_label(&self, ticket: &Ticket, language: &str) -> String {
        let texts = self.resources.languages.find(language).locale();
        self.performance.seat_name(texts, language, &self.map, &self.tables, ticket.place, ticket.last_section)
    }
}
