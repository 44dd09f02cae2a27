//! Renders price lists, revenue and quotes as tables.

use comfy_table::CellAlignment;
use onsale_api::price_preview::Report;
use onsale_api::responses::Earnings;
use onsale_prices::{Currency, Quote};

use super::{align_right, new_table};

/// Renders a price list, with a row for each category and a column for each ticket type.
pub fn prices(report: &Report) -> String {
    let Report {
        currency,
        types,
        taxes,
        categories,
        fees,
        rules,
        fee_descriptions,
        rule_descriptions,
        without_price,
        not_in_plan,
        unknown_sections,
        warnings: _,
    } = report;
    let mut head = vec![currency.as_str()];
    head.extend(types.iter().map(String::as_str));
    let mut table = new_table(&head);
    for (name, prices) in categories {
        let prices = prices.iter().map(|price| price.clone().unwrap_or("-".into()));
        table.add_row(std::iter::once(name.clone()).chain(prices));
    }
    for column in table.column_iter_mut().skip(1) {
        column.set_cell_alignment(CellAlignment::Right);
    }
    let listed = |label: &str, names: &[String], descriptions: &[String]| {
        if names.is_empty() {
            return format!("no {label}");
        }
        let mut text = format!("{label}: {}", names.join(", "));
        for (name, description) in names.iter().zip(descriptions) {
            text += &format!("\n  {name}: {description}");
        }
        text
    };
    let fees = listed("fees", fees, fee_descriptions);
    let rules = listed("rules", rules, rule_descriptions);
    let taxes = super::joined(types.iter().zip(taxes).map(|(kind, tax)| format!("{kind} {tax} %")), ", ");
    let mut text = format!("{table}\ntax: {taxes}\n{fees}\n{rules}");
    for (names, label) in
        [(without_price, "in the seating plan, but not priced"), (not_in_plan, "priced, but not in the seating plan")]
    {
        if !names.is_empty() {
            text += &format!("\n{label}: {}", names.join(", "));
        }
    }
    for unknown in unknown_sections {
        text += &format!("\n{unknown}");
    }
    text
}

/// Renders revenue by category, ticket type and channel, followed by the totals.
pub fn earnings(earnings: &Earnings) -> String {
    let currency = Currency { code: earnings.currency.clone(), exponent: earnings.decimals.into(), step: 1 };
    let money = |amount: i64| currency.format_amount(amount);
    let mut table = new_table(&["category", "type", "channel", "tickets", &earnings.currency]);
    for row in &earnings.earned {
        table.add_row([
            row.category.clone(),
            row.ticket_type.clone(),
            row.channel.to_string(),
            row.tickets.to_string(),
            money(row.amount),
        ]);
    }
    align_right(&mut table, &[2, 3, 4]);
    let tickets: i64 = earnings.earned.iter().map(|row| row.amount).sum();
    let extras = earnings.total - tickets;
    let mut text = format!(
        "{table}\n{} priced orders paid {} {}: tickets {}, fees and added tax {}; total tax {}",
        earnings.orders - earnings.orders_without_price,
        money(earnings.total),
        earnings.currency,
        money(tickets),
        money(extras),
        money(earnings.tax),
    );
    if earnings.orders_without_price > 0 {
        let count = earnings.orders_without_price;
        text += &format!("\n{count} orders were placed before there was a price list");
    }
    text
}

/// Renders the price of each ticket, with its discounts and fees.
pub fn quote(quote: &Quote, currency: &Currency) -> String {
    let mut table = new_table(&["", &quote.currency]);
    let mut row = |label: String, amount: i64| {
        table.add_row([label, currency.format_amount(amount)]);
    };
    for ticket in &quote.tickets {
        row(format!("{}, {}", ticket.category, ticket.kind), ticket.list);
        for (rule, discount) in &ticket.off {
            row(format!("  {rule}"), -discount);
        }
        for (fee, amount) in &ticket.fees {
            row(format!("  {fee}"), *amount);
        }
    }
    for (fee, amount) in &quote.fees {
        row(fee.clone(), *amount);
    }
    row("total".into(), quote.total);
    row("of which tax".into(), quote.tax);
    align_right(&mut table, &[1]);
    let mut text = table.to_string();
    for skipped in &quote.skipped {
        text += &format!("\n{}: {}", skipped.rule, skipped.why);
    }
    text
}
