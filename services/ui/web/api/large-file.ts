/** The server takes so much, and twice as much if it is compressed to this size. */
const MAX_BYTES = 32 << 20;

/** Returns the file itself if the server takes it, and otherwise compresses it. */
export async function fitted(file: File): Promise<File> {
  if (file.size <= MAX_BYTES) return file;
  if (file.size <= 2 * MAX_BYTES) {
    const smaller = await new Response(file.stream().pipeThrough(new CompressionStream('gzip'))).blob();
    if (smaller.size <= MAX_BYTES) return new File([smaller], file.name);
  }
  throw new Error('It is too large for this page. Send it with flamectl push.');
}
