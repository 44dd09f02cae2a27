//! Reads a bank statement in ISO 20022 camt.053, or the similar camt.052 and camt.054.
//! Each transaction of a batch becomes a row.
//!
//! A statement has balances (`Bal`) and entries (`Ntry`). An entry is one booking on the account, and is a *batch* if
//! it has several transactions (`TxDtls`).

use std::collections::BTreeMap;
use std::io::{self, BufRead};
use std::mem::take;

use super::{Context, xml};
use crate::statement::{Booking, Skip};
use crate::{Row, RowKind, money};

const ROOTS: [(u8, &str); 3] =
    [(53, "/BkToCstmrStmt/Stmt"), (52, "/BkToCstmrAcctRpt/Rpt"), (54, "/BkToCstmrDbtCdtNtfctn/Ntfctn")];

/// Reads all statements of a document. Returns false if it has none.
pub fn read(text: &mut dyn BufRead, context: &mut Context<'_>) -> io::Result<bool> {
    let (mut statement, mut is_known) = (Statement::default(), false);
    xml::walk(text, |path, text, line| {
        let below = |(camt, root): (u8, &str)| Some((camt, path.split_once(root)?.1));
        let Some((camt, path)) = ROOTS.into_iter().find_map(below) else {
            return;
        };
        is_known = true;
        statement.entry.camt = camt;
        context.line = line;
        statement.close_element(path, text, context);
    })?;
    Ok(is_known)
}

#[derive(Default)]
struct Statement {
    account: String,
    opening: Option<i64>,
    closing: Option<i64>,
    decimals: usize,
    /// The sum of all booked entries, which must lead from the opening to the closing balance.
    booked: i128,
    entry: Entry,
    /// The balance or the transaction that is being read.
    current: Fields,
}

/// The `Ntry` element that is being read.
#[derive(Default)]
struct Entry {
    fields: Fields,
    /// The latest transaction. It waits because a lone transaction takes the entry's amount.
    last: Option<Fields>,
    /// The sum of the transactions that became rows.
    batch_sum: Option<i128>,
    /// The number of those transactions.
    batch_count: u32,
    camt: u8,
    account: String,
}

impl Statement {
    fn close_element(&mut self, path: &str, text: &str, context: &mut Context<'_>) {
        match path {
            "" => take(self).check(context),
            "/Acct/Id/IBAN" => self.account = format!("{:.34}", text.replace(' ', "").to_uppercase()),
            "/Bal" => {
                if let Err(cause) = self.balance() {
                    context.emit_broken_row(cause, String::new());
                }
            }
            "/Ntry" => self.booked += take(&mut self.entry).finish(context),
            "/Ntry/NtryDtls/TxDtls" => {
                self.current.line = context.line;
                if let Some(earlier) = self.entry.last.replace(take(&mut self.current)) {
                    self.entry.emit_batch_row(&earlier, context);
                }
            }
            _ => {
                if let Some(name) = path.strip_prefix("/Ntry/NtryDtls/TxDtls/").or(path.strip_prefix("/Bal/")) {
                    self.current.add(name, text);
                } else if let Some(name) = path.strip_prefix("/Ntry/") {
                    self.entry.account.clone_from(&self.account);
                    self.entry.fields.add(name, text);
                }
            }
        }
    }

    fn balance(&mut self) -> Result<(), String> {
        let balance = take(&mut self.current);
        let (amount, currency) = balance.amount(&balance)?;
        self.decimals = money::decimals(&currency);
        match balance.get("Tp/CdOrPrtry/Cd") {
            // The opening balance or the previous statement's closing balance, and then the closing balance.
            "OPBD" | "PRCD" => self.opening = Some(amount),
            "CLBD" => self.closing = Some(amount),
            _ => {}
        }
        Ok(())
    }

    fn check(self, context: &mut Context<'_>) {
        if let Some((opening, closing)) = self.opening.zip(self.closing) {
            let sum = i128::from(opening) + self.booked;
            check_total("the closing balance", closing, sum, self.decimals, context);
        }
    }
}

fn check_total(name: &str, stated: i64, sum: i128, decimals: usize, context: &mut Context<'_>) {
    if let Some([stated, sum]) = context.compare_balance(stated, sum, decimals) {
        context.emit_wrong_total(format!("the file gives {stated} as {name}, and its rows give {sum}"));
    }
}

/// Reads an XML Schema date or time. Unlike in ISO 8601, a date alone can have an offset.
fn parse_date(text: &str, context: &Context<'_>) -> Result<(u64, i32), String> {
    match text.split_at_checked("2026-09-01".len()) {
        Some((day, offset)) if offset.starts_with(['Z', '+', '-']) => {
            context.parse_time(&format!("{day}T00:00{offset}"))
        }
        // The end of a day is still that banking day.
        _ => context.parse_time(&text.replace("T24:00:00", "T23:59:59")),
    }
}

impl Entry {
    fn status(&self) -> &str {
        self.fields.get("Sts/Cd|Sts/Prtry|Sts")
    }

    fn id(&self, transaction: &Fields) -> String {
        let is_placeholder = |id: &str| matches!(id.trim_matches('0'), "" | "NOTPROVIDED" | "NONREF" | "N/A" | "-");
        let [entry, own] = [self.fields.get("AcctSvcrRef"), transaction.get("Refs/AcctSvcrRef")]
            .map(|id| if is_placeholder(id) { "" } else { id });
        if self.batch_count == 0 {
            if entry.is_empty() { own } else { entry }.into()
        } else if own.is_empty() || own == entry {
            super::part_id(entry, self.batch_count)
        } else {
            own.into()
        }
    }

    /// Returns false for an entry that is pending, informational or dated in the future.
    fn is_booked(&self) -> bool {
        !matches!(self.status(), "PDNG" | "INFO" | "FUTR")
    }

    /// Emits the last row and returns the booked amount.
    fn finish(mut self, context: &mut Context<'_>) -> i128 {
        let (last, line) = (self.last.take().unwrap_or_default(), context.line);
        if self.batch_sum.is_none() {
            return self.emit_row(&last, &self.fields, context);
        }
        self.emit_batch_row(&last, context);
        context.line = line;
        match self.fields.amount(&self.fields) {
            Ok((amount, currency)) => {
                let (sum, decimals) = (self.batch_sum.unwrap_or(0), money::decimals(&currency));
                if sum != i128::from(amount) {
                    check_total("the sum of a batch", amount, sum, decimals, context);
                }
                amount.into()
            }
            Err(cause) => {
                context.emit_broken_row(cause, String::new());
                0
            }
        }
    }

    fn emit_batch_row(&mut self, transaction: &Fields, context: &mut Context<'_>) {
        if self.is_booked() {
            context.line = transaction.line;
            self.batch_count += 1;
            // Drop the entry's free text: it may quote any transaction of the batch, and so suggest the wrong order.
            self.fields.texts.remove("AddtlNtryInf");
            let amount = self.emit_row(transaction, transaction, context);
            *self.batch_sum.get_or_insert(0) += amount;
        }
    }

    /// Emits a transaction with the amount in `amount_source`, and returns that amount.
    fn emit_row(&self, transaction: &Fields, amount_source: &Fields, context: &mut Context<'_>) -> i128 {
        if !self.is_booked() {
            context.skip(Skip::NotBooked);
            return 0;
        }
        let reference = match transaction.get("Refs/EndToEndId") {
            "NOTPROVIDED" => "",
            reference => reference,
        };
        // Texts that may identify the order: the creditor's reference, free text, and the payer's name.
        let hints = [
            transaction.get("RmtInf/Strd/CdtrRefInf/Ref"),
            transaction.get("RmtInf/Ustrd|AddtlTxInf"),
            transaction.get("RmtInf/Strd/AddtlRmtInf"),
            self.fields.get("AddtlNtryInf"),
            transaction.get("RltdPties/Dbtr/Nm|RltdPties/Dbtr/Pty/Nm"),
        ]
        .join(" ");
        let is_returned = matches!(self.fields.get("RvslInd"), "true" | "1")
            || !transaction.get("RtrInf/Rsn/Cd|RtrInf/Rsn/Prtry").is_empty();
        let date = self.fields.get("BookgDt/Dt|BookgDt/DtTm|ValDt/Dt|ValDt/DtTm");
        let amount = match self.status() {
            "" | "BOOK" => amount_source.amount(&self.fields),
            other => {
                Err(format!("the status (Sts) is {other:?}, not BOOK. Ask the bank whether the money has arrived"))
            }
        };
        match (amount, parse_date(date, context)) {
            (Ok((amount, currency)), Ok((at_ms, offset_s))) => {
                let row = Row {
                    line: context.line,
                    kind: if is_returned { RowKind::Returned } else { RowKind::Bank },
                    reference: reference.into(),
                    provider_id: self.fields.get("AcctSvcrRef").into(),
                    hints: hints.trim().into(),
                    at_ms,
                    offset_s,
                    amount,
                    currency,
                    ..Row::default()
                };
                let (id, account) = (self.id(transaction), self.account.clone());
                context.emit_booking(Booking { row, id, account, camt: self.camt, balance: None });
                amount.into()
            }
            (Err(cause), _) | (_, Err(cause)) => {
                context.emit_broken_row(cause, format!("{reference} {hints}"));
                0
            }
        }
    }
}

/// The texts below an element, by path. Repeated elements are joined with a space.
#[derive(Default)]
struct Fields {
    line: u64,
    texts: BTreeMap<String, String>,
}

impl Fields {
    fn add(&mut self, path: &str, text: &str) {
        if !text.is_empty() {
            let joined = self.texts.entry(path.into()).or_default();
            joined.extend([text, " "]);
        }
    }

    /// Returns the first text found. Paths are separated by `|`.
    fn get(&self, paths: &str) -> &str {
        paths.split('|').find_map(|path| self.texts.get(path)).map_or("", |text| text.trim_end())
    }

    /// Returns the signed amount and its currency. Version 02 gives the direction only in the entry.
    fn amount(&self, entry: &Fields) -> Result<(i64, String), String> {
        let currency = money::parse_currency(self.get("Amt/Ccy|AmtDtls/TxAmt/Amt/Ccy"))?;
        let decimals = money::decimals(&currency);
        let amount = money::parse_xml(self.get("Amt|AmtDtls/TxAmt/Amt"), decimals)?;
        match (self.get("CdtDbtInd"), entry.get("CdtDbtInd")) {
            ("CRDT", _) | ("", "CRDT") => Ok((amount, currency)),
            ("DBIT", _) | ("", "DBIT") => Ok((-amount, currency)),
            (other, _) => Err(format!("the direction {other:?} is neither CRDT nor DBIT")),
        }
    }
}
