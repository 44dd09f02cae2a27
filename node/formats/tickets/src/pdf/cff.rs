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
/// Lines, and quarter turns, that start horizontally and vertically in turn. The first operator begins horizontally.
const UPRIGHT_LINES: [u8; 2] = [6, 7];
const UPRIGHT_CURVES: [u8; 2] = [31, 30];
const END: u8 = 14;
const MOVE: u8 = 21;
const OPERANDS_MAX: usize = 48;
/// How far a point may move when two curves are joined, mostly along the curve. In a title, this is 0.03 mm.
const TOLERANCE: f32 = 3.0;

// The operators of dictionaries, by their names in the CFF specification.
const NOTICE: &[u8] = &[1];
const FONT_BBOX: &[u8] = &[5];
const CHARSET: &[u8] = &[15];
const CHAR_STRINGS: &[u8] = &[17];
const PRIVATE: &[u8] = &[18];
const DEFAULT_WIDTH_X: &[u8] = &[20];
const ROS: &[u8] = &[12, 30];
const CID_COUNT: &[u8] = &[12, 34];
const FD_ARRAY: &[u8] = &[12, 36];
const FD_SELECT: &[u8] = &[12, 37];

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
            (i32::from((x * scale).round() as i16), i32::from((y * scale).round() as i16))
        };
        let [PathElement::MoveTo { x, y }, rest @ ..] = path else { return None };
        let mut pen = (*x, *y);
        let start = round(pen);
        // The program's last operator, its number of operands, and the operator that may continue it.
        let (mut program, mut last, mut pending, mut continuing) = (Vec::new(), MOVE, 0, None);
        let mut rest = rest.iter().peekable();
        while let Some(element) = rest.next() {
            let joined = rest.peek().and_then(|next| join(pen, element, next, scale));
            if joined.is_some() {
                rest.next();
            }
            let (operator, points) = match joined.unwrap_or(*element) {
                PathElement::MoveTo { x, y } => (MOVE, vec![(x, y)]),
                PathElement::LineTo { x, y } => (LINES, vec![(x, y)]),
                PathElement::QuadTo { cx0, cy0, x, y } => {
                    // The same curve as a cubic has its handles two thirds of the way to the control point.
                    let handle = |(x, y): (f32, f32)| ((x + 2.0 * cx0) / 3.0, (y + 2.0 * cy0) / 3.0);
                    (CURVES, vec![handle(pen), handle((x, y)), (x, y)])
                }
                PathElement::CurveTo { cx0, cy0, cx1, cy1, x, y } => (CURVES, vec![(cx0, cy0), (cx1, cy1), (x, y)]),
                PathElement::Close => continue,
            };
            let mut steps = Vec::new();
            for point in points {
                let (from, to) = (round(pen), round(point));
                steps.extend([to.0 - from.0, to.1 - from.1]);
                pen = point;
            }
            let ([operator, next], operands) = shorten(operator, steps);
            if continuing == Some(operator) && pending + operands.len() <= OPERANDS_MAX {
                program.pop();
            } else {
                (last, pending) = (operator, 0);
            }
            pending += operands.len();
            operands.into_iter().for_each(|operand| number(&mut program, operand));
            program.push(last);
            continuing = (next != MOVE).then_some(next);
        }
        Some(Outline { start, end: round(pen), program })
    }
}

/// Returns the cubic curve that two quadratic ones approximate. TrueType fonts consist mostly of such pairs.
fn join(pen: (f32, f32), first: &PathElement, second: &PathElement, scale: f32) -> Option<PathElement> {
    let points = |element: &PathElement| match *element {
        PathElement::QuadTo { cx0, cy0, x, y } => Some(((cx0, cy0), (x, y))),
        _ => None,
    };
    let ((a, middle), (b, (x, y))) = (points(first)?, points(second)?);
    // The cubic passes halfway between the control points. The second term bounds the distance on either side of that.
    let error = ((a.0 + b.0) / 2.0 - middle.0).hypot((a.1 + b.1) / 2.0 - middle.1)
        + (pen.0 - x + 2.0 * (b.0 - a.0)).hypot(pen.1 - y + 2.0 * (b.1 - a.1)) / 27.0;
    let handle = |end: f32, control: f32| end + (control - end) * 4.0 / 3.0;
    (error * scale <= TOLERANCE).then(|| PathElement::CurveTo {
        cx0: handle(pen.0, a.0),
        cy0: handle(pen.1, a.1),
        cx1: handle(x, b.0),
        cy1: handle(y, b.1),
        x,
        y,
    })
}

/// Omits the zeros that another operator implies. Returns the operator, the one that may continue it, and the operands.
fn shorten(operator: u8, steps: Vec<i32>) -> ([u8; 2], Vec<i32>) {
    let swapped = |[first, second]: [u8; 2]| [second, first];
    match (operator, &steps[..]) {
        (LINES, &[x, 0]) => (UPRIGHT_LINES, vec![x]),
        (LINES, &[0, y]) => (swapped(UPRIGHT_LINES), vec![y]),
        (CURVES, &[from, 0, x, y, 0, to]) => (UPRIGHT_CURVES, vec![from, x, y, to]),
        (CURVES, &[0, from, x, y, to, 0]) => (swapped(UPRIGHT_CURVES), vec![from, x, y, to]),
        _ => ([operator; 2], steps),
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
        Charstring { program, pen: (0, 0) }
    }

    pub fn draw(&mut self, outline: &Outline, (x, y): Point) {
        number(&mut self.program, outline.start.0 + x - self.pen.0);
        number(&mut self.program, outline.start.1 + y - self.pen.1);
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
pub fn font(name: &str, copyright: &str, charstrings: &[impl AsRef<[u8]>]) -> Vec<u8> {
    let count = charstrings.len() as u16;
    // One range gives each glyph its position as its code, and another gives all of them the only font dictionary.
    let charset = [&[2, 0, 1][..], &(count - 1).to_be_bytes()].concat();
    let selector = [&[3, 0, 1, 0, 0, 0][..], &(count + 1).to_be_bytes()].concat();
    // Some readers refuse an empty private dictionary, so it states the default width.
    let private = dictionary(&[(&[0], DEFAULT_WIDTH_X)]);
    // Numbers in dictionaries have a fixed length, so the offsets do not change the length of what contains them.
    let front = |[charset, selector, fonts, glyphs]: [i32; 4]| {
        let top = dictionary(&[
            // The font's own strings are numbered from 391.
            (&[391, 392, 0], ROS),
            (&[393], NOTICE),
            (&BOUNDS, FONT_BBOX),
            (&[i32::from(count) + 1], CID_COUNT),
            (&[charset], CHARSET),
            (&[selector], FD_SELECT),
            (&[fonts], FD_ARRAY),
            (&[glyphs], CHAR_STRINGS),
        ]);
        let strings = ["Adobe", "Identity", copyright].map(str::as_bytes);
        // The header is first, and an empty list of subroutines last.
        [vec![1, 0, 4, 4], index(&[name.as_bytes()]), index(&[top.as_slice()]), index(&strings), vec![0, 0]].concat()
    };
    let mut file = front([0; 4]);
    let mut append = |part: &[u8]| {
        file.extend(part);
        (file.len() - part.len()) as i32
    };
    let subfont = dictionary(&[(&[private.len() as i32, append(&private)], PRIVATE)]);
    let mut glyphs: Vec<&[u8]> = vec![&[END]];
    glyphs.extend(charstrings.iter().map(AsRef::<[u8]>::as_ref));
    let front = front([charset, selector, index(&[subfont.as_slice()]), index(&glyphs)].map(|part| append(&part)));
    file[..front.len()].copy_from_slice(&front);
    file
}

/// Encodes entries of operands and their operator. The byte 29 introduces a 32-bit operand.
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

/// Appends an operand in the shortest of the encodings of Type 2 charstrings.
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

    fn read_back(glyph: Charstring) -> Vec<PathElement> {
        let parsed = harfrust::Font::new(font("Test", "", &[glyph.finish()]), 0).unwrap();
        let mut drawn: Vec<PathElement> = Vec::new();
        let glyph = parsed.outline_glyphs().get(GlyphId::new(1)).unwrap();
        let metrics = glyph.draw(&DrawOptions::new(), DrawMemory::Scratch, &mut drawn);
        assert_eq!(metrics.unwrap().h_advance, Some(600.0));
        drawn
    }

    #[test]
    fn smooth_curves_are_joined_and_corners_stay() {
        let quadratic = |points: [u8; 4]| {
            let [cx0, cy0, x, y] = points.map(f32::from);
            PathElement::QuadTo { cx0, cy0, x, y }
        };
        let cubic = |points: [u8; 6]| {
            let [cx0, cy0, cx1, cy1, x, y] = points.map(f32::from);
            PathElement::CurveTo { cx0, cy0, cx1, cy1, x, y }
        };
        let path = |curves: &[PathElement]| {
            let stairs = [(9.0, 0.0), (9.0, 9.0), (0.0, 9.0), (0.0, 0.0)].map(|(x, y)| PathElement::LineTo { x, y });
            [&[PathElement::MoveTo { x: 5.0, y: 0.0 }][..], &stairs.repeat(13), curves, &[PathElement::Close]].concat()
        };
        let given = [[42, 0, 72, 30], [102, 60, 102, 102], [102, 132, 72, 132], [72, 162, 42, 162]];
        let expected = [[56, 0, 102, 46, 102, 102], [102, 122, 92, 132, 72, 132], [72, 152, 62, 162, 42, 162]];
        let mut glyph = Charstring::new(600);
        glyph.draw(&Outline::new(&path(&given.map(quadratic)), 1.0).unwrap(), (0, 0));
        assert_eq!(read_back(glyph), path(&expected.map(cubic)));
    }

    #[test]
    fn parser_reads_back_combined_outlines_with_steps_of_every_size() {
        let path = |y: f32| {
            let mut path = vec![PathElement::MoveTo { x: 0.0, y }];
            let zigzag = [107.0, 0.0, 108.0, 0.0, 1131.0, 0.0, 1132.0, 0.0].repeat(9);
            path.extend(zigzag.into_iter().map(|x| PathElement::LineTo { x, y: y + 5.0 }));
            path.push(PathElement::Close);
            path
        };
        let (outline, mut glyph) = (Outline::new(&path(0.0), 1.0).unwrap(), Charstring::new(600));
        glyph.draw(&outline, (0, 0));
        glyph.draw(&outline, (0, 700));
        assert_eq!(read_back(glyph), [path(0.0), path(700.0)].concat());
    }
}
