//! Tests PDF tickets, PNG codes and picture validation. Poppler and ZBar read the output back.

use std::io::Write as _;
use std::process::{Command, Stdio};

use onsale_core::ids::SaleId;
use onsale_tickets::pdf::{Document, Fonts, Logo, Printer, Ticket};
use onsale_tickets::picture::{Picture, PictureError};
use onsale_tickets::{EventKey, TicketId};
use onsale_units::color::Brand;

fn code(number: u32) -> String {
    let id: TicketId = format!("{}-1-0-9f3a21", number + 1).parse().unwrap();
    EventKey::new(SaleId(7), [9; 32]).code(id, 0)
}

fn document(logo: Option<&[u8]>) -> Document<'_> {
    let ordinary = Ticket {
        title: "The Magic Flute 魔笛".into(),
        when: "Saturday 12 June, 19:30".into(),
        venue: "City Opera (Main Stage) \\".into(),
        address: "Opernstraße 1\n10117 Berlin".into(),
        seat: "Stalls, Row 6, Seat 18".into(),
        details: vec![("Name".into(), "李雷".into()), ("Buyer".into(), "Zoe\u{308} Dvořák".into())],
        code: code(1),
        number: "1042-3".into(),
        caption: "Ticket 1 of 2".into(),
    };
    let long = "Wide words 很长的名字 ".repeat(40) + &"W".repeat(200);
    let overfull = Ticket {
        title: long.clone(),
        when: long.clone(),
        venue: long.clone(),
        address: "line\n".repeat(100),
        seat: long.clone(),
        details: vec![(long.clone(), long.clone()); 8],
        code: code(2),
        number: "1042-4".into(),
        caption: long,
    };
    Document {
        language: "en",
        organiser: "City Opera",
        logo,
        notes: vec!["Doors open at seven.".into(), "No refunds.".into()],
        tickets: vec![ordinary, overfull],
    }
}

/// Pipes a file through a program, and asserts that it succeeds without writing to stderr.
fn pipe(command: &str, input: &[u8]) -> Vec<u8> {
    let (program, arguments) = command.split_once(' ').unwrap();
    let mut child = Command::new(program)
        .args(arguments.split(' '))
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect(program);
    child.stdin.take().unwrap().write_all(input).unwrap();
    let output = child.wait_with_output().unwrap();
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success() && errors.is_empty(), "{command}: {errors}");
    output.stdout
}

fn scan(png: &[u8]) -> String {
    let command = "zbarimg --quiet --raw --nodbus -Sdisable -Sqrcode.enable png:-";
    let stdout = String::from_utf8(pipe(command, png)).unwrap();
    stdout.trim().to_owned()
}

/// Checks the code and the end of each page, and returns the text.
fn read_back(pdf: &[u8]) -> String {
    for page in [1, 2] {
        let picture = pipe(&format!("pdftoppm -png -r 100 -f {page} -l {page} -"), pdf);
        assert_eq!(scan(&picture), code(page));
    }
    let text = String::from_utf8(pipe("pdftotext - -", pdf)).unwrap();
    for on_each_page in ["\x0c", "1042-", "No refunds."] {
        assert_eq!(text.matches(on_each_page).count(), 2, "{text}");
    }
    assert!(text.contains("City Opera (Main Stage) \\"), "{text}");
    text
}

#[test]
#[ignore = "external-tools: needs Poppler, ZBar and a Chinese font"]
fn pdf_has_chinese_names_as_text_and_codes_that_scan() {
    let fonts = Fonts::load(&[]).unwrap();
    assert_eq!(fonts.warning(), None);
    let printer = Printer::new(fonts);
    assert!(printer.can_print("门票 🎭", None) && printer.can_print("تذكرة", None));
    let pdf = printer.print(&document(None), Brand::default());
    let text = read_back(&pdf);
    assert!(text.contains("李雷"), "{text}");
    assert!(text.contains("Zoë Dvořák"), "{text}");
    assert!(pdf.len() < 30_000, "{} bytes", pdf.len());
}

#[test]
#[ignore = "external-tools: needs Poppler, fonts-noto-core and fonts-noto-cjk"]
fn shaped_names_are_extracted_from_tickets_badges_and_invoices() {
    let printer = Printer::new(Fonts::load(&[]).unwrap());
    for (name, font) in [
        ("الاسم الأوّل", "NotoSansArabic"),
        ("परीक्षण कीर्ति", "NotoSansDevanagari"),
        ("ชื่อ น้ำ", "NotoSansThai"),
        ("直のテスト", "NotoSansCJKjp"),
    ] {
        let ticket = Document { organiser: name, tickets: vec![Ticket::default()], ..Document::default() };
        let badge = onsale_tickets::pdf::Badge { name: name.into(), ..Default::default() };
        let mut invoice = onsale_tickets::pdf::Invoice::default();
        invoice.parties[1][1] = name.into();
        for pdf in [
            printer.print(&ticket, Brand::default()),
            printer.print_badges("", &[badge]),
            printer.print_invoice(&invoice),
        ] {
            let text = String::from_utf8(pipe("pdftotext - -", &pdf)).unwrap();
            assert!(text.contains(name), "{text}");
            assert!(String::from_utf8_lossy(&pdf).contains(font), "{font}");
        }
    }
    assert!(printer.missing_scripts().is_empty());
}

#[test]
#[ignore = "external-tools: needs Poppler and fonts-inter-variable"]
fn variable_font_has_a_regular_and_a_bold_weight() {
    let files = std::fs::read_dir("/usr/share/fonts/truetype/inter-vf").unwrap();
    let file = files.map(|it| it.unwrap().path()).max().unwrap();
    let pdf = Printer::new(Fonts::load(&[file]).unwrap()).print(&document(None), Brand::default());
    read_back(&pdf);
    let fonts = String::from_utf8(pipe("pdffonts -", &pdf)).unwrap();
    assert_eq!(fonts.matches("+Inter").count(), 2, "{fonts}");
}

#[test]
#[ignore = "external-tools: needs Poppler and ZBar"]
fn pdf_works_without_fonts() {
    let text = read_back(&Printer::default().print(&document(None), Brand::default()));
    assert!(text.contains("??") && text.contains("Zoë Dvorák"), "{text}");
}

#[test]
#[ignore = "external-tools: needs Poppler and fonts-wqy-microhei"]
fn configured_font_comes_before_those_of_the_system() {
    let fonts = Fonts::load(&["/usr/share/fonts/truetype/wqy/wqy-microhei.ttc".into()]).unwrap();
    let stdout = pipe("pdffonts -", &Printer::new(fonts).print(&document(None), Brand::default()));
    let stdout = String::from_utf8(stdout).unwrap();
    assert!(stdout.contains("+WenQuanYi"), "{stdout}");
    assert!(!stdout.contains("Bold"), "{stdout}");
}

#[test]
#[ignore = "external-tools: needs Poppler and ZBar"]
fn logo_of_each_format_is_printed() {
    // The logo is a QR code, so scanning it shows that it was printed correctly.
    let (printer, png) = (Printer::default(), onsale_tickets::png("logo").unwrap());
    let corner = |logo: &[u8], format: &str| {
        let mut document = document(Some(logo));
        document.tickets.truncate(1);
        let command = format!("pdftoppm {format} -r 288 -x 176 -y 176 -W 200 -H 200 -");
        pipe(&command, &printer.print(&document, Brand::default()))
    };
    for format in ["-png", "-png -gray", "-jpeg", "-jpeg -gray", "-jpeg -jpegopt progressive=y"] {
        let logo = corner(&png, format);
        assert_eq!(scan(&corner(&logo, "-png")), "logo", "{format}");
    }
}

#[test]
#[ignore = "external-tools: needs ZBar"]
fn png_codes_scan() {
    for code in (0..20).map(code) {
        assert_eq!(scan(&onsale_tickets::png(&code).unwrap()), code);
    }
}

#[test]
fn missing_fonts_are_reported() {
    let warning = Fonts::default().warning().unwrap();
    assert!(warning.contains("notifications.fonts"));
    let printer = Printer::default();
    assert!(printer.can_print("Größe:\n5 €", None) && !printer.can_print("李雷", None));
    for (path, cause) in [("absent.ttf", "absent.ttf"), ("Cargo.toml", "not a valid font")] {
        let error = Fonts::load(&[path.into()]).err().unwrap().to_string();
        assert!(error.contains(cause), "{error}");
    }
}

#[test]
fn damaged_logo_is_left_out() {
    let printer = Printer::default();
    let print = |logo: Option<&[u8]>| {
        let tickets = vec![Ticket::default()];
        printer.print(&Document { logo, tickets, ..Document::default() }, Brand::default())
    };
    let mut png = onsale_tickets::png("logo").unwrap();
    assert!(print(Some(&png)).len() > print(None).len());
    png[60] ^= 0xff;
    assert_eq!(Logo::decode(&png).err(), Some(PictureError::Damaged));
    assert_eq!(print(Some(&png)), print(None));
}

#[test]
fn pictures_are_identified_by_content_and_bounded() {
    let mut png = onsale_tickets::png("logo").unwrap();
    let picture = Picture::identify(&png).unwrap();
    assert_eq!(picture.media_type, "image/png");
    assert_eq!((picture.width, picture.height), (232, 232));
    for length in 0..png.len() {
        assert!(Picture::identify(&png[..length]).is_err(), "{length}");
    }
    let svg = onsale_tickets::svg("logo").unwrap();
    let error = Picture::identify(svg.as_bytes()).unwrap_err();
    assert_eq!(error, PictureError::UnsupportedType);
    // Bytes 16 to 19 of a PNG hold its width.
    png[16..20].copy_from_slice(&5000_u32.to_be_bytes());
    let error = Logo::decode(&png).err();
    assert_eq!(error, Some(PictureError::TooManyPixels(4096)));
    png[16..20].copy_from_slice(&9000_u32.to_be_bytes());
    let error = Picture::identify(&png).unwrap_err();
    assert_eq!(error, PictureError::TooManyPixels(8192));
    png.resize(300_000, 0);
    assert_eq!(Logo::decode(&png).err(), Some(PictureError::LogoTooLarge));
}

#[test]
#[ignore = "external-tools: needs Poppler and ZBar"]
fn ninth_badge_starts_a_page_and_its_code_scans_beside_long_texts() {
    let badge = |number| onsale_tickets::pdf::Badge {
        name: "Zoë Dvořák ".repeat(9),
        subtitle: "Engines ".repeat(25),
        code: code(number),
        ..Default::default()
    };
    let pdf = Printer::default().print_badges("Congress", &Vec::from_iter((0..9).map(badge)));
    assert_eq!(scan(&pipe("pdftoppm -png -r 200 -f 2 -", &pdf)), code(8));
}

#[test]
fn further_ticket_adds_little_to_the_file() {
    let size = |count: usize| {
        let mut document = document(None);
        document.notes = Vec::from_iter((1..9).map(|it| format!("Rule {it}: {}", code(it))));
        document.tickets = vec![document.tickets[0].clone(); count];
        Printer::default().print(&document, Brand::default()).len()
    };
    assert!(size(3) - size(2) < 1_900, "{}", size(3) - size(2));
}
