//! Invoices and credit notes as `issue` created them. Nothing changes them afterwards.

use std::collections::BTreeMap;

use onsale_core::price::sum;
use onsale_core::stored;

use crate::sale::after_sale::Reversal;

/// An invoice or a credit note. Amounts are in minor units, and a credit note's total is positive too.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Invoice {
    pub kind: InvoiceKind,
    pub at_ms: u64,
    /// The number of the vault entry with the customer's name and address.
    pub customer: u32,
    /// The start of the event, or of the order's first time slot.
    pub service_at_ms: Option<u64>,
    pub amounts: InvoiceAmounts,
    pub status: InvoicedOrder,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum InvoiceKind {
    Invoice,
    /// The balance of a level-2 invoice when its order first changed at log level 3. It is not sent again.
    CarriedOver,
    /// A credit note for money that left the order.
    Credit {
        reversal: Box<Reversal>,
    },
    /// A credit note for the rest of an invoice whose customer was corrected. A new invoice follows it.
    Cancellation,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct InvoiceAmounts {
    /// Whether the lines are net. Otherwise they include their tax, as the prices did.
    pub is_net: bool,
    pub lines: Vec<InvoiceLine>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InvoiceLine {
    pub item: InvoiceItem,
    pub rate_ppm: u32,
    /// The number of tickets or fees. A line that only changes an amount has 0.
    pub quantity: i64,
    pub amount: i64,
}

/// The subject of an invoice line. `kind` (the ticket type) and `index` refer to the order's price list, and `place` is
/// the ticket's index in its order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum InvoiceItem {
    Ticket {
        place: u16,
        kind: Option<u16>,
        section: u16,
        seat: u32,
        last_section: u16,
    },
    Fee {
        index: u16,
    },
    /// Money that was not refunded when its tickets were returned.
    Retained,
    ResalePremium,
    /// Tickets and fees that were refunded at log level 2, which recorded only their sum.
    Unitemised,
    /// The tax of all other lines with the same rate.
    Tax,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TaxSubtotal {
    pub gross: i64,
    pub tax: i64,
}

/// The state of an order when a document was issued.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct InvoicedOrder {
    pub is_cancelled: bool,
    pub is_partly_returned: bool,
    pub is_disputed: bool,
    pub returned: i64,
    pub refund_due: i64,
    pub refunded: i64,
    pub resale_profit: i64,
}

stored!(Invoice: kind at_ms customer service_at_ms amounts status);
stored!(InvoiceKind: 1 Invoice, 2 CarriedOver, 3 Credit { reversal }, 4 Cancellation);
stored!(InvoiceAmounts: is_net lines);
stored!(InvoiceLine: item rate_ppm quantity amount);
stored!(InvoiceItem: 1 Ticket { place kind section seat last_section }, 2 Fee { index }, 3 Retained, 4 ResalePremium,
    5 Unitemised, 6 Tax);
stored!(InvoicedOrder: is_cancelled is_partly_returned is_disputed returned refund_due refunded resale_profit);

impl Invoice {
    pub fn is_credit_note(&self) -> bool {
        matches!(self.kind, InvoiceKind::Credit { .. } | InvoiceKind::Cancellation)
    }

    /// Returns the invoices less the credit notes.
    pub fn balance(documents: &[Invoice]) -> InvoiceAmounts {
        let sign = |document: &Invoice| if document.is_credit_note() { -1 } else { 1 };
        InvoiceAmounts::sum(documents.iter().map(|it| (sign(it), &it.amounts)))
    }
}

impl InvoiceAmounts {
    pub fn total(&self) -> i64 {
        sum(self.by_rate().values().map(|it| it.gross))
    }

    pub fn tax(&self) -> i64 {
        sum(self.by_rate().values().map(|it| it.tax))
    }

    pub fn by_rate(&self) -> BTreeMap<u32, TaxSubtotal> {
        let mut rates: BTreeMap<u32, TaxSubtotal> = BTreeMap::new();
        for line in &self.lines {
            let subtotal = rates.entry(line.rate_ppm).or_default();
            if line.item == InvoiceItem::Tax {
                subtotal.tax = subtotal.tax.wrapping_add(line.amount);
            }
            // Gross lines already include their tax, so a tax line adds to the total only if the lines are net.
            if line.item != InvoiceItem::Tax || self.is_net {
                subtotal.gross = subtotal.gross.wrapping_add(line.amount);
            }
        }
        rates
    }

    /// Adds up amounts of one order, each with its sign. The result has one line for each item and rate, sorted.
    pub(crate) fn sum<'a>(terms: impl IntoIterator<Item = (i64, &'a InvoiceAmounts)>) -> InvoiceAmounts {
        let (mut is_net, mut sums) = (false, BTreeMap::new());
        for (sign, amounts) in terms {
            is_net |= amounts.is_net;
            for line in &amounts.lines {
                let zero = InvoiceLine { quantity: 0, amount: 0, ..*line };
                let sum = sums.entry((line.item, line.rate_ppm)).or_insert(zero);
                sum.quantity = sum.quantity.wrapping_add(line.quantity.wrapping_mul(sign));
                sum.amount = sum.amount.wrapping_add(line.amount.wrapping_mul(sign));
            }
        }
        let lines = sums.into_values().filter(|line| (line.quantity, line.amount) != (0, 0));
        InvoiceAmounts { is_net, lines: lines.collect() }
    }

    pub(crate) fn minus(&self, other: &InvoiceAmounts) -> InvoiceAmounts {
        InvoiceAmounts::sum([(1, self), (-1, other)])
    }

    /// Adds an item that has no quantity, and its tax.
    pub(crate) fn push(&mut self, item: InvoiceItem, rate_ppm: u32, subtotal: TaxSubtotal) {
        let amount = self.line_amount(subtotal);
        for (item, amount) in [(item, amount), (InvoiceItem::Tax, subtotal.tax)] {
            self.lines.push(InvoiceLine { item, rate_ppm, quantity: 0, amount });
        }
    }

    /// Returns the amount that item lines show for a subtotal: net or gross, depending on `is_net`.
    pub(crate) fn line_amount(&self, TaxSubtotal { gross, tax }: TaxSubtotal) -> i64 {
        if self.is_net { gross.wrapping_sub(tax) } else { gross }
    }
}
