//! Writes what the law wants a buyer to have on a durable medium: the terms of sale that they accepted, the notice of
//! their right of withdrawal, and the acknowledgement of a withdrawal.

use onsale_domain::returns::contract::{Contract, ContractKind};
use onsale_domain::sale::after_sale::ReversalReason;
use onsale_engine::duties::Duties;
use onsale_post::{Details, NoticeKind};

use super::facts::Occasion;
use super::{Format, Writer};

impl Writer<'_> {
    pub(super) fn add_contract(&self, details: &mut Details) {
        let Some(contract) = self.facts.contract.as_ref().filter(|_| !self.format.is_sms()) else {
            return;
        };
        if let Some(notice) = self.withdrawal_notice(contract) {
            details.refund_terms = notice;
        }
        let terms = self.context.profile.terms.text_at(contract.accepted_at_ms, self.tag);
        if terms.is_empty() {
            return;
        }
        let title = self.language.labelled(self.language.text("sale_terms.title"), &self.context.profile.name);
        let text = format!("{title}\n\n{terms}");
        if self.format == Format::Email {
            details.remarks.push(self.language.text("sale_terms.attached").to_owned());
            details.terms_file = text;
        } else {
            details.terms_text = text;
        }
    }

    /// Returns `None` if there is no right of withdrawal, or no longer.
    fn withdrawal_notice(&self, contract: &Contract) -> Option<Vec<String>> {
        let (language, profile) = (self.language, &self.context.profile);
        let duties = Duties::of(contract, &profile.terms);
        let period = if let Some(at_ms) = contract.received_at_ms {
            let until_ms = duties.withdraw_until_ms(at_ms, &self.context.performance.zone);
            let until_ms = until_ms.filter(|until_ms| self.facts.at_ms <= *until_ms)?;
            language.fill("withdrawal_right.period", &[("time", &self.time(until_ms))])
        } else {
            language.fill("withdrawal_right.from_collection", &[("days", &duties.withdrawal_days?.to_string())])
        };
        let mut seller = vec![profile.name.as_str()];
        seller.extend(profile.address.lines().chain([profile.email.as_str(), profile.phone.as_str()]));
        seller.retain(|part| !part.is_empty());
        let mut lines = vec![
            period,
            language.fill("withdrawal_right.how", &[("organiser", &language.list(&seller))]),
            language.fill("withdrawal_right.form", &[("number", &self.order_number())]),
            language.text("withdrawal_right.refund").to_owned(),
        ];
        if contract.kind == ContractKind::GiftCard {
            lines.push(language.text("withdrawal_right.spent").to_owned());
        }
        if contract.kind == ContractKind::Goods {
            lines.push(language.text("withdrawal_right.goods").to_owned());
        }
        Some(lines)
    }

    /// Rewords the email about the refund of a withdrawal, and returns its sentences about money.
    pub(super) fn acknowledgement(&self, about: &NoticeKind) -> Option<(NoticeKind, Vec<String>)> {
        let (Occasion::Reversal(reversal, _), NoticeKind::Reversal { refunds, .. }) = (&self.facts.occasion, about)
        else {
            return None;
        };
        if reversal.reason != ReversalReason::Withdrawn || self.format.is_sms() {
            return None;
        }
        let event = self.context.performance.title(self.tag);
        let sentences = refunds.iter().map(|(method, amount)| {
            self.language.fill(method.phrase(), &[("event", event), ("amount", amount.as_str())])
        });
        let (time, number) = (self.time(reversal.at_ms), self.order_number());
        Some((self.phrased("withdrawal", &[("time", &time), ("number", &number)]), sentences.collect()))
    }
}
