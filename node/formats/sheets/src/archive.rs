//! Streams the XML parts of a zipped workbook. It limits the unpacked size, to guard against ZIP bombs.

use std::collections::BTreeMap;
use std::io::{self, BufReader, Cursor, Read as _};

use quick_xml::events::{BytesStart, Event};
use zip::ZipArchive;

use crate::{damaged, too_large};

const UNPACKED_BYTES_MAX: u64 = 64 << 20;
const DEPTH_MAX: usize = 64;
/// Elements inside a cell that are not part of its value: Japanese pronunciation, comments and drawings.
const IGNORED: [&str; 4] = ["rPh", "annotation", "frame", "custom-shape"];

pub(crate) struct Archive<'a> {
    zip: ZipArchive<Cursor<&'a [u8]>>,
    /// The index of each part, by `part_key`.
    parts: BTreeMap<String, usize>,
    /// How many more bytes may be unpacked, across all parts.
    bytes_left: u64,
}

pub(crate) enum Tag<'a> {
    /// The text before an element opens.
    Text(&'a str),
    Open(&'a BytesStart<'a>),
    /// Carries the text since the previous tag.
    Close(&'a str),
}

impl<'a> Archive<'a> {
    pub fn open(file: &'a [u8]) -> io::Result<Self> {
        let zip = ZipArchive::new(Cursor::new(file)).map_err(damaged)?;
        let parts = (0..zip.len()).filter_map(|at| Some((part_key(&zip.name_for_index(at)?.ok()?), at)));
        Ok(Archive { parts: parts.collect(), zip, bytes_left: UNPACKED_BYTES_MAX })
    }

    pub fn has(&self, path: &str) -> bool {
        self.parts.contains_key(&part_key(path))
    }

    /// Visits the tags of one part by their local names. A missing part has none.
    pub fn walk(&mut self, path: &str, mut visit: impl FnMut(&str, Tag<'_>) -> io::Result<()>) -> io::Result<()> {
        let Some(&index) = self.parts.get(&part_key(path)) else { return Ok(()) };
        let part = self.zip.by_index(index).map_err(damaged)?;
        let size = part.size();
        let left = self.bytes_left.checked_sub(size);
        self.bytes_left = left.ok_or_else(|| too_large(&format!("{} MiB when unpacked", UNPACKED_BYTES_MAX >> 20)))?;
        // The archive may understate the size. One more byte lets an intact part reach its checksum.
        let mut reader = quick_xml::Reader::from_reader(BufReader::new(part.take(size + 1)));
        reader.config_mut().expand_empty_elements = true;
        let (mut buffer, mut text) = (Vec::new(), String::new());
        let (mut depth, mut ignored_depth) = (0_usize, None);
        loop {
            buffer.clear();
            match reader.read_event_into(&mut buffer).map_err(damaged)? {
                Event::Start(_) if depth == DEPTH_MAX => return Err(damaged("it is nested too deeply")),
                Event::Start(tag) => {
                    let name = tag.local_name().into_inner();
                    depth += 1;
                    if ignored_depth.is_none() {
                        visit(name, Tag::Text(&text))?;
                        if IGNORED.contains(&name) {
                            ignored_depth = Some(depth);
                        } else {
                            visit(name, Tag::Open(&tag))?;
                        }
                    }
                    text.clear();
                }
                Event::End(tag) => {
                    let name = tag.local_name().into_inner();
                    if ignored_depth.is_none() {
                        visit(name, Tag::Close(&text))?;
                    }
                    ignored_depth = ignored_depth.filter(|ignored| *ignored < depth);
                    depth = depth.saturating_sub(1);
                    text.clear();
                }
                Event::Text(part) => text.push_str(&part.xml10_content()),
                Event::CData(part) => text.push_str(&part),
                Event::GeneralRef(name) => text.push_str(&unescape(&format!("&{};", &*name))),
                Event::Eof if depth == 0 => return Ok(()),
                Event::Eof => return Err(damaged(format!("{path} is cut off"))),
                _ => {}
            }
        }
    }
}

/// Normalises a part's name. Names ignore case, and some writers use backslashes.
pub(crate) fn part_key(path: &str) -> String {
    let mut segments = Vec::new();
    for segment in path.split(['/', '\\']) {
        match segment {
            "" | "." => {}
            ".." => drop(segments.pop()),
            _ => segments.push(segment),
        }
    }
    segments.join("/").to_ascii_lowercase()
}

pub(crate) fn attribute(tag: &BytesStart<'_>, name: &str) -> String {
    let mut all = tag.attributes();
    let found =
        all.with_checks(false).map_while(Result::ok).find(|attribute| attribute.key.local_name().into_inner() == name);
    found.map_or_else(String::new, |attribute| unescape(&attribute.value))
}

fn unescape(text: &str) -> String {
    quick_xml::escape::unescape(text).map_or_else(|_| text.to_owned(), String::from)
}
