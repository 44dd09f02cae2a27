//! The column headings and cell values, in several languages, that are recognised in a bank's CSV export. For any
//! other, staff are asked to map the column, so only words with one meaning are listed.
//!
//! Each list is separated by spaces and *folded*: "Booking Date" is `bookingdate`. The meanings that this file returns,
//! such as `incoming` and `not_booked`, are those that staff choose from in a mapping.

use onsale_units::text::{fold, words};

use crate::transfers::references::has_check_digits;

// Whole headings, in order of preference.
pub const DATE: &str = "bookingdate bookedon bookedat postingdate postdate posteddate completeddate datecompleted \
    buchungstag buchungsdatum buchung boekdatum boekingsdatum datecomptable datedecomptabilisation datedecriture \
    datacontabile datadicontabilizzazione datadiregistrazione dataregistrazione fechacontable 记账日期 入账日期 date \
    transactiondate executiondate datum auftragsdatum erfassungsdatum transaktionsdatum dateoperation datedoperation \
    transactiedatum fecha fechaoperacion data dataoperazione datatransazione 交易日期 交易时间 日期";
pub const VALUE_DATE: &str = "valuedate valutadate valutadatum wertstellung datedevaleur datevaleur datavaluta \
    datadivaluta datadellavaluta fechavalor valuta valeur";
pub const AMOUNT: &str = "amount transactionamount creditdebitamount betrag transaktionsbetrag umsatz bedrag \
    transactiebedrag montant montantdelatransaction importe importo importodellatransazione 交易金额 金额 value";
pub const CREDIT: &str = "credit credits creditamount amountcredit paidin moneyin deposit deposits haben gutschrift \
    gutschriftsbetrag eingang montantcredite accredito accrediti accreditamento importodiaccredito entrate abono \
    记账金额收入 交易金额收入 收入 收入金额 贷方金额 贷方发生额";
pub const DEBIT: &str = "debit debits debitamount amountdebit paidout moneyout withdrawal withdrawals soll belastung \
    belastungsbetrag lastschrift ausgang montantdebite addebito addebiti debito importodiaddebito uscite cargo \
    记账金额支出 交易金额支出 支出 支出金额 借方金额 借方发生额";
pub const PART: &str = "individualamount betragdetail einzelbetrag betrageinzelzahlung sousmontant importosingolo";
pub const BALANCE: &str = "balance runningbalance saldo saldonachbuchung kontostand solde 余额 账户余额";
pub const CURRENCY: &str = "currency currencycode ccy wahrung waehrung whg whrg munt devise monnaie monn moneda moneta \
    mon divisa 记账币种 币种";
pub const ID: &str = "transactionid banktransactionid transactionno transactionnumber bookingid bankreference \
    acctsvcrref transaktionsid transaktionsnr transaktionsnummer bankreferenz zkbreferenz n°detransaction \
    nodetransaction nditransazione 交易流水号 流水号";
pub const ACCOUNT: &str = "auftragskonto ibanauftragskonto ibankontoinhaber";
pub const DIRECTION: &str = "sh dc cd drcr crdr inout afbij sens sign segno vorzeichen debit credit isdebit iscredit";
/// Headings that only occur in layouts whose debits are negative.
pub const SIGNED_LAYOUTS: &str = "creditdebitamount auftragskonto ibanauftragskonto ibankontoinhaber auftraggeberkonto \
    wertstellungvaluta starteddate partneriban spendingcategory categorysplit transferwiseid checkorslip#";
pub const CARD: &str = "card cardid cardno cardnumber karte kartennummer carte numerodecarte carta numerodicarta";

// Substrings of headings.
pub const TEXT_PARTS: &str = "zweck remittance purpose referen description memo narrative details message text \
    mitteilung beschreibung bezeichnung omschrijving mededeling libelle communication concepto causale descrizione \
    testo dettagli comunicazione riferimento 附言 用途 摘要 备注";
pub const DIRECTION_PARTS: &str = "direction richtung sollhaben debitcredit creditdebit debitkredit debitocredito \
    belastunggutschrift gutschriftbelastung addebitoaccredito cdtdbt 借贷 收支";
pub const STATUS_PARTS: &str = "status statut statetype estado 状态";
pub const TYPE_PARTS: &str = "typ tipo kind umsatzart auftragsart buchungsart transaktionsart 类型";
/// Columns with the name of the payer or payee, which can be any word.
pub const PARTY_PARTS: &str = "name naam nom payer payee party partner sender recipient beneficia customer holder \
    debtor creditor auftraggeber empfanger empfaenger begunstigt beguenstigt zahlungspflicht inhaber ordinante \
    from buyer client remitter originator absender kunde zahler emetteur mittente 户名 姓名 对方 付款人";
/// Columns that say nothing about the direction or status of a booking.
pub const HARMLESS_PARTS: &str = "account konto compte conto iban bic swift bank branch filiale address adresse city \
    country location categor kategor label tag note notiz comment remark bemerkung subject product channel mail \
    original foreign fremd ursprung estera";

// Cell values.
const INCOMING: &str = "incoming inbound inflow received deposit gutschrift gutschr eingang zahlungseingang einzahlung \
    accredito entrata ingreso recibida recu ricevuto 收入 转入";
const OUTGOING: &str = "outgoing outbound outflow sent withdrawal debit belastung lastschrift ausgang zahlungsausgang \
    expense ausgabe abgang auszahlung abbuchung retrait addebito uscita 支出 转出";
/// These count only if a cell has no other word: a "credit transfer" can go either way.
const INCOMING_ALONE: &str = "credit crdt cr c h haben in bij avere 贷 收";
const OUTGOING_ALONE: &str = "dbit dr db d s soll out af dare 借 支";
const BOOKED: &str = "booked book posted completed complete cleared settled executed success successful succeeded \
    gebucht umsatzgebucht ausgefuhrt abgeschlossen comptabilise execute contabilizzato contabilizzata eseguito \
    geboekt 成功 交易成功 已入账";
const NOT_BOOKED: &str = "pending pdng processing scheduled declined failed rejected rjct cancelled canceled vorgemerkt \
    umsatzvorgemerkt offen ausstehend abgelehnt enattente rejete refuse annule insospeso rifiutato annullato 失败 \
    交易失败 处理中";
const REVERSED: &str = "reversed reversal reverted returned recalled storno storniert zuruckgebucht stornato \
    ruckuberweisung rueckueberweisung ruckbuchung rueckbuchung retoure 冲正 已退回";
pub const OPENING: &str =
    "openingbalance balancebroughtforward alterkontostand anfangssaldo soldeinitial saldoiniziale 期初余额";
pub const CLOSING: &str =
    "closingbalance balancecarriedforward neuerkontostand endsaldo schlusssaldo soldefinal saldofinale 期末余额";
/// No listed value is longer, so longer cells need not be folded.
const VALUE_BYTES_MAX: usize = 60;

pub fn is_among(folded: &str, list: &str) -> bool {
    list.split(' ').any(|word| word == folded)
}

pub fn contains_any(folded: &str, parts: &str) -> bool {
    parts.split(' ').any(|part| folded.contains(part))
}

/// Folds a cell, or returns an empty text if it is too long to be listed.
pub fn fold_value(cell: &str) -> String {
    if cell.len() > VALUE_BYTES_MAX { String::new() } else { fold(cell) }
}

pub fn direction(cell: &str) -> Option<&'static str> {
    let words = words(cell);
    let has = |list| words.iter().any(|word| is_among(word, list));
    let has_only = |list| !words.is_empty() && words.iter().all(|word| is_among(word, list));
    let is_incoming = cell == "+" || has(INCOMING) || has_only(INCOMING_ALONE);
    let is_outgoing = matches!(cell, "-" | "−") || has(OUTGOING) || has_only(OUTGOING_ALONE);
    // Any further word can reverse the meaning, as in "Deposit refund".
    let is_neutral = |word: &String| {
        let neutral = "transfer payment sepa bank cash wire uberweisung ueberweisung per date \
            transferencia virement bonifico";
        [INCOMING, INCOMING_ALONE, neutral].iter().any(|list| is_among(word, list))
    };
    match (is_incoming, is_outgoing) {
        (true, false) if words.iter().all(is_neutral) => Some("incoming"),
        (false, true) => Some("outgoing"),
        _ => None,
    }
}

/// Returns whether a cell hints that an amount without a sign is a debit.
pub fn suggests_outgoing(cell: &str) -> bool {
    let is_doubtful = |word: &String| is_among(word, "out payout refund erstattung remboursement rimborso 退款");
    direction(cell) == Some("outgoing") || words(cell).iter().any(is_doubtful)
}

/// Returns whether a whole cell says that money went out.
pub fn is_outgoing(folded: &str) -> bool {
    is_among(folded, OUTGOING) || (folded.len() > 1 && is_among(folded, OUTGOING_ALONE))
}

pub fn is_booked(cell: &str) -> bool {
    is_among(&fold_value(cell), BOOKED)
}

pub fn status(folded: &str) -> Option<&'static str> {
    let mut negated = ["not", "non", "nicht", "niet", "un"].iter().filter_map(|it| folded.strip_prefix(it));
    if negated.any(|rest| is_among(rest, BOOKED)) {
        return Some("not_booked");
    }
    let lists = [(BOOKED, "booked"), (NOT_BOOKED, "not_booked"), (REVERSED, "reversed")];
    lists.into_iter().find_map(|(list, meaning)| is_among(folded, list).then_some(meaning))
}

/// Recognises a title such as "Pending transactions".
pub fn is_pending_title(title: &str) -> bool {
    let nouns = "transactions payments transfers umsatze umsaetze buchungen zahlungen operations movimenti 交易";
    let folded = fold_value(title.trim_end_matches(':'));
    let adjective = nouns.split(' ').fold(folded, |text, noun| text.replace(noun, ""));
    // It may have a plural ending.
    [&adjective, adjective.trim_end_matches(['e', 's'])].iter().any(|it| status(it) == Some("not_booked"))
}

pub fn currency(text: &str) -> Option<String> {
    let text = text.to_uppercase();
    let code = match text.as_str() {
        "€" | "EURO" | "EUROS" => "EUR",
        "£" => "GBP",
        "元" | "人民币" | "RMB" => "CNY",
        other => other,
    };
    onsale_units::currency::exponent(code).map(|_| code.into())
}

/// Returns an IBAN without its spaces, if its check digits are right.
pub fn iban(text: &str) -> Option<String> {
    let iban = text.replace(' ', "").to_ascii_uppercase();
    let has_country = matches!(iban.as_bytes(), [b'A'..=b'Z', b'A'..=b'Z', b'0'..=b'9', b'0'..=b'9', ..]);
    (has_country && (15..=34).contains(&iban.len()) && has_check_digits(&iban)).then_some(iban)
}
