//! The parts that all pages of an event have in common. They are rendered once for each language.

use std::sync::{Arc, LazyLock};

use maud::{Markup, PreEscaped, Render as _, html};
use onsale_locale::Memo;
use onsale_proto::channel::v1::GetProfileResponse as Profile;
use serde::Serialize;

use super::LEGAL_PAGES;
use crate::context::Context;
use crate::draft_key::{draft_key, has_draft_key};
use crate::language::Language;
use crate::{assets, cache, color, ui};

/// Stands for the page's own path in the links to other languages. No escaped text contains it.
const TARGET: &str = "<>";

static LAYOUTS: LazyLock<Memo<Vec<u8>, Arc<Layout>>> = LazyLock::new(Memo::default);

pub struct Layout {
    pub name: String,
    pub offered: Vec<Language>,
    pub colors: Option<String>,
    pub assets: Markup,
    /// The pieces between the occurrences of `TARGET`.
    header: Vec<String>,
    pub footer: Markup,
}

/// Everything on which a layout depends. Its methods use the context only for its language.
#[derive(Serialize)]
struct Source<'a> {
    language: &'a str,
    event_id: u64,
    draft_key: Option<String>,
    name: &'a str,
    email: &'a str,
    logo_id: &'a str,
    color: &'a str,
    languages: &'a [String],
    /// One of the organiser's memberships, if it has any.
    membership_event_id: Option<u64>,
}

impl Layout {
    pub fn of(cx: &Context, event_id: u64, profile: &Profile) -> Arc<Layout> {
        let needs_key = event_id > 0 && (!cx.request().is_public || has_draft_key(cx, event_id));
        let source = Source {
            language: cx.language().code(),
            event_id,
            draft_key: needs_key.then(|| draft_key(cx, event_id)),
            name: if profile.name.is_empty() { cx.t("core.shop") } else { profile.name.as_str() },
            email: &profile.email,
            logo_id: &profile.logo_id,
            color: &profile.color,
            languages: &profile.languages,
            membership_event_id: profile.membership_event_ids.first().copied(),
        };
        LAYOUTS.get(cache::key(&source), || Arc::new(source.render(cx, Language::offered(profile))))
    }

    /// `target` is the page's path and query, without its language.
    pub fn header(&self, target: &str) -> Markup {
        PreEscaped(self.header.join(target.render().0.as_str()))
    }
}

impl Source<'_> {
    fn render(&self, cx: &Context, offered: Vec<Language>) -> Layout {
        let header = self.header(cx, &offered).into_string();
        Layout {
            name: self.name.to_owned(),
            colors: color::variables(self.color),
            assets: html! {
                link rel="stylesheet" href=(assets::url("shop.css"));
                link rel="icon" href=(assets::url("icon.svg"));
                script type="module" src=(assets::url("shop.js")) {}
                // The stylesheet looks for this, because Safari 16 has no media query for scripting.
                noscript { meta id="no-js" name="scripting" content="none"; }
            },
            header: header.split(TARGET).map(str::to_owned).collect(),
            footer: self.footer(cx),
            offered,
        }
    }

    fn language_picker(cx: &Context, offered: &[Language]) -> Markup {
        let current = cx.language();
        html! {
            details.languages {
                summary title=(cx.t("core.language")) { (ui::icon("globe")) span { (current.locale().name()) } }
                div {
                    @for language in offered {
                        @let target = if current.belongs_to(*language) { current } else { *language };
                        a href={ "/" (target.code()) (PreEscaped(TARGET)) } lang=(language.code()) hreflang=(language.code())
                            aria-current=[(target == current).then_some("true")] { (language.locale().name()) }
                    }
                }
            }
        }
    }

    fn header(&self, cx: &Context, offered: &[Language]) -> Markup {
        html! {
            header.site-header {
                a.skip href="#main" { (cx.t("core.skip")) }
                a.brand href=(cx.url("/")) {
                    @if self.logo_id.is_empty() {
                        span.brand-mark { (ui::icon("ticket")) }
                    } @else {
                        img src={ "/pictures/" (self.event_id) "/" (self.logo_id) } alt="" height="36";
                    }
                    b { (self.name) }
                }
                nav aria-label=(cx.t("core.menu")) {
                    a href=(cx.url("/search")) { (ui::icon("search")) span { (cx.t("core.search")) } }
                    @if let Some(event_id) = self.membership_event_id {
                        a href={ (cx.url("/join")) "?event=" (event_id) } { (ui::icon("users")) span { (cx.t("members.menu")) } }
                    }
                    a href=(cx.url("/basket")) { (ui::icon("basket")) span { (cx.t("basket.title")) } }
                    a href=(cx.url("/orders")) { (ui::icon("user")) span { (cx.t("core.my_tickets")) } }
                    @if offered.iter().any(|it| *it != cx.language()) { (Self::language_picker(cx, offered)) }
                }
            }
        }
    }

    fn footer(&self, cx: &Context) -> Markup {
        html! {
            footer.site-footer {
                p {
                    b { (self.name) }
                    @if !self.email.is_empty() { a href={ "mailto:" (self.email) } { (self.email) } }
                }
                nav aria-label=(cx.t("core.legal.label")) {
                    @for page in LEGAL_PAGES {
                        a href={
                            (cx.url("/legal/")) (page)
                            @if self.event_id > 0 { "?event=" (self.event_id) }
                            @if let Some(key) = &self.draft_key { "&key=" (key) }
                        } {
                            (cx.t(&format!("core.legal.{page}")))
                        }
                    }
                }
                @if let Some(note) = cx.text("core.translation_note").filter(|note| !note.is_empty()) {
                    small.muted id="translation-note" { (note) }
                }
            }
        }
    }
}
