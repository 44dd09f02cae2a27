//! The seller's details, terms, privacy notice and accessibility statement, from the organiser's profile.

use crate::page::LEGAL_PAGES;
use crate::prelude::*;

pub fn routes(routes: &mut Routes) {
    routes.public("/legal/{page}", TtlSecs(10), show);
}

async fn show(cx: Context) -> Reply {
    let page = cx.param("page");
    if !LEGAL_PAGES.contains(&page) {
        return Err(Error::NotFound);
    }
    let event_id: u64 = cx.value("event").parse().unwrap_or(0);
    if crate::offer::visible_id(&cx, event_id).await != event_id {
        return Err(Error::NotFound);
    }
    let request = api::GetProfileRequest { event_id, language: cx.language().code().into() };
    let profile = cx.cached(request, TtlSecs(5)).await?;
    let text = match page {
        "terms" => profile.terms.as_str(),
        "privacy" => profile.privacy.as_str(),
        "accessibility" => profile.accessibility.as_str(),
        _ => "",
    };
    let title = cx.t(&format!("core.legal.{page}"));
    let body = html! {
        h1 { (title) }
        @if !text.is_empty() { (ui::paragraphs(text)) }
        @if let Some(facts) = cx.text(&format!("core.legal.facts.{page}")) {
            section.card { h2 { (cx.t("core.legal.this_shop")) } (ui::paragraphs(facts)) }
        }
        (seller(&cx, &profile))
    };
    Ok(Page::new(&cx, title).event(event_id).narrow().render(&profile, body))
}

fn seller(cx: &Context, profile: &api::GetProfileResponse) -> Markup {
    html! {
        section.card {
            h2 { (cx.t("core.legal.seller")) }
            @if profile.name.is_empty() { p.muted { (cx.t("core.legal.no_seller")) } } @else { p { b { (profile.name) } } }
            ul.facts {
                @if !profile.address.is_empty() { li { (ui::icon("pin")) (ui::paragraphs(&profile.address)) } }
                @if !profile.email.is_empty() { li { (ui::icon("mail")) a href={ "mailto:" (profile.email) } { (profile.email) } } }
                @if !profile.phone.is_empty() { (ui::fact("phone", &profile.phone)) }
                @if profile.website.starts_with("http") { li { (ui::icon("globe")) a href=(profile.website) { (profile.website) } } }
                @if !profile.vat_number.is_empty() {
                    (ui::fact("info", crate::billing::labelled_number(cx, "core.legal.vat_number", &profile.vat_number)))
                }
            }
        }
    }
}
