//! Generates the tables of routes at the end of the HTTP API reference.

use std::fs;

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../docs/reference/http-api.md");
const MARKER: &str = "<!-- The rest is generated: DOCS=write cargo test --workspace manual:: -->\n";

#[test]
fn http_reference_lists_every_route() {
    let page = fs::read_to_string(PAGE).unwrap();
    let (introduction, _) = page.split_once(MARKER).expect("has the marker");
    let (mut text, mut tag) = (format!("{introduction}{MARKER}"), "");
    for (route, docs) in onsale_api::operations::documented() {
        if docs.tag != tag {
            tag = docs.tag;
            text += &format!("\n### {tag}\n\n| Route | Permission | Description |\n|---|---|---|\n");
        }
        let right = route.policy.map(|policy| format!("`{}`", policy.right.name()));
        let right = right.as_deref().unwrap_or("No key");
        text += &format!("| `{} {}` | {right} | {} |\n", route.method, route.path, docs.summary);
    }
    if std::env::var("DOCS").is_ok_and(|mode| mode == "write") {
        fs::write(PAGE, text).unwrap();
    } else {
        assert!(page == text, "{PAGE} is out of date. Run this test with DOCS=write.");
    }
}
