/** Splits the function names of Go, Java, Python, C++, Rust, .NET, Node.js and Ruby. Any other text is one part. */

/** A namespace, type, function or closure. */
export interface Part {
  /** The separator from the part before. */
  separator: string;
  /** The part without arguments and generic parameters. */
  text: string;
  /** The position in the name after `text`. */
  end: number;
  /** The part has no arguments or generic parameters. */
  bare?: boolean;
  /** The type in Rust's `<Type as Trait>` and `<impl Trait for Type>`. */
  type?: string;
}

export interface ParsedName {
  /** The source file or binary, if the name has one. */
  file: string;
  /** The assembly or namespace before a `!`. */
  module: string;
  /** The path before the first part, with its last slash: `encoding/`. */
  directory: string;
  parts: Part[];
  /** The index of the function among the parts. Its closures follow it. */
  main: number;
}

const FILE = String.raw`(?<file>[^\s()]*\.(?:pyx?|rb|erb|rake|php|[cm]?[jt]sx?|lua)|node:[\w/]+|<frozen [\w.]+>)`;
const LINE = String.raw`(?::\d+){0,2}`;

/** The ways in which profilers write a file beside a function. */
const WITH_FILE = [
  // `handle (shop/views.py:42)`, `add - shop/cart.rb:7`, `JS:*add /shop/cart.js:7:3`
  String.raw`^(?:\w+:[*~^+])?(?<function>.*?) (?:- |\()?${FILE}${LINE}\)?$`,
  // `shop/views.py:42 - handle`, `shop/cart.rb:7:in 'add'`
  String.raw`^${FILE}${LINE}(?: - |:in ['\x60]| )(?<function>.+?)'?$`,
  // `./shop/cart.js:add:7`
  `^${FILE}:(?<function>.*?)${LINE}$`,
].map((source) => new RegExp(source, 'd'));
const HAS_FILE = /\.(?:py|e?rb|rake|php|[cm]?[jt]s|lua)|node:|<frozen /;
/** Native code without symbols. */
const BINARY = /^(.+)[+!]0x[0-9a-f]+$|^(\S+\.(?:so(?:\.\d+)*|dll|dylib))$/;
const ANONYMOUS = /^(|<module>|<main>|<top \(required\)>|[(<]anonymous[^)>]*[)>])$/;

/** Ruby's blocks, and the module before a function of .NET or Windows. */
const PREFIX = /^(?:(?:block|rescue|ensure)(?: \(\d+ levels\))? in |(?<module>[\w.-]+)!(?=[\w<]))/;
/** Rust's hash, the JVM's frame type, the version of an ELF symbol, and the marks of rbspy and of C++ compilers. */
const SUFFIX =
  /(?:::h[0-9a-f]{16}(?:\.llvm\.\d+)?|_\[\w\]|@@?(?:[A-Z]+_[\d.]+|plt)| - \(unknown\)(?::\d+)?| \[[^[\]]*\]| const| volatile| &&?)$/;

/** These contain brackets, spaces or separators that have no such meaning there. */
const ATOMS =
  /\boperator(?:\(\)|\[\]|[-<>=!+*/%&|^~,]+(?: (?=<))?| [\w ]+(?:\[\])?)|(?<=#)[^\w\s]+$|(?<=\.)\.c?ctor|[/.]0x[0-9a-f]+/g;
const BRACKETS = /->|[<>()[\]{}]/g;
const SEPARATOR = /::|[.#+]/g;
/** Closures and the parts that a compiler has split off. They say nothing without the function before them. */
const CLOSURE =
  /^(?:(?:func|gowrap|deferwrap)?\d+(?:-range\d+)*|\{.*|\$_\d+|<(?:lambda|\w+comp|genexpr|(?:cl)?init)>|\.c?ctor|isra|constprop|cold)$/;
/** Scopes without a name. */
const UNNAMED = /^(?:\(anonymous namespace\)|\{impl#\d+\}|<locals>|<>c\w*|)$/;

/** The text with the same length, in which atoms and the content of brackets are plain letters. */
function masked(text: string): string {
  const plain = text.replace(ATOMS, (atom) => 'x'.repeat(atom.length));
  let result = '';
  let depth = 0;
  for (const { 0: mark, index } of plain.matchAll(BRACKETS)) {
    if (mark === '->') continue;
    if ('<([{'.includes(mark)) {
      if (depth++ === 0) result += `${plain.slice(result.length, index)}(`;
    } else if (depth > 0 && --depth === 0) {
      result = `${result.padEnd(index, 'x')})`;
    }
  }
  return depth > 0 ? result.padEnd(plain.length, 'x') : result + plain.slice(result.length);
}

function partOf(raw: string, mask: string, separator: string, start: number): Part {
  const bracket = mask.indexOf('(');
  if (bracket !== 0) {
    const text = (bracket < 0 ? raw : raw.slice(0, bracket)).replace(/`\d+$|;$| $/, '');
    return { separator, text, end: start + text.length, bare: bracket < 0 };
  }
  const end = start + raw.length;
  if (raw.startsWith('<') && mask.endsWith(')') && /::| as |^<impl /.test(raw)) {
    const inner = raw.slice(1, -1);
    const innerMask = masked(inner);
    const [as, of] = [innerMask.indexOf(' as '), innerMask.indexOf(' for ')];
    const type = inner
      .slice(of < 0 ? 0 : of + 5, as < 0 ? undefined : as)
      .replace(/^(?:&|\*const |\*?mut |dyn |impl )+/, '');
    return { separator, text: raw, end, type };
  }
  // Go's `(*List[int])`, C++'s `{lambda(int)#1}` and .NET's `<Main>b__0(int)` lose their parameters.
  return { separator, text: raw.replace(/(?<=\w)(?:\[.*\]|\(.*\))/, ''), end };
}

/** The parts of the qualified name `text`, which begins at `offset` in the whole name. */
function split(text: string, offset: number): Omit<ParsedName, 'file'> {
  let plain = text;
  for (let found = SUFFIX.exec(plain); found; found = SUFFIX.exec(plain)) plain = plain.slice(0, found.index);
  const mask = masked(plain).replaceAll(') const::', ')xxxxxx::');
  const prefix = PREFIX.exec(plain);
  const module = prefix?.groups?.module ?? '';
  let start = prefix?.[0].length ?? 0;
  // A return type stands before the last space, unless the name is a phrase such as `GC Thread#0`.
  const word = mask.lastIndexOf(' ') + 1;
  if (word > start && /::|\w[.(]\w/.test(mask.slice(word))) start = word;
  if (word > start)
    return {
      module,
      directory: '',
      parts: [{ separator: '', text: plain.slice(start), end: offset + plain.length }],
      main: 0,
    };
  const directory = plain.slice(start, Math.max(start, mask.lastIndexOf('/') + 1));
  start += directory.length;

  const parts: Part[] = [];
  let separator = '';
  const add = (end: number) => {
    const part = partOf(plain.slice(start, end), mask.slice(start, end), separator, offset + start);
    // Rust writes generic arguments as a part: `drop::<T>`.
    const isArguments = separator === '::' && part.text.startsWith('<') && !part.text.startsWith('<impl ');
    if (!isArguments && !UNNAMED.test(part.text)) parts.push(part);
  };
  for (const found of mask.matchAll(SEPARATOR)) {
    if (found.index < start) continue;
    add(found.index);
    separator = found[0];
    start = found.index + separator.length;
  }
  add(plain.length);
  return { module, directory, parts, main: mainOf(parts) };
}

function mainOf(parts: readonly Part[]): number {
  const text = (at: number) => parts[at]?.text ?? '';
  const belongsToOwner = (at: number) =>
    CLOSURE.test(text(at)) ||
    (text(at) === 'part' && /^\d+$/.test(text(at + 1))) ||
    (text(at) === 'operator()' && CLOSURE.test(text(at - 1))) ||
    // The state machine of an asynchronous method in .NET: `<AddAsync>d__3.MoveNext`.
    (text(at) === 'MoveNext' && text(at - 1).startsWith('<'));
  let main = Math.max(0, parts.length - 1);
  while (main > 0 && belongsToOwner(main)) main -= 1;
  return main;
}

/** Code without a name is called after its file. */
function namedAfterFile(name: string, file: string, start: number, end: number): ParsedName {
  // A package of Python is called after its folder.
  const shown = /(?:[^/]*\/(?=__\w+__\.py$))?[^/]*$/.exec(file)?.index ?? 0;
  const text = name.slice(start + shown, end);
  return { file, module: '', directory: '', parts: [{ separator: '', text, end }], main: 0 };
}

export function parseName(name: string): ParsedName {
  const binary = BINARY.exec(name);
  if (binary) return namedAfterFile(name, binary[1] ?? name, 0, name.length);
  for (const form of HAS_FILE.test(name) ? WITH_FILE : []) {
    const { file: at, function: own } = form.exec(name)?.indices?.groups ?? {};
    if (!at || !own) continue;
    const [file, text] = [name.slice(...at), name.slice(...own)];
    if (!ANONYMOUS.test(text)) return { ...split(text, own[0]), file };
    const line = /^:\d+/.exec(name.slice(at[1]))?.[0] ?? '';
    return namedAfterFile(name, file, at[0], at[1] + line.length);
  }
  return { ...split(name, 0), file: '' };
}
