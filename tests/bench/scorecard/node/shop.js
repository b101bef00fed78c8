// A web application with express, SQLite, Handlebars and markdown-it, profiled by @pyroscope/nodejs.
// The variable FAULT switches one of its faults on. With JOB_PAGES, it exports that many pages and exits.
const { randomBytes } = require('node:crypto');
const Pyroscope = require('@pyroscope/nodejs').default;
const express = require('express');
const Handlebars = require('handlebars');
const MarkdownIt = require('markdown-it');
const { Database } = require('node-sqlite3-wasm');

const FAULT = process.env.FAULT;
const PAGE_SIZE = 50;
const PAGE_COUNT = 30;
const ENTRY_NUMBERS = (256 << 10) / 8;
const RECENT_VISITS = 8;
const CACHE_ENTRIES = 300;
const CURRENCY = { style: 'currency', currency: 'EUR' };

const converter = new MarkdownIt();
const euros = new Intl.NumberFormat('de-DE', CURRENCY);
const database = new Database();
const visits = [];
const thumbnails = [];
const receipts = [];
const page = Handlebars.compile(`<h1>Products</h1>
{{#each products}}<article><a href="/products/{{id}}">{{name}}</a> <b>{{price}}</b>{{{description}}}</article>
{{/each}}`);

// Returns the lowest price of all discount tiers.
function price(id) {
  let lowest = 100000;
  for (let tier = 1; tier <= 1000; tier++) {
    lowest = Math.min(lowest, 500 + ((id * 7919 + tier * 104729) % (9000 + tier)));
  }
  return lowest;
}

function formatPrice(cents) {
  const format = FAULT === 'slower' ? new Intl.NumberFormat('de-DE', CURRENCY) : euros;
  return format.format(cents / 100);
}

function describe(id) {
  return converter.render(`A **sturdy** lamp, [model ${id}](/models/${id}).\n\n* brass & glass\n* *two* bulbs\n`);
}

function catalog(number) {
  const products = [];
  for (let id = number * PAGE_SIZE; id < (number + 1) * PAGE_SIZE; id++) {
    products.push({ id, price: formatPrice(price(id)), name: `Lamp <${id}>`, description: describe(id) });
  }
  return products;
}

function loadStock(products) {
  if (FAULT === 'rows') {
    for (const product of products) {
      product.stock = database.get('SELECT SUM(count) AS n FROM stock WHERE id = ?', [product.id]).n;
    }
    return;
  }
  const rows = database.all('SELECT count FROM stock WHERE id >= ? ORDER BY id LIMIT ?', [products[0].id, PAGE_SIZE]);
  for (const [i, row] of rows.entries()) products[i].stock = row.count;
}

function rememberVisit() {
  visits.push(new Array(ENTRY_NUMBERS).fill(1));
  if (FAULT !== 'leak' && visits.length > RECENT_VISITS) visits.shift();
}

function cacheThumbnail() {
  if (FAULT === 'cache' && thumbnails.length < CACHE_ENTRIES) thumbnails.push(new Array(ENTRY_NUMBERS).fill(2));
}

// The closure runs after the handler, so its stacks have no other function of the shop.
function keepReceipt(response) {
  response.on('finish', () => receipts.push(new Array(ENTRY_NUMBERS).fill(3)));
}

function showProducts(request, response) {
  if (FAULT === 'receipts') keepReceipt(response);
  rememberVisit();
  cacheThumbnail();
  response.send(page({ products: catalog(Number(request.query.page)) }));
}

function listProducts(request, response) {
  const products = catalog(Number(request.query.page));
  loadStock(products);
  response.json(products);
}

function traceRequest(request, _response, next) {
  const span = { span_name: `${request.method} ${request.path}`, span_id: randomBytes(8).toString('hex') };
  Pyroscope.wrapWithLabels(span, next);
}

function exportCatalog(pages) {
  for (let number = 0; number < pages; number++) JSON.stringify(catalog(number % PAGE_COUNT));
}

async function exit() {
  await Pyroscope.stop();
  process.exit(0);
}

database.exec(`CREATE TABLE stock (id INTEGER, count INTEGER);
  WITH RECURSIVE ids(id) AS (SELECT 0 UNION ALL SELECT id + 1 FROM ids LIMIT ${PAGE_SIZE * PAGE_COUNT})
  INSERT INTO stock SELECT id, id % 17 FROM ids`);
Pyroscope.init({
  appName: process.env.PYROSCOPE_APPLICATION_NAME,
  serverAddress: process.env.PYROSCOPE_SERVER_ADDRESS,
  flushIntervalMs: 1000 * Number(process.env.UPLOAD_SECONDS),
  wall: { collectCpuTime: true },
});
Pyroscope.start();

if (process.env.JOB_PAGES) {
  exportCatalog(Number(process.env.JOB_PAGES));
  exit();
} else {
  const app = express();
  app.use(traceRequest);
  app.get('/products', showProducts);
  app.get('/api/products', listProducts);
  app.listen(Number(process.env.PORT), '127.0.0.1');
  process.on('SIGTERM', exit);
}
