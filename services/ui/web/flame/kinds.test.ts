import { expect, test } from 'vitest';
import { type Code, codeByName, ownCode } from './kinds';
import { layOut, treeOf } from './layout';
import { graphOf, stacksOf } from './stacks.fixture';

test('the most expensive kind of the functions with one name is that of their frames', () => {
  const functions = [
    { name: 'encode', kind: 'own', file: 'video.py', total: 99 },
    { name: 'run', kind: 'dependency', file: 'uvicorn/main.py', total: 5 },
    { name: 'run', kind: 'own', file: 'jobs.py', total: 4 },
    { name: 'run', kind: 'own', file: 'web.py', total: 3 },
    { name: 'encode', kind: 'dependency', file: 'yaml/dump.py', total: 1 },
    { name: 'get', kind: 'dependency', file: 'queue.py', total: 9 },
    { name: 'get', kind: 'own', file: 'web.py', total: 2 },
    { name: 'other', kind: '', file: '', total: 1 },
  ].map((one) => ({ ...one, library: '' }));
  expect(Object.fromEntries(codeByName(functions))).toEqual({
    encode: { kind: 'own', library: '', file: 'video.py' },
    run: { kind: 'own', library: '', file: 'jobs.py' },
    get: { kind: 'dependency', library: '', file: 'queue.py', hidesOwn: true },
  });
});

test('the work of a profiler is not that of the own handler above it, and labelled own code stays', () => {
  const libraries: Record<string, string> = { Profile: 'net/http/pprof', Tag: 'github.com/grafana/pyroscope-go' };
  const codeOf = (name: string): Code => ({
    kind: name.startsWith('my') ? 'own' : 'dependency',
    library: libraries[name] ?? 'other',
    file: '',
  });
  const graph = graphOf({ 'myMux;Profile;gzip': 5, 'myMux;json': 2, 'myMux;Tag;myJob;json': 3, gc: 1 });
  expect(stacksOf(layOut(ownCode(treeOf(graph), codeOf), 'name'))).toEqual({
    profiling: 5,
    myMux: 2,
    'myMux;myJob': 3,
    'outside own code': 1,
  });
});

test('an agent is profiling in its own threads, but not where it wraps a library or own code calls it', () => {
  const kinds: Record<string, Code['kind']> = { myView: 'own', run: 'standard-library', sleep: 'runtime' };
  const codeOf = (name: string): Code => ({
    kind: kinds[name] ?? 'dependency',
    library: name === 'dd' ? 'ddtrace' : 'other',
    file: '',
  });
  const graph = graphOf({ 'run;dd;sleep': 5, 'run;dd;flask': 2, 'run;dd;myView;dd;sql': 3, 'run;myView;dd': 1 });
  expect(stacksOf(layOut(ownCode(treeOf(graph), codeOf), 'name'))).toEqual({
    profiling: 5,
    myView: 4,
    'outside own code': 2,
  });
});
