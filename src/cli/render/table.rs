//! Lays out every table of the terminal.

use std::io::{self, Write};

use anstyle::Style;
use zonewise_hints::words::{in_percent, printable};

use super::{CYAN, DIM, INDENT, PLAIN, length, wrap};

/// A width that every table fits.
pub(in crate::cli) const UNLIMITED: usize = usize::MAX;

const MIN_SHORTENED: usize = 8;
const MIN_WRAPPED: usize = 18;
const MIN_BAR: usize = 4;
const MAX_BAR: usize = 16;

/// What a column does if the table is too wide.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::cli) enum Overflow {
    /// It keeps its width.
    Keep,
    /// A long cell gets a line of its own, so that users can copy it. Only for the first column.
    OwnLine,
    /// A long cell loses its middle, because zone names differ at the start or the end. Only for the first column.
    Shorten,
    /// A long cell wraps. Only for the last column.
    Wrap,
}

#[derive(Clone)]
pub(in crate::cli) enum Cell {
    Text(Style, String),
    /// A fraction from 0 to 1. Bars get the width that is left, and are left out if that is too little.
    Bar(f64),
}

impl Cell {
    pub(in crate::cli) fn styled(style: Style, text: impl AsRef<str>) -> Self {
        Self::Text(style, printable(text.as_ref()))
    }
}

impl<S: AsRef<str>> From<S> for Cell {
    fn from(text: S) -> Self {
        Self::styled(PLAIN, text)
    }
}

pub(in crate::cli) struct Column {
    heading: String,
    cells: Vec<Cell>,
    is_right_aligned: bool,
    /// The width of the heading or of the widest text, unless [`Self::at_least`] asks for more.
    width: usize,
    /// The spaces before the column, unless it is the first.
    gap: usize,
    overflow: Overflow,
}

impl Column {
    pub(in crate::cli) fn left(heading: &str) -> Self {
        Self {
            heading: heading.to_owned(),
            cells: Vec::new(),
            is_right_aligned: false,
            width: length(heading),
            gap: 2,
            overflow: Overflow::Keep,
        }
    }

    pub(in crate::cli) fn right(heading: &str) -> Self {
        Self {
            is_right_aligned: true,
            ..Self::left(heading)
        }
    }

    /// The first column of a table of zones or regions.
    pub(in crate::cli) fn names(heading: &str) -> Self {
        Self::left(heading).overflow(Overflow::Shorten)
    }

    /// Lets several tables line up.
    pub(in crate::cli) fn at_least(self, width: usize) -> Self {
        let width = self.width.max(width);
        Self { width, ..self }
    }

    pub(in crate::cli) fn gap(self, gap: usize) -> Self {
        Self { gap, ..self }
    }

    pub(in crate::cli) fn overflow(self, overflow: Overflow) -> Self {
        Self { overflow, ..self }
    }

    fn narrowest(&self) -> usize {
        match self.overflow {
            Overflow::OwnLine => length(&self.heading),
            Overflow::Shorten => self.width.min(MIN_SHORTENED),
            Overflow::Keep | Overflow::Wrap => self.width,
        }
    }
}

/// One line for each of `rows`, below a line of headings unless all of them are empty.
pub(in crate::cli) struct Table<'a, T> {
    rows: &'a [T],
    columns: Vec<Column>,
    indent: &'static str,
    heading_style: Style,
}

impl<'a, T> Table<'a, T> {
    pub(in crate::cli) fn of(rows: &'a [T]) -> Self {
        Self {
            rows,
            columns: Vec::new(),
            indent: "",
            heading_style: DIM,
        }
    }

    pub(in crate::cli) fn indented(self) -> Self {
        Self {
            indent: INDENT,
            ..self
        }
    }

    pub(in crate::cli) fn heading_style(self, heading_style: Style) -> Self {
        Self {
            heading_style,
            ..self
        }
    }

    pub(in crate::cli) fn with<C: Into<Cell>>(
        mut self,
        mut column: Column,
        cell: impl Fn(&'a T) -> C,
    ) -> Self {
        column.cells = self.rows.iter().map(|row| cell(row).into()).collect();
        for cell in &column.cells {
            if let Cell::Text(_, text) = cell {
                column.width = column.width.max(length(text));
            }
        }
        self.columns.push(column);
        self
    }

    pub(super) fn has(&self, heading: &str) -> bool {
        self.columns.iter().any(|column| column.heading == heading)
    }

    pub(super) fn remove(&mut self, heading: &str) {
        self.columns.retain(|column| column.heading != heading);
    }

    /// Whether the first column keeps its width.
    pub(super) fn fits(&self, width: usize) -> bool {
        self.fits_wrapping_at(MIN_WRAPPED, width)
    }

    /// Whether the table also fits if the column that wraps may not be narrower than `wrapped`.
    pub(super) fn fits_wrapping_at(&self, wrapped: usize, width: usize) -> bool {
        self.total(&self.widths(wrapped)) <= width
    }

    pub(in crate::cli) fn print(&self, out: &mut impl Write, width: usize) -> io::Result<()> {
        self.print_with(out, width, |_, _| Ok(()))
    }

    /// `below` prints what belongs under a row.
    pub(in crate::cli) fn print_with<W: Write>(
        &self,
        out: &mut W,
        width: usize,
        below: impl Fn(&mut W, &T) -> io::Result<()>,
    ) -> io::Result<()> {
        let columns = || self.columns.iter();
        let widths = self.fitted(width);
        if columns().any(|column| !column.heading.is_empty()) {
            let headings =
                columns().map(|column| Cell::styled(self.heading_style, &column.heading));
            self.line(out, headings.collect::<Vec<_>>().iter(), &widths)?;
        }
        for (index, row) in self.rows.iter().enumerate() {
            self.line(out, columns().map(|column| &column.cells[index]), &widths)?;
            below(out, row)?;
        }
        Ok(())
    }

    /// The width of each column, if the one that wraps gets at most `wrapped`. Bars have no width yet.
    fn widths(&self, wrapped: usize) -> Vec<usize> {
        let width = |column: &Column| match column.overflow {
            Overflow::Wrap => column.width.min(wrapped),
            _ => column.width,
        };
        self.columns.iter().map(width).collect()
    }

    /// The length of a line with these `widths`. A column without width has no gap either.
    fn total(&self, widths: &[usize]) -> usize {
        let others = self.columns.iter().zip(widths).skip(1);
        let others = others.filter(|(_, width)| **width > 0);
        let others: usize = others.map(|(column, width)| column.gap + width).sum();
        self.indent.len() + widths[0] + others
    }

    /// Narrows the bars and the column that wraps, and then the first column, until the table fits.
    fn fitted(&self, limit: usize) -> Vec<usize> {
        // Start with the narrowest layout. If even that is too wide, the first column gives up the excess.
        let mut widths = self.widths(MIN_WRAPPED);
        let excess = self.total(&widths).saturating_sub(limit);
        let narrowest = self.columns[0].narrowest();
        widths[0] = widths[0].saturating_sub(excess).max(narrowest);

        // The space that is left goes to the column that wraps, or to the bars.
        let free = limit.saturating_sub(self.total(&widths));
        for (column, width) in self.columns.iter().zip(&mut widths) {
            if column.overflow == Overflow::Wrap {
                *width = column.width.min(*width + free);
            } else if let [Cell::Bar(_), ..] = column.cells[..] {
                let room = free.saturating_sub(column.gap).min(MAX_BAR);
                *width = if room < MIN_BAR { 0 } else { room };
            }
        }
        widths
    }

    /// Spaces are written only before a text, so that no line ends with one.
    fn line<'c>(
        &self,
        out: &mut impl Write,
        cells: impl Iterator<Item = &'c Cell>,
        widths: &[usize],
    ) -> io::Result<()> {
        let mut cursor = 0;
        for (index, (column, cell)) in self.columns.iter().zip(cells).enumerate() {
            let width = widths[index];
            // A column has no width if it is empty, or if its bars do not fit.
            if width == 0 {
                continue;
            }
            let end = self.total(&widths[..=index]);
            let (style, lines) = match cell {
                Cell::Bar(fraction) => (CYAN, vec![bar(*fraction, width)]),
                Cell::Text(_, text) if text.is_empty() => continue,
                Cell::Text(style, text) => (*style, fit(text, width, column.overflow)),
            };
            for (number, text) in lines.iter().enumerate() {
                let start = if column.is_right_aligned {
                    end - length(text)
                } else {
                    end - width
                };
                if number > 0 {
                    writeln!(out)?;
                    cursor = 0;
                }
                write!(out, "{}{style}{text}{style:#}", " ".repeat(start - cursor))?;
                cursor = start + length(text);
            }
            // A name that is too long keeps this line, and the other cells follow on the next.
            if cursor > end && column.overflow == Overflow::OwnLine {
                writeln!(out)?;
                cursor = 0;
            }
        }
        writeln!(out)
    }
}

/// The lines of a cell.
fn fit(text: &str, width: usize, overflow: Overflow) -> Vec<String> {
    match overflow {
        Overflow::Shorten if length(text) > width => {
            // The end gets half of the width. The beginning gets the rest, less one place for the ellipsis.
            let letters: Vec<char> = text.chars().collect();
            let end = &letters[letters.len() - width / 2..];
            let beginning = letters[..width - 1 - end.len()].iter();
            vec![beginning.chain(&['…']).chain(end).collect()]
        }
        Overflow::Wrap if length(text) > width => wrap(text, width),
        _ => vec![text.to_owned()],
    }
}

fn bar(fraction: f64, width: usize) -> String {
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        clippy::cast_precision_loss
    )]
    let full = (in_percent(fraction.clamp(0.0, 1.0)) * width as f64 / 100.0).round() as usize;
    format!("{}{}", "█".repeat(full), "·".repeat(width - full))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines<T>(table: &Table<'_, T>, width: usize) -> Vec<String> {
        let mut out = Vec::new();
        table.print(&mut out, width).unwrap();
        let text = String::from_utf8(out).unwrap();
        let text = anstream::adapter::strip_str(&text).to_string();
        text.lines().map(str::to_owned).collect()
    }

    #[test]
    fn cells_line_up_and_no_line_ends_with_a_space() {
        let table = Table::of(&[["a", "1", "x\n"], ["long", "100", ""]])
            .with(Column::left(""), |row| row[0])
            .with(Column::right("n").at_least(4).gap(1), |row| row[1])
            .with(Column::left("note"), |row| row[2]);
        let expected = ["        n  note", r"a       1  x\n", "long  100"];
        assert_eq!(lines(&table, UNLIMITED), expected);
    }

    #[test]
    fn bars_shrink_and_vanish_before_a_name_loses_its_middle() {
        let table = Table::of(&["us-east-1-wl1-nyc-wlz-1"])
            .with(Column::names(""), |name| *name)
            .with(Column::left(""), |_| Cell::Bar(0.5))
            .with(Column::left(""), |_| "50%");
        for (width, expected) in [
            (80, "us-east-1-wl1-nyc-wlz-1  ████████········  50%"),
            (34, "us-east-1-wl1-nyc-wlz-1  ██··  50%"),
            (33, "us-east-1-wl1-nyc-wlz-1  50%"),
            (24, "us-east-1…nyc-wlz-1  50%"),
            (0, "us-…lz-1  50%"),
        ] {
            assert_eq!(lines(&table, width), [expected]);
        }
    }

    #[test]
    fn the_last_column_wraps_before_a_name_gets_its_own_line() {
        let table = Table::of(&["shop/checkout"])
            .with(Column::left("NAME").overflow(Overflow::OwnLine), |it| *it)
            .with(
                Column::left("WHY").overflow(Overflow::Wrap),
                |_| "needs two more ready pods",
            );
        assert!(table.fits(33) && !table.fits(32));
        let wrapped = ["shop/checkout  needs two more", "               ready pods"];
        assert_eq!(lines(&table, 33)[1..], wrapped);
        let apart = ["shop/checkout", "      needs two more", "      ready pods"];
        assert_eq!(lines(&table, 24)[1..], apart);
    }
}
