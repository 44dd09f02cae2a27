//! Writes an organiser's colours as CSS variables.

use onsale_units::color::Brand;

/// Returns `None` for the default colour, which the style sheet has.
pub fn variables(color: &str) -> Option<String> {
    let brand = Some(Brand::of(color)).filter(|it| *it != Brand::default())?;
    let (dark, on_dark) = brand.fill_on_dark();
    Some(format!(
        "--brand:{};--on-brand:{};--accent-light:{};--accent-dark:{};--brand-dark:{dark};--on-brand-dark:{on_dark}",
        brand.fill, brand.on_fill, brand.text, brand.text_on_dark
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_very_dark_color_changes_in_the_dark_theme() {
        let [red, navy] = ["#b3202c", "#101840"].map(|color| variables(color).unwrap());
        assert!(red.contains("--brand-dark:#b3202c"));
        assert!(!navy.contains("--brand-dark:#101840"));
    }

    #[test]
    fn style_sheet_has_the_default_color() {
        let (css, brand) = (include_str!("../static/shop.css"), Brand::default());
        assert!(css.contains(&format!("--brand: {};", brand.fill)));
        assert!(css.contains(&format!("--accent-light: {};", brand.text)));
    }
}
