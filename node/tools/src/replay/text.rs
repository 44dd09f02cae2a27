//! Renders the replay's report as plain text.

use super::study::Study;
use super::table::{self, Row, column_label};

const WIDTH: usize = 110;

pub fn write(study: &Study) -> String {
    let mut text = format!("{} (event {})\n", study.event, study.event_id);
    for (number, scenario) in study.scenarios.iter().enumerate() {
        text += &match number {
            0 => format!("\n{}\n", scenario.title),
            _ => format!("\n{}: {}\n", column_label(number), scenario.title),
        };
        text += &wrap("  ", &scenario.summary.join(" "));
    }
    text += "\n";
    text += &side_by_side(study);
    for (heading, sentences) in [("Checks", &study.checks), ("Assumptions", &study.assumptions)] {
        text += &format!("\n{heading}\n");
        text.extend(sentences.iter().map(|sentence| wrap("  - ", sentence)));
    }
    text
}

fn side_by_side(study: &Study) -> String {
    let mut rows = vec![Row {
        label: String::new(),
        is_indented: false,
        cells: (0..study.scenarios.len()).map(column_label).collect(),
    }];
    rows.extend(table::rows(study));
    let cells = rows.iter().flat_map(|row| &row.cells);
    let width = cells.map(|cell| cell.chars().count()).max().unwrap_or(0) + 2;
    let lines = rows.iter().map(|row| {
        let label = format!("{}{}", if row.is_indented { "  " } else { "" }, row.label);
        let cells = row.cells.iter().map(|cell| format!("{cell:>width$}"));
        let line = format!("{label:<28}{}", cells.collect::<String>());
        line.trim_end().to_owned() + "\n"
    });
    lines.collect()
}

/// Wraps a paragraph. The first line starts with `prefix`, and the others are indented to match.
fn wrap(prefix: &str, paragraph: &str) -> String {
    let mut lines: Vec<String> = Vec::new();
    for word in paragraph.split(' ') {
        match lines.last_mut() {
            Some(line) if line.chars().count() + word.chars().count() < WIDTH => {
                *line += " ";
                *line += word;
            }
            Some(_) => lines.push(" ".repeat(prefix.len()) + word),
            None => lines.push(format!("{prefix}{word}")),
        }
    }
    lines.join("\n") + "\n"
}
