//! Saves compressing the same private page for every visitor of a rush, when their pages differ only in their tokens.
//!
//! Every page is still rendered, and a precompressed template is used only if it gives exactly the same bytes.

use std::ops::Range;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};

use memchr::memmem;
use onsale_locale::Memo;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::context::Context;
use crate::response::{Response, accepts_gzip};
use crate::template::Template;

/// A template costs as much as compressing many pages, so a rare page gets none.
const REPEATS_MIN: usize = 32;
const PAGE_BYTES_MAX: usize = 16 << 10;
/// Tokens are sent uncompressed, and may add this much to a page's weight.
const TOKEN_BYTES_MAX: usize = 1_500;

/// Pages by the hash of their text without its tokens.
#[derive(Default)]
struct Repeats(Memo<u64, Arc<Variant>>);

#[derive(Default)]
struct Variant {
    count: AtomicUsize,
    template: OnceLock<Option<Template>>,
}

/// Returns the response unchanged unless it has a template.
pub fn compress(cx: &Context, response: Response) -> Response {
    if response.body().len() <= PAGE_BYTES_MAX
        && accepts_gzip(&cx.request().headers)
        && let Ok(page) = std::str::from_utf8(response.body())
        && let Some(gzip) = cx.state::<Repeats>().gzip(page, &cx.known_tokens())
    {
        return response.with_gzip(gzip);
    }
    response
}

impl Repeats {
    fn gzip(&self, page: &str, tokens: &[String]) -> Option<Vec<u8>> {
        let bytes = page.as_bytes();
        let mut gaps = Vec::new();
        for token in tokens {
            gaps.extend(memmem::find_iter(bytes, token).map(|at| at..at + token.len()));
        }
        let token_bytes: usize = gaps.iter().map(Range::len).sum();
        if !(1..=TOKEN_BYTES_MAX).contains(&token_bytes) {
            return None;
        }
        gaps.sort_unstable_by_key(|it| it.start);
        let (mut hash, mut start) = (token_bytes as u64, 0);
        for gap in gaps {
            hash = xxh3_64_with_seed(bytes.get(start..gap.start)?, hash);
            start = gap.end;
        }
        let hash = xxh3_64_with_seed(&bytes[start..], hash);
        let variant = self.0.get(hash, Arc::default);
        if variant.count.fetch_add(1, Ordering::Relaxed) < REPEATS_MIN {
            return None;
        }
        let template = variant.template.get_or_init(|| {
            let gaps = Vec::from_iter(tokens.iter().map(|it| (it.as_str(), it.len())));
            Template::new(page, &gaps)
        });
        let template = template.as_ref()?;
        if template.plain(tokens)? != page.as_bytes() {
            return None;
        }
        template.gzip(tokens)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn template_serves_only_the_same_page_with_its_own_tokens() {
        let repeats = Repeats::default();
        for visitor in 0..REPEATS_MIN + 3 {
            let tokens = ["place", "order", "unused"].map(|it| format!("{it}{visitor:03}"));
            let [place, order, _] = &tokens;
            let page = format!("<p>{place}, {order}, {place}</p>");
            let unpacked = repeats
                .gzip(&page, &tokens)
                .map(|gzip| std::io::read_to_string(flate2::read::GzDecoder::new(&gzip[..])).unwrap());
            assert_eq!(unpacked, (visitor >= REPEATS_MIN).then_some(page));
            if unpacked.is_some() {
                let same_hash = format!("<p>{order}, {place}, {place}</p>");
                assert_eq!(repeats.gzip(&same_hash, &tokens), None);
            }
        }
    }
}
