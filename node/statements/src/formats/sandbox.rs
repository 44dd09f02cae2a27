//! Reads the statement of Onsale's sandbox provider. Amounts are in minor units.

use super::{Context, Format};
use crate::money::Unit;
use crate::table::Cells;
use crate::{Row, RowKind, money, time};

pub struct Sandbox;

impl Format for Sandbox {
    fn columns(&self) -> &'static [&'static str] {
        &["time", "kind", "payment", "id", "amount", "currency", "fee"]
    }

    fn row(&mut self, cells: Cells<'_>, context: &Context<'_>) -> Result<Row, String> {
        let kind = match cells.get("kind").to_ascii_lowercase().as_str() {
            "charge" => RowKind::Charge,
            "refund" => RowKind::Refund,
            "refund_failed" => RowKind::RefundFailed,
            "dispute" => RowKind::Dispute,
            "dispute_won" => RowKind::DisputeWon,
            other => return Err(format!("unknown transaction type {other:?}")),
        };
        let (at_ms, offset_s) = match cells.get("time").parse() {
            Ok(at_ms @ ..100_000_000_000_000) => (at_ms, 0),
            _ => time::parse(cells.get("time"), &context.zone)?,
        };
        let theirs = cells.id("id")?;
        Ok(Row {
            kind,
            reference: cells.id("payment")?,
            hints: theirs
                .rsplit_once('/')
                .map_or("", |(charge, _)| charge)
                .into(),
            theirs,
            at_ms,
            offset_s,
            amount: cells.number("amount", Unit::Minor)?,
            fee_milli: cells.number_or_zero("fee", Unit::Minor)? * 1000,
            currency: money::currency(cells.get("currency"))?,
            ..Row::default()
        })
    }
}
