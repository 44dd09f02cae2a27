//! Tests the parsing of amounts in many countries' formats, and the rejection of ambiguous ones.

use super::*;

fn parse(code: &str, text: &str) -> Result<i64, String> {
    amount(text, &Currency::from_code(code).unwrap()).map_err(|it| it.into_text())
}

#[test]
fn amounts_are_read_as_people_write_them() {
    for text in [
        "1234.5",
        "1234,50",
        "1.234,50",
        "1,234.50",
        "1 234,50 €",
        "1\u{202f}234,50\u{a0}€",
        "1'234.50",
        "EUR 1234.50",
        "€1,234.50",
    ] {
        assert_eq!(parse("EUR", text), Ok(123_450), "{text}");
    }
    assert_eq!(parse("EUR", "65"), Ok(6_500));
    assert_eq!(parse("EUR", "1.234.567"), Ok(123_456_700));
    assert_eq!(parse("JPY", "1,985"), Ok(1_985));
    assert_eq!(parse("KWD", "1.234"), Ok(1_234));
    assert_eq!((percent("12,5 %"), percent("7")), (Ok(125_000), Ok(70_000)));
}

#[test]
fn ambiguous_or_malformed_amounts_are_rejected() {
    for (code, text, reason) in [
        ("EUR", "1.234", "could mean thousands or decimals"),
        ("EUR", "12.345,678", "too many decimal places"),
        ("EUR", "12.3456", "too many decimal places"),
        ("JPY", "12.5", "not a valid amount"),
        ("EUR", "1.23.4", "not a valid amount"),
        ("EUR", "-5", "not a valid amount"),
        ("EUR", "", "not a valid amount"),
        ("EUR", ".", "not a valid amount"),
        ("EUR", "5.", "not a valid amount"),
        ("EUR", "99999999999999999999", "larger than the maximum"),
    ] {
        let error = parse(code, text).expect_err(text);
        assert!(error.contains(reason), "{error}");
    }
    assert!(percent("101").is_err());
}

#[test]
fn amount_may_carry_the_signs_of_its_currency() {
    for (code, text, expected) in [
        ("CNY", "380元", 38_000),
        ("CNY", "￥１，２８０", 128_000),
        ("INR", "₹1,500", 150_000),
        ("INR", "₹1,50,000", 15_000_000),
        ("INR", "Rs.50/-", 5_000),
        ("BRL", "R$ 65,00", 6_500),
        ("IDR", "Rp 150.000", 15_000_000),
        ("JPY", "3,500円", 3_500),
        ("CHF", "Fr. 12.–", 1_200),
        ("CHF", "Fr .50", 50),
        ("EUR", "1.500,- €", 150_000),
        ("USD", "$.50", 50),
        ("USD", "USD $5", 500),
        ("PLN", "49,90 zł", 4_990),
        ("EGP", "١٢٫٥", 1_250),
        ("TND", "12,500 DT", 12_500),
    ] {
        assert_eq!(parse(code, text), Ok(expected), "{text}");
    }
}

#[test]
fn misread_amount_is_refused_but_keeps_its_value_when_stored() {
    // Earlier releases accepted these texts, so a price list that is already stored must keep the `released` value.
    for (code, text, reason, released) in [
        ("EUR", "5%", "is a percentage", 500),
        ("EUR", "$1.234,5", "not a sign of that currency", 123_450),
        ("USD", "5 €", "not a sign of that currency", 500),
        ("EUR", "12 50", "misplaced", 125_000),
        ("EUR", "12'50", "misplaced", 125_000),
        ("EUR", "1,234.567,890", "misplaced", 123_456_789_000),
        ("JPY", "0.500", "without decimals", 500),
        ("KWD", "1,500", "thousands or decimals", 1_500),
    ] {
        let error = parse(code, text).expect_err(text);
        assert!(error.contains(reason), "{error}");
        let stored = stored_amount(text, &Currency::from_code(code).unwrap());
        assert_eq!(stored, Ok(released), "{text}");
    }
    for text in ["5 USD", "A$5", "5k", "1e3", "5-", "12.50,-", "1,500 €"] {
        assert!(parse("EUR", text).is_err(), "{text}");
    }
}

#[test]
fn percentage_has_no_other_unit() {
    assert_eq!(["%10", "１０％", "10,0"].map(percent), [100_000; 3].map(Ok));
    for text in ["10 €", "$10", "1 0"] {
        assert!(percent(text).is_err(), "{text}");
        assert_eq!(stored_percent(text), Ok(100_000), "{text}");
    }
    for text in ["", "%", ".", "5.", "-5", "+5", "5‰", "1.2.3"] {
        assert!(percent(text).is_err(), "{text}");
    }
}

#[test]
fn accepted_numbers_have_their_released_value() {
    let currencies = ["JPY", "USD", "KWD"].map(|code| Currency::from_code(code).unwrap());
    // Try every six-character string over these five characters. If accepted, it must mean what it did before.
    for number in 0..5_usize.pow(6) {
        let character = |at| ['0', '1', '.', ',', ' '][number / 5_usize.pow(at) % 5];
        let text: String = (0..6).map(character).collect();
        for currency in &currencies {
            if let Ok(value) = amount(&text, currency) {
                let old = released::scaled(&text, currency.exponent);
                assert_eq!(Some(value), old, "{text}");
            }
        }
    }
}

#[test]
fn signed_amount_takes_any_minus_sign() {
    let read = |text| signed_amount(text, &Currency::from_code("EUR").unwrap()).ok();
    for text in ["-5", "−5", "－５", "€ -5", "-€5", "(5,00 €)"] {
        assert_eq!(read(text), Some(-500), "{text}");
    }
    assert_eq!(["5,-", "--5", "(-5)"].map(read), [Some(500), None, None]);
}
