//! The data that the picker's scripts read.

use serde::Serialize;

use super::Form;
use crate::prelude::*;

#[derive(Serialize)]
struct Picker<'a> {
    categories: Vec<Category<'a>>,
    max: u32,
    money: serde_json::Value,
    texts: Texts,
}

#[derive(Serialize)]
struct Category<'a> {
    closed: bool,
    color: &'a str,
    name: &'a str,
    price: Option<Price>,
}

#[derive(Serialize)]
struct Price {
    /// Pairs of a section and its own total.
    sections: Vec<(u32, i64)>,
    total: i64,
}

#[derive(Serialize)]
struct Texts {
    from: &'static str,
    max: String,
    single: &'static str,
}

pub fn data(form: &Form<'_>) -> Markup {
    let (cx, offer, max) = (form.cx, &form.sale.offer, form.tickets_max());
    let categories = (0..).zip(&offer.categories).map(|(index, category)| Category {
        closed: !form.sells(index),
        color: form.color(index),
        name: form.name(&category.name),
        price: form.first_price(index).map(|price| Price {
            sections: Vec::from_iter(price.sections.iter().map(|it| (it.section, it.total))),
            total: price.total,
        }),
    });
    let picker = Picker {
        categories: categories.collect(),
        max,
        money: cx.script_money(&offer.currency, offer.decimals),
        texts: Texts { from: cx.t("seats.from"), max: cx.tn("seats.max", max), single: cx.t("seats.single") },
    };
    ui::json_script("application/json", "picker-data", &picker)
}
