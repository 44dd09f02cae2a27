//! Tests of replays of generated sales. An unchanged replay must equal the real sale, and a scenario must be close to
//! what the same buyers would really have done.

mod fixture;
mod segments;

use std::time::Instant;

use onsale_backup::Item;

use self::fixture::{BUYER, Fixture, Params, SHOP, price_file, source_of};
use super::settings::Settings;
use super::source::Source;
use super::tally::Metrics;
use super::what_if::{Admission, Inputs, StandIns};
use super::*;

const ROOM: Params = Params { seed: 1, seats: 400, per_minute: Some(120), hold_ttl_s: 120, price: Some(50) };
const NO_ROOM: Params = Params { per_minute: None, ..ROOM };
const SMALL_NO_ROOM: Params = Params { seats: 300, ..NO_ROOM };

fn try_study(source: &Source, specs: &[&str]) -> anyhow::Result<Study> {
    let specs = specs.iter().map(|text| ScenarioSpec::parse(text));
    Study::run(source, &specs.collect::<anyhow::Result<Vec<_>>>()?)
}

fn study(params: Params, specs: &[&str]) -> Study {
    try_study(&Fixture::run(params).source(), specs).unwrap()
}

/// Index 0 is the real sale, and the scenarios follow in the order of their specs.
fn metrics(study: &Study, index: usize) -> &Metrics {
    &study.scenarios[index].result.metrics
}

#[test]
fn unchanged_model_reproduces_the_real_sale() {
    let mut unlogged = 0;
    for seed in 0..8 {
        let fixture = Fixture::run(Params {
            seed,
            seats: 300,
            per_minute: ROOM.per_minute.filter(|_| seed % 2 == 0),
            price: ROOM.price.filter(|_| seed % 4 < 2),
            ..ROOM
        });
        let source = fixture.source();
        let real = real::play(&source.log).unwrap();
        assert_eq!(real.digest, fixture.sale.digest(), "seed {seed}");
        let logged = &real.result.metrics;
        assert_eq!(logged.all.seats_sold, u64::from(fixture.sale.counts().sold));
        assert_eq!(logged.all.money, fixture.sale.image().earnings().total);
        assert!(logged.holds_expired > 0 && logged.sold_90_percent_ms.is_some(), "seed {seed}");

        let inputs = Inputs { log: &source.log, intent: &real.intentions, stand_ins: StandIns::new(&real.intentions) };
        let unchanged = Settings::default();
        let control = what_if::play(&inputs, &unchanged, Admission::Recorded).unwrap();
        let admission = Admission::WhileSimilar(&control.availability);
        let hybrid = what_if::play(&inputs, &unchanged, admission);
        for run in [&control, &hybrid.unwrap()] {
            assert_eq!(run.result.metrics.logged(), *logged, "seed {seed}");
            assert_eq!(run.result.sold, real.result.sold, "seed {seed}");
            // Admission never switched from the log to the simulated controller.
            assert_eq!(run.guesses.simulated_from_ms, None, "seed {seed}");
        }
        unlogged += fixture.unlogged;
    }
    assert!(unlogged > 0, "no generated sale ever ran out of seats");
}

#[test]
fn original_settings_change_nothing() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("same, again.toml");
    std::fs::write(&file, price_file(ROOM.seats, 50)).unwrap();
    let spec = format!("hold_ttl=2m,prices={}", file.display());
    for params in [ROOM, NO_ROOM] {
        let study = study(params, &[&spec]);
        assert_eq!(metrics(&study, 1), metrics(&study, 0));
        assert!(study.scenarios[1].summary[0].starts_with("Nothing would have changed"));
    }
}

/// The ground truth comes from running the same fans with the new settings. The original log knows them only in part.
#[test]
fn prediction_is_close_to_a_real_run_with_the_same_buyers() {
    let room = Params { seats: 2_000, per_minute: Some(400), ..ROOM };
    let with_ttl = |hold_ttl_s| Params { hold_ttl_s, ..room };
    let with_pace = |per_minute| Params { per_minute, ..room };
    let others = [("hold_ttl=60", with_ttl(60)), ("hold_ttl=600", with_ttl(600)), ("pace=100", with_pace(Some(100)))];
    let predicted = study(room, &others.map(|(spec, _)| spec));
    let mut outliers = Vec::new();
    for (index, (spec, params)) in (1..).zip(others) {
        let truth = study(params, &[]);
        type Metric = fn(&Metrics) -> u64;
        let compared: [(&str, Metric); 5] = [
            ("seats", |it| it.all.seats_sold),
            ("90 % sold", |it| it.sold_90_percent_ms.unwrap_or(0)),
            ("lapsed", |it| it.holds_expired),
            ("too late", |it| it.too_late_to_pay),
            ("wait", |it| it.all.wait_median_ms.unwrap_or(0)),
        ];
        for (name, metric) in compared {
            let real = metric(metrics(&predicted, 0));
            let predicted = metric(metrics(&predicted, index));
            let truth = metric(metrics(&truth, 0));
            println!("{spec}: {name} was {real}, predicted {predicted}, actual {truth}");
            let tolerance = truth / 5 + 5;
            if predicted.abs_diff(truth) > tolerance {
                outliers.push((spec, name));
            }
        }
    }
    assert_eq!(outliers, []);
}

#[test]
fn new_prices_change_only_the_revenue() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("dearer.toml");
    std::fs::write(&file, price_file(ROOM.seats, 60)).unwrap();
    let spec = format!("prices={}", file.display());
    for price in [ROOM.price, None] {
        let study = study(Params { price, ..ROOM }, &[&spec]);
        let (real, dearer) = (metrics(&study, 0), metrics(&study, 1));
        assert_eq!(study.scenarios[1].result.sold, study.scenarios[0].result.sold);
        assert_eq!(dearer.all.money, real.all.seats_sold as i64 * 6_000);
        assert_eq!(dearer.all.seats_sold_assumed, 0);
        let summary = study.scenarios[1].summary.join(" ");
        let reports_increase = summary.contains("more (+20.0 %)");
        assert_eq!(reports_increase, price.is_some(), "{summary}");
    }
}

#[test]
fn an_allotment_moves_seats_between_channels() {
    let by_name = format!("cap.{}=50", SHOP.to_uppercase());
    for params in [ROOM, NO_ROOM] {
        let study = study(params, &[&by_name, "floor.2=300"]);
        let (real, shop_capped, shop_favoured) = (0, 1, 2);
        let (web, shop) = (1, 2);
        let sold = |index, channel| metrics(&study, index).channels[&channel].seats_sold;
        assert!(sold(real, shop) > 60 && (30..=50).contains(&sold(shop_capped, shop)));
        assert!(sold(real, web) > 200 && sold(shop_favoured, web) <= 100);
        // The unmet demand is known only if there was a waiting room.
        let has_room = params.per_minute.is_some();
        let headline = &study.scenarios[shop_favoured].summary[0];
        assert_eq!(headline.starts_with("At least"), !has_room, "{headline}");
        assert!(!has_room || sold(shop_capped, web) > sold(real, web));
        assert_eq!(metrics(&study, real).turned_away_by_allotment, 0);
        assert!(metrics(&study, shop_capped).turned_away_by_allotment > 5);
    }
}

#[test]
fn patient_buyers_get_released_seats_without_a_waiting_room() {
    let study = study(NO_ROOM, &["hold_ttl=10m", "hold_ttl=10m,patience=0"]);
    let sold = |index| metrics(&study, index).all.seats_sold;
    assert!(sold(1) > sold(2), "{} and {}", sold(1), sold(2));
    assert_eq!(metrics(&study, 1).too_late_to_pay, 0);
    assert!(study.lacks_demand);
    assert!(study.assumptions.join(" ").contains("lower bounds"));
}

#[test]
fn digest_mismatch_is_rejected() {
    let items = Fixture::run(SMALL_NO_ROOM).items();
    let refusal = |items| source_of(items).err().expect("is refused").to_string();
    let mut shorter = items.clone();
    shorter.remove(100);
    assert!(refusal(shorter).contains("digests DIFFER after entry 256"));
    let mut no_digests = items.clone();
    no_digests.retain(|item| matches!(item, Item::Entry { .. }));
    assert!(refusal(no_digests).contains("no digest"));

    let mut source = source_of(items[..300].to_vec()).unwrap();
    let checks = try_study(&source, &[]).unwrap().checks;
    assert!(checks[0].contains("No digest covers the last"), "{checks:?}");
    source.log.lines.pop();
    let error = try_study(&source, &[]).err().unwrap();
    assert!(error.to_string().contains("DIFFER"));
}

#[test]
fn bad_settings_are_refused_with_their_cause() {
    for text in [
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
        let error = ScenarioSpec::parse(text).unwrap_err().to_string();
        assert!(error.contains("Available settings: hold_ttl=TIME"), "{text}: {error}");
    }
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("dollars.toml");
    std::fs::write(&file, price_file(300, 60).replace("EUR", "USD")).unwrap();
    let source = Fixture::run(SMALL_NO_ROOM).source();
    for (text, cause) in [
        ("pace=100", "waiting room"),
        ("cap.Nobody=5", "Choose from 1 (Web), 2 (Corner"),
        ("floor.1=301", "must not exceed the venue's capacity"),
        ("floor.1=20,cap.web=10", "above its cap"),
        ("hold_ttl=5,hold_ttl=6", "twice"),
        (&format!("prices={}", file.display()), "sold in EUR"),
    ] {
        let error = format!("{:#}", try_study(&source, &[text]).err().unwrap());
        assert!(error.starts_with("--set ") && error.contains(cause), "{error}");
    }
}

#[test]
fn reports_are_deterministic_anonymous_and_escaped() {
    let source = Fixture::run(ROOM).source();
    let reports = || {
        let study = try_study(&source, &["hold_ttl=45", "pace=40,cap.2=90"]).unwrap();
        let page = page::write(&study, source.log.start.venue());
        let json = serde_json::to_string(&study).unwrap();
        [text::write(&study), page, json]
    };
    let [text, page, json] = reports();
    assert!([&text, &page, &json] == reports().each_ref());
    assert!(text.contains("Digests equal") && text.contains("instead") && !text.contains('\u{1b}'));
    assert!(page.contains("&lt;script&gt;") && page.contains("&quot;&lt;b&gt;"));
    for bad in ["<script", "<b>", "NaN", "src=", "href="] {
        assert!(!page.contains(bad), "{bad}");
    }
    for report in [text, page, json] {
        assert!(!report.contains("b0b0cafe") && !report.contains(&BUYER.to_string()[..20]));
    }
}

/// `cargo test --release -p onsale-tools --lib cost_grows -- --ignored --nocapture`
#[test]
#[ignore = "slow: replays a sale of 50,000 seats"]
fn cost_grows_with_the_log() {
    for seats in [5_000, 50_000] {
        let per_minute = Some(seats / 5);
        let items = Fixture::run(Params { seats, per_minute, ..ROOM }).items();
        let start = Instant::now();
        let source = source_of(items).unwrap();
        let read = start.elapsed();
        try_study(&source, &["hold_ttl=60", &format!("pace={}", seats / 10)]).unwrap();
        let commands = source.proof.commands as u32;
        let (read, all) = (read / commands, start.elapsed() / commands);
        println!("{commands} commands: {all:?} each, of which {read:?} to read and compare");
    }
}
