//! Figures of several rounds as one text.

/// The median, with the least and the greatest; empty without figures.
pub fn spread(figures: impl IntoIterator<Item = f64>) -> String {
    let mut figures: Vec<f64> = figures.into_iter().collect();
    figures.sort_by(f64::total_cmp);
    let last = figures.len().saturating_sub(1);
    let [Some(least), Some(below), Some(above), Some(greatest)] =
        [0, last / 2, last.div_ceil(2), last].map(|at| figures.get(at))
    else {
        return String::new();
    };
    let median = below.midpoint(*above);
    let digits = usize::from(median < 100.0) + usize::from(median < 10.0);
    format!("{median:.digits$} ({least:.digits$} to {greatest:.digits$})")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_median_of_an_even_number_lies_between_two() {
        assert_eq!(spread([900.0, 100.0, 200.0]), "200 (100 to 900)");
        assert_eq!(spread([4.0, 1.0, 2.0, 3.0]), "2.50 (1.00 to 4.00)");
        assert_eq!(spread([]), "");
    }
}
