//! The receipt that a donor gets instead of tickets.

use onsale_api::privacy::Person;
use onsale_post::{Details, NoticeKind};

use super::Writer;

impl Writer<'_> {
    pub(super) fn is_donation_receipt(&self) -> bool {
        self.facts.is_donation && self.facts.occasion.has_codes()
    }

    pub(super) fn donation_receipt(&self) -> NoticeKind {
        let amount = self.bill().map(|bill| self.amount(bill.total)).unwrap_or_default();
        self.phrased("donation", &[("amount", &amount)])
    }

    /// Removes what concerns tickets, and repeats the donor's declaration.
    pub(super) fn complete_donation_receipt(&self, details: &mut Details, donor: &Person) {
        details.refund_terms.clear();
        details.organiser.message.clear();
        if let Some(it) = &donor.tax_declaration {
            let values =
                [("name", it.name.as_str()), ("address", it.address.as_str()), ("wording", it.wording.as_str())];
            details.remarks.push(self.language.fill("donation.declaration", &values));
        }
    }
}
