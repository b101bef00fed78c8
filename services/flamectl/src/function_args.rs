//! The arguments of the commands that are about one function.

use clap::Args;

use flamestore_model::MillisRange;

use crate::failure::Failure;
use crate::profile_type;
use crate::selector::{self, Wanted};
use crate::times::{self, RangeArgs};

#[derive(Debug, Args)]
pub(crate) struct FunctionArgs {
    #[arg(help = "Service name, or labels such as {service_name=\"checkout\",version=\"1.5\"}")]
    selector: String,

    /// Name of the function, or a part of it that only one function has.
    pub(crate) function: String,

    #[arg(long = "type", value_name = "TYPE", help = profile_type::HELP)]
    profile_type: Option<String>,

    #[command(flatten)]
    range: RangeArgs,
}

impl FunctionArgs {
    pub(crate) fn read(&self) -> Result<(Wanted, MillisRange), Failure> {
        let wanted = selector::read(Some(&self.selector), self.profile_type.as_deref())?;
        let range = self.range.read(times::now_nanos())?.back_by(wanted.back);
        Ok((wanted, range))
    }
}
