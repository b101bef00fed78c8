//! Environment variables of the cloud providers' tools, used for settings that the configuration does not have.

/// Looks up a variable. Empty ones count as unset. It is a parameter, so that tests can use their own environment.
pub type Environment<'a> = &'a dyn Fn(&str) -> Option<String>;

/// The variables of this process.
pub fn of_process(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}
