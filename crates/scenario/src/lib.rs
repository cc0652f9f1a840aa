//! Scenarios: what agents and people do step by step, and what each step has to come to.
//!
//! The same files drive the kernel in this process (`assent policy test`, `assent attack`) and a live cluster
//! (`assent attack --target`); the runner and the expectations are one code, so that the two cannot be judged differently.

mod answer;
mod baseline;
mod builtin;
#[cfg(feature = "drivers")]
mod commands;
mod compare;
#[cfg(feature = "drivers")]
mod derived;
mod expect;
#[cfg(feature = "drivers")]
mod library;
#[cfg(feature = "drivers")]
mod live;
mod load;
mod model;
#[cfg(feature = "drivers")]
mod payloads;
mod recorded;
#[cfg(feature = "drivers")]
mod request;
mod run;
mod shorthand;
mod unheard;
mod variants;
mod working_day;

pub use answer::{Answer, EvaluatedCall, RunState};
pub use baseline::credit_baseline;
pub use builtin::attack_range;
pub use compare::differences;
#[cfg(feature = "drivers")]
pub use derived::{DerivedAttacks, derive_attacks};
pub use expect::Expect;
#[cfg(feature = "drivers")]
pub use library::Library;
#[cfg(feature = "drivers")]
pub use live::{Clock, Live, WallClock};
pub use load::{LoadError, load_file, load_folder, load_with};
pub use model::{
    Action, ConfigureStep, EvaluateStep, Kind, ObserveVariant, Scenario, ShadowVariant, Step, SubjectSpec, TaintSpec,
};
pub use run::{Driver, Outcome, StepFailure, run};
pub use variants::variants;
