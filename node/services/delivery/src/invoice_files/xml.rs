//! Writes XML elements. One without content is left out, as EN 16931 requires.
//!
//! A path such as `a/b` stands for nested elements, and attributes belong to the innermost.

/// Escaped elements, each followed by a line break.
#[derive(Default)]
pub struct Xml(String);

pub fn document<const N: usize>(root: &str, namespaces: &[(&str, &str)], children: [Xml; N]) -> String {
    let content = format!("\n{}", each(children).0);
    format!("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n{}", element(root, namespaces, &content).0)
}

pub fn group<const N: usize>(path: &str, children: [Xml; N]) -> Xml {
    let Xml(content) = each(children);
    when(!content.is_empty(), element(path, &[], &format!("\n{content}")))
}

pub fn leaf(path: &str, text: &str) -> Xml {
    when(!text.trim().is_empty(), element(path, &[], &escape(text)))
}

/// Writes a text with the attribute that says how to read it, such as its currency.
pub fn coded(path: &str, attribute: &str, value: &str, text: &str) -> Xml {
    when(!text.trim().is_empty(), element(path, &[(attribute, value)], &escape(text)))
}

pub fn each(all: impl IntoIterator<Item = Xml>) -> Xml {
    Xml(all.into_iter().map(|it| it.0).collect())
}

pub fn when(is_wanted: bool, xml: Xml) -> Xml {
    if is_wanted { xml } else { Xml::default() }
}

fn element(path: &str, attributes: &[(&str, &str)], content: &str) -> Xml {
    let mut names = path.rsplit('/');
    let name = names.next().unwrap_or_default();
    let attributes = Vec::from_iter(attributes.iter().map(|(key, value)| format!(" {key}=\"{}\"", escape(value))));
    let inner = format!("<{name}{}>{content}</{name}>", attributes.concat());
    Xml(names.fold(inner, |inner, name| format!("<{name}>{inner}</{name}>")) + "\n")
}

/// Also drops the characters that XML 1.0 cannot hold.
fn escape(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for character in text.chars() {
        match character {
            '&' => escaped.push_str("&amp;"),
            '<' => escaped.push_str("&lt;"),
            '>' => escaped.push_str("&gt;"),
            '"' => escaped.push_str("&quot;"),
            '\0'..='\t' | '\u{b}'..='\u{1f}' | '\u{fffe}' | '\u{ffff}' => {}
            _ => escaped.push(character),
        }
    }
    escaped
}
