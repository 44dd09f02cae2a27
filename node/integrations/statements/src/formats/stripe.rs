//! Reads Stripe's itemized reports and its older balance history. The user chooses the columns, and
//! amounts are in major units.

use super::{Context, Format};
use crate::money::Unit;
use crate::table::Cells;
use crate::{Row, RowKind, money, table};

/// Here and below, `|` separates the alternative names of one column.
const SOURCE: &str = "source_id|source|charge_id";

pub struct Stripe {
    /// The columns of metadata. One of them may hold our reference.
    metadata: Vec<String>,
}

impl Stripe {
    pub fn new(header: &[String]) -> Self {
        let mut metadata = header.to_vec();
        metadata.retain(|it| it.starts_with("payment_metadata[") || it.ends_with("(metadata)"));
        Self { metadata }
    }

    fn reference(&self, cells: Cells<'_>, context: &Context<'_>) -> Result<String, String> {
        if let Some(name) = &context.options.reference_column {
            let name = table::normalize_column(name);
            return if cells.header.contains(&name) {
                cells.id(&name)
            } else {
                Err(format!("the header has no column {name}"))
            };
        }
        match &self.metadata[..] {
            [only] => cells.id(only),
            _ => cells.id("payment_metadata[order]|payment_metadata[reference]|order(metadata)"),
        }
    }
}

impl Format for Stripe {
    fn columns(&self) -> &'static [&'static str] {
        &["created_utc|created(utc)|created", "currency", "gross|amount", "fee", "reporting_category|type", SOURCE]
    }

    fn row(&mut self, cells: Cells<'_>, context: &Context<'_>) -> Result<Row, String> {
        let currency = money::parse_currency(cells.get("currency"))?;
        let unit = Unit::Major(&currency, money::decimals(&currency));
        let mut amount = cells.number("gross|amount", unit)?;
        let mut fee = cells.number_or_zero("fee", unit)?;
        if !cells.get("net").is_empty() && cells.number("net", unit)? != amount - fee {
            return Err(format!(
                "gross less fee is {}, but net is {}",
                money::format_amount(amount - fee, &currency),
                cells.get("net")
            ));
        }
        let mut provider_id = cells.id(SOURCE)?;
        let is_dispute = provider_id.starts_with("dp_") || provider_id.starts_with("du_");
        let category = cells.get("reporting_category|type").to_ascii_lowercase();
        let kind = match category.as_str() {
            "charge" | "payment" => RowKind::Charge,
            "charge_failure" | "payment_failure_refund" => {
                // The source may be the reversal instead of the charge.
                if provider_id.starts_with("pyr_") || !cells.get("charge_id").is_empty() {
                    provider_id = cells.id("charge_id")?;
                }
                RowKind::Charge
            }
            "adjustment" if is_dispute && amount < 0 => RowKind::Dispute,
            "adjustment" if is_dispute => RowKind::DisputeWon,
            "refund" | "payment_refund" => RowKind::Refund,
            "refund_failure" => RowKind::RefundFailed,
            "dispute" => RowKind::Dispute,
            "dispute_reversal" => RowKind::DisputeWon,
            "payout" | "payout_reversal" => RowKind::Payout,
            "fee" | "stripe_fee" => {
                // Stripe lists a standalone fee as a negative amount.
                (amount, fee) = (0, fee - amount);
                RowKind::Other
            }
            "" => return Err("the reporting category is empty".into()),
            _ => RowKind::Other,
        };
        let (at_ms, offset_s) = match cells.get("created_utc|created(utc)") {
            "" => context.parse_time(cells.get("created"))?,
            utc => context.parse_time_in(utc, &jiff::tz::TimeZone::UTC)?,
        };
        Ok(Row {
            kind,
            reference: self.reference(cells, context)?,
            provider_id,
            hints: [cells.get("charge_id"), cells.get("payment_intent_id")].join(" "),
            at_ms,
            offset_s,
            amount,
            fee_milli: fee * 1000,
            currency,
            is_paid_out: !cells.get("automatic_payout_id").is_empty(),
            ..Row::default()
        })
    }
}
