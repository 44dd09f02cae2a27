//! Renders an email as HTML. Email programs drop style sheets and block remote images, so the layout is one column of
//! tables with inline styles, and every image is embedded in the message.

use maud::{DOCTYPE, Markup, PreEscaped, html};
use onsale_units::color::Brand;
use onsale_units::text::safe_line;

use super::wording::{Wording, is_web_address};
use super::{Notice, NoticeTicket, Organiser};

/// Outlook does not pass fonts on to nested tables, so each cell with text has this.
const FONT: &str = "font-family:'Segoe UI',Roboto,Helvetica,Arial,sans-serif;\
    line-height:1.5;color:#1c2230;";
const LATIN_FONTS: &str = "'Segoe UI',Roboto,Helvetica,Arial,";
const CHINESE_FONTS: &str = "'PingFang SC','Microsoft YaHei',";
const MUTED: &str = "font-size:14px;color:#596173;";
const RULE: &str = "1px solid #d9dde5";
const LOGO_WIDTH_MAX: f64 = 220.0;
const LOGO_HEIGHT_MAX: f64 = 64.0;
/// Outlook ignores `max-width`, so it gets a table of a fixed width in conditional comments.
const OUTLOOK_START: &str = r#"<!--[if mso]><table role="presentation" width="560"><tr><td><![endif]-->"#;
const OUTLOOK_END: &str = "<!--[if mso]></td></tr></table><![endif]-->";

/// `sections` has the rows of the other orders that the email confirms, as HTML.
pub(super) fn page(notice: &Notice, wording: &Wording, sections: &str) -> String {
    let language = notice.phrases();
    let (tag, direction) = (language.tag(), language.text("layout.direction"));
    let mut content = content(notice, wording, sections).into_string();
    // East Asian scripts begin at this character.
    if content.chars().any(|it| it >= '\u{2e80}') {
        content = content.replace(LATIN_FONTS, &[LATIN_FONTS, CHINESE_FONTS].concat());
    }
    let page = html! {
        (DOCTYPE) "\n"
        html lang=(tag) dir=(direction) {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width,initial-scale=1";
                meta name="color-scheme" content="only light";
                meta name="format-detection" content="telephone=no";
                title { (safe_line(&wording.subject)) }
            } "\n"
            body style="margin:0;padding:0;background-color:#eef0f4;-webkit-text-size-adjust:100%" {
                (div("display:none;max-height:0;overflow:hidden;mso-hide:all", &wording.text))
                table role="presentation" width="100%" cellpadding="0" cellspacing="0" bgcolor="#eef0f4" {
                    tr { td align="center" style="padding:16px 10px" {
                        (PreEscaped(OUTLOOK_START)) "\n"
                        table role="presentation" width="100%" cellpadding="0" cellspacing="0" lang=(tag)
                            dir=(direction) style="max-width:560px;table-layout:fixed;word-break:break-word" {
                            (PreEscaped(content))
                        }
                        (PreEscaped(OUTLOOK_END))
                    } }
                }
            }
        } "\n"
    };
    page.into_string()
}

/// Returns the rows of the card and of the footer.
fn content(notice: &Notice, wording: &Wording, sections: &str) -> Markup {
    let (organiser, brand) = (&notice.details.organiser, notice.details.organiser.brand);
    let body = html! {
        @if !wording.title.is_empty() {
            h1 style="margin:0 0 16px;font-size:26px;line-height:1.25" { (safe_line(&wording.title)) } "\n"
        }
        @if let Some(text) = notice.mailing_body() { (typed_text(text)) }
        @for text in [&wording.greeting, &wording.text, &wording.more] { (paragraph("margin:0 0 12px", text)) }
    };
    let rows = html! {
        (row("", body)) (section(bank_details(notice))) (order(notice, wording)) (PreEscaped(sections))
    };
    let card_style =
        format!("padding:24px 20px;background-color:#ffffff;border-radius:10px;border-top:4px solid {}", brand.fill);
    let card = html! { (masthead(organiser, brand)) (table(rows)) };
    let footer_style = format!("padding:16px 20px;{MUTED}font-size:13px");
    html! {
        (row(&card_style, card))
        (row(&footer_style, footer(organiser, brand, wording)))
        (row(&footer_style, unsubscribe(notice)))
    }
}

/// Returns the rows that add this order to the email of another.
pub(super) fn appendix(notice: &Notice, wording: &Wording) -> String {
    let notes = html! {
        (div(MUTED, &wording.more))
        @for note in &wording.small_print { (div(MUTED, note)) }
    };
    let rows = html! { (order(notice, wording)) (section(notes)) };
    row("padding-top:24px", table(rows)).into_string()
}

/// Returns a framed row that asks the reader to follow a link.
pub(super) fn request(notice: &Notice, title: &str, text: &str, label: &str, address: &str) -> String {
    let content = html! {
        (heading("margin:0 0 6px;font-size:17px", title))
        (paragraph("margin:0 0 12px;font-size:14px", text))
        (button(label, address, notice.details.organiser.brand))
    };
    let frame = format!("padding:16px;border:{RULE};border-radius:8px");
    row("padding-top:24px", table(row(&frame, content))).into_string()
}

/// Returns the rows with the event, its tickets, the price and the terms.
fn order(notice: &Notice, wording: &Wording) -> Markup {
    let (language, details) = (notice.phrases(), &notice.details);
    let titled = |label: &'static str, content: Markup| {
        section(html! {
            @if !content.0.is_empty() { (heading("margin:8px 0 6px;font-size:17px", language.text(label))) (content) }
        })
    };
    let terms = html! {
        @for term in &details.refund_terms { (paragraph("margin:0 0 4px;font-size:14px", term)) }
    };
    html! {
        (section(event(notice)))
        @for (label, address) in wording.link.iter().chain(&wording.join_link) {
            (section(button(label, address, details.organiser.brand)))
        }
        (section(lines(&details.organiser.message)))
        @for (number, shown) in (1..).zip(notice.shown_tickets()) { (section(ticket(notice, number, shown))) }
        (section(div(MUTED, &wording.instructions)))
        (titled("label.price", price(notice)))
        (titled("label.refunds", terms))
    }
}

/// Returns the file name and content ID of a ticket's QR code. Tickets count from 1.
///
/// Some email programs share content IDs within a conversation, where a new code must not show the old picture.
pub(super) fn code_name(number: usize, ticket: &NoticeTicket) -> String {
    let hash = ring::digest::digest(&ring::digest::SHA256, ticket.code.as_bytes());
    format!("ticket-{number}-{}.png", hex::encode(&hash.as_ref()[..4]))
}

fn masthead(organiser: &Organiser, brand: Brand) -> Markup {
    let content = html! {
        @if let Some((logo, width, height)) = &organiser.logo {
            @let (width, height) = (f64::from(*width), f64::from(*height));
            @let scale = (LOGO_WIDTH_MAX / width).min(LOGO_HEIGHT_MAX / height).min(1.0);
            img src={ "cid:" (safe_line(&logo.name)) } width=((width * scale).ceil()) height=((height * scale).ceil())
                alt="" style="display:block;border:0;margin-bottom:8px";
        }
        (div(&format!("font-weight:bold;color:{}", brand.text), &organiser.name))
    };
    table(row("padding-bottom:16px", content))
}

fn event(notice: &Notice) -> Markup {
    let details = &notice.details;
    let content = html! {
        (heading("margin:0 0 4px;font-size:20px;line-height:1.3", &notice.event))
        @for date in &details.dates { (div("font-weight:bold", date)) }
        (div("margin-top:4px", &details.venue))
        (div(MUTED, &details.address))
    };
    table(row("padding:16px;background-color:#f4f4f6;border-radius:8px", content))
}

fn bank_details(notice: &Notice) -> Markup {
    let content = html! {
        @for (label, value) in notice.bank_details() {
            (div(MUTED, label))
            (div("margin-bottom:10px;font-size:17px;font-weight:bold", value))
        }
    };
    let style = format!("padding:16px 16px 6px;border:{RULE};border-radius:8px");
    table(row(&style, content))
}

fn button(label: &str, address: &str, Brand { fill, on_fill, .. }: Brand) -> Markup {
    let style = format!("display:block;padding:13px;color:{on_fill};font-weight:bold;text-decoration:none");
    let cell = format!("background-color:{fill};border-radius:8px;text-align:center;mso-padding-alt:13px");
    table(row(&cell, link(address, &style, label)))
}

fn ticket(notice: &Notice, number: usize, ticket: &NoticeTicket) -> Markup {
    let language = notice.phrases();
    let (position, count) = (number.to_string(), notice.tickets().len().to_string());
    let caption = language.fill("ticket.caption", &[("number", &position), ("count", &count)]);
    let content = html! {
        (div(MUTED, &caption))
        @if !ticket.place.is_empty() {
            h3 style="margin:0 0 4px;font-size:19px;line-height:1.3" { (safe_line(&ticket.place)) } "\n"
        }
        @for (label, value) in &ticket.details { (div("font-size:14px", &language.labelled(label, value))) }
        @if !ticket.png.is_empty() {
            @let description = language.fill("ticket.code", &[("number", &position)]);
            div {
                img src={ "cid:" (code_name(number, ticket)) } width="240" height="240" alt=(safe_line(&description))
                    style="border:0;max-width:100%;height:auto";
            }
        }
        @if !ticket.number.is_empty() {
            (div(MUTED, language.text("label.number")))
            (div("font:bold 18px Consolas,Menlo,monospace;direction:ltr", &ticket.number))
        }
    };
    let style = format!("padding:16px 8px;border:{RULE};border-radius:8px;text-align:center");
    table(row(&style, content))
}

fn price(notice: &Notice) -> Markup {
    let items = &notice.details.price;
    let total_style = format!("font-size:16px;font-weight:bold;border-top:{RULE};");
    let style = |at: usize| {
        if items[at].is_total {
            total_style.as_str()
        } else if items[..at].iter().any(|it| it.is_total) {
            MUTED
        } else {
            "font-size:15px;"
        }
    };
    table(html! {
        @for (at, item) in items.iter().enumerate() {
            tr valign="top" {
                td style={ (FONT) (style(at)) "padding:4px 0" } { (safe_line(&item.label)) } "\n"
                td align="right" style={ (FONT) (style(at)) "padding:4px 0 4px 12px;white-space:nowrap" } {
                    (safe_line(&item.amount))
                }
            } "\n"
        }
    })
}

fn footer(organiser: &Organiser, brand: Brand, wording: &Wording) -> Markup {
    let style = format!("color:{}", brand.text);
    let mut contact = vec![
        html! { @if !organiser.name.is_empty() { b { (safe_line(&organiser.name)) } } },
        lines(&organiser.address),
        html! { (safe_line(&organiser.phone)) },
    ];
    if !organiser.email.is_empty() {
        let address = organiser.email.replace('%', "%25").replace('?', "%3F").replace('#', "%23");
        contact.push(link(&format!("mailto:{address}"), &style, &organiser.email));
    }
    if is_web_address(&organiser.website) {
        contact.push(link(&organiser.website, &style, &organiser.website));
    }
    let is_filled = |part: &Markup| !part.0.is_empty();
    let parts = [
        with_breaks(contact.into_iter().filter(is_filled), 1),
        lines(&organiser.footer),
        lines(&wording.small_print.join("\n")),
    ];
    with_breaks(parts.into_iter().filter(is_filled), 2)
}

fn unsubscribe(notice: &Notice) -> Markup {
    let language = notice.phrases();
    html! {
        @if let Some(url) = notice.unsubscribe_url() {
            (div("", language.text("mailing.reason")))
            (link(url, "color:inherit", language.text("mailing.unsubscribe")))
        }
    }
}

// These six return nothing for empty content.

fn table(rows: Markup) -> Markup {
    html! {
        @if !rows.0.is_empty() {
            table role="presentation" width="100%" cellpadding="0" cellspacing="0" { "\n" (rows) } "\n"
        }
    }
}

fn row(style: &str, content: Markup) -> Markup {
    let has_text = !(content.0.starts_with("<table") && content.0.ends_with("</table>\n"));
    let needs_size = has_text && !style.contains("font-size");
    html! {
        @if !content.0.is_empty() {
            tr { td style={ @if has_text { (FONT) } @if needs_size { "font-size:16px;" } (style) } { "\n" (content) } }
            "\n"
        }
    }
}

fn section(content: Markup) -> Markup {
    row("padding:8px 0", content)
}

fn heading(style: &str, text: &str) -> Markup {
    html! { @if !text.is_empty() { h2 style=(style) { (safe_line(text)) } "\n" } }
}

fn paragraph(style: &str, text: &str) -> Markup {
    html! { @if !text.is_empty() { p style=(style) { (safe_line(text)) } "\n" } }
}

fn div(style: &str, text: &str) -> Markup {
    html! { @if !text.is_empty() { div style=(style) { (safe_line(text)) } "\n" } }
}

fn link(address: &str, style: &str, label: &str) -> Markup {
    html! { a href=(safe_line(address)) style=(style) { (safe_line(label)) } }
}

/// Keeps the line breaks, and makes each web address a link that shows where it leads.
fn typed_text(text: &str) -> Markup {
    let word = |word: &str| {
        let address = word.trim_end_matches(['.', ',', ';', ':', '!', '?', '。']);
        if is_web_address(address) {
            html! { (link(address, "color:inherit", address)) (word[address.len()..]) }
        } else {
            html! { (safe_line(word)) }
        }
    };
    let line = |line: &str| {
        if line.contains("://") {
            html! { @for (at, text) in line.split_whitespace().enumerate() { @if at > 0 { " " } (word(text)) } }
        } else {
            html! { (safe_line(line)) }
        }
    };
    html! { p dir="auto" style="margin:0 0 12px" { (with_breaks(text.trim().lines().map(line), 1)) } "\n" }
}

fn lines(text: &str) -> Markup {
    with_breaks(text.trim().lines().map(|line| html! { (safe_line(line)) }), 1)
}

/// Puts `count` line breaks between the parts.
fn with_breaks(parts: impl Iterator<Item = Markup>, count: usize) -> Markup {
    html! {
        @for (at, part) in parts.enumerate() {
            @if at > 0 { @for _ in 0..count { br; } "\n" }
            (part)
        }
    }
}
