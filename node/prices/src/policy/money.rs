//! Reads the parts of a policy that are about money: the ladder of returns, and who earns what.

use std::cmp::Reverse;

use domain::ids::PartnerId;
use domain::policy::{ROWS_MAX, Referral, RefundTier, Returns, Seller, SellerKind, Supplier};
use domain::price::WHOLE_PPM;

use super::Reading;
use crate::fields::{Fields, Value};

impl Reading<'_> {
    pub(super) fn returns(&mut self, fields: &mut Fields<'_, '_>) -> Option<Returns> {
        let tiers = fields.renamed("refund_tiers", "ladder", &mut self.reader);
        let mut ladder = self.rows(tiers, ROWS_MAX, Self::rung);
        ladder.sort_by_key(|rung| Reverse(rung.before_ms));
        if ladder
            .windows(2)
            .any(|pair| pair[0].before_ms == pair[1].before_ms)
        {
            self.reader
                .fault(fields.at(), "two refund tiers end at the same time");
        }
        Some(Returns {
            ladder,
            with_fees: self.flag(fields.get("booking_fees_too")),
            never: self.names(fields.get("never"), &self.known.types),
            exchange: self.rows(fields.get("exchange"), 1, Self::rung).pop(),
        })
    }

    fn rung(&mut self, fields: &mut Fields<'_, '_>) -> Option<RefundTier> {
        if self.known.starts_at_ms == 0 {
            self.reader.fault(
                fields.at(),
                "`before` counts back from the event's start: set the event's start time \
                 first",
            );
        }
        let before = fields.need("before", &mut self.reader);
        Some(RefundTier {
            before_ms: self.span(before),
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
            kind: self
                .choice(fields.get("kind"), &kinds)
                .unwrap_or(SellerKind::Site),
            share_ppm: self.percent(fields.get("percent")).unwrap_or(0),
            per_ticket: self.amount(fields.get("per_ticket")).unwrap_or(0),
            partner: self.partner(fields)?,
        })
    }

    pub(super) fn referral(&mut self, fields: &mut Fields<'_, '_>) -> Option<Referral> {
        let [code, percent] = ["code", "percent"].map(|name| fields.need(name, &mut self.reader));
        Some(Referral {
            partner: self.partner(fields)?,
            code: crate::lower(&self.reader.id(code?)?),
            share_ppm: self.percent(percent)?,
        })
    }

    pub(super) fn supplier(&mut self, fields: &mut Fields<'_, '_>) -> Option<Supplier> {
        let [sections, percent] =
            ["sections", "percent"].map(|name| fields.need(name, &mut self.reader));
        Some(Supplier {
            partner: self.partner(fields)?,
            sections: self.places(sections, &self.known.sections),
            share_ppm: self.percent(percent)?,
        })
    }

    /// Finds a partner by its number or its name.
    fn partner(&mut self, fields: &mut Fields<'_, '_>) -> Option<PartnerId> {
        let value = fields.need("partner", &mut self.reader)?;
        let text = self.reader.text(value)?.to_lowercase();
        let partners = self.known.partners.iter();
        let meant: Vec<_> = partners
            .filter(|(id, name)| id.0.to_string() == text || name.to_lowercase() == text)
            .collect();
        match meant[..] {
            [(id, _)] => return Some(*id),
            [] => self.reader.fault(
                value.span(),
                "unknown partner: `onsale ctl partners list` shows the partners",
            ),
            _ => self.reader.fault(
                value.span(),
                "several partners have this name: use the partner's ID",
            ),
        }
        None
    }

    fn percent(&mut self, value: Option<&Value<'_>>) -> Option<u32> {
        self.reader.percent(value?)
    }

    fn amount(&mut self, value: Option<&Value<'_>>) -> Option<i64> {
        let value = value?;
        if self.known.currency.is_none() {
            self.reader.fault(
                value.span(),
                "needs a currency: set the event's price list first",
            );
        }
        self.reader.amount(value, self.known.currency.as_ref()?)
    }
}
