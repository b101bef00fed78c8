/** `command pid/tid [cpu] time: period event: frame`, as `perf script` prints it by default. */
const HEADER = /^\s*(\S.*?)\s+-?\d[\d/-]*\s+(?:\[\d+\]\s+)?\d+\.\d+:\s+(?:\d+\s+)?(\S+):(?:\s+(.*))?$/;
/** `address symbol+0xoffset (binary)` */
const FRAME = /^\s*([0-9a-f]+) (.*?)(?:\+0x[0-9a-f]+)? \(([^()]*?)(?: \(deleted\))?\)$/;
const CUT = '[truncated]';
/** The count and the end of a folded line. */
const COUNT_CHARS = 12;
const MAX_LINE_CHARS = 1 << 20;

export function isPerf(start: string): boolean {
  const first = start.split('\n').find((line) => line.trim() && !line.startsWith('#'));
  return HEADER.test(first?.trimEnd() ?? '');
}

/** Counts the samples of each stack, in at most `maxChars`. If there are several events, they are the roots. */
export async function foldPerf(file: Blob, maxChars: number): Promise<string> {
  const folder = new Folder(maxChars);
  const reader = file.stream().pipeThrough(new TextDecoderStream()).getReader();
  let rest = '';
  for (let part = await reader.read(); !part.done; part = await reader.read()) {
    const lines = (rest + part.value).split('\n');
    rest = (lines.pop() ?? '').slice(0, MAX_LINE_CHARS);
    for (const line of lines) folder.read(line.trimEnd());
  }
  folder.read(rest.trimEnd());
  return folder.finish();
}

interface Sample {
  event: string;
  command: string;
  /** The leaf is first. */
  frames: string[];
}

class Folder {
  /** Each stack starts with its event. */
  private readonly counts = new Map<string, number>();
  private chars = 0;
  private open: Sample | undefined;

  constructor(private readonly maxChars: number) {}

  read(line: string): void {
    if (line.startsWith('#')) return;
    const header = line.startsWith('\t') ? null : HEADER.exec(line);
    if (header || !line) this.close();
    if (header) this.open = { command: header[1] ?? '', event: header[2] ?? '', frames: [] };
    const name = frameName(header ? (header[3] ?? '') : line);
    if (name) this.open?.frames.push(name);
  }

  finish(): string {
    this.close();
    const events = new Set(Array.from(this.counts.keys(), (stack) => stack.slice(0, stack.indexOf(';'))));
    const shown = (stack: string) => (events.size > 1 ? stack : stack.slice(stack.indexOf(';') + 1));
    return Array.from(this.counts, ([stack, count]) => `${shown(stack)} ${count}\n`).join('');
  }

  private close(): void {
    if (!this.open) return;
    this.add([this.open.event, this.open.command, ...this.open.frames.reverse()].join(';'), 1);
    this.open = undefined;
    if (this.chars > this.maxChars) this.shortenLightest();
  }

  private add(stack: string, count: number): void {
    const known = this.counts.get(stack) ?? 0;
    if (known === 0) this.chars += stack.length + COUNT_CHARS;
    this.counts.set(stack, known + count);
  }

  /** Frees a quarter of the room. */
  private shortenLightest(): void {
    while (this.chars > 0.75 * this.maxChars) {
      const long = [...this.counts].filter(([stack]) => stack.slice(stack.indexOf(';') + 1) !== CUT);
      if (long.length === 0) throw new Error('The file has too many kinds of event.');
      long.sort(([a, ofA], [b, ofB]) => ofA - ofB || b.length - a.length);
      for (const [stack] of long.slice(0, Math.ceil(long.length / 2))) {
        const count = this.counts.get(stack) ?? 0;
        this.counts.delete(stack);
        this.chars -= stack.length + COUNT_CHARS;
        this.add(shortened(stack), count);
      }
    }
  }
}

/** Keeps the outer half of the callers. The leaf goes last. */
function shortened(stack: string): string {
  const [event, ...callers] = stack.split(';').filter((frame) => frame !== CUT);
  const leaf = callers.pop();
  if (callers.length === 0) return `${event};${CUT}`;
  return [event, ...callers.slice(0, callers.length >> 1), CUT, leaf].join(';');
}

function frameName(line: string): string | undefined {
  const [, address, symbol, binary = ''] = FRAME.exec(line) ?? [];
  if (symbol === '[unknown]') return `${binary.slice(binary.lastIndexOf('/') + 1)}+0x${address}`;
  return symbol?.replaceAll(';', ':');
}
