//! The browser code that the console and the shop share: a labelled seat map on a canvas.

/// ES modules by file name. They import each other by relative path, so serve them from one directory.
pub const FILES: &[(&str, &[u8])] = &[
    ("controls.js", include_bytes!("../map/controls.js")),
    ("hall.js", include_bytes!("../map/hall.js")),
    ("labels.js", include_bytes!("../map/labels.js")),
    ("painter.js", include_bytes!("../map/painter.js")),
];
