//! Reads WeChat Pay's trade bill. Refunds have columns of their own, and the last two lines are totals.

use super::{Context, Format, Total};
use crate::money::Unit;
use crate::table::{Cells, normalize_column};
use crate::{Row, RowKind, money, time};

/// The columns of the totals, each with the column that it sums: settled amount, refunds, fees, order amount and
/// requested refunds. Older accounts use the second names.
const TOTALS: [(&str, &str); 5] = [
    ("应结订单总金额|总交易额", "应结订单金额|总金额"),
    ("退款总金额|总退款金额", "退款金额"),
    ("手续费总金额", "手续费"),
    ("订单总金额", "订单金额"),
    ("申请退款总金额", "申请退款金额"),
];
/// The order's amount comes first because the settled amount lacks some vouchers.
const AMOUNT: &str = "订单金额|总金额|应结订单金额";

#[derive(Default)]
pub(crate) struct Wechat {
    rows: i128,
    sums_milli: [i128; TOTALS.len()],
    totals_header: Option<Vec<String>>,
    is_complete: bool,
}

impl Format for Wechat {
    fn columns(&self) -> &'static [&'static str] {
        // Time, WeChat Pay's order ID, our order number, status, currency and fee.
        &["交易时间", "微信订单号", "商户订单号", "交易状态", "货币种类", "手续费", AMOUNT]
    }

    fn read_metadata(&mut self, cells: Cells<'_>, context: &mut Context<'_>) -> Result<bool, String> {
        // "Total number of transactions" starts the header of the totals. Their values are on the next line.
        if cells.at(0) == "总交易单数" {
            let names = cells.values.iter().map(|name| normalize_column(name));
            self.totals_header = Some(names.collect());
            return Ok(true);
        }
        let Some(header) = self.totals_header.take() else {
            return Ok(false);
        };
        let cells = Cells { header: &header, ..cells };
        // The sums are in thousandths of a cent.
        let mut totals = vec![Total { name: "the number of rows", stated: cells.at(0), decimals: 0, sum: self.rows }];
        for ((name, _), sum) in TOTALS.into_iter().zip(self.sums_milli) {
            let stated = cells.get(name);
            // The sum of fees may be rounded to cents.
            if !stated.is_empty() && money::parse(stated, 2) != Ok(money::round(sum)) {
                totals.push(Total { name, stated, decimals: 5, sum });
            }
        }
        *self = Self { is_complete: true, ..Self::default() };
        context.check_totals(&totals).map(|()| true)
    }

    fn row(&mut self, cells: Cells<'_>, context: &Context<'_>) -> Result<Row, String> {
        let (at_ms, offset_s) = context.parse_time_in(cells.get("交易时间"), &time::BEIJING)?;
        self.is_complete = false;
        self.rows += 1;
        for ((_, name), sum) in TOTALS.into_iter().zip(&mut self.sums_milli) {
            *sum += i128::from(cells.number_or_zero(name, Unit::Major(cells.get("货币种类"), 5))?);
        }
        let currency = money::parse_currency(cells.get("货币种类"))?;
        let decimals = money::decimals(&currency);
        let unit = Unit::Major(&currency, decimals);
        let row = Row {
            reference: super::expand_reference(cells.id("商户订单号")?),
            at_ms,
            offset_s,
            fee_milli: cells.number_or_zero("手续费", Unit::Major(&currency, decimals + 3))?,
            currency: currency.clone(),
            ..Row::default()
        };
        match cells.get("交易状态").to_ascii_uppercase().as_str() {
            "SUCCESS" => Ok(Row {
                kind: RowKind::Charge,
                provider_id: cells.optional_id("微信订单号")?,
                amount: cells.number(AMOUNT, unit)?,
                ..row
            }),
            "REFUND" | "REVOKED" => {
                // The requested (or else actual) refund amount, and the refund's status.
                let amount = cells.number("申请退款金额|退款金额", unit)?;
                let state = cells.get("退款状态").to_ascii_uppercase();
                let (kind, amount) = match state.as_str() {
                    "SUCCESS" | "PROCESSING" | "" => (RowKind::Refund, -amount),
                    _ => (RowKind::RefundFailed, amount),
                };
                Ok(Row {
                    kind,
                    // Our refund number, WeChat Pay's refund ID, and its ID of the original payment.
                    refund: cells.optional_id("商户退款单号")?,
                    provider_id: cells.optional_id("微信退款单号")?,
                    hints: cells.optional_id("微信订单号")?,
                    amount,
                    is_pending: state == "PROCESSING",
                    ..row
                })
            }
            other => Err(format!("unknown transaction status {other:?}")),
        }
    }

    fn is_complete(&self) -> bool {
        self.is_complete
    }
}
