//! Parses the financial parts of a policy: refund tiers, commissions and suppliers' shares.

use std::cmp::Reverse;

use onsale_core::bounds::ROWS_MAX;
use onsale_core::ids::PartnerId;
use onsale_core::price::WHOLE_PPM;
use onsale_domain::event::policy::{Referral, RefundTier, ReturnPolicy, Seller, SellerKind, Supplier};

use super::{Parser, RefundEnd};
use crate::fields::{Fields, Value};

/// Returns whether `[returns]` only lists exceptions, and so keeps the default refund terms.
pub(super) fn keeps_default_terms(fields: &mut Fields<'_, '_>) -> bool {
    let exceptions = ["until", "booking_fees_too", "never"].into_iter().filter_map(|key| fields.get(key)).count();
    exceptions > 0 && exceptions == fields.entries().len()
}

impl Parser<'_> {
    pub(super) fn returns(&mut self, fields: &mut Fields<'_, '_>) -> Option<ReturnPolicy> {
        let mut tiers = self.rows(fields.get("refund_tiers"), ROWS_MAX, Self::tier);
        tiers.sort_by_key(|tier| Reverse(tier.before_ms));
        if tiers.windows(2).any(|pair| pair[0].before_ms == pair[1].before_ms) {
            self.error(fields.span(), onsale_units::message!("terms.tiers"));
        }
        let until = self.choice(fields.get("until"), &[("start", RefundEnd::Start), ("end", RefundEnd::End)]);
        let default = keeps_default_terms(fields).then(|| until.unwrap_or(self.cx.defaults.refunds_until).tier());
        if until.is_some() && default.is_none() {
            self.error(fields.span(), "`until` cannot be combined with `refund_tiers` or `exchange`. Remove it");
        } else if until == Some(RefundEnd::Start) && self.cx.starts_at_ms == 0 {
            self.error(fields.span(), "refunds cannot end at the start: set the event's start time first");
        }
        tiers.extend(default);
        let with_fees = self.reader.flag(fields.get("booking_fees_too"));
        Some(ReturnPolicy {
            refund_tiers: tiers,
            with_fees: with_fees.unwrap_or(default.is_some()),
            never: self.names(fields.get("never"), &self.cx.types),
            exchange: self.table(fields.get("exchange"), Self::tier).or(default),
        })
    }

    fn tier(&mut self, fields: &mut Fields<'_, '_>) -> Option<RefundTier> {
        if self.cx.starts_at_ms == 0 {
            self.error(fields.span(), "`before` counts back from the event's start: set the event's start time first");
        }
        let before = fields.require("before", &mut self.reader);
        Some(RefundTier {
            before_ms: self.duration(before),
            share_ppm: self.percent(fields.get("percent")).unwrap_or(WHOLE_PPM),
            fee: self.amount(fields.get("fee")).unwrap_or(0),
        })
    }

    pub(super) fn seller(&mut self, fields: &mut Fields<'_, '_>) -> Option<Seller> {
        let kinds = [
            ("site", SellerKind::Site),
            ("reseller", SellerKind::Reseller),
            ("point of sale", SellerKind::PointOfSale),
        ];
        Some(Seller {
            kind: self.choice(fields.get("kind"), &kinds).unwrap_or(SellerKind::Site),
            share_ppm: self.percent(fields.get("percent")).unwrap_or(0),
            per_ticket: self.amount(fields.get("per_ticket")).unwrap_or(0),
            partner: self.partner(fields)?,
        })
    }

    pub(super) fn referral(&mut self, fields: &mut Fields<'_, '_>) -> Option<Referral> {
        let code = fields.require("code", &mut self.reader);
        // A code without a commission belongs to the venue itself, which is partner 0.
        let (partner, share_ppm) = if fields.get("partner").or(fields.get("percent")).is_none() {
            (PartnerId(0), 0)
        } else {
            let percent = fields.require("percent", &mut self.reader);
            (self.partner(fields)?, self.percent(percent)?)
        };
        let advice = "give each code its own table";
        Some(Referral { partner, code: crate::lowercase_non_ascii(&self.reader.single_id(code?, advice)?), share_ppm })
    }

    pub(super) fn supplier(&mut self, fields: &mut Fields<'_, '_>) -> Option<Supplier> {
        let [sections, percent] = ["sections", "percent"].map(|name| fields.require(name, &mut self.reader));
        if let Some(value) = sections.filter(|_| self.list(sections).is_empty()) {
            self.reader.warn(value.span(), "must name a section");
        }
        Some(Supplier {
            partner: self.partner(fields)?,
            sections: self.section_indices(sections),
            share_ppm: self.percent(percent)?,
        })
    }

    /// Finds a partner by ID or name. Entry `n` of `self.partners` belongs to partner `n / 2`.
    fn partner(&mut self, fields: &mut Fields<'_, '_>) -> Option<PartnerId> {
        let value = fields.require("partner", &mut self.reader)?;
        let text = self.reader.text(value)?;
        match self.partners.all(&text) {
            // The name is unambiguous if all matching entries belong to one partner.
            all @ [first, ..] if all.iter().all(|at| at / 2 == first / 2) => {
                return Some(self.cx.partners[first / 2].0);
            }
            [] => self.error(value.span(), "unknown partner: `onsale ctl partners list` shows the partners"),
            _ => self.error(value.span(), "several partners have this name: use the partner's ID"),
        }
        None
    }

    fn percent(&mut self, value: Option<&Value<'_>>) -> Option<u32> {
        self.reader.percent(value?)
    }

    fn amount(&mut self, value: Option<&Value<'_>>) -> Option<i64> {
        let value = value?;
        if self.cx.currency.is_none() {
            self.error(value.span(), onsale_units::message!("terms.currency"));
        }
        self.reader.amount(value, self.cx.currency.as_ref()?)
    }
}
