import { foldPerf, isPerf } from './perf-script';

/** The server takes so much, and twice as much if it is compressed to this size. */
const MAX_BYTES = 32 << 20;
const EXAMINED_BYTES = 64 << 10;
const MAX_FOLDED_CHARS = 24 << 20;

/** Returns the file itself if the server takes it. Otherwise it is compressed, and `perf script` is also folded. */
export async function fitted(file: File): Promise<File> {
  if (file.size <= MAX_BYTES) return file;
  if (isPerf(await file.slice(0, EXAMINED_BYTES).text())) {
    const folded = await foldPerf(file, MAX_FOLDED_CHARS);
    return compressed(new Blob([folded]), `${file.name}.folded`);
  }
  if (file.size <= 2 * MAX_BYTES) {
    const smaller = await compressed(file, file.name);
    if (smaller.size <= MAX_BYTES) return smaller;
  }
  throw new Error(`${file.name} is too large for this page. Send it with flamectl push.`);
}

async function compressed(content: Blob, name: string): Promise<File> {
  const stream = content.stream().pipeThrough(new CompressionStream('gzip'));
  return new File([await new Response(stream).blob()], name);
}
