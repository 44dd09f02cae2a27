//! Repeats a cell that is merged over several rows in each of them, as a reader of the sheet understands it.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;

use crate::{Cell, Sheet, check_cell_count};

/// A cell that spans rows. One that also spans columns belongs to the first of them.
pub(crate) struct MergedRows {
    pub first: u32,
    pub column: u32,
    pub last: u32,
}

/// Copies the merged cells that pass `is_repeated` into the rows that pass `is_data`. Blank rows stay blank. Returns
/// the row and column of each copy, and of its original.
pub(crate) fn fill(
    sheet: &mut Sheet,
    merged: &[MergedRows],
    is_repeated: impl Fn(&Cell) -> bool,
    is_data: impl Fn(&[Cell]) -> bool,
) -> io::Result<BTreeSet<(u32, u32)>> {
    let mut shared = BTreeSet::new();
    if merged.is_empty() {
        return Ok(shared);
    }
    let last_rows = BTreeMap::from_iter(merged.iter().map(|span| ((span.first, span.column), span.last)));
    let (mut open, mut copies) = (Vec::<(&Cell, u32)>::new(), Vec::new());
    for row in sheet.cells.chunk_by(|a, b| a.row == b.row) {
        if is_data(row) {
            let row = row[0].row;
            open.retain(|(_, last)| *last >= row);
            for &(cell, _) in &open {
                shared.extend([(cell.row, cell.column), (row, cell.column)]);
                copies.push(Cell { row, text: Arc::clone(&cell.text), ..*cell });
            }
            check_cell_count(sheet.cells.len() + copies.len())?;
        }
        let starts = row.iter().filter_map(|cell| Some((cell, *last_rows.get(&(cell.row, cell.column))?)));
        open.extend(starts.filter(|(cell, _)| is_repeated(cell)));
    }
    // A copy comes first, so it replaces any value that is hidden beneath the merged cell.
    copies.append(&mut sheet.cells);
    sheet.cells = copies;
    sheet.sort();
    Ok(shared)
}
