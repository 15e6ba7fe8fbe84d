//! The environment variables of flags.

/// Gives a visible `--some-flag` the variable `ZONEWISE_SOME_FLAG`.
pub(in crate::cli) fn with_variable(arg: clap::Arg) -> clap::Arg {
    if arg.is_hide_set() {
        return arg;
    }
    let Some(long) = arg.get_long() else {
        return arg;
    };
    let variable = format!("ZONEWISE_{}", long.replace('-', "_").to_uppercase());
    arg.env(variable)
}
