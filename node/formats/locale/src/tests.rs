//! Reads a small catalogue with operators' files.

use crate::{COMMON, Catalogue, DateStyle, Languages, Translations};

static SAMPLE: Catalogue = crate::catalogue!("sample", "$CARGO_MANIFEST_DIR/src/tests");

fn load(files: &[(&str, impl AsRef<[u8]>)]) -> Result<Languages, String> {
    let directory = tempfile::tempdir().unwrap();
    for (name, content) in files {
        std::fs::write(directory.path().join(name), content).unwrap();
    }
    let translations = Translations::load(directory.path().to_str().unwrap())?;
    translations.check_all(&[&SAMPLE])?;
    Ok(Languages::new(&SAMPLE, &translations))
}

/// Adds a language with an empty file.
fn language(tag: &str) -> crate::Language {
    load(&[(format!("{tag}.ftl").as_str(), "")]).unwrap().find(tag).clone()
}

#[test]
fn common_texts_are_complete() {
    assert_eq!(COMMON.problems(), [""; 0]);
}

#[test]
fn problems_name_missing_texts_and_placeholders() {
    assert_eq!(SAMPLE.problems(), ["de: hello lacks $name", "de: seats is missing"]);
}

#[test]
fn each_text_falls_back_on_its_own() {
    let all = load(&[
        ("de_at.FTL", "sample-hello = Servus { $name }"),
        ("en.ftl", "sample-title = Passes"),
        ("ja.ftl", ""),
        ("README.md", "not a language"),
    ])
    .unwrap();
    let austrian = all.find(" DE-at");
    assert_eq!([austrian.tag(), austrian.name()], ["de-AT", "Deutsch (AT)"]);
    assert_eq!(austrian.fill("hello", &[("name", &"{ $name }")]), "Servus { $name }");
    assert_eq!(austrian.text("title"), "Karten");
    assert_eq!(all.find("fr").text("title"), "Passes");
    // An English text keeps the English plural rules.
    assert_eq!(all.find("ja").plural("seats", 1, &[]), "One seat");
    assert!(austrian.is_translated() && !all.find("ja").is_translated());
}

#[test]
fn common_regions_have_their_formats_without_a_file() {
    let all = load(&[("de.ftl", "sample-title = Billette")]).unwrap();
    let swiss = all.for_reader("de_ch");
    assert_eq!(swiss.text("title"), "Billette");
    assert_eq!(swiss.decimal(150, 2), "1.50");
    assert!(!all.all().contains(swiss));
    let tags = ["de-DE", "en-US", "fr-CA"].map(|tag| all.for_reader(tag).tag());
    assert_eq!(tags, ["de", "en-US", "en"]);
}

#[test]
fn plurals_follow_cldr() {
    let source = "sample-seats = { $n ->\n [one] miejsce\n [few] { $n } miejsca\n *[many] { $n } miejsc\n }";
    let all = load(&[("pl.ftl", source)]).unwrap();
    assert_eq!(
        [1, 2, 12, 10_022].map(|n| all.find("pl").plural("seats", n, &[])),
        ["miejsce", "2 miejsca", "12 miejsc", "10\u{a0}022 miejsca"]
    );
    assert_eq!(all.find("pl").fill("seats", &[("n", &3)]), "3 miejsca");
    assert_eq!(all.find("en").plural("seats", 0, &[]), "No seats");
}

#[test]
fn negotiation_follows_weights_and_offers() {
    let all = load(&[("pt_BR.ftl", ""), ("it.ftl", "")]).unwrap();
    for (header, expected) in [
        ("", None),
        ("de;q=0, *", None),
        ("DE-ch,en", Some("de")),
        ("it, en;q=0.5, de; q=0.8", Some("de")),
        ("pt-PT, en;q=0.9", Some("pt-BR")),
    ] {
        let chosen = all.negotiate(header, &|it| it.tag() != "it");
        assert_eq!(chosen.map(|it| it.tag()), expected, "{header}");
    }
}

#[test]
fn money_is_exact_in_any_locale() {
    for (tag, minor, currency, decimals, expected) in [
        ("en", 5, "USD", 2, "$0.05"),
        ("en", 0, "KWD", 3, "KWD_0.000"),
        ("en", i64::MIN, "EUR", 2, "-€92,233,720,368,547,758.08"),
        ("de", 113_660, "EUR", 2, "1.136,60_€"),
        ("fr", 113_600, "EUR", 2, "1_136,00_€"),
        ("nl", -250, "EUR", 2, "€_-2,50"),
        ("ja", 5000, "JPY", 0, "￥5,000"),
        ("hi", 12_345_600, "INR", 2, "₹1,23,456.00"),
        ("es-MX", 150, "MXN", 2, "$1.50"),
        ("en", 450_000, "HUF", 2, "HUF_4,500"),
        ("en", 450_050, "HUF", 2, "HUF_4,500.50"),
        ("fr-CH", 13_660, "CHF", 2, "136.60_CHF"),
        ("de-AT", 113_660, "EUR", 2, "€_1.136,60"),
        ("qqq", 150, "EUR", 2, "€1.50"),
    ] {
        assert_eq!(language(tag).money(minor, currency, decimals).replace('\u{a0}', "_"), expected);
    }
    assert_eq!([0, 75_000, 1_000_000].map(|ppm| language("de").percentage(ppm)), ["0", "7,5", "100"]);
}

#[test]
fn dates_and_direction_follow_the_locale() {
    let at = jiff::civil::date(2031, 3, 1).at(9, 5, 0, 0);
    let cases = [
        ("en", DateStyle::Long, "Saturday, 1 March 2031 at 09:05"),
        ("en", DateStyle::Medium, "Sat, 1 Mar 2031, 09:05"),
        ("en", DateStyle::Short, "1 Mar 2031, 09:05"),
        ("de", DateStyle::Long, "Samstag, 1. März 2031 um 09:05"),
        ("zh", DateStyle::Short, "2031年3月1日 09:05"),
        ("it", DateStyle::YearMonth, "marzo 2031"),
        ("ja", DateStyle::Weekday, "土"),
    ];
    assert_eq!(cases.map(|(tag, style, _)| language(tag).date(style, at)), cases.map(|it| it.2));
    let all = load(&[("en.ftl", "date-locale = en_us")]).unwrap();
    assert_eq!(["en", "de"].map(|tag| all.find(tag).date(DateStyle::Time, at)), ["9:05\u{a0}AM", "09:05"]);
    assert_eq!(["ar-EG", "he", "hi"].map(|tag| language(tag).direction()), ["rtl", "rtl", "ltr"]);
}

#[test]
fn toml_files_keep_their_texts_and_dates() {
    let all = load(&[
        ("it.toml", "\u{feff}seat.row = 'Fila {label}}'\r\nseat.seat = 'x'\r\nnames.weekdays = 'l,m,m,g,v,sab,d'"),
        ("it.ftl", "common-seat-seat = Posto"),
        ("en.toml", "date.time = '{hour_12}:{minute} {am_pm}'"),
    ])
    .unwrap();
    let (italian, at) = (all.find("it"), jiff::civil::date(2031, 3, 1).at(0, 5, 0, 0));
    assert_eq!(italian.fill("common.seat.row", &[("label", &6)]), "Fila 6}");
    assert_eq!(italian.text("common.seat.seat"), "Posto");
    assert_eq!(italian.date(DateStyle::Long, at), "sab, 1 March 2031, 00:05");
    assert_eq!(
        ["en", "it", "de"].map(|tag| all.find(tag).date(DateStyle::Time, at)),
        ["12:05 am", "12:05 am", "00:05"]
    );
}

#[test]
fn broken_file_is_refused_with_its_line() {
    for (name, source, line, reason) in [
        ("it.ftl", "sample-hello = { $name\n\nsample-title = x", 2, "not valid Fluent"),
        ("it.ftl", "sample-title = a\nè b", 3, "not valid Fluent"),
        ("it.ftl", "sample-title =\nsample-hello = x", 2, "not valid Fluent"),
        ("it.ftl", "sample-titel = x\nsample-a = x", 2, "`sample-titel` is not"),
        ("it.ftl", "title = x", 2, "`title` is not"),
        ("it.ftl", "sample-hello =\n a\n { $nome }", 4, "$nome. This text can use $name"),
        ("it.ftl", "sample-hello = {name}", 2, "Write { $name }"),
        ("it.ftl", "sample-seats = { $n ->\n *[uno] x\n }", 3, "unknown variant"),
        ("it.ftl", "sample-title = x\nsample-title = y", 3, "already in use"),
        ("it.ftl", "sample-hello = Ciao $name", 2, "needs braces"),
        ("it.ftl", "sample-title = a\n sample-hello = b", 3, "Remove the space"),
        ("it.ftl", "-brand = x", 2, "not supported"),
        ("it.ftl", "date-locale = Italian", 2, "language tag"),
        ("it.toml", "seat.row = x", 2, "string"),
        ("it.toml", "[seat]\nrwo = 'x'", 3, "not a known text"),
        ("it.toml", "seat.row = '{row}'", 2, "unknown placeholder row"),
        ("it.toml", "date.time = '{second}'", 2, "unknown placeholder second"),
        ("it.toml", "seat.row = '{label'", 2, "without a }"),
        ("it.toml", "names.months = 'gennaio'", 2, "12 names"),
    ] {
        let error = load(&[(name, format!("# Città\r\n{source}"))]).unwrap_err();
        assert!(error.contains(&format!("{name}, line {line}: ")) && error.contains(reason), "{source}: {error}");
    }
    assert!(load(&[("italian.ftl", "")]).unwrap_err().contains("not a language tag"));
}

#[test]
fn unicode_encodings_work_and_others_are_refused() {
    let source = "\u{feff}sample-title =\r\n    Città\r\n    vecchia\r\n";
    for bytes in [
        source.as_bytes().to_vec(),
        source.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        source.encode_utf16().flat_map(u16::to_be_bytes).collect(),
    ] {
        assert_eq!(load(&[("it.ftl", bytes)]).unwrap().find("it").text("title"), "Città\nvecchia");
    }
    let error = load(&[("it.ftl", b"\nsample-title = Citt\xe0")]).unwrap_err();
    assert!(error.contains("line 2 is neither UTF-8"), "{error}");
}

#[test]
fn export_merges_fallbacks_and_has_no_markup() {
    let all = load(&[("it.ftl", "sample-title = </script>")]).unwrap();
    assert_eq!(
        all.find("it").json(&|key| key != "hello"),
        r#"{"seats":[["n",{"*":[["n"]," seats"],"0":"No seats","one":"One seat"},"en"]],"title":"\u003c/script>"}"#
    );
}
