//! See split.cpp.

use std::hint::black_box;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

static STEPS: AtomicU64 = AtomicU64::new(0);

unsafe extern "C" {
    safe fn clock() -> i64;
}

fn cpu_nanos() -> i64 {
    clock() * 1000
}

#[inline(always)]
fn spin(tenths: i64) {
    let end = cpu_nanos() + tenths * 7_300_000;
    while cpu_nanos() < end {
        (0..200_000).for_each(|i| _ = black_box(i));
        STEPS.fetch_add(1, Relaxed);
    }
}

#[inline(never)]
fn half() {
    spin(5);
}

#[inline(never)]
fn third() {
    spin(3);
}

#[inline(never)]
fn fifth() {
    spin(2);
}

fn main() {
    println!("started");
    let seconds: f64 = std::env::args().nth(1).unwrap().parse().unwrap();
    while (cpu_nanos() as f64) < seconds * 1e9 {
        half();
        third();
        fifth();
    }
    println!("{}\n{}", cpu_nanos(), STEPS.load(Relaxed));
}
