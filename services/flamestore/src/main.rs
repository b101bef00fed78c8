//! The server with all roles. `-target` selects some of them.

use flamestore_server::Allocator;

#[global_allocator]
static ALLOCATOR: Allocator = Allocator;

fn main() -> std::process::ExitCode {
    flamestore_server::main(&[
        flamestore_distributor::ROLE,
        flamestore_ingester::ROLE,
        flamestore_querier::ROLE,
        flamestore_query_frontend::ROLE,
        flamestore_store_gateway::ROLE,
        flamestore_compactor::ROLE,
    ])
}
