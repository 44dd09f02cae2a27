//! Derives readable colours from any colour that an organiser chooses, by the contrast ratio of WCAG 2.2. The shop,
//! emails, PDFs and wallet passes all use them.

use std::fmt;

type Color = [u8; 3];

const DEFAULT: Color = [0x5b, 0x34, 0xe0];
const BLACK: Color = [0; 3];
const WHITE: Color = [255; 3];
/// The darkest background of the light theme, and the lightest of the dark theme.
const LIGHT_BACKGROUND: Color = [0xe4; 3];
const DARK_BACKGROUND: Color = [0x40; 3];
const CONTRAST_MIN: f64 = 4.5;

/// Displays as `#rrggbb`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rgb(pub [u8; 3]);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Brand {
    /// The organiser's colour, for buttons and bands.
    pub fill: Rgb,
    /// The text on `fill`.
    pub on_fill: Rgb,
    /// The colour as text on a light background.
    pub text: Rgb,
    pub text_on_dark: Rgb,
}

impl Brand {
    /// Reads `#rrggbb`. Anything else gives the default colour.
    pub fn of(color: &str) -> Brand {
        let digits = color.strip_prefix('#').filter(|digits| digits.len() == 6);
        let value = digits.and_then(|digits| u32::from_str_radix(digits, 16).ok());
        let fill = value.map_or(DEFAULT, |rgb| [16, 8, 0].map(|shift: u32| (rgb >> shift) as u8));
        let is_dark = contrast(fill, WHITE) >= CONTRAST_MIN;
        Brand {
            fill: Rgb(fill),
            on_fill: Rgb(if is_dark { WHITE } else { BLACK }),
            text: Rgb(readable(fill, LIGHT_BACKGROUND, BLACK)),
            text_on_dark: Rgb(readable(fill, DARK_BACKGROUND, WHITE)),
        }
    }

    /// Returns a button's colour and text in a dark theme, where a black or navy one would vanish.
    pub fn fill_on_dark(&self) -> (Rgb, Rgb) {
        if luminance(self.fill.0) < luminance(DARK_BACKGROUND) {
            (self.text_on_dark, Rgb(BLACK))
        } else {
            (self.fill, self.on_fill)
        }
    }
}

impl Default for Brand {
    fn default() -> Brand {
        Brand::of("")
    }
}

impl Rgb {
    /// Returns each channel from 0 to 1.
    pub fn fractions(self) -> [f32; 3] {
        self.0.map(|channel| f32::from(channel) / 255.0)
    }
}

impl fmt::Display for Rgb {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [red, green, blue] = self.0;
        write!(f, "#{red:02x}{green:02x}{blue:02x}")
    }
}

/// Mixes in as little of `towards` as the contrast needs.
fn readable(color: Color, background: Color, towards: Color) -> Color {
    let mix = |parts: u32| -> Color {
        std::array::from_fn(|at| ((u32::from(color[at]) * (20 - parts) + u32::from(towards[at]) * parts) / 20) as u8)
    };
    (0..20).map(mix).find(|mixed| contrast(*mixed, background) >= CONTRAST_MIN).unwrap_or(towards)
}

fn contrast(a: Color, b: Color) -> f64 {
    let (a, b) = (luminance(a) + 0.05, luminance(b) + 0.05);
    a.max(b) / a.min(b)
}

fn luminance(color: Color) -> f64 {
    let [red, green, blue] = color.map(|channel| {
        let value = f64::from(channel) / 255.0;
        if value <= 0.04045 { value / 12.92 } else { ((value + 0.055) / 1.055).powf(2.4) }
    });
    0.2126 * red + 0.7152 * green + 0.0722 * blue
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_colour_gives_readable_text() {
        assert!((contrast([0x76; 3], WHITE) - 4.54).abs() < 0.01);
        for n in 0..4096_u32 {
            let color = Rgb([n / 256, n / 16 % 16, n % 16].map(|digit| digit as u8 * 17));
            let brand = Brand::of(&color.to_string());
            assert_eq!(brand.fill, color);
            for (text, background) in
                [(brand.on_fill, color.0), (brand.text, LIGHT_BACKGROUND), (brand.text_on_dark, DARK_BACKGROUND)]
            {
                assert!(contrast(text.0, background) >= 4.5, "{brand:?}");
            }
        }
        assert_eq!(Brand::of("#fff;color:red"), Brand::default());
    }
}
