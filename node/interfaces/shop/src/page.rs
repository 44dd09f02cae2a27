//! Puts a page together from its head, its layout and its body, and sets its content security policy.

mod layout;

use maud::{DOCTYPE, Markup, html};
use onsale_proto::channel::v1::GetProfileResponse as Profile;

use self::layout::Layout;
use crate::assets;
use crate::context::Context;
use crate::language::Language;
use crate::response::{Reply, Response};
use crate::routes::split_language;
use crate::ui::{self, Reserve, Tone};

/// The cookie that a browser has while it has unpaid tickets.
pub(crate) const BASKET_COOKIE: &str = "basket";
pub(crate) const LEGAL_PAGES: [&str; 4] = ["imprint", "terms", "privacy", "accessibility"];
/// Room for the markup around a typical body.
const LAYOUT_BYTES: usize = 6 << 10;

#[derive(Clone, Copy, PartialEq, PartialOrd)]
pub enum Progress {
    Tickets,
    Checkout,
    Done,
}

pub struct Page {
    cx: Context,
    title: String,
    event_id: u64,
    head: Markup,
    status: u16,
    step: Option<Progress>,
    is_narrow: bool,
    is_embedded: bool,
    refresh_s: Option<u64>,
    /// Other origins from which the page may load, each after a space.
    origins: String,
}

impl Page {
    pub fn new(cx: &Context, title: impl Into<String>) -> Page {
        Page {
            cx: cx.clone(),
            title: title.into(),
            event_id: 0,
            head: Markup::default(),
            status: 200,
            step: None,
            is_narrow: false,
            is_embedded: false,
            refresh_s: None,
            origins: String::new(),
        }
    }

    /// Uses the name, logo, colour and legal texts of this event's organiser.
    pub fn event(self, event_id: u64) -> Page {
        Page { event_id, ..self }
    }

    pub fn head(mut self, markup: Markup) -> Page {
        self.head.0 += &markup.0;
        self
    }

    pub fn script(self, name: &str) -> Page {
        self.head(html! { script type="module" src=(assets::url(name)) {} })
    }

    /// Fetches a module together with the script that imports it.
    pub(crate) fn preload(self, name: &str) -> Page {
        self.head(html! { link rel="modulepreload" href=(assets::url(name)); })
    }

    pub fn style(self, name: &str) -> Page {
        self.head(html! { link rel="stylesheet" href=(assets::url(name)); })
    }

    pub fn description(self, text: &str) -> Page {
        let text: String = text.chars().take(200).collect();
        self.head(html! { meta name="description" content=(text); })
    }

    pub fn status(self, status: u16) -> Page {
        Page { status, ..self }
    }

    /// Sets status 422 if the page shows a form again because of an error.
    pub fn rejected_if(self, has_error: bool) -> Page {
        self.status(if has_error { 422 } else { 200 })
    }

    pub fn step(self, step: Progress) -> Page {
        Page { step: Some(step), ..self }
    }

    pub(crate) fn narrow(mut self) -> Page {
        self.is_narrow = true;
        self
    }

    /// Omits the header and footer, and lets any site frame the page.
    pub fn embedded(mut self) -> Page {
        self.is_embedded = true;
        self
    }

    /// Reloads the page after this time, also without scripts.
    pub fn refresh(mut self, seconds: u64) -> Page {
        self.refresh_s = Some(seconds);
        self
    }

    /// Lets the page load from another origin.
    pub(crate) fn allow_origin(mut self, origin: &str) -> Page {
        if origin.bytes().all(|byte| byte.is_ascii_alphanumeric() || b":/.-_*".contains(&byte)) {
            self.origins += &format!(" {origin}");
        }
        self
    }

    /// Renders the page around `body`, which contains its one `h1`.
    pub async fn show(self, body: Markup) -> Reply {
        let profile = Box::pin(self.cx.profile(self.event_id, self.cx.language())).await;
        Ok(self.render(&profile, body))
    }

    pub fn render(&self, profile: &Profile, body: Markup) -> Response {
        let cx = &self.cx;
        let layout = Layout::of(cx, self.event_id, profile);
        let (name, offered) = (layout.name.as_str(), &layout.offered);
        // A basket or an order keeps the language of its link.
        let is_entrance = cx.request().is_public || !cx.param("event").is_empty();
        if let Some(default) = offered.first()
            && is_entrance
            && !offered.contains(&cx.language())
            && !offered.iter().any(|it| cx.language().belongs_to(*it))
            && self.status == 200
            && !cx.is_post()
        {
            return Response::redirect(&self.url_in(*default));
        }
        let texts = cx.language().of_texts();
        // The stylesheet shows this to browsers that are too old for the shop.
        let outdated = (!self.is_embedded).then(|| cx.t("core.outdated"));
        let document = html! {
            (Reserve(LAYOUT_BYTES + self.head.0.len() + body.0.len()))
            (DOCTYPE)
            html.embedded[self.is_embedded] lang=(texts.tag()) dir=(texts.direction())
                style=[layout.colors.as_deref()] data-outdated=[outdated] {
                head {
                    meta charset="utf-8";
                    meta name="viewport" content="width=device-width, initial-scale=1";
                    title { (self.title) @if self.title != name { " · " (name) } }
                    @if self.is_embedded { base target="_top"; }
                    (layout.assets)
                    (self.head)
                }
                body {
                    @if cx.is_test_copy() { (ui::notice(Tone::Warning, cx.t("core.test_copy"))) }
                    @if !self.is_embedded { (layout.header(split_language(cx.target()).1)) (self.basket_reminder()) }
                    main.narrow[self.is_narrow] id="main" {
                        @if let Some(step) = self.step { (self.steps(step)) }
                        (body)
                    }
                    @if !self.is_embedded { (layout.footer) }
                }
            }
        };
        let mut response = Response::new("text/html; charset=utf-8", document.into_string())
            .status(self.status)
            .header("content-security-policy", &self.policy());
        if cx.is_https() {
            response = response.header("strict-transport-security", "max-age=15552000");
        }
        match self.refresh_s {
            Some(seconds) => response.header("refresh", &seconds.to_string()),
            None => response,
        }
    }

    /// `form-action` is left open, because browsers also apply it to the redirect to a payment provider.
    fn policy(&self) -> String {
        let origins = &self.origins;
        let framing = if self.is_embedded { "" } else { "; frame-ancestors 'none'" };
        format!(
            "default-src 'self'{origins}; img-src 'self' data:{origins}; style-src-attr 'unsafe-inline'; \
             object-src 'none'; base-uri 'none'{framing}"
        )
    }

    fn url_in(&self, language: Language) -> String {
        format!("/{}{}", language.code(), split_language(self.cx.target()).1)
    }

    /// Points to unpaid tickets. A public page sees no cookies, and has only the link in its header.
    fn basket_reminder(&self) -> Markup {
        let cx = &self.cx;
        let is_at_basket = self.step == Some(Progress::Checkout) || cx.path().ends_with("/basket");
        html! {
            @if !is_at_basket && cx.cookie(BASKET_COOKIE).is_some_and(|it| !it.is_empty()) {
                aside.basket-reminder.no-print aria-label=(cx.t("basket.title")) {
                    (cx.t("basket.reminder")) " " a href=(cx.url("/basket")) { (cx.t("basket.view")) }
                }
            }
        }
    }

    fn steps(&self, current: Progress) -> Markup {
        let cx = &self.cx;
        let names = [cx.t("core.steps.tickets"), cx.t("core.steps.checkout"), cx.t("core.steps.done")];
        html! {
            ol.steps aria-label=(cx.t("core.steps.label")) {
                @for (step, name) in [Progress::Tickets, Progress::Checkout, Progress::Done].into_iter().zip(names) {
                    li.reached[step <= current] aria-current=[(step == current).then_some("step")] { (name) }
                }
            }
        }
    }
}
