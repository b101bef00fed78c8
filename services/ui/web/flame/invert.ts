/** The inverted call tree: the first level has each function with its self value, and below each node are its callers. */

import { TRUNCATED } from './graph';
import type { Tree } from './layout';

/** Inverted stacks share few frames, so the tree may be many times larger than its source. */
const MOST_NODES = 400_000;

/** If the tree would have more than `most` nodes, the lightest callers become `other`. The first level is always whole. */
export function inverted(source: Tree, most = MOST_NODES): Tree {
  const weight = new Float64Array(source.count);
  for (const self of source.selves) {
    for (let node = 0; node < source.count; node += 1) weight[node] = (weight[node] ?? 0) + (self[node] ?? 0);
  }
  const total = weight.reduce((sum, one) => sum + one, 0);
  // The first level fits in any case, with one node `other` below each function.
  const room = Math.max(most, 2 * source.names.length + 1);
  for (let least = 0; ; least = Math.max(least * 4, (total / room) * 4)) {
    const tree = invertedAbove(source, weight, least, room);
    if (tree) return tree;
  }
}

/**
 * Follows all stacks from their leaves, a level at a time. Callers below `least` become `other`.
 * Returns `undefined` if the tree needs more than `room` nodes.
 */
function invertedAbove(source: Tree, weight: Float64Array, least: number, room: number): Tree | undefined {
  const known = source.names.lastIndexOf(TRUNCATED);
  const names = known < 0 ? [...source.names, TRUNCATED] : source.names;
  const other = known < 0 ? source.names.length : known;
  const [parent, name] = [new Uint32Array(room), new Uint32Array(room)];
  name[0] = source.name[0] ?? 0;
  // A stack is known by its leaf. `next` links the stacks that pass through a new node, from `head` on; 0 ends a list.
  const [head, next] = [new Uint32Array(room), new Uint32Array(source.count)];
  // The frame of the source that each stack reads next, and the new node at which it has ended.
  const [frame, endsAt] = [new Uint32Array(source.count), new Uint32Array(source.count)];
  const link = (stack: number, node: number) => {
    next[stack] = head[node] ?? 0;
    head[node] = stack;
  };
  for (let stack = 1; stack < source.count; stack += 1) {
    frame[stack] = stack;
    if (weight[stack] !== 0) link(stack, 0);
  }
  // These hold, by name, the weight and the node of the callers of the node in `seenAt`.
  const [sums, childOf] = [new Float64Array(names.length), new Uint32Array(names.length)];
  const seenAt = new Int32Array(names.length).fill(-1);
  let count = 1;
  for (let node = 0; node < count; node += 1) {
    for (let stack = head[node] ?? 0; stack > 0; stack = next[stack] ?? 0) {
      if (frame[stack] === 0) continue;
      const id = source.name[frame[stack] ?? 0] ?? 0;
      sums[id] = (seenAt[id] === node ? (sums[id] ?? 0) : 0) + (weight[stack] ?? 0);
      seenAt[id] = node;
    }
    const firstChild = count;
    for (let stack = head[node] ?? 0, following = 0; stack > 0; stack = following) {
      following = next[stack] ?? 0;
      const at = frame[stack] ?? 0;
      endsAt[stack] = node;
      if (at === 0) continue;
      const light = node > 0 && (sums[source.name[at] ?? 0] ?? 0) < least;
      const id = light ? other : (source.name[at] ?? 0);
      if ((childOf[id] ?? 0) < firstChild) {
        if (count === room) return undefined;
        parent[count] = node;
        name[count] = id;
        childOf[id] = count++;
      }
      frame[stack] = light ? 0 : (source.parent[at] ?? 0);
      link(stack, childOf[id] ?? 0);
    }
  }
  const selves = source.selves.map((self) => {
    const ended = new Float64Array(count);
    endsAt.forEach((node, stack) => {
      ended[node] = (ended[node] ?? 0) + (self[stack] ?? 0);
    });
    return ended;
  });
  return { names, count, parent, name, selves };
}
