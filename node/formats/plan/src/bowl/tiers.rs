//! Divides a stadium's rows into tiers.

/// The distance between neighbouring rows.
pub(super) const ROW_PITCH: f64 = 8.0;

#[derive(Clone, Copy, Debug)]
pub(super) struct Tier {
    /// 0 is the lowest.
    pub level: usize,
    pub name: &'static str,
    pub rows: usize,
    /// The distance of the first row from the oval's inner edge.
    pub depth: f64,
}

impl Tier {
    pub(crate) fn row_depth(&self, row: usize) -> f64 {
        self.depth + row as f64 * ROW_PITCH
    }

    pub(crate) fn depth_end(&self) -> f64 {
        self.row_depth(self.rows)
    }
}

/// Divides `rows` between a lower tier and a balcony. Large stadiums also get a narrow club tier in between.
pub(super) fn tiers(rows: usize) -> Vec<Tier> {
    let balcony = if rows < 6 { 0 } else { rows * 2 / 5 };
    let club = if rows < 16 { 0 } else { rows / 6 };
    // Each tier's name, its number of rows, and the width of the walkway in front of it.
    let parts = [("Lower", rows - balcony - club, 20.0), ("Club", club, 30.0), ("Balcony", balcony, 40.0)];
    let mut depth = 0.0;
    let mut tiers = Vec::new();
    for (level, (name, rows, walkway)) in parts.into_iter().enumerate() {
        if rows > 0 {
            let tier = Tier { level, name, rows, depth: depth + walkway };
            depth = tier.depth_end();
            tiers.push(tier);
        }
    }
    tiers
}
