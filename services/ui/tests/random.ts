/** Random numbers that depend only on a seed. */

export class Random {
  private state = 0x811c9dc5;

  constructor(seed: string) {
    // FNV-1a.
    for (let i = 0; i < seed.length; i += 1) this.state = Math.imul(this.state ^ seed.charCodeAt(i), 0x01000193);
  }

  /** Uniform in [0, 1), by Mulberry32. */
  uniform(): number {
    this.state = (this.state + 0x6d2b79f5) | 0;
    let x = Math.imul(this.state ^ (this.state >>> 15), this.state | 1);
    x ^= x + Math.imul(x ^ (x >>> 7), x | 61);
    return ((x ^ (x >>> 14)) >>> 0) / 2 ** 32;
  }

  /** The distance to the next event of a Poisson process with the rate 1. */
  exponential(): number {
    return -Math.log(1 - this.uniform());
  }
}
