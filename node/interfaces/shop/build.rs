//! Lists the files in `static/`, so that a new script needs no change to the code.

use std::io;
use std::path::Path;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    println!("cargo:rerun-if-changed=static");
    println!("cargo:rerun-if-changed=text");
    let out = std::env::var("OUT_DIR")?;
    std::fs::write(Path::new(&out).join("static.rs"), embedded("static")?)?;
    Ok(())
}

/// Returns the code of a slice with the name and content of each file in a directory.
fn embedded(directory: &str) -> io::Result<String> {
    let mut entries = String::new();
    for name in names(directory)? {
        let path = format!("/{directory}/{name}");
        entries += &if name.ends_with(".js") {
            let script = without_comments(&std::fs::read_to_string(&path[1..])?);
            format!("({name:?}, {script:?}.as_bytes()),")
        } else if name.ends_with(".css") {
            let style = without_layout(&std::fs::read_to_string(&path[1..])?);
            format!("({name:?}, {style:?}.as_bytes()),")
        } else {
            format!("({name:?}, include_bytes!(concat!(env!(\"CARGO_MANIFEST_DIR\"), {path:?}))),")
        };
    }
    Ok(format!("&[{entries}]"))
}

/// Removes a script's indentation, and empties the lines that are only a comment.
fn without_comments(script: &str) -> String {
    let mut result = String::new();
    for line in script.lines() {
        if line.matches('`').count() % 2 == 1 {
            // In a template literal, a line may only look like a comment.
            return script.to_owned();
        }
        let text = line.trim();
        let is_block = text.starts_with("/*") && text.find("*/") == Some(text.len() - 2);
        if !is_block && !text.starts_with("//") {
            result += text;
        }
        result.push('\n');
    }
    result
}

/// Removes the comment lines, indentation and line breaks of a stylesheet, which counts towards each page's weight.
fn without_layout(style: &str) -> String {
    let mut result = String::new();
    for line in without_comments(style).lines().map(str::trim) {
        if !result.ends_with(['{', '}', ';', ',']) {
            result.push(' ');
        }
        result += line;
    }
    result
}

fn names(directory: &str) -> io::Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in std::fs::read_dir(directory)? {
        names.push(entry?.file_name().to_string_lossy().into_owned());
    }
    names.retain(|name| !name.starts_with('.'));
    names.sort();
    Ok(names)
}
