//! The pages mark the same invisible characters as the other programs.

#[test]
fn the_pages_table_equals_that_of_the_reader() {
    let source = include_str!("../../web/lib/invisible.js");
    let table = source.split_once("const TABLE = `").unwrap().1.split_once('`').unwrap().0;
    let code = |text| char::from_u32(u32::from_str_radix(text, 16).unwrap()).unwrap();
    let ranges = table.split_whitespace().map(|range| range.split_once('-').unwrap_or((range, range)));
    let listed = ranges.flat_map(|(first, last)| code(first)..=code(last));
    let hidden = ('\0'..=char::MAX).filter(|c| assent_calls::is_hidden(*c));
    assert!(listed.eq(hidden), "TABLE in console/web/lib/invisible.js differs from `is_hidden`");
}
