//! The categories of a plan: what each name means for a seat. The format does not ask for them to be declared.

use std::collections::HashMap;

use domain::venue::Attributes;
use proto::channel::v1;

use super::super::convention;
use super::super::fault::PlanFault;
use super::super::model::Plan;
use super::super::report::{Topic, Warnings};
use super::invalid;

/// What a category stands for when there is no usable colour.
const GREY: &str = "#888888";

/// The name of a category that has none.
const NAMELESS: &str = "no category";

/// As many as may be declared.
const CATEGORIES_MAX: usize = 1_000;

#[derive(Clone, Copy, Debug)]
pub(super) struct Meaning {
    /// Index of the price category.
    pub category: u32,
    pub attributes: Attributes,
    pub blocked: bool,
}

pub(super) struct Categories<'p> {
    /// The price categories in the file's sequence: dearest first.
    pub layout: Vec<v1::Category>,
    meanings: HashMap<&'p str, Meaning>,
    /// Price categories by name.
    bases: HashMap<&'p str, u32>,
}

impl<'p> Categories<'p> {
    pub fn of(plan: &'p Plan, warnings: &mut Warnings) -> Result<Categories<'p>, PlanFault> {
        let mut categories = Categories {
            layout: Vec::new(),
            meanings: HashMap::new(),
            bases: HashMap::new(),
        };
        for (index, category) in plan.categories.iter().enumerate() {
            let place = format!("categories[{index}]");
            if categories.meanings.contains_key(category.name.as_str()) {
                let what = format!("the category {:?} is declared twice", category.name);
                return Err(invalid(place, what));
            }
            if !category.color.is_empty() && !is_color(&category.color) {
                warnings.add(Topic::Colour, || {
                    let color = &category.color;
                    format!(
                        "{place}.color: {color:?} is not a colour in the form #rrggbb; using \
                         {GREY}"
                    )
                });
            }
            categories.add(&category.name, &category.color);
        }
        categories.add_undeclared(plan, warnings)?;
        for (name, meaning) in &categories.meanings {
            if meaning.attributes == Attributes::default() && convention::mentions_wheelchair(name)
            {
                warnings.add(Topic::Wheelchair((*name).into()), || {
                    let advice = convention::WHEELCHAIR_ADVICE;
                    format!("the category {name:?} is sold as ordinary seats, not as wheelchair places. {advice}")
                });
            }
        }
        Ok(categories)
    }

    /// Adds what seats name. But for its spelling it may be a declared category; any other is one of its own.
    fn add_undeclared(&mut self, plan: &'p Plan, warnings: &mut Warnings) -> Result<(), PlanFault> {
        let same = |name: &str| name.trim().to_lowercase();
        let similar =
            units::text::Names::new(plan.categories.iter().map(|category| &category.name));
        let declared: HashMap<String, Meaning> = self
            .meanings
            .iter()
            .map(|(name, meaning)| (same(name), *meaning))
            .collect();
        let rows = plan.zones.iter().flat_map(|zone| &zone.rows);
        for seat in rows.flat_map(|row| &row.seats) {
            let name: &'p str = &seat.category;
            if self.meanings.contains_key(name) {
                continue;
            }
            // Brackets carry attributes, so they must not be folded away.
            let respelled = similar.find(name).filter(|_| !name.ends_with(']'));
            let respelled = respelled.and_then(|at| self.meaning(&plan.categories[at].name));
            let encodings = units::text::encodings(name);
            let respelled =
                respelled.or_else(|| encodings.iter().find_map(|other| self.meaning(other)));
            if let Some(meaning) = declared.get(&same(name)).copied().or(respelled) {
                self.meanings.insert(name, meaning);
                continue;
            }
            if self.meanings.len() >= CATEGORIES_MAX {
                let what = format!("the seats use more than {CATEGORIES_MAX} categories");
                return Err(invalid("categories", what));
            }
            if self.add(name, GREY) && !plan.categories.is_empty() {
                warnings.add(Topic::Category(name.into()), || {
                    format!("the category {name:?} is not declared; treating it as the cheapest")
                });
            }
        }
        Ok(())
    }

    /// Returns whether that made a new price category.
    fn add(&mut self, name: &'p str, color: &str) -> bool {
        let meant = convention::category_name(name);
        let next = self.layout.len() as u32;
        let base = *self.bases.entry(meant.base).or_insert(next);
        if base == next {
            let name = match meant.base.trim().is_empty() {
                true => NAMELESS,
                false => meant.base,
            };
            self.layout.push(v1::Category {
                name: name.to_owned(),
                color: match is_color(color) {
                    true => color.to_ascii_lowercase(),
                    false => GREY.to_owned(),
                },
            });
        }
        let meaning = Meaning {
            category: base,
            attributes: meant.attributes,
            blocked: meant.blocked,
        };
        self.meanings.insert(name, meaning);
        base == next
    }

    pub fn meaning(&self, name: &str) -> Option<Meaning> {
        self.meanings.get(name).copied()
    }

    pub fn cheapest(&self) -> Option<u32> {
        (self.layout.len() as u32).checked_sub(1)
    }
}

fn is_color(text: &str) -> bool {
    let digits = text.strip_prefix('#').unwrap_or_default();
    digits.len() == 6 && digits.bytes().all(|digit| digit.is_ascii_hexdigit())
}
