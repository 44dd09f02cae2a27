//! The ISO 4217 currency table. A payment provider's deviations from it belong in that provider's adapter.

pub mod signs;

/// The codes that have left the standard since a release accepted them, each with its successor.
const WITHDRAWN: [(&str, &str); 1] = [("BGN", "EUR")];

/// Returns the currency that has replaced a withdrawn one. Stored amounts keep the old one, but new prices cannot.
pub fn successor(code: &str) -> Option<&'static str> {
    WITHDRAWN.iter().find(|(old, _)| *old == code).map(|(_, new)| *new)
}

/// Returns the number of decimals of an upper-case currency code, or `None` if the code is unknown.
pub fn exponent(code: &str) -> Option<u32> {
    match code.as_bytes() {
        b"BIF" | b"CLP" | b"DJF" | b"GNF" | b"ISK" | b"JPY" | b"KMF" | b"KRW" | b"PYG" | b"RWF" | b"UGX" | b"UYI"
        | b"VND" | b"VUV" | b"XAF" | b"XOF" | b"XPF" => Some(0),
        b"AED" | b"AFN" | b"ALL" | b"AMD" | b"AOA" | b"ARS" | b"AUD" | b"AWG" | b"AZN" | b"BAM" | b"BBD" | b"BDT"
        | b"BGN" | b"BMD" | b"BND" | b"BOB" | b"BRL" | b"BSD" | b"BTN" | b"BWP" | b"BYN" | b"BZD" | b"CAD" | b"CDF"
        | b"CHF" | b"CNY" | b"COP" | b"CRC" | b"CUP" | b"CVE" | b"CZK" | b"DKK" | b"DOP" | b"DZD" | b"EGP" | b"ERN"
        | b"ETB" | b"EUR" | b"FJD" | b"FKP" | b"GBP" | b"GEL" | b"GHS" | b"GIP" | b"GMD" | b"GTQ" | b"GYD" | b"HKD"
        | b"HNL" | b"HTG" | b"HUF" | b"IDR" | b"ILS" | b"INR" | b"IRR" | b"JMD" | b"KES" | b"KGS" | b"KHR" | b"KPW"
        | b"KYD" | b"KZT" | b"LAK" | b"LBP" | b"LKR" | b"LRD" | b"LSL" | b"MAD" | b"MDL" | b"MGA" | b"MKD" | b"MMK"
        | b"MNT" | b"MOP" | b"MRU" | b"MUR" | b"MVR" | b"MWK" | b"MXN" | b"MYR" | b"MZN" | b"NAD" | b"NGN" | b"NIO"
        | b"NOK" | b"NPR" | b"NZD" | b"PAB" | b"PEN" | b"PGK" | b"PHP" | b"PKR" | b"PLN" | b"QAR" | b"RON" | b"RSD"
        | b"RUB" | b"SAR" | b"SBD" | b"SCR" | b"SDG" | b"SEK" | b"SGD" | b"SHP" | b"SLE" | b"SOS" | b"SRD" | b"SSP"
        | b"STN" | b"SVC" | b"SYP" | b"SZL" | b"THB" | b"TJS" | b"TMT" | b"TOP" | b"TRY" | b"TTD" | b"TWD" | b"TZS"
        | b"UAH" | b"USD" | b"UYU" | b"UZS" | b"VED" | b"VES" | b"WST" | b"XCD" | b"XCG" | b"YER" | b"ZAR" | b"ZMW"
        | b"ZWG" => Some(2),
        b"BHD" | b"IQD" | b"JOD" | b"KWD" | b"LYD" | b"OMR" | b"TND" => Some(3),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::{exponent, successor};

    #[test]
    fn withdrawn_currency_keeps_its_minor_units() {
        assert_eq!((exponent("BGN"), successor("BGN"), successor("EUR")), (Some(2), Some("EUR"), None));
    }

    #[test]
    fn only_listed_codes_have_an_exponent() {
        assert_eq!(["JPY", "EUR", "KWD"].map(exponent), [0, 2, 3].map(Some));
        assert_eq!(["", "eur", "EURO", "XXX"].map(exponent), [None; 4]);
    }
}
