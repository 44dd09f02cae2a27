//! Purchase options: the ticket types, promo codes and maximum price that a buyer asks for.

use core::fmt;

/// A short inline string whose comparison ignores ASCII case.
#[derive(Clone, Copy)]
pub struct ShortString {
    len: u8,
    bytes: [u8; ShortString::LEN_MAX],
}

impl ShortString {
    pub const LEN_MAX: usize = 47;

    /// Trims the text, and returns `None` if it is too long.
    pub fn new(text: &str) -> Option<ShortString> {
        let text = text.trim().as_bytes();
        let mut bytes = [0; ShortString::LEN_MAX];
        bytes.get_mut(..text.len())?.copy_from_slice(text);
        let len = u8::try_from(text.len()).ok()?;
        Some(ShortString { len, bytes })
    }

    pub fn as_str(&self) -> &str {
        // The bytes came from a `str`, so this cannot fail.
        core::str::from_utf8(self.as_bytes()).unwrap_or_default()
    }

    #[inline]
    fn as_bytes(&self) -> &[u8] {
        self.bytes.get(..usize::from(self.len)).unwrap_or_default()
    }

    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    #[inline]
    pub fn is(&self, text: &str) -> bool {
        self.as_bytes().eq_ignore_ascii_case(text.as_bytes())
    }
}

impl Default for ShortString {
    fn default() -> ShortString {
        ShortString { len: 0, bytes: [0; ShortString::LEN_MAX] }
    }
}

impl PartialEq for ShortString {
    #[inline]
    fn eq(&self, other: &ShortString) -> bool {
        self.as_bytes().eq_ignore_ascii_case(other.as_bytes())
    }
}

impl Eq for ShortString {}

impl fmt::Debug for ShortString {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", self.as_str())
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PurchaseOptions {
    /// The ticket types of the requested places, in order. If empty, all get the default type.
    pub tickets: Vec<TicketChoice>,
    /// The price that the buyer has chosen for the tickets of each element of `tickets`. `None` or a missing element
    /// means the list price. Needs `Feature::ChosenAmounts`.
    pub amounts: Vec<Option<i64>>,
    /// Promo codes. Empty ones are ignored.
    pub codes: Vec<ShortString>,
    /// The buyer's membership class, or empty.
    pub member: ShortString,
    /// The highest total that the buyer accepts.
    pub total_max: Option<i64>,
    /// The stops at which the travellers get on and off a line.
    pub trip: Option<(ShortString, ShortString)>,
}

impl PurchaseOptions {
    /// Compares with the default, without building one.
    #[inline]
    pub fn is_default(&self) -> bool {
        let PurchaseOptions { tickets, amounts, codes, member, total_max, trip } = self;
        tickets.is_empty()
            && amounts.is_empty()
            && codes.is_empty()
            && member.is_empty()
            && total_max.is_none()
            && trip.is_none()
    }

    /// Sets the amount of the last element of `tickets`. Without any amount, `amounts` stays empty.
    #[inline]
    pub fn choose_amount(&mut self, amount: Option<i64>) {
        if amount.is_some() {
            self.amounts.resize(self.tickets.len().saturating_sub(1), None);
            self.amounts.push(amount);
        }
    }

    /// Returns the chosen amounts of the first tickets, in request order.
    pub(super) fn ticket_amounts(&self) -> impl Iterator<Item = Option<i64>> {
        let choices = self.amounts.iter().zip(&self.tickets);
        choices.flat_map(|(amount, choice)| core::iter::repeat_n(*amount, choice.count.into()))
    }
}

/// A number of tickets of one type. An empty `kind` means the default type.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TicketChoice {
    pub kind: ShortString,
    pub count: u16,
}

stored!(PurchaseOptions: [881: 1 amounts] tickets codes member total_max trip);
stored!(TicketChoice: kind count);

stored_as! {
    ShortString: |text| text.as_str().to_owned(), from_stored(text);
}

fn from_stored(text: String) -> Option<ShortString> {
    ShortString::new(&text).filter(|word| word.as_str() == text)
}
