//! Validates and compares email addresses. The same rules apply on input and when a message is sent.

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
    let input: String = if input.is_ascii() { input.trim().to_owned() } else { input.trim().nfkc().collect() };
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
        return Err("the part before the @ is empty, or has a misplaced dot or a forbidden character");
    }
    let domain = ascii_domain(domain).ok_or("the part after the @ is not a domain name")?;
    let address = format!("{local}@{domain}");
    if local.len() > LOCAL_BYTES_MAX || address.len() > BYTES_MAX {
        return Err(TOO_LONG);
    }
    Ok(address)
}

/// Returns the form that identifies an address, and so gives access to its owner's data. Only letter case and the
/// spelling of the domain are ignored, because a dot or a tag can make it another person's address.
pub fn address(input: &str) -> Option<String> {
    Some(to_ascii(input).ok()?.to_ascii_lowercase())
}

/// Returns one key for the addresses that commonly reach one inbox. It is for limits, and must never give access.
///
/// Sales store digests of these keys, so a change here lets the affected buyers start again from zero.
pub fn inbox(input: &str) -> Option<String> {
    let address = to_ascii(input).ok()?.to_lowercase();
    let (local, domain) = address.split_once('@')?;
    let (local, domain) = match domain {
        "googlemail.com" => (local, "gmail.com"),
        "me.com" | "mac.com" => (local, "icloud.com"),
        "protonmail.com" | "protonmail.ch" | "pm.me" => (local, "proton.me"),
        "ya.ru" | "yandex.com" | "yandex.by" | "yandex.kz" => (local, "yandex.ru"),
        _ => match domain.split_once('.') {
            Some((user, parent @ ("fastmail.com" | "fastmail.fm"))) => (user, parent),
            _ => (local, domain),
        },
    };
    let (tag_marks, ignored): (&[char], &[char]) = match domain {
        "yahoo.com" => (&['+', '-'], &['.']),
        "proton.me" | "yandex.ru" => (&['+'], &['.', '-', '_']),
        _ => (&['+'], &['.']),
    };
    let untagged = local.split(tag_marks).find(|part| !part.is_empty());
    Some(format!("{}@{domain}", untagged.unwrap_or(local).replace(ignored, "")))
}

/// Returns an address as it was typed, and with its domain in Punycode and in Unicode.
pub fn spellings(input: &str) -> std::collections::BTreeSet<String> {
    let ascii = address(input);
    let parts = ascii.as_deref().and_then(|ascii| ascii.split_once('@'));
    let unicode = parts.map(|(local, host)| format!("{local}@{}", idna::domain_to_unicode(host).0));
    let all = [Some(input.to_ascii_lowercase()), ascii, unicode];
    all.into_iter().flatten().collect()
}

/// Returns a domain name in lower-case ASCII, or `None` if it is not one.
pub fn ascii_domain(input: &str) -> Option<String> {
    // IDNA only changes the case of an ASCII name without Punycode.
    let domain = if input.is_ascii() && !input.contains("--") {
        input.to_ascii_lowercase()
    } else {
        idna::domain_to_ascii(input).ok()?
    };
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
            (" Ada.O'Neil+opera@Example.ORG ", "Ada.O'Neil+opera@example.org"),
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
    fn aliases_share_an_inbox_but_not_an_address() {
        assert_eq!(address(" Fan＠MÜNCHEN.test").as_deref(), Some("fan@xn--mnchen-3ya.test"));
        for (one, other) in [
            ("A.da+1@München.test", "ada@xn--mnchen-3ya.test"),
            ("ada@googlemail.com", "ada@gmail.com"),
            ("ada@me.com", "ada@icloud.com"),
            ("a_da@pm.me", "ada@protonmail.com"),
            ("ada-1@yahoo.com", "ada-2@yahoo.com"),
            ("opera@ada.fastmail.com", "ada@fastmail.com"),
        ] {
            assert_eq!(inbox(one).unwrap(), inbox(other).unwrap());
            assert_ne!(address(one), address(other));
        }
        assert_ne!(inbox("ada-1@example.org"), inbox("ada-2@example.org"));
        assert_ne!(inbox("+491@example.org"), inbox("+492@example.org"));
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
