import { expect, test } from 'vitest';
import {
  distinctName,
  functionEnd,
  functionOf,
  libraryOf,
  longestFitting,
  packageOf,
  shorterNames,
  shortName,
  withoutFolders,
} from './names';

/** The characters that a frame of 170 pixels has room for. */
const ROOM = 22;

test.each([
  ['shop::Cart::add(std::shared_ptr<shop::Item>)', 'Cart::add'],
  ['core::ptr::drop_in_place<alloc::vec::Vec<u8>>', 'drop_in_place'],
  ['shop::cart::total::h0123456789abcdef', 'cart::total'],
  ['com.shop.Cart.add(java.lang.String)', 'Cart.add'],
  ['handle_order (shop/views.py:42)', 'handle_order'],
  ['github.com/acme/shop/cart.(*Store).Load', 'cart.(*Store).Load'],
  ['add (shop/orders/views.py:42)', 'add (views.py:42)'],
])('a frame of 170 pixels shows %s as %s', (name, shown) => {
  expect(longestFitting(name, ROOM)).toBe(shown);
});

/** A name, its short name, its shortest form and its library. */
const NAMES: Record<string, readonly (readonly [string, string, string, string])[]> = {
  Go: [
    ['runtime.mallocgc', 'runtime.mallocgc', 'mallocgc', 'runtime'],
    ['encoding/json.(*Decoder).Decode', '(*Decoder).Decode', 'Decode', 'encoding/json'],
    ['net/http.HandlerFunc.ServeHTTP', 'HandlerFunc.ServeHTTP', 'ServeHTTP', 'net/http'],
    ['main.run.func1.2', 'main.run.func1.2', 'run.func1.2', 'main'],
    ['net/http.(*Server).Serve.gowrap3', '(*Server).Serve.gowrap3', 'Serve.gowrap3', 'net/http'],
    ['slices.SortFunc[go.shape.[]net/http.Header,go.shape.int]', 'slices.SortFunc', 'SortFunc', 'slices'],
    ['github.com/a/lru.(*Cache[go.shape.string]).Get', '(*Cache).Get', 'Get', 'github.com/a/lru'],
    ['gopkg.in/yaml%2ev3.Unmarshal', 'yaml%2ev3.Unmarshal', 'Unmarshal', 'gopkg.in/yaml%2ev3'],
    ['sync.(*Mutex).Lock', '(*Mutex).Lock', 'Lock', 'sync'],
  ],
  Java: [
    ['com.acme.shop.Cart.load', 'Cart.load', 'load', 'com.acme.shop'],
    ['java/util/HashMap.put', 'HashMap.put', 'put', 'java.util'],
    ['java.util.HashMap.put(java.lang.Object, java.lang.Object)', 'HashMap.put', 'put', 'java.util'],
    ['org/springframework/web/servlet/View.render_[j]', 'View.render', 'render', 'org.springframework.web'],
    ['com/shop/Cart.lambda$add$0', 'Cart.lambda$add$0', 'lambda$add$0', 'com.shop'],
    ['com/shop/Cart.<init>', 'Cart.<init>', 'Cart.<init>', 'com.shop'],
    ['com/shop/Cart.add(Ljava/lang/String;)V', 'Cart.add', 'add', 'com.shop'],
    ['void com.shop.Cart.add(int[])', 'Cart.add', 'add', 'com.shop'],
    ['com/shop/Cart$$Lambda$14/0x00000008.run', 'Cart$$Lambda$14/0x00000008.run', 'run', 'com.shop'],
  ],
  Python: [
    ['handle_order (shop/views.py:42)', 'handle_order', 'handle_order', 'shop'],
    ['shop/views.py:42 - Cart.add', 'Cart.add', 'add', 'shop'],
    ['app/views.py index', 'index', 'index', 'app'],
    ['Parser.page.<locals>.<genexpr> (app.py:43)', 'Parser.page.<genexpr>', 'page.<genexpr>', 'app.py'],
    ['<module> (json/decoder.py:3)', 'decoder.py:3', 'decoder.py:3', 'json'],
    ['get (/usr/lib/python3/site-packages/django/db/query.py:7)', 'get', 'get', 'django'],
    ['_load (<frozen importlib._bootstrap>:935)', '_load', '_load', '<frozen importlib._bootstrap>'],
  ],
  'C and C++': [
    ['__memmove_avx_unaligned_erms', '__memmove_avx_unaligned_erms', '', '__memmove_avx_unaligned_erms'],
    ['shop::Hash::operator()(int) const', 'Hash::operator()', 'operator()', 'shop'],
    ['shop::Item::operator<(shop::Item const&) const', 'Item::operator<', 'operator<', 'shop'],
    ['std::ostream& shop::operator<< <char>(std::ostream&)', 'shop::operator<<', 'operator<<', 'shop'],
    ['operator new(unsigned long)', 'operator new', 'operator new', 'operator new'],
    ['void std::vector<int, std::allocator<int> >::push<int>(int&&)', 'vector::push', 'push', 'std'],
    ['shop::(anonymous namespace)::parse(char const*) [clone .cold]', 'shop::parse', 'parse', 'shop'],
    ['shop::Cart::~Cart()', 'Cart::~Cart', '~Cart', 'shop'],
    ['shop::Cart::name[abi:cxx11]() const', 'Cart::name', 'name', 'shop'],
    [
      'shop::Cart::sum() const::{lambda(int)#1}::operator()(int) const',
      'Cart::sum::{lambda#1}::operator()',
      'sum::{lambda#1}::operator()',
      'shop',
    ],
    ['clock_gettime@@GLIBC_2.17', 'clock_gettime', 'clock_gettime', 'clock_gettime'],
    ['tcp_ack.isra.0', 'tcp_ack.isra.0', '', 'tcp_ack'],
    ['/usr/lib/libc.so.6+0x1234', 'libc.so.6+0x1234', 'libc.so.6+0x1234', '/usr/lib'],
    ['libc.so.6+0x1234', 'libc.so.6+0x1234', '', 'libc.so.6'],
  ],
  Rust: [
    ['tokio::runtime::task::poll', 'task::poll', 'poll', 'tokio'],
    ['shop::serve::{{closure}}::h0123456789abcdef', 'shop::serve::{{closure}}', 'serve::{{closure}}', 'shop'],
    ['<shop::Cart<T> as core::fmt::Debug>::fmt', 'Cart::fmt', 'fmt', 'shop'],
    ['<&mut serde_json::de::Reader<R> as serde::Read>::next', 'Reader::next', 'next', 'serde_json'],
    ['core::fmt::num::<impl core::fmt::Display for u64>::fmt', 'u64::fmt', 'fmt', 'core'],
    ['core::str::<impl str>::len', 'str::len', 'len', 'core'],
    ['<<shop::Cart as core::Drop>::drop::Guard<T> as core::Drop>::drop', 'Guard::drop', 'drop', 'shop'],
    ['shop::run::<fn(u8) -> shop::Item>', 'shop::run', 'run', 'shop'],
    ['shop::cart::{impl#3}::add::{closure#0}', 'cart::add::{closure#0}', 'add::{closure#0}', 'shop'],
    ['core::ops::FnOnce::call_once{{vtable.shim}}', 'FnOnce::call_once', 'call_once', 'core'],
  ],
  '.NET': [
    ['Shop.Orders.Cart.Add(System.String)', 'Cart.Add', 'Add', 'Shop.Orders'],
    ['System.Private.CoreLib!System.Threading.Thread.Run()', 'Thread.Run', 'Run', 'System.Private.CoreLib'],
    ['System.Collections.Generic.List`1[System.__Canon].Add(!0)', 'List.Add', 'Add', 'System.Collections'],
    ['Shop.Cart..ctor(int32)', 'Cart..ctor', 'Cart..ctor', 'Shop'],
    ['Shop.Orders.Cart+<Pay>d__3.MoveNext()', 'Cart+<Pay>d__3.MoveNext', '<Pay>d__3.MoveNext', 'Shop.Orders'],
    ['Shop.Orders!Cart.Add', 'Cart.Add', 'Add', 'Shop.Orders'],
  ],
  'Node.js': [
    ['./shop/cart.js:addItem:12', 'addItem', 'addItem', './shop'],
    ['./node_modules/@koa/router/lib/router.js:dispatch:9', 'dispatch', 'dispatch', '@koa/router'],
    ['node:internal/timers:listOnTimeout:5', 'listOnTimeout', 'listOnTimeout', 'node:internal'],
    ['./shop/cart.js:(anonymous):12', 'cart.js', 'cart.js', './shop'],
    ['JS:*Cart.add /shop/cart.js:7:3', 'Cart.add', 'add', '/shop'],
    ['Cart.add (file:///shop/cart.mjs:7:3)', 'Cart.add', 'add', 'file:///shop'],
  ],
  Ruby: [
    ['Shop::Cart#add', 'Cart#add', 'add', 'Shop'],
    ['block (2 levels) in add - shop/cart.rb:7', 'add', 'add', 'shop'],
    ['Array#<< [c function] - (unknown)', 'Array#<<', '<<', 'Array'],
    ["/gems/rack-3.1/lib/rack/head.rb:15:in 'Rack::Head#call'", 'Head#call', 'call', 'rack-3.1'],
  ],
  'no language': [
    ['<anonymous>', '<anonymous>', '', '<anonymous>'],
    ['[unknown]', '[unknown]', '', '[unknown]'],
    ['GC Thread#0', 'GC Thread#0', '', 'GC Thread#0'],
    ['(garbage collector)', '(garbage collector)', '', '(garbage collector)'],
  ],
};

for (const [language, names] of Object.entries(NAMES)) {
  test.each(names)(`${language}: %s is %s`, (name, short, shortest, from) => {
    expect([shortName(name), shorterNames(name).at(-1) ?? '', libraryOf(name)]).toEqual([short, shortest, from]);
  });
}

test.each([
  ['com/sun/tools/javac/comp/Attr.visitApply', 'com.sun.tools.javac.comp'],
  ['com.sun.tools.javac.comp.Attr.visitApply(int)', 'com.sun.tools.javac.comp'],
  ['llvm::InstCombinerImpl::visitAdd(llvm::BinaryOperator&)', 'llvm::InstCombinerImpl'],
  ['llvm::make_error<int>()', 'llvm'],
  ['<tokio::sync::Mutex<T> as core::fmt::Debug>::fmt', 'tokio::sync'],
  ['accept (mypy/checker.py:12)', 'mypy/checker.py'],
  ['encoding/json.(*Decoder).Decode', 'encoding/json'],
  ['sync.(*Mutex).Lock', 'sync'],
])('%s has the colour of %s', (name, expected) => {
  expect(packageOf(name)).toBe(expected);
});

test('a type that has no room keeps its beginning, if that says something', () => {
  const name = 'llvm::ModuleInlinerWrapperPass::run(llvm::Module&)';
  expect([29, 16, 9, 8].map((room) => longestFitting(name, room))).toEqual([
    'ModuleInlinerWrapperPass::run',
    'ModuleInline…run',
    'Modul…run',
    'run',
  ]);
});

test('a name that has no room in any form keeps the beginning of the function', () => {
  expect(longestFitting('core::ptr::drop_in_place<alloc::vec::Vec<u8>>', 5)).toBe('drop…');
});

test.each([
  ['com.shop.Cart.add', '(java.lang.String)'],
  ['shop::cart::total', '::h0123456789abcdef'],
  ['handle_order', ' (shop/views.py:42)'],
  ['github.com/klauspost/compress/flate.(*compressor).deflate', ''],
])('a table keeps the end of %s before %j', (head, tail) => {
  expect(functionEnd(head + tail)).toBe(head.length);
});

test.each([
  '',
  '.',
  '::',
  '/',
  '<',
  '>>)',
  'a::<',
  '<<a as b> as c>::',
  '<'.repeat(5000),
  'a::<impl '.repeat(500) + '>'.repeat(500),
])('malformed name %# fits its frame', (name) => {
  expect(longestFitting(name, 3).length).toBeLessThanOrEqual(3);
  expect(name).toContain(libraryOf(name));
  expect(functionEnd(name)).toBeLessThanOrEqual(name.length);
});

test.each([
  ['price (shop.py:7)', 'price (shop.py)'],
  ['price - shop.rb:7', 'price - shop.rb'],
  ['shop.py:7 - price', 'shop.py - price'],
  ['./shop.js:price:7', './shop.js:price'],
  ['shop/Cart.price:7_[j]', 'shop/Cart.price'],
  ['./shop.js:(anonymous:L#7:C#2):7', './shop.js:(anonymous)'],
  ['worker:7', 'worker:7'],
  ['std::array<int, 7>::at', 'std::array<int, 7>::at'],
])('the function of %s is %s', (frame, name) => {
  expect(functionOf(frame)).toBe(name);
});

test('a module and an anonymous function are called after their file, and a package after its folder', () => {
  const labels = ['<module> (shop/app.py)', '<module> (django/db/__init__.py)', '(anonymous) (cart.js:12)'];
  expect(labels.map(shortName)).toEqual(['app.py', 'db/__init__.py', 'cart.js:12']);
  expect(withoutFolders('get (shop/db/views.py)')).toBe('get (views.py)');
});

test('a sentence keeps as much of a name as tells it from the others', () => {
  const all = ['get (shop/views.py)', 'get (cache.py)', 'put (cache.py)', 'a.org/x/db.Open', 'b.org/y/db.Open'];
  expect(all.map((name) => distinctName(name, all))).toEqual([
    'get (shop/views.py)',
    'get (cache.py)',
    'put',
    'a.org/x/db.Open',
    'b.org/y/db.Open',
  ]);
});
