//! Runs a search. It scans the newest rows and the live holds, which are in memory. Then it reads the stored chunks of
//! rows that may match, in time order, until the page is full.

use super::archive::CHUNK_ROWS;
use super::query::{Kind, Page, Query, QueryError};
use super::row::{Row, SortKey};
use super::state::IndexState;
use super::store::StoreError;

/// The maximum number of chunks read for one page. It is exceeded only if the page would otherwise not advance.
const CHUNKS_MAX: usize = if cfg!(test) { 3 } else { 64 };

#[derive(Debug, thiserror::Error)]
pub(super) enum SearchError {
    #[error(transparent)]
    Query(QueryError),
    #[error(transparent)]
    Store(#[from] StoreError),
}

pub(super) fn run_query(index: &IndexState, query: &Query) -> Result<Page, SearchError> {
    let token = match query.page_token.as_deref() {
        Some(token) => parse_token(token).ok_or(SearchError::Query(QueryError::PageToken))?,
        None => start_of_newest(index, query).unwrap_or_default(),
    };
    let from = token.max(SortKey { at_ms: query.from_ms.unwrap_or_default(), ..SortKey::default() });
    let limit = query.limit();
    let mut matches = Matches { index, query, from, rows: Vec::new() };
    for stored in index.archive.tail() {
        matches.add_if_matching(stored.row, index.is_current(stored))?;
    }
    if query.kind == Kind::Holds {
        matches.scan_live_holds()?;
    }
    let unread = matches.scan_chunks(limit)?;
    let mut rows = matches.rows;
    rows.sort_by_key(Row::sort_key);
    // Unread chunks may have rows that sort between the later matches, so leave those for the next page.
    if let Some(unread) = unread {
        rows.retain(|row| row.sort_key() < unread);
    }
    let next = rows.get(limit).map(Row::sort_key).or(unread);
    rows.truncate(limit);
    Ok(Page { rows, next_page_token: next.map(|key| hex::encode(key.to_bytes())), sales_missing: 0 })
}

/// Returns the start of the newest chunks that together hold `Query::newest` rows, or `None` if there are fewer rows.
fn start_of_newest(index: &IndexState, query: &Query) -> Option<SortKey> {
    let chunks = query.newest?.div_ceil(CHUNK_ROWS);
    let matching = index.archive.metas.values().filter(|meta| meta.may_match(query, SortKey::default()));
    let mut starts: Vec<SortKey> = matching.map(|meta| meta.first).collect();
    starts.sort_unstable();
    starts.into_iter().nth_back(chunks)
}

/// The rows that have matched so far, unsorted.
struct Matches<'a> {
    index: &'a IndexState,
    query: &'a Query,
    from: SortKey,
    rows: Vec<Row>,
}

impl Matches<'_> {
    fn add_if_matching(&mut self, mut row: Row, is_current: bool) -> Result<(), StoreError> {
        if is_current && row.sort_key() >= self.from && self.query.matches_except_state(&row) {
            self.index.amend(&mut row)?;
            if self.query.matches_state(&row) {
                self.rows.push(row);
            }
        }
        Ok(())
    }

    fn scan_live_holds(&mut self) -> Result<(), StoreError> {
        let index = self.index;
        for row in index.live.rows(self.query.event) {
            let is_indexed = index.watermark(row.sale).is_some();
            self.add_if_matching(row, is_indexed)?;
        }
        Ok(())
    }

    /// Strips a key to its time if the caller may only see some events. The key may become a page token, which must not
    /// reveal another event's IDs.
    fn redact(&self, key: SortKey) -> SortKey {
        match self.query.among {
            None => key,
            Some(_) => SortKey { at_ms: key.at_ms, ..SortKey::default() },
        }
    }

    /// Reads chunks until the page is full. Returns the start of the first unread chunk, if there is one.
    fn scan_chunks(&mut self, limit: usize) -> Result<Option<SortKey>, StoreError> {
        let metas = self.index.archive.metas.iter();
        let mut chunks: Vec<(SortKey, u64)> = metas
            .filter(|(_, meta)| meta.may_match(self.query, self.from))
            .map(|(number, meta)| (meta.first, *number))
            .collect();
        chunks.sort_unstable();
        for (read_count, (first, number)) in chunks.iter().enumerate() {
            let first = &self.redact(*first);
            let before = |row: &&Row| row.sort_key() < *first;
            let is_full = || self.rows.iter().filter(before).count() > limit;
            // This chunk's start becomes the page token, so it must lie beyond `from`, or paging would never advance.
            if *first > self.from && (read_count >= CHUNKS_MAX || is_full()) {
                return Ok(Some(*first));
            }
            for stored in self.index.archive.read(&*self.index.store, *number)? {
                self.add_if_matching(stored.row, self.index.is_current(&stored))?;
            }
        }
        Ok(None)
    }
}

pub(super) fn parse_token(token: &str) -> Option<SortKey> {
    if token.len() != 64 || !token.is_ascii() {
        return None;
    }
    let digits = |at: usize| u8::from_str_radix(token.get(at..at + 2)?, 16).ok();
    let bytes: Option<Vec<u8>> = (0..64).step_by(2).map(digits).collect();
    SortKey::from_bytes(&bytes?)
}
