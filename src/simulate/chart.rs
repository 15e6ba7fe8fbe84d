//! Draws an SVG chart over time, with one panel per measurement and one line per heuristic.

use std::fmt::Write as _;

use super::Point;

/// A name for the legend, and one point per event.
pub(crate) type ChartLine<'a> = (&'a str, &'a [Point]);

const WIDTH: f64 = 960.0;
const LEFT: f64 = 90.0;
const RIGHT: f64 = 30.0;
const TOP: f64 = 84.0;
const PANEL: f64 = 170.0;
const GAP: f64 = 46.0;
const BOTTOM: f64 = 56.0;

/// The colour-blind-safe Okabe-Ito palette. Dash patterns distinguish the lines without colour.
const STROKES: [(&str, &str); 4] = [
    ("#0072b2", "none"),
    ("#d55e00", "8 4"),
    ("#009e73", "2 3"),
    ("#cc79a7", "10 3 2 3"),
];

struct Panel {
    title: &'static str,
    unit: &'static str,
    value: fn(&Point) -> Option<f64>,
    /// The y axis extends at least to this value.
    min_range: f64,
}

#[expect(clippy::cast_precision_loss, reason = "no trace has 2^53 changes")]
const PANELS: [Panel; 3] = [
    Panel {
        title: "Traffic that stays in its zone",
        unit: "%",
        value: |point| point.in_zone_share.map(|share| 100.0 * share),
        min_range: 100.0,
    },
    Panel {
        title: "Worst overload: the busiest endpoint above the average",
        unit: "%",
        value: |point| point.worst_overload.map(|overload| 100.0 * overload),
        min_range: 20.0,
    },
    Panel {
        title: "Hint changes on existing endpoints, since the start",
        unit: "hints",
        value: |point| Some(point.hint_changes as f64),
        min_range: 10.0,
    },
];

/// Draws a chart. Its title, axes and legend are text, so that a screen reader finds them.
#[must_use]
pub(crate) fn draw(title: &str, lines: &[ChartLine<'_>]) -> String {
    let height = TOP + f64_of(PANELS.len()) * (PANEL + GAP) - GAP + BOTTOM;
    let mut svg = svg_header(title, lines, height);
    text(&mut svg, (LEFT, 30.0), "start", "title", title);
    legend(&mut svg, lines);
    let events = lines.iter().map(|(_, points)| points.len()).max();
    let events = f64_of(events.unwrap_or(0).max(1));
    for (number, panel) in PANELS.iter().enumerate() {
        let top = TOP + f64_of(number) * (PANEL + GAP);
        let values = lines.iter().flat_map(|(_, points)| *points);
        let max = values
            .filter_map(panel.value)
            .fold(panel.min_range, f64::max);
        let frame = Frame {
            top,
            events,
            step: nice_step(max),
            max: (max / nice_step(max)).ceil() * nice_step(max),
        };
        text(&mut svg, (LEFT, top - 10.0), "start", "panel", panel.title);
        frame.axes(&mut svg, panel.unit, number + 1 == PANELS.len());
        for (line, stroke) in lines.iter().zip(STROKES.iter().cycle()) {
            frame.line(&mut svg, *line, panel.value, *stroke);
        }
    }
    svg.push_str("</svg>\n");
    svg
}

fn svg_header(title: &str, lines: &[ChartLine<'_>], height: f64) -> String {
    let names: Vec<&str> = lines.iter().map(|(name, _)| *name).collect();
    let panels: Vec<&str> = PANELS.iter().map(|panel| panel.title).collect();
    format!(
        r##"<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {height}" width="{WIDTH}" height="{height}" role="img" aria-labelledby="title description">
<title id="title">{}</title>
<desc id="description">Over events, for {}: {}.</desc>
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
        escaped(title),
        escaped(&names.join(", ")),
        panels.join("; "),
    )
}

fn legend(svg: &mut String, lines: &[ChartLine<'_>]) {
    let mut x = LEFT;
    for ((name, _), (colour, dashes)) in lines.iter().zip(STROKES.iter().cycle()) {
        let end = x + 34.0;
        let _ = writeln!(
            svg,
            r#"<line x1="{x}" y1="48" x2="{end}" y2="48" class="line" stroke="{colour}" stroke-dasharray="{dashes}"/>"#
        );
        text(svg, (end + 8.0, 52.0), "start", "name", name);
        x = end + 30.0 + 9.0 * f64_of(name.chars().count());
    }
}

/// The position of a panel and the range of its axes.
struct Frame {
    top: f64,
    events: f64,
    step: f64,
    max: f64,
}

impl Frame {
    fn x(&self, event: f64) -> f64 {
        LEFT + (WIDTH - LEFT - RIGHT) * event / self.events
    }

    fn y(&self, value: f64) -> f64 {
        self.top + PANEL * (1.0 - value / self.max)
    }

    fn axes(&self, svg: &mut String, unit: &str, is_last: bool) {
        let (right, bottom) = (WIDTH - RIGHT, self.top + PANEL);
        for value in ticks(self.max, self.step) {
            let y = self.y(value);
            let _ = writeln!(
                svg,
                r#"<line x1="{LEFT}" y1="{y:.1}" x2="{right}" y2="{y:.1}" class="grid"/>"#
            );
            let value = format!("{value} {unit}");
            text(svg, (LEFT - 8.0, y + 4.0), "end", "tick", &value);
        }
        let _ = writeln!(
            svg,
            r#"<path d="M{LEFT} {top}V{bottom}H{right}" class="axis" fill="none"/>"#,
            top = self.top
        );
        for event in ticks(self.events, nice_step(self.events)) {
            let position = (self.x(event), bottom + 18.0);
            text(svg, position, "middle", "tick", &event.to_string());
        }
        if is_last {
            let position = (f64::midpoint(LEFT, right), bottom + 40.0);
            text(svg, position, "middle", "unit", "events since the start");
        }
    }

    /// The line breaks where there is no value.
    fn line(
        &self,
        svg: &mut String,
        (name, points): ChartLine<'_>,
        value: fn(&Point) -> Option<f64>,
        (colour, dashes): (&str, &str),
    ) {
        let mut path = String::new();
        let mut pen_is_up = true;
        for (number, point) in points.iter().enumerate() {
            let Some(value) = value(point) else {
                pen_is_up = true;
                continue;
            };
            let command = if pen_is_up { 'M' } else { 'L' };
            let (x, y) = (self.x(f64_of(number + 1)), self.y(value));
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

fn text(svg: &mut String, (x, y): (f64, f64), anchor: &str, class: &str, text: &str) {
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

#[expect(clippy::cast_precision_loss, reason = "no trace has 2^53 events")]
fn f64_of(count: usize) -> f64 {
    count as f64
}

#[cfg(test)]
mod tests {
    use super::*;

    fn points(shares: &[Option<f64>]) -> Vec<Point> {
        let point = |&in_zone_share| Point {
            in_zone_share,
            worst_overload: Some(0.1),
            hint_changes: 3,
        };
        shares.iter().map(point).collect()
    }

    #[test]
    fn steps_are_round() {
        assert_eq!(
            [3.0, 10.0, 100.0, 173.0].map(|max| nice_step(max).to_string()),
            ["1", "2", "20", "50"]
        );
        assert_eq!(ticks(100.0, 20.0).last(), Some(100.0));
    }

    #[test]
    fn a_chart_has_text_labels() {
        let svg = draw(
            "2 events of <x>",
            &[("Auto", &points(&[Some(0.5), Some(0.7)]))],
        );
        for words in [
            "<title id=\"title\">2 events of &lt;x&gt;</title>",
            "for Auto: Traffic that stays in its zone; Worst overload",
            "class=\"name\">Auto</text>",
            "class=\"tick\">80 %</text>",
            "class=\"tick\">10 hints</text>",
            "events since the start",
        ] {
            assert!(svg.contains(words), "{words}");
        }
        assert_eq!(svg.matches("class=\"line\" stroke=").count(), 4);
    }

    #[test]
    fn a_line_breaks_at_a_missing_value() {
        let svg = draw("x", &[("Auto", &points(&[Some(0.5), None, Some(0.5)]))]);
        let path = svg
            .lines()
            .find(|l| l.starts_with("<path d=\"M") && l.contains("class=\"line\""));
        assert_eq!(path.unwrap().matches('M').count(), 2);
    }
}
