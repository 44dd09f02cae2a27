//! Reads the table that a bank exports. There is no standard, so columns are found by their usual headings.

use units::text::fold;

use super::{Context, Format};
use crate::money::Unit;
use crate::table::Cells;
use crate::{Row, RowKind, money};

// Known headings, without case, accents or punctuation (see `fold`), in order of preference.
const DATE: &str = "bookingdate bookedon postingdate postdate posteddate completeddate datecompleted buchungstag buchungsdatum \
    buchung boekdatum datecomptable datacontabile 记账日期 入账日期 date transactiondate datum dateoperation datedoperation \
    transactiedatum fecha fechaoperacion data 交易日期 交易时间 日期 valuedate valutadatum wertstellung";
const AMOUNT: &str = "amount transactionamount betrag umsatz bedrag transactiebedrag montant importe importo 交易金额 金额 value";
const CREDIT: &str = "credit credits creditamount paidin moneyin deposit deposits haben gutschrift eingang 收入 收入金额 贷方金额 贷方发生额";
const DEBIT: &str = "debit debits debitamount paidout moneyout withdrawal withdrawals soll belastung lastschrift ausgang \
    支出 支出金额 借方金额 借方发生额";
const CURRENCY: &str = "currency ccy wahrung waehrung munt devise moneda divisa 币种";
const DIRECTION: &str = "sollhaben sollhabenkennzeichen sh debitcredit creditdebit creditdebitindicator dc cd drcr crdr direction sens";
/// Parts of the headings of columns that hold the payer's text.
const TEXT: &str = "verwendungszweck remittance purpose referen description memo narrative details message text \
    mitteilung beschreibung omschrijving mededeling libelle communication concepto causale descrizione 附言 用途 摘要 备注";
// Known cell values, folded in the same way.
const OUTGOING: &str = "debit dbit soll af ausgang belastung 支出 借";
const NOT_BOOKED: &str =
    "pending pdng declined failed reverted cancelled vorgemerkt umsatzvorgemerkt offen";
const BALANCES: &str = "balance openingbalance closingbalance kontostand alterkontostand neuerkontostand anfangssaldo endsaldo";

/// The indexes of the recognised columns.
pub struct Bank {
    date: usize,
    /// The signed amount, or the credit if debits have their own column.
    amount: usize,
    debit: Option<usize>,
    direction: Option<usize>,
    currency: Option<usize>,
    /// The currency in a heading such as `Amount (EUR)`.
    heading_currency: Option<String>,
    texts: Vec<usize>,
}

impl Bank {
    pub fn new(header: &[String]) -> Option<Self> {
        let (names, mut currencies): (Vec<_>, Vec<_>) =
            header.iter().map(|name| heading(name)).unzip();
        let find = |headings: &str| {
            let mut headings = headings.split(' ');
            headings.find_map(|heading| names.iter().position(|name| name == heading))
        };
        let pair = find(CREDIT).zip(find(DEBIT));
        let paired_credit = pair.map(|(credit, _)| credit);
        let amount = paired_credit.or(find(AMOUNT)).or(find(CREDIT))?;
        let is_text = |index: &usize| TEXT.split(' ').any(|part| names[*index].contains(part));
        let texts = Vec::from_iter((0..names.len()).filter(is_text));
        (!texts.is_empty()).then_some(Self {
            date: find(DATE)?,
            amount,
            debit: pair.map(|(_, debit)| debit),
            direction: find(DIRECTION),
            currency: find(CURRENCY),
            heading_currency: currencies.swap_remove(amount),
            texts,
        })
    }

    /// Returns the cells besides the payer's text.
    fn non_text_cells<'a>(&self, cells: Cells<'a>) -> impl Iterator<Item = &'a str> {
        let indexes = (0..cells.values.len()).filter(|index| !self.texts.contains(index));
        indexes.map(move |index| cells.at(index))
    }

    fn signed_amount(&self, cells: Cells<'_>, currency: &str) -> Result<i64, String> {
        let read = |text: &str| {
            let unit = Unit::Major(currency, money::decimals(currency));
            match text.rsplit_once(' ') {
                // German banks mark a debit with S (Soll) and a credit with H (Haben).
                Some((number, "S" | "DR")) => unit.parse(number).map(|amount| -amount.abs()),
                Some((number, "H" | "CR")) => unit.parse(number),
                _ if self.debit.is_some() && matches!(text, "" | "-") => Ok(0),
                _ => unit.parse(text),
            }
        };
        let debit = self.debit.map_or(Ok(0), |index| read(cells.at(index)))?;
        let amount = read(cells.at(self.amount))? - debit.abs();
        // A single letter counts only in the direction column. A whole word counts anywhere outside the payer's text.
        let direction = self.direction.map(|index| cells.at(index));
        let mut others = self.non_text_cells(cells);
        let is_outgoing = direction.is_some_and(|cell| is_among(cell, "s d dr out"))
            || others.any(|cell| cell == "DR" || is_among(cell, OUTGOING));
        Ok(if is_outgoing { -amount.abs() } else { amount })
    }
}

impl Format for Bank {
    /// `Bank::new` has already found the required columns.
    fn columns(&self) -> &'static [&'static str] {
        &[]
    }

    fn may_hold_date(&self, column: usize) -> bool {
        column == self.date
    }

    /// Skips balances, and transactions that have not been booked.
    fn read_metadata(&mut self, cells: Cells<'_>, _: &mut Context<'_>) -> Result<bool, String> {
        Ok(self
            .non_text_cells(cells)
            .any(|cell| is_among(cell, NOT_BOOKED) || is_among(cell, BALANCES)))
    }

    fn row(&mut self, cells: Cells<'_>, context: &Context<'_>) -> Result<Row, String> {
        let stated = self.currency.map(|index| cells.at(index));
        let stated = stated.filter(|cell| !cell.is_empty());
        let currency = stated
            .or(self.heading_currency.as_deref())
            .or(context.options.currency.as_deref())
            .ok_or("the row names no currency. Add a Currency column, or set the currency")?;
        let currency =
            currency_code(currency).map_or_else(|| money::parse_currency(currency), Ok)?;
        let (at_ms, offset_s) = context.parse_time(cells.at(self.date))?;
        // The other cells have the payer's name, and may have the reference under an unusual heading.
        let others = self
            .non_text_cells(cells)
            .filter(|cell| cell.len() > 3 && cell.contains(char::is_alphabetic));
        let texts = self.texts.iter().map(|at| cells.at(*at)).chain(others);
        Ok(Row {
            kind: RowKind::Bank,
            hints: Vec::from_iter(texts.flat_map(str::split_whitespace)).join(" "),
            at_ms,
            offset_s,
            amount: self.signed_amount(cells, &currency)?,
            currency,
            ..Row::default()
        })
    }
}

/// Splits a column's name into its folded heading and its currency.
fn heading(name: &str) -> (String, Option<String>) {
    let (start, last) = name
        .trim_end_matches(')')
        .rsplit_once(['(', '_'])
        .unwrap_or((name, ""));
    match currency_code(last) {
        Some(code) => {
            // Drop the "in" of "Amount in EUR", but not that of "Paid in" or "Money in".
            let stem = start.strip_suffix("_in");
            let stem = stem.filter(|rest| !is_among(rest, "paid money"));
            (fold(stem.unwrap_or(start)), Some(code))
        }
        None => (fold(name.split('(').next().unwrap_or(name)), None),
    }
}

fn currency_code(text: &str) -> Option<String> {
    let text = text.to_uppercase();
    let code = match text.as_str() {
        "€" | "EURO" | "EUROS" => "EUR",
        "£" => "GBP",
        "元" | "人民币" | "RMB" => "CNY",
        other => other,
    };
    units::currency::exponent(code).map(|_| code.into())
}

fn is_among(cell: &str, words: &str) -> bool {
    let cell = fold(cell);
    words.split(' ').any(|word| word == cell)
}
