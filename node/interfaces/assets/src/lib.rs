//! The browser code that the console and the shop share: a labelled seat map on a canvas. It also holds the
//! standalone page that verifies a queue draw.

/// ES modules by file name. They import each other by relative path, so serve them from one directory.
pub const FILES: &[(&str, &[u8])] = &[
    ("controls.js", include_bytes!("../map/controls.js")),
    ("hall.js", include_bytes!("../map/hall.js")),
    ("labels.js", include_bytes!("../map/labels.js")),
    ("painter.js", include_bytes!("../map/painter.js")),
];

/// The modules of the page in `place/` that repeat a queue draw. The shop serves them too.
pub const QUEUE_DRAW_FILES: &[(&str, &[u8])] =
    &[("draw.js", include_bytes!("../place/draw.js")), ("hashes.js", include_bytes!("../place/hashes.js"))];
