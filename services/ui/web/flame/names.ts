/** Function names of many languages: the package that a function belongs to, and shorter forms for narrow frames. */

import { type Part, parseName } from './symbol';

const CAPITAL = /^[A-Z]/;
const CONSTRUCTOR = /^\.c?ctor$|^<(cl)?init>$/;
/** The modules of these libraries say less than their functions. */
const STANDARD = new Set(['std', 'core', 'alloc']);

/** Fewer characters of a type are not worth showing. */
const LEAST_OWNER = 6;
/** A cache is emptied when it has this many names. */
const MOST_CACHED = 20_000;

/** Drawing asks for the same names in each frame of an animation, and after each query. */
function cached<T>(compute: (name: string) => T): (name: string) => T {
  const results = new Map<string, T>();
  return (name) => {
    const known = results.get(name);
    if (known !== undefined) return known;
    if (results.size >= MOST_CACHED) results.clear();
    const result = compute(name);
    results.set(name, result);
    return result;
  };
}

/** The line in the name of a frame, such as `price (shop.py:7)`. */
const LINE = /:(?=\d)(?<=(?:^:|node:|[./\\<]).*:)(\d+)(?:_\[\w\])?(?=\)?$| - )/;

export function lineOf(frame: string): number | undefined {
  const digits = LINE.exec(frame)?.[1];
  return digits === undefined ? undefined : Number(digits);
}

/** The function of a frame, as comparisons and costs name it: `price (shop.py:7)` without its line. */
export function functionOf(frame: string): string {
  const named = frame.replace(/:\(anonymous:L#.*/, ':(anonymous)');
  return named.replace(LINE, '');
}

/** A label with only the name of its file: `get (views.py)` for `get (shop/views.py)`. */
export const withoutFolders = (label: string): string => label.replace(/ \([^()]*\/(?=[^()]*\)$)/, ' (');

/** The SDK for Node.js writes `file:function:line` also for work that has neither file nor line: `:(idle):0`. */
export function readableName(name: string): string {
  return /^:([^:]+)(?::0)?$/.exec(name)?.[1] ?? name;
}

/** The directory of a source file, or the installed package that holds it. */
function libraryOfFile(file: string): string {
  const installed = /^.*(?:site-packages|dist-packages|node_modules|gems)\/((?:@[^/]+\/)?[^/]+)/.exec(file);
  return installed?.[1] ?? file.replace(/\/[^/]*$/, '');
}

/** The library of a function: a Go package, a crate, an outer namespace, or the beginning of a Java package. */
export const libraryOf = cached((name): string => {
  const { file, module, directory, parts, main } = parseName(name);
  if (file) return libraryOfFile(file);
  if (module) return module;
  const first = parts[0];
  if (!first) return name;
  if (first.type) return /\w+(?=::)/.exec(first.type)?.[0] ?? first.type;
  if (parts[1]?.separator === '::') return first.text;
  if (directory) {
    // The JVM writes `java/util/HashMap.put`, Go `encoding/json.Unmarshal`.
    const isClass = CAPITAL.test(first.text) && !directory.includes('.');
    return isClass ? directory.slice(0, -1).split('/').slice(0, 3).join('.') : directory + first.text;
  }
  const owners = parts.slice(0, main).map(({ text }) => text);
  // Namespaces have capitals in .NET. In Java and Go, the first capital begins a type.
  const length = CAPITAL.test(first.text)
    ? Math.min(2, owners.length - 1)
    : Math.min(
        3,
        owners.findIndex((text) => CAPITAL.test(text)),
      );
  return length > 1 ? owners.slice(0, length).join('.') : first.text;
});

/** A part of a library whose functions have one colour: a source file, a whole Java package, a class or a module. */
export const packageOf = cached((name): string => {
  const { file, directory, parts, main } = parseName(name);
  const owners = parts.slice(0, main).map(({ text, type }) => type ?? text);
  if (file) return file;
  if (parts[1]?.separator === '::' && main > 0) return owners.join('::').split('::', 2).join('::');
  const library = libraryOf(name);
  // Only the library of a Java class is shorter than its directory.
  if (directory) return library.startsWith(directory) ? library : directory.slice(0, -1).replaceAll('/', '.');
  return library.includes('.') && owners.length > 2 ? owners.slice(0, -1).join('.') : library;
});

function joined(parts: readonly Part[]): string {
  const text = ({ type, text }: Part) => (type ? (parseName(type).parts.at(-1)?.text ?? text) : text);
  return parts.map((part, i) => (i > 0 ? part.separator : '') + text(part)).join('');
}

/** The function with its type or module, and the function alone. */
function shortForms(name: string): string[] {
  const { parts, main } = parseName(readableName(name));
  const owner = parts[main - 1];
  const alone = joined(parts.slice(main));
  const isStandardModule = STANDARD.has(parts[0]?.text ?? '') && owner?.bare === true && /^[a-z]+$/.test(owner.text);
  // A constructor is called after its class, so the package before it adds little.
  const saysLittle = !owner || isStandardModule || CONSTRUCTOR.test(parts[main + 1]?.text ?? '');
  return saysLittle ? [alone] : [joined(parts.slice(main - 1)), alone];
}

/** A function with its type or module, and without path, arguments and generic parameters: `Cart.add`. */
export const shortName = cached((name): string => shortForms(name)[0] || name);

/** The same with the file that tells a function from its namesakes: `get (views.py)`. */
export function shortLabel(name: string): string {
  const file = / \([^()]*\.\w+\)$/.exec(name)?.[0] ?? '';
  return file ? shortName(name.slice(0, -file.length)) + file : shortName(name);
}

/** The shortest form of a name that none of the other functions has. */
export function distinctName(name: string, all: readonly string[]): string {
  const others = all.filter((other) => other !== name);
  const form = [shortName, shortLabel].find((short) => others.every((other) => short(other) !== short(name)));
  return form ? form(name) : name;
}

function pathOf(name: string): string {
  const { file, directory } = parseName(name);
  return file ? file.slice(0, file.lastIndexOf('/') + 1) : directory;
}

/** Shorter forms of a name, the longest first. Each of them names the function. */
export const shorterNames = cached((name): readonly string[] => {
  return [name.replace(pathOf(name), ''), ...shortForms(name)].filter(
    (form) => form !== '' && form.length < name.length,
  );
});

/** The length of the directories at the start of a name. */
export function pathEnd(name: string): number {
  const path = pathOf(name);
  return name.startsWith(path) ? path.length : 0;
}

/** The position after the function's own name. Arguments, a hash or a file may follow. */
export function functionEnd(name: string): number {
  return parseName(name).parts.at(-1)?.end ?? name.length;
}

/** The longest form of a name that has room, or the beginning of the shortest. */
export function longestFitting(name: string, room: number): string {
  if (name.length <= room) return name;
  const shorter = shorterNames(name);
  const found = shorter.find((form) => form.length <= room);
  if (found !== undefined && found === shorter.at(-1) && room - found.length >= LEAST_OWNER) {
    // Many types have a `run` or an `append`, so the beginning of the type fills the room.
    const short = shorter.at(-2) ?? '';
    if (short.endsWith(found) && short === shortName(name))
      return `${short.slice(0, room - found.length - 1)}…${found}`;
  }
  return found ?? `${(shorter.at(-1) ?? name).slice(0, Math.max(1, room - 1))}…`;
}
