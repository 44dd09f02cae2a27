//! Percent-encodes text for URLs and headers.

use percent_encoding::{AsciiSet, CONTROLS, NON_ALPHANUMERIC, utf8_percent_encode};

/// Encodes a path segment or a query value: everything except the unreserved characters of RFC 3986.
pub fn percent_encode(text: &str) -> String {
    const ENCODED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~');
    utf8_percent_encode(text, ENCODED).to_string()
}

/// Encodes what a whole URL cannot contain in a header: spaces, and everything that is not printable ASCII.
pub fn encode_location(url: &str) -> String {
    const ENCODED: &AsciiSet = &CONTROLS.add(b' ');
    utf8_percent_encode(url, ENCODED).to_string()
}

/// Encodes everything that is not printable ASCII.
pub fn encode_header_value(text: &str) -> String {
    utf8_percent_encode(text, CONTROLS).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_place_keeps_its_own_characters() {
        let text = "/a-_.~?b=é %\r\n\x7f";
        assert_eq!(percent_encode(text), "%2Fa-_.~%3Fb%3D%C3%A9%20%25%0D%0A%7F");
        assert_eq!(encode_location(text), "/a-_.~?b=%C3%A9%20%%0D%0A%7F");
        assert_eq!(encode_header_value(text), "/a-_.~?b=%C3%A9 %%0D%0A%7F");
    }
}
