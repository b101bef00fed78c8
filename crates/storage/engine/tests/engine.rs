//! A store as a whole, against a naive model and against crashes at every step.

#[path = "engine/backup.rs"]
mod backup;
#[path = "engine/budget.rs"]
mod budget;
#[path = "engine/concurrent.rs"]
mod concurrent;
#[path = "engine/crash.rs"]
mod crash;
#[path = "engine/fallback.rs"]
mod fallback;
#[path = "engine/flush.rs"]
mod flush;
#[path = "engine/groups.rs"]
mod groups;
#[path = "engine/large_service.rs"]
mod large_service;
#[path = "engine/model.rs"]
mod model;
#[path = "engine/native.rs"]
mod native;
#[path = "engine/results.rs"]
mod results;
#[path = "engine/stand_in.rs"]
mod stand_in;
#[path = "engine/support.rs"]
mod support;
#[path = "engine/takeover.rs"]
mod takeover;
