//! Compares the command line with that of a release: subcommands, flags, environment variables and listed values.
//! An old name may become an alias, hidden or not.

use std::collections::BTreeSet;

use clap::{Arg, ArgAction, Command, CommandFactory as _};
use serde::{Deserialize, Serialize};

use super::release::LATEST;

/// A line of `commands.jsonl`.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Subcommand {
    /// The words after `onsale`.
    pub words: Vec<String>,
    pub needs_subcommand: bool,
    /// Global flags are listed where they are defined.
    pub arguments: Vec<Argument>,
    /// Sets of arguments of which one must be given.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    needs_one_of: Vec<BTreeSet<String>>,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Argument {
    /// `--flag`, or the position from 1.
    pub name: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    short: Option<char>,
    #[serde(skip_serializing_if = "Option::is_none")]
    env: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    delimiter: Option<char>,
    /// The minimum and maximum number of values. A maximum of `None` means unlimited.
    takes: (usize, Option<usize>),
    #[serde(skip_serializing_if = "Vec::is_empty")]
    values: Vec<String>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    required: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    repeats: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    global: bool,
}

#[test]
fn released_command_lines_are_accepted() {
    let released = LATEST.lines("commands.jsonl");
    LATEST.assert_compatible(&differences(&released, onsale::Cli::command()));
}

/// Lists a command and all its subcommands.
pub fn describe(mut root: Command) -> Vec<Subcommand> {
    root.build();
    let (mut described, mut stack) = (Vec::new(), vec![(Vec::new(), &root, None)]);
    while let Some((words, command, parent)) = stack.pop() {
        // `build` has copied each global flag into every subcommand. List it only where it is defined.
        let is_inherited = |arg: &Arg| {
            let mut parent_args = parent.into_iter().flat_map(Command::get_arguments);
            parent_args.any(|other| other.is_global_set() && other.get_id() == arg.get_id())
        };
        let own = command.get_arguments();
        let own = own.filter(|arg| arg.get_id() != "help" && !is_inherited(arg));
        let needs_one_of = required_groups(command).map(|group| group.into_iter().map(name));
        described.push(Subcommand {
            words: words.clone(),
            needs_subcommand: command.is_subcommand_required_set(),
            arguments: own.map(argument).collect(),
            needs_one_of: needs_one_of.map(Iterator::collect).collect(),
        });
        for child in command.get_subcommands() {
            if child.get_name() != "help" {
                let words = [&words[..], &[child.get_name().to_owned()]].concat();
                stack.push((words, child, Some(command)));
            }
        }
    }
    described.sort_by(|a, b| a.words.cmp(&b.words));
    described
}

fn name(arg: &Arg) -> String {
    match (arg.get_index(), arg.get_long()) {
        (Some(position), _) => position.to_string(),
        (None, long) => format!("--{}", long.expect("a flag has a long name")),
    }
}

fn has_name(arg: &Arg, old: &str) -> bool {
    let aliases = arg.get_all_aliases().unwrap_or_default();
    let is_alias = |old| aliases.contains(&old);
    name(arg) == old || old.strip_prefix("--").is_some_and(is_alias)
}

fn argument(arg: &Arg) -> Argument {
    let takes = arg.get_num_args().expect("the command is built");
    let max = Some(takes.max_values()).filter(|max| *max != usize::MAX);
    let values = arg.get_possible_values();
    Argument {
        name: name(arg),
        short: arg.get_short(),
        env: arg.get_env().map(|name| name.to_string_lossy().into()),
        delimiter: arg.get_value_delimiter(),
        takes: (takes.min_values(), max),
        values: values.iter().map(|it| it.get_name().into()).collect(),
        required: arg.is_required_set(),
        repeats: matches!(arg.get_action(), ArgAction::Append | ArgAction::Count),
        global: arg.is_global_set(),
    }
}

fn required_groups(command: &Command) -> impl Iterator<Item = Vec<&Arg>> {
    let groups = command.get_groups().filter(|group| group.is_required_set());
    groups.map(|group| {
        let is_member = |arg: &&Arg| group.get_args().any(|id| id == arg.get_id());
        command.get_arguments().filter(is_member).collect()
    })
}

fn differences(released: &[Subcommand], mut root: Command) -> Vec<String> {
    root.build();
    let mut broken = Vec::new();
    for old in released {
        let found = (old.words.iter()).try_fold(&root, |parent, word| parent.find_subcommand(word));
        let changes = found.map_or(vec!["is gone".to_owned()], |new| changes(old, new));
        let path = [&["onsale".to_owned()], &old.words[..]].concat().join(" ");
        broken.extend(changes.iter().map(|change| format!("{path} {change}")));
    }
    broken
}

/// Lists the changes to a subcommand that would break a command line which the release accepted.
fn changes(old: &Subcommand, new: &Command) -> Vec<String> {
    let mut changes = Vec::new();
    if new.is_subcommand_required_set() && !old.needs_subcommand {
        changes.push("now requires a subcommand".to_owned());
    }
    for old_arg in &old.arguments {
        let found = new.get_arguments().find(|arg| has_name(arg, &old_arg.name));
        let lost = found.map_or(vec!["is gone".to_owned()], |arg| losses(old_arg, arg));
        changes.extend(lost.iter().map(|loss| format!("{} {loss}", old_arg.name)));
    }
    for arg in new.get_arguments().filter(|arg| arg.is_required_set()) {
        if !(old.arguments.iter()).any(|old_arg| old_arg.required && has_name(arg, &old_arg.name)) {
            changes.push(format!("{} is now required", name(arg)));
        }
    }
    for group in required_groups(new) {
        let is_member = |name: &String| group.iter().any(|arg| has_name(arg, name));
        // A required group is harmless if every old command line already had to give one of its members.
        let was_required = (old.needs_one_of.iter()).any(|names| names.iter().all(is_member))
            || (old.arguments.iter()).any(|old_arg| old_arg.required && is_member(&old_arg.name));
        if !was_required {
            let names: Vec<String> = group.into_iter().map(name).collect();
            changes.push(format!("now requires one of {}", names.join(", ")));
        }
    }
    changes
}

/// Lists the ways in which an argument accepts less than its released version.
fn losses(old: &Argument, arg: &Arg) -> Vec<String> {
    let new = argument(arg);
    let shorts = arg.get_all_short_aliases().unwrap_or_default();
    let is_short = |short| new.short == Some(short) || shorts.contains(&short);
    let max = |argument: &Argument| argument.takes.1.unwrap_or(usize::MAX);
    // Each row has a condition for compatibility, and the message to report if it is false.
    #[rustfmt::skip] // A table.
    let checks = [
        (old.short.is_none_or(is_short), "has lost its short name"),
        (old.env.is_none() || old.env == new.env, "has lost its environment variable"),
        (old.delimiter.is_none() || old.delimiter == new.delimiter, "has lost its delimiter"),
        (new.takes.0 <= old.takes.0 && max(&new) >= max(old), "takes another number of values"),
        (new.values.is_empty() || !old.values.is_empty(), "now accepts only listed values"),
        (new.repeats || !old.repeats, "cannot be repeated"),
        (new.global || !old.global, "is no longer global"),
    ];
    let failed = checks.into_iter().filter(|(is_kept, _)| !is_kept);
    let mut losses: Vec<String> = failed.map(|(_, loss)| loss.to_owned()).collect();
    let accepted = arg.get_possible_values();
    for value in &old.values {
        if !accepted.is_empty() && !accepted.iter().any(|it| it.matches(value, false)) {
            losses.push(format!("has lost the value {value}"));
        }
    }
    losses
}

#[test]
fn command_line_comparison_accepts_aliases_and_names_each_breaking_change() {
    let flag = |long: &'static str| Arg::new(long).long(long);
    let root = |command: Command| Command::new("onsale").subcommand(command);
    let pace = || flag("pace").env("PACE").value_parser(["slow", "fast"]);
    let released = describe(root(Command::new("sell").arg(pace())));
    let broken = |command| differences(&released, root(command));

    let renamed = Command::new("vend").alias("sell");
    let renamed = renamed.args([pace().long("rate").alias("pace"), flag("new")]);
    assert_eq!(broken(renamed), [""; 0]);
    assert_eq!(broken(Command::new("vend")), ["onsale sell is gone"]);
    assert_eq!(broken(Command::new("sell")), ["onsale sell --pace is gone"]);
    let narrowed = [flag("pace").value_parser(["slow"]), Arg::new("file").required(true)];
    assert_eq!(
        broken(Command::new("sell").args(narrowed)),
        [
            "onsale sell --pace has lost its environment variable",
            "onsale sell --pace has lost the value fast",
            "onsale sell 1 is now required",
        ]
    );
}
