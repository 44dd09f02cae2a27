//! Reads PayPal's settlement report. The first cell gives the kind of line, and amounts are unsigned hundredths,
//! even in yen.

use std::collections::BTreeMap;

use super::{Context, Format, Total};
use crate::money::Unit;
use crate::table::Cells;
use crate::{Item, Row, RowKind, money};

#[derive(Default)]
pub struct Paypal {
    /// Gross credits, gross debits, fee credits and fee debits of the section, by currency.
    sums: BTreeMap<String, [i128; 4]>,
    rows: i128,
    /// False in a section that began in an earlier file. Its totals cannot be checked.
    has_section_start: bool,
    is_complete: bool,
}

impl Format for Paypal {
    fn columns(&self) -> &'static [&'static str] {
        &[
            "ch",
            "transaction_id",
            "transaction_event_code",
            "transaction_completion_date",
            "transaction_debit_or_credit",
            "gross_transaction_amount",
            "gross_transaction_currency",
            "fee_debit_or_credit",
            "fee_amount",
        ]
    }

    fn read_metadata(&mut self, cells: Cells<'_>, context: &mut Context<'_>) -> Result<bool, String> {
        // R, F and S stand for report, file and section. The second letter is H for header, F for footer or C for
        // count.
        match cells.at(0).to_ascii_uppercase().as_str() {
            "SH" => {
                *self = Self { has_section_start: true, ..Self::default() };
                let (from_ms, _) = context.parse_time(cells.at(1))?;
                let (last_ms, _) = context.parse_time(cells.at(2))?;
                (context.emit)(Item::Period { from_ms, until_ms: last_ms + 1000 });
            }
            "SF" if self.has_section_start => {
                let sums = self.sums.remove(cells.at(1)).unwrap_or_default();
                let names = ["gross credits", "gross debits", "fee credits", "fee debits"];
                // The footer states these totals after the currency.
                let total = |at: usize| Total { name: names[at], stated: cells.at(at + 2), decimals: 0, sum: sums[at] };
                context.check_totals(&[0, 1, 2, 3].map(total))?;
            }
            "SC" if self.has_section_start => {
                let total = Total { name: "the number of rows", stated: cells.at(1), decimals: 0, sum: self.rows };
                context.check_totals(&[total])?
            }
            "FF" => self.is_complete = true,
            "RH" | "FH" | "SF" | "SC" | "RF" | "RC" => {}
            _ => return Ok(false),
        }
        Ok(true)
    }

    fn row(&mut self, cells: Cells<'_>, context: &Context<'_>) -> Result<Row, String> {
        let currency = money::parse_currency(cells.get("gross_transaction_currency"))?;
        let amount =
            signed(cells.number("gross_transaction_amount", Unit::Minor)?, cells.get("transaction_debit_or_credit"))?;
        let fee = signed(cells.number_or_zero("fee_amount", Unit::Minor)?, cells.get("fee_debit_or_credit"))?;
        let fee_currency = cells.get("fee_currency");
        if fee != 0 && !fee_currency.is_empty() && !fee_currency.eq_ignore_ascii_case(&currency) {
            return Err(format!("the fee is in {fee_currency} and the amount in {currency}"));
        }
        self.rows += 1;
        let sums = self.sums.entry(currency.clone()).or_default();
        let [gross_credits, gross_debits, fee_credits, fee_debits] = sums;
        *gross_credits += i128::from(amount.max(0));
        *gross_debits -= i128::from(amount.min(0));
        *fee_credits += i128::from(fee.max(0));
        *fee_debits -= i128::from(fee.min(0));
        let code = cells.get("transaction_event_code").to_ascii_uppercase();
        // T00xx is a payment, T04xx a withdrawal, T1107 a refund, T1106 a reversal, and T1201/T1202 a chargeback and
        // its reversal. T1110 holds the money of a dispute, and T1111 releases it.
        let is_hold = matches!(code.as_str(), "T1110" | "T1111");
        let kind = match code.as_str() {
            _ if is_hold && amount > 0 => RowKind::DisputeWon,
            _ if is_hold => RowKind::Dispute,
            "T1107" if amount > 0 => RowKind::RefundFailed,
            "T1107" => RowKind::Refund,
            "T1106" | "T1201" | "T1202" if amount > 0 => RowKind::DisputeWon,
            "T1106" | "T1201" => RowKind::Dispute,
            code if code.starts_with("T00") && amount >= 0 => RowKind::Charge,
            code if code.starts_with("T04") => RowKind::Payout,
            code if code.starts_with('T') => RowKind::Other,
            code => return Err(format!("{code:?} is not an event code like T0006")),
        };
        let (at_ms, offset_s) = context.parse_time(cells.get("transaction_completion_date"))?;
        Ok(Row {
            kind,
            reference: cells.id("invoice_id")?,
            provider_id: cells.optional_id("transaction_id")?,
            hints: [cells.get("paypal_reference_id"), cells.get("custom_field")].join(" "),
            at_ms,
            offset_s,
            amount: minor_units(amount, &currency)?,
            fee_milli: -minor_units(fee, &currency)? * 1000,
            currency,
            is_pending: is_hold,
            ..Row::default()
        })
    }

    fn is_complete(&self) -> bool {
        self.is_complete
    }
}

fn minor_units(hundredths: i64, currency: &str) -> Result<i64, String> {
    let major = money::format_decimal(hundredths.into(), 2);
    money::parse(&major, money::decimals(currency))
        .map_err(|_| format!("{hundredths} hundredths are not a valid amount in {currency}"))
}

fn signed(amount: i64, direction: &str) -> Result<i64, String> {
    match direction.to_ascii_uppercase().as_str() {
        "CR" => Ok(amount),
        "DR" => Ok(-amount),
        "" if amount == 0 => Ok(0),
        _ => Err(format!("the direction {direction:?} is neither CR nor DR")),
    }
}
