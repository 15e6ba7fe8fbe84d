//! Draws an SVG chart over time, with one panel per measurement and one line per series.

use std::fmt::Write as _;

use zonewise_load::float;

// The layout, in pixels: the width, the margins, the height of a panel, and the gap between two panels.
const WIDTH: f64 = 960.0;
const LEFT: f64 = 90.0;
const RIGHT: f64 = 30.0;
const TOP: f64 = 84.0;
const PANEL: f64 = 170.0;
const GAP: f64 = 46.0;
const BOTTOM: f64 = 56.0;

/// The colour-blind-safe Okabe-Ito palette. Dash patterns distinguish the lines without colour.
const STROKES: [Stroke; 5] = [
    Stroke {
        colour: "#0072b2",
        dashes: "none",
    },
    Stroke {
        colour: "#d55e00",
        dashes: "8 4",
    },
    Stroke {
        colour: "#009e73",
        dashes: "2 3",
    },
    Stroke {
        colour: "#cc79a7",
        dashes: "10 3 2 3",
    },
    Stroke {
        colour: "#000000",
        dashes: "14 2",
    },
];

struct Stroke {
    colour: &'static str,
    dashes: &'static str,
}

pub struct ChartLine<'a, P> {
    /// For the legend.
    pub name: &'a str,
    /// One per interval.
    pub points: &'a [P],
}

/// A time that gets a vertical line and a label.
pub struct Mark<'a> {
    pub time: f64,
    pub label: &'a str,
}

/// One measurement of the points `P`.
pub struct Panel<P> {
    pub title: &'static str,
    pub unit: &'static str,
    pub value: fn(&P) -> Option<f64>,
    /// The y axis extends at least to this value.
    pub min_range: f64,
}

/// Panels that share a time axis.
pub struct Chart<'a, P> {
    pub title: &'a str,
    pub time_unit: &'a str,
    /// The time between two points.
    pub interval: f64,
    pub marks: &'a [Mark<'a>],
    pub panels: &'a [Panel<P>],
    pub lines: &'a [ChartLine<'a, P>],
}

impl<P> Chart<'_, P> {
    /// Returns the SVG. Its title, axes and legend are text, so that a screen reader finds them.
    pub fn draw(&self) -> String {
        let bottom = TOP + float(self.panels.len()) * (PANEL + GAP) - GAP;
        let mut svg = svg_header(self, bottom + BOTTOM);
        text(&mut svg, LEFT, 30.0, "start", "title", self.title);
        legend(&mut svg, self.lines);
        let longest = self.lines.iter().map(|line| line.points.len()).max();
        // The time axis is never empty, because `Frame::x` divides by its length.
        let end = self.interval * float(longest.unwrap_or(0).max(1));
        for (number, panel) in self.panels.iter().enumerate() {
            let top = TOP + float(number) * (PANEL + GAP);
            let values = self.lines.iter().flat_map(|line| line.points);
            let max = values
                .filter_map(panel.value)
                .fold(panel.min_range, f64::max);
            let step = nice_step(max);
            let frame = Frame {
                top,
                interval: self.interval,
                end,
                step,
                max: (max / step).ceil() * step,
            };
            text(&mut svg, LEFT, top - 10.0, "start", "panel", panel.title);
            frame.axes(&mut svg, panel.unit);
            frame.marks(&mut svg, self.marks, number == 0);
            if number + 1 == self.panels.len() {
                let x = f64::midpoint(LEFT, WIDTH - RIGHT);
                let y = bottom + 40.0;
                let label = format!("{} since the start", self.time_unit);
                text(&mut svg, x, y, "middle", "unit", &label);
            }
            for (line, stroke) in self.lines.iter().zip(STROKES.iter().cycle()) {
                frame.line(&mut svg, line, panel.value, stroke);
            }
        }
        svg.push_str("</svg>\n");
        svg
    }
}

/// Opens the SVG, with its title, its description for screen readers, and its styles.
fn svg_header<P>(chart: &Chart<'_, P>, height: f64) -> String {
    let names: Vec<&str> = chart.lines.iter().map(|line| line.name).collect();
    let panels: Vec<&str> = chart.panels.iter().map(|panel| panel.title).collect();
    format!(
        r##"<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {height}" width="{WIDTH}" height="{height}" role="img" aria-labelledby="title description">
<title id="title">{}</title>
<desc id="description">Over {}, for {}: {}.</desc>
<style>
text {{ font: 13px sans-serif; fill: #222 }}
.title {{ font-size: 18px; font-weight: bold }}
.panel {{ font-weight: bold }}
.grid {{ stroke: #ddd }}
.axis {{ stroke: #555 }}
.line {{ fill: none; stroke-width: 1.8 }}
</style>
<rect width="100%" height="100%" fill="#fff"/>
"##,
        escaped(chart.title),
        chart.time_unit,
        escaped(&names.join(", ")),
        panels.join("; "),
    )
}

/// Draws a sample of each line and its name, in one row below the title.
fn legend<P>(svg: &mut String, lines: &[ChartLine<'_, P>]) {
    let mut x = LEFT;
    for (ChartLine { name, .. }, Stroke { colour, dashes }) in
        lines.iter().zip(STROKES.iter().cycle())
    {
        let end = x + 34.0;
        let _ = writeln!(
            svg,
            r#"<line x1="{x}" y1="48" x2="{end}" y2="48" class="line" stroke="{colour}" stroke-dasharray="{dashes}"/>"#
        );
        text(svg, end + 8.0, 52.0, "start", "name", name);
        // The width of the name is an estimate: 9 pixels for each character.
        x = end + 30.0 + 9.0 * float(name.chars().count());
    }
}

/// The position of a panel and the range of its axes.
struct Frame {
    top: f64,
    interval: f64,
    end: f64,
    step: f64,
    max: f64,
}

impl Frame {
    fn x(&self, time: f64) -> f64 {
        LEFT + (WIDTH - LEFT - RIGHT) * time / self.end
    }

    fn y(&self, value: f64) -> f64 {
        self.top + PANEL * (1.0 - value / self.max)
    }

    /// Draws the grid lines, both axes and their labels.
    fn axes(&self, svg: &mut String, unit: &str) {
        let right = WIDTH - RIGHT;
        let bottom = self.top + PANEL;
        for value in ticks(self.max, self.step) {
            let y = self.y(value);
            let _ = writeln!(
                svg,
                r#"<line x1="{LEFT}" y1="{y:.1}" x2="{right}" y2="{y:.1}" class="grid"/>"#
            );
            let value = format!("{value} {unit}");
            text(svg, LEFT - 8.0, y + 4.0, "end", "tick", &value);
        }
        let _ = writeln!(
            svg,
            r#"<path d="M{LEFT} {top}V{bottom}H{right}" class="axis" fill="none"/>"#,
            top = self.top
        );
        for time in ticks(self.end, nice_step(self.end)) {
            let x = self.x(time);
            let y = bottom + 18.0;
            text(svg, x, y, "middle", "tick", &time.to_string());
        }
    }

    fn marks(&self, svg: &mut String, marks: &[Mark<'_>], with_labels: bool) {
        for Mark { time, label } in marks {
            let x = self.x(*time);
            let top = self.top;
            let _ = writeln!(svg, r#"<path d="M{x:.1} {top}v{PANEL}" class="axis"/>"#);
            if with_labels {
                text(svg, x + 4.0, top + PANEL - 8.0, "start", "mark", label);
            }
        }
    }

    /// The line breaks where there is no value.
    fn line<P>(
        &self,
        svg: &mut String,
        ChartLine { name, points }: &ChartLine<'_, P>,
        value: fn(&P) -> Option<f64>,
        Stroke { colour, dashes }: &Stroke,
    ) {
        let mut path = String::new();
        let mut pen_is_up = true;
        for (number, point) in points.iter().enumerate() {
            let Some(value) = value(point) else {
                pen_is_up = true;
                continue;
            };
            let command = if pen_is_up { 'M' } else { 'L' };
            // A point shows the state at the end of its interval.
            let x = self.x(self.interval * float(number + 1));
            let y = self.y(value);
            let _ = write!(path, "{command}{x:.1} {y:.1}");
            pen_is_up = false;
        }
        let name = escaped(name);
        let _ = writeln!(
            svg,
            r#"<path d="{path}" class="line" stroke="{colour}" stroke-dasharray="{dashes}"><title>{name}</title></path>"#
        );
    }
}

fn text(svg: &mut String, x: f64, y: f64, anchor: &str, class: &str, text: &str) {
    let text = escaped(text);
    let _ = writeln!(
        svg,
        r#"<text x="{x:.1}" y="{y:.1}" text-anchor="{anchor}" class="{class}">{text}</text>"#
    );
}

fn escaped(text: &str) -> String {
    text.replace('&', "&amp;")
        .replace('<', "&lt;")
        .replace('>', "&gt;")
}

/// The smallest step of 1, 2 or 5 times a power of ten that reaches `max` in five steps.
fn nice_step(max: f64) -> f64 {
    let mut unit = 1.0;
    loop {
        for step in [unit, 2.0 * unit, 5.0 * unit] {
            if max <= 5.0 * step {
                return step;
            }
        }
        unit *= 10.0;
    }
}

fn ticks(max: f64, step: f64) -> impl Iterator<Item = f64> {
    (0..=5u8)
        .map(move |number| f64::from(number) * step)
        .take_while(move |tick| *tick <= max)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn steps_are_round() {
        assert_eq!(
            [3.0, 10.0, 100.0, 173.0].map(|max| nice_step(max).to_string()),
            ["1", "2", "20", "50"]
        );
        assert_eq!(ticks(100.0, 20.0).last(), Some(100.0));
    }
}
