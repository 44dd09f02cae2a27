//! Recovers a code from the text that a barcode reader typed with Caps Lock on, or under another keyboard layout.
//!
//! A reader presses the keys of a US keyboard. Only the resulting text is known here, so each layout needs a table. A
//! guess is safe only for a code that can be verified, so imported barcodes are never guessed.

/// The characters of ticket codes.
const US: &str = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ1234567890-=+/.";

/// What the keys of those characters type under each layout.
const LAYOUTS: [&str; 6] = [
    US,
    // German, French and Russian.
    "abcdefghijklmnopqrstuvwxzyABCDEFGHIJKLMNOPQRSTUVWXZY1234567890ß´`-.",
    "qbcdefghijkl,noparstuvzxywQBCDEFGHIJKL?NOPARSTUVZXYW&é\"'(-è_çà)=+!:",
    "фисвуапршолдьтщзйкыегмцчняФИСВУАПРШОЛДЬТЩЗЙКЫЕГМЦЧНЯ1234567890-=+.ю",
    // German and French with Caps Lock on Windows, where it also shifts digits and punctuation.
    "ABCDEFGHIJKLMNOPQRSTUVWXZYabcdefghijklmnopqrstuvwxzy!\"§$%&/()=?´`-:",
    "QBCDEFGHIJKL?NOPARSTUVZXYWqbcdefghijkl,noparstuvzxyw1234567890°+=§/",
];

/// The length in bytes of a text that may be a code.
const LENGTHS: std::ops::RangeInclusive<usize> = 24..=512;

/// Returns the other codes that may have been typed as this text.
pub(crate) fn readings(text: &str) -> Vec<String> {
    if !LENGTHS.contains(&text.len()) {
        return Vec::new();
    }
    let mut codes = Vec::new();
    for typed in [text.to_owned(), text.chars().map(invert_case).collect()] {
        for code in LAYOUTS.iter().filter_map(|layout| read(&typed, layout)) {
            if code != text && !codes.contains(&code) {
                codes.push(code);
            }
        }
    }
    codes
}

/// Returns the season code that was typed as this text, or else the text.
pub fn recover_season_code(text: &str) -> String {
    let is_code = |code: &str| {
        onsale_domain::packages::seasons::card::is_code(code)
            && code.bytes().skip(1).all(|byte| byte.is_ascii_hexdigit())
    };
    if is_code(text.trim()) {
        return text.to_owned();
    }
    let code = readings(text.trim()).into_iter().find(|reading| is_code(reading));
    code.unwrap_or_else(|| text.to_owned())
}

fn read(text: &str, layout: &str) -> Option<String> {
    let key = |typed| translate(typed, layout, US);
    let mut code = String::new();
    for typed in text.chars() {
        if let Some(character) = key(typed) {
            code.push(character);
        } else {
            let (accent, letter) = split_accent(typed)?;
            code.extend([key(accent)?, key(letter)?]);
        }
    }
    // A static code may start with `==`, and some systems type one accent for two presses of a dead key.
    if text.starts_with('´') && code.len() % 4 == 3 {
        code.insert(0, '=');
    }
    Some(code)
}

/// Returns the dead key and the letter that were combined into this character.
fn split_accent(typed: char) -> Option<(char, char)> {
    let acute = translate(typed, "áćéǵíḱĺḿńóṕŕśúẃýźÁĆÉǴÍḰĹḾŃÓṔŔŚÚẂÝŹ", "acegiklmnoprsuwyzACEGIKLMNOPRSUWYZ");
    let grave = translate(typed, "àèìǹòùẁỳÀÈÌǸÒÙẀỲ", "aeinouwyAEINOUWY");
    acute.map(|letter| ('´', letter)).or(grave.map(|letter| ('`', letter)))
}

fn translate(character: char, from: &str, to: &str) -> Option<char> {
    to.chars().nth(from.chars().position(|other| other == character)?)
}

fn invert_case(character: char) -> char {
    let inverted = match character {
        // Its capital would be `SS`.
        'ß' => None,
        _ if character.is_lowercase() => character.to_uppercase().next(),
        _ => character.to_lowercase().next(),
    };
    inverted.unwrap_or(character)
}

#[cfg(test)]
mod tests {
    use onsale_core::ids::SaleId;

    use super::*;
    use crate::{CodeError, EventKey, TicketId};

    const NOW_S: u64 = 1_800_000_000;

    /// Returns the code as each layout types it, with and without Caps Lock.
    fn typings(code: &str) -> Vec<String> {
        let mut all = Vec::new();
        for layout in LAYOUTS {
            let typed = code.chars().map(|it| translate(it, US, layout).unwrap());
            all.push(typed.clone().collect());
            all.push(typed.map(invert_case).collect());
        }
        all
    }

    #[test]
    fn codes_are_verified_under_every_layout() {
        let (event, other) = (EventKey::new(SaleId(7), [7; 32]), EventKey::new(SaleId(7), [8; 32]));
        // Their static codes have each length of padding.
        for id in ["1-1-0-9f3a21", "16-1-0-9f3a21", "168-1-0-9f3a21"] {
            let ticket: TicketId = id.parse().unwrap();
            let rotating = typings(&event.rotating(ticket).at(NOW_S));
            for text in typings(&event.code(ticket, 0)).iter().chain(&rotating) {
                assert_eq!(event.verify(text, NOW_S * 1_000).map(|it| it.ticket), Ok(ticket), "{text}");
                assert_eq!(other.verify(text, NOW_S * 1_000), Err(CodeError::Forged), "{text}");
            }
            for text in rotating {
                assert_eq!(event.verify(&text, 0), Err(CodeError::Stale), "{text}");
            }
        }
    }

    #[test]
    fn dead_keys_and_moved_keys_are_recovered() {
        for typed in [
            "´´AzYè`b-mM0123456789qwQW.ß",
            "´AzYè`b-mM0123456789qwQW.ß",
            "´ÁzYè`b-mM0123456789qwQW.ß",
            "==QyW+e+b!,?à&é\"'(-è_çazAZ:)",
            "==фНя+У+И.Ьь0123456789ЙЦйцЮ-",
        ] {
            let code = "==AyZ+e+b/mM0123456789qwQW.-".to_owned();
            assert!(readings(typed).contains(&code), "{typed}");
        }
    }

    #[test]
    fn season_codes_are_recovered_and_other_texts_stay() {
        let code = format!("S{}01234567", "0123456789ABCDEF".repeat(3));
        for text in typings(&code) {
            assert_eq!(recover_season_code(&text).to_uppercase(), code);
        }
        for text in ["Zoë Čech", "XYZ0123456789XYZ0123456789"] {
            assert_eq!(recover_season_code(text), text);
        }
    }
}
