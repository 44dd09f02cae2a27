//! Derives readable colours from any colour that an organiser chooses, by the contrast ratio of WCAG 2.2.

type Color = [u8; 3];

const BLACK: Color = [0; 3];
const WHITE: Color = [255; 3];
/// The darkest background of the light theme, and the lightest of the dark theme.
const LIGHT_BACKGROUND: Color = [0xe4; 3];
const DARK_BACKGROUND: Color = [0x40; 3];
const CONTRAST_MIN: f64 = 4.5;

/// Returns the CSS variables for a colour in the form `#rrggbb`.
pub fn variables(color: &str) -> Option<String> {
    let brand: Color = hex::decode(color.strip_prefix('#')?)
        .ok()?
        .try_into()
        .ok()?;
    // A black or navy button would vanish in the dark theme.
    let is_too_dark = luminance(brand) < luminance(DARK_BACKGROUND);
    let [brand, label, light, dark] = palette(brand).map(hex::encode);
    let (fill, on_fill) = if is_too_dark {
        (&dark, "000")
    } else {
        (&brand, label.as_str())
    };
    Some(format!(
        "--brand:#{brand};--on-brand:#{label};--accent-light:#{light};--accent-dark:#{dark};\
         --brand-dark:#{fill};--on-brand-dark:#{on_fill}"
    ))
}

/// Returns the colour, the text on it, and the colour as text in the light and the dark theme.
fn palette(brand: Color) -> [Color; 4] {
    let label = if contrast(brand, WHITE) >= CONTRAST_MIN {
        WHITE
    } else {
        BLACK
    };
    [
        brand,
        label,
        readable(brand, LIGHT_BACKGROUND, BLACK),
        readable(brand, DARK_BACKGROUND, WHITE),
    ]
}

/// Mixes in as little of `towards` as the contrast needs.
fn readable(color: Color, background: Color, towards: Color) -> Color {
    let mix = |parts: u32| -> Color {
        std::array::from_fn(|at| {
            ((u32::from(color[at]) * (20 - parts) + u32::from(towards[at]) * parts) / 20) as u8
        })
    };
    (0..20)
        .map(mix)
        .find(|mixed| contrast(*mixed, background) >= CONTRAST_MIN)
        .unwrap_or(towards)
}

fn contrast(a: Color, b: Color) -> f64 {
    let (a, b) = (luminance(a) + 0.05, luminance(b) + 0.05);
    a.max(b) / a.min(b)
}

fn luminance(color: Color) -> f64 {
    let [red, green, blue] = color.map(|channel| {
        let value = f64::from(channel) / 255.0;
        if value <= 0.04045 {
            value / 12.92
        } else {
            ((value + 0.055) / 1.055).powf(2.4)
        }
    });
    0.2126 * red + 0.7152 * green + 0.0722 * blue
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
    fn every_colour_gives_readable_text() {
        assert!((contrast([0x76; 3], WHITE) - 4.54).abs() < 0.01);
        for n in 0..4096_u32 {
            let [brand, label, light, dark] =
                palette([n / 256, n / 16 % 16, n % 16].map(|digit| digit as u8 * 17));
            for (text, background) in [
                (label, brand),
                (light, LIGHT_BACKGROUND),
                (dark, DARK_BACKGROUND),
            ] {
                assert!(contrast(text, background) >= 4.5, "{brand:?}");
            }
        }
        assert_eq!(variables("#fff;color:red"), None);
    }
}
