//! What an order of goods has collected, and the code that its buyer shows. An *item* is one place of an order.

use onsale_core::digest::hash_key;
use onsale_core::ids::OrderId;
use onsale_core::ticket::TicketNumber;

use crate::sale::Sale;
use crate::sale::parts::TicketBook;

/// Without vowels, a code spells no word.
const CODE_ALPHABET: &[u8; 20] = b"BCDFGHJKLMNPQRSTVWXZ";
const CODE_LETTERS: usize = 5;

/// The state of an order of goods.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Collection {
    /// The order's number, counted from 1.
    pub number: u32,
    /// What the buyer shows at the counter, such as `12-KQFMB`.
    pub code: String,
    /// The items that have not been refunded.
    pub items: Vec<Item>,
    /// Set if the buyer withdrew after collecting. They then owe the goods, and the organiser the refund.
    pub withdrawn_at_ms: Option<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Item {
    pub number: TicketNumber,
    pub section: u16,
    pub collected_at_ms: Option<u64>,
}

impl Collection {
    pub fn is_begun(&self) -> bool {
        self.items.iter().any(|it| it.collected_at_ms.is_some())
    }
}

impl Sale {
    /// Returns `None` unless the sale sells goods and has this order.
    pub fn collection(&self, order: OrderId) -> Option<Collection> {
        self.goods_terms()?;
        let number = self.orders.number_of(order)?.saturating_add(1);
        // Only the buyer and the seller know the order's ID, so nobody can derive the letters from the number.
        let hash = hash_key([&b"collection code"[..], &order.0.to_le_bytes()[..]].concat()).to_le_bytes();
        let letters = hash.into_iter().take(CODE_LETTERS).filter_map(|byte| CODE_ALPHABET.get(usize::from(byte % 20)));
        let letters = String::from_iter(letters.copied().map(char::from));
        Some(Collection {
            number,
            code: format!("{number}-{letters}"),
            items: self.ticket_book().goods_items(order),
            withdrawn_at_ms: self.extensions.goods_withdrawals.get(&order).copied(),
        })
    }

    /// Returns whether staff have still to hand over some of an order's goods, or to take them back and refund them.
    pub fn is_collection_open(&self, order: OrderId) -> bool {
        let is_withdrawn = self.extensions.goods_withdrawals.contains_key(&order);
        self.goods_terms().is_some()
            && self.ticket_book().goods_items(order).iter().any(|it| is_withdrawn || it.collected_at_ms.is_none())
    }

    /// Reads a collection code in any letter case, with or without its hyphen.
    pub fn order_to_collect(&self, typed: &str) -> Option<OrderId> {
        let typed = String::from_iter(typed.chars().filter(char::is_ascii_alphanumeric)).to_ascii_uppercase();
        let (digits, letters) = typed.split_at_checked(typed.len().checked_sub(CODE_LETTERS)?)?;
        let order = self.nth_order(digits.parse::<u32>().ok()?.checked_sub(1)?)?;
        self.collection(order)?.code.ends_with(letters).then_some(order)
    }
}

impl TicketBook<'_> {
    fn goods_items(self, order: OrderId) -> Vec<Item> {
        Vec::from_iter(self.tickets(order).unwrap_or_default().into_iter().map(|ticket| {
            let scan = self.book.ticket_records.get(ticket.number).and_then(|it| it.scans.first());
            Item { number: ticket.number, section: ticket.place.section, collected_at_ms: scan.map(|it| it.at_ms) }
        }))
    }
}
