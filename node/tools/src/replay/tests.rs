//! Replays of seeded nights: unchanged they are the real night, and changed they are near the one that would have been.

mod evening;
mod pieces;

use std::time::Instant;

use onsale_backup::Item;

use self::evening::{BUYER, Evening, SHOP, Terms, price_file, source_of};
use super::settings::Settings;
use super::source::Source;
use super::tally::Figures;
use super::what_if::{Admission, Doubles, Script};
use super::*;

const ROOM: Terms = Terms {
    seed: 1,
    seats: 400,
    per_minute: Some(120),
    hold_ttl_s: 120,
    price: Some(50),
};
const RUSH: Terms = Terms {
    per_minute: None,
    ..ROOM
};

fn try_study(source: &Source, wishes: &[&str]) -> anyhow::Result<Study> {
    let wishes = wishes.iter().map(|typed| Wish::read(typed));
    Study::of(source, &wishes.collect::<anyhow::Result<Vec<_>>>()?)
}

fn study(terms: Terms, wishes: &[&str]) -> Study {
    try_study(&Evening::pass(terms).source(), wishes).unwrap()
}

fn figures(study: &Study, night: usize) -> &Figures {
    &study.nights[night].night.figures
}

#[test]
fn with_nothing_changed_the_model_has_the_figures_and_the_seats_of_the_real_night() {
    let mut untraced = 0;
    for seed in 0..8 {
        let evening = Evening::pass(Terms {
            seed,
            seats: 300,
            per_minute: ROOM.per_minute.filter(|_| seed % 2 == 0),
            price: ROOM.price.filter(|_| seed % 4 < 2),
            ..ROOM
        });
        let source = evening.source();
        let real = real::play(&source.log).unwrap();
        assert_eq!(real.digest, evening.sale.digest(), "seed {seed}");
        let known = &real.night.figures;
        assert_eq!(known.all.seats_sold, u64::from(evening.sale.counts().sold));
        assert_eq!(known.all.money, evening.sale.image().earnings().total);
        assert!(
            known.holds_lapsed > 0 && known.sold_90_percent_ms.is_some(),
            "seed {seed}"
        );

        let script = Script {
            log: &source.log,
            meant: &real.intentions,
            doubles: Doubles::new(&real.intentions),
        };
        let control = what_if::play(&script, &Settings::default(), Admission::Recorded).unwrap();
        let alike = what_if::play(
            &script,
            &Settings::default(),
            Admission::WhileAlike(&control.free),
        );
        for played in [&control, &alike.unwrap()] {
            assert_eq!(played.night.figures.known(), *known, "seed {seed}");
            assert_eq!(played.night.sold, real.night.sold, "seed {seed}");
            assert_eq!(played.guesses.steered_from_ms, None, "seed {seed}");
        }
        untraced += evening.untraced;
    }
    assert!(untraced > 0, "no night was ever full");
}

#[test]
fn setting_what_was_set_changes_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("same, again.toml");
    std::fs::write(&file, price_file(ROOM.seats, 50)).unwrap();
    let wish = format!("hold_ttl=2m,prices={}", file.display());
    for terms in [ROOM, RUSH] {
        let study = study(terms, &[&wish]);
        assert_eq!(figures(&study, 1), figures(&study, 0));
        assert!(study.nights[1].says[0].starts_with("Nothing would have changed"));
    }
}

/// The same fans go through the other night themselves, which the log of the first knows only in part.
#[test]
fn what_is_told_of_another_night_is_near_what_the_same_people_do_on_it() {
    let room = Terms {
        seats: 2_000,
        per_minute: Some(400),
        ..ROOM
    };
    let others = [
        (
            "hold_ttl=60",
            Terms {
                hold_ttl_s: 60,
                ..room
            },
        ),
        (
            "hold_ttl=600",
            Terms {
                hold_ttl_s: 600,
                ..room
            },
        ),
        (
            "pace=100",
            Terms {
                per_minute: Some(100),
                ..room
            },
        ),
    ];
    let told = study(room, &others.map(|(wish, _)| wish));
    let mut far = Vec::new();
    for (night, (wish, terms)) in (1..).zip(others) {
        let truth = study(terms, &[]);
        type Figure = fn(&Figures) -> u64;
        let compared: [(&str, Figure); 5] = [
            ("seats", |of| of.all.seats_sold),
            ("90 % sold", |of| of.sold_90_percent_ms.unwrap_or(0)),
            ("lapsed", |of| of.holds_lapsed),
            ("too late", |of| of.too_late_to_pay),
            ("wait", |of| of.all.wait_median_ms.unwrap_or(0)),
        ];
        for (name, of) in compared {
            let [real, told, truth] =
                [figures(&told, 0), figures(&told, night), figures(&truth, 0)].map(of);
            println!("{wish}: {name} was {real}, is told as {told}, and is {truth}");
            if told.abs_diff(truth) > truth / 5 + 5 {
                far.push((wish, name));
            }
        }
    }
    assert_eq!(far, []);
}

#[test]
fn other_prices_change_the_money_and_nothing_else() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("dearer.toml");
    std::fs::write(&file, price_file(ROOM.seats, 60)).unwrap();
    let wish = format!("prices={}", file.display());
    for price in [ROOM.price, None] {
        let study = study(Terms { price, ..ROOM }, &[&wish]);
        let (real, dearer) = (figures(&study, 0), figures(&study, 1));
        assert_eq!(study.nights[1].night.sold, study.nights[0].night.sold);
        assert_eq!(dearer.all.money, real.all.seats_sold as i64 * 6_000);
        assert_eq!(dearer.all.seats_sold_assumed, 0);
        let says = study.nights[1].says.join(" ");
        assert_eq!(says.contains("more (+20.0 %)"), price.is_some(), "{says}");
    }
}

#[test]
fn an_allotment_moves_seats_between_channels() {
    let named = format!("cap.{}=50", SHOP.to_uppercase());
    for terms in [ROOM, RUSH] {
        let study = study(terms, &[&named, "floor.2=300"]);
        let sold = |night, channel| figures(&study, night).channels[&channel].seats_sold;
        assert!(sold(0, 2) > 60 && (30..=50).contains(&sold(1, 2)));
        assert!(sold(0, 1) > 200 && sold(2, 1) <= 100);
        // Only a waiting room knows who else would have bought.
        let headline = &study.nights[2].says[0];
        assert_eq!(
            headline.starts_with("At least"),
            terms.per_minute.is_none(),
            "{headline}"
        );
        assert!(terms.per_minute.is_none() || sold(1, 1) > sold(0, 1));
        assert_eq!(figures(&study, 0).turned_away_by_allotment, 0);
        assert!(figures(&study, 1).turned_away_by_allotment > 5);
    }
}

#[test]
fn without_a_room_patient_buyers_get_what_comes_back_late() {
    let study = study(RUSH, &["hold_ttl=10m", "hold_ttl=10m,patience=0"]);
    let sold = |night| figures(&study, night).all.seats_sold;
    assert!(sold(1) > sold(2), "{} and {}", sold(1), sold(2));
    assert_eq!(figures(&study, 1).too_late_to_pay, 0);
    assert!(study.lacks_demand);
    assert!(study.assumptions.join(" ").contains("lower bounds"));
}

#[test]
fn a_log_that_does_not_lead_to_the_recorded_digests_is_refused() {
    let items = Evening::pass(Terms { seats: 300, ..RUSH }).items();
    let refusal = |items| source_of(items).err().expect("is refused").to_string();
    let mut shorter = items.clone();
    shorter.remove(100);
    assert!(refusal(shorter).contains("digests DIFFER after entry 256"));
    let mut bare = items.clone();
    bare.retain(|item| matches!(item, Item::Entry { .. }));
    assert!(refusal(bare).contains("no digest"));

    let mut source = source_of(items[..300].to_vec()).unwrap();
    let checks = try_study(&source, &[]).unwrap().checks;
    assert!(
        checks[0].contains("No digest covers the last"),
        "{checks:?}"
    );
    source.log.lines.pop();
    assert!(
        try_study(&source, &[])
            .err()
            .unwrap()
            .to_string()
            .contains("DIFFER")
    );
}

#[test]
fn bad_settings_are_refused_with_their_cause() {
    for typed in [
        "",
        "ttl=600",
        "hold_ttl",
        "hold_ttl=0",
        "hold_ttl=1.5h",
        "hold_ttl=é",
        "hold_ttl=99999999999999999h",
        "pace=0",
        "pace=3,000",
        "cap=5",
        "floor.1=-1",
        "prices=/",
    ] {
        let said = Wish::read(typed).unwrap_err().to_string();
        assert!(
            said.contains("Available settings: hold_ttl=TIME"),
            "{typed}: {said}"
        );
    }
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("dollars.toml");
    std::fs::write(&file, price_file(300, 60).replace("EUR", "USD")).unwrap();
    let source = Evening::pass(Terms { seats: 300, ..RUSH }).source();
    for (typed, cause) in [
        ("pace=100", "waiting room"),
        ("cap.Nobody=5", "Choose from 1 (Web), 2 (Corner"),
        ("floor.1=301", "must not exceed the venue's capacity"),
        ("floor.1=20,cap.web=10", "above its cap"),
        ("hold_ttl=5,hold_ttl=6", "twice"),
        (&format!("prices={}", file.display()), "sold in EUR"),
    ] {
        let said = format!("{:#}", try_study(&source, &[typed]).err().unwrap());
        assert!(said.starts_with("--set ") && said.contains(cause), "{said}");
    }
}

#[test]
fn reports_are_the_same_each_time_name_no_buyer_and_keep_names_as_text() {
    let source = Evening::pass(ROOM).source();
    let reports = || {
        let study = try_study(&source, &["hold_ttl=45", "pace=40,cap.2=90"]).unwrap();
        let page = page::write(&study, source.log.start.venue());
        [
            text::write(&study),
            page,
            serde_json::to_string(&study).unwrap(),
        ]
    };
    let [text, page, json] = reports();
    assert!([&text, &page, &json] == reports().each_ref());
    assert!(text.contains("Digests equal") && text.contains("instead") && !text.contains('\u{1b}'));
    assert!(page.contains("&lt;script&gt;") && page.contains("&quot;&lt;b&gt;"));
    assert!(
        ["<script", "<b>", "NaN", "src=", "href="]
            .iter()
            .all(|bad| !page.contains(bad))
    );
    for report in [text, page, json] {
        assert!(!report.contains("b0b0cafe") && !report.contains(&BUYER.to_string()[..20]));
    }
}

/// `cargo test --release -p tools --lib cost_grows -- --ignored --nocapture`
#[test]
#[ignore = "slow: replays a sale of 50,000 seats"]
fn cost_grows_with_the_log() {
    for seats in [5_000, 50_000] {
        let per_minute = Some(seats / 5);
        let items = Evening::pass(Terms {
            seats,
            per_minute,
            ..ROOM
        })
        .items();
        let began = Instant::now();
        let source = source_of(items).unwrap();
        let read = began.elapsed();
        try_study(&source, &["hold_ttl=60", &format!("pace={}", seats / 10)]).unwrap();
        let commands = source.proof.commands as u32;
        let (read, all) = (read / commands, began.elapsed() / commands);
        println!("{commands} commands: {all:?} each, of which {read:?} to read and compare");
    }
}
