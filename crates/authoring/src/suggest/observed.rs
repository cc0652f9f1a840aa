//! What the calls of a tool have in common: hosts, directories, ranges and short words. Never free text, because a policy outlives the erasure of a
//! call.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::Path;

use assent_kernel::value::{Object, Value};

/// Most different hosts, directories or words of one argument; with more it is not bounded.
const DISTINCT_MAX: usize = 1_024;
/// Words in the name of a tool or an argument whose paths may be directories.
const DIRECTORY_WORDS: &str = "dir dirs directory directories folder folders tree list ls search find glob grep cwd root repo repository \
                               project workspace";
/// Words in the name of an argument that grows as work goes on.
const COUNTER_WORDS: &str = "step page offset cursor index line id seq sequence thought thoughts turn iteration attempt revision version \
                             timestamp";
/// How many increments in a row show that a number counts up, and by what factor its bound then exceeds it.
const COUNTING_STEPS: u64 = 2;
const COUNTING_FACTOR: f64 = 100.0;
/// Most words that a rule names, and how often each has to have come on average: then they are the choices that there are.
const WORDS_MAX: usize = 8;
const TIMES_EACH: u64 = 5;
/// Longest word, and most digits in it: longer ones may be names or numbers of somebody.
const WORD_CHARS_MAX: usize = 16;
const WORD_DIGITS_MAX: usize = 2;
/// Calls of each tool that are kept to try the result on.
const KEPT_MAX: usize = 200;

/// The calls of one tool.
#[derive(Debug, Default)]
pub struct ToolCalls {
    /// How many there were, by subject.
    pub subjects: BTreeMap<String, u64>,
    /// How many of them have arguments that could be read.
    pub read: u64,
    /// Their arguments, by name.
    pub arguments: BTreeMap<String, Argument>,
    /// The latest of them.
    pub latest: VecDeque<(String, Object)>,
    /// Whether the local file system may be asked if a path is a directory.
    pub probes_files: bool,
}

/// The values of one argument.
#[derive(Debug, Default)]
pub struct Argument {
    /// In how many calls it was.
    pub calls: u64,
    /// Which JSON types they had.
    pub types: BTreeSet<&'static str>,
    hosts: Distinct,
    directories: Distinct,
    words: Distinct,
    least: f64,
    most: f64,
    last: f64,
    /// How often in a row the number has grown by one; it is not reset once it has reached [`COUNTING_STEPS`].
    steps: u64,
    /// Whether its name is that of a counter.
    is_counter: bool,
    probes_files: bool,
}

/// What all values of an argument have in common.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Bound {
    /// Hosts of URLs.
    Hosts(Vec<String>),
    /// Directories of paths.
    Directories(Vec<String>),
    /// A few words.
    Words(Vec<String>),
    /// Numbers from here to there.
    Range(i64, i64),
}

/// Different texts. `None` from the first value on that has none, or when there are too many.
#[derive(Debug)]
struct Distinct(Option<BTreeSet<String>>);

impl Default for Distinct {
    fn default() -> Distinct {
        Distinct(Some(BTreeSet::new()))
    }
}

impl Distinct {
    fn take(&mut self, text: Option<String>) {
        let Some(known) = &mut self.0 else { return };
        match text {
            Some(text) if known.len() < DISTINCT_MAX || known.contains(&text) => {
                known.insert(text);
            }
            _ => self.0 = None,
        }
    }

    /// Adds a directory, unless a known one contains it.
    fn take_directory(&mut self, directory: Option<&str>) {
        if let (Some(known), Some(directory)) = (&mut self.0, directory) {
            if Path::new(directory).ancestors().filter_map(Path::to_str).any(|outer| known.contains(outer)) {
                return;
            }
            known.retain(|inner| !Path::new(inner).starts_with(directory));
        }
        self.take(directory.map(str::to_owned));
    }

    fn all(&self) -> Option<Vec<String>> {
        self.0.as_ref().filter(|known| !known.is_empty()).map(|known| known.iter().cloned().collect())
    }
}

impl ToolCalls {
    /// Counts a call.
    pub fn count(&mut self, subject: &str) {
        *self.subjects.entry(subject.to_owned()).or_default() += 1;
    }

    /// Takes in the arguments of a call that was counted.
    pub fn read(&mut self, tool: &str, subject: String, args: Object) {
        self.read += 1;
        for (name, value) in args.iter() {
            let argument = self.arguments.entry(name.to_owned()).or_default();
            argument.is_counter = has_word(name, COUNTER_WORDS);
            argument.probes_files = self.probes_files;
            argument.take(value, has_word(tool, DIRECTORY_WORDS) || has_word(name, DIRECTORY_WORDS));
        }
        if self.latest.len() == KEPT_MAX {
            self.latest.pop_front();
        }
        self.latest.push_back((subject, args));
    }

    /// How many calls there were.
    pub fn calls(&self) -> u64 {
        self.subjects.values().sum()
    }
}

impl Argument {
    fn take(&mut self, value: &Value, may_be_directory: bool) {
        self.types.insert(type_of(value));
        let items = match value {
            Value::Null => &[],
            Value::Array(items) => items.as_slice(),
            _ => std::slice::from_ref(value),
        };
        for text in items.iter().map(Value::as_str) {
            self.hosts.take(text.and_then(host_of));
            self.directories
                .take_directory(text.and_then(|text| directory_of(text, may_be_directory, self.probes_files)));
            self.words.take(text.and_then(word_of));
        }
        if let Value::Number(number) = value {
            self.take_number(number.text().parse().unwrap_or(f64::INFINITY));
        }
        self.calls += 1;
    }

    fn take_number(&mut self, number: f64) {
        (self.least, self.most) =
            (self.least.min(number), if self.calls == 0 { number } else { self.most.max(number) });
        let is_next = self.calls > 0 && (number - self.last - 1.0).abs() < f64::EPSILON;
        self.steps = if is_next || self.steps >= COUNTING_STEPS { self.steps + 1 } else { 0 };
        self.last = number;
    }

    /// Whether every value has one of these types.
    pub fn is_only(&self, types: &[&str]) -> bool {
        self.types.iter().all(|of| types.contains(of))
    }

    /// What all values have in common, or all elements of lists. The error says why there is no bound.
    pub fn bound(&self, only_reads: bool) -> Result<Bound, &'static str> {
        if self.is_only(&["integer", "number"]) {
            return match (self.is_counter, only_reads) {
                (true, _) => Err("a counter"),
                (_, true) => Err("a number of a tool that only reads"),
                _ => {
                    let factor = if self.steps >= COUNTING_STEPS { COUNTING_FACTOR } else { 1.0 };
                    range(self.least, self.most * factor).ok_or("too large a number")
                }
            };
        }
        let hosts = self.hosts.all().map(Bound::Hosts);
        let directories = || self.directories.all().map(Bound::Directories);
        let words = || {
            let words = self.words.all().filter(|words| words.len() <= WORDS_MAX)?;
            let often = self.calls >= TIMES_EACH * u64::try_from(words.len()).unwrap_or(u64::MAX);
            often.then_some(Bound::Words(words))
        };
        hosts.or_else(directories).or_else(words).ok_or("no common hosts, directories or words")
    }
}

/// Whether a name such as `list_dir` or `listDir` has one of these words.
fn has_word(name: &str, words: &str) -> bool {
    let mut spaced = String::new();
    for (c, before) in name.chars().zip(std::iter::once(' ').chain(name.chars())) {
        if c.is_uppercase() && before.is_lowercase() {
            spaced.push(' ');
        }
        spaced.push(if c.is_alphanumeric() { c.to_ascii_lowercase() } else { ' ' });
    }
    spaced.split_whitespace().any(|word| words.split_whitespace().any(|known| known == word))
}

/// The type as JSON Schema names it.
fn type_of(value: &Value) -> &'static str {
    match value {
        Value::Null => "null",
        Value::Bool(_) => "boolean",
        Value::Number(number) if number.is_integer() => "integer",
        Value::Number(_) => "number",
        Value::String(_) => "string",
        Value::Array(_) => "array",
        Value::Object(_) => "object",
    }
}

/// The host of a plain URL.
fn host_of(text: &str) -> Option<String> {
    let rest = text.strip_prefix("https://").or_else(|| text.strip_prefix("http://"))?;
    let place = rest.split(['/', '?', '#']).next().unwrap_or_default();
    let host = place.rsplit_once(':').map_or(place, |(host, _)| host);
    let plain = |c: char| c.is_ascii_alphanumeric() || c == '.' || c == '-';
    (!host.is_empty() && host.chars().all(plain)).then(|| host.to_ascii_lowercase())
}

/// The directory that a plain absolute path stands for: a file's parent, and otherwise the path itself, so that no directory is widened.
fn directory_of(text: &str, may_be_directory: bool, probes_files: bool) -> Option<&str> {
    let odd = |c: char| c.is_control() || c == '\\' || c == '%';
    let path = text.trim_end_matches('/');
    if text.contains(odd) || path.strip_prefix('/')?.split('/').any(|step| ["", ".", ".."].contains(&step)) {
        return None;
    }
    let extension = Path::new(path).extension().and_then(|extension| extension.to_str()).unwrap_or_default();
    let has_extension =
        extension.len() <= 5 && extension != "d" && extension.starts_with(|c: char| c.is_ascii_alphabetic());
    let is_file = !may_be_directory && path == text && has_extension && !(probes_files && Path::new(path).is_dir());
    let parent = path.rsplit_once('/').map(|(parent, _)| parent).filter(|parent| !parent.is_empty());
    if is_file { parent } else { Some(path) }
}

fn word_of(text: &str) -> Option<String> {
    let plain = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_' || c == '.';
    let digits = text.chars().filter(char::is_ascii_digit).count();
    let is_word = text.len() <= WORD_CHARS_MAX && digits <= WORD_DIGITS_MAX && text.chars().all(plain);
    (is_word && !text.is_empty()).then(|| text.to_owned())
}

/// A range that does not give the exact numbers away, nor deny the next one that is a little larger.
fn range(least: f64, most: f64) -> Option<Bound> {
    let fits = |number: f64| number.abs() < 1e15;
    if !fits(least) || !fits(most) {
        return None;
    }
    let round = |number: f64, to: fn(f64) -> f64| {
        let unit = 10f64.powf(number.abs().max(1.0).log10().floor());
        to(number / unit) * unit
    };
    let from = if least >= 0.0 { 0.0 } else { round(least, f64::floor) };
    #[expect(clippy::cast_possible_truncation, reason = "both are whole and far below 2^53")]
    let whole = |number: f64| number.round() as i64;
    let to = if most > 0.0 { round(most.floor() + 1.0, f64::ceil).max(10.0) } else { 0.0 };
    Some(Bound::Range(whole(from), whole(to)))
}

#[cfg(test)]
mod tests {
    use assent_kernel::value::parse_object;

    use super::*;

    fn bound(values: &[&str]) -> Option<Bound> {
        let mut argument = Argument::default();
        for value in values {
            let object = parse_object(format!("{{\"a\":{value}}}").as_bytes()).unwrap();
            argument.take(object.get("a").unwrap(), false);
        }
        argument.bound(false).ok()
    }

    fn texts(all: &[&str]) -> Vec<String> {
        all.iter().map(|&text| text.to_owned()).collect()
    }

    #[test]
    fn values_are_bounded_by_what_they_have_in_common() {
        let hosts = bound(&[r#""https://API.example.com/a?b""#, r#""http://example.org:8080""#]);
        assert_eq!(hosts, Some(Bound::Hosts(texts(&["api.example.com", "example.org"]))));
        let folders = bound(&[r#""/srv/a/x.txt""#, r#""/srv/a/b/y.txt""#, r#""/var/log/""#]);
        assert_eq!(folders, Some(Bound::Directories(texts(&["/srv/a", "/var/log"]))));
        assert_eq!(bound(&["12", "734.5"]), Some(Bound::Range(0, 800)));
        assert_eq!(bound(&["-12", "0"]), Some(Bound::Range(-20, 0)));
        assert_eq!(bound(&["\"eur\""; 5]), Some(Bound::Words(texts(&["eur"]))));
    }

    #[test]
    fn what_could_be_about_somebody_is_not_written_down() {
        for values in [
            vec!["\"eur\"", "\"usd\""],
            vec!["\"ann@example.com\""; 9],
            vec!["\"DE021001001093\""; 9],
            vec!["\"Dear Ann\""; 9],
            vec!["\"/a.txt\""],
            vec!["\"/srv/../etc/passwd\""],
            vec!["\"https://user@example.com\""],
            vec!["1", "\"1\""],
            vec!["true"],
            vec!["1e300"],
            vec!["null"],
        ] {
            assert_eq!(bound(&values), None, "{values:?}");
        }
    }

    fn bound_of(tool: &str, name: &str, values: &[&str]) -> Result<Bound, &'static str> {
        let mut calls = ToolCalls::default();
        for value in values {
            calls.read(tool, String::new(), parse_object(format!("{{\"{name}\":{value}}}").as_bytes()).unwrap());
        }
        calls.arguments[name].bound(tool.starts_with("read"))
    }

    #[test]
    fn a_directory_is_never_widened() {
        for (tool, name, path) in [
            ("open", "path", "/home/ann/project"),
            ("open", "path", "/home/ann/.config"),
            ("open", "path", "/home/ann/app-1.2"),
            ("listDirectory", "path", "/home/ann/next.js"),
            ("status", "repo_path", "/home/ann/next.js"),
        ] {
            assert_eq!(bound_of(tool, name, &[&format!("{path:?}")]), Ok(Bound::Directories(texts(&[path]))));
        }
        let paths: Vec<String> = (10..40).map(|n| format!("\"/home/ann/{n}/a.txt\"")).collect();
        let directories = (10..40).map(|n| format!("/home/ann/{n}")).collect();
        assert_eq!(bound(&paths.iter().map(String::as_str).collect::<Vec<_>>()), Some(Bound::Directories(directories)));
    }

    #[test]
    fn counters_get_room() {
        assert_eq!(bound_of("think", "thoughtNumber", &["1", "2", "3"]), Err("a counter"));
        assert!(bound_of("read", "head", &["5"]).is_err());
        assert_eq!(bound_of("think", "n", &["1", "2", "3", "1"]), Ok(Bound::Range(0, 400)));
        assert_eq!(bound_of("pay", "amount", &["100", "3"]), Ok(Bound::Range(0, 200)));
    }
}
