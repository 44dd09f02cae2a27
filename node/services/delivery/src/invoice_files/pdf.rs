//! Arranges a document's model as the texts of its PDF.

use onsale_tickets::pdf::{FacturX, Invoice};

use super::cii;
use super::model::{Line, Model};
use super::party::Party;

pub fn write(model: &Model<'_>) -> Invoice {
    let document = model.document;
    let service = match document.days() {
        Some(days) => (if days.first == days.last { "service_date" } else { "period" }, model.period(days)),
        None => ("service_date", document.service_at_ms.map(|it| model.date(it)).unwrap_or_default()),
    };
    let facts = [
        ("number", document.number.clone()),
        ("issued", model.date(document.issued_at_ms)),
        (if document.is_credit_note { "credits" } else { "replaces" }, model.refers_to.into()),
        ("reference", model.reference.into()),
        ("service", model.subject.clone()),
        service,
    ];
    let facts = facts.into_iter().filter(|(_, value)| !value.is_empty());
    let mut totals = Vec::new();
    for rate in &model.taxes {
        for (key, amount) in [("net", rate.net), ("tax", rate.tax)] {
            totals.push((format!("{} ({})", model.text(key), percent(model, rate.rate_ppm)), model.money(amount)));
        }
    }
    totals.push((model.text(if document.is_credit_note { "credited" } else { "total" }), model.money(model.total())));
    let last_column = if document.amounts.is_net { "net" } else { "gross" };
    Invoice {
        language: model.language.tag().into(),
        title: format!("{} {}", model.text(document.kind()), document.number),
        parties: [party(model, "seller", &model.seller), party(model, "customer", &model.buyer)],
        facts: facts.map(|(key, value)| (model.text(key), value)).collect(),
        columns: ["item", "quantity", "unit_price", "tax", last_column].map(|key| model.text(key)),
        lines: model.lines.iter().flat_map(|it| rows(model, it)).collect(),
        totals,
        notes: model.notes.iter().chain(&model.payment_note).cloned().collect(),
        factur_x: model.is_structured().then(|| FacturX { xml: cii::write(model), day: document.day }),
    }
}

fn party(model: &Model<'_>, role: &str, party: &Party) -> [String; 3] {
    let mut address = party.address.clone();
    if !party.contact.is_empty() {
        address = format!("{}\n{address}", party.contact);
    }
    if !party.typed_number.is_empty() {
        let is_tax_number = party.vat_id.is_empty() && model.document.particulars.is_some();
        let label = model.text(if is_tax_number { "tax_number" } else { "vat_number" });
        address = format!("{address}\n{}", model.language.labelled(&label, &party.typed_number));
    }
    [model.text(role), party.name.clone(), address]
}

/// Returns the row of an item at its list price, and that of its discount.
fn rows(model: &Model<'_>, line: &Line) -> Vec<[String; 5]> {
    let name = match line.days.filter(|it| Some(*it) != model.document.days()) {
        Some(days) => model.language.list(&[&line.name, &model.period(days)]),
        None => line.name.clone(),
    };
    let (rate, listed) = (percent(model, line.rate_ppm), model.money(line.amount + line.discount));
    let mut rows = vec![[name, line.quantity.to_string(), model.money(line.unit_price), rate.clone(), listed]];
    if line.discount != 0 {
        let [net, amount] = [line.net_discount, line.discount].map(|it| model.money(-it));
        rows.push([model.text("discount"), String::new(), net, rate, amount]);
    }
    rows
}

fn percent(model: &Model<'_>, rate_ppm: u32) -> String {
    format!("{}%", model.language.locale().percentage(rate_ppm))
}
