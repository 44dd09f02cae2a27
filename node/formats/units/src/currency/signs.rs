//! The signs and abbreviations with which each currency is usually written. Currency libraries list only one each.

/// Currency codes, and their signs in lower case. A final full stop is optional.
const SIGNS: &[(&str, &str)] = &[
    ("ARS AUD BBD BMD BND BSD BZD CAD CLP COP CUP CVE DOP FJD GYD HKD JMD KYD LRD", "$"),
    ("BRL MOP MXN NAD NIO NZD SBD SGD SRD TOP TTD TWD USD UYU WST XCD", "$"),
    ("EGP FKP GBP GIP LBP SDG SHP SSP SYP", "£"),
    ("DKK ISK NOK SEK", "kr."),
    ("INR LKR MUR NPR PKR SCR", "rs. ₨ रु. रू"),
    ("CNY HKD MOP TWD", "元 圓"),
    ("XAF XOF", "cfa fcfa f"),
    ("AED", "د.إ. dh dhs."),
    ("AFN", "؋"),
    ("ALL", "l lek lekë"),
    ("AMD", "֏"),
    ("AOA", "kz"),
    ("ARS", "ar$"),
    ("AUD", "a$ au$"),
    ("AZN", "₼"),
    ("BAM", "km"),
    ("BDT", "৳ tk."),
    ("BGN", "лв."),
    ("BHD", "bd د.ب."),
    ("BOB", "bs."),
    ("BRL", "r$"),
    ("BWP", "p"),
    ("BYN", "br руб."),
    ("CAD", "c$ ca$ can$ $ca"),
    ("CHF", "fr. sfr."),
    ("CNY", "¥ cn¥ rmb 圆 块 人民币"),
    ("COP", "col$"),
    ("CRC", "₡"),
    ("CZK", "kč"),
    ("DOP", "rd$"),
    ("DZD", "da د.ج."),
    ("EGP", "e£ le ج.م."),
    ("ETB", "br birr"),
    ("EUR", "€ euro euros"),
    ("GEL", "₾"),
    ("GHS", "₵ gh₵"),
    ("GTQ", "q"),
    ("HKD", "hk$"),
    ("HNL", "l"),
    ("HUF", "ft."),
    ("IDR", "rp."),
    ("ILS", "₪ nis"),
    ("INR", "₹"),
    ("IQD", "د.ع."),
    ("IRR", "﷼ ریال"),
    ("JMD", "j$"),
    ("JOD", "jd د.أ."),
    ("JPY", "¥ jp¥ 円"),
    ("KES", "ksh."),
    ("KGS", "сом"),
    ("KHR", "៛"),
    ("KRW", "₩ 원"),
    ("KWD", "kd د.ك."),
    ("KZT", "₸"),
    ("LAK", "₭"),
    ("MAD", "dh د.م."),
    ("MDL", "l lei"),
    ("MKD", "ден."),
    ("MNT", "₮"),
    ("MOP", "mop$"),
    ("MXN", "mx$ mex$"),
    ("MYR", "rm"),
    ("NAD", "n$"),
    ("NGN", "₦"),
    ("NIO", "c$"),
    ("NZD", "nz$"),
    ("OMR", "ro ر.ع."),
    ("PAB", "b/."),
    ("PEN", "s/."),
    ("PHP", "₱"),
    ("PLN", "zł zl"),
    ("PYG", "₲ gs."),
    ("QAR", "qr ر.ق."),
    ("RON", "lei leu"),
    ("RSD", "din. дин."),
    ("RUB", "₽ руб. р."),
    ("SAR", "sr ﷼ ر.س."),
    ("SGD", "s$"),
    ("THB", "฿ บาท"),
    ("TND", "dt د.ت."),
    ("TRY", "₺ tl"),
    ("TTD", "tt$"),
    ("TWD", "nt$"),
    ("TZS", "tsh"),
    ("UAH", "₴ грн."),
    ("UGX", "ush"),
    ("USD", "us$ $us"),
    ("UYU", "$u"),
    ("VES", "bs."),
    ("VND", "₫ đ vnđ"),
    ("ZAR", "r"),
];

/// Returns whether a text is the currency's code or one of its signs, in any case.
pub fn matches_currency(code: &str, text: &str) -> bool {
    let text = text.to_lowercase().replace(' ', "");
    let rows = SIGNS.iter().filter(|(codes, _)| codes.contains(code));
    let mut signs = rows.flat_map(|(_, signs)| signs.split(' '));
    text.eq_ignore_ascii_case(code) || signs.any(|sign| sign == text || sign.trim_end_matches('.') == text)
}

/// Returns whether a text is some currency's sign. Most signs in ASCII letters, such as `km`, mean other things too.
pub fn is_sign(text: &str) -> bool {
    let text = text.trim_end_matches('.').to_lowercase();
    let is_distinct = !text.bytes().all(|byte| byte.is_ascii_alphabetic())
        || ["kr", "fr", "sfr", "ft", "lei"].contains(&text.as_str());
    let mut signs = SIGNS.iter().flat_map(|(_, signs)| signs.split(' '));
    is_distinct && signs.any(|sign| sign.trim_end_matches('.') == text)
}

/// Returns the thousands separator of a currency whose users all agree on one.
pub fn thousands_separator(code: &str) -> Option<char> {
    const COMMA: &str =
        "AED AUD BDT CNY EGP GBP GHS HKD ILS INR KES LKR MXN MYR NGN NPR NZD PHP PKR SAR SGD THB TWD USD";
    const FULL_STOP: &str = "ARS BRL COP DKK HUF IDR RON RSD TRY UYU";
    let mut groups = [(COMMA, ','), (FULL_STOP, '.')].into_iter();
    groups.find_map(|(codes, separator)| codes.contains(code).then_some(separator))
}
