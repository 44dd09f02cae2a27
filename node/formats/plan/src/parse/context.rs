//! The state that all serde seeds share while a plan is parsed: the current JSON path, element counts and warnings.
//! After an error, the path still points at the value that caused it.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::sync::Arc;

use crate::error::PlanError;
use crate::report::{Topic, Warnings};
use crate::wheelchairs::Marked;

#[derive(Clone, Copy, Debug)]
pub(super) enum PathSegment {
    Field(&'static str),
    Index(usize),
}

/// A kind of element whose total number in a plan is limited.
#[derive(Clone, Copy, Debug)]
pub(super) enum ElementKind {
    Seats,
    Rows,
    Zones,
    Areas,
    Categories,
    /// The categories that seats name, whether they are declared or not.
    UsedCategories,
    Points,
}

impl ElementKind {
    const KINDS: usize = 7;

    fn noun(self) -> &'static str {
        match self {
            ElementKind::Seats => "seats",
            ElementKind::Rows => "rows",
            ElementKind::Zones => "zones",
            ElementKind::Areas => "areas",
            ElementKind::Categories | ElementKind::UsedCategories => "categories",
            ElementKind::Points => "polygon points",
        }
    }

    fn max(self, seats_max: u32) -> u32 {
        match self {
            ElementKind::Seats | ElementKind::Rows => seats_max,
            ElementKind::Zones | ElementKind::Areas => 20_000,
            ElementKind::Categories | ElementKind::UsedCategories => 1_000,
            ElementKind::Points => 200_000,
        }
    }
}

#[derive(Default)]
pub(super) struct Context {
    steps: RefCell<Vec<PathSegment>>,
    warnings: RefCell<Warnings>,
    /// An exceeded limit, which serde's error type cannot carry.
    error: RefCell<Option<PlanError>>,
    counts: [Cell<u32>; ElementKind::KINDS],
    seats_max: u32,
    /// Interned category names.
    names: RefCell<BTreeSet<Arc<str>>>,
}

impl Context {
    pub fn new(seats_max: u32) -> Context {
        Context { seats_max, ..Context::default() }
    }

    pub fn enter(&self, step: PathSegment) {
        self.steps.borrow_mut().push(step);
    }

    pub fn leave(&self) {
        self.steps.borrow_mut().pop();
    }

    /// Counts an element, and fails if that exceeds its limit.
    pub fn count<E: serde::de::Error>(&self, counted: ElementKind) -> Result<(), E> {
        let count = &self.counts[counted as usize];
        let max = counted.max(self.seats_max);
        count.set(count.get().saturating_add(1));
        if count.get() <= max {
            return Ok(());
        }
        *self.error.borrow_mut() = Some(PlanError::TooMany { place: self.path(), what: counted.noun(), max });
        Err(E::custom("too many"))
    }

    /// Returns the interned copy of a category name.
    pub fn name<E: serde::de::Error>(&self, name: &str) -> Result<Arc<str>, E> {
        let mut names = self.names.borrow_mut();
        if let Some(interned) = names.get(name) {
            return Ok(interned.clone());
        }
        self.count::<E>(ElementKind::UsedCategories)?;
        let name: Arc<str> = name.into();
        names.insert(name.clone());
        Ok(name)
    }

    pub fn warn(&self, topic: Topic, message: impl FnOnce() -> String) {
        let mut warnings = self.warnings.borrow_mut();
        warnings.add(topic, || format!("{}: {}", self.path(), message()));
    }

    /// Notes that the current object has a field that marks wheelchair places, if the object has seats.
    pub fn mark_wheelchair(&self) {
        use PathSegment::{Field, Index};
        let marked = match self.steps.borrow()[..] {
            [Field("categories"), Index(category)] => Marked::Category(category),
            [Field("zones"), Index(zone)] => Marked::Zone(zone),
            [_, Index(zone), Field("rows"), Index(row)] => Marked::Row(zone, row),
            [_, Index(zone), _, Index(row), Field("seats"), Index(seat)] => Marked::Seat(zone, row, seat),
            _ => return,
        };
        self.warnings.borrow_mut().marked.insert(marked);
    }

    pub(crate) fn take_error(&self) -> Option<PlanError> {
        self.error.borrow_mut().take()
    }

    pub(crate) fn into_warnings(self) -> Warnings {
        self.warnings.into_inner()
    }

    /// Formats the current path, such as `zones[2].rows[5].seats[3].category`.
    pub fn path(&self) -> String {
        let mut text = String::new();
        for step in self.steps.borrow().iter() {
            // Writing into a string does not fail.
            let _ = match step {
                PathSegment::Field(name) if text.is_empty() => write!(text, "{name}"),
                PathSegment::Field(name) => write!(text, ".{name}"),
                PathSegment::Index(index) => write!(text, "[{index}]"),
            };
        }
        if text.is_empty() { "plan".to_owned() } else { text }
    }
}
