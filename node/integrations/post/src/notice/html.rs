//! Renders an email as HTML. Email programs drop style sheets and block remote images, so the layout is one column of
//! tables with inline styles, and every image is embedded in the message.

use onsale_units::color::Brand;
use onsale_units::text::safe_line;

use super::wording::{Wording, is_web_address};
use super::{Notice, NoticeTicket, Organiser};

const TABLE: &str = r#"table role="presentation" width="100%" cellpadding="0" cellspacing="0""#;
/// Outlook does not pass fonts on to nested tables, so each cell with text has this.
const FONT: &str = "font-family:'Segoe UI',Roboto,Helvetica,Arial,sans-serif;\
    line-height:1.5;color:#1c2230;";
const LATIN_FONTS: &str = "'Segoe UI',Roboto,Helvetica,Arial,";
const CHINESE_FONTS: &str = "'PingFang SC','Microsoft YaHei',";
const MUTED: &str = "font-size:14px;color:#596173;";
const RULE: &str = "1px solid #d9dde5";
const LOGO_WIDTH_MAX: f64 = 220.0;
const LOGO_HEIGHT_MAX: f64 = 64.0;

/// `sections` has the rows of the other orders that the email confirms.
pub(super) fn page(notice: &Notice, wording: &Wording, sections: &str) -> String {
    let (language, details) = (notice.phrases(), &notice.details);
    let style = "margin:0 0 16px;font-size:26px;line-height:1.25";
    let mut body = element("h1", style, &wording.title);
    if let Some(text) = notice.mailing_part("body") {
        body += &typed_text(text);
    }
    for text in [&wording.greeting, &wording.text, &wording.more] {
        body += &element("p", "margin:0 0 12px", text);
    }
    let rows =
        row("", &body) + &section(&bank_details(notice)) + &order(notice, wording) + sections;
    let brand = details.languages.brand;
    let card = format!(
        "padding:24px 20px;background-color:#ffffff;border-radius:10px;border-top:4px solid {}",
        brand.fill
    );
    let main = masthead(&details.organiser, brand) + &table(&rows);
    let footer_style = format!("padding:16px 20px;{MUTED}font-size:13px");
    let content =
        row(&card, &main) + &row(&footer_style, &footer(&details.organiser, brand, wording));
    let mut content = content + &row(&footer_style, &unsubscribe(notice));
    // East Asian scripts begin at this character.
    if content.chars().any(|it| it >= '\u{2e80}') {
        content = content.replace(LATIN_FONTS, &[LATIN_FONTS, CHINESE_FONTS].concat());
    }
    format!(
        r#"<!DOCTYPE html>
<html lang="{tag}" dir="{direction}">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width,initial-scale=1">
<meta name="color-scheme" content="only light">
<meta name="format-detection" content="telephone=no">
<title>{subject}</title>
</head>
<body style="margin:0;padding:0;background-color:#eef0f4;-webkit-text-size-adjust:100%">
<div style="display:none;max-height:0;overflow:hidden;mso-hide:all">{preview}</div>
<{TABLE} bgcolor="{background}"><tr><td align="center" style="padding:16px 10px">
<!--[if mso]><table role="presentation" width="560"><tr><td><![endif]-->
<{TABLE} lang="{tag}" dir="{direction}" style="max-width:560px;table-layout:fixed;word-break:break-word">
{content}</table>
<!--[if mso]></td></tr></table><![endif]-->
</td></tr></table>
</body>
</html>
"#,
        tag = escape(language.tag()),
        direction = escape(language.text("layout.direction")),
        subject = escape(&wording.subject),
        preview = escape(&wording.text),
        background = "#eef0f4",
    )
}

/// Returns the rows that add this order to the email of another.
pub(super) fn appendix(notice: &Notice, wording: &Wording) -> String {
    let notes = [&wording.more].into_iter().chain(&wording.small_print);
    let notes = String::from_iter(notes.map(|note| element("div", MUTED, note)));
    row(
        "padding-top:24px",
        &table(&(order(notice, wording) + &section(&notes))),
    )
}

/// Returns a framed row that asks the reader to follow a link.
pub(super) fn request(
    notice: &Notice,
    title: &str,
    text: &str,
    label: &str,
    address: &str,
) -> String {
    let content = element("h2", "margin:0 0 6px;font-size:17px", title)
        + &element("p", "margin:0 0 12px;font-size:14px", text)
        + &button(label, address, notice.details.languages.brand);
    let frame = format!("padding:16px;border:{RULE};border-radius:8px");
    row("padding-top:24px", &table(&row(&frame, &content)))
}

/// Returns the rows with the event, its tickets, the price and the terms.
fn order(notice: &Notice, wording: &Wording) -> String {
    let (language, details) = (notice.phrases(), &notice.details);
    let mut rows = vec![section(&event(notice))];
    if let Some((label, address)) = &wording.link {
        rows.push(section(&button(label, address, details.languages.brand)));
    }
    rows.push(section(&lines(&details.organiser.message)));
    for (number, shown) in (1..).zip(notice.shown_tickets()) {
        rows.push(section(&ticket(notice, number, shown)));
    }
    rows.push(section(&element("div", MUTED, &wording.instructions)));
    let terms = details
        .refund_terms
        .iter()
        .map(|term| element("p", "margin:0 0 4px;font-size:14px", term));
    for (label, content) in [
        ("label.price", price(notice)),
        ("label.refunds", terms.collect()),
    ] {
        if !content.is_empty() {
            let style = "margin:8px 0 6px;font-size:17px";
            let heading = element("h2", style, language.text(label));
            rows.push(section(&(heading + &content)));
        }
    }
    rows.concat()
}

/// Returns the file name and content ID of a ticket's QR code. Tickets count from 1.
///
/// Some email programs share content IDs within a conversation, where a new code must not show the old picture.
pub(super) fn code_name(number: usize, ticket: &NoticeTicket) -> String {
    let hash = ring::digest::digest(&ring::digest::SHA256, ticket.code.as_bytes());
    format!("ticket-{number}-{}.png", hex::encode(&hash.as_ref()[..4]))
}

fn masthead(organiser: &Organiser, brand: Brand) -> String {
    let mut content = String::new();
    if let Some((logo, width, height)) = &organiser.logo {
        let (width, height) = (f64::from(*width), f64::from(*height));
        let scale = (LOGO_WIDTH_MAX / width)
            .min(LOGO_HEIGHT_MAX / height)
            .min(1.0);
        content = format!(
            r#"<img src="cid:{}" width="{}" height="{}" alt="" style="display:block;border:0;margin-bottom:8px">"#,
            escape(&logo.name),
            (width * scale).ceil(),
            (height * scale).ceil(),
        );
    }
    let style = format!("font-weight:bold;color:{}", brand.text);
    content += &element("div", &style, &organiser.name);
    table(&row("padding-bottom:16px", &content))
}

fn event(notice: &Notice) -> String {
    let details = &notice.details;
    let style = "margin:0 0 4px;font-size:20px;line-height:1.3";
    let mut content = element("h2", style, &notice.event);
    for date in &details.dates {
        content += &element("div", "font-weight:bold", date);
    }
    content += &element("div", "margin-top:4px", &details.venue);
    content += &element("div", MUTED, &details.address);
    let style = "padding:16px;background-color:#f4f4f6;border-radius:8px";
    table(&row(style, &content))
}

fn bank_details(notice: &Notice) -> String {
    let value_style = "margin-bottom:10px;font-size:17px;font-weight:bold";
    let rows = notice.bank_details().iter();
    let rows = rows
        .map(|(label, value)| element("div", MUTED, label) + &element("div", value_style, value));
    let style = format!("padding:16px 16px 6px;border:{RULE};border-radius:8px");
    table(&row(&style, &String::from_iter(rows)))
}

fn button(label: &str, address: &str, Brand { fill, on_fill, .. }: Brand) -> String {
    let style =
        format!("display:block;padding:13px;color:{on_fill};font-weight:bold;text-decoration:none");
    let cell =
        format!("background-color:{fill};border-radius:8px;text-align:center;mso-padding-alt:13px");
    table(&row(&cell, &link(address, &style, label)))
}

fn ticket(notice: &Notice, number: usize, ticket: &NoticeTicket) -> String {
    let language = notice.phrases();
    let (position, count) = (number.to_string(), notice.tickets().len().to_string());
    let caption = language.fill(
        "ticket.caption",
        &[("number", &position), ("count", &count)],
    );
    let mut content = element("div", MUTED, &caption);
    let style = "margin:0 0 4px;font-size:19px;line-height:1.3";
    content += &element("h3", style, &ticket.place);
    for (label, value) in &ticket.details {
        content += &element("div", "font-size:14px", &language.labelled(label, value));
    }
    if !ticket.png.is_empty() {
        content += &format!(
            r#"<div><img src="cid:{}" width="240" height="240" alt="{}" style="border:0;max-width:100%;height:auto"></div>"#,
            code_name(number, ticket),
            escape(&language.fill("ticket.code", &[("number", &position)])),
        );
    }
    if !ticket.number.is_empty() {
        content += &element("div", MUTED, language.text("label.number"));
        let style = "font:bold 18px Consolas,Menlo,monospace;direction:ltr";
        content += &element("div", style, &ticket.number);
    }
    let style = format!("padding:16px 8px;border:{RULE};border-radius:8px;text-align:center");
    table(&row(&style, &content))
}

fn price(notice: &Notice) -> String {
    let (mut rows, mut is_below_total) = (String::new(), false);
    for item in &notice.details.price {
        let style = if item.is_total {
            format!("font-size:16px;font-weight:bold;border-top:{RULE};")
        } else if is_below_total {
            MUTED.to_owned()
        } else {
            "font-size:15px;".to_owned()
        };
        is_below_total |= item.is_total;
        rows += &format!(
            r#"<tr valign="top"><td style="{FONT}{style}padding:4px 0">{}</td>
<td align="right" style="{FONT}{style}padding:4px 0 4px 12px;white-space:nowrap">{}</td></tr>
"#,
            escape(&item.label),
            escape(&item.amount),
        );
    }
    table(&rows)
}

fn footer(organiser: &Organiser, brand: Brand, wording: &Wording) -> String {
    let style = format!("color:{}", brand.text);
    let mut contact = vec![
        element("b", "", &organiser.name),
        lines(&organiser.address),
        escape(&organiser.phone),
    ];
    if !organiser.email.is_empty() {
        let address = organiser
            .email
            .replace('%', "%25")
            .replace('?', "%3F")
            .replace('#', "%23");
        contact.push(link(&format!("mailto:{address}"), &style, &organiser.email));
    }
    if is_web_address(&organiser.website) {
        contact.push(link(&organiser.website, &style, &organiser.website));
    }
    contact.retain(|part| !part.is_empty());
    let parts = [
        contact.join("<br>\n"),
        lines(&organiser.footer),
        lines(&wording.small_print.join("\n")),
    ];
    Vec::from_iter(parts.into_iter().filter(|part| !part.is_empty())).join("<br><br>\n")
}

fn unsubscribe(notice: &Notice) -> String {
    let Some(url) = notice.unsubscribe_url() else {
        return String::new();
    };
    let language = notice.phrases();
    element("div", "", language.text("mailing.reason"))
        + &link(url, "color:inherit", language.text("mailing.unsubscribe"))
}

// These three take HTML, and return nothing for empty content.

fn table(rows: &str) -> String {
    if rows.is_empty() {
        return String::new();
    }
    ["<", TABLE, ">\n", rows, "</table>\n"].concat()
}

fn row(style: &str, content: &str) -> String {
    if content.is_empty() {
        return String::new();
    }
    let has_text = !(content.starts_with("<table") && content.ends_with("</table>\n"));
    let (font, size) = if has_text {
        (
            FONT,
            if style.contains("font-size") {
                ""
            } else {
                "font-size:16px;"
            },
        )
    } else {
        ("", "")
    };
    [
        "<tr><td style=\"",
        font,
        size,
        style,
        "\">\n",
        content,
        "</td></tr>\n",
    ]
    .concat()
}

fn section(content: &str) -> String {
    row("padding:8px 0", content)
}

// The rest take text, and escape it.

fn element(name: &str, style: &str, text: &str) -> String {
    if text.is_empty() {
        return String::new();
    }
    [
        "<",
        name,
        " style=\"",
        style,
        "\">",
        &escape(text),
        "</",
        name,
        ">\n",
    ]
    .concat()
}

fn link(address: &str, style: &str, label: &str) -> String {
    format!(
        r#"<a href="{}" style="{style}">{}</a>"#,
        escape(address),
        escape(label)
    )
}

/// Keeps the line breaks, and makes each web address a link that shows where it leads.
fn typed_text(text: &str) -> String {
    let word = |word: &str| {
        let address = word.trim_end_matches(['.', ',', ';', ':', '!', '?', '。']);
        if is_web_address(address) {
            link(address, "color:inherit", address) + &word[address.len()..]
        } else {
            escape(word)
        }
    };
    let line = |line: &str| {
        if line.contains("://") {
            Vec::from_iter(line.split_whitespace().map(word)).join(" ")
        } else {
            escape(line)
        }
    };
    let content = Vec::from_iter(text.trim().lines().map(line)).join("<br>\n");
    format!("<p dir=\"auto\" style=\"margin:0 0 12px\">{content}</p>\n")
}

fn lines(text: &str) -> String {
    Vec::from_iter(text.trim().lines().map(escape)).join("<br>\n")
}

fn escape(text: &str) -> String {
    let mut html = String::with_capacity(text.len());
    maud::Render::render_to(&*safe_line(text), &mut html);
    html
}
