//! The first page of the help, which lists the commands in groups.

use clap::Subcommand;

use crate::cli::Command;

const GROUPS: [(&str, &[&str]); 5] = [
    ("Get profiles", &["record", "open", "push", "import"]),
    ("Find what is expensive", &["query", "top", "advice", "calls", "lines", "endpoints", "spans", "watch"]),
    ("Find what has changed", &["diff", "bench", "regressions", "growth"]),
    ("Use the data", &["series", "labels", "types", "pgo", "debuginfo", "mcp"]),
    (
        "Set up and operate",
        &[
            "login",
            "logout",
            "token",
            "ready",
            "version",
            "targets",
            "refusals",
            "members",
            "losses",
            "blocks",
            "delete",
            "remove-tenant",
            "completions",
            "man",
        ],
    ),
];

fn commands() -> clap::Command {
    Command::augment_subcommands(clap::Command::new("flamectl"))
}

pub(crate) fn template() -> String {
    let commands = commands();
    let mut list = String::new();
    for (title, names) in GROUPS {
        list += &format!("{title}:\n");
        for name in names {
            let about = commands.find_subcommand(name).and_then(clap::Command::get_about);
            list += &format!("  {name:15}{}\n", about.map(ToString::to_string).unwrap_or_default());
        }
        list.push('\n');
    }
    format!("{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{list}Options:\n{{options}}{{after-help}}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_command_is_in_one_group() {
        let commands = commands();
        let visible = commands.get_subcommands().filter(|command| !command.is_hide_set());
        let mut names = Vec::from_iter(visible.map(clap::Command::get_name));
        let mut grouped = GROUPS.map(|(_, names)| names).concat();
        names.sort_unstable();
        grouped.sort_unstable();
        assert_eq!(grouped, names);
    }
}
