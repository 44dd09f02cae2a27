//! Reads the details of Alipay's daily bill. Its period and totals are sentences in lines that begin with `#`.
//!
//! The bill's labels are Chinese. `columns` translates them.

use super::{Context, Format, Total};
use crate::money::Unit;
use crate::table::Cells;
use crate::{Item, Row, RowKind, time};

const YUAN: Unit<'_> = Unit::Major("CNY", 2);

#[derive(Default)]
pub struct Alipay {
    charges: Sum,
    refunds: Sum,
    is_complete: bool,
}

#[derive(Default)]
struct Sum {
    rows: i128,
    received: i128,
}

impl Format for Alipay {
    fn columns(&self) -> &'static [&'static str] {
        // Alipay's transaction ID, our order number, type, completion time, order amount, amount received, and fee.
        &["支付宝交易号", "商户订单号", "业务类型", "完成时间", "订单金额(元)", "商家实收(元)", "服务费(元)"]
    }

    fn read_metadata(&mut self, cells: Cells<'_>, context: &mut Context<'_>) -> Result<bool, String> {
        let Some(text) = cells.at(0).strip_prefix('#') else {
            return Ok(false);
        };
        let between = |before, after| {
            text.split_once(before).and_then(|(_, rest)| rest.split_once(after)).map_or("", |(value, _)| value.trim())
        };
        // "Start date: [...] End date: [...]"
        if text.starts_with("起始日期") {
            let (from_ms, _) = context.parse_time_in(between("起始日期：[", ']'), &time::BEIJING)?;
            let (until_ms, _) = context.parse_time_in(between("终止日期：[", ']'), &time::BEIJING)?;
            (context.emit)(Item::Period { from_ms, until_ms });
        }
        // "Total of payments" and "Total of refunds", each with a count (笔) and a sum (共 … 元).
        for (title, sum) in [("交易合计：", &mut self.charges), ("退款合计：", &mut self.refunds)] {
            if text.starts_with(title) {
                self.is_complete = true;
                let Sum { rows, received } = std::mem::take(sum);
                context.check_totals(&[
                    Total { name: "the number of rows", stated: between(title, '笔'), decimals: 0, sum: rows },
                    Total { name: "the sum", stated: between("共", '元'), decimals: 2, sum: received },
                ])?;
            }
        }
        Ok(true)
    }

    fn row(&mut self, cells: Cells<'_>, context: &Context<'_>) -> Result<Row, String> {
        let (kind, sum) = match cells.get("业务类型") {
            "交易" => (RowKind::Charge, &mut self.charges),
            "退款" => (RowKind::Refund, &mut self.refunds),
            other => return Err(format!("unknown transaction type {other:?}")),
        };
        self.is_complete = false;
        sum.rows += 1;
        sum.received += i128::from(cells.number("商家实收(元)", YUAN)?);
        let (at_ms, offset_s) = context.parse_time_in(cells.get("完成时间"), &time::BEIJING)?;
        Ok(Row {
            kind,
            reference: super::expand_reference(cells.id("商户订单号")?),
            // The refund's request number, then Alipay's own ID of the transaction.
            refund: cells.optional_id("退款批次号/请求号")?,
            provider_id: cells.optional_id("支付宝交易号")?,
            at_ms,
            offset_s,
            amount: cells.number("订单金额(元)", YUAN)?,
            fee_milli: -cells.number_or_zero("服务费(元)", YUAN)? * 1000,
            currency: "CNY".into(),
            ..Row::default()
        })
    }

    fn is_complete(&self) -> bool {
        self.is_complete
    }
}
