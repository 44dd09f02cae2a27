//! Solves small integer linear programs by branch and bound. The simplex method runs on integers with a common
//! denominator (fraction-free pivoting), so every replica gets the same result.
//!
//! `effort` is the remaining work budget, counted in cell updates. The helpers return `None` when it runs out or a
//! number overflows, which ends the search.

use core::cmp::Ordering;
use std::collections::BTreeMap;

use crate::collections::collect_map;

/// A weighted sum of variables, which maps each variable to its weight.
pub(super) type Sum = BTreeMap<usize, i64>;

/// Maximises the total gain over variables that are non-negative integers.
#[derive(Default)]
pub(super) struct Program {
    /// The gain per unit of each variable.
    pub gains: Vec<i64>,
    /// Sums with their upper limits, which are not negative.
    pub limits: Vec<(Sum, i64)>,
    /// Sums to branch on before single variables, many of which are interchangeable.
    pub branches: Vec<Sum>,
}

/// After this many pivots, Bland's rule takes over, which is slower but cannot cycle.
const STEEPEST_PIVOTS_MAX: usize = 64;
/// The limit on the cells of all waiting branches: 16 MiB.
const CELLS_MAX: usize = 1 << 20;
/// Copying this many cells counts as the work of updating one.
const COPIES_PER_UPDATE: usize = 4;
/// Stands in for the basic variable of the objective row.
const OBJECTIVE: usize = usize::MAX;

/// Each row says: `denominator * basic variable = value - sum of (cell * column's variable)`. Row 0 is the objective.
#[derive(Clone)]
struct Tableau {
    denominator: i128,
    basis: Vec<usize>,
    values: Vec<i128>,
    columns: Vec<Column>,
    next_variable: usize,
}

#[derive(Clone)]
struct Column {
    variable: usize,
    /// The tableau's denominator when the column last changed. Most pivots leave most columns alone.
    denominator: i128,
    cells: Vec<i128>,
}

impl Program {
    pub(super) fn add_variable(&mut self, gain: i64) -> usize {
        self.gains.push(gain);
        self.gains.len().saturating_sub(1)
    }

    /// Returns the best solution that gains more than `best_gain`. If `effort` runs out or a number overflows, returns
    /// the best one found so far.
    pub(super) fn solve(&self, best_gain: i64, effort: &mut usize) -> Option<Sum> {
        let mut best = None;
        self.search(best_gain.into(), effort, &mut best);
        best
    }

    fn search(&self, mut best_gain: i128, effort: &mut usize, best: &mut Option<Sum>) -> Option<()> {
        if self.gains.len().saturating_mul(self.limits.len()) > CELLS_MAX {
            return None;
        }
        // Solve the relaxation, in which variables may be fractional.
        let column = |(variable, gain): (usize, &i64)| Column {
            variable,
            denominator: 1,
            cells: vec![gain.saturating_neg().into()],
        };
        let mut root = Tableau {
            denominator: 1,
            basis: vec![OBJECTIVE],
            values: vec![0],
            columns: self.gains.iter().enumerate().map(column).collect(),
            next_variable: self.gains.len(),
        };
        for (sum, limit) in &self.limits {
            root.constrain(sum, 1, (*limit).into())?;
        }
        root.maximise(effort)?;
        // The search follows the better child down, and then resumes at the most promising branch.
        let (mut next, mut waiting) = (Some(root), Vec::new());
        while let Some(mut node) = next.take().or_else(|| waiting.pop()) {
            let margin = node.margin(best_gain)?;
            if margin < 0 {
                continue;
            }
            // A variable that costs more than the margin is zero in every better solution.
            node.columns.retain(|column| {
                cell(&column.cells, 0).saturating_mul(node.denominator) <= margin.saturating_mul(column.denominator)
            });
            // Look for a fraction among the program's own variables. The higher-numbered ones are slack variables.
            let rows = node.basis.iter().zip(&node.values);
            let rows = rows.filter(|(variable, _)| **variable < self.gains.len());
            let is_fraction = |value: i128| value.checked_rem(node.denominator) != Some(0);
            let Some((variable, _)) = rows.clone().find(|(_, value)| is_fraction(**value)) else {
                // The solution is integral, so it is the new best. Prune the branches that cannot beat it.
                best_gain = node.bound()?;
                waiting.retain(|other: &Tableau| other.bound() > Some(best_gain));
                let to_integer = |value: &i128| i64::try_from(value.checked_div(node.denominator)?).ok();
                *best = rows.map(|(variable, value)| Some((*variable, to_integer(value)?))).collect();
                continue;
            };
            // Branch on the first fractional sum: one child has `sum <= below`, the other `sum >= below + 1`.
            let single = collect_map([(*variable, 1_i64)]);
            let (sum, value) = self.branches.iter().chain([&single]).find_map(|sum| {
                let value = weighted_sum(&node.weights(sum), &node.values)?;
                is_fraction(value).then_some((sum, value))
            })?;
            let below = value.checked_div(node.denominator)?;
            let mut children = Vec::new();
            for (sign, limit) in [(1, below), (-1, below.checked_add(1)?)] {
                let mut child = node.clone();
                child.constrain(sum, sign, limit)?;
                *effort = effort.checked_sub(child.size().div_ceil(COPIES_PER_UPDATE))?;
                if child.reoptimise(best_gain, effort)? {
                    children.push(child);
                }
            }
            children.sort_by_key(Tableau::bound);
            next = children.pop();
            for child in children {
                let at = waiting.partition_point(|other| other.bound() <= child.bound());
                waiting.insert(at, child);
            }
            // `waiting` is sorted by bound, so the memory limit drops the least promising branches.
            while waiting.iter().map(Tableau::size).sum::<usize>() > CELLS_MAX {
                waiting.remove(0);
            }
        }
        Some(())
    }
}

impl Tableau {
    /// Counts the cells, with `basis` and `values` as two more columns.
    fn size(&self) -> usize {
        self.basis.len().saturating_mul(self.columns.len().saturating_add(2))
    }

    /// Returns the most that an integer solution can gain.
    fn bound(&self) -> Option<i128> {
        cell(&self.values, 0).checked_div(self.denominator)
    }

    /// Returns how far the objective can fall and still beat `best_gain`.
    fn margin(&self, best_gain: i128) -> Option<i128> {
        // Gains are integers, so beating 10 takes 11. An objective of 25/2 has a margin of 25 - 11 * 2 = 3 halves.
        cell(&self.values, 0).checked_sub(best_gain.checked_add(1)?.checked_mul(self.denominator)?)
    }

    /// Returns the rows of a sum's basic variables, with their weights.
    fn weights(&self, sum: &Sum) -> Vec<(usize, i64)> {
        let rows = self.basis.iter().enumerate();
        rows.filter_map(|(row, variable)| Some((row, *sum.get(variable)?))).collect()
    }

    /// Adds the constraint `sign * sum <= sign * limit`.
    fn constrain(&mut self, sum: &Sum, sign: i128, limit: i128) -> Option<()> {
        let weights = self.weights(sum);
        // The new row expresses the sum in non-basic variables, by substituting the rows of the basic ones.
        let columns = self.columns.iter_mut().map(|column| {
            let weight = sum.get(&column.variable).map_or(0, |it| i128::from(*it));
            (weight, column.denominator, &mut column.cells)
        });
        for (weight, denominator, cells) in columns.chain([(limit, self.denominator, &mut self.values)]) {
            let new = weight.checked_mul(denominator)?.checked_sub(weighted_sum(&weights, cells)?)?;
            cells.push(new.checked_mul(sign)?);
        }
        self.basis.push(self.next_variable);
        self.next_variable = self.next_variable.checked_add(1)?;
        Some(())
    }

    /// Runs the primal simplex method.
    fn maximise(&mut self, effort: &mut usize) -> Option<()> {
        for pivots in 0.. {
            let costs = self.columns.iter().map(|column| {
                let cost = cell(&column.cells, 0).checked_div_euclid(column.denominator);
                (column.variable, cost.unwrap_or(0))
            });
            let Some(column) = most_negative(costs, pivots) else {
                break;
            };
            let entering = &self.columns.get(column)?.cells;
            let rows = self.basis.iter().zip(&self.values).zip(entering);
            let row = lowest_ratio(rows.map(|((variable, value), cell)| (*variable, *value, *cell)))?;
            self.pivot(row, column, effort)?;
        }
        Some(())
    }

    /// Runs the dual simplex method after a new constraint. Returns whether a solution can still beat `best_gain`.
    fn reoptimise(&mut self, best_gain: i128, effort: &mut usize) -> Option<bool> {
        let mut pivots = 0_usize;
        while self.margin(best_gain)? >= 0 {
            let values = self.basis.iter().copied().zip(self.values.iter().copied());
            let Some(row) = most_negative(values, pivots) else {
                return Some(true);
            };
            let ratios = self.columns.iter().map(|column| {
                let divisor = cell(&column.cells, row).saturating_neg();
                (column.variable, cell(&column.cells, 0), divisor)
            });
            let Some(column) = lowest_ratio(ratios) else {
                break;
            };
            self.pivot(row, column, effort)?;
            pivots = pivots.saturating_add(1);
        }
        Some(false)
    }

    /// Swaps the variable of `column` into the basis in place of the variable of `row`.
    fn pivot(&mut self, row: usize, column: usize, effort: &mut usize) -> Option<()> {
        *effort = effort.checked_sub(self.columns.len())?;
        let old_denominator = self.denominator;
        // The leaving variable takes over the column, starting from its unit vector.
        let Column { variable, denominator, cells } = self.columns.get_mut(column)?;
        core::mem::swap(variable, self.basis.get_mut(row)?);
        let entering =
            cells.iter_mut().map(|cell| core::mem::take(cell).checked_mul(old_denominator)?.checked_div(*denominator));
        let entering: Vec<i128> = entering.collect::<Option<_>>()?;
        *cells.get_mut(row)? = *denominator;
        let sign = cell(&entering, row).signum();
        let pivot = cell(&entering, row).checked_abs()?;
        // Eliminate the entering variable from the other rows. A column with 0 in the pivot row does not change.
        let changing = self.columns.iter_mut().filter(|column| cell(&column.cells, row) != 0);
        let changing = changing.map(|column| (&mut column.denominator, &mut column.cells));
        for (denominator, cells) in changing.chain([(&mut self.denominator, &mut self.values)]) {
            *effort = effort.checked_sub(cells.len())?;
            let factor = cell(cells, row).checked_mul(sign)?;
            for (cell, other) in cells.iter_mut().zip(&entering) {
                if *cell != 0 || *other != 0 {
                    let scaled = cell.checked_mul(pivot)?.checked_sub(other.checked_mul(factor)?)?;
                    *cell = scaled.checked_div(*denominator)?;
                }
            }
            *cells.get_mut(row)? = factor.checked_mul(old_denominator)?.checked_div(*denominator)?;
            *denominator = pivot;
        }
        Some(())
    }
}

fn cell(cells: &[i128], row: usize) -> i128 {
    cells.get(row).copied().unwrap_or(0)
}

fn weighted_sum(weights: &[(usize, i64)], cells: &[i128]) -> Option<i128> {
    weights
        .iter()
        .try_fold(0_i128, |sum, (row, weight)| sum.checked_add(cell(cells, *row).checked_mul((*weight).into())?))
}

/// Returns the position of the negative entry to pivot on, given each variable with its entry.
fn most_negative(entries: impl Iterator<Item = (usize, i128)>, pivots: usize) -> Option<usize> {
    let negative = entries.enumerate().filter(|(_, (_, entry))| *entry < 0);
    let chosen = negative.min_by_key(|(_, (variable, entry))| {
        // Past the pivot limit, every key starts with `None`, so the lowest variable wins. That is Bland's rule.
        ((pivots < STEEPEST_PIVOTS_MAX).then_some(*entry), *variable)
    });
    chosen.map(|(at, _)| at)
}

/// Returns the position of the lowest ratio with a positive divisor, given each variable, dividend and divisor.
fn lowest_ratio(ratios: impl Iterator<Item = (usize, i128, i128)>) -> Option<usize> {
    let compare = |a: (usize, i128, i128), b: (usize, i128, i128)| -> Ordering {
        let ((a_variable, a_dividend, a_divisor), (b_variable, b_dividend, b_divisor)) = (a, b);
        // Cross-multiply to compare the ratios without dividing. Ties go to the lower variable.
        let a_key = (a_dividend.saturating_mul(b_divisor), a_variable);
        a_key.cmp(&(b_dividend.saturating_mul(a_divisor), b_variable))
    };
    let positive = ratios.enumerate().filter(|(_, (.., divisor))| *divisor > 0);
    positive.min_by(|a, b| compare(a.1, b.1)).map(|(at, _)| at)
}
