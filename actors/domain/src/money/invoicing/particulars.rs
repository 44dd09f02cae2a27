//! The facts that a document has had since `Feature::StructuredInvoices`. One without them is shown as it always was.

use std::collections::BTreeMap;

use onsale_core::stored;

use super::{Document, InvoiceItem, InvoiceLine};

/// EN 16931 allows no more decimals in an amount.
const STRUCTURED_DECIMALS_MAX: u8 = 2;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Particulars {
    pub issuer: Issuer,
    /// An ISO 3166-1 code, or empty if the profile names no country.
    pub seller_country: String,
    pub seller_email: String,
    pub seller_phone: String,
    /// What each ticket line sells. `Retained` is listed only if it is the spent part of a gift card.
    pub sold: BTreeMap<InvoiceItem, Sold>,
}

/// Who issues the tax document.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Issuer {
    #[default]
    Onsale,
    /// An invoicing service, under its own number. Our document is only a record of the amounts.
    Service,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sold {
    pub kind: SoldKind,
    /// `None` if it is for the document's date of service, or has no date.
    pub days: Option<Days>,
    /// What was taken off the list price. Like the line's amount, it includes tax unless the document is net.
    pub discount: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SoldKind {
    Ticket,
    Membership,
    GiftCard,
    Goods,
}

/// Local dates, as days since 1 January 1970. Both are included.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Days {
    pub first: u32,
    pub last: u32,
}

stored!(Particulars: issuer seller_country seller_email seller_phone sold);
stored!(Issuer: 1 Onsale, 2 Service);
stored!(Sold: kind days discount);
stored!(SoldKind: 1 Ticket, 2 Membership, 3 GiftCard, 5 Goods);
stored!(Days: first last);

impl Document {
    pub fn issuer(&self) -> Issuer {
        self.particulars.as_ref().map_or(Issuer::Onsale, |it| it.issuer)
    }

    /// Returns whether it is an invoice or a credit note in law, and so has a number in the series of invoices.
    pub fn is_tax_document(&self) -> bool {
        !self.heading.is_receipt && self.issuer() == Issuer::Onsale
    }

    /// Returns whether it has all that EN 16931 requires of the seller and the amounts.
    pub fn is_structured(&self) -> bool {
        self.is_tax_document()
            && self.particulars.as_ref().is_some_and(|it| !it.seller_country.is_empty())
            && !self.heading.currency.is_empty()
            && self.heading.decimals <= STRUCTURED_DECIMALS_MAX
            && !self.shown_lines().is_empty()
    }

    pub fn sold(&self, item: InvoiceItem) -> Option<Sold> {
        self.particulars.as_ref()?.sold.get(&item).copied()
    }

    /// Returns the lines of the items. It leaves out a fee that is returned and retained at once, since no money moves.
    pub fn shown_lines(&self) -> Vec<InvoiceLine> {
        let all = Vec::from_iter(self.amounts.lines.iter().copied().filter(|it| it.item != InvoiceItem::Tax));
        let rates = self.amounts.by_rate();
        let is_offset = |rate_ppm: u32| {
            let at_rate = || all.iter().filter(move |it| it.rate_ppm == rate_ppm).map(|it| it.item);
            rates.get(&rate_ppm).is_some_and(|it| (it.gross, it.tax) == (0, 0))
                && at_rate().any(|it| it == InvoiceItem::Retained)
                && at_rate().all(|it| matches!(it, InvoiceItem::Retained | InvoiceItem::Fee { .. }))
        };
        let offset = Vec::from_iter(rates.keys().copied().filter(|it| self.particulars.is_some() && is_offset(*it)));
        let shown = Vec::from_iter(all.iter().copied().filter(|it| !offset.contains(&it.rate_ppm)));
        if shown.is_empty() { all } else { shown }
    }

    /// Returns whether a line credits a part of the price of something that the buyer keeps.
    pub fn is_reduction(&self, line: &InvoiceLine) -> bool {
        self.particulars.is_some() && self.is_credit_note && line.quantity == 0 && line.amount > 0
    }

    /// Returns the days from the first to the last that any line is for.
    pub fn days(&self) -> Option<Days> {
        let all = self.particulars.as_ref()?.sold.values().filter_map(|it| it.days);
        all.reduce(|a, b| Days { first: a.first.min(b.first), last: a.last.max(b.last) })
    }
}
