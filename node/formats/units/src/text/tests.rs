//! Tests text folding, name matching and output sanitising across many scripts.

use super::person::Terms;
use super::*;

#[test]
fn folded_forms_are_stable_because_their_hashes_are_stored() {
    for (text, folded) in [
        ("FRU\u{308}H-Ling ’27", "fruhling27"),
        ("STRAẞE Straße", "strassestrasse"),
        ("Søren Łukasz Đặng Þór", "sorenlukaszdangthor"),
        ("IŞIK İpek ışık", "isikipekisik"),
        ("Οδυσσέας", "οδυσσεασ"),
        ("Ёлкин Андрей", "елкинандрей"),
        ("\u{feff}ＶＩＰ\u{200b}＋", "vip+"),
        ("ﾔﾏﾀﾞ やまだ", "ヤマダヤマダ"),
        ("مُحَمَّد ٢", "محمد2"),
        ("किरण", "किरण"),
    ] {
        assert_eq!(fold(text), folded);
        assert_eq!(fold(folded), folded);
    }
    assert_eq!(person::keys("Bö Å"), ["abo", "aabeo"]);
}

#[test]
fn whole_names_match_in_any_spelling_and_share_a_key() {
    for (a, b) in [
        ("José Müller", "MUELLER<<JOSE"),
        ("José Müller", "muller, jose"),
        ("Åse Sørensen", "SOERENSEN AASE"),
        ("Seán O’Brien", "OBrien Sean"),
        ("Seán O´Brien", "Sean O Brien"),
        ("Anne\u{2011}Marie Roy", "ROY ANNEMARIE"),
        ("Ana Ruiz Díaz", "Diaz Ruiz Ana"),
        ("王小明", "小明\u{3000}王"),
        ("ヤマダ タロウ", "ﾔﾏﾀﾞﾀﾛｳ"),
    ] {
        assert!(person::same(a, b) && person::same(b, a), "{b}");
        let keys = person::keys(a);
        assert!(person::keys(b).iter().any(|key| keys.contains(key)), "{b}");
    }
}

#[test]
fn different_names_stay_different() {
    for (a, b) in [
        ("Amy Lee", "May Lee"),
        ("Ada Lee", "Ada"),
        ("Manuel", "Manul"),
        ("田中", "中田"),
        ("カトウ", "ガトウ"),
        ("किरण", "करण"),
        ("ปู", "ปี"),
        ("Майя", "Маия"),
        ("-", "’"),
    ] {
        assert!(!person::same(a, b) && !same(a, b), "{b}");
    }
}

#[test]
fn terms_find_a_name_by_any_of_its_words() {
    let finds = |name, query| Terms::new(query).are_in(&Vec::from_iter(Terms::new(name).into_all()));
    for query in ["obrien", "O'Brien", "brien jurgen", "JUERGEN", "hansjurgen"] {
        assert!(finds("Hans-Jürgen O’Brien", query), "{query}");
    }
    assert!(finds("OBrien", "O’Brien") && finds("Mueller", "Müller"));
    assert!(finds("王小明", "王 小明") && finds("王 小明", "王小明") && finds("김민수", "김"));
    assert!(!finds("Ada Lee", "Ada Roy") && !finds("Ada Lee", "-"));
}

#[test]
fn closest_name_wins_and_ties_match_nothing() {
    let names = Names::new(["Côte", "Côté", "Süd Rang", "SÜD RANG", "A", "Box 11", "Tier 1 Box 2"]);
    assert_eq!(names.find("CÔTE"), Some(0));
    assert_eq!(names.find("Co\u{302}te\u{301}"), Some(1));
    for typed in ["süd rang", "sued-rang", "Rang Sud", "Südrang"] {
        assert_eq!(names.all(typed), [2, 3], "{typed}");
    }
    for typed in ["cote", "A+", "A-", "Box 1-1", "Tier 2 Box 1", ""] {
        assert_eq!(names.find(typed), None, "{typed}");
    }
    assert!(same_in_order("Köln v Mainz", "koeln v. mainz"));
    assert!(!same_in_order("Köln v Mainz", "Mainz v Köln"));
    let codes = Names::of_codes(["1234-5678", "RED-FOX"]);
    assert_eq!(codes.find("12345678"), Some(0));
    assert_eq!(codes.find("FOX-RED"), None);
}

#[test]
fn search_finds_parts_of_words_in_any_order() {
    let finds = |query| Search::new(query).matches(["L’été – Zauberflöte", "東京ドーム"]);
    for query in ["floete ete", "l'ete - zauber", "ﾄﾞｰﾑ", ""] {
        assert!(finds(query), "{query}");
    }
    assert!(!finds("ete hiver") && !finds("tezau"));
}

#[test]
fn output_loses_controls_and_keeps_real_text() {
    assert_eq!(safe_line("a\u{202e}b\u{9b}c\u{1b}d\ne\u{2067}"), "ab c d e");
    assert_eq!(safe_lines("a\r\n\tb\rc\u{85}"), "a\r\n\tb c ");
    assert_eq!(safe_json("[\n\"\u{9b}\u{202e}\"]"), "[\n\"\\u009b\\u202e\"]");
    for real in ["שרה כהן\u{200f}", "علی\u{200c}رضا", "👩\u{200d}🎤 ❤\u{fe0f}"] {
        assert_eq!(safe_line(real), real);
        assert!(!real.contains(is_forbidden));
    }
}

#[test]
fn azerbaijani_and_west_african_letters_match_their_plain_spelling() {
    for (stored, typed) in
        [("Əli Məmmədov", "Ali Mammadov"), ("Məmmədov", "Memmedov"), ("Ɗanjuma Ɔsɛe", "Danjuma Osee")]
    {
        assert!(person::same(stored, typed), "{typed}");
    }
}

#[test]
fn search_finds_no_word_across_texts_or_spellings() {
    let finds = |query| Search::new(query).matches(["Mu\u{308}l-ler", "Zoë"]);
    assert_eq!(["mueller zoe", "lermu", "lerzo", "mumu"].map(finds), [true, false, false, false]);
}

#[test]
fn searches_ignore_the_spacing_of_whole_words() {
    for (name, query, expected) in [
        ("Seán O’Brien-Straße", "obrien", true),
        ("محمد عبد الله", "عبدالله", true),
        ("محمد عبدالله", "عبد الله", true),
        ("Jan van der Berg", "vanderberg", true),
        ("Jan van der Berg", "anderberg", false),
        ("Jan van der Berg", "derb", false),
        ("Lü", "lulu", false),
    ] {
        let indexed = Vec::from_iter(Terms::new(name).into_all());
        assert_eq!(Terms::of_query(query).are_in(&indexed), expected, "{query}");
        assert_eq!(Search::new(query).matches([name]), expected, "{query}");
    }
}
