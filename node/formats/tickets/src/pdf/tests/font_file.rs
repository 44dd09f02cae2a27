//! Builds tiny font files, so that the tests do not depend on what is installed.

use read_fonts::model::glyph::outline::PathElement;

use crate::pdf::cff::{self, Charstring, Outline};

/// A face's family, weight and characters. These get the glyphs from 1 up, each one em wide. The initial, medial and
/// final Arabic forms of a glyph are 100, 200 and 300 higher.
pub type Face<'a> = (&'a str, u16, &'a str);

const GLYPHS: u16 = 400;

/// Returns a font, or a collection if there are several faces.
pub fn build(faces: &[Face<'_>]) -> Vec<u8> {
    let mut file: Vec<u8> = Vec::new();
    if faces.len() > 1 {
        file = [b"ttcf".to_vec(), words(&[1, 0, 0, faces.len() as u16]), vec![0; 4 * faces.len()]].concat();
    }
    for (index, face) in faces.iter().enumerate() {
        let (start, tables) = (file.len(), tables(*face));
        if faces.len() > 1 {
            file[12 + 4 * index..][..4].copy_from_slice(&(start as u32).to_be_bytes());
        }
        file.extend(b"OTTO");
        file.extend(words(&[tables.len() as u16, 0, 0, 0]));
        let mut offset = file.len() + 16 * tables.len();
        for (tag, table) in &tables {
            file.extend(tag.bytes());
            file.extend([0, offset as u32, table.len() as u32].map(u32::to_be_bytes).concat());
            offset += table.len();
        }
        file.extend(tables.into_iter().flat_map(|(_, table)| table));
    }
    file
}

fn tables((family, weight, characters): Face<'_>) -> [(&'static str, Vec<u8>); 9] {
    let triangle = [
        PathElement::MoveTo { x: 0.0, y: 0.0 },
        PathElement::LineTo { x: 900.0, y: 0.0 },
        PathElement::LineTo { x: 0.0, y: 700.0 },
    ];
    let mut glyph = Charstring::new(1000);
    glyph.draw(&Outline::new(&triangle, 1.0).unwrap(), (0, 0));
    let mut groups =
        Vec::from_iter(characters.encode_utf16().zip(1..).map(|(code, glyph)| [0, code, 0, code, 0, glyph]));
    groups.sort_unstable();
    let count = groups.len() as u16;
    let name = Vec::from_iter(family.encode_utf16());
    let name_record = |id: u16| words(&[3, 1, 0x409, id, 2 * name.len() as u16, 0]);
    [
        ("CFF ", cff::font("Test", "", &vec![glyph.finish(); usize::from(GLYPHS) - 1])),
        ("GSUB", arabic_forms()),
        ("OS/2", [words(&[0, 0, weight, 5]), vec![0; 70]].concat()),
        (
            "cmap",
            [words(&[0, 1, 3, 10, 0, 12, 12, 0, 0, 16 + 12 * count, 0, 0, 0, count]), words(groups.as_flattened())]
                .concat(),
        ),
        ("head", [words(&[1, 0, 0, 0, 0, 0, 0x5f0f, 0x3cf5, 0, 1000]), vec![0; 34]].concat()),
        ("hhea", [words(&[1]), vec![0; 32], words(&[GLYPHS])].concat()),
        ("hmtx", words(&[1000, 0]).repeat(GLYPHS.into())),
        ("maxp", words(&[0, 0x5000, GLYPHS])),
        ("name", [words(&[0, 2, 30]), name_record(1), name_record(6), words(&name)].concat()),
    ]
}

fn arabic_forms() -> Vec<u8> {
    let record = |tag: &str, offset: u16| [tag.as_bytes().to_vec(), words(&[offset])].concat();
    let add_to_glyph = |delta: u16| words(&[1, 0, 1, 8, 1, 6, delta, 2, 1, 1, 99, 0]);
    let scripts = [words(&[1]), record("arab", 8), words(&[4, 0, 0, 0xffff, 3, 0, 1, 2])].concat();
    let features =
        [words(&[3]), record("fina", 20), record("init", 26), record("medi", 32), words(&[0, 1, 0, 0, 1, 1, 0, 1, 2])]
            .concat();
    let lookups = [words(&[3, 8, 32, 56]), [300, 100, 200].map(add_to_glyph).concat()].concat();
    [words(&[1, 0, 10, 34, 72]), scripts, features, lookups].concat()
}

fn words(values: &[u16]) -> Vec<u8> {
    values.iter().flat_map(|it| it.to_be_bytes()).collect()
}
