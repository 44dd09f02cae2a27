//! An organiser's actor: its cash sessions and halls, their migration, and the commands that it refuses.

use std::sync::Arc;

use onsale_core::ids::{ChannelId, IdempotencyKey, PartnerId};
use onsale_core::outcome::Outcome;
use onsale_core::rejection::{Phase, Rejection};
use onsale_core::stored::Stored as _;
use onsale_domain::Sale;
use onsale_domain::administration::halls;
use onsale_domain::administration::halls::{Hall, ListHalls};
use onsale_domain::administration::import::mappings;
use onsale_domain::administration::import::mappings::ListMappings;
use onsale_domain::box_office::tills;
use onsale_domain::box_office::tills::{Action, ListSessions, Session, Step};
use onsale_domain::command::{Command, Request, Service};
use onsale_domain::customers::mailings::{Audience, Content, Filter, Progress, Status};
use onsale_domain::customers::{Block, Mirror, Update, mailings};
use onsale_domain::sale::organiser::{Organiser, Query as _};

const NOW_MS: u64 = 1_800_000_000_000;

struct Actor(Sale, u128);

impl Actor {
    fn new() -> Actor {
        Actor(Sale::named_organiser("Opera", 1).unwrap(), 0)
    }

    fn state(&self) -> &Organiser {
        self.0.organiser().unwrap()
    }

    fn run(&mut self, command: impl Into<Command<'static>>) -> Result<(), Rejection> {
        self.1 += 1;
        let request = Request {
            partner: PartnerId(0),
            channel: ChannelId(0),
            key: IdempotencyKey(u128::from(NOW_MS) << 80 | self.1),
            hash: 0,
            command: command.into(),
        };
        match self.0.apply(NOW_MS, &request, &mut Vec::new()) {
            Outcome::Done(_) => Ok(()),
            Outcome::Rejected(rejection) => Err(rejection),
        }
    }

    fn append(&mut self, id: u128, action: Action, call: u128) -> Result<(), Rejection> {
        let change = Box::new(session(id, action, call));
        self.run(Service::AppendToTill { change })
    }

    fn save(&mut self, id: &str, version: u32, bytes: usize) -> Result<(), Rejection> {
        let hall = Box::new(hall(id, version, bytes));
        self.run(Service::PutHall { hall })
    }
}

/// Every session has the same name, and each clerk has a thousand consecutive IDs.
fn session(id: u128, action: Action, call: u128) -> Session {
    let step = Step { action, call, clerk: (id / 1_000).to_string(), note: "x".repeat(500), ..Step::default() };
    Session { id, steps: vec![step], ..Session::default() }
}

fn hall(id: &str, version: u32, bytes: usize) -> Hall {
    Hall { id: id.into(), version, content: vec![1; bytes].into(), ..Hall::default() }
}

#[test]
fn organiser_refuses_sale_commands() {
    let (mut actor, phase) = (Actor::new(), Phase::Announced);
    for command in [Command::OpenSale, Service::CancelEvent.into()] {
        assert_eq!(actor.run(command), Err(Rejection::PhaseForbids { phase }));
    }
    let (since_ms, to_ms) = (NOW_MS, NOW_MS + 1);
    assert_eq!(actor.run(Service::SkipGap { since_ms, to_ms }), Ok(()));
}

#[test]
fn steps_count_once_and_a_full_session_can_only_be_closed() {
    let mut actor = Actor::new();
    assert_eq!(actor.append(1, Action::Join, 0), Err(tills::INVALID));
    actor.append(1, Action::Open, 0).unwrap();
    for call in (0..100).chain(0..100) {
        actor.append(1, Action::MoveCash, call).unwrap();
    }
    let full = Err(Rejection::TooMuchToKeep { max: 100 });
    assert_eq!(actor.append(1, Action::Join, 0), full);
    assert_eq!(actor.append(2, Action::Open, 0), Err(tills::NAME_IN_USE));
    for _attempt in 0..2 {
        actor.append(1, Action::Close, 0).unwrap();
    }
    assert_eq!(actor.append(1, Action::Close, 1), Err(tills::CLOSED));
    assert_eq!(actor.append(2, Action::Open, 0), Ok(()));
}

#[test]
fn closed_sessions_are_all_kept_and_paged_in_order() {
    let mut actor = Actor::new();
    // Over 3 MiB of sessions, in a scattered order.
    for id in (0..3_000).map(|at| at * 7 % 3_000) {
        actor.append(id, Action::Open, 0).unwrap();
        actor.append(id, Action::Close, 0).unwrap();
    }
    let state = Organiser::from_bytes(&actor.state().to_bytes()).unwrap();
    assert!((0..3_000).all(|id| state.tills.get(id).is_some()));
    let page = |clerk: Option<&str>, first, count| {
        let clerk = clerk.map(str::to_owned);
        let query = ListSessions { clerk, first, count };
        Vec::from_iter(query.run(&state).iter().map(|it| it.id))
    };
    assert_eq!(page(None, 2_900, 4_000), Vec::from_iter((0..=2_900).rev()));
    assert_eq!(page(Some("1"), u128::MAX, 2), [1_999, 1_998]);
    assert_eq!(page(Some("1"), 1_001, 9), [1_001, 1_000]);
}

#[test]
fn hall_needs_the_next_version_and_room_in_the_quota() {
    let mut actor = Actor::new();
    for id in (0..512).chain([0]) {
        actor.save(&id.to_string(), 1, 1).unwrap();
    }
    for (id, version) in [("0", 1), ("0", 3), ("deleted", 2)] {
        assert_eq!(actor.save(id, version, 2), Err(halls::CHANGED));
    }
    assert_eq!(actor.save("new", 1, 1), Err(halls::QUOTA_EXCEEDED));
    assert_eq!(actor.save("0", 2, 2), Ok(()));
}

#[test]
fn repeated_migration_neither_reopens_a_till_nor_restores_a_hall() {
    let adopt = |is_last| Service::AdoptRecords {
        sessions: vec![Arc::new(session(1, Action::Open, 0))],
        halls: vec![hall("studio", 4, 1)],
        is_last,
    };
    let mut actor = Actor::new();
    actor.run(adopt(false)).unwrap();
    assert!(!actor.state().is_migrated);
    actor.run(adopt(true)).unwrap();
    actor.append(1, Action::Close, 0).unwrap();
    actor.save("studio", 5, 1).unwrap();
    let id = "studio".to_owned();
    actor.run(Service::RemoveHall { id }).unwrap();
    let before = actor.state().clone();
    actor.run(adopt(false)).unwrap();
    assert_eq!(*actor.state(), before);
}

#[test]
fn saved_mappings_are_bounded_and_the_oldest_is_dropped() {
    let mut actor = Actor::new();
    let mut save = |layout: usize, bytes| {
        let (layout, mapping) = (layout.to_string(), "x".repeat(bytes));
        actor.run(Service::SaveMapping { layout, mapping })
    };
    for layout in (0..mappings::COUNT_MAX).chain([0, 1000]) {
        save(layout, 2).unwrap();
    }
    save(0, mappings::BYTES_MAX).unwrap_err();
    let saved = ListMappings.run(actor.state());
    assert_eq!((saved.len(), &*saved[0].0), (mappings::COUNT_MAX, "2"));
}

#[test]
fn visits_count_once_start_again_after_test_mode_and_are_bounded() {
    use onsale_core::ids::SaleId;
    use onsale_domain::customers::visits::{ENTRIES_MAX, GetVisits, Visits};

    let (mut actor, shop) = (Actor::new(), PartnerId(1));
    let mut count = |report: u64, is_test: bool, events: std::ops::Range<u64>| {
        let visits = Visits { is_test, event_views: 5, ..Visits::default() };
        let (report, events) = (report.into(), events.map(|it| (SaleId(it), visits)).collect());
        actor.run(Service::CountVisits { shop, report, events }).unwrap();
        let shops = GetVisits { event: SaleId(1) }.run(actor.state());
        shops.get(&shop).map(|it| it.1.event_views)
    };
    for (report, is_test, views) in [(1, true, 5), (2, false, 5), (3, false, 10), (2, false, 10), (4, true, 10)] {
        assert_eq!(count(report, is_test, 1..2), Some(views));
    }
    for first in (200..ENTRIES_MAX as u64).step_by(200) {
        assert_eq!(count(first, false, first..first + 200), Some(10));
    }
    assert_eq!(count(5, false, 90_000..90_200), None);
}

#[test]
fn rewind_keeps_cash_sessions_and_undoes_halls() {
    let mut actor = Actor::new();
    actor.append(1, Action::Open, 0).unwrap();
    let mut restored = actor.state().clone();
    actor.append(1, Action::Close, 0).unwrap();
    actor.save("studio", 1, 1).unwrap();
    let notes = [r#"kept: till "" (00000000-0000-0000-0000-000000000001)"#, r#"undone: hall "" (studio)"#];
    assert_eq!(restored.rewind_records(actor.state()), notes);
    assert_eq!(restored.tills, actor.state().tills);
    assert!(ListHalls.run(&restored).is_empty());
}

impl Actor {
    fn mail(&mut self, id: u128, reminded_starts_ms: &[u64]) -> Result<(), Rejection> {
        let filter = Filter { reminded_starts_ms: reminded_starts_ms.iter().copied().collect(), ..Filter::default() };
        let content = Box::new(Content {
            id,
            audience: Audience::Holders { event: onsale_core::ids::SaleId(1), series: None, filter },
            texts: Vec::new(),
            send_at_ms: NOW_MS - 1,
            expected: 0,
        });
        self.run(Service::CreateMailing { content })
    }

    fn record_one_email(&mut self, id: u128, step: u32, next: Option<u128>) {
        let progress = Box::new(Progress { id, step, next, sent: 1, ..Progress::default() });
        self.run(Service::RecordMailing { progress }).unwrap();
    }

    fn check_mailing(&mut self, id: u128, starts_ms: u64, is_cancelled: bool) {
        let events = [(onsale_core::ids::SaleId(1), (Some(starts_ms), is_cancelled))].into();
        self.run(Service::CheckMailing { id, events }).unwrap();
    }

    /// `version` counts the calls from 0.
    fn set_contacts(&mut self, version: u64, contacts: &[(u32, u128)], replaced: &[(u32, u32)]) {
        let update = Box::new(Update {
            event: onsale_core::ids::SaleId(1),
            base: Mirror { checksum: version, erased: 0 },
            erased: 0,
            blocks: vec![Block {
                index: 0,
                checksum: version + 1,
                contacts: contacts.to_vec(),
                replaced: replaced.to_vec(),
            }],
        });
        self.run(Service::UpdateCustomers { update }).unwrap();
    }

    fn mailings(&self) -> Vec<(Status, u32)> {
        let all = self.state().mailings.all.iter();
        all.map(|it| (it.status, it.sent)).collect()
    }
}

#[test]
fn mailing_ignores_repeats_and_is_paused_by_a_restore() {
    use Status::{Active, Cancelled, Paused, Sent};
    let mut actor = Actor::new();
    for id in [1, 1, 2, 3] {
        actor.mail(id, &[]).unwrap();
        actor.record_one_email(id, 0, Some(7));
    }
    actor.run(Service::CancelMailing { id: 2 }).unwrap();
    actor.record_one_email(2, 1, None);
    actor.record_one_email(3, 1, None);
    let (epoch, since_ms) = (NOW_MS, 0);
    actor.run(Service::Resolve { epoch, since_ms }).unwrap();
    assert_eq!(actor.mailings(), [(Paused, 1), (Cancelled, 2), (Sent, 2)]);
    for id in 1..=3 {
        actor.run(Service::ResumeMailing { id }).unwrap();
    }
    assert_eq!(actor.mailings(), [(Active, 1), (Cancelled, 2), (Sent, 2)]);

    // Only the first of these reminders was due before the restore.
    actor.mail(4, &[NOW_MS + 10]).unwrap();
    actor.mail(5, &[NOW_MS + 10, NOW_MS + 20]).unwrap();
    actor.mail(6, &[NOW_MS - 10, NOW_MS + 20]).unwrap();
    assert_eq!(actor.mailings()[3..], [(Paused, 0), (Active, 0)]);
}

#[test]
fn mailings_are_bounded() {
    let mut actor = Actor::new();
    for id in 0..300 {
        actor.mail(id, &[]).unwrap();
        actor.record_one_email(id, 0, None);
    }
    assert_eq!(actor.mailings().len(), mailings::FINISHED_MAX);
    let accepted = (300..600).filter(|id| actor.mail(*id, &[]).is_ok());
    assert_eq!(accepted.count(), mailings::OPEN_MAX);
    actor.mail(600, &[NOW_MS + 1]).unwrap();
}

#[test]
fn address_that_joins_during_a_mailing_is_not_missed() {
    let mut actor = Actor::new();
    let waiting = |actor: &Actor| Vec::from_iter(actor.state().mailings.all[0].retries.keys().copied());
    actor.set_contacts(0, &[(0, 10), (1, 20), (2, 80), (3, 90)], &[]);
    actor.mail(1, &[]).unwrap();
    actor.check_mailing(1, NOW_MS, false);
    actor.record_one_email(1, 0, Some(50));

    // 80 and 90 are corrected to a new and a known key, 10 buys again, and 60 and 70 are new buyers.
    let contacts = [(0, 10), (1, 20), (4, 5), (5, 20), (6, 10), (7, 60), (8, 70)];
    actor.set_contacts(1, &contacts, &[(2, 4), (3, 5)]);
    assert_eq!(waiting(&actor), [5, 20]);

    // The last window had not listed 70.
    for (keys, left) in [(vec![5, 20, 60], vec![70]), (vec![70], vec![])] {
        let progress = Box::new(Progress {
            next: None,
            retries: keys.into_iter().map(|key| (key, None)).collect(),
            ..actor.state().mailings.all[0].progress()
        });
        actor.run(Service::RecordMailing { progress }).unwrap();
        assert_eq!(waiting(&actor), left);
    }
    assert_eq!(actor.mailings()[0].0, Status::Sent);
}

#[test]
fn emails_count_towards_the_quota_for_a_day() {
    let mut actor = Actor::new();
    actor.0.raise_level(onsale_core::features::Feature::HIGHEST_LEVEL);
    actor.mail(1, &[]).unwrap();
    actor.check_mailing(1, NOW_MS, false);
    // The second record is a repetition.
    for step in [0, 0, 1] {
        actor.record_one_email(1, step, Some(1));
    }
    let stored = mailings::Mailings::from_bytes(&actor.state().mailings.to_bytes()).unwrap();
    assert_eq!([0, 24, 25].map(|hours| stored.sent_in_a_day(NOW_MS + hours * 3_600_000)), [2, 2, 0]);
}

#[test]
fn mailing_notes_every_buyer_of_a_rush() {
    let mut actor = Actor::new();
    actor.0.raise_level(onsale_core::features::Feature::HIGHEST_LEVEL);
    actor.mail(1, &[]).unwrap();
    actor.check_mailing(1, NOW_MS, false);
    actor.record_one_email(1, 0, Some(1));
    let mut checksum = 0;
    for index in 0..100 {
        let contacts = Vec::from_iter((index * 64..(index + 1) * 64).map(|it| (it, u128::from(it) + 1)));
        let block = Block { index, checksum: 1, contacts, replaced: Vec::new() };
        let (event, base) = (onsale_core::ids::SaleId(1), Mirror { checksum, erased: 0 });
        let update = Box::new(Update { event, base, erased: 0, blocks: vec![block] });
        actor.run(Service::UpdateCustomers { update }).unwrap();
        checksum ^= 1;
    }
    assert_eq!(actor.state().mailings.all[0].late.len(), 6_400);
}

#[test]
fn new_date_or_cancellation_pauses_a_message_that_has_not_begun() {
    let mut actor = Actor::new();
    actor.mail(1, &[]).unwrap();
    actor.check_mailing(1, 5, false);
    for is_cancelled in [false, true] {
        actor.check_mailing(1, 6, is_cancelled);
        assert_eq!(actor.mailings(), [(Status::Paused, 0)]);
        actor.run(Service::ResumeMailing { id: 1 }).unwrap();
        actor.check_mailing(1, 6, is_cancelled);
        assert_eq!(actor.mailings(), [(Status::Active, 0)]);
    }
    actor.record_one_email(1, 0, Some(7));
    actor.check_mailing(1, 7, true);
    assert_eq!(actor.mailings(), [(Status::Active, 1)]);
}

#[test]
fn tag_of_an_unfinished_campaign_cannot_be_deleted() {
    let mut actor = Actor::new();
    let content = Box::new(Content {
        id: 1,
        audience: Audience::Subscribers { tag: Some((1, "Opera".into())) },
        texts: Vec::new(),
        send_at_ms: NOW_MS + 1,
        expected: 0,
    });
    actor.run(Service::CreateMailing { content }).unwrap();
    let delete =
        || Service::ChangeTags { change: Box::new(onsale_domain::customers::tags::TagChange::Delete { id: 1 }) };
    assert_eq!(actor.run(delete()), Err(Rejection::ReferenceInUse));
    actor.run(Service::CancelMailing { id: 1 }).unwrap();
    assert_eq!(actor.run(delete()), Ok(()));
}

#[test]
fn notes_of_cash_sessions_are_kept_as_long_as_invoices() {
    let mut actor = Actor::new();
    for (id, years) in [(1, 12), (2, 10)] {
        for (call, action) in [(1, Action::Open), (2, Action::Close)] {
            let mut change = Box::new(session(id, action, call));
            change.steps[0].at_ms = NOW_MS - years * 365 * 86_400_000;
            assert_eq!(actor.run(Service::AppendToTill { change }), Ok(()));
        }
    }
    assert!(actor.0.has_overdue_texts(0, NOW_MS));
    assert_eq!(actor.run(Service::ExpireTexts { starts_at_ms: 0 }), Ok(()));
    assert!(!actor.0.has_overdue_texts(0, NOW_MS));
    assert_eq!([1, 2].map(|id| actor.state().tills.get(id).unwrap().steps[0].note.len()), [0, 500]);
}
