//! Tests the choice of fonts, shaping and line breaking, with generated fonts.

mod font_file;

use std::fs;

use tempfile::TempDir;

use self::font_file::Face;
use super::*;

/// Writes the files `0.otf`, `1.otf` and so on.
fn install(files: &[&[Face<'_>]]) -> (TempDir, Fonts) {
    let directory = TempDir::new().unwrap();
    for (at, faces) in files.iter().enumerate() {
        fs::write(directory.path().join(format!("{at}.otf")), font_file::build(faces)).unwrap();
    }
    let fonts = Fonts::new(&[], vec![directory.path().to_owned()]);
    (directory, fonts)
}

/// Returns the text of each line, and all glyphs, from left to right. The box is measured in glyphs and lines.
fn lay_out(alphabet: &str, text: &str, (columns, rows): (f32, f32)) -> (Vec<String>, Vec<u32>) {
    let (_directory, fonts) = install(&[&[("Test", 400, alphabet)]]);
    let mut glyphs = Glyphs::new(&fonts, "en");
    let block = text::fit(&mut glyphs, text, 6.0, false, (6.0 * columns, 8.0 * rows));
    let (mut lines, mut drawn) = (Vec::new(), Vec::new());
    for line in block.lines {
        let shapes = line.glyphs.iter().map(|it| &glyphs.subsets[it.font.unwrap()].shapes[usize::from(it.code) - 1]);
        lines.push(String::from_iter(shapes.clone().map(|it| it.text.as_str())));
        drawn.extend(shapes.flat_map(|it| &it.parts).map(|part| part.0));
    }
    (lines, drawn)
}

fn first_font(fonts: &Fonts, language: &str, text: &str, bold: bool) -> Arc<font::Font> {
    let mut glyphs = Glyphs::new(fonts, language);
    glyphs.shape(text, bold);
    Arc::clone(&glyphs.subsets[0].font)
}

#[test]
fn arabic_is_joined_and_runs_leftwards_around_digits_and_latin() {
    let drawn = |text: &str| lay_out("سعد 12ab()", text, (20.0, 1.0)).1;
    assert_eq!(drawn("سعد 12 (ab)"), [9, 7, 8, 10, 4, 5, 6, 4, 303, 202, 101]);
    assert_eq!(drawn("ab سعد"), [7, 8, 4, 303, 202, 101]);
    assert_eq!(drawn("س\u{200c}عد"), [303, 102, 1]);
    // The second line keeps the paragraph's direction.
    assert_eq!(lay_out("سعد ab", "سعد ab د", (4.0, 2.0)).1[3..], [3, 4, 5, 6]);
}

#[test]
fn devanagari_vowel_is_drawn_first_but_extracted_in_reading_order() {
    assert_eq!(lay_out("क\u{93f}", "कि", (9.0, 1.0)), (vec!["कि".to_owned()], vec![2, 1]));
}

#[test]
fn lines_break_and_end_between_words_or_clusters() {
    let alphabet = "abcdefg …欢迎光临。कष\u{93f}\u{94d}เกช\u{e37}\u{e48}";
    for (text, expected) in [
        ("a bc def", ["a bc", "def"]),
        ("abcdef g", ["abcd", "ef g"]),
        ("abc\u{200b}def", ["abc", "def"]),
        ("a b\u{202f}cd", ["a", "b\u{202f}cd"]),
        ("欢迎光临。", ["欢迎光", "临。"]),
        ("कककक्ष", ["ककक", "क्ष"]),
        ("किकिकिकिकि", ["किकि", "कि…"]),
        ("กกกเชื่", ["กกก", "เชื่"]),
    ] {
        assert_eq!(lay_out(alphabet, text, (4.0, 2.0)).0, expected);
    }
}

#[test]
fn long_text_shrinks_before_it_is_split_or_shortened() {
    let fonts = Fonts::default();
    let fitted = |count: usize| text::fit(&mut Glyphs::new(&fonts, ""), &"1".repeat(count), 20.0, false, (100.0, 60.0));
    assert_eq!(fitted(5).size, 20.0);
    assert_eq!(fitted(11).lines.len(), 1);
    assert!(fitted(40).size < 20.0);
    assert_eq!(fitted(40).lines.iter().map(|it| it.glyphs.len()).sum::<usize>(), 40);
    let lines = fitted(500).lines;
    // 0x85 is the ellipsis in Windows-1252.
    assert_eq!((lines.len(), lines[6].glyphs.last().unwrap().code), (7, 0x85));
}

#[test]
fn localised_money_prints_without_any_font() {
    let fonts = Fonts::default();
    let mut glyphs = Glyphs::new(&fonts, "fr");
    let shaped = glyphs.shape("\u{200e}−1\u{202f}136\u{a0}€ ￥", false);
    assert_eq!(Vec::from_iter(shaped.glyphs.iter().map(|it| it.code as u8)), b"-1 136 \x80 \xa5");
    assert!(glyphs.missing.is_empty());
}

#[test]
fn font_suits_the_script_the_reader_and_the_weight_unless_one_is_configured() {
    let (directory, fonts) = install(&[
        &[("Ornate", 400, "aก")],
        &[("Plain Sans", 700, "aก")],
        &[("Plain Sans", 400, "aก")],
        &[("Round Thai", 400, "aก")],
        &[("East JP", 400, "直み"), ("East SC", 400, "直み"), ("East TC", 400, "直み")],
    ]);
    for (language, text, name) in [
        ("en", "a", "PlainSans"),
        ("en", "ก", "RoundThai"),
        ("en", "直", "EastSC"),
        ("en", "直み", "EastJP"),
        ("ja-JP", "直", "EastJP"),
        ("zh-TW", "直", "EastTC"),
    ] {
        assert_eq!(first_font(&fonts, language, text, false).name, name);
    }
    for bold in [false, true] {
        assert_eq!(first_font(&fonts, "en", "a", bold).is_bold, bold);
    }
    let files = ["4.otf", "0.otf", "3.otf"].map(|it| directory.path().join(it));
    let fonts = Fonts::new(&files, vec![directory.path().to_owned()]);
    for (text, name) in [("a", "Ornate"), ("ก", "Ornate"), ("直", "EastSC")] {
        assert_eq!(first_font(&fonts, "en", text, true).name, name);
    }
}

#[test]
fn missing_script_is_reported_until_its_font_is_completely_installed() {
    let (directory, fonts) = install(&[]);
    let printer = Printer::new(fonts);
    let badge = [Badge { name: "ก 🎭 \u{e000}".into(), ..Badge::default() }];
    let without_font = printer.print_badges("Congress", &badge);
    assert!(!printer.can_print("क", None));

    let path = directory.path().join("new/Any Name.TTF");
    fs::create_dir(path.parent().unwrap()).unwrap();
    let file = font_file::build(&[("Unlisted", 400, "ก")]);
    for length in [0, 11, 100, file.len() / 2] {
        fs::write(&path, &file[..length]).unwrap();
        assert_eq!(printer.missing_scripts(), ["Devanagari", "Thai"]);
    }
    fs::write(&path, &file).unwrap();
    assert_eq!(printer.missing_scripts(), ["Devanagari"]);
    let pdf = printer.print_badges("Congress", &badge);
    assert!(String::from_utf8_lossy(&pdf).contains("+Unlisted"));
    assert_eq!(printer.print_badges("Congress", &badge), pdf);

    fs::remove_file(&path).unwrap();
    assert_eq!(printer.missing_scripts(), ["Devanagari"]);
    assert_eq!(printer.print_badges("Congress", &badge), without_font);
}

#[test]
fn orders_share_the_shaped_texts_of_their_event_but_no_name() {
    let (_directory, fonts) = install(&[&[("Test", 400, "abxy")]]);
    let printer = Printer::new(fonts.clone());
    let [first, second] = ["x", "y"].map(|name| {
        let ticket = Ticket { title: "a".into(), details: vec![("b".into(), name.into())], ..Ticket::default() };
        let document = Document { tickets: vec![ticket], ..Document::default() };
        assert_eq!(
            printer.print(&document, Brand::default()),
            Printer::new(fonts.clone()).print(&document, Brand::default())
        );
        printer.prepared.glyphs(&fonts, "", page::shared_texts(&document))
    });
    assert!(Arc::ptr_eq(&first, &second));
    let has_slot = |text: &str| second.layouts.slot(text, false, &[0.0; 10]).is_some();
    assert!(has_slot("b") && !has_slot("x") && !has_slot("y"));
    let shapes = second.subsets.iter().flat_map(|it| &it.shapes);
    assert_eq!(String::from_iter(shapes.map(|it| it.text.as_str())), "ba");
}

#[test]
fn selecting_ascii_fonts_in_advance_changes_no_glyph() {
    let ascii = String::from_iter(' '..='~');
    for preferred in [ascii.as_str(), " ab"] {
        let (_directory, fonts) = install(&[&[("Plain Sans", 400, preferred)], &[("Ornate", 400, ascii.as_str())]]);
        let (mut plain, mut selected) = (Glyphs::new(&fonts, "en"), Glyphs::new(&fonts, "en"));
        selected.select_ascii_fonts();
        for text in ["a row 12-b, (c)", "", "7", "a é"] {
            let [expected, actual] = [&mut plain, &mut selected].map(|glyphs| {
                let shaped = glyphs.shape(text, false);
                Vec::from_iter(shaped.glyphs.iter().map(|it| (it.font, it.code, it.width, it.boundary as u8)))
            });
            assert_eq!(actual, expected, "{text}");
        }
    }
}

#[test]
fn earlier_orders_do_not_change_moved_or_shortened_texts() {
    let (_directory, fonts) = install(&[&[("Test", 400, "abxy…")]]);
    let printer = Printer::new(fonts.clone());
    for lines in [1, 2, 1, 3, 4, 5, 6, 2] {
        let ticket = Ticket {
            title: "a".into(),
            details: vec![("a".into(), ["x\n", "xy\n"][lines % 2].repeat(lines)), ("b".into(), "b".into())],
            ..Ticket::default()
        };
        let document = Document { notes: vec!["a\n".repeat(99)], tickets: vec![ticket; 2], ..Document::default() };
        assert_eq!(
            printer.print(&document, Brand::default()),
            Printer::new(fonts.clone()).print(&document, Brand::default())
        );
    }
}
