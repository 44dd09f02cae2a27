//! Requests about the ledger: manual transfers, reporting periods, and debts to buyers.

use onsale_core::check_in::normalize_name;
use onsale_core::ids::PartnerId;
use onsale_core::price::ShortString;
use onsale_domain::command::Service;
use onsale_domain::payments::slow::Transfer;
use onsale_domain::sale::after_sale::voucher_key;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{parse_unix_ms, require_text};
use crate::debt_kind::DebtKind;
use crate::problem::{Problem, invalid};

/// A shorter code could be guessed.
const VOUCHER_LEN_MIN: usize = 12;

/// A money transfer that is not part of an order.
#[derive(Debug, Serialize, Deserialize, clap::Args, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BookTransfer {
    /// provider_fee, provider_payout, organiser_paid, organiser_paid_in, partner_paid, commission_back, tax_paid,
    /// tax_passed_on, resale_profit_paid, counter_cash_kept or voucher_sold.
    pub kind: String,
    /// A decimal amount, such as 12.50. A negative amount reverses the direction.
    #[arg(allow_hyphen_values = true)]
    pub amount: String,
    /// The bank's or provider's reference. Each reference is posted only once.
    #[arg(long)]
    pub reference: String,
    /// The provider of a fee, a payout or a voucher.
    #[arg(long)]
    pub provider: Option<String>,
    /// The partner's ID, or 0 for the organiser's counter.
    #[arg(long = "partner")]
    pub partner_id: Option<u32>,
    /// The tax rate, in percent.
    #[arg(long)]
    pub rate: Option<String>,
    /// The voucher's code: at least 12 letters and digits.
    #[arg(long)]
    pub code: Option<String>,
    /// The organiser that was paid or has paid in, if the event has since moved to another.
    #[arg(long)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub organiser: Option<String>,
}

#[derive(Clone, Debug, Serialize, Deserialize, clap::Args, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Period {
    /// The start of the period (inclusive), such as 2026-09-01T00:00+02:00.
    #[arg(long)]
    pub from: Option<String>,
    /// The end of the period (exclusive).
    #[arg(long)]
    pub until: Option<String>,
}

// Selects who collected the payments.
#[derive(Clone, Debug, Serialize, Deserialize, clap::Args, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Collected {
    /// The provider that collected the payments. Defaults to the first configured provider.
    #[arg(long)]
    pub provider: Option<String>,
    /// The ID of a partner that collects payments itself, or 0 for the counter. Use it instead of `provider`.
    #[arg(long = "partner")]
    pub partner_id: Option<u32>,
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct DebtQuery {
    /// Only the debts of this order or voucher.
    pub debt_id: Option<String>,
    /// Only the refunds that this partner must pay. 0 is the organiser's counter.
    pub partner_id: Option<u32>,
    /// The number of debts to skip.
    pub offset: u32,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DebtPaid {
    pub kind: DebtKind,
    /// The amount that was paid, such as 12.50. It may be a part of the debt.
    pub amount: String,
    /// Pays a resale profit before the event has ended, although a refund of the resale would reverse it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(!skip_serializing_if)]
    pub early: bool,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RefundPaid {
    /// The amount that was paid, such as 12.50. It may be a part of the refund.
    pub amount: String,
}

impl Period {
    pub fn bounds(&self) -> Result<(Option<u64>, Option<u64>), Problem> {
        let parse = |field, text: &Option<String>| text.as_deref().map(|text| parse_unix_ms(field, text)).transpose();
        match (parse("from", &self.from)?, parse("until", &self.until)?) {
            (from, Some(until)) if until <= from.unwrap_or(0) => invalid("until: must be after from"),
            bounds => Ok(bounds),
        }
    }
}

impl BookTransfer {
    pub fn into_service(
        self,
        currency: &onsale_prices::Currency,
        provider: Option<ShortString>,
        partner: Option<PartnerId>,
    ) -> Result<Service, Problem> {
        require_text("reference", &self.reference)?;
        let rate = self.rate.as_deref().map(onsale_prices::percent).transpose();
        let rate = rate.map_err(|detail| Problem::bad_request(format!("rate: {detail}")))?;
        let kind = self.kind.to_lowercase().replace(['-', ' '], "_");
        let mut direction = 1;
        // Each kind accepts only its own options.
        let transfer = match (kind.as_str(), provider, partner, rate, &self.code) {
            ("provider_fee", Some(provider), None, None, None) => Transfer::ProviderFee { provider },
            ("provider_payout", Some(provider), None, None, None) => Transfer::ProviderPayout { provider },
            ("organiser_paid", None, None, None, None) => Transfer::OrganiserPaid,
            ("organiser_paid_in", None, None, None, None) => {
                direction = -1;
                Transfer::OrganiserPaid
            }
            ("tax_passed_on", None, None, Some(rate_ppm), None) => Transfer::TaxPassedOn { rate_ppm },
            ("resale_profit_paid", None, None, None, None) => Transfer::ResaleProfitPaid,
            ("partner_paid", None, Some(partner), None, None) => Transfer::PartnerPaid { partner },
            ("commission_back", None, Some(partner), None, None) => Transfer::CommissionBack { partner },
            // This uses the same two accounts as a returned commission, in the opposite direction.
            // Partner 0 is the organiser's own counter.
            ("counter_cash_kept", None, None | Some(PartnerId(0)), None, None) => {
                direction = -1;
                Transfer::CommissionBack { partner: PartnerId(0) }
            }
            ("tax_paid", None, None, Some(rate_ppm), None) => Transfer::TaxPaid { rate_ppm },
            ("voucher_sold", provider, None, None, Some(code)) if normalize_name(code).len() >= VOUCHER_LEN_MIN => {
                Transfer::VoucherSold { key: voucher_key(code), provider }
            }
            _ => {
                return invalid(
                    "kind: must be organiser_paid, organiser_paid_in, counter_cash_kept or resale_profit_paid alone, \
                     provider_fee or provider_payout with a \
                     provider, partner_paid or commission_back with a partner, tax_paid or tax_passed_on with a rate, \
                     or voucher_sold with a code of at least 12 letters and digits",
                );
            }
        };
        let amount = onsale_prices::signed_amount(&self.amount, currency)
            .map_err(|detail| Problem::bad_request(detail.prefixed("amount")))?;
        Ok(Service::RecordTransfer {
            reference: self.reference.trim().to_owned(),
            transfer,
            amount: direction * amount,
        })
    }
}
