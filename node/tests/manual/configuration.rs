//! Generates the settings in the configuration reference from `default.toml`, and checks that the page lists every key
//! and value that the parser accepts.

use std::collections::BTreeSet;
use std::path::Path;

use onsale_server::config::Config;

use super::{assert_generated, page};

const PAGE: &str = "docs/reference/configuration.md";
const BEGIN: &str = "<!-- Generated from config/default.toml. Edit the comments there. -->\n";
const END: &str = "\n<!-- End of generated text. -->";

#[test]
fn configuration_reference_matches_default_toml() {
    let text = page(PAGE);
    let (before, rest) = text.split_once(BEGIN).unwrap();
    let (_, after) = rest.split_once(END).unwrap();
    let settings = settings(&page("config/default.toml"));
    assert_generated(PAGE, &format!("{before}{BEGIN}{settings}{END}{after}"));
}

/// Renders each table and key with the comment directly above it.
fn settings(defaults: &str) -> String {
    let mut parts = Vec::new();
    let mut comment = Vec::new();
    for line in defaults.lines() {
        if let Some(text) = line.strip_prefix('#') {
            comment.extend(text.split_whitespace().map(linkify));
            continue;
        }
        let description = std::mem::take(&mut comment).join(" ");
        assert!(line.is_empty() || !description.is_empty(), "`{line}` has no comment");
        if let Some((key, default)) = line.split_once(" = ") {
            parts.push(format!("| `{key}` | `{default}` | {description} |\n"));
        } else if line.starts_with('[') {
            let description = description.replace(". ", ".\n");
            parts.push(format!("\n## `{line}`\n\n{description}\n\n"));
            parts.push("| Key | Default | Description |\n|---|---|---|\n".to_owned());
        }
    }
    parts.concat()
}

/// Turns the path of a page at the end of a sentence into a link.
fn linkify(word: &str) -> String {
    let file = word.strip_prefix("docs/");
    match file.and_then(|path| path.strip_suffix(".md.")) {
        Some(path) => format!("[{path}](../{path}.md)."),
        None => word.to_owned(),
    }
}

#[test]
fn configuration_reference_lists_every_key_and_value() {
    assert_eq!(undocumented(&page(PAGE)), BTreeSet::new());
}

#[test]
fn missing_keys_and_values_are_found_at_every_depth() {
    for name in [
        "archive_after_s",
        "timeout_ms",
        "title",
        "is_test",
        "wechatpay",
        "ca_cert",
        "email",
        "opening_soon",
        "variables",
        "role_claim",
        "score_min",
    ] {
        let name = format!("`{name}`");
        let missing = undocumented(&page(PAGE).replace(&name, ""));
        assert!(missing.iter().any(|(_, text)| text.contains(&name)), "{name}");
    }
}

/// Pairs of a table's dotted path and a text that its section must contain.
type Entries = BTreeSet<(String, String)>;

/// Returns the keys and values that the parser accepts, but that their table's section of the page does not mention.
fn undocumented(text: &str) -> Entries {
    let mut entries = Entries::new();
    for table in valid_names(&parse_error("'?' = 0")) {
        explore(&format!("{table} = @"), &table, &mut entries);
    }
    entries.retain(|(table, entry)| {
        !text.split("\n## ").any(|section| {
            let heading = section.lines().next().unwrap_or_default();
            heading.trim_matches(['`', '[', ']']) == table.as_str() && section.contains(entry.as_str())
        })
    });
    entries
}

/// Discovers what is valid in place of the `@` in a document. Given an unknown name, the parser lists the valid ones.
fn explore(document: &str, path: &str, entries: &mut Entries) {
    let parent = path.rsplit_once('.').map_or("", |(parent, _)| parent);
    // Try a table, then an array of tables, with the unknown key `?`. The error reveals the expected type.
    for shape in ["{ @ }", "[{ @ }]"] {
        let table = document.replace('@', shape);
        let error = parse_error(&table.replace('@', "'?' = 0"));
        if error.contains("unknown field `?`") {
            explore_keys(&table, path, entries);
        } else if error.contains("unknown variant `?`") {
            // An enum, or a map whose keys are an enum.
            for value in valid_names(&error) {
                entries.insert((parent.to_owned(), format!("`{value}`")));
                explore(&table.replace('@', &format!("{value} = @")), path, entries);
            }
        } else if error.contains("missing field `kind`") {
            // An enum that is tagged by `kind`, where each variant has its own keys.
            for kind in valid_names(&parse_error(&table.replace('@', "kind = '?'"))) {
                entries.insert((path.to_owned(), format!("`{kind}`")));
                let variant = table.replace('@', &format!("kind = '{kind}', @"));
                explore_keys(&variant, path, entries);
            }
        } else {
            continue;
        }
        break;
    }
}

/// Records a required row for each key that is valid at the `@` in `table`, and explores the key's value.
fn explore_keys(table: &str, path: &str, entries: &mut Entries) {
    for key in valid_names(&parse_error(&table.replace('@', "'?' = 0"))) {
        entries.insert((path.to_owned(), format!("\n| `{key}` |")));
        let document = table.replace('@', &format!("{key} = @"));
        explore(&document, &format!("{path}.{key}"), entries);
    }
}

fn parse_error(document: &str) -> String {
    let error = Config::parse(document, Path::new("node.toml")).err();
    error.map(|error| error.to_string()).unwrap_or_default()
}

/// Returns the names that a parse error lists as valid.
fn valid_names(error: &str) -> Vec<String> {
    let (_, names) = error.split_once(", expected ").expect(error);
    let quoted = names.split('`').skip(1).step_by(2);
    quoted.map(str::to_owned).collect()
}
