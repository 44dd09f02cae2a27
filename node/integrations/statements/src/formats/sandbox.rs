//! Reads the statement of Onsale's sandbox provider. Amounts are in minor units.

use super::{Context, Format};
use crate::money::Unit;
use crate::table::{Cells, is_rounded};
use crate::{Row, RowKind, money};

pub struct Sandbox;

impl Format for Sandbox {
    fn columns(&self) -> &'static [&'static str] {
        &["time", "kind", "payment", "id", "amount", "currency", "fee"]
    }

    fn row(&mut self, cells: Cells<'_>, context: &Context<'_>) -> Result<Row, String> {
        let name = cells.get("kind").to_ascii_lowercase();
        let kind = match name.as_str() {
            "charge" | "charge_pending" | "charge_failed" => RowKind::Charge,
            "refund" => RowKind::Refund,
            "refund_failed" => RowKind::RefundFailed,
            "dispute" | "dispute_hold" => RowKind::Dispute,
            "dispute_won" | "dispute_release" => RowKind::DisputeWon,
            other => return Err(format!("unknown transaction type {other:?}")),
        };
        // The time is in Unix milliseconds or a date. If a spreadsheet has rounded it, use the `time_utc` column.
        let (at_ms, offset_s) = match cells.get("time").parse() {
            Ok(at_ms @ ..100_000_000_000_000) => (at_ms, 0),
            _ if is_rounded(cells.get("time")) => context.parse_time(cells.get("time_utc|time"))?,
            _ => context.parse_time(cells.get("time"))?,
        };
        let provider_id = cells.id("id")?;
        Ok(Row {
            kind,
            reference: cells.id("payment")?,
            // A refund's ID is `CHARGE/NUMBER`. The charge's ID helps to find the order.
            hints: provider_id.rsplit_once('/').map_or("", |(charge, _)| charge).into(),
            provider_id,
            at_ms,
            offset_s,
            amount: cells.number("amount", Unit::Minor)?,
            fee_milli: cells.number_or_zero("fee", Unit::Minor)? * 1000,
            currency: money::parse_currency(cells.get("currency"))?,
            is_pending: ["charge_pending", "dispute_hold", "dispute_release"].contains(&&*name),
            ..Row::default()
        })
    }
}
