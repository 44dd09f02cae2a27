//! A loaded face at one weight. It keeps what documents can share: shape plans and encoded outlines.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use harfrust::{Buffer, ShapeOptions, ShapePlan, ShaperFont};
use onsale_units::lock;
use read_fonts::model::Blob;
use read_fonts::model::glyph::outline::{DrawMemory, DrawOptions, PathElement};
use read_fonts::types::{GlyphId, NameId};

use super::cff::Outline;
use super::faces::WEIGHT_AXIS;

const PLANS_MAX: usize = 32;
const OUTLINES_MAX: usize = 4096;

pub struct Font {
    instance: harfrust::Font,
    pub name: String,
    pub copyright: String,
    pub is_bold: bool,
    /// Converts the font's units to thousandths of the font size, in which PDF measures glyphs.
    pub scale: f32,
    plans: Mutex<Vec<Arc<ShapePlan>>>,
    outlines: Mutex<BTreeMap<u32, Option<Arc<Outline>>>>,
}

impl Font {
    pub fn new(file: Blob, index: u32, weight: u16) -> Option<Font> {
        let instance =
            harfrust::Font::new(file, index)?.instance_builder().variations([(WEIGHT_AXIS, f32::from(weight))]).build();
        let mut postscript_name = name(&instance, NameId::POSTSCRIPT_NAME).unwrap_or_default();
        postscript_name.retain(|c| c.is_ascii_alphanumeric() || c == '-');
        postscript_name.truncate(63);
        Some(Font {
            name: postscript_name,
            copyright: name(&instance, NameId::COPYRIGHT_NOTICE).unwrap_or_default(),
            is_bold: weight >= 600,
            scale: 1000.0 / f32::from(instance.units_per_em().max(16)),
            instance,
            plans: Mutex::default(),
            outlines: Mutex::default(),
        })
    }

    /// Returns false if the outline of a letter or digit is damaged or blank, so that the next font is used.
    pub(crate) fn can_draw(&self, character: char) -> bool {
        let glyph = self.instance.charmap().map_unicode(character);
        glyph.is_some_and(|id| !character.is_alphanumeric() || self.outline(id.to_u32()).is_some())
    }

    /// Replaces the characters in a buffer with positioned glyphs, and returns whether that worked.
    pub fn shape(&self, buffer: &mut Buffer) -> bool {
        let plan = self.plan(buffer);
        let options = ShapeOptions::new().plan(Some(&*plan));
        harfrust::shape(&ShaperFont::new(&self.instance), buffer, options).is_ok()
    }

    fn plan(&self, buffer: &Buffer) -> Arc<ShapePlan> {
        let (direction, script, language) = (buffer.direction(), buffer.script(), buffer.language());
        let mut plans = lock(&self.plans);
        if let Some(plan) = plans
            .iter()
            .find(|plan| (plan.direction(), plan.script(), plan.language()) == (direction, script, language))
        {
            return Arc::clone(plan);
        }
        let plan = Arc::new(ShapePlan::new(&self.instance, direction, script, language, &[]));
        plans.insert(0, Arc::clone(&plan));
        plans.truncate(PLANS_MAX);
        plan
    }

    /// Returns `None` for a blank or damaged glyph.
    pub fn outline(&self, glyph: u32) -> Option<Arc<Outline>> {
        let mut outlines = lock(&self.outlines);
        if outlines.len() >= OUTLINES_MAX {
            outlines.clear();
        }
        let draw = || {
            let mut path: Vec<PathElement> = Vec::new();
            let source = self.instance.outline_glyphs().get(GlyphId::new(glyph))?;
            source.draw(&DrawOptions::new(), DrawMemory::Scratch, &mut path).ok()?;
            Outline::new(&path, self.scale).map(Arc::new)
        };
        outlines.entry(glyph).or_insert_with(draw).clone()
    }
}

fn name(font: &harfrust::Font, id: NameId) -> Option<String> {
    Some(font.names().get(id)?.english_or_first()?.name().chars().take(200).collect())
}
