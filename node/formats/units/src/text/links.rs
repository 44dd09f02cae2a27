//! Keeps mail programs from turning what a stranger has typed into a link.

/// Returns a text with a space after the scheme and the dots of anything that looks like a web or email address.
pub fn without_links(text: &str) -> String {
    let mut plain = String::with_capacity(text.len());
    let mut letters = text.chars().peekable();
    while let Some(letter) = letters.next() {
        plain.push(letter);
        let continues_address = letters.peek().is_some_and(|next| match letter {
            ':' => matches!(*next, '/' | '\\'),
            // Dates, amounts and ellipses stay whole.
            '.' => !next.is_whitespace() && !next.is_ascii_digit() && !next.is_ascii_punctuation(),
            // Browsers read these as dots, but they also end Chinese and Japanese sentences.
            '。' | '．' | '｡' => next.is_ascii_alphabetic(),
            _ => false,
        });
        if continues_address {
            plain.push(' ');
        }
    }
    plain
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_broken_and_sentences_stay() {
        assert_eq!(without_links("See https://win.example/a"), "See https: //win. example/a");
        assert_eq!(without_links("me@win.example, win。example"), "me@win. example, win。 example");
        for text in ["For 24.12.2027 at 19:30... Enjoy. Love, Ann", "生日快乐。玩得开心。", ""] {
            assert_eq!(without_links(text), text);
        }
    }
}
