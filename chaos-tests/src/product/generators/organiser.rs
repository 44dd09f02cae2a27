//! Generators for what the organiser owns: the series, shared offers, cash sessions and halls.

use std::sync::Arc;

use onsale_domain::administration::halls::{GetHall, Hall};
use onsale_domain::administration::series::SeriesChange;
use onsale_domain::box_office::tills::{Action, Session, Step};
use onsale_domain::command::Service;
use onsale_domain::customers::mailings::{Audience, Content, Filter, Progress, Retry};
use onsale_domain::event::directory::{DirectoryEntry, NewSchedule};
use onsale_domain::event::schedule::Schedule;
use onsale_domain::promotions::shared_codes::offers::ListOffers;
use onsale_domain::sale::organiser::Query as _;

use super::Generator;
use crate::product::draw::Draw;
use crate::product::fixture::{self, DATES, PARTNER, RULES, SERIES, SHARED_RULES, STARTS_MS};

pub(crate) const GENERATORS: &[Generator] = &[
    (5, change_series),
    (1, reschedule),
    (3, change_offer),
    (4, use_till),
    (1, change_hall),
    (3, crate::product::bank::generate),
    (1, save_mapping),
    (3, use_mailing),
    (1, count_visits),
    (4, crate::product::customers::generate),
    (3, crate::product::invoices::generate),
    (4, crate::product::members::generate),
    (14, crate::product::gift_cards::generate),
    (5, run_admin_tasks),
];

pub(crate) fn share_offers(d: &Draw<'_>) -> Option<()> {
    run_admin_tasks(d);
    let (d, _) = d.organiser()?;
    for rule in &RULES[..SHARED_RULES] {
        let (offer, terms) = (None, fixture::offer(rule));
        d.send(Service::ShareOffer { offer, terms })?;
    }
    Some(())
}

/// Stands in for the background tasks of the `admin` crate, which simulated nodes do not run.
pub(crate) fn run_admin_tasks(d: &Draw<'_>) -> Option<()> {
    for date in DATES.into_iter().filter_map(|it| d.at(it)) {
        let inbox = &date.sale.extensions().series;
        for number in (inbox.finished..).take(inbox.updates.len()) {
            let report = b"done".to_vec();
            date.send(Service::FinishSeriesUpdate { number, report })?;
        }
    }
    let (d, organiser) = d.organiser()?;
    let query = ListOffers { series: None, with_members: false };
    if query.run(organiser).events.is_none() {
        d.send(Service::ListOfferEvents { map_version: d.now_ms, events: DATES.map(|date| (date, SERIES)).into() })?;
    }
    Some(())
}

fn change_series(d: &Draw<'_>) -> Option<()> {
    let (date, (d, _)) = (d.event, d.organiser()?);
    if d.one_in(8) {
        return d.send(Service::LeaveSeries { date });
    }
    let change = Box::new(SeriesChange {
        id: d.id(),
        series: SERIES,
        dates: DATES.into(),
        initial: Default::default(),
        set: [("name".to_owned(), format!("Play {}", d.below(9)))].into(),
        is_move: false,
        // A long message travels in several packets.
        request: Arc::new(vec![1; if d.one_in(30) { 25_000 } else { 8 }]),
        selected: DATES.into_iter().filter(|_| d.one_in(2)).collect(),
    });
    d.send(Service::ChangeSeries { change })
}

fn reschedule(d: &Draw<'_>) -> Option<()> {
    let current = d.sale.extensions().directory_entry.as_ref();
    let new = Box::new(NewSchedule {
        replaces: current.map_or(0, |it| it.version),
        entry: DirectoryEntry { version: 0, details: Arc::default() },
        schedule: Schedule {
            starts_at_ms: Some(STARTS_MS),
            moves: d.below(2),
            refund_until_ms: STARTS_MS,
            default_duration_ms: d.sale.has(onsale_core::features::Feature::SafeDefaults).then_some(3 * 3_600_000),
            ..Schedule::default()
        },
        policy: None,
        price_slots: Vec::new(),
    });
    d.send(Service::Reschedule { new })
}

/// Only the last rule's offer comes and goes, so the limits of the others hold throughout a run.
#[rustfmt::skip] // A table.
fn change_offer(d: &Draw<'_>) -> Option<()> {
    let (d, organiser) = d.organiser()?;
    let rule = d.pick(RULES.into_iter().chain(["local"; 2]))?;
    let terms = fixture::offer(rule);
    let offer = organiser.offers.all.iter().find(|(_, it)| it.current.terms == terms).map(|(id, _)| *id);
    let add = Arc::new([("spare".into(), "SPARE".into())].into());
    d.send(match offer {
        Some(offer) if rule == "local" => Service::EndOffer { offer },
        Some(offer) if d.one_in(2) => Service::ChangeOfferCodes { offer, add, remove: None },
        _ => Service::ShareOffer { offer, terms },
    })
}

fn use_till(d: &Draw<'_>) -> Option<()> {
    let (d, organiser) = d.organiser()?;
    let open = organiser.tills.sessions().filter(|it| it.closing().is_none());
    let (id, action) = match d.pick(open) {
        Some(session) => (session.id, d.pick([Action::Join, Action::MoveCash, Action::Close])?),
        None => (d.id(), Action::Open),
    };
    let step = Step {
        action,
        call: d.id(),
        clerk: "clerk".into(),
        at_ms: d.now_ms,
        amount: 5_000,
        expected: 0,
        counted: (action == Action::Close && d.sale.has(onsale_core::features::Feature::FinalClosings)).then(Vec::new),
        note: String::new(),
    };
    let change = Box::new(Session {
        id,
        name: "Foyer".into(),
        partner: PARTNER,
        currency: "EUR".into(),
        test_mode: false,
        steps: vec![step],
    });
    if action == Action::Open && d.one_in(3) {
        return d.send(Service::AdoptRecords { sessions: vec![change.into()], halls: Vec::new(), is_last: true });
    }
    d.send(Service::AppendToTill { change })
}

fn count_visits(d: &Draw<'_>) -> Option<()> {
    let visits = onsale_domain::customers::visits::Visits { event_views: 3, ..Default::default() };
    d.organiser()?.0.send(Service::CountVisits {
        shop: PARTNER,
        report: d.below(8).into(),
        events: vec![(onsale_core::ids::SaleId(1), visits)],
    })
}

fn save_mapping(d: &Draw<'_>) -> Option<()> {
    let layout = if d.one_in(2) { "orders" } else { "statement" };
    d.organiser()?.0.send(Service::SaveMapping { layout: layout.into(), mapping: "{}".into() })
}

fn use_mailing(d: &Draw<'_>) -> Option<()> {
    let (d, organiser) = d.organiser()?;
    let Some(mailing) = d.pick(&organiser.mailings.all).filter(|_| !d.one_in(4)) else {
        let filter =
            Filter { reminded_starts_ms: d.one_in(3).then_some(STARTS_MS).into_iter().collect(), ..Filter::default() };
        let content = Box::new(Content {
            id: d.id(),
            audience: Audience::Holders { event: d.pick(DATES)?, series: None, filter },
            texts: Vec::new(),
            send_at_ms: 0,
            expected: 1,
        });
        return d.send(Service::CreateMailing { content });
    };
    let retry = Retry { attempts: 1, due_ms: 0 };
    let progress = Box::new(Progress {
        next: d.one_in(2).then(|| d.id()),
        sent: d.below(3),
        retries: vec![(d.below(4).into(), d.one_in(2).then_some(retry))],
        failures: vec![(d.id(), "550".into())],
        ..mailing.progress()
    });
    d.send(match d.below(4) {
        0 => Service::CancelMailing { id: progress.id },
        1 => Service::ResumeMailing { id: progress.id },
        2 => Service::CheckMailing { id: progress.id, events: [(d.pick(DATES)?, (None, d.one_in(2)))].into() },
        _ => Service::RecordMailing { progress },
    })
}

fn change_hall(d: &Draw<'_>) -> Option<()> {
    let ((d, organiser), id) = (d.organiser()?, "main".to_owned());
    let version = GetHall { id: id.clone() }.run(organiser).map_or(0, |it| it.version);
    if version > 0 && d.one_in(2) {
        return d.send(Service::RemoveHall { id });
    }
    let hall = Box::new(Hall {
        id,
        name: "Main hall".into(),
        version: version + 1,
        is_adopted: false,
        summary: Arc::default(),
        content: Arc::default(),
    });
    d.send(Service::PutHall { hall })
}
