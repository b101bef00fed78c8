//! Tests the official MCP client for Python.

use std::process::Command;

use flamestore_tests::programs::built;
use flamestore_tests::{Server, tools};

use super::{number, sources, work};
use crate::api::mcp::{deploy, has};

#[test]
#[ignore = "long: takes half a minute; needs Python"]
fn the_python_client_finds_the_slower_function_in_three_calls() {
    if !tools::python_has("mcp") {
        return;
    }
    let server = Server::start(&[]);
    deploy(&server.client(), [25, 20]);
    for (mode, protocol) in [("auto", "2026-07-28"), ("legacy", "2025-11-25")] {
        for flamectl in [None, Some(built("flamectl"))] {
            let mut command = Command::new(tools::python());
            let did = work(command.arg(sources("mcp/agent.py")).args([mode, server.client().url()]).args(flamectl));
            assert_eq!((did["protocol"].as_str(), number(&did, "read_only")), (Some(protocol), 12));
            let answer = |call: usize| did["answers"][call].as_str().expect("an answer");
            has(answer(0), &["\nopen ", "shop 1.1 \"25 % more CPU\" xml.Encode\n"]);
            has(answer(1), &["function\nslower 0.10 cores 0.35 cores +0.25 cores xml.Encode\n"]);
            has(answer(2), &["Function: xml.Encode", "\n100.0% 1.05 cores handle\n"]);
        }
    }
}
