//! Writes outlines as a CID-keyed font in the Compact Font Format, with 1,000 units to the em.
//!
//! Every kind of font is embedded this way, including an instance of a variable one. The result has no hints and no
//! other tables, which would be most of a subset of the original file.

use read_fonts::model::glyph::outline::PathElement;

/// A generous box around any glyph: left, bottom, right and top.
pub const BOUNDS: [i32; 4] = [-2000, -1500, 4000, 3000];

// The operators of Type 2 charstrings. Each point is relative to the previous one.
const LINES: u8 = 5;
const CURVES: u8 = 8;
const END: u8 = 14;
const MOVE: u8 = 21;
/// An operator takes at most 48 numbers.
const POINTS_MAX: usize = 24;

pub type Point = (i32, i32);

/// A part of a charstring that draws a glyph wherever it starts.
pub struct Outline {
    start: Point,
    end: Point,
    program: Vec<u8>,
}

impl Outline {
    /// Returns `None` for an empty path.
    pub fn new(path: &[PathElement], scale: f32) -> Option<Outline> {
        let round = |(x, y): (f32, f32)| -> Point {
            (
                i32::from((x * scale).round() as i16),
                i32::from((y * scale).round() as i16),
            )
        };
        let [PathElement::MoveTo { x, y }, rest @ ..] = path else {
            return None;
        };
        let mut pen = (*x, *y);
        let start = round(pen);
        let (mut program, mut previous, mut pending) = (Vec::new(), MOVE, 0);
        for element in rest {
            let (operator, points) = match *element {
                PathElement::MoveTo { x, y } => (MOVE, vec![(x, y)]),
                PathElement::LineTo { x, y } => (LINES, vec![(x, y)]),
                PathElement::QuadTo { cx0, cy0, x, y } => {
                    // The same curve as a cubic has its handles two thirds of the way to the control point.
                    let handle =
                        |(x, y): (f32, f32)| ((x + 2.0 * cx0) / 3.0, (y + 2.0 * cy0) / 3.0);
                    (CURVES, vec![handle(pen), handle((x, y)), (x, y)])
                }
                PathElement::CurveTo {
                    cx0,
                    cy0,
                    cx1,
                    cy1,
                    x,
                    y,
                } => (CURVES, vec![(cx0, cy0), (cx1, cy1), (x, y)]),
                PathElement::Close => continue,
            };
            // Consecutive lines or curves share one operator.
            if operator == previous && operator != MOVE && pending + points.len() <= POINTS_MAX {
                program.pop();
                pending += points.len();
            } else {
                pending = points.len();
            }
            for point in points {
                step(&mut program, round(pen), round(point));
                pen = point;
            }
            program.push(operator);
            previous = operator;
        }
        Some(Outline {
            start,
            end: round(pen),
            program,
        })
    }
}

/// The program of one glyph, which may combine several outlines.
pub struct Charstring {
    program: Vec<u8>,
    pen: Point,
}

impl Charstring {
    pub fn new(width: i32) -> Charstring {
        let mut program = Vec::with_capacity(192);
        number(&mut program, width);
        Charstring {
            program,
            pen: (0, 0),
        }
    }

    pub fn draw(&mut self, outline: &Outline, (x, y): Point) {
        step(
            &mut self.program,
            self.pen,
            (outline.start.0 + x, outline.start.1 + y),
        );
        self.program.push(MOVE);
        self.program.extend(&outline.program);
        self.pen = (outline.end.0 + x, outline.end.1 + y);
    }

    pub fn finish(mut self) -> Vec<u8> {
        self.program.push(END);
        self.program
    }
}

/// Returns a font whose glyphs have the codes from 1 up. There must be at least one.
pub fn font(name: &str, copyright: &str, charstrings: &[Vec<u8>]) -> Vec<u8> {
    let count = charstrings.len() as u16;
    // One range gives each glyph its position as its code, and another gives all of them the only font dictionary.
    let charset = [&[2, 0, 1][..], &(count - 1).to_be_bytes()].concat();
    let selector = [&[3, 0, 1, 0, 0, 0][..], &(count + 1).to_be_bytes()].concat();
    // Some readers refuse an empty private dictionary, so it states the default width.
    let private = dictionary(&[(&[0], &[20])]);
    // Numbers in dictionaries have a fixed length, so the offsets do not change the length of what contains them.
    let front = |[charset, selector, fonts, glyphs]: [i32; 4]| {
        let top = dictionary(&[
            // The font's own strings are numbered from 391.
            (&[391, 392, 0], &[12, 30]),
            (&[393], &[1]),
            (&BOUNDS, &[5]),
            (&[i32::from(count) + 1], &[12, 34]),
            (&[charset], &[15]),
            (&[selector], &[12, 37]),
            (&[fonts], &[12, 36]),
            (&[glyphs], &[17]),
        ]);
        let strings = ["Adobe", "Identity", copyright].map(str::as_bytes);
        // The header is first, and an empty list of subroutines last.
        [
            vec![1, 0, 4, 4],
            index(&[name.as_bytes()]),
            index(&[top.as_slice()]),
            index(&strings),
            vec![0, 0],
        ]
        .concat()
    };
    let mut file = front([0; 4]);
    let mut append = |part: &[u8]| {
        file.extend(part);
        (file.len() - part.len()) as i32
    };
    let subfont = dictionary(&[(&[private.len() as i32, append(&private)], &[18])]);
    let mut glyphs: Vec<&[u8]> = vec![&[END]];
    glyphs.extend(charstrings.iter().map(Vec::as_slice));
    let front = front(
        [
            charset,
            selector,
            index(&[subfont.as_slice()]),
            index(&glyphs),
        ]
        .map(|part| append(&part)),
    );
    file[..front.len()].copy_from_slice(&front);
    file
}

/// Encodes entries of operands and their operator.
fn dictionary(entries: &[(&[i32], &[u8])]) -> Vec<u8> {
    let mut bytes = Vec::new();
    for (operands, operator) in entries {
        for operand in *operands {
            bytes.push(29);
            bytes.extend(operand.to_be_bytes());
        }
        bytes.extend(*operator);
    }
    bytes
}

/// Encodes a list: its length, the size of an offset, the offsets from 1, and the items.
fn index(items: &[&[u8]]) -> Vec<u8> {
    let content = items.concat();
    let size: usize = if content.len() < 0xffff { 2 } else { 4 };
    let mut bytes = (items.len() as u16).to_be_bytes().to_vec();
    bytes.push(size as u8);
    let mut offset = 1_u32;
    for length in items.iter().map(|item| item.len()).chain([0]) {
        bytes.extend(&offset.to_be_bytes()[4 - size..]);
        offset += length as u32;
    }
    bytes.extend(content);
    bytes
}

fn step(program: &mut Vec<u8>, from: Point, to: Point) {
    number(program, to.0 - from.0);
    number(program, to.1 - from.1);
}

fn number(program: &mut Vec<u8>, value: i32) {
    match value {
        -107..=107 => program.push((value + 139) as u8),
        108..=1131 => program.extend(((0xf700 + value - 108) as u16).to_be_bytes()),
        -1131..=-108 => program.extend(((0xfb00 - value - 108) as u16).to_be_bytes()),
        _ => {
            program.push(28);
            program.extend((value as i16).to_be_bytes());
        }
    }
}

#[cfg(test)]
mod tests {
    use read_fonts::model::glyph::outline::{DrawMemory, DrawOptions};
    use read_fonts::types::GlyphId;

    use super::*;

    #[test]
    fn parser_reads_back_combined_outlines_with_steps_of_every_size() {
        let path = |y: f32| {
            let mut path = vec![PathElement::MoveTo { x: 0.0, y }];
            let zigzag = [107.0, 0.0, 108.0, 0.0, 1131.0, 0.0, 1132.0, 0.0].repeat(9);
            path.extend(
                zigzag
                    .into_iter()
                    .map(|x| PathElement::LineTo { x, y: y + 5.0 }),
            );
            path.push(PathElement::Close);
            path
        };
        let (outline, mut glyph) = (Outline::new(&path(0.0), 1.0).unwrap(), Charstring::new(600));
        glyph.draw(&outline, (0, 0));
        glyph.draw(&outline, (0, 700));
        let parsed = harfrust::Font::new(font("Test", "", &[glyph.finish()]), 0).unwrap();
        let mut drawn: Vec<PathElement> = Vec::new();
        let glyph = parsed.outline_glyphs().get(GlyphId::new(1)).unwrap();
        let metrics = glyph
            .draw(&DrawOptions::new(), DrawMemory::Scratch, &mut drawn)
            .unwrap();
        assert_eq!(drawn, [path(0.0), path(700.0)].concat());
        assert_eq!(metrics.h_advance, Some(600.0));
    }
}
