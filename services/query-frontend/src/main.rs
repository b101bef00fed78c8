//! The program `flamestore-query-frontend`.

use flamestore_server::Allocator;

#[global_allocator]
static ALLOCATOR: Allocator = Allocator;

fn main() -> std::process::ExitCode {
    flamestore_server::main(&[flamestore_query_frontend::ROLE])
}
