//! Line icons on a grid of 24 units. They are inline, so they cost no request and work offline.

use maud::{Markup, PreEscaped};

/// Renders an icon as decoration. An unknown name gives the information sign.
pub(crate) fn icon(name: &str) -> Markup {
    let path = match name {
        "alert" => "M12 3.5 2.5 20h19zM12 10v4m0 3v.1",
        "basket" => "M3 10h18l-2 10H5zm4.5 0 3-6m6 6-3-6M10 14v2.5m4-2.5v2.5",
        "bell" => "M4 17h16l-2-3V9.5a6 6 0 0 0-12 0V14zm6 3.5h4",
        "calendar" => "M4 5.5h16V20H4zM4 10h16M8 3v4m8-4v4",
        "check" => "m5 12.5 4.5 4.5L19 7.5",
        "clock" => "M12 3a9 9 0 1 0 .01 0M12 7.5V12l3 2",
        "close" => "m6 6 12 12M6 18 18 6",
        "download" => "M12 4v11m-4.5-4 4.5 4.5 4.5-4.5M5 20h14",
        "gift" => "M3 8h18v4H3zm2 4v9h14v-9m-7 9V8C9 0 3 6 12 8c9-2 3-8 0 0",
        "globe" => "M12 3a9 9 0 1 0 .01 0M3 12h18m-9-9c-5 5-5 13 0 18 5-5 5-13 0-18",
        "left" => "m14.5 5.5-6.5 6.5 6.5 6.5",
        "lock" => "M5 11h14v9.5H5zm3 0V7.5a4 4 0 0 1 8 0V11",
        "mail" => "M3 5.5h18v13H3zM3 7l9 6.5L21 7",
        "minus" => "M6 12h12",
        "phone" => "M7 3h10v18H7zm4 14.5h2",
        "pin" => "M12 21.5Q5 15 5 10a7 7 0 0 1 14 0q0 5-7 11.5m0-14a2.5 2.5 0 1 0 .01 0",
        "plus" => "M6 12h12m-6-6v12",
        "print" => "M7 8V3h10v5M7 17H3V8h18v9h-4M7 13h10v8H7z",
        "right" => "m9.5 5.5 6.5 6.5-6.5 6.5",
        "search" => "M10.5 4a6.5 6.5 0 1 0 .01 0m5 11.5 5 5",
        "share" => "M12 15V3M8 7l4-4 4 4M5 12v8h14v-8",
        "swap" => "M4 8h16l-4-4m4 12H4l4 4",
        "tag" => "M3.5 3.5H12l9 9-8.5 8.5-9-9zM8 8v.1",
        "ticket" => "M3 6h18v3.5a2.5 2.5 0 0 0 0 5V18H3v-3.5a2.5 2.5 0 0 0 0-5zm11 3v1m0 4v1",
        "train" => "M5 17V7q0-4 4-4h6q4 0 4 4v10zm0-7h14M9 13.5v.1m6-.1v.1M9 17l-2 4m8-4 2 4",
        "undo" => "M8 4 4 8.5 8 13M4 8.5h10a5.5 5.5 0 0 1 0 11h-4",
        "user" => "M12 3.5a4 4 0 1 0 .01 0M4.5 20.5c1-7.5 14-7.5 15 0",
        "users" => "M9 4.5a3.5 3.5 0 1 0 .01 0M2.5 20c1-7 12-7 13 0M16 5c3.5 1 3.5 5 0 6m2 4q3 1 3.5 5",
        "wallet" => "M3 8h18v12H3V6l14-2.5V8m-1 6h1",
        "wheelchair" => "M10 2.5a1.5 1.5 0 1 0 .01 0M10 8v6h7l3 6M10 10h6m-9.5 1a5.5 5.5 0 1 0 8 6.5",
        _ => "M12 3a9 9 0 1 0 .01 0M12 11v5.5m0-9v.1",
    };
    let start = r#"<svg class="icon" viewBox="0 0 24 24" aria-hidden="true"><path d=""#;
    PreEscaped([start, path, r#""></path></svg>"#].concat())
}
