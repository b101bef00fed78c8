//! The arguments of the commands that are about one function.

use clap::Args;

use flamestore_model::MillisRange;

use crate::failure::Failure;
use crate::local::{Loaded, Subject, TakesFiles};
use crate::profile_type;
use crate::push::FileOptions;
use crate::selector::{self, Wanted};
use crate::times::{self, RangeArgs};

#[derive(Debug, Args)]
pub(crate) struct FunctionArgs {
    #[arg(help = "Service name, labels such as {service_name=\"checkout\",version=\"1.5\"}, or a file")]
    selector: String,

    /// Name of the function, or a part of it that only one function has.
    pub(crate) function: String,

    #[arg(long = "type", value_name = "TYPE", help = profile_type::HELP)]
    profile_type: Option<String>,

    #[command(flatten)]
    range: RangeArgs,

    #[command(flatten)]
    file_options: FileOptions,
}

impl FunctionArgs {
    pub(crate) fn read(&self) -> Result<(Wanted, MillisRange), Failure> {
        let wanted = selector::read(Some(&self.selector), self.profile_type.as_deref())?;
        let range = self.range.read(times::now_nanos())?.back_by(wanted.back);
        Ok((wanted, range))
    }
}

impl TakesFiles for FunctionArgs {
    fn subject(&self) -> Subject<'_> {
        let arguments = vec![&*self.selector];
        Subject {
            arguments,
            profile_type: self.profile_type.as_deref(),
            options: &self.file_options,
            has_times: self.range.is_given(),
        }
    }

    fn select(&mut self, loaded: &[Loaded]) {
        self.selector.clone_from(&loaded[0].selector);
        self.profile_type.clone_from(&loaded[0].profile_type);
        self.range = loaded[0].range_args();
    }
}
