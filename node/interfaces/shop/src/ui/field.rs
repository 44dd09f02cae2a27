//! Form controls. They take their values from the request, so a form that is shown again keeps its input.

use std::ops::RangeInclusive;

use maud::{Markup, Render, html};

use super::icons::icon;
use crate::context::Context;

#[derive(Default)]
pub struct Field {
    name: String,
    id: String,
    label: String,
    value: Option<String>,
    kind: Option<String>,
    autocomplete: Option<String>,
    inputmode: Option<String>,
    hint: Option<String>,
    error: Option<String>,
    length_max: Option<usize>,
    is_required: bool,
    is_multiline: bool,
}

impl Field {
    pub fn new(cx: &Context, name: &str, label: &str) -> Field {
        Field {
            name: name.into(),
            id: format!("field-{name}"),
            label: label.into(),
            value: cx.has(name).then(|| cx.value(name).into()),
            ..Field::default()
        }
    }

    pub fn email(cx: &Context, label: &str) -> Field {
        Field::new(cx, "email", label).kind("email").autocomplete("email").max(254)
    }

    /// Sets the value to show if the request has none.
    pub fn value(mut self, default: &str) -> Field {
        self.value.get_or_insert_with(|| default.into());
        self
    }

    /// Sets the input's `type`.
    pub fn kind(mut self, kind: &str) -> Field {
        self.kind = Some(kind.into());
        self
    }

    pub(crate) fn autocomplete(mut self, purpose: &str) -> Field {
        self.autocomplete = Some(purpose.into());
        self
    }

    pub(crate) fn inputmode(mut self, mode: &str) -> Field {
        self.inputmode = Some(mode.into());
        self
    }

    pub fn hint(mut self, hint: &str) -> Field {
        self.hint = Some(hint.into());
        self
    }

    pub fn error(mut self, error: Option<&str>) -> Field {
        self.error = error.map(Into::into);
        self
    }

    /// Limits the number of characters in the browser. The handler must check it too.
    pub fn max(mut self, length: usize) -> Field {
        self.length_max = Some(length);
        self
    }

    pub fn required(mut self) -> Field {
        self.is_required = true;
        self
    }

    pub(crate) fn multiline(mut self) -> Field {
        self.is_multiline = true;
        self
    }
}

impl Render for Field {
    fn render(&self) -> Markup {
        let note = self.error.as_ref().or(self.hint.as_ref());
        let note_id = note.map(|_| format!("{}-note", self.id));
        let invalid = self.error.as_ref().map(|_| "true");
        html! {
            div.field {
                label for=(self.id) { (self.label) }
                @if self.is_multiline {
                    textarea id=(self.id) name=(self.name) rows="3" required[self.is_required] maxlength=[self.length_max]
                        autocomplete=[&self.autocomplete] aria-invalid=[invalid] aria-describedby=[&note_id] {
                        (self.value.as_deref().unwrap_or_default())
                    }
                } @else {
                    input id=(self.id) name=(self.name) type=[&self.kind] value=[&self.value] required[self.is_required]
                        maxlength=[self.length_max] autocomplete=[&self.autocomplete] inputmode=[&self.inputmode]
                        aria-invalid=[invalid] aria-describedby=[&note_id];
                }
                @if let Some(note) = note { small.error[self.error.is_some()] id=[&note_id] { (note) } }
            }
        }
    }
}

pub fn select(cx: &Context, name: &str, label: &str, options: &[(String, String)], default: &str) -> Markup {
    let chosen = if cx.has(name) { cx.value(name) } else { default };
    html! {
        div.field {
            label for={ "field-" (name) } { (label) }
            select id={ "field-" (name) } name=(name) {
                @for (value, text) in options { option value=(value) selected[value == chosen] { (text) } }
            }
        }
    }
}

/// Renders a number between a minus and a plus button. Only screen readers get the label.
pub(crate) fn stepper(cx: &Context, name: &str, label: &str, default: u32, range: RangeInclusive<u32>) -> Markup {
    let value = cx.number(name).unwrap_or(default);
    html! {
        span.stepper {
            button.js-only type="button" data-step="-1" tabindex="-1" aria-label=(cx.t("core.fewer")) { (icon("minus")) }
            input type="number" inputmode="numeric" name=(name) value=(value) min=(range.start()) max=(range.end()) aria-label=(label);
            button.js-only type="button" data-step="1" tabindex="-1" aria-label=(cx.t("core.more")) { (icon("plus")) }
        }
    }
}

/// Renders a checkbox that posts `1`.
pub(crate) fn checkbox(cx: &Context, name: &str, label: &str) -> Markup {
    html! { label.check { input type="checkbox" name=(name) value="1" checked[cx.value(name) == "1"]; span { (label) } } }
}

pub fn choice(kind: &str, name: &str, value: &str, is_checked: bool, body: Markup) -> Markup {
    html! { label.choice { input type=(kind) name=(name) value=(value) checked[is_checked]; (body) } }
}
