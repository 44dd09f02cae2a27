//! Renders and checks a sample of every kind of email and SMS. Set `EMAIL_SAMPLES=DIRECTORY` to also save the samples.

use std::path::Path;
use std::sync::Arc;

use onsale_api::time_zone::Zone;
use onsale_core::ids::{OrderId, SaleId, SeatRef};
use onsale_core::inventory::StopTime;
use onsale_core::ticket::Ticket;
use onsale_domain::event::policy::RefundTier;
use onsale_domain::sale::after_sale::{Reversal, ReversalReason};
use onsale_engine::performance::{Move, Performance};
use onsale_engine::profile::Profile;
use onsale_post::{Email, IssueReason};
use onsale_proto::channel::v1::{Row, Seat, SeatMap, Section};
use onsale_tickets::EventKey;

use super::facts::{Bill, Purchase, Terms, TicketFacts};
use super::*;
use crate::context::Resources;

const HOUR_MS: u64 = 3_600_000;
const DAY_MS: u64 = 24 * HOUR_MS;
/// 1 March 2031, 19:30 in Berlin. Nothing here reads the clock.
const START_MS: u64 = 1_930_156_200_000;
const NOW_MS: u64 = START_MS - 30 * DAY_MS;
const ORDER: OrderId = OrderId(0x01a2_b710_7ad6_7e8e_b64b_5400_ee5c_be77);

fn context() -> RenderContext {
    let seats = (18..50).map(|number| Seat { number: format!("{number}"), ..Seat::default() });
    let rows = vec![Row { label: "6".into(), seats: seats.collect() }];
    let sections = vec![Section { name: "Stalls".into(), rows, ..Section::default() }];
    let mut profile = Profile::default();
    profile.name = "Riverside Company".into();
    profile.email = "tickets@riverside.example".into();
    RenderContext {
        season: Default::default(),
        event_id: SaleId(7),
        resets: 0,
        test_mode: false,
        map: Arc::new(SeatMap { sections, ..SeatMap::default() }),
        tables: Vec::new(),
        key: Some(EventKey::new(SaleId(7), [7; 32])),
        calendar_id: "07".into(),
        performance: Performance {
            name: "Twelfth Night".into(),
            venue: "The Playhouse".into(),
            address: "Uferstraße 8, 13357 Berlin".into(),
            zone: Zone::find("Europe/Berlin").unwrap(),
            starts_at_ms: Some(START_MS as i64),
            ..Performance::default()
        },
        profile,
        resources: Arc::new(Resources::new(&onsale_post::Config::default()).unwrap()),
    }
}

/// Returns the facts of order 42 (stored zero-based, as 41), with `count` adult tickets at 45.00 EUR and three refund
/// tiers.
fn facts(occasion: Occasion, count: u16) -> Facts {
    let names = [("en", "Adult"), ("zh", "成人票"), ("", "adult")];
    let names = names.map(|(tag, name)| (tag.to_owned(), name.to_owned())).to_vec();
    let tier = |before_ms: u64, share_ppm, fee| {
        let tier = RefundTier { before_ms, share_ppm, fee };
        (START_MS - before_ms, tier)
    };
    let terms = Arc::new(Terms {
        names: names.clone(),
        refunds: vec![tier(60 * DAY_MS, 1_000_000, 0), tier(7 * DAY_MS, 800_000, 0), tier(DAY_MS, 500_000, 100)],
        ..Terms::default()
    });
    let tickets = (0..count).map(|place| TicketFacts {
        number_ending: onsale_domain::orders::ticket_numbers::NumberEnding::Keyed { value: 0 },
        ticket: Ticket {
            number: TicketNumber { order: 41, place },
            order: ORDER,
            generation: 0,
            kind: Some(0),
            place: SeatRef { section: 0, seat: place.into() },
            trip: None,
            last_section: 0,
        },
        terms: Arc::clone(&terms),
        price: Some(4_500),
        encrypted_holder: None,
        holder: String::new(),
    });
    let count = i64::from(count);
    let bill = Bill {
        currency: "EUR".into(),
        tickets: [(((0, 0), names, 4_500), count)].into(),
        fees: vec![("Booking fee".into(), 200 * count)],
        tax: 326 * count,
        total: 4_700 * count,
        ..Bill::default()
    };
    let purchase = Purchase {
        id: ORDER,
        number: 41,
        bill: Some(bill),
        is_season: matches!(occasion, Occasion::Issued(IssueReason::Season)),
        is_refunded: matches!(occasion, Occasion::Cancelled),
        has_hidden_tickets: false,
        refund_until_ms: matches!(occasion, Occasion::Moved).then_some(NOW_MS + 14 * DAY_MS),
    };
    Facts { occasion, at_ms: NOW_MS, purchase: Some(purchase), tickets: tickets.collect(), ..Facts::default() }
}

fn recipient(language: &str) -> Person {
    Person {
        name: "Ada".into(),
        language: language.into(),
        order_url: "https://shop.example/o/k3Jd9".into(),
        ..Person::default()
    }
}

/// Returns each sample's name, its facts, and words that its English email and SMS must have.
fn samples() -> Vec<(&'static str, Facts, &'static str)> {
    let issued = |reason| facts(Occasion::Issued(reason), 1);
    let guest = |occasion, count| Facts { purchase: None, ..facts(occasion, count) };
    // A reversal undoes part of an order. `remaining` tickets are left afterwards, and `change` says where the money
    // goes.
    let reversal = |remaining, change: fn(&mut Reversal)| {
        let mut reversal = Reversal { reason: ReversalReason::Requested, tickets: 1, ..Reversal::default() };
        change(&mut reversal);
        let occasion = Occasion::Reversal(reversal, EventStatus::AsPlanned);
        facts(occasion, remaining)
    };
    let to_voucher = Reversal { to_voucher: 4_500, ..Reversal::default() };
    let ticket = TicketNumber { order: 41, place: 0 };
    let until_ms = NOW_MS + HOUR_MS / 4;
    let opens_at_ms = until_ms;

    let confirmation = facts(Occasion::Confirmation, 2);
    let reissue = issued(IssueReason::Replaced);
    let gift_sent = facts(Occasion::Given(ticket), 1);
    let gift_received = guest(Occasion::Issued(IssueReason::Gift), 1);
    let offer = facts(Occasion::Offered(ticket, 4_000), 1);
    let withdrawal = issued(IssueReason::Withdrawn);
    let resale_purchase = issued(IssueReason::Resale);
    let resale = reversal(0, |it| (it.by_partner, it.resale_profit) = (4_500, Some(500)));
    let provider = reversal(1, |it| it.to_provider = 4_500);
    let mut transfer = provider.clone();
    transfer.is_bank_transfer = true;
    let dispute = reversal(0, |it| (it.to_provider, it.on_hold) = (4_500, 4_500));
    let cash = reversal(0, |it| it.by_partner = 4_500);
    let voucher = reversal(0, |it| it.to_voucher = 4_500);
    let payout = facts(Occasion::Reversal(to_voucher, EventStatus::Cancelled), 0);
    let exchange = reversal(0, |it| (it.by_partner, it.credit) = (500, 4_000));
    let goodwill = reversal(1, |it| (it.reason, it.tickets, it.by_partner) = (ReversalReason::Goodwill, 0, 500));
    let void = reversal(1, |it| it.reason = ReversalReason::Voided);
    let chargeback = reversal(0, |it| it.reason = ReversalReason::Dispute);
    let reminder = guest(Occasion::Reminder { opens_at_ms }, 0);
    let admission = guest(Occasion::YourTurn { until_ms }, 0);
    let waiting_list = guest(Occasion::WaitingList { until_ms }, 0);
    let rescheduling = facts(Occasion::Moved, 1);
    let cancellation = facts(Occasion::Cancelled, 0);
    vec![
        ("confirmation", confirmation, "The total is €94.00"),
        ("named", issued(IssueReason::Named), "now has a name"),
        ("changed", issued(IssueReason::Changed), "Their codes stay valid"),
        ("group-complete", issued(IssueReason::GroupComplete), "now valid"),
        ("season", issued(IssueReason::Season), "season ticket"),
        ("exchange", issued(IssueReason::Exchange), "Your exchange"),
        ("reissue", reissue, "old code no longer works"),
        ("gift-given", gift_sent, "(Stalls, Row 6, Seat 18)"),
        ("gift-received", gift_received, "been given a ticket"),
        ("resale-offered", offer, "at €40.00"),
        ("resale-withdrawn", withdrawal, "no longer for sale"),
        ("resale-bought", resale_purchase, "bought a resale ticket"),
        ("resale-sold", resale, "profit of €5.00"),
        ("refund-provider", provider, "on its way"),
        ("refund-transfer", transfer, "by bank transfer"),
        ("refund-disputed", dispute, "on hold"),
        ("refund-cash", cash, "where you paid"),
        ("refund-voucher", voucher, "credited to your voucher"),
        ("refund-payout", payout, "balance paid out"),
        ("refund-exchange", exchange, "difference"),
        ("refund-goodwill", goodwill, "does not cancel"),
        ("voided", void, "without a refund"),
        ("chargeback", chargeback, "after a chargeback"),
        ("reminder", reminder, "19:45"),
        ("your-turn", admission, "until 19:45 (Europe/Berlin)"),
        ("waiting-list", waiting_list, "available again"),
        ("new-date", rescheduling.clone(), "ask for a refund by"),
        ("new-venue", rescheduling, "moved to The Playhouse"),
        ("cancellation", cancellation, "has been cancelled"),
    ]
}

#[test]
fn membership_reminder_names_the_local_last_day() {
    // 23:59 on 1 March in Berlin.
    let facts = facts(Occasion::MembershipEnding { ends_ms: START_MS + 9 * HOUR_MS / 2 - 1 }, 1);
    let email = email_as(Format::Email, &facts);
    assert!(email.text.contains("1 Mar 2031") && email.text.contains("Renew your membership"), "{}", email.text);
    assert!(email.attachments.is_empty());
    for tag in ["de", "es", "fr", "ja", "zh"] {
        let text = write(&facts, &context(), &recipient(tag), Format::Text).email().text;
        assert!(text.contains("2031") && !text.contains("membership"), "{text}");
    }
}

fn render(name: &str, facts: &Facts, context: &RenderContext, tag: &str) -> (Email, String) {
    let email = write(facts, context, &recipient(tag), Format::Email).email();
    let sms = write(facts, context, &recipient(tag), Format::Sms).sms();
    if let Some(directory) = std::env::var_os("EMAIL_SAMPLES") {
        save(&Path::new(&directory).join(tag).join(name), &email, &sms);
    }
    (email, sms)
}

fn email_as(format: Format, facts: &Facts) -> Email {
    write(facts, &context(), &recipient(""), format).email()
}

fn save(directory: &Path, email: &Email, sms: &str) {
    std::fs::create_dir_all(directory).unwrap();
    let save = |name: &str, bytes: &[u8]| std::fs::write(directory.join(name), bytes).unwrap();
    save("email.html", email.standalone_html().as_bytes());
    let text = format!("{}\n\n{}", email.subject, email.text);
    save("email.txt", text.as_bytes());
    save("sms.txt", sms.as_bytes());
    for file in &email.attachments {
        save(&file.name, &file.bytes);
    }
}

fn calendar(email: &Email) -> &str {
    std::str::from_utf8(&email.attachments.last().unwrap().bytes).unwrap()
}

#[test]
fn email_samples_say_what_happened_and_when() {
    let mut context = context();
    for (name, facts, words) in samples() {
        context.performance.last_move = Some(Move {
            number: 1,
            previous_starts_at_ms: (name == "new-date").then_some((START_MS - 7 * DAY_MS) as i64),
            previous_venue: (name == "new-venue").then(|| "Town Hall".into()),
        });
        let languages =
            [("en", "1 Mar 2031, 19:30", "on its way", "refund"), ("zh-CN", "2031年3月1日 19:30", "正在原路", "退款")];
        for (tag, date, under_way, refund) in languages {
            let (email, sms) = render(name, &facts, &context, tag);
            assert!(email.subject.contains(date), "{name}: {}", email.subject);
            assert!(sms.contains(date), "{name}: {sms}");
            for text in [&email.text, &email.html, &sms] {
                // Only a refund through the payment provider is "on its way". A chargeback is never called a refund,
                // and a recipient who bought nothing sees no price.
                assert!(tag != "en" || text.contains(words), "{name}: {text}");
                let is_under_way = name == "refund-provider";
                assert_eq!(text.contains(under_way), is_under_way, "{text}");
                assert!(name != "chargeback" || !text.contains(refund), "{text}");
                assert!(facts.purchase.is_some() || !text.contains('€'), "{text}");
            }
            let (files, has_codes) = (&email.attachments, facts.occasion.has_codes());
            let has_pdf = files.iter().any(|file| file.bytes.starts_with(b"%PDF"));
            assert_eq!(has_pdf, has_codes, "{name}");
            assert_eq!(!email.inline.is_empty(), has_codes, "{name}");
        }
    }
}

#[test]
fn slow_payment_notices_have_bank_details_only_while_money_is_expected() {
    use onsale_domain::orders::outbox::SlowPaymentStage::*;
    let account = onsale_core::orders::payments::BankAccount {
        holder: "Riverside <Company>".into(),
        iban: "DE89370400440532013000".into(),
        bic: String::new(),
        bank_name: "Uferbank".into(),
    };
    let (context, week_ms) = (context(), Some(NOW_MS + 7 * DAY_MS));
    for (name, stage, until_ms, words) in [
        ("transfer", Started, week_ms, "Please transfer €94.00"),
        ("transfer-reminder", Reminder, week_ms, "6 Feb"),
        ("transfer-underpaid", Underpaid, week_ms, "remaining €94.00"),
        ("transfer-lapsed", Lapsed, week_ms, "do not transfer"),
        ("transfer-cancelled", Cancelled, week_ms, "do not pay"),
        ("transfer-moved", Started, week_ms, "has a new date"),
        ("debit-moved", Started, week_ms, "has a new date"),
        ("debit", Started, week_ms, "being processed"),
        ("debit-failed", Failed, week_ms, "pay another way by"),
        ("debit-failed-late", Failed, None, "no longer reserved"),
        ("debit-lapsed", Lapsed, week_ms, "has ended before"),
    ] {
        let is_transfer = name.starts_with("transfer");
        let payment = slow_payment::SlowPayment {
            stage,
            order: ORDER,
            due: onsale_core::orders::Money::new("EUR", 9_400),
            refund_occasion: None,
            refund_until_ms: week_ms.filter(|_| name.ends_with("moved")),
            until_ms,
            transfer: is_transfer.then(|| (account.clone(), "RF18539007547034".into())),
        };
        let facts = Facts { occasion: Occasion::SlowPayment(Box::new(payment)), ..Facts::default() };
        let is_expected = is_transfer && !matches!(stage, Lapsed | Cancelled);
        for tag in ["en", "zh-CN"] {
            let (email, sms) = render(name, &facts, &context, tag);
            for text in [&email.text, &email.html, &sms] {
                assert!(tag != "en" || text.contains(words), "{name}: {text}");
                // The IBAN appears only while the buyer should pay. The payment reference is in every notice about a
                // transfer.
                let has = ["DE89 3704 0044 0532 0130 00", "RF18 5390 0754 7034"].map(|it| text.contains(it));
                assert_eq!(has, [is_expected, is_transfer], "{name}: {text}");
                assert!(text.contains("shop.example/o/") && !text.contains("BIC"));
            }
            assert!(email.attachments.is_empty() && !email.html.contains("<Company>"));
        }
    }
}

#[test]
fn confirmation_has_seats_price_and_open_refund_tiers() {
    let (facts, context) = (facts(Occasion::Confirmation, 2), context());
    let text = email_as(Format::Text, &facts).text;
    for words in [
        "Twelfth Night\nSaturday, 1 March 2031 at 19:30\nThe Playhouse\n",
        "2. Stalls, Row 6, Seat 19\n   Ticket type: Adult\n   Ticket number: 42-2-",
        "2 × Adult: €90.00\nBooking fee: €4.00\nTotal: €94.00\nTax included: €6.52\n",
        "Refund terms\nUntil 22 Feb 2031, 19:30: refund of 80% of the ticket price.\n",
        "Booking fees are not refunded.",
    ] {
        assert!(text.contains(words), "{words} is not in {text}");
    }
    let sms = write(&facts, &context, &Person::default(), Format::Sms).sms();
    // In GSM-7, the euro sign takes the room of two characters.
    let sms = sms.replace('€', "__");
    assert!(sms.is_ascii() && sms.len() <= 160, "{sms}");
}

#[test]
fn amounts_follow_the_language_and_keep_an_sms_in_gsm_7() {
    let (facts, context) = (facts(Occasion::Confirmation, 2), context());
    let notice = |format| write(&facts, &context, &recipient("de-DE"), format);
    let (text, sms) = (notice(Format::Text).email().text, notice(Format::Sms).sms());
    assert!(text.contains("94,00\u{a0}€"), "{text}");
    assert!(text.contains("Samstag, 1. März 2031"), "{text}");
    assert!(sms.contains("94,00 €"), "{sms}");
    let about = notice(Format::SmsTemplate).about;
    assert!(matches!(about, NoticeKind::Order { total, .. } if total == "94.00 EUR"));
    let mexican = context.resources.languages.find("es-MX");
    assert_eq!(mexican.money(150, "MXN"), "$1.50");
    let english = context.resources.languages.find("en");
    assert_eq!(english.money_for_sms(150_000, "INR"), "1,500.00 INR");
}

#[test]
fn calendar_entry_keeps_its_id_through_a_move_and_a_cancellation() {
    let mut context = context();
    for (occasion, expected) in [
        (Occasion::Confirmation, ["SEQUENCE:0", "DTSTART:20310301T183000Z"]),
        (Occasion::Moved, ["SEQUENCE:1", "DTSTART:20310302T183000Z"]),
        (Occasion::Cancelled, ["SEQUENCE:2", "STATUS:CANCELLED"]),
    ] {
        let email = write(&facts(occasion, 1), &context, &recipient(""), Format::Email).email();
        let file = calendar(&email);
        assert!(expected.iter().all(|line| file.contains(line)), "{file}");
        assert!(file.contains("07-0-1\r\n"), "the UID has changed: {file}");
        assert!(!file.contains("shop.example"), "{file}");
        context.performance.starts_at_ms = Some((START_MS + DAY_MS) as i64);
        context.performance.last_move = Some(Move { number: 1, ..Move::default() });
    }
}

#[test]
fn full_refund_after_a_move_hides_the_tiers_that_end_before_it() {
    let mut facts = facts(Occasion::Confirmation, 1);
    // The full refund lasts until 2 days before the start. The 80% tier ends earlier (7 days before), and the 50% tier
    // later (1 day before).
    facts.purchase.as_mut().unwrap().refund_until_ms = Some(START_MS - 2 * DAY_MS);
    let text = email_as(Format::Text, &facts).text;
    assert!(text.contains("50%") && !text.contains("80%"), "{text}");
}

#[test]
fn default_terms_state_the_enforced_deadline() {
    let mut facts = facts(Occasion::Confirmation, 1);
    Arc::make_mut(&mut facts.tickets[0].terms).refunds = vec![(START_MS + DAY_MS, RefundTier::UNTIL_END)];
    let text = email_as(Format::Text, &facts).text;
    assert!(text.contains("Until 2 Mar 2031, 19:30: full"), "{text}");
    assert!(text.contains("once a ticket has been used"), "{text}");
}

#[test]
fn exchange_names_what_was_charged() {
    let mut facts = facts(Occasion::Issued(IssueReason::Exchange), 1);
    let purchase = facts.purchase.as_mut().unwrap();
    purchase.bill.as_mut().unwrap().for_exchange = 200;
    let text = email_as(Format::Text, &facts).text;
    assert!(text.contains("including any fee: €2.00"), "{text}");
}

#[test]
fn slot_ticket_has_its_own_time() {
    let (mut facts, slot_ms) = (facts(Occasion::Confirmation, 1), START_MS + 100 * DAY_MS);
    facts.own_starts_ms.insert((0, slot_ms));
    let terms = Arc::make_mut(&mut facts.tickets[0].terms);
    (terms.own_start_ms, terms.entry_ms) = (Some(slot_ms), [(slot_ms, slot_ms + HOUR_MS)].into());
    let email = email_as(Format::Email, &facts);
    assert_eq!(email.subject, "Your order: Twelfth Night, 9 Jun 2031, 20:30");
    assert!(email.text.contains("Entry: 9 Jun 2031, 20:30 – 21:30"));
    assert!(!email.text.contains("March"));
    assert!(calendar(&email).contains("DTSTART:20310609T183000Z"));

    (facts.occasion, facts.has_slots) = (Occasion::Moved, true);
    let sms = write(&facts, &context(), &recipient(""), Format::Sms).sms();
    assert!(sms.contains("9 Jun") && !sms.contains("has moved"), "{sms}");
}

#[test]
fn pass_keeps_the_first_day_beside_a_later_day_ticket() {
    let mut facts = facts(Occasion::Confirmation, 2);
    facts.own_starts_ms.insert((0, START_MS + DAY_MS));
    Arc::make_mut(&mut facts.tickets[1].terms).own_start_ms = Some(START_MS + DAY_MS);
    let email = email_as(Format::Text, &facts);
    assert_eq!(email.subject, "Your order: Twelfth Night, 1 Mar 2031, 19:30");
}

#[test]
fn season_ticket_promises_no_partial_refund() {
    let facts = facts(Occasion::Issued(IssueReason::Season), 1);
    let text = email_as(Format::Text, &facts).text;
    assert!(text.contains("as a whole"), "{text}");
    assert!(!text.contains("80%"), "{text}");
}

#[test]
fn user_input_is_escaped() {
    let (mut context, mut to, mut facts) = (context(), recipient(""), facts(Occasion::Confirmation, 1));
    let (performance, profile) = (&mut context.performance, &mut context.profile);
    let holder = &mut facts.tickets[0].holder;
    for field in
        [&mut performance.name, &mut performance.venue, &mut profile.name, &mut profile.address, &mut to.name, holder]
    {
        *field = "\"><script>{amount}\r\nBcc: x".into();
    }
    to.order_url = "javascript://%0Aalert(1)".into();
    let email = write(&facts, &context, &to, Format::Email).email();
    assert!(!email.html.contains("<script") && !email.html.contains("javascript"));
    let escaped = "order for &quot;&gt;&lt;script&gt;{amount}";
    assert!(email.html.contains(escaped));
    assert!(!email.subject.contains('\n') && !email.from_name.contains('\n'));
}

#[test]
fn large_order_leaves_further_tickets_to_the_pdf() {
    let email = email_as(Format::Email, &facts(Occasion::Confirmation, 23));
    assert_eq!(email.inline.len(), NoticeTicket::SHOWN_MAX);
    assert!(email.html.contains("attached PDF: 3.") && email.html.len() < 50_000);
}

#[test]
fn closed_sale_sends_no_reminder() {
    use onsale_core::ids::{ChannelId, IdempotencyKey, PartnerId};
    use onsale_core::venue::{SectionPlan, Venue};
    use onsale_domain::command::{Command, Request};
    use onsale_domain::orders::outbox::{OutboxEntry, OutboxTopic};

    let sections = vec![SectionPlan::General { capacity: 1, category: 0 }];
    let mut sale = onsale_domain::Sale::new(
        &Venue { sections },
        Default::default(),
        1,
        onsale_core::features::Feature::HIGHEST_LEVEL,
    )
    .unwrap();
    let reminder =
        OutboxEntry { at_ms: NOW_MS, subject: 0, topic: OutboxTopic::Reminder, delivered: 0, has_stable_id: false };
    assert!(Facts::read(&sale, reminder, None).is_some());
    let close = Request {
        partner: PartnerId(0),
        channel: ChannelId(0),
        // A UUIDv7 with the current time.
        key: IdempotencyKey(u128::from(NOW_MS) << 80 | 7 << 76 | 1),
        hash: 0,
        command: Command::CloseSale,
    };
    let outcome = sale.apply(NOW_MS, &close, &mut Vec::new());
    assert!(Facts::read(&sale, reminder, None).is_none(), "{outcome:?}");
}

#[test]
fn held_pass_is_not_dated_by_its_second_day() {
    use onsale_core::ids::{ChannelId, IdempotencyKey, PartnerId};
    use onsale_core::outcome::{SeatRun, SeatRuns};
    use onsale_core::venue::{SectionPlan, Venue};
    use onsale_domain::command::{Request, Service};

    let sections = Vec::from([1, 1, 1].map(|capacity| SectionPlan::General { capacity, category: 0 }));
    let mut sale = onsale_domain::Sale::new(
        &Venue { sections },
        Default::default(),
        1,
        onsale_core::features::Feature::HIGHEST_LEVEL,
    )
    .unwrap();
    let mut policy = onsale_domain::event::policy::Policy::default();
    policy.inventory.passes.push(onsale_core::inventory::Pass { section: 2, includes: vec![0, 1] });
    for (sections, from_ms) in [(vec![0, 2], 0), (vec![1, 2], START_MS)] {
        policy.entry.rules.push(onsale_core::check_in::EntryRule { sections, from_ms, ..Default::default() });
    }
    let policy = policy.into();
    let request = Request {
        partner: PartnerId(0),
        channel: ChannelId(0),
        key: IdempotencyKey(u128::from(NOW_MS) << 80 | 7 << 76 | 1),
        hash: 0,
        command: Service::SetPolicy { policy }.into(),
    };
    let outcome = sale.apply(NOW_MS, &request, &mut Vec::new());
    let starts = |sections: &[u16]| {
        let runs = sections.iter().map(|&section| SeatRun { section, first: 0, count: 1 });
        Vec::from_iter(facts::ticket_starts_of(&sale, &SeatRuns::Many(runs.collect())))
    };
    assert_eq!(starts(&[1]), [(1, START_MS)], "{outcome:?}");
    assert_eq!(starts(&[0, 1]), [(0, 0), (1, START_MS)]);
    assert!(starts(&[0, 1, 2]).is_empty());
}

#[test]
fn trip_ends_at_its_arrival() {
    let mut facts = facts(Occasion::Confirmation, 1);
    let terms = Arc::make_mut(&mut facts.tickets[0].terms);
    (terms.own_start_ms, terms.is_timed) = (Some(START_MS), true);
    terms.arrival = Some(StopTime { at_ms: START_MS + 3 * HOUR_MS, zone: None });
    let section = facts.tickets[0].ticket.place.section;
    let email = email_as(Format::Email, &facts);
    assert!(email.text.contains("19:30 – 22:30"), "{}", email.text);
    assert!(calendar(&email).contains("DTEND:20310301T213000Z"));

    let in_zone = |at_ms, zone: &str| StopTime { at_ms, zone: Some(zone.into()) };
    facts.departures = [(section, in_zone(START_MS, "Europe/London"))].into();
    Arc::make_mut(&mut facts.tickets[0].terms).arrival = Some(in_zone(START_MS + 3 * HOUR_MS, "Europe/Helsinki"));
    let details = write(&facts, &context(), &recipient("en"), Format::Text).details;
    assert_eq!(details.dates, ["Saturday, 1 March 2031 at 18:30 (Europe/London) – 23:30 (Europe/Helsinki)"]);
    assert!(details.short_date.contains("18:30"), "{}", details.short_date);
}

#[test]
fn refund_names_what_was_returned_and_cancels_only_visits_that_have_ended() {
    use onsale_domain::tickets::description::{Description, Times};

    let reversal =
        Reversal { reason: ReversalReason::Requested, tickets: 1, to_provider: 4_500, ..Reversal::default() };
    let mut facts = facts(Occasion::Reversal(reversal, EventStatus::AsPlanned), 1);
    let returned = |starts_ms| {
        let times = Times { starts_ms, slot_starts_ms: starts_ms, ..Times::default() };
        let description = Description { kind: ProductKind::Seats, section: 0, times, holder: None };
        vec![(SeatRef { section: 0, seat: 5 }, description)]
    };
    facts.returned = returned(None);
    let email = email_as(Format::Email, &facts);
    assert!(email.text.contains("No longer in this order: Stalls, Row 6, Seat 23."), "{}", email.text);
    assert!(email.attachments.is_empty(), "the other ticket keeps the calendar entry");

    (facts.returned, facts.revision) = (returned(Some(START_MS + DAY_MS)), 2);
    for (is_section_cancelled, sequence) in [(false, "SEQUENCE:2"), (true, "SEQUENCE:3")] {
        facts.is_section_cancelled = is_section_cancelled;
        let email = email_as(Format::Email, &facts);
        assert!(email.subject.ends_with("2 Mar 2031, 19:30"), "{}", email.subject);
        let file = calendar(&email);
        assert!(["07-1-1", "STATUS:CANCELLED", sequence].iter().all(|line| file.contains(line)), "{file}");
    }
}

#[test]
fn several_products_are_named_with_their_prices_and_terms() {
    let (mut facts, mut context) = (facts(Occasion::Confirmation, 2), context());
    Arc::make_mut(&mut context.map).sections.push(Section { name: "Camping".into(), ..Section::default() });
    let camping = &mut facts.tickets[1];
    (camping.ticket.place, camping.ticket.last_section) = (SeatRef { section: 1, seat: 0 }, 1);
    Arc::make_mut(&mut camping.terms).refunds.clear();
    let names = camping.terms.names.clone();
    let bill = facts.purchase.as_mut().unwrap().bill.as_mut().unwrap();
    bill.tickets = [(((0, 0), names.clone(), 4_500), 1), (((1, 1), names, 1_250), 1)].into();
    let text = write(&facts, &context, &recipient("en"), Format::Text).email().text;
    for words in ["1 × Stalls, Adult: €45.00", "1 × Camping, Adult: €12.50", "Camping, Adult: No refund"] {
        assert!(text.contains(words), "{words} is not in {text}");
    }
}

#[test]
fn failed_exchange_names_its_refund_and_has_no_codes() {
    let email = email_as(Format::Email, &facts(Occasion::ExchangeFailed(1_200), 1));
    assert!(email.text.contains("refunding your payment of €12.00") && email.text.contains("original tickets"));
    assert!(email.attachments.is_empty() && email.inline.is_empty());
}

#[test]
fn both_ends_of_a_pass_have_one_style() {
    let mut facts = facts(Occasion::Confirmation, 1);
    Arc::make_mut(&mut facts.tickets[0].terms).last_entry_ms = START_MS + 2 * DAY_MS;
    let notice = write(&facts, &context(), &recipient("en"), Format::Text);
    assert_eq!(notice.details.dates, ["Saturday, 1 March 2031 at 19:30 – Monday, 3 March 2031 at 19:30"]);
}

#[test]
fn waiting_group_is_not_sent_to_the_entrance() {
    let mut facts = facts(Occasion::Confirmation, 1);
    for group in [None, Some(GroupStage::Waiting)] {
        facts.group = group;
        let text = email_as(Format::Email, &facts).text;
        assert_eq!(text.contains("Show the code"), group.is_none(), "{text}");
    }
}

#[test]
fn confirmation_carries_the_terms_that_its_buyer_accepted() {
    use onsale_domain::returns::contract::{Contract, ContractKind};
    use onsale_log::v1::{ProfileText, PutProfile, SaleTerms};

    let texts =
        |terms: &str| vec![ProfileText { language: "en".into(), terms: terms.into(), ..ProfileText::default() }];
    let earlier = SaleTerms { until_ms: NOW_MS, texts: texts("No dogs."), ..SaleTerms::default() };
    let stored = PutProfile { texts: texts("No cats."), earlier_terms: vec![earlier], ..PutProfile::default() };
    let mut map = onsale_map::Map::default();
    map.profiles.insert(String::new(), onsale_map::Profile(Arc::new(stored)));
    let context = RenderContext { profile: Profile::listed(&map, ""), ..context() };
    for (accepted_at_ms, clause) in [(NOW_MS - 1, "No dogs."), (NOW_MS, "No cats.")] {
        let (kind, currency) = (ContractKind::Admission, "EUR".into());
        let contract =
            Contract { kind, currency, is_withdrawable: true, accepted_at_ms, received_at_ms: Some(NOW_MS + DAY_MS) };
        let facts = Facts { contract: Some(contract), ..facts(Occasion::Confirmation, 1) };
        let email = |format| write(&facts, &context, &recipient("en"), format).email();
        let attachments = email(Format::Email).attachments;
        assert!(attachments.iter().any(|it| it.name == "terms.txt" && it.bytes.ends_with(clause.as_bytes())));
        let text = email(Format::Text).text;
        assert!(text.contains(clause) && !text.contains("withdraw"), "{text}");
    }
}

#[test]
fn online_ticket_has_a_link_for_joining_instead_of_the_venue() {
    const LINK: &str = "https://shop.example/j/a1";
    let mut facts = facts(Occasion::Confirmation, 1);
    facts.online.is_only_online = true;
    facts.online.joiner =
        Some(crate::links::Joiner { order_id: [1; 16], tickets: vec![(1, 0)], is_sold_in_house: false });
    assert!(email_as(Format::Text, &facts).text.contains("where you bought it"));
    facts.online.link = Some(LINK.into());
    let email = email_as(Format::Email, &facts);
    for text in [email.text.as_str(), email.html.as_str(), calendar(&email)] {
        assert!(text.contains(LINK) && text.contains("Online"), "{text}");
        assert!(!text.contains("Playhouse") && !text.contains("at the entrance"), "{text}");
    }
    assert!(!calendar(&email).contains("/o/"));
}
