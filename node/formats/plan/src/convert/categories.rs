//! Resolves the category names in a plan to price categories and seat attributes. The format allows undeclared names.

use std::collections::HashMap;

use onsale_core::venue::Attributes;
use onsale_proto::channel::v1;

use crate::convention;
use crate::error::{PlanError, invalid};
use crate::model::Plan;
use crate::report::{Topic, Warnings};

/// The fallback for a missing or invalid colour.
const GREY: &str = "#888888";

/// Replaces an empty category name.
const NAMELESS: &str = "no category";

/// Matches the parser's limit on declared categories.
const CATEGORIES_MAX: usize = 1_000;

/// The properties that a category name gives a seat.
#[derive(Clone, Copy, Debug)]
pub(super) struct SeatClass {
    pub category: u32,
    pub attributes: Attributes,
    pub blocked: bool,
}

pub(super) struct Categories<'p> {
    /// The price categories in file order, most expensive first.
    pub list: Vec<v1::Category>,
    classes: HashMap<&'p str, SeatClass>,
    /// Price categories by name.
    bases: HashMap<&'p str, u32>,
}

impl<'p> Categories<'p> {
    pub(crate) fn from_plan(plan: &'p Plan, warnings: &mut Warnings) -> Result<Categories<'p>, PlanError> {
        let mut categories = Categories { list: Vec::new(), classes: HashMap::new(), bases: HashMap::new() };
        for (index, category) in plan.categories.iter().enumerate() {
            let path = format!("categories[{index}]");
            if categories.classes.contains_key(category.name.as_str()) {
                let reason = format!("the category {:?} is declared twice", category.name);
                return Err(invalid(path, reason));
            }
            if !category.color.is_empty() && !is_color(&category.color) {
                warnings.add(Topic::Colour, || {
                    format!("{path}.color: {:?} is not a colour in the form #rrggbb; using {GREY}", category.color)
                });
            }
            categories.add(&category.name, &category.color);
        }
        categories.add_undeclared(plan, warnings)?;
        Ok(categories)
    }

    /// Adds the undeclared names that seats use. A variant spelling maps to the declared category, and any other name
    /// becomes a new category.
    fn add_undeclared(&mut self, plan: &'p Plan, warnings: &mut Warnings) -> Result<(), PlanError> {
        let fold = |name: &str| name.trim().to_lowercase();
        let similar = onsale_units::text::Names::new(plan.categories.iter().map(|category| &category.name));
        let declared: HashMap<_, _> = self.classes.iter().map(|(name, class)| (fold(name), *class)).collect();
        for seat in plan.seats() {
            let name: &'p str = &seat.category;
            if self.classes.contains_key(name) {
                continue;
            }
            // Match by case, then by similar spelling, then by Unicode form. Similarity ignores brackets, so it is
            // skipped for a name that ends in `[attributes]`.
            let respelled = similar.find(name).filter(|_| !name.ends_with(']'));
            let respelled = respelled.and_then(|at| self.class(&plan.categories[at].name));
            let encodings = onsale_units::text::normal_forms(name);
            let respelled = respelled.or_else(|| encodings.iter().find_map(|other| self.class(other)));
            if let Some(class) = declared.get(&fold(name)).copied().or(respelled) {
                self.classes.insert(name, class);
                continue;
            }
            if self.classes.len() >= CATEGORIES_MAX {
                let reason = format!("the seats use more than {CATEGORIES_MAX} categories");
                return Err(invalid("categories", reason));
            }
            if self.add(name, GREY) && !plan.categories.is_empty() {
                warnings.add(Topic::Category(name.into()), || {
                    format!("the category {name:?} is not declared; treating it as the cheapest")
                });
            }
        }
        Ok(())
    }

    /// Registers a name, and returns whether it introduced a new price category.
    fn add(&mut self, name: &'p str, color: &str) -> bool {
        let parsed = convention::parse_category(name);
        let next = self.list.len() as u32;
        let base = *self.bases.entry(parsed.base).or_insert(next);
        if base == next {
            let name = if parsed.base.trim().is_empty() { NAMELESS } else { parsed.base };
            self.list.push(v1::Category {
                name: name.to_owned(),
                color: if is_color(color) { color.to_ascii_lowercase() } else { GREY.to_owned() },
            });
        }
        let class = SeatClass { category: base, attributes: parsed.attributes, blocked: parsed.blocked };
        self.classes.insert(name, class);
        base == next
    }

    pub fn class(&self, name: &str) -> Option<SeatClass> {
        self.classes.get(name).copied()
    }

    pub fn cheapest(&self) -> Option<u32> {
        (self.list.len() as u32).checked_sub(1)
    }
}

pub(super) fn is_color(text: &str) -> bool {
    let digits = text.strip_prefix('#').unwrap_or_default();
    digits.len() == 6 && digits.bytes().all(|digit| digit.is_ascii_hexdigit())
}
