//! Validates email addresses. The same rules apply on input and when a message is sent.

use unicode_normalization::UnicodeNormalization as _;

/// The limits of RFC 5321.
const BYTES_MAX: usize = 254;
const LOCAL_BYTES_MAX: usize = 64;

/// Returns an address as SMTP needs it, with its domain in Punycode, or the reason why it is invalid.
///
/// The local part keeps its letters, so one outside ASCII needs a server with SMTPUTF8. Quoted local parts and IP
/// addresses are refused, because in a form they are typing errors. The reason never repeats the address.
pub fn to_ascii(input: &str) -> Result<String, &'static str> {
    const TOO_LONG: &str = "it is too long: the limits are 64 bytes before the @ and 254 in all";
    if input.len() > 4 * BYTES_MAX {
        return Err(TOO_LONG);
    }
    // This also reads the wide forms that Chinese and Japanese keyboards type.
    let input: String = input.trim().nfkc().collect();
    let (local, domain) = input.split_once('@').ok_or("it has no @")?;
    if domain.contains('@') {
        return Err("it has more than one @");
    }
    if input.contains(char::is_whitespace) {
        return Err("it contains a space");
    }
    let is_allowed = |c: char| c.is_alphanumeric() || "!#$%&'*+-/=?^_`{|}~".contains(c);
    let is_atom = |atom: &str| !atom.is_empty() && atom.chars().all(is_allowed);
    if !local.split('.').all(is_atom) {
        return Err(
            "the part before the @ is empty, or has a misplaced dot or a forbidden character",
        );
    }
    let domain = ascii_domain(domain).ok_or("the part after the @ is not a domain name")?;
    let address = format!("{local}@{domain}");
    if local.len() > LOCAL_BYTES_MAX || address.len() > BYTES_MAX {
        return Err(TOO_LONG);
    }
    Ok(address)
}

fn ascii_domain(input: &str) -> Option<String> {
    let domain = idna::domain_to_ascii(input).ok()?;
    let is_label = |label: &str| {
        (1..=63).contains(&label.len())
            && label.trim_matches('-') == label
            && label.chars().all(|c| c.is_ascii_alphanumeric() || c == '-')
    };
    let is_complete = match domain.rsplit_once('.') {
        Some((_, top)) => top.len() > 1 && top.starts_with(char::is_alphabetic),
        None => domain == "localhost",
    };
    (is_complete && domain.split('.').all(is_label)).then_some(domain)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn valid_addresses_get_an_ascii_domain() {
        for (input, expected) in [
            (
                " Ada.O'Neil+opera@Example.ORG ",
                "Ada.O'Neil+opera@example.org",
            ),
            ("ada@MÜNCHEN.example", "ada@xn--mnchen-3ya.example"),
            ("ada@xn--mnchen-3ya.example", "ada@xn--mnchen-3ya.example"),
            ("１２３＠例子。中国", "123@xn--fsqu00a.xn--fiqs8s"),
            ("zoe\u{308}@163.com", "zoë@163.com"),
            ("onsale@localhost", "onsale@localhost"),
        ] {
            assert_eq!(to_ascii(input).as_deref(), Ok(expected));
        }
    }

    #[test]
    fn typing_errors_and_further_recipients_are_refused() {
        let long = format!("{}@example.org", "a".repeat(65));
        let typos = "|ada|ada@|@example.org|ada@example,org|ada @example.org|ada@@example.org|ada@gmail|ada.@example.org|\
            ada@example..org|ada@example.org.|ada@-example.org|ada@127.0.0.1|<ada@example.org>|bob,ada@example.org|\
            ada@example.org\r\nDATA";
        for input in typos.split('|').chain([long.as_str()]) {
            assert!(to_ascii(input).is_err(), "{input}");
        }
    }
}
