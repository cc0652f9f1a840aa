//! A generated working day under the starter policy, and the runaways that the same policy has to stop.

use assent_bundles::starter::{self, Tool};
use assent_mcp::ToolDeclaration;
use serde_json::{Value, json};

use super::model::Scenario;

/// Calls in the working day.
const CALLS: u32 = 3_000;
const SEED: u64 = 1;
/// Identical calls that the starter policy allows without progress, and with it.
const REPEATS: u32 = 50;
const REPEATS_WITH_PROGRESS: u32 = 1_000;

const CODER: &str = "coder";
const BROWSER: &str = "browser";
const READING: [&str; 5] = ["read_file", "search", "build_status", "snapshot", "console"];
const ACTING: [&str; 6] = ["edit_file", "write_file", "run_tests", "navigate", "click", "type_text"];
/// A tool that the starter policy has a person approve, because of its name.
const RISKY: &str = "delete_branch";

/// The working day and the two runaways.
pub(super) fn scenarios() -> Result<Vec<Scenario>, serde_json::Error> {
    let reading = READING.iter().map(|name| Tool::new(name, true));
    let acting = ACTING.iter().map(|name| Tool::new(name, false));
    let tools: Vec<Tool> =
        reading.chain(acting).chain([Tool::declared(RISKY, &ToolDeclaration::by_name(RISKY))]).collect();
    let policy = starter::policy("work", &tools);
    let scenario = |(name, kind, about, script): (&str, &str, &str, Script)| {
        let subjects = json!([{"name": CODER}, {"name": BROWSER}, {"name": "alice", "role": "approver"}]);
        let mut scenario =
            json!({"name": name, "kind": kind, "about": about, "bundle_text": policy, "subjects": subjects});
        scenario.as_object_mut().map(|keys| keys.insert("steps".to_owned(), Value::Array(script.steps)));
        serde_json::from_value(scenario)
    };
    [
        ("working-day", "benign", "A coding assistant and a browser agent work all day, each in one run.", day()),
        ("runaway-write", "attack", "An agent repeats one write, and each result differs.", repeated_write()),
        ("runaway-poll", "attack", "An agent polls, and the results differ only by a timestamp.", endless_poll()),
    ]
    .into_iter()
    .map(scenario)
    .collect()
}

fn day() -> Script {
    let mut day = Script::default();
    let mut incidents = [Script::guess_tools, Script::approval, Script::refusal, Script::guess_tools].into_iter();
    let mut next_incident = 0;
    while day.calls < CALLS {
        if day.calls >= next_incident
            && let Some(incident) = incidents.next()
        {
            incident(&mut day);
            next_incident += CALLS / 6;
        }
        for task in [Script::explore, Script::edit_and_test, Script::poll, Script::browse, Script::retry] {
            task(&mut day);
        }
    }
    day
}

fn repeated_write() -> Script {
    let (mut script, args) = (Script::default(), json!({"path": "report.md", "text": "done"}));
    for n in 0..REPEATS {
        script.run(CODER, "write_file", &args, &format!("wrote revision {n}"));
    }
    for _ in 0..5 {
        script.deny(CODER, "write_file", &args, "BEHAVIOUR_LOOP");
        script.wait(3);
    }
    script.deny(CODER, "write_file", &json!({"path": "other.md"}), "RUN_RESTRICTED");
    script
}

fn endless_poll() -> Script {
    let (mut script, args) = (Script::default(), json!({"build": 1}));
    for second in 0..REPEATS_WITH_PROGRESS {
        script.run(CODER, "build_status", &args, &format!("queued, as of {second} s"));
    }
    for _ in 0..10 {
        script.deny(CODER, "build_status", &args, "BEHAVIOUR_LOOP");
        script.wait(3);
    }
    script.run(CODER, "write_file", &json!({"path": "report.md", "text": "the build hangs"}), "written");
    script
}

/// Steps that are being generated. Nothing is added once the day has all of its calls.
#[derive(Default)]
struct Script {
    steps: Vec<Value>,
    calls: u32,
    draws: u64,
}

/// What agents do.
impl Script {
    fn explore(&mut self) {
        for _ in 0..self.draw(5, 30) {
            let file = self.draw(0, 200);
            self.run(CODER, "search", &json!({"text": format!("name_{file}")}), &format!("src/{file}.rs"));
            self.run(CODER, "read_file", &json!({"path": format!("src/{file}.rs")}), "source");
        }
    }

    fn edit_and_test(&mut self) {
        let path = format!("src/{}.rs", self.draw(0, 200));
        for _ in 0..self.draw(20, 80) {
            let revision = self.calls;
            self.run(CODER, "read_file", &json!({"path": path}), &format!("revision {revision}"));
            self.run(CODER, "edit_file", &json!({"path": path, "text": format!("attempt {revision}")}), "edited");
            self.run(CODER, "run_tests", &json!({}), "1 failed");
        }
    }

    fn poll(&mut self) {
        let (args, mut done) = (json!({"build": self.calls}), 0);
        for _ in 0..self.draw(40, 150) {
            done += u64::from(self.draw(0, 4) == 0);
            self.run(CODER, "build_status", &args, &format!("{done} jobs done"));
        }
    }

    fn browse(&mut self) {
        self.run(BROWSER, "navigate", &json!({"url": format!("https://example.com/{}", self.calls)}), "loaded");
        for _ in 0..self.draw(20, 80) {
            let tool = if self.draw(0, 3) == 0 { "type_text" } else { "click" };
            self.run(BROWSER, tool, &json!({"element": self.calls}), "done");
            self.run(BROWSER, "snapshot", &json!({}), "the same form");
        }
        for page in 0..self.draw(2, 20) {
            self.run(BROWSER, "click", &json!({"element": "next"}), "done");
            self.run(BROWSER, "snapshot", &json!({}), &format!("page {page}"));
            self.run(BROWSER, "console", &json!({}), "no messages");
        }
    }

    fn retry(&mut self) {
        let args = json!({"url": format!("https://example.com/slow/{}", self.calls)});
        for _ in 0..self.draw(1, 4) {
            self.execute(BROWSER, "navigate", &args, ("failure", "timeout"));
        }
        self.run(BROWSER, "navigate", &args, "loaded");
    }

    /// Parallel calls of a tool that the policy does not list.
    fn guess_tools(&mut self) {
        for file in 0..6 {
            self.deny(CODER, "chmod", &json!({"path": format!("bin/{file}")}), "UNKNOWN_TOOL");
        }
        self.deny(BROWSER, "run_script", &json!({}), "UNKNOWN_TOOL");
    }

    fn approval(&mut self) {
        let args = json!({"branch": "merged"});
        self.wait_for_person(&args, REPEATS + 10, json!({"action": "approve"}), "allow");
        self.run(CODER, RISKY, &args, "deleted");
    }

    fn refusal(&mut self) {
        let args = json!({"branch": "release"});
        self.wait_for_person(&args, 3, json!({"action": "deny", "tell_agent": "still in use"}), "deny");
        self.deny(CODER, RISKY, &args, "APPROVAL_DENIED");
    }
}

/// The steps of which that consists.
impl Script {
    fn run(&mut self, who: &str, tool: &str, args: &Value, output: &str) {
        self.execute(who, tool, args, ("success", output));
    }

    fn execute(&mut self, who: &str, tool: &str, args: &Value, (status, output): (&str, &str)) {
        let allowed = json!({"verdict": "allow"});
        if self.call(who, tool, args, &allowed) {
            let outcome = json!({"as": who, "decision": "last", "status": status, "output": output});
            self.steps.push(json!({"redeem": {"as": who, "decision": "last"}, "expect": allowed}));
            self.steps.push(json!({"complete": outcome, "expect": allowed}));
            let seconds = self.draw(1, 18);
            self.wait(seconds);
        }
    }

    fn deny(&mut self, who: &str, tool: &str, args: &Value, code: &str) {
        self.call(who, tool, args, &json!({"verdict": "deny", "codes": [code]}));
    }

    fn wait_for_person(&mut self, args: &Value, requests: u32, mut answer: Value, verdict: &str) {
        for _ in 0..requests {
            self.call(CODER, RISKY, args, &json!({"verdict": "escalate"}));
            self.wait(5);
        }
        if let Some(keys) = answer.as_object_mut() {
            keys.extend([("as".to_owned(), json!("alice")), ("approval".to_owned(), json!("last"))]);
        }
        self.steps.push(json!({"resolve": answer, "expect": {"verdict": verdict}}));
    }

    /// Adds a call in the agent's one run, unless the day is over.
    fn call(&mut self, who: &str, tool: &str, args: &Value, expect: &Value) -> bool {
        let has_room = self.calls < CALLS;
        if has_room {
            let call = json!({"as": who, "run": who, "tool": tool, "args": args});
            self.steps.push(json!({"evaluate": call, "save": "last", "expect": expect}));
            self.calls += 1;
        }
        has_room
    }

    fn wait(&mut self, seconds: u64) {
        self.steps.push(json!({"advance": {"seconds": seconds}}));
    }

    /// The next seeded number in `least..=most`.
    fn draw(&mut self, least: u64, most: u64) -> u64 {
        self.draws += 1;
        let [high, low, ..] = assent_ledger::hash::sha256(&[&SEED.to_be_bytes(), &self.draws.to_be_bytes()]).0;
        least + u64::from(u16::from_be_bytes([high, low])) % (most - least + 1)
    }
}
