//! Writes the price and the refund terms in an email or SMS.

use std::collections::BTreeSet;

use onsale_core::price::WHOLE_PPM;
use onsale_post::PriceLine;

use super::Writer;
use super::facts::{Bill, Terms};

impl Writer<'_> {
    pub(super) fn bill(&self) -> Option<&Bill> {
        self.facts.purchase.as_ref()?.bill.as_ref()
    }

    pub(super) fn currency(&self) -> &str {
        self.bill().map_or(&self.facts.gift_card_currency, |bill| &bill.currency)
    }

    pub(super) fn amount(&self, amount: i64) -> String {
        self.money(amount, self.currency())
    }

    pub(super) fn money(&self, amount: i64, currency: &str) -> String {
        self.format.money(self.language, amount, currency)
    }

    /// Like `ticket_price`, but with the currency's code if no font has its sign.
    pub(super) fn printed_price(&self, price: i64) -> String {
        let (text, amount) = (self.ticket_price(price), self.amount(price));
        if self.context.resources.printer.can_print(&amount, None) {
            return text;
        }
        text.replace(&amount, &self.language.money_with_code(price, self.currency()))
    }

    /// Formats a ticket's price, and says so if tax is added to it.
    pub(super) fn ticket_price(&self, price: i64) -> String {
        let (amount, language) = (self.amount(price), self.language);
        if self.bill().is_some_and(|it| it.is_tax_added && it.tax > 0) {
            return language.fill("price.before_tax", &[("amount", &amount)]);
        }
        amount
    }

    /// Returns the lines that add up to the total, the total, and what it includes.
    pub(super) fn price(&self) -> Vec<PriceLine> {
        let Some(bill) = self.bill() else {
            return Vec::new();
        };
        let line = |label: &str, amount: i64| PriceLine {
            label: label.to_owned(),
            amount: self.amount(amount),
            is_total: false,
        };
        let optional = |key: &str, amount: i64| (amount != 0).then(|| line(self.language.text(key), amount));
        let mut lines = Vec::new();
        let products = BTreeSet::from_iter(bill.tickets.keys().map(|(sections, ..)| *sections));
        for ((sections, names, price), count) in &bill.tickets {
            // With one product, the tickets have already named it.
            let product = if products.len() > 1 { self.product_name(*sections) } else { String::new() };
            let label = self.language.list(&[product, self.type_name(names)]);
            lines.push(line(&format!("{count} × {label}"), price * count));
        }
        for (name, amount) in bill.fees.iter().filter(|(_, amount)| *amount != 0) {
            lines.push(line(self.context.performance.translate(name, self.tag), *amount));
        }
        lines.extend(optional("price.premium", bill.premium));
        // Tax appears once: above the total if it is added to the prices, or below it if they include it.
        lines.extend(optional("price.tax", bill.tax).filter(|_| bill.is_tax_added));
        lines.push(PriceLine { is_total: true, ..line(self.language.text("price.total"), bill.total) });
        lines.extend(optional("price.tax_included", bill.tax).filter(|_| !bill.is_tax_added));
        let voucher = if self.facts.uses_gift_card { "gift_card.paid" } else { "price.voucher" };
        lines.extend(optional(voucher, bill.by_voucher));
        lines.extend(optional("price.exchange", bill.for_exchange));
        lines
    }

    /// Describes the refund terms: once if all tickets share them, or else for each product and ticket type.
    pub(super) fn refund_terms(&self) -> Vec<String> {
        let bill = self.bill().filter(|bill| bill.total > 0 && self.facts.gift_cards.is_empty());
        let (Some(purchase), Some(bill)) = (&self.facts.purchase, bill) else {
            return Vec::new();
        };
        let (language, mut lines) = (self.language, Vec::new());
        if let Some(until_ms) = purchase.refund_until_ms {
            let time = self.date("date.short", until_ms);
            lines.push(language.fill("terms.moved", &[("time", &time)]));
        }
        let mut distinct = Vec::from_iter(self.facts.tickets.iter().map(|item| (item.sections(), &*item.terms)));
        distinct.dedup();
        let is_uniform = distinct.windows(2).all(|pair| pair[0].1.refunds == pair[1].1.refunds);
        for (sections, terms) in distinct {
            let tiers = self.tiers(terms, bill);
            if is_uniform {
                lines.extend(tiers);
                break;
            }
            let label = language.list(&[self.product_name(sections), self.type_name(&terms.names)]);
            let line = language.labelled(&label, &language.paragraph(&tiers));
            if !tiers.is_empty() && !lines.contains(&line) {
                lines.push(line);
            }
        }
        if purchase.is_season {
            lines.push(language.text("terms.season").to_owned());
        }
        lines
    }

    /// Describes the refund tiers that have not ended. A tier refunds a share of the price, less a fee, until a
    /// deadline. A rescheduled event grants a full refund until `refund_until_ms`, so tiers that end before then are
    /// omitted too.
    fn tiers(&self, terms: &Terms, bill: &Bill) -> Vec<String> {
        let (language, mut lines) = (self.language, Vec::new());
        let purchase = self.facts.purchase.as_ref();
        let from_ms = purchase.and_then(|purchase| purchase.refund_until_ms).unwrap_or(self.facts.at_ms);
        let mut footnotes = Vec::new();
        let keeps_fees = !terms.refunds_fees && bill.fees.iter().any(|(_, amount)| *amount > 0);
        let is_season = purchase.is_some_and(|purchase| purchase.is_season);
        for (end_ms, tier) in terms.refunds.iter().filter(|(end_ms, _)| *end_ms > from_ms) {
            // A season ticket is refunded in full or not at all.
            if is_season && (keeps_fees || tier.share_ppm < WHOLE_PPM || tier.fee > 0) {
                continue;
            }
            if *end_ms == u64::MAX {
                lines.push(language.text("terms.any_time").to_owned());
                break;
            }
            let key = if tier.share_ppm == WHOLE_PPM && tier.fee == 0 { "terms.full" } else { "terms.share" };
            let percent = language.locale().percentage(tier.share_ppm);
            let time = self.date("date.short", *end_ms);
            let mut sentences = vec![language.fill(key, &[("time", &time), ("percent", &percent)])];
            if tier.fee > 0 {
                sentences.push(language.fill("terms.fee", &[("amount", &self.amount(tier.fee))]));
            }
            lines.push(language.paragraph(&sentences));
            footnotes = vec![language.text("terms.later")];
        }
        if lines.is_empty() {
            return vec![language.text("terms.none").to_owned()];
        }
        if keeps_fees {
            footnotes.push(language.text("terms.fees_kept"));
        }
        if bill.premium > 0 {
            footnotes.push(language.text("terms.premium_kept"));
        }
        lines.extend((!footnotes.is_empty()).then(|| language.paragraph(&footnotes)));
        lines
    }
}
