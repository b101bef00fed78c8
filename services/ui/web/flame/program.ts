/** Finds the thread of a short program beside those in which V8 or the JVM compiles it. They often cost more than the program. */

import { children, type FlameGraph } from './graph';
import type { CodeOf } from './kinds';

const VIRTUAL_MACHINES = ['v8', 'libjvm.so'];
/** With a smaller share of their threads, the program has enough room beside them. */
const LEAST_MACHINE_SHARE = 1 / 3;
/** The share of the program's own code and its dependencies that one thread must have. */
const LEAST_PROGRAM_SHARE = 0.8;

/** Returns the child of the root that has the program, if the rest of the graph is mostly the virtual machine, and else 0. */
export function programThread(graph: FlameGraph, codeOf: CodeOf): number {
  const { parent, name, value, self, total } = graph;
  const codes = graph.names.map(codeOf);
  // The values below each node.
  const ofProgram = new Float64Array(parent.length);
  const ofMachine = new Float64Array(parent.length);
  for (let node = parent.length - 1; node > 0; node -= 1) {
    const code = codes[name[node] ?? 0];
    const above = parent[node] ?? 0;
    if (code?.kind === 'own' || code?.kind === 'dependency') ofProgram[node] = value[node] ?? 0;
    if (VIRTUAL_MACHINES.includes(code?.library ?? '')) ofMachine[node] = (ofMachine[node] ?? 0) + (self[node] ?? 0);
    ofProgram[above] = (ofProgram[above] ?? 0) + (ofProgram[node] ?? 0);
    ofMachine[above] = (ofMachine[above] ?? 0) + (ofMachine[node] ?? 0);
  }
  const [first, end] = children(graph, 0);
  const threads = Array.from({ length: end - first }, (_, i) => first + i);
  const main = threads.find((node) => (ofProgram[node] ?? 0) > LEAST_PROGRAM_SHARE * (ofProgram[0] ?? 0));
  if (main === undefined) return 0;
  const machine = (ofMachine[0] ?? 0) - (ofMachine[main] ?? 0);
  const outside = total - (value[main] ?? 0);
  return machine >= LEAST_MACHINE_SHARE * total && machine > outside / 2 ? main : 0;
}
