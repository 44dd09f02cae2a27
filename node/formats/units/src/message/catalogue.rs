//! Loads the English templates from `messages.ftl`.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use fluent_syntax::ast::{Entry, Expression, InlineExpression, PatternElement};

pub(super) enum Part {
    Text(&'static str),
    Argument(&'static str, Style),
}

/// How a value is written, according to the comment above its message.
#[derive(Clone, Copy)]
pub(super) enum Style {
    Plain,
    /// `# $name is quoted.`
    Quoted,
    /// `# $name is cut to 40 characters.`
    Cut {
        chars_max: usize,
    },
}

/// The parts of each message, by its ID.
pub(super) static TEMPLATES: LazyLock<BTreeMap<String, Vec<Part>>> = LazyLock::new(|| {
    let file = fluent_syntax::parser::parse(include_str!("../messages.ftl"));
    let entries = file.expect("messages.ftl is valid Fluent").body.into_iter();
    let templates = entries.filter_map(|entry| {
        let Entry::Message(message) = entry else { return None };
        let id = message.id.name.strip_prefix("console-detail-")?;
        let comments = message.comment.map(|comment| comment.content).unwrap_or_default();
        let parts: Vec<Part> = message.value?.elements.into_iter().map(|element| part(element, &comments)).collect();
        Some((id.replace('-', "."), parts))
    });
    templates.collect()
});

fn part(element: PatternElement<&'static str>, comments: &[&str]) -> Part {
    match element {
        PatternElement::TextElement { value } => Part::Text(value),
        PatternElement::Placeable { expression: Expression::Inline(InlineExpression::VariableReference { id }) } => {
            Part::Argument(id.name, style(id.name, comments))
        }
        PatternElement::Placeable { .. } => panic!("messages.ftl may place only variables"),
    }
}

fn style(name: &str, comments: &[&str]) -> Style {
    let subject = format!("${name} is ");
    let Some(note) = comments.iter().find_map(|line| line.strip_prefix(&subject)) else { return Style::Plain };
    match note.split(' ').find_map(|word| word.parse().ok()) {
        Some(chars_max) => Style::Cut { chars_max },
        None => Style::Quoted,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_message_and_comment_of_the_file_is_loaded() {
        let lines = || include_str!("../messages.ftl").lines();
        let messages = lines().filter(|line| line.starts_with("console-detail-"));
        assert_eq!(TEMPLATES.len(), messages.count());
        let is_styled = |part: &&Part| matches!(part, Part::Argument(_, Style::Quoted | Style::Cut { .. }));
        let styled = TEMPLATES.values().flatten().filter(is_styled);
        assert_eq!(styled.count(), lines().filter(|line| line.starts_with("# $")).count());
    }
}
