//! Lists the files in `console/`, so that a new script, style sheet or text needs no change to the code.

use std::io;
use std::path::Path;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    println!("cargo:rerun-if-changed=console");
    let mut names = Vec::new();
    list("", &mut names)?;
    names.sort();
    let mut entries = String::new();
    for name in names {
        let path = format!("/console/{name}");
        entries += &format!("({name:?}, include_bytes!(concat!(env!(\"CARGO_MANIFEST_DIR\"), {path:?}))),");
    }
    let out = std::env::var("OUT_DIR")?;
    std::fs::write(Path::new(&out).join("console.rs"), format!("&[{entries}]"))?;
    Ok(())
}

/// Adds the files below a directory, whose path is empty or ends with a slash.
fn list(directory: &str, names: &mut Vec<String>) -> io::Result<()> {
    for entry in std::fs::read_dir(format!("console/{directory}"))? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        // The catalogue embeds the texts.
        if name.starts_with('.') || name == "text" {
            continue;
        }
        if entry.file_type()?.is_dir() {
            list(&format!("{directory}{name}/"), names)?;
        } else {
            names.push(format!("{directory}{name}"));
        }
    }
    Ok(())
}
