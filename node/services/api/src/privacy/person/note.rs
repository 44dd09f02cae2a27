//! The stored form of a person's note, opt-in, answers and greeting, which share the last text of an envelope.
//!
//! An envelope has only one of them. A control character at the start says which, and separates the parts.

use super::{Greeting, OptIn, Person};
use crate::privacy::answers::StoredAnswer;

const ANSWERS: char = '\u{1f}';
const OPT_IN: char = '\u{1e}';
const GREETING: char = '\u{1d}';

/// Leaves out any control character that would change how the text is read back.
pub(super) fn encode(person: &Person) -> String {
    if let Some(answers) = &person.answers {
        let mut text = String::from(ANSWERS);
        for it in answers {
            for part in [&it.question_id, &it.label, &it.kind, &it.value] {
                text.extend(part.split(ANSWERS));
                text.push(ANSWERS);
            }
        }
        text
    } else if let Some(OptIn { organiser, wording }) = &person.opt_in {
        let [organiser, wording] = [organiser, wording].map(|part| part.replace(OPT_IN, ""));
        format!("{OPT_IN}{organiser}{OPT_IN}{wording}")
    } else if let Some(Greeting { message, sends_at_ms }) = &person.greeting {
        format!("{GREETING}{sends_at_ms}{GREETING}{message}")
    } else {
        person.note.trim_start_matches([ANSWERS, OPT_IN, GREETING]).to_owned()
    }
}

/// Returns a person with only a note, an opt-in, answers or a greeting.
pub(super) fn decode(text: String) -> Person {
    let mut person = Person::default();
    if let Some(parts) = text.strip_prefix(ANSWERS) {
        let mut parts = parts.split(ANSWERS);
        let next = || {
            Some(StoredAnswer {
                question_id: parts.next()?.into(),
                label: parts.next()?.into(),
                kind: parts.next()?.into(),
                value: parts.next()?.into(),
            })
        };
        person.answers = Some(std::iter::from_fn(next).collect());
    } else if let Some(parts) = text.strip_prefix(OPT_IN)
        && let Some((organiser, wording)) = parts.rsplit_once(OPT_IN)
    {
        person.opt_in = Some(OptIn { organiser: organiser.into(), wording: wording.into() });
    } else if let Some(parts) = text.strip_prefix(GREETING)
        && let Some((time, message)) = parts.split_once(GREETING)
        && let Ok(sends_at_ms) = time.parse()
    {
        person.greeting = Some(Greeting { message: message.into(), sends_at_ms });
    } else {
        person.note = text;
    }
    person
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answer(value: &str) -> StoredAnswer {
        StoredAnswer { question_id: "diet".into(), label: "Diet".into(), kind: "text".into(), value: value.into() }
    }

    fn with_opt_in(wording: &str) -> Person {
        Person { opt_in: Some(OptIn { organiser: "globe".into(), wording: wording.into() }), ..Person::default() }
    }

    fn with_note(note: &str) -> Person {
        Person { note: note.into(), ..Person::default() }
    }

    #[test]
    fn notes_opt_ins_and_answers_keep_their_stored_bytes() {
        let two = vec![answer("Vegan"), answer("Fish")];
        let cases: [(Person, &[u8]); 4] = [
            (with_note("Ill"), b"\x03\0\0\0Ill"),
            (with_opt_in("News"), b"\x0b\0\0\0\x1eglobe\x1eNews"),
            (Person::from_answers(Vec::new()), b"\x01\0\0\0\x1f"),
            (
                Person::from_answers(two),
                b"\x2a\0\0\0\x1fdiet\x1fDiet\x1ftext\x1fVegan\x1fdiet\x1fDiet\x1ftext\x1fFish\x1f",
            ),
        ];
        for (person, last_text) in cases {
            // Ten empty texts come first.
            let bytes = [&[0; 40], last_text].concat();
            assert_eq!(person.to_bytes(), bytes);
            assert!(Person::from_bytes(&bytes) == Some(person));
        }
    }

    #[test]
    fn greeting_is_stored_exported_and_masked() {
        let greeting = Some(Greeting { message: "Enjoy\x1d!".into(), sends_at_ms: 7 });
        let person = Person { greeting, ..Person::default() };
        assert!(Person::from_bytes(&person.to_bytes()) == Some(person.clone()));
        for (person, text) in [(person.masked(), "***"), (person, "Enjoy\x1d!")] {
            assert_eq!(person.non_empty_fields::<Vec<_>>(), [("gift_card_message".to_owned(), text.to_owned())]);
        }
    }

    #[test]
    fn typed_control_characters_never_become_answers_or_an_opt_in() {
        for (typed, stored) in [
            (with_note("\x1eglobe\x1eNews"), with_note("globe\x1eNews")),
            (with_note("\x1f\x1ea\x1fb"), with_note("a\x1fb")),
            (with_opt_in("a\x1eb"), with_opt_in("ab")),
            (Person::from_answers(vec![answer("a\x1fb")]), Person::from_answers(vec![answer("ab")])),
        ] {
            assert!(Person::from_bytes(&typed.to_bytes()) == Some(stored));
        }
    }

    #[test]
    fn export_lists_answers_and_opt_ins_and_masking_hides_them() {
        for (person, name, plain, masked) in [
            (with_opt_in("News"), "opt_in", "News", "***"),
            (Person::from_answers(vec![answer("Vegan")]), "answer_diet", "Diet: Vegan", "Diet: ***"),
        ] {
            for (person, text) in [(person.masked(), masked), (person, plain)] {
                let fields: Vec<_> = person.non_empty_fields();
                assert_eq!(fields, [(name.to_owned(), text.to_owned())]);
            }
        }
    }
}
