//! The status words whose meaning is certain. Any other word needs a person's decision.

use onsale_units::text::fold;

/// The kind of a file, as the API spells it: an `ImportKind`, `members` or `seats`.
pub(crate) type Kind = &'static str;

// All words are normalised with `fold`.
const YES: &str = "yes y x 1 true ja wahr oui vrai si 是 ✓ ✔";
const NO: &str = "no n 0 false nein falsch non faux nee 否";
const VALID: &str = "paid valid sold confirmed complete completed active issued attending printed ok free comp approved \
    accepted coming going partlyreturned bezahlt gultig verkauft aktiv zugesagt paye valide 已支付 已付款 已出票 有效 出席 已确认";
const VOID: &str = "cancelled canceled refunded returned void voided expired deleted invalid inactive redeemed notattending \
    declined rejected blocked revoked notcoming notgoing regrets waitlist waitlisted storniert erstattet abgelaufen eingelost \
    abgesagt gesperrt annule rembourse 已取消 已退款 已退票 已过期 作废 不出席";
/// These show that a column holds statuses, but leave the decision to a person.
const UNSETTLED: &str = "pending unpaid notpaid failed disputed chargeback chargedback transferred suspended maybe \
    partiallyrefunded waitinglist used ausstehend unbezahlt warteliste 待支付 未支付 已使用";
const UNSPENT: &str = "open unused unredeemed available enabled new offen 未使用";
const CURRENT_MEMBER: &str = "current member new renewed upcoming life lifetime honorary open 正常";
const FORMER_MEMBER: &str =
    "lapsed ended former resigned left deceased suspended unpaid pending inaktiv ausgetreten gekundigt 过期 已退会";

pub(crate) fn is_in(words: &str, word: &str) -> bool {
    words.split(' ').any(|known| known == word)
}

fn decide(word: &str, yes: &str, no: &str) -> Option<bool> {
    is_in(yes, word).then_some(true).or_else(|| is_in(no, word).then_some(false))
}

pub(crate) fn yes_or_no(text: &str) -> Option<bool> {
    decide(&text.to_lowercase(), YES, NO)
}

/// Returns whether a cell marks its row: it is not blank, zero or a denial.
pub(crate) fn is_set(text: &str) -> bool {
    let word = fold(text);
    let is_zero = word.contains('0') && !word.contains(|c| ('1'..='9').contains(&c));
    let is_denial = ["not ", "nicht ", "未"].iter().any(|denial| text.to_lowercase().starts_with(denial));
    !(text.is_empty() || is_zero || is_denial || is_in(NO, &word))
}

/// Returns whether a status makes its row valid, if that is certain.
pub(crate) fn is_valid(kind: Kind, text: &str) -> Option<bool> {
    let word = fold(text);
    // These letters come from pretix. In a guest list, they could be "pending" and "confirmed".
    let letter = || decide(&word, "p", "c r e");
    decide(&word, VALID, VOID).or_else(|| match kind {
        "guests" => decide(&word, YES, NO),
        "members" => decide(&word, CURRENT_MEMBER, FORMER_MEMBER).or(decide(&word, YES, NO)).or_else(letter),
        "vouchers" | "promo-codes" => decide(&word, UNSPENT, "used spent disabled 已使用").or_else(letter),
        _ => letter(),
    })
}

/// Returns whether a cell casts doubt on its row, whatever column it is in.
pub(crate) fn is_warning(text: &str) -> bool {
    let could_be_status = text.len() <= 24 && !text.contains(|c: char| c.is_ascii_digit());
    could_be_status && decide(&fold(text), VOID, UNSETTLED).is_some()
}
