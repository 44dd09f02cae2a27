//! Walks an XML document as a stream of closed elements, for the reader of camt.053.

use std::io::{self, BufRead, Read};

use quick_xml::events::Event;

const TEXT_BYTES_MAX: usize = 1 << 20;
const DEPTH_MAX: usize = 64;

/// Calls `visit` with the path, the text and the first line of each element as it closes.
///
/// Paths have no namespaces. The attribute `Ccy` appears as a child element.
pub fn walk(input: &mut dyn BufRead, mut visit: impl FnMut(&str, &str, u64)) -> io::Result<()> {
    let mut reader = quick_xml::Reader::from_reader(input.take(0));
    // For each open element: the length of the path before it, and its first line.
    let (mut buffer, mut open) = (Vec::new(), Vec::new());
    let (mut path, mut text, mut line) = (String::new(), String::new(), 1);
    loop {
        let fail = move |cause: &dyn std::fmt::Display| io::Error::other(format!("line {line}: {cause}"));
        buffer.clear();
        reader.get_mut().set_limit(TEXT_BYTES_MAX as u64);
        match reader.read_event_into(&mut buffer).map_err(|cause| fail(&cause))? {
            Event::Start(tag) => {
                open.push((path.len(), line));
                path.push('/');
                path.push_str(tag.local_name().as_ref());
                text.clear();
                if let Some(currency) = tag.try_get_attribute("Ccy").map_err(|cause| fail(&cause))? {
                    visit(&format!("{path}/Ccy"), &currency.value, line);
                }
            }
            Event::End(_) => {
                let (length, first_line) = open.pop().unwrap_or_default();
                visit(&path, text.trim(), first_line);
                path.truncate(length);
                text.clear();
            }
            Event::Text(part) => text.push_str(&part),
            Event::CData(part) => text.push_str(&part),
            Event::GeneralRef(name) => {
                let entity = format!("&{};", &*name);
                text.push_str(&quick_xml::escape::unescape(&entity).map_err(|cause| fail(&cause))?);
            }
            Event::DocType(_) => return Err(fail(&"a statement must not have a DOCTYPE")),
            Event::Eof if open.is_empty() => return Ok(()),
            Event::Eof => return Err(fail(&format!("the file ends inside {path}"))),
            _ => {}
        }
        if text.len() >= TEXT_BYTES_MAX || open.len() > DEPTH_MAX {
            return Err(fail(&"an element is too long or nested too deeply"));
        }
        line += buffer.iter().filter(|byte| **byte == b'\n').count() as u64;
    }
}
